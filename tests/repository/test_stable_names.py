"""The names that docs/reference/stability.md promises. A name may leave the list only in a major version."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click
import pytest

import leadersim
from analysis.measures.metrics import list_headlines
from leadersim._cli import COMMANDS, cli
from leadersim._cli.output.console import Exit
from leadersim._run.loading import json_schema
from sim.faults import FAULTS
from tests.conftest import Golden


def test_stable_names_have_not_changed(golden: Golden, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("protocols.registry._registered", {})  # earlier tests may have registered mutants
    names = {*list_scenario_keys(), *list_commands(), *list_metrics(), *list_python_names()}

    golden.check(Path(__file__).with_name("stable_names.txt"), "".join(f"{name}\n" for name in sorted(names)))


def list_scenario_keys() -> Iterator[str]:
    schema = json_schema()
    actions = {fault.__name__: f"[{action}]" for action, fault in FAULTS.items()}

    def walk(part: dict[str, Any], path: str, entered: tuple[str, ...]) -> Iterator[str]:
        if (name := part.get("$ref", "").rpartition("/")[2]) and name not in entered:
            # The forms of a value, such as a distribution or a trigger, are the same wherever it stands.
            place = f"<{name}>" if name[0].islower() or name == "Trigger" else path + actions.get(name, "")
            yield from walk(schema["$defs"][name], place, (*entered, name))
        keys = part.get("properties", {})
        if "const" in keys.get("name", ()):
            path += f"[{keys['name']['const']}]"
        for key, value in keys.items():
            yield f"scenario {path}.{key}".replace(" .", " ")
            if key != "expect":  # its keys include the detailed metrics
                yield from walk(value, f"{path}.{key}", entered)
        for inner in (
            *part.get("anyOf", ()),
            *part.get("oneOf", ()),
            part.get("items"),
            part.get("additionalProperties"),
        ):
            if isinstance(inner, dict):
                yield from walk(inner, path, entered)

    return walk(schema, "", ())


def list_commands() -> Iterator[str]:
    yield from (f"exit {code.value} {code.name}" for code in Exit)
    for name in (name for group in COMMANDS.values() for name in group):
        command = cli.get_command(click.Context(cli), name)
        assert command is not None
        yield f"command {name}"
        for option in command.params:
            if isinstance(option, click.Option) and not option.hidden:
                yield from (f"command {name} {flag}" for flag in (*option.opts, *option.secondary_opts))


def list_metrics() -> Iterator[str]:
    metrics, sweep = tuple(list_headlines()), leadersim.sweep("leader-crash", seeds=1)
    yield from (f"metric {name}" for name in metrics)
    for table in ("runs", "configurations"):
        for column in getattr(sweep, table):
            if column.startswith(metrics) or column in ("scenario", "protocol", "seed", "verdict"):
                yield f"column {table}.{column}"


def list_python_names() -> Iterator[str]:
    for module in (leadersim, *(getattr(leadersim, name) for name in leadersim._SUBMODULES)):
        for name in module.__all__:
            yield f"python {module.__name__}.{name}"
            if inspect.isfunction(value := getattr(module, name)):
                for argument in inspect.signature(value).parameters:
                    yield f"python {module.__name__}.{name}({argument})"
