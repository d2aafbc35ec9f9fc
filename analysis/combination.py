"""Several saved results as one sweep, whose rows are labelled by their folders."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from copy import copy
from pathlib import Path
from typing import NamedTuple

from analysis.result import Result
from analysis.summary.caching import clear_cache
from analysis.summary.chunks import ChunkedTables
from analysis.summary.summary import Summary
from analysis.summary.varied import NOT_VARIED, SETTINGS
from analysis.sweep import Sweep, gather


class _Row(NamedTuple):
    label: str
    summary: Summary
    sweep: Sweep


def combine(saved: Mapping[Path, Result | Sweep]) -> Sweep:
    """Return one sweep with the runs in all these folders. Nothing passes that lacks runs in any of them."""
    results = [each for each in saved.values() if isinstance(each, Result)]
    if len(results) == len(saved):
        return gather(results)
    sweeps = [gather([each]) if isinstance(each, Result) else each for each in saved.values()]
    pools: list[list[_Row]] = []
    for label, sweep in zip(_name_folders(list(saved)), sweeps, strict=True):
        for row in (_Row(label, summary, sweep) for summary in sweep._summaries):
            if pool := next((pool for pool in pools if all(_may_pool(row, other) for other in pool)), None):
                pool.append(row)
            else:
                pools.append([row])
    scenarios = {_pool(pool): pool[0].sweep._scenarios.get(pool[0].summary, {}) for pool in pools}
    _align_settings(list(scenarios))
    return Sweep(
        list(scenarios),
        planned=sum(max(sweep.planned, sweep._finished) for sweep in sweeps),
        _scenarios=scenarios,
        notices=[*{json.dumps(each.as_dict()): each for sweep in sweeps for each in sweep.notices}.values()],
    )


def _name_folders(paths: Sequence[Path]) -> list[str]:
    """Return each path without the folders that all begin with, which may be private."""
    whole = [path.absolute() for path in paths]
    shared = os.path.commonpath([path.parent for path in whole])
    return [path.relative_to(shared).as_posix() for path in whole]


def _may_pool(one: _Row, other: _Row) -> bool:
    """Return whether one sweep could have made the runs of both. Rows that share a seed stay apart."""
    a, b = one.summary, other.summary
    return (
        bool(a.inputs)
        and (a.inputs, a.scenario, a.protocol, a.varied) == (b.inputs, b.scenario, b.protocol, b.varied)
        and one.sweep._scenarios[a] == other.sweep._scenarios[b]
        and set(a._seeds).isdisjoint(b._seeds)
    )


def _pool(rows: Sequence[_Row]) -> Summary:
    """Return a summary of the runs of all these rows, with their labels as a varied setting."""
    rows = sorted(rows, key=lambda row: row.summary._seeds[:1])
    pooled = copy(rows[0].summary)
    clear_cache(pooled)
    if len(rows) > 1:
        pooled.saved_checks = ()
        pooled.planned_runs = sum(row.summary.planned_runs for row in rows)
        pooled.tables = ChunkedTables()
        for row in rows:
            for chunk in row.summary.tables.chunks:
                pooled.tables.add(chunk)
    label = " + ".join(row.label for row in rows)
    label += f" ({pooled.saved_by})" if pooled.saved_by else ""
    own = pooled.varied.get(SETTINGS)
    pooled.folder = f"{label}: {own}" if own else label
    pooled.varied = pooled.varied | {SETTINGS: pooled.folder}
    return pooled


def _align_settings(summaries: Sequence[Summary]) -> None:
    """Give all the same varied settings, as one table needs. A label that all have is left out."""
    paths = dict.fromkeys(path for summary in summaries for path in summary.varied)
    if len({summary.varied[SETTINGS] for summary in summaries}) == 1:
        del paths[SETTINGS]
    numeric = []
    for path in paths:
        numbers = [summary.numbers.get(path) for summary in summaries]
        if len({number and (type(number.value), number.unit) for number in numbers}) == 1 and numbers[0]:
            numeric.append(path)
    for summary in summaries:
        summary.varied = {path: summary.varied.get(path, NOT_VARIED) for path in paths}
        summary.numbers = {path: summary.numbers[path] for path in numeric}
