"""The data behind the moving view of the cluster: messages, countdowns, and what each node shows over time.

It is all read from a full trace, so it needs nothing of a protocol but its notes and the names of its timers.
The roles of the nodes are those of the lanes. `Animation` in page/src/drawing.ts describes the format; times
are in µs.
"""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

from analysis.measures.state_history import end_ns, nodes_of
from analysis.render.lanes.messages import HIDDEN, MAX_LABEL
from sim.trace.records import (
    BecameLeader,
    BecameServerLeader,
    Campaigned,
    Crashed,
    LostLeadership,
    LostServerLeadership,
    Message,
    Noted,
    Record,
    RunStarted,
    Started,
    TimerFired,
    TimerSet,
    WriteReachedStore,
    get_start,
)
from sim.trace.run_data import Run

TIMERS = {
    # The name that a protocol gives to `host.timer` -> the name on the page.
    "election": "timeout",
    "leader is silent": "timeout",
    "coordinator is silent": "timeout",
    "lease end": "lease",
}
TCP = frozenset({"Open", "Opened", "Reset", "Close", "KeepAliveProbe"})
"""The messages that only open, test and close connections. They are shown, but never slow the playback."""


def window(run: Run, at_us: int, messages: int) -> tuple[int, int]:
    """Return a period that has about this number of messages, two thirds of them before `at_us`."""
    end_us = end_ns(run.records) // 1000
    length_us = end_us * messages // max(messages, run.costs.messages)
    from_us = max(0, min(at_us - length_us * 2 // 3, end_us - length_us))
    return from_us, from_us + length_us


def animation(
    records: Sequence[Record],
    details: Sequence[Record],
    from_us: int,
    to_us: int,
    max_messages: int,
    at_us: int = 0,
) -> dict[str, Any]:
    """Return what happened between two times.

    Args:
        records: The trace events of the whole run.
        details: The details of a full trace, or the result of `sim.excerpt` for these times.
        from_us: The start of the window.
        to_us: Its end.
        max_messages: The window shrinks if it would have more messages than this.
        at_us: A time that stays in the window if it shrinks.
    """
    start = get_start(records)
    nodes = list(dict.fromkeys((*nodes_of(records), *start.resources, *start.clients)))
    index = {node: number for number, node in enumerate(nodes)}
    arrived = (
        record for record in details if type(record) is Message and from_us <= record.at_ns // 1000 <= to_us
    )
    visible = (
        message
        for message in arrived
        if message.type not in HIDDEN and {message.source, message.target} <= index.keys()
    )
    sent = sorted(visible, key=attrgetter("sent_at_ns"))
    before = bisect_right(sent, at_us * 1000, key=attrgetter("sent_at_ns"))
    first = max(0, min(before - max_messages * 2 // 3, len(sent) - max_messages))
    if first > 0:
        from_us = max(from_us, sent[first - 1].sent_at_ns // 1000)
    if first + max_messages < len(sent):
        to_us = min(to_us, max(from_us, sent[first + max_messages].sent_at_ns // 1000))
    service = _lock_service(start)
    kinds: dict[tuple[str, str, bool], int] = {}
    messages = []
    for message in sent[first : first + max_messages]:
        is_minor = message.type in TCP or {message.source, message.target} <= service
        kind = kinds.setdefault((message.label[:MAX_LABEL], message.outcome, is_minor), len(kinds))
        messages.append(
            [
                index[message.source],
                index[message.target],
                kind,
                message.sent_at_ns // 1000,
                message.at_ns // 1000,
            ]
        )
    trace = merge_records(records, details, to_us)
    return {
        "from": from_us,
        "to": to_us,
        "nodes": nodes,
        "kinds": list(kinds),
        "messages": messages,
        "countdowns": countdowns(trace, from_us, to_us),
        "terms": terms(trace, from_us),
        "changes": [*_since(from_us, _changes(trace)), *_since(from_us, _tallies(trace))],
        "writes": [
            [write.resource, write.node, write.at_ns // 1000, write.term, write.accepted, write.is_stale]
            for write in _writes(trace, from_us)
        ],
    }


def _writes(trace: Sequence[Record], from_us: int) -> Iterator[WriteReachedStore]:
    """Yield the writes since `from_us`. Of the earlier ones, a store shows the harmful ones and the last."""
    writes = [record for record in trace if type(record) is WriteReachedStore]
    last = {
        write.resource: write for write in writes if write.at_ns < from_us * 1000 and not _is_harmful(write)
    }
    for write in writes:
        if write.at_ns >= from_us * 1000 or _is_harmful(write) or write is last[write.resource]:
            yield write


def _is_harmful(write: WriteReachedStore) -> bool:
    return write.is_stale or not write.accepted


def _lock_service(start: RunStarted) -> set[str]:
    """Return the servers from which the contenders get a lock. What they tell each other is a detail."""
    return set() if start.replication else {*start.servers} - {*start.contenders, *start.resources}


def merge_records(records: Sequence[Record], details: Sequence[Record], to_us: int) -> list[Record]:
    """Return the trace events and the details up to a time, in the order of their times."""
    both = (record for record in (*records, *details) if record.at_ns // 1000 <= to_us)
    return sorted(both, key=attrgetter("at_ns"))


# Timeouts and leases -----------------------------------------------------------------------------


class _Key(NamedTuple):
    """What identifies a countdown. A client that has restarted has two sessions until the old one expires."""

    node: str  # the one that counts down
    name: str
    holder: str = ""  # of a lease or a session
    session: str = ""


class Countdown(NamedTuple):
    """One run of a timeout or a lease, until it fired or was restarted. Its length is on the node's clock."""

    node: str
    name: str
    holder: str
    from_us: int
    to_us: int
    length_us: int
    has_fired: bool = False


def countdowns(trace: Sequence[Record], from_us: int, to_us: int) -> list[Countdown]:
    """Return the countdowns that ran after `from_us`, in the order of their starts."""
    found: list[Countdown] = []
    running: dict[_Key, int] = {}  # the position in `found`
    for record, key, length_ns in _settings(trace):
        at_us = record.at_ns // 1000
        if key in running:
            index = running.pop(key)
            found[index] = found[index]._replace(to_us=at_us, has_fired=type(record) is TimerFired)
        if length_ns > 0:
            running[key] = len(found)
            found.append(Countdown(key.node, key.name, key.holder, at_us, to_us, length_ns // 1000))
    return [countdown for countdown in found if countdown.to_us > max(from_us, countdown.from_us)]


def _settings(trace: Sequence[Record]) -> Iterator[tuple[Record, _Key, int]]:
    """Yield each record that starts or ends a countdown, with the new length, or 0 if it has ended."""
    clients: dict[str, str] = {}  # by the text of the session's id, which may be a list
    noted: dict[_Key, None] = {}  # the countdowns that are no timers, and so are not cancelled by a crash
    for record in trace:
        match record:
            case TimerSet() if record.name in TIMERS:
                yield record, _Key(record.node, TIMERS[record.name]), record.after_ns
            case TimerFired() if record.name in TIMERS:
                yield record, _Key(record.node, TIMERS[record.name]), 0
            case Noted(note="session_granted", values={"session": session, "client": client}):
                clients[str(session)] = client
            case Noted(note="lease_observed", values={"holder": holder, "length": length_ns}):
                key = _Key(record.node, "lease", holder)
                noted[key] = None
                yield record, key, length_ns
            case Noted(
                note="session_renewed" | "session_inherited" | "session_expired" | "session_closed",
                values={"session": session},
            ) if str(session) in clients:
                key = _Key(record.node, "session", clients[str(session)], str(session))
                noted[key] = None
                yield record, key, record.values.get("length", 0)
            case Crashed() | LostServerLeadership():
                yield from ((record, key, 0) for key in noted if key.node == record.node)


# The state of the nodes --------------------------------------------------------------------------


class Change(NamedTuple):
    """From `at_us` on, `value` is a node's "term", "vote" or "tally", or what it has "committed"."""

    node: str
    what: str
    at_us: int
    value: str | int


def terms(trace: Sequence[Record], from_us: int) -> list[Change]:
    """Return the term of each node at `from_us`, and each later change.

    The client of a lock service has no term, but a token while it leads, which only a store has a use for.
    What the service calls that number, such as a czxid, would mean nothing to a student.
    """
    return _since(from_us, _terms(trace))


def _terms(trace: Sequence[Record]) -> Iterator[Change]:
    start = get_start(trace)
    holders = start.contenders if _lock_service(start) else ()
    for record in trace:
        at_us = record.at_ns // 1000
        match record:
            case BecameLeader() if record.node in holders and start.resources and start.term_name:
                yield Change(record.node, "term", at_us, f"token {record.term}")
            case LostLeadership() if record.node in holders:
                yield Change(record.node, "term", at_us, "")
            case (
                BecameLeader(term=term)
                | BecameServerLeader(term=term)
                | Campaigned(term=term)
                | Noted(note="term_seen" | "leader_known", values={"term": term})
            ) if record.node not in holders and (name := _term_name(start, record.node)):
                yield Change(record.node, "term", at_us, f"{name} {term}")


def _term_name(start: RunStarted, node: str) -> str:
    """Return the protocol's word for a term. The servers of a lock service have terms of their own."""
    return start.term_name if node in start.contenders or start.replication else "term"


def _changes(trace: Sequence[Record]) -> Iterator[Change]:
    """Yield the changes of each process's commit index and vote."""
    for record in trace:
        at_us = record.at_ns // 1000
        match record:
            case Noted(note="committed"):
                yield Change(record.node, "committed", at_us, record.values["index"])
            case Crashed():  # a process learns again what is committed
                yield Change(record.node, "committed", at_us, "")
            case Noted(note="vote_granted"):
                yield Change(record.node, "vote", at_us, record.values["candidate"])
            case Noted(note="leader_known" | "term_seen"):  # that election is over
                yield Change(record.node, "vote", at_us, "")


def _tallies(trace: Sequence[Record]) -> Iterator[Change]:
    """Yield the votes that each candidate has counted. The winner keeps them for as long as it leads."""
    for record in trace:
        at_us = record.at_ns // 1000
        match record:
            case Noted(note="votes_counted", values={"votes": votes, "voters": voters}):
                yield Change(record.node, "tally", at_us, f"{votes} of {voters} votes" if votes else "")
            case Noted(note="pre_votes_counted", values={"votes": votes, "voters": voters}):
                yield Change(record.node, "tally", at_us, f"{votes} of {voters} pre-votes" if votes else "")
            case Noted(note="campaigned") | Started() | LostLeadership() | LostServerLeadership():
                yield Change(record.node, "tally", at_us, "")


def _since(from_us: int, changes: Iterator[Change]) -> list[Change]:
    """Return the last change of each kind up to `from_us`, and the later ones that changed anything."""
    earlier: dict[tuple[str, str], Change] = {}
    values: dict[tuple[str, str], str | int] = {}
    later = []
    for change in changes:
        node, what, at_us, value = change
        if at_us <= from_us:
            earlier[node, what] = change
        elif values.get((node, what)) != value:
            later.append(change)
        values[node, what] = value
    return [*sorted(earlier.values(), key=attrgetter("at_us")), *later]
