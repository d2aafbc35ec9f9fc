"""The syntax of configuration files: YAML, JSON and HCL become trees of text with line numbers.

The format is recognised by content, or by the suffix `.hcl` or `.cfg`. The files are untrusted: tags
construct nothing, no file is opened here, the work is limited, and no message quotes the text or a parser.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Literal, NamedTuple, Protocol

import yaml

from leadersim._addons.check.election import Location
from sim.errors import needs_extra
from sim.interface import is_command_line
from sim.shell import quoted

DEPTH_MAX = 100
STEPS_MAX = 600_000
"""The work for one file: about 200,000 YAML values, 3,000 documents, or 150 KB of other text."""
UNKNOWN = "__unknown__"
"""What replaces a value that is not known. It is an ordinary word in every format."""
IS_TEMPLATE = (
    "this is a template; pass the output of `helm template` or `envsubst`, or the file that is deployed"
)
TOO_LARGE = "this is too large to read; pass only the part with the election"
ASSIGNED = "{name}={value}"
KEYED = "{name}: {value}"

# Consul evaluates `{{ GetPrivateIP }}` itself.
_TEMPLATE = re.compile(r"(?m)^\$|^[^#\n]*(\{\{(?! *Get)|\{%|<%|%\{~? *(if|for) )")
IS_SCRIPT = "scripts and systemd units cannot be read"
USUAL_VALUES = {
    "kubernetes": {"members": "2"},
    **{system: {"members": "3"} for system in ("etcd", "consul", "nomad", "vault")},
    "zookeeper": {"members": "3", "init_limit": "10", "sync_limit": "5"},
    "patroni": {"members": "3", "servers": "3"},
    "sentinel": {"members": "3", "replicas": "2", "quorum": "2"},
}
"""Examples of the values without which a system cannot be checked."""
_SCRIPT = re.compile(r"(?m)\A#!|^(ExecStart=|FROM |[ \t]*(sudo )?(cat|tee|echo|printf|sed) )")
_VARIABLE = re.compile(r"\$\{[^{}\n]*\}|\$\w+")
_YAML = re.compile(r"""---|%YAML|- |\{\s*($|["}])|\[\s*($|\{)|(\{\s*)?["']?[\w./-]+["']?:(\s|$)""")
_BLANKS = {"\xa0": "a non-breaking space (U+00A0)", "\t": "a tab"}
_ZOOKEEPER_SERVER = re.compile(r"server\.\d+\s*[:=]")
_HCL = re.compile(
    r'^[ \t]*"?((storage|ha_storage|backend) +"?\w+"?\s*\{'
    r'|(server|performance|autopilot)"?[ =]*(\{|true|false|"?\$)'
    r'|(advertise|addresses|ports)"?[ =]*\{|(advertise|bind|cluster)_addr"? *= *"|^name *= *"'
    r"|(bootstrap_expect|raft_prevote_disabled|raft_multiplier|leave_on_terminate|node_name|node_id)\b)",
    re.MULTILINE,
)


class Unreadable(Exception):
    """A file cannot be read. Its arguments are the `Location`, and the reason with the fix."""


@dataclass(slots=True)
class Budget:
    """The work that one file may cause. Aliases can make that far more than its size suggests."""

    file: str
    steps: int = STEPS_MAX

    def spend(self, steps: int = 1) -> None:
        """Raise Unreadable if the file has caused too much work."""
        self.steps -= steps
        if self.steps < 0:
            raise Unreadable(Location(self.file), TOO_LARGE)


@dataclass(eq=False, slots=True)
class ConfigNode:
    """A scalar, mapping or list. One that is missing or empty is false."""

    text: str = ""
    location: Location = Location("")  # noqa: RUF009
    keys: dict[str, ConfigNode] = field(default_factory=dict)
    items: list[ConfigNode] = field(default_factory=list)
    is_quoted: bool = False  # only in YAML and JSON

    def __bool__(self) -> bool:
        return bool(self.text or self.keys or self.items)

    def __getitem__(self, key: str) -> ConfigNode:
        return self.keys[key] if key in self.keys else ConfigNode()

    @property
    def as_list(self) -> list[ConfigNode]:
        """The items of a list, or else the node itself, unless it is empty."""
        return self.items or ([self] if self else [])

    @property
    def count(self) -> int | None:
        """The value, if it is a whole number."""
        return int(self.text) if re.fullmatch(r"[0-9]{1,6}", self.text) else None

    def all(self, *path: str) -> list[ConfigNode]:
        """Return the nodes at a path on which blocks may be repeated or wrapped in lists, as in HCL."""
        nodes = [self]
        for key in path:
            found = [node.keys[key] for node in nodes if key in node.keys]
            nodes = list(dict.fromkeys(item for node in found for item in node.items or [node]))
        return nodes

    def walk(self) -> Iterator[tuple[str, ConfigNode]]:
        """Yield this node and all below it, each with its key. An item has the key of its list."""
        pending = [("", self)]
        while pending:
            key, node = pending.pop()
            yield key, node
            pending += [*node.keys.items(), *((key, item) for item in node.items)]

    def with_text(self, text: str) -> ConfigNode:
        """Return a scalar with another text at the same place."""
        return ConfigNode(text, self.location)


class ConfigEntry(NamedTuple):
    """A setting as it is written. `is_bare`: a flag without `=`, which is true if it is a switch."""

    name: str
    node: ConfigNode
    template: str = ASSIGNED
    is_bare: bool = False

    @property
    def location(self) -> Location:
        """The line of the setting."""
        return self.node.location


@dataclass(eq=False, slots=True)
class ConfigDocument:
    """A file, or one YAML document of it.

    Attributes:
        name: The name of the file.
        location: Where it begins.
        lines: Its lines.
        budget: The budget of its file.
        syntax: `tree` is YAML or JSON, and `text` is all that is read by lines. Only text has no `root`.
        root: Its values.
        used: Whether it has been read as part of another election, so that it is not one of its own.
        path: The path of its file, without the characters that are unsafe to print.
    """

    name: str
    location: Location
    lines: list[str]
    budget: Budget
    syntax: Literal["tree", "hcl", "text"] = "text"
    root: ConfigNode = field(default_factory=ConfigNode)
    used: bool = False
    path: str = ""

    def at(self, index: int) -> Location:
        """Return the location of the line with this index."""
        return self.location.below(index)

    @property
    def line_nodes(self) -> list[ConfigNode]:
        """Its lines, each with its location."""
        return [ConfigNode(line, self.at(index)) for index, line in enumerate(self.lines)]

    @property
    def folder(self) -> Path:
        """The absolute path of the folder of its file."""
        return Path(os.path.abspath(self.location.file)).parent

    def find_file(self, path: str, documents: list[ConfigDocument]) -> ConfigDocument | None:
        """Return the document that a path in this one refers to, if it was named.

        An absolute path is that on another machine, so only the name of its file has to match.

        Raises:
            Unreadable: Several of the named files match equally well.
        """
        named = [other for other in documents if other.name == Path(path).name and other is not self]
        target = os.path.abspath(Path(self.location.file).parent / path)
        found = [other for other in named if os.path.abspath(other.location.file) == target]
        is_elsewhere = not (os.path.lexists(target) or re.match(r"(\./)?\w[^/]*/", path))
        if not found and (path.startswith("/") or is_elsewhere):
            found = self.nearest(named)
        if len(found) > 1:
            raise self.ask_for_copies(found[0].name)
        return found[0] if found else None

    def ask_for_copies(self, name: str) -> Unreadable:
        """Return the error for a reference to a file or folder of which several hosts have their own."""
        return Unreadable(
            Location(self.location.file),
            f"this file is read together with {printable(name)}, but you passed several of those; put a "
            "copy of this file next to each of them, and pass the copies instead",
        )

    def nearest(self, others: list[ConfigDocument]) -> list[ConfigDocument]:
        """Return the other documents that are in the same folder, or else all."""
        return [other for other in others if other.folder == self.folder] or others


def printable(name: str) -> str:
    """Return the name of an object or file without anything that could be a value, markup or an escape."""
    return name if re.fullmatch(r"[\w./-]{0,200}", name, re.ASCII) and UNKNOWN not in name else "..."


def printable_path(path: str) -> str:
    """Return a path with a question mark for each character that is unsafe to print."""
    return re.sub(r"[^\w./ <>@+-]", "?", Path(path).as_posix())


def suggest_system(system: str = "etcd") -> str:
    """Return what to do about input that is not read."""
    return f"pass the product's own configuration file, or give its values, as in `{write_call(system)}`"


def write_call(system: str, values: dict[str, str] | None = None) -> str:
    """Return the command, or the call in Python, that checks a system without a file."""
    values = values or USUAL_VALUES[system]
    if not is_command_line():
        return f"check({system!r}, settings={values})"
    arguments = ["leadersim", "check", system]
    for key, value in values.items():
        arguments += [f"--{key}", value] if key in ("members", "replicas") else ["--set", f"{key}={value}"]
    return quoted(arguments)


def parse(document: ConfigDocument, errors: list[Unreadable]) -> Iterator[ConfigDocument]:
    """Yield the documents in a text. A part that is broken adds to `errors` and does not hide the others."""
    is_yaml = _is_yaml(document)
    starts = [n for n, line in enumerate(document.lines) if is_yaml and n and re.match(r"---(\s|$)", line)]
    for start, end in zip([0, *starts], [*starts, None], strict=True):
        document.budget.spend(200)
        part = replace(document, location=document.at(start), lines=document.lines[start:end])
        if "kind: CustomResourceDefinition" in part.lines:  # most of a bundle, and never a setting
            continue
        if is_yaml and all(re.fullmatch(r"%.*|(---)?\s*(#.*)?", line) for line in part.lines):
            continue  # an empty document would be a second one under the name of the file
        try:
            yield _parse_yaml(part) if is_yaml else _parse_text(part)
        except Unreadable as error:
            errors.append(error)


def _is_yaml(document: ConfigDocument) -> bool:
    """Return whether a file is YAML or JSON. Java's properties look like YAML if they use colons."""
    significant = (line.strip() for line in document.lines if not re.match(r"\s*(#|//|\{[{%#]|$)", line))
    first_line = next(significant, "")
    if document.name.endswith(".hcl"):
        return first_line.startswith("{")  # JSON is valid HCL
    if document.name.endswith(".cfg") or any(map(_ZOOKEEPER_SERVER.match, document.lines)):
        return False
    return bool(_YAML.match(first_line))


def _parse_text(document: ConfigDocument) -> ConfigDocument:
    """Parse HCL, and refuse templates, scripts and units."""
    document.budget.spend(3 * sum(len(line) + 1 for line in document.lines))
    text = "\n".join(document.lines)
    # A script can contain the lines of a configuration, and change them afterwards.
    if document.name.endswith((".sh", ".bash")) or _SCRIPT.search(text):
        raise Unreadable(document.location, IS_SCRIPT)
    if _TEMPLATE.search(text):
        raise Unreadable(document.location, IS_TEMPLATE)
    if document.name.endswith(".hcl") or _HCL.search(text):
        document.root = _build_hcl(document)
        document.syntax = "hcl"
    return document


def _parse_yaml(document: ConfigDocument) -> ConfigDocument:
    """Parse YAML or JSON."""
    document.syntax = "tree"
    try:
        document.root = _build_yaml(document)
    except Unreadable:
        text = "\n".join(document.lines)
        if _TEMPLATE.search(text) or ("${" in text and text.startswith("{")):
            raise Unreadable(document.location, IS_TEMPLATE) from None
        raise
    return document


def _build_yaml(document: ConfigDocument) -> ConfigNode:
    """Build the tree from events, because PyYAML's own composer overflows the stack on deep nesting."""
    events = yaml.parse("\n".join(document.lines), Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    anchors: dict[str | None, tuple[ConfigNode, int]] = {}  # each with the steps that it took

    def build(event: yaml.NodeEvent, depth: int) -> ConfigNode:
        before = document.budget.steps
        document.budget.spend(2 + depth // 8 + len(getattr(event, "value", "")) // 16)
        assert event.start_mark
        node = ConfigNode(location=document.at(event.start_mark.line))
        if depth > DEPTH_MAX:
            raise Unreadable(node.location, "this is nested too deeply to be a configuration file")
        if isinstance(event, yaml.AliasEvent):
            node, steps = anchors.get(event.anchor, (node.with_text(UNKNOWN), 0))
            document.budget.spend(steps)
            return node
        if isinstance(event, yaml.ScalarEvent):
            node.text = _read_scalar(event)
            node.is_quoted = bool(event.style)
        else:
            while isinstance(child := next(events), yaml.NodeEvent):
                node.items.append(build(child, depth + 1))
            if isinstance(event, yaml.MappingStartEvent):
                _pair_up(node)
        anchors[event.anchor] = node, before - document.budget.steps
        return node

    try:
        roots = [build(event, 0) for event in events if isinstance(event, yaml.NodeEvent)]
    except yaml.YAMLError as error:
        index = getattr(getattr(error, "problem_mark", None), "line", 0)
        _refuse_blanks(document, "\xa0", "\t")
        raise Unreadable(document.at(index), "this is not valid YAML or JSON; correct this line") from None
    return roots[0] if roots else ConfigNode()


def _refuse_blanks(document: ConfigDocument, *blanks: str) -> None:
    """Name the first of these characters where the syntax needs a space, since an editor does not show it."""
    for index, line in enumerate(document.lines):
        for blank in blanks:
            if re.match(rf"[ -]*([\w.-]+ ?[:=]?)?{blank}", line):
                reason = f"this line has {_BLANKS[blank]}; replace it with a space"
                raise Unreadable(document.at(index), reason) from None


def _read_scalar(event: yaml.ScalarEvent) -> str:
    if re.match(r"![^!]", event.tag or ""):
        return UNKNOWN
    return "" if event.implicit[0] and event.value in ("~", "null", "Null", "NULL") else str(event.value)


def _pair_up(node: ConfigNode) -> None:
    """Turn alternating keys and values into a mapping."""
    items = node.items
    node.items = []
    for key, value in zip(items[::2], items[1::2], strict=True):
        if key.keys:  # YAML's reading of {{ name }}
            raise Unreadable(key.location, "a key is not text; correct this line")
        if key.text != "<<":
            node.keys[key.text] = value
        elif any(merged.text for merged in value.as_list):  # it could add any setting
            raise Unreadable(key.location, "the mapping that is merged here is not in the file; write it out")
        else:
            for name, inherited in (pair for merged in value.as_list for pair in merged.keys.items()):
                node.keys.setdefault(name, inherited)


class _Token(Protocol):
    """A token of the lexer of HCL."""

    type: str
    value: str
    lineno: int


def _build_hcl(document: ConfigDocument) -> ConfigNode:
    """Build the tree from tokens, because the library's parser drops line numbers.

    Consul, Vault and Nomad read HCL 1, whose quoted keys and commas a parser of HCL 2 rejects.
    """
    with needs_extra("check", f"{document.location}: reading HCL", "pyhcl"):
        from hcl.lexer import Lexer

    lexer = Lexer()
    lexer.input(_VARIABLE.sub(UNKNOWN, "\n".join(document.lines)))
    line = 1
    tokens = (token for token in iter(lexer.token, None) if (line := token.lineno) and token.type != "COMMA")

    root = ConfigNode(location=document.location)
    try:
        for key in tokens:
            _add_hcl_attribute(root, key, tokens, document)
    except ValueError, StopIteration, IndexError, RecursionError:
        _refuse_blanks(document, "\xa0")
        fix = "replace its variables" if "${" in "".join(document.lines) else "correct this line"
        line = lexer.lex.lineno if lexer.lex.lineno < len(document.lines) else line  # not past the end
        raise Unreadable(document.at(line - 1), f"this is not valid HCL; {fix}") from None
    return root


def _add_hcl_attribute(
    block: ConfigNode, key: _Token, tokens: Iterator[_Token], document: ConfigDocument
) -> None:
    """Add `key = value` or `key "label" { ... }` to a block. A key may repeat, so each has a list."""
    token = next(tokens)
    if key.type not in ("IDENTIFIER", "STRING"):
        raise ValueError
    if token.type in ("IDENTIFIER", "STRING"):
        if token.lineno != key.lineno:  # a variable on a line of its own can add any setting
            raise ValueError
        _add_hcl_attribute(child := ConfigNode(location=document.at(key.lineno - 1)), token, tokens, document)
    else:
        child = _build_hcl_value(next(tokens) if token.type == "EQUAL" else token, tokens, document)
    block.keys.setdefault(key.value, ConfigNode(location=child.location)).items.extend(child.items or [child])


def _build_hcl_value(token: _Token, tokens: Iterator[_Token], document: ConfigDocument) -> ConfigNode:
    node = ConfigNode(location=document.at(token.lineno - 1))
    if token.type == "LEFTBRACE":
        while (key := next(tokens)).type != "RIGHTBRACE":
            _add_hcl_attribute(node, key, tokens, document)
    elif token.type == "LEFTBRACKET":
        while (item := next(tokens)).type != "RIGHTBRACKET":
            node.items.append(_build_hcl_value(item, tokens, document))
    else:
        node.text = str(token.value).lower() if token.type == "BOOL" else str(token.value)
    return node
