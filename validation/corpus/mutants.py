"""The corpus: the mutants of `tests/mutants`, in a form that the fuzzer can run.

Mutants that consist of a setting which the protocol rejects are omitted, because the fuzzer generates only
valid settings.
"""

from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any
from unittest.mock import patch

from leadersim.variants import variant
from protocols import registry, zookeeper
from protocols.zookeeper import election, history, recipes, server, service
from tests.mutants import leases, raft, raft_switches, test_classic, test_etcd, test_zookeeper
from tests.mutants.coincidences import COINCIDENCES
from tests.mutants.held_out import HELD_OUT
from tests.mutants.patching import PATCHES
from tests.mutants.reported import DEAF, RECIPES, REPORTED
from tests.mutants.row_lease import ROW_LEASE
from tests.mutants.subtle import SUBTLE

FILLED = (raft_switches, test_classic, test_etcd)
"""These modules register their mutants when they are imported."""

CLASSIC = {"B03": "bully", "B06": "ring"}

WHY_NOT: dict[str, str] = {
    "B06": "harmless; probes without an owner cost messages",
    "E04": "harmless where one leader is guaranteed: the client ends its session before its key goes",
    "E09": "harmless once leaders last; the lock of a dead client is held until then",
    "E11": "harmless; the client begins another session",
    "E13": "unreachable; nothing compacts the store",
    "E15": "harmless; a contender makes no other key before its resignation is answered",
    "E16": "harmless; each change wakes all that wait, which costs messages",
    "E19": "unchecked; a lease that ends early costs leaders, and no property limits how often they change",
    "K08": "harmless; the others wait until the lease is over",
    "R15": "harmless; the next acknowledgement repairs it",
    "R23": "harmless; it costs elections, and the next timeouts differ",
    "R25": "harmless; each server draws from a stream of its own, so that even their only draws differ",
    "X20": "harmless; the transfer fails, and the old leader continues",
    "X25b": "harmless; the transfer fails, and the old leader continues",
    "Z02": "rare; news must reach a leader whose own messages are lost, and then its link must fail",
    "Z15": "harmless; nobody follows such a leader, which gives up after initLimit",
    "Z16": "harmless; nobody answers where the leader was, and the server looks again",
    "Z22": "harmless; whoever has a quorum of votes has all that was committed",
    "Z25": "unreachable; no run creates two thousand million nodes",
}
"""Mutant ID -> why the fuzzer misses it. One that is harmless, unreachable or unchecked violates nothing."""


@dataclass(frozen=True, slots=True)
class CorpusEntry:
    """A mutant: its ID, the protocol to fuzz, its defect, and a context in which it is applied."""

    number: str
    protocol: str
    description: str
    patched: AbstractContextManager[Any]

    @property
    def original(self) -> str:
        """The name of the protocol without the mutation."""
        name = self.protocol.partition(f"-{self.number}")[0]
        return "zookeeper" if name == "zookeeper" else name


def _description(wrong: Any) -> str:
    """Return the first line of a mutant's docstring."""
    return (getattr(wrong, "__doc__", None) or "").strip().split("\n")[0]


@cache
def corpus() -> dict[str, CorpusEntry]:
    """Return all mutants by ID."""
    entries = [*_raft(), *_leases(), *_patched(), *_zookeeper(), *_recipes(), *_from_source()]
    return {entry.number: entry for entry in sorted(entries, key=lambda entry: entry.number)}


def _raft() -> Iterator[CorpusEntry]:
    descriptions = {number: _description(mutant) for number, mutant in raft.CLASSES.items()}
    for number, spec in raft.MUTANTS.items():
        registry.register(spec)
        yield CorpusEntry(number, spec.name, descriptions[number], nullcontext())


def _leases() -> Iterator[CorpusEntry]:
    for number, mutant in leases.MUTANTS.items():
        processes = {"contender": mutant.contender, "server": mutant.server}
        if mutant.wrong_settings or mutant.right or not any(processes.values()):
            continue
        spec = registry.get(mutant.protocol)
        roles = tuple(replace(role, create=processes.get(role.name) or role.create) for role in spec.roles)
        wrong = replace(spec, name=f"{spec.name}-{number}", roles=roles)
        registry.register(wrong)
        yield CorpusEntry(number, wrong.name, mutant.about, nullcontext())


def _patched() -> Iterator[CorpusEntry]:
    for number, (target, wrong, rule) in PATCHES.items():
        description = next(
            (_description(value) for value in wrong.values() if callable(value) and _description(value)),
            f"Breaks the rule that {rule}",
        )
        protocol = CLASSIC.get(number, "etcd")
        yield CorpusEntry(number, protocol, description, patch.multiple(target, **wrong))


def _from_source() -> Iterator[CorpusEntry]:
    for number, mutant in (HELD_OUT | SUBTLE | COINCIDENCES | ROW_LEASE | REPORTED | DEAF).items():
        yield CorpusEntry(number, mutant.protocol, mutant.defect, mutant.applied())


def _recipes() -> Iterator[CorpusEntry]:
    for number, recipe in RECIPES.items():
        spec = replace(variant(recipe), name=f"zookeeper-{number}")
        registry.register(spec)
        yield CorpusEntry(number, spec.name, _description(recipe), nullcontext())


def _zookeeper() -> Iterator[CorpusEntry]:
    wrong = {
        number: (unsafe.module, unsafe.name, unsafe.wrong) for number, unsafe in test_zookeeper.UNSAFE.items()
    }
    wrong |= {
        "Z11": (history, "DataTree", test_zookeeper.Undead),
        "Z11b": (history, "DataTree", test_zookeeper.TakesAnother),
        "Z13": (service, "SessionTracker", test_zookeeper.WallClock),
        "Z14": (election, "beats", test_zookeeper.by_number_alone),
        "Z24": (server, "FastLeaderElection", test_zookeeper.DeadLeader),
    }
    for number, (module, name, mutant) in wrong.items():
        served = "zookeeper" if module is service or name == "DataTree" else "zookeeper-ensemble"
        yield CorpusEntry(number, served, _description(mutant), patch.object(module, name, mutant))
    for number, scripted in test_zookeeper.SCRIPTED.items():
        description = _description(scripted.wrong)
        if scripted.right is election.FastLeaderElection:
            patched = patch.object(server, "FastLeaderElection", scripted.wrong)
            yield CorpusEntry(number, "zookeeper-ensemble", description, patched)
            continue
        spec = zookeeper.with_clients(
            f"zookeeper-{number}", description, partial(recipes.Contender, recipe=scripted.wrong)
        )
        registry.register(spec)
        yield CorpusEntry(number, spec.name, description, nullcontext())
