"""The descriptions of protocols, workloads and faults that `leadersim show` prints."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import MISSING, Field
from inspect import cleandoc
from typing import TYPE_CHECKING, Any, Literal, get_args, get_origin

from analysis.measures.metrics import anomaly_metric
from analysis.render import Answer, Block, Code, Column, NextStep, Paragraph, Section, Table
from protocols.api import SECOND, ParameterKind, ProtocolSpec, has_effect, public_fields
from sim.shell import quoted

if TYPE_CHECKING:
    from pydantic.fields import FieldInfo

    from protocols.api import Unit


Item = dict[str, Any]
Row = tuple[str, str]
NODE_COUNTS = ("nodes", "servers", "contenders")


# Blocks ---------------------------------------------------------------------------------------------


def make_table(rows: Iterable[Row]) -> Table:
    """Return names and their descriptions."""
    return Table([Column(), Column()], list(rows))


def _indented(text: str) -> Table:
    """Return text that is aligned with the tables around it."""
    return Table([Column()], [[text]])


def to_one_line(text: str) -> str:
    return " ".join(text.split())


def _yaml(value: Any) -> str:
    """Return a default in YAML flow style; None means that there is no default."""
    from sim.syntax.quantities import write_flow_style

    return "required" if value is None else write_flow_style(value)


def make_summary_row(item: Item) -> Row:
    return item.get("library") or item["name"], item["summary"]


# Protocols and workloads ----------------------------------------------------------------------------


def list_protocols() -> list[Item]:
    from protocols import registry
    from sim.accuracy import load_protocols

    items = []
    family_of = {name: family for family, members in registry.FAMILIES.items() for name in members}
    names = registry.names()
    for name in sorted(names, key=[*family_of, *names].index):
        item = make_protocol_item(registry.get(name))
        if name in family_of:
            item["family"] = family_of[name]
        if accuracy := load_protocols().get(name):  # only built-in protocols have one
            item |= {"accuracy": str(accuracy), "deviations": [*map(str, accuracy.deviations)]}
            for preset in item["presets"]:
                if of_preset := accuracy.presets.get(preset["name"]):
                    preset["accuracy"] = str(of_preset)
        items.append(item)
    return items


def make_protocol_item(spec: ProtocolSpec) -> Item:
    """Return what is known about any protocol, built-in or not."""
    from protocols import registry

    item = _component(spec) | {"presets": [_preset(spec, preset) for preset in spec.presets]}
    item["family"] = "Your own"
    item["timers"] = _list_derived_timers(spec)
    if spec.variant_of:
        _refer_to_parent(item["parameters"], registry.get(spec.variant_of))
    return item


def _refer_to_parent(settings: Iterable[Item], parent: ProtocolSpec) -> None:
    """Replace the descriptions that a variant has inherited, because it may use the settings differently."""
    inherited = {field.name: field.metadata["doc"] for field in public_fields(parent.parameters)}
    for setting in settings:
        if setting["doc"] == inherited.get(setting["name"]):
            setting["doc"] = f"A setting of {parent.name}; see `leadersim show {parent.name}`."


def list_workloads() -> list[Item]:
    from sim.workloads import registry

    return [
        _component(spec) | {"metrics": [*map(anomaly_metric, spec.anomalies)]}
        for spec in map(registry.get, registry.names())
    ]


def _list_derived_timers(spec: ProtocolSpec) -> list[str]:
    """Return the names of the timers that `timeout` sets, by trying one that every product allows."""
    from sim.scenario.common_settings import derives_timers

    if not derives_timers(spec):
        return []
    try:
        return list(spec.derive_timers(spec.parameters(), 30 * SECOND))
    except TypeError, ValueError:  # a parameter has no default, or the protocol has no timeout
        return []


def _component(spec: Any) -> Item:
    parameters = [_parameter(field) for field in public_fields(spec.parameters)]
    return {"name": spec.name, "summary": to_one_line(spec.summary), "parameters": parameters}


def _parameter(field: Field[Any]) -> Item:
    from sim.syntax.quantities import write_parameter

    unit = field.metadata["unit"]
    minimum = field.metadata["minimum"]
    minimum_unit: Unit = "duration" if unit == "duration_range" else unit  # it applies to both ends
    return {
        "name": field.name,
        "unit": unit,
        "default": None if field.default is MISSING else write_parameter(field.default, unit),
        "doc": field.metadata["doc"],
        "minimum": None if minimum is None else write_parameter(minimum, minimum_unit),
        "kind": field.metadata["kind"],
        "requires": field.metadata["requires"],
    }


def _preset(spec: Any, preset: Any) -> Item:
    from sim.syntax.quantities import write_parameter

    units = {field.name: field.metadata["unit"] for field in public_fields(spec.parameters)}
    settings = [
        {"name": name, "value": write_parameter(setting.value, units[name]), "source": setting.source}
        for name, setting in preset.settings.items()
        if name in units
    ]
    summary = f"{preset.summary} ({preset.release})" if preset.release else preset.summary
    return {"name": preset.name, "summary": summary, "settings": settings}


def _settings_table(parameters: Iterable[Item], with_docs: bool = True) -> Table:
    """Return settings and their defaults: one in each row with its description, or else in a paragraph."""
    rows = [(f"{setting['name']}: {_yaml(setting['default'])}", setting["doc"]) for setting in parameters]
    if with_docs:
        return make_table(rows)
    return _indented(", ".join(label for label, _ in rows))


def _has_effect(setting: Item, parameters: Iterable[Item]) -> bool:
    """Return whether a setting has an effect while the others have their defaults."""
    defaults = {other["name"]: 0 if other["default"] == "0s" else other["default"] for other in parameters}
    return has_effect(setting["requires"], defaults.get)


def describe_protocol(protocol: Item, verbose: bool) -> Answer:
    name = protocol["name"]
    presets = protocol["presets"]
    main = _main_settings(protocol["parameters"])
    others = [setting for setting in protocol["parameters"] if setting not in main]
    blocks = [Section("Main settings, with their defaults", [_settings_table(main)])]
    if protocol["timers"]:
        sets = (
            "How long a leader may be silent before it can be replaced. It sets "
            f"{', '.join(protocol['timers'])}."
        )
        blocks.append(Section("Settings that other protocols have too", [make_table([("timeout", sets)])]))
    if others:
        blocks.append(Section("Other settings", [_settings_table(others, with_docs=verbose)]))
    if presets:
        blocks.append(
            Section("Presets (--set protocol.preset=NAME)", [make_table(map(make_summary_row, presets))])
        )
    if verbose:
        blocks += map(_preset_details, presets)
    if "accuracy" in protocol:
        blocks.append(Section("Accuracy", [_indented(protocol["accuracy"])]))
    if verbose and protocol.get("deviations"):
        limitations = make_table(("-", each) for each in protocol["deviations"])
        blocks.append(Section("Known limitations of the model", [limitations]))
    usage = ["leadersim", "run", "SCENARIO", "--protocol", name, "--set", "protocol.KEY=VALUE"]
    steps = [NextStep("use it", command=quoted(usage))]
    if not verbose and (others or presets or "accuracy" in protocol):
        steps.append(NextStep("details", command=quoted(["leadersim", "show", name, "-v"])))
    return Answer(name, [Paragraph(protocol["summary"])], blocks=blocks, steps=steps)


def _main_settings(parameters: list[Item]) -> list[Item]:
    """Return the node counts, and the parameters that have a kind and an effect."""
    counts = [setting for setting in parameters if setting["name"] in NODE_COUNTS]
    main = [setting for setting in parameters if setting["kind"] and _has_effect(setting, parameters)]
    main.sort(key=lambda setting: get_args(ParameterKind).index(setting["kind"]))
    main = main or parameters  # without kinds, any setting may matter
    return counts + [setting for setting in main if setting not in counts]


def _preset_details(preset: Item) -> Section:
    rows = [
        (f"{setting['name']}: {_yaml(setting['value'])}", setting["source"]) for setting in preset["settings"]
    ]
    accuracy = [_indented(preset["accuracy"])] if "accuracy" in preset else []
    return Section(f"Preset {preset['name']}", [make_table(rows), *accuracy])


def describe_workload(workload: Item, verbose: bool) -> Answer:
    blocks = [
        Section("Settings, with their defaults", [_settings_table(workload["parameters"])]),
        Section("Metrics", [_indented(", ".join(workload["metrics"]))]),
        Section("In a scenario", [Code(f"  workload: {{name: {workload['name']}}}")]),
    ]
    return Answer(workload["name"], [Paragraph(workload["summary"])], blocks=blocks)


# Faults ---------------------------------------------------------------------------------------------


def list_faults() -> list[Item]:
    from sim.faults import FAULTS, Fault
    from sim.syntax.base import keys_of

    items = []
    common = keys_of(Fault)
    for name, fault in FAULTS.items():
        keys = {key: info for key, info in keys_of(fault).items() if key not in common}
        if not fault.why_no_duration():
            keys["for"] = keys_of(fault)["for"]
        required = "".join(f", {key}: ..." for key, info in keys.items() if info.is_required())
        summary, _, more = cleandoc(fault.__doc__ or fault.noun).partition("\n\n")
        items.append(
            {
                "name": name,
                "summary": to_one_line(summary),
                "doc": to_one_line(more),
                "example": fault.example or f"{{at: 10s{required}}}",
                "keys": _keys(keys),
            }
        )
    return items


def _keys(infos: Mapping[str, FieldInfo]) -> list[Item]:
    """Describe the fields of a model. A field that is itself a model has its own `keys`."""
    from sim.syntax.base import Model, keys_of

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


def describe_fault(fault: Item, verbose: bool) -> Answer:
    blocks = [
        Section("Example", [Code(f"  faults:\n    - {fault['example']}")]),
        Section("Keys", [make_table(_key_rows(fault["keys"]))]),
    ]
    steps = [NextStep("timings and node selectors", command="leadersim show faults")]
    return Answer(
        fault["name"], [Paragraph(f"{fault['summary']} {fault['doc']}")], blocks=blocks, steps=steps
    )


def make_faults_footer() -> list[Block]:
    """Return what all faults have in common: the timings and the node selectors."""
    from sim.faults.base import TIMING_OPTIONS, TIMINGS, Fault
    from sim.syntax.base import keys_of
    from sim.syntax.selectors import ROLES, WORDS

    rows = []
    for timing in TIMINGS:
        options = ", ".join(key for key, timings in TIMING_OPTIONS.items() if timing in timings)
        rows.append(
            (timing, f"{keys_of(Fault)[timing].description}" + (f" (also: {options})" if options else ""))
        )
    selectors = _indented(", ".join((*WORDS, *ROLES)))
    return [
        Section("Each fault has one timing, or both at and every", [make_table(rows)]),
        Section("Nodes are selected by name (n1), by a list, or by one of", [selectors]),
    ]
