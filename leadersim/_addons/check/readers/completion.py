"""Turns drafts into elections: merges the members of a cluster, and adds what `--set` states."""

from dataclasses import fields, replace

from analysis.grouping import group_by
from leadersim._addons.check.election import SCALES, ConfiguredElection, FileFinding, FileSetting, Options
from leadersim._addons.check.readers.draft import NO_MACHINE, Draft
from leadersim._addons.check.readers.identities import (
    compare_identities,
    list_templates,
    report_shared_by_replicas,
)
from leadersim._addons.check.readers.loopback import report_loopback
from leadersim._addons.check.readers.self_election import compare_self_elections, report_self_election
from leadersim._addons.check.statements import Statement
from sim.errors import UserError
from sim.syntax.base import nearest
from sim.trace.wording import join_words


def group_members(drafts: list[Draft]) -> list[list[Draft]]:
    """Return the members of each cluster."""
    clusters = group_by(drafts, lambda draft: (draft.system, draft.cluster, draft.status == "disabled"))
    for members in clusters.values():
        voters = {voter for member in members for voter in member.voters}
        for key in {key for member in members for key in member.sizes}:
            _share_size(members, key, least=len(voters) if key == "members" else 0)
        compare_self_elections(members)
        members[0].refusals += compare_identities(members)
        hosts = [host for _, host in voters if not NO_MACHINE.fullmatch(host)]
        if len(set(hosts)) < len(hosts):
            members[0].refuse(
                "unsupported",
                "several voters share a host and would fail together, but the simulation treats them as "
                "separate machines",
            )
    return list(clusters.values())


def _share_size(members: list[Draft], key: str, least: int) -> None:
    """Give all members the size that some of their files have, or drop it if they disagree.

    Two lists of three voters can disagree too: a, b, c and a, b, d name at `least` four.
    """
    sizes = [member.sizes[key] for member in members if key in member.sizes]
    given = [size for size in sizes if size.origin != "missing"]
    is_disputed = any(size.value != given[0].value or size.value < least for size in given)
    for size in given:
        if size.value != given[0].value:
            members[0].report(
                "members-differ", size.location, setting=f"{size.value} {size.name}", usual=given[0].value
            )
    for member in members:
        member.sizes[key] = (given or sizes)[0]
        if is_disputed:
            member.require([key], "the files are treated as one cluster, but they list different members")


def assign_statements(clusters: list[list[Draft]], statements: list[Statement], is_strict: bool) -> None:
    """Give each cluster the statements about it. If `is_strict`, raise UserError for one about none."""
    # A statement that names its election comes last, and so wins over a general one.
    for statement in sorted(statements, key=lambda statement: bool(statement.election)):
        named = _select(clusters, statement)
        fitting = [members for members in named if statement.key in members[0].keys]
        lacking = [members for members in fitting if _is_lacking(members, statement.key)]
        # Beside Consul's own file, `members=2` is meant for the Vault that has no size.
        for members in lacking or fitting:
            for member in members:
                member.statements[statement.key] = statement
        if is_strict and not fitting:
            _refuse_unused(statement, clusters, named)


def _is_lacking(members: list[Draft], key: str) -> bool:
    return any(member.lacks(key) for member in members)


def _refuse_unused(statement: Statement, clusters: list[list[Draft]], named: list[list[Draft]]) -> None:
    """Raise UserError for a wrong name or key. An election without settings has another problem to report."""
    if statement.election and not named:
        names = [first.name for first, *_ in clusters]
        raise UserError(f"{statement.origin}: no election has this name{nearest(statement.election, names)}")
    if any(first.settings for first, *_ in named):
        keys = dict.fromkeys(key for first, *_ in named for key in first.keys)
        raise UserError(f"{statement.origin}: no election here has this key{nearest(statement.key, keys)}")


def _select(clusters: list[list[Draft]], statement: Statement) -> list[list[Draft]]:
    """Return the clusters with the name in a statement, or else with that system or part of a name."""
    name = statement.election
    exact = []
    partial = []
    for members in clusters:
        first = members[0]
        if any(member.name == name for member in members):
            exact.append(members)
        elif name in ("", first.system) or f"/{name}/" in f"/{first.name}/":
            partial.append(members)
    return exact or partial


def complete(members: list[Draft], options: Options) -> ConfiguredElection:
    """Return the election of a cluster. If it cannot be simulated, its first finding says why."""
    for member in members:
        _state_settings(member)
        _state_sizes(member)
        report_shared_by_replicas(member)
        is_ready = member.has_all_settings or member.verifies_early
        if member.verify and not member.refusals and is_ready:
            member.verify(member)
    report_loopback(members)
    report_self_election(members)
    draft = _choose_representative(members)
    first = members[0]
    obstacles = _choose_refusal(draft) or _ask_for_missing(members)
    # Beside the file of one member, the path of another would seem to blame that one.
    shows_election = len(members) == 1 or first.name != first.document.path

    election = ConfiguredElection(
        **{each.name: getattr(draft, each.name) for each in fields(ConfiguredElection)}
    )
    election.name = first.name
    election.location = first.location
    election.options = options
    election.notes = draft.notes + list_templates(members)
    election.findings = [
        replace(finding, election=first.name, shows_election=shows_election)
        for finding in obstacles + draft.findings
    ]
    if first.system != "sentinel":  # each sentinel has already counted all servers
        election.never_promoted = sum(member.never_promoted for member in members)
    return election


def _state_settings(draft: Draft) -> None:
    for key, setting in draft.all_settings.items():
        if statement := draft.statements.get(key):
            draft.settings[key] = _state(draft, setting, statement)


def _state_sizes(draft: Draft) -> None:
    for key, size in draft.sizes.items():
        if not (statement := draft.statements.get(key)):
            continue
        are_voters = key == "members" and size.origin == "written" and draft.system != "kubernetes"
        if are_voters and statement.value < size.value:
            draft.absent = size.value - statement.value  # a mistake in the cluster, which the rules report
        elif draft.may_grow and statement.value > size.value:
            draft.sizes[key] = _state(draft, size.as_missing(), statement)
        else:
            draft.sizes[key] = _state(draft, size, statement)


def _state(draft: Draft, setting: FileSetting, statement: Statement) -> FileSetting:
    """Return a setting with its stated value. One that a file writes stays as it is."""
    if statement.value % SCALES.get(setting.unit, 1):
        raise UserError(f"{statement.origin}: expected a whole number of {setting.unit}")
    if setting.origin != "written":
        return replace(setting, value=statement.value, origin="stated")
    if statement.value != setting.value:
        draft.report("option-overridden", setting.location, stated=statement.text, value=setting.text())
    return setting


def _choose_representative(members: list[Draft]) -> Draft:
    """Return the member that stands for its cluster, and add the findings of the others to it.

    That is a member that cannot be simulated, or else one with the most common values.
    """
    for member in members:
        if member.refusals:
            return member
    for member in members:
        if not member.has_all_settings:
            return member
    alike = group_by(members, lambda member: tuple(member.values.items()))
    usual = max(alike.values(), key=len)[0]
    for member in members:
        _merge_findings(usual, member)
    return usual


def _merge_findings(usual: Draft, member: Draft) -> None:
    """Add a member's own findings to those of the usual one, and report the settings in which they differ."""
    known = [(finding.code, finding.fields) for finding in usual.findings]
    usual.findings += [finding for finding in member.findings if (finding.code, finding.fields) not in known]
    for key, setting in member.all_settings.items():
        other = usual.all_settings.get(key, setting)
        if setting.value != other.value:
            location = setting.location or member.location
            usual.report("members-differ", location, setting=setting.spelled(), usual=other.text())


def _choose_refusal(draft: Draft) -> list[FileFinding]:
    """Return the one refusal that is reported, if there is any."""
    if draft.switch:  # the election is off, which is a mistake only with several replicas
        if "members" in draft.missing:
            return [_ask(draft, ["members"])]
        if draft.may_have_several:
            return [
                FileFinding("election-off", {"switch": draft.switch}, location=draft.refusals[0].location)
            ]
    return draft.refusals[:1]


def _ask_for_missing(members: list[Draft]) -> list[FileFinding]:
    """Return a finding for each reason for which values are missing. No key is asked for twice."""
    findings: list[FileFinding] = []
    for member in members:
        asked = {key for finding in findings for key in finding.missing}
        keys = [key for key in member.missing if key not in asked]
        findings += [_ask(member, alike) for alike in group_by(keys, member.reasons.get).values()]
    return findings


def _ask(draft: Draft, keys: list[str]) -> FileFinding:
    names = [f"the number of {draft.sizes[key].name}" if key in draft.sizes else key for key in keys]
    text = f"no file or option gives {join_words(names, 'or')}"
    reason, location = draft.reasons.get(keys[0], ("", draft.location))
    if reason:
        text = f"{reason}. Give {join_words(names)}"
    return FileFinding("value-unresolved", {"reason": text}, location=location, missing=tuple(keys))
