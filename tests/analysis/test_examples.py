"""The examples in the docstrings of the analysis do what they say."""

import doctest
import re
from functools import cached_property
from importlib import import_module
from inspect import isfunction

import pandas as pd
import pytest

from analysis import tables
from analysis.examples import split_brain, three_elections
from analysis.measures.columns import TABLES as COLUMNS
from analysis.results.result import Result

MODULES = (
    "analysis.tables.across_runs",
    "analysis.tables.phase_breakdown",
    "analysis.tables.per_run",
    "analysis.measures.metrics",
    "analysis.render.catalogue",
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
    """An example shows the reader what a table looks like."""
    assert ">>>" in (getattr(tables, name).__doc__ or "")


@pytest.mark.parametrize("name", TABLES)
def test_table_function_documents_every_column(name: str) -> None:
    """The columns are those of a real table, so a new one cannot stay undocumented."""
    function = getattr(tables, name)
    columns = {column.removesuffix("_at_least") for column in function(three_elections()).columns}

    assert columns - documented(function) == set()


@pytest.mark.parametrize(
    "name", [name for name in COLUMNS if isinstance(getattr(Result, name, None), cached_property)]
)
def test_result_table_documents_exactly_its_columns(name: str) -> None:
    """A table of one run has no columns for scenario, protocol and seed."""
    assert set(getattr(split_brain(), name).columns) == documented(getattr(Result, name))


def documented(table: object) -> set[str]:
    """Return the columns that a docstring lists with a unit or type, as in "- `start` (seconds): ..."."""
    heads = re.findall(r"^ *- (`.*?\)):", table.__doc__ or "", re.MULTILINE)
    return {name for head in heads for name in re.findall(r"`([\w.]+)`(?=,| \()", head)}
