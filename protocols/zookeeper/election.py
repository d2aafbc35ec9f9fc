"""Fast leader election: servers exchange votes until a quorum agrees on one.

Sources: FastLeaderElection.java, Vote.java. The Java loop over a notification queue is modelled as a message
handler, and its `poll` timeout as a timer.
"""

from collections.abc import Callable, Iterable

from protocols.api import Host, message
from protocols.zookeeper.parameters import EnsembleParameters

LOOKING = 0
FOLLOWING = 1
LEADING = 2
"""The state of a server (QuorumPeer.ServerState)."""


@message
class Vote:
    """A vote for a leader. The newest history wins (epoch, then zxid), then the highest server number."""

    leader: int  # the candidate's server number, which starts at 1
    zxid: int  # the candidate's last logged transaction
    peer_epoch: int  # the candidate's current epoch
    election_epoch: int  # the election round (logicalclock)
    state: int = LOOKING  # the voter's state


@message
class Notification:
    """A server's current vote. A server that already has a leader reports that leader."""

    vote: Vote
    round: int  # the sender's current round (logicalclock)

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"vote for server {self.vote.leader}"


def beats(new: Vote, old: Vote) -> bool:
    """Return whether `new` is the better vote (totalOrderPredicate)."""
    return (new.peer_epoch, new.zxid, new.leader) > (old.peer_epoch, old.zxid, old.leader)


def agrees(vote: Vote, other: Vote) -> bool:
    """Return whether two votes count towards the same quorum (Vote.equals).

    Servers that already have a leader may have learned of it in different rounds, and their votes may carry
    stale zxids. For them, only the leader and its epoch must match (ZOOKEEPER-1732, ZOOKEEPER-1805).
    """
    if vote.leader != other.leader or vote.peer_epoch != other.peer_epoch:
        return False
    if LOOKING in (vote.state, other.state):
        return vote.zxid == other.zxid and vote.election_epoch == other.election_epoch
    return True


def supporters(votes: Iterable[Vote], vote: Vote) -> int:
    """Return how many of `votes` agree with `vote`."""
    return sum(agrees(other, vote) for other in votes)


class FastLeaderElection:
    """One server's part in an election.

    It calls `send` with a server number and a notification for that server, and `elected` with the final
    vote.
    """

    def __init__(
        self,
        host: Host,
        me: int,
        voters: int,
        parameters: EnsembleParameters,
        send: Callable[[int, Notification], None],
        elected: Callable[[Vote], None],
    ) -> None:
        self._host = host
        self.me = me
        self._voters = voters
        self._parameters = parameters
        self._send = send
        self._elected = elected
        self.looking = False
        self.round = 0  # logicalclock
        self._own = Vote(me, 0, 0, 0)  # this server's vote for itself
        self.proposal = self._own  # the best vote that it has seen in this round
        self.received: dict[int, Vote] = {}  # recvset: the votes of this round
        self.outside: dict[int, Vote] = {}  # outofelection: the votes of servers that have a leader
        self._timeout_ns = 0
        self._resend = host.timer("notification", self._on_silence)
        self._finalize = host.timer("finalize", lambda: self._finish(self.proposal))

    def start(self, zxid: int, peer_epoch: int) -> None:
        """Start an election. This server's history ends at `zxid`, and its current epoch is `peer_epoch`."""
        self.looking = True
        self.received.clear()
        self.outside.clear()
        self._timeout_ns = self._parameters.notification_min
        self.round += 1
        self._own = Vote(self.me, zxid, peer_epoch, self.round)
        self._propose(self._own)
        self._wait_or_finish()

    def on_notification(self, source: int, notification: Notification) -> None:
        """Count a vote, and adopt it if it beats the current proposal."""
        vote = notification.vote
        if self._has_quorum(self.received, self.proposal) and not beats(vote, self.proposal):
            # A quorum agrees and this vote is no better, so restart the wait for a better one.
            self._finalize.set(self._parameters.finalize_wait)
            return
        if vote.state != LOOKING:
            if self._join(source, vote):
                return
        elif self.received.get(source) == vote:
            # A repeated vote leaves the resend timer running. ZooKeeper restarts its timeout here, so a
            # sender with a faster clock could keep this server from ever resending its own vote.
            return
        elif notification.round >= self.round:
            self._compare(vote, notification.round)
            self.received[source] = vote
        self._wait_or_finish()

    def _compare(self, vote: Vote, sender_round: int) -> None:
        """Enter the sender's round if it is newer, and adopt the vote if it is better.

        A new round discards the votes of the old round, including any that this server had adopted.
        """
        if sender_round > self.round:
            self.round = sender_round
            self.received.clear()
            self._propose(vote if beats(vote, self._own) else self._own)
        elif beats(vote, self.proposal):
            self._propose(vote)

    def _propose(self, vote: Vote) -> None:
        """Vote for the candidate of `vote` in the current round, and tell all peers."""
        self.proposal = Vote(vote.leader, vote.zxid, vote.peer_epoch, self.round)
        self.received[self.me] = self.proposal
        self._notify()

    def _notify(self) -> None:
        """Send the current proposal to all peers (sendNotifications)."""
        for server in range(1, self._voters + 1):
            if server != self.me:
                self._send(server, Notification(self.proposal, self.round))

    def _has_quorum(self, votes: dict[int, Vote], vote: Vote) -> bool:
        return supporters(votes.values(), vote) > self._voters // 2

    def _join(self, source: int, vote: Vote) -> bool:
        """Count the vote of a server that already has a leader, and return whether the election is over.

        It is over if a quorum follows that leader, whether they elected it in this round or in another.
        """
        if vote.election_epoch == self.round:
            self.received[source] = vote
            if self._is_established(self.received, vote):
                self._finish(vote)
                return True
        self.outside[source] = vote
        if self._is_established(self.outside, vote):
            self.round = vote.election_epoch
            self._finish(vote)
            return True
        return False

    def _is_established(self, votes: dict[int, Vote], vote: Vote) -> bool:
        """Return whether a quorum follows the leader and the leader reports LEADING (checkLeader)."""
        if not self._has_quorum(votes, vote):
            return False
        if vote.leader == self.me:
            # Votes from another round are for an earlier leadership of this server, which has ended.
            return vote.election_epoch == self.round
        leader = votes.get(vote.leader)
        return leader is not None and leader.state == LEADING

    def _wait_or_finish(self) -> None:
        """Wait finalize_wait for a better vote if there is a quorum; otherwise wait for more votes."""
        self._note_votes(self.proposal)
        if self._has_quorum(self.received, self.proposal):
            self._resend.cancel()
            self._finalize.set(self._parameters.finalize_wait)
        else:
            self._finalize.cancel()
            self._resend.set(self._timeout_ns)

    def _on_silence(self) -> None:
        """Resend the vote after a timeout without notifications, and double the timeout."""
        self._notify()
        self._timeout_ns = min(2 * self._timeout_ns, self._parameters.notification_max)
        self._resend.set(self._timeout_ns)

    def _finish(self, vote: Vote) -> None:
        self.looking = False
        self._resend.cancel()
        self._finalize.cancel()
        self._note_votes(vote)
        self._elected(vote)

    def _note_votes(self, vote: Vote) -> None:
        """Report how many votes this server has. If it votes for another server, it reports none."""
        votes = supporters(self.received.values(), vote) if vote.leader == self.me else 0
        self._host.note("votes_counted", votes, self._voters)
