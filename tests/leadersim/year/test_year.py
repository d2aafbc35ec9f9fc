"""A year of faults: known numbers of incidents, honest intervals, and incidents that replay."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from statistics import NormalDist
from typing import Any
from unittest.mock import patch

import pytest

import leadersim
from analysis.formatting import format_estimate, format_frequency
from leadersim._run.loading import from_dict, load
from leadersim._year import Year
from leadersim._year.arrivals import QUIET, YEAR_S, Arrivals, Cause, causes_of
from leadersim._year.estimator import StratumSample, prediction_interval, unseen, yearly
from leadersim._year.strata import Incidents, Kind
from sim.errors import UserError
from sim.rng.distributions import Constant, Exponential, Lognormal, Uniform
from sim.rng.streams import Seed
from sim.run import simulate
from sim.scenario import Scenario
from sim.syntax.quantities import write_duration
from sim.syntax.yaml_document import to_yaml
from sim.trace.records import Led
from tests.support.years import first_round_only

S = 1_000_000_000
FREEZE = {
    "rate": "24/year", "pause": "each contender", "for": {"uniform": ["5s", "40s"]}, "description": "freeze",
}  # fmt: skip


def scenario(*faults: dict[str, Any], **parts: Any) -> Scenario:
    """Return three Kubernetes contenders that write to a store once a second."""
    return from_dict(
        {
            "schema": 2,
            "name": "frozen",
            "description": "x",
            "duration": "1h",
            "protocol": {"name": "kubernetes", "nodes": 3},
            "workload": {"name": "external-store", "rate": "1/s"},
            "faults": faults or (FREEZE,),
            **parts,
        }
    )


# How many incidents ---------------------------------------------------------------------------------

RECOVERY = 60 * S


def busy_periods(causes: Sequence[Cause], seed: int, time_s: float) -> Counter[tuple[int, ...]]:
    """Return how many incidents there were of which causes, where faults strike at random."""
    stream, total = Seed(seed).stream("faults"), sum(cause.rate for cause in causes)
    found: Counter[tuple[int, ...]] = Counter()
    members: list[int] = []
    now = busy = 0.0
    while (now := now - math.log(1 - stream.random()) / total) < time_s:
        at = stream.random() * total
        which = 0 if at < causes[0].rate else 1
        length = causes[which].length
        assert isinstance(length, Uniform)
        if now > busy and members:
            found[tuple(members)] += 1
            members = []
        members.append(which)
        busy = max(busy, now + (length.low + stream.random() * (length.high - length.low) + RECOVERY) / S)
    return found


def test_the_number_of_incidents_is_that_of_busy_periods() -> None:
    """With a fault every 5 min a quarter of them has several faults; each count within 4 standard errors."""
    causes = (
        Cause(0, "short", 1 / 500, None, Uniform(5 * S, 40 * S)),
        Cause(1, "long", 1 / 750, None, Uniform(10 * S, 300 * S)),
    )
    arrivals, years = Arrivals(causes, RECOVERY), 0.5
    seen = busy_periods(causes, 1, years * YEAR_S)

    assert len(arrivals.bands) == 2
    several = sum(number for members, number in seen.items() if len(members) > 1)
    for expected, number in (
        (arrivals.per_year(arrivals.bands[0]), seen[0,]),
        (arrivals.per_year(arrivals.bands[1]), seen[1,]),
        (arrivals.several_per_year, several),
    ):
        assert abs(number - years * expected) < 4 * math.sqrt(years * expected)
    assert several > 0.2 * sum(seen.values())


@pytest.mark.slow
def test_overlapping_faults_are_drawn_with_their_natural_frequencies() -> None:
    """The number of faults in an incident of several, against those that came by themselves."""
    causes = (
        Cause(0, "short", 1 / 500, None, Uniform(5 * S, 40 * S)),
        Cause(1, "long", 1 / 750, None, Uniform(10 * S, 300 * S)),
    )
    seen = {members: n for members, n in busy_periods(causes, 2, 0.5 * YEAR_S).items() if len(members) > 1}
    arrivals, stream = Arrivals(causes, RECOVERY), Seed(3).stream("several")
    drawn = [arrivals.several(stream) for _ in range(2000)]

    assert all(strikes[0][0] == 0 and len(strikes) > 1 for strikes in drawn)
    for which in (lambda members: len(members), lambda members: members[0]):
        ones = sum(which(members) * number for members, number in seen.items()) / sum(seen.values())
        others = sum(which([cause for _, cause, _ in strikes]) for strikes in drawn) / len(drawn)
        assert others == pytest.approx(ones, abs=0.08)


def test_long_faults_have_bands_of_their_own_where_they_are_much_longer() -> None:
    """Lengths up to 40 s need none; for others each band is the longest tenth of the last one."""
    rate = 72 / YEAR_S
    bounded = Arrivals((Cause(0, "a", rate, None, Uniform(5 * S, 40 * S)),), RECOVERY)
    constant = Arrivals((Cause(0, "a", rate, None, 7 * S),), RECOVERY)
    tailed = Arrivals((Cause(0, "a", rate, None, Lognormal(5 * S, 20 * S)),), RECOVERY)

    assert [(band.low, band.high) for band in bounded.bands] == [(0, 1)]
    assert [(band.low, band.high) for band in constant.bands] == [(0, 1)]
    assert [round(band.low, 6) for band in tailed.bands] == [0, 0.9, 0.99, 0.999, 0.9999, 0.99999]
    assert sum(map(tailed.per_year, tailed.bands)) == pytest.approx(72, rel=0.001)
    assert [tailed.one(tailed.bands[1], fraction) / S for fraction in (0.0, 0.9999)] == pytest.approx(
        [_lognormal(0.9), _lognormal(0.99)], rel=0.01
    )


def _lognormal(fraction: float) -> float:
    z = NormalDist().inv_cdf
    return 5 * 4 ** (z(fraction) / z(0.99))


# Honest intervals -----------------------------------------------------------------------------------


class Toy(Year):
    """A year whose incidents are not simulated: a freeze does harm from 15 s to 25 s on."""

    seed = 0

    def _take(self, wanted: Sequence[int]) -> None:
        for sample, want in zip(self.samples, wanted, strict=True):
            while sample.size < want:
                fraction = (self.seed * 0.7548776662 + self.incidents.fraction(sample.size)) % 1
                stream = Seed(self.seed).stream(f"{(sample.kind.cause, sample.kind.who)} {sample.size}")
                length, lease = 5 + 35 * fraction, 15 + 10 * stream.random()
                hit = sample.kind.who == "leader" and length > lease
                rare = sample.kind.who == "a follower" and stream.random() < 0.02
                harm = (length - lease) * hit + 10 * rare
                values = {name: 0.0 for name in self.incidents.figures}
                sample.add(
                    fraction,
                    values
                    | {"downtime": harm, "split_brain_time": float(hit), "leader_changes": float(rare)},
                )


def toy(incidents: Incidents, seed: int) -> Year:
    """Return such a year, as sure as users have it by default."""
    with patch.object(Incidents, "of", return_value=incidents):  # finding them again would take several runs
        made = Toy(scenario(), None, lambda label, fraction: nullcontext())
    made.seed = seed
    made.simulate(0.1, 3000)
    return made


@pytest.mark.slow
def test_confidence_intervals_have_their_stated_coverage() -> None:
    """95 % are 190 of 200; 180 leave room for chance. The truth is an integral, not a longer run."""
    incidents = Incidents.of(scenario())
    each = 24.0  # freezes of the leader, and half of those of followers; hardly any coincide
    # A lease is uniform from 15 s to 25 s, the length L from 5 s to 40 s.
    hit = (10 / 35) * 0.5 + 15 / 35
    harm = (1 / 35) * (10**3 / 60 + sum(length - 20 for length in _between(25, 40)) * 15 / 1000)
    truth = {
        "split_brain_time": each * hit,
        "downtime": each * harm + 2 * each * 0.02 * 10,
        "leader_changes": 2 * each * 0.02,
    }
    held: Counter[str] = Counter()
    for seed in range(200):
        samples = toy(incidents, seed).samples
        for name, mean in truth.items():
            found = yearly(samples, name)
            held[name] += found.low <= mean <= found.high

    assert min(held[name] for name in truth) >= 180, held


def _between(low: float, high: float) -> list[float]:
    return [low + (high - low) * (i + 0.5) / 1000 for i in range(1000)]


def sample(
    per_year: float, values: Sequence[float], cause: str = "a", counted: int | None = None
) -> StratumSample:
    """Return incidents of one kind that did this."""
    made = StratumSample(Kind(cause, per_year), counted)
    for position, value in enumerate(values):
        made.add(position / len(values), {"x": value})
    return made


def test_an_unobserved_harm_has_an_upper_limit_above_zero() -> None:
    """None in 30 of 10 a year can mean 1 a year (rule of three); the family with the largest limit counts."""
    quiet = [sample(10, [0] * 30), sample(50, [0] * 300, "b")]

    assert unseen(quiet, "x") == pytest.approx(1.0)
    assert yearly(quiet, "x").unseen == pytest.approx(1.0)
    assert yearly(quiet, "x").hits == 0


def test_a_kind_without_a_hit_widens_the_interval() -> None:
    """20 a year are sure; 3 * 10 / 30 more are possible, and 1 more if all were alike."""
    alone, both = [sample(20, [1] * 400)], [sample(20, [1] * 400), sample(10, [0] * 30, "b")]

    assert yearly(alone, "x").high == pytest.approx(20 + 1.96 * 20 / 400, abs=0.01)
    assert yearly(both, "x").high == pytest.approx(21.0, abs=0.01)


def test_a_rate_from_a_count_is_the_larger_uncertainty() -> None:
    """For 4 events, the exact Poisson limits are 1.1 to 10.2, and those with Jeffreys' prior 1.35 to 9.5."""
    known, counted = (yearly([sample(4, [1] * 400, counted=n)], "x") for n in (None, 4))

    assert known.high - known.low < 0.1
    assert not known.by_rates
    assert counted.by_rates
    assert (counted.low, counted.high) == pytest.approx((1.35, 9.5), rel=0.1)
    assert (
        prediction_interval([sample(4, [1] * 400, counted=4)], "x")[1]
        > prediction_interval([sample(4, [1] * 400)], "x")[1]
    )


# Incidents ------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_an_incident_is_a_scenario_that_replays_identically(tmp_path: Path) -> None:
    """What the year counted is what the file does when it is run, to the last write."""
    year = Year(scenario(clocks={"drift": {"uniform": ["-200ppm", "200ppm"]}}))
    row = next(row for row in map(year.simulate_incident, range(1, 99)) if row["stale_writes"])
    path = tmp_path / "incident.yaml"
    path.write_text(to_yaml(year.incident(row["seed"])), "utf-8")

    read, made = load(path), from_dict(year.incident(row["seed"]))
    result = leadersim.run(read)

    assert result.digest == simulate(made, row["seed"]).digest
    assert result.metrics["stale_writes"] == row["stale_writes"] > 0
    assert result.metrics["downtime"] == pytest.approx(row["downtime"])
    assert result.metrics["split_brain_time"] == pytest.approx(row["split_brain_time"])


def test_a_contender_at_random_is_the_leader_in_a_third_of_the_incidents() -> None:
    """72 freezes a year in a cluster of three: 24 of them hit the leader."""
    kinds = {kind.who: kind.per_year for kind in Incidents.of(scenario()).kinds if kind.band}

    assert kinds == pytest.approx({"leader": 24, "a follower": 48}, rel=0.001)


@pytest.mark.parametrize(
    ("fault", "told"),
    [
        ({"at": "1s", "pause": "leader", "for": "1s"}, "faults.0: found `at`, expected how often it happens"),
        (
            {"rate": "1/year", "crash": "leader"},
            "faults.0: found a crash without an end, .*`restart_after: 5min`",
        ),
        ({"rate": "1/year", "isolate": "leader"}, "faults.0: found a isolate without an end, .*`for: 5min`"),
        (
            {"rate": "1/year", "from": "9s", "pause": "leader", "for": "1s"},
            "faults.0: found `from` or `until`",
        ),
    ],
)
def test_a_year_refuses_faults_without_a_rate_or_an_end(fault: dict[str, Any], told: str) -> None:
    with pytest.raises(UserError, match=told):
        causes_of(scenario(fault))


def test_without_faults_quiet_time_is_simulated_plainly() -> None:
    """Without faults, each ten minutes of a year are one incident."""
    (kind,) = Incidents.of(scenario(faults=())).kinds

    assert kind.cause == QUIET
    assert kind.per_year == pytest.approx(365 * 24 * 6)


def test_lengths_of_all_kinds_can_be_drawn() -> None:
    """The duration of a fault may be constant, bounded, or have a long tail."""
    for length in (Constant(S), Exponential(S), Uniform(S, 2 * S)):
        arrivals = Arrivals((Cause(0, "a", 1e-6, None, length),), RECOVERY)
        drawn = [arrivals.one(band, 0.5) for band in arrivals.bands]
        assert drawn == sorted(drawn)


def test_numbers_are_written_as_people_say_them() -> None:
    assert [format_estimate(value) for value in (0.0312, 3.14, 15.9, 1234.5, 0, 9.96, 0.0996)] == [
        *("0.031", "3.1", "16", "1,234", "0", "10", "0.1")
    ]
    assert [format_frequency(value) for value in (16, 1.0, 0.5, 0.01)] == [
        *("16 times a year", "once a year", "once in 2 years", "once in 100 years")
    ]
    assert [write_duration(ns, "s", 1_000_000) for ns in (31_234_567_891, 5 * S, 1_000_000)] == [
        "31.235s",
        "5s",
        "0.001s",
    ]


# The tail of fsync times, and the first leader ------------------------------------------------------


@pytest.mark.slow
def test_the_tail_of_an_fsync_histogram_becomes_elections() -> None:
    """Six fsyncs in a million take 4 to 5 s. Each of them deposes the leader, and none matters to a follower.

    At one write a second, the leader has 31.5 million fsyncs a year, of which 189 are slow.
    """
    buckets = {"2ms": 999_994, "4s": 999_994, "5s": 1_000_000}
    loaded = scenario(
        protocol={"name": "etcd-cluster", "heartbeat_interval": "200ms"},
        workload={"name": "database-primary", "rate": "1/s"},
        disk={"fsync": {"histogram": {"buckets": buckets}}},
    )
    with first_round_only():
        estimate = leadersim.year({**loaded.as_dict(), "faults": ()}, jobs=1)

    assert estimate.figures["leader_changes"].mean == pytest.approx(189, rel=0.1)
    assert estimate.figures["leader_changes"].causes["slow fsync"] > 0.95


@pytest.mark.slow
def test_a_histogram_without_fsyncs_or_faults_is_refused() -> None:
    """An idle etcd never syncs, so nothing would be estimated."""
    disk = {"fsync": {"histogram": {"buckets": {"2ms": 999, "5s": 1000}}}}

    with pytest.raises(UserError, match="need a workload"):
        leadersim.year({"duration": "1h", "protocol": "etcd-cluster", "disk": disk}, jobs=1)


@pytest.mark.slow
def test_incidents_do_not_strike_the_first_leader_of_a_queue() -> None:
    """Only the first leader's timers are in step with those of its session."""
    incidents = Incidents.of(scenario(protocol={"name": "etcd", "ttl": "10s", "servers": 1}))
    values, first_ns = incidents.scenario(1)
    run = simulate(from_dict(values), 1)

    assert sum(type(record) is Led and record.at_ns < first_ns for record in run.records) == 2
