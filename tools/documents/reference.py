"""The pages of the reference that are written from the code, so that they cannot be out of date."""

import json
import re
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import itemgetter
from textwrap import dedent
from typing import Any

import click

from analysis.measures.metrics import list_headlines
from leadersim._cli import COMMANDS, cli
from leadersim._cli.commands.show import TOPICS
from leadersim._run.loading import json_schema
from protocols import registry
from sim.accuracy import load_protocols
from sim.faults import FAULTS
from tests.support.paths import GENERATED, ROOT
from tools.documents import promise, python_api
from tools.documents.markdown import escape, fence, format_cell, make_anchor, name_part, start_table

FOLDER = ROOT / "docs" / "reference"
SCHEMA = json_schema()
TYPES = SCHEMA["$defs"]
SYNTAX = {  # the types that syntax.md explains
    **dict.fromkeys(("nodes", "fixedNodes", "triggerNodes"), "[selector](syntax.md#selectors)"),
    **dict.fromkeys(
        ("durations", "faultDuration", "offsets"), "duration or [distribution](syntax.md#distributions)"
    ),
    "rateErrors": "rate error or [distribution](syntax.md#distributions)",
}


def render_page(name: str) -> str:
    """Return the text of one of `PAGES`."""
    return re.sub(r"\n{3,}", "\n\n", "\n".join((GENERATED, "", *PAGES[name]()))).rstrip() + "\n"


def describe_commands() -> Iterator[str]:
    """Yield what `--help` prints, of all commands."""
    yield "# Commands\n"
    context = click.Context(cli, info_name="leadersim", terminal_width=80)
    yield fence("text", cli.get_help(context))
    for name in (name for group in COMMANDS.values() for name in group):
        command = cli.get_command(context, name)
        assert command is not None
        own = click.Context(command, context, name, terminal_width=80)
        usage, *paragraphs = command.get_help(own).partition("\nOptions:")[0].strip().split("\n\n")
        yield f"\n## {name}\n\n`{usage.removeprefix('Usage: ')}`\n"
        for paragraph in map(dedent, paragraphs):
            yield fence("text", paragraph) if paragraph.startswith("leadersim ") else f"{escape(paragraph)}\n"
        yield start_table("option", "meaning")
        options = (each.get_help_record(own) for each in command.params if isinstance(each, click.Option))
        for option, meaning in filter(None, options):
            yield f"| {format_cell(f'`{option}`')} | {format_cell(meaning)} |"


# The scenario language ------------------------------------------------------------------------------


def describe_scenarios() -> Iterator[str]:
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
        "incidents": "[scenarios by name](syntax.md#incidents)",
    }
    yield from _tabulate_keys(SCHEMA["properties"], ["duration", *SCHEMA["required"]], elsewhere)
    faults = [_resolve(each) for each in SCHEMA["properties"]["faults"]["items"]["oneOf"] if "$ref" in each]
    # Most faults have `for`, and some require it, but it is never their action.
    common = set.intersection(*(set(each["properties"]) for each in faults)) | {"for"}
    yield "\n## Faults\n"
    yield "Each fault has a [timing](syntax.md#timings), such as `at: 10s`, and an action, such as"
    yield "`crash: leader`. The following keys are common to all actions.\n"
    yield from _tabulate_keys(
        {key: about for each in faults for key, about in each["properties"].items() if key in common}
    )
    for fault in faults:
        action = next(key for key in fault["required"] if key != "for")
        yield f"\n### {action}\n\n{escape(fault['description'])}\n"
        yield fence("yaml", f"- {FAULTS[action].example}")
        yield from _tabulate_keys(
            {
                key: about
                for key, about in fault["properties"].items()
                if key not in common or key in fault["required"]
            },
            fault["required"],
        )
    yield "\n## Parts of a scenario\n"
    for name, about in TYPES.items():
        if about.get("type") == "object" and about not in faults:
            yield f"\n### {name_part(name)}\n\n{escape(about['description'])}\n"
            yield from _tabulate_keys(about["properties"], about.get("required", ()))


def _resolve(about: dict[str, Any]) -> dict[str, Any]:
    """Return the type that a schema refers to."""
    found: dict[str, Any] = TYPES[about["$ref"].rpartition("/")[2]]
    return found


def _tabulate_keys(
    keys: dict[str, Any], required: Iterable[str] = (), values: dict[str, str] | None = None
) -> Iterator[str]:
    """Yield a table of keys."""
    yield start_table("key", "value", "meaning")
    for key, about in keys.items():
        value = (values or {}).get(key) or _describe_value(about)
        meaning = about.get("description", "").rstrip(".")
        ending = ""
        if key in required:
            ending = " Required."
        elif about.get("default") not in (None, "", [], {}) and "(default" not in meaning:
            ending = f" Default: `{_format_yaml(about['default'])}`."
        yield f"| `{key}` | {value} | {format_cell(meaning[:1].upper() + meaning[1:])}.{ending} |"


def _describe_value(about: dict[str, Any], depth: int = 0) -> str:
    """Return what a key takes, in a few words. `depth` cuts off types that contain themselves."""
    if "$ref" in about:
        name = about["$ref"].rpartition("/")[2]
        if name in SYNTAX:
            return SYNTAX[name]
        if _resolve(about).get("type") == "object":
            return f"[{name.strip('_')}](#{make_anchor(name_part(name))})"
        return str(_resolve(about).get("description") or _describe_value(_resolve(about), depth + 1))
    if "enum" in about or "const" in about:
        return ", ".join(f"`{_format_yaml(each)}`" for each in about.get("enum", [about.get("const")]))
    ways = about.get("anyOf") or about.get("oneOf")
    if ways and depth < 3:
        texts = list(dict.fromkeys(_describe_value(way, depth + 1) for way in ways))
        if texts == [f"list of: {texts[-1]}", texts[-1]]:
            return f"one or a list of: {texts[-1]}"
        return " or ".join(texts)
    if "items" in about:
        return f"list of: {_describe_value(about['items'], depth + 1)}" if depth < 3 else "list"
    if "pattern" in about and "description" in about and depth:
        return str(about["description"])
    kind = str(about.get("type", "value"))
    return {"string": "text", "boolean": "`true` or `false`", "object": "mapping", "array": "list"}.get(
        kind, kind
    )


def _format_yaml(value: Any) -> str:
    """Return a value as a scenario writes it."""
    return json.dumps(value).replace('"', "") or '""'


# Protocols, workloads, metrics ----------------------------------------------------------------------


def describe_protocols() -> Iterator[str]:
    """Yield the settings of protocols and workloads, and the presets."""
    yield "# Protocols and workloads\n"
    yield "`leadersim show NAME` prints the same settings.\n"
    protocols = [each for each in TOPICS["protocols"].items() if each["name"] in registry.BUILT_IN]
    yield start_table("protocol", "what it simulates")
    for each in protocols:
        yield f"| [{each['name']}](#{each['name']}) | {format_cell(each['summary'])} |"
    for index, each in enumerate(protocols):
        yield from _describe_protocol(each, protocols[:index])
    yield "\n## Workloads\n\nA workload defines what the leader does and which anomalies can occur.\n"
    for each in TOPICS["workloads"].items():
        yield f"\n### {each['name']}\n\n{escape(each['summary'])}\n"
        yield from _tabulate_settings(each["parameters"])
        yield f"\nMeasures {', '.join(f'`{name}`' for name in each['metrics'])}."


def _describe_protocol(protocol: dict[str, Any], earlier: list[dict[str, Any]]) -> Iterator[str]:
    """Yield the section of a protocol. It links to an earlier section instead of repeating its tables."""
    name = protocol["name"]
    yield f"\n## {name}\n\n{escape(protocol['summary'])}\n"
    yield f"See [how accurate this model is](accuracy.md#{'-'.join(load_protocols()[name].names)}).\n"
    yield from _describe_settings(protocol["parameters"], earlier)
    if protocol["presets"]:
        yield from _describe_presets(protocol["presets"], earlier)


def _describe_settings(settings: list[dict[str, Any]], earlier: list[dict[str, Any]]) -> Iterator[str]:
    for other in earlier:
        if all(each in other["parameters"] for each in settings):
            lacking = [f"`{each['name']}`" for each in other["parameters"] if each not in settings]
            exception = f", except for {', '.join(lacking)}" if lacking else ""
            yield f"It has the settings of [{other['name']}](#{other['name']}){exception}."
            return
    yield from _tabulate_settings(settings)


def _describe_presets(presets: list[dict[str, Any]], earlier: list[dict[str, Any]]) -> Iterator[str]:
    for other in earlier:
        if other["presets"] == presets:
            yield f"It has the presets of [{other['name']}](#{other['name']})."
            return
    for preset in presets:
        yield f"\n**Preset `{preset['name']}`**: {format_cell(preset['summary'])}\n"
        yield start_table("setting", "value", "source")
        for setting in preset["settings"]:
            value = _format_yaml(setting["value"])
            yield f"| `{setting['name']}` | `{value}` | {format_cell(setting['source'])} |"


def _tabulate_settings(settings: list[dict[str, Any]]) -> Iterator[str]:
    yield start_table("setting", "default", "meaning")
    for each in settings:
        yield f"| `{each['name']}` | `{_format_yaml(each['default'])}` | {format_cell(each['doc'])} |"


def describe_metrics() -> Iterator[str]:
    """Yield every name that `expect:` and `--json` know."""
    yield "# Metrics and properties\n"
    yield "These are the names of the metrics in `expect:`, in `--json` output and in tables."
    yield "In the name of a column, each dot becomes an underscore."
    yield "[Understanding the results](../concepts/measure.md) explains how they relate to each other.\n"
    yield "Availability and downtime cover the *measurement period*. It starts after the warm-up or, in a run"
    yield "without one, when the first leader can serve clients. It ends at the scenario's `duration`."
    for heading, detailed in (("Main metrics", False), ("Detailed metrics", True)):
        yield f"\n## {heading}\n"
        if detailed:
            yield "The names and definitions of these metrics may change in any version. DataFrames include"
            yield 'them only on request, as in `sweep.table("runs")`.\n'
        yield start_table("metric", "unit", "meaning")
        for each in TOPICS["metrics"].items():
            if (each["name"] in list_headlines()) != detailed:
                yield f"| `{each['name']}` | {each['unit']} | {format_cell(each['doc'])} |"
    yield "\n## Properties\n\nleadersim checks runs for these invariants and liveness properties.\n"
    yield start_table("property", "meaning")
    for each in TOPICS["properties"].items():
        yield f"| `{each['name']}` | {format_cell(each['doc'])} |"


def describe_findings() -> Iterator[str]:
    """Yield the paragraph on each code of findings, by severity."""
    yield "# Findings\n"
    yield "Each finding of a result has a code, which appears in `--json` output. Codes are"
    yield "[stable](stability.md), unless they are marked as provisional. The wording of a finding may"
    yield "change. `leadersim show CODE` prints the same paragraphs as this page."
    for severity, group in groupby(TOPICS["findings"].items(), itemgetter("severity")):
        yield f"\n## Severity: {severity}"
        for each in group:
            yield f"\n### {each['name']}\n\n{escape(each['doc'])}"
            if each["name"] in promise.ADD_ON_FINDINGS:
                yield "\nThis code is [provisional](stability.md#provisional)."


def describe_symptoms() -> Iterator[str]:
    """Yield the known log messages and their causes, by system."""
    yield "# What does this message mean?\n"
    yield "Search this page for a message from your log, or run `leadersim show LOGFILE`. The likeliest"
    yield "cause is listed first, but the order is only an estimate. A cause that had no effect in our"
    yield "simulations can still be the real one."
    for system, group in groupby(TOPICS["symptoms"].items(), itemgetter("system")):
        yield f"\n## {system}"
        for each in group:
            # Typographic dashes would turn an option such as --pre-vote into something else.
            yield re.sub(r"(?<= )--[a-z-]+(?!.*`)", r"`\g<0>`", "\n".join(_describe_symptom(each)))


def _describe_symptom(symptom: dict[str, Any]) -> Iterator[str]:
    yield f"\n### {symptom['name']}\n"
    yield fence("text", "\n".join(symptom["messages"]))
    if symptom["context"]:
        yield f"\nThis applies when the error comes from leader election, as after `{symptom['context'][0]}`."
    yield f"\n{escape(symptom['meaning'])}\n"
    if symptom["causes"]:
        yield "Possible causes:\n"
        yield from (f"1. {escape(cause)}" for cause in symptom["causes"])
    yield f"\n{escape(symptom['remedy'])}"
    if symptom["table"]:
        headings, *rows = symptom["table"]
        yield start_table(*headings)
        yield from (f"| {' | '.join(map(format_cell, row))} |" for row in rows)
    if symptom["see"]:
        yield f"\nRelated: {', '.join(f'[{name}](#{name})' for name in symptom['see'])}."
    if symptom["example"]:
        yield f"\nExample: `leadersim run {symptom['example']}`"
    if symptom["check"]:
        yield f"\nTo test your own timers: `leadersim check {symptom['check']}`"


PAGES = {
    "commands": describe_commands,
    "findings": describe_findings,
    "metrics": describe_metrics,
    "protocols": describe_protocols,
    "scenarios": describe_scenarios,
    "symptoms": describe_symptoms,
    **python_api.list_pages(),
}
