"""Saving, reading and migrating results. docs/reference/formats.md describes the files.

Rows are the record, while words and pictures are always today's: a saved result takes its checks, metrics
and findings from its files, and is never judged again.

- `runs` and `traces`: the folder of one run.
- `sweeps` and `parts`: the folder of a sweep. `store` fills that folder while the sweep runs, and resumes it.
- `scenarios` and `releases`: what both say about their origin.
- `migrations` and `runs_without_rows`: all that is known about earlier formats.
"""
