"""`show`: what there is to run and to set. A topic lists, a name shows, and any other word searches."""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import MISSING, Field, fields
from difflib import get_close_matches
from typing import Any

import click

from analysis.measures.metrics import METRICS, anomaly_metric
from leadersim.cli.output.console import Exit, color_option, current_look, json_of
from protocols.api import SECOND
from sim.errors import UserError
from sim.trace.expectation import VIOLATION_PREFIX

NAME_MAX = 34
FOUND_MAX = 20
ALSO = {
    # What people may say: the word that the texts have.
    "freeze": "pause",
    "frozen": "pause",
    "hang": "pause",
    "kill": "crash",
    "die": "crash",
    "netsplit": "partition",
    "failover": "fail-over",
}
OVERVIEW = """\
leadersim show TOPIC or NAME or WORD

  scenarios    {scenarios} examples, to run by name
  protocols    {protocols} protocols with their settings
  workloads    {workloads} things a leader can be for
  metrics      what expect: can name
  properties   {properties} promises that every run is checked for
  rates        {rates} published rates of faults, with their sources
  schema       the JSON Schema of scenario files, for editors

  leadersim show leader-crash     the file, to copy and change
  leadersim show kubernetes       a protocol's settings
  leadersim show failover_time    what a metric means
  leadersim show pause            everything about a word
"""


@click.command()
@click.argument("words", metavar="[TOPIC or NAME]", nargs=-1)
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@color_option
def show(words: tuple[str, ...], as_json: bool) -> Exit:
    """List examples, protocols, settings and metrics; show one of them; or search them for a word.

    \b
    leadersim show                  what there is
    leadersim show kubernetes       the settings of a protocol
    leadersim show leader-crash     the file of an example, to copy
    leadersim show freeze           whatever has to do with it
    """
    asked = " ".join(words)
    if not words:
        counts = {topic: len(listed()) for topic, (listed, _) in TOPICS.items()}
        sys.stdout.write(json_of(counts) if as_json else OVERVIEW.format(**counts))
    elif asked == "schema":
        from leadersim.loading import json_schema

        sys.stdout.write(json_of(json_schema()))
    elif asked in TOPICS:
        listed, lines = TOPICS[asked]
        _print(listed(), as_json, lines)
    elif not _show_one(asked, as_json):
        _search(words, as_json)
    return Exit.PASS


def _print(found: Sequence[Any], as_json: bool, lines: Callable[[Any], Iterable[str]]) -> None:
    sys.stdout.writelines([json_of(found)] if as_json else (line for each in found for line in lines(each)))


def _show_one(name: str, as_json: bool) -> bool:
    """Print the example, protocol, workload or metric of that name; return whether there is one."""
    for topic, (listed, lines) in TOPICS.items():
        found = [each for each in listed() if name in (each["name"], each.get("library"))]
        if not found:
            continue
        if topic == "scenarios" and not as_json:
            from pathlib import Path

            sys.stdout.write(Path(found[0]["file"]).read_text("utf-8"))
        else:
            _print(found, as_json, lines)
        return True
    return False


def _search(words: Sequence[str], as_json: bool) -> None:
    """Print everything whose name or text has all the words.

    Raises:
        UserError: there is nothing of the kind.
    """
    entries = [*_entries()]
    wanted = [{word.lower(), ALSO.get(word.lower(), word.lower())} for word in words]
    found = [
        each for each in entries
        if all(any(word in " ".join(each).lower() for word in alike) for alike in wanted)
    ]  # fmt: skip
    if not found:
        near = get_close_matches(" ".join(words), [name for _, name, _ in entries], 1)
        hint = f"did you mean {near[0]}?" if near else "leadersim show lists what there is"
        raise UserError(f"nothing is called {' '.join(words)!r} or speaks of it; {hint}")
    if as_json:
        sys.stdout.write(json_of([{"kind": kind, "name": name, "doc": text} for kind, name, text in found]))
        return
    for kind in dict.fromkeys(kind for kind, _, _ in found):
        group = [(name, text) for each, name, text in found if each == kind]
        sys.stdout.write(f"{kind}\n")
        sys.stdout.writelines(_entry(name, text, 2) for name, text in group[:FOUND_MAX])
        if len(group) > FOUND_MAX:
            sys.stdout.write(f"  and {len(group) - FOUND_MAX} more\n")


def _entries() -> Iterator[tuple[str, str, str]]:
    """Yield (kind, name, text) of everything that can be searched."""
    for each in _scenarios():
        yield "scenarios", each["library"], each["summary"]
    for kind, listed in (("protocols", _protocols()), ("workloads", _workloads())):
        for each in listed:
            yield kind, each["name"], each["summary"]
            for setting in each["parameters"]:
                yield "settings", f"{each['name']}: {setting['name']}", setting["doc"]
            for preset in each.get("presets", ()):
                yield "presets", preset["name"], preset["summary"]
    for each in _rates():
        yield "rates", each["name"], each["about"]
    for kind, described in (("metrics", _metrics()), ("properties", _properties())):
        for each in described:
            yield kind, each["name"], each["doc"]


def _entry(name: str, text: str, indent: int = 0) -> str:
    """Return a name and its text beside it, wrapped to the width; below it if the name is long."""
    look, margin = current_look(), " " * (NAME_MAX + 2)
    shown = " " * indent + name
    first, *more = textwrap.wrap(text, max(30, look.width - len(margin))) or [""]
    gap = margin[len(shown) :] or f"\n{margin}"
    painted = click.style(shown, bold=True) if look.color else shown
    return f"{painted}{gap}{first}\n" + "".join(f"{margin}{line}\n" for line in more)


# Protocols and workloads ----------------------------------------------------------------------------


def _described(spec: Any) -> dict[str, Any]:
    parameters = [_parameter(field) for field in fields(spec.parameters)]
    return {"name": spec.name, "summary": _one_line(spec.summary), "parameters": parameters}


def _parameter(field: Field[Any]) -> dict[str, Any]:
    unit, minimum = field.metadata["unit"], field.metadata["minimum"]
    # The least value of a range is that of its ends.
    of_minimum = "duration" if unit == "duration_range" else unit
    return {
        "name": field.name,
        "unit": unit,
        "default": None if field.default is MISSING else written(field.default, unit),
        "doc": field.metadata["doc"],
        "minimum": None if minimum is None else written(minimum, of_minimum),
    }


def _preset(spec: Any, preset: Any) -> dict[str, Any]:
    units = {field.name: field.metadata["unit"] for field in fields(spec.parameters)}
    settings = [
        {"name": name, "value": written(setting.value, units[name]), "source": setting.source}
        for name, setting in preset.settings.items()
    ]
    return {"name": preset.name, "summary": preset.summary, "settings": settings}


def written(value: Any, unit: str) -> Any:
    """Return a parameter's stored value as a scenario writes it: 50_000_000, "duration" -> "50ms".

    `unit` is one of `protocols.api.Unit`; the result is text, a number, a flag or a list of text.
    """
    from sim.schema.quantities import written_duration

    if unit == "duration_range":
        return [written_duration(each) for each in value]
    if unit == "rate":
        return f"{SECOND / value:g}/s"
    return written_duration(value) if unit == "duration" else value


def _parameters(described: dict[str, Any]) -> Iterator[str]:
    yield _entry(described["name"], described["summary"])
    for each in described["parameters"]:
        yield _entry(f"{each['name']}: {_flow(each['default'])}", each["doc"], 2)


def _flow(default: Any) -> str:
    """Return a default as one would write it in a scenario."""
    if isinstance(default, list):
        return f"[{', '.join(map(_flow, default))}]"
    if default is None:
        return "required"
    return str(default).lower() if isinstance(default, bool) else str(default)


def _one_line(text: str) -> str:
    return " ".join(text.split())


# Topics ---------------------------------------------------------------------------------------------


def _scenarios() -> list[dict[str, Any]]:
    import yaml

    from sim.scenario.loading import names

    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    found = {library: (file, yaml.load(file.read_text("utf-8"), loader)) for library, file in names().items()}
    return [
        {
            "name": told["name"],
            "summary": _one_line(told["description"]),
            "library": library,
            "file": str(file),
        }
        for library, (file, told) in found.items()
    ]


def _metrics() -> list[dict[str, Any]]:
    listed = [{"name": name, "unit": each.unit, "doc": each.doc} for name, each in METRICS.items()]
    doc = "violations of one property (leadersim show properties)"
    return [*listed, {"name": VIOLATION_PREFIX + "<property>", "unit": "count", "doc": doc}]


def _properties() -> list[dict[str, Any]]:
    from sim.invariants import PROPERTIES

    return [{"name": name, "doc": doc} for name, doc in PROPERTIES.items()]


def _protocols() -> list[dict[str, Any]]:
    from protocols import registry

    return [
        _described(spec) | {"presets": [_preset(spec, each) for each in spec.presets]}
        for spec in map(registry.get, registry.names())
    ]


def _protocol_lines(protocol: dict[str, Any]) -> Iterator[str]:
    yield from _parameters(protocol)
    for preset in protocol["presets"]:
        yield _entry(f"preset: {preset['name']}", preset["summary"], 2)
        for setting in preset["settings"]:
            yield _entry(f"{setting['name']}: {_flow(setting['value'])}", setting["source"], 4)


def _workloads() -> list[dict[str, Any]]:
    from sim.workloads import registry

    return [
        _described(spec) | {"metrics": [*map(anomaly_metric, spec.anomalies)]}
        for spec in map(registry.get, registry.names())
    ]


def _workload_lines(workload: dict[str, Any]) -> Iterator[str]:
    yield from _parameters(workload)
    yield _entry("measures", ", ".join(workload["metrics"]), 2)


def _rates() -> list[dict[str, Any]]:
    from sim.faults.rates import PUBLISHED

    return [{"name": name} | each._asdict() for name, each in PUBLISHED.items()]


def _rate_lines(rate: dict[str, Any]) -> Iterator[str]:
    yield _entry(rate["name"], f"{rate['rate']}: {rate['about']}")
    yield _entry("source", rate["source"], 2)


TOPICS: dict[str, tuple[Callable[[], list[dict[str, Any]]], Callable[[Any], Iterable[str]]]] = {
    # What lists it, and the lines of one of them.
    "scenarios": (_scenarios, lambda each: [_entry(each["library"], each["summary"])]),
    "protocols": (_protocols, _protocol_lines),
    "workloads": (_workloads, _workload_lines),
    "rates": (_rates, _rate_lines),
    "metrics": (_metrics, lambda each: [_entry(each["name"], f"{each['unit']}: {each['doc']}")]),
    "properties": (_properties, lambda each: [_entry(each["name"], each["doc"])]),
}
