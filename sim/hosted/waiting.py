"""Finds the lines at which the threads and tasks of a program wait, which explain why it is stuck."""

from __future__ import annotations

from collections.abc import Iterator
from types import FrameType
from typing import Any

from sim.hosted import uncaught
from sim.hosted.scheduler import Program
from sim.hosted.stdlib_patches import frames_from, is_users, own, place_of


def places(program: Program) -> tuple[str, ...]:
    """Return the distinct places at which the current program waits, in the order of creation.

    Threads and tasks that run only library code, such as the workers of a client, are left out unless there
    are no others.
    """
    stacks = [[*frames_from(green.gr_frame)] for green in program.green_threads.values()]
    stacks += [[*_awaiting(task.get_coro())][::-1] for task in list(own(uncaught.tasks))]
    users = [stack for stack in stacks if any(is_users(frame.f_code.co_filename) for frame in stack)]
    return tuple(dict.fromkeys(filter(None, map(place_of, users or stacks))))


def _awaiting(coroutine: Any) -> Iterator[FrameType]:
    """Yield the frames of a suspended coroutine, outermost first. A running one is on its thread's stack."""
    while awaited := getattr(coroutine, "cr_await", None) or getattr(coroutine, "gi_yieldfrom", None):
        yield getattr(coroutine, "cr_frame", None) or coroutine.gi_frame
        coroutine = awaited
