"""Turns drafts into elections: merges the members of a cluster, and adds what the project file states."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import fields, replace

from leadersim._checking.election import SCALES, ConfiguredElection, FileFinding, Location, Options, status_of
from leadersim._checking.project import SKIP, Project, Statement, joined
from leadersim._checking.readers.draft import Draft
from leadersim._checking.readers.processes import ConfiguredProcess, running


def clusters(drafts: Iterable[Draft], processes: list[ConfiguredProcess]) -> Iterator[list[Draft]]:
    """Yield the members of each cluster."""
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
    for members in found.values():
        _count(members, processes)
        yield members


def _count(members: list[Draft], processes: list[ConfiguredProcess]) -> None:
    """Take the number of members from the workloads that run them, unless their configuration has it."""
    if members[0].system == "kubernetes":
        return
    hosts = [each for each in processes if any(each.hosts(member.source) for member in members)]
    count = running([host for host in hosts if members[0].system in host.name] or hosts)
    for member in members:
        if count and (member.members is None or member.may_have_more_members):
            member.members, member.may_have_more_members = max(count, member.members or 0), False


def statements_about(members: list[Draft], project: Project) -> list[Statement]:
    """Return the entries of the project file that name any member of a cluster."""
    found = [s for s in project.statements if any(s.matches(each.name, each.selectors) for each in members)]
    decisive = (s for s in found if s.facts.skip or s.facts.values.keys() & members[0].settings.keys())
    if members[0].is_latent and not any(statement.is_exact for statement in decisive):
        return []
    return found


def completed(
    members: list[Draft], statements: list[Statement], top: Options, given: Options
) -> ConfiguredElection:
    """Return the election of a cluster. `top` has the project's options, and `given` the command line's."""
    stated = {key: statement for statement in statements for key in statement.facts.values}
    for member in members:
        _state_settings(member, stated)
        if member.verify and member.status not in ("invalid", "disabled"):
            member.verify(member)
    draft, first = _representative(members), members[0]
    draft.members = given.members or _stated_count(draft, "members", statements)
    draft.replicas = given.replicas or _stated_count(draft, "replicas", statements)
    if draft.members == 0 and draft.status != "invalid":
        draft.refusals, draft.switch = [], ""
        draft.refuse("disabled", "it is scaled to zero replicas, so no leader is elected")
    if draft.refusals:
        most_replicas = given.members or max(draft.members or 0, draft.most_replicas)
        draft.findings.insert(0, _deciding_refusal(draft, most_replicas))
    return replace(
        ConfiguredElection(**{each.name: getattr(draft, each.name) for each in fields(ConfiguredElection)}),
        name=first.name,
        location=first.location,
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


def _stated_count(draft: Draft, key: str, statements: list[Statement]) -> int | None:
    written: int | None = getattr(draft, key)
    statement = next((each for each in reversed(statements) if getattr(each.facts, key)), None)
    if statement is None:
        return written
    stated: int = getattr(statement.facts, key)
    if written is None or draft.may_have_more_members:
        return stated
    if stated != written:
        location = statement.location(key)
        draft.report("entry-overridden", location, key=key, value=str(written), where=str(draft.location))
    return written


def lines_in_use(election: ConfiguredElection, statements: list[Statement]) -> Iterator[tuple[Location, str]]:
    """Yield the place and key of each stated value that an election has."""
    values = election.values | {"members": election.members, "replicas": election.replicas}
    for each in statements:
        stated = each.facts.values | {"members": each.facts.members, "replicas": each.facts.replicas}
        yield from ((each.location(key), key) for key, value in stated.items() if value == values.get(key))


def _representative(members: list[Draft]) -> Draft:
    """Return the member that stands for its cluster, and add the findings of the others to it.

    That is the first member that cannot be simulated, or else one with the most common values.
    """
    values = [tuple(member.values.items()) for member in members]
    usual = members[values.index(Counter(values).most_common(1)[0][0])]
    refused = next((member for member in members if member.refusals), None)
    if refused:
        refused.refusals = [refusal for member in members for refusal in member.refusals]
        return refused
    for member in members:
        known = [(each.code, each.fields) for each in usual.findings]
        usual.findings += [each for each in member.findings if (each.code, each.fields) not in known]
        for key, setting in member.settings.items():
            other = usual.settings.get(key, setting)
            if setting.value != other.value:
                location = setting.location or member.location
                usual.report("members-differ", location, setting=setting.spelled(), usual=other.text())
    return usual


def _deciding_refusal(draft: Draft, replicas: int) -> FileFinding:
    """Return the one refusal that is reported. It asks for the missing keys of all of them."""
    reason = draft.refusals[0]
    if draft.status != "disabled":
        reason = next((each for each in draft.refusals if status_of([each]) == "invalid"), reason)
    elif draft.switch and replicas > 1:
        return FileFinding("election-off", {"switch": draft.switch}, location=reason.location)
    if reason.missing:
        missing = tuple(dict.fromkeys(key for each in draft.refusals for key in each.missing))
        reason = replace(reason, missing=(SKIP,) if SKIP in missing else missing)
        # A correct repository may leave values open, so that is an error only in a file that was named.
        if reason.code == "value-unresolved" and not draft.document.is_named:
            return replace(reason, code="workload-skipped")
    return reason
