"""The specification of the protocol `redis-sentinel`."""

from __future__ import annotations

from protocols.api import ProtocolSpec, Role
from protocols.sentinel.parameters import (
    NOT_MODELLED,
    SentinelParameters,
    check,
    monitors,
    never_promoted,
    notices,
)
from protocols.sentinel.redis import Redis, RedisStorage
from protocols.sentinel.sentinel import Sentinel, SentinelStorage

SPEC = ProtocolSpec(
    name="redis-sentinel",
    summary="A Redis master with asynchronous replicas, which Redis Sentinel fails over",
    parameters=SentinelParameters,
    roles=(
        Role("contender", "n", lambda parameters: parameters.replicas + 1, Redis, RedisStorage),
        Role("server", "s", lambda parameters: parameters.sentinels, Sentinel, SentinelStorage),
    ),
    check=check,
    term_name="epoch",
    replication=True,
    monitors=monitors,
    never_promoted=never_promoted,
    notices=notices,
    not_modelled=NOT_MODELLED,
)
