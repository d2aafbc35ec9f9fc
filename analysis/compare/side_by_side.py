"""Merge the findings of several configurations."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from analysis.grouping import group_by
from analysis.render import Finding, by_severity
from analysis.summary.findings import SUBJECTS
from analysis.summary.summary import Summary

Names = Mapping[Summary, str]
"""The configurations, each with what distinguishes it from the others."""
Describe = Callable[[Sequence[Summary]], str]
_SEPARATE_MAX = 3
"""A finding is repeated with the figures of up to this many scenarios or causes."""
_NAMED_MAX = 4
_CAUSES = ("protocol", "exception", "message", "reason", "expected")
"""The further fields that are not figures, so that one finding cannot stand for another if they differ."""


class _Variant(NamedTuple):
    """A finding of one configuration, and all those that have it, perhaps with other figures."""

    finding: Finding
    source: Summary
    owners: list[Summary]


def merge_findings(names: Names, describe: Describe | None = None) -> list[Finding]:
    """Return the findings of all configurations, the most severe first, each with those that have it.

    No code is lost. Within a scenario, a finding is shown once, with the figures of the configuration in
    which it is worst. `describe` words a set of configurations; by default they are listed or counted.
    """
    owned = [(summary, finding) for summary in names for finding in summary.findings]
    found = []
    for alike in group_by(owned, lambda pair: _subject(pair[1])).values():
        variants = _variants(alike)
        for finding, source, owners in variants[:_SEPARATE_MAX]:
            placed = _name_configurations(finding, owners, names, describe)
            if any(other.fields != finding.fields for summary, other in alike if summary in owners):
                where = f"{placed.short_place or placed.place}. For example, {names[source]}"
                placed = replace(placed, short_place=where)
            found.append(placed)
        others = [summary for variant in variants[_SEPARATE_MAX:] for summary in variant.owners]
        if others and variants[0].finding.is_serious:
            found.append(
                _name_configurations(
                    Finding("also-found", {"code": variants[0].finding.code}), others, names, describe
                )
            )
    return by_severity(found)


def _variants(alike: Sequence[tuple[Summary, Finding]]) -> list[_Variant]:
    variants: list[_Variant] = []
    for pairs in group_by(alike, lambda pair: (pair[0].scenario, _cause(pair[1]))).values():
        # Of equally bad ones the last is taken, since values are usually listed from the mildest on.
        source, worst = max(reversed(pairs), key=lambda pair: _size(pair[1]))
        same = next((variant for variant in variants if variant.finding.fields == worst.fields), None)
        if same is None:
            variants.append(same := _Variant(worst, source, []))
        same.owners.extend(summary for summary, _ in pairs)
    return variants


def _subject(finding: Finding) -> str:
    """Return what a finding is about. It is text, because the fields of a saved one may not be hashable."""
    return repr([finding.code, *map(finding.fields.get, SUBJECTS)])


def _cause(finding: Finding) -> str:
    """Return what a finding says apart from the figures of its runs. One without a seed has none of those."""
    return repr(finding.fields if finding.seed is None else [finding.fields.get(name) for name in _CAUSES])


def _size(finding: Finding) -> list[float]:
    return [finding.fields.get(name) or 0 for name in ("duration", "count", "runs")]


def _name_configurations(
    finding: Finding, owners: Sequence[Summary], names: Names, describe: Describe | None
) -> Finding:
    distinct = list(dict.fromkeys(owners))
    short = ""
    if describe is not None and len(distinct) > 1:
        short = describe(distinct)
    elif len(distinct) == len(names) > 1:
        short = "every configuration"
    elif len(distinct) > _NAMED_MAX:
        short = f"{len(distinct):,} of {len(names):,} configurations"
    return replace(finding, place=", ".join(names[summary] for summary in distinct), short_place=short)
