"""The rows of the table `timeline`, which shows users what the three results are calculated from.

Nothing is decided here. Each row repeats a `Moment` of the timeline. Moments are divided where a leader
change or the period of the availability begins or ends, and joined where no column differs:

    start     end   leaders   split_brain   served   in_period   event               change
     0.00    0.15             False              0   False
     0.15    0.18   n1        False              0   False
     0.18   10.00   n1        False              1   True
    10.00   10.25             False              0   True        leader failed       0
    10.25   10.28   n2        False              0   True        successor elected   0
    10.28   25.00   n2        False              1   True
    25.00   30.00             False              0   True        leader failed       1

`analysis/scripts/recompute.py` calculates the three results from these rows.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import NamedTuple

from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.measures.metrics import availability
from analysis.measures.split_brain import is_split
from analysis.measures.timeline import LeadershipClaim

_STATE = attrgetter("nodes", "split_brain", "served", "in_period")


@dataclass(slots=True)
class TimelineRow:
    """One row. `analysis.measures.columns` describes its columns."""

    from_ns: int
    to_ns: int
    nodes: tuple[str, ...]
    split_brain: bool
    served: float
    in_period: bool
    event: str | None = None
    change: int | None = None

    @property
    def duration_ns(self) -> int:
        """The length of the row, which is 0 if the next one starts at the same instant."""
        return self.to_ns - self.from_ns


class _Event(NamedTuple):
    """The start or the end of an election time."""

    at_ns: int
    name: str
    change: int  # the position in `Facts.leader_changes`


def list_timeline_rows(facts: Facts) -> list[TimelineRow]:
    """Return rows that cover the whole run in time order, without gaps or overlaps."""
    rows: list[TimelineRow] = []
    for row in _list_candidates(facts):
        if not rows:
            rows.append(row)
        elif row.event or _STATE(row) != _STATE(rows[-1]):
            rows[-1].to_ns = row.from_ns
            rows.append(row)
    return rows


def _list_candidates(facts: Facts) -> Iterator[TimelineRow]:
    """Yield a row wherever a column may change. The caller cuts each short where the next one starts."""
    timeline = facts.timeline
    period = facts.availability
    has_period = availability(facts) is not None
    events_at = group_by(_list_events(facts), attrgetter("at_ns"))

    starts_ns = {moment.at_ns for moment in timeline.moments} | events_at.keys()
    starts_ns |= {at_ns for at_ns in (period.from_ns, period.to_ns) if at_ns < timeline.to_ns}
    for at_ns in sorted(starts_ns):
        moment = timeline.moments[timeline.index_at(at_ns)]
        row = TimelineRow(
            at_ns,
            timeline.to_ns,
            nodes=_name_nodes(moment.leaders),
            split_brain=is_split(facts.start, moment.leaders),
            served=moment.served,
            in_period=has_period and period.from_ns <= at_ns < period.to_ns,
        )
        # A leader that resumes and steps down at once is split brain too, so it gets a row without a length.
        has_met_rival = at_ns == moment.at_ns and is_split(facts.start, moment.rivals)
        if has_met_rival and not row.split_brain:
            yield replace(row, nodes=_name_nodes(moment.rivals), split_brain=True)
        for event in events_at.get(at_ns, ()):
            yield replace(row, event=event.name, change=event.change)
        yield row


def _list_events(facts: Facts) -> Iterator[_Event]:
    for index, change in enumerate(facts.leader_changes):
        yield _Event(change.onset_ns, "handover began" if change.planned else "leader failed", index)
        if change.new:
            yield _Event(change.new.since_ns, "successor elected", index)


def _name_nodes(leaders: tuple[LeadershipClaim, ...]) -> tuple[str, ...]:
    return tuple(leader.node for leader in sorted(leaders))
