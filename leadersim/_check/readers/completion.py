"""Turns drafts into elections: merges the members of a cluster, and adds what the project file states."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import fields, replace

from leadersim._check.election import (
    SCALES,
    ConfiguredElection,
    Count,
    FileFinding,
    Location,
    Options,
    Size,
    size_of,
    status_of,
)
from leadersim._check.project import SKIP, Project, Statement, joined
from leadersim._check.readers.draft import Draft
from leadersim._check.readers.placement import count_processes, guessed_servers, link, shared_machines
from leadersim._check.readers.processes import ConfiguredProcess


def clusters(drafts: Iterable[Draft], processes: list[ConfiguredProcess]) -> list[list[Draft]]:
    """Return the members of each cluster of one deployment."""
    found: dict[Hashable, list[Draft]] = {}
    containers: dict[Hashable, Draft] = {}
    for number, draft in enumerate(drafts):
        draft.name = draft.name if draft.name.strip("./") else draft.document.path
        first = containers.setdefault((draft.system, draft.name, draft.location), draft)
        if first is draft or not (draft.process and draft.process.is_in_script):
            key = (draft.system, draft.cluster, draft.status, draft.document.folder)
            found.setdefault(number if draft.cluster is None else key, []).append(draft)
        elif (first.values, first.status) != (draft.values, draft.status):
            first.refusals.clear()
            first.refuse("unresolved", "a script starts it in several ways; write one plain command")
    count_processes(list(found.values()), processes)
    link(list(found.values()), processes)
    return list(found.values())


def statements_about(members: list[Draft], project: Project) -> list[Statement]:
    """Return the entries of the project file that name any member of a cluster."""
    found = [s for s in project.statements if any(s.matches(each.name, each.selectors) for each in members)]
    decisive = (s for s in found if s.facts.skip or s.facts.values.keys() & members[0].settings.keys())
    if members[0].is_latent and not any(statement.is_exact for statement in decisive):
        return []
    return found


def completed(
    members: list[Draft],
    statements: list[Statement],
    top: Options,
    given: Options,
    coordinator: ConfiguredElection | None,
) -> ConfiguredElection:
    """Return the election of a cluster. `top` has the project's options, and `given` the command line's."""
    if coordinator and coordinator.status == "disabled":  # it is scaled to zero
        coordinator = None
    stated = {key: statement for statement in statements for key in statement.facts.values}
    for member in members:
        if coordinator and coordinator.status == "ok":
            member.settings |= {k: each for k, each in coordinator.settings.items() if k in member.optional}
        _state_settings(member, stated)
        if member.verify and member.status not in ("invalid", "disabled"):
            member.verify(member)
    draft, first = _representative(members), members[0]
    _state_counts(draft, statements, given)
    _size_coordinator(draft, statements, coordinator)
    _share_machines(draft, statements)
    if draft.size.running.number == 0 and draft.status != "invalid":
        draft.refusals, draft.switch = [], ""
        draft.refuse("disabled", "it is scaled to zero replicas, so no leader is elected")
    if draft.refusals:
        draft.findings.insert(0, _deciding_refusal(draft))
    return replace(
        ConfiguredElection(**{each.name: getattr(draft, each.name) for each in fields(ConfiguredElection)}),
        name=first.name,
        location=first.location,
        barred=draft.barred if first.system == "sentinel" else sum(each.barred for each in members),
        definitions=len(members) if first.system or first.process else 0,
        paths=first.selectors[:1],
        findings=[replace(each, election=first.name) for each in draft.findings],
        options=joined(top, *(statement.facts.options for statement in statements), given),
    )


def _state_settings(draft: Draft, stated: dict[str, Statement]) -> None:
    """Add the stated settings, and withdraw the refusals that they answer."""
    for key, setting in (draft.optional | draft.settings).items():
        if key not in stated:
            continue
        value, location = stated[key].facts.values[key], stated[key].location(key)
        if value % SCALES.get(setting.unit, 1):
            raise stated[key].error(key, f"expected a whole number of {setting.unit}")
        if setting.location is None:
            draft.settings[key] = replace(setting, value=value, origin="written", location=location)
        elif value != setting.value:
            draft.report(
                "entry-overridden", location, key=key, value=setting.text(), where=str(setting.location)
            )
    unanswered = []
    for reason in draft.refusals:
        missing = tuple(key for key in reason.missing if key not in stated)
        if missing or not reason.missing:
            unanswered.append(replace(reason, missing=missing))
    draft.refusals = unanswered


def _state_counts(draft: Draft, statements: list[Statement], given: Options) -> None:
    """Add the stated numbers of members and replicas, and report those that the files contradict."""
    for key, counts in (("members", draft.counts), ("replicas", draft.replica_counts)):
        stated = _stated(key, statements, getattr(given, key))
        if stated is None or key not in draft.numbers:
            continue
        used = draft.numbers[key]
        # The files of several members show that many. Only the project file can say that some are unused.
        shown = next(
            (each for each in counts if each.source == "guess" and each.number > stated.number), None
        )
        if shown and used.is_guess and not stated.location:
            _report_overridden(draft, key, stated, shown)
            continue
        counts.append(stated)
        # Fewer voters may run than the files list. That is a mistake in the cluster, which the rules report.
        if key == "members":
            used = draft.size.running
        if used.number != stated.number and not used.is_guess:
            counts.pop()
            _report_overridden(draft, key, stated, used)


def _size_coordinator(
    draft: Draft, statements: list[Statement], coordinator: ConfiguredElection | None
) -> None:
    counts, stated = guessed_servers(draft), _stated("servers", statements)
    if counts is None:
        return
    if coordinator:
        counts += coordinator.counts
        draft.coordinator = coordinator.name
    draft.servers = size_of(counts, 3)
    if stated and draft.servers.known.is_guess:
        draft.servers = Size(stated, stated)
    elif stated and stated.number != draft.servers.known.number:
        _report_overridden(draft, "servers", stated, draft.servers.known)


def _share_machines(draft: Draft, statements: list[Statement]) -> None:
    if draft.servers:
        candidates, servers = draft.size.running.number, draft.servers.known.number
    elif draft.system == "sentinel":
        candidates, servers = draft.numbers["replicas"].number + 1, draft.size.running.number
    else:
        return
    draft.shared_machines = found = shared_machines(draft, candidates, servers)
    if stated := _stated("shared_machines", statements):
        # Containers that the files show to be apart may still run on the same machines.
        least = 0 if found.is_guess else found.number
        number = min(max(least, stated.number), candidates, servers)
        draft.shared_machines = replace(stated, number=number)
        if number != stated.number:
            _report_overridden(draft, "shared_machines", stated, replace(found, number=number))


def _stated(key: str, statements: list[Statement], option: int | None = None) -> Count | None:
    """Return the number that the command line gives, or else the last entry of the project file."""
    if option:
        return Count(option, "stated")
    for each in reversed(statements):
        if (number := getattr(each.facts, key)) is not None:
            return Count(number, "stated", each.location(key))
    return None


def _report_overridden(draft: Draft, key: str, stated: Count, used: Count) -> None:
    location = used.location or draft.location
    if stated.location:
        draft.report(
            "entry-overridden", stated.location, key=key, value=str(used.number), where=str(location)
        )
    else:
        draft.report("option-overridden", location, key=key, stated=stated.number, value=used.number)


def lines_in_use(election: ConfiguredElection, statements: list[Statement]) -> Iterator[tuple[Location, str]]:
    """Yield the place and key of each stated value that an election has."""
    values = election.values | {key: count.number for key, count in election.numbers.items()}
    for each in statements:
        stated = each.facts.values | {key: getattr(each.facts, key) for key in election.numbers}
        yield from ((each.location(key), key) for key, value in stated.items() if value == values.get(key))


def _representative(members: list[Draft]) -> Draft:
    """Return the member that stands for its cluster, and add the findings of the others to it.

    That is the first member that cannot be simulated, or else one with the most common values.
    """
    refused = next((member for member in members if member.refusals), None)
    if refused:
        refused.refusals = [refusal for member in members for refusal in member.refusals]
        return refused
    # Patroni's members share the settings of the one that creates the cluster, so the others need none.
    creators = [each for each in members if each.system == "patroni" and each.settings["ttl"].location]
    compared = creators or members
    values = [tuple(member.values.items()) for member in compared]
    usual = compared[values.index(Counter(values).most_common(1)[0][0])]
    for member in members:
        known = [(each.code, each.fields) for each in usual.findings]
        usual.findings += [each for each in member.findings if (each.code, each.fields) not in known]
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


def _deciding_refusal(draft: Draft) -> FileFinding:
    """Return the one refusal that is reported. It asks for the missing keys of all of them."""
    reason = draft.refusals[0]
    if draft.status != "disabled":
        reason = next((each for each in draft.refusals if status_of([each]) == "invalid"), reason)
    elif draft.switch and _may_be_replicated(draft):
        return FileFinding("election-off", {"switch": draft.switch}, location=reason.location)
    if reason.missing:
        missing = tuple(dict.fromkeys(key for each in draft.refusals for key in each.missing))
        reason = replace(reason, missing=(SKIP,) if SKIP in missing else missing)
        # A correct repository may leave values open, so that is an error only in a file that was named.
        if reason.code == "value-unresolved" and not draft.document.is_named:
            return replace(reason, code="workload-skipped")
    return reason
