"""What is checked about replicated logs, from the first append to the state machine.

The first four are the properties of logs in Raft's Figure 3; the others are what they rest on. They hold for
every protocol that notes what happens to a log of terms and commands. "Raft" is Ongaro and Ousterhout,
"In Search of an Understandable Consensus Algorithm", USENIX ATC 2014.
"""

from __future__ import annotations

from collections.abc import Sequence

from protocols.api import Entry, ReplicatedLog
from sim.invariants.base import History, Invariant, Report, Window, same_entry, show


class LeaderAppendOnly(Invariant):
    """A node that leads never truncates or overwrites its own log (Raft §5.3, Figure 3).

    Where the log ended is known from the notes, and not from the log itself, since a note may come after the
    change that it tells of.
    """

    name = "leader_append_only"

    def appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        """Require that a leader appends at the end."""
        end = self.history.ends.get(node)
        if end is not None and prev_index < end[0]:
            self._changed(node, prev_index + 1, f"overwrote its log, which ended at index {end[0]},")

    def truncated(self, node: str, from_index: int) -> None:
        """Require that only followers do."""
        self._changed(node, from_index, "truncated its log")

    def _changed(self, node: str, index: int, what: str) -> None:
        term = self.history.leading.get(node)
        if term is not None:
            evidence = f"{node}, leader of term {term}, {what} from index {index} on"
            self.violated((node, index), (node,), evidence)


class LogMatching(Invariant):
    """Logs that share the index and term of an entry are identical up to it (Raft §5.3, Figure 3).

    It is checked by induction, as the paper proves it: everywhere and at all times, (index, term) determines
    the command and the term of the predecessor. Two logs with the same entry then have the same predecessor,
    and so on down to index 1. That the predecessor is the claimed one is checked on the node's own log.
    """

    name = "log_matching"

    def appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        """Compare each entry, and its predecessor, with what others had there."""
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
        own = log.entry(index).term
        if own != term:
            evidence = f"{node} appended after index {index} of term {term}, but has term {own} there"
            self.violated((node, index, term), (node,), evidence)

    def _compare(self, node: str, index: int, prev_term: int, entry: Entry) -> None:
        known = self.history.appended_at(index, entry.term)
        if known is not None and (known[1] != prev_term or not same_entry(known[0], entry)):
            evidence = (
                f"index {index}, term {entry.term}: {show(known[0].command)} after term {known[1]} "
                f"on {known[2]}, {show(entry.command)} after term {prev_term} on {node}"
            )
            self.violated((index, entry.term), (known[2], node), evidence)


class LeaderCompleteness(Invariant):
    """The log of a leader has every entry that was committed in a lower term (Raft §5.4, Figure 3).

    It is checked when a node begins to lead, over the committed entries that are remembered. *Lower*
    matters: a candidate whose votes were long on the way may begin to lead an old term while a newer one
    commits. That is legal, since no node follows it any more.

    The term of a commitment is that of the first node that reports it. That is the leader, or a node that
    heard it from the leader in that term or later, which can only make the check more lenient.
    """

    name = "leader_completeness"

    def led(self, node: str, term: int) -> None:
        """Look for the first committed entry that the new leader lacks."""
        log = self.view.log(node)
        if log is None:
            return
        # Entries below the log's first one are in the leader's snapshot.
        first = log.first_index
        for index, (entry, committed_in, by) in self.history.commits.items.items():
            if committed_in >= term or index < first:
                continue
            if index > log.last_index or not same_entry(log.entry(index), entry):
                evidence = (
                    f"{node} leads in term {term} without index {index} ({show(entry)}, committed in term "
                    f"{committed_in} by {by}): {_instead(log, index)}"
                )
                self.violated((node, term), (node, by), evidence)
                return

    service_led = led  # the log is that of the service's members


def _instead(log: ReplicatedLog, index: int) -> str:
    if index > log.last_index:
        return f"its log ends at index {log.last_index}"
    return f"it has {show(log.entry(index))}"


class StateMachineSafety(Invariant):
    """No two nodes apply different entries at one index, and each applies them in order (Raft §5.4.3).

    Each incarnation applies its log without gaps, from index 1 or from the snapshot that it restored. What
    was applied first at each index is remembered, down to the slowest server.
    """

    name = "state_machine_safety"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self.window: Window[tuple[Entry, str]] = Window()
        self._items = self.window.items
        self._next: dict[str, int] = {}
        self._reached: dict[str, int] = {}

    def applied(self, node: str, first_index: int, entries: Sequence[Entry]) -> None:
        """Compare with what was applied there first."""
        if first_index != self._next.get(node, 1):
            self._out_of_order(node, first_index)
        items = self._items
        index = first_index
        for entry in entries:
            known = items.get(index)
            if known is None:
                if self.window.put(index, (entry, node)):
                    self.window.prune(min(map(self._progress, self.view.servers)))
            elif known[0] is not entry:
                self._compare(node, index, entry)
            index += 1
        self._next[node] = index

    def restored(self, node: str, index: int, term: int) -> None:
        """The state machine jumped to a snapshot; it goes on behind it."""
        self._next[node] = index + 1

    def crashed(self, node: str) -> None:
        """The state machine is volatile (Raft Figure 2); the next incarnation begins again."""
        self._reached[node] = max(self._next.pop(node, 1) - 1, self._reached.get(node, 0))

    def _out_of_order(self, node: str, first_index: int) -> None:
        expected = self._next.get(node, 1)
        evidence = f"{node} applied index {first_index} when {expected} was next"
        self.violated((node, first_index, expected), (node,), evidence)

    def _compare(self, node: str, index: int, entry: Entry) -> None:
        known = self._items[index]
        if not same_entry(known[0], entry):
            evidence = f"index {index}: {known[1]} applied {show(known[0])}, {node} applied {show(entry)}"
            self.violated((index, node), (known[1], node), evidence)

    def _progress(self, node: str) -> int:
        return max(self._next.get(node, 1) - 1, self._reached.get(node, 0))


class CommittedImmutable(Invariant):
    """An entry that a node knows as committed is not removed there, nor replaced anywhere (Raft §5.3, §5.4).

    A node that does not know yet that an entry is committed may still drop it on the word of an old leader,
    as long as a majority keeps it (Raft Figure 8).
    """

    name = "committed_immutable"

    def committed(self, node: str, index: int, term: int) -> None:
        """Compare what the node commits now with what was committed there first."""
        log = self.history.log
        if log is None:
            return
        items = self.history.commits.items
        for i in self.history.fresh:
            known = items.get(i)
            if known is None:
                continue
            entry = log.entry(i)
            if not same_entry(known[0], entry):
                evidence = f"index {i}: {known[2]} committed {show(known[0])}, {node} committed {show(entry)}"
                self.violated((i, node), (known[2], node), evidence)

    def truncated(self, node: str, from_index: int) -> None:
        """Require that only what is not committed goes."""
        commit_index = self.history.commit_index.get(node, 0)
        if from_index <= commit_index:
            evidence = f"{node} truncated from index {from_index} on, but had committed up to {commit_index}"
            self.violated((node, from_index), (node,), evidence)


class NeedlessTruncation(Invariant):
    """A follower removes no entry that its present leader made (Raft §5.3, §7).

    It cannot conflict with that leader's log, and the leader may have counted the copy. It takes bad luck
    until a committed entry is lost that way. Only entries on disk count: no others were acknowledged.
    """

    name = "needless_truncation"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._terms: dict[str, int] = {}

    def term_seen(self, node: str, term: int) -> None:
        """Remember whose follower it is."""
        self._terms[node] = term

    def truncated(self, node: str, from_index: int) -> None:
        """Compare the log with the disk, which does not know of the truncation yet."""
        log, saved = self.view.log(node), self.view.durable_log(node)
        if log is None or saved is None or saved.last_index < max(log.last_index + 1, saved.first_index):
            return
        index = saved.last_index
        if (term := saved.entry(index).term) == self._terms.get(node):
            evidence = f"{node} removed index {index}, which it had from its present leader, of term {term}"
            self.violated((node, index), (node,), evidence)


class CommitOnQuorum(Invariant):
    """What is committed is on the disks of a majority of the servers (Raft §5.3, §5.4, Figure 2).

    Servers write to stable storage before they answer. So this fires at the instant of a commitment that
    counted too few answers, or answers given before the fsync, long before a crash would make the loss
    visible. Entries below the first one of a log are in its snapshot, and count. Only the newest entry is
    looked up; the ones before it follow by Log Matching. Who merely follows is asked only if it is the first.

    Where servers vote, it must be of the leader's own term. Copies of an older one may still be overwritten,
    however many there are (Figure 8).
    """

    name = "commit_on_quorum"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._voters, self._leading = history.voters, history.leading

    def decided(self, node: str, index: int, entry: Entry) -> None:
        """Count the disks that have the entry, until they are a majority."""
        term = self._leading.get(node, entry.term)
        if entry.term != term and self.view.durable_vote(node) is not None:
            evidence = f"{node}, leader of term {term}, committed index {index} of term {entry.term}"
            self.violated((node, index), (node,), evidence)
        if self._voters:
            for voters in self._voters[node]:
                self._count(node, index, entry, voters)
        else:
            self._count(node, index, entry, self.view.servers)

    def _count(self, node: str, index: int, entry: Entry, servers: tuple[str, ...]) -> None:
        missing = len(servers) // 2 + 1
        for server in servers:
            log = self.view.durable_log(server)
            if log is None or index > log.last_index:
                continue
            if index < log.first_index or log.entry(index) is entry or same_entry(log.entry(index), entry):
                missing -= 1
                if not missing:
                    return
        self._short(node, index, entry, servers)

    def _short(self, node: str, index: int, entry: Entry, servers: tuple[str, ...]) -> None:
        holders = tuple(s for s in servers if _holds(self.view.durable_log(s), index, entry))
        term = self._leading.get(node)
        who = f"{node}, which does not lead," if term is None else f"{node}, leader of term {term},"
        evidence = (
            f"{who} committed index {index} ({show(entry)}), "
            f"durable on {len(holders)} of {len(servers)}: {', '.join(holders) or 'none'}"
        )
        self.violated((node, index), (node, *(s for s in holders if s != node)), evidence)


def _holds(log: ReplicatedLog | None, index: int, entry: Entry) -> bool:
    if log is None or index > log.last_index:
        return False
    return index < log.first_index or same_entry(log.entry(index), entry)


class DurableTerm(Invariant):
    """A disk that has an entry has its term too, or a later one (Raft §5.1, Figure 2).

    Else the server forgets the term in a crash, keeps the entry, and votes or follows in an earlier one.
    """

    name = "durable_term"

    def crashed(self, node: str) -> None:
        """Compare what the server will find on its disk."""
        vote, log = self.view.durable_vote(node), self.view.durable_log(node)
        if vote is None or log is None or log.last_index < log.first_index:
            return
        last = log.entry(log.last_index).term
        if last > vote[0]:
            evidence = f"the disk of {node} has an entry of term {last}, but knows only of term {vote[0]}"
            self.violated((node, last), (node,), evidence)


class SameMembers(Invariant):
    """Servers whose logs end with the same entry know the same voters (Raft §6, §7).

    Their logs are identical then, and the newest configuration in a log is in force. One that a snapshot or a
    truncation got wrong takes bad luck to split the cluster. It is judged whenever somebody campaigns.
    """

    name = "same_members"

    def campaigned(self, node: str, term: int) -> None:
        """Compare the servers whose last entries are known."""
        voters = self.history.voters
        first: dict[tuple[int, int], str] = {}
        for server, end in self.history.ends.items():
            other = first.setdefault(end, server)
            if end[1] > 0 and voters.get(server) != voters.get(other):
                known = " against ".join(
                    " + ".join(map(", ".join, voters.get(n, ()))) for n in (other, server)
                )
                evidence = f"{other} and {server} have the same log up to index {end[0]}, but voters {known}"
                self.violated((other, server), (other, server), evidence)


class MonotoneCommit(Invariant):
    """The commit index of a process never decreases and never exceeds its own log (Raft §5.3, Figure 2).

    A node cannot have committed what it does not have: a follower bounds its leader's commit index by the
    index of its last new entry.
    """

    name = "monotone_commit"

    def committed(self, node: str, index: int, term: int) -> None:
        """Compare with the commit index before, and with the own log."""
        before, log = self.history.before, self.history.log
        if index < before:
            evidence = f"{node} had committed up to index {before}, and then up to {index}"
            self.violated((node, index), (node,), evidence)
        elif log is not None and index > log.last_index:
            evidence = f"{node} committed up to index {index}, but its log ends at {log.last_index}"
            self.violated((node, index), (node,), evidence)
