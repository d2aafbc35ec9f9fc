"""The Go programs as protocols. Their settings, except `nodes` and `version`, become command-line flags."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, fields, replace
from functools import cache
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from filelock import FileLock

from protocols.api import Group, Host, ProtocolSpec, Role, parameter
from protocols.products.etcd.cluster import ClusterParameters, check_timers
from protocols.products.hashicorp.servers import LIBRARY, LibraryParameters
from protocols.products.kubernetes.parameters import KubernetesParameters
from protocols.products.kubernetes.parameters import check as check_kubernetes
from protocols.quorum_rules import QuorumRules
from protocols.raft.parameters import inherit
from sim.errors import UserError
from validation.conformance.build import BUILT, build, numbers
from validation.conformance.machine import Journal, Program

if TYPE_CHECKING:
    from validation.conformance.wasm import Module


@cache
def load(program: str, version: str = "") -> Module:
    """Return the machine code of a program, which is built if necessary."""
    if not re.fullmatch(r"(v\d+\.\d+\.\d+[-.\w]*)?", version):
        raise UserError(f"version must be a release such as v1.7.0, not '{version}'")
    folder = BUILT / f"{program}-{version or 'pinned'}"
    folder.mkdir(parents=True, exist_ok=True)
    with FileLock(folder / "lock"):
        path = build(folder, program, version)
        if not find_spec("wasmtime"):
            raise UserError("the Go libraries need wasmtime: pip install --editable '.[conformance]'")
        from validation.conformance.wasm import Module

        return Module(path)


@dataclass(frozen=True, slots=True)
class Common:
    """The settings that are not passed to the program."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    version: str = parameter("", "text", "The release of the library. If empty, go/go.mod decides.")

    def flags(self) -> Iterator[str]:
        """Yield the command line of a contender."""
        for field in fields(self)[len(fields(Common)) :]:
            value, unit = getattr(self, field.name), field.metadata["unit"]
            if unit == "duration":
                yield f"-{field.name}={value}ns"
            elif value or unit == "flag":  # a count is 0 unless it is given
                yield f"-{field.name}={value}"


@dataclass(frozen=True, slots=True)
class Raft(Common):
    """The settings of both Raft libraries."""

    pre_vote: bool = inherit("pre_vote", True)
    write_interval: int = parameter(0, "duration", "The time between the leader's proposals. 0 means none.")


@dataclass(frozen=True, slots=True)
class Etcd(Raft):
    """The settings of `go/etcdraft`."""

    heartbeat_interval: int = inherit("heartbeat_interval", of=ClusterParameters)
    election_timeout: int = inherit("election_timeout", of=ClusterParameters)


@dataclass(frozen=True, slots=True)
class Hashicorp(Raft):
    """The settings of `go/hashicorp`."""

    heartbeat_timeout: int = inherit("heartbeat_timeout", of=LibraryParameters)
    election_timeout: int = inherit("election_timeout", of=LibraryParameters)
    leader_lease_timeout: int = inherit("leader_lease_timeout", of=LibraryParameters)
    leadership_transfer: bool = parameter(False, "flag", "Call LeadershipTransfer on SIGTERM.")
    nonvoters: int = parameter(0, "count", "How many of the last nodes have no vote.")


@dataclass(frozen=True, slots=True)
class ClientGo(Common):
    """The settings of `go/clientgo`."""

    lease_duration: int = inherit("lease_duration", of=KubernetesParameters)
    renew_deadline: int = inherit("renew_deadline", of=KubernetesParameters)
    retry_period: int = inherit("retry_period", of=KubernetesParameters)
    release_on_cancel: bool = inherit("release_on_cancel", of=KubernetesParameters)


def _check_etcd(settings: Etcd) -> Iterator[str]:
    return check_timers(settings.heartbeat_interval, settings.election_timeout)


def _check_hashicorp(settings: Hashicorp) -> Iterator[str]:
    yield from LIBRARY.check(settings)
    if settings.nonvoters >= settings.nodes:
        yield "nonvoters must be fewer than nodes"
    if settings.pre_vote and (0,) < numbers(settings.version) < (1, 7):
        yield "hashicorp/raft has no pre-vote before v1.7.0; set pre_vote to false"


def _check_client_go(settings: ClientGo) -> Iterator[str]:
    timers = settings.lease_duration, settings.renew_deadline, settings.retry_period
    return check_kubernetes(KubernetesParameters(settings.nodes, *timers))


def _quorum_rules(parameters: object) -> QuorumRules:
    return QuorumRules(needed_to_serve=True)


def _protocol(
    program: str, parameters: type, rules: Callable[[Any], Iterable[str]], server: str = "", **traits: Any
) -> ProtocolSpec:
    def check(settings: Common) -> list[str]:
        """Apply the rules, and build the programs now, so that it happens before any worker starts."""
        broken = list(rules(settings))
        if not broken:
            load(program, settings.version)
            if server:
                load(server)
        return broken

    def contender(host: Host, group: Group, settings: Common, journal: Any) -> Program:
        if isinstance(settings, Hashicorp) and settings.nonvoters:  # the metrics must know who has a vote
            voters = settings.nodes - settings.nonvoters
            host.note("membership", group.servers[:voters], (), group.servers[voters:])
        return Program(load(program, settings.version), [program, *settings.flags()], host, group, journal)

    def serve(host: Host, group: Group, settings: Common, journal: Any) -> Program:
        return Program(load(server), [server], host, group, journal)

    roles = [Role("contender", "n", lambda settings: settings.nodes, contender, Journal)]
    if server:
        roles.append(Role("server", "s", lambda settings: 1, serve, Journal))
    return ProtocolSpec(
        program, program, parameters, tuple(roles), check=check, exclusive_leadership=False, **traits
    )


clientgo = _protocol("clientgo", ClientGo, _check_client_go, "apiserver", restart="kubelet")
etcdraft = _protocol("etcdraft", Etcd, _check_etcd, quorum_rules=_quorum_rules, restart="never")
hashicorp = _protocol("hashicorp", Hashicorp, _check_hashicorp, quorum_rules=_quorum_rules, restart="never")


@dataclass(frozen=True, slots=True)
class OldEtcd(Etcd):
    """The last release with the pre-vote deadlock as a default, because `leadersim fuzz` has no `--set`."""

    version: str = inherit("version", "v3.2.32", of=Common)


old_etcdraft = replace(etcdraft, parameters=OldEtcd)
