"""The three results agree with an oracle that sees only claims, processes, faults, requests and arrivals.

The figures are equal where the oracle can know them. Elsewhere it gives a bound, and the check says why.
"""

from collections.abc import Callable, Iterator
from random import Random

import pytest

import leadersim
from leadersim import Result
from protocols import registry
from sim.faults import FAULTS
from sim.workloads.registry import keeps_log
from tests.property.generated_scenarios import (
    PROTOCOLS,
    WORKLOADS,
    Draw,
    Entry,
    Written,
    dealt,
    is_valid,
    mixed,
)
from tests.support.black_box import BlackBox, Period, time_elections

ROUNDING_S = 1e-6
"""The tables have floats. No other difference is tolerated."""
REQUESTS = 300
ONE_DEAL = max(len(PROTOCOLS), len(FAULTS))
"""So many consecutive scenarios are dealt each protocol and each kind of fault."""
INTERVALS = {"job-scheduler": "interval", "config-updates": "interval", "rate-limiter": "window"}
"""The workloads whose arrivals are due at intervals, each with the parameter that sets them."""
FIGURES = ("election_time", "failover_time", "split_brain_time", "downtime", "outages", "split_brain_share")

# Scenarios ---------------------------------------------------------------------------------------

HALTS: list[Entry] = [{action: "leader"} for action in ("crash", "power_off", "stop", "pause", "freeze")]
SILENCES: list[Entry] = [{"degrade": {"loss": "99%"}}, {"degrade": {"latency": "60s"}}]
DEGRADATIONS: list[Entry] = [
    *SILENCES,
    {"degrade": {"latency": "400ms"}},
    {"degrade": {"latency": "3s", "from": "leader"}},
    {"degrade": {"latency": "2s", "to": "c1"}},
    {"degrade": {"loss": "50%"}},
    {"degrade": {"loss": "80%", "from": "clients"}},
    {"disk": {"of": "leader", "stall": True}},
    {"disk": {"of": "servers", "fsync": "1500ms"}},
    {"slow": "leader", "factor": "10000x"},
    {"clock": {"of": "leader", "rate": "-50%"}},
    {"partition": [["leader", "c1"], ["others", "c2"]]},
    {"pause": "c1"},
    {"crash": "c1"},
]


class PatientDraw(Draw):
    """The choices for a scenario whose faults wait for the first leader even of hashicorp/raft."""

    @property
    def period_s(self) -> float:
        """A time that is longer than a failover of the protocol."""
        slower = {"vault-cluster": 20, "consul-cluster": 20, "nomad-cluster": 5, "hashicorp-raft": 5}
        return slower.get(self.protocol, super().period_s)


def timed(draw: Draw, fault: Entry, at: float, lasting: float) -> Entry:
    """Return the fault with a start and an end, which are given in periods of the protocol."""
    return fault | {"at": draw.time(at, at + 0.3), "for": draw.time(lasting)}


def drawn(deck: str, number: int) -> Draw:
    """Return the choices for a scenario. Consecutive numbers go through all protocols."""
    return PatientDraw(Random(f"{deck} {number}"), dealt(PROTOCOLS, number, deck))


def halted(number: int) -> Written:
    """Return a scenario with any workload, in which the leader's process ends or pauses."""
    draw = drawn("halted", number)
    faults = [timed(draw, dealt(HALTS, number, "halt"), 1, draw.pick(0.3, 2))]
    written = draw.scenario(faults, dealt(WORKLOADS, number, "halted workload"))
    return written if is_valid(written) else draw.scenario(faults)


def hindered(number: int) -> Written:
    """Return a scenario with frequent requests and something slow or lossy, and often a second fault."""
    draw = drawn("hindered", number)
    faults = [timed(draw, dealt(DEGRADATIONS, number, "hindrance"), 1, draw.pick(0.5, 2, 3.9))]
    second = timed(draw, draw.pick(*HALTS, *DEGRADATIONS), draw.pick(0.6, 1.5, 3), 1)
    rate = f"{REQUESTS / (5 * draw.period_s):.2f}/s"
    workload = {"name": draw.pick("database-primary", "rate-limiter"), "rate": rate, "arrival": "steady"}
    both = draw.scenario([*faults, second], workload)
    return both if draw.pick(True, False) and is_valid(both) else draw.scenario(faults, workload)


def overlapping(number: int) -> Written:
    """Return a scenario in which further faults hit the leader while a short pause or isolation lasts."""
    draw = drawn("overlapping", number)
    first = dealt(["pause", "isolate", "freeze"], number, "first")
    faults = [{"at": draw.time(1), first: "leader", "for": draw.time(0.03)}]
    for _ in range(draw.pick(1, 2, 3)):
        action = draw.pick("crash", "power_off", "pause", "isolate")
        faults.append({"at": draw.time(1.001, 1.029), action: "leader", "for": draw.time(1, 2)})
    return draw.scenario(faults)


def observed(written: Written) -> tuple[Result, BlackBox]:
    """Run the scenario, and return what it measured and what the oracle saw."""
    workload = written.get("workload", {}).get("name", "")
    result = leadersim.run(written, trace="full" if workload in INTERVALS else "summary")
    interval_ns = limit = 0
    if workload in INTERVALS:
        assert result.scenario is not None
        assert result.scenario.workload is not None
        interval_ns = getattr(result.scenario.workload.parameters, INTERVALS[workload])
        limit = getattr(result.scenario.workload.parameters, "limit", 0)
    startup_s = result.metrics["startup_time"]  # the oracle cannot see when the first leader is ready
    startup_ns = result.records[-1].at_ns if startup_s is None else round(startup_s * 1e9)
    return result, BlackBox([*result.records, *result.details], startup_ns, workload, interval_ns, limit)


# What the oracle is told about a scenario --------------------------------------------------------


def has_log(written: Written) -> bool:
    """Return whether a leader needs a quorum to commit, so that its claim alone does not serve anybody."""
    return keeps_log(registry.get(written["protocol"]["name"]))


def releases_lock(written: Written) -> bool:
    """Return whether holders may leave on purpose. The oracle cannot tell that from a loss."""
    return bool(written.get("workload", {}).get("name") == "distributed-lock")


def figure(result: Result, name: str) -> float:
    """Return a metric that must have a value."""
    value = result.metrics[name]
    assert value is not None
    return value


def counted_ns(box: BlackBox) -> tuple[int, int] | None:
    """Return the period of availability, or None if no leader was ready in time."""
    return (box.startup_ns, box.start.duration_ns) if box.startup_ns < box.start.duration_ns else None


# Checks ------------------------------------------------------------------------------------------


def check_startup(written: Written, result: Result, box: BlackBox) -> None:
    """The first leader is ready between the first claim and the first confirmation."""
    if result.metrics["startup_time"] is not None:
        assert box.elections[0].at_ns <= box.startup_ns
    assert not (result.operations.query("outcome == 'ok'").completed_at < box.startup_ns / 1e9).any()


def check_split_brain(written: Written, result: Result, box: BlackBox) -> None:
    """Split brain is the time with two running leaders, unless they can write only to their log."""
    can_act = not has_log(written) or bool(box.start.resources)

    def is_split(period: Period) -> bool:
        return can_act and len(period.leaders) > 1

    assert result.metrics["split_brain_time"] == pytest.approx(box.seconds(is_split), abs=ROUNDING_S)
    if counted := counted_ns(box):
        share_s = figure(result, "split_brain_share") * (counted[1] - counted[0]) / 1e9
        assert share_s == pytest.approx(box.seconds(is_split, *counted), abs=ROUNDING_S)


def check_number_of_changes(written: Written, result: Result, box: BlackBox) -> None:
    """Each election but the first is a change, except perhaps beside a running leader or after a release.

    After the duration, a run only completes the changes that have begun.
    """
    later = sorted({each.at_ns for each in box.elections if each.at_ns <= box.start.duration_ns})[1:]
    changes = result.leader_changes.dropna(subset="elected_at")
    listed = [(round(row["elected_at"] * 1e9), row["new_leader"]) for row in changes.to_dict("records")]

    assert len(set(listed)) == len(listed)
    assert set(listed) <= {(each.at_ns, each.node) for each in box.elections[1:]}
    if not releases_lock(written):
        assert {at_ns for at_ns in later if not box.leaders_before(at_ns)} <= {at_ns for at_ns, _ in listed}
    assert result.metrics["leader_changes"] == len(changes)


def check_every_change_is_timed(written: Written, result: Result, box: BlackBox) -> None:
    """A change begins within the old leadership, and nothing is subtracted from its times."""
    for change in result.leader_changes.to_dict("records"):
        led_ns = box.find_leadership_start_ns(change["old_leader"], change["old_term"])
        assert led_ns / 1e9 - ROUNDING_S <= change["onset"] <= box.end_ns / 1e9
        if change["recovered"]:
            whole_s = pytest.approx(change["elected_at"] - change["onset"], abs=ROUNDING_S)
            assert change["election_time"] == whole_s
            assert 0 <= change["blocked_time"] <= change["election_time"] <= change["failover_time"]
        else:
            assert change["failover_time_at_least"] >= 0


def check_election_times(written: Written, result: Result, box: BlackBox) -> None:
    """The election time runs from when the leader was first halted or isolated, until the next claim.

    It may be longer if something else was wrong before, since the oracle knows nothing of quorums.
    """
    times_s = {row["elected_at"]: row["election_time"] for row in result.leader_changes.to_dict("records")}
    for election in time_elections(box):
        elected_s = election.elected_ns / 1e9
        if releases_lock(written) and elected_s not in times_s:
            continue
        measured_s = times_s[elected_s]
        expected_s = (election.elected_ns - election.failed_ns) / 1e9

        assert measured_s >= expected_s - ROUNDING_S
        assert measured_s <= expected_s + ROUNDING_S or not election.is_exact


def check_downtime(written: Written, result: Result, box: BlackBox) -> None:
    """Downtime includes all time without a leader or with failing clients.

    It may be longer, since a leader may be cut off or not yet ready while no request fails. That is ruled out
    if it keeps no log and only contenders are killed, and then the two are equal.
    """
    if not (counted := counted_ns(box)):
        return
    downtime_s, length_s = figure(result, "downtime"), (counted[1] - counted[0]) / 1e9
    failing_s = box.seconds(lambda period: len(period.failing) / (len(period.clients) or 1), *counted)
    unserved_s = box.seconds(lambda period: period.unserved, *counted)

    assert result.metrics["availability"] == pytest.approx(1 - downtime_s / length_s)
    assert downtime_s >= (failing_s if releases_lock(written) else unserved_s) - ROUNDING_S
    if sees_everything(written, box):
        assert downtime_s == pytest.approx(unserved_s, abs=ROUNDING_S)


def sees_everything(written: Written, box: BlackBox) -> bool:
    """Return whether a node is an effective leader exactly while it runs and claims to lead."""
    contenders = set(box.start.contenders)
    only_kills = all(
        each.action in ("crash", "power_off") and contenders.issuperset(each.targets) for each in box.faults
    )
    is_fenced_off = box.start.fenced and any(len(each.leaders) > 1 for each in box.periods)
    return only_kills and not (has_log(written) or releases_lock(written) or is_fenced_off)


def check_outages(written: Written, result: Result, box: BlackBox) -> None:
    """Whenever a client fails for longer than its timeout, that lies within one listed outage."""
    if not (counted := counted_ns(box)):
        return
    outages = result.outages
    for client, failures in box.failures.items():
        for from_ns, to_ns in failures:
            if to_ns - from_ns > box.start.client_timeout_ns and from_ns < counted[1]:
                begun = outages.start <= from_ns / 1e9 + ROUNDING_S
                assert (begun & (outages.end >= to_ns / 1e9 - ROUNDING_S)).any(), (client, from_ns, to_ns)


def check_confirmations(written: Written, result: Result, box: BlackBox) -> None:
    """With frequent requests, availability is at most two points above the share of timely confirmations."""
    counted = counted_ns(box)
    if not counted or written.get("workload", {}).get("arrival") != "steady":
        return
    if any(each.node in box.start.clients for each in box.halts):
        return  # each second has the same weight in the availability, but has fewer requests then
    requests = [each for each in box.requests if each.at_ns < counted[1]]

    assert figure(result, "availability") <= sum(map(box.is_timely, requests)) / len(requests) + 0.02


CHECKS = (
    check_startup,
    check_split_brain,
    check_number_of_changes,
    check_every_change_is_timed,
    check_election_times,
    check_downtime,
    check_outages,
    check_confirmations,
)

KNOWN_DIFFERENCES = {
    "test_results_agree_with_the_oracle[halted-13]": (
        "Five nodes of a naive recipe lead a rate limiter at once. The oracle finds 2.1 s without "
        "admissions, but the downtime covers only the 1.5 s for which the newest leader is paused."
    ),
}
"""Generated scenarios whose results are known to be wrong. Their runs fail anyway, because of split brain."""


@pytest.fixture(autouse=True)
def expect_known_difference(request: pytest.FixtureRequest) -> None:
    if reason := KNOWN_DIFFERENCES.get(request.node.name):
        request.applymarker(pytest.mark.xfail(reason=reason, strict=True))


# Tests -------------------------------------------------------------------------------------------


def list_cases() -> Iterator[object]:
    """Yield each generator with each number. A few are fast tests, and the later deals are in the soak."""
    for generate, fast_count in ((mixed, 4), (halted, 3), (hindered, 3), (overlapping, 3)):
        for number in range(2 * len(PROTOCOLS)):
            marks = []
            if number >= fast_count:
                marks.append(pytest.mark.slow)
            if number >= ONE_DEAL:
                marks.append(pytest.mark.soak)
            yield pytest.param(generate, number, marks=marks)


@pytest.mark.parametrize(("generate", "number"), list(list_cases()))
def test_results_agree_with_the_oracle(generate: Callable[[int], Written], number: int) -> None:
    """All checks share one run, because the runs take most of the time. The soak has further deals."""
    written = generate(number)
    result, box = observed(written)

    for check in CHECKS:
        check(written, result, box)


@pytest.mark.slow
def test_oracle_times_most_elections_under_overlapping_faults_exactly() -> None:
    """Otherwise `check_election_times` could pass without comparing anything."""
    boxes = [observed(overlapping(number))[1] for number in range(10)]
    timed = [box for box in boxes if any(election.is_exact for election in time_elections(box))]

    assert len(timed) > len(boxes) / 2


@pytest.mark.slow
@pytest.mark.parametrize("number", range(len(PROTOCOLS)))
def test_clock_step_of_a_millisecond_changes_no_figure(number: int) -> None:
    """A fault that does nothing to a run does nothing to its results, and so to no change's onset."""
    written = hindered(number)
    step = {"at": "1ms", "clock": {"of": "all", "step": "1ms"}}
    result, box = observed(written)
    stepped, stepped_box = observed(written | {"faults": [*written["faults"], step]})

    assert stepped_box.periods == box.periods
    assert {name: stepped.metrics[name] for name in FIGURES} == {
        name: result.metrics[name] for name in FIGURES
    }
    assert list(stepped.leader_changes.onset) == list(result.leader_changes.onset)


def failover_by_time_from_fault(number: int, silence: Entry) -> float | None:
    """Return the first failover time as a multiple of the time from the fault, or None without a failover."""
    draw = drawn("silenced", number)
    result, box = observed(draw.scenario([timed(draw, silence, 1, 3)]))
    fault_s = box.faults[0].at_ns / 1e9
    changes = [row for row in result.leader_changes.to_dict("records") if row["elected_at"] > fault_s]
    if not changes or not changes[0]["recovered"]:
        return None
    first = changes[0]
    return float(first["failover_time"] / (first["onset"] + first["failover_time"] - fault_s))


@pytest.mark.slow
@pytest.mark.parametrize("silence", SILENCES, ids=["loss", "latency"])
def test_silent_network_gives_about_the_time_from_the_fault(silence: Entry) -> None:
    """In nine cases of ten, the first failover time is within a factor of 1.5 of the time from the fault."""
    ratios = [failover_by_time_from_fault(number, silence) for number in range(3 * len(PROTOCOLS))]
    close = [1 / 1.5 <= ratio <= 1.5 for ratio in ratios if ratio is not None]

    assert len(close) > len(ratios) / 2
    assert sum(close) >= 0.9 * len(close)
