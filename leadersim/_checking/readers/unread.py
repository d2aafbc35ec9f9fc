"""Finds charts, templates and operators' resources that may deploy an election, but cannot be read.

They are reported as skipped, so that no requirement passes without them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from leadersim._checking.election import Location
from leadersim._checking.readers.documents import RENDER, ConfigDocument, ConfigNode, printable
from leadersim._checking.readers.draft import Draft
from leadersim._checking.readers.files import CLOUD_NATIVE_PG, UNREAD_KINDS, InputFile, has_word_of_election

_RELEASES = ("HelmRelease", "HelmChart", "HelmChartConfig", "Application", "ApplicationSet")
"""The resources with which Flux, k3s and Argo CD install charts."""


def files(found: Iterable[InputFile]) -> Iterable[Draft]:
    """Return a draft for each chart, template, kustomization and other file that cannot be read as it is."""
    drafts: dict[Path, Draft] = {}
    for file in found:
        is_template = file.chart or (file.errors and file.whole.is_template and not file.is_named)
        if is_template and file.shows_election:
            file.errors.clear()
            name = file.project.relative(file.chart / "Chart.yaml") if file.chart else file.whole.path
            draft = _skipped(file.whole, name, f"this template mentions an election; {RENDER}")
            drafts.setdefault(file.chart or file.path, draft)
        elif file.lacks:
            first = file.lacks[0]
            drafts[file.path] = _skipped(file.whole, file.whole.path, _lack(first), first.location)
        elif not file.text and file.errors and not file.is_named:
            drafts[file.path] = _skipped(file.whole, file.whole.path, file.errors.pop().args[1])
    return drafts.values()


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
    return Draft.of("kubernetes", document, name, at).refuse("skipped", reason)
