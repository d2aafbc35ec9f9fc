"""Patroni: `patroni.yml`, and the output of `patronictl show-config`.

Sources: `config.py`, `global_config.py` and `watchdog/base.py` of Patroni 4.1.
"""

import json
import re
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from analysis.grouping import group_by
from leadersim._addons.check.election import FileFinding, FileSetting, Location, Status
from leadersim._addons.check.readers.documents import (
    KEYED,
    UNKNOWN,
    ConfigDocument,
    ConfigEntry,
    ConfigNode,
    printable,
)
from leadersim._addons.check.readers.draft import Draft, is_placeholder, parse_host
from protocols.api import SECOND

_BOOLEAN = ("false", "true")
DEFAULTS = {setting.name: setting for setting in (
    FileSetting("ttl", 30 * SECOND, "s", KEYED),
    FileSetting("loop_wait", 10 * SECOND, "s", KEYED),
    FileSetting("retry_timeout", 10 * SECOND, "s", KEYED),
    FileSetting("primary_start_timeout", 300 * SECOND, "s", KEYED),
    FileSetting("maximum_lag_on_failover", 1 << 20, "count", KEYED),
    FileSetting("failsafe_mode", 0, "count", KEYED, words=_BOOLEAN),
    FileSetting("synchronous_mode", 0, "count", KEYED, words=(*_BOOLEAN, "quorum")),
    FileSetting("synchronous_mode_strict", 0, "count", KEYED, words=_BOOLEAN),
)}  # fmt: skip
"""The dynamic configuration, which all members share."""
WATCHDOG = FileSetting("watchdog.mode", 1, "count", KEYED, words=("off", "automatic", "required"))
STORES = ("consul", "etcd", "etcd3", "exhibitor", "kubernetes", "raft", "zookeeper")
"""The sections that choose a DCS. Of several, Patroni takes the first in this order."""

_TIMERS = ("ttl", "loop_wait", "retry_timeout")
_WORDS = dict.fromkeys(("on", "true", "yes", "1"), 1) | dict.fromkeys(("off", "false", "no", "0"), 0)
_WATCHDOG_WORDS = {"auto": 1, "automatic": 1, "require": 2, "required": 2}
_WAL_SEGMENT = 16 << 20
_SHOW_CONFIG = "pass the output of `patronictl show-config`"


def read(documents: list[ConfigDocument]) -> Iterator[Draft]:
    """Yield a draft for each member's file and each cluster. The variant is the section of the DCS."""
    members = [document for document in documents if _is_member(document.root)]
    shown = [document for document in documents if document not in members and _is_dynamic(document.root)]
    clusters = group_by(members, lambda document: _identify_cluster(document.root))
    # The output of `patronictl show-config` completes the files of its cluster, if it is clear which that is.
    live = shown.pop() if len(shown) == len(clusters) == 1 else None
    for files in clusters.values():
        drafts = [_read_member(document, files, live) for document in files]
        _compare_members([draft for draft in drafts if draft.config])
        for document, draft in zip(files, drafts, strict=True):
            is_beside_scope = any(file.root["scope"] for file in members if file.folder == document.folder)
            if is_beside_scope and not document.root["scope"]:
                reason = (
                    "this file has no scope, so it may be part of another; join each member's files into one"
                )
                draft.refuse("unresolved", reason)
            yield draft
    for document in shown:
        draft = Draft.of("patroni", document)
        draft.cluster = document
        yield _complete(draft, document.root, WATCHDOG.as_assumed())


def take_defaults(draft: Draft) -> Draft:
    """Fill the draft of a cluster on etcd without a file."""
    return _complete(draft, ConfigNode(), WATCHDOG)


def _is_member(root: ConfigNode) -> bool:
    return "dcs" in root["bootstrap"].keys or bool(
        root["restapi"].keys and root.keys.keys() & {"scope", "postgresql"}
    )


def _is_dynamic(root: ConfigNode) -> bool:
    keys = root.keys.keys()
    if any(name.startswith("patroni_") for name in keys):  # variables of Ansible
        return False
    common_words = {"ttl", "retry_timeout"}
    return keys >= common_words or not keys.isdisjoint(DEFAULTS.keys() - common_words)


def _list_entries(node: ConfigNode) -> dict[str, ConfigEntry]:
    entries = {}
    if old := node["master_start_timeout"]:  # the former name, which the present one overrides
        entries["primary_start_timeout"] = ConfigEntry("master_start_timeout", old, KEYED)
    for name in DEFAULTS:
        if node[name]:
            entries[name] = ConfigEntry(name, node[name], KEYED)
    return entries


def _parse_strictly(draft: Draft, document: ConfigDocument) -> Mapping[str, object]:
    """Return a member's file as Patroni parses it, which is less tolerant. A template gives nothing."""
    from leadersim._addons.hosted.patroni.config import parse  # imported late: few files need it

    text = "\n" * (document.location.line - 1) + "\n".join(document.lines)
    if re.search(rf"{UNKNOWN}|\{{[{{%]|<%|\$\{{|: \$", text):
        return {}
    try:
        return parse(text)
    except ValueError as error:
        draft.refuse("invalid", str(error))
        return {}


def _read_member(
    document: ConfigDocument, cluster: list[ConfigDocument], live: ConfigDocument | None
) -> Draft:
    node = document.root
    draft = Draft.of("patroni", document, printable(node["scope"].text), node.location)
    draft.variant = _find_store(node)
    draft.cluster = _identify_cluster(node)
    draft.identities["name"] = node["name"]
    for section in ("restapi", "postgresql"):
        key = "connect_address" if node[section]["connect_address"] else "listen"
        draft.advertise(ConfigEntry(f"{section}.{key}", node[section][key]))
        draft.listeners[f"{section}.listen"] = node[section]["listen"]
        draft.contacts.append(ConfigEntry(f"{section}.listen", node[section]["listen"]))
    tags = _parse_strictly(draft, document).get("tags")
    bootstrap = node["bootstrap"]
    for misplaced in (node, bootstrap, node["dcs"], node["postgresql"], bootstrap["dcs"]["postgresql"]):
        for entry in _list_entries(misplaced).values():
            draft.ignore(entry, "Patroni reads it only directly under bootstrap.dcs")
    # A member without `bootstrap` cannot create a cluster, so it gets the settings that another has stored.
    creator = next((file for file in (document, *cluster) if "bootstrap" in file.root.keys), None)
    dynamic = ConfigNode()
    if live:
        live.used = True
        dynamic = live.root
    elif creator:
        dynamic = creator.root["bootstrap"]["dcs"]
        draft.notes.append(
            "bootstrap.dcs applies only when a cluster is created; for a running cluster, also "
            f"{_SHOW_CONFIG}"
        )
    draft.ignore_misspelled((ConfigEntry(*pair) for pair in dynamic.keys.items()), DEFAULTS)
    _complete(draft, dynamic, WATCHDOG, node, tags)
    if not (live or creator) or _is_template(dynamic) or _is_template(bootstrap):
        reason = "no file has a literal bootstrap.dcs, or the output of `patronictl show-config`"
        draft.require(DEFAULTS, reason)
    elif live:  # a cluster stores the timers of bootstrap.dcs, so a file without them may be only a part
        dropped = [key for key in _TIMERS if bootstrap["dcs"][key] and not dynamic[key]]
        reason = "this file is read as `patronictl show-config` prints it, but lacks a timer of bootstrap.dcs"
        draft.require([key for key in dropped if key in draft.settings], reason, live.location)
    return draft


def _compare_members(drafts: list[Draft]) -> None:
    """Keep the settings of the other members from going unnoticed, because only one file is simulated."""
    configs = [json.loads(draft.config) for draft in drafts]
    dropped = set[str]().union(*(config.get("dropped_settings", ()) for config in configs))
    shared: dict[str, object] = {"dropped_settings": sorted(dropped)} if dropped else {}
    tagged = [draft for draft in drafts if any(each.code == "member-tagged" for each in draft.findings)]
    if tagged:  # the simulation gives them to one member
        shared["tags"] = json.loads(tagged[0].config)["tags"]
    for draft in tagged[1:]:
        notice = "Several members have the tag nofailover or nosync, but only one such member is simulated."
        draft.report_beyond_model("member-tags", notice, draft.location)
    for draft, config in zip(drafts, configs, strict=True):
        if "dropped_settings" in config:
            names = ", ".join(name.removeprefix("bootstrap.dcs.") for name in config["dropped_settings"])
            notice = f"These settings are not simulated, and could change a failover or lose writes: {names}."
            key = config["dropped_settings"][0].rpartition(".")[2]
            lines = (node.location for name, node in draft.document.root.walk() if name == key)
            draft.report_beyond_model("dropped-settings", notice, next(lines, draft.location))
        draft.config = json.dumps(config | shared, sort_keys=True)
        usual = _merge_parameters(configs[0])
        for section, parameters in _merge_parameters(config).items():
            if parameters != usual[section]:
                setting = f"postgresql.{section}: {json.dumps(parameters)}"
                draft.report(
                    "members-differ", draft.location, setting=setting, usual=json.dumps(usual[section])
                )


def _merge_parameters(config: dict[str, Any]) -> dict[str, dict[str, object]]:
    """Return a member's sections of parameters. Its own section for a role replaces the dynamic one."""
    dynamic = config.get("bootstrap", {}).get("dcs", {}).get("postgresql", {})
    own = config.get("postgresql", {})
    merged = {"parameters": dynamic.get("parameters", {}) | own.get("parameters", {})}
    for section in ("parameters_primary", "parameters_replica"):
        merged[section] = (dynamic | own).get(section, {})
    return merged


def _find_store(member: ConfigNode) -> str:
    return next((name for name in STORES if name in member.keys), "")


def _identify_cluster(member: ConfigNode) -> Hashable:
    """Return the path of a member's cluster in the DCS, as in `AbstractDCS`, and the hosts of that DCS."""
    listed = member[_find_store(member)]["hosts"].as_list
    hosts = frozenset(parse_host(address) for node in listed for address in node.text.split(","))
    # One scope in two DCS is two clusters. A member may have an endpoint of its own, though.
    is_shared = len(hosts) > 1 and hosts.isdisjoint({"localhost", "127.0.0.1"})
    namespace = member["namespace"].text or "service"
    return namespace.strip("/"), member["scope"].text, hosts if is_shared else None


def _read_watchdog(draft: Draft, mode: ConfigNode, default: FileSetting) -> None:
    entry = ConfigEntry(default.name, mode, KEYED) if mode else None
    if entry and not _is_template(mode):
        draft.choose("watchdog", entry, default, _WATCHDOG_WORDS.get(mode.text.lower(), 0))
    else:
        draft.take("watchdog", entry, default)


def _is_template(node: ConfigNode) -> bool:
    return is_placeholder(node.with_text(node.text.lower() if node.text.isalpha() else node.text))


def _complete(
    draft: Draft,
    dynamic: ConfigNode,
    watchdog: FileSetting,
    member: ConfigNode | None = None,
    tags: object = None,
) -> Draft:
    """Add the settings of `DEFAULTS`. The protocol's own reader then takes the others, or rejects them.

    `tags` replaces those of `member`, whose nodes do not show the quotes that make any tag true.
    """
    from leadersim._addons.hosted.patroni.config import (  # imported late: few files need it
        Rejected,
        find_primary_parameter,
        read_config,
    )

    if any(_is_template(node) for node in dynamic["standby_cluster"].keys.values()):
        draft.refuse("unsupported", "a standby cluster is not simulated")
    if _WORDS.get(dynamic["pause"].text.lower()):
        draft.refusals.append(FileFinding("cluster-paused", location=dynamic["pause"].location))
    draft.count("members", "members")
    if draft.variant != "kubernetes":
        draft.count("servers", "DCS servers")
    entries = _list_entries(dynamic)
    for key, usual in DEFAULTS.items():
        _read_setting(draft, key, entries.get(key), usual)
    _read_watchdog(draft, (member or ConfigNode())["watchdog"]["mode"], watchdog)
    tree = _build_file(dynamic, member)
    try:
        content = _to_python(tree)
        if tags:
            content["tags"] = tags
        written = dict(read_config(content, ("store",), is_parsed_file=True)["config"].written)
    except ValueError as error:
        status: Status = "invalid" if isinstance(error, Rejected) else "unsupported"
        return draft.refuse(status, str(error), _find_unread_timer(entries))
    draft.notes += written.pop("notices")
    tags = written.get("tags", {})
    for tag in ("nofailover", "nosync"):
        if member and tags.get(tag):
            draft.report("member-tagged", member["tags"][tag].location, tag=tag)
    draft.never_promoted = int(tags.get("nofailover", tags.get("failover_priority", 1) <= 0))
    if dropped := _list_dropped(written.pop("dropped_settings", []), tree):
        written["dropped_settings"] = dropped
    without_store = {key: value for key, value in written.items() if key not in STORES}
    draft.config = json.dumps(without_store, sort_keys=True)
    archive_mode = _find_node(tree, find_primary_parameter(content, "archive_mode"))
    draft.verify = lambda draft: _verify(draft, archive_mode)
    return draft


def _list_dropped(names: list[str], tree: ConfigNode) -> list[str]:
    """Correct the protocol's list of the dropped settings that could hide a problem.

    `_read_setting` has dealt with those of `DEFAULTS`. The protocol's reader cannot tell a template from an
    empty section, so it misses the sections that are templates.
    """
    handled = {f"bootstrap.dcs.{key}" for key in (*DEFAULTS, "master_start_timeout")}
    dropped = [name for name in names if name not in handled]
    for section in ("postgresql", "bootstrap.dcs.postgresql"):
        for suffix in ("", ".parameters", ".parameters_primary", ".parameters_replica", ".recovery_conf"):
            if _is_template(_find_node(tree, section + suffix)):
                dropped.append(section + suffix)
    return dropped


def _find_node(node: ConfigNode, path: str) -> ConfigNode:
    for key in path.split("."):
        node = node[key]
    return node


def _build_file(dynamic: ConfigNode, member: ConfigNode | None) -> ConfigNode:
    """Return the file that the protocol's reader gets: a member's with these settings, or only those."""
    literal = dict(dynamic.keys)
    for key in _TIMERS:
        if _is_template(dynamic[key]):  # an option has to replace it
            del literal[key]
    if member:
        bootstrap = replace(
            member["bootstrap"], keys=member["bootstrap"].keys | {"dcs": ConfigNode(keys=literal)}
        )
        return ConfigNode(keys=member.keys | {"bootstrap": bootstrap})
    written = {key: node for key, node in literal.items() if node}
    return ConfigNode(keys={"ttl": ConfigNode("30")} | written)


def _find_unread_timer(entries: dict[str, ConfigEntry]) -> Location | None:
    """Return the line of the first timer that is not a whole number above zero."""
    for key, entry in entries.items():
        if key in _TIMERS and not entry.node.count:
            return entry.location
    return None


def _verify(draft: Draft, archive_mode: ConfigNode) -> None:
    from leadersim._addons.hosted.patroni import SPEC  # imported late: few files need it

    for key, seconds in SPEC.parameters(**{key: draft.values[key] for key in _TIMERS}).timers.items():
        draft.adjust(key, seconds * SECOND)
    # PostgreSQL switches to a new segment when it shuts down, in order to archive the last one.
    is_archiving = _WORDS.get(archive_mode.text.lower()) or archive_mode.text == "always"
    lag = draft.settings["maximum_lag_on_failover"]
    if is_archiving and lag.value <= _WAL_SEGMENT:
        draft.report("wal-archiving", archive_mode.location, setting=lag.spelled(2 * _WAL_SEGMENT))


def _read_setting(draft: Draft, key: str, entry: ConfigEntry | None, usual: FileSetting) -> None:
    text = entry.node.text.lower() if entry else ""
    number = re.fullmatch(r"(\d+)(\.\d*)?", text)
    if entry is None or _is_template(entry.node):
        draft.take(key, entry, usual)
    elif usual.words and (text in _WORDS or text in usual.words):
        draft.choose(key, entry, usual, _WORDS.get(text, len(_BOOLEAN)))
    elif number and not usual.words:
        draft.take(key, entry._replace(node=entry.node.with_text(number[1])), usual, may_be_zero=True)
    elif key not in _TIMERS and not usual.words and re.fullmatch(r"[-+]?(0x[\da-f]+|\d[\d_.e+]*)", text):
        draft.settings[key] = usual
        draft.require([key], f"the value of {entry.name} is not a plain decimal number", entry.location)
    elif key not in _TIMERS:
        draft.settings[key] = usual
        draft.ignore(entry, "Patroni cannot read its value, and uses the default")
    elif text.startswith("-"):  # the protocol's reader reports the others
        draft.take(key, entry, usual)
    else:
        draft.settings[key] = usual


def _to_python(node: ConfigNode) -> Any:
    """Return a node as Patroni's YAML parser would, as far as its settings need. A template is None."""
    if node.keys or node.items:
        return {key: _to_python(child) for key, child in node.keys.items()} or [*map(_to_python, node.items)]
    if re.fullmatch("[0-9]{1,18}([.][0-9]*)?", node.text):
        return int(node.text.partition(".")[0])
    if not node.text or re.search(rf"{UNKNOWN}|[${{]", node.text):
        return None
    return bool(_WORDS[word]) if (word := node.text.lower()) in _WORDS else node.text
