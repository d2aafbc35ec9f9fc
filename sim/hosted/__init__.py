"""Your service, unmodified, on leadersim's clocks, network and faults: docs/service.md has an example."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import astuple, dataclass, make_dataclass
from importlib import import_module
from importlib.util import find_spec
from inspect import signature
from itertools import islice
from typing import TYPE_CHECKING, Any, cast

from protocols.api import SECOND, Group, Process, ProtocolSpec, Role, parameter
from sim.errors import UserError, install_command
from sim.hosted import fork_server
from sim.hosted.servers import Ensemble
from sim.workloads.hosted_writes import OWN_WRITES
from sim.workloads.registry import NoStorage

if TYPE_CHECKING:
    from sim.hosted.process import Main


_settings: dict[tuple[str, str], type] = {}
"""The settings of each `main`, by module and name."""


def _settings_of(main: Main) -> type:
    """Return the parameters of a protocol: the number of copies, and the arguments of `main`."""
    names = main.__module__, main.__qualname__
    if names in _settings:
        return _settings[names]
    copies = parameter(3, "count", "Number of copies of the service.", 1)
    own = [(name, type(default), _parameter(name, default)) for name, default in _defaults(main).items()]
    pickled = {"__reduce__": lambda self: (_restore, (names, astuple(self)))}
    _settings[names] = make_dataclass(
        "Settings", [("nodes", int, copies), *own], namespace=pickled, frozen=True
    )
    return _settings[names]


def _defaults(main: Main) -> dict[str, Any]:
    return {name: each.default for name, each in signature(main).parameters.items()}


def _parameter(name: str, default: Any) -> Any:
    """Return an argument as a setting; a float is a time in seconds."""
    unit = {bool: "flag", int: "count", str: "text", float: "duration"}.get(type(default))
    if unit is None:
        raise UserError(f"the argument {name} needs a default that is a flag, a number or a text")
    value = round(default * SECOND) if unit == "duration" else default
    return parameter(value, cast(Any, unit), "An argument of the service.")


def _restore(names: tuple[str, str], values: tuple[Any, ...]) -> Any:
    if names not in _settings:
        import_module(names[0])
    return _settings[names](*values)


def _arguments(main: Main, settings: Any) -> dict[str, Any]:
    """Return what `main` is called with."""
    return {
        name: getattr(settings, name) / SECOND if isinstance(default, float) else getattr(settings, name)
        for name, default in _defaults(main).items()
    }


def service(
    main: Main,
    servers: Mapping[str, Main | Ensemble] | None = None,
    writes: Iterable[str] = (),
    isolate: Iterable[str] = (),
) -> ProtocolSpec:
    """Return `main`, a function or a coroutine function, as a protocol whose copies want to lead.

    Its arguments have defaults and are settings of the protocol: a float is a time in seconds, `lease: 10s`.
    `servers` run beside them, each on a node of its own that is found by its name. `writes` are functions
    (`module:function`) or servers: each call, and each write to them, is a write that only a leader may do.
    `isolate` names installed packages that keep state in globals; the user's own modules are apart anyway.

    Raises:
        UserError: this is not Linux, greenlet is not installed, or `main` cannot be found by its name.
    """
    if sys.platform != "linux" or not hasattr(os, "fork") or not all(map(find_spec, ("fcntl", "resource"))):
        raise UserError("hosted services need Linux; on Windows use WSL 2, on macOS a container")
    if find_spec("greenlet") is None:
        raise UserError(f"services need greenlet, which is not installed: {install_command('services')}")
    for each in (main, *(each for each in (servers or {}).values() if not isinstance(each, Ensemble))):
        if "<" in each.__qualname__ or each.__module__ == "__main__":
            told = "each node imports it anew, so it must be a function of a module in a file"
            raise UserError(f"{each.__qualname__}: {told}")
    places = _Places(dict(servers or {}))

    def create(host: Any, group: Group, parameters: Any, storage: Any) -> Process:
        from sim.hosted.process import Service
        from sim.hosted.sockets import Names

        named = places.of(group.servers)
        runs = next((places.programs[name] for name, nodes in named.items() if host.id in nodes), main)
        if isinstance(runs, Ensemble):
            return runs.create(host, next(nodes for nodes in named.values() if host.id in nodes), storage)
        names = Names(tuple(dict.fromkeys((*group.contenders, *group.servers))), named)
        if runs is not main:
            return Service(host, names, runs, {}, (), tuple(isolate))
        return Service(host, names, main, _arguments(main, parameters), tuple(writes), tuple(isolate))

    roles = [Role("contender", "n", lambda parameters: parameters.nodes, create, NoStorage)]
    if servers:
        roles.append(Role("server", "s", lambda parameters: places.count, create, places.storage))
    about = (main.__doc__ or f"the service {main.__module__}").partition("\n")[0]
    return ProtocolSpec(
        name=main.__module__,
        summary=about,
        parameters=_settings_of(main),
        roles=tuple(roles),
        check=lambda parameters: (),
        exclusive_leadership=True,
        times_ns=(SECOND // 10, 10 * SECOND),
        workload=OWN_WRITES if writes else None,
        runner=None if fork_server.inside else fork_server.call,
    )


@dataclass(frozen=True, slots=True)
class _Places:
    """Which servers there are, and on how many nodes each."""

    programs: dict[str, Main | Ensemble]

    @property
    def count(self) -> int:
        """The number of their nodes."""
        return sum(each.nodes if isinstance(each, Ensemble) else 1 for each in self.programs.values())

    def of(self, nodes: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
        """Return the nodes of each."""
        left = iter(nodes)
        return {
            name: tuple(islice(left, each.nodes if isinstance(each, Ensemble) else 1))
            for name, each in self.programs.items()
        }

    def storage(self) -> Any:
        """Return a disk that any of them can use."""
        if not any(isinstance(each, Ensemble) for each in self.programs.values()):
            return NoStorage()
        from protocols.zookeeper.history import ZooKeeperStorage

        return ZooKeeperStorage()


def leading(believes: Callable[[], Any]) -> None:
    """Say how this program knows that it leads. What `believes()` returns is true as long as it does.

    It may be a fencing token (an int), or until when the leadership holds: a float, as `time.monotonic()` and
    `time.time()` have it, or a datetime. The engine ends the leadership then, by the node's clock.
    """
    _program().service.believes = believes


def node() -> str:
    """Return the name of the node on which this program runs."""
    name: str = _program().id
    return name


async def synchronous(function: Callable[..., Any], *arguments: Any) -> Any:
    """Call a function that blocks, from a coroutine: on a thread of its own."""
    import asyncio

    return await asyncio.to_thread(function, *arguments)


def _program() -> Any:
    from sim.hosted import stdlib_patches

    if stdlib_patches.current is None or not hasattr(stdlib_patches.current, "service"):
        raise UserError("this is a question for a program that runs in a simulation: call it in `main`")
    return stdlib_patches.current
