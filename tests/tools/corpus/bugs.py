"""The corpus: documented bugs of real systems, as small changes to our protocols, each ready to be planted.

They are the known mistakes of `tests/mutants`. Those that are a setting which the protocol refuses are left
out: nobody can hunt in settings that cannot be.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any
from unittest.mock import patch

from protocols import registry, zookeeper
from protocols.zookeeper import election, history, recipes, server, service
from tests.mutants import leases, raft, raft_switches, test_classic, test_etcd, test_zookeeper
from tests.mutants.mistake import KNOWN

FILLED = (raft_switches, test_classic, test_etcd)
"""Importing them fills the lists."""

CLASSIC = {
    "B03": "bully", "B06": "ring", "B08": "multi-paxos", "B10": "multi-paxos", "B16": "multi-paxos",
    "B14": "viewstamped-replication", "B15": "viewstamped-replication",
}  # fmt: skip

WHY_NOT: dict[str, str] = {
    "B06": "harmless; probes without an owner cost messages",
    "E04": "harmless where one leader is promised: the client ends its session before its key goes",
    "E09": "harmless once leaders last; the lock of a dead client is held until then",
    "E11": "harmless; the client begins another session",
    "E13": "unreachable; nothing compacts the store",
    "E15": "harmless; a contender makes no other key before its resignation is answered",
    "E16": "harmless; each change wakes all that wait, which costs messages",
    "E19": "a lease that ends early costs leaders, and no hunt asks how often they change",
    "K08": "harmless; the others wait until the lease is over",
    "R15": "harmless; the next acknowledgement mends it",
    "R16": "rare; a follower must have entries of its own beyond those that a short message brings",
    "R23": "harmless; it costs elections, and the next timeouts differ",
    "R25": "harmless; each server draws from a stream of its own, so that even their only draws differ",
    "X11": "rare; found after 85 s. A voter must restart and vote within the lease",
    "X17": "rare; the best log must have the lowest term, and a third server stay dead",
    "X20": "harmless; the transfer fails, and the old leader goes on",
    "X25b": "harmless; the transfer fails, and the old leader goes on",
    "X32": "rare; a learner must miss its promotion, and another voter stay dead",
    "Z02": "rare; news must reach a leader whose own messages are lost, and then its link must fail",
    "Z03": "rare; found after about a minute. A node must go between a listing and the watch",
    "Z15": "harmless; nobody follows such a leader, which gives up after initLimit",
    "Z16": "harmless; nobody answers where the leader was, and the server looks again",
    "Z22": "harmless; whoever has a quorum of votes has all that was committed",
    "Z23": "slow; a pause is as long as the silence before it, and a hunt waits longer",
    "Z25": "unreachable; no run creates two thousand million nodes",
}
"""Number -> why a hunt does not find it. What is harmless or unreachable should break nothing in ours."""
KEEP = {"R22": ("polled_contact",), "R23": ("polled_contact",)}
"""Number -> settings that the planted change does not know."""


@dataclass(frozen=True, slots=True)
class Bug:
    """A documented bug: its number in the list, the protocol that has it, and how it gets in."""

    number: str
    protocol: str
    about: str
    planted: AbstractContextManager[Any]


def _about(wrong: Any) -> str:
    """Return the first sentence of what is wrong."""
    return (getattr(wrong, "__doc__", None) or "").strip().split("\n")[0]


@cache
def corpus() -> dict[str, Bug]:
    """Return all bugs by number."""
    found = [*_raft(), *_leases(), *_patched(), *_zookeeper()]
    return {bug.number: bug for bug in sorted(found, key=lambda bug: bug.number)}


def _raft() -> Iterator[Bug]:
    abouts = {number: _about(mutant) for number, mutant in raft.CLASSES.items()}
    for number, spec in raft.MUTANTS.items():
        registry.register(spec)
        yield Bug(number, spec.name, abouts[number], nullcontext())


def _leases() -> Iterator[Bug]:
    for number, mutant in leases.MUTANTS.items():
        processes = {"contender": mutant.contender, "server": mutant.server}
        if mutant.mistake or mutant.right or not any(processes.values()):
            continue
        spec = registry.get(mutant.protocol)
        roles = tuple(replace(role, create=processes.get(role.name) or role.create) for role in spec.roles)
        wrong = replace(spec, name=f"{spec.name}-{number}", roles=roles)
        registry.register(wrong)
        yield Bug(number, wrong.name, mutant.about, nullcontext())


def _patched() -> Iterator[Bug]:
    for number, (target, wrong, broken) in KNOWN.items():
        about = next(
            (_about(each) for each in wrong.values() if callable(each) and _about(each)),
            f"It is not so that {broken}",
        )
        protocol = CLASSIC.get(number, "etcd-election")
        yield Bug(number, protocol, about, patch.multiple(target, **wrong))


def _zookeeper() -> Iterator[Bug]:
    wrong = {number: (each.module, each.name, each.wrong) for number, each in test_zookeeper.UNSAFE.items()}
    wrong |= {
        "Z11": (history, "DataTree", test_zookeeper.Undead),
        "Z11b": (history, "DataTree", test_zookeeper.TakesAnother),
        "Z13": (service, "SessionTracker", test_zookeeper.WallClock),
        "Z14": (election, "beats", test_zookeeper.by_number_alone),
        "Z24": (server, "FastLeaderElection", test_zookeeper.DeadLeader),
    }
    for number, (module, name, mutant) in wrong.items():
        served = "zookeeper-election" if module is service or name == "DataTree" else "zookeeper-ensemble"
        yield Bug(number, served, _about(mutant), patch.object(module, name, mutant))
    for number, mistake in test_zookeeper.MISTAKES.items():
        about = _about(mistake.wrong)
        if mistake.right is election.FastLeaderElection:
            planted = patch.object(server, "FastLeaderElection", mistake.wrong)
            yield Bug(number, "zookeeper-ensemble", about, planted)
            continue
        spec = zookeeper.with_clients(
            f"zookeeper-{number}", about, partial(recipes.Contender, recipe=mistake.wrong)
        )
        registry.register(spec)
        yield Bug(number, spec.name, about, nullcontext())
