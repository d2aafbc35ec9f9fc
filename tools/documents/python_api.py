"""The reference of the Python API, from signatures and docstrings.

The page is the same with every version of Python: annotations are shown as the source spells them, and
defaults only if they are literals.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from functools import cache, cached_property
from itertools import groupby
from pathlib import Path
from textwrap import dedent, indent
from types import ModuleType
from typing import Any

import griffe
from pydantic import BaseModel

import leadersim
from analysis.verdict import HasVerdict
from sim.faults import FAULTS, Fault
from tools.documents.markdown import escape, fence, make_anchor

MODULES: list[ModuleType] = [leadersim, *(getattr(leadersim, name) for name in leadersim._SUBMODULES)]
ACTIONS: dict[type, str] = {fault: action for action, fault in FAULTS.items()}
WIDTH = 88
"""A longer signature gets a line for each parameter."""


def describe_python() -> Iterator[str]:
    """Yield the documentation of the public modules and of every name in their `__all__`."""
    yield "# Python API\n"
    yield from (f"- [`{module.__name__}`](#{make_anchor(module.__name__)})" for module in MODULES)
    for module in MODULES:
        yield f"\n## {module.__name__}\n"
        yield from _describe_docstring(module.__doc__)
        yield f"\n**Contents:** {', '.join(_link_names(module))}\n"
        for name in module.__all__:
            yield f"\n### `{module.__name__}.{name}`\n"
            yield from _describe_object(module, name)


def _link_names(module: ModuleType) -> Iterator[str]:
    """Yield a link to each name. Anchors ignore case, so that of `Sweep` gets a number after `sweep`."""
    earlier: Counter[str] = Counter()
    for name in module.__all__:
        anchor = make_anchor(f"{module.__name__}.{name}")
        yield f"[`{name}`](#{anchor}{f'-{earlier[anchor]}' if earlier[anchor] else ''})"
        earlier[anchor] += 1


def _describe_object(module: ModuleType, name: str) -> Iterator[str]:
    value = getattr(module, name)
    if inspect.ismodule(value):
        yield from _describe_docstring(value.__doc__)
    elif inspect.isfunction(value):
        yield fence("python", _format_function(name, value))
        yield from _describe_docstring(value.__doc__)
    elif inspect.isclass(value) and value.__module__ != "builtins":
        yield from _describe_class(name, value)
    else:
        kind = "constant" if name.isupper() else "type alias"
        yield f"A {kind} of [`{module.__name__}`](#{make_anchor(module.__name__)})."


# Classes ---------------------------------------------------------------------------------------------


def _describe_class(name: str, cls: type) -> Iterator[str]:
    yield fence("python", _format_constructor(name, cls))
    yield from _describe_docstring(cls.__doc__)
    if cls in ACTIONS:  # its members are those of Fault
        yield f"\nSee [the keys of `{ACTIONS[cls]}`](scenarios.md#{ACTIONS[cls]})."
        return
    shows_inherited = cls is leadersim.Scenario or issubclass(cls, HasVerdict)
    owners = [base for base in cls.__mro__ if _read_class(base)] if shows_inherited else [cls]
    shown = set()
    for owner in owners:
        for key, lines in _describe_members(owner):
            if key not in shown:
                shown.add(key)
                yield from (f"\n#### `{name}.{key}`\n", *lines)


def _format_constructor(name: str, cls: Any) -> str:
    if issubclass(cls, BaseModel | dict):
        # A model is annotated with what it stores, such as an int, and not with what it takes, such as "5s".
        main = f"{cls.main_key()}, " if issubclass(cls, Fault) and cls in ACTIONS else ""
        return f"class {name}({main}**keys)"
    if not inspect.isfunction(cls.__init__) or cls.__init__.__module__ == "typing":
        return f"class {name}"
    signature = inspect.signature(cls.__init__).replace(return_annotation=inspect.Signature.empty)
    return _format_signature(f"class {name}", signature, is_bound=True)


def _describe_members(cls: type) -> Iterator[tuple[str, list[str]]]:
    """Yield the name and the text of each public member that a class defines and documents."""
    source = _read_class(cls)
    for key, declared in source.members.items() if source else ():
        member = vars(cls).get(key)
        function = getattr(member, "__func__", member)
        if key.startswith("_"):
            continue
        if isinstance(member, property | cached_property):
            getter = member.fget if isinstance(member, property) else member.func
            code = f"{key}: {inspect.get_annotations(getter)['return']}" if getter else key
            docstring = inspect.getdoc(member)
        elif isinstance(declared, griffe.Attribute):
            is_typed = declared.annotation and not issubclass(cls, BaseModel)
            code = f"{key}: {declared.annotation}" if is_typed else key
            docstring = declared.docstring.value if declared.docstring else None
        elif inspect.isfunction(function):
            decorator = "" if function is member else f"@{type(member).__name__}\n"
            is_bound = not isinstance(member, staticmethod)
            code = decorator + _format_function(key, function, is_bound)
            docstring = inspect.getdoc(function)
        else:
            continue
        if docstring:
            yield key, [fence("python", code), *_describe_docstring(docstring)]


def _read_class(cls: type) -> griffe.Class | None:
    """Return the source of one of leadersim's classes. Only that has the docstrings of attributes."""
    if cls.__module__.partition(".")[0] not in ("leadersim", "analysis", "sim", "protocols"):
        return None
    module = "sim.errors" if cls.__module__ == "leadersim.errors" else cls.__module__  # it renames them
    found = _read_module(module).members.get(cls.__name__)
    return found if isinstance(found, griffe.Class) else None


@cache
def _read_module(name: str) -> griffe.Module:
    path = Path(inspect.getfile(sys.modules[name]))
    return griffe.visit(name, path, path.read_text("utf-8"))


# Signatures ------------------------------------------------------------------------------------------


class _Source(str):
    """A piece of code, which a signature shows without quotes."""

    def __repr__(self) -> str:
        return str(self)


def _format_function(name: str, function: Callable[..., object], is_bound: bool = False) -> str:
    keyword = "async def" if inspect.iscoroutinefunction(function) else "def"
    return _format_signature(f"{keyword} {name}", inspect.signature(function), is_bound)


def _format_signature(start: str, signature: inspect.Signature, is_bound: bool = False) -> str:
    """Return a signature as Python writes it. That of a bound method lacks `self`."""
    parameters = [
        each.replace(
            annotation=each.empty if each.annotation is each.empty else _Source(each.annotation),
            default=each.empty if each.default is each.empty else _Source(_format_default(each.default)),
        )
        for each in list(signature.parameters.values())[is_bound:]
        if not each.name.startswith("_")
    ]
    end = "" if signature.return_annotation is signature.empty else f" -> {signature.return_annotation}"
    if len(line := f"{start}{inspect.Signature(parameters)}{end}") <= WIDTH:
        return line
    lines = [str(each) for each in parameters]
    kinds = [each.kind for each in parameters]
    if inspect.Parameter.KEYWORD_ONLY in kinds and inspect.Parameter.VAR_POSITIONAL not in kinds:
        lines.insert(kinds.index(inspect.Parameter.KEYWORD_ONLY), "*")
    if inspect.Parameter.POSITIONAL_ONLY in kinds:
        lines.insert(kinds.count(inspect.Parameter.POSITIONAL_ONLY), "/")
    return "\n".join((f"{start}(", *(f"    {each}," for each in lines), f"){end}"))


def _format_default(value: object) -> str:
    """Return a literal, or an ellipsis for a value whose text may hold an address or an order of a set."""
    try:
        return "..." if isinstance(ast.literal_eval(repr(value)), set) else repr(value)
    except (SyntaxError, ValueError):
        return "..."


# Docstrings ------------------------------------------------------------------------------------------


def _describe_docstring(text: str | None) -> Iterator[str]:
    """Yield the sections of a Google-style docstring."""
    # griffe would take what stands before a colon for the name of a result, but not under another title.
    text = re.sub(r"(?m)^(Returns|Yields):$", r"Result: \1", inspect.cleandoc(text or ""))
    for section in griffe.parse_google(griffe.Docstring(text), warnings=False):
        if isinstance(section, griffe.DocstringSectionText):
            yield from _describe_text(section.value)
        elif isinstance(section, griffe.DocstringSectionAdmonition):
            yield f"\n**{section.title}:**\n"
            yield from _describe_text(section.value.description)
        else:
            yield f"\n**{section.kind.value.capitalize()}:**\n"
            for entry in section.value:
                name = getattr(entry, "name", entry.annotation)
                description = "\n".join(_describe_text(entry.description))
                yield f"- `{name}`: {indent(description, '  ').strip()}"
            yield ""


def _describe_text(text: str) -> Iterator[str]:
    """Yield the paragraphs of a text, with fences around its examples and its indented blocks."""
    for language, group in groupby(text.split("\n\n"), _detect_language):
        block = "\n\n".join(group)
        yield fence(language, dedent(block)) if language else f"\n{escape(block)}\n"


def _detect_language(paragraph: str) -> str:
    """Return the language of a paragraph of code, or "" for prose."""
    if paragraph.lstrip().startswith(">>>"):
        return "pycon"
    return "text" if paragraph.startswith("    ") else ""
