"""The Raft of Consul, Nomad and Vault (or OpenBao), and Vault's lock in Consul, in HCL or JSON."""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from analysis.formatting import format_duration
from analysis.grouping import group_by
from leadersim._addons.check.election import FileFinding, FileSetting, Location, Unit
from leadersim._addons.check.readers.documents import ConfigDocument, ConfigEntry, ConfigNode, printable
from leadersim._addons.check.readers.draft import Draft, find_meant, value_of
from leadersim._addons.check.readers.self_election import ask_for_size
from protocols.products.hashicorp.consul import parameters as lock
from protocols.products.hashicorp.servers import CONSUL, NOMAD, OLDEST_RELEASES, VAULT
from sim.trace.wording import join_words
from sim.untrusted.files import entries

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
_IDENTITIES: dict[str, list[tuple[str, ...]]] = {
    "consul": [("node_name",), ("node_id",)],
    "nomad": [("name",)],
    "vault": [("storage", "raft", "node_id"), ("ha_storage", "raft", "node_id")],
}
_ENDPOINTS: dict[str, list[tuple[str, str, list[str]]]] = {
    "consul": [
        ("server", "8300", ["advertise_addr", "bind_addr"]),
        ("serf_lan", "8301", ["advertise_addr", "bind_addr"]),
    ],
    "nomad": [
        ("rpc", "4647", ["advertise.rpc", "addresses.rpc", "bind_addr"]),
        ("serf", "4648", ["advertise.serf", "addresses.serf", "bind_addr"]),
    ],
    "vault": [("", "", ["cluster_addr"])],
}
"""What a server advertises to the others: the key under `ports`, its default, and the settings that can give
the address, of which the first that is written counts. Sources: `agent/config/builder.go` of Consul, and
`normalizeAddrs` of Nomad."""
_LISTENERS = (("bind_addr",), ("api_addr",), ("listener", "tcp", "address"))
_TTL_MIN = "session_ttl_min"
_SIGNS: dict[str, list[tuple[str, ...]]] = {
    "nomad": [("server", "enabled"), ("server", "bootstrap_expect"), ("server", "raft_multiplier")],
    "consul": [
        ("server",),
        ("bootstrap_expect",),
        ("performance", "raft_multiplier"),
        (_NO_PRE_VOTE,),
        (_TTL_MIN,),
    ],
}
"""The settings that only one product has. The first makes an agent a server, and the second is the size."""
_SETTINGS = [
    *_SIGNS["nomad"][1:],
    *_SIGNS["consul"][1:],
    *_OPTIONAL["consul"],
    ("bootstrap",),
    ("performance",),  # text in place of the block
    *[(name,) for name in ("raft_multiplier", "performance_multiplier", "session_ttl", "lock_wait_time")],
]
"""The election settings that a file can add to those of another, including misplaced ones."""
_IMAGE = re.compile(r"(?:^|/)(consul|nomad|vault)(?:-enterprise)?:v?(\d{1,4}(?:\.\d{1,4}){1,2})")
_SUFFIXES = (".hcl", ".json")
_KEPT_BY_NOMAD = ("enabled", "bootstrap_expect", "leave_on_terminate", "min_quorum")
"""The settings for which `Config.Merge` takes false or 0 as unset, so that a later file cannot undo them."""
_CHECKED = 'only "raft" and "consul" can be checked'
_CLIENT = "this agent is not a server; pass the files of a server, without those of a client"


def read(documents: list[ConfigDocument]) -> Iterator[Draft]:
    """Yield a draft for each server's configuration."""
    files = [document for document in documents if _is_parsed(document)]
    files.sort(key=lambda document: document.name)  # the order in which an agent merges those of a folder
    drafts = [draft for document in files for draft in _read_vault(document)]
    drafts += [_read_nomad_agent(*agent) for agent in _find_agents("nomad", files)]
    drafts += [_read_consul_agent(*agent) for agent in _find_agents("consul", files)]
    for draft in drafts:
        _account_for_folder(draft, files)
        _refuse_dropped(draft, drafts, files)
        _refuse_unknown_order(draft)
        _note_merged_clients(draft)
        _read_identities(draft, _find_own_files(draft, drafts, files))
        if draft.variant == "vault":
            _take_from_consul(draft, drafts)
        yield draft


def read_old_image(document: ConfigDocument, image: ConfigNode) -> Draft | None:
    """Return a refused election if an image, such as `hashicorp/consul:1.7.3`, is older than the model."""
    found = _IMAGE.search(image.text[:300])
    if not found:
        return None
    system, tag = found.groups()
    release = [int(number) for number in tag.split(".")]
    oldest = [int(number) for number in OLDEST_RELEASES[system.title()].split(".")]
    if release >= oldest[: len(release)]:  # a tag such as 1.13 stands for its last patch
        return None
    draft = Draft.of(system, document, at=image.location)
    return _refuse_old_release(draft, f"this image is {system.title()} {tag}", image.location)


def _refuse_old_release(draft: Draft, evidence: str, at: Location) -> Draft:
    product = draft.system.title()
    reason = (
        f"{evidence}, and the model covers only {product} {OLDEST_RELEASES[product]} and later. An older "
        "release can also lose its leader when a follower restarts"
    )
    return draft.refuse("unsupported", reason, at)


def is_skipped(document: ConfigDocument) -> bool:
    """Return whether a file is in a folder such as consul.d, but not in a format that its suffix allows."""
    is_json = document.name.endswith(".json") and _is_json(document)
    return document.folder.suffix == ".d" and not document.name.endswith(".hcl") and not is_json


def _is_parsed(document: ConfigDocument) -> bool:
    return document.syntax == "hcl" or _is_json(document)


def _find_agents(
    system: str, files: list[ConfigDocument]
) -> Iterator[tuple[ConfigDocument, list[ConfigDocument]]]:
    """Yield the main file of each agent of Consul or Nomad, and all the files that the agent merges.

    Those are the other files of its folder, and the files with election settings in folders without an agent.
    """
    other = "nomad" if system == "consul" else "consul"
    foreign = [
        file for file in files if _has_any(file, *_SIGNS[other]) and not _has_any(file, *_SIGNS[system])
    ]
    if system == "consul":  # its `server` is never a block
        foreign += [file for file in files if _has_any(file, *_SIGNS["nomad"])]
    own = [file for file in files if file not in foreign and not is_skipped(file)]
    signed = [file for file in own if _has_any(file, *_SIGNS[system])]
    mains = []
    for neighbours in group_by(signed, lambda file: file.folder).values():
        mains += _find_mains(system, neighbours)
    mains = mains or signed[:1]
    taken = {file.folder for file in mains + foreign}
    shared = [file for file in own if file.folder not in taken and _has_any(file, *_SETTINGS)]
    for main in mains:
        parts = {file for file in own if file.folder == main.folder and file not in mains}
        yield main, [file for file in own if file is main or file in parts or file in shared]


def _find_mains(system: str, files: list[ConfigDocument]) -> list[ConfigDocument]:
    """Return one file for each agent in a folder.

    A folder such as consul.d is one agent. Any other may instead hold a file for each server. A file with
    `server = false` beside those is a base that they override, unless it gives its agent another name.
    """
    role, size, *_ = _SIGNS[system]
    with_role = [file for file in files if _has_any(file, role)]
    mains = with_role or [file for file in files if _has_any(file, size)]
    if files[0].folder.suffix == ".d":
        return (mains or files)[-1:]
    servers = [file for file in with_role if not _is_false(_find_last([file], *role))]
    if not servers:
        return mains
    return [file for file in mains if file in servers or _has_other_name(system, file, servers)]


def _has_other_name(system: str, client: ConfigDocument, servers: list[ConfigDocument]) -> bool:
    for path in _IDENTITIES[system]:
        ours = _find_last([client], *path)
        theirs = _find_last(servers, *path)
        if ours and theirs and ours.node.text != theirs.node.text:
            return True
    return False


def take_defaults(draft: Draft) -> Draft:
    """Fill the draft of a cluster without a file. Vault then has its integrated storage."""
    _count(draft, None)
    return _read(draft, [])


def _account_for_folder(draft: Draft, documents: list[ConfigDocument]) -> None:
    """Count the parsed files beside an agent's as its own. Of a folder such as consul.d, all are needed."""
    folder = draft.document.folder
    named = {folder / document.name: document for document in documents if document.folder == folder}
    for path in entries(folder) if folder.suffix == ".d" else named:
        if path.suffix not in _SUFFIXES:
            continue
        if path in named and not is_skipped(named[path]):
            named[path].used = True
        else:
            draft.refuse(
                "unresolved",
                f"the program also reads {printable(path.name)} in this folder; pass that too, "
                "as valid HCL or JSON",
            )


def _refuse_dropped(draft: Draft, drafts: list[Draft], files: list[ConfigDocument]) -> None:
    """Refuse a server beside a file with an election setting that was not read, since it may merge that."""
    if draft.status == "disabled":
        return
    # The file of a Consul client beside Vault's is harmless, but beside a Consul server's it may be a base.
    readers = [other for other in drafts if other.status != "disabled" or other.system != draft.system]
    known = {file for other in readers for file in (other.document, *other.sources)}
    for file in files:
        if file in known or is_skipped(file) or file.folder != draft.document.folder:
            continue
        for path in _SETTINGS:
            if entry := _find_last([file], *path):
                reason = (
                    f"it is unclear whether {entry.name} applies to the server in {draft.document.path}; "
                    "move the setting there, or leave this file out"
                )
                draft.refuse("unresolved", reason, entry.location)


def _refuse_unknown_order(draft: Draft) -> None:
    """Refuse two values of a setting, unless both are in files that an agent loads from one folder."""
    for path in _SETTINGS if draft.status != "disabled" else ():
        files = [file for file in draft.sources if _has_any(file, path)]
        written = [entry for file in files if (entry := _find_last([file], *path))]
        is_ordered = all(file.folder == files[0].folder and file.name.endswith(_SUFFIXES) for file in files)
        if len({entry.node.text for entry in written}) > 1 and not is_ordered:
            reason = (
                f"{path[-1]} has different values in {join_words([file.path for file in files])}, and the "
                "agent's command line decides which counts; keep only one"
            )
            draft.refuse("unresolved", reason, written[-1].location)


def _note_merged_clients(draft: Draft) -> None:
    for file in draft.sources if draft.status == "ok" else ():
        if any(_is_false(_find_last([file], *role)) for role, *_ in _SIGNS.values()):
            draft.notes.append(f"{file.path} is merged into this server; leave it out if it is a client's")


def _find_own_files(draft: Draft, drafts: list[Draft], files: list[ConfigDocument]) -> list[ConfigDocument]:
    """Return the files that can name an agent: all in its folder, unless several agents share the folder."""
    folder = draft.document.folder
    agents = [other for other in drafts if other.system == draft.system and other.document.folder == folder]
    if len(agents) > 1:
        return [draft.document]
    # Consul and Nomad may share a folder, and both have `bind_addr`.
    foreign = {other.document for other in drafts} - {draft.document}
    return [file for file in files if file.folder == folder and file not in foreign]


def _read_identities(draft: Draft, documents: list[ConfigDocument]) -> None:
    for path in _IDENTITIES[draft.system]:
        if entry := _find_last(documents, *path):
            draft.identities[entry.name] = entry.node
    for path in _LISTENERS:
        if entry := _find_last(documents, *path):
            draft.listeners[".".join(path)] = entry.node
    for port_key, default_port, settings in _ENDPOINTS[draft.system]:
        port = _find_last(documents, "ports", port_key)
        for setting in settings:
            if entry := _find_last(documents, *setting.split(".")):
                name = f"{setting} and {port_key} port" if port_key else setting
                draft.advertise(ConfigEntry(name, entry.node), port.node.text if port else default_port)
                break
        bound = (_find_last(documents, *name.split(".")) for name in settings if "advertise" not in name)
        draft.contacts += [entry for entry in bound if entry][:1]
    listeners = draft.document.root.all("listener", "tcp") if draft.system == "vault" else []
    addresses = [node for each in listeners for node in each.all("cluster_address") or each.all("address")]
    if addresses:
        joined = addresses[0].with_text(" ".join(address.text for address in addresses))
        draft.contacts.append(ConfigEntry("the listener", joined))


def _find_last(documents: list[ConfigDocument], *path: str) -> ConfigEntry | None:
    """Return the last value at a path, as later files override earlier ones."""
    for document in reversed(documents):
        for node in reversed(document.root.all(*path)):
            if node.text:
                return ConfigEntry(path[-1], node, _choose_template(document))
    return None


def _find_merged(draft: Draft, *path: str) -> ConfigEntry | None:
    """Return the value at a path that an agent uses after it has merged its files."""
    if draft.system == "nomad" and path[-1] in _KEPT_BY_NOMAD:
        for document in reversed(draft.sources):
            entry = _find_last([document], *path)
            if entry and entry.node.text not in ("false", "0"):
                return entry
    return _find_last(draft.sources, *path)


def _has_any(document: ConfigDocument, *paths: tuple[str, ...]) -> bool:
    return any(_find_last([document], *path) for path in paths)


def _is_json(document: ConfigDocument) -> bool:
    return document.syntax == "tree" and "".join(document.lines[:100]).lstrip().startswith("{")


def _choose_template(document: ConfigDocument) -> str:
    return '"{name}": {value}' if _is_json(document) else _HCL


def _read(draft: Draft, documents: list[ConfigDocument], *block: str) -> Draft:
    draft.sources = documents
    for document in documents:
        document.used = True
    spec = SPECS[draft.system]
    usual = spec.parameters()
    key = "performance_multiplier" if draft.system == "vault" else "raft_multiplier"
    entry = _find_last(documents, *block, key)
    if entry and entry.node.text == "0" and draft.system == "nomad":
        entry = None
    template = _choose_template(draft.document)
    # What else the parsers refuse depends on the release, but Consul has always refused 0.
    if entry and entry.node.text == "0" and draft.system == "consul":
        draft.refuse("invalid", f"{key} must be a whole number above zero", entry.location)
    draft.take(key, entry, FileSetting(key, getattr(usual, key), "count", template))
    if whole := _find_last(documents, *block):  # text in place of the block
        draft.require([key], f"the value of {whole.name} is not literal", whole.location)
    if draft.system == "vault":  # no file has this, so only `--set` can
        draft.optional["setup_time"] = FileSetting("setup_time", usual.setup_time, "duration", _HCL)
    for path, unit in _OPTIONAL[draft.system].items():
        name = path[-1]
        draft.optional[name] = FileSetting(name, getattr(usual, name), unit, template)
        if written := _find_merged(draft, *path):
            draft.take(name, written, draft.optional[name], may_be_zero=True)
    leaves = _find_merged(draft, "leave_on_terminate")
    if draft.system == "nomad" and leaves and value_of(leaves, "flag"):
        draft.report("leaves-on-terminate", leaves.location)
    _refuse_non_voter(draft, *(() if draft.system == "consul" else block))
    _report_unknown_keys(draft, key, *block)
    site = _find_last(documents, "region" if draft.system == "nomad" else "datacenter")
    draft.cluster = site and site.node.text
    draft.verify = lambda draft: draft.validate(lambda **values: spec.check(spec.parameters(**values)))
    return draft


def _report_unknown_keys(draft: Draft, multiplier: str, *block: str) -> None:
    """Report a multiplier outside its block, and the misspellings of the settings that are read."""
    misplaced = _find_last(draft.sources, multiplier)
    if draft.system == "nomad":  # where Consul has it
        misplaced = misplaced or _find_last(draft.sources, "performance", multiplier)
    if misplaced and draft.system == "vault":
        draft.ignore(misplaced, f"it is outside the {' '.join(block)} block")
    elif misplaced:
        draft.refuse("invalid", f"{multiplier} belongs in the {' '.join(block)} block", misplaced.location)
    paths = [(*block, multiplier), *_OPTIONAL[draft.system]]
    blocks = [path[:1] for path in paths if "server" not in path and draft.system != "vault"]
    for *section, name in dict.fromkeys(paths + blocks):
        _report_misspelled(draft, _list_entries(draft.sources, *section), [name])


def _list_entries(documents: list[ConfigDocument], *block: str) -> list[ConfigEntry]:
    blocks = [node for document in documents for node in document.root.all(*block)]
    return [ConfigEntry(name, value) for node in blocks for name, value in node.keys.items()]


def _report_misspelled(draft: Draft, entries: list[ConfigEntry], names: list[str]) -> None:
    """Vault ignores a key that it does not know, whereas Consul and Nomad do not start."""
    if draft.system == "vault":
        draft.ignore_misspelled(entries, names)
        return
    for entry in entries:
        if name := find_meant(entry.name, names):
            draft.refuse("invalid", f"{printable(entry.name)} should be spelled {name}", entry.location)


def _refuse_non_voter(draft: Draft, *block: str) -> None:
    for key in ("read_replica", "non_voting_server", "retry_join_as_non_voter"):
        if (entry := _find_last(draft.sources, *block, key)) and not _is_false(entry):
            reason = f"{key} makes this a server without a vote; pass only the files of the voters"
            draft.refuse("unsupported", reason, entry.location)


def _read_vault(document: ConfigDocument) -> Iterator[Draft]:
    """Yield the election of the storage backend that decides it, if the document has one."""
    kinds = ("raft", "consul", *OTHER_LOCKS, *WITHOUT_ELECTION)
    paths = [(key, kind) for key in ("ha_storage", "ha_backend", "storage", "backend") for kind in kinds]
    if not (written := [path for path in paths if document.root.all(*path)]):
        return
    key, kind = written[0]
    block = document.root.all(key, kind)[0]
    draft = Draft.of("vault", document, at=block.location)
    if kind == "raft":
        _count(draft, None)
        yield _read(draft, [document], key, kind)
    elif kind == "consul":
        yield _read_vault_on_consul(draft, document, key)
    elif kind in WITHOUT_ELECTION:
        yield draft.refuse("disabled", f'{key} "{kind}" has no election; {_CHECKED}')
    else:
        yield draft.refuse("unsupported", f'Vault on {key} "{kind}" is not supported yet; {_CHECKED}')


def _read_vault_on_consul(draft: Draft, document: ConfigDocument, key: str) -> Draft:
    """Read the options of the lock. The optional settings are those of Consul's servers."""
    draft.variant = "vault"
    draft.cluster = key
    draft.count("members", "Vault servers")
    draft.count("servers", "Consul servers")
    usual = lock.ConsulLockParameters()
    template = _choose_template(document)
    for name in ("session_ttl", "lock_wait_time"):
        entry = _find_last([document], key, "consul", name)
        # Vault reads a bare number as seconds, but passes session_ttl on as text, and the lock refuses it.
        is_bare = name == "lock_wait_time" and entry and entry.node.text.isdigit()
        draft.take(
            name, entry, FileSetting(name, getattr(usual, name), "s" if is_bare else "duration", template)
        )
        if misplaced := _find_last([document], name):
            draft.ignore(misplaced, f"it is outside the {key} consul block")
    _report_misspelled(draft, _list_entries([document], key, "consul"), ["session_ttl", "lock_wait_time"])
    for (*_, name), unit in _OF_SERVERS.items():
        draft.optional[name] = FileSetting(name, getattr(usual, name), unit, template)
    draft.settings["raft_multiplier"] = draft.optional["raft_multiplier"]
    draft.require(["raft_multiplier", "servers"], "Vault's file does not show which Consul servers it uses")
    for name in ("grace_period", "setup_time"):  # only from `--set`
        draft.optional[name] = FileSetting(name, 0, "duration", template)
    draft.optional[_TTL_MIN] = FileSetting(_TTL_MIN, lock.TTL_MIN, "duration", template, "assumed")
    draft.verify = _verify_lock
    draft.verifies_early = True  # the rules for the lock need not wait for the values of Consul
    return draft


def _take_from_consul(vault: Draft, drafts: list[Draft]) -> None:
    """Give Vault the settings of Consul's servers, if the files have those of exactly one datacenter.

    Vault may use other servers, so the values are only assumed, and `--set` can replace them.
    """
    servers = [draft for draft in drafts if draft.system == "consul" and draft.status == "ok"]
    if len({server.cluster for server in servers}) != 1:
        return
    for *_, key in _OF_SERVERS:
        settings = [server.all_settings[key] for server in servers]
        is_agreed = all(each.origin != "missing" and each.value == settings[0].value for each in settings)
        if is_agreed and key in servers[0].settings:
            vault.settings[key] = replace(settings[0].as_assumed(), location=None)
    # Any of the servers may lead, so the highest limit counts.
    limits = [_read_ttl_min(server, vault.optional[_TTL_MIN]) for server in servers]
    limit = max(limits, key=lambda setting: (setting.origin == "missing", setting.value))
    if limit.origin != "assumed":
        vault.settings[_TTL_MIN] = limit
    if limit.origin == "missing":
        vault.require([_TTL_MIN], f"we cannot read Consul's {_TTL_MIN} as a duration such as 10s")
    vault.notes.append(f"Vault is assumed to use the Consul servers of {servers[0].name}")


def _read_ttl_min(server: Draft, default: FileSetting) -> FileSetting:
    entry = _find_last(server.sources, _TTL_MIN)
    value = value_of(entry, "duration") if entry else 0
    if value is None:
        return default.as_missing()
    if not entry or value == 0:  # Consul takes zero for its default
        return default
    return replace(default, value=value, origin="written", location=entry.location)


def _verify_lock(draft: Draft) -> None:
    """Report a session that Consul would refuse, and otherwise apply the rules of its servers."""
    ttl = draft.settings["session_ttl"]
    limit = draft.all_settings[_TTL_MIN]
    reason = ""
    if ttl.value > lock.TTL_MAX:
        reason = "Consul refuses a session_ttl above 24 h"
    elif ttl.value < limit.value and "missing" not in (ttl.origin, limit.origin):
        reason = f"Consul refuses a session_ttl below its {_TTL_MIN} of {format_duration(limit.value)}"
        if limit.origin == "assumed":
            reason += f". That limit is assumed; if yours is lower, pass Consul's files or give {_TTL_MIN}"
    if reason:
        location = ttl.location or draft.location
        draft.refusals.append(FileFinding("session-refused", {"reason": reason}, location=location))
        return

    def check_servers(**values: Any) -> Iterator[str]:
        values.pop(_TTL_MIN, None)
        yield from lock.check(lock.ConsulLockParameters(**values, unsafe=True))

    draft.validate(check_servers)


def _read_nomad_agent(main: ConfigDocument, documents: list[ConfigDocument]) -> Draft:
    draft = Draft.of("nomad", main)
    draft.sources = documents
    _count(draft, _find_merged(draft, "server", "bootstrap_expect"))
    if _is_false(_find_merged(draft, "server", "enabled")):
        return draft.refuse("disabled", _CLIENT)
    return _read(draft, documents, "server")


def _is_false(entry: ConfigEntry | None) -> bool:
    return entry is not None and entry.node.text == "false"


def _read_consul_agent(main: ConfigDocument, documents: list[ConfigDocument]) -> Draft:
    draft = Draft.of("consul", main)
    draft.sources = documents
    role = _find_last(documents, "server")
    if role and _is_false(role):
        return draft.refuse("disabled", _CLIENT, role.location)
    if not role:
        draft.notes.append(
            "the file does not say `server = true`, but is treated as the configuration of a server"
        )
    expected = _find_last(documents, "bootstrap_expect")
    _count(draft, expected)
    protocol = _find_last(documents, "raft_protocol")
    if protocol and protocol.node.count in (1, 2):  # agent/config/builder.go
        _refuse_old_release(draft, "only Consul before 1.9 accepts this raft_protocol", protocol.location)
    alone = _find_last(documents, "bootstrap")
    if alone and value_of(alone, "flag"):  # agent/config/builder.go
        if expected and (expected.node.count or 0) > 1:
            reason = "bootstrap and bootstrap_expect cannot be used together; remove bootstrap"
            draft.refuse("invalid", reason, alone.location)
        else:
            draft.count("members", "servers", 1, alone.location)
            _read_self_election(draft, alone)
    return _read(draft, documents, "performance")


def _count(draft: Draft, expected: ConfigEntry | None) -> None:
    """Take the size from `bootstrap_expect`, if that is written. More servers may join later."""
    if expected and expected.node.count:
        draft.count("members", "servers", expected.node.count, expected.location)
        draft.may_grow = True
        if expected.node.count == 1:
            _read_self_election(draft, expected)
    else:
        draft.count("members", "servers")


def _read_self_election(draft: Draft, entry: ConfigEntry) -> None:
    """Record that a server elects itself. That makes it a cluster of one, unless it has others to join."""
    draft.self_election = entry
    draft.may_grow = True
    for document in draft.sources:
        for name, node in document.root.walk():
            if name in ("retry_join", "start_join") and len(node.items) > 1:
                ask_for_size(draft, entry)
