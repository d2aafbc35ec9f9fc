"""The names that docs/reference/stability.md promises. A name may leave the list only in a major version."""

import inspect
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click
import pytest

import leadersim
from analysis.measures.metrics import list_headlines
from analysis.render.catalogue import catalogue
from leadersim._cli import COMMANDS, cli
from leadersim._cli.output.console import Exit
from leadersim._run.loading import json_schema
from sim.faults import FAULTS
from tests.conftest import Golden
from tests.support.paths import ROOT
from tools.documents import promise, python_api, reference

VARIABLES = {
    "result": "leadersim.Result",
    "sweep": "leadersim.Sweep",
    "scenario": "leadersim.Scenario",
    "plots": "leadersim.plots",
    "on": "leadersim.faults.ActiveFault",
    "host": "leadersim.protocol.Host",
    "group": "leadersim.protocol.Group",
    "timer": "leadersim.protocol.Timer",
    "random": "leadersim.protocol.Random",
    "runner": "leadersim.protocol.ScriptRunner",
    "client": "leadersim.protocol.Client",
    "SPEC": "leadersim.protocol.ProtocolSpec",
}
"""What the variables of the guides usually hold."""


def test_stable_names_have_not_changed(golden: Golden, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("protocols.registry._registered", {})  # earlier tests may have registered mutants
    names = {*list_scenario_keys(), *list_commands(), *list_metrics()}
    names.update(f"finding {code}" for code in catalogue() if code not in promise.ADD_ON_FINDINGS)
    names.update(f"python {name}" for name in list_python_names())

    golden.check(Path(__file__).with_name("stable_names.txt"), "".join(f"{name}\n" for name in sorted(names)))


def test_every_name_in_the_promise_exists() -> None:
    existing = set(list_public_paths())
    promised = {f"leadersim.{name}" for name in promise.ADD_ON_NAMES}
    for owner, names in promise.STABLE.items():
        prefix = f"leadersim.{owner}." if owner else "leadersim."
        promised.update(prefix + name for name in names.split() if name != "__init__")

    assert promised - existing == set()
    assert set(promise.ADD_ON_FINDINGS) <= catalogue().keys()


def test_guides_examples_and_notebooks_use_no_unlisted_name() -> None:
    unlisted = {path for path in list_public_paths() if not promise.is_listed(path)}
    used: set[tuple[str, str]] = set()
    for file, text in read_guides():
        used.update((file.name, path) for path in find_paths(text) if path in unlisted)

    assert used == set(), "use other names, or add these to tools/documents/promise.py"


def read_guides() -> Iterator[tuple[Path, str]]:
    """Yield the README, the non-generated pages, the example protocols and the notebooks, with their text."""
    generated = {reference.FOLDER / f"{name}.md" for name in reference.PAGES}
    pages = {ROOT / "README.md", *ROOT.glob("docs/**/*.md")} - generated
    for file in (*pages, *ROOT.glob("leadersim/examples/*.py")):
        yield file, file.read_text("utf-8")
    for file in ROOT.glob("notebooks/*.ipynb"):
        for cell in json.loads(file.read_text("utf-8"))["cells"]:
            yield file, "".join(cell["source"])


def find_paths(text: str) -> Iterator[str]:
    """Yield the names that a text imports, writes in full, or looks up on one of the `VARIABLES`."""
    yield from re.findall(r"leadersim(?:\.\w+)+", text)
    for module, names in re.findall(r"from (leadersim[.\w]*) import (\([^)]*|.*)", text):
        yield from (f"{module}.{name}" for name in re.findall(r"\w+", names))
    for variable, owner in VARIABLES.items():
        yield from (f"{owner}.{name}" for name in re.findall(rf"\b{variable}\.(\w+)", text))


def list_public_paths() -> Iterator[str]:
    """Yield every exported name and every member that has a docstring, whether it is promised or not."""
    for path, value in list_exports().items():
        yield path
        if inspect.isclass(value) and not python_api.link_keys(value):
            yield from (f"{path}.{name}" for name in python_api.list_attributes(value))
            yield from (f"{path}.{member.name}" for member in python_api.list_members(value))


def list_exports() -> dict[str, Any]:
    exports = {}
    for module in python_api.MODULES:
        for name in module.__all__:
            exports[f"{module.__name__}.{name}"] = getattr(module, name)
    return exports


def list_scenario_keys() -> Iterator[str]:
    schema = json_schema()
    actions = {fault.__name__: f"[{action}]" for action, fault in FAULTS.items()}

    def walk(part: dict[str, Any], path: str, entered: tuple[str, ...]) -> Iterator[str]:
        if (name := part.get("$ref", "").partition("#/$defs/")[2]) and name not in entered:
            # The forms of a value, such as a distribution or a trigger, are the same wherever it stands.
            place = f"<{name}>" if name[0].islower() or name == "Trigger" else path + actions.get(name, "")
            yield from walk(schema["$defs"][name], place, (*entered, name))
        keys = part.get("properties", {})
        if "const" in keys.get("name", ()):
            if keys["name"]["const"] in promise.ADD_ON_PROTOCOLS:
                return
            path += f"[{keys['name']['const']}]"
        for key, value in keys.items():
            if value.get("doNotSuggest"):
                continue  # an internal setting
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
        if name in promise.ADD_ON_COMMANDS:
            continue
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
    """Yield the stable Python names, each with its arguments or members."""
    stable = {path: value for path, value in list_exports().items() if is_stable(path)}
    for path, value in stable.items():
        yield path
        if python_api.link_keys(value):
            continue  # its arguments are scenario keys, which are listed already
        if inspect.isfunction(value):
            yield from list_arguments(path, inspect.signature(value))
        elif inspect.isclass(value):
            public_bases = [base for base in value.__mro__[1:] if base in stable.values()]
            yield from list_class(path, value, public_bases)


def is_stable(path: str) -> bool:
    return promise.find_status(path) == "stable"


def list_class(path: str, cls: type, public_bases: list[type]) -> Iterator[str]:
    """Yield the constructor arguments and the stable members of a class."""
    # The reference describes inherited members under the public base class, so the inheritance is promised.
    for base in public_bases:
        yield f"{path} inherits {base.__name__}"
    if constructor := python_api.read_constructor(path, cls):
        yield from list_arguments(path, constructor)
    yield from list_attributes(path, cls)
    for member in python_api.list_members(cls):
        if not is_stable(f"{path}.{member.name}"):
            continue
        if member.signature:
            yield f"{path}.{member.name}()"
            yield from list_arguments(f"{path}.{member.name}", member.signature)
        else:
            yield f"{path}.{member.name}"


def list_arguments(path: str, signature: inspect.Signature) -> Iterator[str]:
    """Yield the name of each argument, and also its position if a caller can leave out the name."""
    for position, argument in enumerate(signature.parameters.values(), start=1):
        if argument.name.startswith("_"):
            continue
        yield f"{path}({argument.name})"
        is_positional = argument.kind not in (argument.KEYWORD_ONLY, argument.VAR_KEYWORD)
        if is_positional:
            yield f"{path}({argument.name}) position {position}"


def list_attributes(path: str, owner: type) -> Iterator[str]:
    """Yield the stable attributes in a docstring. A rename can miss the docstring, so check each one."""
    for name in python_api.list_attributes(owner):
        assert has_attribute(owner, name), f"{path}.{name} is documented, but does not exist"
        if is_stable(f"{path}.{name}"):
            yield f"{path}.{name}"


def has_attribute(owner: type, name: str) -> bool:
    """Return whether an instance of a class has an attribute."""
    if hasattr(owner, name):
        return True
    # Only the source shows the attributes that `__init__` assigns.
    for base in owner.__mro__:
        source = python_api.read_class(base)
        if source and name in source.members:
            return True
    return False
