"""Patroni: `patroni.yml`, `patronictl show-config`, and the resources of operators.

Sources: `config.py`, `global_config.py` and `watchdog/base.py` of Patroni 4.1; `pkg/cluster/k8sres.go` of
zalando/postgres-operator and `configure_spilo.py` of its image; `internal/patroni/config.go` of
CrunchyData/postgres-operator.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from leadersim._check.election import FileFinding, FileSetting
from leadersim._check.readers.documents import (
    UNKNOWN,
    ConfigDocument,
    ConfigNode,
    Trail,
    printable,
    replicas,
)
from leadersim._check.readers.draft import Draft, hosts_in, is_placeholder
from leadersim._check.readers.processes import KEYED, ConfigEntry, ConfiguredProcess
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
_CRUNCHY_TIMERS = {"ttl": "leaderLeaseDurationSeconds", "loop_wait": "syncPeriodSeconds"}
_WORDS = dict.fromkeys(("on", "true", "yes", "1"), 1) | dict.fromkeys(("off", "false", "no", "0"), 0)
_WATCHDOG_WORDS = {"auto": 1, "automatic": 1, "require": 2, "required": 2}
_GUESSES = {key: usual.as_guess() for key, usual in DEFAULTS.items()}
_WAL_SEGMENT = 16 << 20
_STANDBY = ConfigNode(keys={"host": ConfigNode("primary")})
_SHOW_CONFIG = "pass the output of `patronictl show-config`"


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield a draft for each member's file and each cluster. The variant is the section of the DCS."""
    forms = [found for document in documents for found in _find_forms(document)]
    scopes = {_get_path(trail[-1][1]) for form, _, trail in forms if form == "member"}
    shown = [document for form, document, trail in forms if form == "dynamic" and len(trail) == 1]
    # The output of `patronictl show-config` completes the files of its cluster, if it is clear which that is.
    live = shown[0] if len(shown) == len(scopes) == 1 else None
    variables = {name for process in processes for name in process.variables if name.startswith("PATRONI_")}
    store = next((name for name in STORES if any(f"PATRONI_{name.upper()}_" in v for v in variables)), "")
    for form, document, trail in forms:
        node = trail[-1][1]
        draft = Draft.of("patroni", document, document.label(trail), node.location)
        draft.variant = store
        if form not in ("zalando", "crunchy"):
            draft.count(replicas(document.outer + trail), "workload")
        if form == "member":
            _read_member(draft, node, live, _parse_strictly(draft, document) if len(trail) == 1 else {})
            if any(
                process.more_variables and (process.system == "patroni" or process.hosts(document))
                for process in processes
            ):
                draft.variant = ""  # a variable can choose another DCS, but sets no timer
            yield draft
        elif form != "dynamic":
            yield {"zalando": _read_zalando, "crunchy": _read_crunchy}[form](draft, node)
        elif document is not live:
            _read_watchdog(draft, ConfigNode(), is_known=False)
            yield _complete(draft, node, _list_entries(node), DEFAULTS if len(trail) == 1 else _GUESSES)
    if not forms:
        yield from _read_processes(processes, store)


def _read_processes(processes: list[ConfiguredProcess], store: str) -> Iterator[Draft]:
    for process in processes:
        if process.runs(r"patroni|spilo.*") or process.variables.keys() & {"PATRONI_SCOPE", "PATRONI_NAME"}:
            draft = Draft.of("patroni", process)
            group = (
                process.variables.get(f"PATRONI_{key}", ConfigNode()).text for key in ("SCOPE", "CITUS_GROUP")
            )
            draft.variant, draft.cluster = store, (process.location.file, process.workload, *group)
            draft.refuse(
                "unresolved", f"Patroni's timers are not in this file; {_SHOW_CONFIG}", missing=_TIMERS
            )
            _read_watchdog(draft, ConfigNode(), is_known=False)
            yield _complete(draft, ConfigNode(), {}, _GUESSES)


def _find_forms(document: ConfigDocument) -> Iterator[tuple[str, ConfigDocument, Trail]]:
    """Yield the outermost mappings that configure Patroni, each with its form."""
    done: set[ConfigNode] = set()
    for trail in document.trails:
        if not any(node in done for _, node in trail) and (form := _identify_form(*trail[-1])):
            done.add(trail[-1][1])
            yield form, document, trail


def _identify_form(key: str, node: ConfigNode) -> str:
    keys, kind = node.keys.keys(), node["kind"].text
    if kind == "postgresql" or ("numberOfInstances" in node["spec"].keys and node["spec"]["postgresql"]):
        return "zalando"
    if kind in ("PostgresCluster", "PerconaPGCluster"):
        return "crunchy"
    if "dcs" in node["bootstrap"].keys or (node["restapi"].keys and keys & {"scope", "postgresql"}):
        return "member"
    if any(name.startswith("patroni_") for name in keys):  # variables of Ansible
        return ""
    is_dynamic = keys & {"loop_wait", "maximum_lag_on_failover", "failsafe_mode", "synchronous_mode_strict"}
    is_named = key in ("", "patroni", "dcs") and (
        keys >= {"ttl", "retry_timeout"} or "synchronous_mode" in keys
    )
    return "dynamic" if is_dynamic or is_named or (key == "patroni" and "ttl" in keys) else ""


def _list_entries(node: ConfigNode) -> dict[str, ConfigEntry]:
    names = {"primary_start_timeout": "master_start_timeout"}, {name: name for name in DEFAULTS}
    return {
        key: ConfigEntry(name, node[name], KEYED)
        for spelling in names
        for key, name in spelling.items()
        if node[name]
    }


def _parse_strictly(draft: Draft, document: ConfigDocument) -> Mapping[str, object]:
    """Return a member's file as Patroni parses it, which is less tolerant. A template gives nothing."""
    from leadersim._hosted.patroni.config import parse  # imported late: few files need it

    text = "\n" * (document.location.line - 1) + "\n".join(document.lines)
    if document.outer or re.search(rf"{UNKNOWN}|\{{[{{%]|<%|\$\{{|: \$", text):
        return {}
    try:
        return parse(text)
    except ValueError as error:
        draft.refuse("invalid", str(error))
        return {}


def _read_member(
    draft: Draft, node: ConfigNode, live: ConfigDocument | None, parsed: Mapping[str, object]
) -> None:
    dynamic, scope = node["bootstrap"]["dcs"], node["scope"].text
    if not draft.document.owner:
        draft.name = printable(scope).strip(".") or draft.name
    draft.variant = next((name for name in STORES if name in (*node.keys, draft.variant)), "")
    draft.endpoints = hosts_in(*(node[draft.variant][key] for key in ("hosts", "host", "url")))
    # One scope in two DCS is two clusters. A member may have an endpoint of its own, though.
    is_shared = len(draft.endpoints) > 1 and not {"localhost", "127.0.0.1"} & set(draft.endpoints)
    store = frozenset(draft.endpoints) if is_shared else None
    draft.cluster = (
        (_get_path(node), draft.document.namespace, draft.document.owner, store) if scope else None
    )
    draft.addresses = hosts_in(node["restapi"]["connect_address"] or node["restapi"]["listen"])
    name = "" if is_placeholder(node["name"]) else node["name"].text
    draft.member_name = name or "".join(draft.addresses)
    for misplaced in (node, node["bootstrap"], node["dcs"], node["postgresql"], dynamic["postgresql"]):
        for entry in _list_entries(misplaced).values():
            draft.ignore(entry, "Patroni reads it only directly under bootstrap.dcs")
    if live:
        draft.use(live)
        dynamic = live.root
    elif dynamic:
        draft.notes.append(
            f"bootstrap.dcs counts only when a cluster is created; for a running one, also {_SHOW_CONFIG}"
        )
    _read_watchdog(draft, node["watchdog"]["mode"])
    # A member without `bootstrap` cannot create a cluster, so it gets the settings that another has stored.
    defaults = DEFAULTS if live or "bootstrap" in node.keys else _GUESSES
    _complete(draft, dynamic, _list_entries(dynamic), defaults, node, parsed.get("tags"))


def _get_path(member: ConfigNode) -> str:
    """Return the path of a member's cluster in the DCS, as in `AbstractDCS`."""
    namespace = member["namespace"].text or "service"
    return f"{namespace.strip('/')}/{member['scope'].text}"


def _read_zalando(draft: Draft, node: ConfigNode) -> Draft:
    spec, lag = node["spec"], replace(DEFAULTS["maximum_lag_on_failover"], value=32 << 20)
    draft.variant = "kubernetes"
    draft.count(spec["numberOfInstances"].count, "workload")
    written = {name: node for name, node in spec["patroni"].keys.items() if node.text != "0"}
    postgresql = ConfigNode(keys={"parameters": spec["postgresql"]["parameters"]})
    standby = _STANDBY if spec["standby"] else ConfigNode()
    dynamic = ConfigNode(keys=written | {"postgresql": postgresql, "standby_cluster": standby})
    return _complete(draft, dynamic, _list_entries(dynamic), DEFAULTS | {lag.name: lag})


def _read_crunchy(draft: Draft, node: ConfigNode) -> Draft:
    spec = node["spec"]
    counts = [
        instance["replicas"].count if instance["replicas"] else 1 for instance in spec["instances"].items
    ]
    total = sum(filter(None, counts)) or None
    draft.variant = "kubernetes"
    draft.count(None if None in counts else total, "workload")
    written = dict(spec["patroni"]["dynamicConfiguration"].keys)
    if spec["standby"]["enabled"].text == "true":
        written["standby_cluster"] = _STANDBY
    entries, defaults = _list_entries(ConfigNode(keys=written)), dict(DEFAULTS)
    for key, name in _CRUNCHY_TIMERS.items():
        if key in entries:
            draft.ignore(entries.pop(key), f"the operator overwrites it with {name}")
            del written[key]
        if spec["patroni"][name]:
            entries[key] = ConfigEntry(name, spec["patroni"][name], KEYED)
        defaults[key] = replace(DEFAULTS[key], name=name)
    return _complete(draft, ConfigNode(keys=written), entries, defaults)


def _read_watchdog(draft: Draft, mode: ConfigNode, is_known: bool = True) -> None:
    name, usual = WATCHDOG.name, WATCHDOG.as_guess(not is_known)
    if mode and not _is_template(mode):
        draft.choose(
            "watchdog", ConfigEntry(name, mode, KEYED), usual, _WATCHDOG_WORDS.get(mode.text.lower(), 0)
        )
    else:
        draft.take("watchdog", ConfigEntry(name, mode, KEYED) if mode else None, usual)


def _is_template(node: ConfigNode) -> bool:
    return is_placeholder(node.with_text(node.text.lower() if node.text.isalpha() else node.text))


def _complete(
    draft: Draft,
    dynamic: ConfigNode,
    entries: dict[str, ConfigEntry],
    defaults: Mapping[str, FileSetting],
    member: ConfigNode | None = None,
    tags: object = None,
) -> Draft:
    """Add the settings of `DEFAULTS`. The protocol's own reader then takes the others, or rejects them.

    `tags` replaces those of `member`, whose nodes do not show the quotes that make any tag true.
    """
    from leadersim._hosted.patroni.config import Rejected, read_config  # imported late: few files need it

    if _is_template(dynamic) or any(UNKNOWN in key for key in dynamic.keys):
        draft.refuse(
            "unresolved", f"the dynamic configuration is not written out; {_SHOW_CONFIG}", missing=_TIMERS
        )
        defaults = _GUESSES
    if any(_is_template(node) for node in dynamic["standby_cluster"].keys.values()):
        draft.refuse("unsupported", "a standby cluster is not simulated")
    if _WORDS.get(dynamic["pause"].text.lower()):
        draft.refusals.append(FileFinding("cluster-paused", location=dynamic["pause"].location))
    watchdog, draft.settings = draft.settings, {}
    for key, usual in defaults.items():
        _read_setting(draft, key, entries.get(key), usual)
    draft.settings |= watchdog
    templates = [key for key in _TIMERS if _is_template(dynamic[key])]  # which are refused above
    dynamic = ConfigNode(keys={key: node for key, node in dynamic.keys.items() if key not in templates})
    tree = ConfigNode(
        keys={"ttl": ConfigNode("30")} | {key: node for key, node in dynamic.keys.items() if node}
    )
    if member:
        bootstrap = replace(member["bootstrap"], keys=member["bootstrap"].keys | {"dcs": dynamic})
        tree = ConfigNode(keys=member.keys | {"bootstrap": bootstrap})
    try:
        content = _to_python(tree) | ({"tags": tags} if tags else {})
        written = dict(read_config(content, ("store",), is_parsed_file=True)["config"].written)
    except ValueError as error:
        unread = (
            entry.node.location for key, entry in entries.items() if key in _TIMERS and not entry.node.count
        )
        return draft.refuse(
            "invalid" if isinstance(error, Rejected) else "unsupported", str(error), next(unread, None)
        )
    draft.notes += written.pop("notices")
    tags = written.get("tags", {})
    for tag in ("nofailover", "nosync"):
        if member and tags.get(tag):
            draft.report("member-tagged", member["tags"][tag].location, tag=tag)
    draft.barred = int(tags.get("nofailover", tags.get("failover_priority", 1) <= 0))
    draft.config = json.dumps(
        {key: value for key, value in written.items() if key not in STORES}, sort_keys=True
    )
    parameters = dynamic["postgresql"]["parameters"].keys | tree["postgresql"]["parameters"].keys
    draft.verify = lambda draft: _verify(draft, ConfigNode(keys=parameters))
    return draft


def _verify(draft: Draft, parameters: ConfigNode) -> None:
    from leadersim._hosted.patroni import SPEC  # imported late: few files need it

    if draft.status != "ok":
        return
    for key, seconds in SPEC.parameters(**{key: draft.values[key] for key in _TIMERS}).timers.items():
        draft.adjust(key, seconds * SECOND)
    # PostgreSQL switches to a new segment when it shuts down, in order to archive the last one.
    mode, lag = parameters["archive_mode"], draft.settings["maximum_lag_on_failover"]
    if (_WORDS.get(mode.text.lower()) or mode.text == "always") and lag.value <= _WAL_SEGMENT:
        draft.report("wal-archiving", mode.location, setting=lag.spelled(2 * _WAL_SEGMENT))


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
        draft.settings[key] = usual.as_guess()
        reason = f"{entry.name} is simulated only as a plain decimal without a sign; write one"
        draft.refuse("unresolved", reason, entry.location, [key])
    elif key not in _TIMERS:
        draft.settings[key] = usual
        draft.ignore(entry, "Patroni cannot read its value, and uses the default")
    elif text.startswith("-") or entry.name != key:  # the protocol's reader reports the others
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
