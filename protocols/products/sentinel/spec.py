"""The specification of the protocol `redis-sentinel`."""

from protocols.api import ProtocolSpec, Role
from protocols.common.image import Image
from protocols.products.sentinel.parameters import (
    NOT_MODELLED,
    SentinelParameters,
    check,
    notices,
    rules,
)
from protocols.products.sentinel.quorum_rules import quorum_rules
from protocols.products.sentinel.redis import Redis
from protocols.products.sentinel.sentinel import Sentinel

SPEC = ProtocolSpec(
    name="redis-sentinel",
    deviations_of="redis-sentinel",
    summary="A Redis master with asynchronous replicas, which Redis Sentinel fails over",
    parameters=SentinelParameters,
    roles=(
        Role("contender", "n", lambda parameters: parameters.replicas + 1, Redis, Image),
        Role("server", "s", lambda parameters: parameters.sentinels, Sentinel, Image),
    ),
    check=check,
    term_name="epoch",
    replication=True,
    quorum_rules=quorum_rules,
    rules=rules,
    notices=notices,
    not_modelled=NOT_MODELLED,
    exclusive_leadership=False,
)
