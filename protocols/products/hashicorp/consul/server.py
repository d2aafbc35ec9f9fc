"""A Consul server: its replicated store, its sessions and its blocking queries."""

from collections.abc import Callable
from functools import partial

from protocols.api import (
    DeleteLock,
    Entry,
    Group,
    Handler,
    Host,
    NodeId,
)
from protocols.common.client_sessions import MachineWithSessions
from protocols.common.tcp import Connection, Connections, Timeouts
from protocols.lease.base import RequestId
from protocols.products.hashicorp.consul.messages import (
    Alive,
    Done,
    Get,
    IndirectProbe,
    Key,
    Renew,
    Session,
    Write,
)
from protocols.products.hashicorp.consul.parameters import (
    HOLD_TIMEOUT,
    INVALIDATE_ATTEMPTS,
    INVALIDATE_RETRY_BASE,
    JITTER_FRACTION,
    LOCK_DELAY_MAX,
    PROBE_INTERVAL,
    ConsulLockParameters,
)
from protocols.products.hashicorp.consul.rpc import Failed, Pool, Respond
from protocols.products.hashicorp.raft import HashicorpRaft
from protocols.products.hashicorp.servers import make_autopilot
from protocols.raft.log import RaftStorage
from protocols.raft.server import Raft
from protocols.raft.service import Member, Proposal, Service


class Store:
    """The replicated state: the sessions, and the one that holds the lock."""

    def __init__(self) -> None:
        self.sessions: dict[Session, None] = {}
        self.holder: Session | None = None
        self.index = 0

    def apply(self, asked: Write) -> Done | Failed:
        """Execute a command. For release, delete and destroy, `ok` tells whether it freed the lock."""
        session = asked.session
        holder = self.holder
        if asked.operation == "create":
            self.sessions[session] = None
        elif asked.operation == "acquire":
            if session not in self.sessions:
                return Failed(asked.request, "invalid session")
            self.holder = holder or session
        elif holder == session:
            self.holder = None
        if asked.operation == "destroy":
            self.sessions.pop(session, None)
        if self.holder != holder:
            self.index += 1
        return Done(asked.request, session in (holder, self.holder), self.index)

    def snapshot(self) -> tuple[tuple[Session, ...], Session | None, int]:
        """Return the whole state."""
        return tuple(self.sessions), self.holder, self.index

    def restore(self, state: tuple[tuple[Session, ...], Session | None, int]) -> None:
        """Replace the whole state by a snapshot."""
        sessions, self.holder, self.index = state
        self.sessions = dict.fromkeys(sessions)


class Endpoints(Service):
    """The API of a server. A follower forwards requests; the leader also times sessions and probes agents.

    An agent outlives the contender on its machine, so the machine's kernel stands in for it: a probe is a
    connection request, and the refusal is the answer.
    """

    def __init__(self, member: Member, parameters: ConsulLockParameters) -> None:
        self.member = member
        self.host = self.member.host
        self.parameters = parameters
        self.pool = Pool(self.host, self.serve)
        self.after = self.pool.alarms.after
        self._gossip = Connections(self.host, lambda *_: None, self._on_probe_ended, lambda service: False)
        self.handlers: dict[type, Handler] = {
            IndirectProbe: lambda source, asked: self._probe(asked.node),
            Alive: self._on_alive,
            DeleteLock: self._on_delete_lock,
        }
        self._is_ready = False  # it leads, and has applied all that earlier leaders committed
        self._renewed_at: dict[Session, int] = {}
        self._delayed_until = 0
        self._blocked: dict[RequestId, tuple[Get, Respond]] = {}
        self._replicating: dict[RequestId, Callable[[bool], None]] = {}  # requests that wait for a majority
        self._unanswered: dict[NodeId, int] = {}  # the number of probes in a row
        self._probes = self.host.timer("probe", self._probe_all)

    @property
    def store(self) -> Store:
        """The state, as far as this server has applied the log."""
        store: Store = self.member.machine.machine  # type: ignore[attr-defined]
        return store

    def start(self) -> None:
        """Skip the wait for the first election: the servers of a real cluster are up before its clients."""
        if self.member.current_term == 0 and self.host.id == self.member.members[0]:
            self.after(0, self.member.campaign)

    def on_step_down(self) -> None:
        """Stop all timers, and fail what needs a majority. Blocking queries keep waiting."""
        self._is_ready = False
        self._renewed_at.clear()
        self._unanswered.clear()
        self._probes.cancel()
        for then in [*self._replicating.values()]:
            then(False)

    def on_apply(self, index: int, entry: Entry, result: object) -> None:
        """Start the timers of new sessions and the lock-delay, and answer blocking queries."""
        if not self._is_ready and self.member.is_leader and entry.term == self.member.current_term:
            self._is_ready = True
            for session in self.store.sessions:  # a new leader gives every session its full time
                self._renew(session)
            if self.store.sessions:
                self.host.narrate(
                    "restarted the timers of all sessions, giving them {lasts_ns}",
                    lasts_ns=self.parameters.session_expires_after,
                )
            if self.parameters.serf_health:
                self._probes.set(self.host.random.randrange(0, PROBE_INTERVAL))
        if type(entry.command) is Proposal and type(asked := entry.command.command) is Write:
            if asked.operation == "create" and self._is_ready:
                self._renew(asked.session)
            elif asked.operation == "destroy" and isinstance(result, Done) and result.ok:
                self._delayed_until = self.host.now() + min(self.parameters.lock_delay, LOCK_DELAY_MAX)
            elif asked.operation == "delete" and isinstance(result, Done) and result.ok:
                _, serial = asked.request
                self.host.note("lock_deleted", serial, asked.session.node)
            if asked.operation == "destroy" and self._is_ready:
                self._note_if_last(asked.session)
            self.on_restore(index)

    def _on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """As the leader, delete the key if one of the owners holds it, as `consul kv delete` does."""
        holder = self.store.holder
        if self._is_ready and holder is not None and holder.node in command.owners:
            self.member.propose(Write((0, command.serial), "delete", holder))

    def _note_if_last(self, destroyed: Session) -> None:
        if all(session.node != destroyed.node for session in self.store.sessions):
            self.host.note("lease_observed", destroyed.node, 0)

    def on_restore(self, index: int) -> None:
        """Answer the blocking queries that the state has overtaken."""
        for request in [r for r, (asked, _) in self._blocked.items() if asked.index != self.store.index]:
            self._unblock(request)

    def serve(self, asked: Write | Renew | Get, respond: Respond, held_ns: int = 0) -> None:
        """Execute a request, forward it to the leader, or hold it for a while if there is none."""
        leader = self.member.leader_id
        if self._is_ready:
            self._execute(asked, respond)
        # Gossip removes a dead server, often before Raft has stopped calling it the leader.
        elif (
            leader
            and leader != self.host.id
            and not self.pool.is_given_up(leader, self.parameters.failed_after)
        ):
            self.pool.call(leader, asked, respond)
        elif held_ns >= HOLD_TIMEOUT:
            respond(Failed(asked.request, "no cluster leader"))
        else:
            delay_ns = self.host.random.randrange(1, HOLD_TIMEOUT // JITTER_FRACTION)
            self.after(delay_ns, partial(self.serve, asked, respond, held_ns + delay_ns))

    def _execute(self, asked: Write | Renew | Get, respond: Respond) -> None:
        def then(is_done: bool, result: object = None) -> None:
            if self._replicating.pop(asked.request, None) is None:
                return
            if is_done and isinstance(asked, Get):
                self._read(asked, respond)
            else:
                respond(result if is_done else Failed(asked.request, "leadership lost"))

        if isinstance(asked, Renew):
            self._renew(asked.session)
            respond(Done(asked.request, asked.session in self.store.sessions))
        elif isinstance(asked, Get):
            if asked.consistent:
                self._replicating[asked.request] = then
                self.member.read_index(then)
            else:
                self._read(asked, respond)
        elif asked.operation == "acquire" and self.host.now() < self._delayed_until:
            self.host.narrate(
                "refused the lock, because the lock-delay had {lasts_ns} left",
                lasts_ns=self._delayed_until - self.host.now(),
            )
            respond(Done(asked.request, False))
        else:
            self._replicating[asked.request] = then
            self.member.propose(asked, lambda outcome, result: then(outcome == "ok", result))

    def _read(self, asked: Get, respond: Respond) -> None:
        self._blocked[asked.request] = asked, respond
        if asked.index == self.store.index:
            jitter_ns = self.host.random.randrange(0, asked.wait // JITTER_FRACTION + 1)
            self.after(asked.wait + jitter_ns, partial(self._unblock, asked.request))
        else:
            self._unblock(asked.request)

    def _unblock(self, request: RequestId) -> None:
        if request in self._blocked:
            self._blocked.pop(request)[1](Key(request, self.store.holder, self.store.index))

    def _renew(self, session: Session) -> None:
        now = self._renewed_at[session] = self.host.now()
        self.host.note("lease_observed", session.node, self.parameters.session_expires_after)

        def expire() -> None:
            if self._renewed_at.get(session) == now:
                if session in self.store.sessions:
                    self.host.note("session_expired", session)
                    self.host.narrate(
                        "invalidated the session of {client} after {silence_ns} without a renewal",
                        client=session.node,
                        silence_ns=self.host.now() - now,
                        lasts_ns=self.parameters.lock_delay,
                    )
                self._invalidate(session)

        self.after(self.parameters.session_expires_after, expire)

    def _invalidate(self, session: Session) -> None:
        self._renewed_at.pop(session, None)
        if session in self.store.sessions:
            self._destroy(session, attempt=0)

    def _destroy(self, session: Session, attempt: int) -> None:
        """End a session, and try again if Raft refuses, as it does during a transfer (invalidateSession)."""

        def retry(outcome: str, result: object) -> None:
            if outcome != "ok" and attempt + 1 < INVALIDATE_ATTEMPTS:
                self.after(INVALIDATE_RETRY_BASE << attempt, partial(self._destroy, session, attempt + 1))

        if self.member.is_leader:  # a successor times the session anew
            self.member.propose(Write(session.id, "destroy", session), retry)

    def _probe_all(self) -> None:
        """Probe each agent that has a session, and end the sessions of those that have failed."""
        self._probes.set(PROBE_INTERVAL)
        nodes = dict.fromkeys(session.node for session in self.store.sessions)
        self._unanswered = {node: self._unanswered.get(node, 0) + 1 for node in nodes}
        for node, count in self._unanswered.items():
            self._probe(node)
            for server in self.member.peers if count > 1 else ():
                self.host.send(server, IndirectProbe(node))
        limit = 1 + self.parameters.failed_after // PROBE_INTERVAL  # the last probe was sent just now
        for session in [
            session for session in self.store.sessions if self._unanswered[session.node] >= limit
        ]:
            self.host.narrate(
                "invalidated the session of {client}, whose agent had failed", client=session.node
            )
            self._invalidate(session)

    def _probe(self, node: NodeId) -> None:
        self._gossip.open(node, "serf").set_timeouts(Timeouts(user_timeout_ns=self.parameters.failed_after))

    def _on_alive(self, source: NodeId, alive: Alive) -> None:
        self._unanswered.pop(alive.node, None)

    def _on_probe_ended(self, probe: Connection) -> None:
        if probe.failure == "timeout":
            return
        source = probe.peer
        self._unanswered.pop(source, None)
        leader = self.member.leader_id
        if leader is not None and leader != self.host.id:
            self.host.send(leader, Alive(source))


def create_server(
    host: Host,
    group: Group,
    parameters: ConsulLockParameters,
    storage: RaftStorage,
    machine: Callable[[], MachineWithSessions],
) -> Raft:
    """Return a Raft server with the endpoints of Consul."""
    server = HashicorpRaft(host, group, parameters.raft, storage, machine)
    server.attach(make_autopilot(server, parameters.cluster, group))
    return server
