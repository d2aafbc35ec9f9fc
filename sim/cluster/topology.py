"""The nodes and links of a scenario. They do not depend on the seed, so runs can share them."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Any

from protocols.api import Group, ProtocolSpec, Role, Workload
from sim.engine.network.latency import FirstDraws
from sim.engine.network.spec import LinkSpec
from sim.rng.distributions import Constant
from sim.schema import selectors

if TYPE_CHECKING:
    from sim.scenario import Scenario


class Topology:
    """The nodes of a scenario with their roles, and the configuration of each link."""

    def __init__(self, scenario: Scenario, protocol: ProtocolSpec | None = None) -> None:
        """Compute the topology. `protocol` replaces the scenario's, with the same parameters."""
        self.scenario = scenario
        self.protocol: ProtocolSpec = protocol or scenario.protocol.spec
        self.parameters = parameters = scenario.protocol.parameters
        self.roles: dict[str, Role] = {  # of each node of the protocol, in order: n1, n2 ...
            f"{role.prefix}{number}": role
            for role in self.protocol.roles
            for number in range(1, role.count(parameters) + 1)
        }
        clients: tuple[str, ...] = ()
        resources: tuple[str, ...] = ()
        self.workload: Workload | None = self.protocol.workload
        self.workload_parameters: Any = None
        if self.workload is None and scenario.workload is not None:
            self.workload, self.workload_parameters = scenario.workload.spec, scenario.workload.parameters
        if self.workload is not None:
            clients = self.workload.clients(self.workload_parameters)
            resources = self.workload.resources(self.workload_parameters, self.protocol)
        contenders = tuple(name for name, role in self.roles.items() if role.name == "contender")
        servers = tuple(name for name, role in self.roles.items() if role.name == "server")
        # Without a server role, the contenders decide among themselves.
        self.group = Group(contenders, servers or contenders, clients, resources)
        regions = scenario.network.regions
        self.regions: dict[str, str] = dict(regions.place) if regions else {}  # node -> region
        self.link: Callable[[str, str], LinkSpec] = cache(self._link)
        self._first_draws: FirstDraws | None = None

    def first_draws(self, nodes: Iterable[str]) -> FirstDraws:
        """Return the cached `FirstDraws` of the links. `nodes` must be the same in every call."""
        if self._first_draws is None:
            self._first_draws = FirstDraws(tuple(nodes), self.link)
        return self._first_draws

    def _link(self, source: str, target: str) -> LinkSpec:
        """Return the configuration of the link from `source` to `target` without faults."""
        spec = self._default_link(source, target)
        for override in self.scenario.network.links:
            if source in self._nodes(override.source) and target in self._nodes(override.target):
                spec = replace(spec, **override.changes())
        return spec

    def _default_link(self, source: str, target: str) -> LinkSpec:
        """Return the default link, with the measured latency if both nodes are placed in regions."""
        network = self.scenario.network
        default = LinkSpec(**network.changes())
        regions = network.regions
        if regions is None or source not in self.regions or target not in self.regions:
            return default
        one_way = regions.one_way_ns[self.regions[source], self.regions[target]]
        jitter = None if regions.jitter == Constant(0) else regions.jitter
        return replace(default, latency=Constant(one_way), extra_latency=jitter)

    def _nodes(self, selector: selectors.Selector) -> tuple[str, ...]:
        """Resolve a static selector: names, roles, regions or `all`."""
        if isinstance(selector, selectors.Several):
            return tuple(node for part in selector.parts for node in self._nodes(part))
        if isinstance(selector, selectors.Node):
            return (selector.name,)
        if isinstance(selector, selectors.Role):
            role: tuple[str, ...] = getattr(self.group, selector.name)
            return role
        if isinstance(selector, selectors.Region):
            return tuple(node for node, region in self.regions.items() if region == selector.name)
        return (*self.group.contenders, *self.group.servers)
