"""Any results as one sweep. Tables, plots and `read` combine results only in this way."""

import json
import os
from collections.abc import Mapping, Sequence
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

from analysis.grouping import group_by
from analysis.render import Finding
from analysis.results.gathering import Variants, gather
from analysis.results.result import Result
from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from analysis.summary.varied import NOT_VARIED, SETTINGS

_NAMED_MAX = 3
"""The most folders that the label of a row lists."""


class _Row(NamedTuple):
    """A configuration, with the names of the folders that hold its runs."""

    folders: Sequence[str]  # empty for the items of a list
    summary: Summary
    values: Mapping[str, Any]
    results: Sequence[Result]  # if it consists of single runs


def combine(parts: Sequence[Result | Sweep], paths: Sequence[Path] = ()) -> Sweep:
    """Return one sweep with the runs of all parts. If any of them lacks runs, it cannot pass.

    With the `paths` of the parts, rows are labelled by folder, and the shards of a sweep are pooled. Without,
    rows that have the same name are labelled by the settings in which they differ, and sweeps stay apart.
    """
    names = _name_folders(paths)
    sweeps = _gather_single_runs(parts)
    variants = Variants()
    pools: list[list[_Row]] = []
    numbers: list[str] = []
    for positions, sweep in sweeps.items():
        folders = [names[position] for position in positions] if paths else []
        numbers += variants.of_sweep(sweep).values()
        for summary, values in zip(sweep._summaries, sweep.scenarios, strict=True):
            row = _Row(folders, summary, values, sweep._results.get(summary, ()))
            fitting = [pool for pool in pools if all(_may_pool(row, each) for each in pool)] if paths else []
            if fitting:
                fitting[0].append(row)
            else:
                pools.append([row])
    rows = [_pool(pool) for pool in pools]
    if paths:
        _label(rows)
    elif variants.are_needed:
        labels = variants.labels()
        for row, number in zip(rows, numbers, strict=True):
            row.summary.varied = row.summary.varied | {SETTINGS: labels[number]}
    _align_settings([row.summary for row in rows])

    targets = [sweep._target for sweep in sweeps.values() if sweep._target is not None]
    return Sweep(
        [row.summary for row in rows],
        planned=sum(max(sweep.planned, sweep._finished) for sweep in sweeps.values()),
        _scenarios={row.summary: row.values for row in rows},
        _results={row.summary: row.results for row in rows if row.results},
        notices=_merge_notices([sweep.notices for sweep in sweeps.values()]),
        _target=max(targets, default=None),
        _may_grow=any(sweep._may_grow for sweep in sweeps.values()),
    )


def _name_folders(paths: Sequence[Path]) -> list[str]:
    """Return as much of the end of each path as tells them all apart. What comes before may be private.

    >>> _name_folders([Path("ci/main/results"), Path("ci/pr/results")])
    ['main/results', 'pr/results']
    """
    whole = [Path(os.path.abspath(path)).parts for path in paths]
    length = next(n for n in count(1) if len({parts[-n:] for parts in whole}) == len(set(whole)))
    return [Path(*parts[-length:]).as_posix() for parts in whole]


def _gather_single_runs(parts: Sequence[Result | Sweep]) -> dict[tuple[int, ...], Sweep]:
    """Return sweeps by the positions of their parts. Single runs that differ only in their seed form one."""
    variants = Variants()

    def find_group(position: int) -> str | int:
        part = parts[position]
        return variants.of_run(part) if isinstance(part, Result) else position

    sweeps = {}
    for positions in group_by(range(len(parts)), find_group).values():
        first = parts[positions[0]]
        results = [part for position in positions if isinstance(part := parts[position], Result)]
        sweeps[tuple(positions)] = first if isinstance(first, Sweep) else gather(results)
    return sweeps


def _may_pool(one: _Row, other: _Row) -> bool:
    """Return whether one sweep could have made the runs of both. Rows that share a seed stay apart."""
    a = one.summary
    b = other.summary
    if a.stays_apart or b.stays_apart:
        return False
    has_same_inputs = bool(a.inputs) and a.inputs == b.inputs and one.values == other.values
    return has_same_inputs and a.columns == b.columns and set(a._seeds).isdisjoint(b._seeds)


def _pool(rows: Sequence[_Row]) -> _Row:
    """Return one row with the runs of all these, in a summary of its own."""
    rows = sorted(rows, key=lambda row: row.summary._seeds[:1])
    pooled = rows[0].summary.with_runs(chunk for row in rows for chunk in row.summary.tables.chunks)
    if len(rows) > 1:
        pooled.saved_checks = ()
        pooled.planned_runs = sum(row.summary.planned_runs for row in rows)
        pooled.notices = _merge_notices([row.summary.notices for row in rows])
    folders = [folder for row in rows for folder in row.folders]
    return rows[0]._replace(folders=folders, summary=pooled)


def _merge_notices(lists: Sequence[Sequence[Finding]]) -> tuple[Finding, ...]:
    """Return each finding once, however many of the lists have it."""
    distinct = {}
    for notices in lists:
        for notice in notices:
            distinct[json.dumps(notice.as_dict())] = notice
    return tuple(distinct.values())


def _label(rows: Sequence[_Row]) -> None:
    """Add the folders of each row to its varied settings, unless all rows have the same."""
    has_one_origin = len({tuple(row.folders) for row in rows}) == 1
    if has_one_origin:
        return
    for folders, summary, *_ in rows:
        summary.folder = " + ".join(folders)
        if len(folders) > _NAMED_MAX:
            summary.folder = f"{folders[0]} + {len(folders) - 1:,} more"
        summary.origin = summary.folder
        if own_label := summary.varied.get(SETTINGS):
            summary.folder += f": {own_label}"
        summary.varied = summary.varied | {SETTINGS: summary.folder}


def _align_settings(summaries: Sequence[Summary]) -> None:
    """Give all the same varied settings, as one table needs. The folder comes last."""
    paths = sorted(dict.fromkeys(path for each in summaries for path in each.varied), key=SETTINGS.__eq__)
    numeric = [path for path in paths if _have_same_unit(summaries, path)]
    for summary in summaries:
        summary.varied = {path: summary.varied.get(path, NOT_VARIED) for path in paths}
        summary.numbers = {path: summary.numbers[path] for path in numeric}


def _have_same_unit(summaries: Sequence[Summary], path: str) -> bool:
    """Return whether a setting is a number in all these configurations, which one column can hold."""
    if not all(path in summary.numbers for summary in summaries):
        return False
    numbers = [summary.numbers[path] for summary in summaries]
    return len({(type(number.value), number.unit) for number in numbers}) == 1
