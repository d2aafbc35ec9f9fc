"""Lists the variables of a service's modules, and describes them so that two processes can be compared."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from argparse import Namespace
from collections import deque
from collections.abc import Iterable, Iterator, Sized
from configparser import RawConfigParser
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, timedelta
from enum import Enum
from functools import cached_property, partial
from importlib import import_module
from numbers import Number
from pathlib import Path, PurePath
from tempfile import NamedTemporaryFile
from threading import Thread
from types import FunctionType, MemberDescriptorType, MethodType, ModuleType, SimpleNamespace
from typing import cast

from sim.errors import is_our_module
from sim.interface import command_line

VALUES = (type(None), Number, str, bytes, Enum, date, timedelta, PurePath)
"""The types whose `repr` says everything about a value."""
IMPORT_TIMEOUT_S = 60


@dataclass(frozen=True, slots=True)
class Variable:
    """An attribute of a module, or a member of one, at some moment.

    Attributes:
        module: The name of that module.
        value: The object itself.
        text: Its description, which a later change of the object does not affect.
    """

    module: str
    value: object
    text: str


@dataclass(frozen=True, slots=True)
class Environment:
    """The environment variables and the working directory of this process at some moment."""

    variables: dict[str, str] = field(default_factory=lambda: dict(os.environ))
    folder: str = field(default_factory=os.getcwd)


def list_variables(modules: Iterable[ModuleType]) -> dict[str, Variable]:
    """Return the attributes of modules and all within them, by names such as `config.SETTINGS.lock.ttl`."""
    variables: dict[str, Variable] = {}
    for module in modules:
        for attribute, value in list(vars(module).items()):
            if not is_bookkeeping(attribute, value):
                variables.update(_walk(module.__name__, attribute, value))
    return variables


def _walk(module: str, attribute: str, root: object) -> Iterator[tuple[str, Variable]]:
    first_names: dict[int, str] = {}
    waiting = deque([(f"{module}.{attribute}", root)])
    while waiting:
        name, value = waiting.popleft()
        if id(value) in first_names:  # a value may contain itself
            yield name, Variable(module, value, f"same as {first_names[id(value)]}")
            continue
        yield name, Variable(module, value, _describe(value))
        if _has_members(value):
            waiting += [(f"{name}.{key}", member) for key, member in _list_members(value)]
            if type(value) is not tuple:  # Python may or may not share equal tuples
                first_names[id(value)] = name


def _describe(value: object) -> str:
    """Return a text that is the same in each process. It leaves out the values of members."""
    kind = type(value)  # `isinstance` would evaluate a lazy object, such as Django's settings
    if issubclass(kind, VALUES):
        return repr(value)
    if issubclass(kind, dict | set | frozenset):
        return str(sorted(map(_describe_key, cast(Iterable[object], value))))
    if issubclass(kind, tuple | list | deque):
        return f"{len(cast(Sized, value))} items"
    if type(value) is FunctionType:
        return f"{value.__module__}.{value.__code__.co_name}"
    if issubclass(kind, type):
        return f"class {cast(type, value).__qualname__}"
    return kind.__qualname__


def _describe_key(key: object) -> str:
    return re.sub(" at 0x[0-9a-f]+", "", str(key))


def _has_members(value: object) -> bool:
    """Return whether this is a collection, or a class or object of the user's, unlike a logger or `Path`."""
    kind = type(value)
    if issubclass(kind, VALUES):
        return False
    if issubclass(kind, tuple | list | deque | dict | SimpleNamespace | Namespace | RawConfigParser):
        return True
    return kind is partial or is_users(sys.modules.get(find_home(value)))


def _list_members(value: object) -> Iterable[tuple[object, object]]:
    match value:
        case dict():
            items = [(_describe_key(key), member) for key, member in value.items()]
            return items if type(value) is dict else [*_list_attributes(value), *items]
        case tuple() | list() | deque():
            return enumerate(value)
        case FunctionType():
            return [("__defaults__", value.__defaults__), ("__kwdefaults__", value.__kwdefaults__)]
        case partial():
            return [("func", value.func), ("args", value.args), ("keywords", value.keywords)]
        case Thread():  # its private name counts the threads of the process
            return [item for item in _list_attributes(value) if not item[0].startswith("_")]
    return _list_attributes(value)


def _list_attributes(value: object) -> Iterator[tuple[str, object]]:
    """Yield the attributes of a class or an object, with those that it inherits from the user's classes."""
    inherited: dict[str, object] = {}
    for base in reversed((value if isinstance(value, type) else type(value)).__mro__):
        if _has_members(base):
            inherited |= vars(base)
    has_dict = type(value).__dictoffset__ != 0  # `hasattr` would call the user's `__getattr__`
    own = dict(vars(value)) if has_dict else {}
    for name, member in (inherited | own).items():
        if type(inherited.get(name)) is cached_property or is_bookkeeping(name, member):
            continue
        if type(member) is MemberDescriptorType and not isinstance(value, type):
            with suppress(AttributeError):  # the slot is empty
                yield name, member.__get__(value)
        elif type(member) in (MethodType, classmethod, staticmethod):  # monkeypatch restores a bound method
            yield name, cast(MethodType, member).__func__
        elif type(member) is property:
            yield name, member.fget
        else:
            yield name, member


def find_home(value: object) -> str:
    """Return the module that defines a class or a function, or else the class of a value."""
    definition = value if issubclass(type(value), type | FunctionType) else type(value)
    return str(definition.__module__)


def is_opaque(value: object) -> bool:
    """Return whether only its identity tells this value from another of its kind, as with a Redis client."""
    return not _has_members(value) and not issubclass(type(value), (*VALUES, set, frozenset))


def is_bookkeeping(name: str, value: object) -> bool:
    """Return whether Python maintains this attribute, like `__doc__` or the `_member_map_` of an enum."""
    return name.rpartition(".")[2].startswith("_") and name.endswith("_") and type(value) is not FunctionType


def is_users(module: ModuleType | None) -> bool:
    if module is None:
        return False
    name, file = module.__name__, Path(vars(module).get("__file__") or "")
    if name == "__main__" or name.partition(".")[0] in sys.stdlib_module_names or is_our_module(name):
        return False
    return {"site-packages", "dist-packages"}.isdisjoint(file.parts) and file.is_file()


def import_in_new_process(modules: list[str], environment: Environment) -> dict[str, str] | None:
    """Return the text of each variable of these modules in a new process, or None if the import fails."""
    with NamedTemporaryFile() as file:
        statements = [
            "import sys",
            f"sys.path[:], sys.argv[:] = {list(map(str, sys.path))!r}, {list(map(str, sys.argv))!r}",
            f"from {__name__} import _save_variables",
            f"_save_variables({modules!r}, {file.name!r})",
        ]
        if "pytest" in sys.modules:  # for `TESTING = "pytest" in sys.modules`
            statements.insert(-1, "import pytest")
        try:
            subprocess.run(
                [sys.executable, "-c", "; ".join(statements)],
                env=environment.variables,
                cwd=environment.folder,
                input=b"",
                capture_output=True,
                timeout=IMPORT_TIMEOUT_S,
                check=True,
            )
            return dict(json.load(file))
        except (OSError, subprocess.SubprocessError, json.JSONDecodeError):
            return None


def _save_variables(modules: list[str], file: str) -> None:
    with command_line():  # so that a module that runs its service starts no further process like this one
        variables = list_variables([import_module(name) for name in modules])
    texts = {name: variable.text for name, variable in variables.items()}
    Path(file).write_text(json.dumps(texts), encoding="utf-8")
    os._exit(0)  # without the threads and exit handlers of the service
