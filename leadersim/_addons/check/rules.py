"""The findings that follow from the values of a configuration, without a simulation.

A rule reports only what is true of this configuration and can be changed.
The rules for a product's settings are declared with its protocol, in `ProtocolSpec.rules`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from analysis.formatting import format_duration
from leadersim._addons.check.deployment import MEMBERS_MAX, Deployment, deployment_of
from leadersim._addons.check.election import ConfiguredElection, EtcdMetrics, FileFinding
from leadersim._addons.check.systems.kubernetes import Kubernetes
from leadersim._addons.check.systems.zookeeper import ZooKeeperClients
from leadersim._run.rules import finding_of
from protocols.api import BrokenRule
from sim.errors import ScenarioError

_PRE_VOTE = {"pre_vote": True, "raft_prevote_disabled": False}
"""The settings of etcd and Consul that control pre-vote, each with the value that turns it on."""


def lint(deployment: Deployment) -> list[FileFinding]:
    """Return the findings of all rules."""
    rules = [_voters, _not_simulated, _of_the_product]
    if deployment.is_simulated:
        rules = [_voters, _of_the_product, _release_on_cancel]
    rules += [_standby, _coordinator, _leaving, _pre_vote, _session]
    return [finding for rule in rules for finding in rule(deployment)]


def lint_at_any_size(election: ConfiguredElection, metrics: Sequence[EtcdMetrics]) -> list[FileFinding]:
    """Return the findings about an election whose sizes are missing: those of a small and a large cluster.

    Patroni overrides `ttl: 10` in both, so that is reported. A quorum of 3 is wrong only in the small one.
    """

    def lint_with(numbers: dict[str, int]) -> list[FileFinding]:
        tried = {key: replace(election.sizes[key], value=numbers[key]) for key in election.missing}
        return lint(deployment_of(replace(election, sizes=election.sizes | tried), metrics))

    of_small = lint_with({"members": 3, "replicas": 1, "servers": 1})
    of_large = lint_with(dict.fromkeys(election.sizes, MEMBERS_MAX))
    return [finding for finding in of_small if finding in of_large]


def _not_simulated(deployment: Deployment) -> Iterator[FileFinding]:
    if deployment.election.has_no_candidate:
        yield deployment.finding("no-candidate")
    elif deployment.skip_reason and not deployment.election.absent:  # which `_voters` reports
        yield deployment.finding("not-simulated", reason=deployment.skip_reason)


def _standby(deployment: Deployment) -> Iterator[FileFinding]:
    """Warn of a single process that nobody replaces. That may be intended, as in a test environment."""
    if deployment.election.members == 1:
        yield deployment.finding("no-standby")


def _voters(deployment: Deployment) -> Iterator[FileFinding]:
    """Report numbers of voters that are surely a mistake."""
    size = deployment.election.sizes["members"]
    count = size.value
    system = replace(deployment.system, members=count)
    quorum = system.quorum
    if quorum is None:
        return
    fields: dict[str, Any] = {"members": deployment.size_text, "quorum": quorum, "majority": count // 2 + 1}
    # Redis documents a layout with four sentinels, but an even number of known ones suggests a dead one.
    may_be_even = deployment.election.system == "sentinel" and size.origin != "written"
    if deployment.election.absent:
        yield _absent_voters(deployment, quorum)
    elif quorum > count:
        yield deployment.finding("quorum-unreachable", "quorum", **fields)
    elif count == 2:
        yield deployment.finding("two-voters", "quorum", **fields)
    elif quorum == count > 1:
        yield deployment.finding("quorum-of-all", "quorum", **fields)
    elif count % 2 == 0 and not may_be_even:
        yield deployment.finding("even-voters", "quorum", **fields, fewer=count - 1, more=count + 1)


def _absent_voters(deployment: Deployment, quorum: int) -> FileFinding:
    election = deployment.election
    known = election.sizes["members"]
    running = election.running
    if election.system in ("consul", "nomad"):  # the first election waits for all of bootstrap_expect
        quorum = known.value
    code = "absent-voters"
    if running <= quorum:
        code = "too-few-voters" if running < quorum else "no-spare-voter"
    found = deployment.finding(code, members=deployment.size_text, quorum=quorum, running=running)
    return replace(found, location=known.location or election.location)


def _coordinator(deployment: Deployment) -> Iterator[FileFinding]:
    """Report members that were replicated for availability, but whose coordinator survives no failure."""
    election = deployment.election
    servers = election.sizes.get("servers")
    if not servers or servers.value > 2 or election.members == 1:
        return
    if servers.value == 2:
        yield deployment.finding("two-voters", members=f"2 {servers.name}")
    elif election.values.get("failsafe_mode"):
        yield deployment.finding("single-server-with-failsafe")
    else:
        yield deployment.finding("single-server")


def _leaving(deployment: Deployment) -> Iterator[FileFinding]:
    values = deployment.system.values
    if values.get("leave_on_terminate") and values.get("min_quorum"):
        yield deployment.finding(
            "leaves-below-min-quorum", "leave_on_terminate", minimum=values["min_quorum"]
        )


def _pre_vote(deployment: Deployment) -> Iterator[FileFinding]:
    """Report that pre-vote is turned off, if the cluster could otherwise do without a follower."""
    system = deployment.system
    if not system.can_fail_over:
        return
    for key, with_pre_vote in _PRE_VOTE.items():
        if system.values.get(key, with_pre_vote) != with_pre_vote:
            yield deployment.finding(
                "no-pre-vote", key, setting=deployment.settings[key].spelled(with_pre_vote)
            )


def _session(deployment: Deployment) -> Iterator[FileFinding]:
    """Report a session timeout outside the bounds of ZooKeeper's servers."""
    system = deployment.system
    bounds = ("max_session_timeout", "min_session_timeout", "tick_time")
    if not isinstance(system, ZooKeeperClients) or not deployment.is_simulated:
        return
    if system.timeout_ns != system.values["session_timeout"]:
        reason = f"minSessionTimeout and maxSessionTimeout grant {format_duration(system.timeout_ns)}"
        setting = deployment.settings["session_timeout"].spelled()
        yield deployment.finding("setting-without-effect", *bounds, setting=setting, reason=reason)


def _of_the_product(deployment: Deployment) -> Iterator[FileFinding]:
    """Report the rules of the protocol, with their fixes in the syntax of the user's file."""
    system = deployment.system
    try:
        protocol = system.unchecked.protocol
    except ScenarioError:
        return  # `not-simulated` gives the reason
    for rule in system.broken_rules(protocol.parameters):
        # Vault's file does not have the settings of Consul's servers.
        if rule.parameters[0] in deployment.settings:
            spelled = [deployment.settings[key].spelled(value) for key, value in rule.fix.items()]
            fields = finding_of(rule, protocol.parameters, spelled).fields
            yield deployment.finding(_choose_code(rule, deployment), *rule.parameters, **fields)


def _choose_code(rule: BrokenRule, deployment: Deployment) -> str:
    """Return the code of a rule. How much the unsafe timers of a Lease matter depends on who chose them."""
    system = deployment.system
    if not isinstance(system, Kubernetes) or not deployment.is_simulated:
        return rule.code
    if not system.has_standby:
        return "stale-leader-with-standby"
    if any(deployment.settings[key].is_chosen for key in system.timers):
        is_certain = system.parameters.acting > system.parameters.waiting
        return "unsafe-timers" if is_certain else rule.code
    return "unsafe-timers-in-code" if deployment.election.is_lease_fixed else rule.code


def _release_on_cancel(deployment: Deployment) -> Iterator[FileFinding]:
    system = deployment.system
    key = "release_on_cancel"
    if system.values.get(key) and system.members > 1:
        yield deployment.finding("release-of-successor", key)
