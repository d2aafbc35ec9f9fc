"""Applies the rules that a protocol declares for its settings. Every command gets its findings from here."""

from collections.abc import Mapping, Sequence
from dataclasses import fields
from typing import Any

from analysis.render import Finding
from analysis.render.catalogue import catalogue
from protocols.api import SECOND, BrokenRule
from sim.errors import UserError
from sim.run import topology_of
from sim.scenario import Scenario
from sim.syntax.quantities import write_flow_style, write_parameter
from sim.trace.wording import join_words


def rules_broken_by(scenario: Scenario) -> list[BrokenRule]:
    """Return the rules that the protocol's settings break on the scenario's network and disks."""
    protocol = scenario.protocol
    return list(protocol.spec.rules(protocol.parameters, topology_of(scenario).environment))


def finding_of(rule: BrokenRule, parameters: Any, spelled: Sequence[str] | None = None) -> Finding:
    """Return the finding for a broken rule. `spelled` has its fix in the syntax of a product's own file."""
    if rule.code not in catalogue() or not catalogue()[rule.code].is_rule:
        raise UserError(f"a rule of the protocol has the unknown code {rule.code!r}; use BrokenRule.unsafe")
    settings = as_settings(parameters, rule.fix)
    if spelled is None:
        spelled = settings
    fix = dict(rule.fix)
    for field in fields(parameters):
        if field.name in fix and field.metadata["unit"] == "duration":
            fix[field.name] /= SECOND  # the fields of a finding are in seconds
    remedy = f"Set {join_words(spelled)}." if spelled else "No setting can fix this."
    values = {"parameters": list(rule.parameters), "fix": fix, "set": list(settings), "source": rule.source}
    return Finding(rule.code, {**rule.fields, **values, "remedy": remedy})


def as_settings(parameters: Any, values: Mapping[str, Any]) -> tuple[str, ...]:
    """Return stored values of a protocol's parameters as `--set` takes them, such as `protocol.ttl=15s`."""
    units = {field.name: field.metadata["unit"] for field in fields(parameters)}
    written = {name: write_parameter(value, units[name]) for name, value in values.items()}
    return tuple(f"protocol.{name}={write_flow_style(value)}" for name, value in written.items())
