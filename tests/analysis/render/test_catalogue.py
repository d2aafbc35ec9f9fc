"""The catalogue and the code agree on every key and slot, including those that no other test reaches."""

import ast
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from string import Formatter
from typing import Any

import pytest
import yaml

from analysis.render.catalogue import catalogue, fill
from tests.support.paths import ROOT
from tests.support.repository_rules import sources

SAMPLES = {
    "sentence": "the words of a protocol",
    "": "word",
    "and": ["a", "b"],
    "or": ["a", "b"],
    "title": "stale-write",
}
"""A value for each format that takes no number."""
COUNTS = {"runs", "total"}


@cache
def modules() -> list[ast.Module]:
    """Return the code of the packages that may use the catalogue."""
    return [source.tree for source in sources("analysis", "leadersim", "protocols", "sim")]


def strings(tree: ast.AST) -> set[str]:
    """Return the string literals in some code."""
    return {
        node.value for node in ast.walk(tree) if isinstance(node, ast.Constant) and type(node.value) is str
    }


def names_of(module: ast.Module, name: str) -> set[str]:
    """Return how a module may spell a name of the package."""
    imports = (node for node in ast.walk(module) if isinstance(node, ast.ImportFrom))
    ours = (alias for node in imports if "render" in (node.module or "") for alias in node.names)
    return {f"answers.{name}", *(alias.asname or name for alias in ours if alias.name == name)}


def values_of(expression: ast.expr, function: ast.AST) -> list[str]:
    """Return the literals that an expression can be, as far as its function shows them."""
    match expression:
        case ast.Constant(value=str(value)):
            return [value]
        case ast.IfExp():
            return values_of(expression.body, function) + values_of(expression.orelse, function)
        case ast.Name():
            return [
                value
                for assignment in assigned(expression, function)
                for value in values_of(assignment, function)
            ]
    return []


def assigned(name: ast.Name, function: ast.AST) -> Iterator[ast.expr]:
    """Yield what has been assigned to a variable since it was last read."""
    nodes = [*ast.walk(function)]
    reads = [
        n.lineno for n in nodes if isinstance(n, ast.Name) and n.id == name.id and type(n.ctx) is ast.Load
    ]
    since = max((line for line in reads if line < name.lineno), default=0)
    for node in (node for node in nodes if isinstance(node, ast.Assign)):
        if since < node.lineno < name.lineno and ast.unparse(node.targets[0]) == name.id:
            yield node.value


def calls(name: str, *methods: str) -> Iterator[tuple[str, ast.Call]]:
    """Yield each call of a name of the package or of some methods, with each value of its first argument."""
    for module in modules():
        names = {*names_of(module, name), *methods}
        for function in (node for node in ast.walk(module) if isinstance(node, ast.FunctionDef)):
            for call in (node for node in ast.walk(function) if isinstance(node, ast.Call)):
                if (
                    call.args
                    and isinstance(call.func, ast.Name | ast.Attribute)
                    and ast.unparse(call.func) in names
                ):
                    yield from ((key, call) for key in values_of(call.args[0], function))


def spelled_out() -> set[str]:
    """Return the literals of the code, and what keys such as f"downtime-{key}" give with each of them."""
    literals = {literal for module in modules() for literal in strings(module)}
    patterns = {
        "".join(str(part.value) if isinstance(part, ast.Constant) else "{}" for part in node.values)
        for module in modules()
        for node in ast.walk(module)
        if isinstance(node, ast.JoinedStr)
    }
    of_keys = [
        pattern for pattern in patterns if re.fullmatch(r"[a-z-]+-\{}|([a-z-]+-)?\{}-[a-z-]+", pattern)
    ]
    return literals | {pattern.format(literal) for pattern in of_keys for literal in literals}


def slots(template: str) -> dict[str, str]:
    """Return the format of each slot of a template."""
    return {name: spec or "" for _, name, spec, _ in Formatter().parse(template) if name is not None}


@pytest.mark.slow
def test_every_entry_is_used_or_stable() -> None:
    """A stable code stays even if nothing reports it any more, since saved results may have it."""
    listed = (ROOT / "tests" / "repository" / "stable_names.txt").read_text("utf-8")
    stable = set(re.findall("^finding (.+)", listed, re.MULTILINE))

    assert catalogue().keys() - spelled_out() - stable == set()


@pytest.mark.slow
def test_every_code_that_is_found_exists() -> None:
    found = {
        code
        for code, _ in calls("Finding", "FileFinding", "deployment.finding", "self._found", "self._largest")
    }

    assert len(found) > len(catalogue()) / 2
    assert found - catalogue().keys() == set()


def test_every_template_can_be_filled() -> None:
    entries = catalogue().values()
    for template in (*(e.one for e in entries), *(e.many for e in entries)):
        fields = {name: SAMPLES.get(spec, 2) for name, spec in slots(template).items()}
        assert all(name.isidentifier() for name in fields), template
        assert "{" not in fill(template, fields) or "{{" in template


def test_many_runs_need_only_the_fields_of_one_and_their_counts() -> None:
    """Otherwise a finding that works in the tests of one run would raise in a sweep."""
    for code, entry in catalogue().items():
        assert slots(entry.many).keys() <= slots(entry.one).keys() | COUNTS, code


def test_each_finding_has_whole_sentences_a_title_and_a_paragraph() -> None:
    for code, entry in catalogue().items():
        assert re.fullmatch("[a-z]+(-[a-z]+)*", code)
        assert re.fullmatch(r"[^{.]+", entry.title), code
        assert re.fullmatch(r"[A-Z`].*[.?]", entry.about), code
        for template in filter(None, (entry.one, entry.many)):
            assert re.fullmatch(r"[A-Z`{].*[.}]", template), code


def test_no_key_is_defined_twice() -> None:
    """YAML would silently keep the last."""
    document: Any = yaml.compose((ROOT / "analysis" / "render" / "catalogue.yaml").read_text("utf-8"))
    keys = Counter(key.value for key, _ in document.value)

    assert [key for key, count in keys.items() if count > 1] == []


@pytest.mark.parametrize(
    ("template", "value", "text"),
    [
        ("{x:seconds}", 0.24, "0.24 s"),
        ("{x:share}", 0.7249, "72%"),
        ("{x:share}", 0.998, "99.8%"),  # not all of them
        ("{x:write|writes}", 1, "1 write"),
        ("{x:write|writes}", 0, "0 writes"),
        ("{x:and}", ["n1"], "n1"),
        ("{x:or}", ["n1", "n2", "n3"], "n1, n2 or n3"),
        ("{x:measured}", "> 6s", "> 6s"),
        ("{x}", "{x} of a user", "{x} of a user"),
    ],
)
def test_a_slot_is_filled_in_its_format(template: str, value: Any, text: str) -> None:
    assert fill(template, {"x": value}) == text
