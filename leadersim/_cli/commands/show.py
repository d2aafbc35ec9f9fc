"""`leadersim show`: list a topic, describe one item by name, or search all of them.

Each topic is a list of plain dictionaries, which is what --json prints and what the reference pages are
built from, together with the functions that format them as text.
"""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import MISSING, Field
from difflib import get_close_matches
from inspect import cleandoc
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, get_args, get_origin

import click

from analysis.measures.metrics import METRICS, anomaly_metric
from leadersim._cli.output.console import Exit, color_option, current_look, json_of, say
from protocols.api import SECOND, ParameterKind, has_effect, listed_fields
from sim.errors import UserError
from sim.trace.expectation import VIOLATION_PREFIX

if TYPE_CHECKING:
    from pydantic.fields import FieldInfo

Item = dict[str, Any]
Row = tuple[str, str]

NAME_WIDTH_MAX = 34
MATCHES_MAX = 8
NODE_COUNTS = ("nodes", "servers", "contenders")
TOPIC_ALIASES = {"examples": "scenarios", "invariants": "properties", "property": "properties"}
OVERVIEW = """\
Usage: leadersim show TOPIC, NAME or WORD

  scenarios    {scenarios} examples that can be run by name
  protocols    {protocols} election protocols, with their settings and presets
  faults       {faults} faults to inject, such as crashes and partitions
  workloads    {workloads} kinds of work for the leader, and their anomalies
  metrics      the measurements of a run, for expect: and tables
  properties   {properties} invariants and liveness properties
  rates        {rates} published fault rates, with their sources
  schema       the JSON Schema of scenario files, for editors

  leadersim show leader-crash     an example file, to copy and edit
  leadersim show kubernetes       the settings of a protocol
  leadersim show crash            the keys of a fault, with an example
  leadersim show split brain      search names and descriptions
"""


@click.command()
@click.argument("words", metavar="[TOPIC] [NAME]", nargs=-1)
@click.option("--verbose", "-v", is_flag=True, help="Print every setting, preset source or match.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@color_option
def show(words: tuple[str, ...], verbose: bool, as_json: bool) -> Exit:
    """Look up examples, protocols, faults, workloads, metrics and invariants.

    \b
    leadersim show                  list the topics
    leadersim show protocols        list a topic
    leadersim show kubernetes       the settings of a protocol
    leadersim show crash            the keys of a fault, with an example
    leadersim show leader-crash     an example file, to copy and edit
    leadersim show faults ring      a name within one topic
    leadersim show split brain      search names and descriptions
    """
    if not words:
        counts = {name: len(topic.items()) for name, topic in TOPICS.items()}
        sys.stdout.write(json_of(counts) if as_json else OVERVIEW.format(**counts))
        return Exit.PASS
    topic = next((name for name in TOPICS if TOPIC_ALIASES.get(words[0], words[0]) in (name, name[:-1])), "")
    if words == ("schema",):
        from leadersim._loading import json_schema

        sys.stdout.write(json_of(json_schema()))
    elif topic and len(words) == 1:
        _list(TOPICS[topic], verbose, as_json)
    elif not _describe(
        " ".join(words[1:] if topic else words), [topic] if topic else TOPICS, verbose, as_json
    ):
        _search(words, verbose, as_json)
    return Exit.PASS


def _list(topic: Topic, verbose: bool, as_json: bool) -> None:
    """Print a row for each item of a topic; with `verbose`, its full description."""
    items = topic.items()
    if as_json:
        sys.stdout.write(json_of(items))
    elif verbose and topic.details:
        sys.stdout.write("\n".join(topic.details(item, True) for item in items))
    else:
        # Where `show NAME` has the rest, a row may be shortened to one line.
        sys.stdout.write(_table(map(topic.row, items), indent=0, wrap=not topic.details) + topic.footer())


def _describe(name: str, topics: Iterable[str], verbose: bool, as_json: bool) -> bool:
    """Print the first item with this name, and mention other topics that have one. Return whether any has."""
    matches = {
        topic: items
        for topic in topics
        if (items := [item for item in TOPICS[topic].items() if name in (item["name"], item.get("library"))])
    }
    if not matches:
        return False
    first, *others = matches
    topic, items = TOPICS[first], matches[first]
    if as_json:
        sys.stdout.write(json_of(items))
    else:
        sys.stdout.write(
            topic.details(items[0], verbose) if topic.details else _table(map(topic.row, items), 0)
        )
    sys.stdout.flush()
    for other in others:
        say(f"See also: leadersim show {other} {name}")  # on stderr, so that an example can be redirected
    return True


def _search(words: Sequence[str], verbose: bool, as_json: bool) -> None:
    """Print every item whose name or description contains each of the words, or a synonym of it.

    Raises:
        UserError: Nothing matches, or the words name a product of which there is no model.
    """
    from protocols.registry import no_model
    from sim.schema.base import synonyms

    if missing := next(filter(None, (no_model(" ".join(words[i:])) for i in range(len(words)))), ""):
        raise UserError(missing)

    def normalised(text: str) -> str:
        return text.lower().replace("-", "").replace("_", "")

    index = [*_search_index()]
    terms = [[*map(normalised, (word, *synonyms(word.lower())))] for word in " ".join(words).split()]
    matches = [
        (topic, name, text)
        for topic, name, text in index
        if all(any(term in normalised(f"{topic} {name} {text}") for term in variants) for variants in terms)
    ]
    if not matches:
        near = get_close_matches(words[-1], [*TOPICS, *(name.rpartition("/")[2] for _, name, _ in index)], 1)
        hint = f"did you mean {near[0]}?" if near else "`leadersim show` lists the topics"
        raise UserError(f"nothing matches {' '.join(words)!r}; {hint}")
    if as_json:
        sys.stdout.write(
            json_of([{"kind": topic, "name": name, "doc": text} for topic, name, text in matches])
        )
        return
    groups: dict[str, list[Row]] = {}
    for topic, name, text in matches:
        groups.setdefault(topic, []).append((name, text))
    for topic, rows in groups.items():
        shown = rows if verbose else rows[:MATCHES_MAX]
        more = f"  and {len(rows) - len(shown)} more: -v\n" if len(rows) > len(shown) else ""
        sys.stdout.write(f"{topic}\n{_table(shown)}{more}")


def _search_index() -> Iterator[tuple[str, str, str]]:
    """Yield the group, name and description of everything that can be searched."""
    nested: dict[tuple[str, str, str], list[str]] = {}
    for name in sorted(TOPICS, key=lambda name: (name != "faults", name == "scenarios")):  # examples last
        for item in TOPICS[name].items():
            yield name, *TOPICS[name].row(item)
            for setting in item.get("parameters", ()):
                nested.setdefault(("settings", setting["name"], setting["doc"]), []).append(item["name"])
            for preset in item.get("presets", ()):
                text = (
                    f"{preset['summary']}. {preset['accuracy']}"
                    if "accuracy" in preset
                    else preset["summary"]
                )
                nested.setdefault(("presets", preset["name"], text), []).append(item["name"])
    # Related protocols share most of their settings, which are listed once.
    for (group, name, text), owners in nested.items():
        yield group, name, f"{text} ({', '.join(owners)})"


# Layout ---------------------------------------------------------------------------------------------


def _table(rows: Iterable[Row], indent: int = 2, wrap: bool = True) -> str:
    """Return names and their descriptions in two columns. A description starts below a name that is too long.

    Without `wrap`, each row is one line: shortened to fit a terminal, and complete in a pipe or file.
    """
    look, rows = current_look(), [(" " * indent + name, text) for name, text in rows]
    column = 2 + max((len(name) for name, _ in rows if len(name) <= NAME_WIDTH_MAX), default=NAME_WIDTH_MAX)
    lines = []
    for name, text in rows:
        painted = click.style(name, bold=True) if look.color else name
        if wrap:
            gap = " " * (column - len(name)) if len(name) <= NAME_WIDTH_MAX else "\n" + " " * column
            parts = textwrap.wrap(text, max(30, look.width - column), break_on_hyphens=False)
            text = ("\n" + " " * column).join(parts)
        else:
            gap = " " * max(2, column - len(name))
            if look.watched:
                text = textwrap.shorten(text, max(30, look.width - len(name + gap)), placeholder=" ...")
        lines.append(f"{painted}{gap}{text}".rstrip() + "\n")
    return "".join(lines)


def _paragraph(text: str, indent: str = "") -> str:
    """Wrap text to the terminal. Lines do not break at a no-break space, which is printed as a space."""
    width = current_look().width
    filled = textwrap.fill(
        text, width, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False
    )
    return filled.replace("\N{NO-BREAK SPACE}", " ") + "\n"


def _heading(name: str, summary: str) -> str:
    if current_look().color:
        name = click.style(name, bold=True)
    return f"{name}\n{_paragraph(summary, '  ')}"


def _inline(phrases: Iterable[str]) -> str:
    """Return an indented, comma-separated list whose lines break only between phrases."""
    return _paragraph(", ".join(phrase.replace(" ", "\N{NO-BREAK SPACE}") for phrase in phrases), "  ")


def _one_line(text: str) -> str:
    return " ".join(text.split())


def _yaml(value: Any) -> str:
    """Return a default in YAML flow style; None means that there is no default."""
    if isinstance(value, list):
        return f"[{', '.join(map(_yaml, value))}]"
    if value is None:
        return "required"
    return str(value).lower() if isinstance(value, bool) else str(value) or '""'


# Protocols and workloads ----------------------------------------------------------------------------


def _protocols() -> list[Item]:
    from leadersim._accuracy import of_protocols
    from protocols import registry

    items = []
    for name in registry.names():
        spec = registry.get(name)
        item = _component(spec) | {"presets": [_preset(spec, preset) for preset in spec.presets]}
        if accuracy := of_protocols().get(name):  # only built-in protocols have one
            item |= {"accuracy": str(accuracy), "deviations": list(accuracy.deviations)}
            for preset in item["presets"]:
                if of_preset := accuracy.presets.get(preset["name"]):
                    preset["accuracy"] = str(of_preset)
        items.append(item)
    return items


def _workloads() -> list[Item]:
    from sim.workloads import registry

    return [
        _component(spec) | {"metrics": [*map(anomaly_metric, spec.anomalies)]}
        for spec in map(registry.get, registry.names())
    ]


def _component(spec: Any) -> Item:
    parameters = [_parameter(field) for field in listed_fields(spec.parameters)]
    return {"name": spec.name, "summary": _one_line(spec.summary), "parameters": parameters}


def _parameter(field: Field[Any]) -> Item:
    unit, minimum = field.metadata["unit"], field.metadata["minimum"]
    minimum_unit = "duration" if unit == "duration_range" else unit  # it applies to both ends of a range
    return {
        "name": field.name,
        "unit": unit,
        "default": None if field.default is MISSING else written(field.default, unit),
        "doc": field.metadata["doc"],
        "minimum": None if minimum is None else written(minimum, minimum_unit),
        "kind": field.metadata["kind"],
        "requires": field.metadata["requires"],
    }


def _preset(spec: Any, preset: Any) -> Item:
    units = {field.name: field.metadata["unit"] for field in listed_fields(spec.parameters)}
    settings = [
        {"name": name, "value": written(setting.value, units[name]), "source": setting.source}
        for name, setting in preset.settings.items()
        if name in units
    ]
    return {"name": preset.name, "summary": preset.summary, "settings": settings}


def written(value: Any, unit: str) -> Any:
    """Convert the stored value of a parameter to its form in a scenario: 50_000_000, "duration" -> "50ms".

    `unit` is one of `protocols.api.Unit`. The result is a string, a number, a bool or a list of strings.
    """
    from sim.schema.quantities import written_duration

    if unit == "duration_range":
        return [written_duration(end) for end in value]
    if unit == "file":
        return value or ""
    if unit == "rate":
        return f"{SECOND / value:g}/s"
    return written_duration(value) if unit == "duration" else value


def _setting_rows(parameters: Iterable[Item]) -> list[Row]:
    return [(f"{setting['name']}: {_yaml(setting['default'])}", setting["doc"]) for setting in parameters]


def _has_effect(setting: Item, parameters: Iterable[Item]) -> bool:
    """Return whether a setting has an effect while the others have their defaults."""
    defaults = {other["name"]: 0 if other["default"] == "0s" else other["default"] for other in parameters}
    return has_effect(setting["requires"], defaults.get)


def _protocol_details(protocol: Item, verbose: bool) -> str:
    """Describe the node counts and the parameters that have a kind and an effect, then list the rest."""
    name, parameters = protocol["name"], protocol["parameters"]
    counts = [setting for setting in parameters if setting["name"] in NODE_COUNTS]
    main = [setting for setting in parameters if setting["kind"] and _has_effect(setting, parameters)]
    main.sort(key=lambda setting: get_args(ParameterKind).index(setting["kind"]))
    main = main or parameters  # without kinds, any setting may matter
    main = counts + [setting for setting in main if setting not in counts]
    others = _setting_rows(setting for setting in parameters if setting not in main)
    text = _heading(name, protocol["summary"])
    text += f"\nMain settings, with their defaults\n{_table(_setting_rows(main))}"
    if others:
        text += "\nOther settings\n" + (_table(others) if verbose else _inline(label for label, _ in others))
    if presets := protocol["presets"]:
        text += "\nPresets (--set protocol.preset=NAME)\n"
        if verbose:
            text += "".join(map(_preset_details, presets))
        else:
            text += _table(map(_summary_row, presets))
    if "accuracy" in protocol:
        text += f"\nAccuracy\n{_paragraph(protocol['accuracy'], '  ')}"
        if verbose:
            text += "\nKnown deviations\n" + _table(("-", each) for each in protocol["deviations"])
    text += f"\nUse it:   leadersim run SCENARIO --protocol {name} --set protocol.KEY=VALUE\n"
    has_details = others or presets or "accuracy" in protocol
    return text + (f"Details:  leadersim show {name} -v\n" if has_details and not verbose else "")


def _preset_details(preset: Item) -> str:
    rows = [
        (f"{setting['name']}: {_yaml(setting['value'])}", setting["source"]) for setting in preset["settings"]
    ]
    accuracy = _paragraph(preset["accuracy"], "    ") if "accuracy" in preset else ""
    return _paragraph(f"{preset['name']}: {preset['summary']}", "  ") + accuracy + _table(rows, indent=4)


def _workload_details(workload: Item, verbose: bool) -> str:
    return (
        _heading(workload["name"], workload["summary"])
        + f"\nSettings, with their defaults\n{_table(_setting_rows(workload['parameters']))}"
        + f"\nMetrics\n{_inline(workload['metrics'])}"
        + f"\nIn a scenario:  workload: {{name: {workload['name']}}}\n"
    )


# Faults ---------------------------------------------------------------------------------------------


def _faults() -> list[Item]:
    from sim.faults import FAULTS, Fault
    from sim.schema.base import keys_of

    items, common = [], keys_of(Fault)
    for name, fault in FAULTS.items():
        keys = {key: info for key, info in keys_of(fault).items() if key not in common}
        if not fault.why_no_duration():
            keys["for"] = keys_of(fault)["for"]
        required = "".join(f", {key}: ..." for key, info in keys.items() if info.is_required())
        summary, _, more = cleandoc(fault.__doc__ or fault.noun).partition("\n\n")
        items.append(
            {
                "name": name,
                "summary": _one_line(summary),
                "doc": _one_line(more),
                "example": fault.example or f"{{at: 10s{required}}}",
                "keys": _keys(keys),
            }
        )
    return items


def _keys(infos: Mapping[str, FieldInfo]) -> list[Item]:
    """Describe the fields of a model. A field that is itself a model has its own `keys`."""
    from sim.schema.base import Model, keys_of

    keys = []
    for name, info in infos.items():
        annotation = info.annotation
        is_model = isinstance(annotation, type) and issubclass(annotation, Model)
        keys.append(
            {
                "name": name,
                "doc": info.description or "",
                "required": info.is_required(),
                "default": info.default if isinstance(info.default, str | int | float) else None,
                "choices": [*get_args(annotation)] if get_origin(annotation) is Literal else [],
                "keys": _keys(keys_of(annotation)) if is_model else [],  # type: ignore[arg-type]
            }
        )
    return keys


def _key_rows(keys: Iterable[Item], indent: str = "") -> Iterator[Row]:
    for key in keys:
        choices = [*map(_yaml, key["choices"])]
        is_explained = all(f"{choice}:" in key["doc"] for choice in choices)
        notes = [" | ".join(choices)] if len(choices) > 1 and not is_explained else []
        if key["required"]:
            notes.append("required")
        elif key["default"] is not None and "default" not in key["doc"]:
            notes.append(f"default {_yaml(key['default'])}")
        yield indent + key["name"], key["doc"] + (f" ({'; '.join(notes)})" if notes else "")
        yield from _key_rows(key["keys"], indent + "  ")


def _fault_details(fault: Item, verbose: bool) -> str:
    return (
        _heading(fault["name"], f"{fault['summary']} {fault['doc']}")
        + f"\nExample\n  faults:\n    - {fault['example']}\n\nKeys\n{_table(_key_rows(fault['keys']))}"
        + "\nTimings and node selectors: leadersim show faults\n"
    )


def _faults_footer() -> str:
    """Return what all faults have in common: the timings and the node selectors."""
    from sim.faults.base import TIMING_OPTIONS, TIMINGS, Fault
    from sim.schema.base import keys_of
    from sim.schema.selectors import ROLES, WORDS

    rows = []
    for timing in TIMINGS:
        options = ", ".join(key for key, timings in TIMING_OPTIONS.items() if timing in timings)
        rows.append(
            (timing, f"{keys_of(Fault)[timing].description}" + (f" (also: {options})" if options else ""))
        )
    return (
        f"\nEach fault has exactly one timing\n{_table(rows)}"
        f"\nNodes are selected by name (n1), by a list, or by one of\n{_inline((*WORDS, *ROLES))}"
        "\nKeys and an example of one fault: leadersim show crash\n"
    )


# Other topics ---------------------------------------------------------------------------------------


def _scenarios() -> list[Item]:
    import yaml

    from sim.scenario.loading import names

    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    items = []
    for library, file in names().items():
        values = yaml.load(file.read_text("utf-8"), loader)
        name, summary = values.get("name", file.stem), _one_line(values.get("description", ""))
        items.append({"name": name, "summary": summary, "library": library, "file": str(file)})
    return items


def _metrics() -> list[Item]:
    items = [{"name": name, "unit": metric.unit, "doc": metric.doc} for name, metric in METRICS.items()]
    doc = "violations of one property (leadersim show properties)"
    return [*items, {"name": VIOLATION_PREFIX + "<property>", "unit": "count", "doc": doc}]


def _properties() -> list[Item]:
    from sim.invariants import PROPERTIES

    return [{"name": name, "doc": doc} for name, doc in PROPERTIES.items()]


def _rates() -> list[Item]:
    from sim.faults.rates import PUBLISHED

    return [{"name": name} | rate._asdict() for name, rate in PUBLISHED.items()]


def _summary_row(item: Item) -> Row:
    return item.get("library") or item["name"], item["summary"]


class Topic(NamedTuple):
    """One topic of `show`.

    Attributes:
        items: Returns the items, each with at least a "name".
        row: Returns the name and the description of an item, for lists and for the search.
        details: Returns the text for `show NAME`, given the item and --verbose. None: the row is everything.
        footer: Returns the text below the list.
    """

    items: Callable[[], list[Item]]
    row: Callable[[Item], Row]
    details: Callable[[Item, bool], str] | None = None
    footer: Callable[[], str] = lambda: ""


TOPICS = {
    "scenarios": Topic(
        _scenarios,
        _summary_row,
        lambda scenario, _: Path(scenario["file"]).read_text("utf-8"),
        lambda: "\nPrint one: leadersim show leader-crash    Filter: leadersim show scenarios WORD\n",
    ),
    "protocols": Topic(
        _protocols,
        _summary_row,
        _protocol_details,
        lambda: "\nSettings and presets of one: leadersim show raft\n",
    ),
    "faults": Topic(_faults, _summary_row, _fault_details, _faults_footer),
    "workloads": Topic(
        _workloads,
        _summary_row,
        _workload_details,
        lambda: "\nSettings of one: leadersim show external-store\n",
    ),
    "metrics": Topic(_metrics, lambda metric: (metric["name"], f"{metric['unit']}: {metric['doc']}")),
    "properties": Topic(_properties, lambda checked: (checked["name"], checked["doc"])),
    "rates": Topic(
        _rates,
        lambda rate: (rate["name"], f"{rate['rate']}: {rate['description']}. Source: {rate['source']}"),
    ),
}
