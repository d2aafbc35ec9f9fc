"""Branch coverage of a protocol's code, which selects the corpus and is reported after a search.

The source of the protocol's modules is compiled a second time, with a call of a counter in each branch. While
test cases run, that code replaces the code of the existing functions. `sys.settrace`, on which coverage.py
relies before Python 3.12, would make a run several times slower. Branches are also defined by the syntax and
not by the bytecode, so the result is the same on every version of Python.
"""

from __future__ import annotations

import ast
import gc
import inspect
import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import count
from pathlib import Path
from threading import Lock
from types import CodeType, FunctionType, ModuleType
from typing import Any

from protocols import api, registry

_COUNTERS = "__leadersim_counters__"
_LIBRARY = f"{api.__package__}."
_NOT_PROTOCOL_CODE = {_LIBRARY + name for name in ("api", "registry", "script", "tcp", "testing")}
_measuring = Lock()  # the counters are shared by all threads, such as those of a Dask worker
_known: dict[str, Branches] = {}

Hits = dict[int, int]
"""How often each branch was taken, by its index. Branches that were not taken are absent."""


@dataclass(frozen=True, slots=True)
class Branch:
    """One way through a piece of a protocol's code.

    Attributes:
        file: The path of the source file, relative to the directory from which it is imported.
        line: The line number, from 1.
        function: The name of the function, with its class.
        condition: What must happen for the branch to be taken, such as "`term < self.term` is true".
        parent: The index of the branch that leads to it, or None at the start of a function.
    """

    file: str
    line: int
    function: str
    condition: str
    parent: int | None

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.condition}"


class Branches:
    """The branches of one protocol: those of the user's modules first, then those that it imports."""

    def __init__(self, protocol: str) -> None:
        self.spec = registry.get(protocol)
        self.all: list[Branch] = []
        self._unmeasured: set[int] = set()
        self._classes: dict[tuple[str, str], type] = {}  # by file and name
        self._modules = _modules_of(protocol)
        self._counting: dict[CodeType, CodeType] = {}
        self._counters: list[Callable[[], int]] = []
        for module in self._modules:
            self._instrument(module)
        self.reset()

    def _instrument(self, module: ModuleType) -> None:
        try:
            source = inspect.getsource(module)
        except (OSError, TypeError):  # code that was typed into a notebook, for example
            return
        path = module.__file__ or ""
        depth = module.__name__.count(".") + 1 + hasattr(module, "__path__")
        plain = compile(source, path, "exec", dont_inherit=True)
        first, file = len(self.all), "/".join(Path(path).parts[-depth:])
        self._classes |= {(file, name): each for name, each in vars(module).items() if isinstance(each, type)}
        tree = _Instrumenter(file, self.all).visit(ast.parse(source))
        counting = compile(ast.fix_missing_locations(tree), path, "exec", dont_inherit=True)
        self._counting |= zip(_nested(plain), _nested(counting), strict=False)
        # A function differs from its source if that was edited since, or if pytest rewrote its assertions.
        codes = (function.__code__ for function in _functions(module))
        measured = tuple(f"{code.co_qualname}." for code in codes if code in self._counting)
        for index in range(first, len(self.all)):
            if not f"{self.all[index].function}.".startswith(measured):
                self._unmeasured.add(index)

    @contextmanager
    def measured(self) -> Iterator[None]:
        """Count branches during a `with` block."""
        with _measuring:
            functions = {
                function: function.__code__ for each in self._modules for function in _functions(each)
            }
            for module in self._modules:
                setattr(module, _COUNTERS, self._counters)
            try:
                for function, code in functions.items():
                    function.__code__ = self._counting.get(code, code)
                yield
            finally:
                for function, code in functions.items():
                    function.__code__ = code

    def reset(self) -> None:
        """Set all counts to zero."""
        self._counters[:] = [count(1).__next__ for _ in self.all]

    def hits(self) -> Hits:
        """Return the counts since the last `reset`. Call this only once for each."""
        return {index: hits for index, counter in enumerate(self._counters) if (hits := counter() - 1)}

    def in_use(self, reached: Collection[int]) -> list[int]:
        """Return the branches of the classes and top-level functions that have run at all.

        The rest of a module, such as the validation of settings or a class of another protocol, is not part
        of a run. Nor is a method that is overridden in all classes in use, unless `super` has called it.
        """

        def owner(branch: Branch) -> tuple[str, str]:
            return branch.file, branch.function.partition(".")[0]

        owners = {owner(self.all[index]) for index in reached}
        called = {(self.all[index].file, self.all[index].function) for index in reached}
        ran = {self._classes[each] for each in owners if each in self._classes}
        # A class that is defined in a function or a notebook is not measured, but still overrides methods.
        ran |= {part for role in self.spec.roles for part in _parts(role.create) if isinstance(part, type)}
        concrete = {cls for cls in ran if not any(cls in other.__mro__[1:] for other in ran)}
        concrete |= {role.create for role in self.spec.roles if isinstance(role.create, type)}

        def is_overridden(branch: Branch) -> bool:
            base, names = self._classes.get(owner(branch)), branch.function.split(".")[:2]
            if base is None or (branch.file, ".".join(names)) in called:
                return False
            before = (cls.__mro__[: cls.__mro__.index(base)] for cls in concrete if base in cls.__mro__)
            return all(any(names[-1] in vars(cls) for cls in classes) for classes in before)

        used = (index for index, branch in enumerate(self.all) if owner(branch) in owners)
        return [
            index for index in used if index not in self._unmeasured and not is_overridden(self.all[index])
        ]

    def missed(self, taken: Collection[int]) -> list[Branch]:
        """Return the branches in use that were not taken, without those that lie inside another of them."""
        missed = (self.all[index] for index in self.in_use(taken) if index not in taken)
        return [branch for branch in missed if branch.parent is None or branch.parent in taken]


def branches_of(protocol: str) -> Branches:
    """Return the branches of a protocol. They are kept until its name refers to other code."""
    if protocol not in _known or _known[protocol].spec is not registry.get(protocol):
        _known[protocol] = Branches(protocol)
    return _known[protocol]


def _nested(code: CodeType) -> list[CodeType]:
    """Return the code of the functions and classes that are defined inside `code`, at any depth."""
    inner = [constant for constant in code.co_consts if isinstance(constant, CodeType)]
    return [each for child in inner for each in (child, *_nested(child))]


def _functions(namespace: ModuleType | type) -> Iterator[FunctionType]:
    """Yield the functions of a module and of its classes, including properties and decorated functions."""
    module = namespace.__module__ if isinstance(namespace, type) else namespace.__name__
    for name, value in list(vars(namespace).items()):
        if isinstance(value, type):
            if value.__module__ == module and value.__name__ == name and value is not namespace:
                yield from _functions(value)
        elif hasattr(type(value), "__get__"):
            parts = (value, *gc.get_referents(value), *getattr(value, "__dict__", {}).values())
            yield from (part for part in parts if isinstance(part, FunctionType))


def _modules_of(protocol: str) -> list[ModuleType]:
    """Return the modules that define a protocol's processes, and those of the same project that they use."""
    spec = registry.get(protocol)
    if spec.is_hosted:  # its code runs in another process
        return []
    roots = [name for role in spec.roles for name in _defined_in(role.create)]
    names = [protocol.partition(":")[0]] if ":" in protocol else []
    names = [
        name for name in dict.fromkeys([*names, *roots]) if getattr(sys.modules.get(name), "__file__", "")
    ]
    projects = {_project(name) for name in names if not name.startswith(_LIBRARY)}

    def belongs(name: str) -> bool:
        if name.startswith(_LIBRARY):
            return name not in _NOT_PROTOCOL_CODE
        is_ours = name.partition(".")[0] in ("leadersim", "sim", "analysis", *sys.stdlib_module_names)
        return not is_ours and _project(name) in projects

    names = list(filter(belongs, names))
    for name in names:  # the list grows
        for value in list(vars(sys.modules[name]).values()):
            # A package has an attribute for each submodule that anybody has imported.
            is_imported = isinstance(value, ModuleType) and not value.__name__.startswith(f"{name}.")
            used = [value.__name__] if is_imported else _defined_in(value)
            names += [other for other in dict.fromkeys(used) if other not in names and belongs(other)]
    return [sys.modules[name] for name in sorted(names, key=lambda name: name.startswith(_LIBRARY))]


def _project(module: str) -> Path | None:
    """Return the directory of a module's top-level package, or else the directory of the module."""
    top = sys.modules.get(module.partition(".")[0])
    places = [*getattr(top, "__path__", ())] or [Path(getattr(top, "__file__", None) or "").parent]
    return Path(places[0]) if top else None


def _defined_in(value: Any) -> list[str]:
    """Return the modules that define the `_parts` of a value."""
    return [part.__module__ for part in _parts(value)]


def _parts(value: Any, depth: int = 2) -> list[type | FunctionType]:
    """Return a class and its bases, or a function and what it was given."""
    if isinstance(value, type):
        return [*value.__mro__]
    if isinstance(value, partial):
        own, given = [], [value.func, *value.args, *value.keywords.values()]
    elif isinstance(value, FunctionType):
        own, given = [value], gc.get_referents(*value.__closure__ or ())
    else:
        return []
    return [*(part for each in given if depth for part in _parts(each, depth - 1)), *own]


class _Instrumenter(ast.NodeTransformer):
    """Adds a counter to each branch inside the functions of a module, and appends it to a list."""

    def __init__(self, file: str, branches: list[Branch]) -> None:
        self._file = file
        self._branches = branches
        self._names: list[str] = []
        self._parent: int | None = None  # None outside functions

    def _counted(self, parts: list[Any], at: ast.AST, condition: str) -> tuple[ast.expr, list[Any]]:
        """Add a branch that consists of `parts`. Return the call of its counter, and the new parts."""
        parent, index = self._parent, len(self._branches)
        line = getattr(at, "lineno", 1)
        self._branches.append(Branch(self._file, line, ".".join(self._names), condition, parent))
        counter = ast.Subscript(ast.Name(_COUNTERS, ast.Load()), ast.Constant(index), ast.Load())
        self._parent = index
        parts = [self.visit(part) for part in parts]
        self._parent = parent
        return ast.copy_location(ast.Call(counter, [], []), at), parts

    def _block(self, body: list[ast.stmt], at: ast.AST, condition: str) -> list[ast.stmt]:
        call, body = self._counted(body, at, condition)
        return [ast.copy_location(ast.Expr(call), at), *body]

    def _value(self, value: ast.expr, condition: str) -> ast.expr:
        call, values = self._counted([value], value, condition)
        return ast.copy_location(ast.BoolOp(ast.And(), [call, *values]), value)  # a counter is never 0

    def _definition(self, node: ast.ClassDef | ast.FunctionDef) -> None:
        self._names.append(node.name)
        if isinstance(node, ast.ClassDef):
            node.body = [self.visit(statement) for statement in node.body]
        # Whether a cached function runs depends on the test cases that the process has run before.
        elif not any("cache" in ast.unparse(each) for each in node.decorator_list):
            start = ast.get_docstring(node) is not None
            node.body[start:] = self._block(node.body[start:], node, f"{'.'.join(self._names)} is called")
        self._names.pop()

    def visit(self, node: ast.AST) -> Any:
        """Return the node with counters."""
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            self._definition(node)
        elif self._parent is None:
            self.generic_visit(node)
        elif isinstance(node, ast.If):
            test = ast.unparse(node.test)
            node.test = self.visit(node.test)
            node.body = self._block(node.body, node, f"`{test}` is true")
            node.orelse = self._block(node.orelse, node, f"`{test}` is false")
        elif isinstance(node, ast.IfExp):
            test = ast.unparse(node.test)
            node.test = self.visit(node.test)
            node.body = self._value(node.body, f"`{test}` is true")
            node.orelse = self._value(node.orelse, f"`{test}` is false")
        elif isinstance(node, ast.BoolOp):
            outcome = "true" if isinstance(node.op, ast.And) else "false"
            conditions = [f"`{ast.unparse(value)}` is {outcome}" for value in node.values]
            node.values = [self.visit(node.values[0]), *map(self._value, node.values[1:], conditions)]
        elif isinstance(node, ast.For | ast.While):
            node.body = self._block(node.body, node, "the loop is entered")
        elif isinstance(node, ast.ExceptHandler):
            node.body = self._block(node.body, node, "the exception is caught")
        elif isinstance(node, ast.match_case):
            node.body = self._block(node.body, node.pattern, f"`{ast.unparse(node.pattern)}` matches")
        else:
            self.generic_visit(node)
        return node
