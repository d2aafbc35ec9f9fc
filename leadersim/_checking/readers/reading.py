"""Reads the files that the user names, and passes them to the reader of each system."""

from __future__ import annotations

import codecs
import os
import re
import sys
from collections.abc import Iterable
from pathlib import Path

from leadersim._checking.election import Configuration, Location, Metrics
from leadersim._checking.readers import etcd, hashicorp, kubernetes, patroni, sentinel, zookeeper
from leadersim._checking.readers.documents import (
    RENDER,
    UNKNOWN,
    Budget,
    Document,
    Unreadable,
    parse,
    written_replicas,
)
from leadersim._checking.readers.draft import Draft, merged
from leadersim._checking.readers.processes import Process, processes
from sim.file_kinds import FileKind, mismatch
from sim.files import read_file

READERS = (etcd.read, kubernetes.read, zookeeper.read, hashicorp.read, patroni.read, sentinel.read)
SIZE_MAX = 16 << 20
"""Bundles of operators reach several MiB, most of it in resource definitions."""
STDIN = "<stdin>"


def read(paths: Iterable[str | os.PathLike[str]]) -> Configuration:
    """Return the elections and metrics in these files. The path `-` is standard input.

    Bad input raises nothing: it is an entry in `errors`, or an election whose status is not `ok`.
    """
    errors: dict[str, list[str]] = {}
    documents: list[Document] = []
    metrics: list[Metrics] = []
    for path in dict.fromkeys(os.fspath(path) for path in paths):
        file = STDIN if path == "-" else path
        errors[file] = []
        try:
            text = _text(path, file)
            if found := etcd.metrics(text, file):
                metrics.append(found)
            else:
                whole = Document(Path(path).name, Location(file, 1), text.split("\n"), Budget(file))
                documents += parse(whole, errors[file])
        except Unreadable as error:
            errors[file].append(str(error))
    started = processes(documents, errors)
    drafts = [draft for reader in READERS for draft in reader(documents, started)]
    _note_unread_replicas(drafts, documents)
    files = list(errors)
    drafts.sort(key=lambda draft: (files.index(draft.location.file), draft.location.line))
    useful = {draft.location.file for draft in drafts} | {found.location.file for found in metrics}
    useful |= {document.location.file for document in documents if document.used}
    for file in files:
        if file not in useful and not errors[file]:
            errors[file].append(_nothing_in(file, documents, started))
    return Configuration(
        tuple(merged(drafts)), tuple(metrics), tuple(found[0] for found in errors.values() if found)
    )


def _text(path: str, file: str) -> str:
    if path != "-" and (wrong := mismatch(path, FileKind.CONFIGURATION, FileKind.MANIFEST)):
        raise Unreadable(f"{file}: {wrong}")
    try:
        if path == "-":
            data = sys.stdin.buffer.read(SIZE_MAX + 1)
        elif re.fullmatch(r"/dev/stdin|/(dev|proc/self)/fd/\d+", path):  # a pipe, as from <(helm template)
            with open(path, "rb") as pipe:
                data = pipe.read(SIZE_MAX + 1)
        else:
            data = read_file(Path(path), SIZE_MAX)
    except OSError as error:
        raise Unreadable(f"{file}: {error.strerror}; name a configuration file") from None
    if len(data) > SIZE_MAX or data.count(b"\n") > SIZE_MAX // 32:
        raise Unreadable(f"{file}: too large to read; pass only the part with the election")
    # PowerShell redirects to UTF-16. Other encodings occur only in comments.
    text = data.decode("utf-16" if data.startswith(codecs.BOM_UTF16_LE) else "utf-8-sig", "replace")
    if "\0" in text:
        raise Unreadable(f"{file}: this is a binary file; name a configuration file")
    return re.sub("\r\n?", "\n", text)


def _note_unread_replicas(drafts: list[Draft], documents: list[Document]) -> None:
    trails = {trail[-1][1].location: found.outer + trail for found in documents for trail in found.trails}
    for draft in drafts:
        node = written_replicas(trails.get(draft.location, ()))
        if draft.members is None and node and node.count is None:
            draft.uncounted(f"the replica count (line {node.location.line})")


def _nothing_in(file: str, documents: list[Document], started: list[Process]) -> str:
    files = (document for document in documents if document.location.file == file and not document.outer)
    if any(UNKNOWN in line for document in files for line in document.lines):
        return f"{file}: found no election in this template; {RENDER}"
    if names := list(
        dict.fromkeys(p.name for p in started if p.location.file == file and p.image and p.name)
    ):
        seen = ", ".join(names[:5]) + ", ..." * (len(names) > 5)
        return (
            f"{file}: found no election in the containers {seen}; if a program elects a leader by default, "
            f"add --leader-elect to its arguments, or {kubernetes.WRITE_OUT}"
        )
    return (
        f"{file}: found no election; pass a manifest or configuration of a Kubernetes controller, etcd, "
        "ZooKeeper, Consul, Vault, Nomad, Patroni or Redis Sentinel"
    )
