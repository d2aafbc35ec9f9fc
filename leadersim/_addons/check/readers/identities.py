"""Compares the names, IDs and advertised addresses, which must differ between the members of a cluster.

Two files with one identity are not always two members, since one may be a copy of the other:

    myid    bind
    a  a    10.0.0.1  10.0.0.2    two members share an identity, which is an error
    a  a    10.0.0.1  10.0.0.1    a cloned machine or a copied file, so the check is inconclusive

Only variables are left out. A word such as `NODE1` may be meant as a placeholder, but is a valid name too.
"""

import os
from itertools import combinations, product

from leadersim._addons.check.election import FileFinding, Location
from leadersim._addons.check.readers.documents import ConfigEntry, printable_path
from leadersim._addons.check.readers.draft import Draft, is_variable


def compare_identities(members: list[Draft]) -> list[FileFinding]:
    """Return a finding about an identity that two members share, or may share, if there is one."""
    doubts: list[FileFinding] = []
    for first, second in combinations(members, 2):
        for earlier, later in _find_shared(first, second):
            files = [printable_path(earlier.location.file), printable_path(later.location.file)]
            fields = {"setting": later.name, "files": list(dict.fromkeys(files))}
            if _are_distinct(first, second):
                return [FileFinding("duplicate-identity", fields, location=later.location)]
            if not doubts and not _is_same_line(earlier.location, later.location):
                doubts.append(FileFinding("identity-unclear", fields, location=later.location))
    return doubts


def report_shared_by_replicas(draft: Draft) -> None:
    """Report an identity in a manifest, from which several replicas are started."""
    if draft.system != "kubernetes" or not draft.may_have_several:
        return
    for setting, node in draft.identities.items():
        if node.text and not is_variable(node):
            draft.report("shared-identity", node.location, setting=setting)


def list_templates(members: list[Draft]) -> list[str]:
    """Return a note for each identity that cannot be compared, because its value is filled in later."""
    if len(members) == 1:
        return []
    notes = []
    for member in members:
        for entry in _list_identities(member) + member.advertised:
            note = f"{entry.name} could not be compared; each member is assumed to fill in a different value"
            if is_variable(entry.node) and note not in notes:
                notes.append(note)
    return notes


def _list_identities(member: Draft) -> list[ConfigEntry]:
    return [ConfigEntry(setting, node) for setting, node in member.identities.items() if node.text]


def _find_shared(first: Draft, second: Draft) -> list[tuple[ConfigEntry, ConfigEntry]]:
    """Return the pairs of settings that give two members the same name, ID or address."""
    pairs = [
        (a, b) for a, b in product(_list_identities(first), _list_identities(second)) if a.name == b.name
    ]
    pairs += product(first.advertised, second.advertised)  # an address is taken, whichever setting gives it
    return [(a, b) for a, b in pairs if a.node.text == b.node.text and not is_variable(a.node)]


def _is_same_line(first: Location, second: Location) -> bool:
    """Return whether one line was read twice, as through a link to its file."""
    return first.line == second.line and os.path.realpath(first.file) == os.path.realpath(second.file)


def _are_distinct(first: Draft, second: Draft) -> bool:
    """Return whether two files surely belong to different members."""
    others = second.identities | second.listeners
    for setting, node in (first.identities | first.listeners).items():
        other = others.get(setting)
        if not node or not other or is_variable(node) or is_variable(other):
            continue
        if node.text != other.text:
            return True
    ours = _list_endpoints(first)
    theirs = _list_endpoints(second)
    return bool(ours - theirs and theirs - ours)


def _list_endpoints(member: Draft) -> set[str]:
    return {entry.node.text for entry in member.advertised if not is_variable(entry.node)}
