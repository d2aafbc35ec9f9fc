"""The phases of each failover, including the time spent waiting for disks."""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from operator import attrgetter

import pandas as pd

from analysis.measures.columns import series, with_columns
from analysis.measures.election_time import LeaderChange
from analysis.measures.timeline import Interval, overlap_ns, unite
from analysis.results.result import Result
from analysis.tables.per_run import Source, run_columns, table
from sim.trace.records import Crashed, FsyncCompleted, Message, Record, SaveStarted

PHASES = (
    "blocked", "detection", "failed_rounds", "candidacy", "votes", "disk", "first_service",
    "client_discovery",
)  # fmt: skip
"""The phases, in time order after the first. Disk waits are subtracted from votes and first service."""

_AT = attrgetter("at_ns")


@with_columns
def failover_phases(source: Source) -> pd.DataFrame:
    """Split each leader change into phases, from the failure to the first successful client request.

    The phases subdivide those in Diego Ongaro's dissertation on Raft (§9.4). Each phase starts when the
    previous one ends. A phase is NaN if it had not finished by the end of the run, or if the protocol has no
    such phase.

    Args:
        source: A `Result`, a `Sweep`, the path of saved results, a list of these, or a `leader_changes`
            DataFrame.

    Returns:
        A DataFrame with one row per leader change, and these columns:

        {columns of key}
        - `onset` (seconds), `cause` (string), `planned` (boolean), `new_leader` (string): when the failure
          began, which fault caused it, whether the change was a planned handover, and which node was elected.
          See `Result.leader_changes`.
        - `blocked_time` (seconds): time in which no election was possible. The other phases exclude this
          time.
        - `detection_time` (seconds): time from the start of the failure until the first node became a
          candidate. In a protocol without candidates, this phase lasts until the next leader was elected.
        - `failed_rounds_time` (seconds): time lost to split votes, until a node became a candidate in the
          term that produced a leader.
        - `candidacy_time` (seconds): further time until the eventual winner became a candidate.
        - `votes_time` (seconds): time that the winner spent collecting votes, until it considered itself
          leader.
        - `disk_time` (seconds): time waiting for disks, which is subtracted from `votes_time` and
          `first_service_time`. Below trace level `full` it is NaN, and those two columns include it.
        - `first_service_time` (seconds): time from the election until a new leader could serve clients.
        - `client_discovery_time` (seconds): further time until a client received the first successful reply.
        - `total_time` (seconds): time from the start of the failure to the end of the last phase; NaN if the
          cluster did not recover.
        - `not_recovered` (boolean): whether the run ended before a new leader could serve clients.

    Raises:
        TraceError: A file is missing, corrupt or from a newer version.

    Example:
        >>> import leadersim
        >>> table = leadersim.failover_phases(leadersim.examples.three_elections())
        >>> table[["cause", "detection_time", "votes_time", "total_time"]].round(3)
           cause  detection_time  votes_time  total_time
        0  crash          0.2     0.05      0.3
        1  crash          NaN      NaN      NaN
    """
    changes = table(source, "leader_changes", _with_disk_waits).reset_index(drop=True)
    waits = changes.reindex(columns=["votes_disk_time", "service_disk_time"])
    votes = waits["votes_disk_time"]
    service = waits["service_disk_time"]
    # Rounding removes the error of the subtraction: times are whole nanoseconds.
    first_service = (changes["onset"] + changes["failover_time"] - changes["elected_at"]).round(9)
    return changes[[*run_columns(changes), "onset", "cause", "planned", "new_leader"]].assign(
        blocked_time=changes["blocked_time"],
        detection_time=changes["detection_time"],
        failed_rounds_time=changes["failed_rounds_time"],
        candidacy_time=changes["candidacy_time"],
        votes_time=changes["votes_time"] - votes.fillna(0),
        disk_time=votes.add(service, fill_value=0),
        first_service_time=first_service - service.fillna(0),
        client_discovery_time=(changes["answer_time"] - changes["failover_time"]).clip(lower=0),
        total_time=changes[["answer_time", "failover_time"]].max(axis=1).where(changes["recovered"]),
        not_recovered=~changes["recovered"],
    )


def _with_disk_waits(run: Result) -> pd.DataFrame:
    """Return the leader changes of a run. A full trace adds how long two of their phases waited for disks."""
    if run.level != "full" or not run.details:
        return run.leader_changes.copy()
    waits = DiskWaits(run.records, run.details)
    changes = run.metrics.facts.leader_changes
    return run.leader_changes.assign(
        votes_disk_time=series(map(waits.votes_ns, changes), "float") / 1e9,
        service_disk_time=series(map(waits.first_service_ns, changes), "float") / 1e9,
    )


# Waits for disks ---------------------------------------------------------------------------------


class DiskWaits:
    """Measures how long the phases "votes" and "first service" waited for disks. It needs a full trace.

    Each of these phases ends when a message arrives at the winner: the vote or acknowledgement that completes
    a majority. Two disks are on that critical path, the winner's and the sender's. The wait is the time
    within the phase in which at least one of them was writing.
    """

    def __init__(self, records: Sequence[Record], details: Sequence[Record]) -> None:
        self._writes = writes_under_way(records, details)
        delivered = [r for r in details if type(r) is Message and r.outcome == "delivered"]
        self._delivered = sorted(delivered, key=_AT)

    def votes_ns(self, change: LeaderChange) -> int | None:
        """Return the time that the phase "votes" waited for disks."""
        campaigned_ns = change.phases.campaigned_ns
        if change.new is None or campaigned_ns is None:
            return None
        return self._within((campaigned_ns, change.new.since_ns), change.new.node)

    def first_service_ns(self, change: LeaderChange) -> int | None:
        """Return the time that the phase "first service" waited for disks."""
        if change.new is None or not change.recovered:
            return None
        return self._within((change.new.since_ns, change.to_ns), change.new.node)

    def _within(self, phase: Interval, node: str) -> int:
        waits = [*self._writes.get(node, ())]
        for source in self._senders(node, phase[1]):
            waits += self._writes.get(source, ())
        return overlap_ns(unite(waits), *phase)

    def _senders(self, node: str, at_ns: int) -> list[str]:
        first = bisect_left(self._delivered, at_ns, key=_AT)
        upto = bisect_right(self._delivered, at_ns, key=_AT)
        return [r.source for r in self._delivered[first:upto] if r.target == node]


def writes_under_way(records: Sequence[Record], details: Sequence[Record]) -> dict[str, list[Interval]]:
    """Return, for each node, the maximal intervals in which it had writes that were not yet durable."""
    crashes = [record for record in records if type(record) is Crashed]
    writes = [record for record in details if isinstance(record, (SaveStarted, FsyncCompleted))]
    pending: dict[str, int] = {}
    since: dict[str, int] = {}
    intervals: dict[str, list[Interval]] = {}
    for record in sorted([*writes, *crashes], key=_AT):
        node = record.node
        before = pending.get(record.node, 0)
        after = _count_pending_after(record, before)
        if after and not before:
            since[node] = record.at_ns
        elif before and not after:
            intervals.setdefault(node, []).append((since[node], record.at_ns))
        pending[node] = after
    return intervals


def _count_pending_after(record: Record, before: int) -> int:
    if type(record) is SaveStarted:
        return before + 1
    return max(0, before - record.records) if type(record) is FsyncCompleted else 0
