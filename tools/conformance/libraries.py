"""The Go programs as protocols. They take their settings as command-line flags."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import count
from typing import Any

from protocols.api import Group, Host, ProtocolSpec, RestartPolicy, Role, parameter
from tools.conformance.machine import Journal, Program


@dataclass(frozen=True, slots=True)
class Flags:
    """The parameters of a program."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    flags: str = parameter("", "text", "The command line of each contender.")


def _protocol(program: str, server: str = "", restart: RestartPolicy = "never") -> ProtocolSpec:
    terms = count(1)  # for a program that prints none

    def contender(host: Host, group: Group, parameters: Flags, journal: Any) -> Program:
        return Program(program, parameters.flags.split(), host, group, journal, terms)

    def serve(host: Host, group: Group, parameters: Flags, journal: Any) -> Program:
        return Program(server, [], host, group, journal, terms)

    roles = [Role("contender", "n", lambda parameters: parameters.nodes, contender, Journal)]
    roles += [Role("server", "s", lambda parameters: 1, serve, Journal)] if server else []
    return ProtocolSpec(program, program, Flags, tuple(roles), lambda parameters: (), restart=restart)


clientgo = _protocol("clientgo", "apiserver", "kubelet")
etcdraft = _protocol("etcdraft")
hashicorp = _protocol("hashicorp")
