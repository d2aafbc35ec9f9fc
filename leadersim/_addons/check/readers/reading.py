"""Passes the files to the reader of each system, and accounts for every one of them."""

import os
from collections.abc import Callable, Iterable

from leadersim._addons.check.election import ACCEPT, EtcdMetrics, FileFinding, Location, Options, ParsedFiles
from leadersim._addons.check.readers import etcd, hashicorp, kubernetes, patroni, scripts, sentinel, zookeeper
from leadersim._addons.check.readers.completion import assign_statements, complete, group_members
from leadersim._addons.check.readers.documents import (
    IS_SCRIPT,
    Unreadable,
    suggest_system,
)
from leadersim._addons.check.readers.draft import Draft
from leadersim._addons.check.readers.files import STDIN, InputFile, read_files
from leadersim._addons.check.readers.manifests import Manifests
from leadersim._addons.check.readers.unread import explain_format, find_old_servers, find_unread
from leadersim._addons.check.statements import Statement
from leadersim._addons.check.symptoms import symptoms_in_file
from sim.errors import UserError
from sim.shell import path_argument, quoted
from sim.trace.wording import join_words
from sim.untrusted.file_kinds import FileKind, mismatch

SYSTEMS: dict[str, Callable[[Draft], Draft]] = {
    "kubernetes": kubernetes.take_defaults,
    "etcd": etcd.read_member,
    "zookeeper": zookeeper.take_defaults,
    "consul": hashicorp.take_defaults,
    "nomad": hashicorp.take_defaults,
    "vault": hashicorp.take_defaults,
    "patroni": patroni.take_defaults,
    "sentinel": sentinel.take_defaults,
}
"""The names that can stand in place of a file, each with the function that fills an empty draft."""
_READERS = (etcd.read, zookeeper.read, hashicorp.read, patroni.read, sentinel.read)


def read(
    paths: Iterable[str | os.PathLike[str]],
    options: Options = Options(),  # noqa: B008
) -> ParsedFiles:
    """Return the elections and metrics in the files of one deployment. The path `-` is standard input.

    A bad configuration raises nothing: it is a finding, of a file or of an election.

    Raises:
        UserError: One of `options.settings` is invalid, or applies to no election. Or a system is named
            beside a file.
    """
    statements = [Statement.parse(text) for text in options.settings if not text.startswith(ACCEPT)]
    systems = []
    file_names = []
    for path in paths:
        name = os.fspath(path)
        # Whoever means a folder `kubernetes` must not get a pass on the defaults.
        if name in SYSTEMS and not os.path.lexists(name):
            systems.append(name)
        else:
            file_names.append(name)
    metrics = []
    files = []
    for file in read_files(file_names):
        if scrape := _read_metrics(file):
            metrics.append(scrape)
        else:
            files.append(file)
    if systems and files:
        raise UserError(
            f"{systems[0]} names a system, which cannot be combined with files; pass either the name or the "
            "files"
        )
    try:
        drafts, errors = _read_drafts(files)
    except Unreadable as error:  # without this file, the others would be misread
        drafts = []
        errors = [error]
    for name in systems:
        drafts.append(SYSTEMS[name](Draft.without_file(name)))
    clusters = group_members(drafts)
    assign_statements(clusters, statements, is_strict=not errors)
    findings = []
    for unread in errors:
        location, reason = unread.args
        findings.append(FileFinding("unreadable-file", {"reason": f"{reason}."}, location=location))
    elections = tuple(complete(members, options) for members in clusters)
    return ParsedFiles(elections, tuple(metrics), tuple(findings), options, tuple(file_names))


def _read_metrics(file: InputFile) -> EtcdMetrics | None:
    try:
        return etcd.metrics(file.text, file.name)
    except Unreadable as error:
        file.errors.insert(0, error)
        return None


def _read_drafts(files: list[InputFile]) -> tuple[list[Draft], list[Unreadable]]:
    """Return the members of all elections in the order of the files, and what was not read."""
    objects = []  # of Kubernetes
    others = []
    for file in files:
        for document in file.documents:
            if document.root["kind"] and document.syntax == "tree":
                objects.append(document)
            else:
                others.append(document)
    manifests = Manifests(objects)
    controllers = kubernetes.read(manifests)
    containers = controllers | find_old_servers(manifests, others)
    errors = list(find_unread(manifests, containers))
    drafts = list(containers.values())
    for reader in _READERS:
        drafts += reader(others)

    # A file that adds nothing is an error, or the check would seem to cover it.
    used = {draft.document for draft in drafts}
    used.update(document for document in objects + others if document.used)
    if containers or errors:  # any object may belong to a workload, as a role or a Service does
        used.update(objects)
    for file in files:
        if file.errors or used.isdisjoint(file.documents):
            errors.append(_explain_file(file))

    order = [file.name for file in files]
    drafts.sort(key=lambda draft: (order.index(draft.document.location.file), draft.location.line))
    return drafts, errors


def _explain_file(file: InputFile) -> Unreadable:
    """Return the error for a file that cannot be read, or that has no election."""
    if wrong := mismatch(file.name, FileKind.CONFIGURATION, FileKind.MANIFEST):
        reason = f"this {wrong}"
    elif symptoms_in_file(file.name, file.text):
        argument = "-" if file.name == STDIN else path_argument(file.name)
        command = quoted(["leadersim", "show", argument])
        reason = f"this is a log, not a configuration; `{command}` explains its messages"
    elif file.name.isalnum() and not os.path.lexists(file.name):
        reason = f"there is no such file or system; the systems are {join_words(list(SYSTEMS))}"
    elif file.name in SYSTEMS:
        reason = (
            "this is both the name of a system and a path; pass configuration files, or check the system "
            "from another folder"
        )
    elif file.errors and IS_SCRIPT in file.errors[0].args:
        system = scripts.find_system(file.text)
        advice = system and scripts.suggest_command(file.text, SYSTEMS[system](Draft.without_file(system)))
        return Unreadable(file.errors[0].args[0], f"{IS_SCRIPT}; {advice or suggest_system()}")
    elif file.errors:
        return file.errors[0]
    elif unread_format := explain_format(file):
        reason = unread_format
    elif any(map(hashicorp.is_skipped, file.documents)):
        reason = (
            "no election can be read from this file; in a folder such as consul.d, only HCL in *.hcl and "
            "JSON in *.json is read, so rename it or leave it out"
        )
    elif file.root["kind"]:
        reason = f"no container appears to use leader election; {suggest_system('kubernetes')}"
    else:
        reason = f"no election can be read from this file; leave it out, {suggest_system()}"
    return Unreadable(Location(file.name), reason)
