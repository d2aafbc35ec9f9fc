"""Mutants that do harm only under a rare order of messages, disk writes and crashes."""

from protocols.raft.server import Raft
from protocols.zookeeper.server import Follower
from tests.mutants.patching import SourceMutant

SUBTLE = {
    "S01": SourceMutant(
        "raft",
        "A late pre-vote grant counts as a real vote.",
        Raft.on_pre_vote_reply,
        "self.become_candidate()",
        "self.become_candidate()\n"
        '        elif self.role == "candidate":\n'
        "            self.on_request_vote_reply(source, RequestVoteReply(message.term, True))",
    ),
    "S02": SourceMutant(
        "raft",
        "The reply to InstallSnapshot acknowledges the follower's last index, not the snapshot's.",
        Raft.on_install_snapshot,
        "InstallSnapshotReply(message.term, message.last_included_index)",
        "InstallSnapshotReply(message.term, self.log.last_index)",
    ),
    "S03": SourceMutant(
        "raft",
        "Vote requests of a leadership transfer skip the up-to-date check.",
        Raft.reason_to_refuse,
        "self._is_up_to_date(message)",
        "(type(message) is TransferRequestVote or self._is_up_to_date(message))",
    ),
    "S04": SourceMutant(
        "zookeeper-ensemble",
        "A follower saves the new epoch before the leader's history.",
        Follower._process_packet,
        "history.append(packet.entries)",
        "history.enter(self.epoch)\n                history.append(packet.entries)",
    ),
}
