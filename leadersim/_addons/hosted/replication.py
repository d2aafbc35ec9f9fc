"""The writes of a peer: those that it proposes while it leads, and those that it reports as applied."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count

from leadersim._addons.hosted.scheduler import Program, Waiter
from leadersim._addons.hosted.stdlib import patches
from protocols.api import Entry

FIRST_GAP_S = 0.1
"""The longest wait for a leader's first burst. It doubles with each, so that a long run stays cheap."""
SMALL_BURSTS = (1, 5)
LARGE_BURST = 30
"""The numbers of values in a burst. Those of a large one are padded, so that they fill several batches."""
INDEX_MAX = 1_000_000
"""More writes than a run can make. A larger index is a value in the wrong place, and would never recur."""
PADDING = "."


class AppliedValue(Entry):
    """A value that a peer has applied. Its term is unknown, so the evidence shows only the value."""

    def __repr__(self) -> str:
        value = self.command
        if isinstance(value, str) and value.endswith(4 * PADDING):
            value = value.rstrip(PADDING) + 3 * PADDING
        return repr(value)


class Replica:
    """Implements `applied` and `proposals` for one process."""

    def __init__(self, program: Program, has_servers: bool) -> None:
        self._program = program
        self._has_servers = has_servers
        self._term: int | None = None
        self._waiters: list[Waiter] = []
        self._numbers = count(1)
        self._next_index = 1

    def report_applied(self, index: int, value: str | bytes | int) -> None:
        """Pass a write to the invariant. Misuse ends the run, since libraries catch what a command raises."""
        if self._has_servers:  # etcd and ZooKeeper report their own logs to the same invariant
            patches.abort("`applied` is for peers that replicate a log, but this service has `servers`")
        if type(index) is not int or not 1 <= index <= INDEX_MAX:
            patches.abort(
                f"`applied`: the index is {index!r}; count the applied writes from 1 to {INDEX_MAX:,}"
            )
        if type(value) not in (str, bytes, int):  # each copy has its own classes, whose objects all differ
            patches.abort(
                f"`applied`: the value has the type {type(value).__name__}; pass a str, bytes or int"
            )
        if value == index:  # such values could never differ
            patches.abort("`applied`: the value equals its index; pass the write itself, as text")
        host = self._program.host
        if index != self._next_index:  # a snapshot, a replay, or an acknowledgement
            host.note("restored", index - 1, 0)
        self._next_index = index + 1
        host.note("applied", index, (AppliedValue(0, value),))

    def set_term(self, term: int | None) -> None:
        """Note the term that the process now leads, or None, and wake those who wait for proposals."""
        self._term = term
        while self._waiters:
            self._waiters.pop().wake()
            self._program.resume()

    def propose(self, padding: int) -> Iterator[str]:
        """Yield bursts of unique values while the process leads, and block otherwise."""
        program = self._program
        while True:
            term = self._term
            gap_s = FIRST_GAP_S
            if term is None:
                self._wait_for_new_term(None)
            while term is not None and self._term == term:
                self._wait_for_new_term(program.rng.uniform(gap_s / 2, gap_s))
                gap_s *= 2
                length = program.rng.choice((*SMALL_BURSTS, LARGE_BURST))
                filler = PADDING * padding if length == LARGE_BURST else ""
                for _ in range(length):
                    if self._term == term:
                        yield f"write {next(self._numbers)} of {program.id} (pid {program.pid}){filler}"

    def _wait_for_new_term(self, seconds: float | None) -> None:
        waiter = self._program.waiter()
        self._waiters.append(waiter)
        self._program.park(waiter, seconds)
