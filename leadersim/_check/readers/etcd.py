"""etcd: its flags, variables and configuration file, and its Prometheus metrics."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator

from leadersim._check.election import EtcdMetrics, FileSetting, Location, Unit
from leadersim._check.readers.documents import UNKNOWN, ConfigDocument, ConfigNode, Unreadable
from leadersim._check.readers.draft import Draft, hosts_in
from leadersim._check.readers.processes import KEYED, ConfigEntry, ConfiguredProcess, in_file
from protocols.api import MS
from protocols.etcd.cluster import SPEC, ClusterParameters
from sim.rng.distributions import Histogram
from sim.syntax import histograms

UNITS: dict[str, Unit] = {"heartbeat-interval": "ms", "election-timeout": "ms", "pre-vote": "flag"}
NAMES = (*UNITS, "initial-cluster", "initial-cluster-state")
INSTALLERS = {
    "k3s": (500 * MS, 5000 * MS),  # k3s-io/k3s: pkg/etcd/etcd.go
    "rke": (500 * MS, 5000 * MS),  # rancher/rke: cluster/defaults.go
}
"""The heartbeat interval and the election timeout that each installer sets."""
_KEYS = [name.replace("-", "_") for name in UNITS]
_FILE_KEYS = {*NAMES, "listen-peer-urls", "listen-client-urls", "advertise-client-urls"}


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield a draft for each member of an etcd cluster."""
    files = [document for document in documents if document.root.keys.keys() & _FILE_KEYS]
    for process in processes:
        has_settings = process.flags or any(
            process.variable(_name_variable(n)) for n in (*UNITS, "config-file")
        )
        # A member without settings of its own is read from the file that it mounts.
        if _is_member(process) and (has_settings or not any(map(process.hosts, files))):
            yield _read_process(process, files)
        elif _is_member(process):
            for document in filter(process.hosts, files):
                document.doubt = "etcd reads this file only with --config-file, which its command lacks"
    for document in files:
        if not document.used:
            yield _read_file(Draft.of("etcd", document), document)


def _is_member(process: ConfiguredProcess) -> bool:
    if process.flag("listen-peer-urls") or process.runs(r"(coreos-)?etcd(-v?[\d.]+|-amd64|-arm64)?"):
        return not process.flag("version", "help", "h")
    is_configured = any(process.variable(_name_variable(name)) for name in (*NAMES[:-1], "listen-peer-urls"))
    return bool(is_configured or process.flag("election-timeout")) and not process.executable


def _read_file(draft: Draft, document: ConfigDocument) -> Draft:
    # Go's decoder of JSON, through which etcd reads YAML, ignores case.
    entries = [ConfigEntry(name.lower(), node, KEYED) for name, node in document.root.keys.items() if node]
    draft.ignore_misspelled(entries, UNITS)
    return _read(draft, {entry.name: entry for entry in entries}, "{}", KEYED)


def _name_variable(name: str) -> str:
    return f"ETCD_{name.upper().replace('-', '_')}"


def _read_process(process: ConfiguredProcess, files: list[ConfigDocument]) -> Draft:
    draft = Draft.of("etcd", process)
    names = (*NAMES, "advertise-client-urls")
    flags = {name: entry for name in names if (entry := process.flag(name))}
    variables = {name: entry for name in names if (entry := process.variable(_name_variable(name)))}
    proxy = process.flag("proxy") or process.variable("ETCD_PROXY")
    if process.subcommand in ("gateway", "grpc-proxy") or (proxy and proxy.node.text in ("on", "readonly")):
        return draft.refuse("disabled", "this etcd is a proxy; pass the configuration of a member")
    if process.executable == "etcd":
        _refuse_unknown_arguments(draft, process)
    if config := process.flag("config-file") or process.variable("ETCD_CONFIG_FILE"):
        for name, entry in [*flags.items(), *variables.items()]:
            if name in UNITS:
                draft.ignore(entry, "etcd reads only its configuration file if it has one")
        if len(passed := process.files(files, config.node.text)) == 1:
            draft.use(passed[0])
            draft.doubt(config.node.problem and f"{config.name} {config.node.problem}")
            return _read_file(draft, passed[0])
        return _read(draft, {}, "{}", KEYED, in_file(config))
    for name in (name for name in NAMES if name in flags and name in variables):
        both = " and ".join(f"{e.name} (line {e.location.line})" for e in (flags[name], variables[name]))
        # Units for older releases have `--initial-cluster=${ETCD_INITIAL_CLUSTER}`.
        is_certain = process.version >= (3, 4) if process.version else name in UNITS
        if is_certain and not variables[name].node.problem:
            draft.refuse("invalid", f"both {both} are set; remove one", flags[name].location)
        else:
            draft.notes.append(f"etcd 3.4 and later do not start with both {both}")
    prefix, template = process.flag_style
    pattern = f"{prefix}{{}}"
    if not flags.keys() & UNITS.keys() and (
        variables or process.installer == "environment" or (process.variables and not process.flags)
    ):
        pattern, template = "ETCD_{}", process.variable_template
    elsewhere = process.more_flags or process.more_variables
    draft.doubt(elsewhere and f"a configuration file, which overrides all flags, {elsewhere}", _KEYS)
    return _read(draft, variables | flags, pattern, template, elsewhere)


def _refuse_unknown_arguments(draft: Draft, process: ConfiguredProcess) -> None:
    if process.subcommand or "--" in process.arguments:
        reason = "etcd accepts only flags, but gets another argument; check the quotes and the line ends"
        draft.refuse("unresolved", reason, missing=_KEYS)
    written = (flag._replace(name=flag.name.lstrip("-")) for flag in process.flags)
    if misspelled := draft.ignore_misspelled(written, UNITS):
        draft.refuse(
            "invalid", "etcd rejects a flag that it does not know; correct it", misspelled[0].location
        )


def _read(
    draft: Draft,
    entries: dict[str, ConfigEntry],
    pattern: str,
    template: str,
    elsewhere: str = "",
) -> Draft:
    """Read the entries. `pattern` and `template` say how the file would write a setting that it lacks."""
    process = draft.process
    version = process.version if process and process.installer != "rke" else None
    releases = [preset for preset in SPEC.presets if _parse_release(preset.name) <= (version or (3, 5))]
    preset = (releases or SPEC.presets[:1])[-1]
    stock = ClusterParameters(**preset.values())
    timers = (stock.heartbeat_interval, stock.election_timeout)
    if process:
        timers = INSTALLERS.get(process.installer, timers)
    draft.variant = preset.name
    for (name, unit), value in zip(UNITS.items(), (*timers, stock.pre_vote), strict=True):
        key = name.replace("-", "_")
        spelled = pattern.format(key if "_" in pattern else name)
        if pattern.startswith("ETCD"):
            spelled = spelled.upper()
        default = FileSetting(spelled, value, unit, template)
        if unit == "flag":  # the default of pre-vote depends on the release
            draft.take(key, entries.get(name), default.as_guess(not version or bool(elsewhere)))
        else:
            draft.take(key, entries.get(name), default, elsewhere)
    if version and not releases:
        draft.notes.append("etcd {}.{} is simulated as {}".format(*version, preset.name))
    _count_members(draft, entries)
    draft.verify = _verify
    return draft


def _verify(draft: Draft) -> None:
    draft.validate(lambda **values: SPEC.check(ClusterParameters(**values)))
    if draft.status == "ok":
        raft = ClusterParameters(**draft.values).raft
        draft.adjust("election_timeout", raft.election_ticks * raft.tick)


def _parse_release(preset: str) -> tuple[int, ...]:
    """Return the version in the name of a preset, such as etcd-3.5."""
    return tuple(map(int, preset.removeprefix("etcd-").split(".")))


def _count_members(draft: Draft, entries: dict[str, ConfigEntry]) -> None:
    """Count the names in `initial-cluster`, which lists the members of the day on which this one joined."""
    process = draft.process
    listed, state = (entries[name].node.text if name in entries else "" for name in NAMES[-2:])
    pairs = [part.strip().partition("=") for part in listed.split(",") if part.strip()]
    names = frozenset(name for name, _, _ in pairs)
    is_plain = all(
        equals and UNKNOWN not in name and not re.search("[${%]", name) for name, equals, _ in pairs
    )
    is_static_pod = process and process.name.startswith("kube-system/etcd")  # as kubeadm writes it
    if advertised := entries.get("advertise-client-urls"):
        draft.addresses = hosts_in(advertised.node)
    is_service = process and process.image and not process.workload  # each Compose file is a cluster
    scope = draft.location.file if is_service else draft.document.namespace
    if len(pairs) > 1:
        draft.cluster = frozenset(pairs), scope
    if names and is_plain:
        if problem := entries["initial-cluster"].node.problem:
            draft.doubt("" if UNKNOWN in listed else f"the list of members {problem}", ["members"])
        draft.listed_voters = frozenset((scope, "".join(pair)) for pair in pairs)
        draft.has_joined = state == "existing" or bool(is_static_pod)
        draft.count(
            len(names), "minimum" if draft.has_joined else "peers", entries["initial-cluster"].location
        )
        draft.peers = hosts_in(*{name: ConfigNode(url) for name, _, url in pairs}.values())
    elif not listed and process and _starts_alone(process):
        draft.count(1, "peers")


def _starts_alone(process: ConfiguredProcess) -> bool:
    """Return whether a container shows all its settings, and none of them leads to other members."""
    names = [*(flag.name for flag in process.flags), *process.variables]
    has_others = any(re.search("(?i)discovery|config.file|cluster.(state|domain)", name) for name in names)
    is_hidden = process.more_flags or process.more_variables or process.executable.endswith(".sh")
    return "etcd" in process.image and not (has_others or is_hidden or process.installer or process.workload)


def metrics(text: str, file: str) -> EtcdMetrics | None:
    """Return the latencies in a scrape of `/metrics`, which may be pasted into other text."""
    if histograms.ETCD_FSYNC not in text and histograms.ETCD_ROUND_TRIP not in text:
        return None
    lines, notes = histograms.find_bucket_lines(text), list[str]()
    peers: dict[str, list[str]] = {}
    for line in lines.get(histograms.ETCD_ROUND_TRIP, ()):
        if peer := re.search(r'To="([0-9a-f]{1,16})"', line):
            peers.setdefault(peer[1], []).append(line)
    if not peers and histograms.ETCD_FSYNC not in lines:
        return None

    def read_histogram(name: str, samples: list[str], notices: list[str]) -> Histogram | None:
        try:
            buckets = histograms.add_up_series(samples, name, file)
            return histograms.from_buckets(buckets, None, notices) if any(buckets.values()) else None
        except ValueError as error:
            problem = str(error).removeprefix(f"{file} ")
            raise Unreadable(Location(file), f"{problem}; pass the whole output of etcd's /metrics") from None

    samples = lines.get(histograms.ETCD_FSYNC)
    fsync = read_histogram(histograms.ETCD_FSYNC, samples, notes) if samples else None
    trips = {
        peer: found
        for peer in peers
        if (found := read_histogram(histograms.ETCD_ROUND_TRIP, peers[peer], []))
    }
    if fsync is None and not trips:
        raise Unreadable(
            Location(file), "the histograms are empty; scrape a member that has been running for a while"
        )
    # A scrape of several members lists each peer more than once, and may list all members.
    is_one_member = peers and all(sum('"+Inf"' in line for line in found) == 1 for found in peers.values())
    quartiles = {peer: _lower_quartile(histogram) for peer, histogram in trips.items()}
    notes = [note.removesuffix(" (set `maximum`)") for note in notes]
    return EtcdMetrics(
        Location(file), fsync, quartiles, len(peers) + 1 if is_one_member else None, tuple(notes)
    )


def _lower_quartile(histogram: Histogram) -> int:
    edges, counts = histogram.edges, histogram.counts
    upper = bisect_left(counts, rank := counts[-1] / 4)
    share = (rank - counts[upper - 1]) / (counts[upper] - counts[upper - 1])
    return round(edges[upper - 1] + share * (edges[upper] - edges[upper - 1]))
