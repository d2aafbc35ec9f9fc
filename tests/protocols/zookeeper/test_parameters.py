"""What follows from ZooKeeper's settings: errors, warnings, derived timers and guarantees."""

from typing import Any

import pytest

from protocols.api import MS, SECOND, Assumptions, BrokenRule, Environment, Invalid, ProtocolSpec, Remark
from protocols.testing import group_of
from protocols.zookeeper import CREATE_WATCH, ENSEMBLE, NAIVE_CREATE, SPEC
from protocols.zookeeper.parameters import (
    ZabParameters,
    ZooKeeperParameters,
    assume,
    derive_ensemble_timers,
    derive_timers,
    notices,
)

SAFE_SESSION = 26 * SECOND
"""With the defaults, a server notices within 10 ticks that it has lost its quorum. 3 ticks are the margin."""

# Sessions and timers ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("settings", "bounds_s"),
    [
        ({}, (4, 40)),
        ({"tick_time": SECOND}, (2, 20)),
        ({"min_session_timeout": SECOND}, (1, 40)),
        ({"max_session_timeout": 90 * SECOND}, (4, 90)),
    ],
)
def test_sessions_last_2_to_20_ticks_unless_the_bounds_are_set(
    settings: dict[str, Any], bounds_s: tuple[int, int]
) -> None:
    """ZooKeeperServer.getMinSessionTimeout and getMaxSessionTimeout."""
    parameters = ZooKeeperParameters(**settings)
    shortest, longest = (bound_s * SECOND for bound_s in bounds_s)

    assert parameters.grant_timeout(1) == shortest
    assert parameters.grant_timeout(3600 * SECOND) == longest
    assert parameters.lease_cap == ("max_session_timeout", longest)


@pytest.mark.parametrize(
    ("init_limit", "sync_limit", "longest_ticks", "safe_ticks"), [(20, 5, 20, 23), (4, 7, 7, 17)]
)
def test_a_safe_session_outlasts_both_init_limit_and_twice_sync_limit(
    init_limit: int, sync_limit: int, longest_ticks: int, safe_ticks: int
) -> None:
    """See "When a recipe allows split brain" in the protocol's README."""
    parameters = ZooKeeperParameters(tick_time=SECOND, init_limit=init_limit, sync_limit=sync_limit)

    assert parameters.longest_timer == longest_ticks * SECOND
    assert parameters.safe_session == safe_ticks * SECOND


def test_a_timeout_becomes_a_session_of_15_ticks() -> None:
    timers = derive_timers(ZooKeeperParameters(), 4 * SECOND)

    assert timers == {"session_timeout": 4 * SECOND, "tick_time": 266 * MS}


def test_the_timeout_of_an_ensemble_becomes_sync_limit_ticks() -> None:
    assert derive_ensemble_timers(ZabParameters(sync_limit=4), 2 * SECOND) == {"tick_time": 500 * MS}
    assert derive_ensemble_timers(ZabParameters(sync_limit=3), SECOND) == {"tick_time": 333_333_333}


def test_the_shortest_tick_is_a_whole_number_of_nanoseconds() -> None:
    """It is a third of finalize_wait, rounded down, plus 1 ms."""
    parameters = ZabParameters(init_limit=3, sync_limit=1)

    assert derive_ensemble_timers(parameters, 67_666_666) == {"tick_time": 67_666_666}


@pytest.mark.parametrize(("spec", "ticks"), [(SPEC, 15), (ENSEMBLE, 5)], ids=["clients", "ensemble"])
def test_a_timeout_is_refused_if_its_tick_leaves_no_time_for_an_election(
    spec: ProtocolSpec, ticks: int
) -> None:
    """The 10 ticks of init_limit must exceed the 200 ms of finalize_wait, so the shortest tick is 21 ms."""
    assert spec.derive_timers is not None
    assert spec.derive_timers(spec.parameters(), ticks * 21 * MS)["tick_time"] == 21 * MS

    with pytest.raises(ValueError, match="at least"):
        spec.derive_timers(spec.parameters(), ticks * 21 * MS - 1)


# Errors -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "accepted", "refused", "can_be_simulated"),
    [
        ("notification_min", 60 * SECOND, 60 * SECOND + 1, False),  # up to notification_max
        ("notification_max", 200 * MS + 1, 200 * MS, True),  # resent votes would restart finalize_wait
        ("tick_time", 20 * MS + 1, 20 * MS, True),  # init_limit would end before finalize_wait
        ("connect_tries", 3, 2, True),  # followers would give up during the leader's finalize_wait
        ("warm_step", (5, 5), (5, 4), True),
        ("cold_step", (5, 5), (5, 4), True),
        ("reconnect_delay", (5, 5), (5, 4), True),
        ("min_session_timeout", 40 * SECOND, 40 * SECOND + 1, False),  # up to max_session_timeout
    ],
)
def test_a_setting_is_refused_just_beyond_its_limit(
    name: str, accepted: Any, refused: Any, can_be_simulated: bool
) -> None:
    specs = (SPEC, ENSEMBLE) if hasattr(ZabParameters, name) else (SPEC,)

    for spec in specs:
        assert list(spec.check(spec.parameters(**{name: accepted}))) == []
        (error,) = spec.check(spec.parameters(**{name: refused}))
        assert isinstance(error, Invalid) != can_be_simulated


# Warnings ---------------------------------------------------------------------------------------


def list_broken_rules(
    spec: ProtocolSpec, servers_ms: int = 1, clients_ms: int = 1, **settings: Any
) -> list[BrokenRule]:
    """Return the warnings for a network with these round trips between servers, and from clients."""
    environment = Environment(round_trip_ns=servers_ms * MS, contender_round_trip_ns=clients_ms * MS)
    return list(spec.rules(spec.parameters(**settings), environment))


@pytest.mark.parametrize(
    ("init_limit", "broken_limit", "round_trip_ms", "timeout_s"),
    [(10, "init_limit", 400, 1.0), (20, "sync_limit", 500, 0.5)],
)
def test_init_limit_must_exceed_two_and_a_half_round_trips_and_sync_limit_one_round_trip(
    init_limit: int, broken_limit: str, round_trip_ms: int, timeout_s: float
) -> None:
    """The suggested tick allows twice the time that the exchange needs."""
    settings = {"tick_time": 100 * MS, "init_limit": init_limit}
    assert list_broken_rules(ENSEMBLE, round_trip_ms - 1, **settings) == []

    (rule,) = list_broken_rules(ENSEMBLE, round_trip_ms, **settings)

    assert (rule.code, rule.parameters) == ("timeout-below-exchange", ("tick_time", broken_limit))
    assert (rule.fields["needed"], rule.fields["timeout"]) == (timeout_s, timeout_s)
    assert rule.fix == {"tick_time": 200 * MS}


def test_a_client_must_be_able_to_open_a_session_within_its_timeout_for_one_server() -> None:
    """A client allows 30 s / 3 for each server, and needs its own round trip and one between servers."""
    assert list_broken_rules(SPEC, 1000, 8999, session_timeout=30 * SECOND) == []

    (rule,) = list_broken_rules(SPEC, 1000, 9000, session_timeout=30 * SECOND)

    assert (rule.code, rule.parameters) == ("timeout-below-exchange", ("session_timeout", "servers"))
    assert (rule.fields["needed"], rule.fields["timeout"]) == (10, 10)
    assert rule.fix == {"session_timeout": 60 * SECOND, "max_session_timeout": 60 * SECOND}


def test_the_timeout_for_one_server_is_rounded_down_as_in_the_client() -> None:
    """The client would give up after exactly 10 s, which is too early."""
    (rule,) = list_broken_rules(SPEC, 1000, 9000, session_timeout=30 * SECOND + 1)

    assert rule.code == "timeout-below-exchange"


def test_the_suggested_session_is_safe_with_the_tick_that_is_suggested_for_the_servers() -> None:
    """Joining takes 2.5 s, so 2 ticks of 2.5 s are suggested. A safe session has 13 such ticks."""
    settings = {"tick_time": SECOND, "init_limit": 2, "session_timeout": 3 * SECOND}

    servers_rule, clients_rule = list_broken_rules(SPEC, 1000, 1, **settings)

    assert servers_rule.fix == {"tick_time": 2500 * MS}
    assert clients_rule.fix == {"tick_time": 2500 * MS, "session_timeout": 33 * SECOND}


@pytest.mark.parametrize(
    ("settings", "raised"),
    [
        ({"session_timeout": 13 * SECOND}, "session_timeout"),
        ({"session_timeout": 13 * SECOND, "max_session_timeout": SAFE_SESSION}, "session_timeout"),
        ({"session_timeout": SAFE_SESSION, "max_session_timeout": 13 * SECOND}, "max_session_timeout"),
    ],
)
def test_a_session_that_can_expire_at_a_partitioned_server_is_warned_of(
    settings: dict[str, Any], raised: str
) -> None:
    """The granted session is half as long as a safe one, so halving the tick would also help."""
    (rule,) = list_broken_rules(SPEC, **settings)

    assert rule.code == "session-too-short"
    assert rule.fix == {raised: SAFE_SESSION}
    assert rule.fields == {"session": 13, "tick_ms": 1000}


def test_with_ticks_below_100_ms_a_safe_session_allows_for_the_java_clients_sleep() -> None:
    """12 ticks of 70 ms and the sleep take 940 ms. For a session of 910 ms, 12 ticks may take only 810 ms."""
    settings = {"tick_time": 70 * MS, "session_timeout": 910 * MS}

    (rule,) = list_broken_rules(SPEC, **settings)

    assert rule.fix == {"session_timeout": 940 * MS}
    assert rule.fields["tick_ms"] == 810 // 12
    assert list_broken_rules(SPEC, recipe="kazoo", **settings) == []


def test_a_session_of_660_ms_leaves_the_java_client_no_margin() -> None:
    """A clock that is 10 % slow counts 440 + 100 ms in 600 ms. One that is 10 % fast counts 660 ms."""
    short = {"tick_time": 40 * MS, "session_timeout": 660 * MS}
    longer = short | {"session_timeout": 661 * MS}

    (rule,) = list_broken_rules(SPEC, servers=1, **short)

    assert rule.code == "disconnect-reported-late"
    assert list_unguaranteed(SPEC, **short) == {"exclusive_leadership"}
    assert list_broken_rules(SPEC, **short | dict(rule.fix)) == []
    assert list_broken_rules(SPEC, **longer) == []
    assert list_unguaranteed(SPEC, **longer) == set()
    assert list_broken_rules(SPEC, recipe="kazoo", **short) == []


def test_there_is_no_warning_for_a_safe_session_or_a_single_server() -> None:
    """A single server cannot lose its quorum."""
    assert list_broken_rules(SPEC, session_timeout=SAFE_SESSION) == []
    assert list_broken_rules(SPEC, servers=1) == []


def test_the_naive_recipe_gets_the_usual_warnings_and_one_that_it_is_unsafe() -> None:
    unsafe, *others = list_broken_rules(NAIVE_CREATE)

    assert unsafe.code == BrokenRule.unsafe("").code
    assert others == list_broken_rules(CREATE_WATCH) != []


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"recipe": "kazoo"},
        {"recipe": "curator", "session_timeout": 20 * SECOND},
        {"reconnect_delay": (1, 2)},
    ],
)
def test_settings_that_take_effect_as_written_get_no_notice(settings: dict[str, Any]) -> None:
    assert list(notices(ZooKeeperParameters(**settings))) == []


def test_the_notice_of_curators_own_default_is_only_a_remark() -> None:
    (notice,) = notices(ZooKeeperParameters(recipe="curator"))

    assert isinstance(notice, Remark)


# Guarantees -------------------------------------------------------------------------------------


def list_unguaranteed(spec: ProtocolSpec, **settings: Any) -> set[str]:
    """Return the properties that these settings do not guarantee, even in a run without faults."""
    declared = spec.assumptions
    assumptions = declared(spec.parameters(**settings)) if callable(declared) else declared
    properties: set[str] = set()
    for each in [assumptions] if isinstance(assumptions, Assumptions) else assumptions:
        if each.unguaranteed_because:
            properties.update(each.properties)
    return properties


@pytest.mark.parametrize(
    ("spec", "count"), [(ENSEMBLE, "nodes"), (SPEC, "servers")], ids=["ensemble", "clients"]
)
@pytest.mark.parametrize(
    ("name", "guaranteed", "unguaranteed"),
    [
        ("notification_max", SECOND + 1, SECOND),  # 4 other servers, 200 ms each, with clocks 25 % fast
        ("connect_retry", 15_959 * MS, 15_960 * MS),  # 25 % more, and 25 % of finalize_wait, make 20 s
    ],
)
def test_convergence_is_not_guaranteed_if_an_election_may_never_end(
    spec: ProtocolSpec, count: str, name: str, guaranteed: int, unguaranteed: int
) -> None:
    liveness = {"convergence", "stability"}

    assert liveness.isdisjoint(list_unguaranteed(spec, **{count: 5, name: guaranteed}))
    assert liveness <= list_unguaranteed(spec, **{count: 5, name: unguaranteed})


@pytest.mark.parametrize(
    ("spec", "settings", "unguaranteed"),
    [
        (SPEC, {}, set()),
        (SPEC, {"session_timeout": SAFE_SESSION + 1}, set()),
        (SPEC, {"recipe": "curator"}, set()),
        (CREATE_WATCH, {}, set()),
        (SPEC, {"session_timeout": SAFE_SESSION - 1}, {"exclusive_leadership", "token_order"}),
        (SPEC, {"max_session_timeout": SAFE_SESSION - 1}, {"exclusive_leadership", "token_order"}),
        (SPEC, {"recipe": "herd"}, {"exclusive_leadership"}),
        (SPEC, {"recipe": "kazoo"}, {"exclusive_leadership", "lasting_split"}),
        (NAIVE_CREATE, {}, {"exclusive_leadership", "token_order"}),
    ],
)
def test_exclusive_leadership_needs_a_safe_session_and_a_recipe_that_steps_down(
    spec: ProtocolSpec, settings: dict[str, Any], unguaranteed: set[str]
) -> None:
    assert list_unguaranteed(spec, **{"session_timeout": SAFE_SESSION} | settings) == unguaranteed


def test_exclusive_leadership_assumes_no_pauses_and_clock_rates_within_10_percent() -> None:
    assert list(assume(ZooKeeperParameters(session_timeout=SAFE_SESSION))) == [
        Assumptions(properties=("exclusive_leadership", "token_order"), pause_ns=0),
        Assumptions(properties=("exclusive_leadership",), clock_rate_ppm=100_000),
    ]


def test_with_a_short_session_only_a_contenders_pause_is_blamed_for_split_brain() -> None:
    """A paused server causes split brain because the session is too short, and that reason is reported."""
    pauses = [each for each in assume(ZooKeeperParameters()) if each.pause_ns is not None]

    assert [(each.pause_ns, each.roles) for each in pauses] == [(0, ("contender",))]


def test_the_invariants_of_zab_and_of_sessions_are_checked_whatever_the_settings() -> None:
    """Exclusive leadership is not among them: a deposed leader needs time to notice."""
    assert not ENSEMBLE.exclusive_leadership
    assert not SPEC.exclusive_leadership
    assert set(ENSEMBLE.guarantees) == {"primary_order", "step_down"}
    assert set(SPEC.guarantees) == {"primary_order", "ephemeral_lifetime", "session_lifetime"}


def test_only_clients_can_resign() -> None:
    assert SPEC.releases_lock
    assert not ENSEMBLE.releases_lock


def test_nodes_counts_the_contenders_and_servers_counts_the_ensemble() -> None:
    group = group_of(SPEC, ZooKeeperParameters(nodes=2, servers=1))

    assert (group.contenders, group.servers) == (("n1", "n2"), ("s1",))
