"""Classic bugs in the short protocols of `leadersim.examples`, which the search must find."""

from dataclasses import replace
from math import inf
from typing import Any

from leadersim.examples import lease, raft, zookeeper
from leadersim.protocol import SECOND, NodeId, ProtocolSpec, message


def with_process(spec: ProtocolSpec, process: type, role: str = "contender") -> ProtocolSpec:
    """Return a protocol in which one role has another process."""
    roles = tuple(replace(each, create=process) if each.name == role else each for each in spec.roles)
    return replace(spec, name=process.__name__.lower(), roles=roles)


@message
class PreVote:
    term: int


@message
class PreVoteReply:
    term: int
    granted: bool


class PreVoteDeadlock(raft.Server):
    """A pre-vote of an old term is ignored, and a grant carries the voter's own term (etcd issue 8243)."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.pre_votes: set[NodeId] = set()
        self.handlers |= {PreVote: self.on_pre_vote, PreVoteReply: self.on_pre_vote_reply}

    def start_election(self) -> None:
        self.state, self.pre_votes = "follower", set()
        self.reset_election_timer()
        for server in self.servers:
            self.host.send(server, PreVote(self.current_term + 1))

    def on_pre_vote(self, source: NodeId, request: PreVote) -> None:
        if request.term >= self.current_term:
            self.host.send(source, PreVoteReply(self.current_term, request.term > self.current_term))

    def on_pre_vote_reply(self, source: NodeId, reply: PreVoteReply) -> None:
        if not reply.granted:
            self.observe(reply.term)
        elif self.state == "follower" and reply.term >= self.current_term:
            self.pre_votes.add(source)
            if len(self.pre_votes) > len(self.servers) / 2:
                super().start_election()


class HalfMargin(lease.Contender):
    """The margin allows for the drift of its own clock, but not for that of the server's."""

    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        half_ns = self.parameters.ttl * lease.MAX_DRIFT_PPM // 1_000_000
        super().on_granted(server, replace(reply, asked_at=reply.asked_at + half_ns))


class Immortal(lease.Server):
    """A lease that is read from disk has no expiry until it is renewed."""

    def start(self) -> None:
        if self.lease.holder is not None:
            self.expires_at = 1 << 62


class RenewsLate(lease.Contender):
    """Once it has lost a lease, it renews the following ones too late."""

    has_lost = False

    def on_expiry(self) -> None:
        super().on_expiry()
        self.has_lost = True

    def ask(self) -> None:
        if self.has_lost and self.token is not None:
            self.request_timer.set(self.parameters.ttl)
        else:
            super().ask()


class MissedWakeup(zookeeper.Client):
    """If the znode goes between the failed create and the watch, it waits for a notification."""

    previous = ""

    def on_reply(self, server: NodeId, reply: zookeeper.Reply) -> None:
        if self.request is None or reply.request_id != self.request.request_id:
            return
        if (self.previous, self.request.operation) == ("create", "watch") and reply.zxid is None:
            reply = replace(reply, zxid=-1)
        else:
            self.previous = self.request.operation
        super().on_reply(server, reply)


class CountsFromNewest(lease.Contender):
    """It takes any grant for the reply to its newest request."""

    asked_at = 0

    def ask(self) -> None:
        self.asked_at = self.host.now()
        super().ask()

    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        is_renewal = self.token == reply.token
        super().on_granted(server, replace(reply, asked_at=self.asked_at) if is_renewal else reply)


class ExpiresByWallClock(lease.Server):
    """A lease also ends when its time has passed on the wall clock."""

    wall_expiry = 1 << 62

    def on_acquire(self, contender: NodeId, request: lease.Acquire) -> None:
        if self.host.wall() >= self.wall_expiry:
            self.expires_at = self.host.now()
        super().on_acquire(contender, request)
        if self.lease.holder == contender:
            self.wall_expiry = self.host.wall() + self.ttl


class NoRearm(raft.Server):
    """A leader that steps down does not set its election timer."""

    def observe(self, term: int) -> None:
        steps_down = self.state == "leader" and term > self.current_term
        super().observe(term)
        if steps_down:
            self.election_timer.cancel()


class CountsFromRetry(zookeeper.Client):
    """It counts its session from the last repetition of a request, although the reply may be to the first."""

    def send_request(self) -> None:
        self.asked_at = self.host.now()
        super().send_request()


class GivesUp(zookeeper.Client):
    """It stops after 1,000 repetitions of one request, which take 100 session timeouts."""

    def ask(self, operation: zookeeper.Operation, zxid: int | None = None) -> None:
        self.attempts = 0
        super().ask(operation, zxid)

    def send_request(self) -> None:
        self.attempts += 1
        if self.attempts <= 1000:
            super().send_request()


class TiresOfWaiting(zookeeper.Client):
    """It stops after it has set its watch 300 times, which takes 100 session timeouts."""

    watches = 0

    def ask(self, operation: zookeeper.Operation, zxid: int | None = None) -> None:
        self.watches += operation == "watch"
        if self.watches <= 300:
            super().ask(operation, zxid)


class FallsSilent(raft.Server):
    """It sends only 600 heartbeats, which take 100 of the longest election timeouts."""

    heartbeats = 0

    def send_heartbeats(self) -> None:
        self.heartbeats += 1
        if self.heartbeats % 600:
            super().send_heartbeats()


class StopsCampaigning(raft.Server):
    """It gives up after 100 elections in a row, until it hears from another server."""

    failures = 0

    def start_election(self) -> None:
        self.failures += 1
        if self.failures <= 100:
            super().start_election()

    def become_follower(self) -> None:
        self.failures = 0
        super().become_follower()


class BacksOffForEver(lease.Contender):
    """It waits as long as the server has been silent before it asks again, so each wait doubles."""

    cap: float = inf

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.heard_at = self.host.now()
        self.handlers[lease.Denied] = self.on_reply

    def ask(self) -> None:
        super().ask()
        if self.token is None:
            silence = self.host.now() - self.heard_at
            self.request_timer.set(max(self.parameters.poll_interval, int(min(silence, self.cap))))

    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        self.on_reply(server, reply)
        super().on_granted(server, reply)

    def on_reply(self, server: NodeId, reply: object) -> None:
        self.heard_at = self.host.now()


class LosesJitter(raft.Server):
    """It doubles its timeout after each lost election, up to a cap of a minute that is not random."""

    failures = 0

    def start_election(self) -> None:
        self.failures = min(self.failures + 1, 10) if self.state == "candidate" else 0
        super().start_election()
        if self.state == "candidate":
            timeout = self.host.random.randint(*self.parameters.election_timeout)
            self.election_timer.set(min(timeout << self.failures, 60 * SECOND))


BACKS_OFF_FOR_EVER = with_process(lease.SPEC, BacksOffForEver)
LOSES_JITTER = with_process(raft.SPEC, LosesJitter)
STOPS_CAMPAIGNING = with_process(raft.SPEC, StopsCampaigning)
NO_REARM = with_process(raft.SPEC, NoRearm)
COUNTS_FROM_RETRY = with_process(zookeeper.SPEC, CountsFromRetry)
GIVES_UP = with_process(zookeeper.SPEC, GivesUp)
TIRES_OF_WAITING = with_process(zookeeper.SPEC, TiresOfWaiting)
FALLS_SILENT = with_process(raft.SPEC, FallsSilent)
EXPIRES_BY_WALL_CLOCK = with_process(lease.SPEC, ExpiresByWallClock, "server")
COUNTS_FROM_NEWEST = with_process(lease.SPEC, CountsFromNewest)
PRE_VOTE_DEADLOCK = with_process(raft.SPEC, PreVoteDeadlock)
HALF_MARGIN = with_process(lease.SPEC, HalfMargin)
IMMORTAL = with_process(lease.SPEC, Immortal, "server")
RENEWS_LATE = with_process(lease.SPEC, RenewsLate)
MISSED_WAKEUP = with_process(zookeeper.SPEC, MissedWakeup)
