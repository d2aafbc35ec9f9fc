"""The protocol specifications: the election among ZooKeeper's servers, and elections among its clients."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from protocols.api import Assumptions, BrokenRule, EmptyStorage, Process, ProtocolSpec, Role
from protocols.quorum_rules import QuorumRules
from protocols.zookeeper.history import ZooKeeperStorage
from protocols.zookeeper.parameters import (
    CURATOR,
    FixedRecipeParameters,
    ZabParameters,
    ZooKeeperParameters,
    assume,
    assume_for_ensemble,
    check,
    check_ensemble,
    derive_ensemble_timers,
    derive_timers,
    draw_client_wait,
    ensemble_rules,
    notices,
    rules,
)
from protocols.zookeeper.recipes import Contender, CreateWatch, NaiveCreate
from protocols.zookeeper.server import QuorumPeer
from protocols.zookeeper.service import ClientService, KeyValueService

_ENSEMBLE_SERVER = partial(QuorumPeer, service=KeyValueService)
_SERVER = partial(QuorumPeer, service=ClientService)

ENSEMBLE = ProtocolSpec(
    name="zookeeper-ensemble",
    deviations_of="zookeeper-ensemble",
    summary="Leader election among ZooKeeper servers: fast leader election and Zab",
    parameters=ZabParameters,
    roles=(Role("contender", "n", lambda parameters: parameters.nodes, _ENSEMBLE_SERVER, ZooKeeperStorage),),
    check=check_ensemble,
    derive_timers=derive_ensemble_timers,
    rules=ensemble_rules,
    client_wait=draw_client_wait,
    term_name="epoch",
    quorum_rules=lambda parameters: QuorumRules(needed_to_serve=True),
    guarantees=("primary_order", "step_down"),
    assumptions=lambda parameters: assume_for_ensemble(parameters, parameters.nodes),
    exclusive_leadership=False,
)


def with_clients(name: str, summary: str, contender: Callable[..., Process]) -> ProtocolSpec:
    """Return the specification of an ensemble whose clients are instances of `contender`."""
    return ProtocolSpec(
        name=name,
        deviations_of=name,
        summary=summary,
        parameters=ZooKeeperParameters,
        roles=(
            Role("contender", "n", lambda parameters: parameters.nodes, contender, EmptyStorage),
            Role("server", "s", lambda parameters: parameters.servers, _SERVER, ZooKeeperStorage),
        ),
        check=check,
        derive_timers=derive_timers,
        term_name="czxid",
        releases_lock=True,
        guarantees=("primary_order", "ephemeral_lifetime", "session_lifetime"),
        assumptions=assume,
        rules=rules,
        notices=notices,
        exclusive_leadership=False,  # the assumptions add it for the settings that guarantee it
        staggers_starts=True,
    )


SPEC = replace(
    with_clients(
        "zookeeper",
        "Leader election among ZooKeeper clients, using ephemeral sequential znodes",
        Contender,
    ),
    presets=(CURATOR,),
)


def _with_recipe(name: str, summary: str, recipe: type[CreateWatch]) -> ProtocolSpec:
    """Return the specification of a protocol whose recipe is fixed, so that `recipe` cannot be set."""
    spec = with_clients(name, summary, partial(Contender, recipe=recipe))
    return replace(spec, parameters=FixedRecipeParameters)


CREATE_WATCH = _with_recipe(
    "zk-create-watch",
    "ZooKeeper clients race to create one ephemeral znode, and retry when it is deleted",
    CreateWatch,
)
NAIVE_CREATE = replace(
    _with_recipe(
        "zk-naive-create",
        "UNSAFE: like zk-create-watch, but every client that sees the deletion leads",
        NaiveCreate,
    ),
    assumptions=Assumptions(
        properties=("exclusive_leadership", "token_order"),
        unguaranteed_because="every client that sees the deletion leads",
    ),
    rules=lambda parameters, environment: [
        BrokenRule.unsafe("this recipe lets several nodes lead at once"),
        *rules(parameters, environment),
    ],
)
