"""Excessive workloads are refused at load time where possible, and otherwise early in the run."""

import re
from typing import Any

import pytest

from leadersim import run
from leadersim._cases.oracle import CaseFinding, check_case
from leadersim._fuzz.families import Counterexample
from leadersim._fuzz.fuzzer import minimize
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.cluster.topology import Topology
from sim.errors import BusyLoop, ScenarioError, UserError
from sim.kernel import run_limits
from sim.run import build
from tests.support.faults import scenario


class Restless(Raft):
    """A server whose timer needs no time."""

    def start(self) -> None:
        """Set it, again and again."""
        again = self.host.timer("again", lambda: again.set(0))
        again.set(0)


def test_a_protocol_that_never_waits_is_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error is one line that names the protocol, and is not reported as a bug of leadersim."""
    monkeypatch.setattr("sim.kernel.kernel.INSTANT_MAX", 1000)
    restless = make_spec("restless", process=Restless)

    with pytest.raises(BusyLoop, match="time does not advance at 0 s: restless is in a busy loop"):
        build(Topology(from_dict(scenario()), restless), 1).run()


def test_fuzzing_finds_a_protocol_that_never_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    """The event budget of a test case is used up long before the engine would notice the loop."""
    monkeypatch.setattr("sim.kernel.kernel.INSTANT_MAX", 1000)
    monkeypatch.setitem(registry._registered, "restless", make_spec("restless", process=Restless))

    found = check_case(scenario() | {"protocol": {"name": "restless"}, "seed": 1}, steps=100)

    assert found == CaseFinding("exception", "Livelock: time does not advance at 0 s", 0, is_livelock=True)


@pytest.mark.slow
def test_a_counterexample_with_a_busy_loop_is_shrunk(monkeypatch: pytest.MonkeyPatch) -> None:
    """One proof of the loop takes the whole budget here. It needs neither a fault nor a second node."""
    monkeypatch.setattr("sim.kernel.kernel.INSTANT_MAX", run_limits.EVENTS_PER_SECOND)
    monkeypatch.setitem(registry._registered, "restless", make_spec("restless", process=Restless))
    world = scenario([{"at": "1s", "crash": "n1"}]) | {"protocol": {"name": "restless"}, "seed": 1}
    found = check_case(world)
    assert found is not None

    small = minimize(Counterexample(world, number=1, finding=found), budget_s=1)

    assert small["faults"] == []
    assert small["protocol"]["nodes"] == 1


@pytest.mark.parametrize(
    ("parts", "told"),
    [
        (
            {"protocol": {"name": "raft", "heartbeat_interval": "1ns"}},
            "protocol.heartbeat_interval: found 1ns, more",
        ),
        (
            {"protocol": {"name": "raft", "snapshot_entries": 10**9}},
            "snapshot_entries: found 1000000000, more than",
        ),
        (
            {"protocol": {"name": "raft", "nodes": 10**5}},
            "protocol: found 100000 contenders, expected 1 to 1000",
        ),
        (
            {"workload": {"name": "database-primary", "rate": "1000000000/s"}},
            "workload.rate: found '1000000000/s', expected a rate",
        ),
        (
            {"workload": {"name": "database-primary", "clients": 10**6}},
            "workload: found 1000000 clients and stores, expected",
        ),
    ],
)
def test_counts_and_times_have_limits(parts: dict[str, Any], told: str) -> None:
    """Before anything is built; protocols and workloads alike."""
    with pytest.raises(ScenarioError, match=re.escape(told)):
        from_dict(scenario(duration="30s", **parts))


def test_a_run_that_would_take_days_is_refused_early(monkeypatch: pytest.MonkeyPatch) -> None:
    """A flapping link causes the events here, but any other part of the scenario could."""
    monkeypatch.setattr(run_limits, "_SAMPLE_EVENTS", 2000)
    flapping = {"at": "0s", "flap": {"between": ["n1", "n2"], "down": "1ns", "up": "1ns"}, "for": "20s"}

    with pytest.raises(
        UserError, match=r"this run of 30 s would need about [\d,]+ events, more than the limit"
    ):
        run(scenario([flapping], duration="30s"))


def test_a_trace_that_would_fill_the_memory_is_refused_early(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error suggests a lower trace level."""
    monkeypatch.setattr(run_limits, "RECORDS_MAX", 1000)
    monkeypatch.setattr(run_limits, "_SAMPLE_RECORDS", 100)

    with pytest.raises(UserError, match=r"would keep about .* records, .* use a lower trace level"):
        run(scenario(duration="30s"), trace="full")


@pytest.mark.parametrize("tie_break", ["fifo", "seeded"])
def test_the_work_limit_does_not_change_the_digest(tie_break: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The digest is the same whether or not somebody looks."""
    usual = run(scenario(duration="5s", tie_break=tie_break)).digest
    monkeypatch.setattr(run_limits.RunLimits, "limit_work", lambda *_: None)

    assert run(scenario(duration="5s", tie_break=tie_break)).digest == usual
