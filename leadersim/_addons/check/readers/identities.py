"""Compares the names, IDs and advertised addresses, which must differ between the members of a cluster.

Two files with one identity are not always two members, since one may be a copy of the other:

    myid    bind
    a  a    10.0.0.1  10.0.0.2    two members share an identity, which is an error
    a  a    10.0.0.1  10.0.0.1    a cloned machine or a copied file, so the check is inconclusive
"""

from __future__ import annotations

import os
from itertools import combinations

from leadersim._addons.check.election import FileFinding, Location
from leadersim._addons.check.readers.draft import Draft, is_placeholder


def compare_identities(members: list[Draft]) -> list[FileFinding]:
    """Return a finding about an identity that two members share, or may share, if there is one."""
    doubts: list[FileFinding] = []
    for first, second in combinations(members, 2):
        for setting in _find_shared(first, second):
            at = second.identities[setting].location
            fields = {"setting": setting, "files": [first.document.path, second.document.path]}
            if _are_distinct(first, second):
                return [FileFinding("duplicate-identity", fields, location=at)]
            if not doubts and not _is_same_line(at, first.identities[setting].location):
                doubts.append(FileFinding("identity-unclear", fields, location=at))
    return doubts


def report_shared_by_replicas(draft: Draft) -> None:
    """Report an identity in a manifest, from which several replicas are started."""
    if draft.system != "kubernetes" or max(draft.members, draft.max_replicas) < 2:
        return
    for setting, node in draft.identities.items():
        if node.text and not is_placeholder(node):
            draft.report("shared-identity", node.location, setting=setting)


def list_templates(members: list[Draft]) -> list[str]:
    """Return a note for each identity that cannot be compared, because its value is filled in later."""
    if len(members) == 1:
        return []
    notes = []
    for member in members:
        for setting, node in member.identities.items():
            note = f"{setting} looks like a placeholder, so it was not compared between the members"
            if is_placeholder(node) and note not in notes:
                notes.append(note)
    return notes


def _find_shared(first: Draft, second: Draft) -> list[str]:
    shared = []
    for setting, node in first.identities.items():
        other = second.identities.get(setting)
        if other and other.text == node.text and not is_placeholder(node):
            shared.append(setting)
    return shared


def _is_same_line(first: Location, second: Location) -> bool:
    """Return whether one line was read twice, as through a link to its file."""
    return first.line == second.line and os.path.realpath(first.file) == os.path.realpath(second.file)


def _are_distinct(first: Draft, second: Draft) -> bool:
    """Return whether two files surely belong to different members."""
    others = second.identities | second.listeners
    for setting, node in (first.identities | first.listeners).items():
        other = others.get(setting)
        if not node or not other or is_placeholder(node) or is_placeholder(other):
            continue
        if node.text != other.text:
            return True
    return False
