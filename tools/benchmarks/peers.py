"""The same work on leadersim and on seedloop and detangle, the fastest of its peers in Python.

There are five nodes and a latency of 1 to 5 ms, or on seedloop its fixed 1 to 20 ms. seedloop has no sockets,
so the programs use its own endpoints. On both peers, Raft only elects. `election_only.py` is that same
program on leadersim, whereas the built-in Raft also has a log and disks. A run fails unless it elects, so
that no side wins by doing less.
"""

import asyncio
import random
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from importlib.util import find_spec
from typing import Any

import leadersim
from tools.benchmarks import election_only, endpoints, programs
from tools.benchmarks.measuring import Measurement, Turns, cpu_with_fork_servers

LATENCY_S = (0.001, 0.005)


@dataclass(frozen=True)
class Work:
    """Some runs of a protocol on leadersim, and the program that does the same on a peer."""

    what: str
    protocol: str
    program: programs.Program
    seconds: int
    crashes: bool
    runs: int


_HOSTED = programs.__name__
_SAME = f"{election_only.__name__}:SPEC"
WORK = (
    Work("idle election, 30 s", _SAME, programs.elect, 30, crashes=False, runs=2),
    Work("crash trial of the election, 2 s", _SAME, programs.elect, 2, crashes=True, runs=100),
    Work("idle Raft, 30 s", "raft", programs.elect, 30, crashes=False, runs=2),
    Work("crash trial of Raft, 2 s", "raft", programs.elect, 2, crashes=True, runs=100),
    Work("hosted lock, 30 s", f"{_HOSTED}:LOCK", programs.ask_for_lock, 30, crashes=False, runs=1),
    Work("hosted crash trial, 2 s", f"{_HOSTED}:ELECTION", programs.elect, 2, crashes=True, runs=20),
)


def peers(rounds: int) -> Iterator[Measurement]:
    """The CPU time of each peer divided by ours. Above 1, leadersim is faster."""
    runners = {"seedloop": _on_seedloop, "detangle": _on_detangle}
    if not all(map(find_spec, runners)):
        print("peers: left out, the extra `bench` is not installed", file=sys.stderr)
        return
    for work in WORK:
        variants = {name: partial(run, work) for name, run in {"ours": _on_leadersim, **runners}.items()}
        turns = Turns(variants, rounds, cpu_with_fork_servers)
        for peer in runners:
            ratios = turns.list_ratios(peer, "ours")
            yield Measurement(f"{peer} / leadersim, {work.what}", turns.ratio(peer, "ours"), rounds=ratios)


def _on_leadersim(work: Work) -> None:
    scenario = leadersim.from_dict(
        {
            "duration": f"{work.seconds}s",
            "warm_up": "0s",
            "protocol": {"name": work.protocol, "nodes": len(programs.NAMES)},
            "network": {"latency": {"uniform": [f"{seconds}s" for seconds in LATENCY_S]}},
            # A fixed time would add a run at another phase, which the peers do not make.
            "faults": [{"at": "900ms..1100ms", "crash": "leader"}] if work.crashes else [],
        }
    )
    for seed in range(work.runs):
        metrics: Mapping[str, Any] = leadersim.run(scenario, seed=seed).metrics
        assert metrics["leader_changes"] >= work.crashes
        assert metrics["availability"] > 0.5


def _on_detangle(work: Work) -> None:
    import detangle

    async def run() -> None:
        statuses = {name: programs.Status() for name in programs.NAMES}
        tasks = [detangle.spawn(work.program(name, status), host=name) for name, status in statuses.items()]
        if work.program is programs.ask_for_lock:
            tasks.append(detangle.spawn(programs.serve_lock(), host="locks"))
        await _watch(work, statuses, detangle.network().crash)

    for seed in range(work.runs):
        random.seed(seed)
        detangle.run(run(), seed=seed, net={"latency": LATENCY_S}, max_steps=10**8)


def _on_seedloop(work: Work) -> None:
    import seedloop

    async def run(world: Any) -> None:
        random.seed(world.seed)
        statuses = {name: programs.Status() for name in programs.NAMES}
        is_lock = work.program is programs.ask_for_lock
        program = endpoints.ask_for_lock if is_lock else endpoints.elect
        tasks = [asyncio.create_task(program(world.net, name, status)) for name, status in statuses.items()]
        if is_lock:
            tasks.append(asyncio.create_task(endpoints.serve_lock(world.net)))
        await _watch(work, statuses, partial(endpoints.isolate, world.net))

    seedloop.check(run, seeds=work.runs)


async def _watch(work: Work, statuses: Mapping[str, programs.Status], crash: Callable[[str], object]) -> None:
    """Crash the leader after a second if the work says so, and require one leader at the end."""
    await asyncio.sleep(1)
    for name, status in statuses.items():
        if status.leads and work.crashes:
            status.leads = False
            status.has_crashed = True
            crash(name)
    await asyncio.sleep(work.seconds - 1)
    assert sum(status.leads for status in statuses.values()) == 1
