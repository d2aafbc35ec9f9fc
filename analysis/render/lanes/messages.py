"""The messages of a trace excerpt, each with a short label and its cause."""

from collections import defaultdict, deque
from collections.abc import Container, Mapping, Sequence
from operator import attrgetter

from sim.trace.records import FsyncCompleted, Message, Record, SaveStarted, TimerFired

MAX_MESSAGES = 1500
MAX_LABEL = 40
"""The length to which a label is cut. That of a hosted program can be a whole SQL statement."""
HIDDEN = frozenset({"Acknowledged"})
"""TCP's own messages, which are not shown."""


def messages(details: Sequence[Record], among: Container[str]) -> list[list[object]]:
    """Return [source, target, type, label, outcome, sent, arrived, fields, cause] for each message.

    Only messages between the nodes in `among` are included, and times are in µs. The cause is the index of
    the message that triggered the sender, the name of the timer that did, or None if it precedes the excerpt.
    """
    visible = (record for record in details if type(record) is Message and record.type not in HIDDEN)
    relevant = (record for record in visible if record.source in among and record.target in among)
    sent = sorted(relevant, key=attrgetter("sent_at_ns"))[:MAX_MESSAGES]
    causes = _causes(details, sent)
    return [
        [
            record.source, record.target, record.type, record.label[:MAX_LABEL], record.outcome,
            record.sent_at_ns // 1000, record.at_ns // 1000, shorten_fields(record.fields),
            causes.get((record.source, record.sent_at_ns)),
        ]
        for record in sent
    ]  # fmt: skip


def _causes(details: Sequence[Record], sent: Sequence[Message]) -> dict[tuple[str, int], int | str]:
    """Return what triggered each process at each instant: the index of a message, or the name of a timer.

    Messages sent after a save leave only when the save is durable, so they inherit the cause of the save.
    """
    causes: dict[tuple[str, int], int | str] = {
        (record.node, record.at_ns): record.name for record in details if type(record) is TimerFired
    }
    causes |= {
        (record.target, record.at_ns): i for i, record in enumerate(sent) if record.outcome == "delivered"
    }
    saving: defaultdict[str, deque[int]] = defaultdict(deque)
    for record in details:
        if type(record) is SaveStarted:
            saving[record.node].append(record.at_ns)
        elif type(record) is FsyncCompleted:
            node = record.node
            pending = saving[node]
            saves = [pending.popleft() for _ in range(min(record.records, len(pending)))]
            cause = causes.get((node, saves[-1])) if saves else None
            if cause is not None:
                causes.setdefault((node, record.at_ns), cause)
    return causes


def shorten_fields(fields: Mapping[str, object]) -> dict[str, object]:
    """Return the fields of a message, with long lists replaced by their length."""
    return {
        name: f"{len(value)} items" if isinstance(value, list) and len(value) > 3 else value
        for name, value in fields.items()
    }
