"""Servers of Consul and Nomad that elect themselves, which is safe only in a cluster of one."""

from leadersim._addons.check.readers.documents import ConfigEntry
from leadersim._addons.check.readers.draft import Draft


def ask_for_size(draft: Draft, setting: ConfigEntry) -> None:
    """Drop the size of one that such a setting gives, because the files show further servers."""
    reason = f"{setting.name} makes this server elect itself, but the files show other servers"
    draft.require(["members"], reason, setting.location)


def compare_self_elections(members: list[Draft]) -> None:
    """Ask for the size of a cluster that has several files, of which one makes its server elect itself."""
    settings = [member.self_election for member in members if member.self_election]
    for member in members if settings and len(members) > 1 else ():
        if "members" in member.sizes and member.members <= 1:
            ask_for_size(member, settings[0])


def report_self_election(members: list[Draft]) -> None:
    """Report such servers in a cluster of several. The simulated ones all wait for each other."""
    found = [(member, member.self_election) for member in members if member.self_election]
    if not found or not found[0][0].may_have_several:
        return
    member, setting = found[-1]
    fix = f"Use bootstrap_expect = {member.members} instead."
    if len(found) > 1:
        member.report("several-clusters", setting.location, count=len(found), fix=fix)
    else:
        notice = f"This line makes a server that starts without data elect itself. {fix}"
        member.report_beyond_model("self-election", notice, setting.location)
