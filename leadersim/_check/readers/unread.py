"""Finds what may elect a leader although no reader has read it, so that no check passes without it."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path

from leadersim._check.readers.documents import RELEASES, ConfigDocument, printable
from leadersim._check.readers.draft import Draft
from leadersim._check.readers.processes import ConfiguredProcess, basename
from sim.untrusted.files import entries

_IMAGES = {
    "etcd": "etcd",
    "zookeeper": "zookeeper",
    "consul": "consul",
    "nomad": "nomad",
    "vault": "vault|openbao",
    "patroni": "patroni|spilo.*",
    "sentinel": "sentinel",
}
_IMAGE = "(.*[-_])?({})([-_](server|cluster|node))?"
_CLUSTERS = (
    "ZookeeperCluster", "Zookeeper", "ZooKeeper", "EtcdCluster", "Etcd", "RedisSentinel", "SGCluster",
    "VaultService",
)  # fmt: skip
"""The custom resources from which operators create clusters, and whose defaults are not known."""


def find_servers(processes: list[ConfiguredProcess], drafts: list[Draft]) -> Iterator[Draft]:
    """Yield a draft for the first container of each product in each file that runs no election of it."""
    seen = {(process.location.file, draft.system) for draft in drafts for process in draft.processes}
    seen |= {(draft.location.file, draft.system) for draft in drafts}
    for process in processes:
        if process.workload and process.workload.is_job:
            continue
        image = re.split("[:@]", basename(process.image))[0]
        for system, name in _IMAGES.items():
            if (process.location.file, system) not in seen and re.fullmatch(_IMAGE.format(name), image):
                seen.add((process.location.file, system))
                draft = Draft.of("", process, process.name.strip("./") or process.document.path)
                draft.count(process.replicas, "workload")
                yield draft.refuse("skipped", f"it runs an image of {system}; pass its configuration too")


def find_resources(documents: list[ConfigDocument], drafts: list[Draft]) -> Iterator[Draft]:
    """Yield a draft for each release of a chart and each cluster of an operator that no reader has read."""
    read = {draft.name for draft in drafts if not draft.is_latent}
    for document in documents:
        for node in (document.root, *document.root["items"].items):
            kind, name = node["kind"].text, document.label((("", node),))
            draft = Draft.of("", document, name, node.location)
            is_postgres = (node["apiVersion"].text, kind) == ("postgresql.cnpg.io/v1", "Cluster")
            has_sentinels = kind.startswith(("Redis", "Valkey")) and node["spec"]["sentinel"]
            if kind in RELEASES:
                yield draft.refuse("skipped", f"render what this {kind} installs, as with `helm template`")
            elif name not in read and (kind in _CLUSTERS or is_postgres or has_sentinels):
                yield draft.refuse(
                    "skipped", f"what an operator makes of this {printable(kind)} is not known"
                )


def doubt_unread_files(
    documents: list[ConfigDocument], processes: list[ConfiguredProcess], drafts: list[Draft]
) -> None:
    """Make the settings guesses if their server is started with a file that was not named."""
    for process in processes:
        paths = [word.rpartition("=")[2] for word in process.arguments]
        files = [path for path in paths if path.endswith((".conf", ".cfg", ".yml", ".yaml", ".hcl", ".json"))]
        is_redis = process.executable.endswith("-server") and not process.flag("sentinel")  # see its reader
        if not process.system or is_redis or all(process.has_file(documents, path) for path in files):
            continue
        candidates = [draft for draft in drafts if draft.system == process.system]
        own = [draft for draft in candidates if process.hosts(draft.source)]
        for draft in own or [draft for draft in candidates if not draft.process]:
            draft.doubt(f"the command at {process.location} names a file that was not read; pass that too")


def doubt_unread_folders(
    documents: list[ConfigDocument], processes: list[ConfiguredProcess], drafts: list[Draft]
) -> None:
    """Make the settings guesses if a program merges the files of a folder, and only some were named."""
    named = {document.folder / document.name: document for document in documents if document.is_file}
    folders = {
        process.sources.get(Path(flag.node.text).name, Path(flag.node.text).name)
        for process in processes
        for flag in process.flags
        if flag.name.lstrip("-") in ("config", "config-dir")
    }
    folders |= {process.sources.get("config", "") for process in processes}
    for draft in drafts:
        if draft.system in ("consul", "nomad", "vault"):
            _account_for_folders(draft, named, folders - {""})
        elif (
            draft.process and draft.process.installer == "k3s" and os.path.lexists(f"{draft.location.file}.d")
        ):
            draft.doubt("k3s merges this file with those of a folder; pass one file with all settings")


def _account_for_folders(draft: Draft, named: dict[Path, ConfigDocument], merged: set[str]) -> None:
    """Count the named files beside those of an agent as its own, and ask for the rest of a merged folder."""
    for folder in sorted({part.folder for part in draft.parts if not part.outer}):
        is_merged = folder.suffix == ".d" or folder.name in merged
        paths = entries(folder) if is_merged else [path for path in named if path.parent == folder]
        for path in (path for path in paths if path.suffix in (".hcl", ".json")):
            if path in named:
                named[path].used = True
            else:
                shown = printable(Path(os.path.relpath(path)).as_posix())
                draft.doubt(f"the program also reads {shown}; pass that too")
