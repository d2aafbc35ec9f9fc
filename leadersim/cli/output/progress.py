"""How far a campaign is: one line on stderr, on a terminal, from the first second on."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Event, Lock, Thread
from time import monotonic
from typing import Self, TextIO

from analysis.formatting import format_value, three_digits

PATIENCE_S = 1.0
REFRESH_S = 0.25
BAR = 24
_ERASE = "\r\x1b[K"


class Line:
    """A line that redraws itself in a thread of its own, since a run leaves no time for it.

    Use it as a context, and print within `hidden()`. `text` returns the line after so many seconds.
    """

    def __init__(
        self, text: Callable[[float], str], quiet: bool = False, stream: TextIO | None = None
    ) -> None:
        self.text = text
        self._stream = stream or sys.stderr
        self._shown = False
        self._begun = monotonic()
        self._lock = Lock()
        self._over = Event()
        watched = self._stream.isatty() and os.environ.get("TERM") != "dumb"
        self._thread = Thread(target=self._redraw, daemon=True) if watched and not quiet else None

    def __enter__(self) -> Self:
        """Begin to watch."""
        if self._thread:
            self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Remove the line for good."""
        self._over.set()
        if self._thread:
            self._thread.join()
        self._erase()

    @contextmanager
    def hidden(self) -> Iterator[None]:
        """Keep the line away while something else is printed on the same terminal."""
        with self._lock:
            self._erase()
            yield

    def _redraw(self) -> None:
        wait = PATIENCE_S
        while not self._over.wait(wait):
            wait = REFRESH_S
            with self._lock:
                self._stream.write(f"{_ERASE}{self.text(monotonic() - self._begun)}")
                self._stream.flush()
                self._shown = True

    def _erase(self) -> None:
        if self._shown:
            self._stream.write(_ERASE)
            self._stream.flush()
            self._shown = False


class Progress(Line):
    """How many runs of a campaign are over; count with `advance`. `paced`: with the runs a second."""

    def __init__(
        self, total: int, quiet: bool = False, paced: bool = False, stream: TextIO | None = None
    ) -> None:
        super().__init__(self._told, quiet or not total, stream)
        self._total = total
        self._paced = paced
        self._done = 0
        self._failed = 0

    def advance(self, runs: int = 1, failed: int = 0) -> None:
        """Count runs that are over, and how many of them did not pass."""
        self._done += runs
        self._failed += failed

    def _told(self, elapsed_s: float) -> str:
        pace = f"  {three_digits(self._done / elapsed_s)} runs/s" if self._paced else ""
        return line(self._done, self._total, self._failed, elapsed_s) + pace


def line(done: int, total: int, failed: int, elapsed_s: float) -> str:
    """Return the line: `[####----] 10/20 runs  1 not passed  5s, 5s left`."""
    elapsed = format_value(round(elapsed_s), "seconds")
    if total == 1:
        return f"running, {elapsed}"
    filled = BAR * done // total
    left = f", {format_value(round(elapsed_s * (total - done) / done), 'seconds')} left" if done else ""
    bad = f"  {failed} not passed" if failed else ""
    return f"[{'#' * filled:-<{BAR}}] {done}/{total} runs{bad}  {elapsed}{left}"
