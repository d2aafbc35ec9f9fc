"""Draws the faults of aimed worlds.

`unrest` keeps leaders and members changing, so that a protocol does what it seldom does. A census tells what
that is. `aimed` adds faults that strike at these events, and troubles for single classes of message.
"""

from __future__ import annotations

from copy import deepcopy

from leadersim.fuzzing.probe import EventProfile
from leadersim.fuzzing.random_faults import WHO, Entry, FaultContext, any_fault, log_uniform, orders, us
from sim.rng.streams import Stream


def unrest(rng: Stream, ground: FaultContext) -> list[Entry]:
    """Return faults that come again and again, about as fast as leaders can be replaced."""
    leader = rng.choice(("leader", "leader", "service leader", "minority with the leader"))
    found = [_every(rng, ground, 3, 8) | _away(rng, ground, leader)] if rng.chance(0.75) else []
    if rng.chance(0.4):  # a new leader goes before it has settled
        event = "service_leader_elected" if ground.has_service and rng.chance(0.5) else "leader_elected"
        when = {"event": event, "nth": rng.choice((2, 2, 3))}
        soon = {"when": when, "times": 30, "jitter": us(ground.latency_ns * log_uniform(rng, 1, 20))}
        found.append(soon | _away(rng, ground, "that node"))
    if rng.chance(0.5):  # somebody falls behind
        found.append(_every(rng, ground, 3, 8) | _away(rng, ground, rng.choice(("a follower", "a server"))))
    if rng.chance(0.25):
        found.append(_every(rng, ground, 0.5, 3) | _blink(ground, rng.choice(("a follower", "a server"))))
    if rng.chance(0.35):  # somebody misses a leader whom the others hear
        apart = {
            "partition": [["service leader"], [rng.choice(("a follower", "minority without the leader"))]]
        }
        found.append(_every(rng, ground, 4, 8) | apart | {"for": _about(ground.pace_ns * 3)})
    for order, weight in orders(ground):
        wanted = sum(rng.chance(0.45) for _ in range(weight))
        found += [_every(rng, ground, 1.5, 8) | order(rng, ground, "") for _ in range(wanted)]
    return found


def bad_network(rng: Stream, ground: FaultContext) -> Entry:
    """Return the fault that gives all links the latency of `ground`, and perhaps loss."""
    links = {"latency": _about(ground.latency_ns), "loss": rng.choice(("0%", "0%", "10%", "25%"))}
    return {"at": "0s", "degrade": links, "for": us(ground.span_ns)}


def _every(rng: Stream, ground: FaultContext, fewest: float, most: float) -> Entry:
    """Return a timing: once in so many paces."""
    period = us(ground.pace_ns * log_uniform(rng, fewest, most))
    return {"every": period, "first": us(ground.pace_ns), "jitter": period}


def _about(length_ns: float) -> Entry:
    """Return a length that is drawn anew each time."""
    return {"uniform": [us(0.3 * length_ns), us(1.7 * length_ns + 1000)]}


def _away(rng: Stream, ground: FaultContext, who: str) -> Entry:
    """Return a fault that takes somebody away for about as long as others need to take over."""
    length = _about(ground.pace_ns * log_uniform(rng, 0.8, 3))
    lasting: Entry = {"for": length}
    if ground.tolerates.delay_ns is None and rng.chance(0.4):
        lasting["mode"] = "hold"
    kinds: list[Entry] = [
        {"partition": [[who], ["others"]], **lasting},
        {"partition": [[who], ["others"]], **lasting},
        {"cut": {"from": "all", "to": who}, **lasting},
        {"cut": {"from": who, "to": "all"}, **lasting},
        {"crash": list(ground.victims) or who, "restart_after": length},
    ]
    if not ground.victims:
        kinds.append({"stop": who, "restart_after": length})
    if ground.tolerates.pause_ns is None:
        kinds.append({"pause": who, "for": length})
    return rng.choice(kinds)


def aimed(rng: Stream, ground: FaultContext, seen: EventProfile) -> list[Entry]:
    """Return faults at a few of the events that were seen. Rare ones are chosen as often as common ones."""
    found: list[Entry] = []
    for _ in range(rng.choice((1, 1, 2)) if seen.events else 0):
        timing = _at_an_event(rng, ground, seen)
        found += [deepcopy(timing) | _blow(rng, ground) for _ in range(rng.choice((1, 1, 2, 3)))]
    messages = [name for event, name in seen.events if event == "received"]
    chosen = rng.sample(messages, min(len(messages), rng.choice((0, 1, 2, 2, 3))))
    few = seen.length_ns / ground.pace_ns  # one in a pace
    return found + [_trouble(rng, ground, name, seen.events["received", name] < few) for name in chosen]


def _at_an_event(rng: Stream, ground: FaultContext, seen: EventProfile) -> Entry:
    """Return a timing. Of a common event most are passed over: the protocol must get on in between."""
    (event, name), count = rng.choice(list(seen.events.items()))
    nth = count * ground.pace_ns * log_uniform(rng, 1, 8) / seen.length_ns
    when: Entry = {"event": event, "nth": min(count, max(rng.choice((1, 2, 3)), round(nth)))}
    if event == "saving":
        when |= {"event": rng.choice(("saving", "saved")), "record": name}
    elif event == "received":
        when["message"] = name
    later = {} if rng.chance(0.5) else {"jitter": us(ground.latency_ns * log_uniform(rng, 0.3, 10))}
    return {"when": when, "times": round(log_uniform(rng, 2, 30)), **later}


def _blow(rng: Stream, ground: FaultContext) -> Entry:
    """Return what happens at an event, mostly to its node."""
    who = "that node" if rng.chance(0.6) else rng.choice(WHO)
    if rng.chance(0.3):
        return _blink(ground, who)
    return _away(rng, ground, who) if rng.chance(0.3) else any_fault(rng, ground, who)


def _blink(ground: FaultContext, who: str) -> Entry:
    """Return a restart so short that nobody misses the node. Only its disk knows what it did."""
    return {"crash": list(ground.victims) or who, "restart_after": us(ground.latency_ns * 0.3)}


def _trouble(rng: Stream, ground: FaultContext, message: str, is_rare: bool) -> Entry:
    """Return a fault by which one class of message is lost, late, or comes again later."""
    by = {"uniform": ["0s", us(ground.pace_ns * log_uniform(rng, 0.2, 4))]}
    kinds: list[Entry] = [{"loss": rng.choice(("20%", "50%"))}, {"loss": "100%" if is_rare else "50%"}]
    if ground.tolerates.delay_ns is None:
        kinds.append({"reorder": {"share": rng.choice(("10%", "50%")), "by": by}, "fifo": False})
        kinds.append({"latency": _about(ground.pace_ns * log_uniform(rng, 0.1, 0.7))})
        kinds += [{"reorder": {"share": "100%", "by": by}, "duplicate": "100%", "fifo": False}] * 2
    return {"at": "0s", "degrade": {"message": message, **rng.choice(kinds)}, "for": us(ground.span_ns)}
