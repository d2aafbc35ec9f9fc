"""The messages around a moment of a run, in words, each with what caused it: what the magnifier shows."""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Container, Mapping, Sequence
from operator import attrgetter
from typing import Any

from sim.trace.records import Message, Record, Saved, Synced, TimerFired

MOST = 1500
SAID = {
    # The class of a message: what its sender says. Other classes go by their names.
    "PreVote": "would you?",
    "RequestVote": "vote for me?",
    "AppendEntries": "I lead",
    "Heartbeat": "I lead",
    "Acquire": "may I lead?",
    "Renew": "may I go on?",
    "GetLease": "who leads?",
    "CreateLease": "I lead",
    "UpdateLease": "I lead",
    "Effect": "write",
}
ANSWERS = ("vote_granted", "granted", "renewed", "accepted", "success")
"""Fields of replies that say yes or no. Where Kubernetes refuses a write, the reply has no Lease."""
UNTOLD = frozenset({"Acknowledged"})
"""What TCP says by itself."""


def messages(details: Sequence[Record], among: Container[str]) -> list[list[Any]]:
    """Return [source, target, type, words, outcome, sent, arrived, fields, cause] for each.

    Only what the nodes in `among` say to each other is told; times are µs. The cause is the place of the
    message that reached the sender at that instant, or what it was saving until then; or the name of the
    timer that fired; or None if it lies before.
    """
    found = (one for one in details if type(one) is Message and one.type not in UNTOLD)
    told = (one for one in found if one.source in among and one.target in among)
    sent = sorted(told, key=attrgetter("sent_at_ns"))[:MOST]
    causes = _causes(details, sent)
    return [
        [
            one.source, one.target, one.type, words(one.type, one.fields), one.outcome,
            one.sent_at_ns // 1000, one.at_ns // 1000, shortened(one.fields),
            causes.get((one.source, one.sent_at_ns)),
        ]
        for one in sent
    ]  # fmt: skip


def _causes(details: Sequence[Record], sent: Sequence[Message]) -> dict[tuple[str, int], int | str]:
    """Return what made each process act at each instant: a message, by its place, or a timer.

    What a process sends after a save leaves when the save is durable. So the cause of the save counts then.
    """
    found: dict[tuple[str, int], int | str] = {
        (one.node, one.at_ns): one.name for one in details if type(one) is TimerFired
    }
    found |= {(one.target, one.at_ns): i for i, one in enumerate(sent) if one.outcome == "delivered"}
    saving: defaultdict[str, deque[int]] = defaultdict(deque)
    for one in details:
        if type(one) is Saved:
            saving[one.node].append(one.at_ns)
        elif type(one) is Synced:
            saves = [saving[one.node].popleft() for _ in range(min(one.records, len(saving[one.node])))]
            if saves and (one.node, saves[-1]) in found:
                found.setdefault((one.node, one.at_ns), found[one.node, saves[-1]])
    return found


def words(kind: str, fields: Mapping[str, Any]) -> str:
    """Return what a message says.

    >>> words("RequestVote", {}), words("RenewReply", {"renewed": False}), words("LeaderInfo", {"term": 1})
    ('vote for me?', 'no', 'leader info')
    """
    said = ("lease",) if kind == "WriteReply" else ANSWERS
    answers = [fields[name] for name in said if name in fields]
    if answers:
        return "yes" if answers[0] else "no"
    return SAID.get(kind) or re.sub("(?<=[a-z])(?=[A-Z])", " ", kind).lower()


def shortened(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a message; a long list is replaced by its length."""
    return {
        name: f"{len(value)} items" if isinstance(value, list) and len(value) > 3 else value
        for name, value in fields.items()
    }
