"""Redis Sentinel: `sentinel.conf` with `redis.conf`, and the files that they include.

Sources: `sentinel.c` and `config.c` of Redis 7.0. Valkey's files are the same.
"""

import difflib
import operator
import re
import shlex
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import chain, product
from pathlib import Path

from analysis.grouping import group_by
from leadersim._addons.check.election import FileSetting, Location
from leadersim._addons.check.readers.documents import (
    ConfigDocument,
    ConfigEntry,
    ConfigNode,
    printable,
)
from leadersim._addons.check.readers.draft import (
    NO_MACHINE,
    Draft,
    is_placeholder,
    is_variable,
    letters,
    parse_host,
)
from protocols.api import SECOND
from sim.untrusted.files import entries as list_folder

SPACED = "{name} {value}"
OF_SENTINEL = {
    "quorum": FileSetting("quorum", 2, "count", origin="missing"),
    "down_after_milliseconds": FileSetting("down-after-milliseconds", 30 * SECOND, "ms"),
    "failover_timeout": FileSetting("failover-timeout", 180 * SECOND, "ms"),
    "parallel_syncs": FileSetting("parallel-syncs", 1, "count"),
}
_REBOOT_KEY = "master_reboot_down_after_period"
_REBOOT = FileSetting("master-reboot-down-after-period", 0, "ms")
OF_SERVER = {
    "min_replicas_to_write": FileSetting("min-replicas-to-write", 0, "count", template=SPACED),
    "min_replicas_max_lag": FileSetting("min-replicas-max-lag", 10 * SECOND, "s", template=SPACED),
}
PERSISTENCE = FileSetting(
    "appendonly",
    0,
    "count",
    SPACED,
    words=("no", 'no, save ""', "yes", "yes, appendfsync always"),
)
"""The words stand for the protocol's values rdb, none, aof-everysec and aof-always, in this order."""

Directives = dict[str, ConfigEntry]
"""The last of each directive, by its name in lower case and with `replica` for `slave`."""

_SENTINEL = re.compile(
    r"sentinel\s+(monitor|down-after-milliseconds|failover-timeout|parallel-syncs"
    r"|(master|primary)-reboot-down-after-period|known-(sentinel|replica|slave))\s",
    re.IGNORECASE,
)
_ARGUMENT_COUNTS = {
    **dict.fromkeys((
        "announce-hostnames", "announce-ip", "announce-port", "current-epoch", "deny-scripts-reconfig",
        "myid", "resolve-hostnames", "sentinel-pass", "sentinel-user",
    ), (1,)),
    **dict.fromkeys((
        "auth-pass", "auth-user", "client-reconfig-script", "config-epoch", "down-after-milliseconds",
        "failover-timeout", "leader-epoch", "master-reboot-down-after-period", "notification-script",
        "parallel-syncs", "primary-reboot-down-after-period",
    ), (2,)),
    "known-replica": (3,),
    "known-sentinel": (3, 4),
    "monitor": (4,),
    "rename-command": (3,),
}  # fmt: skip
"""Options of `sentinelHandleConfiguration`. Of several arguments, the first is the name of a master.

Later releases add others, so an option is not wrong merely because it is missing here.
"""
_OF_ELECTION = (
    "monitor", "quorum", "down-after-milliseconds", "failover-timeout", "parallel-syncs", "myid",
    "master-reboot-down-after-period", "primary-reboot-down-after-period", "known-replica", "known-sentinel",
)  # fmt: skip
_UNRECOGNIZED = 'Sentinel rejects this line ("Unrecognized sentinel configuration statement")'
_NO_SUCH_MASTER = 'Sentinel rejects this line ("No such master with specified name")'
_WRONG_COUNT = f"{_UNRECOGNIZED}: it has the wrong number of arguments, and a comment needs a line of its own"
_SERVER = re.compile(
    r"min-replicas-.*|append(only|fsync)|save|include|replica(of|-priority)|masterauth|dbfilename|maxmemory.*|repl-\w+-?\w*"
    r"|rename-command"
)
_NAMES = {key: usual.name for key, usual in OF_SENTINEL.items()}
_INCLUDES_MAX = 3
_DEFAULT_PORT = "26379"
_DIRECTIVES_OF_SERVER = {
    "min_replicas_to_write": {"min-replicas-to-write": "0"},
    "min_replicas_max_lag": {"min-replicas-max-lag": "10"},
    "persistence": {"appendonly": "no", "appendfsync": "everysec"},
}
"""The directives behind each setting of a Redis server, with their defaults."""
_NOT_SIMULATED: dict[str, tuple[int, Callable[[int, int], bool]]] = {
    "replica-priority": (100, lambda value, stock: True),  # all replicas of a check lag alike
    "repl-timeout": (60, operator.gt),
    "repl-ping-replica-period": (10, operator.lt),
}
"""The simulated value of each directive, and whether another cannot make the results worse."""


def read(documents: list[ConfigDocument]) -> Iterator[Draft]:
    """Yield a draft for each master that a sentinel monitors. Its members are the sentinels."""
    texts = {
        document: list(_include(document, documents)) for document in documents if document.syntax == "text"
    }
    texts = {document: lines for document, lines in texts.items() if not document.used}  # not included
    sentinels = [document for document, lines in texts.items() if any(_find_statements(lines))]
    servers = {}
    for document, lines in texts.items():
        directives = _parse_directives(lines)
        if document not in sentinels and any(map(_SERVER.fullmatch, directives)):
            servers[document] = directives
            document.used = True
    for document in sentinels:
        own = [directives for file, directives in servers.items() if document in file.nearest(sentinels)]
        # A sentinel on a machine of its own watches the same servers as the others.
        yield from _read_masters(document, texts[document], own or list(servers.values()))
    if servers and not sentinels:
        draft = Draft.of("sentinel", next(iter(servers)))
        yield draft.refuse("unresolved", "Redis does not elect a master by itself; pass sentinel.conf too")


def take_defaults(draft: Draft) -> Draft:
    """Fill the draft of a master and its sentinels without a file."""
    _count_known(draft, [])
    _read_sentinel(draft, {}, "NAME")
    _read_servers(draft, [{}])
    return draft


def _require_if_overridden(draft: Draft, key: str, entry: ConfigEntry | None, include: ConfigEntry) -> None:
    """Drop a setting unless it is written after an `include` that was not read. The last directive counts."""
    at = include.location
    if not (entry and entry.location.file == at.file and entry.location.line > at.line):
        draft.require([key], "this line includes a file that was not passed", at)


def _normalise(name: str) -> str:
    return name.lower().replace("slave", "replica")


def _include(document: ConfigDocument, others: list[ConfigDocument], depth: int = 0) -> Iterator[ConfigNode]:
    """Yield the lines of a file with those of the files that it includes. An unread `include` remains."""
    others = [other for other in others if other is not document]
    for line in document.line_nodes:
        # Even the name of a directive may be quoted.
        line.text = re.sub(r"""(?<!\S)(["'])([\w-]+)\1(?!\S)""", r"\2", line.text.strip())
        words = _split(line) if re.match(r"(?i)include\s", line.text) else []
        matches = _find_included(document, words[-1].text, others) if words and depth < _INCLUDES_MAX else []
        for included in filter(None, matches):
            others.remove(included)  # so that the work is limited
            document.budget.spend(len(included.lines) + 50 * len(others))
            included.used = True
            yield from _include(included, others, depth + 1)
        if not matches or None in matches:
            yield line


def _find_included(
    document: ConfigDocument, path: str, others: list[ConfigDocument]
) -> list[ConfigDocument | None]:
    """Return the files of an `include` in their order. None stands for one that was not named."""
    pattern = Path(path)
    if not re.search(r"[*?[]", pattern.name):
        return [document.find_file(path, others)]
    named = {other.folder / other.name: other for other in others}
    folders = {file.parent for file in named if file.parent.name == (document.folder / path).parent.name}
    folders = {folder for folder in folders if folder.is_relative_to(document.folder)} or folders
    if len(folders) > 1:
        raise document.ask_for_copies(pattern.parent.name)
    return [named.get(file) for folder in folders for file in list_folder(folder, pattern.name)]


def _split(line: ConfigNode) -> list[ConfigNode]:
    with suppress(ValueError):  # an unbalanced quote
        return [line.with_text(word) for word in shlex.split(line.text[:1000])]
    return []


def _parse_directives(lines: Iterable[ConfigNode]) -> Directives:
    directives = {}
    for line in lines:
        if re.match(r"[A-Za-z-]+\s", line.text) and len(words := _split(line)) > 1:
            name = words[0].text.lower()
            value = _join_addresses(words[1:]) if name == "bind" else words[1]
            directives[_normalise(name)] = ConfigEntry(name, value, SPACED)
            if name == "rename-command":  # there is one for each command
                directives[f"{name} {value.text.lower()}"] = ConfigEntry(name, words[-1], SPACED)
    return directives


def _join_addresses(words: list[ConfigNode]) -> ConfigNode:
    """Return the addresses of `bind` as one value, in which neither their order nor loopback matters."""
    addresses = set()
    of_machine = set()
    for word in words:
        if word.text.startswith("#"):
            break
        address = word.text.removeprefix("-")  # this marks an address that may be unavailable
        addresses.add(address)
        if is_variable(word) or not NO_MACHINE.fullmatch(parse_host(address)):
            of_machine.add(address)
    return words[0].with_text(" ".join(sorted(of_machine or addresses)))


def _parse_bound_host(bind: ConfigNode) -> str:
    return parse_host(bind.text.partition(" ")[0])


def _find_statements(lines: list[ConfigNode]) -> Iterator[list[ConfigNode]]:
    """Yield the words after `sentinel` of each directive."""
    for line in lines:
        if _SENTINEL.match(line.text) and len(words := _split(line)) > 2:
            yield words[1:]


def _is_monitor(words: list[ConfigNode]) -> bool:
    return words[0].text.lower() == "monitor"


def _group_by_master(
    statements: list[list[ConfigNode]],
) -> tuple[dict[str, list[list[ConfigNode]]], list[ConfigNode]]:
    """Return the directives of each master, and apart from them the names that are surely not monitored."""
    masters = group_by(statements, lambda words: words[1].text)
    monitored = {words[1].text for words in statements if _is_monitor(words)}
    if not monitored or any(is_placeholder(words[1]) for words in statements):
        return masters, []
    strays = [masters.pop(master)[0][1] for master in list(masters) if master not in monitored]
    return masters, strays


def _read_masters(
    document: ConfigDocument, text: list[ConfigNode], servers: list[Directives]
) -> Iterator[Draft]:
    statements = list(_find_statements(text))
    directives = _parse_directives(text)
    include = directives.get("include")
    masters, strays = _group_by_master(statements)
    knows_masters = not include and not any(is_placeholder(words[1]) for words in statements)
    rejection = _find_rejection(text, masters if knows_masters else None)
    for master, lines in masters.items():
        name = printable(master).strip(".")
        draft = Draft.of("sentinel", document, name, lines[0][0].location)
        monitors = list(filter(_is_monitor, lines))
        # Sentinels find each other through their master, so one name for two servers is two clusters.
        draft.cluster = (master, *_get_address(monitors))
        draft.contacts = [ConfigEntry("sentinel monitor", words[2]) for words in monitors if len(words) > 2]
        draft.contacts += [entry for found in (directives, *servers) for entry in _list_contacts(found)]
        entries = _read_options(draft, lines)
        if strays:
            fix = f"replace {printable(strays[0].text)} with a name that is monitored, such as {name}"
            draft.refuse("invalid", f"{_NO_SUCH_MASTER}; {fix}", strays[0].location)
        elif len(monitors) > 1:
            draft.refuse("invalid", 'Sentinel rejects a second `sentinel monitor` ("Duplicate master name")')
        elif rejection:
            draft.refuse("invalid", *rejection)
        _refuse_repeated_ids(draft, lines)
        _count_known(draft, lines)
        if not draft.voters and "bind" in directives:
            port = directives["port"].node.text if "port" in directives else _DEFAULT_PORT
            draft.voters = [(port, _parse_bound_host(directives["bind"].node))]
        _read_identities(draft, text, directives)
        _read_sentinel(draft, entries, name or "NAME")
        _read_servers(draft, servers)
        _refuse_renamed_commands(draft, _find_renames(text, master), servers)
        if include:
            # Only `sentinel monitor` sets the quorum, and Sentinel rejects a second one.
            for key in OF_SENTINEL.keys() - {"quorum"}:
                _require_if_overridden(draft, key, entries.get(key), include)
        yield draft


def _list_contacts(directives: Directives) -> Iterator[ConfigEntry]:
    """Yield the addresses that the others need. In protected mode, only loopback works without a password."""
    yield from (
        directives[name] for name in ("bind", "replica-announce-ip", "replicaof") if name in directives
    )
    mode = directives.get("protected-mode")
    may_have_password = directives.keys() & {"requirepass", "user", "aclfile", "include"}
    if mode and mode.node.text.lower() == "yes" and not may_have_password:
        yield ConfigEntry("protected-mode without a password", mode.node.with_text("localhost"))


def _get_address(monitors: list[list[ConfigNode]]) -> list[str]:
    """Return the host and the port in the first `monitor NAME HOST PORT QUORUM`, if there is one."""
    if not monitors:
        return []
    return [word.text for word in monitors[0][2:4]]


def _find_rejection(text: list[ConfigNode], masters: Container[str] | None) -> tuple[str, Location] | None:
    """Return the reason and the place of the first line with which Sentinel does not start."""
    for line in text:
        if reason := _explain_rejection(line, masters):
            return reason, line.location
    return None


def _explain_rejection(line: ConfigNode, masters: Container[str] | None) -> str:
    """Return why Sentinel does not start with a line, or "". No word is quoted, as any may be a password."""
    words = [word.text for word in _split(line)]
    if len(words) < 2 or is_placeholder(line.with_text(" ".join(words[1:]))):
        return ""
    directive = words[0].lower()
    option = _normalise(words[1])
    arguments = words[2:]
    is_misspelt = directive != "sentinel" and difflib.get_close_matches(directive, ["sentinel"], cutoff=0.8)
    if directive in _NAMES.values() or is_misspelt:
        return 'Sentinel rejects this line ("Bad directive"); its options begin with the word `sentinel`'
    if directive != "sentinel":
        return ""
    if option not in _ARGUMENT_COUNTS:
        meant = _find_meant_setting(option, arguments)
        return meant and f"{_UNRECOGNIZED}: this is not how a file sets {meant}; correct or remove it"
    if len(arguments) not in _ARGUMENT_COUNTS[option]:
        return _WRONG_COUNT
    if masters and len(arguments) > 1 and arguments[0] not in masters:
        return f"{_NO_SUCH_MASTER}; use a name that is monitored"
    return ""


def _find_meant_setting(option: str, arguments: list[str]) -> str:
    """Return the election setting that an unknown option resembles, or "".

    >>> _find_meant_setting("down-after", []), _find_meant_setting("set", ["main", "quorum", "2"])
    ('down-after-milliseconds', 'quorum')
    """
    written = letters(option)
    for name in _OF_ELECTION:
        is_abridged = len(written) >= 4 and written in letters(name)
        is_close = difflib.SequenceMatcher(None, written, letters(name)).ratio() >= 0.75
        if is_abridged or is_close or name in arguments:
            return name
    return ""


def _read_options(draft: Draft, lines: list[list[ConfigNode]]) -> dict[str, ConfigEntry]:
    entries: dict[str, ConfigEntry] = {}
    for option, _, *arguments in lines:
        word = _normalise(option.text).replace("primary", "master")
        if word.startswith("known-"):
            continue
        if len(arguments) != (3 if word == "monitor" else 1) and not any(map(is_placeholder, arguments)):
            draft.refuse("invalid", _WRONG_COUNT, option.location)
        elif arguments:
            key = "quorum" if word == "monitor" else word.replace("-", "_")
            entries[key] = ConfigEntry(word, arguments[-1])
    return entries


def _read_identities(draft: Draft, text: list[ConfigNode], directives: Directives) -> None:
    for name in ("bind", "port", "tls-port"):
        if name in directives:
            draft.listeners[name] = directives[name].node
    for line in text:
        words = _split(line) if line.text.lower().startswith("sentinel") else []
        option = words[1].text.lower() if len(words) == 3 else ""
        if option == "myid":
            draft.identities["sentinel myid"] = words[2]
        elif option in ("announce-ip", "announce-port"):
            draft.listeners[option] = words[2]
    _read_announced_address(draft)


def _read_announced_address(draft: Draft) -> None:
    """Add the address that a sentinel puts into its hello messages."""
    written = draft.listeners
    port = _DEFAULT_PORT
    for name in ("tls-port", "port", "announce-port"):  # the last one counts, and 0 turns one off
        if name in written and written[name].text != "0":
            port = written[name].text
    if "announce-ip" in written:
        draft.advertise(ConfigEntry("sentinel announce-ip and port", written["announce-ip"]), port)
    elif "bind" in written and not NO_MACHINE.fullmatch(_parse_bound_host(written["bind"])):
        draft.advertise(ConfigEntry("bind address and port", written["bind"]), port)


def _refuse_repeated_ids(draft: Draft, lines: list[list[ConfigNode]]) -> None:
    """Refuse a list of known sentinels in which two have the same ID."""
    seen = set()
    for words in lines:
        if words[0].text.lower() != "known-sentinel" or len(words) != 5 or is_variable(words[4]):
            continue
        if words[4].text in seen:
            reason = 'Sentinel rejects this line ("Duplicate runid for sentinel"); remove it'
            draft.refuse("invalid", reason, words[4].location)
        seen.add(words[4].text)


def _find_renames(text: list[ConfigNode], master: str) -> dict[str, str]:
    """Return the names under which a sentinel sends commands to the servers of a master, in lower case."""
    renames = {}
    for line in text:
        match [word.text for word in _split(line)]:
            case [first, option, name, old, new] if f"{first} {option}".lower() == "sentinel rename-command":
                renames[name, old.lower()] = new.lower()
    return {old: new for (name, old), new in renames.items() if name == master}


def _refuse_renamed_commands(draft: Draft, known: dict[str, str], servers: list[Directives]) -> None:
    """Refuse a server that hides a command of the promotion. Redis 8.8 then never promoted a replica."""
    for server, command in product(servers, ("slaveof", "config", "client")):
        renamed = server.get(f"rename-command {command}")
        if renamed and not (renamed.node.text and renamed.node.text.lower() == known.get(command)):
            reason = (
                f"Sentinel cannot promote a replica without {command.upper()}, which is renamed here; keep "
                "the command, or give its new name in `sentinel rename-command`"
            )
            draft.refuse("unsupported", reason, renamed.location)


def _count_known(draft: Draft, lines: list[list[ConfigNode]]) -> None:
    """Count the other sentinels and the replicas that a sentinel has recorded."""
    known: dict[str, dict[tuple[str, str], ConfigNode]] = defaultdict(dict)
    for option, _, host, port, *_ in (words for words in lines if len(words) > 3):
        if "$" not in host.text + port.text:
            known[_normalise(option.text)][host.text, port.text] = host
    draft.voters = [(port, parse_host(host)) for host, port in known["known-sentinel"]]
    draft.count("members", "sentinels")
    draft.count("replicas", "Redis replicas")
    if others := list(known["known-sentinel"].values()):
        draft.count("members", "sentinels", len(others) + 1, others[0].location)
    if replicas := list(known["known-replica"].values()):
        draft.count("replicas", "Redis replicas", len(replicas), replicas[0].location)


def _read_sentinel(draft: Draft, entries: dict[str, ConfigEntry], master: str) -> None:
    draft.knows_parser = True
    for key, usual in (OF_SENTINEL | {_REBOOT_KEY: _REBOOT}).items():
        entry = entries.get(key)
        name = key if key == "quorum" else f"sentinel {usual.name} {master}"
        if key == _REBOOT_KEY and not entry:
            draft.optional[key] = replace(usual, name=name, template=SPACED)
            continue
        draft.take(key, entry and _apply_atoi(draft, entry), usual, may_be_zero=key == _REBOOT_KEY)
        draft.settings[key] = replace(draft.settings[key], name=name, template=SPACED)


def _apply_atoi(draft: Draft, entry: ConfigEntry) -> ConfigEntry:
    """Return an option as C's `atoi` reads it, to which `5s`, `5,000` and `05` are all 5."""
    number = re.fullmatch(r"\+?0*([0-9]+)(.*)", entry.node.text)
    if not number or is_variable(entry.node):
        return entry
    digits, rest = number.groups()
    if rest not in ("", "ms"):
        draft.report("unit-ignored", entry.location, setting=printable(entry.name))
    return entry._replace(node=entry.node.with_text(digits))


def _read_servers(draft: Draft, servers: list[Directives]) -> None:
    server = {name: entry for found in reversed(servers) for name, entry in found.items()}
    for key, usual in OF_SERVER.items():
        draft.take(key, server.get(usual.name), usual, may_be_zero=True)
    draft.ignore_misspelled(server.values(), chain(*_DIRECTIVES_OF_SERVER.values()))
    _read_persistence(draft, server)
    for key, defaults in _DIRECTIVES_OF_SERVER.items():
        if not servers:
            draft.settings[key] = draft.settings[key].as_assumed()
        for name, stock in defaults.items():
            _compare_servers(draft, servers, key, name, stock)
    unsaved = [found["save"] for found in servers if "save" in found and not found["save"].node.text]
    if unsaved and draft.settings["persistence"].value == 0:
        draft.report("members-differ", unsaved[0].location, setting='save ""', usual="snapshots")
    priorities = [found["replica-priority"] for found in servers if "replica-priority" in found]
    draft.never_promoted = sum(priority.node.text == "0" for priority in priorities)
    if servers and draft.never_promoted == len(servers):
        reason = (
            "a server with replica-priority 0 is never promoted; also pass the file of a server that can be"
        )
        draft.refuse("unsupported", reason, priorities[0].location)
    _report_not_simulated(draft, server)


def _report_not_simulated(draft: Draft, server: Directives) -> None:
    for name, (stock, is_harmless) in _NOT_SIMULATED.items():
        if name not in server or (value := server[name].node.count) == stock:
            continue
        if is_harmless(stock if value is None else value, stock):
            draft.report("setting-not-simulated", server[name].location, setting=name, value=stock)
        else:
            notice = f"{name} is simulated as {stock}. With your value, real replicas lose their link sooner."
            draft.report_beyond_model("replication-timeouts", notice, server[name].location)


def _compare_servers(draft: Draft, servers: list[Directives], key: str, name: str, stock: str) -> None:
    """Report the servers that have, or may have, another value of a directive than the simulated one."""
    used = next((server[name].node.text.lower() for server in servers if name in server), stock)
    others = {}
    for server in servers:
        entry = server.get(name)
        include = server.get("include")
        if include:
            _require_if_overridden(draft, key, entry, include)
        if include and (name, used) == ("appendonly", "no"):  # the persistence then depends on `save`
            _require_if_overridden(draft, key, server.get("save"), include)
        if entry and is_placeholder(entry.node):
            draft.require([key], f"the value of {name} is not literal", entry.location)
        elif entry:
            others[entry.node.text.lower()] = entry.location
        elif not include:
            others[stock] = next((directive.location for directive in server.values()), draft.location)
    for value, location in others.items():
        if value != used:
            draft.report(
                "members-differ", location, setting=f"{name} {printable(value)}", usual=printable(used)
            )


def _read_persistence(draft: Draft, server: Directives) -> None:
    texts = {name: entry.node.text.lower() for name, entry in server.items()}
    if texts.get("appendonly") in ("yes", "true"):
        value = 3 if texts.get("appendfsync") == "always" else 2
    else:
        value = int(texts.get("save") == "")
    if entry := server.get("appendonly") or (server["save"] if value else None):
        draft.choose("persistence", entry._replace(name=PERSISTENCE.name), PERSISTENCE, value)
    else:
        draft.settings["persistence"] = PERSISTENCE
