"""Looks behind lazy imports, for the checks that read a user's names without executing the user's code.

Until a name from `lazy import` is first used, the dictionary of its module holds only a placeholder.
"""

import sys
from typing import Any

from sim.errors import is_our_module


def is_lazy(value: object) -> bool:
    """Return whether a value is the placeholder of a lazy import."""
    return type(value).__name__ == "lazy_import"  # the browser's Python has no `types.LazyImportType` yet


def resolve(value: Any) -> Any:
    """Return what a lazy import stands for. Return any other value, or a failing import, as it is."""
    if not is_lazy(value):
        return value
    try:
        return value.resolve()
    except Exception:  # the user's code may never use the name
        return value


def resolve_all() -> None:
    """Load all that is imported lazily by modules other than those of Python and leadersim."""
    seen: set[str] = set()
    while unseen := sorted(sys.modules.keys() - seen):
        seen.update(unseen)
        for name in unseen:
            if not is_our_module(name) and name.partition(".")[0] not in sys.stdlib_module_names:
                for value in list(getattr(sys.modules.get(name), "__dict__", {}).values()):
                    resolve(value)
