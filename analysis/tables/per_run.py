"""Tables with a row for each thing that happened, and where they come from: runs, their files, sweeps."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

from analysis import sweep_files as parts
from analysis.measures.columns import KEY, LEVELS, TABLES, frame, series
from analysis.result import Result, read_run, run_folders
from sim.errors import TraceError, UserError
from sim.trace.records import EffectJudged

Source = Result | str | Path | pd.DataFrame | Iterable[Any]
"""A result, a path (trace file, directory of one run, of several, or of a sweep), or several of these.

A data frame is taken to be the table that is asked for.
"""

_NOT_IN_SWEEPS = ("anomalies", "events", *LEVELS)


def elections(source: Source) -> pd.DataFrame:
    """Return one row per loss of a leader, in order of the fault (see
    `analysis.measures.election_phases.Election`).

    elected_s, announced_s, served_s, answered_s: seconds from the fault; NaN if it was not reached by end_s.
    Raises TraceError, naming file and record, for a damaged, truncated or newer file.

    >>> from analysis.examples import three_elections
    >>> elections(three_elections())[["seed", "cause", "elected_s", "served_s", "not_recovered"]].round(3)
       seed  cause  elected_s  served_s  not_recovered
    0     1  start       0.15      0.18       False
    1     1  crash       0.25      0.28       False
    2     1  crash        NaN       NaN        True
    """
    return table(source, "elections")


def failovers(source: Source) -> pd.DataFrame:
    """Return one row per loss of the leader, from the last working leader to the next.

    fault, cause: the number of the fault in the scenario and its action; <NA> if none hit the leader. See
    `analysis.measures.failovers.Failover` for the others.

    >>> from analysis.examples import three_elections
    >>> failovers(three_elections())[["from_s", "duration_s", "cause", "old_leader", "new_leader"]].round(3)
       from_s  duration_s  cause old_leader new_leader
    0    10.0      0.28  crash         n1         n2
    1    25.0      5.00  crash         n2       <NA>
    """
    return table(source, "failovers")


def leaderships(source: Source) -> pd.DataFrame:
    """Return one row per interval in which a node thought that it leads, in order of its beginning.

    >>> from analysis.examples import two_leaders
    >>> leaderships(two_leaders())[["node", "term", "from_s", "to_s", "ended_by"]]
      node  term  from_s   to_s     ended_by
    0   n1      1    0.15   8.01  higher term
    1   n2      2    5.25  10.00          end
    """
    return table(source, "leaderships")


def incidents(source: Source) -> pd.DataFrame:
    """Return one row per incident of split brain; nodes and terms are tuples that belong together.

    kind: "overlap", "same_term", "stale_write" or "lost_write" (see `sim.metrics.SPLIT_BRAIN`).

    >>> from analysis.examples import two_leaders
    >>> incidents(two_leaders())[["kind", "from_s", "duration_s", "nodes", "cause"]].round(3)
              kind  from_s  duration_s     nodes                cause
    0      overlap    5.25      2.76  (n1, n2)  partition (fault 0)
    1  stale_write    7.00      0.00     (n1,)  partition (fault 0)
    """
    return table(source, "incidents")


def split_brain_writes(source: Source) -> pd.DataFrame:
    """Return the incidents of split brain, each with the writes that resources accepted while it lasted.

    `effects` counts those of the nodes of the incident (<NA> where they were not recorded: trace level
    digest, and sweeps). `stale_writes` counts the stale writes, of whatever node. The first and the last
    instant of the incident are included.

    >>> from analysis.examples import two_leaders
    >>> split_brain_writes(two_leaders())[["kind", "nodes", "terms", "duration_s", "writes", "stale_writes"]]
              kind     nodes  terms  duration_s  effects  stale_writes
    0      overlap  (n1, n2)  (1, 2)      2.76        3              1
    1  stale_write     (n1,)    (1,)      0.00        1              1
    """
    return collect(source, "incidents", _writes_of_run, _writes_of_table)


def anomalies(source: Source) -> pd.DataFrame:
    """Return one row per anomaly that a resource suffered, in order of time: at_s, anomaly, resource, node, ...

    anomaly is a metric of the workload ("detail.anomalies.<anomaly>"), amount how much it counts there. Raises UserError for
    sweeps, which keep only the sums, among the metrics of `runs`.

    >>> from analysis.examples import nothing_happened
    >>> anomalies(nothing_happened()).columns.tolist()
    ['scenario', 'protocol', 'seed', 'at_s', 'anomaly', 'resource', 'node', 'term', 'amount', 'detail']
    """
    return table(source, "anomalies")


def outages(source: Source) -> pd.DataFrame:
    """Return one row per interval without service, by view: "system", "leadership" or "client".

    with_majority_s: the part of it in which a majority was up and connected; no_majority_s: the rest.

    >>> from analysis.examples import three_elections
    >>> outages(three_elections()).query("view == 'system'")[["from_s", "duration_s", "with_majority_s"]]
       from_s  duration_s  with_majority_s
    0     0.0      0.18           0.18
    1    10.0      0.28           0.28
    2    25.0      5.00           0.00
    """
    return table(source, "outages")


def operations(source: Source) -> pd.DataFrame:
    """Return one row per client command in order of invocation; latency_s is NaN for one that never ended.

    Raises UserError for a run of a trace level below `summary`, and for sweeps, which keep none.

    >>> from analysis.examples import nothing_happened
    >>> operations(nothing_happened()).empty
    True
    """
    return table(source, "operations")


def messages(source: Source) -> pd.DataFrame:
    """Return one row per message in order of arrival or loss: sent_at_s, at_s, latency_s, source, target, ...

    outcome: "delivered", "lost" (by the link), "cut" (by a partition), "down" (no process there), "ignored".
    Raises UserError for a run of a trace level below `full`, and for sweeps, which keep none.

    >>> from analysis.examples import two_leaders
    >>> messages(two_leaders())[["source", "target", "type", "outcome", "latency_s"]].round(4)
      source target           type    outcome  latency_s
    0     n2     n1  AppendEntries  delivered      0.005
    1     n2     n1  AppendEntries        cut        NaN
    """
    return table(source, "messages")


def events(source: Source) -> pd.DataFrame:
    """Return one row per record that the trace level kept, in order of time; other fields are in `values`.

    >>> from analysis.examples import nothing_happened
    >>> events(nothing_happened())["kind"].tolist()
    ['run_started', 'started', 'started', 'started', 'run_ended']
    """
    return table(source, "events")


def runs(source: Source) -> pd.DataFrame:
    """Return one row per run: its verdict and every metric of `leadersim show metrics` in its unit.

    Columns scenario, protocol, (`vary.*`,) seed, digest, verdict ("pass", "fail", "inconclusive", or
    "crashed" in a sweep), reason, violated, error, and the metrics: seconds, shares from 0 to 1, counts.

    >>> from analysis.examples import two_leaders
    >>> runs(two_leaders())[["scenario", "seed", "leader_changes", "split_brain_time"]]
      scenario  seed  leader_changes  split_brain_time
    0  example     1               1               0.0
    """
    return table(source, "runs")


# One run -----------------------------------------------------------------------------------------


def _of_run(run: Result, name: str) -> pd.DataFrame:
    return _run(run) if name == "runs" else frame(run.metrics.facts, name)


def _run(run: Result) -> pd.DataFrame:
    verdict = run.verdict
    told = {
        "digest": run.digest,
        "verdict": verdict.status,
        "reason": next(iter(verdict.reasons), ""),
        "violated": ", ".join(sorted({violation.property for violation in verdict.violations})),
        "error": "",
        "duration_s": run.metrics.facts.duration_ns / 1e9,
    }
    return pd.DataFrame(
        {
            name: series([told[name] if name in told else run.metrics[name]], kind)
            for name, kind in TABLES["runs"].items()
        }
    )


def _writes_of_run(run: Result) -> pd.DataFrame:
    found = run.metrics.facts.incidents
    accepted = [r for r in (*run.records, *run.details) if type(r) is EffectJudged and r.accepted]
    within = [[effect for effect in accepted if each.from_ns <= effect.at_ns <= each.to_ns] for each in found]
    effects = [
        sum(effect.node in each.nodes for effect in inside) if run.level in ("summary", "full") else None
        for each, inside in zip(found, within, strict=True)
    ]
    stale = [sum(effect.term < effect.highest for effect in inside) for inside in within]
    return run.incidents.assign(writes=series(effects, "int"), stale_writes=series(stale, "int"))


def _writes_of_table(found: pd.DataFrame) -> pd.DataFrame:
    """Return the ledger of incidents alone: the stale writes are among them."""
    effects = series([None] * len(found), "int")
    if not len(found):
        return found.assign(writes=effects, stale_writes=effects)
    run = found.groupby(run_columns(found), sort=False, dropna=False).ngroup().to_numpy()
    from_ns, to_ns = ((found[name] * 1e9).round().astype("int64").to_numpy() for name in ("from_s", "to_s"))
    span = int(to_ns.max()) + 1  # runs one after the other on one line
    stale = (found["kind"] == "stale_write").to_numpy(dtype=bool)
    at = np.sort(run[stale] * span + from_ns[stale])
    upto = np.searchsorted(at, run * span + to_ns, side="right")
    before = np.searchsorted(at, run * span + from_ns, side="left")
    return found.assign(writes=effects, stale_writes=series(upto - before, "int"))


# Many runs ---------------------------------------------------------------------------------------


def table(source: Source, name: str) -> pd.DataFrame:
    """Return one table of everything in a source."""
    return collect(source, name, partial(_of_run, name=name))


def collect(
    source: Source,
    name: str,
    of_one: Callable[[Result], pd.DataFrame],
    of_table: Callable[[pd.DataFrame], pd.DataFrame] = lambda table: table,
) -> pd.DataFrame:
    """Return one table of everything in a source.

    `of_one` makes it of a run, and `of_table` of the table `name` of a sweep, or of one that was given.
    """
    if isinstance(source, pd.DataFrame):
        return of_table(source)
    parts = [part for part in _parts(source, name, of_one, of_table) if len(part)]
    if not parts:
        return of_table(_empty(name))
    return parts[0] if len(parts) == 1 else pd.concat(parts, ignore_index=True)


def _parts(
    source: Any,
    name: str,
    of_one: Callable[[Result], pd.DataFrame],
    of_table: Callable[[pd.DataFrame], pd.DataFrame],
) -> Iterator[pd.DataFrame]:
    if isinstance(source, pd.DataFrame):
        yield of_table(source)
    elif isinstance(source, Result):
        found = of_one(source)
        for place, (column, kind) in enumerate(KEY.items()):
            value = source.name if column == "scenario" else getattr(source, column)
            found.insert(place, column, series([value] * len(found), kind))
        yield found
    elif isinstance(source, str | Path):
        path = Path(source)
        if is_sweep(path):
            yield of_table(_swept(path, name))
            return
        for folder in run_folders(path) or [path]:  # read only when its turn comes
            yield from _parts(read_run(folder), name, of_one, of_table)
    elif isinstance(source, Iterable):
        for each in source:
            yield from _parts(each, name, of_one, of_table)
    else:
        raise UserError(f"expected a result, a path or several of them, found {type(source).__name__}")


def run_columns(found: pd.DataFrame) -> list[str]:
    """Return the columns that say of which run a row is."""
    return [name for name in found.columns if name in KEY or name.startswith("vary.")]


def _empty(name: str) -> pd.DataFrame:
    return pd.DataFrame({column: series([], kind) for column, kind in (KEY | TABLES[name]).items()})


# Sweeps ------------------------------------------------------------------------------------------


def is_sweep(path: Path) -> bool:
    """Return whether a directory is one that `leadersim run --seeds N --out` left."""
    return (path / parts.DESCRIPTION).is_file()


def _swept(path: Path, name: str) -> pd.DataFrame:
    """Return a whole table of a sweep, in the order of cells and seeds; empty if nothing is finished.

    Raises:
        UserError: sweeps do not keep it.
        TraceError: naming file, if the directory is of a newer version, or a part is missing or damaged.
    """
    if name in _NOT_IN_SWEEPS:
        level = LEVELS.get(name, ("digest",))[0]
        raise UserError(f"{path}: a sweep keeps no {name}; run one of its seeds with --trace {level}")
    parts.describe(path)
    finished = parts.parts(path)
    if len(parts.disjoint(finished)) < len(finished):
        raise TraceError(f"{path}: parts have runs in common; the same command with --resume puts that right")
    if finished and not (path / name).is_dir():
        raise TraceError(f"{path}: a sweep without the table {name}")
    if not finished:
        return _empty(name)
    stored = KEY | TABLES[name] | {"seed": "seed"}
    found = pa.concat_tables([parts.read(path, name, part, stored, whole=True) for part in finished])
    kinds = {column.name: TABLES[name].get(column.name) or _kind(column.type) for column in found.schema}
    return pd.DataFrame({column: _column(found.column(column), kind) for column, kind in kinds.items()})


def _kind(type_: pa.DataType) -> str:
    if pa.types.is_floating(type_):
        return "float"
    return "int" if pa.types.is_integer(type_) else "text"


def _column(values: pa.ChunkedArray, kind: str) -> pd.Series[Any]:
    if kind in ("texts", "ints"):
        return series(map(tuple, values.to_pylist()), kind)
    if kind == "int":
        missing = values.is_null().to_numpy() if values.null_count else None
        whole = values.fill_null(0).to_numpy().astype("int64", copy=False)
        numbers = pd.Series(whole).astype("Int64")
        return numbers if missing is None else numbers.mask(missing)
    found: pd.Series[Any] = values.to_pandas()
    return found.astype("string") if kind == "text" else found
