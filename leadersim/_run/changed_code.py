"""Notices that the user's code in memory differs from its files, so that a run would judge the wrong one.

- A protocol runs from memory, and misses an edit of its file. `refuse_changed` asks for a reload.
- The nodes of a service import its files, and miss `my_service.TTL = 60`. `refuse_changed` looks for patches
  that are in force, and compares its variables with those of a new process. It does not guess which of them
  are settings, so a counter that a unit test has left behind is a change too.
- Worker processes miss a patch of a protocol likewise. If `find_difference` finds one, no workers are used.
  Since that costs only time, it may be oversensitive: `STARTED = time.time()` counts as a patch.
"""

from __future__ import annotations

import ast
import gc
import json
import os
import subprocess
import sys
from argparse import Namespace
from collections import deque
from collections.abc import Iterable, Iterator
from configparser import RawConfigParser
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, timedelta
from enum import Enum
from functools import cache, cached_property
from importlib import import_module
from importlib.util import resolve_name
from itertools import cycle, islice
from numbers import Number
from pathlib import Path, PurePath
from tempfile import NamedTemporaryFile
from types import CodeType, FunctionType, MemberDescriptorType, MethodType, ModuleType, SimpleNamespace

from protocols import registry
from protocols.api import ProtocolSpec
from sim.errors import UserError, is_our_module
from sim.interface import call_cache, command_line, is_command_line

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""
DEPTH = 8
"""How many levels of a value are compared. A value may contain itself, or a whole application."""
SCALARS = (type(None), bool, int, float, str, bytes)
VALUES = (*SCALARS, Number, Enum, date, timedelta, PurePath)
"""The types whose `repr` says everything about a value."""
IMPORTS = 6
"""How many new processes must agree on a variable to show that it does not depend on chance or time."""
IMPORT_TIMEOUT_S = 60

_sources: dict[ModuleType, tuple[object, bytes]] = {}
"""The `__spec__` of each module, which a reload replaces, and its source when that spec was first used."""
_services: dict[str, _Service] = {}
"""Each service, by the module of its `main`."""


def refuse_changed(protocol: str, spec: ProtocolSpec) -> None:
    """Raise UserError if a protocol was edited and not reloaded, or if a service was changed in memory."""
    checked = call_cache.get({}).setdefault(refuse_changed, set())  # an edit must not end a running call
    if protocol in checked or protocol in registry.BUILT_IN:
        return
    checked.add(protocol)
    if not spec.is_hosted:
        home = sys.modules.get(protocol.rpartition(":")[0])
        for module in _list_users_modules(home, *(role.create for role in spec.roles)):
            _refuse_edited(module)
    elif spec.name in _services and not is_command_line():
        _refuse_changed_service(_services[spec.name])


def _refuse_edited(module: ModuleType) -> None:
    file = Path(str(module.__file__))
    source = file.read_bytes()
    if module not in _sources or _sources[module][0] is not module.__spec__:
        _sources[module] = module.__spec__, source
    if source != _sources[module][1]:
        raise UserError(
            f"{file.name} has changed, but Python still has its old code; "
            f"call importlib.reload({module.__name__}), or restart Python"
        )


# Services -------------------------------------------------------------------------------------------


@dataclass(slots=True)
class _Service:
    """The variables of a service at its last run, or else at the call of `service()`.

    Attributes:
        programs: The modules that its nodes import: that of `main`, and those of its own servers.
        environment: The environment variables at the call of `service()`.
        specs: The `__spec__` of each of its modules, which a reload replaces.
        values: Each variable, by a name such as `config.SETTINGS.ttl`.
        texts: The description of each value, which a later change of that value does not affect.
        is_verified: Whether these have been compared with a new process. Until then they prove nothing,
            since a fixture may assign to `config.TTL` before it imports the service.
    """

    programs: list[str] = field(default_factory=list)
    environment: dict[str, str] = field(default_factory=os.environ.copy)
    specs: dict[str, object] = field(default_factory=dict)
    values: dict[str, object] = field(default_factory=dict)
    texts: dict[str, str] = field(default_factory=dict)
    is_verified: bool = False

    def list_modules(self) -> list[ModuleType]:
        return _list_users_modules(*map(sys.modules.get, self.programs))

    def record(self, modules: list[ModuleType]) -> None:
        self.specs = {module.__name__: module.__spec__ for module in modules}
        self.values = _list_variables(modules)
        self.texts = _describe_variables(self.values)


def remember_service(programs: list[str]) -> None:
    """Record the variables of a service, given the module of its `main` and then those of its servers."""
    service = _services.setdefault(programs[0], _Service())
    service.programs += [name for name in programs if name not in service.programs]
    modules = service.list_modules()
    if not service.specs and not _find_patched(modules):  # the end of a patch would look like an assignment
        service.record(modules)


def _refuse_changed_service(service: _Service) -> None:
    modules = service.list_modules()
    if changed := _find_patched(modules) or _find_assigned(service, modules):
        raise UserError(
            f"{changed} has changed, but only in this process, and each node imports the service from its "
            "files; restore it or reload its module, and make settings arguments of `main`"
        )
    service.record(modules)
    service.is_verified = True


def _find_assigned(service: _Service, modules: list[ModuleType]) -> str:
    """Return a variable whose value does not come from importing the service, or "".

    A variable that is as it was at the last run is not looked at again, so files and environment variables
    may change between runs. One that differs in each import, like `ID = uuid4()`, must be as recorded.
    """
    values = _list_variables(modules)
    texts = _describe_variables(values)
    is_reloaded = any(
        service.specs.get(each.__name__, each.__spec__) is not each.__spec__ for each in modules
    )
    recorded = {} if is_reloaded else service.texts
    for name, value in values.items():
        if _is_opaque(value) and texts[name] == recorded.get(name) and value is not service.values[name]:
            return name

    suspects = [name for name in texts if not service.is_verified or texts[name] != service.texts.get(name)]
    assigned = {name for name in suspects if recorded.get(name, texts[name]) != texts[name]}
    first: dict[str, str] = {}
    for environment in islice(cycle([service.environment, dict(os.environ)]), IMPORTS):
        if not suspects:
            break
        imported = _import_in_new_process([module.__name__ for module in modules], environment)
        if imported is None:  # as when the import opens a port that this process holds
            return min(assigned, default="")
        first = first or imported
        suspects = [name for name in suspects if imported.get(name, texts[name]) != texts[name]]
        suspects = [name for name in suspects if name in assigned or imported[name] == first[name]]
    return min(suspects, default="")


def _import_in_new_process(modules: list[str], environment: dict[str, str]) -> dict[str, str] | None:
    """Return the description of each variable of these modules in a new process, or None on failure."""
    with NamedTemporaryFile() as file:
        program = (
            f"import sys; sys.path[:] = {list(map(str, sys.path))!r}; "
            f"from {__name__} import _save_variables; _save_variables({modules!r}, {file.name!r})"
        )
        try:
            subprocess.run(
                [sys.executable, "-c", program],
                env=environment,
                input=b"",
                capture_output=True,
                timeout=IMPORT_TIMEOUT_S,
            )
            return dict(json.load(file))
        except (subprocess.TimeoutExpired, json.JSONDecodeError):
            return None


def _save_variables(modules: list[str], file: str) -> None:
    with command_line():  # so that a module that runs its service starts no further process like this one
        variables = _list_variables([import_module(name) for name in modules])
    Path(file).write_text(json.dumps(_describe_variables(variables)), encoding="utf-8")
    os._exit(0)  # without the threads and exit handlers of the service


def _find_patched(modules: list[ModuleType]) -> str:
    """Return a variable of these modules on which a patch is in force, or ""."""
    names = {id(value): name for name, value in _list_variables(modules).items() if _is_own(value)}
    names |= {id(module): module.__name__ for module in modules}
    for target, attribute in _list_patches():
        # An object may be in no variable, like the result of a cached `get_settings()`.
        if name := names.get(id(target)) or names.get(id(type(target))):
            return f"{name}.{attribute}"
    return ""


def _list_patches() -> Iterator[tuple[object, object]]:
    """Yield the target and the attribute or key of each patch of pytest or unittest.mock that is in force.

    Neither keeps a public list, so their objects are found through their classes.
    """
    if pytest := sys.modules.get("pytest"):
        for patch in gc.get_referrers(pytest.MonkeyPatch):
            if type(patch) is pytest.MonkeyPatch:
                yield from ((target, name) for target, name, _ in (*patch._setattr, *patch._setitem))
    if mock := sys.modules.get("unittest.mock"):
        for patch in gc.get_referrers(mock._patch, mock._patch_dict):
            if type(patch) is mock._patch and hasattr(patch, "target"):
                yield patch.target, patch.attribute
            elif type(patch) is mock._patch_dict and patch._original is not None:
                # It keeps its copy of the original when it ends, so only the values tell.
                current, original = dict(patch.in_dict), patch._original
                keys = (key for key in patch.values if current.get(key) is not original.get(key))
                yield from ((patch.in_dict, key) for key in keys)


def _list_variables(modules: list[ModuleType]) -> dict[str, object]:
    """Return the attributes of these modules and all within them, such as `config.SETTINGS.lock.ttl`."""
    variables, entered = {}, set()
    waiting: deque[tuple[str, object]] = deque()
    for module in modules:
        waiting += [(f"{module.__name__}.{key}", value) for key, value in _list_attributes(module).items()]
    while waiting:
        name, value = waiting.popleft()
        variables[name] = value
        if id(value) not in entered and _is_own(value):
            entered.add(id(value))
            waiting += [(f"{name}.{key}", member) for key, member in _list_members(value)]
    return variables


def _list_members(value: object) -> Iterable[tuple[object, object]]:
    """Return the items of a collection, or the attributes of a class or object, inherited ones included."""
    if isinstance(value, dict):
        return value.items()
    if isinstance(value, tuple | list | deque):
        return enumerate(value)
    members: dict[str, object] = {}
    for base in reversed((value if isinstance(value, type) else type(value)).__mro__):
        if _is_own(base):
            members |= vars(base)
    cached = [name for name, member in members.items() if type(member) is cached_property]
    if type(value).__dictoffset__:
        members |= vars(value)
    for name, member in members.items():
        if type(member) is MemberDescriptorType:  # a slot
            members[name] = getattr(value, name, None)
        elif type(member) in (MethodType, classmethod, staticmethod):  # monkeypatch restores a bound method
            members[name] = getattr(member, "__func__")  # noqa: B009
    return [item for item in members.items() if item[0] not in cached and not _is_bookkeeping(*item)]


def _describe_variables(variables: dict[str, object]) -> dict[str, str]:
    return {name: _describe(value) for name, value in variables.items()}


def _describe(value: object) -> str:
    """Return a text by which processes can compare a value. Its members are variables of their own."""
    kind = type(value)
    if issubclass(kind, VALUES):
        return repr(value)
    if issubclass(kind, dict | tuple | list | deque):
        return str(sorted(str(key) for key, _ in _list_members(value)))
    if issubclass(kind, set | frozenset | type):
        return _outline(value, 2)
    if type(value) is FunctionType:
        return f"{value.__module__}.{value.__code__.co_qualname}"
    return kind.__qualname__


def _is_own(value: object) -> bool:
    """Return whether this is a collection, or a class or object of the user's, unlike a logger or `Path`."""
    kind = type(value)  # `isinstance` would evaluate a lazy object, such as Django's settings
    if issubclass(kind, VALUES):
        return False
    if issubclass(kind, tuple | list | deque | dict | SimpleNamespace | Namespace | RawConfigParser):
        return True
    home = value.__module__ if issubclass(kind, type) else kind.__module__
    return _is_users(sys.modules.get(home))


def _is_opaque(value: object) -> bool:
    """Return whether only its identity tells this value from another of its kind, as with a Redis client."""
    return not _is_own(value) and not issubclass(type(value), (*VALUES, set, frozenset, ProtocolSpec))


# Differences between processes ----------------------------------------------------------------------


def outline_modules(names: Iterable[str]) -> Outlines:
    """Return the outlines of those modules that this process has imported."""
    return {name: _outline_module(name) for name in names if name in sys.modules}


def find_difference(expected: Outlines) -> str:
    """Import the modules, and return the first module or attribute that is not as expected, or ""."""
    for module in expected:
        try:
            import_module(module)
        except Exception:  # as for a test module that pytest has loaded by its path
            return module
    for module, found in outline_modules(expected).items():
        for name, outline in expected[module].items():
            if found.get(name) != outline:
                return f"{module}.{name}"
    return ""


def _outline_module(module: str) -> dict[str, str]:
    outlines = {}
    for name, value in _list_attributes(sys.modules[module]).items():
        if not isinstance(value, ModuleType):  # modules come with any later import
            outlines[name] = _outline(value, DEPTH)
        # pytest rewrites the assertions of a test module, but only in this process.
        if type(value) is FunctionType and "@pytest_ar" not in value.__code__.co_names:
            code = value.__code__
            outlines[f"{name}()"] = _outline((code.co_code, code.co_names, code.co_consts), DEPTH)
    return outlines


def _outline(value: object, depth: int) -> str:
    if type(value) in SCALARS:
        return repr(value)
    parts = [_outline(part, depth - 1) for part in _list_parts(value)] if depth else []
    if isinstance(value, set | frozenset):  # their order differs between processes
        parts.sort()
    return f"{type(value).__name__}({', '.join(parts)})"


# The parts of the user's code -----------------------------------------------------------------------


def _list_users_modules(*roots: object) -> list[ModuleType]:
    """Return the user's own modules that these modules, classes or functions belong to, or use."""
    modules: list[ModuleType] = []
    waiting = deque(roots)
    while waiting:
        value = waiting.popleft()
        if issubclass(type(value), type | FunctionType):
            value = sys.modules.get(value.__module__)
        if type(value) is ModuleType and value not in modules and _is_users(value):
            modules.append(value)
            # A package also has the submodules that other code has imported.
            for name, each in vars(value).items():
                if each is not sys.modules.get(f"{value.__name__}.{name}"):
                    waiting.append(each)
            imports = list_imports(Path(str(value.__file__)).read_bytes(), value.__package__)
            waiting += map(sys.modules.get, imports)
    return modules


@cache
def list_imports(source: bytes, package: str | None) -> tuple[str, ...]:
    """Return whatever the import statements of a module may import, also those inside functions."""
    names: list[str] = []
    with suppress(SyntaxError, ValueError, ImportError):  # importing the module says so if that matters
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                names += (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and (package or not node.level):
                base = resolve_name("." * node.level + (node.module or ""), package)
                names += [base, *(f"{base}.{alias.name}" for alias in node.names)]
    return tuple(names)


def _is_users(module: ModuleType | None) -> bool:
    if module is None:
        return False
    name, file = module.__name__, Path(vars(module).get("__file__") or "")
    if name == "__main__" or name.partition(".")[0] in sys.stdlib_module_names or is_our_module(name):
        return False
    return {"site-packages", "dist-packages"}.isdisjoint(file.parts) and file.is_file()


def _list_attributes(module: ModuleType) -> dict[str, object]:
    """Return the variables and functions of a module, and those of its classes, such as `Server.start`."""
    values = {}
    for name, value in vars(module).items():
        values[name] = value
        if issubclass(type(value), type) and value.__module__ == module.__name__:
            values |= {f"{name}.{member}": each for member, each in vars(value).items()}
    return {name: value for name, value in values.items() if not _is_bookkeeping(name, value)}


def _is_bookkeeping(name: str, value: object) -> bool:
    """Return whether Python maintains this attribute, like `__doc__` or the `_member_map_` of an enum."""
    return name.rpartition(".")[2].startswith("_") and name.endswith("_") and type(value) is not FunctionType


def _list_parts(value: object) -> Iterable[object]:
    match value:
        case tuple() | list() | set() | frozenset():
            return value
        case dict():
            return [*value, *value.values()]
        case type() | ModuleType():
            return [value.__name__]
        case FunctionType(__code__=CodeType() as code):
            return code.co_qualname, code.co_firstlineno, value.__defaults__
        case property():
            return [value.fget]
        case staticmethod() | classmethod():
            return [value.__func__]
    try:
        return value.__reduce_ex__(2)[:3]  # the class, the arguments and the state, as pickle sees them
    except Exception:  # it has no state that could be compared, like a lock
        return ()
