"""Merge the findings of several configurations."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from analysis.grouping import group_by
from analysis.render import Finding, by_severity
from analysis.summary.aggregate import SUBJECTS
from analysis.summary.summary import Summary

_CAUSES = ("protocol", "exception", "message", "reason", "expected", "properties", "causes")
"""The further fields that are not figures, so that one finding cannot stand for another if they differ."""


def merge_findings(
    names: Mapping[Summary, str], describe: Callable[[Sequence[Summary]], str], worst: Summary | None = None
) -> list[Finding]:
    """Return each finding of any configuration once, with the figures of the one in which it is worst.

    Args:
        names: The configurations, each with what distinguishes it from the others.
        describe: Puts several configurations into few words.
        worst: The configuration with the worst run. Its main finding is shown with its own figures.
    """
    owned = [(summary, finding) for summary in names for finding in summary.findings]
    deciding = worst, None if worst is None else worst.main_finding
    found = []
    for alike in group_by(owned, lambda pair: _subject(pair[1])).values():
        # Of equally bad ones the last is taken, since values are usually listed from the mildest on.
        source, shown = max(reversed(alike), key=lambda pair: (pair == deciding, _size(pair[1])))
        owners = list(dict.fromkeys(summary for summary, _ in alike))
        short_place = describe(owners)
        is_of_band = source.incident != source.scenario
        if is_of_band or (len(owners) > 1 and any(finding.fields != shown.fields for _, finding in alike)):
            short_place += f" (shown for {names[source]})"
        place = ", ".join(names[summary] for summary in owners)
        found.append(replace(shown, place=place, short_place=short_place))
    return by_severity(found)


def _subject(finding: Finding) -> str:
    """Return what a finding is about. It is text, because the fields of a saved one may not be hashable."""
    return repr([finding.code, *map(finding.fields.get, (*SUBJECTS, *_CAUSES))])


def _size(finding: Finding) -> list[float]:
    return [finding.fields.get(name) or 0 for name in ("duration", "count", "needed", "runs")]
