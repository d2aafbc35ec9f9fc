"""Runs the demo's scenarios on one real system, and writes FOLDER/trials.csv and the programs' logs.

python -m validation.real.trials SYSTEM TRIALS FOLDER

`__main__.py` starts this in the private namespaces of `testbed.isolate`.
"""

import asyncio
import csv
import math
import os
import random
import struct
import sys
import time
from functools import partial
from pathlib import Path

import numpy as np

from validation.real.client import ApplicationCodec, Client, EtcdCodec
from validation.real.data import list_cases
from validation.real.servers import Etcd, Postgres, ZooKeeper
from validation.real.store import STORE_PORT, Store
from validation.real.testbed import (
    CLIENT,
    CONTENDERS,
    DATA,
    PROGRAMS,
    SERVERS,
    Network,
    Process,
    address,
    mount_ram_disk,
    read_lines,
    sleep_until,
    wait_for,
)
from validation.real.timeline import AFTER_FAULT_S, RoleChange, Timeline

TICKS_MS = {"curator-266": 266, "curator-2000": 2000}
LATENCY_S = 0.002
HIGH_LATENCY_S = 0.1
OUTAGE_S = 12
"""How long a pause lasts, and how long a server is down."""
CLOCK_FILE = DATA / "slow_clock"
PROBE_INTERVAL_S = 0.02

Servers = Etcd | Postgres | ZooKeeper


async def measure(system: str, trials: int, folder: Path) -> None:
    """Run each scenario `trials` times, one after another on the same servers."""
    mount_ram_disk()
    network = Network()
    servers = await start_servers(system, folder)
    faults = [case.fault for case in list_cases() if case.system == system]
    rows = []
    for number, fault in enumerate(faults * trials, start=1):
        latency_s = HIGH_LATENCY_S if fault == "high-latency" else LATENCY_S
        network.set_latency(latency_s)
        await wait_for("the servers to elect a leader", servers.find_leader)
        delays = SchedulingDelays()
        if isinstance(servers, Etcd):
            timeline = await run_etcd_trial(servers, network, fault, latency_s)
        else:
            timeline = await run_lock_trial(servers, network, fault, latency_s, folder / f"trial{number}")
        lag_p99_ms, lag_max_ms = delays.stop(since_s=timeline.start_s)
        network.heal()
        for process in servers.processes:
            process.ensure_running()

        row = {
            "system": system,
            "fault": fault,
            "versions": servers.version,
            "fault_instant": round(timeline.fault_s, 3),
            "healthy_before": int(timeline.was_healthy_before()),
            "election": round(timeline.election_s(), 4),
            "overlap": round(timeline.overlap_s(), 4),
            "availability": round(timeline.availability(), 4),
            "lag_p99_ms": round(lag_p99_ms, 1),
            "lag_max_ms": round(lag_max_ms, 1),
            "load": round(os.getloadavg()[0], 1),
        }
        rows.append(row)
        # Saving after each trial keeps the results of an interrupted experiment.
        with (folder / "trials.csv").open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, list(row), lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)
        print(f"{system}: finished trial {number} of {len(faults) * trials} ({fault})", flush=True)


async def start_servers(system: str, logs: Path) -> Servers:
    if system == "etcd":
        return Etcd(logs)
    if system == "lease":
        postgres = Postgres(logs)
        await postgres.create_table()
        return postgres
    return ZooKeeper(logs, TICKS_MS[system])


async def run_etcd_trial(etcd: Etcd, network: Network, fault: str, latency_s: float) -> Timeline:
    # The previous trial's victim needs time to catch up.
    await asyncio.sleep(3)
    leader = await wait_for("etcd to elect a leader", etcd.find_leader)
    client = Client(EtcdCodec, SERVERS, leader.host, latency_s, is_sticky=False)
    await wait_for_random_phase()
    leader = await wait_for("etcd to elect a leader", etcd.find_leader)
    fault_s, _ = await inject(fault, leader, network)
    client.stop()
    # Whatever the old leader believes, it cannot commit anything after the fault.
    return Timeline(fault_s, leader.host, math.inf, etcd.read_role_changes(), client.writes)


async def run_lock_trial(
    servers: Postgres | ZooKeeper, network: Network, fault: str, latency_s: float, logs: Path
) -> Timeline:
    """Run a trial with new contenders, of which the first one leads."""
    store = await asyncio.start_server(Store().serve, address(CLIENT), STORE_PORT)
    contenders = await start_contenders(servers, fault == "partitioned-with-drift", logs)
    leader = contenders[0]
    client = Client(ApplicationCodec, CONTENDERS, leader.host, latency_s, is_sticky=True)
    victim = leader
    if fault == "server-down":
        victim = await wait_for("the servers to elect a leader", servers.find_leader)
    await wait_for_random_phase()
    fault_s, disabled_until_s = await inject(fault, victim, network)
    client.stop()
    for contender in contenders:
        contender.kill()
    store.close()
    # The store's connections end when the last packets of the contenders have arrived.
    await asyncio.sleep(1)

    changes = []
    for contender in contenders:
        for at_s, state in read_reports(contender):
            if state != "joined":
                changes.append(RoleChange(at_s, contender.host, is_leading=state == "leading"))
    if victim is not leader:
        disabled_until_s = fault_s
    elif fault == "paused-leader" and servers.checks_clock_on_each_request:
        # It serves nothing after the pause, even before it reports that its lease has expired.
        disabled_until_s = math.inf
    return Timeline(fault_s, leader.host, disabled_until_s, changes, client.writes)


async def start_contenders(servers: Postgres | ZooKeeper, has_slow_clock: bool, logs: Path) -> list[Process]:
    logs.mkdir()
    contenders = []
    for host in CONTENDERS:
        is_first = host == CONTENDERS[0]
        command = [*servers.contender_command(election=logs.name), address(CLIENT)]
        if is_first and has_slow_clock:
            CLOCK_FILE.write_bytes(struct.pack("q", 0))
            command = [
                "env",
                f"LD_PRELOAD={PROGRAMS}/slow_clock.so",
                f"SLOW_CLOCK_FILE={CLOCK_FILE}",
                *command,
            ]
        contender = Process(host, command, logs / f"contender{host}")
        state = "leading" if is_first else "joined"
        await wait_for(f"'{state}' in {contender.stdout}", partial(find_report, contender, state))
        contenders.append(contender)
        # Otherwise the contenders' timers would have the same phases in every trial.
        await asyncio.sleep(random.uniform(0, 0.7))
    return contenders


def read_reports(contender: Process) -> list[tuple[float, str]]:
    """Return the time and the state from each line of a contender's output."""
    lines = map(str.split, read_lines(contender.stdout))
    return [(float(at_s), state) for at_s, state in lines]


async def find_report(contender: Process, state: str) -> float | None:
    return next((at_s for at_s, reported in read_reports(contender) if reported == state), None)


async def wait_for_random_phase() -> None:
    """Let the client settle. The range is a whole number of heartbeats, renewals and 2 s ticks."""
    await asyncio.sleep(random.uniform(3, 7))


async def inject(fault: str, victim: Process, network: Network) -> tuple[float, float]:
    """Apply a scenario's fault, and wait until the end of the trial.

    Returns:
        The time of the fault, and the time until which the victim was not running.
    """
    fault_s = time.time()
    disabled_until_s = fault_s
    match fault:
        case "crashed-leader" | "high-latency":
            victim.kill()
            disabled_until_s = math.inf
        case "partitioned-leader":
            network.partition(victim.host, SERVERS)
        case "partitioned-with-drift":
            network.partition(victim.host, SERVERS)
            # The victim has mapped the file into its memory, so it must not be truncated.
            with CLOCK_FILE.open("r+b") as file:
                file.write(struct.pack("q", time.monotonic_ns()))
        case "paused-leader":
            victim.pause()
            await sleep_until(fault_s + OUTAGE_S)
            disabled_until_s = time.time()
            victim.resume()
        case "server-down":
            victim.kill()
            await sleep_until(fault_s + OUTAGE_S)
            disabled_until_s = time.time()
            victim.ensure_running()
        case _:
            raise ValueError(f"unknown fault: {fault}")
    await sleep_until(fault_s + AFTER_FAULT_S)
    return fault_s, disabled_until_s


class SchedulingDelays:
    """Measures how late this process's timers fire, which shows whether the machine was too busy."""

    def __init__(self) -> None:
        self._samples: list[tuple[float, float]] = []  # when a timer was due, and how late it was
        self._task = asyncio.create_task(self._probe())

    async def _probe(self) -> None:
        while True:
            due_s = time.time() + PROBE_INTERVAL_S
            await sleep_until(due_s)
            self._samples.append((due_s, time.time() - due_s))

    def stop(self, since_s: float) -> tuple[float, float]:
        """Return the 99th percentile and the maximum of the delays, in milliseconds."""
        self._task.cancel()
        delays_ms = [1000 * late_s for due_s, late_s in self._samples if due_s >= since_s]
        return float(np.percentile(delays_ms, 99)), max(delays_ms)


def apply_niceness_to_session() -> None:
    """Make `nice` count against other sessions too. Linux may otherwise give each session an equal share."""
    autogroup = Path("/proc/self/autogroup")
    if autogroup.exists():
        autogroup.write_text(str(os.nice(0)), "utf-8")


if __name__ == "__main__":
    apply_niceness_to_session()
    asyncio.run(measure(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])))
