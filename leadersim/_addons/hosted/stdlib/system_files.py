"""The files by which a program learns about its machine. Those of the real computer would make runs differ.

A node looks like a small Linux machine outside any container, without limits on its resources. The formats
are those of proc(5), cgroups(7), machine-id(5) and hosts(5).
"""

from leadersim._addons.hosted.stdlib.patches import CPUS, KERNEL_RELEASE, MEMORY_BYTES

UNKNOWN = ("/proc/", "/dev/")
"""Linux has more here than `describe_machine` provides, so opening anything else is refused."""
ABSENT = (
    "/sys/",
    "/.dockerenv/",
    "/run/.containerenv/",
    "/run/docker.sock/",
    "/run/secrets/kubernetes.io/",
    "/run/systemd/",
    "/var/lib/dbus/machine-id/",
)
"""What many machines lack, so that programs cope without it. A node lacks it even if this computer has it."""
SERVICE_ACCOUNT = {
    f"/var/run/secrets/kubernetes.io/serviceaccount/{name}": text
    for name, text in (("token", "token"), ("ca.crt", "certificate"), ("namespace", "default"))
}
"""The further files of a pod in Kubernetes."""


def is_below(path: str, folders: tuple[str, ...]) -> bool:
    """Return whether an absolute path is one of these folders, which end with a slash, or lies in one."""
    return f"{path}/".startswith(folders)


def describe_machine(name: str, number: int, boots: int, pid: int) -> dict[str, str]:
    """Return the text of each file, by its path, as a process sees it after that many reboots of its node."""
    mounts = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\n"
    of_each_process = {
        "cgroup": "0::/\n",
        "cpuset": "/\n",
        "mountinfo": "2 1 254:0 / / rw - ext4 /dev/vda rw\n3 2 0:3 / /proc rw - proc proc rw\n",
        "mounts": mounts,
    }
    memory = dict.fromkeys(("MemTotal", "MemFree", "MemAvailable"), MEMORY_BYTES // 1024)
    memory |= dict.fromkeys(("Buffers", "Cached", "Active", "Inactive", "Shmem", "SwapTotal", "SwapFree"), 0)
    return {
        **{f"/proc/{of}/{file}": text for of in ("self", 1) for file, text in of_each_process.items()},
        "/proc/self/stat": f"{pid} (python) R 1{' 0' * 48}\n",  # computing takes no simulated time
        "/proc/self/status": f"Name:\tpython\nState:\tR (running)\nPid:\t{pid}\nPPid:\t1\nTracerPid:\t0\n",
        "/proc/cpuinfo": "".join(f"processor\t: {cpu}\nmodel name\t: simulated\n\n" for cpu in range(CPUS)),
        "/proc/meminfo": "".join(f"{kind}: {size} kB\n" for kind, size in memory.items()),
        "/proc/mounts": mounts,
        "/proc/version": f"Linux version {KERNEL_RELEASE} #1\n",
        "/proc/sys/kernel/hostname": f"{name}\n",
        "/proc/sys/kernel/osrelease": f"{KERNEL_RELEASE}\n",
        "/proc/sys/kernel/overflowuid": "65534\n",
        "/proc/sys/kernel/random/boot_id": f"{number:08x}-0000-4000-8000-{boots:012x}\n",
        "/etc/hostname": f"{name}\n",
        "/etc/hosts": f"127.0.0.1 localhost\n10.0.0.{number} {name}\n",
        "/etc/machine-id": f"{number + 1:032x}\n",  # it must not be 0
        "/etc/mtab": mounts,
        "/etc/resolv.conf": "",
    }
