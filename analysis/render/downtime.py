"""The downtime of an outage in words. The lanes, the events and the tables share them, so that they agree."""

from collections.abc import Iterator
from typing import NamedTuple

from analysis.formatting import format_duration
from analysis.measures.outage_reasons import OutageReason
from analysis.measures.outages import Outage

NOTABLE = 1.1
"""A duration that is this many times as long as another is worth showing beside it."""


class ReasonWords(NamedTuple):
    """The label of a reason for downtime, and the words that follow the part that it accounts for."""

    label: str
    clause: str


REASONS = {
    OutageReason.NO_QUORUM: ReasonWords("without a quorum", "for lack of a quorum"),
    OutageReason.NO_CANDIDATE: ReasonWords("without a candidate", "because no node was able to take over"),
    OutageReason.NO_ELECTION: ReasonWords("no election possible", "while faults prevented an election"),
    OutageReason.UNREACHABLE: ReasonWords(
        "leader not reachable", "with a leader that clients could not reach"
    ),
    OutageReason.NO_STORE: ReasonWords("store not reachable", "with a leader that could not reach the store"),
    OutageReason.STALLED: ReasonWords("writes stalled", "with a leader whose writes stalled"),
    OutageReason.FAILING: ReasonWords(
        "a leader, but no service", "with a leader, but requests failed or were late"
    ),
}


def part_of(downtime_ns: float, part_ns: float, reason: OutageReason) -> str:
    """Say how much of a downtime has one reason.

    >>> part_of(48e9, 29.4e9, OutageReason.NO_QUORUM)
    '29.4 s of it for lack of a quorum'
    """
    part = "nearly all" if NOTABLE * part_ns >= downtime_ns else format_duration(part_ns)
    return f"{part} of it {REASONS[reason].clause}"


def downtime_of(outage: Outage) -> str:
    """Return the downtime of an outage, which is a lower bound if the outage did not end."""
    downtime = format_duration(outage.downtime_ns)
    if _is_after_end(outage):
        downtime = f"{format_duration(outage.after_end_ns)} after the end"
    return downtime if outage.recovered else f"at least {downtime}"


def _is_after_end(outage: Outage) -> bool:
    return outage.after_end_ns > 0 and not outage.downtime_ns


def remarks_on(outage: Outage) -> Iterator[str]:
    """Yield the main reasons for an outage's downtime, and its length if that is notably more."""
    for reason, part_ns in outage.main_parts:
        yield part_of(outage.downtime_ns, part_ns, reason)
    length = format_duration(outage.duration_ns)
    if not outage.recovered:
        yield f"the outage had lasted {length} when the simulation stopped"
    elif outage.is_partial:
        yield f"some clients were not served for {length}"
    elif not outage.is_total:
        yield f"service was intermittent for {length}"
    elif outage.duration_ns > NOTABLE * outage.downtime_ns and not _is_after_end(outage):
        yield f"the outage lasted {length} in total"
