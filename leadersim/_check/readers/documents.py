"""The syntax of configuration files: YAML, JSON and HCL become trees of text with line numbers.

The format is recognised by content. Configuration inside a string or a here-document is a
document of its own. The files are untrusted: tags construct nothing, no file is opened here, the work is
limited, and no message quotes the text or a parser.
"""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Literal, Protocol

import yaml

from leadersim._check.election import Location

DEPTH_MAX = 100
STEPS_MAX = 600_000
"""The work for one file: about 200,000 YAML values, 3,000 documents, or 150 KB of other text."""
UNKNOWN = "__unknown__"
"""What replaces a value that is not known. It is an ordinary word in every format."""
IS_TEMPLATE = (
    "this is a template; pass the output of `helm template` or `envsubst`, or the file that is deployed"
)
RELEASES = ("HelmRelease", "HelmChart", "HelmChartConfig", "Application", "ApplicationSet")
"""The resources with which Flux, k3s and Argo CD install charts. Their values are not read."""
WRITTEN_BY_SCRIPT = "a command writes this configuration; pass the file that results"
TOO_LARGE = "this is too large to read; pass only the part with the election"
COMMAND_KEYS = ("entrypoint", "command", "args")
"""The keys under which a container has its command line."""

# Consul evaluates `{{ GetPrivateIP }}` itself, and Docker `{{.Id}}`.
_TEMPLATE = re.compile(r"(?m)^[^#\n]*(\{\{(?! *Get|\.(?!Values))|\{%|<%|%\{~? *(if|for) )")
_VARIABLE = re.compile(r"\$\{[^{}\n]*\}|\$\w+")
_YAML = re.compile(r"""---|%YAML|- |\{\s*($|["}])|\[\s*($|\{)|(\{\s*)?["']?[\w./-]+["']?:(\s|$)""")
_HCL = re.compile(
    r'^[ \t]*"?((storage|ha_storage|backend) +"?\w+"?\s*\{'
    r'|(server|performance|autopilot)"?[ =]*(\{|true|false)'
    r"|(bootstrap_expect|raft_prevote_disabled|raft_multiplier|leave_on_terminate)\b)",
    re.MULTILINE,
)
_RELEVANT = re.compile(
    r"(?i)leader.?elect|lease.?duration|renew.?deadline|election.timeout|heartbeat.interval|initial.cluster|tickTime|server\.\d"
    r'|ClusterConfiguration|_multiplier|bootstrap_expect|storage"?[ :{]+"|"server"|ExecStart'
    r"|containers:|ETCD_|sentinel\s+(monitor|down-after|failover-t)|(^|\n)include "
    r"|min-(replicas|slaves)-|appendonly |\bdcs\W*:|restapi:|loop_wait"
    r"|min_quorum|cleanup_dead_servers|leave_on_terminate|raft_prevote_disabled"
)
_OPENING = re.compile(r"^[^#<]*<<-? *['\"\\]?([A-Za-z_][\w-]*)")


class Unreadable(Exception):
    """A file cannot be read. Its arguments are the `Location`, and the reason with the fix."""


class AmbiguousFile(Exception):
    """A file refers to another, of which several hosts have their own. The arguments are as above."""

    def __init__(self, referrer: Location, name: str) -> None:
        super().__init__(
            Location(referrer.file),
            f"this is read together with {printable(name)}, of which several were named; put a copy of this "
            "file beside each, and name the copies instead",
        )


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
    """A scalar, mapping or list. One that is missing or empty is false.

    `source` has the lines of a scalar that spans several. `problem` explains an `UNKNOWN` in the text, or
    else why the program may get another value.
    """

    text: str = ""
    location: Location = Location("")  # noqa: RUF009
    keys: dict[str, ConfigNode] = field(default_factory=dict)
    items: list[ConfigNode] = field(default_factory=list)
    source: Sequence[str] = ()
    problem: str = ""
    is_expanded: bool = False  # whether it may have the value of a variable, which may be a secret
    is_null: bool = False  # as opposed to an empty mapping or list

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

    def with_text(self, text: str) -> ConfigNode:
        """Return a scalar with another text at the same place."""
        return ConfigNode(
            text, self.location, source=self.source, problem=self.problem, is_expanded=self.is_expanded
        )

    def part(self, text: str) -> ConfigNode:
        """Return a word or line of a command. It has the command's problem only if it is the unknown part."""
        return replace(self.with_text(text), problem=self.problem if UNKNOWN in text else "")


def doubt_values(values: dict[str, ConfigNode], problem: str) -> dict[str, ConfigNode]:
    """Return values that something unread may override, so that they are only guesses."""
    return {name: replace(node, problem=problem) for name, node in values.items()}


Trail = tuple[tuple[str, ConfigNode], ...]
"""The keys and nodes from the root of a document down to a node. Items have the key of their list."""


@dataclass(eq=False, slots=True)
class ConfigDocument:
    """A file, one YAML document of it, or configuration inside another document.

    Attributes:
        name: The name of the file, or the key or target file of an inner document.
        location: Where it begins.
        lines: Its lines, without the content of here-documents.
        budget: The budget of its file.
        syntax: `tree` is YAML or JSON, and `text` is all that is read by lines. Only text has no `root`.
        root: Its values.
        outer: The trail to the string that contains it, if it is inside another document.
        has_lines: False inside a string that writes its line breaks as escapes.
        used: Whether it has been read as part of another election, so that it is not one of its own.
        trails: The trail to each mapping of a tree.
        path: The path of its file, without the characters that are unsafe to print.
        doubt: Why its program may read something else, with the fix. Its values are then guesses.
    """

    name: str
    location: Location
    lines: list[str]
    budget: Budget
    syntax: Literal["tree", "hcl", "text"] = "text"
    root: ConfigNode = field(default_factory=ConfigNode)
    outer: Trail = ()
    has_lines: bool = True
    used: bool = False
    trails: list[Trail] = field(default_factory=list)
    path: str = ""
    doubt: str = ""

    def at(self, index: int) -> Location:
        """Return the location of the line with this index."""
        return self.location.below(index) if self.has_lines else self.location

    def source(self, first: int, last: int) -> list[str]:
        """Return the lines from one index to another, or none if they are not lines of the file."""
        return self.lines[first : last + 1] if self.has_lines else []

    @property
    def line_nodes(self) -> list[ConfigNode]:
        """Its lines, each with its location."""
        return [ConfigNode(line, self.at(index)) for index, line in enumerate(self.lines)]

    @property
    def folder(self) -> Path:
        """The absolute path of the folder of its file."""
        return Path(os.path.abspath(self.location.file)).parent

    @property
    def is_file(self) -> bool:
        """Whether it is a file or one of its YAML documents, and not inside another document."""
        return not self.outer and self.name == Path(self.location.file).name

    @property
    def is_script(self) -> bool:
        """Whether its name or its first line shows that it is a script."""
        return self.name.endswith((".sh", ".bash")) or "".join(self.lines[:1]).startswith("#!")

    def find_file(self, path: str, documents: list[ConfigDocument]) -> ConfigDocument | None:
        """Return the document that a path in this one refers to, if it is clear which that is.

        An absolute path is that on another machine, so only the name of its file has to match.

        Raises:
            AmbiguousFile: Several of the named files match equally well.
        """
        named = [other for other in documents if other.name == Path(path).name and other is not self]
        target = os.path.abspath(Path(self.location.file).parent / path)
        found = [other for other in named if os.path.abspath(other.location.file) == target]
        is_elsewhere = not (os.path.lexists(target) or re.match(r"(\./)?\w[^/]*/", path))
        if not found and (path.startswith(("/", UNKNOWN)) or self.outer or is_elsewhere):
            found = self.nearest([other for other in named if other.owner == self.owner] or named)
        if len({other.location.file for other in found if other.is_file}) > 1:
            raise AmbiguousFile(self.location, found[0].name)
        return found[0] if len(found) == 1 else None

    @property
    def owner(self) -> str:
        """The name of the Kubernetes object that contains it."""
        return next((name for _, node in reversed(self.outer) if (name := node["metadata"]["name"].text)), "")

    @property
    def namespace(self) -> str:
        """The namespace of the Kubernetes object that it is, or that contains it."""
        nodes = (self.root, *(node for _, node in self.outer))
        return next((name for node in nodes if (name := node["metadata"]["namespace"].text)), "")

    def label(self, trail: Trail = ()) -> str:
        """Return the name of the election that a mapping configures, by default the whole document.

        That is the name of the object around it, or else the path of the file with the mapping's keys.
        """
        names = (printable(node["metadata"]["name"].text) for _, node in reversed(self.outer + trail))
        keys = ".".join(dict.fromkeys(printable(key) for key, _ in self.outer + trail if key))
        return next((name for name in names if name.strip(".")), f"{self.path}:{keys}".removesuffix(":"))

    def nearest(self, others: list[ConfigDocument]) -> list[ConfigDocument]:
        """Return the other documents that are in the same file, or else in the same folder, or else all.

        Documents of another namespace are left out.
        """
        others = [other for other in others if len({other.namespace, self.namespace} - {""}) < 2]
        folder = self.folder
        beside = [other for other in others if other.folder == folder]
        return [other for other in beside if other.location.file == self.location.file] or beside or others


def printable(name: str) -> str:
    """Return the name of an object or file without anything that could be a value, markup or an escape."""
    return name if re.fullmatch(r"[\w./-]{0,200}", name, re.ASCII) and UNKNOWN not in name else "..."


def replicas(trail: Trail) -> int | None:
    """Return the replica count nearest to the end of a trail, as in a custom resource, if it is a number."""
    return next(filter(None, (node["replicas"] for _, node in reversed(trail))), ConfigNode()).count


def parse(document: ConfigDocument, errors: list[Unreadable], depth: int = 0) -> Iterator[ConfigDocument]:
    """Yield the documents in a text. A part that is broken adds to `errors` and does not hide the others."""
    significant = (line.strip() for line in document.lines if not re.match(r"\s*(#|//|\{[{%#]|$)", line))
    is_yaml = _YAML.match(next(significant, ""))
    starts = [n for n, line in enumerate(document.lines) if is_yaml and n and re.match(r"---(\s|$)", line)]
    for start, end in zip([0, *starts], [*starts, None], strict=True):
        document.budget.spend(200)
        part = replace(document, location=document.at(start), lines=document.lines[start:end], trails=[])
        if "kind: CustomResourceDefinition" in part.lines:  # most of a bundle, and never a setting
            continue
        if is_yaml and all(re.fullmatch(r"%.*|(---)?\s*(#.*)?", line) for line in part.lines):
            continue  # an empty document would be a second one under the name of the file
        try:
            inner = _parse_yaml(part) if is_yaml else _parse_text(part)
        except Unreadable as error:
            errors.append(error)
            continue
        yield part
        if depth < 3:
            yield from _parse_inner(inner, errors, depth + 1)


def _parse_inner(
    inner: list[ConfigDocument], errors: list[Unreadable], depth: int
) -> Iterator[ConfigDocument]:
    for child in inner:
        child.budget.spend(sum(map(len, child.lines)) // 10)
        if _RELEVANT.search("\n".join(child.lines)):
            is_file = re.search(r"(?i)conf|\.(ya?ml|json|hcl)$", child.name)  # and not prose
            yield from parse(child, errors if is_file else [], depth)


def _parse_text(document: ConfigDocument) -> list[ConfigDocument]:
    """Parse HCL. From other text, cut out the here-documents, and return them."""
    document.budget.spend(3 * sum(len(line) + 1 for line in document.lines))
    inner = []
    for index, lines in cut_here_documents(document.lines).items():
        target = re.search(r"(?:>+|tee(?: -a)?) *(\S+)", document.lines[index])
        inner.append(
            replace(
                document,
                name=target[1].strip("\"'").rpartition("/")[2] if target else "",
                location=document.at(index + 1),
                lines=textwrap.dedent("\n".join(lines)).split("\n"),
                doubt=WRITTEN_BY_SCRIPT,
            )
        )
    text = "\n".join(document.lines)
    if _TEMPLATE.search(text):
        raise Unreadable(document.location, IS_TEMPLATE)
    if _HCL.search(text):
        document.lines = [re.sub(r"<<-?\w+$", '""', line) for line in document.lines]
        document.syntax, document.root = "hcl", _build_hcl(document)
    return inner


def cut_here_documents(lines: list[str]) -> dict[int, list[str]]:
    """Blank the here-documents in some lines, and return each by the index of the line that opens it."""
    contents: dict[int, list[str]] = {}
    start, end, possible_ends = 0, "", {line.strip() for line in lines}
    for index, line in enumerate(lines):
        if end:
            lines[index] = ""
            if line.strip() == end:
                end = ""
            else:
                contents.setdefault(start, []).append(line)
        elif (opening := _OPENING.match(line)) and opening[1] in possible_ends:
            start, end = index, opening[1]
    return contents


def _parse_yaml(document: ConfigDocument) -> list[ConfigDocument]:
    """Parse YAML or JSON, and return the strings that may be documents."""
    document.syntax = "tree"
    try:
        document.root = _build_yaml(document)
    except Unreadable:
        text = "\n".join(document.lines)
        if _TEMPLATE.search(text) or ("${" in text and text.startswith("{")):
            raise Unreadable(document.location, IS_TEMPLATE) from None
        raise
    inner = _index(document)
    if document.outer or _is_deployment(document.root):
        return inner
    # A program's own file has its settings at the top. What a chart or a role makes of others is not known.
    document.trails = [
        trail for trail in document.trails if len(trail) == 1 or trail[1][0] == "leaderElection"
    ]
    return []


def _is_deployment(root: ConfigNode) -> bool:
    """Return whether a document is for Kubernetes, Compose, RKE, cloud-init or Talos."""
    return any(
        node["kind"] or node.keys.keys() & {"services", "write_files", "machine"} for node in root.as_list
    )


def _index(document: ConfigDocument) -> list[ConfigDocument]:
    """Record the trail to each mapping, and return the strings that may be documents."""
    inner = []
    for trail in _walk((("", document.root),), set()):
        key, node = trail[-1]
        text = re.sub(r"^\w+=(?=\{)", "", node.text)  # NAME={...} in a list of variables
        if node.keys:
            document.trails.append(trail)
        elif key not in COMMAND_KEYS and (node.source or "\n" in text or re.match(r"\{(?![{%])", text)):
            is_block = bool(node.source) and "|" in node.source[0] and document.has_lines
            location = node.location.below(1) if is_block else node.location
            parent = trail[max(0, len(trail) - 2)][1]
            name = parent["path"].text.rpartition("/")[2] or key  # cloud-init's write_files
            child = replace(
                document, name=name, location=location, lines=text.split("\n"), has_lines=is_block
            )
            inner.append(replace(child, syntax="text", root=ConfigNode(), outer=document.outer + trail))
    return inner


def _walk(trail: Trail, seen: set[ConfigNode]) -> Iterator[Trail]:
    """Yield the trail to each node once. Annotations, status, examples and Secrets are left out."""
    key, node = trail[-1]
    if node in seen or len(trail) > DEPTH_MAX or node["kind"].text == "CustomResourceDefinition":
        return
    seen.add(node)
    yield trail
    if node["kind"].text not in ("Secret", *RELEASES):
        for child in [*node.keys.items(), *((key, item) for item in node.items)]:
            if child[0] not in ("annotations", "managedFields", "status", "_example"):
                yield from _walk((*trail, child), seen)


def _build_yaml(document: ConfigDocument) -> ConfigNode:
    """Build the tree from events, because PyYAML's own composer overflows the stack on deep nesting."""
    events = yaml.parse("\n".join(document.lines), Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    anchors: dict[str | None, tuple[ConfigNode, int]] = {}  # each with the steps that it took

    def build(event: yaml.NodeEvent, depth: int) -> ConfigNode:
        before = document.budget.steps
        document.budget.spend(2 + depth // 8 + len(getattr(event, "value", "")) // 16)
        assert event.start_mark
        assert event.end_mark
        first, last = event.start_mark.line, event.end_mark.line
        node = ConfigNode(location=document.at(first))
        if depth > DEPTH_MAX:
            raise Unreadable(node.location, "this is nested too deeply to be a configuration file")
        if isinstance(event, yaml.AliasEvent):
            node, steps = anchors.get(event.anchor, (node.with_text(UNKNOWN), 0))
            document.budget.spend(steps)
            return node
        if isinstance(event, yaml.ScalarEvent):
            node.text = _read_scalar(event)
            node.is_null = event.implicit[0] and not node.text
            node.source = document.source(first, last) if last > first else ()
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
        raise Unreadable(document.at(index), "this is not valid YAML or JSON; correct this line") from None
    return roots[0] if roots else ConfigNode()


def _read_scalar(event: yaml.ScalarEvent) -> str:
    if re.match(r"![^!]", event.tag or ""):
        return UNKNOWN
    return "" if event.implicit[0] and event.value in ("~", "null", "Null", "NULL") else str(event.value)


def _pair_up(node: ConfigNode) -> None:
    """Turn alternating keys and values into a mapping."""
    items, node.items = node.items, []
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
    from hcl.lexer import Lexer  # imported late: few files need it

    lexer = Lexer()
    lexer.input(_VARIABLE.sub(UNKNOWN, "\n".join(document.lines)))
    line = 1
    tokens = (token for token in iter(lexer.token, None) if (line := token.lineno) and token.type != "COMMA")

    root = ConfigNode(location=document.location)
    try:
        for key in tokens:
            _add_hcl_attribute(root, key, tokens, document)
    except (ValueError, StopIteration, IndexError, RecursionError):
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
