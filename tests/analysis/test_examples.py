"""The examples in the docstrings of the analysis do what they say."""

from __future__ import annotations

import doctest
from importlib import import_module
from inspect import isfunction

import pandas as pd
import pytest

from analysis import tables

MODULES = (
    "analysis.measures.columns",
    "analysis.tables.across_runs",
    "analysis.tables.failover_phases",
    "analysis.tables.per_run",
    "analysis.measures.metrics",
)
TABLES = [name for name in dir(tables) if isfunction(getattr(tables, name))]
WIDE = ("display.width", 200, "display.max_columns", 30, "display.max_colwidth", 100)


@pytest.mark.parametrize("name", MODULES)
def test_examples_in_docstrings_hold(name: str) -> None:
    """Each module has some, and every one gives what is printed beside it."""
    with pd.option_context(*WIDE):
        failed, tried = doctest.testmod(import_module(name), optionflags=doctest.NORMALIZE_WHITESPACE)

    assert (failed, tried > 0) == (0, True)


@pytest.mark.parametrize("name", TABLES)
def test_every_public_function_has_an_example(name: str) -> None:
    """So that the reader sees what comes out."""
    assert ">>>" in (getattr(tables, name).__doc__ or "")
