"""The `protocol:` and `workload:` blocks: a name, and the fields of that component's parameters dataclass."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from dataclasses import Field, dataclass, fields, replace
from typing import Annotated, Any

from protocols import registry as protocols
from protocols.api import Group, effective_fields
from sim.syntax import quantities
from sim.syntax.base import (
    Context,
    Names,
    collect_errors,
    list_required_fields,
    nearest,
    read_fields,
    validation_error,
)
from sim.syntax.csv_tables import read_data_file
from sim.syntax.quantities import Syntax, build_mapping_schema, describe
from sim.syntax.trust import Trust
from sim.workloads import registry as workloads

NODES_MAX = 1000
COUNT_MAX = 10**6
INTERVALS_MAX = 10**9
"""The largest ratio of a run's duration to an interval parameter. Beyond it, a run would take days."""


# The registries import a component only on its first lookup, so importing this module stays cheap.
_REGISTRIES = {"protocol": protocols, "workload": workloads}


@dataclass(frozen=True, slots=True)
class Component:
    """The protocol or workload that a scenario selects, with its parameters.

    Attributes:
        kind: "protocol" or "workload".
        name: Its registered name, or `module:Attribute`.
        parameters: An instance of its parameters dataclass.
        unsafe: Whether the block sets `unsafe: true`, which allows parameters that fail its check.
        broken_rules: The messages of that check, if it failed.
        preset: The preset that the parameters start from; "" for the component's own defaults.
    """

    kind: str
    name: str
    parameters: Any
    unsafe: bool
    broken_rules: tuple[str, ...]
    preset: str

    @property
    def spec(self) -> Any:
        """The component's `ProtocolSpec` or `WorkloadSpec`."""
        return specification(self.kind, self.name)


def specification(kind: str, name: str, trust: Trust | None = None) -> Any:
    """Return the spec of a protocol or workload; raise ValueError if it is unknown or not trusted."""
    if trust is not None and ":" in name:
        trust.check_module(name)
    registry: Any = _REGISTRIES[kind]
    try:
        return registry.get(name)
    except KeyError as error:
        if kind == "protocol" and ":" not in name:
            raise ValueError(str(error)) from None
        reason = f": {error.args[0]}" if ":" in name else nearest(name, registry.names())
        raise ValueError(f"unknown {kind} '{name}'{reason}") from None
    except ImportError as error:
        raise ValueError(f"the {kind} '{name}' cannot be imported: {error}") from None


def list_keys(spec: Any) -> tuple[str, ...]:
    """Return the keys that are valid in the block of a protocol or workload."""
    preset = ("preset",) if getattr(spec, "presets", ()) else ()
    return ("name", "unsafe", *preset, *(field.name for field in fields(spec.parameters)))


# Parameters -------------------------------------------------------------------------------------


def _read_range(value: object) -> tuple[int, int]:
    if not isinstance(value, tuple) or len(value) != 2:
        raise ValueError(f"found {describe(value)}, expected a range such as [150ms, 300ms]")
    low, high = quantities.duration(value[0]), quantities.duration(value[1])
    if low > high:
        raise ValueError(f"found {value[0]} above {value[1]}, expected [lowest, highest]")
    return low, high


def _make_reader(kind: type, expected: str) -> Callable[[Any], Any]:
    def read(value: Any) -> Any:
        if type(value) is not kind:
            raise ValueError(f"found {describe(value)}, expected {expected}")
        return value

    return read


_DURATION = {"type": "string", "pattern": quantities.duration.pattern}
_RATIO = [{"type": "number", "minimum": 0}, {"type": "string", "pattern": quantities.fraction.pattern}]

_UNITS: dict[str, tuple[Callable[[Any], Any], dict[str, Any]]] = {
    "duration": (quantities.duration, _DURATION),
    "duration_range": (_read_range, {"type": "array", "items": _DURATION, "minItems": 2, "maxItems": 2}),
    "count": (_make_reader(int, "an integer"), {"type": "integer"}),
    "flag": (_make_reader(bool, "true or false"), {"type": "boolean"}),
    "ratio": (quantities.ratio, {"anyOf": _RATIO}),
    "text": (_make_reader(str, "text"), {"type": "string"}),
    "bytes": (
        lambda value: quantities.size(f"{value}B" if type(value) is int else value),
        {"anyOf": [{"type": "integer"}, {"type": "string", "pattern": quantities.size.pattern}]},
    ),
    "file": (_make_reader(str, "the name of a file"), {"type": ["string", "object"]}),
    "rate": (
        lambda value: quantities.rate(value).period_ns,
        {"type": "string", "pattern": quantities.rate.pattern},
    ),
}
"""The parser and the JSON Schema for each unit of `protocols.api.parameter`."""


def _read_parameter(field: Field[Any], value: Any) -> Any:
    unit, minimum = field.metadata["unit"], field.metadata["minimum"] or 0
    if type(value) is bool and "true" in field.metadata["choices"]:
        value = str(value).lower()
    parsed = _UNITS[unit][0](value)
    lowest = parsed[0] if unit == "duration_range" else parsed
    if unit not in ("flag", "text") and lowest < minimum:
        shown = quantities.write_duration(int(minimum)) if unit.startswith("duration") else minimum
        raise ValueError(f"found {describe(value)}, less than the minimum of {shown}")
    if unit == "count" and parsed > COUNT_MAX:
        raise ValueError(f"found {parsed}, more than the limit of {COUNT_MAX}")
    return parsed


# Blocks -----------------------------------------------------------------------------------------


def _read_component(kind: str, written: Any, context: Context) -> Component:
    if not isinstance(written, Mapping):
        raise ValueError(f"found {describe(written)}, expected a name, or a mapping such as {{name: ...}}")
    with collect_errors() as at, at("name"):
        name = written.get("name")
        if not isinstance(name, str):
            raise ValueError(f"found {describe(name)}, expected the name of a {kind}")
        spec = specification(kind, name, context.trust)
    declared = [field.name for field in fields(spec.parameters)]
    option_keys = [key for key in list_keys(spec) if key not in declared]
    block_options = {key: written[key] for key in option_keys if key in written}
    _check_modelled(spec, [key for key in written if key not in declared])
    with collect_errors() as at:
        with at("unsafe"):
            unsafe = _make_reader(bool, "true or false")(written.get("unsafe", False))
        preset_values: dict[str, Any] = {}
        with at("preset"):
            preset_values = _read_preset(spec, block_options["preset"]) if "preset" in block_options else {}
        parameter_values = {key: value for key, value in written.items() if key not in block_options}
        if getattr(spec, "read_config", None) and "config" in written:
            with at("config"):
                source = _read_config(parameter_values.pop("config"), context.trust)
                preset_values |= {} if source is None else spec.read_config(source, written)
        with at():
            parameters = read_fields(
                spec.parameters, parameter_values, _read_parameter, preset_values, option_keys
            )
    _check_effects(parameters, parameter_values)
    _check_intervals(parameters, context.duration_ns)
    # A component with its own `unsafe` parameter would skip its check, but the broken rules are needed here.
    checked = replace(parameters, unsafe=False) if getattr(parameters, "unsafe", False) else parameters
    broken = tuple(spec.check(checked))
    if broken and not unsafe:
        advice = "; `unsafe: true` in this block allows it"
        raise validation_error(((), sentence.rstrip(".") + advice) for sentence in broken)
    return Component(kind, name, parameters, unsafe, broken, block_options.get("preset", ""))


def _read_config(written: Any, trust: Trust) -> str | Mapping[str, Any] | None:
    """Return the text of a product's configuration file, the mapping that stands for it, or None for ""."""
    if written == "":
        return None
    return written if isinstance(written, Mapping) else read_data_file(trust.file(_UNITS["file"][0](written)))


def _check_modelled(spec: Any, unknown: list[str]) -> None:
    """Reject the unknown keys for which a suggestion of another key would mislead."""
    reasons = dict(getattr(spec, "not_modelled", ()))
    if any(role.name == "server" for role in getattr(spec, "roles", ())):
        reasons.setdefault("servers", f"`leadersim show {spec.name}` lists its settings")
    if errors := [((key,), f"unknown key '{key}'; {reasons[key]}") for key in unknown if key in reasons]:
        raise validation_error(errors)


def _check_effects(parameters: Any, written: Container[str]) -> None:
    """Reject settings that would be ignored. `unsafe: true` does not allow them.

    Switching off a feature that is off anyway is allowed, because the run then does what the scenario says.
    """
    effective = effective_fields(parameters)
    with collect_errors() as at:
        for field in fields(parameters):
            is_off = getattr(parameters, field.name) in (0, (0, 0)) and field.default in (0, (0, 0))
            if field.name not in written or field in effective or is_off:
                continue
            requires, kind = field.metadata["requires"], field.metadata["kind"]
            name, _, value = requires.removeprefix("not ").partition("=")
            reason = f"with {name}" if requires.startswith("not ") else f"without {name}"
            reason += f": {value}" if value else ""
            instead = [other for other in effective if kind and other.metadata["kind"] == kind]
            advice = f"; set {instead[0].name} instead" if instead else ""
            with at(field.name):
                raise ValueError(f"this setting has no effect {reason}{advice}")


def _check_intervals(parameters: Any, duration_ns: int | None) -> None:
    """Reject intervals so short, relative to the duration of the run, that it would never finish."""
    with collect_errors() as at:
        for field in fields(parameters):
            value = getattr(parameters, field.name)
            interval_ns = value[0] if field.metadata["unit"] == "duration_range" else value
            is_time = field.metadata["unit"] in ("duration", "duration_range", "rate")
            if is_time and interval_ns > 0 and duration_ns and duration_ns // interval_ns > INTERVALS_MAX:
                with at(field.name):
                    run, interval = (
                        quantities.write_duration(duration_ns),
                        quantities.write_duration(interval_ns),
                    )
                    raise ValueError(f"found {interval}, more than {INTERVALS_MAX} times in the run of {run}")


def _read_preset(spec: Any, name: Any) -> dict[str, Any]:
    """Return the parameters that a preset sets."""
    presets = {preset.name: preset for preset in spec.presets}
    if not isinstance(name, str):
        raise ValueError(f"found {describe(name)}, expected one of {', '.join(presets)}")
    if name not in presets:
        product = name.partition("-")[0]
        models = protocols.of_product(product)
        if models and not spec.name.startswith(product):
            raise ValueError(f"{spec.name} has no preset '{name}'; use the protocol {' or '.join(models)}")
        raise ValueError(f"unknown preset '{name}'{nearest(name, presets)}")
    return dict(presets[name].values())


def _read_protocol(written: Any, context: Context) -> Component:
    component = _read_component("protocol", written, context)
    roles: dict[str, tuple[str, ...]] = {}
    for role in component.spec.roles:
        count = role.count(component.parameters)
        if not 1 <= count <= NODES_MAX:
            raise ValueError(f"found {count} {role.name}s, expected 1 to {NODES_MAX}")
        roles[f"{role.name}s"] = tuple(f"{role.prefix}{i}" for i in range(1, count + 1))
    if not roles or len(roles) < len(component.spec.roles):
        raise ValueError("a protocol needs a role of contenders, a role of servers, or one of each")
    # If a protocol declares only one of the two roles, the same nodes play both.
    contenders = roles.get("contenders") or roles["servers"]
    servers = roles.get("servers") or contenders
    network = context.document.values.get("network")
    has_regions = isinstance(network, Mapping) and "regions" in network  # `network:` is validated later
    own = component.spec.workload
    resources = own.resources(None, component.spec) if own else ()
    context.names = Names(Group(contenders, servers, (), resources), None if has_regions else ())
    context.protocol, context.parameters = component.spec, component.parameters
    return component


def _read_workload(written: Any, context: Context) -> Component:
    names, context.names = context.names, None  # the clients are unknown if the block is invalid
    protocol = context.protocol
    if protocol and protocol.is_service and isinstance(written, Mapping):
        written = {"name": "external-store", **written}  # so that `workload.fenced` needs no other key
    component = _read_component("workload", written, context)
    if protocol and protocol.workload:  # which replaces this one, and its nodes
        context.names = names
    elif names is not None:
        clients = tuple(component.spec.clients(component.parameters))
        resources = tuple(component.spec.resources(component.parameters, context.protocol))
        if len(clients) + len(resources) > NODES_MAX:
            raise ValueError(
                f"found {len(clients) + len(resources)} clients and stores, expected at most {NODES_MAX}"
            )
        context.names = names._replace(group=replace(names.group, clients=clients, resources=resources))
    return component


def _build_schema(kind: str) -> dict[str, Any]:
    """Return the JSON Schema of a block: an alternative per installed name, and one for any other name."""
    names = sorted(_REGISTRIES[kind].names())
    other = {
        "type": "object",
        "properties": {"name": {"type": "string", "not": {"enum": names}}},
        "required": ["name"],
    }
    short = {"type": "string", "anyOf": [{"enum": names}, {"pattern": ":"}]}
    return {
        "anyOf": [*(_build_component_schema(specification(kind, name), name) for name in names), other, short]
    }


def _build_parameter_schema(declared: Field[Any]) -> dict[str, Any]:
    schema = {**_UNITS[declared.metadata["unit"]][1], "description": declared.metadata["doc"]}
    if "true" in declared.metadata["choices"]:
        schema["type"] = ["string", "boolean"]
    if declared.metadata["internal"]:
        schema["doNotSuggest"] = True  # editors accept the key, and leave it out of their completions
    return schema


def _build_component_schema(spec: Any, name: str) -> dict[str, Any]:
    properties = {declared.name: _build_parameter_schema(declared) for declared in fields(spec.parameters)}
    properties["unsafe"] = {
        "type": "boolean",
        "description": "Allow parameters that fail the protocol's or workload's checks.",
    }
    if "preset" in list_keys(spec):
        text = "Start from the defaults of this product; other keys in the block override them."
        properties["preset"] = {"enum": [declared.name for declared in spec.presets], "description": text}
    return build_mapping_schema(
        {"name": {"const": name}, **properties},
        ["name", *list_required_fields(spec.parameters)],
        spec.summary,
    )


Protocol = Annotated[Component, Syntax(_read_protocol, lambda: _build_schema("protocol"))]
Workload = Annotated[Component, Syntax(_read_workload, lambda: _build_schema("workload"))]
