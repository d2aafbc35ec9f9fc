"""Passes the files to the reader of each system, and accounts for every one of them."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable

from leadersim._check.election import ACCEPT, EtcdMetrics, FileFinding, Location, Options, ParsedFiles
from leadersim._check.readers import etcd, hashicorp, kubernetes, patroni, sentinel, unread, zookeeper
from leadersim._check.readers.completion import assign_statements, complete_all, group_members
from leadersim._check.readers.documents import AmbiguousFile, Unreadable
from leadersim._check.readers.draft import Draft
from leadersim._check.readers.files import STDIN, InputFile, read_files
from leadersim._check.readers.processes import ConfiguredProcess, find_processes
from leadersim._check.readers.rewrites import mark_rewrites
from leadersim._check.statements import Statement
from leadersim._symptoms import symptoms_in_file
from sim.interface import Argument
from sim.untrusted.file_kinds import FileKind, mismatch

READERS = (etcd.read, kubernetes.read, zookeeper.read, hashicorp.read, patroni.read, sentinel.read)


def read(
    paths: Iterable[str | os.PathLike[str]],
    options: Options = Options(),  # noqa: B008
    is_earlier: bool = False,
) -> ParsedFiles:
    """Return the elections and metrics in the files of one deployment. The path `-` is standard input.

    A bad configuration raises nothing: it is a finding, of a file or of an election. The files of
    `--before` (`is_earlier`) need not have the elections that the options name.

    Raises:
        UserError: One of `options.settings` is invalid, or applies to no election.
    """
    statements = [Statement.parse(text) for text in options.settings if not text.startswith(ACCEPT)]
    files = read_files(os.fspath(path) for path in paths)
    metrics = {file: scrape for file in files if (scrape := _read_metrics(file))}
    files = [file for file in files if file not in metrics]
    try:
        clusters, processes = _find_clusters(files)
    except (AmbiguousFile, Unreadable) as error:  # without this file, the others would be misread
        location, reason = error.args
        refusal = FileFinding("unreadable-file", {"reason": f"{reason}."}, location=location)
        return ParsedFiles((), (), (refusal,), options)
    assign_statements(
        clusters, statements, is_strict=not is_earlier and not any(file.errors for file in files)
    )
    containers = [first for first, *_ in clusters if first.is_latent]
    clusters = [members for members in clusters if not members[0].is_latent]
    used = _find_used_files(files, clusters, processes)
    findings = [_report_file(file, containers) for file in files if file.errors or file.name not in used]
    return ParsedFiles(complete_all(clusters, options), tuple(metrics.values()), tuple(findings), options)


def _read_metrics(file: InputFile) -> EtcdMetrics | None:
    try:
        return etcd.metrics(file.text, file.name)
    except Unreadable as error:
        file.errors.insert(0, error)
        return None


def _find_clusters(files: list[InputFile]) -> tuple[list[list[Draft]], list[ConfiguredProcess]]:
    """Return the members of each cluster in the order of the files, and all processes."""
    documents = [document for file in files for document in file.documents]
    processes = find_processes(documents, {file.name: file.errors for file in files})
    mark_rewrites(documents, processes)
    programs = [process for process in processes if process.may_be_server]
    drafts = [draft for reader in READERS for draft in reader(documents, programs)]
    unread.doubt_unread_files(documents, programs, drafts)
    unread.doubt_unread_folders(documents, programs, drafts)
    drafts += kubernetes.find_other_workloads(programs, drafts)
    drafts += list(unread.find_resources(documents, drafts))
    clusters = group_members(drafts, programs)
    clusters += ([draft] for draft in unread.find_servers(programs, drafts))
    order = {file.name: number for number, file in enumerate(files)}
    clusters.sort(key=lambda members: (order.get(members[0].location.file, 0), members[0].location.line))
    return clusters, processes


def _find_used_files(
    files: list[InputFile], clusters: list[list[Draft]], processes: list[ConfiguredProcess]
) -> set[str]:
    """Return the names of the files that have contributed to an election."""
    drafts = [draft for members in clusters for draft in members]
    if not drafts:
        return set()
    systems = {draft.system for draft in drafts} - {""}
    places = [place for draft in drafts for place in (draft.location, draft.document.location)]
    places += [process.location for draft in drafts for process in draft.processes]
    places += [
        process.location for process in processes if process.has_contributed or process.system in systems
    ]
    # Any Kubernetes object may have contributed to a workload, as a role, a ConfigMap or a replica count.
    has_workload = any(process.workload for draft in drafts for process in draft.processes)
    for file in files:
        places += [
            part.location for part in file.documents if part.used or (has_workload and part.root["kind"])
        ]
    return {place.file for place in places}


def _report_file(file: InputFile, containers: list[Draft]) -> FileFinding:
    """Return the finding about a file that cannot be read, or that has no election."""
    code, location = "unreadable-file", Location(file.name)
    if wrong := mismatch(file.name, FileKind.CONFIGURATION, FileKind.MANIFEST):
        reason = f"this {wrong}"
    elif symptoms_in_file(file.name, file.text):
        argument = "-" if file.name == STDIN else shlex.quote(file.name)
        reason = f"this is a log, not a configuration; `leadersim show {argument}` explains its messages"
    elif file.errors:
        location, reason = file.errors[0].args
    else:
        code, reason = "file-without-election", _explain_absence(file, containers)
    return FileFinding(code, {"reason": f"{reason}."}, location=location)


def _explain_absence(file: InputFile, containers: list[Draft]) -> str:
    if names := [draft.name for draft in containers if draft.location.file == file.name]:
        return (
            f"no election was found in the containers {', '.join(names[:5])}; if one elects, give its "
            f"timers, as in `{Argument.SETTINGS.given(f'{names[0]}.lease_duration=15s')}`"
        )
    if file.root and not (file.root["kind"] or file.root["services"]):
        return (
            "no election was found; if these are values for a chart or variables of Ansible, pass the output "
            "of `helm template`, or the deployed file"
        )
    return (
        "no election was found; pass only the manifests and configuration of a Kubernetes controller, etcd, "
        "ZooKeeper, Consul, Vault, Nomad, Patroni or Redis Sentinel"
    )
