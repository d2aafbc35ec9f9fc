"""Notices that the user's code in memory differs from its files, so that a run would judge the wrong one.

- A protocol runs from memory, and misses an edit of its file. `refuse_changed` asks for a reload.
- The nodes of a service import its files, and miss `monkeypatch.setattr(my_service, "TTL", 60)`.
  `refuse_changed` looks for patches that are in force, and for assignments to its variables. It
  cannot compare with a new import, which also differs after an edit or a change of the environment.
- Worker processes miss a patch of a protocol likewise. If `find_difference` finds one, no workers are used.
  Since that costs only time, it may be oversensitive: `STARTED = time.time()` counts as a patch.
"""

from __future__ import annotations

import ast
import gc
import sys
from argparse import Namespace
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from importlib import import_module
from importlib.util import resolve_name
from itertools import takewhile
from pathlib import Path
from types import CodeType, FunctionType, MemberDescriptorType, ModuleType, SimpleNamespace

from protocols import registry
from protocols.api import ProtocolSpec
from sim.errors import UserError, is_our_module
from sim.interface import call_cache

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""
DEPTH = 8
"""How many levels of a value are compared. A value may contain itself, or a whole application."""
SCALARS = (type(None), bool, int, float, str, bytes)

_sources: dict[ModuleType, tuple[object, bytes]] = {}
"""The `__spec__` of each module, which a reload replaces, and its source when that spec was first used."""
_originals: dict[tuple[str, ModuleType], tuple[object, dict[str, object]]] = {}
"""For the name of a service and each of its modules, the `__spec__` and the variables at `service()`."""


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
        return
    modules = _list_users_modules(sys.modules.get(spec.name))
    if changed := _find_patched(modules) or _find_assigned(spec.name, modules):
        raise UserError(
            f"{changed} has changed, but each node imports the service from its files, and would see the "
            "original; restore it, or make it an argument of `main`"
        )


def _refuse_edited(module: ModuleType) -> None:
    file = Path(str(module.__file__))
    if file.read_bytes() != _recall_source(module):
        raise UserError(
            f"{file.name} has changed, but Python still has its old code; "
            f"call importlib.reload({module.__name__}), or restart Python"
        )


def _recall_source(module: ModuleType) -> bytes:
    """Return the source of a module as it was first seen after its import or its last reload."""
    if module not in _sources or _sources[module][0] is not module.__spec__:
        _sources[module] = module.__spec__, Path(str(module.__file__)).read_bytes()
    return _sources[module][1]


# Services -------------------------------------------------------------------------------------------


def remember_service(service: str) -> None:
    """Note the variables of the module with a service's `main`, and of the user's modules that it uses."""
    modules = _list_users_modules(sys.modules.get(service))
    if _find_patched(modules):
        return  # the end of the patch would look like an assignment
    literals = _read_literals(modules)  # a fixture may have assigned to them before it imported the service
    for module in modules:
        # During a reload, the spec and all that follows it are still those of the last import.
        defined = takewhile(lambda item: type(item[1]) is not ProtocolSpec, _list_variables(module).items())
        _originals[service, module] = module.__spec__, dict(defined) | literals[module]


def _read_literals(modules: list[ModuleType]) -> dict[ModuleType, dict[str, object]]:
    """Return the constants such as `TTL = 10` to which no other statement in these modules assigns."""
    trees = {module: _parse(_recall_source(module)) for module in modules}
    assignments: Counter[str] = Counter()
    for node in (node for tree in trees.values() for node in ast.walk(tree)):
        match node:
            case ast.Name(name, ast.Store()) | ast.Attribute(_, name, ast.Store()):
                assignments[name] += 1
    literals: dict[ModuleType, dict[str, object]] = {module: {} for module in modules}
    for module, tree in trees.items():
        for statement in tree.body:
            match statement:
                case ast.Assign([ast.Name(name)], ast.Constant(value)) | ast.AnnAssign(
                    ast.Name(name), _, ast.Constant(value)
                ) if assignments[name] == 1:
                    literals[module][name] = value
    return literals


def _find_assigned(service: str, modules: list[ModuleType]) -> str:
    """Return a variable that is not as `remember_service` noted it, other than after a reload, or "".

    Unit tests of the service change its state, which the nodes should not see. A variable that begins empty
    is taken for state, like `is_leader = False` or `STATS["wins"] = 0`, unless its name is in capitals.
    """
    for module in modules:
        imported_as, originals = _originals.get((service, module), (None, {}))
        if imported_as is not module.__spec__:
            continue
        for name, new in _list_variables(module).items():
            old = originals.get(name, new)
            if old is new or (type(old) in SCALARS and type(new) in SCALARS and old == new):
                continue
            is_empty = type(old) in (*SCALARS, list, dict, set) and not old
            if not is_empty or name.rpartition(".")[2].isupper():
                return f"{module.__name__}.{name}"
    return ""


def _find_patched(modules: list[ModuleType]) -> str:
    """Return a variable of these modules on which a patch is in force, or ""."""
    patched = {id(target): attribute for target, attribute in _list_patches()}
    for module in modules:
        if id(module) in patched:
            return f"{module.__name__}.{patched[id(module)]}"
        for name, value in _list_variables(module).items():
            if id(value) in patched and _is_own(value):
                return f"{module.__name__}.{name}"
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


def _list_variables(module: ModuleType) -> dict[str, object]:
    """Return the attributes of a module, each followed by those within it, such as `SETTINGS.lock.ttl`."""
    variables, entered = {}, set()
    waiting = list(reversed(_list_attributes(module).items()))
    while waiting:
        name, value = waiting.pop()
        variables[name] = value
        if id(value) not in entered and _is_own(value):
            entered.add(id(value))
            waiting += [(f"{name}.{key}", member) for key, member in _list_members(value)]
    return variables


def _is_own(value: object) -> bool:
    """Return whether this is a collection, or a class or object of the user's, unlike a logger or `Path`."""
    kind = type(value)
    if kind in SCALARS:
        return False
    if issubclass(kind, tuple | list | dict | SimpleNamespace | Namespace):
        return True
    home = value.__module__ if issubclass(kind, type) else kind.__module__
    return _is_users(sys.modules.get(home))


def _list_members(value: object) -> Iterable[tuple[object, object]]:
    match value:
        case dict():
            return value.items()
        case tuple() | list():
            return enumerate(value)
        case type():
            return ()  # its module lists them
    slots = [name for name, each in vars(type(value)).items() if type(each) is MemberDescriptorType]
    attributes = vars(value) if type(value).__dictoffset__ else {}
    return [*attributes.items(), *((name, getattr(value, name, None)) for name in slots)]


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
    waiting = list(roots)
    while waiting:
        value = waiting.pop()
        if issubclass(type(value), type | FunctionType):
            value = sys.modules.get(value.__module__)
        if type(value) is ModuleType and value not in modules and _is_users(value):
            modules.append(value)
            waiting += vars(value).values()
            imports = list_imports(Path(str(value.__file__)).read_bytes(), value.__package__)
            waiting += map(sys.modules.get, imports)
    return modules


@cache
def list_imports(source: bytes, package: str | None) -> tuple[str, ...]:
    """Return whatever the import statements of a module may import, also those inside functions."""
    names: list[str] = []
    with suppress(ImportError):  # a relative import beyond the top level
        for node in ast.walk(_parse(source)):
            if isinstance(node, ast.Import):
                names += (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and (package or not node.level):
                base = resolve_name("." * node.level + (node.module or ""), package)
                names += [base, *(f"{base}.{alias.name}" for alias in node.names)]
    return tuple(names)


def _parse(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):  # not Python source; importing it says so if that matters
        return ast.parse("")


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
    attributes = {}
    for name, value in values.items():
        is_bookkeeping = name.endswith("__") and type(value) is not FunctionType
        if not is_bookkeeping:
            attributes[name] = value
    return attributes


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
