"""The analysis agrees with simple predicates, evaluated between all events of random runs.

The predicates are written from the definitions and look at the whole history for every question: who
runs, believes, has served and is connected, by the latest record that says so. The runs need not
make sense; they only have to be told alike.
"""

from collections.abc import Callable

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from analysis.measures.distribution import Observed
from analysis.measures.facts import Facts
from analysis.measures.leaderships import find_leaderships
from analysis.measures.timeline import build_timeline
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    Crashed,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    Started,
    WriteStalled,
    get_start,
)
from tests.support.synthetic_runs import assessed, crash_fault, fault, run

SERVERS = ("a", "b", "c")
NODES = (*SERVERS, "x")  # x is no server. Where it contends, the leaders are clients that hold a lease.
LINKS = [(one, other) for one in NODES for other in NODES if one != other]

term = st.integers(1, 3)
links = st.lists(st.sampled_from(LINKS), min_size=1, max_size=6, unique=True).map(tuple)


def events(node: st.SearchStrategy[str]) -> st.SearchStrategy[Callable[[int], list[Record]]]:
    """Return functions that make the records of one event at a given time."""
    return st.one_of(
        st.builds(lambda n: lambda at: [Started(at, n, 1)], node),
        st.builds(lambda n: lambda at: [Crashed(at, n, "crash", True)], node),
        st.builds(lambda n: lambda at: crash_fault(at, n), node),
        st.builds(lambda n: lambda at: [Paused(at, n)], node),
        st.builds(lambda n: lambda at: [fault(at, 1, "pause", n), Paused(at, n)], node),
        st.builds(lambda n: lambda at: [Resumed(at, n)], node),
        st.builds(lambda cut: lambda at: [LinksCut(at, cut)], links),
        st.builds(lambda cut: lambda at: [LinksHealed(at, cut)], links),
        st.builds(lambda n, e: lambda at: [BecameLeader(at, n, e)], node, term),
        st.builds(lambda n, e: lambda at: [Campaigned(at, n, e)], node, term),
        st.builds(lambda n, e: lambda at: [BecameLeader(at, n, e), ReadyToServe(at, n, e)], node, term),
        st.builds(lambda n, e: lambda at: [ReadyToServe(at, n, e)], node, term),
        st.builds(lambda n: lambda at: [LostLeadership(at, n, 0, "x")], node),
        st.builds(
            lambda n, e, ago: lambda at: [WriteStalled(at, n, e, max(0, at - 2 * ago), at)],
            node,
            term,
            st.integers(1, 4),
        ),
    )


@st.composite
def runs(draw: st.DrawFn) -> list[Record]:
    """Return a random run; times are even, so that between any two there is an odd one."""
    at = 0
    contenders = draw(st.sampled_from([SERVERS, NODES]))
    records: list[Record] = [
        RunStarted(0, "t", "p", 1, 1000, contenders, SERVERS, (), (), 6, contenders == SERVERS)
    ]
    records += [Started(0, name, 0) for name in contenders]
    for make in draw(st.lists(events(st.sampled_from(contenders)), max_size=25)):
        at += 2 * draw(st.integers(0, 2))
        records += make(at)
    return assessed([*records, RunEnded(at + 2 * draw(st.integers(0, 3)), "duration")])


class Truth:
    """What holds at one moment of a run, by looking at everything up to it."""

    def __init__(self, records: list[Record], moment: int) -> None:
        self.has_log = get_start(records).contenders == SERVERS
        self.nodes = set(get_start(records).contenders)
        self.past = [record for record in records if record.at_ns <= moment]
        self.stalled = {
            (r.node, r.term) for r in records if type(r) is WriteStalled and r.since_ns <= moment < r.until_ns
        }

    def latest(self, name: str, *kinds: type) -> Record | None:
        """Return the last record of these kinds about a node."""
        return next(
            (r for r in reversed(self.past) if type(r) in kinds and getattr(r, "node", "") == name), None
        )

    def runs(self, name: str) -> bool:
        """Started, not crashed, not paused."""
        life = self.latest(name, Started, Crashed)
        pace = self.latest(name, Started, Crashed, Paused, Resumed)
        return type(life) is Started and isinstance(pace, (Started, Resumed))

    def belief(self, name: str) -> int | None:
        """Return the term that the node believes to lead."""
        last = self.latest(name, BecameLeader, LostLeadership, Crashed)
        return last.term if type(last) is BecameLeader else None

    def cut(self, one: str, other: str) -> bool:
        """Return whether the link carries nothing."""
        changes = [r for r in self.past if isinstance(r, (LinksCut, LinksHealed)) and (one, other) in r.links]
        return bool(changes) and type(changes[-1]) is LinksCut

    def quorate(self, name: str) -> bool:
        """Return whether a node has links both ways to running servers, two of three, itself included.

        For a node that is no server it is enough to have them to one that is so.
        """
        reached = [s for s in SERVERS if s == name or not (self.cut(name, s) or self.cut(s, name))]
        if name not in SERVERS:
            return self.runs(name) and any(map(self.quorate, reached))
        return self.runs(name) and sum(map(self.runs, reached)) >= 2

    def serves(self, name: str) -> bool:
        """Return whether the node leads and a command would commit."""
        own = self.belief(name)
        served = any(type(r) is ReadyToServe and (r.node, r.term) == (name, own) for r in self.past)
        newest = all(other <= (own or 0) for _, other in self.beliefs())
        able = self.quorate(name) and newest if self.has_log else self.runs(name)
        is_alone = all(self.cut(name, other) or self.cut(other, name) for other in self.nodes - {name})
        return served and (name, own) not in self.stalled and able and not is_alone

    def system(self) -> bool:
        """Return whether somebody serves."""
        return any(map(self.serves, NODES))

    def leadership(self) -> bool:
        """Return whether somebody who runs believes."""
        return any(self.runs(name) and self.belief(name) is not None for name in NODES)

    def quorum(self) -> bool:
        """Return whether some contender has a quorum."""
        return any(map(self.quorate, NODES))

    def split_brain(self) -> bool:
        """Return whether two running leaders can both act, which with a log needs them to share a term."""
        terms = [own for name, own in self.beliefs() if self.runs(name)]
        return len(terms) > (len(set(terms)) if self.has_log else 1)

    def beliefs(self) -> set[tuple[str, int]]:
        """Return who believes what."""
        found = ((name, self.belief(name)) for name in NODES)
        return {(name, own) for name, own in found if own is not None}


def moments(records: list[Record]) -> list[int]:
    """Return all odd instants of the run: those between the even ones, where nothing changes."""
    return list(range(1, records[-1].at_ns, 2))


def intervals(records: list[Record], holds: Callable[[Truth], bool]) -> list[tuple[int, int]]:
    """Return the maximal intervals in which `holds`, moment by moment."""
    found: list[tuple[int, int]] = []
    for moment in moments(records):
        if holds(Truth(records, moment)):
            if found and found[-1][1] == moment - 1:
                found[-1] = found[-1][0], moment + 1
            else:
                found.append((moment - 1, moment + 1))
    return found


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(records=runs())
def test_timeline_is_the_predicate_asked_at_every_moment(records: list[Record]) -> None:
    """The times without an effective leader, without any leader, with a quorum and with split brain."""
    line = build_timeline(records)

    assert list(line.gaps) == intervals(records, lambda truth: not truth.system())
    assert list(line.unclaimed) == intervals(records, lambda truth: not truth.leadership())
    assert line.intervals(lambda moment: moment.can_elect) == intervals(records, Truth.quorum)
    split = [(each.from_ns, each.to_ns) for each in Facts(run(records)).split_brain]
    # The moments cannot see rivals that appear in the very instant in which the run ends.
    split = [span for span in split if span[0] < records[-1].at_ns]
    assert split == intervals(records, Truth.split_brain)


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(records=runs())
def test_outages_are_the_gaps_after_the_first_leader(records: list[Record]) -> None:
    """Without clients, each counts in full. One that begins as the run ends has no duration."""
    facts = Facts(run(records))
    found = [each for each in facts.outages if each.duration_ns]
    first_ns = records[-1].at_ns if facts.first_leader_ns is None else facts.first_leader_ns
    gaps = [gap for gap in intervals(records, lambda truth: not truth.system()) if gap[0] >= first_ns]

    assert [(each.from_ns, each.to_ns) for each in found] == gaps
    assert [each.downtime_ns for each in found] == [to - since for since, to in gaps]


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(records=runs())
def test_leaderships_are_the_beliefs_at_every_moment(records: list[Record]) -> None:
    """The leaderships agree with the records at each instant, and each lies within the run."""
    found = find_leaderships(records)

    for moment in moments(records):
        covering = [(one.node, one.term) for one in found if one.from_ns <= moment < one.to_ns]
        assert len(covering) == len(set(covering))
        assert set(covering) == Truth(records, moment).beliefs()


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(records=runs())
def test_there_is_a_stale_leader_whenever_two_nodes_lead(records: list[Record]) -> None:
    """It can remain after its successor has gone, but not after its own leadership has ended."""
    stale = build_timeline(records).stale_leader

    for moment in moments(records):
        leaders = len(Truth(records, moment).beliefs())
        assert leaders == 1 or any(since <= moment < to for since, to in stale) == (leaders > 1)


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(records=runs())
def test_the_times_of_a_leader_change_are_in_order_and_add_up(records: list[Record]) -> None:
    """The phases have two units for each moment at which a leader could have been elected."""
    changes = Facts(run(records)).leader_changes

    assert all(change.new is not None for change in changes[:-1])  # only the last may still be due
    for change in changes:
        assert 0 <= change.downtime_ns <= change.to_ns - change.from_ns
        onset_ns, elected_ns = change.onset_ns, change.new.since_ns if change.new else records[-1].at_ns
        possible = [Truth(records, moment).quorum() for moment in range(onset_ns + 1, elected_ns, 2)]
        assert change.old.since_ns <= onset_ns <= elected_ns <= change.to_ns
        assert change.election == Observed(2 * len(possible) / 1e9, censored=change.new is None)
        assert change.blocked_ns == 2 * possible.count(False)
        if change.new is not None:
            phases = [phase for phase in change.phases[:4] if phase is not None]
            assert min(phases) >= 0
            assert sum(phases) == 2 * possible.count(True)
