"""Kubernetes leader election: flags, variables, `leaderElection` blocks and Leases."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from leadersim._checking.election import Unit
from leadersim._checking.readers.documents import UNKNOWN, Document, Node, Trail, dotted, printable, replicas
from leadersim._checking.readers.draft import Draft, place, unwritten, value_of
from leadersim._checking.readers.processes import KEYED, Entry, Process, basename, image_of, in_file
from protocols.api import SECOND
from protocols.lease.kubernetes import PRESETS, KubernetesParameters, check

TIMERS = ("lease_duration", "renew_deadline", "retry_period")
_ELECT = tuple(f"leader-elect-{key.replace('_', '-')}" for key in TIMERS)
_ELECTION = tuple(name.replace("elect", "election") for name in _ELECT)
_KEYS = (("leaseDuration", KEYED), ("renewDeadline", KEYED), ("retryPeriod", KEYED))
WRITE_OUT = "pass a file with a leaderElection block that has leaseDuration, renewDeadline and retryPeriod"

Blocks = dict[Document, list[tuple[Trail, str, list[Entry]]]]


class Program(NamedTuple):
    """A known program. `pattern` is searched in its executable or image. `timers` override the preset's."""

    name: str
    pattern: str
    preset: str
    switch: str = "leader-elect"
    is_on: bool = True
    flags: tuple[str, ...] = _ELECT
    timers: tuple[int, ...] = ()
    releases: bool | None = None


PROGRAMS = (
    Program("kube-scheduler", r"kube.?scheduler", "kube-scheduler"),
    Program("kube-controller-manager", r"kube.?controller.?manager", "kube-controller-manager"),
    Program("cloud-controller-manager", r"cloud-controller-manager|cloud-provider-\w+(:|$)",
            "kube-controller-manager"),
    # cert-manager: internal/apis/config/shared/v1alpha1/defaults.go and cmd/*/app/controller.go
    Program("cert-manager", r"cert-manager-controller|controller\.config\.cert-manager",
            "client-go", flags=_ELECTION, timers=(60, 40, 15)),
    Program("cainjector", r"cainjector",
            "controller-runtime", flags=_ELECTION, timers=(60, 40, 15), releases=True),
    # kubernetes-csi/csi-lib-utils: standardflags/flags.go and leaderelection/leader_election.go
    Program("CSI sidecar", r"(csi|external)-(provisioner|attacher|resizer|snapshotter)|snapshot-controller"
            r"|external-health-monitor-controller",
            "client-go", "leader-election", False, _ELECTION, (15, 10, 5), False),
    # fluxcd/pkg: runtime/leaderelection/leaderelection.go
    Program("Flux", r"fluxcd/([\w-]+-controller|source-watcher)",
            "controller-runtime", "enable-leader-election", False, _ELECTION, (35, 30, 5), True),
    # kubernetes/ingress-nginx: pkg/flags/flags.go and internal/ingress/controller/status.go
    Program("ingress-nginx", r"ingress-nginx/controller",
            "client-go", flags=("election-ttl",), timers=(30,), releases=False),
    # kube-vip: cmd/kube-vip.go and pkg/election/election.go
    Program("kube-vip", r"kube-vip(-iptables)?($|[:@])", "client-go", "leaderElection", False,
            timers=(15, 10, 2)),
    # karmada-io/karmada: cmd/scheduler/app/options/options.go
    Program("karmada-scheduler", r"karmada-scheduler($|[:@])", "client-go", timers=(15, 10, 2)),
    # knative/pkg: leaderelection/config.go and context.go. The pattern is a ConfigMap and its namespace.
    Program("Knative", r"config-leader-election knative", "client-go", timers=(60, 40, 10), releases=True),
)  # fmt: skip
_OTHER = Program("", "", "controller-runtime", flags=())
_VIP_BEFORE_1_1 = (5, 3, 1)
_VIP_VARIABLES = ("vip_leaseduration", "vip_renewdeadline", "vip_retryperiod")

# Authors name these freely, so the patterns apply to names in lower case and without separators.
_START = r"(.*(leader|elect|election)|vip)?"
_MS, _S = "ms|msecs?|millis|milliseconds", "s|secs?|seconds"
_END = rf"(duration)?((in)?({_MS}|{_S}))?"
_NAMES = {
    "lease_duration": rf"({_START}leaseduration|.*leaderelect(ion)?(duration|lease)|electionttl){_END}",
    "renew_deadline": rf"{_START}(lease)?renew(deadline|duration){_END}",
    "retry_period": rf"{_START}((lease)?retryperiod|leaseretry){_END}",
    "release_on_cancel": rf"{_START}releaseoncancel",
    "switch": r"(.*enable|use)?leaderelect(ion)?(enabled?)?|.*leaderelect(ion)?enabled?|vipleaderelection",
    "off": r"(disable|no)leaderelect(ion)?",
}
_READ_AS_PROCESSES = ("extraArgs", "extra_args", "args", "environment", "env", "extraEnv", "containers")
_ABOUT_ELECTION = re.compile("leaderelect|renewdeadline")
_BLOCK = re.compile("leaderelect(ion)?(config|configuration)?")
_LIKE_A_TIMER = re.compile(
    "lease(dur|ttl|time|renew|retry)|renew(dead|dur)|retryperiod"
    "|leader.*(duration|ttl|timeout|deadline|period|interval|renew|retry)"
)


def _plain(name: str) -> str:
    return re.sub("[^a-z]", "", name[:100].lower())


def _known(text: str) -> Program:
    return next(
        (program for program in PROGRAMS if re.search(program.pattern, text[:1000], re.IGNORECASE)), _OTHER
    )


def read(documents: list[Document], processes: list[Process]) -> Iterator[Draft]:
    """Yield the elections of processes, then those of the blocks that no process reads, and of Leases."""
    blocks = {document: found for document in documents if (found := list(_blocks(document)))}
    for process in processes:
        yield from _of_process(process, blocks, documents)
    for document, found in blocks.items():
        for trail, prefix, entries in found[document.used :]:  # a process reads only the first
            root = trail[0][1]
            image = next(filter(None, (image_of(node) for _, node in reversed(trail))), "")
            program = _known(f"{prefix} {root['apiVersion'].text} {root['kind'].text} {image} {_map(trail)}")
            name = document.owner or printable(root["metadata"]["name"].text) or dotted(trail) or program.name
            draft = Draft("kubernetes", name, trail[-1][1].location, members=replicas(document.outer + trail))
            yield _read(draft, program._replace(is_on=True), entries)
    for document in documents:
        yield from _leases(document)


def _map(trail: Trail) -> str:
    """Return the name and namespace of the ConfigMap whose data this is, if any."""
    metadata = trail[-2][1]["metadata"] if trail[-1][0] == "data" else Node()
    return f"{metadata['name'].text} {metadata['namespace'].text}"


def _blocks(document: Document) -> Iterator[tuple[Trail, str, list[Entry]]]:
    """Yield the mappings with settings. Ansible variables are grouped by what precedes `leader_elect`."""
    has_block = False
    for trail in document.trails:
        key, node = trail[-1]
        if any(name in _READ_AS_PROCESSES for name, _ in trail):
            continue
        is_block = bool(_BLOCK.fullmatch(_plain(key)) or "leader-election" in _map(trail))
        groups: dict[str, list[Entry]] = {}
        for entry in _entries(node, is_block):
            prefix = entry.name.partition("_leader_elect")[0] if "_leader_elect" in entry.name else ""
            groups.setdefault(prefix, []).append(entry)
        for prefix, entries in groups.items():
            timers, switch = [e for e in entries if _is_like_a_timer(e)], _last(entries, "switch")
            if (
                (is_block and (timers or switch or node["resourceName"] or node["namespace"]))
                or (switch and (timers or re.search(rf"\$|{{{{|{UNKNOWN}", switch.node.text)))
                or any(_ABOUT_ELECTION.search(_plain(timer.name)) for timer in timers)
                or (is_block and _known(_map(trail)).name == "Knative")
            ):
                has_block = True
                yield trail, prefix, entries
    root = document.root
    is_known = _known(f"{root['apiVersion'].text} {root['kind'].text}") is not _OTHER
    has_block |= any("leaderElect" in key and root[key].text for key in root.keys)
    if is_known and root["kind"].text.endswith("Configuration") and not has_block:
        yield (("", root),), "", []


def _entries(node: Node, is_block: bool) -> Iterator[Entry]:
    """Yield the settings of a mapping. In a block, a key such as `ttl` is named `leaderElection.ttl`."""
    for name, value in node.keys.items():
        if _LIKE_A_TIMER.search(_plain(name)):
            if value.keys:
                value = Node(UNKNOWN, value.location, problem="is not a plain value; write it out")
        elif is_block:
            nested = [(f"{name}.{key}", child) for key, child in value.keys.items()] or [(name, value)]
            named = (Entry(f"leaderElection.{key}", child, KEYED) for key, child in nested)
            if timers := list(filter(_is_like_a_timer, named)):
                yield from timers
                continue
        if value and not value.keys and value.text != "0s":  # Kubernetes replaces zero with the default
            yield Entry("leaderElect" if is_block and name in ("enabled", "enable") else name, value, KEYED)


def _is_like_a_timer(entry: Entry) -> bool:
    name = _plain(entry.name)
    is_timer = _LIKE_A_TIMER.search(name) or any(_last([entry], key) for key in TIMERS)
    return bool(is_timer or ("leaderelect" in name and value_of(entry, "duration")))


def _timers(entries: list[Entry]) -> dict[str, Entry | None]:
    """Return the written timers. Any prefix will do if it is that of the only renew deadline."""
    written = {key: _last(entries, key) for key in TIMERS}
    prefixes = {m[1] for entry in entries if (m := re.match("(.*?)(lease)?renewdead", _plain(entry.name)))}
    if len(prefixes) == 1 and not any(written.values()):
        return {key: _last(entries, key, *prefixes) for key in TIMERS}
    return written


def _last(entries: list[Entry], key: str, prefix: str = "") -> Entry | None:
    """Return the entry that counts. `--leader-elect-retry-period` is preferred to a `--retry-period`."""
    found = [entry for entry in entries if re.fullmatch(_NAMES[key], _plain(entry.name).removeprefix(prefix))]
    return max(reversed(found), key=lambda entry: "leader" in entry.name.lower(), default=None)


def _of_process(process: Process, blocks: Blocks, documents: list[Document]) -> Iterator[Draft]:
    program = _known(process.executable)
    is_helper = process.is_in_script and not basename(process.image).startswith(f"{process.executable}:")
    if program is _OTHER and (not is_helper or any("leader" in flag.name for flag in process.flags)):
        program = _known(process.image)
    config = process.flag("config", "config-file")
    path = config.node.text if config else ""
    files = process.files(list(blocks), path) if config or (program is _OTHER and not is_helper) else []
    entries = [entry for document in files for entry in blocks[document][0][2]]
    for document in files:
        document.used = True
        program = _known(document.root["kind"].text) if program is _OTHER else program
    variables = [entry for name in process.variables if (entry := process.variable(name))]
    entries += (variables if program is _OTHER else []) + process.flags
    if program is _OTHER and not files and not any(_ABOUT_ELECTION.search(_plain(e.name)) for e in entries):
        return
    prefix, template = process.flag_style
    names = _KEYS if files or program is _OTHER else [(prefix + name, template) for name in program.flags]
    elsewhere = process.more_flags or (process.more_variables if program is _OTHER else "")
    if program.name == "kube-vip":
        program, entries = _kube_vip(program, process, entries + variables)
        names = [(name, process.variable_template) for name in _VIP_VARIABLES]
        elsewhere = elsewhere or process.more_variables
    draft = Draft("kubernetes", process.name, process.location, members=process.replicas)
    draft.notes += process.notes
    # The pods of one ReplicaSet have the same name here.
    draft.cluster = (
        process.name,
        process.location.file,
        program.name,
        *(entry.node.text for entry in entries),
    )
    if config and not files:
        # A file without timers may have been passed. In a ConfigMap, it is not a document.
        passed = (name for found in documents for name in (found.name, found.root["metadata"]["name"].text))
        if program.name or {basename(path), *process.mounts}.isdisjoint(filter(None, passed)):
            elsewhere = in_file(config)
        else:
            draft.notes.append(f"no timer was found in the file of {config.name}")
    _read(draft, program, entries, names, elsewhere)
    if program.name and draft.status == "ok":
        used = [entry.node.text for entry in entries]  # as in --leader-elect-retry-period=$(RETRY_PERIOD)
        for entry in variables:
            if _is_like_a_timer(entry) and entry.node.text not in used:
                draft.ignore(entry, f"{program.name} does not read this variable")
    yield draft


def _kube_vip(program: Program, process: Process, entries: list[Entry]) -> tuple[Program, list[Entry]]:
    """Apply the defaults of old releases, and the modes that elect without the switch."""
    if process.version and process.version < (1, 1):
        program = program._replace(timers=_VIP_BEFORE_1_1)
    modes = (process.variable(name) for name in ("svc_election", "vip_arp"))
    if any(mode and value_of(mode, "flag") for mode in modes):
        return program._replace(is_on=True), [entry for entry in entries if not _last([entry], "switch")]
    return program, entries


def _read(
    draft: Draft,
    program: Program,
    entries: list[Entry],
    names: Sequence[tuple[str, str]] = _KEYS,
    elsewhere: str = "",
) -> Draft:
    """Read the entries. `names` has the name and template of each timer, for those that are not written."""
    draft.program, draft.variant = program.name, program.preset
    switch, off = _last(entries, "switch"), _last(entries, "off")
    is_off = draft.parsed(switch, "flag") == 0 if switch else not program.is_on and not elsewhere
    if is_off or (off and draft.parsed(off, "flag")):
        name = printable((off or switch or Entry(f"--{program.switch}", Node())).name)
        return draft.refuse("disabled", f"leader election is off; change {name} to run more than one replica")
    _read_timers(draft, program, entries, [*names, *_KEYS[len(names) :]], elsewhere)
    release = _last(entries, "release_on_cancel")
    if release or program.releases is not None:
        default = unwritten("ReleaseOnCancel", bool(program.releases), "flag", KEYED)
        draft.take("release_on_cancel", release, default)
    origins = {draft.settings[key].origin for key in TIMERS if key in draft.settings}
    if "guessed" in origins:
        draft.notes.append("the guessed timers are the usual defaults; the program's code may set others")
    used = _timers(entries).values()
    for entry in filter(_is_like_a_timer, entries):
        if entry not in used and not any(_last([entry], key) for key in TIMERS):
            what = f"{printable(entry.name)} (line {place(entry).line})"
            if "guessed" in origins:
                draft.refuse("unresolved", f"{what} may be a timer of the election; instead, {WRITE_OUT}")
            else:
                draft.notes.append(f"{what} is not read, because it is not known as a timer of this election")
    draft.validate(lambda **values: check(KubernetesParameters(**values)))
    if draft.status == "ok":
        draft.adjust("lease_duration", draft.settings["lease_duration"].value // SECOND * SECOND)
    return draft


def _read_timers(
    draft: Draft, program: Program, entries: list[Entry], names: list[tuple[str, str]], elsewhere: str
) -> None:
    written = _timers(entries)
    preset = next(preset for preset in PRESETS if preset.name == program.preset).values()
    defaults = [length * SECOND for length in program.timers] or [preset[key] for key in TIMERS]
    if program.name == "ingress-nginx":
        ttl = next(
            filter(None, (value_of(entry, "duration") for entry in written.values() if entry)), defaults[0]
        )
        defaults = [ttl, ttl // 2, ttl // 4]
        draft.notes.append(
            "ingress-nginx has only --election-ttl; the other timers are a half and a quarter of it"
        )
    for number, (key, entry) in enumerate(written.items()):
        name, template = (program.name != "kube-vip" and _name_like(written, key)) or names[number]
        unit = "s" if program.name == "kube-vip" else _unit(entry or Entry(name, Node()))
        if entry and unit == "duration" and not program.name and (count := value_of(entry, "count")):
            unit, what = "s", f"{printable(entry.name)} (line {place(entry).line}) has no unit"
            if count >= 1000:
                draft.refuse("unresolved", f"{what}, and may be milliseconds; write it with one, such as 15s")
            else:
                draft.notes.append(f"{what} and is read as seconds; a Go duration flag would reject it")
        draft.take(
            key, entry, unwritten(name, defaults[number], unit, template, bool(program.name)), elsewhere
        )


def _unit(entry: Entry) -> Unit:
    """Return the unit that ends the name, unless the value has its own."""
    match = re.search(f"({_MS})$|({_S})$", _plain(entry.name))
    return "duration" if not match or value_of(entry, "duration") else "ms" if match[1] else "s"


def _name_like(written: dict[str, Entry | None], key: str) -> tuple[str, str] | None:
    """Return the name and template that a timer would have, judging by another timer that is written."""
    for other, entry in written.items():
        match = entry and re.fullmatch(
            rf"(.*)({other.replace('_', ')([-_]?)(')})(?!.?duration)(.*)", entry.name, re.IGNORECASE
        )
        if entry and match:
            cases = [
                next(case for case in (str.upper, str.title, str.lower, str) if case(word) == word)
                for word in (match[2], match[4])
            ]
            words = (case(word) for case, word in zip(cases, key.split("_"), strict=True))
            return printable(match[1] + match[3].join(words) + match[5]), entry.template
    return None


def _leases(document: Document) -> Iterator[Draft]:
    for trail in document.trails:
        node = trail[-1][1]
        metadata, duration = node["metadata"], node["spec"]["leaseDurationSeconds"]
        namespace, name = metadata["namespace"].text, metadata["name"].text
        # Nodes and API servers hold Leases as heartbeats.
        is_heartbeat = namespace == "kube-node-lease" or re.match("(kube-)?apiserver-", name)
        if duration and node["kind"].text in ("Lease", "") and not is_heartbeat:
            draft = Draft("kubernetes", printable(f"{namespace}/{name}".lstrip("/")), node.location)
            known = _known(name)
            entries = [Entry("leaseDurationSeconds", duration, KEYED)]
            yield _read(draft, known._replace(name="", is_on=True), entries)
