"""ZooKeeper: `zoo.cfg`, its dynamic file, and the variables from which container images write them.

Source: `QuorumPeerConfig.java` of ZooKeeper 3.8.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from leadersim._check.election import FileSetting, Unit
from leadersim._check.readers.documents import (
    UNKNOWN,
    ConfigDocument,
    ConfigNode,
    Trail,
    printable,
    replicas,
)
from leadersim._check.readers.draft import Draft, hosts_in
from leadersim._check.readers.processes import (
    ASSIGNED,
    KEYED,
    ConfigEntry,
    ConfiguredProcess,
    in_file,
)
from protocols.api import MS
from protocols.zookeeper.parameters import ZooKeeperParameters, check, check_ensemble

SETTINGS: dict[str, tuple[str, Unit]] = {
    "tick_time": ("tickTime", "ms"),
    "init_limit": ("initLimit", "count"),
    "sync_limit": ("syncLimit", "count"),
    "min_session_timeout": ("minSessionTimeout", "ms"),
    "max_session_timeout": ("maxSessionTimeout", "ms"),
}
BUILT_IN: dict[str, Any] = {"tick_time": 3000 * MS}
"""What a server uses if nothing sets it (`ZooKeeperServer.DEFAULT_TICK_TIME`). The limits have no default."""
SAMPLE = {key: getattr(ZooKeeperParameters(), key) for key in ("tick_time", "init_limit", "sync_limit")}
"""The values of `zoo_sample.cfg`, which are the model's defaults."""
IMAGES = {
    r"bitnami\w*/zookeeper": (
        "ZOO_",
        {"tick_time": 2000 * MS, "init_limit": 10, "sync_limit": 5, "max_session_timeout": 40_000 * MS},
    ),
    r"cp-zookeeper": ("ZOOKEEPER_", {"init_limit": 10, "sync_limit": 5}),
    r"^(docker.io/)?(library/)?zookeeper($|[:@])": (
        "ZOO_",
        {"tick_time": 2000 * MS, "init_limit": 5, "sync_limit": 2},
    ),
}
"""The prefix of each image's variables, and the defaults of its entry point.

Sources: Bitnami's `zookeeper-env.sh`, confluentinc/kafka-images 7.9, and 31z4/zookeeper-docker 3.9.
"""

_PROPERTIES = {key: name for key, (name, _) in SETTINGS.items()}
_PROPERTY = re.compile(r"\s*([^#!\s=:][^\s=:]*)\s*[=:]?\s*(.*)")


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield a draft for each server's configuration."""
    files = {document: _parse_properties(document) for document in documents}
    static = [
        d
        for d, found in files.items()
        if found.keys() & {"tickTime", "initLimit", "syncLimit"} or {"dataDir", "clientPort"} <= found.keys()
    ]
    dynamic = [d for d, found in files.items() if d not in static and _list_servers(found)]
    for document in static:
        found, draft = files[document], Draft.of("zookeeper", document)
        servers = _list_servers(found)
        if path := found.get("dynamicConfigFile"):
            if listing := document.find_file(path.text, dynamic):
                draft.use(listing)
                found = found | files[listing]
                servers = _list_servers(found)
            else:
                servers = [UNKNOWN]
                draft.doubt(
                    f"the servers are listed in {printable(path.text)}; pass that file too", ["members"]
                )
        if document.is_script or any(node.text.endswith("\\") for node in found.values()):
            draft.doubt("continued lines and scripts are not read; write one property on each line")
        if any(re.match(r"(group|weight)\.", key) for key in found):
            draft.refuse("unsupported", "quorums of groups or weights are not simulated; only majorities are")
        entries = {key: ConfigEntry(name, found[name]) for key, name in _PROPERTIES.items() if name in found}
        draft.ignore_misspelled((ConfigEntry(*pair) for pair in found.items()), _PROPERTIES.values())
        inserted = [f"{key}=" for key in found if key.startswith("$")]  # whole lines
        elsewhere = "may be set by a variable; pass the file that results" if inserted else ""
        yield _read(draft, entries, servers + inserted, _PROPERTIES, ASSIGNED, {}, elsewhere=elsewhere)
    for document in dynamic:
        if not document.used:
            draft = Draft.of("zookeeper", document)
            _count(draft, _list_servers(files[document]))
            yield draft.refuse("unresolved", "this file lists only the servers; pass zoo.cfg too")
    for process in processes:
        is_server = process.runs(r"(cp-|start-)?zookeeper") or "ZOO_MY_ID" in process.variables
        if is_server and not any(map(process.hosts, static)) and not process.files(static):
            yield _read_container(process)
    yield from filter(
        None, (_read_resource(document, trail) for document in documents for trail in document.trails)
    )


def _parse_properties(document: ConfigDocument) -> dict[str, ConfigNode]:
    """Return Java properties. A comment after a value is part of the value."""
    matches = enumerate(map(_PROPERTY.match, document.lines if document.syntax == "text" else ()))
    return {match[1]: ConfigNode(match[2].strip(), document.at(index)) for index, match in matches if match}


def _list_servers(properties: dict[str, ConfigNode]) -> list[str]:
    return [f"{key}={node.text}" for key, node in properties.items() if re.match(r"server\.[\d$_{%]", key)]


def _read_resource(document: ConfigDocument, trail: Trail) -> Draft | None:
    """Read the same keys in YAML, as operators take them. Their defaults are not known."""
    node = trail[-1][1]
    entries = {
        key: ConfigEntry(name, node[name], KEYED) for key, name in _PROPERTIES.items() if node[name].text
    }
    if not document.root["kind"] or not entries.keys() & {"tick_time", "init_limit", "sync_limit"}:
        return None
    draft = Draft.of("zookeeper", document, document.label(trail), node.location)
    draft.count(replicas(trail), "workload")
    return _read(draft, entries, [UNKNOWN], _PROPERTIES, KEYED, SAMPLE, is_known=False)


def _read_container(process: ConfiguredProcess) -> Draft:
    draft = Draft.of("zookeeper", process)
    draft.doubt(process.doubt)
    image = next(
        (found for pattern, found in IMAGES.items() if re.search(pattern, process.image[:500])), None
    )
    prefix, defaults = image or ("ZOO_", SAMPLE)
    names = {key: prefix + key.upper() for key in SETTINGS}
    entries = {
        key: entry for key, name in names.items() if (entry := process.flag(key) or process.variable(name))
    }
    extra = process.variables.get("ZOO_CFG_EXTRA", ConfigNode())
    for key, name in _PROPERTIES.items():
        for value in re.findall(rf"\b{name}=(\S+)", extra.text):
            entries[key] = ConfigEntry(name, extra.with_text(value))
    listed = process.variables.get(f"{prefix}SERVERS", ConfigNode()).text
    servers = [word for word in re.split(r"[\s,;]", listed) if word.count(":") > 1]
    if len(servers) > 1:  # each container may list itself under another address
        draft.cluster = (process.location.file, len(servers))
    elif (listed and not servers) or (process.replicas or 0) > 1 or process.flag("servers"):
        servers = [UNKNOWN]
    if size := process.flag("servers"):  # from which `start-zookeeper` writes the list
        draft.count(size.node.count or None, "peers", size.location)
    elsewhere = process.more_variables
    draft.doubt(elsewhere and f"{prefix}CFG_EXTRA, which overrides other variables, {elsewhere}")
    if {"zoo.cfg", "conf"}.intersection(process.mounts) or not (image or entries):
        entries, servers, elsewhere = {}, [UNKNOWN], in_file("zoo.cfg")
    return _read(draft, entries, servers, names, process.variable_template, defaults, bool(image), elsewhere)


def _count(draft: Draft, servers: list[str]) -> None:
    if any(re.search(rf"{UNKNOWN}|[${{%]", server.partition("=")[0]) for server in servers):
        return
    voters = [server.rpartition("=")[2] for server in servers if ":observer" not in server.lower()]
    draft.peers = hosts_in(*map(ConfigNode, voters))
    # Without a list it runs alone, unless a script adds one when the container starts.
    draft.count(max(1, len(voters)), "peers" if servers else "initial")
    if len(servers) > 1:  # each server may list itself as 0.0.0.0
        draft.cluster = draft.cluster or (len(servers) if "0.0.0.0" in draft.peers else frozenset(servers))
    if not draft.process and "0.0.0.0" not in draft.peers:
        draft.listed_voters = frozenset((draft.document.namespace, voter) for voter in voters)
    if observers := len(servers) - len(voters):
        draft.notes.append(f"observers do not vote and are not simulated; the file lists {observers}")


def _read(
    draft: Draft,
    entries: dict[str, ConfigEntry],
    servers: list[str],
    names: dict[str, str],
    template: str,
    defaults: dict[str, int],
    is_known: bool = True,
    elsewhere: str = "",
) -> Draft:
    _count(draft, servers)
    for key, (_, unit) in SETTINGS.items():
        entry = entries.get(key)
        stock = ZooKeeperParameters(**BUILT_IN | draft.values)
        value = defaults.get(key) or getattr(stock, key) or _derive_session_bounds(stock)[key]
        is_missing = unit == "count" and key not in defaults and not entry  # the limits have no default
        if is_missing and len(servers) > 1 and not elsewhere:
            draft.refuse("invalid", f"an ensemble needs {names[key]}; add it")
        if entry and entry.node.text == "-1" and "session" in key:
            entry = None
        draft.take(
            key,
            entry,
            FileSetting(names[key], value, unit, template).as_guess(is_missing or not is_known),
            elsewhere,
        )
    draft.verify = lambda draft: _verify(draft, defaults)
    return draft


def _derive_session_bounds(parameters: ZooKeeperParameters) -> dict[str, int]:
    return dict(zip(("min_session_timeout", "max_session_timeout"), parameters.session_bounds, strict=True))


def _verify(draft: Draft, defaults: dict[str, int]) -> None:
    tick = draft.settings["tick_time"]
    # `--set` may have stated another tick since the bounds were derived.
    for key, bound in _derive_session_bounds(ZooKeeperParameters(tick_time=tick.value)).items():
        if not draft.settings[key].is_chosen and key not in draft.doubts and key not in defaults:
            draft.settings[key] = replace(draft.settings[key], value=bound)
    if any(check_ensemble(ZooKeeperParameters(**draft.values))):  # limits of the model, and not of ZooKeeper
        draft.refuse("unsupported", f"{tick.name} is too short to be simulated; raise it", tick.location)
    else:
        draft.validate(lambda **values: check(ZooKeeperParameters(**values)))
