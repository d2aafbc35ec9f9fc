"""Record what the real servers answer, for the tests of the simulated ones.

`make -C validation servers` starts each server on loopback, runs its dialogue (`NAME_calls.py` here)
and writes the answers to `answers/`. `tests/addons/hosted/servers` runs the same dialogues in the
simulator. The programs must be on PATH: Debian has postgresql and etcd-server, and conda-forge has
kubernetes-server and redis-server=7.4. ZooKeeper needs `java` and Debian's libzookeeper-java. Give names as
arguments to record only those servers.
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from validation.servers.dialogues import ANSWERS, answers

HOST = "127.0.0.1"


def program(name: str) -> str:
    """Return the real path of a program. Debian keeps those of PostgreSQL outside PATH."""
    found = shutil.which(name) or max(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), default=None)
    return os.path.realpath(found or sys.exit(f"{name} is not installed\n\n{__doc__}"))


def free_port() -> int:
    with socket.create_server((HOST, 0)) as listener:
        return int(listener.getsockname()[1])


@contextmanager
def running(
    name: str, arguments: str, port: int, ask_version: str = "--version", **options: Any
) -> Iterator[tuple[str, int]]:
    """Start a server, and yield its version and port once it listens."""
    version = subprocess.check_output([program(name), *ask_version.split()], text=True).partition("\n")[0]
    command = [program(name), *arguments.split()]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options) as server:
        try:
            while True:
                with socket.socket() as probe:
                    if not probe.connect_ex((HOST, port)):
                        break
                if server.poll() is not None:
                    sys.exit(f"failed: {' '.join(command)}")
                time.sleep(0.2)
            yield version, port
        finally:
            server.send_signal(3 if name == "postgres" else 9)  # SIGQUIT also ends its backends


def redis(folder: Path, stack: ExitStack) -> tuple[str, int]:
    port = free_port()
    return stack.enter_context(running("redis-server", f"--bind {HOST} --port {port} --dir {folder}", port))


def etcd(folder: Path, stack: ExitStack) -> tuple[str, int]:
    port, peer = free_port(), f"http://{HOST}:{free_port()}"
    arguments = f"""--data-dir {folder}/etcd --initial-cluster default={peer}
        --listen-client-urls http://{HOST}:{port} --advertise-client-urls http://{HOST}:{port}
        --listen-peer-urls {peer} --initial-advertise-peer-urls {peer}"""
    return stack.enter_context(running("etcd", arguments, port))


def kubernetes(folder: Path, stack: ExitStack) -> tuple[str, int]:
    port, key = free_port(), folder / "key.pem"
    subprocess.run([program("openssl"), "genrsa", "-out", key, "2048"], check=True, capture_output=True)
    (folder / "tokens").write_text("token,admin,1,system:masters\n")
    arguments = f"""--etcd-servers http://{HOST}:{etcd(folder, stack)[1]} --cert-dir {folder}
        --bind-address {HOST} --advertise-address 10.0.0.1 --secure-port {port}
        --token-auth-file {folder}/tokens --service-account-issuer https://kubernetes
        --service-account-key-file {key} --service-account-signing-key-file {key}"""
    return stack.enter_context(running("kube-apiserver", arguments, port))


def postgres(folder: Path, stack: ExitStack) -> tuple[str, int]:
    port, options = free_port(), dict[str, Any](cwd=folder)
    if not os.geteuid():  # PostgreSQL does not run as root
        options["user"] = "nobody"
        shutil.chown(folder, "nobody")
    initdb = [
        program("initdb"),
        *["-D", "data", "-U", "app", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"],
    ]
    subprocess.run(initdb, check=True, capture_output=True, **options)
    arguments = f"-D data -h {HOST} -p {port} -k {folder} -c TimeZone=UTC"
    return stack.enter_context(running("postgres", arguments, port, **options))


def zookeeper(folder: Path, stack: ExitStack) -> tuple[str, int]:
    port, settings = free_port(), folder / "zoo.cfg"
    settings.write_text(f"tickTime=2000\ndataDir={folder}\nclientPortAddress={HOST}\nclientPort={port}\n")
    java = "-Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar org.apache.zookeeper"
    arguments = f"{java}.server.ZooKeeperServerMain {settings}"
    return stack.enter_context(running("java", arguments, port, f"{java}.version.VersionInfoMain"))


def main() -> None:
    """Record the answers, one on each line so that a change is easy to review."""
    for start in (redis, etcd, kubernetes, postgres, zookeeper):
        name = start.__name__
        if sys.argv[1:] and name not in sys.argv[1:]:
            continue
        with TemporaryDirectory() as folder, ExitStack() as stack:
            version, port = start(Path(folder), stack)
            time.sleep(15 if name == "kubernetes" else 3)  # they listen before they are ready
            lines = [{"recorded from": version}, *answers(name, HOST, port)]
        (ANSWERS / f"{name}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines), "utf-8")
        print(f"{version}: {len(lines) - 1} answers")


if __name__ == "__main__":
    main()
