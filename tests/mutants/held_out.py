"""Held-out mutants, which measure the fuzzer on defects that it was not tuned on.

They were written without sight of the search, and fixed before any search ran on them. Do not change them, or
tune the fuzzer on them. The exceptions are N02, N05 and N06: the step scheduler's `_overtake` was tuned on
these, so they no longer measure the fuzzer. `test_held_out.py` shows that each breaks a safety property.
"""

from protocols.classic.lock_server import LockServer, LockTable
from protocols.common.client_sessions import KeyValue
from protocols.products.etcd.election import wait_deletes
from protocols.raft.membership import Membership
from protocols.raft.reads import Reads
from protocols.raft.server import Raft
from protocols.zookeeper.client import ZooKeeperClient
from protocols.zookeeper.history import History
from protocols.zookeeper.server import Follower
from protocols.zookeeper.tree import DataTree
from tests.mutants.patching import SourceMutant

HELD_OUT = {
    "N01": SourceMutant(
        "raft",
        "A snapshot omits the client sessions, so a retried command is executed again.",
        KeyValue.snapshot,
        "self._save_sessions()",
        "()",
    ),
    "N02": SourceMutant(
        "raft",
        "A snapshot holds the newest configuration, even if that is not committed.",
        Membership.compact,
        "covered[-1].configuration",
        "self.newest",
    ),
    "N03": SourceMutant(
        "raft",
        "A snapshot is labelled with the current term, not with that of its last entry.",
        Raft._take_snapshot,
        "self.log.term_at(index)",
        "self.current_term",
    ),
    "N04": SourceMutant(
        "raft",
        "A configuration stays in force if it is the first of the truncated entries.",
        Membership.truncate_from,
        ">= index",
        "> index",
    ),
    "N05": SourceMutant(
        "raft",
        "A read joins a round of heartbeats that was sent before the read arrived.",
        Reads.confirm,
        "self._begin_round()",
        "if not self._waiting:\n                self._begin_round()",
    ),
    "N06": SourceMutant(
        "raft",
        "A TimeoutNow of an earlier term is obeyed.",
        Raft.on_timeout_now,
        "message.term == self.current_term and ",
        "",
    ),
    "N07": SourceMutant(
        "raft",
        "A vote is saved only if the term changes with it.",
        Raft.on_request_vote,
        "self._save_hard_state()",
        "pass",
    ),
    "N08": SourceMutant(
        "raft",
        "A leader counts acknowledgements from its earlier terms.",
        Raft.on_append_entries_reply,
        "message.term != self.current_term",
        "message.term > self.current_term",
    ),
    "N09": SourceMutant(
        "zookeeper-ensemble",
        "TRUNC shortens the log in memory, but not on disk.",
        History.truncate_after,
        "self._host.save(Truncated(index))",
        "pass",
    ),
    "N10": SourceMutant(
        "zookeeper-ensemble",
        "On UPTODATE a follower commits its whole log, including outstanding proposals.",
        Follower._process_packet,
        "self._commit(packet.index)",
        "self._commit(history.log.last_index)",
    ),
    "N11": SourceMutant(
        "zookeeper",
        "A client relies on the session timeout that it requested, not on the one that was granted.",
        ZooKeeperClient._resume,
        "self.timeout = connected.timeout",
        "pass",
    ),
    "N12": SourceMutant(
        "zookeeper",
        "A sequential znode is numbered by the children that exist, not by all that were created.",
        DataTree._create,
        "{parent.created_children:",
        "{len(self.children[parent_path]):",
    ),
    "N13": SourceMutant(
        "etcd",
        "A contender stops waiting when its predecessor's key is deleted, without looking for older keys.",
        wait_deletes,
        'raise ElectionError("compacted")',
        'raise ElectionError("compacted")\n        return',
    ),
    "N14": SourceMutant(
        "lock-server",
        "After a restart, the release of an earlier grant is taken for that of the last one.",
        LockServer.start,
        "(freed is not None and freed.token == granted.token)",
        "freed is not None",
    ),
    "N15": SourceMutant(
        "lock-server",
        "A new request from the holder is taken for a duplicate, and succeeds without extending the lease.",
        LockTable.acquire,
        "held.request == asked.request",
        "held.owner == asked.owner",
    ),
}
