"""Tells how leaders lost and gained their role, in the operations of the system.

Each step states what the trace shows. It gives a reason only if the protocol reported that reason.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from analysis.formatting import format_seconds, listed
from analysis.measures.facts import Facts
from analysis.measures.leader_changes import LeaderChange
from leadersim._diagnosis.step import ChainStep, chain_step
from leadersim._diagnosis.traffic import Traffic, between
from protocols.api import SECOND
from sim.trace import records
from sim.trace.records import Followed, Led, Message, Noted, Record, ServiceFollowed, ServiceLed

_REASONS = {
    "higher_term": "chain-higher-term",
    "quorum_lost": "chain-quorum-lost",
    "not enough followers": "chain-quorum-lost",
    "deposed": "chain-deposed",
    "expired": "chain-lease-ran-out",
    "renewal failed": "chain-not-renewed",
    "not renewed": "chain-not-renewed",
    "keep-alive deadline": "chain-not-renewed",
    "lease expired": "chain-learned-of-expiry",
    "session ended": "chain-learned-of-expiry",
    "disconnected": "chain-disconnected",
    "released": "chain-released",
    "resigned": "chain-released",
}
"""The kind of step for each reason that protocols give to `Host.follow`. Any other reason is quoted."""
_STEP_DOWNS = {
    "chain-higher-term": "{node} saw a term above its own term {term}, and stepped down",
    "chain-quorum-lost": "{node} no longer heard from a majority, and stepped down",
    "chain-deposed": "{node} learned of another leader, and stepped down",
    "chain-lease-ran-out": "{node} found by its own clock that its lease had run out, and stepped down",
    "chain-not-renewed": "{node} could not renew its lease, and stepped down",
    "chain-learned-of-expiry": "{node} concluded that its session had ended, and stepped down",
    "chain-disconnected": "{node} lost its connection to the servers, and stepped down",
    "chain-released": "{node} gave up the leadership",
    "chain-stepped-down": "{node} stepped down ({reason})",
}
_HOSTED_WRITE = "Data"
"""The class of the bytes that a hosted program sends and receives, which carry no identifier of a request."""
_SILENCING = ("crash", "pause", "partition")
"""The categories of faults that can keep the messages of a leader from arriving."""
_MAX_ROUND_TRIPS = 4
"""For how many requests of a new leader the notification that started them is looked for."""


class Narrator:
    """Turns the events of one period of a run into steps."""

    def __init__(self, facts: Facts, traffic: Traffic, from_ns: int, to_ns: int) -> None:
        self._facts, self._start, self._traffic = facts, facts.start, traffic
        self._from_ns, self._to_ns = from_ns, to_ns
        self._has_service = self._start.contenders != self._start.servers

    def steps(self) -> Iterator[ChainStep]:
        """Yield the steps of the period. Those of one instant are in the order of cause and effect."""
        yield from self._expired_sessions()
        yield from self._suspicions()
        for change in self._facts.leader_changes:
            if change.new is not None and self._from_ns <= change.new.since_ns <= self._to_ns:
                yield from self._detection(change, change.new.since_ns)
        yield from self._failed_campaigns()
        for record in between(self._facts.run.records, self._from_ns, self._to_ns):
            yield from self._event(record)

    def _event(self, record: Record) -> Iterator[ChainStep]:
        at_ns = record.at_ns
        match record:
            case Led():
                yield from self._takeover(record)
                yield from self._unaware(record)
            case ServiceLed():
                text = f"{record.node} became the leader of the servers in term {record.term}"
                yield chain_step(at_ns, "chain-service-led", text, node=record.node, term=record.term)
            case Followed() | ServiceFollowed() if record.reason != "crashed":  # the crash has its own step
                yield self._step_down(record)
            case records.Resumed() if self._was_replaced_unawares(record.node, at_ns):
                text = f"{record.node} resumed, and had not yet noticed that it had been replaced"
                yield chain_step(at_ns, "chain-resumed-unaware", text, node=record.node)
            case _:
                yield from _report(record)

    # How the old leader lost its role -----------------------------------------------------------

    def _step_down(self, record: Followed | ServiceFollowed) -> ChainStep:
        key = _REASONS.get(record.reason, "chain-stepped-down")
        if record.reason == "expired" and self._traffic.notes("session_renewed", 0, record.at_ns):
            key = "chain-learned-of-expiry"  # where the servers keep sessions, it is one that has expired
        if key == "chain-higher-term" and (message := self._with_higher_term(record)):
            source, label, higher = message.source, message.label, message.fields["term"]
            text = f'{record.node} saw the higher term {higher} in "{label}" from {source}, and stepped down'
            fields = {"node": record.node, "source": source, "label": label, "term": record.term}
            return chain_step(record.at_ns, "chain-higher-term-from", text, **fields, higher=higher)
        fields = {"node": record.node, "term": record.term, "reason": record.reason}
        return chain_step(record.at_ns, key, _STEP_DOWNS[key].format(**fields), **fields)

    def _with_higher_term(self, record: Followed | ServiceFollowed) -> Message | None:
        """Return the message that deposed a leader, if only one node can have sent it."""
        received = self._traffic.received_at(record.node, record.at_ns)
        higher = [each for each in received if _term_of(each) > record.term]
        if len({(each.source, each.label, _term_of(each)) for each in higher}) == 1:
            return higher[0]
        return None

    def _expired_sessions(self) -> Iterator[ChainStep]:
        """Yield the first expiry of each session. Those that a server finds together are one step."""
        first: dict[str, Noted] = {}
        for note in self._traffic.notes("session_expired", self._from_ns, self._to_ns):
            first.setdefault(repr(note.values["session"]), note)
        for (at_ns, server), notes in groupby(first.values(), attrgetter("at_ns", "node")):
            sessions = [note.values["session"] for note in notes]
            owners = {self._traffic.owner_of(each, self._start.contenders, at_ns) for each in sessions}
            nodes = sorted(filter(None, owners))
            if not nodes:
                text = f"{server} found that a session had expired"
                yield chain_step(at_ns, "chain-some-session-expired", text, server=server)
            elif len(nodes) == 1:
                text = f"{server} found that the session of {nodes[0]} had expired"
                yield chain_step(at_ns, "chain-session-expired", text, server=server, node=nodes[0])
            else:
                text = f"{server} found that the sessions of {listed(nodes)} had expired"
                yield chain_step(at_ns, "chain-sessions-expired", text, server=server, nodes=nodes)

    def _suspicions(self) -> Iterator[ChainStep]:
        """Yield when servers first took a leader for down, and first asked for votes to replace it."""
        seen = set()
        for message in between(self._traffic.delivered, self._from_ns, self._to_ns):
            note = self._traffic.note_on(message, "suspecting")
            if note is None:
                continue
            leader, agreed = note.values["leader"], note.values["agreed"]
            if (leader, agreed) in seen:
                continue
            seen.add((leader, agreed))
            server = message.source
            if agreed:
                key = "chain-objectively-down"
                text = f"enough servers agreed that {leader} was down, and {server} asked for their votes"
            else:
                key = "chain-subjectively-down"
                text = f"{server} considered {leader} down, and asked the others"
            yield chain_step(message.sent_at_ns, key, text, server=server, node=leader)

    def _detection(self, change: LeaderChange, led_ns: int) -> Iterator[ChainStep]:
        """Yield what the others knew of a leader that a fault had silenced, when they replaced it."""
        onset_ns, old = change.onset_ns, change.old.node
        if change.fault is None or change.fault.category not in _SILENCING or change.planned:
            return
        if self._has_service:
            # An expired session, or the servers' suspicion of a primary, says the same.
            if not (self._start.replication or self._traffic.notes("session_expired", onset_ns, led_ns)):
                yield from self._silence(change, self._start.servers, led_ns)
            return
        campaigns = between(self._facts.of(records.Campaigned), onset_ns, led_ns)
        first = next((each for each in campaigns if each.node != old), None)
        if first is None:
            return
        node, at_ns = first.node, first.at_ns
        if closing := self._traffic.first_closing(old, node, onset_ns, at_ns):
            duration = (at_ns - closing.at_ns) / SECOND
            text = (
                f"{node} had lost its connection to {old} {format_seconds(duration)} earlier, "
                "and started an election"
            )
            yield chain_step(at_ns, "chain-connection-lost", text, node=node, leader=old, duration=duration)
        else:
            yield from self._silence(change, [node], at_ns)

    def _silence(self, change: LeaderChange, listeners: Sequence[str], at_ns: int) -> Iterator[ChainStep]:
        """Yield a step if nothing that the old leader had sent since the fault had reached these nodes."""
        last = self._traffic.last_heard(change.old.node, listeners, at_ns)
        if last is None or last.sent_at_ns > change.onset_ns or last.at_ns >= at_ns:
            return
        node, leader, duration = last.target, last.source, (at_ns - last.at_ns) / SECOND
        silence = format_seconds(duration)
        if self._has_service:
            key = "chain-servers-heard-nothing"
            text = f'no server had heard from {leader} since its "{last.label}" {silence} earlier'
        else:
            key = "chain-heard-nothing"
            text = f"{node} had heard nothing from {leader} for {silence}, and started an election"
        yield chain_step(at_ns, key, text, node=node, leader=leader, label=last.label, duration=duration)

    def _unaware(self, led: Led) -> Iterator[ChainStep]:
        """Yield the running nodes that still considered themselves leader when their successor began."""
        for old in self._facts.leaderships:
            overlaps = old.node != led.node and old.from_ns < led.at_ns < old.to_ns
            if overlaps and not self._is_paused(old.node, led.at_ns):
                text = f"{old.node} still considered itself leader of term {old.term}"
                yield chain_step(led.at_ns, "chain-unaware", text, node=old.node, term=old.term)

    def _was_replaced_unawares(self, node: str, at_ns: int) -> bool:
        """Return whether a node goes on leading after this instant, although it has had a successor."""
        leaderships = self._facts.leaderships
        for own in leaderships:
            if own.node == node and own.from_ns < at_ns < own.to_ns:
                return any(own.from_ns < other.from_ns <= at_ns for other in leaderships)
        return False

    def _is_paused(self, node: str, at_ns: int) -> bool:
        for record in reversed(between(self._facts.run.records, 0, at_ns)):
            if isinstance(record, records.Paused | records.Resumed | records.Started) and record.node == node:
                return isinstance(record, records.Paused)
        return False

    # How the successor got it -------------------------------------------------------------------

    def _failed_campaigns(self) -> Iterator[ChainStep]:
        """Yield one step for all the elections that nobody won between two changes of role.

        A candidate is known by its vote for itself. Where all nodes campaign in each election, none fails.
        """
        kinds = (ServiceLed, ServiceFollowed) if self._has_service else (Led, Followed)
        changes = [record for record in self._facts.run.records if isinstance(record, kinds)]
        won = {record.term for record in changes if isinstance(record, Led | ServiceLed)}
        # A node that was cut off has raised its term before the period in which that does harm.
        times_ns = [record.at_ns for record in changes]
        since_ns = max((at_ns for at_ns in times_ns if at_ns < self._from_ns), default=0)
        for until_ns in [*(at_ns for at_ns in times_ns if self._from_ns <= at_ns < self._to_ns), self._to_ns]:
            failed = [
                note
                for note in self._traffic.notes("vote_granted", since_ns, until_ns - 1)
                if note.values["candidate"] == note.node and note.values["term"] not in won
            ]
            if failed:
                yield _campaigns(failed)
            since_ns = until_ns

    def _takeover(self, led: Led) -> Iterator[ChainStep]:
        if not self._has_service:
            yield self._election(led)
            return
        fields = {"node": led.node, "term": led.term}
        for message in self._traffic.received_at(led.node, led.at_ns):
            if message.source not in self._start.servers:
                continue
            if self._traffic.note_on(message, "promoting"):
                text = f"{message.source} promoted {led.node} ({message.label})"
                yield chain_step(led.at_ns, "chain-promoted", text, server=message.source, **fields)
                return
            yield from self._notification(message)
            if request := self._request_before(message):
                text = f'{led.node} became leader in term {led.term} after its request "{request.label}"'
                yield chain_step(led.at_ns, "chain-acquired", text, label=request.label, **fields)
                return
        yield became_leader(led.at_ns, led.node, led.term)

    def _election(self, led: Led) -> ChainStep:
        votes = self._traffic.notes("vote_granted", 0, led.at_ns)
        wanted = {"candidate": led.node, "term": led.term}
        voters = sorted({vote.node for vote in votes if vote.values == wanted} - {led.node})
        if voters:
            text = f"{led.node} was elected leader in term {led.term}; {listed(voters)} had voted for it"
            return chain_step(led.at_ns, "chain-elected", text, node=led.node, term=led.term, voters=voters)
        return became_leader(led.at_ns, led.node, led.term)

    def _request_before(self, reply: Message) -> Message | None:
        """Return the request of a reply or, for a hosted program, its last request to that server."""
        if reply.type != _HOSTED_WRITE:
            return self._traffic.request_of(reply)
        earlier = self._traffic.sent_by(reply.target, reply.sent_at_ns)
        return next((each for each in earlier if each.target == reply.source), None)

    def _notification(self, message: Message) -> Iterator[ChainStep]:
        """Yield the notification, such as a watch event, with which the exchange up to `message` began."""
        for _ in range(_MAX_ROUND_TRIPS):
            if self._traffic.note_on(message, "notifying"):
                fields = {"node": message.target, "server": message.source, "label": message.label}
                text = f'{message.target} received "{message.label}" from {message.source}'
                yield chain_step(message.at_ns, "chain-notified", text, **fields)
                return
            request = self._traffic.request_of(message)
            received = self._traffic.received_at(request.source, request.sent_at_ns) if request else []
            if len(received) != 1:
                return
            message = received[0]


def became_leader(at_ns: int, node: str, term: int) -> ChainStep:
    """Return the step in which a node became leader, without saying how."""
    return chain_step(at_ns, "chain-led", f"{node} became leader in term {term}", node=node, term=term)


def _term_of(message: Message) -> int:
    term = message.fields.get("term")
    return term if isinstance(term, int) else -1


def _campaigns(failed: Sequence[Noted]) -> ChainStep:
    nodes, term = sorted({note.node for note in failed}), max(note.values["term"] for note in failed)
    if len(failed) == 1:
        text = f"{nodes[0]} campaigned in term {term}, and did not win"
        return chain_step(failed[0].at_ns, "chain-campaign-failed", text, node=nodes[0], term=term)
    text = (
        f"from here on, {listed(nodes)} campaigned {len(failed):,} times without success, up to term {term}"
    )
    return chain_step(
        failed[0].at_ns, "chain-campaigns-failed", text, nodes=nodes, count=len(failed), term=term
    )


def _report(record: Record) -> Iterator[ChainStep]:
    """Yield the step of a trace event that needs no context, if it has one."""
    at_ns = record.at_ns
    match record:
        case records.Exited():
            text = f"{record.node} exited ({record.reason})"
            yield chain_step(at_ns, "chain-exited", text, node=record.node, reason=record.reason)
        case records.StartRefused():
            text = f"{record.node} could not start ({record.reason})"
            yield chain_step(at_ns, "chain-start-refused", text, node=record.node, reason=record.reason)
        case records.ProcessRaised():
            text = f"{record.node} raised {record.exception}"
            yield chain_step(at_ns, "chain-raised", text, node=record.node, exception=record.exception)
        case records.Logged():
            text = f'{record.program} on {record.node} logged "{record.message}"'
            yield chain_step(
                at_ns, "chain-logged", text, node=record.node, program=record.program, line=record.message
            )
        case records.MembersChanged() if not record.outgoing:
            text = f"the voting members changed to {listed(record.voters)}"
            yield chain_step(at_ns, "chain-members", text, voters=list(record.voters))
