"""The files of one call: those that are named, and those in named directories that may be configuration."""

from __future__ import annotations

import codecs
import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from leadersim._checking.election import Location
from leadersim._checking.project import FILE_NAMES, Project
from leadersim._checking.readers.documents import Budget, Document, Node, Unreadable, parse
from leadersim._checking.readers.programs import of_image
from sim.file_kinds import FileKind, mismatch
from sim.files import read_file

SIZE_MAX = 16 << 20
"""Bundles of operators reach several MiB, most of it in resource definitions."""
STDIN = "<stdin>"

UNREAD_KINDS = (
    "ZookeeperCluster", "Zookeeper", "ZooKeeper", "EtcdCluster", "Etcd", "RedisSentinel", "SGCluster",
    "VaultService",
)  # fmt: skip
"""The custom resources from which operators create clusters, and whose defaults are not known."""
CLOUD_NATIVE_PG = "postgresql.cnpg.io/v1"
"""Its kind is only `Cluster`."""

_OTHER_FOLDERS = (".git", ".github", ".venv", "vendor", "node_modules", "testdata")
_CONFIGURATION = re.compile(
    r"(?s).*\.(ya?ml|json|hcl|conf|cfg|env|service|properties|j2|tpl|tmpl|template|erb|dynamic(\.\w+)?)"
    r"|[a-z][\w-]*|Procfile|Kustomization"
)
# Each begins with plain text, which is searched many times faster than one pattern with alternatives.
_MENTIONS = (
    "leader.?elect", "lease.?duration", "renew.?deadline", r"leases\b(?<!releases)", "election.timeout",
    "heartbeat.interval", "initial.cluster", "listen.(peer|client).urls", "etcd_(data_dir|pre_vote|opts)",
    "etcd-arg", "cluster-init", "tls-san", "clusterconfiguration", "kubeschedulerconfiguration", "ticktime",
    "initlimit", "synclimit", "clientport=", "raft_multiplier", "bootstrap.expect",
    r'storage\W+(raft|consul)\b', r'storage "\w+" *\{', r'server"? *(=|(?<="):) *true',
    "patroni[_:]", "loop_wait", "restapi:", "dcs:", "kind: (postgresql|postgrescluster|perconapgcluster)",
    "sentinel(:| monitor| down-after)", "redis-sentinel", "--sentinel", "kube-(scheduler|controller)[a-z-]*:",
    r"server \{\s*enabled", "execstart=.*(etcd|consul|kube-)",
    r"image\W.{0,200}(etcd|zookeeper|consul|patroni|spilo)",
    rf"kind\W+({'|'.join(UNREAD_KINDS).lower()})\b", CLOUD_NATIVE_PG,
)  # fmt: skip
_DEFINITION = "\nkind: CustomResourceDefinition"


@dataclass(eq=False)
class File:
    """One file, which is read and parsed when it is first needed.

    Attributes:
        name: Its path as the user would write it.
        project: The project of the call.
        is_named: False if it was found in a directory.
        errors: Why it, or a part of it, cannot be read.
        is_built: Whether it is part of a kustomization that has been built.
        lacks: If it is a kustomization, its references to what is not among the files.
    """

    name: str
    project: Project
    is_named: bool
    errors: list[Unreadable] = field(default_factory=list)
    is_built: bool = False
    lacks: list[Node] = field(default_factory=list)

    @cached_property
    def path(self) -> Path:
        """Its absolute path."""
        return Path(os.path.abspath(self.name))

    @cached_property
    def text(self) -> str:
        """Its content, or "" if it cannot be read."""
        try:
            text = _text(self.name, may_be_program=not (self.is_named or self.path.suffix))
        except Unreadable as error:
            self.errors.append(error)
            return ""
        return text if self.is_named or not _is_code(text) else ""

    @cached_property
    def whole(self) -> Document:
        """It as one document that has not been parsed."""
        return Document(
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
    def documents(self) -> list[Document]:
        """The documents in it."""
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
        text = "".join(part for part in self.text.split("\n---") if _DEFINITION not in part).lower()
        text = re.sub(r"\n *#.*", "", f"\n{text}")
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


def _is_code(text: str) -> bool:
    """Return whether it is a script, a unit test of a chart, or a test cluster of kind."""
    is_kind = re.search(r"apiVersion\W+kind\.(x-|sigs\.)k8s\.io", text)
    return text.startswith("#!") or "\nsuite:" in f"\n{text}" or bool(is_kind)


def collect(paths: Sequence[str], project: Project) -> tuple[dict[Path, File], list[Path]]:
    """Return the files by absolute path, and the other project files. The path `-` is standard input."""
    files: dict[Path, File] = {}
    for path in paths:
        if path != "-" and os.path.isdir(path):
            for name in _walk(path, project):
                file = File(name, project, is_named=False)
                files.setdefault(file.path, file)
        elif not project.excludes(path):
            file = File(STDIN if path == "-" else path, project, is_named=True)
            files[file.path] = file
    files.pop(Path(os.path.abspath(project.path)), None)
    projects = [path for path in files if path.name in FILE_NAMES]
    return {path: file for path, file in files.items() if path not in projects}, projects


def _walk(top: str, project: Project) -> Iterator[str]:
    ignored = _ignored_by_git(top)

    def is_wanted(folder: str, name: str) -> bool:
        path = os.path.normpath(os.path.join(folder, name))
        return not (path in ignored or os.path.islink(path) or project.excludes(path))

    errors: list[OSError] = []
    for folder, folders, names in os.walk(top, onerror=errors.append):
        folders[:] = sorted(
            name for name in folders if name not in _OTHER_FOLDERS and is_wanted(folder, name)
        )
        for name in sorted(names):
            if _CONFIGURATION.fullmatch(name) and is_wanted(folder, name):
                yield os.path.normpath(os.path.join(folder, name))
    yield from (os.path.normpath(error.filename) for error in errors)  # reported like unreadable files


def _ignored_by_git(folder: str) -> set[str]:
    # The configuration of a repository can name a program as its file system monitor.
    command = ["git", "-c", "core.fsmonitor=", "ls-files", "-zoi", "--exclude-standard", "--directory"]
    # Under a hook, these variables would make git take the folder for the root of the repository.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    try:
        listed = subprocess.run(
            command, cwd=folder, env=environment, capture_output=True, timeout=30, check=True
        )
    except (OSError, subprocess.SubprocessError):  # there is no git, or no repository
        return set()
    return {os.path.normpath(os.path.join(folder, name)) for name in os.fsdecode(listed.stdout).split("\0")}


def _text(file: str, may_be_program: bool) -> str:
    try:
        if file == STDIN:
            data = sys.stdin.buffer.read(SIZE_MAX + 1)
        elif re.fullmatch(r"/dev/stdin|/(dev|proc/self)/fd/\d+", file):  # a pipe, as from <(helm template)
            with open(file, "rb") as pipe:
                data = pipe.read(SIZE_MAX + 1)
        else:
            data = read_file(Path(file), SIZE_MAX)
    except OSError as error:
        raise Unreadable(Location(file), f"{error.strerror}; name a configuration file") from None
    if may_be_program and b"\0" in data:
        return ""
    if len(data) > SIZE_MAX or data.count(b"\n") > SIZE_MAX // 32:
        raise Unreadable(Location(file), "this is too large to read; pass only the part with the election")
    # PowerShell redirects to UTF-16. Other encodings occur only in comments.
    text = data.decode("utf-16" if data.startswith(codecs.BOM_UTF16_LE) else "utf-8-sig", "replace")
    if "\0" in text:
        raise Unreadable(Location(file), "this is a binary file; name a configuration file")
    return re.sub("\r\n?", "\n", text)
