"""Checks the type of an argument, and writes a value from Python as the text of an override."""

import re
from collections.abc import Iterable, Mapping
from typing import Any, NoReturn

from sim.errors import ScenarioError, UserError
from sim.scenario.model import Scenario
from sim.syntax.python_values import (
    FloatOverride,
    add_units,
    convert_value,
    inline,
    list_floats,
)
from sim.syntax.quantities import describe
from sim.syntax.yaml_document import Document, parse_value

_QUOTED = re.compile(r'"((?:[^"\\]|\\.)*)"')


def refuse(value: Any, expected: str) -> NoReturn:
    """Raise the error for a value that is not what `expected` describes."""
    found = "None" if value is None else describe(value)
    raise UserError(f"found {found}, expected {expected}")


def check_instance(kind: Any, expected: str, value: Any) -> Any:
    return value if isinstance(value, kind) else refuse(value, expected)


def is_collection(value: object) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, str | bytes | Mapping | Scenario)


def list_items(value: Any, expected: str) -> list[Any]:
    """Return the items of a list or a similar collection. A set is sorted, so that runs are repeatable."""
    if not is_collection(value):
        refuse(value, expected)
    return sorted(value, key=str) if isinstance(value, set | frozenset) else list(value)


def list_names(expected: str, value: Any) -> list[str]:
    return [check_instance(str, expected, item) for item in list_items(value, expected)]


def check_label(label: Any) -> str:
    is_valid = isinstance(label, str) and label.strip() and label.isprintable()
    return str(label).strip() if is_valid else refuse(label, "a label such as 'Lease'")


def settings(value: Any) -> list[str]:
    """Return overrides as the arguments of `--set`."""
    if isinstance(value, Mapping):
        return [write_override(check_path_of_setting(path), item) for path, item in value.items()]
    return [] if value is None else list_names("a mapping such as {'protocol.nodes': 7}", value)


def write_override(path: str, value: Any) -> str:
    try:
        converted = value if isinstance(value, str) else convert_value(value)
        text = f"{path}={write_value(converted)}"
    except UserError as error:
        raise UserError(f"{path}: {error}") from None
    if not list_floats(converted):
        return text
    override = FloatOverride(text)
    override.value = converted
    return override


def write_with_units(override: str) -> str:
    """Return an override as commands and labels show it. A scenario must have been loaded with it before."""
    if not isinstance(override, FloatOverride):
        return override
    path = override.partition("=")[0]
    return f"{path}={write_value(add_units(override.value))}"


def check_path_of_setting(path: Any) -> str:
    return (
        path if isinstance(path, str) and "=" not in path else refuse(path, "a path such as 'network.loss'")
    )


def write_value(value: Any) -> str:
    """Return a value as YAML. Text is YAML already, as on the command line."""
    # Varied values label tables and plots, so quotes are left out where they can be: {uniform: [1ms, 5ms]}.
    return value if isinstance(value, str) else _QUOTED.sub(_unquoted, inline(value))


def _unquoted(quoted: re.Match[str]) -> str:
    is_plain = re.fullmatch(r"-?\w[\w.%/-]*", quoted[1]) and parsed(quoted[1]) == quoted[1]
    return quoted[1] if is_plain else quoted[0]


def parsed(text: str) -> Any:
    """Return the value of `--set path=text`, or the text itself if it is not YAML."""
    try:
        return parse_value(text, Document("", {}))
    except ScenarioError:
        return text
