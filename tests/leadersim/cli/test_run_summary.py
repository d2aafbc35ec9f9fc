"""The report of one run has all that it was run for."""

from __future__ import annotations

import pytest
from leadersim._cli.output.run_summary import expected, report, sections

from leadersim import Result
from leadersim._cli.output.console import Look
from sim.trace.expectation import Condition
from sim.trace.records import Violated
from tests.support.cli_fakes import (
    BAD,
    NO_VIOLATION,
    TWO_CHANGES,
    FakeScenario,
    S,
    injected_crash,
    leader_crash,
    result,
    violated,
)

REPLAY = "leadersim run toy.yaml --seed 7"


def shown(of: Result, look: Look | None = None, verbose: bool = True) -> list[str]:
    """Return the lines of a report."""
    return report(of, look or Look(), REPLAY, verbose).splitlines()


def test_answer_comes_first_and_lanes_only_on_a_terminal() -> None:
    """n1 crashed at 5 s and n2 led from 7 s; what is piped has no picture."""
    lines = shown(result(injected_crash(), expect=(NO_VIOLATION,)), verbose=False)

    assert lines == [
        "Election time after process crash: 2.0 s. Failover time: 2.0 s.",
        "Downtime 2.0 s in 8.0 s (availability 75%).",
        "",
        "   5.0 s  n1 crashed  n2 elected after 2.0 s",
        "",
        "PASSED  raft, seed 7",
        "No workload: only leadership was measured, not service, stale writes or lost writes.",
        "This is one run. For typical and worst times: --seeds 100",
    ]
    watched = shown(result(injected_crash(), expect=(NO_VIOLATION,)), Look(watched=True), verbose=False)
    assert [line[:2] for line in watched[4:7]] == ["n1", "n2", "n3"]
    assert watched[:3] + watched[9:] == lines


def test_lanes_fill_the_width_and_fit_into_it() -> None:
    """At 80 columns, 8 of them for names and one to spare, a lane is 71 wide: 7.1 per second.

    n1 campaigns from 1 s, within column 7; leads from 2 s, of which column 14 (from 1.97 s) still has
    candidacy in it; is down from 5 s, in column 35.
    """
    lines = shown(result(injected_crash()))
    lane = next(line for line in lines if line.startswith("n1 "))

    assert lane[8:] == "─" * 7 + "?" * 8 + "█" * 20 + "\u00d7" * 36
    assert max(map(len, lines[: lines.index("PASSED  raft, seed 7")])) <= 80


def test_plain_look_is_ascii() -> None:
    """For terminals that cannot show more."""
    assert report(result(), Look(unicode=False), REPLAY, verbose=True).isascii()


@pytest.mark.parametrize("width", [30, 80, 200])
def test_every_width_works(width: int) -> None:
    """Lanes are at least 20 columns; nothing else sets the width of a table of lanes."""
    lane = next(line for line in shown(result(), Look(width=width)) if line.startswith("n3 "))

    assert lane == "n3      " + "─" * (width - 9)


def test_header_names_the_run_and_what_was_drawn() -> None:
    """Scenario, protocol and seed, what it is about, and what the seed decided before the start."""
    drawn = {"n1 clock drift": "+12 ppm", "n2 clock drift": "-3 ppm", "n1 clock offset": "+5 ms"}
    lines = shown(result(drawn=drawn, scenario=FakeScenario(description="The leader\nis killed.")))

    assert lines[3:7] == [
        "toy   raft, seed 7",
        "The leader is killed.",
        "drawn clock drift: n1 +12 ppm, n2 -3 ppm",
        "drawn clock offset: n1 +5 ms",
    ]


def test_faults_stand_above_the_lanes_with_their_key() -> None:
    """A fault at 5 s of 10 s is in column 35 of 71."""
    lines = shown(result(injected_crash()))

    assert next(line for line in lines if line.startswith("faults")) == "faults  " + " " * 35 + "a"
    assert "  a  at 5s: crash n1" in lines


def test_expectations_are_shown_with_what_was_measured() -> None:
    """Whether it held is a word, not only a colour."""
    expect = (
        NO_VIOLATION,
        Condition("election_time", "<", 1.0, "< 1s"),
        Condition("detail.latency.p50", "<", 1.0, "< 1s"),
    )
    of = result(injected_crash(), preconditions=(TWO_CHANGES,), expect=expect)
    lines = [" ".join(line.split()) for line in shown(of)]

    assert "preconditions leader_changes >= 2 1 FAILED" in lines
    assert "expect detail.violations == 0 0 ok" in lines
    assert "expect election_time < 1s 2s FAILED" in lines
    assert "expect detail.latency.p50 < 1s not measured UNDECIDED" in lines


def test_violation_is_shown_once_with_evidence_and_replay() -> None:
    """When, which property, which nodes, what was seen; and where on the lanes."""
    lines = shown(result(violated()))

    assert next(line for line in lines if line.strip() == "!").index("!") == 8 + 56  # 8 s * 7.1
    assert any(line.endswith("! invariant violated") for line in lines)
    assert lines[-6:-4] == [
        "FAILED  raft, seed 7",
        "  election_safety violated at 8.0 s by n1, n2: both led in term 2",
    ]
    assert lines[-3:] == [
        f"digest: {'d1' * 16}",
        f"replay: {REPLAY}",
        f"why:    {REPLAY.replace('run', 'explain')}",
    ]


def test_violation_after_a_broken_assumption_says_which() -> None:
    """It is no failure: the protocol promised nothing there."""
    lines = shown(result(violated(outside="clock rate beyond 200 ppm")), verbose=False)

    assert lines[0] == "Invariant election_safety violated at 8.0 s, beyond the protocol's assumptions."
    assert {"PASSED  raft, seed 7", "Broken assumption: clock rate beyond 200 ppm"} <= set(lines)


def test_many_violations_of_a_property_are_one_reason() -> None:
    """The first one has what is needed to look into it."""
    records = leader_crash()
    more = [Violated(8 * S + n, BAD.property, BAD.nodes, f"case {n}", "") for n in range(13)]
    lines = shown(result([*records[:-1], *more, records[-1]]), verbose=False)

    assert [line for line in lines if line.startswith("  election_safety")] == [
        "  election_safety violated 13 times, first at 8.0 s by n1, n2: case 0"
    ]


def test_sections_leave_out_what_was_not_measured() -> None:
    """No client took part: nothing of theirs. The details have their names without `detail.`."""
    found = {section.title.partition(":")[0]: section for section in sections(result().metrics)}

    assert ("leaderships", "2") in found["Details"].facts
    assert ("leader_changes", "1") in found["Metrics"].facts
    assert "failed_writes" not in dict(found["Metrics"].facts)
    assert "Clients" not in found
    assert [row[0] for row in found["Gaps, including the start of the run"].table][1:] == [
        "gaps.effective",
        "gaps.claimed",
    ]


def test_unfinished_election_is_shown_as_at_least() -> None:
    """The leader crashed at 5 s and nobody followed until the end at 10 s."""
    *records, end = injected_crash()
    before = [record for record in records if record.at_ns <= 5 * S]
    headlines = sections(result([*before, end]).metrics)[0]

    assert ("election_time", "> 5s") in headlines.facts


@pytest.mark.parametrize(
    ("text", "shown_as"), [("0", "m == 0"), ("< 1s", "m < 1s"), ("<1s", "m < 1s"), (">= 95%", "m >= 95%")]
)
def test_expectation_reads_as_a_phrase(text: str, shown_as: str) -> None:
    """A bare value means equality."""
    assert expected("m", text) == shown_as
