"""What all lease protocols share: a client that leads while its lease lasts, and rules for settings.

A protocol is one module beside this one: settings, messages, server, contender and `SPEC`. A line in
`protocols/registry.py` gives it a name.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, ClassVar, TypeVar

from protocols.api import Assumptions, Group, Handler, Host, NodeId, Process, Refused, Role
from protocols.script import Call, Script, ScriptRunner, Sleep

PPM = 1_000_000
NEVER = 1 << 63
CLOCKS = ("monotonic", "wall")
VALIDITY = ("send", "reply")

RequestId = tuple[int, int]
"""Names a request: the session of its sender, and a serial number."""

T = TypeVar("T")

# Settings -----------------------------------------------------------------------------------------


def seconds(length_ns: int) -> str:
    """Return a length as text, in seconds."""
    return f"{length_ns / 1e9:g} s"


def shortened(length_ns: int, rate_bound: float) -> int:
    """Return how long a holder may count on a lease of that length, in ns on its own clock.

    With all clocks within `rate_bound` of true time (0.001: 1,000 ppm) that time ends before the
    grantor, whose clock is the fastest, sees the end of `length_ns`, even if the holder's is the
    slowest: V / (1 - r) <= T / (1 + r).

    Source: Gray and Cheriton, Leases, SOSP 1989 (the term is shortened by the error of the clocks).
    """
    ppm = round(rate_bound * PPM)
    return length_ns * (PPM - ppm) // (PPM + ppm)


def assume_bounds(parameters: Any) -> Assumptions:
    """Return the assumptions of a lease that is shortened by `rate_bound` and `pause_bound`."""
    return Assumptions(clock_rate_ppm=round(parameters.rate_bound * PPM), pause_ns=parameters.pause_bound)


def one_of(name: str, value: str, known: tuple[str, ...]) -> Iterator[str]:
    """Yield a sentence unless a text parameter has one of the known values."""
    if value not in known:
        yield f"{name} is one of {', '.join(known)}, not {value!r}"


def clock_must_not_step(name: str, clock: str) -> Iterator[str]:
    """Yield a sentence if a lease is measured on a clock that may be set."""
    if clock == "wall":
        yield f"{name}: a wall clock may be set, and a lease measured on it then ends early or late"


def rate_is_a_share(rate_bound: float) -> Iterator[str]:
    """Yield a sentence if a bound on clock rates leaves nothing of a lease."""
    if not 0 <= rate_bound < 1:
        yield f"rate_bound is a share of at least 0 and less than 100%, not {rate_bound:g}"


def renewed_in_time(interval_ns: int, validity_ns: int) -> Iterator[str]:
    """Yield a sentence if a lease ends before its first renewal."""
    if interval_ns >= validity_ns:
        yield (
            f"a lease that its holder counts on for {seconds(validity_ns)} must be renewed earlier than "
            f"{seconds(interval_ns)} after it was granted, or it ends before its first renewal"
        )


# Roles --------------------------------------------------------------------------------------------


class EmptyStorage:
    """The disk of a process that saves nothing."""

    def apply(self, record: Any) -> None:
        """Keep nothing."""

    def copy(self) -> EmptyStorage:
        """Return itself: there is nothing to change."""
        return self


class Image:
    """What a process finds on its disk after a crash: the last record of each class that it saved."""

    def __init__(self, *records: Any) -> None:
        self._last = {type(record): record for record in records}

    def apply(self, record: Any) -> None:
        """Replace the last record of that class."""
        self._last[type(record)] = record

    def copy(self) -> Image:
        """Return an independent copy."""
        return Image(*self._last.values())

    def last(self, kind: type[T]) -> T | None:
        """Return the last record of that class; None: there is none."""
        return self._last.get(kind)


Create = Callable[[Host, Group, Any, Any], Process]


def contender_role(create: Create) -> Role:
    """Return the role of the contenders n1, n2 ...; a crash makes them forget everything."""
    return Role("contender", "n", lambda parameters: parameters.nodes, create, EmptyStorage)


def server_role(create: Create, count: Callable[[Any], int] = lambda parameters: 1) -> Role:
    """Return the role of the servers s1, s2 ...; each keeps the last record of each class."""
    return Role("server", "s", count, create, Image)


# The client ---------------------------------------------------------------------------------------


def clock_of(host: Host, name: str) -> Callable[[], int]:
    """Return the clock of that name: monotonic or wall."""
    return host.wall if name == "wall" else host.now


class Contender:
    """A client that wants to lead. Its script acquires the leadership, keeps it, and starts again.

    A subclass writes `run`; if that calls `keep`, then `renew` and `release` too. `replies` are the classes
    of messages that its calls wait for.
    """

    replies: ClassVar[tuple[type, ...]] = ()

    def __init__(self, host: Host, clock: str = "monotonic") -> None:
        self.host = host
        self.clock = clock_of(host, clock)
        self.term: int | None = None
        self.valid_until = NEVER  # on `clock`
        self._end = host.timer("lease end", self._on_end)
        self._release_at: int | None = None
        self._resignation = host.timer("resignation", self._on_resignation)
        self._known: tuple[NodeId, int] | None = None
        self._serial = 0
        # Tells the requests of this incarnation from those of earlier ones, which may still arrive.
        self._session = host.random.randrange(0, 1 << 62)
        self._script = ScriptRunner(host, self.run())
        self.handlers: Mapping[type, Handler] = {
            **dict.fromkeys(self.replies, self._script.on_reply),
            Refused: lambda source, refused: self._script.on_refused(refused.target),
        }

    def start(self) -> None:
        """Run the script up to its first wait."""
        self._script.start()

    def run(self) -> Script:
        """Acquire the leadership, keep it, and start again when it is lost."""
        raise NotImplementedError

    # Leading ------------------------------------------------------------------------------------

    def leads(self) -> int | None:
        """Return the term under which this contender leads by its own clock; None: it does not lead."""
        return self.term if self.clock() < self.valid_until else None

    def lead(self, term: int) -> None:
        """Lead from now on, under `term`."""
        if term != self.term:
            self.term = term
            self._release_at = None
            self.host.lead(term)
            self.learn(self.host.id, term)

    def hold(self, term: int, until_ns: int) -> None:
        """Lead under `term` until the own clock shows `until_ns`; not at all if that has passed."""
        left = until_ns - self.clock()
        if left > 0:
            self.valid_until = until_ns
            self._end.set(left)
            self.lead(term)

    def lose(self, reason: str) -> None:
        """Lead no longer; harmless if this contender does not lead."""
        self._end.cancel()
        if self.term is not None:
            self.term = None
            self.host.follow(reason)

    def learn(self, leader: NodeId, term: int) -> None:
        """Report the leader, if that is news."""
        if (leader, term) != self._known:
            self._known = leader, term
            self.host.note("leader_known", leader, term)

    def _on_end(self) -> None:
        left = self.valid_until - self.clock()
        if left > 0:  # the wall clock was set back meanwhile
            self._end.set(left)
        else:
            self.lose("expired")
            self._script.wake()

    # Keeping the leadership, and giving it up ----------------------------------------------------

    def keep(self, hold_for_ns: int, interval_ns: int, retry: Callable[[], int]) -> Script:
        """Renew every `interval_ns` until the leadership is lost, or given up after `hold_for_ns`.

        A renewal that failed is tried again after `retry()`.
        """
        self.begin_tenure(hold_for_ns)
        pause = interval_ns
        while self.term is not None:
            yield from self.rest(pause)
            if self.is_tenure_over():
                term = self.term
                self.lose("released")  # first: the other order lets two act (client-go, ReleaseOnCancel)
                yield from self.release(term)
            elif self.term is not None:
                pause = interval_ns if (yield from self.renew(self.term)) else retry()

    def renew(self, term: int) -> Script:
        """Ask for a longer lease; return False if that failed and must be tried again."""
        raise NotImplementedError

    def release(self, term: int | None) -> Script:
        """Tell the service that the lease is free; None: it had ended by itself just before."""
        yield from ()

    def settle(self, term: int, renewed: bool, until_ns: int, reason: str = "not renewed") -> bool:
        """Hold a renewed lease until `until_ns`, lose another; return False if it has ended meanwhile."""
        if self.term != term:
            return False
        if renewed:
            self.hold(term, until_ns)
        else:
            self.lose(reason)
        return True

    def resign(self) -> None:
        """Give the leadership up as soon as possible, in the way that the protocol has for it."""
        if self.term is not None:
            self._release_at = self.host.now()
            self._resignation.set(0)  # not from within the script, which may be running

    def _on_resignation(self) -> None:
        if self.term is not None:
            self._script.wake()

    def begin_tenure(self, hold_for_ns: int) -> None:
        """Remember when to give the leadership up; 0: never, unless asked to resign."""
        if hold_for_ns and self._release_at is None:
            self._release_at = self.host.now() + hold_for_ns

    def is_tenure_over(self) -> bool:
        """Return whether it is time to give the leadership up."""
        return self._release_at is not None and self.host.now() >= self._release_at

    # Waiting and asking -------------------------------------------------------------------------

    def rest(self, length_ns: int) -> Script:
        """Sleep, but not beyond the end of the tenure."""
        if self._release_at is not None:
            length_ns = min(length_ns, max(self._release_at - self.host.now(), 0))
        yield Sleep(length_ns)

    def stagger(self, interval_ns: int) -> Script:
        """Wait for a random part of an interval, so that processes do not poll in step."""
        yield Sleep(self.host.random.randrange(0, max(interval_ns, 1)))

    def next_request(self) -> RequestId:
        """Return a name for a request that no other request of this contender has."""
        self._serial += 1
        return self._session, self._serial

    def call(self, to: NodeId, message: Any, timeout_ns: int, but: type | None = None) -> Call:
        """Return a call whose reply is the one that carries the `request` of `message`, but not of `but`."""
        request = message.request

        def matches(source: NodeId, reply: Any) -> bool:
            return reply.request == request and type(reply) is not but

        return Call(to, message, timeout_ns, matches)
