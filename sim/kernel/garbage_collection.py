"""Keeps Python's garbage collector from wasting time and memory on runs."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Lock

_RUN_THRESHOLDS = (200_000, 50, 100)
_collector_owner = Lock()


@contextmanager
def quiet_collector() -> Iterator[None]:
    """Make cyclic garbage collections rare while a world exists, then restore the caller's settings.

    A world is one large reference cycle. With the default thresholds it would reach the oldest generation,
    which is hardly ever collected, and thousands of short runs would fill the memory. With a high threshold
    it stays in the youngest generation, so the first automatic collection after the run frees it cheaply.

    Use this as a decorator: the world is garbage only once the function has returned.
    """
    if not _collector_owner.acquire(blocking=False):  # another thread's run has raised the thresholds
        yield
        return
    thresholds = gc.get_threshold()
    gc.set_threshold(*_RUN_THRESHOLDS)
    older_counts = gc.get_count()[1:]
    try:
        yield
    finally:
        was_promoted = gc.get_count()[1:] != older_counts
        gc.set_threshold(*thresholds)
        _collector_owner.release()
        if was_promoted:  # the world was large, so a full collection is relatively cheap
            gc.collect()
        elif not gc.isenabled() or not 0 < thresholds[0] < _RUN_THRESHOLDS[0]:  # no automatic one is due
            gc.collect(0)
