"""Invariants about replicated logs, from the append of an entry to its application.

The first four are the log properties of Raft's Figure 3, and the others are conditions on which those depend.
They apply to any protocol that reports events about a log of terms and commands. "Raft" refers to Ongaro and
Ousterhout, "In Search of an Understandable Consensus Algorithm", USENIX ATC 2014.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

from protocols.api import Entry, ReplicatedLog
from sim.invariants.base import Invariant, Window, is_same_entry, show


class LogInvariant(Invariant):
    """A property of a replicated log."""

    def has_checked(self) -> bool:
        """Return whether any node has committed an entry of a log."""
        return self.history.commits.last > 0

    def describe_lack(self) -> str:
        """Ask for a log. An empty one is not the fault of the protocol."""
        if self.history.commits.last or any(
            self.view.durable_log(node) is not None or self.view.log(node) is not None
            for node in self.view.servers
        ):
            return ""
        return "a `log`, and the notes `appended` and `committed`"


class LeaderAppendOnly(LogInvariant):
    """A leader never truncates or overwrites its own log (Raft §5.3, Figure 3).

    The previous end of the log comes from earlier events rather than from the log itself, because an event
    may be reported after the change that it describes.
    """

    name = "leader_append_only"

    def on_appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        """Check that a leader appends only at the end of its log."""
        end = self.history.ends.get(node)
        if end is not None and prev_index < end[0]:
            self._report_if_leader(node, prev_index + 1, f"overwrote its log, which ended at index {end[0]},")

    def on_truncated(self, node: str, from_index: int) -> None:
        """Check that the node is not a leader."""
        self._report_if_leader(node, from_index, "truncated its log")

    def _report_if_leader(self, node: str, index: int, action: str) -> None:
        term = self.history.leading.get(node)
        if term is not None:
            evidence = f"{node}, leader of term {term}, {action} from index {index} on"
            self.report((node, index), (node,), evidence)


class LogMatching(LogInvariant):
    """Logs with an entry of the same index and term are identical up to that entry (Raft §5.3, Figure 3).

    The check follows the paper's proof by induction: on all nodes and at all times, (index, term) must
    determine the command and the term of the previous entry. Two logs with the same entry then have the same
    previous entry, and so on down to index 1. The claimed previous term is verified against the node's own
    log.
    """

    name = "log_matching"

    def on_appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        """Check each entry and its previous term against the first append with that index and term."""
        if self.history.ends.get(node) != (prev_index, prev_term):
            self._check_predecessor(node, prev_index, prev_term)
        term = prev_term
        for index, entry in enumerate(entries, prev_index + 1):
            self._compare(node, index, term, entry)
            term = entry.term

    def _check_predecessor(self, node: str, index: int, term: int) -> None:
        log = self.view.log(node)
        if log is None or not log.first_index <= index <= log.last_index:
            return
        own_term = log.entry(index).term
        if own_term != term:
            evidence = f"{node} appended after index {index} of term {term}, but has term {own_term} there"
            self.report((node, index, term), (node,), evidence)

    def _compare(self, node: str, index: int, prev_term: int, entry: Entry) -> None:
        known = self.history.find_append(index, entry.term)
        if known is None:
            return
        first_entry, first_prev_term, first_node = known
        if first_prev_term != prev_term or not is_same_entry(first_entry, entry):
            evidence = (
                f"index {index}, term {entry.term}: {show(first_entry.command)} after term {first_prev_term} "
                f"on {first_node}, {show(entry.command)} after term {prev_term} on {node}"
            )
            self.report((index, entry.term), (first_node, node), evidence)


@dataclass
class LeaderCompleteness(LogInvariant):
    """A leader's log contains every entry that was committed in a lower term (Raft §5.4, Figure 3).

    The retained commits are checked when a node becomes leader. Only lower terms count: delayed votes can
    make a candidate the leader of an old term while a newer leader commits. That is safe, because no node
    follows it.

    A commit is attributed to the term of the first node that reports it. That node is the leader, or learned
    of the commit in the same or a later term, which can only make the check more lenient.

    Terms can start again after state was lost. A node that has since restarted or campaigned cannot owe its
    victory to votes from before the loss, so it must have what was committed until then, whatever its term.
    """

    name = "leader_completeness"

    _last_before_loss: int = 0  # the last index that was committed when state was lost
    _active_since_loss: set[str] = field(default_factory=set)

    def on_state_lost(self, _: str) -> None:
        """Note which commits a later leader must have."""
        self._last_before_loss = self.history.commits.last
        self._active_since_loss.clear()

    def on_campaigned(self, node: str, _: int) -> None:
        """Note that the node's next victory is that of a new election."""
        self._active_since_loss.add(node)

    on_started = on_campaigned

    def on_led(self, node: str, term: int) -> None:
        """Report the first committed entry that the new leader lacks."""
        log = self.view.log(node)
        if log is None:
            return
        for index, (entry, committed_in, committed_by) in self.history.commits.items.items():
            is_earlier = committed_in < term or (
                index <= self._last_before_loss and node in self._active_since_loss
            )
            if not is_earlier or index < log.first_index:  # the latter is in its snapshot
                continue
            if index > log.last_index or not is_same_entry(log.entry(index), entry):
                evidence = (
                    f"{node} leads in term {term} without index {index} ({show(entry)}, committed in term "
                    f"{committed_in} by {committed_by}): {_describe_log_at(log, index)}"
                )
                self.report((node, term), (node, committed_by), evidence)
                return

    on_service_led = on_led  # a coordination service's servers hold the log


def _describe_log_at(log: ReplicatedLog, index: int) -> str:
    if index > log.last_index:
        return f"its log ends at index {log.last_index}"
    return f"it has {show(log.entry(index))}"


@dataclass
class StateMachineSafety(LogInvariant):
    """No two nodes apply different entries at the same index, and each applies them in order (Raft §5.4.3).

    Each incarnation must apply its log without gaps, from index 1 or from the snapshot that it restored. The
    first entry applied at each index is retained until the slowest server has passed it. What hosted peers
    apply has no term, and is retained for good: no other invariant would see them lose a long log.
    """

    name = "state_machine_safety"

    window: Window[tuple[Entry, str]] = field(default_factory=Window)
    _next: dict[str, int] = field(default_factory=dict)
    _reached: dict[str, int] = field(default_factory=dict)

    def has_checked(self) -> bool:
        """Return whether any node has applied an entry."""
        return self.window.last > 0

    def on_applied(self, node: str, first_index: int, entries: Sequence[Entry]) -> None:
        """Check the entries against those first applied at the same indices."""
        if first_index != (expected := self._next.get(node, 1)):
            evidence = f"{node} applied index {first_index} when {expected} was next"
            self.report((node, first_index, expected), (node,), evidence)
        index = first_index
        for entry in entries:
            known = self.window.items.get(index)
            if known is None:
                if self.window.put(index, (entry, node)) and entry.term:
                    self.window.prune(min(map(self._get_progress, self.view.servers)))
            elif known[0] is not entry and not is_same_entry(known[0], entry):
                evidence = f"index {index}: {known[1]} applied {show(known[0])}, {node} applied {show(entry)}"
                self.report((index, node), (known[1], node), evidence)
            index += 1
        self._next[node] = index

    def on_restored(self, node: str, index: int, term: int) -> None:
        """Note that the node installed a snapshot up to `index`, so it must apply `index + 1` next."""
        self._next[node] = index + 1

    def on_crashed(self, node: str) -> None:
        """Expect index 1 next, because the state machine is volatile (Raft Figure 2)."""
        self._reached[node] = max(self._next.pop(node, 1) - 1, self._reached.get(node, 0))

    def _get_progress(self, node: str) -> int:
        return max(self._next.get(node, 1) - 1, self._reached.get(node, 0))


class CommittedImmutable(LogInvariant):
    """No node truncates its committed entries, or commits a conflicting entry (Raft §5.3, §5.4).

    A node that does not yet know that an entry is committed may still drop it at the request of an old
    leader, as long as a majority keeps it (Raft Figure 8).
    """

    name = "committed_immutable"

    def on_committed(self, node: str, index: int, term: int) -> None:
        """Check the newly committed entries against those first committed at the same indices."""
        log = self.history.log
        if log is None:
            return
        for i in self.history.newly_committed:
            known = self.history.commits.items.get(i)
            entry = log.entry(i)
            if known is not None and not is_same_entry(known[0], entry):
                evidence = f"index {i}: {known[2]} committed {show(known[0])}, {node} committed {show(entry)}"
                self.report((i, node), (known[2], node), evidence)

    def on_truncated(self, node: str, from_index: int) -> None:
        """Check that only uncommitted entries are removed."""
        commit_index = self.history.commit_index.get(node, 0)
        if from_index <= commit_index:
            evidence = f"{node} truncated from index {from_index} on, but had committed up to {commit_index}"
            self.report((node, from_index), (node,), evidence)


@dataclass
class NeedlessTruncation(LogInvariant):
    """A follower never removes an entry that its current leader created (Raft §5.3, §7).

    Such an entry cannot conflict with the leader's log, and the leader may have counted this copy towards a
    commit. The bug only rarely loses a committed entry, so it is checked directly. Only entries on disk
    count, because no others were acknowledged.
    """

    name = "needless_truncation"

    _terms: dict[str, int] = field(default_factory=dict)

    def on_term_seen(self, node: str, term: int) -> None:
        """Record the node's current term."""
        self._terms[node] = term

    def on_truncated(self, node: str, from_index: int) -> None:
        """Compare the log with the disk, which does not reflect the truncation yet."""
        log = self.view.log(node)
        saved = self.view.durable_log(node)
        if log is None or saved is None or saved.last_index < max(log.last_index + 1, saved.first_index):
            return
        index = saved.last_index
        if (term := saved.entry(index).term) == self._terms.get(node):
            evidence = f"{node} removed index {index}, which its current leader created in term {term}"
            self.report((node, index), (node,), evidence)


class CommitOnQuorum(LogInvariant):
    """A committed entry is durable on a majority, or on all voters if its term is an earlier one (Raft §5.4).

    Servers must write to stable storage before they reply. This invariant fires at the moment of a commit
    that counted too few replies, or replies sent before the fsync, long before a crash would expose the loss.
    Entries in a snapshot count as durable. Only the newest entry is looked up, since Log Matching implies the
    earlier ones. A follower's commit is checked only if it is the first at that index.

    In protocols with votes, the entry must also be from the leader's own term, because an older entry can
    still be overwritten although a majority has it (Figure 8). The exception is an entry that every voter
    has (§5.4.2), since no voter without it is left to win an election:

    - Every voter must also have saved the leader's term or a later one. Otherwise a delayed message from an
      earlier leader could still replace the entry.
    - While the membership changes, the servers disagree about who votes. The voters are therefore all those
      that the leader counts, or any server that could still be elected. A server that lacks a committed entry
      cannot be elected (§5.4.1), so a removed server no longer matters once its removal is committed.

    These conditions do not prove the commit safe, because messages in flight are not examined. A delayed
    message from a leader of a later term could still replace the entry, and one with a new configuration
    could make another server a voter. `leader_completeness` and `committed_immutable` report the loss then.
    """

    name = "commit_on_quorum"
    _newest_commit: tuple[int, Entry] | None = None  # the index and the entry

    def on_decided(self, node: str, index: int, entry: Entry) -> None:
        """Check the entry's term, and that a majority of each voter set has the entry on disk."""
        term = self.history.leading.get(node, entry.term)
        is_inherited = entry.term != term and self.view.durable_vote(node) is not None
        if is_inherited and (lack := self._describe_lagging_voter(node, term, index, entry)):
            evidence = (
                f"{node}, leader of term {term}, committed index {index} of the earlier term {entry.term}, "
                f"which can still be overwritten because {lack}"
            )
            self.report((node, index), (node,), evidence)
        for voters in self.history.voters.get(node, (self.view.servers,)):
            self._count(node, index, entry, voters)
        if index == self.history.commits.last:
            self._newest_commit = index, entry

    def _can_be_elected(self, server: str) -> bool:
        """Return whether a server has saved every entry that was committed before the current commit."""
        return self._newest_commit is None or _holds(self.view.durable_log(server), *self._newest_commit)

    def _describe_lagging_voter(self, leader: str, term: int, index: int, entry: Entry) -> str:
        """Return which voter of a possible leader has not saved the entry or the term, or "" if all have."""
        voters: set[str] = set()
        for server in self.view.servers:
            if server == leader or self._can_be_elected(server):
                voters.update(*self.history.voters.get(server, (self.view.servers,)))
        for voter in sorted(voters):
            if not _holds(self.view.durable_log(voter), index, entry):
                return f"{voter} has not saved it"
            vote = self.view.durable_vote(voter)
            if vote is None or vote[0] < term:
                return f"{voter} has not saved term {term}"
        return ""

    def _count(self, node: str, index: int, entry: Entry, servers: tuple[str, ...]) -> None:
        # This runs at every commit, so it inlines `_holds` and stops as soon as it has a majority.
        missing = len(servers) // 2 + 1
        for server in servers:
            log = self.view.durable_log(server)
            if log is None or index > log.last_index:
                continue
            if index < log.first_index or log.entry(index) is entry or is_same_entry(log.entry(index), entry):
                missing -= 1
                if not missing:
                    return
        self._report_no_quorum(node, index, entry, servers)

    def _report_no_quorum(self, node: str, index: int, entry: Entry, servers: tuple[str, ...]) -> None:
        holders = tuple(server for server in servers if _holds(self.view.durable_log(server), index, entry))
        term = self.history.leading.get(node)
        committer = f"{node}, which is not a leader," if term is None else f"{node}, leader of term {term},"
        evidence = (
            f"{committer} committed index {index} ({show(entry)}), "
            f"durable on {len(holders)} of {len(servers)}: {', '.join(holders) or 'none'}"
        )
        self.report((node, index), (node, *(holder for holder in holders if holder != node)), evidence)


def _holds(log: ReplicatedLog | None, index: int, entry: Entry) -> bool:
    if log is None or index > log.last_index:
        return False
    return index < log.first_index or is_same_entry(log.entry(index), entry)


class DurableAcknowledgement(LogInvariant):
    """A leader counts only the entries that a server has on its disk (Raft §5.3, Figure 2).

    A leader never sends such entries again, so a server that loses them in a crash stays behind. That needs
    a crash at the right moment, so the disk is checked directly. A server that has moved to a newer term may
    have replaced the entries since it replied.
    """

    name = "durable_acknowledgement"

    def on_acknowledged(self, node: str, server: str, index: int) -> None:
        """Check that the server's disk has the leader's term, and its entry at `index`."""
        own = self.view.log(node)
        saved = self.view.durable_log(server)
        vote = self.view.durable_vote(server)
        term = self.history.leading.get(node, 0)
        if own is None or saved is None or vote is None or vote[0] > term:
            return
        if vote[0] < term:
            problem = f"is still in term {vote[0]}"
        elif index > saved.last_index:
            problem = f"has saved its log only up to index {saved.last_index}"
        elif index >= own.first_index and not _holds(saved, index, own.entry(index)):
            problem = "has another entry there"
        else:
            return
        evidence = (
            f"{node}, leader of term {term}, counts index {index} as saved by {server}, which {problem}"
        )
        self.report((node, server), (node, server), evidence)


class DurableTerm(LogInvariant):
    """The term on a server's disk is at least that of the last entry on its disk (Raft §5.1, Figure 2).

    Otherwise a crash keeps the entry but loses the term, and the server can vote or follow in an earlier
    term.
    """

    name = "durable_term"
    _has_crashed = False

    def has_checked(self) -> bool:
        """Return whether a server with a term and a log on its disk has crashed."""
        return self._has_crashed

    def on_crashed(self, node: str) -> None:
        """Check the state that the server will recover from its disk."""
        vote = self.view.durable_vote(node)
        log = self.view.durable_log(node)
        if vote is None or log is None or log.last_index < log.first_index:
            return
        self._has_crashed = True
        last = log.entry(log.last_index).term
        if last > vote[0]:
            evidence = f"the disk of {node} has an entry of term {last}, but its saved term is {vote[0]}"
            self.report((node, last), (node,), evidence)


class SameMembers(LogInvariant):
    """Servers whose logs end with the same entry agree on the set of voters (Raft §6, §7).

    Their logs are identical, and the newest configuration in a log is the one in effect. A configuration
    corrupted by a snapshot or a truncation only rarely splits the cluster, so this is checked directly, at
    every campaign.
    """

    name = "same_members"

    def on_campaigned(self, node: str, term: int) -> None:
        """Compare the voters of all servers whose last entries are known."""
        voters = self.history.voters
        first: dict[tuple[int, int], str] = {}
        for server, end in self.history.ends.items():
            other = first.setdefault(end, server)
            last_index, last_term = end
            if last_term > 0 and voters.get(server) != voters.get(other):
                voter_sets = " versus ".join(
                    " + ".join(map(", ".join, voters.get(n, ()))) for n in (other, server)
                )
                evidence = (
                    f"{other} and {server} have the same log up to index {last_index}, "
                    f"but voters {voter_sets}"
                )
                self.report((other, server), (other, server), evidence)


class MonotoneCommit(LogInvariant):
    """A process's commit index never decreases and never exceeds the end of its log (Raft §5.3, Figure 2).

    A follower must cap the leader's commit index at the index of its own last new entry.
    """

    name = "monotone_commit"

    def on_committed(self, node: str, index: int, term: int) -> None:
        """Check the commit index against its previous value and the end of the node's log."""
        before = self.history.previous_commit_index
        log = self.history.log
        if index < before:
            evidence = f"{node} had committed up to index {before}, and then up to {index}"
            self.report((node, index), (node,), evidence)
        elif log is not None and index > log.last_index:
            evidence = f"{node} committed up to index {index}, but its log ends at {log.last_index}"
            self.report((node, index), (node,), evidence)
