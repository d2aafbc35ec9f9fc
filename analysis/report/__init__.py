"""The report on a run or a sweep, as a self-contained page."""

from analysis.report.page import of_only_run, report

__all__ = ["of_only_run", "report"]
