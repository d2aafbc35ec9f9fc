"""Tells whether a leader belongs to an old term. The liveness checks of both engines use it."""

from collections.abc import Callable, Container

from protocols.api import Group, ProtocolSpec


class OldLeaders:
    """Remembers the terms in which the contenders have led.

    A cluster has not recovered while its leader has a successor, because a fenced store rejects such a
    leader, whatever the leader itself believes:

        n1 leads in term 1    n2 leads in term 2, and crashes    n3 ignores n1, but never campaigns

    Args:
        spec: The protocol.
        parameters: An instance of its parameters class.
        group: The names of the nodes.
        is_guaranteed: Returns whether the protocol still guarantees the property of that name.
    """

    def __init__(
        self, spec: ProtocolSpec, parameters: object, group: Group, is_guaranteed: Callable[[str], bool]
    ) -> None:
        self._is_guaranteed = is_guaranteed
        self._are_terms_granted = "majority_vote" in spec.guarantees_for(parameters) or group.has_lock_service
        # A database returns to its old primary if a failover is abandoned after the promotion. A user's
        # service does not declare whether its terms outlast a restart.
        self._may_return_to_old_term = spec.replication or spec.is_service
        self._last_terms: dict[str, int] = {}
        self._last_elected = ""

    def note_leader(self, node: str, term: int) -> None:
        """Note that a contender leads in a term. Leave out the terms that leadersim has invented."""
        self._last_terms[node] = term
        self._last_elected = node

    def find_successor(self, leader: str, term: int, running: Container[str]) -> str | None:
        """Return a node that has led in a later term than the leader, which therefore has to step down.

        If neither a majority nor a lock service grants the terms, as in the bully algorithm, a later term may
        be known only to its own leader. It then counts only if that node is running.
        """
        # Some protocols, such as kazoo's election, do not promise that an old leader steps down.
        must_step_down = self._is_guaranteed("lasting_split") and not self._may_return_to_old_term
        # If terms need not increase, the node that was elected last is not an old leader, whatever its term.
        is_newest = leader == self._last_elected and not self._is_guaranteed("token_order")
        if is_newest or not must_step_down:
            return None
        for node, last_term in self._last_terms.items():
            if last_term > term and (self._are_terms_granted or node in running):
                return node
        return None
