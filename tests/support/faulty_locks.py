"""Two variants of the lock server whose bugs the fuzzer finds quickly."""

from dataclasses import replace

from protocols.classic import lock_server
from protocols.lease.base import contender_role


class HoldsOn(lock_server.LockContender):
    """A mutant: a holder believes in its lease for a second more."""

    def _valid_until(self, sent: int) -> int:
        return super()._valid_until(sent) + 1_000_000_000


MUTANT = replace(
    lock_server.SPEC, name="lock-mutant", roles=(contender_role(HoldsOn), lock_server.SPEC.roles[1])
)


class FailsAtStart(lock_server.LockContender):
    """A protocol that is not finished."""

    def start(self) -> None:
        raise ValueError("not written yet")


NOT_FINISHED = replace(
    MUTANT, name="lock-not-finished", roles=(contender_role(FailsAtStart), lock_server.SPEC.roles[1])
)
