"""The checks of a run, and the verdict that follows from them. Nothing else decides whether runs pass.

1. A check compares an observed value with a threshold. It is ok, failed or unknown.
2. Violations, and problems such as split brain, must not occur (`_check_violations`, `_check_problems`).
3. Evidence that the run tested something is ok or unknown (`_check_evidence`).
4. An entry of `expect:` adds a check, or replaces that of the problem which it measures (`_replaces`).
   A limit on downtime or on a share of the time also counts what follows the `duration` (`add_overrun`).
5. A check is unknown if something that the run could not see might change its outcome (`check_condition`).
6. Over many seeds a check has its worst outcome (`merge_checks`, `check_percentile`).
7. A failed check fails. Otherwise an unknown one is inconclusive. Otherwise the runs pass (`verdict_of`).
8. Every command, Python and pytest follow these rules.

Whether a violation counts was decided during the run, by `sim.guarantees.guarantees`.
"""
