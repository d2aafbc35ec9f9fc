"""Redis Sentinel: `sentinel.conf` with `redis.conf`, the commands that write them, and RedisFailover.

Sources: `sentinel.c` and `config.c` of Redis 7.0. The other defaults are those of bitnami/containers and
spotahome/redis-operator. Valkey's files are the same.
"""

from __future__ import annotations

import re
import shlex
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import takewhile
from pathlib import Path

from leadersim._check.election import Count, FileSetting, Location
from leadersim._check.readers.documents import (
    COMMAND_KEYS,
    UNKNOWN,
    WRITTEN_BY_SCRIPT,
    AmbiguousFile,
    ConfigDocument,
    ConfigNode,
    Trail,
    printable,
)
from leadersim._check.readers.draft import EVERY_KEY, Draft, hosts_in, is_placeholder
from leadersim._check.readers.placement import count_shared_pods, drop_local
from leadersim._check.readers.processes import ConfigEntry, ConfiguredProcess, count_running
from protocols.api import SECOND
from sim.untrusted.files import entries as list_folder

SPACED = "{name} {value}"
OF_SENTINEL = {
    "quorum": FileSetting("quorum", 2, "count"),
    "down_after_milliseconds": FileSetting("down-after-milliseconds", 30 * SECOND, "ms"),
    "failover_timeout": FileSetting("failover-timeout", 180 * SECOND, "ms"),
    "parallel_syncs": FileSetting("parallel-syncs", 1, "count"),
}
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
_OF_BITNAMI = {"down_after_milliseconds": 60 * SECOND}
_OF_OPERATOR = {"down_after_milliseconds": SECOND, "failover_timeout": 3 * SECOND, "parallel_syncs": 2}

Directives = dict[str, ConfigEntry]
"""The last of each directive, by its name in lower case and with `replica` for `slave`."""

_SENTINEL = re.compile(
    r"""(?:^|["']|--|\\n)\s*(sentinel\s+(?:monitor|down-after-milliseconds|failover-timeout|parallel-syncs"""
    r"|known-(?:sentinel|replica|slave))\s)",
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
"""The options of `sentinelHandleConfiguration`. Of several arguments, the first is the name of a master."""
_UNRECOGNIZED = 'Sentinel rejects this line ("Unrecognized sentinel configuration statement")'
_NO_SUCH_MASTER = 'Sentinel rejects this line ("No such master with specified name")'
_WRONG_COUNT = f"{_UNRECOGNIZED}: it has the wrong number of arguments, and a comment needs a line of its own"
_END_OF_ARGUMENTS = re.compile(r"""["';>&|\n]|\\n| --""")
_SERVER = re.compile(
    r"min-replicas-.*|append(only|fsync)|save|include|replica(of|-priority)|masterauth|dbfilename|maxmemory.*|repl-\w+-?\w*"
)
_NAMES = {key: usual.name for key, usual in OF_SENTINEL.items()}
_DECISIVE = ("quorum", "down_after_milliseconds", "failover_timeout")
_INCLUDES_MAX = 3
_DIRECTIVES_OF_SERVER = {
    "min_replicas_to_write": {"min-replicas-to-write": "0"},
    "min_replicas_max_lag": {"min-replicas-max-lag": "10"},
    "persistence": {"appendonly": "no", "appendfsync": "everysec"},
}
"""The directives behind each setting of a Redis server, with their defaults."""
_NOT_SIMULATED = {"replica-priority": "100", "repl-timeout": "60", "repl-ping-replica-period": "10"}


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield a draft for each master that a sentinel monitors. Its members are the sentinels."""
    texts = {
        document: list(_include(document, documents)) for document in documents if document.syntax == "text"
    }
    documents = [document for document in documents if not document.used]  # as one that another includes is
    statements = {
        document: list(_find_statements(document, texts.get(document, []))) for document in documents
    }
    files = {
        document: found
        for document in documents
        if not statements[document]
        and any(map(_SERVER.fullmatch, found := _parse_directives(texts.get(document, []))))
    }
    sentinels = list(filter(_is_sentinel, processes))
    places = [process.location for process in sentinels]
    servers = [p for p in processes if p.runs("(redis|valkey)(-server)?") and p.location not in places]
    monitors = [document for document, lines in statements.items() if lines]
    drafts: list[Draft] = []
    for document, lines in statements.items():
        if lines:
            own = {d: found for d, found in files.items() if document in d.nearest(monitors)}
            drafts += _read_masters(
                document,
                lines,
                texts.get(document, []),
                _collect_servers(document, own, servers),
            )
        resources = (trail for trail in document.trails if trail[-1][1]["kind"].text == "RedisFailover")
        drafts += (_read_resource(document, trail) for trail in resources)
    drafts = _drop_edits(drafts)
    if not drafts:
        drafts = [
            _read_container(sentinel, _collect_servers(sentinel.document, files, servers))
            for sentinel in sentinels
        ]
    for draft in drafts:
        _count(draft, drafts, sentinels, servers)
    for document, directives in files.items():
        document.used = document.used or bool(drafts)
        if not drafts and (not document.outer or "min-replicas-to-write" in directives):
            draft = Draft.of("sentinel", document)
            draft.cluster = "redis.conf"
            drafts.append(draft.refuse("unresolved", "Redis elects no master itself; pass sentinel.conf too"))
    return iter(drafts)


def _is_sentinel(process: ConfiguredProcess) -> bool:
    program = "(.*/)?(redis|valkey)-sentinel"
    is_wrapped = process.runs_unread_script and re.fullmatch(program, process.subcommand)
    return bool(process.runs(program) or process.flag("sentinel") or is_wrapped)


def _find_near(document: ConfigDocument, processes: list[ConfiguredProcess]) -> list[ConfiguredProcess]:
    documents = document.nearest([process.document for process in processes])
    return [process for process in processes if process.document in documents]


def _collect_servers(
    document: ConfigDocument, files: Mapping[ConfigDocument, Directives], servers: list[ConfiguredProcess]
) -> list[Directives]:
    """Return the directives of the servers that a sentinel monitors, from their files and their flags."""
    near = document.nearest(list(files))
    # In a bundle of several installations, each sentinel has the redis.conf of its own ConfigMap.
    near = [file for file in near if file.owner == document.owner] or near
    if document.is_file and not _is_command(document):  # a host may have a server but no sentinel
        near += [file for file in files if file.is_file and file not in near]
    servers, found = _find_near(document, servers), list[Directives]()
    for file in near:  # the flags of a server override the file that it reads
        directives = files[file] | _mark_unread(file.location) if file.doubt else files[file]
        found += [directives | _read_flags(server) for server in servers if _is_read_by(server, file)] or [
            directives
        ]
    for server in servers:
        server.has_contributed = True
        if not any(_is_read_by(server, file) for file in near):
            has_more = _get_file(server) or server.doubt or "bitnami" in server.image
            found.append(
                _read_flags(server) | _mark_unread(server.location) if has_more else _read_flags(server)
            )
    return found


def _get_file(server: ConfiguredProcess) -> str:
    """Return the path of a server's file. It precedes the flags, which may have several values each."""
    leading = takewhile(lambda word: not word.startswith("--"), server.arguments)
    return next((word for word in leading if not re.fullmatch("-|(redis|valkey)-server", word)), "")


def _may_override(include: ConfigEntry, entry: ConfigEntry | None) -> bool:
    """Return whether an unread file may override a directive. The last one counts, and flags come last."""
    if entry is None or include.name.startswith("--"):
        return True
    if entry.name.startswith("--"):
        return False
    is_beside = include.node.text != UNKNOWN and include.location.file == entry.location.file
    return not (is_beside and include.location.line < entry.location.line)


def _is_read_by(server: ConfiguredProcess, file: ConfigDocument) -> bool:
    return bool(server.files([file], _get_file(server)))


def _mark_unread(location: Location) -> Directives:
    """Return what stands for directives that cannot be seen."""
    return {"include": ConfigEntry("include", ConfigNode(UNKNOWN, location))}


def _read_flags(server: ConfiguredProcess) -> Directives:
    flags = {_normalise(flag.name): flag._replace(template=SPACED) for flag in server.flags}
    return _mark_unread(server.location) | flags if server.more_flags else flags


def _drop_edits(drafts: list[Draft]) -> list[Draft]:
    """Leave out the commands that edit a sentinel.conf. They are no election, but make its values guesses."""
    files = [draft for draft in drafts if not _is_command(draft.document)]
    kept = []
    for draft in drafts:
        edited = [file for file in files if _is_command(draft.document) and draft.name in ("", file.name)]
        for file in edited:
            file.doubt(f"a command at {draft.location} changes the configuration; pass the file that results")
            draft.document.used = True
        if not edited:
            kept.append(draft)
    return kept


def _is_command(document: ConfigDocument) -> bool:
    return document.syntax == "tree" or document.is_script or "[Service]" in document.lines


def _count(
    draft: Draft, drafts: list[Draft], sentinels: list[ConfiguredProcess], servers: list[ConfiguredProcess]
) -> None:
    """Count the sentinels and replicas that run beside a draft, unless some may belong to another master."""
    near = draft.document.nearest([other.document for other in drafts])
    if all(other.cluster == draft.cluster for other in drafts if other.document in near):
        sentinels, servers = _find_near(draft.document, sentinels), _find_near(draft.document, servers)
        if not any(count.source == "workload" for count in draft.counts):
            draft.count(count_running(sentinels), "workload", sentinels[0].location if sentinels else None)
        if (count := count_running(servers) or 1) > 1:
            unrelated = [server for server in servers if _replicates_nothing(server)][
                1:
            ]  # one may be the master
            _count_replicas(draft, count - len(unrelated))
        if sentinels and servers:
            draft.shared_machines = draft.shared_machines or count_shared_pods(sentinels, servers)


def _replicates_nothing(server: ConfiguredProcess) -> bool:
    """Return whether a service shows all its settings, and none of them names a master."""
    is_hidden = _get_file(server) or server.more_flags or server.is_in_script or server.workload
    has_master = server.flag("replicaof", "slaveof")
    return server.executable.endswith("-server") and not (is_hidden or has_master)


def _count_replicas(draft: Draft, servers: int | None) -> None:
    if servers:
        draft.replica_counts.append(Count(servers - 1, "workload", draft.location))


def _normalise(name: str) -> str:
    return name.lstrip("-").lower().replace("slave", "replica")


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
            included.used, document.doubt = True, document.doubt or included.doubt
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
    named = {other.folder / other.name: other for other in others if other.is_file}
    folders = {file.parent for file in named if file.parent.name == (document.folder / path).parent.name}
    folders = {folder for folder in folders if folder.is_relative_to(document.folder)} or folders
    if len(folders) > 1:
        raise AmbiguousFile(document.location, pattern.parent.name)
    return [named.get(file) for folder in folders for file in list_folder(folder, pattern.name)]


def _split(line: ConfigNode) -> list[ConfigNode]:
    with suppress(ValueError):  # an unbalanced quote
        return [line.with_text(word) for word in shlex.split(line.text[:1000])]
    return []


def _parse_directives(lines: Iterable[ConfigNode]) -> Directives:
    split = (_split(line) for line in lines if re.match(r"[A-Za-z-]+\s", line.text))
    return {
        _normalise(words[0].text): ConfigEntry(words[0].text.lower(), words[1], SPACED)
        for words in split
        if words[1:]
    }


def _list_command_lines(container: ConfigNode) -> Iterator[ConfigNode]:
    """Yield the lines of a container's command, each with its line in the file."""
    words = [word for key in COMMAND_KEYS for word in container[key].as_list]
    if words and not any(word.source for word in words):
        yield words[0].with_text(" ".join(word.text for word in words))
        return
    for word in words:
        for index, text in enumerate(word.source or [word.text]):
            opens_block = word.source and index == 0 and text.rstrip()[-1:] in "|>-"
            if not opens_block:
                yield ConfigNode(text.strip(), word.location.below(index))


def _find_statements(document: ConfigDocument, lines: list[ConfigNode]) -> Iterator[list[ConfigNode]]:
    """Yield the words after `sentinel` of each directive, in a file or in a command that writes one."""
    lines = lines + [line for trail in document.trails for line in _list_command_lines(trail[-1][1])]
    for line in (line for line in lines if not line.text.startswith("#")):
        for match in _SENTINEL.finditer(line.text):
            rest = re.sub(r"\$+\([^()]*\)", UNKNOWN, line.text[match.start(1) :])
            is_whole_line = match.start(1) == 0 and document.syntax == "text"
            words = _split(line.with_text(rest if is_whole_line else _END_OF_ARGUMENTS.split(rest)[0]))
            if len(words) > 2:
                words[-1].problem = "" if is_whole_line else "is set by a command; pass the file that results"
                yield words[1:]


def _group_by_master(
    statements: list[list[ConfigNode]],
) -> tuple[dict[str, list[list[ConfigNode]]], list[ConfigNode]]:
    """Return the directives of each master, and apart from them the names that are surely not monitored."""
    masters: dict[str, list[list[ConfigNode]]] = {}
    for words in statements:
        masters.setdefault(words[1].text, []).append(words)
    monitored = {words[1].text for words in statements if words[0].text.lower() == "monitor"}
    if not monitored or any(is_placeholder(words[1]) for words in statements):
        return masters, []
    strays = [masters.pop(master)[0][1] for master in list(masters) if master not in monitored]
    return masters, strays


def _read_masters(
    document: ConfigDocument,
    statements: list[list[ConfigNode]],
    text: list[ConfigNode],
    servers: list[Directives],
) -> Iterator[Draft]:
    directives = _parse_directives(text)
    masters, strays = _group_by_master(statements)
    knows_masters = "include" not in directives and not any(is_placeholder(words[1]) for words in statements)
    rejections = [
        (reason, line.location)
        for line in text
        if (reason := _explain_rejection(line, masters if knows_masters else None))
    ]
    for master, lines in masters.items():
        name = printable(master).strip(".")
        draft = Draft.of("sentinel", document, name, lines[0][0].location)
        _identify(draft, master, lines, directives)
        entries = _read_options(draft, lines)
        if strays:
            fix = f"replace {printable(strays[0].text)} with a name that is monitored, such as {name}"
            draft.refuse("invalid", f"{_NO_SUCH_MASTER}; {fix}", strays[0].location)
        elif "quorum" not in entries:
            draft.refuse(
                "unresolved",
                "no `sentinel monitor` is here; pass the file of a running sentinel",
                missing=["quorum"],
            )
        elif sum(words[0].text.lower() == "monitor" for words in lines) > 1 and not _is_command(document):
            draft.refuse("invalid", 'Sentinel rejects a second `sentinel monitor` ("Duplicate master name")')
        elif rejections and not _is_command(document):
            draft.refuse("invalid", *rejections[0])
        if include := directives.get("include"):
            # Only `sentinel monitor` sets the quorum, and Sentinel rejects a second one.
            keys = [
                key for key in OF_SENTINEL if key != "quorum" and _may_override(include, entries.get(key))
            ]
            keys = [EVERY_KEY] if draft.refusals else [*keys, "members", "replicas"]
            draft.doubt(f"{include.location} includes {printable(include.node.text)}; pass that too", keys)
        _count_known(draft, lines)
        names = {key: f"sentinel {usual.name} {name or 'NAME'}" for key, usual in OF_SENTINEL.items()}
        yield _read(draft, entries, names | {"quorum": "quorum"}, SPACED, servers)


def _explain_rejection(line: ConfigNode, masters: Container[str] | None) -> str:
    """Return why Sentinel does not start with a line, or "". No word is quoted, as any may be a password."""
    words = [word.text for word in _split(line)]
    if len(words) < 2 or is_placeholder(line.with_text(" ".join(words[1:]))):
        return ""
    directive, option, arguments = words[0].lower(), _normalise(words[1]), words[2:]
    if directive in _NAMES.values():
        return 'Sentinel rejects this line ("Bad directive"); its options begin with the word `sentinel`'
    if directive != "sentinel":
        return ""
    if option not in _ARGUMENT_COUNTS:
        return f"{_UNRECOGNIZED}: a file has no such option; correct or remove it"
    if len(arguments) not in _ARGUMENT_COUNTS[option]:
        return _WRONG_COUNT
    if masters and len(arguments) > 1 and arguments[0] not in masters:
        return f"{_NO_SUCH_MASTER}; use a name that is monitored"
    return ""


def _read_options(draft: Draft, lines: list[list[ConfigNode]]) -> dict[str, ConfigEntry]:
    entries: dict[str, ConfigEntry] = {}
    for option, _, *arguments in lines:
        word = _normalise(option.text)
        if word.startswith("known-"):
            continue
        if len(arguments) != (3 if word == "monitor" else 1) and not any(map(is_placeholder, arguments)):
            draft.refuse("invalid", _WRONG_COUNT, option.location)
        elif arguments:
            key = "quorum" if word == "monitor" else word.replace("-", "_")
            entries[key] = ConfigEntry(word, arguments[-1])
    return entries


def _identify(draft: Draft, master: str, lines: list[list[ConfigNode]], directives: Directives) -> None:
    """Record which sentinel of which cluster a file configures, and whether it says all about it."""
    document = draft.document
    if _is_command(document) or any(line.startswith("$") for line in document.lines):
        draft.doubt(WRITTEN_BY_SCRIPT)
    if document.outer or document.syntax == "tree":
        draft.cluster = master, document.owner, document.namespace, document.path
        return
    # Sentinels find each other through their master, so the same name for another server is another cluster.
    monitor = next((words[2:4] for words in lines if words[0].text.lower() == "monitor"), [])
    draft.cluster, draft.member_name = (master, *(word.text for word in monitor)), document.path
    for directive in (r"bind", r"sentinel\s+announce-ip"):
        addresses = re.findall(rf"(?im)^[ \t]*{directive}\s(.*)", "\n".join(document.lines))
        if hosts := drop_local(hosts_in(*map(ConfigNode, addresses[-1:]))):
            draft.listens_on = min(hosts), directives["port"].node.text if "port" in directives else "26379"


def _count_known(draft: Draft, lines: list[list[ConfigNode]]) -> None:
    """Count the other sentinels and the replicas that a sentinel has recorded, and take their hosts."""
    known: dict[str, dict[tuple[str, str], ConfigNode]] = defaultdict(dict)
    for option, _, host, port, *_ in (words for words in lines if len(words) > 3):
        if "$" not in host.text + port.text:
            known[_normalise(option.text)][host.text, port.text] = host
    draft.peers = hosts_in(*known["known-sentinel"].values())
    draft.addresses = hosts_in(*known["monitor"].values(), *known["known-replica"].values())
    if others := list(known["known-sentinel"].values()):
        draft.peers += draft.listens_on[:1] if draft.listens_on else ()
        draft.count(len(others) + 1, "peers", others[0].location)
    if replicas := list(known["known-replica"].values()):
        draft.replica_counts.append(Count(len(replicas), "peers", replicas[0].location))


def _read_resource(document: ConfigDocument, trail: Trail) -> Draft:
    """Read a RedisFailover."""
    spec = trail[-1][1]["spec"]
    sentinel, redis = spec["sentinel"], spec["redis"]
    draft = Draft.of("sentinel", document, document.label(trail), trail[-1][1].location)
    draft.shared_machines = Count(0, "workload")
    written, sentinels = _parse_directives(sentinel["customConfig"].items), sentinel["replicas"].count or 3
    entries = {key: written[name] for key, name in _NAMES.items() if name in written}
    defaults = _OF_OPERATOR | {"quorum": sentinels // 2 + 1}
    if not is_placeholder(sentinel["replicas"]):
        draft.count(sentinels, "workload")
    if not is_placeholder(redis["replicas"]):
        _count_replicas(draft, redis["replicas"].count or 3)
    if not sentinel["customConfig"]:  # the operator then supplies its own
        defaults |= {"down_after_milliseconds": 5 * SECOND, "failover_timeout": 10 * SECOND}
    return _read(draft, entries, _NAMES, SPACED, [_parse_directives(redis["customConfig"].items)], defaults)


def _read_container(process: ConfiguredProcess, servers: list[Directives]) -> Draft:
    draft = Draft.of("sentinel", process)
    draft.cluster = process.location.file
    draft.doubt(process.doubt)
    if not re.search(r"bitnami\w*/redis-sentinel", process.image) or {
        "sentinel.conf",
        "mounted-etc",
    }.intersection(process.mounts):
        reason = "the sentinel's settings are not in this file; pass sentinel.conf too"
        draft.refuse("unresolved", reason, missing=_DECISIVE)
        return _read(draft, {}, _NAMES, SPACED, servers)
    names = {key: f"REDIS_SENTINEL_{key.upper()}" for key in OF_SENTINEL}
    entries = {key: entry for key, name in names.items() if (entry := process.variable(name))}
    if process.more_variables and not entries.keys() >= set(_DECISIVE):
        draft.refuse("unresolved", f"the timers {process.more_variables}", missing=_DECISIVE)
    return _read(draft, entries, names, process.variable_template, servers, _OF_BITNAMI)


def _read(
    draft: Draft,
    entries: dict[str, ConfigEntry],
    names: Mapping[str, str],
    template: str,
    servers: list[Directives],
    defaults: Mapping[str, int] = {},
) -> Draft:
    for key, usual in OF_SENTINEL.items():
        usual = replace(usual, name=names[key], value=defaults.get(key, usual.value), template=template)
        entry = entries.get(key)
        if entry and (number := re.fullmatch(r"(\d+)([a-z]+)", entry.node.text)):
            if number[2] != "ms":
                draft.report("unit-ignored", entry.location, setting=printable(entry.name))
            entry = entry._replace(node=entry.node.with_text(number[1]))
        draft.take(key, entry, usual)
        draft.settings[key] = replace(draft.settings[key], name=usual.name, template=template)
    _read_servers(draft, servers)
    return draft


def _read_servers(draft: Draft, servers: list[Directives]) -> None:
    server = {name: entry for found in reversed(servers) for name, entry in found.items()}
    for key, usual in OF_SERVER.items():
        draft.take(key, server.get(usual.name), usual.as_guess(not servers), may_be_zero=True)
    _read_persistence(draft, server, PERSISTENCE.as_guess(not servers))
    for key, defaults in _DIRECTIVES_OF_SERVER.items():
        for name, stock in defaults.items():
            _compare_servers(draft, servers, key, name, stock)
    if servers:  # what may change their settings has been recorded for each of them
        draft.independent_keys = _DIRECTIVES_OF_SERVER.keys() - draft.disputed
    priority = server.get("replica-priority")
    draft.barred = 1 if priority and priority.node.text == "0" else 0
    for name, stock in _NOT_SIMULATED.items():
        if name in server and server[name].node.text != stock:
            draft.report("setting-not-simulated", server[name].location, setting=name, value=stock)


def _compare_servers(draft: Draft, servers: list[Directives], key: str, name: str, stock: str) -> None:
    """Report the servers that have, or may have, another value of a directive than the simulated one."""
    used = next((server[name].node.text.lower() for server in servers if name in server), stock)
    others = {}
    for server in servers:
        entry, include = server.get(name), server.get("include")
        # Without the append-only file, the persistence depends on `save`.
        needs_save = name == "appendonly" and used == "no"
        deciding = [entry, server.get("save")] if needs_save else [entry]
        if include and any(_may_override(include, directive) for directive in deciding):
            draft.doubt(
                f"{include.location} may give Redis other values; pass all files that it reads, and keep the "
                "names of files and folders",
                [key],
            )
        if entry and (entry.node.problem or is_placeholder(entry.node)):
            draft.doubt(f"{name} {entry.node.problem or 'is a variable; write it out'}", [key])
        elif entry:
            others[entry.node.text.lower()] = entry.location
        elif not include:
            others[stock] = next((directive.location for directive in server.values()), draft.location)
    for value, location in others.items():
        if value != used:
            draft.disputed.add(key)
            draft.report(
                "members-differ", location, setting=f"{name} {printable(value)}", usual=printable(used)
            )


def _read_persistence(draft: Draft, server: Directives, usual: FileSetting) -> None:
    texts = {name: entry.node.text.lower() for name, entry in server.items()}
    if texts.get("appendonly") in ("yes", "true"):
        value = 3 if texts.get("appendfsync") == "always" else 2
    else:
        value = int(texts.get("save") == "")
    if any(is_placeholder(ConfigNode(texts.get(name, ""))) for name in ("appendonly", "appendfsync")):
        draft.settings["persistence"] = replace(usual, value=value, origin="guessed")
    elif entry := server.get("appendonly") or (server["save"] if value else None):
        draft.choose("persistence", entry._replace(name=usual.name, template=SPACED), usual, value)
    else:
        draft.settings["persistence"] = usual
