"""Sends the commands of the fault `delete_lock` to the servers, and records what they have deleted."""

from protocols.api import DeleteLock
from sim.trace.records import BecameLeader, LockDeleted
from sim.world import World


class LockDeletions:
    """The deletions of one run. A replicated store executes them later than they were asked for, or never."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._sessions: dict[int, str] = {}  # the client of each
        self._asked: list[tuple[int, int]] = []  # by serial: the index of the fault, and the time
        self._done: set[tuple[int, str]] = set()  # each replica reports them, also after a restart
        world.trace.listen("session_granted", self._on_session_granted)
        world.trace.listen("lock_deleted", self._on_lock_deleted)

    def request(self, fault: int, owners: tuple[str, ...], prefix: str, only_holder: bool) -> None:
        """Send a command to the servers that are up, for the entry of `faults:` with the index `fault`."""
        world = self._world
        if only_holder and world.protocol.is_hosted:
            # A program's keys need not form a queue: the oldest may be the heartbeat of a standby.
            leaders = tuple(record.node for record in world.trace.events if type(record) is BecameLeader)
            owners = leaders[-1:]
            only_holder = False
        command = DeleteLock(len(self._asked), owners, dict(self._sessions), prefix, only_holder)
        self._asked.append((fault, world.now))
        for name in world.protocol.lock_servers or world.servers:
            if world.nodes[name].up:
                world.nodes[name].receive(name, command)

    def _on_session_granted(self, server: str, session: int, client: str) -> None:
        self._sessions[session] = client

    def _on_lock_deleted(self, server: str, serial: int, owner: str) -> None:
        if serial < len(self._asked) and (serial, owner) not in self._done:
            self._done.add((serial, owner))
            self._world.trace.add_event(LockDeleted(self._world.now, owner, *self._asked[serial]))
            self._world.lose_state((owner,), f"{owner}'s lock was deleted")
