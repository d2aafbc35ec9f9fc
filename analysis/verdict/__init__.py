"""The checks of a run, and the verdict that follows from them. Nothing else decides whether runs pass.

1. A check compares an observed value with a threshold. It is ok, failed or unknown (`check`).
2. Violations, and problems such as split brain, must not occur (`problems`, `one_run`).
3. Evidence that the run tested something is ok or unknown (`evidence`).
4. An entry of `expect:` adds a check, or replaces that of the problem which it measures (`one_run`).
5. A check is unknown if one of the run's `doubts` might change its outcome (`conditions`).
6. Over many seeds a check has its worst outcome (`many_runs`), among the runs that count (`all_runs`).
7. A failed check fails. Otherwise an unknown one is inconclusive. Otherwise the runs pass (`check`).
8. Every command, Python and pytest follow these rules.

Whether a violation counts was decided during the run, by `sim.guarantees.guarantees`. `--require` adds checks
of its own, from `analysis.compare`, to which rule 7 applies as to all others.
"""
