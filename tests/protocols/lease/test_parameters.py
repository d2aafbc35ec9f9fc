"""Bad settings of lease protocols are refused with the rule that they break, unless `unsafe` is set."""

from __future__ import annotations

from typing import Any

import pytest

from protocols import registry
from protocols.api import SECOND
from protocols.lease.base import shorten_for_drift
from sim.monitors.assumptions import strictest_assumptions

PROTOCOLS = (
    "lock-server",
    "lease",
    "kubernetes",
    "redlock",
)

REFUSED: list[tuple[str, dict[str, Any], str]] = [
    ("lock-server", {"renew_fraction": 1.0}, "before its first renewal"),
    ("lock-server", {"pause_bound": 25 * SECOND}, "before its first renewal"),
    ("lock-server", {"validity_from": "reply"}, "before the reply arrives"),
    ("lock-server", {"client_clock": "wall"}, "a wall clock can step"),
    ("lock-server", {"server_clock": "wall"}, "a wall clock can step"),
    ("lock-server", {"restart_wait": False}, "must wait for the longest"),
    ("lock-server", {"durable": "nothing"}, "issues the same token again"),
    ("lease", {"renew_interval": 30 * SECOND}, "before its first renewal"),
    ("lease", {"time": "client"}, "use the database's clock"),
    ("lease", {"validity_from": "reply"}, "before the reply arrives"),
    ("lease", {"method": "select-then-update"}, "READ COMMITTED"),
    ("kubernetes", {"renew_deadline": 15 * SECOND}, "must be greater than renew_deadline"),
    ("kubernetes", {"retry_period": 9 * SECOND}, "cannot retry a failed renewal"),
    ("kubernetes", {"clock": "wall"}, "a wall clock can step"),
    ("kubernetes", {"identities": "a, a"}, "identities must differ"),
    ("redlock", {"servers": 4}, "is even"),
    ("redlock", {"quorum": 2}, "is not a majority"),
    ("redlock", {"quorum": 6}, "can never agree"),
    ("redlock", {"renew_fraction": 1.0}, "expires before it is extended"),
    ("redlock", {"node_timeout": 2 * SECOND}, "small compared with ttl"),
    ("redlock", {"count_elapsed": False}, "elapsed time must be subtracted"),
    ("redlock", {"client_clock": "wall"}, "a wall clock can step"),
]


def broken(protocol: str, settings: dict[str, Any]) -> list[str]:
    spec = registry.get(protocol)
    return list(spec.check(spec.parameters(**settings)))


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_defaults_break_no_rule(protocol: str) -> None:
    """The presets break none either."""
    assert broken(protocol, {}) == []
    for preset in registry.get(protocol).presets:
        assert broken(protocol, preset.values()) == []


@pytest.mark.parametrize(("protocol", "settings", "rule"), REFUSED)
def test_a_bad_setting_is_refused_with_its_rule(protocol: str, settings: dict[str, Any], rule: str) -> None:
    """Each broken rule is one sentence."""
    (sentence,) = broken(protocol, settings)

    assert rule in sentence


@pytest.mark.parametrize(("protocol", "settings", "rule"), REFUSED)
def test_unsafe_settings_are_accepted_with_unsafe(protocol: str, settings: dict[str, Any], rule: str) -> None:
    assert broken(protocol, {**settings, "unsafe": True}) == []


@pytest.mark.parametrize("rate_bound", [0.0, 0.001, 0.05, 0.25])
def test_a_shortened_lease_ends_before_the_granted_one(rate_bound: float) -> None:
    """Leases: with the slowest holder and the fastest grantor that the bound allows."""
    validity = shorten_for_drift(30 * SECOND, rate_bound)

    assert validity / (1 - rate_bound) <= 30 * SECOND / (1 + rate_bound)
    assert validity / (1 - rate_bound) == pytest.approx(30 * SECOND / (1 + rate_bound), rel=1e-8)


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_what_a_protocol_needs_is_declared(protocol: str) -> None:
    """Every lease has a bound on clock rates and on pauses."""
    spec = registry.get(protocol)
    assumed = strictest_assumptions(spec, spec.parameters())

    assert assumed.clock_rate_ppm is not None
    assert assumed.pause_ns is not None
    assert spec.exclusive_leadership
