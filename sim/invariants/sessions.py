"""What is checked only where a protocol promises it: the order of Zab, and the sessions of clients."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from protocols.api import Entry
from sim.invariants.base import History, Invariant, Report, forget_oldest, show

COUNTER_BITS = 32


class PrimaryOrder(Invariant):
    """Each process applies the transactions of each epoch in order and without gaps, epochs in order.

    That is the primary order and the primary integrity of Zab (DSN 2011, §III). Transactions carry their
    zxid: the epoch of the primary in the high half, a counter in the low one.
    """

    name = "primary_order"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._last: dict[str, int | None] = {}  # by node: the newest zxid; None: that of a snapshot

    def applied(self, node: str, first_index: int, entries: Sequence[Entry]) -> None:
        """Compare each zxid with the one before it."""
        last = self._last.get(node, 0)
        for entry in entries:
            zxid: int = entry.command.zxid
            if zxid >> COUNTER_BITS != entry.term:
                self.violated((node, zxid), (node,), f"{show(entry)} is not of its epoch")
            if last is not None:
                self._compare(node, last, zxid)
            last = zxid
        self._last[node] = last

    def _compare(self, node: str, last: int, zxid: int) -> None:
        same = zxid >> COUNTER_BITS == last >> COUNTER_BITS
        first_of_epoch = zxid & ((1 << COUNTER_BITS) - 1) == 1
        if zxid == last + 1 if same else zxid > last and first_of_epoch:
            return
        self.violated((node, last, zxid), (node,), f"{node} applied zxid {zxid:#x} after {last:#x}")

    def restored(self, node: str, index: int, epoch: int) -> None:
        """A snapshot says which epoch it ends in, and not which zxid."""
        self._last[node] = None

    def crashed(self, node: str) -> None:
        """What was applied is volatile; the next incarnation begins again."""
        self._last.pop(node, None)


class EphemeralLifetime(Invariant):
    """An ephemeral node never outlives its session, and never dies before it unless it is deleted.

    "Ephemeral: clients create such znodes, and they either delete them explicitly, or let the system remove
    them automatically when the session that creates them terminates" (ZooKeeper, USENIX ATC 2010, §2.2).
    """

    name = "ephemeral_lifetime"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._open: dict[str, set[int]] = {}  # by server
        self._owners: dict[str, dict[str, int]] = {}  # by server: path -> session
        self._partial: set[str] = set()  # servers that began with a snapshot, whose contents are not known

    def session_opened(self, node: str, session: int) -> None:
        """Remember it."""
        self._open.setdefault(node, set()).add(session)

    def znode_created(self, node: str, path: str, session: int) -> None:
        """An ephemeral node needs an open session."""
        self._owners.setdefault(node, {})[path] = session
        if session not in self._open.get(node, ()) and node not in self._partial:
            evidence = f"{node} created {path} for session {session}, which is over"
            self.violated((node, path), (node,), evidence)

    def znode_removed(self, node: str, path: str, by: int, deleted: bool) -> None:
        """An ephemeral node that is not deleted ends with its own session only."""
        owner = self._owners.get(node, {}).pop(path, None)
        if owner is not None and not deleted and by != owner:
            evidence = f"{node} removed {path} of session {owner} at the end of session {by}"
            self.violated((node, path), (node,), evidence)

    def session_closed(self, node: str, session: int) -> None:
        """Nothing of the session may be left."""
        self._open.get(node, set()).discard(session)
        for path, owner in self._owners.get(node, {}).items():
            if owner == session:
                evidence = f"{node} keeps {path} of session {session}, which is over"
                self.violated((node, path), (node,), evidence)

    def restored(self, node: str, index: int, epoch: int) -> None:
        """What a snapshot holds is not known."""
        self.crashed(node)
        self._partial.add(node)

    def crashed(self, node: str) -> None:
        """The next incarnation applies its history again."""
        self._open.pop(node, None)
        self._owners.pop(node, None)
        self._partial.discard(node)


class SessionLifetime(Invariant):
    """A leader lets a session last as long as it said, and renews none that it has found expired.

    A client counts on both (Gray and Cheriton, "Leases", SOSP 1989). It takes bad luck until two clients
    lead, so the leader is judged itself. Its monotonic clock counts, however wrong that is. The next leader
    begins anew: the end of a session may have been lost with the last one.
    """

    name = "session_lifetime"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        # When each session ends, by leader; None: it has expired.
        self._ends: defaultdict[str, dict[int, int | None]] = defaultdict(dict)

    def service_led(self, node: str, term: int) -> None:
        """Begin anew."""
        self._ends[node] = {}

    def session_renewed(self, node: str, session: int, length: int) -> None:
        """Remember until when."""
        ends = self._ends[node]
        if ends.get(session, 0) is None:
            self.violated((node, session), (node,), f"{node} renewed session {session}, which had expired")
        ends[session] = self.view.clock(node) + length
        forget_oldest(ends)

    def session_expired(self, node: str, session: int) -> None:
        """Compare with the last renewal."""
        ends = self._ends[node]
        end, now = ends.get(session), self.view.clock(node)
        if end is not None and now < end:
            evidence = f"{node} ended session {session} {(end - now) / 1e9:.3g} s before its time"
            self.violated((node, session), (node,), evidence)
        ends[session] = None
        forget_oldest(ends)
