"""Refuses a forgotten `yield from` or `yield` in a user's protocol, variant, fault or workload.

A statement such as `self.rest(n)` or `Sleep(n)` only creates an object, and leaves nothing that a run could
notice. The check therefore reads the source. It refuses only a call that is a whole statement and whose
target it can look up, so it ignores the calls of local variables and of the objects in attributes.
"""

import ast
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache, partial
from inspect import getmembers_static, getsource
from textwrap import dedent
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NamedTuple

from protocols.common.callbacks import NeverRuns, find_deferred
from protocols.common.script import Call, Sleep
from sim.errors import is_our_module, is_user_source
from sim.lazy_imports import resolve

_OWN_OBJECT = ("self", "super()")


class _CallSite(NamedTuple):
    line: int
    name: str  # such as `self.ask`, `super().ask`, `ask` or `helpers.ask`
    is_dropped: bool  # whether the call is a whole statement


@cache
def check_methods(cls: type) -> None:
    """Apply `check_calls` to the methods of a user's class, including those that it inherits."""
    if is_our_module(cls.__module__):
        return
    for name, method in getmembers_static(cls):
        if name != "__annotate_func__":  # Python generates it, and gives it the lines of the class
            check_calls(method, cls)


def check_calls(root: object, cls: type | None = None) -> None:
    """Raise `NeverRuns` if a function, or a helper that it calls, drops a generator or a step of a script.

    Args:
        root: The function. Any other object is accepted.
        cls: The class of its `self`, if it is a method.
    """
    package = str(getattr(cls or root, "__module__", "")).partition(".")[0]
    pending = [(_unwrap(root), cls)]
    seen = set()
    while pending:
        function, owner = pending.pop()
        if not isinstance(function, FunctionType) or (function, owner) in seen:
            continue
        seen.add((function, owner))
        pending.append((getattr(function, "__wrapped__", None), owner))
        if not _is_users(function, package):
            continue
        names = function.__globals__ | _read_closure(function)
        for call in _list_calls(function.__code__):
            target = _unwrap(_look_up(call.name, names, owner))
            if call.is_dropped:
                _check_dropped(target, f"{function.__code__.co_filename}:{call.line}: {call.name}")
            is_own_method = call.name.partition(".")[0] in _OWN_OBJECT
            pending.append((target, owner if is_own_method else None))


def _check_dropped(target: object, subject: str) -> None:
    if target is Sleep or target is Call:
        raise NeverRuns(f"{subject}(...) does nothing unless a script yields it; write `yield` before it")
    if isinstance(target, FunctionType | partial) and find_deferred(target):
        raise NeverRuns(
            f"{subject} has `yield` or `async def`, so this call does nothing; "
            "one generator calls another with `yield from`, and a protocol's plain method starts one with "
            "leadersim.protocol.ScriptRunner (see docs/reference/extending.md)"
        )


def _is_users(function: FunctionType, package: str) -> bool:
    """Return whether a function is the user's, whose own `package` may be installed like a library."""
    module = str(function.__globals__.get("__name__"))
    if is_our_module(module):
        return False
    return module.partition(".")[0] == package or is_user_source(module, function.__code__.co_filename)


def _unwrap(function: Any) -> object:
    """Return the function behind a method, and behind the wrappers that leadersim puts around an override.

    A user's decorator stays, because it may run the generator that it wraps.
    """
    if isinstance(function, MethodType | staticmethod | classmethod):
        function = function.__func__
    while isinstance(function, FunctionType) and hasattr(function, "__wrapped__"):
        if not is_our_module(str(function.__globals__.get("__name__"))):
            break
        function = function.__wrapped__
    return function


def _read_closure(function: FunctionType) -> dict[str, object]:
    """Return a function's variables from enclosing scopes, where a decorator keeps the method."""
    values: dict[str, object] = dict.fromkeys(function.__code__.co_freevars)
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with suppress(ValueError):  # the variable has no value yet
            values[name] = cell.cell_contents
    return values


def _look_up(name: str, names: Mapping[str, Any], cls: type | None) -> object:
    """Return what the name of a call refers to, or None if that is unknown."""
    first, *attributes = name.split(".")
    try:
        if first in _OWN_OBJECT:
            if cls is None or len(attributes) != 1:
                return None
            return getattr(cls if first == "self" else super(names["__class__"], cls), attributes[0])
        found = resolve(names.get(first))
        for attribute in attributes:
            if not isinstance(found, ModuleType | type):
                return None
            found = getattr(found, attribute)
    except Exception:  # such as a lazy import that fails, for a call that is never made
        return None
    return found


@cache
def _list_calls(code: CodeType) -> list[_CallSite]:
    """Return the calls in a function, except those of local variables."""
    try:
        tree = ast.parse(dedent(getsource(code)))
    except OSError, SyntaxError:  # it was typed at a prompt, or is a lambda within a longer expression
        return []
    inner_variables = set(_list_inner_variables(code))
    unknown = ({*code.co_varnames, *code.co_cellvars} - {"self"}) | inner_variables
    if "self" in inner_variables:  # it defines a class of its own
        unknown.add("super()")
    statements = {node.value for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    calls = [
        _CallSite(code.co_firstlineno + node.lineno - 1, ast.unparse(node.func), node in statements)
        for node in ast.walk(tree)
        if isinstance(node, ast.Call)
    ]
    return [call for call in calls if call.name.partition(".")[0] not in unknown]


def _list_inner_variables(code: CodeType) -> Iterator[str]:
    """Yield the local variables of the functions that are defined inside a function."""
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from (*inner.co_varnames, *inner.co_cellvars)
            yield from _list_inner_variables(inner)
