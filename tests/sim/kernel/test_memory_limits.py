"""A small file cannot make leadersim take all memory: it is expanded lazily, or refused in one line."""

from pathlib import Path
from typing import Any

import pytest

from leadersim import run
from leadersim._run.loading import from_dict
from sim.errors import ScenarioError, UserError
from sim.faults import Fault
from sim.kernel import run_limits
from sim.syntax import distributions
from sim.trace.records import FaultStarted
from tests.support.faults import at, of, scenario, world
from tests.support.kernel import count_queued_events
from tests.support.program import leadersim

STEP = {"clock": {"of": "n1", "step": "1s"}}


@pytest.mark.parametrize(
    "parts",
    [
        {"faults": [{"every": "1ms", **STEP}]},
        {"faults": [{"every": "1ms", "jitter": "1s", **STEP}]},
        {"faults": [{"rate": "1000/s", **STEP}]},
        {"faults": [{"every": "1s", "until": "100h", **STEP}]},
        {"clocks": {"drift_model": {"piecewise": [{"at": f"{n}ms", "rate": "1ppm"} for n in range(1000)]}}},
    ],
    ids=["every", "jitter", "rate", "until", "piecewise"],
)
def test_repetitions_are_queued_one_at_a_time(parts: dict[str, Any]) -> None:
    """Each has thousands of occurrences. A quiet cluster has a few timers and messages in its queue."""
    cluster = at(world(**parts), 5)

    assert count_queued_events(cluster.kernel) < 30
    assert cluster.limits.events < 20_000


def test_jitter_beyond_the_period_loses_no_occurrence() -> None:
    """All 99 occurrences from 10 ms to 990 ms begin in order of time, although jitter reorders them."""
    cluster = at(world([{"every": "10ms", "until": "1s", "jitter": "3s", **STEP}]), 5000)
    times = [record.at_ns for record in of(cluster, FaultStarted)]

    assert len(times) == 99
    assert times == sorted(times)


def test_periodic_faults_keep_the_order_of_the_file_within_an_instant() -> None:
    """At 2 s both are due. The second one was queued earlier, at the start, and still comes second."""
    cluster = at(world([{"every": "1s", **STEP}, {"every": "2s", **STEP}]), 2500)

    assert [record.fault for record in of(cluster, FaultStarted)] == [0, 0, 1]


@pytest.mark.slow
def test_many_occurrences_late_in_a_run_do_not_count_as_work_at_its_start(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Extrapolated from the first microsecond, these 2,000 would be 2e10 events."""
    monkeypatch.setattr(run_limits, "_SAMPLE_EVENTS", 1000)

    assert run(scenario([{"every": "1ms", "first": "8s", **STEP}], duration="10s")).verdict.status == "pass"


@pytest.mark.parametrize(
    ("parts", "told"),
    [
        ({"faults": [{"every": "1ms", **STEP}]}, "faults.0.every: found 3,599,999 faults in the run of 1h"),
        ({"faults": [{"at": "1s", **STEP}, {"rate": "1000/s", **STEP}]}, "faults.1.rate: found 3,600,001"),
        ({"faults": [{"every": "10ms", "first": "0s", **STEP}] * 3}, "found 1,080,000 faults"),
        (
            {"protocol": {"name": "raft", "nodes": 101}, "initial": {"log_lengths": [100_000] * 101}},
            "initial: found 10,100,000 entries in all",
        ),
    ],
)
def test_hopeless_counts_are_refused_with_their_place(parts: dict[str, Any], told: str) -> None:
    with pytest.raises(ScenarioError, match=told):
        from_dict(scenario(duration="1h", **parts))


def test_a_burst_after_the_last_extrapolation_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    """The last look at a run of 30 s is at 2^24 microseconds, which is 16.8 s."""
    monkeypatch.setattr(run_limits, "RECORDS_MAX", 1000)
    flapping = {"at": "20s", "flap": {"between": ["n1", "n2"], "down": "100us", "up": "100us"}, "for": "2s"}

    with pytest.raises(UserError, match="records, more than the limit of 1,000"):
        run(scenario([flapping], duration="30s"))


def test_records_that_are_made_at_the_end_of_a_run_count_too(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nobody runs the jobs, so the run has few events, and then each job is recorded as missed."""
    monkeypatch.setattr(run_limits, "RECORDS_MAX", 10_000)
    parts: dict[str, Any] = {
        "protocol": "kubernetes",
        "workload": {"name": "job-scheduler", "interval": "10ms"},
    }

    with pytest.raises(UserError, match="records, more than the limit of 10,000"):
        run(scenario([{"at": "0s", "crash": "contenders"}], duration="10min", **parts))


@pytest.mark.slow
def test_a_run_that_grows_in_any_other_way_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    """The process pretends to grow by 1 GB at each check. The limit can be raised."""
    sizes = iter(range(10**6))
    monkeypatch.setattr(run_limits, "_resident_gb", lambda: next(sizes))
    busy = scenario(duration="10s", workload={"name": "database-primary", "rate": "400/s"})

    with pytest.raises(UserError, match=r"needed more than 2 GB of memory .* LEADERSIM_MAX_MEMORY_GB"):
        run(busy)
    monkeypatch.setenv("LEADERSIM_MAX_MEMORY_GB", "1000")
    assert run(busy).verdict.status == "pass"
    monkeypatch.setenv("LEADERSIM_MAX_MEMORY_GB", "8GB")
    with pytest.raises(UserError, match="found '8GB', expected a number of gigabytes"):
        run(busy)


def test_resident_memory_is_measured() -> None:
    before = run_limits._resident_gb()
    filled = b"x" * 200_000_000

    assert run_limits._resident_gb() - before == pytest.approx(len(filled) / 1e9, abs=0.05)


@pytest.mark.parametrize("more", [(), ("--seeds", "2", "--jobs", "1"), ("--dry-run",)])
def test_a_memory_error_is_no_bug_of_leadersim(
    more: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A user can cause a MemoryError with `ulimit -v`."""

    def build(*_: Any) -> None:
        raise MemoryError

    monkeypatch.setattr("sim.run.build", build)
    done = leadersim("run", "leader-crash", *more)

    assert done.returncode == 2
    assert "out of memory" in done.stderr
    assert "Traceback" not in done.stderr


def test_a_table_is_read_once_and_all_tables_have_a_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(distributions, "VALUES_MAX", 2)
    monkeypatch.chdir(tmp_path)
    for name in ("a.csv", "b.csv"):
        Path(name).write_text("time_ms\n1\n2\n3\n")

    from_dict(scenario(disk={"write": {"empirical": "a.csv"}, "fsync": {"empirical": "./a.csv"}}))
    with pytest.raises(ScenarioError, match="more measured values than the limit of 2"):
        from_dict(scenario(disk={"write": {"empirical": "a.csv"}, "fsync": {"empirical": "b.csv"}}))


def test_conflicts_between_faults_are_not_listed_pair_by_pair() -> None:
    """These 100 faults have 4,950 conflicts."""
    with pytest.raises(ScenarioError) as refused:
        from_dict(scenario([{"at": f"{n}ms", "isolate": "n1"} for n in range(100)]))

    assert len(refused.value.problems) <= 20


def test_conflicts_are_found_without_listing_every_link(monkeypatch: pytest.MonkeyPatch) -> None:
    """With 1,000 nodes there are a million links."""
    sizes: list[int] = []
    touches = Fault.touches

    def counted(fault: Fault, groups: Any) -> frozenset[Any]:
        sizes.append(len(links := touches(fault, groups)))
        return links

    monkeypatch.setattr(Fault, "touches", counted)
    cuts = [{"at": "1s", "cut": {"from": "all", "to": to}} for to in ("all", "n77")]

    with pytest.raises(ScenarioError, match="n1 to n77"):
        from_dict(scenario(cuts, protocol={"name": "raft", "nodes": 100}))
    assert max(sizes) < 10
