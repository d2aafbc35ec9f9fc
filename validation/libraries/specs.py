"""The adapters as protocols. `python -m validation.libraries` compiles them."""

from dataclasses import dataclass
from pathlib import Path

from leadersim import library
from leadersim.examples import raft
from leadersim.protocol import MS, SECOND, parameter

BUILT = Path(__file__).parents[2] / ".cache" / "libraries"


@dataclass(frozen=True)
class Parameters:
    """The settings of etcd's Raft library, and of raft-rs, which began as a port of it."""

    nodes: int = parameter(3, "count", "Number of servers.")
    election_timeout: int = parameter(
        SECOND, "duration", "Ten ticks. A timeout is up to twice that.", 10 * MS, kind="election_timeout"
    )
    pre_vote: bool = parameter(True, "flag", "Whether a server asks for pre-votes before it campaigns.")
    check_quorum: bool = parameter(True, "flag", "Whether a leader without a quorum steps down.")


@dataclass(frozen=True)
class RaftIoParameters:
    """The settings of raft-io."""

    nodes: int = parameter(3, "count", "Number of servers.")
    election_timeout: int = parameter(200 * MS, "duration", "Ten ticks.", 10 * MS, kind="election_timeout")
    max_batch: int = parameter(64, "count", "The most entries in one message.", 1)


ETCD = library("etcd-raft-3.7.0", [BUILT / "etcd"], Parameters)
RAFT_RS = library("raft-rs-0.7.0", [BUILT / "debug" / "raft-rs"], Parameters)
RAFT_IO = library("raft-io-1.0.0", [BUILT / "debug" / "raft-io"], RaftIoParameters)
NORAFT_0_4_0 = library("noraft-0.4.0", [BUILT / "debug" / "noraft-0-4-0"], raft.Parameters, check=raft.check)
NORAFT_0_5_0 = library("noraft-0.5.0", [BUILT / "debug" / "noraft-0-5-0"], raft.Parameters, check=raft.check)
NORAFT_0_7_1 = library("noraft-0.7.1", [BUILT / "debug" / "noraft-0-7-1"], raft.Parameters, check=raft.check)
