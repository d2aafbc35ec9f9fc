"""Merge the findings of several configurations."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from analysis.answers import Finding, by_severity
from analysis.grouping import group_by
from analysis.summary.summary import Summary

Names = Mapping[Summary, str]
"""The configurations, each with what distinguishes it from the others."""
_SEPARATE_MAX = 3
"""A finding is repeated with the figures of up to this many configurations."""
_NAMED_MAX = 4
_SUBJECTS = ("name", "property", "fault", "notice")
"""The fields that tell apart findings which share a code, but are each about something else."""


def merged(names: Names) -> list[Finding]:
    """Return the findings of all configurations, the most severe first, each with those that have it.

    No code is lost. A finding whose figures differ is repeated, or else shown for the first configuration.
    """
    owned = [(summary, finding) for summary in names for finding in summary.findings]
    by_subject = group_by(owned, lambda pair: (pair[1].code, *map(pair[1].fields.get, _SUBJECTS)))
    return by_severity(finding for alike in by_subject.values() for finding in _merged(alike, names))


def _merged(alike: Sequence[tuple[Summary, Finding]], names: Names) -> Iterator[Finding]:
    variants: list[tuple[Finding, list[Summary]]] = []
    for summary, finding in alike:
        same = next((owners for first, owners in variants if first.fields == finding.fields), None)
        if same is None:
            variants.append((finding, [summary]))
        else:
            same.append(summary)
    for finding, owners in variants[:_SEPARATE_MAX]:
        yield _placed(finding, owners, names)
    if others := [summary for _, owners in variants[_SEPARATE_MAX:] for summary in owners]:
        finding = variants[0][0]
        if finding.is_serious:
            yield _placed(Finding("also-found", {"code": finding.code}), others, names)


def _placed(finding: Finding, owners: Sequence[Summary], names: Names) -> Finding:
    distinct = [names[summary] for summary in dict.fromkeys(owners)]
    short = ""
    if len(distinct) == len(names) > 1:
        short = "every configuration"
    elif len(distinct) > _NAMED_MAX:
        short = f"{len(distinct):,} of {len(names):,} configurations"
    return replace(finding, place=", ".join(distinct), short_place=short)
