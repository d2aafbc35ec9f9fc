"""The phases of each failover, including the time spent waiting for disks."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from operator import attrgetter
from typing import Any

import pandas as pd

from analysis.measures.columns import series, with_columns
from analysis.measures.election_phases import Election
from analysis.measures.timeline import Interval, overlaps_ns
from analysis.result import Result
from analysis.tables.across_runs import By, by_group
from analysis.tables.per_run import Source, collect, require, run_columns
from sim.trace.records import Crashed, Message, Record, Saved, Synced

PHASES = (
    "until_outage", "detection", "failed_rounds", "candidacy", "votes", "disk", "first_service",
    "client_discovery",
)  # fmt: skip
"""The phases in time order. Disk waits occur during votes and first service, and are subtracted from them."""

_AT = attrgetter("at_ns")


@with_columns
def failover_phases(source: Source) -> pd.DataFrame:
    """Split each election into consecutive phases, from the fault to the first success seen by a client.

    The split refines that of Ongaro's dissertation (§9.4). A phase is NaN if it had not finished by the end
    of the run, or if the protocol has no such phase.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, a list of these, or a table from `elections`.

    Returns:
        A DataFrame with one row per election, starting with the initial one, and these columns:

        {columns of key}
        - `fault_at_s` (seconds), `cause`, `new_leader` (string): as in `elections`.
        - `until_outage_s` (seconds): from the fault until the old leader stopped being effective, which can
          take long for the holder of a lease.
        - `detection_s` (seconds): until the first candidacy or, in a protocol without candidates, until the
          next leader.
        - `failed_rounds_s` (seconds): until the first candidacy in the winning term (split votes).
        - `candidacy_s` (seconds): until the winner's own candidacy.
        - `votes_s` (seconds): until the winner considered itself leader.
        - `disk_s` (seconds): time waiting for disks, which is subtracted from `votes_s` and
          `first_service_s`. Below trace level `full` it is NaN, and those two columns include it.
        - `first_service_s` (seconds): until the first commit.
        - `client_discovery_s` (seconds): until the first success that a client saw.
        - `total_s` (seconds): from the fault to the end of the last phase; NaN if it did not recover.
        - `not_recovered` (boolean): whether the run ended before a new leader served.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> table = leadersim.failover_phases(leadersim.examples.three_elections())
        >>> table[["cause", "detection_s", "votes_s", "total_s"]].round(3)
           cause  detection_s  votes_s  total_s
        0  start          0.1     0.05      0.2
        1  crash          0.2     0.05      0.3
        2  crash          NaN      NaN      NaN
    """
    if isinstance(source, pd.DataFrame) and "client_discovery_s" in source.columns:
        require(source, ["cause", "new_leader", "not_recovered", *(f"{phase}_s" for phase in PHASES)])
        return source
    return collect(source, "elections", _of_run, _phases)


def phases(source: Source, by: By = None) -> pd.DataFrame:
    """Return the mean duration of each phase of a failover. The initial election is left out.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, a list of these, or a table from `failover_phases`.
        by: The column or columns to group by. By default each configuration is a group.

    Returns:
        A DataFrame with one row per group and phase. It has the columns of `by`, followed by:

        - `phase` (string): a phase of `failover_phases`, without the suffix `_s`.
        - `mean_s` (seconds): mean over the failovers that elected a leader and finished the phase.
        - `failovers` (integer): the number of failovers in that mean.
        - `not_recovered` (integer): failovers in which no new leader had served by the end of the run.

    Raises:
        UserError: There is no such column.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> table = leadersim.phases(leadersim.examples.three_elections())
        >>> table.query("failovers > 0")[["phase", "mean_s", "failovers", "not_recovered"]].round(3)
                      phase  mean_s  failovers  not_recovered
        0            until_outage    0.00          1              1
        1         detection    0.20          1              1
        2     failed_rounds    0.00          1              1
        3         candidacy    0.00          1              1
        4             votes    0.05          1              1
        6     first_service    0.03          1              1
        7  client_discovery    0.02          1              1
    """

    def rows_of(rows: pd.DataFrame) -> list[dict[str, Any]]:
        durations = {phase: rows.loc[rows["new_leader"].notna(), f"{phase}_s"].dropna() for phase in PHASES}
        not_recovered = int(rows["not_recovered"].sum())
        return [
            {
                "phase": phase,
                "mean_s": values.mean(),
                "failovers": len(values),
                "not_recovered": not_recovered,
            }
            for phase, values in durations.items()
        ]

    rows = failover_phases(source)
    columns = {"phase": "string", "mean_s": "float64", "failovers": "int64", "not_recovered": "int64"}
    return by_group(rows[rows["cause"] != "start"], by, columns, rows_of)


def _of_run(run: Result) -> pd.DataFrame:
    table, elections = run.elections, run.metrics.facts.elections
    if run.level != "full" or not run.details:
        return _phases(table)
    waits = DiskWaits(run.records, run.details)
    return _phases(table, [*map(waits.votes_ns, elections)], [*map(waits.first_service_ns, elections)])


def _phases(
    table: pd.DataFrame, votes_ns: Sequence[int | None] = (), served_ns: Sequence[int | None] = ()
) -> pd.DataFrame:
    """Compute the phases from a table of elections, subtracting the waits for disks where they are known."""
    unknown = [None] * len(table)
    votes, service = (series(waits_ns or unknown, "float") / 1e9 for waits_ns in (votes_ns, served_ns))
    return table[[*run_columns(table), "fault_at_s", "cause", "new_leader"]].assign(
        until_outage_s=table["until_outage_s"],
        detection_s=(table["detection_s"].fillna(table["elected_s"]) - table["until_outage_s"]).clip(lower=0),
        failed_rounds_s=table["failed_rounds_s"],
        candidacy_s=table["last_round_s"],
        votes_s=table["votes_s"] - votes.fillna(0),
        disk_s=votes.add(service, fill_value=0),
        first_service_s=table["first_service_s"] - service.fillna(0),
        client_discovery_s=(table["answered_s"] - table["served_s"]).clip(lower=0),
        total_s=table[["answered_s", "served_s", "elected_s"]].max(axis=1).mask(table["not_recovered"]),
        not_recovered=table["not_recovered"],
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

    def votes_ns(self, election: Election) -> int | None:
        """Return the time that the phase "votes" waited for disks."""
        return self._within(election, election.winning_candidacy_ns, election.elected_ns, election.new_leader)

    def first_service_ns(self, election: Election) -> int | None:
        """Return the time that the phase "first service" waited for disks."""
        return self._within(election, election.elected_ns, election.served_ns, election.serving_leader)

    def _within(
        self, election: Election, from_ns: int | None, to_ns: int | None, node: str | None
    ) -> int | None:
        if from_ns is None or to_ns is None or node is None:
            return None
        phase = election.fault_at_ns + from_ns, election.fault_at_ns + to_ns
        waits = [*self._writes.get(node, ())]
        for source in self._senders(node, phase[1]):
            waits += self._writes.get(source, ())
        return sum(overlaps_ns(_union(waits), [phase])) if phase[1] > phase[0] else 0

    def _senders(self, node: str, at_ns: int) -> list[str]:
        first = bisect_left(self._delivered, at_ns, key=_AT)
        upto = bisect_right(self._delivered, at_ns, key=_AT)
        return [r.source for r in self._delivered[first:upto] if r.target == node]


def writes_under_way(records: Sequence[Record], details: Sequence[Record]) -> dict[str, list[Interval]]:
    """Return, for each node, the maximal intervals in which it had writes that were not yet durable."""
    crashes = [record for record in records if type(record) is Crashed]
    writes = [record for record in details if type(record) in (Saved, Synced)]
    pending: dict[str, int] = {}
    since: dict[str, int] = {}
    intervals: dict[str, list[Interval]] = {}
    for record in sorted([*writes, *crashes], key=_AT):
        node, before = record.node, pending.get(record.node, 0)
        after = _pending_after(record, before)
        if after and not before:
            since[node] = record.at_ns
        elif before and not after:
            intervals.setdefault(node, []).append((since[node], record.at_ns))
        pending[node] = after
    return intervals


def _pending_after(record: Record, before: int) -> int:
    if type(record) is Saved:
        return before + 1
    return max(0, before - record.records) if type(record) is Synced else 0


def _union(intervals: Sequence[Interval]) -> list[Interval]:
    merged: list[Interval] = []
    for since, to in sorted(intervals):
        if merged and since <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], to)
        else:
            merged.append((since, to))
    return merged
