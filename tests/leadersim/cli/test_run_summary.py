"""The report of one run has all that it was run for."""

from dataclasses import replace

import pytest

from analysis.render.terminal import OutputCapabilities, render
from analysis.replay_command import ReplayCommand
from leadersim import Result
from leadersim._cli.output.screens import of_only_run
from sim.trace.expectation import Expectation
from sim.trace.records import Violated
from tests.support.cli_fakes import (
    BAD,
    NO_VIOLATION,
    NODES,
    TWO_CHANGES,
    S,
    injected_crash,
    leader_crash,
    result,
    violated,
)

REPLAY = "leadersim run toy.yaml --seed 7"


def shown(of: Result, look: OutputCapabilities | None = None, verbose: bool = True) -> list[str]:
    """Return the lines of a report."""
    replayable = replace(of, _command=ReplayCommand("toy.yaml"))
    return render(of_only_run(replayable, verbose), look or OutputCapabilities()).splitlines()


def squeezed(lines: list[str]) -> list[str]:
    """Return lines without their alignment."""
    return [" ".join(line.split()) for line in lines]


def test_one_run_shows_its_timeline_its_events_and_then_its_results_even_in_a_pipe() -> None:
    """n1 crashed at 5 s and n2 led from 7 s."""
    run = result(injected_crash(), expect=(NO_VIOLATION,))
    lines = squeezed(shown(run, verbose=False))
    event = lines.index("5.0 s n1 crashed downtime 2.0 s; n2 leads")

    assert [line[:2] for line in lines[:event] if line.startswith(NODES)] == list(NODES)
    assert lines[event + 2 : event + 5] == [
        "election time 2.0 s",
        "split brain none",
        "availability 75% (down for 2.0 s of 8.0 s)",
    ]
    assert lines[-1].startswith("PASSED")


def test_lanes_fill_the_width_and_fit_into_it() -> None:
    """At 80 columns, 8 of them for names and one to spare, a lane is 71 wide: 7.1 per second.

    n1 campaigns from 1 s, within column 7; leads from 2 s, of which column 14 (from 1.97 s) still has
    candidacy in it; is down from 5 s, in column 35.
    """
    lines = shown(result(injected_crash()))
    lane = next(line for line in lines if line.startswith("n1 "))

    assert lane[8:] == "─" * 7 + "?" * 8 + "█" * 20 + "\u00d7" * 36
    assert max(map(len, lines)) <= 80


def test_plain_look_is_ascii() -> None:
    """Some terminals can show only ASCII."""
    assert "".join(shown(result(), OutputCapabilities(unicode=False))).isascii()


@pytest.mark.parametrize("width", [30, 80, 200])
def test_every_width_works(width: int) -> None:
    """Lanes are at least 20 columns; nothing else sets the width of a table of lanes."""
    lane = next(line for line in shown(result(), OutputCapabilities(width=width)) if line.startswith("n3 "))

    assert lane == "n3      " + "─" * (width - 9)


def test_header_names_the_run_and_what_was_drawn() -> None:
    """Scenario, protocol and seed, and what the seed decided before the start."""
    drawn = {"n1 clock drift": "+12 ppm", "n1 clock offset": "+5 ms"}
    lines = squeezed(shown(result(drawn=drawn)))

    assert lines[:2] == ["toy", "raft; seed 7"]
    assert {"n1 clock drift +12 ppm", "n1 clock offset +5 ms", f"digest {'d1' * 16}"} <= set(lines)


def test_faults_stand_above_the_lanes_with_their_key() -> None:
    """A fault at 5 s of 10 s is in column 35 of 71."""
    lines = shown(result(injected_crash()))

    assert next(line for line in lines if line.startswith("faults")) == "faults  " + " " * 35 + "a"
    assert [line for line in squeezed(lines) if line.startswith("a at 5s: ") and "n1" in line]


def test_expectations_are_shown_with_what_was_measured() -> None:
    """Whether it held is a word, not only a colour."""
    expect = (
        NO_VIOLATION,
        Expectation("election_time", "<", 1.0, "< 1s"),
        Expectation("latency.p50", "<", 1.0, "< 1s"),
    )
    of = result(injected_crash(), preconditions=(TWO_CHANGES,), expect=expect)
    lines = squeezed(shown(of))

    assert "unknown leader_changes >= 2 1 precondition" in lines
    assert "ok violations 0 0 expect" in lines
    assert "failed election_time < 1s 2s expect" in lines
    assert "unknown latency.p50 < 1s - expect" in lines


def test_violation_is_shown_with_evidence_and_replay() -> None:
    """When, which property, which nodes, what was seen; and where on the lanes."""
    lines = shown(result(violated()))

    assert next(line for line in lines if line.strip() == "!").index("!") == 8 + 56  # 8 s * 7.1
    assert any(line.endswith("! invariant violated") for line in lines)
    verdict = " ".join(squeezed(lines)).partition(" FAILED ")[2]
    assert "election_safety" in verdict
    assert "both led in term 2" in verdict
    assert squeezed(lines[-2:]) == [f"replay: {REPLAY}", f"why: {REPLAY.replace('run', 'explain')}"]


def test_violation_after_a_broken_assumption_says_which() -> None:
    """Such a violation is unsafe, but is no bug of the protocol."""
    lines = shown(result(violated(outside="clock rate beyond 200 ppm")), verbose=False)
    verdict = " ".join(squeezed(lines)).partition(" FAILED ")[2]

    assert "clock rate beyond 200 ppm" in verdict
    assert "[assumption-broken]" in verdict


def test_many_violations_of_a_property_are_one_finding() -> None:
    """The first one has what is needed to look into it."""
    records = leader_crash()
    more = [Violated(8 * S + n, BAD.property, BAD.nodes, f"case {n}", "") for n in range(13)]
    text = " ".join(squeezed(shown(result([*records[:-1], *more, records[-1]]), verbose=False)))

    assert text.count("[invariant-violated]") == 1
    assert "case 0" in text
    assert "case 1" not in text


def test_metrics_that_were_not_measured_are_left_out() -> None:
    """No client took part, so there is nothing of theirs."""
    lines = squeezed(shown(result()))

    assert {"leaderships 2", "leader_changes 1"} <= set(lines)
    assert not [line for line in lines if line.startswith("failed_writes")]


def test_unfinished_election_is_shown_as_at_least() -> None:
    """The leader crashed at 5 s and nobody followed until the end at 10 s."""
    *records, end = injected_crash()
    before = [record for record in records if record.at_ns <= 5 * S]

    assert "election_time > 5s" in squeezed(shown(result([*before, end])))
