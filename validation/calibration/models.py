"""Models of real systems: scenarios that are configured like the measured trials.

The presets have the product's settings, and a group of trials says what was set otherwise. One number is
fitted, without the third of the trials that `measured.third` keeps back: for how long PySyncObj's followers
had been connected when their leader was killed.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from validation.calibration import measures
from validation.calibration.experiments import Experiment, Series, Settings
from validation.calibration.measured import Group, Hit, Trial, column, hit_of


@dataclass(frozen=True, slots=True)
class Quantity:
    """What was `measured` in each trial (from a row of the table), and is `simulated` in each run."""

    name: str
    measured: Callable[[Trial], float | None]
    simulated: Callable[[Any], Any]
    expect: Mapping[str, str | None]
    trace: Literal["off", "summary"] = "off"


@dataclass(frozen=True, slots=True)
class Model:
    """How a fault of a system is simulated. `settings` raises ValueError for a group that it cannot simulate.

    `in_a_row`: a run has as many trials as the group, of processes that live on. `trials`: how many in all.
    """

    system: str
    fault: str
    scenario: str
    settings: Callable[[Group, Hit], Settings]
    quantities: Sequence[Quantity]
    trials: int = 2000
    in_a_row: bool = False


def experiment(group: Group) -> Experiment:
    """Return the experiment that simulates a group of trials; without series if no model fits."""
    about = f"{group.fault}, {group.system} {group.version}"
    source = (
        f"{len(group.trials)} trials, {' '.join(f'{name}={value}' for name, value in group.settings.items())}"
    )
    try:
        return Experiment(group.experiment, about, source, _series(group))
    except ValueError as error:
        return Experiment(group.experiment, about, source, (), str(error))


def _series(group: Group) -> list[Series]:
    hit = hit_of(group.fault)
    known = hit and replace(hit, acknowledged=None)
    fitting = (each for each in MODELS if each.system == group.system and known == hit_of(each.fault))
    model = next(fitting, None)
    if hit is None or model is None:
        raise ValueError(f"{group.system}: nobody models the fault '{group.fault}'")
    if hit.acknowledged:
        raise ValueError(f"{group.system}: no fault drops incoming data while TCP's acknowledgements pass")
    settings, found = model.settings(group, hit), []
    for each in model.quantities:
        sample = [value for trial in group.trials if (value := each.measured(trial)) is not None]
        if sample:
            runs = -(-model.trials // len(group.trials)) if model.in_a_row else model.trials
            found.append(
                Series(
                    name=each.name, scenario=model.scenario, set=settings, measure=each.simulated,
                    trials=max(100, runs), quick=5 if model.in_a_row else 30, trace=each.trace,
                    sample=sample, expect=each.expect,
                )
            )  # fmt: skip
    if not found:
        raise ValueError("nothing was measured that the model has")
    return found


# What all models share ---------------------------------------------------------------------------------

DELAY = "one_way_delay_ms"


def configured(group: Group, defaults: Mapping[str, float]) -> dict[str, float]:
    """Return the settings of a group as numbers (on: 1, off: 0); `defaults` are those of the product.

    Raises:
        ValueError: a setting is not modelled, or is no number above 0 (a delay may be 0).
    """
    unknown = [name for name in group.settings if name not in defaults]
    if unknown:
        raise ValueError(
            f"{group.system}: the setting {', '.join(unknown)} is not modelled, only {', '.join(defaults)}"
        )
    return {**defaults, **{name: _number(name, text) for name, text in group.settings.items()}}


def _number(name: str, text: str) -> float:
    if name == PRE_VOTE:
        if text not in ("on", "off"):
            raise ValueError(f"{name} is '{text}', expected on or off")
        return float(text == "on")
    if not re.fullmatch(r"\d{1,9}(\.\d+)?", text) or (float(text) == 0 and name != DELAY):
        raise ValueError(f"{name} is '{text}', expected a number above 0")
    return float(text)


def us(length_ms: float) -> str:
    """Return a length as scenarios have it."""
    return f"{round(1000 * length_ms)}us"


def network(delay_ms: float) -> Settings:
    """Return the latency of loopback, and of the delay that was added to it with `tc netem`."""
    return {"network.latency": {"uniform": [us(delay_ms + 0.05), us(delay_ms + 0.25)]}}


def hit_once(hit: Hit, delay_s: float, jitter_s: float, lease_s: float) -> Settings:
    """Return the fault of a lease's holder: it comes at any age of the last renewal."""
    whom: Any = ["leader", "service leader"] if hit.service_too else "leader"
    what = {"pause": whom, "for": f"{10 * lease_s:g}s"} if hit.action == "pause" else {"crash": whom}
    when = {"when": {"event": "leader_elected"}, "delay": f"{delay_s:g}s", "jitter": f"{jitter_s:g}s"}
    return {"faults.0": when | what}


# etcd ---------------------------------------------------------------------------------------------------

PRE_VOTE = "pre_vote"
_ETCD = {"heartbeat_ms": 100, "election_ms": 1000, PRE_VOTE: -1, DELAY: 0}  # -1: as in the preset
AWAY = 5
"""A leader that was hit is back after so many election timeouts: by then there is another one."""


def _raft(group: Group, known: Mapping[str, float]) -> Settings:
    """Return how etcd's members are set."""
    heartbeat, election = known["heartbeat_ms"], known["election_ms"]
    if election < 5 * heartbeat:  # embed.Config, Validate
        raise ValueError(
            f"etcd refuses election_ms={election:g} with heartbeat_ms={heartbeat:g}, it wants 5 heartbeats"
        )
    minor = re.search(r"3\.(\d+)", group.version)
    return {
        "protocol.preset": "etcd-3.5" if minor and int(minor[1]) >= 5 else "etcd-3.4",
        "protocol.heartbeat_interval": us(heartbeat),
        "protocol.election_timeout": us(election),
        **({"protocol.pre_vote": bool(known[PRE_VOTE])} if known[PRE_VOTE] >= 0 else {}),
        **network(known[DELAY]),
    }


def etcd_members(group: Group, hit: Hit) -> Settings:
    """Return how members alone are set; one leader after the other is hit, each when all are well again."""
    known = configured(group, _ETCD)
    election = known["election_ms"]
    # When a cut heals, the old leader deposes the new one with its higher term: one election more.
    elections = 3 if hit.action == "cut" else 2
    return {
        "protocol.nodes": group.members,
        **_raft(group, known),
        "duration": us((len(group.trials) * elections * AWAY + 20) * election),
        "stop_when": {"event": "leader_elected", "nth": 1_000_000},
        "faults.0.when": {"event": "leader_elected", "lasting": us((AWAY + 1) * election)},
        "faults.0.times": max(1, len(group.trials)),
        "faults.0.delay": "0ms",
        "faults.0.jitter": us(2 * election),
        "faults.0.for": us(AWAY * election),
    }


def etcd_lock(group: Group, hit: Hit) -> Settings:
    """Return how a lock is set."""
    known = configured(group, {**_ETCD, "ttl_s": 60, "contenders": 3})
    ttl = known["ttl_s"]
    return {
        **_raft(group, known),
        "protocol.servers": group.members,
        "protocol.nodes": int(known["contenders"]),
        "protocol.ttl": f"{ttl:g}s",
        "duration": f"{max(40, 6 * ttl) + 10 * known['election_ms'] / 1000:g}s",
        **hit_once(hit, ttl + 3, max(4, ttl), ttl),
    }


# Consul -------------------------------------------------------------------------------------------------


def consul(group: Group, hit: Hit) -> Settings:
    """Return how Consul's servers are set."""
    known = configured(group, {"raft_multiplier": 5, PRE_VOTE: 1, DELAY: 0})
    return {
        "protocol.nodes": group.members,
        "protocol.raft_multiplier": int(known["raft_multiplier"]),
        "protocol.raft_prevote_disabled": not known[PRE_VOTE],
        **network(known[DELAY]),
    }


# PySyncObj ----------------------------------------------------------------------------------------------

_PYSYNCOBJ = {
    "raftMinTimeout_s": 0.4, "raftMaxTimeout_s": 1.4, "appendEntriesPeriod_s": 0.1, "tick_s": 0.05,
    "connectionTimeout_s": 3.5, DELAY: 0,
}  # fmt: skip
TICKS_MIN = 15
"""The fewest ticks in the range of election timeouts. The defaults have 20."""


def pysyncobj(group: Group, hit: Hit) -> Settings:
    """Return how members are set; it looks at its timers once a tick, on average half of one late."""
    known = configured(group, _PYSYNCOBJ)
    # Followers poll in step, so coarse ticks make them campaign together. Real failovers took 25 % longer
    # than simulated ones with 6 ticks in the range, and 48 % less with 3.
    if known["raftMaxTimeout_s"] - known["raftMinTimeout_s"] < TICKS_MIN * known["tick_s"]:
        raise ValueError(
            f"pysyncobj: polling is not modelled, so tick_s={known['tick_s']:g} needs raftMinTimeout_s and "
            f"raftMaxTimeout_s to be at least {TICKS_MIN} ticks apart"
        )
    late = known["tick_s"] / 2
    ends = [us(1000 * (known[name] + late)) for name in ("raftMinTimeout_s", "raftMaxTimeout_s")]
    return {
        "protocol.nodes": group.members,
        "protocol.election_timeout": ends,
        "protocol.heartbeat_interval": us(1000 * known["appendEntriesPeriod_s"]),
        "protocol.idle_timeout": us(1000 * known["connectionTimeout_s"]),
        **network(known[DELAY]),
        "duration": f"{10 * len(group.trials) + 60}s",
        "faults.0.times": len(group.trials),
    }


# ZooKeeper ----------------------------------------------------------------------------------------------

_ZOOKEEPER = {"tick_ms": 2000, "initLimit": 10, "syncLimit": 5, DELAY: 0}


def _ensemble(known: Mapping[str, float]) -> Settings:
    return {
        "protocol.tick_time": us(known["tick_ms"]),
        "protocol.init_limit": int(known["initLimit"]),
        "protocol.sync_limit": int(known["syncLimit"]),
        **network(known[DELAY]),
    }


def zookeeper_killed(group: Group, hit: Hit) -> Settings:
    """Return how an ensemble is set whose leader is killed."""
    known = configured(group, _ZOOKEEPER)
    tick = known["tick_ms"]
    return {
        "protocol.nodes": group.members,
        **_ensemble(known),
        "faults.0.delay": us(4 * tick),
        "faults.0.jitter": us(tick),
        "duration": us((60 + 4 * known["syncLimit"]) * tick + 30_000),
    }


def zookeeper_cut(group: Group, hit: Hit) -> Settings:
    """Return the same where the leader is isolated, for twice as long as anybody waits."""
    known = configured(group, _ZOOKEEPER)
    way: dict[str, str] = {} if hit.direction == "both" else {"faults.0.direction": hit.direction}
    length = 2 * known["syncLimit"] * known["tick_ms"] + 30_000
    return {
        **zookeeper_killed(group, hit),
        "faults.0.for": us(length),
        **way,
    }


def zookeeper_paused(group: Group, hit: Hit) -> Settings:
    """Return the same where each leader is stopped, until the next one has led for two ticks."""
    known = configured(group, _ZOOKEEPER)
    tick = known["tick_ms"]
    away = (known["syncLimit"] + 2) * tick
    return {
        **zookeeper_killed(group, hit),
        "faults.0.delay": us(6 * tick),
        "faults.0.for": us(away + 1000),
        "duration": us(6 * away + 40 * tick + 30_000),
    }


def zookeeper_recipe(group: Group, hit: Hit) -> Settings:
    """Return how kazoo's contenders are set; the ensemble has as many servers as `members` says."""
    known = configured(group, {**_ZOOKEEPER, "session_s": 10, "contenders": 3})
    session = known["session_s"]
    return {
        "protocol.servers": group.members,
        "protocol.nodes": int(known["contenders"]),
        **_ensemble(known),
        "protocol.session_timeout": f"{session:g}s",
        "duration": f"{20 * session + 40:g}s",
        **hit_once(hit, 2 * session, max(4, session), session),
    }


# PostgreSQL ---------------------------------------------------------------------------------------------


def row_lease(group: Group, hit: Hit) -> Settings:
    """Return how a lease in a row of PostgreSQL is set; the others poll it."""
    known = configured(group, {"ttl_s": 3, "renew_s": 1, "poll_s": 0.25, "contenders": 3, DELAY: 0})
    ttl = known["ttl_s"]
    return {
        "protocol.nodes": int(known["contenders"]),
        "protocol.ttl": us(1000 * ttl),
        "protocol.renew_interval": us(1000 * known["renew_s"]),
        "protocol.poll_interval": us(1000 * known["poll_s"]),
        "duration": f"{max(30, 8 * ttl):g}s",
        **network(known[DELAY]),
        **hit_once(hit, ttl + 2, max(3, known["renew_s"]), ttl),
    }


# The models ---------------------------------------------------------------------------------------------


def _several(trial: Trial) -> float | None:
    """Return whether more than one election was started. With pre-vote, which runs do not record, unknown."""
    campaigns = column("campaigns", trial)
    counted = campaigns is not None and "pre_vote=on" not in trial["settings"]
    return float(campaigns > 1) if campaigns is not None and counted else None


def _overlap(trial: Trial) -> float | None:
    down, led = column("old_leader_step_down_ms", trial), column("leader_ms", trial)
    return None if down is None or led is None else max(0.0, down - led)


def _led(trial: Trial) -> float | None:
    return column("leader_ms", trial)


def _stepped_down(trial: Trial) -> float | None:
    return column("old_leader_step_down_ms", trial)


ALIKE = {"KS p": "above 0.01"}
"""Measured and simulated may be samples of one distribution."""

# Trials of one run share the phases of their processes, so that the run counts and not the trial.
LEADER = Quantity(
    "leader", _led, measures.leader_ms, {"KS p of a run": "above 0.01", "p50": "+- 12%", "KS p": None}
)
CAMPAIGNS = Quantity(
    "several campaigns", _several, measures.several_campaigns_share, {"mean": None, "share p": "above 0.01"}
)
STEP_DOWN = Quantity("old leader steps down", _stepped_down, measures.step_down_ms, ALIKE)
OVERLAP = Quantity("two leaders", _overlap, measures.overlap_ms, ALIKE)
WRITES = Quantity(
    "writes acknowledged by the old leader",
    # No column: the trials were watched for it, and there was none.
    lambda trial: None if _overlap(trial) is None else 0.0,
    measures.acknowledged_writes,
    {"max": "at most 0"},
    trace="summary",
)
LEASE = Quantity("leader", _led, measures.leader_ms, {**ALIKE, "p50": "+- 5%"})
ROW = Quantity("leader", _led, measures.leader_ms, {**ALIKE, "p50": "+- 10%"})
ENSEMBLE = Quantity("leader", _led, measures.leader_ms, {"p50": "+- 10%", "KS p": None})
# Servers that led before are faster, so the first falls do not count.
PAUSED = Quantity("leader", _led, measures.last_leader_ms, {"p50": "+- 10%", "KS p": None})


def _members(fault: str, scenario: str, *quantities: Quantity, trials: int = 2000) -> Model:
    return Model("etcd", fault, f"calibration/{scenario}", etcd_members, quantities, trials, in_a_row=True)


def _servers(
    fault: str, scenario: str, settings: Callable[[Group, Hit], Settings], quantity: Quantity = ENSEMBLE
) -> Model:
    return Model("zookeeper", fault, f"calibration/{scenario}", settings, (quantity,), trials=500)


MODELS: tuple[Model, ...] = (
    _members("kill -9 leader", "etcd-kill", LEADER, CAMPAIGNS),
    # Of 40 trials with the same three phases the fraction with several campaigns says little.
    _members("SIGSTOP leader", "etcd-pause", LEADER),
    _members("SIGTERM leader (graceful transfer)", "etcd-stop", LEADER),
    _members("leader cut off, both directions", "etcd-cut", STEP_DOWN, OVERLAP, WRITES, trials=500),
    _members("leader cut off, incoming", "etcd-cut-in", LEADER, STEP_DOWN, OVERLAP, trials=500),
    _members("leader cut off, outgoing", "etcd-cut-out", LEADER, STEP_DOWN, OVERLAP, trials=500),
    Model("pysyncobj", "kill -9 leader", "calibration/pysyncobj-kill", pysyncobj, (LEADER,), in_a_row=True),
    Model("consul", "kill -9 leader", "calibration/consul-kill", consul, (ROW,)),
    # It hands nothing over.
    Model("consul", "SIGTERM leader", "calibration/consul-kill", consul, (ROW,)),
    Model("etcd-lock", "kill -9 lock holder", "calibration/etcd-lock", etcd_lock, (LEASE,)),
    Model("etcd-lock", "SIGSTOP lock holder", "calibration/etcd-lock", etcd_lock, (LEASE,)),
    Model("etcd-lock", "kill -9 lock holder and etcd leader", "calibration/etcd-lock", etcd_lock, (LEASE,)),
    _servers("kill -9 leader", "zk-kill", zookeeper_killed),
    # It closes its connections as it ends, and hands nothing over.
    _servers("SIGTERM leader", "zk-kill", zookeeper_killed),
    _servers("leader cut off, both directions", "zk-cut", zookeeper_cut),
    _servers("leader cut off, incoming", "zk-cut", zookeeper_cut),
    _servers("leader cut off, outgoing", "zk-cut", zookeeper_cut),
    _servers("SIGSTOP leader", "zk-pause", zookeeper_paused, PAUSED),
    *(
        Model(
            "zookeeper-election-recipe",
            fault,
            "calibration/zk-kazoo",
            zookeeper_recipe,
            (LEASE,),
            trials=1000,
        )
        for fault in ("kill -9 leading client", "SIGSTOP leading client")
    ),
    Model("postgres-row-lease", "kill -9 holder", "calibration/row-lease-kill", row_lease, (ROW,)),
    Model("postgres-row-lease", "SIGSTOP holder", "calibration/row-lease-kill", row_lease, (ROW,)),
)
