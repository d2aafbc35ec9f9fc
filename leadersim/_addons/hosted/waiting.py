"""Finds the lines at which the threads and tasks of a program wait, which explain why it is stuck."""

from collections.abc import Iterator
from itertools import takewhile
from types import FrameType
from typing import Any

from leadersim._addons.hosted import uncaught
from leadersim._addons.hosted.scheduler import Program
from leadersim._addons.hosted.stdlib.patches import frames_from, is_library, is_users, own, place_of


def places(program: Program) -> tuple[str, ...]:
    """Return the distinct places at which the current program waits, in the order of creation.

    Threads and tasks that run only library code, such as the workers of a client, are left out unless there
    are no others.
    """
    # Each stack begins with its innermost frame.
    stacks = [list(frames_from(green.gr_frame)) for green in program.green_threads.values()]
    for task in list(own(uncaught.tasks)):
        stacks.append(list(_awaiting(task.get_coro()))[::-1])
    with_user_code = [stack for stack in stacks if any(map(_is_user_code, stack))]
    found = dict.fromkeys(map(place_in_client, with_user_code or stacks))
    return tuple(place for place in found if place)


def place_in_client(stack: list[FrameType]) -> str:
    """Describe a stack by its last line in the library that the user's code has called.

    The line of a lock's client says more than that of the HTTP client or the retry loop that it uses.
    """
    calls = takewhile(lambda frame: not _is_user_code(frame), stack)
    packages = [(_package(frame), frame) for frame in calls if is_library(frame.f_code.co_filename)]
    called = next((frame for package, frame in packages if package == packages[-1][0]), None)
    return place_of(stack[stack.index(called) :] if called else stack)


def _is_user_code(frame: FrameType) -> bool:
    return is_users(frame.f_code.co_filename)


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _awaiting(coroutine: Any) -> Iterator[FrameType]:
    """Yield the frames of a suspended coroutine, outermost first. A running one is on its thread's stack."""
    while awaited := getattr(coroutine, "cr_await", None) or getattr(coroutine, "gi_yieldfrom", None):
        yield getattr(coroutine, "cr_frame", None) or coroutine.gi_frame
        coroutine = awaited
