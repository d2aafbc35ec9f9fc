"""What `tune` recommends, given hand-made runs."""

from __future__ import annotations

from copy import deepcopy
from functools import cache

from analysis.compare.comparison import Comparison
from analysis.render import Finding
from analysis.summary.summary import Candidate, Summary
from protocols.api import MS, SECOND
from sim.trace.records import Followed
from tests.support.answers import codes, finding_of
from tests.support.handmade_runs import elected
from tests.support.handmade_summaries import failover, summary_of

NEEDLESS = [Followed(8 * SECOND, "n2", 2, "timeout"), *elected(8 * SECOND + 100 * MS, "n3", 3)]


@cache
def failovers(failover_ms: int, is_unstable: bool, runs: int) -> Summary:
    """Return runs that all have the same failover. Tests change only copies of it."""
    records = [*failover(failover_ms * MS), *(NEEDLESS if is_unstable else ())]
    return summary_of(lambda seed: records, runs)


def lease(ttl: int, failover_ms: int, own: int = 0, is_unstable: bool = False, runs: int = 100) -> Summary:
    """Return the runs with a lease of `ttl` seconds, of a scenario whose own lease is `own`."""
    summary = deepcopy(failovers(failover_ms, is_unstable, runs))
    summary.varied["protocol.ttl"] = f"{ttl}s"
    summary.candidate = Candidate({"ttl": ttl}, {"ttl": own} if own else {}, ttl == own)
    return summary


def tuned(*summaries: Summary) -> Comparison:
    return Comparison(summaries, "tune")


def test_nothing_is_recommended_without_an_effect_or_enough_runs() -> None:
    few = tuned(lease(1, 1000, is_unstable=True, runs=99), lease(2, 2000, runs=99))

    assert tuned(lease(1, 1000), lease(2, 1000)).best == []
    assert (few.best, few.status) == ([], "inconclusive")


def test_a_shorter_timeout_is_not_recommended_if_nothing_shows_its_cost() -> None:
    comparison = tuned(lease(1, 1000), lease(2, 2000))

    assert (comparison.best, comparison.status) == ([], "inconclusive")
    assert finding_of(comparison, "short-timeout-untested").fields["parameter"] == "ttl"


def test_the_scenarios_own_timeout_counts_even_if_it_was_not_tried() -> None:
    assert tuned(lease(1, 1000, own=2)).best == []
    assert tuned(lease(2, 2000, own=2)).best


def test_the_cost_of_a_short_timeout_is_shown_with_the_recommendation() -> None:
    """The short timeout still has less downtime."""
    short = lease(1, 1000, is_unstable=True)
    comparison = tuned(short, lease(2, 2000))

    assert comparison.best == [short]
    assert finding_of(comparison, "less-stable").fields == {"ours": 2, "theirs": 1, "other": "ttl=2s"}
    assert finding_of(comparison, "best-at-edge").fields == {"parameter": "ttl", "edge": "shortest"}


def test_harm_that_another_varied_setting_explains_is_no_cost_of_the_timeout() -> None:
    grid = []
    for loss in ("0%", "5%"):
        for ttl in (1, 2):
            grid.append(lease(ttl, 1000 * ttl, is_unstable=loss == "5%"))
            grid[-1].varied["network.loss"] = loss

    assert "short-timeout-untested" in codes(tuned(*grid))


def test_a_tie_keeps_the_scenarios_own_value_and_otherwise_prefers_the_shorter() -> None:
    for own, preferred in ((3, "ttl=3s"), (1, "ttl=2s")):
        comparison = tuned(lease(3, 1000, own), lease(2, 1000, own), lease(1, 2000, own, is_unstable=True))

        assert (comparison.name(comparison.best[0]), len(comparison.best)) == (preferred, 2)


def test_a_broken_rule_excludes_a_setting_from_tune_but_not_from_compare() -> None:
    fields = {"timeout": 1, "rtt": 0.2, "fix": {}, "set": [], "source": "", "remedy": ""}
    short = lease(1, 1000)._with_notices([Finding("timeout-below-ten-round-trips", fields)])
    long = lease(2, 2000)

    assert tuned(short, long).best == [long]
    assert Comparison([short, long], "compare").is_ranked(short)


def test_a_recommendation_says_if_it_costs_many_more_messages() -> None:
    def advice(messages: int) -> str:
        short, long = lease(1, 1000, is_unstable=True), lease(2, 2000)
        for summary, rate in ((short, messages), (long, 10)):
            for row in summary.rows("runs"):
                row["messages_per_second"] = rate
        return str(tuned(short, long))

    assert ["times as many messages" in " ".join(advice(rate).split()) for rate in (11, 100)] == [False, True]
