"""Results as files for other programs: the HTML report (`page`) and traces for Perfetto (`perfetto`)."""

from analysis.report.page import of_only_run, report

__all__ = ["of_only_run", "report"]
