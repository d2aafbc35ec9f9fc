"""What the Raft libraries do differently from the paper, and which settings select their behaviour.

Each module has one library's subclasses of the classes in `protocols.raft.timers`, and its extensions.
"""

from protocols.raft.variants.selection import check_quorum, election_timer, extensions, heartbeats

__all__ = ["check_quorum", "election_timer", "extensions", "heartbeats"]
