"""ZooKeeper: `zoo.cfg` and its dynamic file.

Source: `QuorumPeerConfig.java` of ZooKeeper 3.8.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from leadersim._addons.check.election import FileSetting, Unit, write_accept
from leadersim._addons.check.readers.documents import (
    ConfigDocument,
    ConfigEntry,
    ConfigNode,
    printable,
)
from leadersim._addons.check.readers.draft import Draft, parse_host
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

_PROPERTY = re.compile(r"\s*([^#!\s=:][^\s=:]*)\s*[=:]?\s*(.*)")


Properties = dict[str, ConfigNode]


def read(documents: list[ConfigDocument]) -> Iterator[Draft]:
    """Yield a draft for each server's configuration."""
    files = {document: dict(_parse_properties(document)) for document in documents}
    for document, properties in files.items():
        names = properties.keys()
        if names & {"tickTime", "initLimit", "syncLimit"} or names >= {"dataDir", "clientPort"}:
            yield _read_server(Draft.of("zookeeper", document), files)


def take_defaults(draft: Draft) -> Draft:
    """Fill the draft of an ensemble without a file."""
    draft.count("members", "servers")
    return _read_settings(draft, {})


def _read_server(draft: Draft, files: dict[ConfigDocument, Properties]) -> Draft:
    properties = files[draft.document]
    path = properties.get("dynamicConfigFile")
    dynamic = draft.document.find_file(path.text, list(files)) if path else None
    if dynamic:
        dynamic.used = True
        properties = properties | files[dynamic]
    _count_voters(draft, _find_servers(properties))
    _report_repeated_servers(draft, dynamic or draft.document)
    if path and not dynamic:
        reason = f"the servers are listed in {printable(path.text)}, which was not passed"
        draft.require(["members"], reason, path.location)
    if continued := [node for node in properties.values() if node.text.endswith("\\")]:
        reason = "a backslash at the end continues a line, which is not read; write one property on each line"
        draft.refuse("unresolved", reason, continued[0].location)
    if any(re.match(r"(group|weight)\.", key) for key in properties):
        draft.refuse("unsupported", "quorums of groups or weights are not simulated; only majorities are")
    if oracle := properties.get("oraclePath"):
        draft.refuse(
            "unsupported", "quorums with an oracle are not simulated; only majorities are", oracle.location
        )
    if (synced := properties.get("forceSync")) and synced.text == "no":
        draft.report("no-fsync", synced.location, name="no-fsync", accept=write_accept("no-fsync"))
    return _read_settings(draft, properties)


def _parse_properties(document: ConfigDocument) -> Iterator[tuple[str, ConfigNode]]:
    """Yield Java properties. A comment after a value is part of the value."""
    if document.syntax != "text":
        return
    for index, line in enumerate(document.lines):
        if match := _PROPERTY.match(line):
            yield match[1], ConfigNode(match[2].strip(), document.at(index))


def _report_repeated_servers(draft: Draft, document: ConfigDocument) -> None:
    """Report a server that drops out of the ensemble, because a later line gives its number to another."""
    servers = _find_servers(dict(_parse_properties(document)))
    for key, node in _parse_properties(document):
        if key in servers and servers[key].text != node.text and key.removeprefix("server.").isdigit():
            line = servers[key].location.line
            draft.ignore(ConfigEntry(key, node), f"line {line} gives the same number to another server")


def _find_servers(properties: Properties) -> Properties:
    return {key: node for key, node in properties.items() if re.match(r"server\.[\d$_{%]", key)}


def _count_voters(draft: Draft, servers: Properties) -> None:
    """Count the listed voters. Without a list, the server is standalone."""
    if not servers:
        draft.count("members", "servers", 1, draft.location)
        return
    voters = {key: node for key, node in servers.items() if ":observer" not in node.text.lower()}
    if not voters or not all(key.removeprefix("server.").isdigit() for key in servers):
        draft.count("members", "servers")
        return
    draft.count("members", "servers", len(voters), next(iter(voters.values())).location)
    # Each server may list itself as 0.0.0.0.
    draft.voters = [
        (key, parse_host(node.text)) for key, node in voters.items() if not node.text.startswith("0.0.0.0")
    ]
    draft.refuse_repeated([node.with_text(node.text.partition(";")[0]) for node in voters.values()])
    if observers := len(servers) - len(voters):
        draft.notes.append(f"observers do not vote and are not simulated; the file lists {observers}")


def _read_settings(draft: Draft, properties: Properties) -> Draft:
    entries = {name: ConfigEntry(name, node) for name, node in properties.items()}
    draft.knows_parser = True
    draft.ignore_misspelled(entries.values(), (name for name, _ in SETTINGS.values()))
    for key, (name, unit) in SETTINGS.items():
        entry = entries.get(name)
        if entry and entry.node.text == "-1" and "session" in key:
            entry = None
        stock = ZooKeeperParameters(**BUILT_IN | draft.values)
        default = FileSetting(name, getattr(stock, key) or _derive_session_bounds(stock)[key], unit)
        if unit == "count" and not entry:  # the limits have no default
            default = default.as_missing()
            if len(_find_servers(properties)) > 1:
                draft.refuse("invalid", f"an ensemble needs {name}; add it")
        draft.take(key, entry, default)
    draft.verify = _verify
    return draft


def _derive_session_bounds(parameters: ZooKeeperParameters) -> dict[str, int]:
    return dict(zip(("min_session_timeout", "max_session_timeout"), parameters.session_bounds, strict=True))


def _verify(draft: Draft) -> None:
    tick = draft.settings["tick_time"]
    # `--set` may have stated another tick since the bounds were derived.
    for key, bound in _derive_session_bounds(ZooKeeperParameters(tick_time=tick.value)).items():
        if not draft.settings[key].is_chosen:
            draft.settings[key] = replace(draft.settings[key], value=bound)
    if any(check_ensemble(ZooKeeperParameters(**draft.values))):  # limits of the model, and not of ZooKeeper
        draft.refuse("unsupported", f"{tick.name} is too short to be simulated; raise it", tick.location)
    else:
        draft.validate(lambda **values: check(ZooKeeperParameters(**values)))
