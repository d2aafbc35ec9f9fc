"""`etcd-cluster`: the election among the servers of etcd, which is Raft with the settings of etcd 3.5."""

from __future__ import annotations

from dataclasses import field, fields, make_dataclass, replace

from protocols.raft import make_spec
from protocols.raft.parameters import ETCD_3_4, ETCD_3_5, RaftParameters

_DEFAULTS = ETCD_3_5.values()

ClusterParameters = make_dataclass(
    "ClusterParameters",
    [
        (
            inherited.name,
            inherited.type,
            field(default=_DEFAULTS[inherited.name], metadata=inherited.metadata),
        )
        for inherited in fields(RaftParameters)
        if inherited.name in _DEFAULTS
    ],
    bases=(RaftParameters,),
    frozen=True,
    slots=True,
)
"""The parameters of Raft, with the values of the preset `etcd-3.5` as their defaults."""
ClusterParameters.__module__ = __name__  # so that worker processes can unpickle it

SPEC = replace(
    make_spec("etcd-cluster"),
    summary="Leader election among etcd servers: Raft with the defaults of etcd 3.5",
    parameters=ClusterParameters,
    presets=(ETCD_3_4, ETCD_3_5),
)
