"""Results as files for other programs: the HTML report (`page`) and traces for Perfetto (`perfetto`)."""

from analysis.report.page import report

__all__ = ["report"]
