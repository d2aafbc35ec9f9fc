"""A linearizability checker: can each operation take effect at one instant between its call and return?

Typical use::

    (history,) = read_histories(file, "history.jsonl")
    result = check(history)

The verdict is "linearizable", "not", or "unknown" if the budget runs out. `history` defines operations and
models, `reading` loads histories, `windows` preprocesses them, `search` looks for a linearization, and
`check` reports the result.
"""

from __future__ import annotations

from analysis.linearizability.check import Check as Check
from analysis.linearizability.check import Violation as Violation
from analysis.linearizability.check import check as check
from analysis.linearizability.check import check_run as check_run
from analysis.linearizability.check import draw as draw
from analysis.linearizability.history import KNOSSOS as KNOSSOS
from analysis.linearizability.history import MODELS as MODELS
from analysis.linearizability.history import PORCUPINE as PORCUPINE
from analysis.linearizability.history import Conventions as Conventions
from analysis.linearizability.history import History as History
from analysis.linearizability.history import HistoryError as HistoryError
from analysis.linearizability.history import Operation as Operation
from analysis.linearizability.reading import alternative_conventions as alternative_conventions
from analysis.linearizability.reading import conventions_from as conventions_from
from analysis.linearizability.reading import from_operations as from_operations
from analysis.linearizability.reading import infer_conventions as infer_conventions
from analysis.linearizability.reading import read_histories as read_histories
from analysis.linearizability.search import Budget as Budget
