"""The combinations in which a model is known to differ from its library, and why."""

from __future__ import annotations

from typing import NamedTuple


class Difference(NamedTuple):
    """The measures that differ in a combination, and the cause."""

    measures: tuple[str, ...]
    cause: str


NEVER_SPLIT = "never has split brain"
"""Listed among the measures if the library has split brain in a combination and the model never does."""

_LOSS = (
    "This model exchanges datagrams. In TCP, a packet that is lost several times delays all later ones, "
    "so at 20 % packet loss the library loses its leader in up to a third of the runs, and the model does "
    "not. A run with packet loss has a note about this."
)
_TIMESTAMPS = (
    "The library runs on a simulated TCP that stays backed off after a retransmission. The model's streams "
    "end the back-off at the next acknowledgement, as Linux does with timestamps, and so lose the leader "
    "less often. Measurements of etcd on Linux agree with the model."
)
_BACK_OFF = (
    "After a partition, TCP waits for its next retransmission, which can be seconds away. Without pre-vote, "
    "the returning server therefore deposes the leader later than in the model, and has had longer to raise "
    "its term."
)
_STREAMS = (
    "etcd closes the stream to a peer after 5 s of silence, and has to connect again. Without packet "
    "loss the model has no streams. This matters most with election timeouts of several seconds."
)
_TRANSFER = (
    "A transfer takes 15 ms in the library and 7 ms in the model, which opens no connections between the "
    "followers and writes the term and the vote with one fsync instead of three."
)
_ELECTIONS = ("new leader", "lost leadership")

KNOWN = {
    "hashicorp-raft: packet loss, default": Difference(_ELECTIONS, _LOSS),
    "hashicorp-raft: packet loss, heartbeat_timeout=1100ms election_timeout=1100ms "
    "leader_lease_timeout=1030ms pre_vote=false": Difference(_ELECTIONS, _LOSS),
    "etcd-raft: packet loss, default": Difference(_ELECTIONS, _TIMESTAMPS),
    "etcd-raft: packet loss, heartbeat_interval=230ms election_timeout=2130ms": Difference(
        _ELECTIONS, _TIMESTAMPS
    ),
    "hashicorp-raft: follower partitioned, pre_vote=false": Difference(("failover",), _BACK_OFF),
    "etcd-raft: follower partitioned, pre_vote=false": Difference(("failover",), _BACK_OFF),
    "hashicorp-raft: leader partitioned, heartbeat_timeout=300ms election_timeout=300ms "
    "leader_lease_timeout=140ms pre_vote=false": Difference(("lost leadership",), _BACK_OFF),
    "etcd-raft: slow followers, heartbeat_interval=300ms election_timeout=4130ms": Difference(
        (*_ELECTIONS, "split brain", NEVER_SPLIT), _STREAMS
    ),
    "etcd-raft: short pause, heartbeat_interval=210ms election_timeout=2920ms": Difference(
        (NEVER_SPLIT,), _STREAMS
    ),
    "hashicorp-raft: graceful stop, leadership_transfer=true": Difference(("failover",), _TRANSFER),
}
"""The differences, by the name of their combination."""
