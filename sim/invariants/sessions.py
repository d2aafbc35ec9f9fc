"""Opt-in invariants about Zab's transaction order and about client sessions."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

from protocols.api import Entry
from sim.invariants.base import Invariant, forget_oldest, show
from sim.invariants.log import LogInvariant

COUNTER_BITS = 32


@dataclass
class PrimaryOrder(LogInvariant):
    """Each process applies epochs in order, and the transactions of an epoch in order and without gaps.

    These are Zab's primary order and primary integrity (DSN 2011, §III). Each transaction carries a zxid,
    with the primary's epoch in the high 32 bits and a counter in the low 32 bits.
    """

    name = "primary_order"

    # The last applied zxid by node; None after a snapshot.
    _last: dict[str, int | None] = field(default_factory=dict)

    def on_applied(self, node: str, first_index: int, entries: Sequence[Entry]) -> None:
        """Check each zxid against its entry's epoch and the previous zxid."""
        last = self._last.get(node, 0)
        for entry in entries:
            zxid: int = entry.command.zxid
            if zxid >> COUNTER_BITS != entry.term:
                self.report((node, zxid), (node,), f"{show(entry)} has a zxid of another epoch")
            if last is not None:
                self._compare(node, last, zxid)
            last = zxid
        self._last[node] = last

    def _compare(self, node: str, last: int, zxid: int) -> None:
        if zxid >> COUNTER_BITS == last >> COUNTER_BITS:  # the same epoch
            is_next = zxid == last + 1
        else:
            counter = zxid & ((1 << COUNTER_BITS) - 1)
            is_next = zxid > last and counter == 1
        if not is_next:
            self.report((node, last, zxid), (node,), f"{node} applied zxid {zxid:#x} after {last:#x}")

    def on_restored(self, node: str, index: int, epoch: int) -> None:
        """Skip the next comparison, because a snapshot reports its last epoch but not its last zxid."""
        self._last[node] = None

    def on_crashed(self, node: str) -> None:
        """Start over, because the applied state is volatile."""
        self._last.pop(node, None)


@dataclass
class EphemeralLifetime(Invariant):
    """An ephemeral znode exists exactly as long as its session, unless it is deleted explicitly.

    "Ephemeral: clients create such znodes, and they either delete them explicitly, or let the system remove
    them automatically when the session that creates them terminates" (ZooKeeper, USENIX ATC 2010, §2.2).
    """

    name = "ephemeral_lifetime"

    _open: dict[str, set[int]] = field(default_factory=dict)  # by server
    _owners: dict[str, dict[str, int]] = field(default_factory=dict)  # by server: path -> session
    # Servers restored from a snapshot of unknown contents.
    _from_snapshot: set[str] = field(default_factory=set)
    _has_znodes: bool = False

    def has_checked(self) -> bool:
        """Return whether any ephemeral znode has been created."""
        return self._has_znodes

    def on_session_opened(self, node: str, session: int) -> None:
        """Record the session."""
        self._open.setdefault(node, set()).add(session)

    def on_znode_created(self, node: str, path: str, session: int) -> None:
        """Check that the znode's session is open."""
        self._has_znodes = True
        self._owners.setdefault(node, {})[path] = session
        if session not in self._open.get(node, ()) and node not in self._from_snapshot:
            evidence = f"{node} created {path} for session {session}, which is closed"
            self.report((node, path), (node,), evidence)

    def on_znode_removed(self, node: str, path: str, by: int, deleted: bool) -> None:
        """Check that the znode was deleted explicitly or removed with its own session."""
        owner = self._owners.get(node, {}).pop(path, None)
        if owner is not None and not deleted and by != owner:
            evidence = f"{node} removed {path} of session {owner} at the end of session {by}"
            self.report((node, path), (node,), evidence)

    def on_session_closed(self, node: str, session: int) -> None:
        """Check that none of the session's znodes remain."""
        self._open.get(node, set()).discard(session)
        for path, owner in self._owners.get(node, {}).items():
            if owner == session:
                evidence = f"{node} still has {path} of session {session}, which is closed"
                self.report((node, path), (node,), evidence)

    def on_restored(self, node: str, index: int, epoch: int) -> None:
        """Forget the server's state, because the contents of the snapshot are unknown."""
        self.on_crashed(node)
        self._from_snapshot.add(node)

    def on_crashed(self, node: str) -> None:
        """Forget the server's state. The next incarnation replays its history."""
        self._open.pop(node, None)
        self._owners.pop(node, None)
        self._from_snapshot.discard(node)


@dataclass
class SessionLifetime(Invariant):
    """No leader ends a session before its deadline, or renews a session that it has expired.

    Clients rely on both (Gray and Cheriton, "Leases", SOSP 1989). Such a bug only rarely makes two clients
    lead, so the server is checked directly, against its own monotonic clock however much that drifts. A new
    leader owes each session the time that remains on its predecessor's clock. It may renew a session that
    its predecessor found expired, because that decision may have been lost.

    A deposed leader must not go on renewing a session that its successor has expired. That is checked only
    while its disk stalls. One that was paused or cut off cannot know better until its next timer or message.
    """

    name = "session_lifetime"

    # The deadline of each session, by leader. None means that the session has expired.
    _deadlines: defaultdict[str, dict[int, int | None]] = field(default_factory=lambda: defaultdict(dict))
    _newest: tuple[int, str] | None = None  # the term and name of the newest leader
    _clients: dict[int, str] = field(default_factory=dict)  # by session
    _terms: dict[str, int] = field(default_factory=dict)  # the last in which each server led
    _expired_by: dict[int, tuple[int, str]] = field(default_factory=dict)  # the newest term and its leader

    def has_checked(self) -> bool:
        """Return whether any leader has kept the deadline of a session."""
        return any(self._deadlines.values())

    def on_session_granted(self, node: str, session: int, client: str) -> None:
        """Remember whose session it is."""
        self._clients[session] = client
        forget_oldest(self._clients)

    def on_service_led(self, node: str, term: int) -> None:
        """Move the deadlines of the previous leader to the new leader's clock."""
        inherited: dict[int, int | None] = {}
        if self._newest is not None and self._newest[0] < term:
            previous = self._newest[1]
            offset = self.view.clock(node) - self.view.clock(previous)
            inherited = {key: at + offset for key, at in self._deadlines[previous].items() if at is not None}
        self._deadlines[node] = inherited
        self._terms[node] = term
        self._newest = max(self._newest or (term, node), (term, node))

    def on_session_inherited(self, node: str, session: int, duration: int) -> None:
        """Check that the new leader's deadline is not earlier than the one that the client was given."""
        self._expired_by.pop(session, None)
        deadline = self._deadlines[node].get(session)
        planned = self.view.clock(node) + duration
        if deadline is not None and planned < deadline:
            evidence = (
                f"the new leader {node} shortened session {session} by {(deadline - planned) / 1e9:.3g} s"
            )
            self.report((node, session), (node,), evidence)

    def on_session_renewed(self, node: str, session: int, duration: int) -> None:
        """Check that the session has not expired, and record its new deadline."""
        deadlines = self._deadlines[node]
        if deadlines.get(session, 0) is None:
            self.report((node, session), (node,), f"{node} renewed session {session}, which had expired")
        deadlines[session] = self.view.clock(node) + duration
        forget_oldest(deadlines)

    def on_session_renewed_in_stall(self, node: str, session: int) -> None:
        """Check that no newer leader has expired the session."""
        term, successor = self._expired_by.get(session, (0, ""))
        if term > self._terms.get(node, 0):
            client = self._clients.get(session, "a client")
            evidence = (
                f"the deposed leader {node} still renewed the session of {client}, which had expired at the "
                f"new leader {successor}"
            )
            self.report((node, session), (node, successor), evidence)

    def on_session_expired(self, node: str, session: int) -> None:
        """Check that the session's deadline has passed."""
        deadlines = self._deadlines[node]
        deadline = deadlines.get(session)
        now = self.view.clock(node)
        if deadline is not None and now < deadline:
            evidence = f"{node} expired session {session} {(deadline - now) / 1e9:.3g} s early"
            self.report((node, session), (node,), evidence)
        deadlines[session] = None
        forget_oldest(deadlines)
        leader = self._terms.get(node, 0), node
        self._expired_by[session] = max(leader, self._expired_by.get(session, leader))
        forget_oldest(self._expired_by)

    def on_session_revoked(self, node: str, session: int, by: str) -> None:
        """Check that a deposed leader has not ended a session before the deadline of its successor."""
        deadline = self._deadlines[node].pop(session, None)
        now = self.view.clock(node)
        if deadline is not None and now < deadline:
            client = self._clients.get(session, "a client")
            evidence = (
                f"the deposed leader {by} revoked the session of {client}, which had "
                f"{(deadline - now) / 1e9:.3g} s left at the new leader {node}"
            )
            self.report((by, session), (by, node), evidence)
