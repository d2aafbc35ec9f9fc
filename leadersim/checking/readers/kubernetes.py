"""Kubernetes leader election: flags, variables, `leaderElection` blocks and Leases."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from leadersim.checking.readers.documents import Document, Node, Trail, dotted, printable, replicas
from leadersim.checking.readers.draft import Draft, unwritten, value_of
from leadersim.checking.readers.processes import KEYED, Entry, Process, basename, image_of, in_file
from protocols.api import SECOND
from protocols.lease.kubernetes import PRESETS, KubernetesParameters, check

TIMERS = ("lease_duration", "renew_deadline", "retry_period")
_ELECT = tuple(f"leader-elect-{key.replace('_', '-')}" for key in TIMERS)
_ELECTION = tuple(name.replace("elect", "election") for name in _ELECT)
_KEYS = (("leaseDuration", KEYED), ("renewDeadline", KEYED), ("retryPeriod", KEYED))
_WRITE_OUT = "pass a file with a leaderElection block that has leaseDuration, renewDeadline and retryPeriod"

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
)  # fmt: skip
_OTHER = Program("", "", "controller-runtime", flags=())
_VIP_BEFORE_1_1 = (5, 3, 1)
_VIP_VARIABLES = ("vip_leaseduration", "vip_renewdeadline", "vip_retryperiod")

# Authors name these freely, so the patterns apply to names in lower case and without separators.
_START = r"(.*(leader|elect|election)|vip)?"
_NAMES = {
    "lease_duration": rf"{_START}leaseduration(seconds)?|.*leaderelect(ion)?(duration|lease)|electionttl",
    "renew_deadline": rf"{_START}(lease)?renew(deadline|duration)(duration|seconds)?",
    "retry_period": rf"{_START}((lease)?retryperiod(duration|seconds)?|leaseretry)",
    "release_on_cancel": rf"{_START}releaseoncancel",
    "switch": r"(.*enable|use)?leaderelect(ion)?(enabled?)?|.*leaderelect(ion)?enabled?|vipleaderelection",
    "off": r"(disable|no)leaderelect(ion)?",
}
_READ_AS_PROCESSES = ("extraArgs", "extra_args", "args", "environment", "env", "extraEnv", "containers")
_ABOUT_ELECTION = re.compile("leaderelect|renewdeadline")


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
        yield from _of_process(process, blocks)
    for document, found in blocks.items():
        for trail, prefix, entries in () if document.used else found:
            root = trail[0][1]
            image = next(filter(None, (image_of(node) for _, node in reversed(trail))), "")
            program = _known(f"{prefix} {root['apiVersion'].text} {root['kind'].text} {image}")
            name = document.owner or printable(root["metadata"]["name"].text) or dotted(trail) or program.name
            draft = Draft("kubernetes", name, trail[-1][1].location, members=replicas(document.outer + trail))
            yield _read(draft, program._replace(is_on=True), entries)
    for document in documents:
        yield from _leases(document)


def _blocks(document: Document) -> Iterator[tuple[Trail, str, list[Entry]]]:
    """Yield the mappings with settings. Ansible variables are grouped by what precedes `leader_elect`."""
    for trail in document.trails:
        key, node = trail[-1]
        if any(name in _READ_AS_PROCESSES for name, _ in trail):
            continue
        is_block = bool(re.fullmatch(r"leaderelect(ion)?(config|configuration)?", _plain(key)))
        groups: dict[str, list[Entry]] = {}
        for name, value in node.keys.items():
            if value and not value.keys and value.text != "0s":  # Kubernetes replaces zero with the default
                prefix = name.partition("_leader_elect")[0] if "_leader_elect" in name else ""
                name = "leaderElect" if is_block and name in ("enabled", "enable") else name
                groups.setdefault(prefix, []).append(Entry(name, value, KEYED))
        for prefix, entries in groups.items():
            timers = [entry for key in TIMERS if (entry := _last(entries, key))]
            is_switched = is_block and (_last(entries, "switch") or node["resourceName"] or node["namespace"])
            if is_switched or any(is_block or _ABOUT_ELECTION.search(_plain(timer.name)) for timer in timers):
                yield trail, prefix, entries
    root = document.root
    is_known = _known(f"{root['apiVersion'].text} {root['kind'].text}") is not _OTHER
    if (
        is_known
        and root["kind"].text.endswith("Configuration")
        and not any("leaderElect" in key and root[key] for key in root.keys)
    ):
        yield (("", root),), "", []


def _last(entries: list[Entry], key: str) -> Entry | None:
    """Return the entry that counts. `--leader-elect-retry-period` is preferred to a `--retry-period`."""
    found = [entry for entry in entries if re.fullmatch(_NAMES[key], _plain(entry.name))]
    return max(reversed(found), key=lambda entry: "leader" in entry.name.lower(), default=None)


def _of_process(process: Process, blocks: Blocks) -> Iterator[Draft]:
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
    elsewhere = process.more_flags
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
    if config and not files and program.name:
        elsewhere = in_file(config)
    elif config and not files:
        draft.notes.append(f"any timer that is guessed {in_file(config)}")
    yield _read(draft, program, entries, names, elsewhere)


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
    if any(setting.origin == "guessed" for setting in draft.settings.values()):
        draft.notes.append("the guessed timers are the usual defaults; the program's code may set others")
        for entry in entries:
            is_timer = "leaderelect" in _plain(entry.name) and value_of(entry, "duration")
            if is_timer and not any(_last([entry], key) for key in TIMERS):
                draft.refuse(
                    "unresolved", f"the meaning of {printable(entry.name)} is not known; {_WRITE_OUT}"
                )
    draft.validate(lambda **values: check(KubernetesParameters(**values)))
    if draft.status == "ok":
        draft.adjust("lease_duration", draft.settings["lease_duration"].value // SECOND * SECOND)
    return draft


def _read_timers(
    draft: Draft, program: Program, entries: list[Entry], names: list[tuple[str, str]], elsewhere: str
) -> None:
    written = {key: _last(entries, key) for key in TIMERS}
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
        is_seconds = program.name == "kube-vip" or (not program.name and entry and value_of(entry, "s"))
        name, template = (program.name != "kube-vip" and _name_like(written, key)) or names[number]
        default = unwritten(
            name, defaults[number], "s" if is_seconds else "duration", template, bool(program.name)
        )
        draft.take(key, entry, default, elsewhere)


def _name_like(written: dict[str, Entry | None], key: str) -> tuple[str, str] | None:
    """Return the name and template that a timer would have, judging by another timer that is written."""
    for other, entry in written.items():
        match = entry and re.fullmatch(rf"(.*)({other.replace('_', ')([-_]?)(')})", entry.name, re.IGNORECASE)
        if entry and match:
            cases = [
                next(case for case in (str.upper, str.title, str.lower, str) if case(word) == word)
                for word in (match[2], match[4])
            ]
            words = (case(word) for case, word in zip(cases, key.split("_"), strict=True))
            return printable(match[1] + match[3].join(words)), entry.template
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
