"""The reference, written from the code while the site is built, so that it cannot be out of date."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from inspect import isfunction
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from textwrap import dedent, indent
from types import ModuleType
from typing import Any

import click
from pydantic import BaseModel
from sphinx.application import Sphinx
from sphinx.ext.napoleon import Config, GoogleDocstring

import leadersim
from analysis.verdict import Judged
from leadersim._cli import COMMANDS, cli
from leadersim._cli.commands.show import TOPICS
from leadersim._run.loading import json_schema
from sim.faults import FAULTS, Fault

DOCS = Path(__file__).parents[1]
SCHEMA = json_schema()
TYPES = SCHEMA["$defs"]
SYNTAX = {  # the types that syntax.md explains
    **dict.fromkeys(("nodes", "fixedNodes", "triggerNodes"), "[selector](syntax.md#selectors)"),
    **dict.fromkeys(
        ("durations", "faultDuration", "offsets"), "duration or [distribution](syntax.md#distributions)"
    ),
    "rateErrors": "rate error or [distribution](syntax.md#distributions)",
}
PYDANTIC = "model_config, model_post_init"
LINKS = {  # from where the repository has a page to where the site has it
    "../../notebooks/": "../notebooks/",
    "../docs/": "../",
    "../../scenarios/README.md": "../reference/scenarios.md",
}


def setup(app: Sphinx) -> dict[str, bool]:
    """Write the pages, and copy the notebooks beside them. Sphinx calls this before it looks for pages."""
    pages = {"commands": commands, "scenarios": scenarios, "protocols": protocols, "metrics": metrics}
    for name, lines in (pages | {"findings": findings, "symptoms": symptoms, "python": python}).items():
        _write(DOCS / "reference" / f"{name}.md", "\n".join(lines()).encode() + b"\n")
    for copy in (DOCS / "notebooks").glob("*.ipynb"):
        if not (DOCS.parent / "notebooks" / copy.name).exists():  # renamed or deleted since the last build
            copy.unlink()
    for notebook in (DOCS.parent / "notebooks").glob("*.ipynb"):
        _write(DOCS / "notebooks" / notebook.name, notebook.read_bytes())
    app.connect("source-read", _beside)
    app.connect("autodoc-process-docstring", _has_no_type, priority=100)  # before napoleon
    app.connect("autodoc-process-signature", _plain_signature)
    return {"parallel_read_safe": True}


def _beside(app: Sphinx, page: str, source: list[str]) -> None:
    """Let pages link to notebooks where the repository has them."""
    for there, here in LINKS.items():
        source[0] = source[0].replace(f"]({there}", f"]({here}")


def _has_no_type(app: Sphinx, what: str, name: str, value: Any, options: Any, lines: list[str]) -> None:
    """Keep napoleon from taking what stands before a colon for the type of an attribute or a result."""
    if what in ("attribute", "data", "property"):
        lines[0] = f":{lines[0]}"
    for number, line in enumerate(lines[:-1]):
        if line in ("Returns:", "Yields:"):
            lines[number + 1] = f"    :{lines[number + 1].lstrip()}"


def _plain_signature(
    app: Sphinx, what: str, name: str, value: Any, options: Any, signature: str | None, returns: str | None
) -> tuple[str | None, str | None]:
    """Leave out the defaults that Sphinx cannot parse, such as `<factory>`, and the annotations of models."""
    if isinstance(value, type) and issubclass(value, BaseModel):
        # A model is annotated with what it stores, such as an int, and not with what it takes, such as "5s".
        main = f"{value.main_key()}, " if value in FAULTS.values() and issubclass(value, Fault) else ""
        return f"({main}**keys)", None
    return signature and re.sub(r"(?<== )<(?:[^<>]|<[^<>]*>)*>", "...", signature), returns


def _write(page: Path, content: bytes) -> None:
    """Write a page if it has changed, since Sphinx builds changed pages anew."""
    page.parent.mkdir(exist_ok=True)
    if not page.exists() or page.read_bytes() != content:
        page.write_bytes(content)


def commands() -> Iterator[str]:
    """Yield what `--help` prints, of all commands."""
    yield "# Commands\n"
    context = click.Context(cli, info_name="leadersim", terminal_width=80)
    yield from ("```text", cli.get_help(context), "```")
    for name in (name for group in COMMANDS.values() for name in group):
        command = cli.get_command(context, name)
        assert command is not None
        own = click.Context(command, context, name, terminal_width=80)
        usage, *paragraphs = command.get_help(own).partition("\nOptions:")[0].strip().split("\n\n")
        yield f"\n## {name}\n\n`{usage.removeprefix('Usage: ')}`\n"
        for paragraph in map(dedent, paragraphs):
            yield f"```text\n{paragraph}\n```" if paragraph.startswith("leadersim ") else f"{paragraph}\n"
        yield _header("option", "meaning")
        options = (each.get_help_record(own) for each in command.params if isinstance(each, click.Option))
        for option, meaning in filter(None, options):
            yield f"| `{_cell(option)}` | {_cell(meaning)} |"


# The scenario language ------------------------------------------------------------------------------


def scenarios() -> Iterator[str]:
    """Yield the keys of a scenario file, as the JSON Schema has them, with an example of each fault."""
    yield "# Scenario files\n"
    yield (
        "A scenario is a YAML file. Every quantity has a unit. `leadersim show schema` prints the JSON "
        "Schema for this page, which editors can use to complete and validate scenarios. "
        "[Values in scenarios](syntax.md) explains quantities, selectors, distributions and conditions.\n"
    )
    elsewhere = {
        "faults": "[list of faults](#faults)",
        "protocol": "[Protocols](protocols.md)",
        "workload": "[Workloads](protocols.md#workloads)",
        "preconditions": "list of [conditions](syntax.md#conditions)",
        "expect": "[conditions](syntax.md#conditions)",
    }
    yield from _keys(SCHEMA["properties"], SCHEMA["required"], elsewhere)
    faults = [_type(each) for each in SCHEMA["properties"]["faults"]["items"]["oneOf"] if "$ref" in each]
    common = set.intersection(*(set(each["properties"]) for each in faults)) | {"for"}
    yield "\n## Faults\n"
    yield "Each fault has one [timing](syntax.md#timings) and one action. These keys are common to all.\n"
    yield from _keys(
        {key: about for each in faults for key, about in each["properties"].items() if key in common}
    )
    for fault in faults:
        action = next(key for key in fault["required"] if key != "for")
        yield f"\n### {action}\n\n{fault['description']}\n"
        yield from ("```yaml", f"- {FAULTS[action].example}", "```", "")
        yield from _keys(
            {key: about for key, about in fault["properties"].items() if key not in common}, [action]
        )
    yield "\n## Published fault rates\n\nThese names can be the `rate` of a fault.\n"
    yield _header("name", "rate", "what happens", "source")
    for each in TOPICS["rates"].items():
        cells = " | ".join(_cell(each[key]) for key in ("rate", "description", "source"))
        yield f"| `{each['name']}` | {cells} |"
    yield "\n## Parts of a scenario\n"
    for name, about in TYPES.items():
        if about.get("type") == "object" and about not in faults:
            yield f"\n### {name.strip('_')}\n\n{about['description']}\n"
            yield from _keys(about["properties"], about.get("required", ()))


def _type(about: dict[str, Any]) -> dict[str, Any]:
    """Return the type that a schema refers to."""
    found: dict[str, Any] = TYPES[about["$ref"].rpartition("/")[2]]
    return found


def _keys(
    keys: dict[str, Any], required: Iterable[str] = (), values: dict[str, str] | None = None
) -> Iterator[str]:
    """Yield a table of keys."""
    yield _header("key", "value", "meaning")
    for key, about in keys.items():
        value = (values or {}).get(key) or _value(about)
        default = about.get("default")
        ending = " Required." if key in required else f" Default: `{_yaml(default)}`." if default else ""
        ending = "" if "(default" in about.get("description", "") else ending
        meaning = about.get("description", "").rstrip(".")
        yield f"| `{key}` | {value} | {_cell(meaning[:1].upper() + meaning[1:])}.{ending} |"


def _value(about: dict[str, Any], depth: int = 0) -> str:
    """Return what a key takes, in a few words."""
    if "$ref" in about:
        name = about["$ref"].rpartition("/")[2]
        if name in SYNTAX:
            return SYNTAX[name]
        if _type(about).get("type") == "object":
            return f"[{name.strip('_')}](#{name.strip('_').lower()})"
        return str(_type(about).get("description") or _value(_type(about), depth + 1))
    if "enum" in about or "const" in about:
        return ", ".join(f"`{_yaml(each)}`" for each in about.get("enum", [about.get("const")]))
    ways = about.get("anyOf") or about.get("oneOf")
    if ways and depth < 3:
        return " or ".join(dict.fromkeys(_value(way, depth + 1) for way in ways))
    if "items" in about:
        return f"list of: {_value(about['items'], depth + 1)}" if depth < 3 else "list"
    if "pattern" in about and "description" in about and depth:
        return str(about["description"])
    kind = str(about.get("type", "value"))
    return {"string": "text", "boolean": "`true` or `false`", "object": "mapping", "array": "list"}.get(
        kind, kind
    )


def _header(*columns: str) -> str:
    """Return the start of a table, whose rows site.css stacks on a phone."""
    return f"\n{{.stacked}}\n| {' | '.join(columns)} |\n{'|---' * len(columns)}|"


def _yaml(value: Any) -> str:
    """Return a value as a scenario writes it."""
    return json.dumps(value).replace('"', "") or '""'


def _cell(text: str) -> str:
    return " ".join(text.replace("|", "\\|").split())


# Protocols, workloads, metrics ----------------------------------------------------------------------


def protocols() -> Iterator[str]:
    """Yield the settings of protocols and workloads, and the presets."""
    yield "# Protocols and workloads\n"
    yield "`leadersim show NAME` prints the same information.\n"
    yield _header("protocol", "what it simulates")
    for each in TOPICS["protocols"].items():
        yield f"| [{each['name']}](#{each['name']}) | {_cell(each['summary'])} |"
    for each in TOPICS["protocols"].items():
        yield from _settings(each)
        yield f"\n**[Accuracy](accuracy.md).** {each['accuracy']}"
        for preset in each["presets"]:
            yield f"\n**Preset `{preset['name']}`**: {_cell(preset['summary'])}\n"
            yield _header("setting", "value", "source")
            for setting in preset["settings"]:
                value = _yaml(setting["value"])
                yield f"| `{setting['name']}` | `{value}` | {_cell(setting['source'])} |"
    yield "\n## Workloads\n\nA workload defines what the leader does and which anomalies can occur.\n"
    for each in TOPICS["workloads"].items():
        yield from _settings(each, "###")
        yield f"\nMeasures {', '.join(f'`{name}`' for name in each['metrics'])}."


def _settings(described: dict[str, Any], heading: str = "##") -> Iterator[str]:
    yield f"\n{heading} {described['name']}\n\n{described['summary']}\n"
    yield _header("setting", "default", "meaning")
    for each in described["parameters"]:
        default = "required" if each["default"] is None else f"`{_yaml(each['default'])}`"
        yield f"| `{each['name']}` | {default} | {_cell(each['doc'])} |"


def metrics() -> Iterator[str]:
    """Yield every name that `expect:` and `--json` know."""
    yield "# Metrics and properties\n"
    yield "These are the names of the metrics in `expect:`, in `--json` output and in tables."
    yield "[How results are measured](../concepts/measure.md) explains how they relate to each other."
    for heading, detailed in (("Main metrics", False), ("Detailed metrics", True)):
        yield f"\n## {heading}\n"
        if detailed:
            yield "These are unstable: their names and definitions may change in any version. DataFrames have"
            yield "them only on request, as in `leadersim.runs(sweep, details=True)`.\n"
        yield _header("metric", "unit", "meaning")
        for each in TOPICS["metrics"].items():
            if each["name"].startswith("detail.") == detailed:
                yield f"| `{each['name']}` | {each['unit']} | {_cell(each['doc'])} |"
    yield "\n## Properties\n\nThese are the invariants and liveness properties that runs are checked for.\n"
    yield _header("property", "meaning")
    for each in TOPICS["properties"].items():
        yield f"| `{each['name']}` | {_cell(each['doc'])} |"


def findings() -> Iterator[str]:
    """Yield the paragraph on each code of findings, by severity."""
    yield "# Findings\n"
    yield "Each finding of a result has a code. Codes are stable, and appear in `--json` output. The"
    yield "wording of a finding may change. `leadersim show CODE` prints the same paragraphs as this page."
    for severity, group in groupby(TOPICS["findings"].items(), itemgetter("severity")):
        yield f"\n## Severity: {severity}"
        for each in group:
            yield f"\n### {each['name']}\n\n{each['doc']}"


def symptoms() -> Iterator[str]:
    """Yield the known log messages and their causes, by system."""
    yield "# What does this message mean?\n"
    yield "Search this page for a message from your log, or run `leadersim show LOGFILE`. The likeliest"
    yield "cause stands first, but the order is an estimate. A cause that does no harm in a simulation can"
    yield "still be the real one."
    for system, group in groupby(TOPICS["symptoms"].items(), itemgetter("system")):
        yield f"\n## {system}"
        for each in group:
            # Typographic dashes would turn an option such as --pre-vote into something else.
            yield re.sub(r"(?<= )--[a-z-]+(?!.*`)", r"`\g<0>`", "\n".join(_symptom(each)))


def _symptom(symptom: dict[str, Any]) -> Iterator[str]:
    yield f"\n### {symptom['name']}\n"
    yield from ("```text", *symptom["messages"], "```")
    if symptom["context"]:
        yield f"\nThis applies to errors of the election, such as those after `{symptom['context'][0]}`."
    yield f"\n{symptom['meaning']}\n"
    if symptom["causes"]:
        yield "Possible causes:\n"
        yield from (f"1. {cause}" for cause in symptom["causes"])
    yield f"\n{symptom['remedy']}"
    if symptom["table"]:
        headings, *rows = symptom["table"]
        yield _header(*headings)
        yield from (f"| {' | '.join(row)} |" for row in rows)
    if symptom["see"]:
        yield f"\nRelated: {', '.join(f'[{name}](#{name})' for name in symptom['see'])}."
    if symptom["example"]:
        yield f"\nExample: `leadersim run {symptom['example']}`"
    if symptom["check"]:
        yield f"\nTo test your own timers: `leadersim check {symptom['check']}`"


# Python ---------------------------------------------------------------------------------------------


def python() -> Iterator[str]:
    """Yield the documentation of the public modules and of every name in their `__all__`."""
    yield "# Python API\n"
    for module in (leadersim, *(getattr(leadersim, name) for name in leadersim._SUBMODULES)):
        yield f"\n## {module.__name__}\n"
        yield _directive(f"automodule:: {module.__name__}")
        for name in module.__all__:
            yield _documented(f"{module.__name__}.{name}", getattr(module, name))


def _documented(name: str, value: Any) -> str:
    """Return the directive that documents a public object from its docstrings."""
    if isinstance(value, ModuleType):
        # automodule would show the private name of the module.
        text = str(GoogleDocstring(value.__doc__ or "", Config(napoleon_use_ivar=True)))
        return _directive(f"py:data:: {name}\n\n{indent(text, '   ')}")
    if isinstance(value, type) and value in FAULTS.values():  # its methods are those of Fault
        action = next(key for key, fault in FAULTS.items() if fault is value)
        return _directive(f"autoclass:: {name}") + f"\nSee [the keys of `{action}`](scenarios.md#{action}).\n"
    if isinstance(value, type) and value.__module__ != "builtins":
        inherited = ""
        if value is leadersim.Scenario or issubclass(value, Judged):
            inherited = "\n   :inherited-members: Model, BaseModel"
        return _directive(f"autoclass:: {name}\n   :members:{inherited}\n   :exclude-members: {PYDANTIC}")
    # The module's docstring explains its constants and type aliases.
    return _directive(f"autofunction:: {name}" if isfunction(value) else f"py:data:: {name}")


def _directive(text: str) -> str:
    return f"```{{eval-rst}}\n.. {text}\n```"
