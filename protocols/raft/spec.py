"""The specification of Raft, and functions that build those of its variants and products."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any

from protocols.api import BrokenRule, Environment, Group, Host, Preset, ProtocolSpec, Role
from protocols.common.client_sessions import KeyValue, StateMachine, with_sessions
from protocols.raft.extension import Extension
from protocols.raft.log import RaftStorage
from protocols.raft.parameters import PYSYNCOBJ_0_3, RaftParameters, check, conditions, quorum_rules
from protocols.raft.server import Raft
from protocols.raft.service import Member, Service


def server_role(
    machine: Callable[[], StateMachine] | None = None,
    service: Callable[[Member, Any], Service] = Service,
    count: Callable[[Any], int] = lambda parameters: parameters.nodes,
    contend: bool = True,
    process: Callable[..., Raft] = Raft,
) -> Role:
    """Return the role of Raft's servers: either the contenders n1, n2, ... or the servers s1, s2, ...

    Args:
        machine: Creates the state machine that each server replicates. None uses a key-value store.
        service: Creates the service that runs next to it, given the server and the cluster's parameters.
        count: Returns the number of servers, given the parameters (`RaftParameters` or a subclass).
        contend: Whether the Raft leader is the leader that the scenario measures. Pass False if the protocol
            has separate contenders.
        process: Creates a server. It takes the same arguments as `Raft`.
    """
    create = process  # a plain class where possible, so that users can derive from it
    if machine is not None or service is not Service:
        create = partial(process, machine=with_sessions(machine) if machine else KeyValue, service=service)
    return Role("contender" if contend else "server", "n" if contend else "s", count, create, RaftStorage)


def _rules(parameters: RaftParameters, environment: Environment) -> Iterable[BrokenRule]:
    if parameters.reads == "unsafe_lease":
        reason = "with reads: unsafe_lease, a partitioned leader can answer with outdated values"
        yield BrokenRule.unsafe(reason, reads="read_index")


def make_spec(
    name: str = "raft",
    machine: Callable[[], StateMachine] | None = None,
    service: Callable[[Member, Any], Service] = Service,
    process: Callable[..., Raft] = Raft,
) -> ProtocolSpec:
    """Return the specification of Raft, or of a variant with another state machine, service or process."""
    return ProtocolSpec(
        name=name,
        summary="Raft: one leader per term, elected by a majority, replicates a log",
        parameters=RaftParameters,
        roles=(server_role(machine, service, process=process),),
        check=check,
        rules=_rules,
        term_name="term",
        presets=(PYSYNCOBJ_0_3,),
        guarantees=("term_origin", "answer_origin", "needless_truncation", "durable_acknowledgement"),
        conditions=conditions,
        quorum_rules=quorum_rules,
    )


def product_spec(
    name: str,
    summary: str,
    parameters: type,
    check: Callable[[Any], Iterable[str]],
    notices: Callable[[Any], Iterable[str]] = lambda parameters: (),
    presets: tuple[Preset, ...] = (),
    *,
    rules: Callable[[Any, Environment], Iterable[BrokenRule]],
    over_tcp: type[Raft],
    lossless_pause_ns: int | None = None,
    extensions: Callable[[Any, Group, Raft], Iterable[Extension]] | None = None,
) -> ProtocolSpec:
    """Return the specification of a product that runs Raft, and has settings and rules of its own.

    The dataclass `parameters` has a field `nodes`, and a property `raft` that returns the `RaftParameters`
    which its settings amount to. `over_tcp` is the server for scenarios in which TCP matters; see `Role`.
    `extensions` returns the product's own components of a server, given the settings and the group.
    """

    def role(server: type[Raft]) -> Role:
        def create(host: Host, group: Group, settings: Any, storage: RaftStorage, **parts: Any) -> Raft:
            if extensions is not None:
                parts["extensions"] = partial(extensions, settings, group)
            return server(host, group, settings.raft, storage, **parts)

        return server_role(process=create)

    return replace(
        make_spec(name),
        roles=(
            replace(role(over_tcp), create_lossless=role(Raft).create, lossless_pause_ns=lossless_pause_ns),
        ),
        summary=summary,
        parameters=parameters,
        check=check,
        rules=rules,
        notices=notices,
        presets=presets,
        conditions=lambda settings: conditions(settings.raft),
        quorum_rules=lambda settings: quorum_rules(settings.raft),
    )


SPEC = make_spec()
