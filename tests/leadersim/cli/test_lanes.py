"""Lanes show what each node was, in columns of equal time."""

import pytest

from analysis.measures.state_history import STATES as NAMES
from analysis.measures.state_history import end_ns
from analysis.render.lanes.text import STATES, Scale, lanes, plain_picture, violations
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    Crashed,
    LeaderKnown,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    Record,
    Resumed,
    RunEnded,
    Started,
)
from tests.support.cli_fakes import NODES, S, all_started, begun, leader_crash, result, violated
from tests.support.synthetic_runs import assessed, elected


def drawn(records: list[Record], columns: int = 10) -> dict[str, str]:
    """Return the lane of each node in ASCII."""
    found = lanes(assessed(records), Scale(end_ns(records), columns))
    return {node: "".join(cell.state.plain for cell in cells) for node, cells in found.items()}


def ten_seconds(*events: Record) -> list[Record]:
    """Return a run of three nodes in which n1 leads from the start."""
    return [begun(), *all_started(), BecameLeader(0, "n1", 1), *events, RunEnded(10 * S, "duration")]


def test_each_column_is_one_tenth_of_the_run() -> None:
    """n1 follows for 1 s, campaigns for 1 s, leads for 3 s, and is down for 5 s."""
    assert drawn(leader_crash()) == {"n1": "-?###xxxxx", "n2": "------?###", "n3": "----------"}


def test_most_notable_state_of_a_column_is_shown() -> None:
    """With 10 s in 5 columns, n1's first column has a candidacy, and its third a leadership and a crash."""
    assert drawn(leader_crash(), 5) == {"n1": "?#xxx", "n2": "---?#", "n3": "-----"}


def test_a_state_of_one_nanosecond_fills_one_column() -> None:
    """A state of 1 ns at 4 s is in the column of [4 s, 5 s) and in no other."""
    records = ten_seconds(Paused(4 * S, "n2"), Resumed(4 * S + 1, "n2"))

    assert drawn(records)["n2"] == "----=-----"


def test_state_ends_before_the_column_that_it_ends_at() -> None:
    """A pause of [3 s, 5 s) fills two columns; the third begins when it is over."""
    records = ten_seconds(Paused(3 * S, "n2"), Resumed(5 * S, "n2"))

    assert drawn(records)["n2"] == "---==-----"


def cut(*pairs: str) -> list[tuple[str, str]]:
    """Return directed links: "1>2" is n1 to n2."""
    return [(f"n{source}", f"n{target}") for source, target in (pair.split(">") for pair in pairs)]


@pytest.mark.parametrize(
    ("links", "expected"),
    [
        (cut("1>2", "2>1", "1>3", "3>1"), {"n1": "###%%%####", "n2": "----------", "n3": "----------"}),
        # A leader that can be heard by nobody, or hears nobody, is cut off too.
        (cut("1>2", "1>3"), {"n1": "###%%%####", "n2": "----------", "n3": "----------"}),
        (cut("2>1", "3>1"), {"n1": "###%%%####", "n2": "----------", "n3": "----------"}),
        # Two of three nodes are left to n1, n2 and n3 each, itself included.
        (cut("1>2", "2>1"), {"n1": "##########", "n2": "----------", "n3": "----------"}),
        (cut("1>2", "2>1", "2>3", "3>2"), {"n1": "##########", "n2": "---~~~----", "n3": "----------"}),
    ],
)
def test_a_node_that_reaches_no_majority_is_drawn_as_cut_off(
    links: list[tuple[str, str]], expected: dict[str, str]
) -> None:
    """Links are cut from 3 s to 6 s; a majority is two of three, both ways."""
    records = ten_seconds(LinksCut(3 * S, tuple(links)), LinksHealed(6 * S, tuple(links)))

    assert drawn(records) == expected


def test_node_is_not_cut_off_since_its_peers_crashed() -> None:
    """Both followers are down: n1 has no quorum, but its links are whole."""
    records = ten_seconds(Crashed(3 * S, "n2", "", True), Crashed(3 * S, "n3", "", True))

    assert drawn(records) == {"n1": "##########", "n2": "---xxxxxxx", "n3": "---xxxxxxx"}


def test_paused_leader_is_still_seen_to_lead() -> None:
    """A paused leader may resume and go on leading, whereas a paused follower does no harm."""
    records = ten_seconds(
        Paused(3 * S, "n1"), Paused(3 * S, "n2"), Resumed(5 * S, "n1"), Resumed(5 * S, "n2")
    )

    assert drawn(records) == {"n1": "###&&#####", "n2": "---==-----", "n3": "----------"}


def test_node_that_did_not_start_yet_has_no_state() -> None:
    """Nothing is drawn before a node's first start, a cross between a crash and the next one."""
    records: list[Record] = [
        begun(),
        Started(2 * S, "n1", 0),
        Crashed(4 * S, "n1", "", True),
        Started(6 * S, "n1", 1),
    ]

    assert drawn([*records, RunEnded(10 * S, "duration")]) == {
        "n1": "  --xx----",
        "n2": " " * 10,
        "n3": " " * 10,
    }


def test_candidate_gives_up_when_it_hears_of_a_leader() -> None:
    """A candidacy ends with a new leader, and leadership with stepping down."""
    records = ten_seconds(
        Campaigned(3 * S, "n2", 2),
        LeaderKnown(5 * S, "n2", "n1", 2),
        LostLeadership(7 * S, "n1", 1, "higher term"),
    )

    assert drawn(records) == {"n1": "#######---", "n2": "---??-----", "n3": "----------"}


def test_run_that_ended_early_fills_the_chart() -> None:
    """The run of 10 s was stopped at 4 s: 4 columns are a second each."""
    records = [begun(), *all_started(), Crashed(2 * S, "n1", "", True), RunEnded(4 * S, "stopped")]

    assert drawn(records, 4) == {"n1": "--xx", "n2": "----", "n3": "----"}


def test_unicode_and_plain_symbols_are_all_different() -> None:
    """Every state has its own symbols, so that states can be told apart without colour."""
    only_in_text = ("leader, paused", "leader for only a moment")
    drawn = [state.name for state in STATES if state.name not in only_in_text]
    assert drawn == [name.replace("crashed", "down") for name in NAMES if name != "candidate, partitioned"]
    assert len({state.symbol for state in STATES}) == len(STATES)
    assert len({state.plain for state in STATES}) == len(STATES)
    assert all(state.plain.isascii() for state in STATES)


def test_servers_that_do_not_contend_have_lanes_too() -> None:
    """Contenders come first; a node in both roles has one lane."""
    first = begun()
    apart = type(first)(0, "toy", "lease", 7, 10 * S, ("n1", "n2"), ("n2", "s1"), (), (), S)

    assert list(lanes([apart], Scale(10 * S, 4))) == ["n1", "n2", "s1"]


def test_violations_are_marked_once_per_column() -> None:
    """A violation at 8 s of 10 s is in column 8 of 10; two at once are one mark."""
    records = violated()
    twice = [*records[:-1], records[-2], records[-1]]

    assert violations(twice, Scale(end_ns(twice), 10)) == [8]


@pytest.mark.parametrize(
    ("at_ns", "column"), [(0, 0), (S - 1, 0), (S, 1), (9 * S, 9), (10 * S - 1, 9), (10 * S, 9)]
)
def test_end_of_the_run_is_in_the_last_column(at_ns: int, column: int) -> None:
    """Columns are half open, but for the last."""
    assert Scale(10 * S, 10).column(at_ns) == column


def test_run_without_length_has_a_chart() -> None:
    """A run that stopped at once must not cause a division by zero."""
    assert drawn([begun(), RunEnded(0, "stopped")], 3) == dict.fromkeys(NODES, "   ")


def test_a_split_brain_that_is_shorter_than_a_column_is_marked() -> None:
    """n1 leads on for 1 ms after n2 has been elected in the same term."""
    run = result(ten_seconds(*elected(4 * S, "n2", 1), LostLeadership(4 * S + 10**6, "n1", 1, "lease lost")))

    assert "^" in [line.strip() for line in plain_picture(run.metrics.facts).splitlines()]
    assert "^" not in plain_picture(result(ten_seconds()).metrics.facts)
