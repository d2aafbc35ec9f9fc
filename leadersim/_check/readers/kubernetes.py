"""Kubernetes leader election: flags, variables, `leaderElection` blocks and Leases."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from leadersim._check.election import FileSetting, Unit
from leadersim._check.readers.documents import (
    UNKNOWN,
    ConfigDocument,
    ConfigNode,
    Trail,
    printable,
    replicas,
)
from leadersim._check.readers.draft import Draft, is_placeholder, letters, value_of
from leadersim._check.readers.processes import (
    KEYED,
    ConfigEntry,
    ConfiguredProcess,
    basename,
    in_file,
    version_of,
)
from leadersim._check.readers.programs import KnownProgram, Version, identify_program
from protocols.api import SECOND
from protocols.lease.kubernetes import KubernetesParameters, check
from sim.interface import Argument

TIMERS = ("lease_duration", "renew_deadline", "retry_period")

Blocks = dict[ConfigDocument, list[tuple[Trail, list[ConfigEntry]]]]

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
    "off": r"(disable|no)leaderelect(ion)?|leaderelect(ion)?disabled?",
}
_FIELDS = ("leaseDuration", "renewDeadline", "retryPeriod")
_READ_AS_PROCESSES = ("extraArgs", "extra_args", "args", "environment", "env", "containers")
_SWITCHES_OF_BLOCKS = ("enable", "enabled", "disable", "disabled")
_ABOUT_ELECTION = re.compile("leaderelect|renewdeadline")
_BLOCK = re.compile("leaderelect(ion)?(config|configuration)?")
_LIKE_A_TIMER = re.compile(
    "lease(dur|ttl|time|renew|retry)|renew(dead|dur)|retryperiod"
    "|leader.*(duration|ttl|timeout|deadline|period|interval|renew|retry)"
)


def _version(image: str) -> Version | None:
    """Return the version of an image. A digest may be of any age, so it gets one that no program covers."""
    return version_of(image) or ((0, 0) if "@" in image else None)


def read(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> Iterator[Draft]:
    """Yield the elections of processes, then those of the blocks that no process reads, and of Leases."""
    blocks = {document: found for document in documents if (found := list(_find_blocks(document)))}
    drafts = [draft for process in processes if (draft := _read_process(process, blocks, documents))]
    yield from drafts
    variables = {node for process in processes for node in process.variables.values()}
    for document, found in blocks.items():
        unread = found[1:] if document.used else found  # a process reads only the first block
        for trail, entries in unread:
            # Without a kind or a program that reads it, a block may be a value for a chart.
            is_configuration = document.outer or document.root["kind"]
            if is_configuration and variables.isdisjoint(entry.node for entry in entries):
                yield _read_block(document, trail, entries)
    for document in documents:
        yield from _read_leases(document)


def find_other_workloads(processes: list[ConfiguredProcess], drafts: list[Draft]) -> list[Draft]:
    """Return a draft for each container that shows no election, for `--set` to complete.

    The first container of a workload that may write Leases is reported as skipped.
    """
    hosts = [process for process in processes if any(process.hosts(draft.source) for draft in drafts)]
    places, accounted = {process.location for process in hosts}, {process.workload for process in hosts}
    found = []
    for process in sorted(processes, key=lambda process: "proxy" in process.name.rpartition("/")[2]):
        if process.workload and not process.workload.is_job and process.location not in places:
            draft = _start_draft(process)
            draft.is_latent = process.workload in accounted or not process.workload.may_write_leases
            reason = f"it may hold a Lease, but shows no election; give its timers with {Argument.SETTINGS}"
            found.append(_read(draft.refuse("skipped", reason, missing=TIMERS), identify_program(""), []))
            places.add(process.location)
            accounted.add(process.workload)
    return found


def _read_block(document: ConfigDocument, trail: Trail, entries: list[ConfigEntry]) -> Draft:
    draft = Draft.of("kubernetes", document, document.label(trail), trail[-1][1].location)
    draft.count(replicas(document.outer + trail), "workload")
    return _read(
        draft, identify_program("", block=f"{_kind(document)} {_map(trail)}"), entries, has_block=True
    )


def _kind(document: ConfigDocument) -> str:
    return f"{document.root['apiVersion'].text} {document.root['kind'].text}"


def _map(trail: Trail) -> str:
    """Return the name and namespace of the ConfigMap whose data this is, if any."""
    metadata = trail[-2][1]["metadata"] if trail[-1][0] == "data" else ConfigNode()
    return f"{metadata['name'].text} {metadata['namespace'].text}"


def _find_blocks(document: ConfigDocument) -> Iterator[tuple[Trail, list[ConfigEntry]]]:
    """Yield the mappings with settings."""
    has_block = False
    for trail in document.trails:
        key, node = trail[-1]
        if not re.search("lea[ds]e|renew", f"{key} {_map(trail)} {' '.join(node.keys)}".lower()):
            continue
        if any(name in _READ_AS_PROCESSES for name, _ in trail):
            continue
        is_block = bool(_BLOCK.fullmatch(letters(key)) or "leader-election" in _map(trail))
        entries = list(_list_entries(node, is_block))
        timers, switch = list(filter(_is_like_a_timer, entries)), _find_switch(entries)
        if (
            (is_block and (timers or switch or node["resourceName"] or node["namespace"]))
            or (switch and (timers or is_placeholder(switch.node)))
            or any(_ABOUT_ELECTION.search(letters(timer.name)) for timer in timers)
            or (is_block and identify_program("", block=_map(trail)).name)
        ):
            has_block = True
            yield trail, entries
    root = document.root
    has_block |= any("leaderElect" in key and root[key].text for key in root.keys)
    if (
        root["kind"].text.endswith("Configuration")
        and not has_block
        and identify_program("", block=_kind(document)).name
    ):
        yield (("", root),), []


def _list_entries(node: ConfigNode, is_block: bool) -> Iterator[ConfigEntry]:
    """Yield the settings of a mapping. In a block, a key such as `ttl` is named `leaderElection.ttl`."""
    for name, value in node.keys.items():
        if _LIKE_A_TIMER.search(letters(name)):
            if value.keys:
                value = ConfigNode(UNKNOWN, value.location, problem="is not a plain value; write it out")
        elif is_block:
            nested = [(f"{name}.{key}", child) for key, child in value.keys.items()] or [(name, value)]
            named = (ConfigEntry(f"leaderElection.{key}", child, KEYED) for key, child in nested)
            if timers := list(filter(_is_like_a_timer, named)):
                yield from timers
                continue
        if value and not value.keys and value.text != "0s":  # Kubernetes replaces zero with the default
            yield ConfigEntry(
                f"leaderElection.{name}" if is_block and name in _SWITCHES_OF_BLOCKS else name, value, KEYED
            )


def _is_like_a_timer(entry: ConfigEntry) -> bool:
    name = letters(entry.name)
    is_timer = _LIKE_A_TIMER.search(name) or any(_find_last([entry], key) for key in TIMERS)
    return bool(is_timer or ("leaderelect" in name and value_of(entry, "duration")))


def _find_timers(entries: list[ConfigEntry]) -> dict[str, ConfigEntry | None]:
    """Return the written timers. A prefix that the only renew deadline has is accepted for all three."""
    written = {key: _find_last(entries, key) for key in TIMERS}
    prefixes = {m[1] for entry in entries if (m := re.match("(.*?)(lease)?renewdead", letters(entry.name)))}
    if len(prefixes) == 1 and not any(written.values()):
        return {key: _find_last(entries, key, *prefixes) for key in TIMERS}
    return written


def _find_last(entries: list[ConfigEntry], key: str, prefix: str = "") -> ConfigEntry | None:
    """Return the entry that counts. `--leader-elect-retry-period` is preferred to a `--retry-period`."""
    found = [
        entry for entry in entries if re.fullmatch(_NAMES[key], letters(entry.name).removeprefix(prefix))
    ]
    return max(reversed(found), key=lambda entry: "leader" in entry.name.lower(), default=None)


def _find_switch(entries: list[ConfigEntry]) -> ConfigEntry | None:
    return _find_last(entries, "off") or _find_last(entries, "switch")


def _identify_program(process: ConfiguredProcess) -> KnownProgram:
    """Return the program of a process.

    In a job or a script, a known image counts only if a flag shows that the process elects.
    """
    is_helper = process.is_in_script and not basename(process.image).startswith(f"{process.executable}:")
    is_job = process.workload and process.workload.is_job
    is_shown = any("elect" in flag.name.lower().replace("select", "") for flag in process.flags)
    if is_job and not is_shown:
        return identify_program("")
    program = identify_program(process.executable, process.subcommand, _version(process.image))
    if not program.name and (is_shown or not is_helper):
        return identify_program(process.image, process.subcommand, _version(process.image))
    return program


def _start_draft(process: ConfiguredProcess) -> Draft:
    draft = Draft.of("kubernetes", process)
    if process.runs_unread_script:
        draft.doubt(f"the timers {process.more_flags}", TIMERS)
    is_default = process.workload and not process.workload.written_replicas
    draft.count(process.replicas, "initial" if is_default else "workload")
    return draft


def _read_process(
    process: ConfiguredProcess, blocks: Blocks, documents: list[ConfigDocument]
) -> Draft | None:
    program, config = _identify_program(process), process.flag("config", "config-file", "config-path")
    files = []
    if config or program.has_config_file or not (program.name or process.is_in_script):
        files = process.files(list(blocks), config.node.text if config else "")
    for document in files:
        program = program if program.name else identify_program("", block=_kind(document))
    entries = [entry for document in files for entry in blocks[document][0][1]] + _list_arguments(
        process, program
    )
    is_shown = (
        files
        or _find_switch(entries)
        or any(_ABOUT_ELECTION.search(letters(entry.name)) for entry in entries)
    )
    if not (
        is_shown or program.covers(_version(process.image)) or (program.name and program.elects_by_default)
    ):
        return None
    draft = _start_draft(process)
    for document in files:
        draft.use(document)
    # The pods of one ReplicaSet have the same name here.
    draft.cluster = (
        process.name,
        process.location.file,
        process.replicas,
        process.image,
        *(entry.node.text for entry in entries),
    )
    if config and not files:
        draft.doubt(process.doubt, TIMERS)
    elsewhere = _explain_unseen(process, program, None if files else config, documents)
    is_complete = not (elsewhere or config or files)
    if is_complete and not program.elects_by_default and not _find_switch(entries):
        _turn_off(draft, program, ConfigEntry(program.switch[0], ConfigNode(location=process.location)))
    _read(draft, program, entries, _version(process.image), bool(files), elsewhere)
    used = [entry.node.text for entry in entries]  # as in --leader-elect-retry-period=$(RETRY_PERIOD)
    for entry in _find_timers(
        [variable for name in process.variables if (variable := process.variable(name))]
    ).values():
        if entry and entry.node.text not in used and program.covers(_version(process.image)):
            draft.ignore(entry, f"{program.name} does not read this variable")
    return draft


def _list_arguments(process: ConfiguredProcess, program: KnownProgram) -> list[ConfigEntry]:
    """Return the variables and flags that a program reads. Later ones override earlier ones."""
    names = program.variables if program.name else list(process.variables)
    variables = [entry for name in names if (entry := process.variable(name))]
    if program.name != "kube-vip":
        return variables + process.flags
    # It prefers its variables, and has modes that elect without the switch.
    modes = (process.variable(name) for name in ("svc_election", "vip_arp"))
    switches = [mode._replace(name="leaderElection") for mode in modes if mode and value_of(mode, "flag")]
    return process.flags + variables + switches


def _explain_unseen(
    process: ConfiguredProcess,
    program: KnownProgram,
    config: ConfigEntry | None,
    documents: list[ConfigDocument],
) -> str:
    """Return where a process may have settings that cannot be seen, with the fix."""
    if (
        config
        and (program.has_config_file or not program.name)
        and not process.has_file(documents, config.node.text)
    ):
        return in_file(config)
    return process.more_flags or (process.more_variables if program.variables or not program.name else "")


def _turn_off(draft: Draft, program: KnownProgram, switch: ConfigEntry) -> None:
    name, value = printable(switch.name), "false" if _find_last([switch], "off") else "true"
    draft.switch = switch.template.format(name=name, value=value)
    workload = draft.process and draft.process.workload
    if workload and workload.kind == "DaemonSet":
        # Most programs in a DaemonSet serve only their own node, but the control plane never does.
        if program.preset in ("kube-scheduler", "kube-controller-manager"):
            draft.count(2, "minimum")
        else:
            draft.switch = ""
    fix = f"set {draft.switch} before you add replicas" if draft.switch else "each pod serves its own node"
    draft.refuse("disabled", f"the election is off; {fix}", switch.location)


def _read(
    draft: Draft,
    program: KnownProgram,
    entries: list[ConfigEntry],
    version: Version | None = None,
    has_block: bool = False,
    elsewhere: str = "",
) -> Draft:
    """Read the entries into a draft.

    If timers may be set `elsewhere`, a known program is unresolved. The timers of any other are guessed.
    """
    draft.variant, draft.only_timer = program.preset, program.scales_with
    if program.name:
        draft.is_lease_fixed = not ("lease_duration" in program.names or program.has_config_file or has_block)
    if program.has_config_file and draft.document.root["kind"]:
        misspelled = draft.ignore_misspelled((entry for entry in entries if entry.template == KEYED), _FIELDS)
        entries = [entry for entry in entries if entry not in misspelled]
    switch = _find_switch(entries)
    if switch and draft.parse(switch, "flag", TIMERS) == bool(_find_last([switch], "off")):
        _turn_off(draft, program, switch)
        draft.doubt(switch.node.problem and f"{printable(switch.name)} {switch.node.problem}")
    written = _find_timers(entries) | {"release_on_cancel": _find_last(entries, "release_on_cancel")}
    for key, entry in written.items():
        default = _get_default(draft, program, key, has_block).as_guess(not program.covers(version))
        if entry and key in TIMERS:
            default = replace(default, unit=_infer_unit(draft, program, key, entry))
        can_be_set = key in TIMERS and (key in program.names or program.has_config_file)
        draft.take(key, entry, default, elsewhere if can_be_set else "")
    for entry in filter(_is_like_a_timer, entries):
        if entry not in written.values() and not any(_find_last([entry], key) for key in TIMERS):
            what = f"{printable(entry.name)} (line {entry.location.line})"
            draft.notes.append(f"{what} is not read, because it is not known as a timer of this election")
    draft.verify = lambda draft: _verify(draft, program, elsewhere)
    return draft


def _get_default(draft: Draft, program: KnownProgram, key: str, has_block: bool) -> FileSetting:
    """Return the default of a setting. It is named like client-go's field, unless its real name is known."""
    name, template = key.title().replace("_", ""), KEYED
    unit: Unit = "duration" if key in TIMERS else "flag"
    if has_block and key in TIMERS:
        name = name[0].lower() + name[1:]
    elif key in program.names and draft.process:
        name, template = program.names[key][-1], draft.process.variable_template
        unit = program.unit if key in TIMERS else unit
        if name.startswith("--"):
            prefix, template = draft.process.flag_style
            name = prefix + name.removeprefix("--")
    return FileSetting(name, program.values[key], unit, template)


def _infer_unit(draft: Draft, program: KnownProgram, key: str, entry: ConfigEntry) -> Unit:
    """Return the unit of a written timer: that of its program, of its value, or of the end of its name."""
    if program.name and draft.process:
        return program.unit
    count = value_of(entry, "count")
    if count is None:
        return "duration"
    if suffix := re.search(f"({_MS})$|({_S})$", letters(entry.name)):
        return "ms" if suffix[1] else "s"
    if program.name:
        return program.unit
    if count < 1000:
        draft.notes.append(f"{printable(entry.name)} has no unit, and is read as seconds")
        return "s"
    reason = f"{printable(entry.name)} has no unit, and may be milliseconds; write one, as in 15s"
    draft.refuse("unresolved", reason, entry.location, [key])
    return "ms"


def _verify(draft: Draft, program: KnownProgram, elsewhere: str) -> None:
    if elsewhere and not program.name and any(draft.settings[key].origin == "guessed" for key in TIMERS):
        draft.notes.append(f"the timers {elsewhere}")
    if leading := draft.settings.get(program.scales_with):
        for key in TIMERS:
            if not draft.settings[key].is_chosen:
                value = program.values[key] * leading.value // program.values[program.scales_with]
                draft.settings[key] = replace(draft.settings[key], value=value)
        draft.notes.append(f"{program.name} has only {leading.name}; the other timers are proportional to it")
    draft.validate(lambda **values: check(KubernetesParameters(**values)))
    if draft.status == "ok":
        draft.adjust("lease_duration", draft.settings["lease_duration"].value // SECOND * SECOND)


def _read_leases(document: ConfigDocument) -> Iterator[Draft]:
    for trail in document.trails:
        node = trail[-1][1]
        metadata, duration = node["metadata"], node["spec"]["leaseDurationSeconds"]
        namespace, name = metadata["namespace"].text, metadata["name"].text
        # Nodes and API servers hold Leases as heartbeats.
        is_heartbeat = namespace == "kube-node-lease" or re.match("(kube-)?apiserver-", name)
        if duration and node["kind"].text in ("Lease", "") and not is_heartbeat:
            draft = Draft.of(
                "kubernetes", document, printable(f"{namespace}/{name}".lstrip("/")), node.location
            )
            entries = [ConfigEntry("leaseDurationSeconds", duration, KEYED)]
            yield _read(draft, identify_program(name).model_copy(update={"name": ""}), entries)
