"""The files of one call: those that are named, and those in named directories that may be configuration."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from leadersim._check.election import Location
from leadersim._check.project import FILE_NAMES, Project, repository_of
from leadersim._check.readers.documents import (
    TOO_LARGE,
    Budget,
    ConfigDocument,
    ConfigNode,
    Unreadable,
    parse,
)
from leadersim._check.readers.ignored import Ignored
from leadersim._check.readers.programs import of_image
from sim.untrusted.file_kinds import OWN_FORMAT, FileKind, mismatch
from sim.untrusted.files import is_folder, read_argument, read_file, resolve, text_of, walk

SIZE_MAX = 16 << 20
"""Bundles of operators reach several MiB, most of it in resource definitions."""
STDIN = "<stdin>"

UNREAD_KINDS = (
    "ZookeeperCluster", "Zookeeper", "ZooKeeper", "EtcdCluster", "Etcd", "RedisSentinel", "SGCluster",
    "VaultService",
)  # fmt: skip
"""The custom resources from which operators create clusters, and whose defaults are not known."""
CLOUD_NATIVE_PG = "postgresql.cnpg.io/v1"
"""The API version of CloudNativePG, whose kind `Cluster` does not identify it."""

_OTHER_FOLDERS = (".git", ".github", ".venv", "vendor", "node_modules", "testdata")
_CONFIGURATION = re.compile(
    r"(?s).*\.(ya?ml|json|hcl|conf|cfg|env|service|properties|j2|tpl|tmpl|template|erb|dynamic(\.\w+)?)"
    r"|[a-z][\w-]*|Procfile|Kustomization"
)
_SCRIPT = re.compile(
    r"(?s).*\.(sh|bash|tf|nomad|jinja2?|ctmpl|pp|rb|sls|nix|jsonnet)|(Docker|Container|Vagrant)file.*"
)
"""The files that are only searched for signs of an election, unless they are named."""
_SIGNS = {
    "etcd": r"initial[_-]cluster\b(?!-)",
    "zookeeper": r"ticktime|zoo_servers",
    "consul": r"bootstrap.expect|raft_multiplier",
    "vault": r"(storage|backend)\W+(raft|consul)\b",
    "patroni": r"loop_wait|patroni_scope",
    "sentinel": r"sentinel monitor",
    "kubernetes": r"--(enable-)?leader-elect",
}
"""The settings that occur only where an election is configured. Those of Consul also stand for Nomad."""
# Each begins with plain text, which is searched many times faster than one pattern with alternatives.
_MENTIONS = (
    "leader.?elect", "lease.?duration", "renew.?deadline", r"leases\b(?<!releases)", "election.timeout",
    "heartbeat.interval", "initial.cluster", "listen.(peer|client).urls", "etcd_(data_dir|pre_vote|opts)",
    "etcd-arg", "cluster-init", "tls-san", "clusterconfiguration", "kubeschedulerconfiguration", "ticktime",
    "initlimit", "synclimit", "clientport=", "raft_multiplier", "bootstrap.expect",
    "min_quorum", "cleanup_dead_servers", "leave_on_terminate",
    r'storage\W+(raft|consul)\b', r'storage "\w+" *\{', r'server"? *(=|(?<="):) *true',
    "patroni[_:]", "loop_wait", "restapi:", "dcs:", "kind: (postgresql|postgrescluster|perconapgcluster)",
    "sentinel(:| monitor| down-after)", "redis-sentinel", "--sentinel", "kube-(scheduler|controller)[a-z-]*:",
    r"server \{\s*enabled", "execstart=.*(etcd|consul|kube-)",
    r"image\W.{0,200}(etcd|zookeeper|consul|patroni|spilo)",
    rf"kind\W+({'|'.join(UNREAD_KINDS).lower()})\b", CLOUD_NATIVE_PG,
)  # fmt: skip
_DEFINITION = "\nkind: CustomResourceDefinition"


@dataclass(eq=False)
class InputFile:
    """One file, which is read and parsed when it is first needed.

    Attributes:
        name: Its path as the user would write it.
        project: The project of the call.
        root: The named directory in which it was found, or None if it was itself named.
        errors: Why it, or a part of it, cannot be read.
        is_built: Whether it is part of a kustomization that has been built.
        lacks: If it is a kustomization, its references to what is not among the files.
    """

    name: str
    project: Project
    root: Path | None
    errors: list[Unreadable] = field(default_factory=list)
    is_built: bool = False
    lacks: list[ConfigNode] = field(default_factory=list)

    @property
    def is_named(self) -> bool:
        """Whether the user has named it, and not only a directory above it."""
        return self.root is None

    @cached_property
    def path(self) -> Path:
        """The absolute path of the file."""
        return Path(os.path.abspath(self.name))

    @cached_property
    def _content(self) -> str:
        try:
            text = _text(self.name, self.root, may_be_program=not (self.is_named or self.path.suffix))
        except Unreadable as error:
            self.errors.append(error)
            return ""
        return text if self.is_named or not _is_never_deployed(text) else ""

    @cached_property
    def is_script(self) -> bool:
        """Whether it is code that was found in a directory, and so is not read."""
        is_configuration = self.path.suffix in (".yaml", ".yml", ".hcl", ".cfg")  # in which `#!` is a comment
        has_shebang = self._content.startswith("#!") and not is_configuration
        return not self.is_named and (has_shebang or bool(_SCRIPT.fullmatch(self.path.name)))

    @property
    def text(self) -> str:
        """The content of the file, or "" if it is not read."""
        return "" if self.is_script else self._content

    @property
    def signs(self) -> list[str]:
        """The systems whose elections it may configure."""
        text = _significant(self._content)
        found = [system for system, pattern in _SIGNS.items() if re.search(pattern, text)]
        # The values of a chart may set nothing but a size, and name the product only in a path or a name.
        if "apiversion" not in text and re.search(r"\n *replica(s|count): *[0-9]", text):
            names = " ".join(
                [self.whole.path.lower(), *re.findall(r"(?:repository|nameoverride):(.*)", text)]
            )
            found += [system for system in _SIGNS if system != "kubernetes" and system in names]
        return found

    @cached_property
    def whole(self) -> ConfigDocument:
        """The whole file as one document that has not been parsed."""
        return ConfigDocument(
            re.sub(r"\.(j2|tpl|tmpl|template|erb)$", "", self.path.name),
            Location(self.name, 1),
            self.text.split("\n"),
            Budget(self.name),
            path=re.sub(r"[^\w./ <>@+-]", "?", self.project.relative(self.name)),
            folder=self.path.parent,
            is_named=self.is_named,
            is_template=bool(re.search(r"\{\{|\{%|<%", self.text) or self.name.endswith(("tpl", "template"))),
        )

    @cached_property
    def documents(self) -> list[ConfigDocument]:
        """The parsed documents in the file."""
        if self.name != STDIN and (wrong := mismatch(self.name, FileKind.CONFIGURATION, FileKind.MANIFEST)):
            if self.is_named:
                self.errors[:] = [Unreadable(Location(self.name), f"this {wrong}")]
            return []
        try:
            return list(parse(self.whole, self.errors))
        except Unreadable as error:
            self.errors.append(error)
            return []

    @cached_property
    def mentions_election(self) -> bool:
        """Whether it shows an election, or may have a workload that the project file names."""
        names = (re.split("[/:]", each.pattern)[-1] for each in self.project.statements if each.facts.values)
        return self.shows_election or ("containers" in self.text and any(name in self.text for name in names))

    @cached_property
    def shows_election(self) -> bool:
        """Whether it has a word of an election, or a known image."""
        text = _significant(self.text)
        if has_word_of_election(text):
            return True
        return any(of_image(image) for image in set(re.findall(r'image"?: *["\']?([^\s"\']+)', text)))

    @cached_property
    def chart(self) -> Path | None:
        """The folder of the Helm chart, if it was found among the templates of one."""
        folders = (folder.parent for folder in self.path.parents if folder.name == "templates")
        return None if self.is_named else next((f for f in folders if os.path.isfile(f / "Chart.yaml")), None)


def has_word_of_election(text: str) -> bool:
    """Return whether a text in lower case has a word that belongs to an election."""
    return any(re.search(pattern, text) for pattern in _MENTIONS)


def _significant(text: str) -> str:
    """Return a text in lower case, without comment lines and resource definitions."""
    text = "".join(part for part in text.split("\n---") if _DEFINITION not in part).lower()
    return re.sub(r"\n *#.*", "", f"\n{text}")


def _is_never_deployed(text: str) -> bool:
    """Return whether it is a unit test of a chart, a test cluster of kind, or a file of leadersim."""
    is_kind = re.search(r"(?m)^apiVersion\W+kind\.(x-|sigs\.)k8s\.io", text)
    is_unit_test = all(f"\n{key}:" in f"\n{text}" for key in ("suite", "tests"))
    return is_unit_test or bool(is_kind or OWN_FORMAT.match(text))


def collect(paths: Sequence[str], project: Project) -> tuple[dict[Path, InputFile], list[Path]]:
    """Return the files by absolute path, and the other project files. The path `-` is standard input."""
    files: dict[Path, InputFile] = {}
    for path in paths:
        if path != "-" and is_folder(Path(path)):
            for name in _walk(Path(path), project):
                file = InputFile(name, project, Path(path))
                files.setdefault(file.path, file)
        elif not project.excludes(path):
            file = InputFile(STDIN if path == "-" else path, project, root=None)
            files[file.path] = file
    files.pop(Path(os.path.abspath(project.path)), None)
    projects = [path for path in files if path.name in FILE_NAMES]
    return {path: file for path, file in files.items() if path not in projects}, projects


def _walk(top: Path, project: Project) -> Iterator[str]:
    real = resolve(top)  # git knows a file only by its real path
    repository = repository_of(real)
    ignored = Ignored(repository) if repository else None
    if ignored and ignored.includes(real, is_folder=True):  # then it was named on purpose
        ignored = None

    def is_wanted(path: Path, is_folder: bool) -> bool:
        if is_folder:  # a mounted ConfigMap has links to the files in its folder `..DATE`
            may_be_read = path.name not in _OTHER_FOLDERS and not path.name.startswith("..")
        else:
            may_be_read = bool(_CONFIGURATION.fullmatch(path.name) or _SCRIPT.fullmatch(path.name))
        if not may_be_read or project.excludes(path):
            return False
        return not (ignored and ignored.includes(real / path.relative_to(top), is_folder))

    return map(str, walk(top, is_wanted))


def _text(file: str, root: Path | None, may_be_program: bool) -> str:
    try:
        if file == STDIN:
            data = sys.stdin.buffer.read(SIZE_MAX + 1)
        elif root is None:
            data = read_argument(file, SIZE_MAX)
        else:
            data = read_file(Path(file), SIZE_MAX, root)
    except PermissionError as error:
        raise Unreadable(Location(file), str(error.strerror)) from None
    except OSError as error:
        raise Unreadable(Location(file), f"{error.strerror}; name a configuration file") from None
    if may_be_program and b"\0" in data:
        return ""
    if len(data) > SIZE_MAX or data.count(b"\n") > SIZE_MAX // 32:
        raise Unreadable(Location(file), TOO_LARGE)
    text = text_of(data)
    if "\0" in text:
        raise Unreadable(Location(file), "this is a binary file; name a configuration file")
    return text
