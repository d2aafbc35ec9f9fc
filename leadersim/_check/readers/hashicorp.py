"""The Raft of Consul, Nomad and Vault (or OpenBao), and Vault's lock in Consul, in HCL or JSON."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from leadersim._check.election import FileSetting, Unit
from leadersim._check.readers.documents import ConfigDocument, ConfigNode, replicas
from leadersim._check.readers.draft import Draft, hosts_in, is_placeholder, value_of
from leadersim._check.readers.processes import KEYED, ConfigEntry, ConfiguredProcess, in_file
from protocols.lease import consul as lock
from protocols.raft.hashicorp import CONSUL, NOMAD, VAULT

SPECS = {"consul": CONSUL, "nomad": NOMAD, "vault": VAULT}
WITHOUT_ELECTION = ("file", "inmem", "s3", "azure", "cassandra", "couchdb", "mssql", "swift")
OTHER_LOCKS = ("dynamodb", "etcd", "gcs", "mysql", "postgresql", "spanner", "zookeeper")
"""Vault's storage backends other than Raft and Consul."""


_HCL = "{name} = {value}"
_NO_PRE_VOTE = "raft_prevote_disabled"
_AUTOPILOT: dict[tuple[str, ...], Unit] = {
    ("autopilot", "cleanup_dead_servers"): "flag",
    ("autopilot", "min_quorum"): "count",
}
_OPTIONAL: dict[str, dict[tuple[str, ...], Unit]] = {
    "consul": {(_NO_PRE_VOTE,): "flag", ("leave_on_terminate",): "flag", **_AUTOPILOT},
    "nomad": _AUTOPILOT,
    "vault": {},
}
"""The settings that are passed on to the model only if a file has them, each with its path and its unit."""
_OF_SERVERS: dict[tuple[str, ...], Unit] = {
    ("raft_multiplier",): "count",
    (_NO_PRE_VOTE,): "flag",
    **_AUTOPILOT,
}
_OF_NOMAD_AND_CONSUL = {"autopilot", "leave_on_terminate"}
_CHECKED = 'only "raft" and "consul" can be checked'
_IN_FOLDER = "may be set in a folder that the agent reads; pass all its files, in a folder of the same name"
_CLIENT = "this agent is not a server; pass the configuration of a server"


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield a draft for each server's configuration."""
    files = [document for document in documents if document.syntax == "hcl" or _is_json(document)]
    # Operators take the same in YAML, where a common word such as `server` does not identify it.
    files += [
        replace(document, root=node, outer=document.outer + trail)
        for document in documents
        for trail in document.trails
        if len(trail) > 1 or not _is_json(document)
        if (node := trail[-1][1]).all("storage", "raft") or node.all("performance", "raft_multiplier")
    ]
    files.sort(key=lambda document: document.name)  # the order in which an agent merges those of a folder
    for document in files:
        yield from _read_vault(document)
    yield from _read_nomad(files)
    yield from _read_consul(files, processes, documents)


def _find_last(documents: list[ConfigDocument], *path: str) -> ConfigEntry | None:
    """Return the last value at a path, as later files override earlier ones."""
    found = [(document, node) for document in documents for node in document.root.all(*path) if node.text]
    return ConfigEntry(path[-1], found[-1][1], _choose_template(found[-1][0])) if found else None


def _is_json(document: ConfigDocument) -> bool:
    return document.syntax == "tree" and "".join(document.lines[:100]).lstrip().startswith("{")


def _choose_template(document: ConfigDocument) -> str:
    if document.syntax == "hcl":
        return _HCL
    return '"{name}": {value}' if _is_json(document) else KEYED


def _read(draft: Draft, documents: list[ConfigDocument], *block: str, elsewhere: str = "") -> Draft:
    for document in documents:
        draft.use(document)
    spec = SPECS[draft.system]
    key = "performance_multiplier" if draft.system == "vault" else "raft_multiplier"
    entry = _find_last(documents, *block, key)
    if entry and entry.node.text == "0" and draft.system == "nomad":
        entry = None
    if whole := _find_last(documents, *block):  # text in place of the block
        elsewhere = (
            f"may be set by the value of {whole.name} (line {whole.location.line}); write the block out"
        )
    template = _choose_template(documents[0]) if documents else _HCL
    draft.take(key, entry, FileSetting(key, getattr(spec.parameters(), key), "count", template), elsewhere)
    for path, unit in _OPTIONAL[draft.system].items():
        name = path[-1]
        draft.optional[name] = FileSetting(name, getattr(spec.parameters(), name), unit, template)
        if written := _find_last(documents, *path):
            draft.take(name, written, draft.optional[name])
    leaves = _find_last(documents, "leave_on_terminate")
    if draft.system == "nomad" and leaves and value_of(leaves, "flag"):
        draft.report("leaves-on-terminate", leaves.location)
    if misplaced := _find_last(documents, key):
        draft.ignore(misplaced, f"it is outside the {' '.join(block)} block")
    site = _find_last(documents, "region" if draft.system == "nomad" else "datacenter")
    if draft.process:
        site = draft.process.flag("datacenter") or site
    named = (
        _find_last(documents, "node_name")
        or _find_last(documents, "name")
        or _find_last(documents, *block, "node_id")
    )
    draft.member_name = named.node.text if named and not is_placeholder(named.node) else ""
    is_service = draft.process and not draft.process.workload  # often only the first has bootstrap_expect
    is_one_pod = draft.process and draft.process.workload and draft.process.replicas == 1
    place = draft.location.file if draft.process else _locate(draft.document)
    if is_one_pod and (draft.members or 0) > 1:  # each server may have a workload in a file of its own
        place = draft.document.namespace
    draft.site = site.node.text if site else ""
    draft.cluster = (
        draft.site,
        None if is_service else draft.members,
        draft.document.owner,
        place,
    )
    draft.verify = lambda draft: draft.validate(lambda **values: spec.check(spec.parameters(**values)))
    return draft


def _locate(document: ConfigDocument) -> str:
    """Return what the files of one cluster have in common."""
    return f"{document.location.file} {document.namespace}" if document.outer else ""


def _merge(
    main: ConfigDocument, mains: list[ConfigDocument], files: list[ConfigDocument]
) -> list[ConfigDocument]:
    """Return the files of one agent: its main file, and those that are nearer to no other main file."""
    parts = [file for file in files if file not in mains and file.owner == main.owner]
    return [
        file for file in files if file is main or (file in parts and main in file.nearest(mains or [main]))
    ]


def _read_vault(document: ConfigDocument) -> Iterator[Draft]:
    """Yield the election of the storage backend that decides it, if the document has one."""
    kinds = ("raft", "consul", *OTHER_LOCKS, *WITHOUT_ELECTION)
    paths = [(key, kind) for key in ("ha_storage", "ha_backend", "storage", "backend") for kind in kinds]
    if not (written := [path for path in paths if document.root.all(*path)]):
        return
    key, kind = written[0]
    block = document.root.all(key, kind)[0]
    draft = Draft.of("vault", document, at=block.location)
    owner = next((node for _, node in document.outer if node["kind"].text == "Vault"), ConfigNode())
    if owner["spec"]["size"]:  # the operator of Bank-Vaults
        draft.count(owner["spec"]["size"].count, "workload")
    else:
        draft.count(replicas(document.outer), "workload")
    if kind == "raft":
        joined = len(block.all("retry_join"))
        if joined:  # an even number suggests that a server lists only the others
            draft.count(joined if joined % 2 else joined + 1, "minimum")
        usual_ns = VAULT.parameters().setup_time  # no file has it, so only `--set` can
        draft.optional["setup_time"] = FileSetting("setup_time", usual_ns, "duration", _HCL)
        yield _read(draft, [document], key, kind)
    elif kind == "consul":
        yield _read_vault_on_consul(draft, document, key)
    elif kind in WITHOUT_ELECTION:
        yield draft.refuse("disabled", f'{key} "{kind}" has no election; {_CHECKED}')
    else:
        yield draft.refuse("unsupported", f'Vault on {key} "{kind}" is not supported yet; {_CHECKED}')


def _read_vault_on_consul(draft: Draft, document: ConfigDocument, key: str) -> Draft:
    """Read the options of the lock. The optional settings are those of Consul's servers."""
    draft.variant, draft.endpoints = "vault", hosts_in(*document.root.all(key, "consul", "address"))
    draft.addresses = hosts_in(*(document.root.all("cluster_addr") or document.root.all("api_addr")))
    draft.member_name = "".join(draft.addresses)
    draft.cluster = draft.members, key, document.owner, _locate(document)
    usual, template = lock.ConsulLockParameters(), _choose_template(document)
    for name in ("session_ttl", "lock_wait_time"):
        entry = _find_last([document], key, "consul", name)
        # Vault reads a bare number as seconds, but passes session_ttl on as text, and the lock refuses it.
        is_bare = name == "lock_wait_time" and entry and entry.node.text.isdigit()
        draft.take(
            name, entry, FileSetting(name, getattr(usual, name), "s" if is_bare else "duration", template)
        )
        if misplaced := _find_last([document], name):
            draft.ignore(misplaced, f"it is outside the {key} consul block")
    for (*_, name), unit in _OF_SERVERS.items():
        draft.optional[name] = FileSetting(name, getattr(usual, name), unit, template)
    draft.optional["grace_period"] = FileSetting("grace_period", 0, "duration", template)  # only from `--set`
    draft.verify = lambda draft: draft.validate(lambda **values: lock.check(replace(usual, **values)))
    return draft


def _read_nomad(files: list[ConfigDocument]) -> Iterator[Draft]:
    keys = ("enabled", "raft_multiplier", "bootstrap_expect")
    own = [file for file in files if any(_find_last([file], "server", key) for key in keys)]
    mains = [file for file in own if _find_last([file], "server", "enabled")] or own[:1]
    folders = {file.folder for file in own}
    files = [
        file
        for file in files
        if file in own
        or (
            file.folder in folders
            and file.root.keys.keys() & _OF_NOMAD_AND_CONSUL
            and not file.root["server"]
        )
    ]
    for main in mains:
        documents, draft = _merge(main, mains, files), Draft.of("nomad", main)
        expected, enabled = (_find_last(documents, "server", key) for key in ("bootstrap_expect", "enabled"))
        _count(draft, expected, main.root.all("server", "server_join", "retry_join"))
        if enabled and enabled.node.text == "false":
            yield draft.refuse("disabled", _CLIENT)
        else:
            yield _read(draft, documents, "server")


def _read_consul(
    files: list[ConfigDocument], processes: list[ConfiguredProcess], named: list[ConfigDocument]
) -> Iterator[Draft]:
    """Yield the servers. Consul merges the files of a folder, so those without `server` apply to all."""
    paths = ("server",), ("bootstrap_expect",), ("performance", "raft_multiplier"), (_NO_PRE_VOTE,)
    own = [document for document in files if any(_find_last([document], *path) for path in paths)]
    # Nomad has these settings too, so a file with nothing else only adds to a server of Consul.
    files = [
        document
        for document in files
        if document in own
        or (
            not document.root.all("server")
            and any(_find_last([document], *path) for path in _OPTIONAL["consul"])
        )
    ]
    mains = [document for document in files if _find_last([document], "server")]
    for process in processes:
        is_agent = process.runs("consul") and process.subcommand in ("", "agent", "consul")
        if is_agent or (process.executable == "agent" and "consul" in process.image):
            yield from _read_consul_process(process, files, mains, named)
    for document in sorted(own, key=lambda document: document not in mains):
        draft = Draft.of("consul", document)
        role = _find_last([document], "server")
        if role and role.node.text == "false":
            if not document.used:
                yield draft.refuse("disabled", _CLIENT)
        elif not document.used:
            if not role:
                draft.notes.append("the file does not say `server = true`; it is read as a server's")
            yield _read_consul_server(draft, _merge(document, mains, files))


def _read_consul_process(
    process: ConfiguredProcess,
    files: list[ConfigDocument],
    mains: list[ConfigDocument],
    named: list[ConfigDocument],
) -> Iterator[Draft]:
    draft, elsewhere = (
        Draft.of("consul", process),
        process.more_flags or (process.image and process.more_variables),
    )
    configs = [flag for flag in process.flags if flag.name.lstrip("-") in ("config-file", "config-dir")]
    mounted = [name for name in process.mounts if re.search(r"\.(json|hcl)$|^config$", name)]
    places = [node.location for node in process.variables.values()]
    inline = [file for file in files if any(node.location in places for _, node in file.outer[-1:])]
    # The entry point of the image writes its variable into the folder that it passes first.
    documents = sorted(
        inline if configs else inline + process.files(files),
        key=lambda file: "local.json" if file in inline else file.name,
    )
    for source in configs or mounted:
        path = source if isinstance(source, str) else source.node.text
        is_folder, found = not path.endswith((".json", ".hcl")), process.files(files, path)
        if is_folder and not (found or process.volumes or process.workload):
            found = process.document.nearest([file for file in files if not file.outer])
            if sum(file in mains for file in found) > 1:
                return  # one unit serves several agents, each of which is read from its own files
        documents += found if configs else []
        if is_folder:
            # A file with settings that this agent has not taken is in the folder of another.
            contents = _list_folder(
                process, path, [file for file in named if file in found or file not in files]
            )
            draft.parts += contents  # `doubt_unread_folders` asks for the other files of their folder
            is_read = bool(
                contents
                or (process.workload and process.workload.has_all_files)
                or _find_last(found, "performance", "raft_multiplier")
            )
        else:
            is_read = process.has_file(files, path)
        if not is_read:
            where = _IN_FOLDER if is_folder else in_file(source)
            draft.doubt(f"raft_multiplier {where}", ["raft_multiplier"])
            elsewhere = elsewhere if documents else where
    if any(flag.name.endswith("-hcl") and "raft_multiplier" in flag.node.text for flag in process.flags):
        elsewhere = "is set by -hcl; pass that text as a file"
    draft.doubt(process.doubt or (elsewhere and f"raft_multiplier {elsewhere}"), ["raft_multiplier"])
    role, expected = _find_last(documents, "server"), process.flag("bootstrap-expect")
    is_server = process.flag("server") or expected or (role and role.node.text != "false")
    if is_server or (elsewhere and not process.image):
        yield _read_consul_server(draft, documents, expected, elsewhere)


def _list_folder(process: ConfiguredProcess, path: str, named: list[ConfigDocument]) -> list[ConfigDocument]:
    """Return the named files in a folder that an agent outside Kubernetes reads."""
    name = process.sources.get(Path(path).name, Path(path).name)
    return [
        file
        for file in named
        if file.is_file and file.folder.name == name and file.name.endswith((".hcl", ".json"))
        if process.hosts(file) or not (process.volumes or process.workload)
    ]


def _read_consul_server(
    draft: Draft, documents: list[ConfigDocument], expected: ConfigEntry | None = None, elsewhere: str = ""
) -> Draft:
    expected = expected or _find_last(documents, "bootstrap_expect")
    flags = draft.process.flags if draft.process else []
    joined = [flag.node for flag in flags if flag.name.lstrip("-") == "retry-join"]
    _count(
        draft, expected, joined + [node for document in documents for node in document.root.all("retry_join")]
    )
    if address := _find_last(documents, "advertise_addr") or _find_last(documents, "bind_addr"):
        draft.addresses = hosts_in(address.node)
    alone = _find_last(documents, "bootstrap")
    expects_others = expected and (expected.node.count or 0) > 1
    if alone and value_of(alone, "flag") and expects_others:  # agent/config/builder.go
        draft.refuse(
            "invalid", "bootstrap and bootstrap_expect exclude each other; remove bootstrap", alone.location
        )
    return _read(draft, documents, "performance", elsewhere=elsewhere)


def _count(draft: Draft, expected: ConfigEntry | None, joined: list[ConfigNode]) -> None:
    if expected:
        draft.count(expected.node.count or None, "initial", expected.location)
    distinct = {node.text: node for node in joined}
    draft.count(len(distinct) or None, "minimum")
    draft.peers = hosts_in(*distinct.values())
