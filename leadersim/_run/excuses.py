"""Tells pytest's summary about what a pass has excused or allowed, since pytest hides its report."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from analysis.render.finding import EXCUSED
from analysis.summary.conclusion import is_serious_anomaly
from leadersim._run.current_test import current_test

if TYPE_CHECKING:
    from analysis.summary.summary import Summary


def report_excuses_in_test(summaries: Iterable[Summary]) -> None:
    """Add excused violations, and allowed problems such as missed jobs, to the summary of a running test."""
    test = current_test.get()
    if test is None:
        return
    for summary in summaries:
        subject = f"{summary.scenario} with {summary.protocol}"
        notes = [finding.text for finding in summary.findings if finding.code == EXCUSED]
        if notes and summary.status in ("pass", "unsafe_as_expected"):
            test.excuses.setdefault(subject, " ".join(notes))
        if summary.status == "pass":
            for problem in filter(is_serious_anomaly, summary.findings):
                test.warnings.append(f"{subject} had {problem.title}, which the scenario does not forbid.")
