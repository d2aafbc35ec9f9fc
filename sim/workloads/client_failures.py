"""Records when a client is failing: from sending a request that fails until its next timely success."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.trace.records import ClientFailed

if TYPE_CHECKING:
    from sim.world import World


@dataclass(slots=True)
class _Period:
    """The time until the next timely success. `failed_ns` is when its first failed request was sent."""

    failed_ns: int | None = None
    end_ns: int | None = None
    last_sent_ns: int | None = None  # as in `ClientFailed`
    idle_since_ns: int | None = None


class ClientFailures:
    """Writes the `ClientFailed` records of one incarnation of a client.

    A request fails unless it succeeds within the client timeout. Those that were sent before the first leader
    was ready do not count, nor do those that a pause or a crash of the client interrupts.
    """

    def __init__(self, world: World, client: str) -> None:
        self._world = world
        self._client = client
        self._timeout_ns = world.scenario.client_timeout_ns
        self._period = _Period()
        self._open: dict[int, tuple[int, _Period]] = {}  # when each request was sent, the oldest first
        self._records: list[ClientFailed] = []
        self._last_sent_ns = 0  # when the request that ended last was sent
        self._last_ended_ns = 0
        self._listeners = world.trace.of_node(client)
        self._listeners["paused"].append(self.interrupt)
        self._listeners["crashed"].append(self._on_crash)
        world.finalizers.append(self.interrupt)

    def on_sent(self, serial: int, now_ns: int) -> None:
        """Note that a request was sent for the first time."""
        if now_ns >= self._world.tally.from_ns:
            self._open[serial] = now_ns, self._period

    def on_ended(self, serial: int, now_ns: int, is_ok: bool) -> None:
        """Note that a request succeeded, or that the client gave it up."""
        if serial not in self._open:
            return
        sent_ns, period = self._open.pop(serial)
        if is_ok and now_ns - sent_ns <= self._timeout_ns:
            self._note_idling(sent_ns)
            self._end_period(now_ns)
        else:
            self._fail(sent_ns, period)
        self._last_sent_ns = sent_ns
        self._last_ended_ns = now_ns

    def is_failing(self) -> bool:
        """Return whether a request has failed since the last timely success."""
        return self._period.failed_ns is not None

    def was_failing_after(self, at_ns: int) -> bool:
        """Return whether the client's last failure lasted beyond `at_ns`, or a request is overdue now.

        A failure that still lasts does not count here; see `is_failing`.
        """
        if self._records and self._records[-1].at_ns > at_ns:
            return True
        return any(self._world.now - sent_ns > self._timeout_ns for sent_ns, _ in self._open.values())

    def was_mostly_served(self, since_ns: int) -> bool:
        """Return whether the failures that have ended took less than half of the time since `since_ns`."""
        # A period is recorded again if an earlier request turns out to have failed too.
        start_by_end_ns = {record.until_ns: record.since_ns for record in self._records}
        failing_ns = 0
        for to_ns, from_ns in start_by_end_ns.items():
            if to_ns > since_ns:
                failing_ns += to_ns - max(from_ns, since_ns)
        return 2 * failing_ns < self._world.now - since_ns

    def has_slow_request(self, sent_by_ns: int) -> bool:
        """Return whether a request that followed the last timely success has waited a tenth of the timeout.

        Most requests take far less, so this one may be about to fail. Those sent after `sent_by_ns` are
        ignored.
        """
        for sent_ns, period in self._open.values():
            if period is self._period:
                is_slow = 10 * (self._world.now - sent_ns) > self._timeout_ns
                return is_slow and sent_ns <= sent_by_ns
        return False

    def interrupt(self, *event: object) -> None:
        """Note that the client has stopped sending, or that the run has ended."""
        for sent_ns, period in self._open.values():
            if self._world.now - sent_ns > self._timeout_ns:
                self._fail(sent_ns, period)
        self._note_idling(self._world.now)
        self._open.clear()
        self._end_period(self._world.now)

    def _on_crash(self, node: str) -> None:
        self.interrupt()
        # The next incarnation has listeners of its own. The old lists stay whole, since one is being read.
        for kind, own in (("paused", self.interrupt), ("crashed", self._on_crash)):
            self._listeners[kind] = [listener for listener in self._listeners[kind] if listener != own]

    def _note_idling(self, until_ns: int) -> None:
        """Note in the current period if the client has had no request for longer than its timeout."""
        if not self._open and until_ns - self._last_ended_ns > self._timeout_ns:
            self._period.last_sent_ns = self._last_sent_ns
            self._period.idle_since_ns = self._last_ended_ns

    def _fail(self, sent_ns: int, period: _Period) -> None:
        if period.failed_ns is None or sent_ns < period.failed_ns:
            period.failed_ns = sent_ns
            self._record(period)

    def _end_period(self, now_ns: int) -> None:
        self._period.end_ns = now_ns
        self._record(self._period)
        self._period = _Period()

    def _record(self, period: _Period) -> None:
        """Record a period once it has both ended and a failure. Either may be known first."""
        if period.failed_ns is not None and period.end_ns is not None:
            record = ClientFailed(
                self._world.now,
                self._client,
                since_ns=period.failed_ns,
                until_ns=period.end_ns,
                last_sent_ns=period.last_sent_ns,
                idle_since_ns=period.idle_since_ns,
            )
            self._world.trace.add_observation(record)
            self._records.append(record)
