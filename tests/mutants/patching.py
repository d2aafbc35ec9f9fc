"""Mutants made by patching: a test runs once with the original code and once with the mutant."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from functools import wraps
from typing import Any
from unittest.mock import patch

import pytest

Test = Callable[[bool], None]

PATCHES: dict[str, tuple[Any, dict[str, Any], str]] = {}
"""Mutant ID -> the patched object, its new attributes, and the rule it breaks (from the test's name)."""


def mutant(target: Any, **wrong: Any) -> Callable[[Test], Test]:
    """Run a test twice: with `target` unchanged, then with these attributes replaced.

    The test's argument says whether the patch is applied. The test must assert a difference.
    """

    def decorate(test: Test) -> Test:
        _, number, *words = test.__name__.split("_")
        PATCHES[number.upper()] = target, wrong, " ".join(words)

        @pytest.mark.parametrize("mutated", [False, True], ids=["original", "mutant"])
        @wraps(test)
        def run(mutated: bool) -> None:
            with patch.multiple(target, **wrong) if mutated else nullcontext():
                test(mutated)

        return run

    return decorate
