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
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from importlib import import_module
from importlib.util import resolve_name
from pathlib import Path
from types import CodeType, FunctionType, ModuleType

from leadersim._run.variables import (
    Environment,
    Variable,
    find_home,
    import_in_new_process,
    is_bookkeeping,
    is_opaque,
    is_users,
    list_variables,
)
from protocols import registry
from protocols.api import ProtocolSpec
from sim.errors import UserError, is_our_module
from sim.interface import call_cache, is_command_line

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""
DEPTH = 8
"""How many levels of a value an outline has. A value may contain itself, or a whole application."""
SCALARS = (type(None), bool, int, float, str, bytes)
IMPORTS = 6
"""How many new processes must agree on a variable to show that it does not depend on chance or time."""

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
    """What is recorded about a service.

    Attributes:
        roots: The modules that its nodes import: that of `main`, and those of its own servers.
        environment: The environment at the first call of `service()`.
        variables: Its variables at its last run, or else at that call.
        imports: The `__spec__` of each of its modules at that time. A reload replaces it.
        has_run: Whether the variables were accepted for a run. Until then they prove nothing, since a
            fixture may assign to `config.TTL` before it imports the service.
    """

    roots: list[str] = field(default_factory=list)
    environment: Environment = field(default_factory=Environment)
    variables: dict[str, Variable] = field(default_factory=dict)
    imports: dict[str, object] = field(default_factory=dict)
    has_run: bool = False

    def list_modules(self) -> list[ModuleType]:
        return _list_users_modules(*map(sys.modules.get, self.roots))

    def record(self, modules: list[ModuleType], variables: dict[str, Variable]) -> None:
        self.imports = {module.__name__: module.__spec__ for module in modules}
        self.variables = variables


def remember_service(roots: list[str]) -> None:
    """Record the variables of a service, given the module of its `main` and then those of its servers."""
    service = _services.setdefault(roots[0], _Service())
    service.roots += [name for name in roots if name not in service.roots]
    if service.variables or is_command_line():
        return
    modules = service.list_modules()
    variables = list_variables(modules)
    if not _find_patched(modules, variables):  # the end of a patch would look like an assignment
        service.record(modules, variables)


def _refuse_changed_service(service: _Service) -> None:
    modules = service.list_modules()
    variables = list_variables(modules)
    if name := _find_patched(modules, variables):
        raise UserError(f"{name} is patched, but the nodes import your files, and would see the original")
    if name := _find_assigned(service, modules, variables):
        raise UserError(
            f"{name} differs from what the nodes would import from your files; "
            "restore it, reload its module, or restart Python"
        )
    service.record(modules, variables)
    service.has_run = True


def _find_assigned(service: _Service, modules: list[ModuleType], variables: dict[str, Variable]) -> str:
    """Return a variable whose value does not come from importing the service, or "".

    A variable that is as it was at the last run is accepted, so files and the environment may change between
    runs. One that differs in each import, like `ID = uuid4()`, can only be compared with the record.
    """
    reloaded = {each.__name__ for each in modules if each.__spec__ is not service.imports.get(each.__name__)}
    suspects, assigned = {}, set()
    for name, new in variables.items():
        old = service.variables.get(name)
        if old is None or old.text != new.text or not service.has_run:
            suspects[name] = new
        if old is None or new.module in reloaded:
            continue
        if old.text != new.text:
            assigned.add(name)
        elif old.value is not new.value and is_opaque(new.value):
            return name
    return _find_unlike_import(service, suspects, assigned) if suspects else ""


def _find_unlike_import(service: _Service, suspects: dict[str, Variable], assigned: set[str]) -> str:
    """Return a suspect that differs in a new process, and is either `assigned` or constant there, or ""."""
    names = [module.__name__ for module in service.list_modules()]
    # The modules were imported in the first environment, or reloaded in the current one.
    for environment in service.environment, Environment():
        imported = import_in_new_process(names, environment)
        if imported is None:  # as when the import opens a port that this process holds
            return min(assigned, default="")
        suspects = {name: each for name, each in suspects.items() if _differs(name, each, imported)}
        if not suspects:
            return ""
        texts = {name: imported.get(name) for name in suspects}
    if changed := assigned.intersection(suspects):
        return min(changed)
    return _find_constant(texts, names)


def _differs(name: str, variable: Variable, imported: dict[str, str]) -> bool:
    if name in imported:
        return imported[name] != variable.text
    # A new member shows in the text of its collection, and a submodule comes with any later import.
    is_member = name.rpartition(".")[0] != variable.module
    return not is_member and type(variable.value) is not ModuleType


def _find_constant(texts: dict[str, str | None], modules: list[str]) -> str:
    """Return a variable to which further imports give this same text, unlike `STARTED = time()`, or ""."""
    for _ in range(IMPORTS - 1):
        imported = import_in_new_process(modules, Environment()) or {}
        texts = {name: text for name, text in texts.items() if imported.get(name) == text}
        if not texts:
            return ""
    return min(texts)


def _find_patched(modules: list[ModuleType], variables: dict[str, Variable]) -> str:
    """Return a part of these modules, or of a library that they use, on which a patch is in force, or ""."""
    patches = list(_list_patches())
    if not patches:
        return ""
    names = {id(each.value): name for name, each in reversed(variables.items()) if not is_opaque(each.value)}
    names |= {id(module): module.__name__ for module in modules}
    libraries = {_find_library(each.value) for each in variables.values()} - {""}
    for target, attribute in patches:
        # An object may be in no variable, like the result of a cached `get_settings()`.
        if name := names.get(id(target)) or names.get(id(type(target))):
            return f"{name}.{attribute}"
        if _find_library(target) in libraries:
            return f"`{attribute}` of {_find_library(target)}"
    return ""


def _find_library(value: object) -> str:
    """Return the installed package that defines a module, a class, a function or an object's class, or ""."""
    home = value.__name__ if type(value) is ModuleType else find_home(value)
    package = home.partition(".")[0]
    if package in sys.stdlib_module_names or is_our_module(package) or is_users(sys.modules.get(home)):
        return ""
    return package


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
        if type(value) is ModuleType and value not in modules and is_users(value):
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


def _list_attributes(module: ModuleType) -> dict[str, object]:
    """Return the variables and functions of a module, and those of its classes, such as `Server.start`."""
    values = {}
    for name, value in vars(module).items():
        values[name] = value
        if issubclass(type(value), type) and value.__module__ == module.__name__:
            values |= {f"{name}.{member}": each for member, each in vars(value).items()}
    return {name: value for name, value in values.items() if not is_bookkeeping(name, value)}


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
