"""The test cases that look for a recovery time without a bound, and the time that a pass states."""

from dataclasses import dataclass, replace

import pytest

import leadersim
from leadersim._fuzz.evidence import measure_slowest_recovery
from leadersim._fuzz.families import CaseOutcome, Family, FuzzTarget, run_family
from leadersim.examples import lease, raft
from leadersim.protocol import SECOND, parameter
from sim.syntax.quantities import duration
from tests.mutants.short import BacksOffForEver, with_process
from validation.corpus.alarms import PROTOCOLS

BACKS_OFF = "tests.mutants.short:BACKS_OFF_FOR_EVER"
MINUTE = 60 * SECOND


class AlsoTicks(BacksOffForEver):
    """Its other timer uses up the events of the longest outage within an hour."""

    def start(self) -> None:
        self.tick_timer = self.host.timer("tick", self.tick)
        self.tick()
        super().start()

    def tick(self) -> None:
        self.tick_timer.set(SECOND // 4)


@dataclass(frozen=True)
class TinySetting(raft.Parameters):
    slack: int = parameter(1000, "duration", "One microsecond, which limits a scenario to 1000 s.")


TINY_SETTING = replace(raft.SPEC, parameters=TinySetting)
ALSO_TICKS = with_process(lease.SPEC, AlsoTicks)


def run_recovery_cases(protocol: str) -> list[CaseOutcome]:
    outcomes, _, _ = run_family(Family(FuzzTarget(protocol), 0, kind="recovery"))
    return outcomes


def run_back_off_cases(protocol: str) -> list[CaseOutcome]:
    """Return the outcomes of the recovery cases, except those of the smallest cluster."""
    outcomes = run_recovery_cases(protocol)
    return [outcome for outcome in outcomes if outcome.trial.case["protocol"].get("nodes") != 1]


@pytest.mark.slow
def test_a_simultaneous_resume_finds_a_timeout_without_jitter() -> None:
    *_, resumed = run_back_off_cases("tests.mutants.short:LOSES_JITTER")

    assert resumed.finding is not None
    assert resumed.finding.property == "progress"


@pytest.mark.slow
def test_a_capped_back_off_passes_and_is_timed_beyond_the_first_deadline(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(BacksOffForEver, "cap", 60 * MINUTE)

    (outcome,) = run_back_off_cases(BACKS_OFF)

    assert outcome.finding is None
    deadline_ns = duration(outcome.trial.case["liveness"]["within"])
    assert deadline_ns < outcome.evidence.slowest_recovery_ns < 121 * MINUTE  # if its first try is denied


@pytest.mark.slow
def test_an_exception_late_in_the_outage_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """A float overflows at 2**1024, which this cap reaches after four hours of silence."""

    def cap(self: BacksOffForEver) -> float:
        retries = (self.host.now() - self.heard_at) // (15 * SECOND)
        return min(15 * SECOND, 2.0**retries)

    monkeypatch.setattr(BacksOffForEver, "cap", property(cap))

    (outcome,) = run_back_off_cases(BACKS_OFF)

    assert outcome.finding is not None
    assert outcome.finding.property == "exception"


@pytest.mark.slow
def test_a_slow_recovery_is_tested_again_after_a_longer_outage() -> None:
    first, longer = run_back_off_cases(f"{__name__}:ALSO_TICKS")

    assert first.finding is None
    assert longer.finding is not None


@pytest.mark.slow
def test_a_tiny_setting_does_not_make_the_cases_invalid() -> None:
    assert [outcome.finding for outcome in run_back_off_cases(f"{__name__}:TINY_SETTING")] == [None, None]


def test_a_recovery_includes_neither_the_outage_nor_the_next_failover() -> None:
    """Each of three leaders is killed at once, and the next waits for the lease and at most one poll."""
    scenario = {
        "protocol": {"name": f"{lease.__name__}:SPEC", "nodes": 3, "ttl": "30s", "poll_interval": "1s"},
        "duration": "10min",
        "faults": [{"at": "5s", "isolate": "contenders"}],
        "liveness": {"heal_at": "5min", "within": "4min", "each_must_lead": True},
    }

    assert 29 * SECOND < measure_slowest_recovery(leadersim.run(scenario).metrics.facts) < 32 * SECOND


@pytest.mark.soak
@pytest.mark.parametrize("protocol", [name for name in PROTOCOLS if name != "patroni"])
def test_recovery_cases_raise_no_false_alarm(protocol: str) -> None:
    assert not any(outcome.finding for outcome in run_recovery_cases(protocol))
