"""Turns drafts into elections: merges the members of a cluster, and adds what `--set` states."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from dataclasses import fields, replace

from analysis.grouping import group_by
from leadersim._check.election import (
    SCALES,
    ConfiguredElection,
    Count,
    CountSource,
    FileFinding,
    Options,
    Size,
    size_of,
    status_of,
)
from leadersim._check.readers.draft import EVERY_KEY, Draft
from leadersim._check.readers.placement import count_processes, guess_servers, link, shared_machines
from leadersim._check.readers.processes import ConfiguredProcess
from leadersim._check.statements import Statement
from sim.errors import UserError
from sim.syntax.base import nearest

_IN_DOUBT: dict[CountSource, CountSource] = {"peers": "guess", "initial": "minimum"}
"""What a configured number of members is still worth if it may be overridden."""


def group_members(drafts: list[Draft], processes: list[ConfiguredProcess]) -> list[list[Draft]]:
    """Return the members of each cluster."""
    _join_overlapping_lists(drafts)
    found: dict[Hashable, list[Draft]] = {}
    containers: dict[Hashable, Draft] = {}
    for number, draft in enumerate(drafts):
        _apply_doubts(draft)
        draft.cluster = draft.cluster or _identify_unread_cluster(draft)
        draft.name = draft.name if draft.name.strip("./") else draft.document.path
        first = containers.setdefault((draft.system, draft.name, draft.location), draft)
        if first is draft or not (draft.process and draft.process.is_in_script):
            key = (draft.system, draft.cluster, draft.status)
            found.setdefault(number if draft.cluster is None else key, []).append(draft)
        elif (first.values, first.status) != (draft.values, draft.status):
            first.refusals.clear()
            first.refuse("unresolved", "a script starts it in several ways; write one plain command")
    count_processes(list(found.values()), processes)
    link(list(found.values()), processes)
    return list(found.values())


def _join_overlapping_lists(drafts: list[Draft]) -> None:
    """Make one cluster of the members whose lists of voters differ, but have a voter in common."""
    clusters: set[frozenset[tuple[str, str]]] = set()
    for voters in {draft.listed_voters for draft in drafts}:
        overlapping = {cluster for cluster in clusters if cluster & voters}
        clusters = (clusters - overlapping) | {voters.union(*overlapping)}
    for cluster in clusters:
        members = [draft for draft in drafts if draft.listed_voters & cluster]
        if all(member.listed_voters == cluster for member in members):
            continue
        founding_lists = {member.listed_voters for member in members if not member.has_joined}
        has_every_file = len(members) == max(len(member.peers) for member in members)
        for member in members:
            member.cluster = cluster
            # Any list may be out of date, so it gives the size only if the number of files agrees.
            member.counts = [
                replace(count, source="initial" if has_every_file else "minimum") for count in member.counts
            ]
            if len(founding_lists) > 1:
                member.doubt("the members list different voters; give all the same list", ["members"])


def _identify_unread_cluster(draft: Draft) -> Hashable:
    """Return what Compose services share whose list of members would be in the same unread `env_file`."""
    process = draft.process
    if draft.system not in ("etcd", "zookeeper") or draft.peers or not (process and process.volumes):
        return None
    return (draft.location.file, process.more_variables) if process.more_variables else None


def _apply_doubts(draft: Draft) -> None:
    """Turn the values that may be overridden into guesses."""
    draft.written = {key: setting for key, setting in draft.settings.items() if setting.location}
    if reason := draft.doubts.pop(EVERY_KEY, ""):
        keys = [key for key in draft.settings if key not in draft.independent_keys]
        draft.doubt(reason, [*keys, "members", "replicas"])
        draft.findings = []
        if draft.status in ("invalid", "disabled"):  # what was not read may change that
            draft.refusals = []
            draft.refuse("unresolved", reason, missing=draft.settings)
    for key in draft.doubts.keys() & draft.settings.keys():
        draft.settings[key] = replace(draft.settings[key], origin="guessed", location=None)
    for key, counts in (("members", draft.counts), ("replicas", draft.replica_counts)):
        if key in draft.doubts:
            counts[:] = [replace(count, source=_IN_DOUBT.get(count.source, count.source)) for count in counts]


def assign_statements(clusters: list[list[Draft]], statements: list[Statement], is_strict: bool) -> None:
    """Give each cluster the statements about it. If `is_strict`, raise UserError for one about none."""
    # A statement that names its election wins over a general one.
    for statement in sorted(statements, key=lambda statement: not statement.election):
        named = _select(clusters, statement)
        fitting = [members for members in named if statement.key in _list_keys(members[0])]
        lacking = [
            members for members in fitting if any(_is_guess(member, statement.key) for member in members)
        ]
        for members in lacking or fitting:
            for member in members:
                member.is_latent = False
                if statement.election or not member.statements.get(statement.key, statement).election:
                    member.statements[statement.key] = statement
        if is_strict and statement.election and not named:
            names = [first.name for first, *_ in clusters]
            raise UserError(
                f"{statement.origin}: no election has this name{nearest(statement.election, names)}"
            )
        if is_strict and not fitting and any(first.settings for first, *_ in named):
            keys = dict.fromkeys(key for first, *_ in named for key in _list_keys(first))
            raise UserError(
                f"{statement.origin}: no election here has this key{nearest(statement.key, keys)}"
            )


def _select(clusters: list[list[Draft]], statement: Statement) -> list[list[Draft]]:
    """Return the clusters with the name in a statement, or else with that system or part of a name."""
    name = statement.election
    exact = [members for members in clusters if any(member.name == name for member in members)]
    shown = [members for members in clusters if not members[0].is_latent]
    return exact or [
        members
        for members in shown
        if name in ("", members[0].system) or f"/{name}/" in f"/{members[0].name}/"
    ]


def _list_keys(draft: Draft) -> list[str]:
    keys = [*draft.settings, *draft.optional, *draft.numbers]
    if guess_servers(draft) is not None:
        return [*keys, "servers", "shared_machines"]
    return [*keys, "shared_machines"] if draft.system == "sentinel" else keys


def _is_guess(draft: Draft, key: str) -> bool:
    if key in draft.numbers:
        return draft.numbers[key].is_guess
    if key in draft.optional and key not in draft.settings:
        return False
    return key not in draft.settings or draft.settings[key].origin == "guessed"


def complete_all(clusters: list[list[Draft]], options: Options) -> tuple[ConfiguredElection, ...]:
    """Return the election of each cluster. A coordinator is completed before those that use it."""
    done: dict[int, ConfiguredElection] = {}
    for members in sorted(clusters, key=lambda members: members[0].uses is not None):
        done[id(members[0])] = _complete(members, options, done.get(id(members[0].uses)))
    return tuple(done[id(first)] for first, *_ in clusters)


def _complete(
    members: list[Draft], options: Options, coordinator: ConfiguredElection | None
) -> ConfiguredElection:
    if coordinator and coordinator.status == "disabled":  # it is scaled to zero
        coordinator = None
    doubts = {key: reason for member in members for key, reason in member.doubts.items()}
    for member in members:
        if coordinator and coordinator.status == "ok":
            member.settings |= {
                key: setting for key, setting in coordinator.settings.items() if key in member.optional
            }
        _state_settings(member)
        if member.verify and member.status not in ("invalid", "disabled"):
            member.verify(member)
    draft, first = _choose_representative(members), members[0]
    _state_counts(draft)
    _size_coordinator(draft, coordinator)
    _share_machines(draft)
    if draft.size.running.number == 0 and draft.status != "invalid":
        draft.refusals, draft.switch = [], ""
        draft.refuse("disabled", "it is scaled to zero replicas, so no leader is elected")
    if draft.refusals:
        draft.findings.insert(0, _choose_refusal(draft))
    else:
        _report_doubts(draft, doubts)
    for member in members:
        draft.disputed |= {
            key for key, setting in member.written.items() if setting.value != draft.values.get(key)
        }
    # Beside the file of one member, the path of another would seem to blame that one.
    shows_election = len(members) == 1 or first.name != first.document.path
    return replace(
        ConfiguredElection(
            **{field.name: getattr(draft, field.name) for field in fields(ConfiguredElection)}
        ),
        name=first.name,
        location=first.location,
        barred=draft.barred if first.system == "sentinel" else sum(member.barred for member in members),
        voter_hosts=first.voter_hosts,
        findings=[
            replace(finding, election=first.name, shows_election=shows_election) for finding in draft.findings
        ],
        options=options,
    )


def _report_doubts(draft: Draft, doubts: dict[str, str]) -> None:
    """Report the doubts that no statement answers. One about any member is one about its cluster."""
    keys = [key for key in doubts if key in draft.settings and key not in draft.statements]
    for key in keys:
        draft.settings[key] = replace(draft.settings[key], origin="guessed", location=None)
    keys += [key for key, count in draft.numbers.items() if key in doubts and count.is_guess]
    for reason, missing in group_by(keys, doubts.__getitem__).items():
        draft.findings.append(
            FileFinding(
                "value-uncertain", {"reason": reason}, location=draft.location, missing=tuple(missing)
            )
        )


def _state_settings(draft: Draft) -> None:
    """Add the stated settings, and withdraw the refusals that they answer."""
    for key, setting in (draft.optional | draft.settings).items():
        if not (statement := draft.statements.get(key)):
            continue
        if statement.value % SCALES.get(setting.unit, 1):
            raise UserError(f"{statement.origin}: expected a whole number of {setting.unit}")
        if setting.location is None:
            draft.settings[key] = replace(setting, value=statement.value, origin="stated")
            if (written := draft.written.get(key)) and written.value != statement.value:
                draft.report("value-replaced", written.location, stated=statement.text, value=written.text())
        elif statement.value != setting.value:
            draft.report("option-overridden", setting.location, stated=statement.text, value=setting.text())
    unanswered = []
    for reason in draft.refusals:
        missing = tuple(key for key in reason.missing if key not in draft.statements)
        if missing or not reason.missing:
            unanswered.append(replace(reason, missing=missing))
    draft.refusals = unanswered


def _state_counts(draft: Draft) -> None:
    """Add the stated numbers of members and replicas, and report those that the files contradict."""
    for key, counts in (("members", draft.counts), ("replicas", draft.replica_counts)):
        if not (stated := _get_stated(draft, key)):
            continue
        used = draft.numbers[key]
        # The files of several members show at least that many.
        more = [count for count in counts if count.source == "guess" and count.number > stated.number]
        if more and used.is_guess and key not in draft.doubts:
            _report_overridden(draft, key, more[0])
            continue
        counts.append(stated)
        # Fewer voters may run than the files list. That is a mistake in the cluster, which the rules report.
        if key == "members":
            used = draft.size.running
        if used.number != stated.number and not used.is_guess:
            counts.pop()
            _report_overridden(draft, key, used)


def _size_coordinator(draft: Draft, coordinator: ConfiguredElection | None) -> None:
    counts, stated = guess_servers(draft), _get_stated(draft, "servers")
    if counts is None:
        return
    if coordinator:
        counts += coordinator.counts
        draft.coordinator = coordinator.name
    draft.servers = size_of(counts, 3)
    if stated and draft.servers.known.is_guess:
        draft.servers = Size(stated, stated)
    elif stated and stated.number != draft.servers.known.number:
        _report_overridden(draft, "servers", draft.servers.known)


def _share_machines(draft: Draft) -> None:
    if draft.servers:
        candidates, servers = draft.size.running.number, draft.servers.known.number
    elif draft.system == "sentinel":
        candidates, servers = draft.numbers["replicas"].number + 1, draft.size.running.number
    else:
        return
    draft.shared_machines = found = shared_machines(draft, candidates, servers)
    if stated := _get_stated(draft, "shared_machines"):
        # Containers that the files show to be apart may still run on the same machines.
        least = 0 if found.is_guess else found.number
        number = min(max(least, stated.number), candidates, servers)
        draft.shared_machines = replace(stated, number=number)
        if number != stated.number:
            _report_overridden(draft, "shared_machines", replace(found, number=number))


def _get_stated(draft: Draft, key: str) -> Count | None:
    return Count(draft.statements[key].value, "stated") if key in draft.statements else None


def _report_overridden(draft: Draft, key: str, used: Count) -> None:
    draft.report("option-overridden", used.location, stated=draft.statements[key].text, value=used.number)


def _choose_representative(members: list[Draft]) -> Draft:
    """Return the member that stands for its cluster, and add the findings of the others to it.

    That is the first member that cannot be simulated, or else one with the most common values.
    """
    refused = next((member for member in members if member.refusals), None)
    if refused:
        refused.refusals = [refusal for member in members for refusal in member.refusals]
        return refused
    # Patroni's members share the settings of the one that creates the cluster, so the others need none.
    creators = [
        member
        for member in members
        if member.system == "patroni"
        if member.settings["ttl"].origin == "default" or member.written.keys() - {"watchdog"}
    ]
    compared = creators or members
    values = [tuple(member.values.items()) for member in compared]
    usual = compared[values.index(Counter(values).most_common(1)[0][0])]
    for member in members:
        known = [(finding.code, finding.fields) for finding in usual.findings]
        usual.findings += [
            finding for finding in member.findings if (finding.code, finding.fields) not in known
        ]
    for member in compared:
        for key, setting in member.settings.items():
            other = usual.settings.get(key, setting)
            if setting.value != other.value and "guessed" not in (setting.origin, other.origin):
                location = setting.location or member.location
                usual.report("members-differ", location, setting=setting.spelled(), usual=other.text())
    return usual


def _may_be_replicated(draft: Draft) -> bool:
    workload = draft.process and draft.process.workload
    most = workload.autoscaler["maxReplicas"].count if workload else None
    return (most or 0) > 1 or draft.is_replicated


def _choose_refusal(draft: Draft) -> FileFinding:
    """Return the one refusal that is reported. It asks for the missing keys of all of them."""
    reason = draft.refusals[0]
    if draft.status != "disabled":
        reason = next((refusal for refusal in draft.refusals if status_of([refusal]) == "invalid"), reason)
    elif draft.switch and _may_be_replicated(draft):
        return FileFinding("election-off", {"switch": draft.switch}, location=reason.location)
    if reason.missing:
        missing = tuple(dict.fromkeys(key for refusal in draft.refusals for key in refusal.missing))
        return replace(reason, missing=missing)
    return reason
