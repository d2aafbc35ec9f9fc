"""Passes the files of each deployment to the reader of each system, and adds the project file."""

from __future__ import annotations

import difflib
import os
import shlex
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from leadersim._check.election import (
    ConfiguredElection,
    EtcdMetrics,
    FileFinding,
    Location,
    Options,
    ParsedFiles,
)
from leadersim._check.project import Project, Statement, find, joined, passed_over
from leadersim._check.readers import etcd, hashicorp, kubernetes, patroni, sentinel, unread, zookeeper
from leadersim._check.readers.completion import clusters, completed, lines_in_use, statements_about
from leadersim._check.readers.deployments import deployments
from leadersim._check.readers.documents import RENDER, ConfigDocument, Unreadable
from leadersim._check.readers.draft import Draft
from leadersim._check.readers.files import STDIN, InputFile, collect
from leadersim._check.readers.placement import link_across_folders
from leadersim._check.readers.processes import ConfiguredProcess, processes
from leadersim._symptoms import symptoms_in_file
from sim.syntax.base import nearest
from sim.untrusted.files import is_folder

READERS = (etcd.read, kubernetes.read, zookeeper.read, hashicorp.read, patroni.read, sentinel.read)

Matches = list[tuple[list[Draft], list[Statement]]]
"""The members of each cluster, with the entries of the project file that are about it."""


def read(
    paths: Iterable[str | os.PathLike[str]],
    options: Options = Options(),  # noqa: B008
    project: str | Path | None = None,
    may_be_empty: bool = False,
) -> ParsedFiles:
    """Return the elections and metrics in these files and directories. The path `-` is standard input.

    A bad configuration raises nothing: it is a finding, of the whole or of an election. So is a named file
    without an election, unless it `may_be_empty`. That is an error only if something is required.

    Raises:
        UserError: The project file is wrong.
    """
    names = [os.fspath(path) for path in paths]
    stated = find(names, project)
    files, projects = collect(names, stated)
    metrics = {path: found for path, file in files.items() if (found := _metrics(file))}
    files = {path: file for path, file in files.items() if path not in metrics}
    matches, useful = _matches(files, stated)
    _reject_foreign_settings(matches, stated)
    is_required = bool(options.require or stated.options.require)
    named = [file for file in files.values() if file.is_named and (file.errors or not may_be_empty)]
    findings = [each for file in named if (each := _not_used(file, useful, matches, is_required))]
    findings += _unused_entries(matches, stated, names)
    if options.require and not may_be_empty:
        findings += _unused_paths(names, stated, files.values(), matches)
    findings += [*stated.findings, *passed_over(stated, names, projects, is_chosen=project is not None)]
    return ParsedFiles(
        tuple(_elections(matches, stated, options)),
        tuple(metrics.values()),
        tuple(findings),
        joined(stated.options, options),
        str(stated.path),
        tuple(names),
    )


def _metrics(file: InputFile) -> EtcdMetrics | None:
    """Read a scrape only if it is named, because it applies to every election."""
    try:
        return etcd.metrics(file.text, file.name) if file.is_named else None
    except Unreadable as error:
        file.errors.append(error)
        return None


def _matches(files: dict[Path, InputFile], project: Project) -> tuple[Matches, set[str]]:
    """Return the clusters in the order of the files, and the names of the files that are of use."""
    errors = {file.name: file.errors for file in files.values()}
    found: list[list[Draft]] = []
    useful: set[str] = set()
    contributed: set[tuple[str, str]] = set()
    for documents in deployments(files):
        started = processes(documents, errors)
        drafts = [draft for reader in READERS for draft in reader(documents, started)]
        drafts += kubernetes.other_workloads(started, drafts)
        drafts += unread.resources(documents, [each for each in drafts if not each.is_latent])
        contributed.update(_contributions(drafts, documents, started))
        for draft in drafts:
            if draft.document.skip_reason and not draft.is_latent:
                draft.refusals, draft.verify = [], None
                draft.refuse("skipped", draft.document.skip_reason)
        found += clusters(drafts, started)
        found += ([draft] for draft in unread.servers(started, drafts))
        if not all(draft.is_latent for draft in drafts):
            # Any Kubernetes object may have contributed, as a role, a ConfigMap or a replica count.
            useful |= {each.location.file for each in documents if each.used or each.root["kind"]}
    link_across_folders(found)
    found += ([draft] for draft in unread.files(files.values(), contributed))
    order = {name: number for number, name in enumerate(errors)}
    found.sort(key=lambda members: (order.get(members[0].location.file, 0), members[0].location.line))
    matches = [(members, statements_about(members, project)) for members in found]
    for members, statements in matches:
        useful |= {member.location.file for member in members if statements or not member.is_latent}
    return matches, useful | {file.name for file in files.values() if file.is_built}


def _contributions(
    drafts: list[Draft], documents: list[ConfigDocument], started: list[ConfiguredProcess]
) -> Iterator[tuple[str, str]]:
    """Yield the name of each file that the elections of a deployment were read from, with their system."""
    used = [each.location for each in documents if each.used]
    for draft in (each for each in drafts if not each.is_latent):
        hosts = [each.location for each in started if each.hosts(draft.source)]
        system = "consul" if draft.system == "nomad" else draft.system
        yield from ((each.file, system) for each in (draft.location, *used, *hosts))


def _elections(matches: Matches, project: Project, options: Options) -> Iterator[ConfiguredElection]:
    matches = [
        (members, statements)
        for members, statements in matches
        if (statements or not members[0].is_latent) and not any(each.facts.skip for each in statements)
    ]
    # If only some systems lack a number of members, the option is meant for those.
    lacking = {each.system for (each, *_), _ in matches if each.members is None and each.status == "ok"}
    done: dict[int, ConfiguredElection] = {}
    for members, statements in sorted(matches, key=lambda match: match[0][0].uses is not None):
        first = members[0]
        is_meant = not lacking or first.system in lacking or first.members is None
        given = options if is_meant else replace(options, members=None)
        done[id(first)] = completed(members, statements, project.options, given, done.get(id(first.uses)))
    found = [(done[id(members[0])], members[0], statements) for members, statements in matches]
    used = {line for election, _, statements in found for line in lines_in_use(election, statements)}
    seen: list[ConfiguredElection] = []
    for election, draft, _ in found:
        election = _told_apart(
            election, draft, [other for other, _, _ in found if other.name == election.name]
        )
        findings = [
            each
            for each in election.findings
            if each.code != "entry-overridden" or (each.location, each.fields["key"]) not in used
        ]
        if election in seen:  # several overlays may leave a base as it is
            seen[seen.index(election)].paths.extend(election.paths)  # the list of the one that was yielded
        else:
            seen.append(election)
            notes = [f"this is what {draft.document.overlay} builds"] if draft.document.overlay else []
            yield replace(election, notes=election.notes + notes, findings=findings)


def _told_apart(
    election: ConfiguredElection, draft: Draft, namesakes: list[ConfiguredElection]
) -> ConfiguredElection:
    """Qualify an ambiguous name, and name its overlay in the findings that other overlays lack."""
    name = f"{draft.selectors[0]}:{election.name}"
    if len({(other.system, other.status) for other in namesakes}) > 1:
        election = replace(election, qualified_name=name)
    builds = [other for other in namesakes if draft.document.overlay and other.location == election.location]
    findings = [
        each if all(each in other.findings for other in builds) else replace(each, election=name)
        for each in election.findings
    ]
    return replace(election, findings=findings)


def _reject_foreign_settings(matches: Matches, project: Project) -> None:
    """Raise UserError for a setting of another system. A wildcard applies a setting only where it fits."""
    for statement in project.statements:
        drafts = [members[0] for members, statements in matches if statement in statements]
        keys = dict.fromkeys(key for draft in drafts for key in draft.settings | draft.optional)
        for key in statement.facts.values:
            if keys and key not in keys and statement.is_exact:
                raise statement.error(key, f"{drafts[0].system} has no such setting{nearest(key, keys)}")


def _unused_paths(
    paths: list[str], project: Project, files: Iterable[InputFile], matches: Matches
) -> Iterator[FileFinding]:
    """Yield the paths that are named for a requirement, but are left out or have no election.

    A named file may lack one, because it may complete the others.
    """
    checked = {file.path for file in files if file.is_built}
    skipped: set[Path] = set()
    for members, statements in matches:
        places = {
            Path(os.path.abspath(each.location.file)) for each in members if statements or not each.is_latent
        }
        if any(each.facts.skip for each in statements):
            skipped |= places
        else:
            checked |= places
    for name in paths:
        path = Path(os.path.abspath(name))
        if any(each.is_relative_to(path) for each in checked) or name == "-":
            continue
        if project.excludes(name) or any(each.is_relative_to(path) for each in skipped):
            yield FileFinding(
                "required-path-excluded", {"project": str(project.path)}, location=Location(name)
            )
        elif is_folder(Path(name)):
            yield FileFinding("required-path-empty", location=Location(name))


def _is_used(entry: Statement, matches: Matches) -> bool:
    """Return whether an entry is about an election. Its requirements need one that is not skipped."""
    return any(
        entry in statements and not (entry.facts.require and any(each.facts.skip for each in statements))
        for _, statements in matches
    )


def _unused_entries(matches: Matches, project: Project, paths: list[str]) -> Iterator[FileFinding]:
    """Yield the entries that match no election, neither in the paths nor in the rest of the project."""
    unused = [each for each in project.statements if not _is_used(each, matches)]
    names = [members[0].name for members, _ in matches if not members[0].is_latent]
    misspelled = [each for each in unused if difflib.get_close_matches(each.pattern, names, cutoff=0.85)]
    root = project.path.parent
    is_whole = any(Path(os.path.abspath(root)).is_relative_to(os.path.abspath(path)) for path in paths)
    if not is_whole:
        unused = [each for each in unused if each.facts.require or each in misspelled]
    if not is_whole and names:  # paths without any election are not a part of the project, but a mistake
        matches = _matches(collect([str(root)], project)[0], project)[0] if unused else []
    has_templates = any(members[0].document.is_template and members[0].refusals for members, _ in matches)
    for each in unused:
        may_be_rendered = has_templates and each not in misspelled and not (is_whole and each.facts.require)
        if not may_be_rendered and not _is_used(each, matches):
            code = "required-election-missing" if each.facts.require else "unused-entry"
            if code not in each.facts.ignore:
                yield FileFinding(code, {"name": each.pattern}, location=each.location())


def _not_used(file: InputFile, useful: set[str], matches: Matches, is_required: bool) -> FileFinding | None:
    """Return the finding about a named file that cannot be read, or that has no election."""
    code, location = "unreadable-file", Location(file.name)
    if file.name not in useful and symptoms_in_file(file.name, file.text):
        argument = "-" if file.name == STDIN else shlex.quote(file.name)
        reason = f"this is a log, not a configuration; `leadersim show {argument}` explains its messages"
    elif file.errors:
        location, reason = file.errors[0].args
    elif file.name not in useful:
        reason = _nothing_in(file, matches)
        if not is_required:
            code = "file-without-election"
    else:
        return None
    return FileFinding(code, {"reason": f"{reason}."}, location=location)


def _nothing_in(file: InputFile, matches: Matches) -> str:
    if file.whole.is_template:
        return f"no election was found in this template; {RENDER}"
    if names := [members[0].name for members, _ in matches if members[0].location.file == file.name]:
        return (
            f"no election was found in the containers {', '.join(names[:5])}; if one elects, state its "
            f"lease_duration, renew_deadline and retry_period under its name in {file.project.path}"
        )
    return (
        "no election was found; pass a manifest or configuration of a Kubernetes controller, etcd, "
        "ZooKeeper, Consul, Vault, Nomad, Patroni or Redis Sentinel"
    )
