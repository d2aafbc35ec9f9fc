"""Recognises entries of `faults:` that are written as Jepsen, Chaos Mesh or tc netem would have them."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from sim.faults.base import TIMINGS, Fault
from sim.faults.registry import FAULTS, NAME
from sim.syntax.base import ErrorAt, keys_of
from sim.syntax.corrections import WrongKey, WrongValue
from sim.syntax.links import LinkChanges
from sim.syntax.quantities import duration, is_duration, rate_error, write_duration
from sim.syntax.vocabulary import find_meant, find_synonyms
from sim.syntax.yaml_document import to_flow_style

Entry = Mapping[str, object]
_KINDS = ("type", "action", "kind", "fault", "f", NAME)
"""The keys under which other tools name the action."""
_AMOUNTS = ("by", "amount", "value", "rate")


def recognise_guess(entry: Entry) -> ErrorAt | None:
    """Return the first correction that an entry of a built-in fault needs, or None if none is known."""
    actions = [key for key in entry if key in FAULTS]
    if actions and NAME in entry:
        return (NAME,), WrongKey("a built-in fault has no name; did you mean 'description'?", "description")
    for key, meant in (("restart", "restart_after"), ("heal", "for")):
        if len(actions) > 1 and is_duration(entry.get(key)):
            return (key,), WrongKey(f"found a duration for the action {key}; did you mean '{meant}'?", meant)
    if len(actions) > 1:
        return None
    return _guess_action(entry, actions) or _guess_timing(entry)


def _guess_action(entry: Entry, actions: list[str]) -> ErrorAt | None:
    rest = dict(entry)
    if actions:
        word, key = actions[0], actions[0]
        value = rest.pop(key)
    elif key := next((key for key in _KINDS if isinstance(entry.get(key), str)), ""):
        word, value = str(rest.pop(key)), None
    elif key := next((key for key in entry if _may_be_action(key, entry)), ""):
        word, value = key, rest.pop(key)
    else:
        return None
    action = word if actions else find_meant(word, FAULTS)
    if action == "slow" and not rest.keys().isdisjoint(("latency", "loss")):
        action = "degrade"
    if not action or (actions and isinstance(value, Mapping)):
        return None
    if action == "degrade":
        meant = _guess_degradation(word, value, rest)
    elif action == "clock":
        meant = _guess_clock(word, value, rest)
    else:
        meant = _guess_targets(action, value if key == word else _pop_targets(rest))
    if meant is None:
        return (
            None
            if actions
            else ((key,), f"found '{word}', expected an entry such as {FAULTS[action].example}")
        )
    if meant == value:
        return (
            None
            if actions
            else ((key,), WrongKey(f"unknown action '{key}'; did you mean '{action}'?", action))
        )
    timing = {key: value for key, value in rest.items() if key in TIMINGS}
    return _suggest(entry, {**timing, action: meant, **rest})


def _may_be_action(key: str, entry: Entry) -> bool:
    if key == "delay":  # netem's word for latency
        return "when" not in entry
    is_option = key in keys_of(Fault) or any(key in keys_of(kind) for kind in FAULTS.values())
    return not is_option and bool(find_meant(key, FAULTS))


def _guess_targets(action: str, value: object) -> object:
    """Return the value for an action that takes only nodes, or `true`."""
    match action, value:
        case "heal", None | "all" | "network" | "partition":
            return True
        # A majority and a minority would be drawn independently, and could overlap.
        case "partition", "halves" | ("majority", "minority") | ("minority", "majority"):
            return ("minority", "others")
        case "partition", (str() as side) | (side,):
            return (side, "others")
    return value


def _guess_degradation(word: str, value: object, rest: dict[str, object]) -> object:
    """Return the value for `degrade`, and remove from `rest` what belongs there."""
    properties = keys_of(LinkChanges)
    main = find_meant(word, properties)
    targets, amount = _pop_targets_and_amount(value, rest)
    changes = {main: amount} if main and amount is not None else {}
    for key in list(rest):
        if key == "delay" and "when" in rest:
            continue
        if name := find_meant(key, [*properties, "jitter"]):
            changes[name] = rest.pop(key)
    if not changes or (amount is not None and not main):
        return None
    ends = {key: rest.pop(key) for key in ("from", "to") if _is_selector(rest.get(key))}
    # Like netem on a node, it acts on what that node sends.
    return ({} if targets is None else {"from": targets}) | ends | changes


def _guess_clock(word: str, value: object, rest: dict[str, object]) -> object:
    """Return the value for `clock`, and remove from `rest` what belongs there."""
    targets, amount = _pop_targets_and_amount(value, rest)
    for key in list(rest):
        if amount is None and find_meant(key, ("step", "clock")):
            amount = rest.pop(key)
    if targets is None or amount is None:
        return None
    is_rate = str(amount).endswith(tuple(rate_error.units)) or (
        "drift" in word and not isinstance(amount, str)
    )
    return {"of": targets, "rate" if is_rate else "step": amount}


def _pop_targets_and_amount(value: object, rest: dict[str, object]) -> tuple[object, object]:
    """Return the nodes and the size of a fault, either of which may be the action's own `value`, or None."""
    if isinstance(value, Mapping) and "uniform" not in value:
        rest.update(value)
        value = None
    targets, amount = (value, None) if _is_selector(value) else (_pop_targets(rest), value)
    for key in _AMOUNTS:
        if amount is None and "/" not in str(rest.get(key)):  # `rate: 6/h` is a timing
            amount = rest.pop(key, None)
    return targets, amount


def _pop_targets(rest: dict[str, object]) -> object:
    return rest.pop(next((key for key in rest if "of" in find_synonyms(key)), "of"), None)


def _is_selector(value: object) -> bool:
    first = value[0] if isinstance(value, tuple) and value else value
    return isinstance(first, str) and first[:1].isalpha()


def _guess_timing(entry: Entry) -> ErrorAt | None:
    timings = {key for key in entry if key in TIMINGS}
    for key in ("at", "from"):
        if key in entry and "every" in entry:
            return (key,), WrongKey(f"found '{key}' with 'every'; did you mean 'first'?", "first")
    if not timings and "from" in entry:
        return ("from",), WrongKey("found 'from' without a rate; did you mean 'at'?", "at")
    end = next((key for key in entry if key == "until" or "until" in find_synonyms(key)), "")
    if timings == {"at"} and end and "for" not in entry:
        with suppress(ValueError):
            length = write_duration(duration(entry[end]) - duration(entry["at"]))
            return _suggest(entry, {key: entry[key] for key in entry if key != end} | {"for": length})
    return None


def _suggest(entry: Entry, meant: Entry) -> ErrorAt:
    """Return the correction of an entry. Its message has only the keys that differ."""

    def write_difference(one: Entry, other: Entry) -> str:
        return to_flow_style({key: value for key, value in one.items() if other.get(key) != value})[1:-1]

    text = f"found `{write_difference(entry, meant)}`; did you mean `{write_difference(meant, entry)}`?"
    return (), WrongValue(text, entry, meant)
