"""The findings that follow from the values of a configuration, without a simulation.

A rule reports only what is true of this configuration and can be changed. None rests on a guessed value.
The rules for a product's settings are declared with its protocol, in `ProtocolSpec.rules`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from operator import itemgetter
from typing import Any

from analysis.formatting import format_duration
from leadersim._check.deployment import Deployment
from leadersim._check.election import FileFinding
from leadersim._check.systems.kubernetes import Kubernetes
from leadersim._check.systems.zookeeper import ZooKeeperClients
from leadersim._run.rules import finding_of
from protocols.api import BrokenRule
from sim.errors import ScenarioError
from sim.interface import Argument


def lint(deployment: Deployment) -> list[FileFinding]:
    """Return the findings of all rules."""
    rules = [_voters, _not_simulated, _guessed_sizes, _of_the_product]
    if deployment.is_simulated:
        rules = [_voters, _guessed_sizes, _guessed_timers, _of_the_product, _release_on_cancel]
    return [finding for rule in (*rules, _single_server, _leaving, _session) for finding in rule(deployment)]


def _not_simulated(deployment: Deployment) -> Iterator[FileFinding]:
    if deployment.election.has_no_candidate:
        yield deployment.finding("no-candidate")
    elif deployment.skip_reason and not deployment.election.size.absent:  # which `_voters` reports
        yield deployment.finding("not-simulated", reason=deployment.skip_reason)


def _guessed_sizes(deployment: Deployment) -> Iterator[FileFinding]:
    sizes = [key for key in deployment.guessed if key in ("members", "replicas", "servers")]
    if "members" in sizes and "quorum" in deployment.settings:
        # The guess was chosen to suit the quorum, so it says nothing about whether that can be reached.
        sizes.remove("members")
        yield deployment.finding("quorum-not-checked", "quorum", missing=("members",))
    if sizes:
        yield deployment.finding("guessed-size", keys=sizes, missing=tuple(sizes))


def _guessed_timers(deployment: Deployment) -> Iterator[FileFinding]:
    """Report the timers that no finding asks for yet. Other guesses are named beside their figures."""
    asked = {key for finding in deployment.election.findings for key in finding.missing}
    if timers := [key for key in deployment.guessed if key in deployment.system.timers and key not in asked]:
        yield deployment.finding("guessed-timers", keys=timers, missing=deployment.guessed)


def _voters(deployment: Deployment) -> Iterator[FileFinding]:
    """Report numbers of voters that are surely a mistake. One server is not, as in a test environment."""
    size = deployment.election.size
    count = size.known.number
    system = replace(deployment.system, members=count)
    if "quorum" in deployment.guessed:  # a majority is needed whatever it is
        system = system.changed({"quorum": 1})
    quorum = system.quorum
    if quorum is None or size.known.is_guess:
        return
    fields: dict[str, Any] = {"members": deployment.size_text, "quorum": quorum, "majority": count // 2 + 1}
    # Redis documents a layout with four sentinels, but an even number of known ones suggests a dead one.
    may_be_even = deployment.election.system == "sentinel" and size.known.source != "peers"
    hosts = Counter(deployment.election.voter_hosts)
    host, together = max(hosts.items(), key=itemgetter(1), default=("", 0))
    if size.absent:
        yield _absent_voters(deployment, quorum)
    elif quorum > count:
        yield deployment.finding("quorum-unreachable", "quorum", **fields)
    elif count == 2:
        yield deployment.finding("two-voters", "quorum", **fields)
    elif quorum == count > 1:
        yield deployment.finding("quorum-of-all", "quorum", **fields)
    elif 1 < together < count and count - together < quorum:  # for all of them, see `placement`
        yield deployment.finding("quorum-needs-one-machine", **fields, host=host, count=together)
    elif count % 2 == 0 and not may_be_even:
        yield deployment.finding("even-voters", "quorum", **fields, fewer=count - 1, more=count + 1)


def _absent_voters(deployment: Deployment, quorum: int) -> FileFinding:
    election = deployment.election
    known, running = election.size.known, election.size.running
    if election.system in ("consul", "nomad"):  # the first election waits for all of bootstrap_expect
        quorum = known.number
    code = "absent-voters"
    if running.number <= quorum:
        code = "too-few-voters" if running.number < quorum else "no-spare-voter"
    where = str(running.location or Argument.MEMBERS)
    found = deployment.finding(
        code, members=deployment.size_text, quorum=quorum, running=running.number, where=where
    )
    return replace(found, location=known.location or election.location)


def _single_server(deployment: Deployment) -> Iterator[FileFinding]:
    """Report members that were replicated for availability, and all depend on one server."""
    election, servers = deployment.election, deployment.election.servers
    if not servers or servers.known.is_guess or servers.known.number > 1 or not election.is_replicated:
        return
    if "failsafe_mode" not in deployment.guessed:
        code = "single-server-with-failsafe" if election.values.get("failsafe_mode") else "single-server"
        yield deployment.finding(code, where=str(servers.known.location or Argument.SETTINGS))


def _leaving(deployment: Deployment) -> Iterator[FileFinding]:
    values = deployment.system.values
    if values.get("leave_on_terminate") and values.get("min_quorum"):
        yield deployment.finding(
            "leaves-below-min-quorum", "leave_on_terminate", minimum=values["min_quorum"]
        )


def _session(deployment: Deployment) -> Iterator[FileFinding]:
    """Report a session timeout outside the bounds of ZooKeeper's servers."""
    system, bounds = deployment.system, ("max_session_timeout", "min_session_timeout", "tick_time")
    if not isinstance(system, ZooKeeperClients) or not deployment.is_simulated:
        return
    if system.timeout_ns != system.values["session_timeout"] and set(bounds).isdisjoint(deployment.guessed):
        reason = f"it is outside the bounds of the servers, which grant {format_duration(system.timeout_ns)}"
        setting = deployment.settings["session_timeout"].spelled()
        yield deployment.finding("setting-without-effect", *bounds, setting=setting, reason=reason)


def _of_the_product(deployment: Deployment) -> Iterator[FileFinding]:
    """Report the rules of the protocol, with their fixes in the syntax of the user's file."""
    system, guessed = deployment.system, set(deployment.guessed)
    if "release_on_cancel" in guessed:
        system = system.changed({"release_on_cancel": False})
    if "members" in guessed and not deployment.election.servers:  # ZooKeeper's name for its members
        guessed.add("servers")
    try:
        protocol = system.unchecked.protocol
    except ScenarioError:
        return  # `not-simulated` gives the reason
    for rule in system.broken_rules(protocol.parameters):
        # Vault's file does not have the settings of Consul's servers.
        if guessed.isdisjoint(rule.parameters) and rule.parameters[0] in deployment.settings:
            spelled = [deployment.settings[key].spelled(value) for key, value in rule.fix.items()]
            fields = finding_of(rule, protocol.parameters, spelled).fields
            yield deployment.finding(_graded(rule, deployment), *rule.parameters, **fields)


def _graded(rule: BrokenRule, deployment: Deployment) -> str:
    """Return the code of a rule. How much the unsafe timers of a Lease matter depends on who chose them."""
    system, election = deployment.system, deployment.election
    if not isinstance(system, Kubernetes) or not deployment.is_simulated:
        return rule.code
    is_written = any(deployment.settings[key].is_chosen for key in system.timers)
    if not system.has_standby or ("members" in deployment.guessed and not is_written):
        return "stale-leader-with-standby"
    if is_written:
        is_certain = system.parameters.acting > system.parameters.waiting
        return "unsafe-timers" if is_certain else rule.code
    return "unsafe-timers-in-code" if election.is_lease_fixed else rule.code


def _release_on_cancel(deployment: Deployment) -> Iterator[FileFinding]:
    system, key = deployment.system, "release_on_cancel"
    if system.values.get(key) and key not in deployment.guessed and system.members > 1:
        yield deployment.finding("release-of-successor", key)
