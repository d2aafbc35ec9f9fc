"""Finds charts, templates and operators' resources that may deploy an election, but cannot be read.

They are reported as skipped, so that no requirement passes without them.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterable, Iterator
from pathlib import Path

from leadersim._check.election import Location
from leadersim._check.readers.documents import RENDER, ConfigDocument, ConfigNode, printable
from leadersim._check.readers.draft import Draft
from leadersim._check.readers.files import CLOUD_NATIVE_PG, UNREAD_KINDS, InputFile, has_word_of_election
from leadersim._check.readers.kustomize import NAMES
from leadersim._check.readers.processes import ConfiguredProcess, basename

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
_IN_SCRIPT = "this script may configure an election; pass the file that it writes, or name the script"
_NOT_UNDERSTOOD = "this has settings of an election in a form that is not read; pass the file that results"
_NOT_CONFIGURED = "this runs an image of {}, but no configuration of an election was found for it"
_RELEASES = ("HelmRelease", "HelmChart", "HelmChartConfig", "Application", "ApplicationSet")
"""The resources with which Flux, k3s and Argo CD install charts."""


def files(found: Iterable[InputFile], read: Container[tuple[str, str]]) -> Iterable[Draft]:
    """Return a draft for each chart, kustomization and other file that may hide an election.

    `read` has the name of each file that has contributed to an election, with its system.
    """
    drafts: dict[Path, Draft] = {}
    for file in found:
        whole = file.whole
        is_template = file.chart or (file.errors and whole.is_template and not file.is_named)
        if is_template and file.shows_election:
            name = file.project.relative(file.chart / "Chart.yaml") if file.chart else whole.path
            draft = _skipped(whole, name, f"this template mentions an election; {RENDER}")
            drafts.setdefault(file.chart or file.path, draft)
        elif file.lacks:
            first = file.lacks[0]
            drafts[file.path] = _skipped(whole, whole.path, _lack(first), first.location)
        elif file.errors and not file.is_named and _may_hide_election(file):
            location, reason = file.errors[0].args
            drafts[file.path] = _skipped(whole, whole.path, reason, location)
        elif not (file.errors or file.is_built) and any((file.name, each) not in read for each in file.signs):
            drafts[file.path] = _skipped(whole, whole.path, _IN_SCRIPT if file.is_script else _NOT_UNDERSTOOD)
    return drafts.values()


def _may_hide_election(broken: InputFile) -> bool:
    is_kustomization = broken.is_built and broken.path.name in NAMES
    return is_kustomization or broken.shows_election or not broken.text


def servers(processes: Iterable[ConfiguredProcess], drafts: list[Draft]) -> Iterator[Draft]:
    """Yield a draft for the first container of each product in each file that runs no election of it."""
    seen = {(each.location.file, draft.system) for draft in drafts for each in draft.processes}
    seen |= {(draft.location.file, draft.system) for draft in drafts}
    for process in (each for each in processes if not (each.workload and each.workload.is_job)):
        image = re.split("[:@]", basename(process.image))[0]
        for system, name in _IMAGES.items():
            if (process.location.file, system) not in seen and re.fullmatch(_IMAGE.format(name), image):
                seen.add((process.location.file, system))
                shown = process.name.strip("./") or process.document.path
                draft = Draft.of("", process, shown).refuse("skipped", _NOT_CONFIGURED.format(system))
                draft.count(process.replicas, "workload")
                yield draft


def _lack(reference: ConfigNode) -> str:
    fix = "the output of `kustomize build`"
    if reference.keys:
        return f"the chart {printable(reference['name'].text)} is not rendered; pass {fix}"
    if printable(reference.text) != reference.text:  # a URL may have a password
        return f"the resource on this line is not fetched; pass {fix}"
    return f"{reference.text} is not among the files; pass it too, or {fix}"


def resources(documents: list[ConfigDocument], drafts: list[Draft]) -> Iterator[Draft]:
    """Yield a draft for each release of a chart and each cluster of an operator that no reader has read."""
    read = {draft.document.root for draft in drafts}
    read |= {node for draft in drafts for _, node in draft.document.outer}
    for document in (each for each in documents if each.root["spec"] and each.root not in read):
        kind, name = document.root["kind"].text, document.label((("", document.root),))
        is_postgres = (document.root["apiVersion"].text, kind) == (CLOUD_NATIVE_PG, "Cluster")
        has_sentinels = kind.startswith(("Redis", "Valkey")) and document.root["spec"]["sentinel"]
        if kind in UNREAD_KINDS or is_postgres or has_sentinels:
            yield _skipped(document, name, f"what an operator makes of this {printable(kind)} is not known")
        elif kind in _RELEASES and has_word_of_election(_content(document)):
            yield _skipped(document, name, f"the values of this {kind} mention an election; {RENDER}")


def _content(document: ConfigDocument) -> str:
    """Return the keys and values in lower case. Unlike the lines, they include those of patches."""
    pairs = (pair for trail in document.trails for pair in trail[-1][1].keys.items())
    return "\n".join(f"{key}: {each.text}" for key, node in pairs for each in node.each).lower()


def _skipped(document: ConfigDocument, name: str, reason: str, at: Location | None = None) -> Draft:
    return Draft.of("", document, name, at).refuse("skipped", reason)
