"""Faults: one timing, one action, targets that exist, nothing that contradicts anything else."""

from operator import attrgetter
from typing import Any

import pytest

from protocols.api import MS, NOTES, Group
from sim.faults import FAULTS, Fault
from sim.faults.base import TimeRange
from sim.faults.triggers import EVENTS, TermCondition
from sim.network.spec import Loss
from sim.rng.distributions import Constant, Exponential, Uniform
from sim.syntax.selectors import EACH, WORDS, Selector
from tests.sim.scenario.small_faults import faults

S = 1_000_000_000
LEADER, OTHERS, FOLLOWERS = Selector(("leader",)), Selector(("others",)), Selector(("followers",))


def check(fault: Fault, expected: dict[str, Any]) -> None:
    """Assert that these attributes, such as `flap.up`, have these values."""
    assert {path: attrgetter(path)(fault) for path in expected} == expected


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("at: 10s", {"at": 10 * S, "first_time": ("at", 10 * S)}),
        ("at: 0s", {"at": 0}),
        ("at: 5s..10s", {"at": TimeRange(5 * S, 10 * S), "fixed_at": None, "first_time": ("at", 10 * S)}),
        ("every: 5s", {"every": 5 * S, "first_time": ("first", 5 * S), "until": None}),
        (
            "every: 5s, first: 0s, until: 20s, jitter: 1s",
            {"every": 5 * S, "first_time": ("first", 0), "until": 20 * S, "jitter": S},
        ),
        (
            "rate: 6/min, from: 1s, until: 20s",
            {"rate.period_ns": 10 * S, "first_time": ("from", S), "until": 20 * S},
        ),
        ("when: {event: leader_elected}", {"when.event": "leader_elected", "first_time": ("delay", 0)}),
        (
            "when: {event: saved, node: leader, record: hard_state, nth: 3}, delay: 5ms, times: 2",
            {"when.node": LEADER, "when.record": "hard_state", "when.nth": 3, "delay": 5 * MS, "times": 2},
        ),
        (
            "when: {event: leader_elected, lasting: 2s}, jitter: 5ms",
            {"when.lasting": 2 * S, "jitter": 5 * MS},
        ),
        ("when: {event: campaigned, term: '>= 3'}", {"when.term": TermCondition(">=", 3)}),
        ("when: {event: leader_lost, term: 4}", {"when.term": TermCondition("==", 4)}),
    ],
)
def test_timings(written: str, expected: dict[str, Any]) -> None:
    """Lengths are nanoseconds; 6/min is a mean gap of ten seconds."""
    check(faults(f"{written}, crash: leader")[0], expected)


def test_term_condition() -> None:
    """The condition of a term is the comparison that it looks like."""
    condition = TermCondition(">=", 3)

    assert [condition.holds(term) for term in (2, 3, 4)] == [False, True, True]


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("crash: leader", {"crash": LEADER, "duration_ns": None}),
        (
            "power_off: [n1, n2], for: 5s",
            {"power_off": Selector(("n1", "n2")), "duration_ns": 5 * S},
        ),
        ("stop: leader, for: 5s", {"stop": LEADER, "duration_ns": 5 * S}),
        ("campaign: n1", {"campaign": Selector(("n1",))}),
        ("transfer: leader, to: n1", {"selectors": (LEADER, Selector(("n1",)))}),
        ("members: {voters: n1, remove: n2}", {"selectors": (LEADER, Selector(("n1",)), Selector(("n2",)))}),
        ("pause: n1, for: 2s", {"pause": Selector(("n1",)), "duration_ns": 2 * S}),
        ("pause: n1, for: {uniform: [5s, 40s]}", {"duration_ns": Uniform(5 * S, 40 * S)}),
        ("crash: n1, for: {exponential: {mean: 1min}}", {"duration_ns": Exponential(60 * S)}),
        ("slow: servers, factor: 10x, for: 2s", {"slow": Selector(("servers",)), "factor": 10.0}),
        (
            "partition: [[leader, n1], others]",
            {"selectors": (Selector(("leader", "n1")), OTHERS), "mode": "drop"},
        ),
        (
            "partition: [minority with the leader, others], mode: hold",
            {"selectors": (Selector(("minority with the leader",)), OTHERS), "mode": "hold"},
        ),
        ("cut: {from: leader, to: followers}", {"selectors": (LEADER, FOLLOWERS)}),
        ("isolate: region eu, direction: in", {"isolate": Selector(("region eu",)), "direction": "in"}),
        ("isolate: n1, direction: out, silent_after: 400ms", {"silent_after": 400 * MS}),
        ("bridge: n3", {"bridge": Selector(("n3",)), "duration_ns": None}),
        ("ring: true, for: 5s", {"ring": True, "selectors": (), "duration_ns": 5 * S}),
        (
            "flap: {between: [leader, a follower], up: 100ms, down: 50ms}, for: 5s",
            {"selectors": (LEADER, Selector(("a follower",))), "flap.up": 100 * MS, "flap.down": 50 * MS},
        ),
        (
            "degrade: {to: leader, loss: 30%, latency: 100ms}, for: 5s",
            {
                "selectors": (Selector(("all",)), LEADER),
                "degrade.latency": Constant(100 * MS),
                "degrade.loss": Loss(0.3, 1.0),
                "degrade.duplicate": None,
            },
        ),
        ("disk: {of: leader, stall: true}, for: 1s", {"selectors": (LEADER,), "disk.kind": "stall"}),
        ("disk: {of: n1, fsync: 100ms}", {"disk.kind": "fsync", "disk.fsync": Constant(100 * MS)}),
        ("disk: {of: n1, full: true}", {"disk.kind": "full"}),
        ("disk: {of: n1, lying: true}", {"disk.kind": "lying"}),
        ("disk: {of: n1, corrupt: true}", {"disk.kind": "corrupt"}),
        ("disk: {of: n1, torn: true}", {"disk.kind": "torn"}),
        ("clock: {of: leader, step: -5s}", {"clock.step": -5 * S}),
        ("clock: {of: leader, rate: 5%}, for: 1s", {"clock.rate": 50_000_000}),
        ("clock: {of: leader, freeze: true}, for: 1s", {"clock.kind": "freeze"}),
        ("heal: all", {"selectors": ()}),
    ],
)
def test_actions(written: str, expected: dict[str, Any]) -> None:
    """Every fault is of the class that has its key, and knows what was written."""
    (fault,) = faults(f"at: 10s, {written}")

    assert type(fault) is FAULTS[written.partition(":")[0]]
    check(fault, expected)


def test_restart_follows_a_crash() -> None:
    """A restart is an action of its own, for what does not restart by itself."""
    check(
        faults("at: 10s, crash: n1", "at: 15s, restart: n1")[1],
        {"name": "restart", "restart": Selector(("n1",))},
    )


@pytest.mark.parametrize("word", [word for word in WORDS if word not in ("that node", *EACH)])
def test_words(word: str) -> None:
    """Every documented word can be written."""
    assert faults(f"at: 1s, crash: {word}")[0].selectors == (Selector((word,)),)


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("n5", Selector(("n5",))),
        ("c3", Selector(("c3",))),
        ("clients", Selector(("clients",))),
        ("region us", Selector(("region us",))),
    ],
)
def test_names(written: str, expected: Selector) -> None:
    """Nodes are named by role, and counted by the parameters of protocol and workload."""
    assert faults(f"at: 1s, crash: {written}")[0].selectors == (expected,)


@pytest.mark.parametrize("event", sorted(EVENTS.keys() - {"request_sent"}))  # which needs a hosted program
def test_events(event: str) -> None:
    """The engine's own events and every kind that protocols may note can trigger."""
    check(faults(f"when: {{event: {event}}}, crash: that node")[0], {"when.event": event})


def test_every_note_is_an_event() -> None:
    """What a protocol reports is something to trigger on."""
    assert set(NOTES) - set(EVENTS) == set()


def test_each_node_has_a_rate_of_its_own() -> None:
    """24 a year for each of five servers are 120 a year in the cluster; of any one they are 24."""
    group = Group(contenders=("n1", "n2", "n3", "n4", "n5"), servers=("n1", "n2", "n3"))
    found = faults(
        "rate: 24/year, pause: each contender, for: 2s",
        "rate: 24/year, pause: a contender, for: 2s",
        "rate: 6/year, crash: each server",
        "at: 2s, crash: n1",
    )

    often = [fault.cluster_rate(group) for fault in found]

    assert [rate and round(rate.per_second * 365 * 24 * 3600, 6) for rate in often] == [120, 24, 18, None]
