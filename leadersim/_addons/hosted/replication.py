"""The writes that leading peers propose, and the form in which the log invariant gets what they apply."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import TYPE_CHECKING

from protocols.api import Entry

if TYPE_CHECKING:
    from leadersim._addons.hosted.process import HostedProcess

FIRST_GAP_S = 0.1
"""The longest wait for a leader's first burst. It doubles with each, so that a long run stays cheap."""
SMALL_BURSTS = (1, 5)
LARGE_BURST = 30
"""The numbers of values in a burst. Those of a large one are padded, so that they fill several batches."""
PADDING = "."


class AppliedValue(Entry):
    """A value that a peer has applied. Its term is unknown, so the evidence shows only the value."""

    def __repr__(self) -> str:
        value = self.command
        return repr(value.rstrip(PADDING) if isinstance(value, str) else value)


def generate_proposals(process: HostedProcess, padding: int) -> Iterator[str]:
    """Yield bursts of unique values while the process leads, and block otherwise."""
    program = process.program
    rng = program.rng
    names = (f"write {number} of {program.id} (pid {program.pid})" for number in count(1))
    while True:
        term = process.term
        gap_s = FIRST_GAP_S
        if term is None:
            process.wait_for_new_term(None)
        while term is not None and process.term == term:
            process.wait_for_new_term(rng.uniform(gap_s / 2, gap_s))
            gap_s *= 2
            length = rng.choice((*SMALL_BURSTS, LARGE_BURST))
            for _ in range(length):
                if process.term == term:
                    yield next(names) + PADDING * (padding if length == LARGE_BURST else 0)
