"""The findings that follow from the values of a configuration, without a simulation.

A rule reports only what is true of this configuration and can be changed. None rests on a guessed value.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterator
from typing import Any

from leadersim._checking.deployment import Deployment
from leadersim._checking.election import FileFinding
from leadersim._checking.systems.base import ROUND_TRIPS_MIN
from leadersim._checking.systems.kubernetes import Kubernetes
from leadersim._checking.systems.patroni import Patroni
from leadersim._checking.systems.sentinel import RedisSentinel
from leadersim._checking.systems.zookeeper import ZooKeeper
from protocols.api import SECOND

LAG_LIMIT_MIN = 1_000_000
"""About Patroni's default for `maximum_lag_on_failover`, in bytes."""
_SHARE_ABOVE_P99 = 0.01


def lint(deployment: Deployment) -> list[FileFinding]:
    """Return the findings of all rules."""
    rules = [_voters, _patroni, _min_replicas, _not_simulated]
    if deployment.is_simulated:
        rules += [_guesses, _lease_timers, _session, _release_on_cancel, _round_trips, _fsyncs]
    return [each for rule in rules for each in rule(deployment)]


def _not_simulated(deployment: Deployment) -> Iterator[FileFinding]:
    if deployment.skip_reason:
        yield deployment.finding("not-simulated", reason=deployment.skip_reason)


def _guesses(deployment: Deployment) -> Iterator[FileFinding]:
    """Report guessed timers. Other guesses are named beside the figures that rest on them."""
    if timers := [key for key in deployment.guessed if key in deployment.system.timers]:
        yield deployment.finding("guessed-timers", keys=timers, missing=deployment.guessed)


def _voters(deployment: Deployment) -> Iterator[FileFinding]:
    """Report numbers of voters that are surely a mistake. One server is not, as in a test environment."""
    system = deployment.system
    count, quorum = system.members, system.quorum
    if quorum is None or "members" in deployment.guessed or (deployment.election.members or 0) > count:
        return
    fields: dict[str, Any] = {"members": system.size_text, "quorum": quorum, "majority": count // 2 + 1}
    if quorum > count:
        yield deployment.finding("quorum-unreachable", "quorum", **fields)
    elif count == 2:
        yield deployment.finding("two-voters", "quorum", **fields)
    elif quorum == count > 1:
        yield deployment.finding("quorum-of-all", "quorum", **fields)
    elif count % 2 == 0:
        yield deployment.finding("even-voters", "quorum", **fields, fewer=count - 1, more=count + 1)


def _lease_timers(deployment: Deployment) -> Iterator[FileFinding]:
    """Report a Lease that a standby may take while its partitioned leader still acts."""
    system = deployment.system
    if not isinstance(system, Kubernetes) or set(system.timers) & set(deployment.guessed):
        return
    if "release_on_cancel" in deployment.guessed:
        system = system.changed({"release_on_cancel": False})
    if system.margin_ns is not None:
        return
    parameters = system.parameters
    acting_ns = parameters.acting_with_release
    lease_ns = (math.floor((acting_ns + parameters.unnoticed + system.rtt_ns) / SECOND) + 1) * SECOND
    fields: dict[str, Any] = {
        "acting": acting_ns / SECOND,
        "waiting": parameters.waiting / SECOND,
        "fix": deployment.settings["lease_duration"].spelled(lease_ns),
    }
    is_chosen = any(deployment.settings[key].origin == "written" for key in system.timers)
    if is_chosen and system.has_standby and parameters.acting > parameters.waiting:
        yield deployment.finding("unsafe-timers", *system.timers, **fields)
    elif deployment.election.is_lease_fixed and not is_chosen:
        yield deployment.finding("unsafe-timers-in-code", **fields)
    elif (deployment.election.members or 1) == 1 and not is_chosen:
        yield deployment.finding("stale-leader-with-standby", **fields)
    elif acting_ns > parameters.waiting:
        yield deployment.finding("stale-leader-after-partition", *system.timers, **fields)
    elif system.has_standby:
        yield deployment.finding("no-safety-margin", *system.timers, **fields)


def _session(deployment: Deployment) -> Iterator[FileFinding]:
    system = deployment.system
    if not isinstance(system, ZooKeeper) or system.members == 1 or deployment.guessed:
        return
    if system.margin_ns is None:
        yield deployment.finding("session-too-short", "sync_limit", session=system.timeout_ns / SECOND)


def _release_on_cancel(deployment: Deployment) -> Iterator[FileFinding]:
    system, key = deployment.system, "release_on_cancel"
    if system.values.get(key) and key not in deployment.guessed and system.members > 1:
        yield deployment.finding("release-of-successor", key)


def _round_trips(deployment: Deployment) -> Iterator[FileFinding]:
    system = deployment.system
    key, least_ns = system.timers[0], ROUND_TRIPS_MIN * system.rtt_ns
    if system.timeout_ns < least_ns and key not in deployment.guessed:
        yield deployment.finding(
            "timeout-below-ten-round-trips",
            key,
            timeout=system.timeout_ns / SECOND,
            rtt=system.rtt_ns / SECOND,
            least=least_ns / SECOND,
            name=deployment.settings[key].name,
        )


def _fsyncs(deployment: Deployment) -> Iterator[FileFinding]:
    """Report fsyncs that outlast etcd's election timeout. Its leader sends no heartbeat during one."""
    system = deployment.system
    key, fsync = system.timers[0], system.fsync
    if deployment.election.system != "etcd" or key in deployment.guessed:
        return
    # The last heartbeat may be an interval old, and a follower's first tick may come at once.
    survived_ns = system.timeout_ns - 2 * system.period_ns
    if isinstance(fsync, int):
        share = _SHARE_ABOVE_P99 if fsync > survived_ns else 0
    else:
        below = fsync.counts[bisect_left(fsync.edges, survived_ns, hi=len(fsync.edges) - 1)]
        share = 1 - below / fsync.counts[-1]
    if share:
        yield deployment.finding(
            "slow-fsyncs",
            key,
            one_in=round(1 / share),
            limit=survived_ns / SECOND,
            name=deployment.settings[key].name,
        )


def _patroni(deployment: Deployment) -> Iterator[FileFinding]:
    system, settings = deployment.system, deployment.settings
    if not isinstance(system, Patroni):
        return
    adjusted = [key for key in system.timers if settings[key].adjusted is not None]
    if adjusted and set(system.timers).isdisjoint(deployment.guessed):
        used = [settings[key].spelled(settings[key].adjusted) for key in adjusted]
        yield deployment.finding("timers-adjusted", *adjusted, *system.timers, used=used)
    key = "maximum_lag_on_failover"
    if settings[key].value < LAG_LIMIT_MIN and system.can_fail_over:
        yield deployment.finding("lag-limit-too-small", key, lag=settings[key].value)


def _min_replicas(deployment: Deployment) -> Iterator[FileFinding]:
    system, replicas = deployment.system, deployment.election.replicas
    if isinstance(system, RedisSentinel) and replicas and system.replicas_to_write >= replicas:
        yield deployment.finding(
            "min-replicas-too-high",
            "min_replicas_to_write",
            needed=system.replicas_to_write,
            left=replicas - 1,
        )
