"""The voters that the servers of a cluster use, which decide whether it must recover."""

from collections.abc import Iterable


class Voters:
    """Follows the `membership` events of a run. The liveness checks of both engines use it."""

    def __init__(self) -> None:
        self._current: dict[str, list[set[str]]] = {}  # by server; two sets during a joint change
        self._replaced: list[set[str]] = []

    def on_membership(
        self, node: str, voters: tuple[str, ...], outgoing: tuple[str, ...], learners: tuple[str, ...]
    ) -> None:
        """Note the configuration that a server now uses."""
        self._replaced += self._current.get(node, ())
        self._current[node] = [set(voters), set(outgoing or voters)]

    def forget_replaced(self) -> None:
        """Begin a recovery. Configurations that were replaced before it cannot hinder it."""
        self._replaced.clear()

    def is_own_voter(self, node: str) -> bool:
        """Return whether a server is a voter in the configuration that it uses itself."""
        return any(node in voters for voters in self._current.get(node, [{node}]))

    def is_left_out(self, node: str) -> bool:
        """Return whether a server does not campaign, although another server counts on its vote."""
        return not self.is_own_voter(node) and any(node in voters for voters in self.list_sets(()))

    def list_sets(self, servers: Iterable[str]) -> list[set[str]]:
        """Return each set of voters used since `forget_replaced`. All `servers` vote unless one says more."""
        current = [voters for sets in self._current.values() for voters in sets]
        return current + self._replaced or [set(servers)]
