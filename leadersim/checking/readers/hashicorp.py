"""The Raft of Consul, Nomad and Vault (or OpenBao), in HCL or JSON."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import PurePath

from leadersim.checking.readers.documents import Document, replicas
from leadersim.checking.readers.draft import Draft, unwritten
from leadersim.checking.readers.processes import KEYED, Entry, Process, in_file
from protocols.raft.hashicorp import CONSUL, NOMAD, VAULT

SPECS = {"consul": CONSUL, "nomad": NOMAD, "vault": VAULT}
WITHOUT_ELECTION = ("file", "inmem", "s3", "azure", "cassandra", "couchdb", "mssql", "swift")
OTHER_LOCKS = ("consul", "dynamodb", "etcd", "gcs", "mysql", "postgresql", "spanner", "zookeeper")
"""Vault's storage backends other than Raft."""


def read(documents: list[Document], processes: list[Process]) -> Iterator[Draft]:
    """Yield a draft for each server's configuration."""
    # Other YAML uses the same common words, so only HCL and JSON count.
    files = [d for d in documents if d.syntax == "hcl" or (d.root and "".join(d.lines).lstrip()[:1] == "{")]
    for document in files:
        yield from _vault(document)
        if any(block["enabled"] or block["raft_multiplier"] for block in document.root.all("server")):
            yield _nomad(document)
    yield from _consul(files, processes)


def _last(documents: list[Document], *path: str) -> Entry | None:
    """Return the last value at a path, as later files override earlier ones."""
    found = [(document, node) for document in documents for node in document.root.all(*path) if node.text]
    return Entry(path[-1], found[-1][1], _template(found[-1][0])) if found else None


def _template(document: Document) -> str:
    return {"hcl": "{name} = {value}", "tree": '"{name}": {value}'}.get(document.syntax, KEYED)


def _read(draft: Draft, documents: list[Document], *block: str, elsewhere: str = "") -> Draft:
    spec, draft.program = SPECS[draft.system], draft.system.title()
    key = "performance_multiplier" if draft.system == "vault" else "raft_multiplier"
    entry = _last(documents, *block, key)
    if entry and entry.node.text == "0" and draft.system == "nomad":
        entry = None
    template = _template(documents[0]) if documents else "{name} = {value}"
    draft.take(key, entry, unwritten(key, getattr(spec.parameters(), key), "count", template), elsewhere)
    if misplaced := _last(documents, key):
        draft.ignore(misplaced, f"it is outside the {' '.join(block)} block")
    draft.cluster = (draft.members, draft.members_at_least, _folder(documents[0]) if documents else None)
    return draft.validate(lambda **values: spec.check(spec.parameters(**values)))


def _folder(document: Document) -> str:
    """Return what the files of one cluster have in common."""
    file = document.location.file
    return file if document.outer else str(PurePath(file).parent)


def _vault(document: Document) -> Iterator[Draft]:
    kinds = ("raft", *OTHER_LOCKS, *WITHOUT_ELECTION)
    found = [(key, kind) for key in ("ha_storage", "ha_backend", "storage", "backend") for kind in kinds]
    for key, kind in [path for path in found if document.root.all(*path)][:1]:
        block = document.root.all(key, kind)[0]
        draft = Draft("vault", document.label, block.location, "Vault", members=replicas(document.outer))
        if kind == "raft":
            draft.members_at_least = 0 if draft.members else len(block.all("retry_join"))
            yield _read(draft, [document], key, kind)
        elif kind in WITHOUT_ELECTION:
            yield draft.refuse("disabled", f'{key} "{kind}" has no election; only "raft" can be checked')
        else:
            yield draft.refuse("unsupported", f'Vault on {key} "{kind}" is not supported yet; only "raft" is')


def _nomad(document: Document) -> Draft:
    expected, enabled = (_last([document], "server", key) for key in ("bootstrap_expect", "enabled"))
    draft = Draft(
        "nomad", document.label, document.location, "Nomad", members=expected and expected.node.count or None
    )
    if enabled and enabled.node.text == "false":
        return draft.refuse("disabled", "this agent is not a server; pass the configuration of a server")
    return _read(draft, [document], "server")


def _consul(files: list[Document], processes: list[Process]) -> Iterator[Draft]:
    """Yield the servers. Consul merges the files of a folder, so those without `server` apply to all."""
    paths = ("bootstrap_expect",), ("performance", "raft_multiplier")
    agents = {document: entry for document in files if (entry := _last([document], "server"))}
    parts = [d for d in files if d not in agents and any(_last([d], *path) for path in paths)]

    def server(draft: Draft, documents: list[Document], expected: Entry | None, elsewhere: str = "") -> Draft:
        for document in documents:
            document.used = True
        expected = expected or _last(documents, "bootstrap_expect")
        draft.members = (expected.node.count if expected else None) or None
        return _read(draft, documents, "performance", elsewhere=elsewhere)

    for process in processes:
        if (process.runs("consul") or (process.executable == "agent" and "consul" in process.image)) and (
            process.flag("server") or process.flag("config-file", "config-dir")
        ):
            config = process.flag("config-file", "config-dir")
            path = config.node.text if config else ""
            inline = [
                d
                for d in [*agents, *parts]
                if _folder(d) in (_folder(process.document), process.location.file)
            ]
            documents = process.files([*agents, *parts], path) or inline
            if process.flag("server") and not any(d in agents for d in documents):
                elsewhere = (
                    in_file(path)
                    if config and not documents
                    else "may be set by -hcl; pass it as a file" * bool(process.flag("hcl"))
                )
                yield server(
                    Draft("consul", process.name, process.location),
                    documents,
                    process.flag("bootstrap-expect"),
                    elsewhere,
                )
            elif not documents:
                yield Draft("consul", process.name, process.location, "Consul").refuse(
                    "unresolved", f"raft_multiplier {in_file(path)}"
                )
    for document, entry in agents.items():
        draft = Draft("consul", document.label, document.location, "Consul")
        if entry.node.text == "false":
            yield draft.refuse("disabled", "this agent is not a server; pass the configuration of a server")
        else:
            yield server(
                draft,
                [d for d in files if d is document or (d in parts and _folder(d) == _folder(document))],
                None,
            )
    for document in parts:
        if not document.used:
            draft = Draft("consul", document.label, document.location)
            draft.notes.append("the file does not say `server = true`; it is read as that of a server")
            yield server(draft, [d for d in parts if _folder(d) == _folder(document)], None)
