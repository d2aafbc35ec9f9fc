"""Parses the protocols that a run, a sweep or a comparison is given."""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from leadersim._arguments.values import (
    check_instance,
    check_label,
    list_items,
    parsed,
    refuse,
    settings,
    write_value,
)
from protocols.api import ProtocolSpec
from sim.errors import ScenarioError, UserError
from sim.interface import one_call
from sim.scenario.loading import check_block
from sim.syntax.python_values import (
    add_units,
    convert_value,
    list_floats,
    name_protocol,
)
from sim.syntax.quantities import describe
from sim.syntax.yaml_document import Document


class ProtocolChoice(NamedTuple):
    """One of the protocols of a sweep.

    Attributes:
        label: What results call it.
        name: The name of the protocol, as `load` takes it.
        overrides: The arguments of `--set` that replace `protocol:` and `workload:`, if those were given.
    """

    label: str
    name: str
    overrides: tuple[str, ...] = ()

    def __str__(self) -> str:
        """Return it as `--protocol` takes it, which is without a label that has one of its separators."""
        blocks = dict(override.split("=", 1) for override in self.overrides)
        protocol = blocks.get("protocol", self.name)
        if "workload" in blocks:
            protocol = f"{{protocol: {protocol}, workload: {blocks['workload']}}}"
        if self.label == self.name or not set(self.label).isdisjoint(",={"):
            return protocol
        return f"{self.label}={protocol}"


def choices(value: Any) -> list[ProtocolChoice]:
    """Return the protocols of a list, or of a mapping from labels."""
    expected = "a list such as ['raft', 'bully'], or labels: {'Lease': {'name': 'lock-server', 'ttl': '3s'}}"
    if isinstance(value, Mapping) and "name" in value:  # one protocol, whose keys would be taken for labels
        refuse(value, expected)
    if isinstance(value, Mapping):
        return label_protocols([(check_label(label), protocol) for label, protocol in value.items()])
    listed = list_items(value, expected)
    if all(isinstance(each, ProtocolChoice) for each in listed):
        return listed
    return label_protocols([("", protocol) for protocol in listed])


@one_call()  # to notice two specs with the same name
def label_protocols(protocols: Sequence[tuple[str, Any]]) -> list[ProtocolChoice]:
    """Return the choices for pairs of a label and a protocol.

    An empty label stands for the name. If a name occurs twice, the settings that differ are added to it.
    """
    entries = []
    for label, entry in protocols:
        protocol, workload = _split_off_workload(entry)
        entries.append((label, _block(protocol), workload))
    blocks = [block for _, block, _ in entries]

    found = []
    for label, block, workload in entries:
        if isinstance(block, str):
            found.append(ProtocolChoice(label or block, block, workload))
        else:
            overrides = (f"protocol={write_value(block)}", *workload)
            found.append(ProtocolChoice(label or _derive_label(block, blocks), block["name"], overrides))

    for label, count in Counter(choice.label for choice in found).items():
        if count > 1:
            raise UserError(f"{describe(label)} is listed twice; give each protocol a label of its own")
    return found


def _derive_label(block: Mapping[str, Any], blocks: Sequence[str | Mapping[str, Any]]) -> str:
    """Return a protocol's name with the settings that tell it from others of that name: "lease ttl=3s"."""
    name = block["name"]
    namesakes: list[Mapping[str, Any]] = []
    for other in blocks:
        keys = {"name": other} if isinstance(other, str) else other
        if keys["name"] == name:
            namesakes.append(keys)
    differing = {}
    for key, value in block.items():
        if any(namesake.get(key) != value for namesake in namesakes):
            differing[key] = value
    return " ".join([name, *settings(differing)])


def _split_off_workload(entry: object) -> tuple[object, tuple[str, ...]]:
    """Return the protocol of an entry, and the argument of `--set` for its own workload if it has one."""
    blocks = parsed(entry) if isinstance(entry, str) else entry
    if not isinstance(blocks, Mapping) or "workload" not in blocks:
        return entry, ()
    if set(blocks) != {"protocol", "workload"}:
        refuse(entry, "a protocol together with its workload: {protocol: raft, workload: database-primary}")
    if isinstance(entry, str):  # they stay text, so their floats need units and nothing is imported yet
        blocks = {key: write_value(block) for key, block in blocks.items()}
    return blocks["protocol"], (f"workload={_write_block('workload', blocks['workload'])}",)


def _write_block(key: str, block: Any) -> str:
    """Return the value of `protocol:` or `workload:` as YAML, with the units of its floats."""
    converted = block if isinstance(block, str) else convert_value(block)
    if isinstance(converted, dict) and list_floats(converted):
        with suppress(ScenarioError):  # loading the scenario reports this, and names the argument
            check_block(key, Document(key, converted), {})
    return write_value(add_units(converted))


def _refuse_class(protocol: object) -> None:
    if isinstance(protocol, type):
        raise UserError(
            f"found the class {protocol.__name__}, expected a spec. If it is a variant of a built-in "
            f"protocol, pass leadersim.variants.variant({protocol.__name__})"
        )


def check_protocol(protocol: object) -> object:
    _refuse_class(protocol)
    return check_instance(str | ProtocolSpec, "the name of a protocol, such as 'raft', or its spec", protocol)


def _block(protocol: Any) -> str | Mapping[str, Any]:
    """Return a protocol as a name, or as the keys of `protocol:`. A spec is registered under its name."""
    if isinstance(protocol, ProtocolSpec):
        return name_protocol(protocol)
    _refuse_class(protocol)
    if isinstance(protocol, str) and not protocol.startswith("{"):
        return protocol
    block = parsed(_write_block("protocol", protocol))
    if not isinstance(block, Mapping) or not isinstance(block.get("name"), str):
        refuse(protocol, "the name of a protocol, or a mapping with one: {name: lock-server, ttl: 3s}")
    return block
