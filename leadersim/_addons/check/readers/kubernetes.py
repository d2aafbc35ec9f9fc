"""Kubernetes controllers: their literal flags and variables, and the configuration file of a component."""

import re
from dataclasses import replace
from difflib import get_close_matches

from leadersim._addons.check.election import FileSetting, Unit
from leadersim._addons.check.readers.documents import (
    ASSIGNED,
    KEYED,
    UNKNOWN,
    ConfigEntry,
    ConfigNode,
    printable,
)
from leadersim._addons.check.readers.draft import Draft, find_meant, is_variable, letters, value_of
from leadersim._addons.check.readers.feature_gates import explain_unknown_gate, find_gates, find_gates_in_file
from leadersim._addons.check.readers.manifests import VARIABLE, Container, Manifests, Resource, mentions
from leadersim._addons.check.readers.programs import KnownProgram, identify_program, of_image
from leadersim._addons.check.readers.unread import explain_installer
from protocols.api import SECOND
from protocols.products.kubernetes.parameters import KubernetesParameters, check

TIMERS = ("lease_duration", "renew_deadline", "retry_period")


# Authors name these freely, so the patterns apply to names in lower case and without separators.
_START = r"(.*(leader|elect|election)|vip)?"
_MS = "ms|msecs?|millis|milliseconds"
_S = "s|secs?|seconds"
_END = rf"(duration)?((in)?({_MS}|{_S}))?"
_NAMES = {
    "lease_duration": rf"({_START}leaseduration|.*leaderelect(ion)?(duration|lease)|electionttl){_END}",
    "renew_deadline": rf"{_START}(lease)?renew(deadline|duration){_END}",
    "retry_period": rf"{_START}((lease)?retryperiod|leaseretry){_END}",
    "release_on_cancel": rf"{_START}releaseoncancel",
    "identity": r".*(leaderelect(ion)?|holder)identity",  # not `--leader-election-id`, which names the Lease
    "lease": r".*leaderelect(ion)?(id|(resource|lock|lease)?name)|.*(?<!re)lease(lock)?name",
    "switch": r"(.*enable|use)?leaderelect(ion)?(enabled?)?|.*leaderelect(ion)?enabled?|vipleaderelection",
    "off": r"(disable|no)leaderelect(ion)?|leaderelect(ion)?disabled?",
}
_FIELDS = {
    "lease_duration": "leaseDuration",
    "renew_deadline": "renewDeadline",
    "retry_period": "retryPeriod",
}
_ASSUMED_ON = "leader election is assumed to be enabled, with the timers that you gave"
_UNKNOWN_PROGRAM = "the defaults of this program are not known"
_HTTP2 = FileSetting("DISABLE_HTTP2", 1, "flag", VARIABLE, words=("true", ""))
_CHECKS_HOLDER = FileSetting("release_checks_holder", 0, "flag", KEYED)
_ABOUT_ELECTION = re.compile("leaderelect|renewdeadline")
_LIKE_A_TIMER = re.compile(
    "lease(dur|ttl|time|renew|retry)|renew(dead|dur)|retryperiod"
    "|leader.*(duration|ttl|timeout|deadline|period|interval|renew|retry)"
)
_HOSTNAME = "kubernetes.io/hostname"
_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def read(manifests: Manifests) -> dict[ConfigNode, Draft]:
    """Return the election of each container or object that shows one."""
    drafts = {}
    for resource in manifests.resources:
        if explain_installer(resource) or manifests.has_owner(resource):
            continue
        if resource.pod:
            drafts.update(_read_workload(resource, manifests))
        elif draft := _read_configuration(resource):
            drafts[resource.node] = draft
    return drafts


def take_defaults(draft: Draft) -> Draft:
    """Fill the draft of a controller without a file: a leader and a standby that use controller-runtime."""
    draft.count("members", "replicas", 2)
    return _read_entries(draft, identify_program(""), [])


def _start_draft(resource: Resource, name: str, node: ConfigNode) -> Draft:
    draft = Draft.of("kubernetes", resource.document, name, node.location)
    # The pods of a ReplicaSet share a name, as do the static pods of several machines.
    draft.cluster = name if resource.kind == "Pod" else node
    draft.count("members", "replicas")
    if grace := resource.pod["terminationGracePeriodSeconds"]:
        draft.grace_s = grace.count
    return draft


def _ask_about(resource: Resource, reason: str) -> Draft:
    """Return the election of an object that shows signs of one, but nothing that can be read."""
    draft = _read_entries(_start_draft(resource, resource.label(), resource.node), identify_program(""), [])
    _require_unwritten(draft, reason)
    draft.notes.append(_ASSUMED_ON)
    return draft


def _require_unwritten(draft: Draft, reason: str) -> None:
    """Drop the defaults, because they may not be those that the program uses."""
    draft.require([key for key in TIMERS if draft.settings[key].origin == "default"], reason)
    if draft.settings["release_on_cancel"].origin == "default":
        draft.settings["release_on_cancel"] = draft.settings["release_on_cancel"].as_assumed()


# Workloads --------------------------------------------------------------------------------------------


def _read_workload(workload: Resource, manifests: Manifests) -> dict[ConfigNode, Draft]:
    drafts = {}
    for container in workload.read_containers():
        if draft := _read_container(workload, container):
            drafts[container.node] = draft
    if (
        not drafts
        and not workload.is_job
        and any(role.grants_leases for role in manifests.find_roles(workload))
    ):
        drafts[workload.node] = _ask_about(
            workload, "its role lets it hold a Lease, but no flag shows the timers"
        )
    for draft in drafts.values():
        _count_replicas(draft, workload, manifests.find_autoscaler(workload))
        if draft.may_have_several:
            _refuse_one_machine(draft, workload)
    for container in workload.read_containers():
        if container.node in drafts and drafts[container.node].may_have_several:
            _refuse_own_leases(drafts[container.node], container)
    return drafts


def _refuse_one_machine(draft: Draft, workload: Resource) -> None:
    template = workload.node["spec"]["template"]["spec"]
    if machine := template["nodeName"] or template["nodeSelector"][_HOSTNAME] or _find_pin(workload):
        reason = "all replicas are placed on one node and would fail together, unlike the simulated ones"
        draft.refuse("unsupported", reason, machine.location)


def _find_pin(workload: Resource) -> ConfigNode:
    """Return a required affinity to a single node, or to the node of its own pods, if it has one."""
    pod = workload.node["spec"]["template"]
    affinity = pod["spec"]["affinity"]
    terms = affinity["nodeAffinity"][_REQUIRED]["nodeSelectorTerms"].items
    for rule in terms[0]["matchExpressions"].items if len(terms) == 1 else ():  # terms are alternatives
        if (rule["key"].text, rule["operator"].text, len(rule["values"].items)) == (_HOSTNAME, "In", 1):
            return rule["key"]
    for term in affinity["podAffinity"][_REQUIRED].items:
        wanted = term["labelSelector"]["matchLabels"].keys
        is_own = wanted and all(pod["metadata"]["labels"][key].text == wanted[key].text for key in wanted)
        if is_own and term["topologyKey"].text == _HOSTNAME:
            return term["topologyKey"]
    return ConfigNode()


def _refuse_own_leases(draft: Draft, container: Container) -> None:
    if name := _find_last([*container.variables.values(), *container.flags], "lease"):
        text = container.expanded.get(name.name) or container.expand(name.node.text)
        if UNKNOWN in text:
            reason = (
                "the name of the Lease can differ between the pods, so each of them may lead; give them one"
            )
            draft.refuse("unsupported", reason, name.location)


def _count_replicas(draft: Draft, workload: Resource, autoscaler: ConfigNode) -> None:
    written = autoscaler["minReplicas"] or workload.node["spec"]["replicas"]
    if autoscaler and not autoscaler["minReplicas"]:
        written = autoscaler.with_text("1")
    draft.max_replicas = autoscaler["maxReplicas"].count or 0
    if written:
        draft.count("members", "replicas", written.count, written.location)
    elif workload.kind in ("Deployment", "StatefulSet"):
        draft.count("members", "replicas", 1)
    if written.count == 0:
        draft.refuse("disabled", "it is scaled to zero replicas, so no leader is elected")
    # Most programs in a DaemonSet serve only their own node, but the control plane never does.
    if workload.kind == "DaemonSet" and draft.variant not in ("kube-scheduler", "kube-controller-manager"):
        draft.switch = ""


def _read_container(workload: Resource, container: Container) -> Draft | None:
    """Return the election of a container, if its arguments or its image show one."""
    program = identify_program(container.executable, container.subcommand, container.version)
    if not program.name:
        program = identify_program(container.image, container.subcommand, container.version)
    entries = _list_arguments(container, program)
    switch = _find_switch(entries)
    is_shown = (
        switch
        or mentions(container.node)
        or any(_ABOUT_ELECTION.search(letters(entry.name)) for entry in entries)
    )
    is_known = program.name or (not container.is_literal and of_image(container.image))
    # A job often runs a tool from the image of a controller.
    if not is_shown and (workload.is_job or not is_known):
        return None
    draft = _read_entries(_start_draft(workload, container.name, container.node), program, entries)
    for name, identity in draft.identities.items():
        is_flag = name not in container.expanded
        text = container.expand(identity.text) if is_flag else container.expanded[name]
        draft.identities[name] = identity.with_text(text)
    for word in container.mistyped:
        reason = "this argument has a typographic dash or quote, so it is no flag; type it again in ASCII"
        draft.refuse("unresolved", reason, word.location)
    _refuse_misspelled_flags(draft, container, program)
    _refuse_misspelled_switch(draft, [] if switch or program.name else container.flags)
    _read_http2(draft, container)
    if program.checks_holder(container.version):
        draft.settings[_CHECKS_HOLDER.name] = replace(_CHECKS_HOLDER, value=1)
    gates = find_gates(container)
    _read_release_gate(draft, program, gates)
    reason = _explain_unknown_defaults(container, program) or explain_unknown_gate(gates, program)
    if reason:
        _require_unwritten(draft, reason)
    else:
        _report_ignored_variables(draft, container, program)
    is_off_by_default = not switch and not program.elects_by_default
    if not container.is_literal:
        draft.require(TIMERS, reason)
        draft.notes.append(_ASSUMED_ON)
    elif is_off_by_default and reason:
        draft.refuse(
            "unresolved", f"{reason}. The election may be off; write {program.switch[0]} with true or false"
        )
    elif is_off_by_default:
        _turn_off(draft, ConfigEntry(program.switch[0], container.node))
    return draft


def _refuse_misspelled_flags(draft: Draft, container: Container, program: KnownProgram) -> None:
    """Refuse a flag that is almost one of the program's. One with a further word may be another flag."""
    if not (container.is_literal and program.covers(container.version)):
        return
    known = {flag.lstrip("-"): flag for flag in program.flags}
    for entry in container.flags:
        name = entry.name.lstrip("-").replace("_", "-")  # Kubernetes takes either
        alike = [
            each for each in known if each.count("-") == name.count("-") or letters(each) == letters(name)
        ]
        if name not in known and (close := get_close_matches(name, alike, cutoff=0.85)):
            reason = f"{program.name} has no flag {printable(entry.name)}, but it has {known[close[0]]}"
            draft.refuse("invalid", reason, entry.location)


def _refuse_misspelled_switch(draft: Draft, flags: list[ConfigEntry]) -> None:
    for entry in flags:
        if flag := find_meant(entry.name, ["--leader-elect", "--enable-leader-election"]):
            reason = (
                f"no flag turns the election on, and {printable(entry.name)} looks like a misspelt {flag}"
            )
            draft.refuse("unresolved", reason, entry.location)


def _read_http2(draft: Draft, container: Container) -> None:
    """client-go uses HTTP/1.1 if DISABLE_HTTP2 has any value, even `false`."""
    if entry := container.variables.get(_HTTP2.name):
        draft.choose("http2", entry, _HTTP2, 0)
        if is_variable(entry.node):
            draft.require(["http2"], f"the value of {entry.name} is not literal", entry.location)


def _read_release_gate(draft: Draft, program: KnownProgram, gates: dict[str, ConfigEntry]) -> None:
    if program.release_gate and program.release_gate in gates:
        draft.take("release_on_cancel", gates[program.release_gate], draft.settings["release_on_cancel"])


def _report_ignored_variables(draft: Draft, container: Container, program: KnownProgram) -> None:
    for key, entry in _find_timers(list(container.variables.values())).items():
        # A timer is missing if its flag refers to a variable, which may be this one.
        if entry and entry.name not in program.variables and key not in draft.missing:
            draft.ignore(entry, f"{program.name} does not read this variable")


def _list_arguments(container: Container, program: KnownProgram) -> list[ConfigEntry]:
    """Return the variables and flags that a program reads. Later ones override earlier ones."""
    variables = [
        entry for name, entry in container.variables.items() if name in program.variables or not program.name
    ]
    if program.name != "kube-vip":
        return variables + container.flags
    # It prefers its variables, also those of envFrom, and has modes that elect without the switch.
    flags = [] if container.node["envFrom"] else container.flags
    modes = (container.variables.get(name) for name in ("svc_election", "vip_arp"))
    switches = [mode._replace(name="leaderElection") for mode in modes if mode and value_of(mode, "flag")]
    return flags + variables + switches


def _explain_unknown_defaults(container: Container, program: KnownProgram) -> str:
    """Return why the timers that a container does not write are unknown, or "" if they are the defaults."""
    if not container.is_literal:
        return "a script or a variable decides which flags this program gets"
    if not program.name:
        return _UNKNOWN_PROGRAM
    if not program.covers(container.version):
        return f"the defaults of this release of {program.name} are not known"
    if program.variables and container.node["envFrom"]:
        return "envFrom may configure the election, and is not read"
    has_file = any(re.fullmatch("-+config(-file|-path|-dir)?", flag.name) for flag in container.flags)
    may_be_turned_on = not program.elects_by_default and not _find_switch(container.flags)
    if has_file and (program.has_config_file or may_be_turned_on):
        return "the file named by --config is not read; to check it, pass it instead of this manifest"
    return ""


# Configuration files ----------------------------------------------------------------------------------


def _read_configuration(resource: Resource) -> Draft | None:
    """Return the election in the file of a component, or that which any other object mentions."""
    root = resource.node
    program = identify_program("", block=f"{root['apiVersion'].text} {resource.kind}")
    block = root["leaderElection"] or root["leaderElectionConfig"]
    if not block.keys and mentions(root):
        return _ask_about(
            resource, f"this {printable(resource.kind)} configures an election, but is not read"
        )
    if not block.keys and not (program.name and resource.kind.endswith("Configuration")):
        return None
    draft = _start_draft(resource, resource.label(), block or root)
    entries = []
    for name, value in block.keys.items():
        if value and value.text != "0s":  # Kubernetes replaces zero with the default
            entries.append(ConfigEntry("leaderElection.enabled" if name == "enabled" else name, value, KEYED))
    if program.name:
        misspelled = draft.ignore_misspelled(entries, _FIELDS.values())
        entries = [entry for entry in entries if entry not in misspelled]
    _read_entries(draft, program, entries, is_file=True)
    reason = explain_unknown_gate(find_gates_in_file(root), program) if program.name else _UNKNOWN_PROGRAM
    if reason:
        _require_unwritten(draft, reason)
    return draft


# Settings ---------------------------------------------------------------------------------------------


def _read_entries(
    draft: Draft, program: KnownProgram, entries: list[ConfigEntry], is_file: bool = False
) -> Draft:
    """Add the settings, with the program's defaults for those that no entry has."""
    draft.variant = program.preset
    draft.only_timer = program.scales_with
    draft.optional["http2"] = _HTTP2
    draft.optional[_CHECKS_HOLDER.name] = _CHECKS_HOLDER
    # A program parses its own variables, and may fall back to a default if it cannot.
    draft.knows_parser = bool(program.name) and not any(entry.template == VARIABLE for entry in entries)
    if program.name:
        draft.is_lease_fixed = not ("lease_duration" in program.names or program.has_config_file or is_file)
    switch = _find_switch(entries)
    if switch and _says_off(switch):
        _turn_off(draft, switch)
    written = _find_timers(entries) | {"release_on_cancel": _find_last(entries, "release_on_cancel")}
    for key, entry in written.items():
        default = _get_default(program, key, is_file)
        if entry and key in TIMERS:
            _read_timer(draft, key, entry, default, program)
        else:
            draft.take(key, entry, default)
    if switch and value_of(switch, "flag") is None:
        draft.reject(switch, "flag", TIMERS)
        draft.notes.append(_ASSUMED_ON)
    for entry in filter(_is_like_a_timer, entries):
        if entry not in written.values() and not any(_is_named(entry, key) for key in TIMERS):
            what = f"{printable(entry.name)} (line {entry.location.line})"
            draft.notes.append(f"{what} is ignored, because it is not a known timer of this election")
    if identity := _find_last(entries, "identity"):
        draft.identities[printable(identity.name)] = identity.node
    draft.verify = lambda draft: _verify(draft, program)
    return draft


def _is_like_a_timer(entry: ConfigEntry) -> bool:
    name = letters(entry.name)
    is_timer = _LIKE_A_TIMER.search(name) or any(_is_named(entry, key) for key in TIMERS)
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


def _is_named(entry: ConfigEntry, key: str) -> bool:
    return bool(re.fullmatch(_NAMES[key], letters(entry.name)))


def _says_off(switch: ConfigEntry) -> bool:
    """Return whether a switch is like `--leader-elect=false` or `--disable-leader-election=true`."""
    return value_of(switch, "flag") == _is_named(switch, "off")


def _turn_off(draft: Draft, switch: ConfigEntry) -> None:
    value = "false" if _is_named(switch, "off") else "true"
    draft.switch = switch.template.format(name=printable(switch.name), value=value)
    draft.refuse("disabled", f"the election is off; {draft.switch} turns it on", switch.location)


def _get_default(program: KnownProgram, key: str, is_file: bool) -> FileSetting:
    """Return the default of a setting. It is named like client-go's field, unless its real name is known."""
    name = key.title().replace("_", "")
    template = KEYED
    unit: Unit = "duration"
    if is_file:
        name = _FIELDS.get(key, name)
    elif key in program.names:
        name = program.names[key][-1]
        unit = program.unit
        template = ASSIGNED if name.startswith("--") else VARIABLE
    return FileSetting(name, program.values[key], unit if key in TIMERS else "flag", template)


def _read_timer(
    draft: Draft, key: str, entry: ConfigEntry, default: FileSetting, program: KnownProgram
) -> None:
    """Add a written timer. Its unit is that of its program, of its value, or of the end of its name."""
    if program.name or value_of(entry, "count") is None:
        draft.take(key, entry, replace(default, unit=program.unit))
    elif suffix := re.search(f"({_MS})$|({_S})$", letters(entry.name)):
        draft.take(key, entry, replace(default, unit="ms" if suffix[1] else "s"))
    else:
        draft.take(key, None, default)
        draft.require([key], f"{printable(entry.name)} has no unit", entry.location)


def _verify(draft: Draft, program: KnownProgram) -> None:
    if leading := draft.settings.get(program.scales_with):
        for key in TIMERS:
            if not draft.settings[key].is_chosen:
                value = program.values[key] * leading.value // program.values[program.scales_with]
                draft.settings[key] = replace(draft.settings[key], value=value)
        draft.notes.append(f"{program.name} has only {leading.name}; the other timers are proportional to it")
    draft.validate(lambda **values: check(KubernetesParameters(**values)))
    if draft.status == "ok":
        draft.adjust("lease_duration", draft.settings["lease_duration"].value // SECOND * SECOND)
