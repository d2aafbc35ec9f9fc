"""Faults for targeted test cases: churn, event-triggered faults and faults on one message class.

`churn` keeps leaders and members changing, which drives the protocol into rarely used code. An event profile
(`probe.profile_events`) shows which events then occur, and `targeted_faults` injects faults at those events.

These variations found fewer mutants:

- about twice as many faults, because the cluster must make progress between them;
- triggering all faults of a case by the same few events;
- admin commands in more cases.
"""

from copy import deepcopy

from leadersim._fuzz.scenarios.probe import EventProfile
from leadersim._fuzz.scenarios.random_faults import (
    TARGETS,
    FaultContext,
    Fragment,
    admin_commands,
    any_fault,
    log_uniform,
    us,
)
from sim.rng.streams import Stream


def churn(rng: Stream, context: FaultContext) -> list[Fragment]:
    """Return recurring faults that change leaders and members about as fast as the protocol can follow."""
    leader = rng.choice(("leader", "leader", "service leader", "minority with the leader"))
    faults = [_every(rng, context, 3, 8) | outage(rng, context, leader)] if rng.chance(0.75) else []
    if rng.chance(0.3):
        faults.append(_every(rng, context, 2, 6) | _split(rng, context))
    if rng.chance(0.4):  # remove a new leader before it has established itself
        event = "service_leader_elected" if context.has_service and rng.chance(0.5) else "leader_elected"
        when = {"event": event, "nth": rng.choice((2, 2, 3))}
        timing = {"when": when, "times": 30, "jitter": us(context.latency_ns * log_uniform(rng, 1, 20))}
        faults.append(timing | outage(rng, context, "that node"))
    if rng.chance(0.5):  # make a node fall behind
        faults.append(
            _every(rng, context, 3, 8) | outage(rng, context, rng.choice(("a follower", "a server")))
        )
    if rng.chance(0.25):
        faults.append(
            _every(rng, context, 0.5, 3) | instant_restart(context, rng.choice(("a follower", "a server")))
        )
    if rng.chance(0.2):  # no server can then supply what the others have not saved
        faults.append(_every(rng, context, 2, 6) | instant_restart(context, "servers"))
    if rng.chance(0.35):  # cut some nodes off from a leader that the others still hear
        partition = {
            "partition": [["service leader"], [rng.choice(("a follower", "minority without the leader"))]]
        }
        faults.append(_every(rng, context, 4, 8) | partition | {"for": _around(context.failover_ns * 3)})
    for command, weight in admin_commands(context):
        count = sum(rng.chance(0.45) for _ in range(weight))
        faults += [_every(rng, context, 1.5, 8) | command(rng, context, "") for _ in range(count)]
    return faults


def _split(rng: Stream, context: FaultContext) -> Fragment:
    """Return a partition that isolates no node: quorums then depend on exactly which servers are counted."""
    if context.has_service:
        sides = [[rng.choice(("leader", "a contender"))], [rng.choice(("a server", "minority", "majority"))]]
    else:
        sides = [rng.choice((["leader", "a follower"], ["majority with the leader"])), ["others"]]
    return {"partition": sides, "for": _around(context.failover_ns * log_uniform(rng, 1, 4))}


def recurring_split(rng: Stream, context: FaultContext) -> Fragment:
    """Return a recurring partition whose sides each have contenders and servers, as sites have."""
    half = ["minority", "a server"]  # quorums are easiest to get wrong near a tie
    servers = rng.choice((["minority"], half, half, ["majority"]))
    if rng.chance(0.6):  # two sides compete to succeed the leader
        sides = [["leader"], ["a follower", *servers], ["others"]]
    else:
        sides = [["leader", *servers], ["others"]]
    lasts_ns = context.failover_ns * log_uniform(rng, 1.5, 4)
    rest_ns = context.failover_ns * log_uniform(rng, 0.5, 3)
    first_ns = context.failover_ns * log_uniform(rng, 0.3, 1)
    timing = {"every": us(lasts_ns + rest_ns), "first": us(first_ns), "jitter": us(rest_ns / 2)}
    return timing | {"partition": sides, "for": us(lasts_ns)}


def lost_replies(rng: Stream, context: FaultContext) -> Fragment:
    """Return a fault that makes clients retry commands that have already been executed."""
    cut = {"from": "servers", "to": "a client"}
    lasts = _around(context.failover_ns * log_uniform(rng, 0.5, 3))
    return _every(rng, context, 1.5, 5) | {"cut": cut, "for": lasts}


def bad_network(rng: Stream, context: FaultContext) -> Fragment:
    """Return a fault that gives all links the latency of `context`, and sometimes packet loss."""
    links = {"latency": _around(context.latency_ns), "loss": rng.choice(("0%", "0%", "10%", "25%"))}
    return {"at": "0s", "degrade": links, "for": us(context.span_ns)}


def _every(rng: Stream, context: FaultContext, at_least: float, at_most: float) -> Fragment:
    """Return a periodic timing. The bounds of its period are in failover times."""
    period = us(context.failover_ns * log_uniform(rng, at_least, at_most))
    return {"every": period, "first": us(context.failover_ns), "jitter": period}


def _around(duration_ns: float) -> Fragment:
    """Return a uniform distribution of durations with about this mean."""
    return {"uniform": [us(0.3 * duration_ns), us(1.7 * duration_ns + 1000)]}


def outage(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Return a fault that makes the target unavailable for about one to three failover times."""
    duration = _around(context.failover_ns * log_uniform(rng, 0.8, 3))
    lasting: Fragment = {"for": duration}
    if context.allows_any_delay and rng.chance(0.4):
        lasting["mode"] = "hold"
    kinds: list[Fragment] = [
        {"partition": [[target], ["others"]], **lasting},
        {"partition": [[target], ["others"]], **lasting},
        {"cut": {"from": "all", "to": target}, **lasting},
        {"cut": {"from": target, "to": "all"}, **lasting},
        {"crash": list(context.victims) or target, "for": duration},
    ]
    if not context.victims:
        kinds.append({"stop": target, "for": duration})
    if context.tolerates.pause_ns is None:
        kinds.append({"pause": target, "for": duration})
    if context.allows_any_delay:
        kinds += [_overtaken(rng, context, target)] * 2
    return rng.choice(kinds)


def _overtaken(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Return a fault that delays what the target sends for a while, until after its later messages.

    Delaying one class of messages cannot do that to a TCP client, because its connection keeps their order.
    """
    lasts_ns = context.failover_ns * log_uniform(rng, 0.2, 1.5)
    latency = _around(lasts_ns + context.failover_ns * log_uniform(rng, 0.5, 3))
    return {"degrade": {"from": target, "latency": latency, "fifo": False}, "for": us(lasts_ns)}


def targeted_faults(rng: Stream, context: FaultContext, profile: EventProfile) -> list[Fragment]:
    """Return faults for a few events and messages of the profile, rare ones as often as common ones."""
    faults: list[Fragment] = []
    for _ in range(rng.choice((1, 1, 2)) if profile.events else 0):
        timing = trigger(rng, context, profile)
        for _ in range(rng.choice((1, 1, 2, 3))):
            target = "that node" if rng.chance(0.6) else rng.choice(TARGETS)
            faults.append(deepcopy(timing) | triggered_fault(rng, context, target))
    messages = [name for event, name in profile.events if event == "received"]
    chosen = rng.subset(messages, min(len(messages), rng.choice((0, 1, 2, 2, 3))))
    rare_below = profile.duration_ns / context.failover_ns  # one message per failover time
    return faults + [
        _message_fault(rng, context, name, profile.events["received", name] < rare_below) for name in chosen
    ]


def trigger(rng: Stream, context: FaultContext, profile: EventProfile) -> Fragment:
    """Return an event trigger. It skips most occurrences of a frequent event, to allow progress."""
    (event, name), count = rng.choice(list(profile.events.items()))
    nth = count * context.failover_ns * log_uniform(rng, 1, 8) / profile.duration_ns
    when: Fragment = {"event": event}
    if name:
        when["record" if event == "saving" else "message"] = name
    when["nth"] = min(count, max(rng.choice((1, 2, 3)), round(nth)))
    if event == "saving":
        when["event"] = rng.choice(("saving", "saved"))
    jitter = {} if rng.chance(0.5) else {"jitter": us(context.latency_ns * log_uniform(rng, 0.3, 10))}
    return {"when": when, "times": round(log_uniform(rng, 2, 30)), **jitter}


def triggered_fault(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Return a fault to inject at an event, without its timing."""
    if rng.chance(0.3):
        return instant_restart(context, target)
    return outage(rng, context, target) if rng.chance(0.3) else any_fault(rng, context, target)


def instant_restart(context: FaultContext, target: str) -> Fragment:
    """Return a restart too short for peers to notice. The node keeps only what it has saved."""
    return {"crash": list(context.victims) or target, "for": us(context.latency_ns * 0.3)}


def _message_fault(rng: Stream, context: FaultContext, message: str, is_rare: bool) -> Fragment:
    """Return a fault that drops, delays or duplicates the messages of one class."""
    by = {"uniform": ["0s", us(context.failover_ns * log_uniform(rng, 0.2, 4))]}
    kinds: list[Fragment] = [{"loss": rng.choice(("20%", "50%"))}, {"loss": "100%" if is_rare else "50%"}]
    if context.allows_any_delay:
        kinds.append({"reorder": {"probability": rng.choice(("10%", "50%")), "by": by}, "fifo": False})
        kinds.append({"latency": _around(context.failover_ns * log_uniform(rng, 0.1, 0.7))})
        kinds += [{"reorder": {"probability": "100%", "by": by}, "duplicate": "100%", "fifo": False}] * 2
    return {"at": "0s", "degrade": {"message": message, **rng.choice(kinds)}, "for": us(context.span_ns)}
