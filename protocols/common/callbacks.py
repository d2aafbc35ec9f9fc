"""Refuses callbacks whose bodies would never run, since a verdict on such a protocol would mean nothing.

Calling a function with `yield` or `async def` only creates an object. Such a function is refused when it is
registered. One that is hidden behind a lambda or a decorator is recognised by what the call returns.
"""

import inspect
from functools import partial
from types import AsyncGeneratorType, CodeType, CoroutineType, GeneratorType

_DEFERRING = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
SEQUENTIAL_CODE = (
    "to write sequential code, use leadersim.protocol.ScriptRunner or Contender.run, "
    "and yield Sleep or Call (see docs/reference/extending.md)"
)


class NeverRuns(TypeError):
    """Some of the user's code would never run. The engines report this as invalid input."""


def check_callback(callback: object, advice: str = SEQUENTIAL_CODE) -> None:
    """Raise `NeverRuns` if calling a function would not run its body."""
    if code := find_deferred(callback):
        raise _refuse(code, advice)


def check_result(result: object, advice: str = SEQUENTIAL_CODE) -> None:
    """Raise `NeverRuns` if a callback has returned its body instead of running it."""
    if result is None:
        return
    if isinstance(result, GeneratorType) and inspect.getgeneratorstate(result) == inspect.GEN_CREATED:
        raise _refuse(result.gi_code, advice)
    if isinstance(result, CoroutineType) and inspect.getcoroutinestate(result) == inspect.CORO_CREATED:
        error = _refuse(result.cr_code, advice)
        result.close()  # or Python would warn that it was never awaited
        raise error
    if isinstance(result, AsyncGeneratorType):
        raise _refuse(result.ag_code, advice)


def check_generator(result: object, name: str, yields: str) -> None:
    """Raise `NeverRuns` unless a function that must be a generator has returned one."""
    if not isinstance(result, GeneratorType):
        advice = f"expected a `def` that yields {yields}"
        check_result(result, advice)
        raise NeverRuns(f"{name} is not a generator; {advice}")


def check_timer(name: str, callback: object, first: object) -> None:
    """Raise `NeverRuns` unless a timer that was created with the callback `first` would run `callback`."""
    check_callback(callback)
    if callback is not first and (
        code_of(callback) is not code_of(first) or _list_bound(callback) != _list_bound(first)
    ):
        raise NeverRuns(f"the timer {name!r} already has another callback; give each timer a name of its own")


def _list_bound(function: object) -> list[object]:
    """Return the values that a `partial`, or the defaults and the closure of a lambda, pass to its code."""
    if isinstance(function, partial):
        return [function.args, function.keywords]
    return [getattr(function, "__defaults__", None), getattr(function, "__closure__", None)]


def code_of(function: object) -> CodeType | None:
    """Return the code of a function, a method or a `partial`, or None for any other object."""
    return code_of(function.func) if isinstance(function, partial) else getattr(function, "__code__", None)


def find_deferred(function: object) -> CodeType | None:
    """Return the code of a function if it has `yield` or `async def`."""
    code = code_of(function)
    return code if code and code.co_flags & _DEFERRING else None


def _refuse(code: CodeType, advice: str) -> NeverRuns:
    keyword = "yield" if code.co_flags & inspect.CO_GENERATOR else "async def"
    place = f"{code.co_filename}:{code.co_firstlineno}"
    return NeverRuns(f"{place}: {code.co_qualname} has `{keyword}`, so its body would never run; {advice}")
