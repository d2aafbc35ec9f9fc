"""Analysis of traces: failovers, split brain, availability, metrics, verdicts, tables and plots.

This package works on trace events and files, and does not import the engine. Its public names are exported by
`leadersim`. pandas, scipy and matplotlib are imported only when a table, statistic or plot needs them.
"""
