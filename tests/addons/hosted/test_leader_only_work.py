"""What `leading` means, calls that overlap, and requests that reach a server late."""

from typing import Any

import pytest

import leadersim
from leadersim.errors import UserError
from protocols.api import SECOND
from sim.trace.records import AnomalyDetected, BecameLeader
from tests.addons.hosted.cases import jobs
from tests.support.verdicts import list_failed_properties, list_reasons

pytestmark = pytest.mark.slow
CASES = "tests.addons.hosted.cases"
OVERLAPS = "anomalies.two_in_critical_section"
LASTING = ["plain", "native", "coroutine", "generator", "future", "recursion", "threads"]
CUT = {"at": "6.9s", "isolate": "n1", "for": "3s"}


def run_two_copies(spec: str, settings: dict[str, Any], seed: int = 1, **keys: Any) -> leadersim.Result:
    """Run two copies of a service of `cases`."""
    protocol = {"name": f"{CASES}.{spec}", "nodes": 2, **settings}
    scenario = {"warm_up": "0s", "duration": "16s", "protocol": protocol, "nodes": {"restart": "never"}}
    return leadersim.run(scenario | keys, seed=seed)


def violated(result: leadersim.Result) -> set[str]:
    """Return the violated properties."""
    return {violation.property for violation in result.violations}


@pytest.mark.parametrize("form", LASTING)
def test_a_call_lasts_until_its_work_is_done(form: str) -> None:
    """The call on n1 lasts from 1 s to 4 s. The service never calls `leading`."""
    during, after = (run_two_copies("jobs:SPEC", {"form": form, "second": at}) for at in ("3.9s", "4.1s"))

    assert "exclusive_work" in list_failed_properties(during.verdict)
    assert during.metrics[OVERLAPS] == (2 if form == "recursion" else 1)
    assert after.verdict.status == "pass"
    assert after.metrics[OVERLAPS] == 0
    assert after.metrics["downtime"] == 0


@pytest.mark.parametrize("form", ["exception", "abandoned", "exit"])
def test_a_call_ends_without_returning(form: str) -> None:
    """Each of these ends at 1 s."""
    assert run_two_copies("jobs:SPEC", {"form": form}).verdict.status == "pass"


def test_a_crash_ends_a_call_and_a_pause_prolongs_it() -> None:
    """Without `leading`, the failover lasts from the crash at 1.5 s to the next call at 2 s."""
    crashed = run_two_copies("jobs:SPEC", {}, faults=[{"at": "1.5s", "crash": "leader"}])
    paused = run_two_copies(
        "jobs:SPEC", {"second": "5s"}, faults=[{"at": "2s", "pause": "leader", "for": "5s"}]
    )

    assert violated(crashed) == set()
    assert crashed.metrics["failover_time"] == pytest.approx(0.5, abs=0.001)
    assert "exclusive_work" in violated(paused)


def test_fenced_work_may_overlap() -> None:
    """The overlap is reported, but does not fail the run. `fenced` needs no name of a workload."""
    result = run_two_copies("jobs:SPEC", {"declares": "token"}, workload={"fenced": True})

    assert result.verdict.status == "pass"
    assert "fenced-sections-overlap" in {finding.code for finding in result.findings}


def test_the_request_for_a_call_does_not_race_with_a_prompt_successor() -> None:
    """n1's takes at least 100 ms, but its call has returned when n2 calls 1 ms later."""
    network = {"links": [{"from": "n1", "to": "r1", "latency": "100ms"}]}

    assert (
        run_two_copies("jobs:SPEC", {"form": "instant", "second": "1001ms"}, network=network).verdict.status
        == "pass"
    )


def test_a_copy_that_never_led_is_no_replaced_leader() -> None:
    """The write of a copy that never led violates `leader_writes`, but is not stale."""
    result = run_two_copies("jobs:SPEC", {"form": "instant", "declares": "n1"})

    assert violated(result) == {"leader_writes"}
    assert result.metrics["stale_writes"] == 0


def test_a_copy_whose_is_leader_is_true_leads_even_in_term_0() -> None:
    """The write of n1 is that of a leader. n2 begins to lead beside it a second later."""
    result = run_two_copies("jobs:SPEC", {"form": "instant", "declares": "from zero"})

    led = [(record.node, record.term) for record in result.records if type(record) is BecameLeader]
    assert led == [("n1", 0), ("n2", 1)]
    assert "leader_writes" not in violated(result)
    assert result.metrics["split_brain_time"] > 0


def test_a_token_of_0_alone_does_not_make_a_leader() -> None:
    result = run_two_copies("jobs:SPEC", {"form": "instant", "declares": "only token from zero"})

    assert [record.node for record in result.records if type(record) is BecameLeader] == ["n2"]


def test_a_shared_token_does_not_show_that_no_write_was_stale() -> None:
    """Writes are ordered by their tokens."""
    result = run_two_copies("jobs:SPEC", {"declares": "shared"})

    assert "election_safety" in violated(result)
    assert "none stale" not in str(result)


@pytest.mark.parametrize(
    ("declares", "hint"),
    [("float", "until=f"), ("datetime", "until=f"), ("milliseconds", "seconds as"), ("flag", "an int")],
)
def test_a_value_of_the_wrong_kind_is_refused(declares: str, hint: str) -> None:
    """The value is refused even if the program catches every exception."""
    with pytest.raises(UserError, match=hint):
        run_two_copies("jobs:SPEC", {"declares": declares})


def test_a_job_that_outlasts_its_lock_fails() -> None:
    """The lock expires after 10 s and 20 s, while the first job runs for 25 s."""
    result = run_two_copies("together:long_job", {"nodes": 3}, duration="25s")

    assert list_failed_properties(result.verdict) == ("exclusive_work",)
    assert result.metrics[OVERLAPS] == 2


def test_one_or_zero_is_a_truth_value() -> None:
    """As a token, 1 would be the term of both leaders, and none of their writes would be stale."""
    crashed, cut = (
        run_two_copies(
            "together:one_or_zero",
            {},
            duration="40s",
            workload="external-store",
            faults=[{"at": "5s"} | fault],
        )
        for fault in ({"crash": "leader"}, {"isolate": "leader", "for": "20s"})
    )

    assert crashed.verdict.status == "pass"
    assert cut.metrics["stale_writes"]


def test_the_seed_decides_who_leads_first() -> None:
    """The first leader varies although neither the service nor the network draws a random number."""
    runs = (
        run_two_copies("together:one_or_zero", {}, seed, duration="1s", network={"latency": "1ms"})
        for seed in range(6)
    )

    assert {record.node for each in runs for record in each.records if type(record) is BecameLeader} == {
        "n1",
        "n2",
    }


def test_a_clock_check_does_not_stop_a_write_that_is_on_its_way() -> None:
    """Only one request is sent into the partition, because no new connection can be opened during it."""
    cut = {"at": "5.5s", "isolate": "leader", "for": "20s"}
    result = run_two_copies("together:late_write", {}, duration="45s", faults=[cut])
    (stale,) = (record for record in result.records if type(record) is AnomalyDetected)

    assert list_reasons(result.verdict) == ("stale-write",)
    assert result.metrics["split_brain_time"] == 0
    assert stale.resource == "s2"
    assert stale.at_ns > 25.5e9
    assert "late_write.py" in stale.made_at


@pytest.mark.parametrize(
    ("kind", "writes", "others"),
    [
        ("redis", ["write", "publish", "script"], ["read", "conditional"]),
        ("etcd", ["write"], ["read", "conditional"]),
        ("kubernetes", ["write"], ["read", "conditional"]),
        pytest.param("postgres", ["write"], ["read", "conditional"], marks=pytest.mark.soak),
        pytest.param("zookeeper", ["write"], ["read", "conditional"], marks=pytest.mark.soak),
        ("own", ["write"], ["read"]),
    ],
)
def test_a_late_request_is_stale_if_it_changes_data(kind: str, writes: list[str], others: list[str]) -> None:
    """The partition holds n1's request back until n2 has written. A condition fails by then."""
    for request in writes + others:
        result = run_two_copies(f"stores:{kind.upper()}", {"kind": kind, "request": request}, faults=[CUT])
        expected = (2, 1, {"stale_write"}) if request in writes else (1, 0, set())

        assert (result.writes_accepted, result.metrics["stale_writes"], violated(result)) == expected, request


def test_a_run_that_ends_before_a_late_request_arrives_says_so() -> None:
    """n1 sends one request into a partition that never heals."""
    to_server = run_two_copies("stores:REDIS", {"kind": "redis"}, faults=[{"at": "6.9s", "isolate": "n1"}])
    for_call = run_two_copies("jobs:SPEC", {"form": "instant"}, faults=[{"at": "0.9s", "isolate": "n1"}])

    assert [each.metrics["at_end.pending_writes"] for each in (to_server, for_call)] == [1, 1]


def test_a_server_whose_requests_are_seen_is_not_believed_to_be_fenced() -> None:
    """Redis executes the late SET, whatever the scenario says."""
    redis, own = (
        run_two_copies(f"stores:{kind.upper()}", {"kind": kind}, faults=[CUT], workload={"fenced": True})
        for kind in ("redis", "own")
    )

    assert redis.verdict.status == "fail"
    assert redis.metrics["stale_writes"] == 1
    assert own.verdict.status == "pass"
    assert own.metrics["rejected_writes"] == 1


def test_an_election_on_a_listed_server_is_refused() -> None:
    """Every later acquisition of the lock would be a write by a copy that does not lead."""
    with pytest.raises(UserError, match="the election itself writes to 'store'"):
        run_two_copies("stores:REDIS", {"kind": "redis", "elects": True})


def test_an_unknown_server_is_refused() -> None:
    """A name in `writes` that is not a server would leave every request unchecked."""
    with pytest.raises(UserError, match="nor a key of `servers`"):
        leadersim.service(jobs.main, writes=["store"])


def test_writes_of_standbys_are_wrong_even_if_the_leader_never_writes() -> None:
    assert violated(run_two_copies("stores:INVERTED", {})) == {"leader_writes"}


def test_a_request_on_its_way_to_a_server_is_pending_although_the_scenario_is_fenced() -> None:
    faults = [{"at": "6.9s", "isolate": "n1"}]
    result = run_two_copies("stores:REDIS", {"kind": "redis"}, faults=faults, workload={"fenced": True})

    assert result.metrics["at_end.pending_writes"] == 1


def test_etcd_closes_a_connection_without_keep_alive() -> None:
    assert run_two_copies("stores:READS_TO_THE_END", {}).verdict.status == "pass"


def test_a_replaced_leader_must_not_write_even_before_its_successor_does() -> None:
    assert violated(run_two_copies("stores:SLOW_BATCH", {})) == {"leader_writes"}


def test_a_run_without_any_listed_write_says_so() -> None:
    result = run_two_copies("stores:SLOW_BATCH", {"writes": False})

    assert "nothing-written" in {finding.code for finding in result.findings}


@pytest.mark.parametrize("kind", ["redis", "postgres", "etcd", "kubernetes", "zookeeper", "own", "impatient"])
def test_slow_replies_of_a_listed_server_are_downtime(kind: str) -> None:
    """They are slow for 4 s. The last slow one arrives up to 2 s later."""
    slow = {"at": "7s", "degrade": {"from": "servers", "to": "n1", "latency": "2s"}, "for": "4s"}
    spec = "REDIS" if kind == "impatient" else kind.upper()
    result = run_two_copies(
        f"steady_writes:{spec}", {"kind": kind}, faults=[slow], expect={"downtime": "< 1s"}
    )

    assert 3.8 <= (result.metrics["downtime"] or 0) <= 6
    assert result.verdict.status == "fail"


def test_a_server_that_takes_two_seconds_for_a_write_serves_nobody() -> None:
    result = run_two_copies("steady_writes:SLOW", {"kind": "own"})

    assert result.metrics["availability"] == pytest.approx(0, abs=0.2)


@pytest.mark.parametrize(("spec", "kind"), [("REDIS", "blocking"), ("OWN", "one_way")])
def test_a_request_that_blocks_on_purpose_or_has_no_reply_is_not_downtime(spec: str, kind: str) -> None:
    assert run_two_copies(f"steady_writes:{spec}", {"kind": kind}).metrics["downtime"] == 0


@pytest.mark.parametrize("kind", ["redis", "etcd"])
def test_a_listed_server_is_no_part_of_the_quorum(kind: str) -> None:
    """The lock is on s1, and the store begins at s2."""
    faults = [{"at": "6s", "isolate": "s2", "for": "1s"}, {"at": "10s", "isolate": "s1", "for": "2s"}]
    result = run_two_copies(f"steady_writes:{kind.upper()}", {"kind": kind}, faults=faults)

    assert result.metrics.facts.timeline.blocked == [(10 * SECOND, 12 * SECOND)]
