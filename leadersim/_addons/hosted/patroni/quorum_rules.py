"""What a primary of Patroni needs, and which standbys may succeed it.

Source: `is_healthiest_node` and `_is_healthiest_node` in patroni/ha.py of Patroni 4.1 and 5.0.
"""

from dataclasses import dataclass

from leadersim._addons.hosted.patroni.parameters import PatroniParameters
from protocols.quorum_rules import ClusterView, ElectionBlocked, Obstacle, QuorumRules, SynchronousStandbys
from sim.trace.wording import join_words

_SAFETY_MARGIN = 5  # the default of watchdog.safety_margin, in seconds
_EXPLANATIONS: dict[Obstacle, str] = {
    "no data": "Patroni does not promote {nodes}, whose data was wiped and has not been copied again.",
    "lag": (
        "Patroni does not promote {nodes}, whose lag exceeds maximum_lag_on_failover. A higher limit would "
        "allow that, and lose the missing writes."
    ),
    "old timeline": (
        "With check_timeline, Patroni does not promote {nodes}, which missed the last promotion. Without it, "
        "the writes since then would be lost."
    ),
    "not a member": (
        "With failsafe_mode, Patroni does not promote {nodes}, which the last primary no longer listed as a "
        "member."
    ),
}


@dataclass(frozen=True, kw_only=True)
class PatroniRules(QuorumRules):
    """A primary needs its DCS, unless it is in failsafe mode and reaches all members."""

    parameters: PatroniParameters

    _CANDIDATE = "replica that may be promoted"

    @property
    def is_synchronous(self) -> bool:
        """Whether a synchronous mode is on."""
        return self.parameters.synchronous_mode != "false"

    def can_remain_leader(self, view: ClusterView, node: str) -> bool:
        """Return whether the primary can update the leader key, or need not."""
        reaches_all = all(
            member in view.running and view.is_connected(node, member) for member in view.contenders
        )
        return (self.parameters.failsafe_mode and reaches_all) or self.has_quorum(view, node)

    def election_blocked(self, view: ClusterView) -> ElectionBlocked | None:
        """Return why nobody can be promoted, or None. It names the members that lack a program."""
        blocked = super().election_blocked(view)
        lacking = [node for node in view.contenders if node in view.running and node in view.without_daemon]
        if blocked == ElectionBlocked("no candidate") and lacking:
            reason = f"Patroni or PostgreSQL is down or paused on {join_words(lacking)}"
            return ElectionBlocked("no candidate", f"No member can be promoted, because {reason}.")
        return blocked

    def explain_ineligibility(self, view: ClusterView, node: str) -> str:
        """Return why Patroni does not promote a member, or ""."""
        sync = view.synchronous
        mode = self.parameters.synchronous_mode
        if sync and node != sync.primary and view.obstacles.get(node) != "no data":
            if mode == "true" and node not in sync.standbys:
                return self._explain_asynchronous(view, sync)
            if mode == "quorum" and not self._has_votes(view, sync, node):
                return self._explain_missing_votes(sync)
        obstacle = view.obstacles.get(node)
        if obstacle is None:
            return ""
        alike = [each for each in view.contenders if view.obstacles.get(each) == obstacle]
        return _EXPLANATIONS[obstacle].format(nodes=join_words([n for n in alike if n in view.running]))

    def _has_votes(self, view: ClusterView, sync: SynchronousStandbys, node: str) -> bool:
        """Return whether a standby hears from enough members to know that one of them has every commit."""
        answering = view.running - {*view.without_daemon, *self.never_elected}
        voters = [
            member
            for member in (sync.primary, *sync.standbys)
            if member in answering and view.is_connected(node, member)
        ]
        return len(voters) > sync.quorum

    def _explain_asynchronous(self, view: ClusterView, sync: SynchronousStandbys) -> str:
        if not sync.standbys:
            return self._explain_no_standby(sync)
        names = join_words(sync.standbys)
        primary = sync.primary
        working = view.running - set(view.without_daemon)
        if any(standby in working and self.has_quorum(view, standby) for standby in sync.standbys):
            return f"Only a synchronous standby ({names}) may succeed {primary}."
        if len(sync.standbys) == 1:
            loss = f"The only synchronous standby, {names}, failed along with the primary, {primary}"
        else:
            loss = f"All synchronous standbys ({names}) failed along with the primary, {primary}"
        return (
            f"{loss}. Patroni does not promote any other standby, because it may be missing "
            f"commits.{self._advise(sync)}"
        )

    def _explain_missing_votes(self, sync: SynchronousStandbys) -> str:
        if not sync.standbys:
            return self._explain_no_standby(sync)
        members = join_words((sync.primary, *sync.standbys))
        return (
            f"With quorum commit, Patroni needs {sync.quorum + 1} of {members} to be sure that one of them "
            f"has all commits, but too few are left.{self._advise(sync)}"
        )

    def _explain_no_standby(self, sync: SynchronousStandbys) -> str:
        sentences = [f"The primary {sync.primary} had no synchronous standby when it failed."]
        tag = _find_tag(self.parameters, "nosync", "sync_priority")
        tagged = f"n{self.parameters.nodes}"
        if tag and tagged != sync.primary:
            sentences.append(f"The tag {tag} keeps {tagged} from becoming one.")
        sentences.append(
            "Patroni does not promote any other standby, because it may be missing commits. An operator "
            "must promote one by hand (`patronictl failover`)."
        )
        if not self.parameters.synchronous_mode_strict:
            sentences.append(
                "Setting synchronous_mode_strict does not change that; it only prevents commits that no "
                "standby has."
            )
        return " ".join(sentences)

    def _advise(self, sync: SynchronousStandbys) -> str:
        """Return the setting that helps, unless there were too few standbys even for its present value."""
        count = self.parameters.synchronous_node_count
        if len(sync.standbys) < count or count >= self.parameters.nodes - 1:
            return ""
        return f" To survive the loss of one more standby, set synchronous_node_count to {count + 1}."


def quorum_rules(parameters: PatroniParameters) -> PatroniRules:
    """Return the rules for these settings. A tag may forbid a promotion."""
    if _lacks_watchdog(parameters):
        members = tuple(f"n{number}" for number in range(1, parameters.nodes + 1))
        setting = "a required watchdog whose timeout is below loop_wait"
        return PatroniRules(never_elected=members, setting=setting, parameters=parameters)
    tag = _find_tag(parameters, "nofailover", "failover_priority")
    members = (f"n{parameters.nodes}",) if tag else ()
    return PatroniRules(never_elected=members, setting=tag, parameters=parameters)


def _find_tag(parameters: PatroniParameters, flag: str, priority: str) -> str:
    """Return the tag that bars the last member, or "". The flag overrides the priority (`Tags._bool_tag`)."""
    tags = parameters.config.written.get("tags", {}) if parameters.config else {}
    if flag in tags:
        return flag if tags[flag] else ""
    return f"{priority} 0" if tags.get(priority, 1) <= 0 else ""


def _lacks_watchdog(parameters: PatroniParameters) -> bool:
    """Return whether a watchdog is required, and would fire between two cycles (`Watchdog.is_healthy`)."""
    watchdog = parameters.config.written.get("watchdog", {}) if parameters.config else {}
    if not parameters.watchdog or watchdog.get("mode") != "required":
        return False
    timers = parameters.timers
    margin = watchdog.get("safety_margin", _SAFETY_MARGIN)
    timeout_s = timers["ttl"] // 2 if margin == -1 else timers["ttl"] - margin
    return bool(timeout_s < timers["loop_wait"])
