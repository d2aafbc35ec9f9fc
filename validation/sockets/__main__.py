"""Record what the programs of `timelines.yaml` observe on Linux, for `test_like_linux.py`.

It needs root and iproute2, and changes nothing outside its own network namespaces. Each timeline has one for
each machine, and one for a bridge between them. The bridge drops the packets and ARP is static, so that a
sender gets no local error and no ICMP message, as in a partition of the simulator.
"""

import json
import os
import platform
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import yaml

from validation.sockets.program import ADDRESSES, DURATION_S

FOLDER = Path(__file__).parent
MAC = {"n1": "02:00:00:00:00:01", "n2": "02:00:00:00:00:02"}
PEER = {"n1": "n2", "n2": "n1"}
CONGESTION_CONTROL = "cubic"
SYSCTLS = "early_retrans|fin_timeout|orphan_retries|retries2|rto_m|sack|syn_|thin_linear|timestamps"
STAGGER_S = 0.37
"""The time between the starts of timelines, so that their faults do not compete for the processors."""
_numbers = count()


def ip(arguments: str) -> str:
    return subprocess.check_output(["ip", *arguments.split()], text=True)


def new_namespace(cleanup: ExitStack) -> str:
    name = f"leadersim-{os.getpid()}-{next(_numbers)}"
    ip(f"netns add {name}")
    cleanup.callback(ip, f"netns delete {name}")
    return name


def seconds(duration: str) -> int:
    return int(duration.removesuffix("s"))


class Testbed:
    """The two machines of one timeline."""

    def __init__(self, timeline: dict[str, Any], cleanup: ExitStack) -> None:
        self.timeline, self.cleanup = timeline, cleanup
        self.machines: dict[str, str] = {}
        self.processes: dict[str, list[subprocess.Popen[bytes]]] = {node: [] for node in ADDRESSES}
        self.reachable = dict.fromkeys(ADDRESSES, True)
        self.switch = new_namespace(cleanup)
        ip(f"-n {self.switch} link add name switch up type bridge")
        for node in ADDRESSES:
            self.boot(node)
        self.origin_s = time.time() + 1

    def boot(self, node: str) -> None:
        """Connect a new namespace, which knows no connections."""
        machine = self.machines[node] = new_namespace(self.cleanup)
        peer = PEER[node]
        ip(f"-n {self.switch} link add {node} up type veth peer eth0 address {MAC[node]} netns {machine}")
        ip(f"-n {self.switch} link set {node} master switch")
        self.deliver_to(node, self.reachable[node])
        ip(f"-n {machine} address add {ADDRESSES[node]} dev eth0")
        ip(f"-n {machine} link set eth0 up")
        ip(f"-n {machine} neighbour add {ADDRESSES[peer]} lladdr {MAC[peer]} dev eth0")
        ip(f"-n {machine} route add {ADDRESSES[peer]} dev eth0 congctl {CONGESTION_CONTROL}")

    def deliver_to(self, node: str, reachable: bool) -> None:
        """Pass or drop the packets to a node. A bridge that learns no addresses delivers only by flooding."""
        self.reachable[node] = reachable
        flood = "on" if reachable else "off"
        ip(f"-n {self.switch} link set {node} type bridge_slave learning off flood {flood}")

    def start(self, node: str) -> None:
        if node not in self.machines:
            self.boot(node)
        script = self.timeline[f"{node} restarted" if self.processes[node] else node]
        program = [sys.executable, "-S", str(FOLDER / "program.py"), str(self.origin_s), script]
        command = ["ip", "netns", "exec", self.machines[node], *program]
        # In our process group, a stopped program would get SIGHUP if the calling shell ended.
        process = subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True)
        self.cleanup.enter_context(process)
        self.cleanup.callback(process.kill)
        self.processes[node].append(process)

    def send_signal(self, node: str, number: int) -> None:
        self.processes[node][-1].send_signal(number)

    def power_off(self, node: str) -> None:
        ip(f"-n {self.switch} link delete {node}")
        del self.machines[node]
        self.send_signal(node, signal.SIGKILL)

    def actions(self, fault: dict[str, Any]) -> Iterator[tuple[int, Callable[[], None]]]:
        """Yield what begins and ends a fault, with its time in seconds."""
        at_s = seconds(fault["at"])
        match fault:
            case {"isolate": _}:
                for node in ADDRESSES:
                    yield from self.actions({"at": fault["at"], "cut": {"to": node}, "for": fault["for"]})
            case {"cut": {"to": node}}:
                yield at_s, partial(self.deliver_to, node, False)
                yield at_s + seconds(fault["for"]), partial(self.deliver_to, node, True)
            case {"pause": node}:
                yield at_s, partial(self.send_signal, node, signal.SIGSTOP)
                yield at_s + seconds(fault["for"]), partial(self.send_signal, node, signal.SIGCONT)
            case {"crash": node}:
                yield at_s, partial(self.send_signal, node, signal.SIGKILL)
            case {"power_off": node}:
                yield at_s, partial(self.power_off, node)
            case _:
                raise ValueError(f"this fault cannot be recorded: {fault}")
        if "for" in fault and fault.keys() & {"crash", "power_off"}:
            yield at_s + seconds(fault["for"]), partial(self.start, node)

    def run(self) -> dict[str, list[Any]]:
        """Play the timeline, and return the observations of each node."""
        for node in ADDRESSES:
            self.start(node)
        actions = [action for fault in self.timeline["faults"] for action in self.actions(fault)]
        for at_s, action in sorted(actions, key=lambda pair: pair[0]):
            time.sleep(max(0, self.origin_s + at_s - time.time()))
            action()
            if time.time() > self.origin_s + at_s + 0.5:
                raise RuntimeError("a fault was over half a second late; record on a quieter machine")
        time.sleep(max(0, self.origin_s + DURATION_S - time.time()))
        return {node: list(self.observations(node)) for node in ADDRESSES}

    def observations(self, node: str) -> Iterator[list[Any]]:
        """End the programs of a node, and yield what they saw before the end of the timeline."""
        for process in self.processes[node]:
            process.kill()
            output, _ = process.communicate()
            if process.returncode not in (0, -signal.SIGKILL):
                raise RuntimeError(f"{process.args!r} failed")
            for at_s, outcome in map(json.loads, output.splitlines()):
                if at_s < DURATION_S:
                    yield [at_s, outcome]


def record(timeline: dict[str, Any], number: int) -> dict[str, Any]:
    time.sleep(number * STAGGER_S)
    with ExitStack() as cleanup:
        return {"timeline": timeline, "observed": Testbed(timeline, cleanup).run()}


def main() -> None:
    if sys.platform != "linux" or os.geteuid() or not shutil.which("ip"):
        sys.exit("make -C validation sockets needs Linux, root and iproute2: apt install iproute2")
    timelines = yaml.safe_load((FOLDER / "timelines.yaml").read_text("utf-8"))
    with ExitStack() as cleanup:
        sysctls = ip(f"netns exec {new_namespace(cleanup)} sysctl --all --pattern ipv4.tcp_({SYSCTLS})")
    with ThreadPoolExecutor(len(timelines)) as pool:
        recordings = dict(zip(timelines, pool.map(record, timelines.values(), count()), strict=True))
    document = {
        "kernel": platform.release().partition("-")[0],
        "congestion control": CONGESTION_CONTROL,
        "sysctls": yaml.safe_load(sysctls.replace(" = ", ": ")),
        "recordings": recordings,
    }
    text = yaml.safe_dump(document, sort_keys=False, default_flow_style=None, width=110)
    (FOLDER / "recorded.yaml").write_text(
        f"# Written by `make -C validation sockets`. Times are seconds.\n{text}", "utf-8"
    )


if __name__ == "__main__":
    main()
