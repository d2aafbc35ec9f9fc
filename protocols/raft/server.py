"""One Raft server, in the order of Figure 2 of the paper, with the switches that real systems add.

A switch is a condition in the rule that it changes. Where it needs a state of its own, the server owns an
object, which is None while the switch is off: `membership`, `check_quorum`, `reads`, `transfer`, `pipeline`.

An election begins in `_on_election_timer`, and each voter decides in `reason_to_refuse`. With `pre_vote` a
server first asks which others would vote for it: `_become_pre_candidate`. Only a majority lets it go on.

§ is a section of Ongaro and Ousterhout, USENIX ATC 2014, and "Dissertation" is Ongaro, 2014.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from itertools import filterfalse
from typing import Any, Literal

from protocols.api import Entry, Group, Handler, Host, NodeId, Reply, Request
from protocols.client_sessions import NEW, NOOP, STALE, KeyValue, Machine
from protocols.raft.idle import IdleConnections
from protocols.raft.interfaces import Part, Role
from protocols.raft.log import Appended, HardState, Log, RaftStorage, SnapshotTaken, Truncated
from protocols.raft.membership import Configuration, Membership, first_configuration
from protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TransferRequestVote,
)
from protocols.raft.parameters import RaftParameters, heartbeat, priorities
from protocols.raft.pipeline import Pipeline
from protocols.raft.reads import Reads
from protocols.raft.service import Member, NoService, Proposal, Propose, Proposed, Service
from protocols.raft.timers import CheckQuorum, ElectionTimer
from protocols.raft.transfer import Transfer


class Raft:
    """One incarnation of one server; implements `protocols.api.Process` and `protocols.raft.service.Member`.

    It keeps and changes `storage`, so that it must be a fresh one or a copy.
    """

    __slots__ = (
        "_ack", "_announced", "_has_service", "_heartbeat_timer", "_heeds_answers", "_heeds_commits",
        "_heeds_progress", "_median", "_note_appended", "_note_applied", "_note_committed", "_number",
        "_parts", "_proposed", "_taken", "accepted", "check_quorum", "commit_index", "configuration",
        "current_term", "election_timer", "handlers", "host", "id", "idle", "in_flight", "last_applied",
        "leader_id", "log", "machine", "match_index", "members", "membership", "next_index", "parameters",
        "peers", "pipeline", "pre_votes", "priorities", "reads", "role", "service", "snapshot",
        "snapshot_sent_at", "started_at", "transfer", "transferee", "voted_for", "votes", "waiting",
    )  # fmt: skip

    # State --------------------------------------------------------------------------------------

    def __init__(
        self,
        host: Host,
        group: Group,
        parameters: RaftParameters,
        storage: RaftStorage,
        machine: Callable[[], Machine] = KeyValue,
        service: Callable[[Member, Any], Service] = NoService,
    ) -> None:
        self.host, self.id, self.parameters = host, host.id, parameters
        # Persistent state on all servers.
        self.current_term: int = storage.current_term
        self.voted_for: NodeId | None = storage.voted_for
        self.log: Log = storage.log
        self.snapshot: SnapshotTaken | None = storage.snapshot
        # Volatile state on all servers. A snapshot covers only what was committed and applied.
        self.commit_index = self.last_applied = storage.log.snapshot_index
        self.role: Role = "follower"
        self.leader_id: NodeId | None = None
        self.votes: set[NodeId] = set()  # the servers that voted for this one in the current term
        self.pre_votes: set[NodeId] = set()  # the servers that would vote for it in the next term
        # The last answer to a leader. It is sent again as long as nothing changes.
        self._ack = AppendEntriesReply(self.current_term, True, -1, 0, 0)
        # Volatile state on leaders, made anew at each election. `match_index` includes the leader: its own
        # copy of an entry counts when it is durable.
        self.next_index: dict[NodeId, int] = {}
        self.match_index: dict[NodeId, int] = {}
        self.in_flight: dict[NodeId, int] = {}  # the last index that was sent and not answered; 0: none
        self.snapshot_sent_at: dict[NodeId, int] = {}  # for each follower that has not answered a snapshot
        self.accepted: dict[tuple[NodeId, int], int] = {}  # the index of each request that is not applied yet
        self.waiting: dict[int, NodeId] = {}  # the client that waits for the entry at an index
        self.transferee: NodeId | None = None  # the follower that is to take the leadership over
        self._announced: dict[NodeId, int] = {}  # the commit index that each follower was told at once
        # The members come before the state machine: a snapshot holds both.
        self.peers: tuple[NodeId, ...] = ()
        first = first_configuration(parameters, group.servers)
        self.set_configuration(first)
        changes = parameters.membership != "fixed"
        self.membership = Membership(self, first, self.set_configuration) if changes else None
        self.machine = machine()
        if self.snapshot is not None:
            self._load(self.snapshot)
        # The service, and its proposals by number: what to call, and the leader that was asked.
        self._proposed: dict[int, tuple[Proposed, NodeId]] = {}
        self._taken: set[tuple[NodeId, int]] = set()  # what others proposed to this leader, in this term
        self._number = 0
        self.service = service(self, parameters)
        self._has_service = service is not NoService
        self.priorities = priorities(parameters, group.servers)
        self._make_parts()

    def _make_parts(self) -> None:
        """Make the timers, the objects of the switches, and the table of handlers."""
        host, parameters = self.host, self.parameters
        self._note_appended = host.noter("appended")
        self._note_committed = host.noter("committed")
        self._note_applied = host.noter("applied")
        timer = self.election_timer = ElectionTimer(self, self._on_election_timer)
        self._heartbeat_timer = timer.in_ticks(host.timer("heartbeat", self._on_heartbeat_timer))
        self.check_quorum = CheckQuorum(self, timer) if parameters.check_quorum else None
        self.reads = None if parameters.reads == "log" else Reads(self, timer, self.check_quorum)
        self.transfer = Transfer(self, timer, self.reads) if parameters.leadership_transfer else None
        self.pipeline = Pipeline(self) if parameters.pipeline > 1 or parameters.batch_delay else None
        self.idle = IdleConnections(self) if parameters.idle_timeout else None
        self.handlers: dict[type, Handler] = {
            AppendEntries: self.on_append_entries,
            AppendEntriesReply: self.on_append_entries_reply,
            RequestVote: self.on_request_vote,
            RequestVoteReply: self.on_request_vote_reply,
            TransferRequestVote: self.on_request_vote,
            PreVote: self.on_pre_vote,
            PreVoteReply: self.on_pre_vote_reply,
            InstallSnapshot: self.on_install_snapshot,
            InstallSnapshotReply: self.on_install_snapshot_reply,
            Request: self.on_request,
            Propose: self.on_propose,
        }
        self._heeds_answers = self.check_quorum is not None or self.membership is not None
        self._heeds_progress = parameters.announce_commits or parameters.leadership_transfer
        heeding = (self.reads, self.membership)
        self._heeds_commits = parameters.announce_commits or any(part is not None for part in heeding)
        parts = (self.service, self.check_quorum, self.membership, self.reads, self.transfer, self.idle)
        self._parts: list[Part] = [part for part in parts if part is not None]
        for part in self._parts:
            self.handlers.update(part.handlers)  # a service may take a message from Raft

    def start(self) -> None:
        """Begin as a follower (§5.2), in the term and with the log that the disk remembers."""
        self.started_at = self.host.now()
        self.host.note("term_seen", self.current_term)
        if self.snapshot is not None:
            self.host.note("restored", self.snapshot.last_included_index, self.snapshot.last_included_term)
        self.election_timer.reset()
        if self.idle is not None:
            self.idle.start()
        self.service.start()
        if self.membership is not None:
            self.membership.tell()

    # AppendEntries RPC --------------------------------------------------------------------------

    def on_append_entries(self, source: NodeId, message: AppendEntries) -> None:
        """Handle AppendEntries (Figure 2, receiver implementation 1-5)."""
        # This path is the busiest one, with each command on each follower: it makes few calls.
        term = message.term
        if (term != self.current_term or source != self.leader_id) and not self.follow(source, term):
            if term < self.current_term:
                self.host.send(source, AppendEntriesReply(self.current_term, False, 0, 0, 0))
            return
        timer, log = self.election_timer, self.log
        draw, contact = timer.draw, timer.contact  # `timer.draw()` would look for a method first
        contact(draw(timer.shortest, timer.longest))
        match = message.prev_log_index
        if (match != log.last_index or message.prev_log_term != log.last_term) and not self._agrees(message):
            self._refuse(source, match)
            return
        entries = message.entries
        if entries:
            if match == log.last_index:
                self._append(entries)
            else:
                self._store_overlap(match, entries)
            match += len(entries)
        # Commit what the leader has, as far as this log certainly agrees with it (receiver 5).
        commit = message.leader_commit
        if commit > match:
            commit = match
        if commit > self.commit_index:
            self.commit(commit)
        ack = self._ack
        if ack.match_index != match:
            ack = self._ack = AppendEntriesReply(term, True, match, 0, 0)
        self.host.send(source, ack)

    def follow(self, source: NodeId, term: int) -> bool:
        """Follow `source` if it leads in `term`, and return whether it does (receiver 1)."""
        if term < self.current_term:
            return False
        if term == self.current_term and source == self.leader_id:
            return True
        if term > self.current_term or self.role == "candidate":
            self.become_follower(term, "higher_term")
        elif self.role == "leader":
            # Two leaders in one term: a disk has lied. Raft does not say what to do. This leader does not
            # help the other one, and the invariants report it.
            return False
        self.role = "follower"
        self.leader_id = source
        self.host.note("leader_known", source, term)
        self._give_up_proposals(source)
        return True

    def _agrees(self, message: AppendEntries) -> bool:
        """Return whether the log agrees with the leader's at prev_log_index (receiver 2)."""
        # What the snapshot covers is committed, so that the leader's log has the same there.
        index = message.prev_log_index
        return index < self.log.snapshot_index or self.log.has(index, message.prev_log_term)

    def _refuse(self, source: NodeId, prev_log_index: int) -> None:
        """Say where the leader should try next: at the first entry of the conflicting term (§5.3)."""
        if prev_log_index > self.log.last_index:
            index, term = self.log.last_index + 1, 0
        else:
            index = self.log.first_index_of_term_at(prev_log_index)
            term = self.log.term_at(index)
        self.host.send(source, AppendEntriesReply(self.current_term, False, 0, index, term))

    def _store_overlap(self, prev_index: int, entries: tuple[Entry, ...]) -> None:
        """Append what is not there yet, and truncate only where there is a conflict (receiver 3 and 4).

        A message may be older than the log. Entries that agree stay, with those after them: the leader may
        have counted them already.
        """
        log = self.log
        for known, entry in enumerate(entries):
            index = prev_index + 1 + known
            if index >= log.first_index and not log.has(index, entry.term):
                if index <= log.last_index:
                    self._truncate_from(index)
                self._append(entries[known:])
                return

    def _truncate_from(self, index: int) -> None:
        self.log.truncate_from(index)
        self.host.note("truncated", index)
        self.host.save(Truncated(index))
        if self.membership is not None:
            self.membership.truncated(index)

    def _append(self, entries: tuple[Entry, ...]) -> None:
        log = self.log
        prev_index, prev_term = log.last_index, log.last_term
        log.append(entries)
        self._note_appended(prev_index, prev_term, entries)
        self.host.save(Appended(prev_index, entries))
        if self.membership is not None:
            self.membership.appended(prev_index + 1, entries)

    # RequestVote RPC, and PreVote ---------------------------------------------------------------

    def reason_to_refuse(self, message: RequestVote) -> str:
        """Decide on a vote: return why the candidate does not get it, or "" if it does.

        The answer to a `PreVote` follows the same rules and one more: no vote while this server hears a
        leader (Dissertation §9.6). With `voter_stickiness` that rule holds for a `RequestVote` too.
        """
        if message.term < self.current_term:
            return "TERM_STALE"
        if (type(message) is PreVote or self._is_sticky(message)) and self._hears_leader():
            return "HEARD_LEADER"
        if message.term == self.current_term and self.voted_for not in (None, message.candidate):
            return "LEADER" if self.role == "leader" else "VOTED"
        return "" if self._is_up_to_date(message) else "LOG_STALE"

    def _is_up_to_date(self, message: RequestVote) -> bool:
        """Return whether the candidate's log is at least as up to date as this server's (§5.4.1)."""
        log = self.log
        return (message.last_log_term, message.last_log_index) >= (log.last_term, log.last_index)

    def _is_sticky(self, message: RequestVote) -> bool:
        """Return whether this server ignores the candidate while it hears a leader (Dissertation §4.2.3).

        It does so with `voter_stickiness`, unless the leader itself asked for the campaign. With
        `reads: lease` it does so in the current term too: it may have heard of that term from others, while
        the leader of an earlier one counts on its vote.
        """
        is_new = message.term > self.current_term or self.parameters.reads == "lease"
        return self.parameters.voter_stickiness and is_new and type(message) is not TransferRequestVote

    def _hears_leader(self) -> bool:
        """Return whether this server leads, or heard a leader within the shortest election timeout.

        A leader's lease counts on its voters. With `reads: lease` they therefore also wait in later terms,
        and for one timeout after a start.
        """
        if self.role == "leader":
            return True
        heard = self.election_timer.has_heard_leader()
        if self.parameters.reads == "lease":
            return heard or self.host.now() - self.started_at < self.election_timer.shortest
        return heard and self.leader_id is not None

    def on_request_vote(self, source: NodeId, message: RequestVote) -> None:
        """Handle RequestVote (Figure 2, receiver implementation 1 and 2): decide, save the vote, answer."""
        reason = self.reason_to_refuse(message)
        if reason == "HEARD_LEADER":  # the candidate gets no answer, and its term does not count
            self.host.note("vote_refused", message.candidate, message.term, reason)
            return
        if message.term > self.current_term:
            # The new term and the vote in it become durable in one record.
            self.become_follower(message.term, "higher_term", None if reason else message.candidate)
        elif not reason and self.voted_for is None:
            self.voted_for = message.candidate
            self._save_hard_state()
        if reason:
            self.host.note("vote_refused", message.candidate, message.term, reason)
        else:
            self.election_timer.reset()
            self.host.note("vote_granted", message.candidate, message.term)
        self.host.send(source, RequestVoteReply(self.current_term, not reason))

    def on_pre_vote(self, source: NodeId, message: PreVote) -> None:
        """Say whether the candidate would get this server's vote in its next term (Dissertation §9.6).

        Nothing changes here, neither term, vote nor timer. A grant carries the term of the question. A
        refusal carries this server's term, so that the candidate can catch up.
        """
        reason = self.reason_to_refuse(message)
        if reason == "HEARD_LEADER" and self._is_sticky(message):
            return  # no answer, as to a RequestVote
        term = self.current_term if reason else message.term
        self.host.send(source, PreVoteReply(term, not reason))

    # Rules for all servers ----------------------------------------------------------------------

    def commit(self, index: int) -> None:
        """Commit up to `index`, and apply what that adds, in order and once (all servers 1)."""
        first_index, log = self.last_applied + 1, self.log
        self.commit_index = index
        self._note_committed(index, self.current_term)
        if index == first_index:  # mostly; a slice would cost more than applying the entry
            entries: tuple[Entry, ...] = (log.entries[index - log.first_index],)
        else:
            entries = log.slice(first_index, index)
        self._note_applied(first_index, entries)
        awaited = self._has_service or self.role == "leader"
        for entry in entries:
            self.last_applied += 1
            if awaited or type(entry.command) is not Request:
                self._apply(entry)
            else:
                self.machine.apply(entry.command)  # a request that nothing here waits for
        limit = self.parameters.snapshot_entries
        if limit and index - log.snapshot_index >= limit:
            self._take_snapshot()
        if self._heeds_commits:
            self._heed_commit()

    def _heed_commit(self) -> None:
        """Do what the switches want after each commit."""
        if self.parameters.announce_commits and self.role == "leader":
            self._announce(self.peers)
        if self.reads is not None:
            self.reads.committed()
        if self.membership is not None:
            self.membership.committed()

    def _apply(self, entry: Entry) -> None:
        """Apply an entry, and tell the client and the services that wait for its result."""
        index, command, result = self.last_applied, entry.command, None
        if type(command) is Request:
            result = self.machine.apply(command)
            self.accepted.pop((command.client, command.serial), None)
            source = self.waiting.pop(index, None)
            if source is not None:
                self._answer(source, command, result)
        elif type(command) is Proposal:
            result = None if command.command == NOOP else self.machine.execute(command.command)
            if command.origin == self.id and command.serial in self._proposed:
                then, _ = self._proposed.pop(command.serial)
                then("ok", result)
        if self._has_service:
            self.service.applied(index, entry, result)

    def update_term(self, term: int) -> None:
        """Become a follower if a message shows a higher term (all servers 2)."""
        if term > self.current_term:
            self.become_follower(term, "higher_term")

    def _set_term(self, term: int, voted_for: NodeId | None) -> None:
        """Begin `term` in memory; the caller saves it before it sends anything."""
        self.current_term, self.voted_for = term, voted_for
        self.leader_id = None
        self._ack = AppendEntriesReply(term, True, -1, 0, 0)
        self.host.note("term_seen", term)
        self.election_timer.begin_term()

    def _save_hard_state(self) -> None:
        self.host.save(HardState(self.current_term, self.voted_for))

    def set_configuration(self, configuration: Configuration) -> None:
        """Let these members decide from now on."""
        self.configuration = configuration
        self.members = configuration.members
        self.peers = tuple(node for node in self.members if node != self.id)
        self._median = len(self.peers) // 2

    def is_quorum(self, acks: Container[NodeId]) -> bool:
        """Return whether these servers are enough to win an election, or to confirm a leader."""
        return self.configuration.is_quorum(acks)

    def voting_peers(self) -> tuple[NodeId, ...]:
        """Return the other servers that have a vote."""
        return tuple(node for node in self.configuration.deciding if node != self.id)

    # Followers ----------------------------------------------------------------------------------

    def _on_election_timer(self) -> None:
        """Campaign: no server leads, or none won (followers 2, candidates 4)."""
        if self.parameters.polled_contact and self.election_timer.has_heard_leader():
            self.election_timer.reset()
        elif self.priorities[self.id] > 0 and self.may_campaign():
            self._campaign()
        else:
            # It waits for others, but sends clients to no leader that it has not heard for so long.
            self.leader_id = None
            self.election_timer.reset()

    def become_follower(self, term: int, reason: str, voted_for: NodeId | None = None) -> None:
        """Follow in `term`, the current one or a later one, in which the vote goes to `voted_for`.

        In the current term the vote stays what it was: it could otherwise be given twice.
        """
        led = self.role == "leader"
        if led and self.pipeline is not None:
            self.pipeline.send_batch()  # all that is in the log must be saved before anything follows it
        self.role = "follower"
        if term > self.current_term:
            self._set_term(term, voted_for)
            self._save_hard_state()
        if led:
            self._stop_leading(reason)

    def _stop_leading(self, reason: str) -> None:
        self._heartbeat_timer.cancel()
        # A leader has no election timer running. Others keep theirs, which only a leader or a vote moves.
        self.election_timer.reset()
        self.host.follow(reason)
        # This server can no longer say what becomes of the requests in its log.
        for index, source in self.waiting.items():
            self.reply(source, self.log.entry(index).command, "unknown", None)
        self.waiting.clear()
        self.accepted.clear()
        for part in self._parts:
            part.stopped_leading()

    # Candidates ---------------------------------------------------------------------------------

    def campaign(self) -> None:
        """Stand for election at once, as if the election timer had fired (etcd: `Campaign`).

        With `reads: lease` that is refused while a leader may count on this server's vote.
        """
        promised = self.parameters.reads == "lease" and self._hears_leader()
        if self.role != "leader" and self.may_campaign() and not promised:
            self._campaign()

    def may_campaign(self) -> bool:
        """Return whether this server may lead at all (etcd: `promotable`)."""
        return self.membership is None or self.membership.may_campaign()

    def _campaign(self) -> None:
        """Start an election; with `pre_vote`, first ask whether it can be won."""
        if self.parameters.pre_vote:
            self._become_pre_candidate()
        else:
            self.become_candidate()

    def _become_pre_candidate(self) -> None:
        """Ask which servers would vote for this one in the next term (Dissertation §9.6).

        Term and vote stay what they are.
        """
        if self.role != "pre_candidate":
            self.role = "pre_candidate"
            self.leader_id = None
        self.pre_votes = {self.id}
        self.election_timer.reset()
        if self.is_quorum(self.pre_votes):
            self.become_candidate()
        else:
            self._request_votes(PreVote, self.current_term + 1)

    def on_pre_vote_reply(self, source: NodeId, message: PreVoteReply) -> None:
        """Count the servers that would vote for this one; with a majority, start the election."""
        if not message.vote_granted:
            self.update_term(message.term)
        elif self.role == "pre_candidate" and message.term == self.current_term + 1:
            self.pre_votes.add(source)
            if self.is_quorum(self.pre_votes):
                self.become_candidate()

    def become_candidate(self, request: type[RequestVote] = RequestVote) -> None:
        """Start an election (candidates 1).

        With `overlap_own_vote` the requests leave before the own vote is durable. They still wait for what
        was saved before, such as the log that they describe. After a crash this server may have forgotten the
        campaign, and vote for another candidate of that term. That is safe: its own vote counts only when it
        is durable, and what a leader sends waits for the same (README.md).
        """
        self.role = "candidate"
        self.votes = set()
        self._set_term(self.current_term + 1, self.id)
        self.host.note("campaigned", self.current_term)
        self.host.note("vote_granted", self.id, self.current_term)
        self.election_timer.reset()
        if self.parameters.overlap_own_vote:
            self._request_votes(request, self.current_term)
            self._save_hard_state()
        else:
            self._save_hard_state()
            self._request_votes(request, self.current_term)
        self.host.send(self.id, RequestVoteReply(self.current_term, True))

    def _request_votes(self, request: type[RequestVote], term: int) -> None:
        message = request(term, self.id, self.log.last_index, self.log.last_term)
        for peer in self.voting_peers():
            if self.idle is None or self.idle.gets_through(peer):
                self.host.send(peer, message)

    def on_request_vote_reply(self, source: NodeId, message: RequestVoteReply) -> None:
        """Count a vote of the current term (candidates 2); the own one arrives here once it is durable.

        Nobody leads without it: after a crash it could lead in that term again, with other entries.
        """
        if message.term != self.current_term:
            self.update_term(message.term)
        elif message.vote_granted and self.role == "candidate":
            self.votes.add(source)
            if self.id in self.votes and self.is_quorum(self.votes):
                self._become_leader()

    # Leaders ------------------------------------------------------------------------------------

    def _become_leader(self) -> None:
        self.role = "leader"
        self.leader_id = self.id
        self.election_timer.cancel()
        self.next_index, self.match_index, self.in_flight = {}, {self.id: 0}, {}
        self.snapshot_sent_at, self._announced, self._taken = {}, {}, set()
        for peer in self.peers:
            self.begin_replication(peer)
        # A retry of a request that an earlier leader left in the log is not appended again.
        first_index = self.last_applied + 1
        for index, entry in enumerate(self.log.slice(first_index, self.log.last_index), first_index):
            if type(entry.command) is Request:
                self.accepted[entry.command.client, entry.command.serial] = index
        self.host.lead(self.current_term)
        self.host.note("leader_known", self.id, self.current_term)
        # Without an entry of its own term it could commit nothing that earlier leaders left (§5.4.2, §8).
        self.replicate(NOOP)
        self._heartbeat_timer.set(heartbeat(self.parameters))
        self._give_up_proposals(self.id)
        self.service.became_leader(self.current_term)
        if self.check_quorum is not None:
            self.check_quorum.became_leader()

    def begin_replication(self, peer: NodeId) -> None:
        """Begin to send the log to a follower of which nothing is known."""
        self.next_index[peer] = self.log.last_index + 1
        self.match_index[peer] = self.in_flight[peer] = 0
        self.snapshot_sent_at.pop(peer, None)
        if self.pipeline is not None:
            self.pipeline.forget(peer)
        if self.check_quorum is not None:
            self.check_quorum.begin_with(peer)

    def on_request(self, source: NodeId, request: Request) -> None:
        """Append a client's command (leaders 2), unless that was done before (§8) or it only reads."""
        if self.role != "leader" or self.transferee is not None:
            self.reply(source, request, "not_leader", None)
            return
        if self.reads is not None and self.machine.readable(request.command):
            self.reads.answer(source, request)
            return
        result = self.machine.recall(request)
        if result is not NEW:
            self._answer(source, request, result)
            return
        index = self.accepted.get((request.client, request.serial))
        if index is None:
            index = self.log.last_index + 1
            self.accepted[request.client, request.serial] = index
            self.waiting[index] = source
            self.replicate(request)
        else:
            self.waiting[index] = source

    def replicate(self, command: object) -> None:
        """Append an entry to the log of this leader, and send it to the followers."""
        log = self.log
        entries = (Entry(self.current_term, command),)
        prev_index, prev_term = log.last_index, log.last_term
        log.append(entries)
        self._note_appended(prev_index, prev_term, entries)
        if self.pipeline is None or command is NOOP or not self.pipeline.delays():
            self.send_and_save(prev_index, entries)

    def send_and_save(self, prev_index: int, entries: tuple[Entry, ...]) -> None:
        """Write the newest entries while they are on their way to the followers (Dissertation §10.2.1).

        The message to this server itself arrives when they are durable: only then its own copy counts.
        """
        # Where older entries are under way, the new ones wait for the answer.
        self.send_entries(filterfalse(self.in_flight.get, self.peers))
        self.host.save(Appended(prev_index, entries))
        last_index = prev_index + len(entries)
        self.host.send(self.id, AppendEntriesReply(self.current_term, True, last_index, 0, 0))

    def _on_heartbeat_timer(self) -> None:
        """Send heartbeats (leaders 1), and again all that was not answered since the last ones."""
        self._heartbeat_timer.set(heartbeat(self.parameters))
        if self.pipeline is not None:
            self.pipeline.forget_all()
        if self.reads is None:
            self.send_entries(self.peers, beat=True)
        else:
            self.reads.beat()

    def send_entries(self, peers: Iterable[NodeId], beat: bool = False) -> None:
        """Send to each follower what its log lacks, as far as is known (leaders 3).

        Where that is nothing, the message is a heartbeat. Followers with the same next_index get the very
        same message.
        """
        if self.pipeline is not None and self.pipeline.window > 1:
            self.pipeline.send(peers, beat)
            return
        shared_index = 0
        for peer in peers:
            index = self.next_index[peer]
            if index != shared_index:
                if index <= self.log.snapshot_index:
                    self.send_snapshot(peer)
                    continue
                shared_index, message = index, self.entries_from(index)
            if message.entries:
                self.in_flight[peer] = index - 1 + len(message.entries)
            self.host.send(peer, message)

    def entries_from(self, index: int) -> AppendEntries:
        """Return the message with the entries from `index` on, as many as one may have."""
        log, prev_index = self.log, index - 1
        if prev_index == log.last_index:
            return AppendEntries(self.current_term, prev_index, log.last_term, (), self.commit_index)
        if index == log.last_index:  # mostly
            entries: tuple[Entry, ...] = (log.entries[-1],)
        else:
            entries = log.slice(index, prev_index + self.parameters.max_entries_per_message)
        return AppendEntries(
            self.current_term, prev_index, log.term_at(prev_index), entries, self.commit_index
        )

    def on_append_entries_reply(self, source: NodeId, message: AppendEntriesReply) -> None:
        """Handle the answer of a follower, or the news that the entries are on this server's own disk."""
        if message.term != self.current_term or self.role != "leader":
            self.update_term(message.term)
            return
        if self._heeds_answers and not self._heed_answer(source):
            return
        match, last_index = message.match_index, self.log.last_index
        if not message.success:
            self._on_refusal(source, message)
        elif match != last_index or match != self.match_index[source]:  # else it answers a heartbeat
            # More than there is: a disk lied, and this server forgot what it led to in this term.
            self._on_ack(source, match if match <= last_index else last_index)

    def _heed_answer(self, source: NodeId) -> bool:
        """Note that `source` was heard, and return whether it is still a member."""
        if self.check_quorum is not None:
            self.check_quorum.hear(source)
        return self.membership is None or source == self.id or source in self.peers

    def _on_ack(self, source: NodeId, match: int) -> None:
        """Note how far `source` has the log, durably, and send what comes next (leaders 3)."""
        if self.pipeline is not None:
            self.pipeline.on_ack(source, match)
        # An answer may be older than one that came before it: nothing ever moves back.
        last_index = self.log.last_index
        if match > self.match_index[source]:
            self.match_index[source] = match
            if match > self.commit_index:
                self._advance_commit_index()
        if source == self.id:
            return
        next_index, in_flight = self.next_index, self.in_flight
        if next_index[source] <= match:
            next_index[source] = match + 1
        if match >= in_flight[source]:
            in_flight[source] = 0
            if self.snapshot_sent_at:
                self.snapshot_sent_at.pop(source, None)
            if next_index[source] <= last_index:
                self.send_entries((source,))
        if self._heeds_progress:
            self._follow_up(source)

    def _follow_up(self, source: NodeId) -> None:
        """Tell a follower what was committed while something was under way to it, or to take over."""
        if self.parameters.announce_commits and self.role == "leader":
            self._announce((source,))
        if source == self.transferee and self.match_index[source] == self.log.last_index:
            self.host.send(source, TimeoutNow(self.current_term))

    def _on_refusal(self, source: NodeId, message: AppendEntriesReply) -> None:
        """Back up next_index to where the logs may agree, and try again (§5.3).

        A refusal that brings nothing new is older than what is known: it starts no further attempt.
        """
        index = min(self.next_index[source], self._back_up(source, message))
        index = max(index, self.match_index[source] + 1)
        backs_up = index < self.next_index[source] and source not in self.snapshot_sent_at
        if self.pipeline is not None:
            self.pipeline.on_refusal(source, backs_up)
        if backs_up:
            self.next_index[source] = index
            self.send_entries((source,))

    def _back_up(self, source: NodeId, message: AppendEntriesReply) -> int:
        """Return the index after the last entry of the conflicting term, or the follower's first of it."""
        log = self.log
        index = self.next_index[source] - 1
        while index >= log.first_index and log.term_at(index) > message.conflict_term:
            index -= 1
        if index >= log.first_index and log.term_at(index) == message.conflict_term:
            return index + 1
        return message.conflict_index

    def _advance_commit_index(self) -> None:
        """Commit what a majority has, if it is of the current term (leaders 4, §5.4.2)."""
        if self.membership is None:
            index = sorted(self.match_index.values())[self._median]  # `committed_index`, spelled out
        else:
            index = self.configuration.committed_index(self.match_index)
        if index > self.commit_index and self.log.term_at(index) == self.current_term:
            self.commit(index)

    def has_committed_in_term(self) -> bool:
        """Return whether an entry of the current term is committed: then this leader knows all commits."""
        return self.log.term_at(self.commit_index) == self.current_term

    def _announce(self, peers: Iterable[NodeId]) -> None:
        """Say at once what is committed, where nothing is under way (etcd: bcastAppend after maybeCommit)."""
        commit, last_index = self.commit_index, self.log.last_index
        for peer in peers:
            idle = not self.in_flight[peer] and self.next_index[peer] > last_index
            if idle and self._announced.get(peer, 0) < commit:
                self._announced[peer] = commit
                self.send_entries((peer,))

    # Snapshots (§7, Figure 13) ------------------------------------------------------------------

    def _take_snapshot(self) -> None:
        if self.pipeline is not None:
            self.pipeline.send_batch()
        index, state = self.last_applied, self.machine.snapshot()
        if self.membership is not None:
            state = self.membership.snapshot(state)
        self.snapshot = SnapshotTaken(index, self.log.term_at(index), state)
        self.host.save(self.snapshot)
        self.log.compact(index, self.snapshot.last_included_term)

    def _load(self, snapshot: SnapshotTaken) -> None:
        state = snapshot.state
        if self.membership is not None:
            state = self.membership.restore(state, snapshot.last_included_index)
        self.machine.restore(state)

    def send_snapshot(self, peer: NodeId) -> None:
        """Send the whole snapshot. While it is under way, which may take long, send heartbeats."""
        snapshot, now, sent_at = self.snapshot, self.host.now(), self.snapshot_sent_at.get(peer)
        assert snapshot is not None, f"a log that begins at {self.log.first_index} has a snapshot"
        index, term = snapshot.last_included_index, snapshot.last_included_term
        if sent_at is not None and now - sent_at < self.election_timer.longest:
            self.host.send(peer, AppendEntries(self.current_term, index, term, (), self.commit_index))
            return
        self.snapshot_sent_at[peer] = now
        self.in_flight[peer] = index
        self.host.send(peer, InstallSnapshot(self.current_term, index, term, snapshot.state))

    def on_install_snapshot(self, source: NodeId, message: InstallSnapshot) -> None:
        """Handle InstallSnapshot (Figure 13, receiver implementation 1 and 5-8)."""
        if not self.follow(source, message.term):
            if message.term < self.current_term:
                self.host.send(source, InstallSnapshotReply(self.current_term, 0))
            return
        timer = self.election_timer
        timer.reset()
        # An older snapshot would take the state machine back. All that it covers is committed here anyway.
        if message.last_included_index > self.commit_index:
            self._restore(message)
        self.host.send(source, InstallSnapshotReply(message.term, message.last_included_index))
        if timer.notes_contacts:  # with a draw of its own, on which recorded runs depend
            timer.contact(timer.draw(timer.shortest, timer.longest))

    def _restore(self, message: InstallSnapshot) -> None:
        """Replace the state machine and the log by the snapshot, but for entries that follow it."""
        log, index, term = self.log, message.last_included_index, message.last_included_term
        if log.last_index > self.commit_index and not log.has(index, term):
            self.host.note("truncated", self.commit_index + 1)
        self.snapshot = SnapshotTaken(index, term, message.state)
        self.host.save(self.snapshot)
        log.compact(index, term)
        self._load(self.snapshot)
        self.commit_index = self.last_applied = index
        self.host.note("restored", index, term)
        self.service.restored(index)
        if self.membership is not None:
            self.membership.tell()

    def on_install_snapshot_reply(self, source: NodeId, message: InstallSnapshotReply) -> None:
        """Handle the answer to InstallSnapshot, which says the same as a success of AppendEntries."""
        reply = AppendEntriesReply(message.term, True, message.match_index, 0, 0)
        self.on_append_entries_reply(source, reply)

    # Clients (§8) -------------------------------------------------------------------------------

    def _answer(self, source: NodeId, request: Request, result: Any) -> None:
        # STALE: the client had given the request up, and what became of it is forgotten.
        if result is STALE:
            self.reply(source, request, "unknown", None)
        else:
            self.reply(source, request, "ok", result)

    def reply(
        self, source: NodeId, request: Request, outcome: Literal["ok", "not_leader", "unknown"], value: Any
    ) -> None:
        """Answer a client; see `protocols.api.Reply`."""
        reply = Reply(request.client, request.serial, outcome, value, self.leader_id, self.current_term)
        self.host.send(source, reply)

    # A service beside the state machine (`protocols.raft.service`) ------------------------------

    @property
    def is_leader(self) -> bool:
        """Return whether this server thinks that it leads."""
        return self.role == "leader"

    def propose(self, command: Any, then: Proposed | None = None) -> int:
        """Replicate `command`, through the leader if that is another server; see `Member.propose`."""
        number, leader = self.next_number(), self.leader_id
        if leader is None or self.transferee is not None:
            if then is not None:
                then("not_leader", None)
            return number
        if then is not None:
            self._proposed[number] = then, leader
        proposal = Proposal(self.id, number, command)
        if leader == self.id:
            self.replicate(proposal)
        else:
            self.host.send(leader, Propose(proposal, self.current_term))
        return number

    def on_propose(self, source: NodeId, message: Propose) -> None:
        """Append what another server proposes to the leader of this term, once."""
        proposal = message.proposal
        is_new = message.term == self.current_term and (proposal.origin, proposal.serial) not in self._taken
        if is_new and self.role == "leader" and self.transferee is None:
            self._taken.add((proposal.origin, proposal.serial))
            self.replicate(proposal)

    def read_index(self, then: Callable[[bool], None]) -> int:
        """Call `then(True)` when a read of the machine is linearizable; see `Member.read_index`."""
        if self.reads is not None:
            return self.reads.read_index(then)
        # What was committed before the no-op is applied before it.
        return self.propose(NOOP, lambda outcome, result: then(outcome == "ok"))

    def reads_alone(self) -> bool:
        """Return whether a read is answered now without asking anybody."""
        return self.role == "leader" and self.reads is not None and self.reads.lease_holds()

    def abandon(self, number: int) -> None:
        """Do not call back any more for that proposal or read."""
        self._proposed.pop(number, None)
        if self.reads is not None:
            self.reads.abandon(number)

    def next_number(self) -> int:
        """Return a number that no incarnation of this server has used: entries of the last one may come."""
        self._number = max(self._number + 1, self.host.now())
        return self._number

    def _give_up_proposals(self, leader: NodeId | None) -> None:
        """Give up what another leader than `leader` was handed: it may or may not be in a log."""
        for number in [n for n, (_, handed) in self._proposed.items() if handed != leader]:
            then, _ = self._proposed.pop(number)
            then("unknown", None)
        if self.reads is not None:
            self.reads.give_up(leader)

    def resign(self) -> None:
        """Hand the leadership to the best follower, where leadership can be handed over."""
        if self.transfer is not None and self.role == "leader":
            self.transfer.begin()
