"""Where the time of each fail-over went, phase by phase, and how much of it was waiting for disks."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from operator import attrgetter
from typing import Any

import pandas as pd

from analysis.measures.availability import Interval, overlaps_ns
from analysis.measures.columns import series
from analysis.measures.election_phases import Election
from analysis.result import Result
from analysis.tables.across_runs import by_group
from analysis.tables.per_run import Source, collect, run_columns
from sim.trace.records import Crashed, Message, Record, Saved, Synced

PHASES = (
    "led_on", "detection", "failed_rounds", "candidacy", "votes", "disk", "first_service", "client_discovery"
)  # fmt: skip
"""In the order of time. The waits for disks lie within votes and first service, and are taken off these."""

_AT = attrgetter("at_ns")


def failover_phases(source: Source) -> pd.DataFrame:
    """Return one row per fail-over: how long each phase of it took, in order of the fault.

    Columns scenario, protocol, (`vary.*`,) seed, fault_at_s, cause, new_leader, the phases in seconds and
    total_s, their sum: from the fault to the first success of a client, or as far as it came. NaN: the phase
    was not finished by the end of the run, or the protocol has none of the kind. `not_recovered`: no leader
    served.

    - led_on_s: from the fault until the old leader stopped working; a lease holder may go on for long
    - detection_s: from there to the first candidacy, or to the next leader where there are no candidates
    - failed_rounds_s: from there to the first candidacy in the term that was won (split votes)
    - candidacy_s: from there to the winner's own candidacy
    - votes_s: from there until the winner thinks it leads, without waits for disks
    - disk_s: waits for disks in votes and first service (see `DiskWaits`); NaN unless the trace is `full`,
      and then not taken off these two
    - first_service_s: from there to the first commit, without waits for disks
    - client_discovery_s: from there to the first success that a client sees

    Source: Dissertation §9.4 splits off detection and votes.

    >>> from analysis.examples import three_elections
    >>> failover_phases(three_elections())[["cause", "detection_s", "votes_s", "total_s"]].round(3)
       cause  detection_s  votes_s  total_s
    0  start          0.1     0.05      0.2
    1  crash          0.2     0.05      0.3
    2  crash          NaN      NaN      NaN
    """
    if isinstance(source, pd.DataFrame) and "client_discovery_s" in source.columns:
        return source
    return collect(source, "elections", _of_run, _phases)


def phases(source: Source, by: str | Sequence[str] = "protocol") -> pd.DataFrame:
    """Return the mean of each phase over the fail-overs that completed it, by group.

    Columns `by`, phase (in the order of `PHASES`), mean_s (seconds; NaN if none completed it), failovers
    (that did) and open (that had not served by the end of the run). The start of the run is no fail-over.
    `source` may be a table from `failover_phases`.

    >>> from analysis.examples import three_elections
    >>> phases(three_elections()).query("failovers > 0")[["phase", "mean_s", "failovers", "not_recovered"]].round(3)
                  phase  mean_s  failovers  open
    0            led_on    0.00          2     1
    1         detection    0.20          1     1
    2     failed_rounds    0.00          1     1
    3         candidacy    0.00          1     1
    4             votes    0.05          1     1
    6     first_service    0.03          1     1
    7  client_discovery    0.02          1     1
    """

    def rows_of(found: pd.DataFrame) -> list[dict[str, Any]]:
        lengths = {phase: found[f"{phase}_s"].dropna() for phase in PHASES}
        is_open = int(found["not_recovered"].sum())
        return [
            {"phase": phase, "mean_s": each.mean(), "failovers": len(each), "not_recovered": is_open}
            for phase, each in lengths.items()
        ]

    found = failover_phases(source)
    columns = {"phase": "string", "mean_s": "float64", "failovers": "int64", "not_recovered": "int64"}
    return by_group(found[found["cause"] != "start"], by, columns, rows_of)


def _of_run(run: Result) -> pd.DataFrame:
    table, found = run.elections, run.metrics.facts.elections
    if run.level != "full" or not run.details:
        return _phases(table)
    waits = DiskWaits(run.records, run.details)
    return _phases(table, [*map(waits.votes_ns, found)], [*map(waits.first_service_ns, found)])


def _phases(
    table: pd.DataFrame, votes_ns: Sequence[int | None] = (), served_ns: Sequence[int | None] = ()
) -> pd.DataFrame:
    """Return the phases of elections; waits for disks, if known, are taken off votes and service."""
    unknown = [None] * len(table)
    votes, service = (series(each or unknown, "float") / 1e9 for each in (votes_ns, served_ns))
    return table[[*run_columns(table), "fault_at_s", "cause", "new_leader"]].assign(
        led_on_s=table["led_on_s"],
        detection_s=(table["detection_s"].fillna(table["elected_s"]) - table["led_on_s"]).clip(lower=0),
        failed_rounds_s=table["failed_rounds_s"],
        candidacy_s=table["last_round_s"],
        votes_s=table["votes_s"] - votes.fillna(0),
        disk_s=votes.add(service, fill_value=0),
        first_service_s=table["first_service_s"] - service.fillna(0),
        client_discovery_s=(table["answered_s"] - table["served_s"]).clip(lower=0),
        total_s=table[["answered_s", "served_s", "elected_s"]].max(axis=1),
        not_recovered=table["served_s"].isna(),
    )


# Waits for disks ---------------------------------------------------------------------------------


class DiskWaits:
    """Tells for the elections of one run how long two phases waited for disks; needs a full trace.

    A phase ends when something happens to a node: the winner thinks it leads, or serves. Two disks lie on the
    way there: that of the node itself, and that of the sender of the message that arrived at that very
    instant. This message was the last vote, or the last acknowledgement, of a majority. The wait is the time
    in the phase in which one of the two disks was writing.
    """

    def __init__(self, records: Sequence[Record], details: Sequence[Record]) -> None:
        self._writes = writes_under_way(records, details)
        delivered = [r for r in details if type(r) is Message and r.outcome == "delivered"]
        self._delivered = sorted(delivered, key=_AT)

    def votes_ns(self, election: Election) -> int | None:
        """Return the part of the votes that waited for disks."""
        return self._within(election, election.winning_candidacy_ns, election.elected_ns, election.new_leader)

    def first_service_ns(self, election: Election) -> int | None:
        """Return the part of the first service that waited for disks."""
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
    """Return for each node the maximal intervals in which something was written and not yet durable."""
    crashes = [record for record in records if type(record) is Crashed]
    writes = [record for record in details if type(record) in (Saved, Synced)]
    pending: dict[str, int] = {}
    since: dict[str, int] = {}
    found: dict[str, list[Interval]] = {}
    for record in sorted([*writes, *crashes], key=_AT):
        node, before = record.node, pending.get(record.node, 0)
        after = _pending_after(record, before)
        if after and not before:
            since[node] = record.at_ns
        elif before and not after:
            found.setdefault(node, []).append((since[node], record.at_ns))
        pending[node] = after
    return found


def _pending_after(record: Record, before: int) -> int:
    if type(record) is Saved:
        return before + 1
    return max(0, before - record.records) if type(record) is Synced else 0


def _union(intervals: Sequence[Interval]) -> list[Interval]:
    found: list[Interval] = []
    for since, to in sorted(intervals):
        if found and since <= found[-1][1]:
            found[-1] = found[-1][0], max(found[-1][1], to)
        else:
            found.append((since, to))
    return found
