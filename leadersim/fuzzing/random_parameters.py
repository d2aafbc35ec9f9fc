"""Draws the settings of a protocol: of each field of its parameters, as far as its rules allow."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import Field, fields, replace
from typing import Any

from leadersim.fuzzing.random_faults import US, log_uniform, us
from protocols.api import MS, SECOND, Assumptions, ProtocolSpec
from sim.cluster.end_of_run import longest_timer
from sim.rng.streams import Stream

COUNTS = (1, 2, 3, 5, 10)
"""They make logs, snapshots and batches tiny, so that much happens in a short run."""
NODES = (2, 3, 3, 3, 4, 5)
NEVER = ("unsafe",)


def timeouts_of(spec: ProtocolSpec, parameters: Any) -> list[int]:
    """Return the times that a protocol is set to, in nanoseconds, from a millisecond on."""
    values = [
        getattr(parameters, each.name)
        for each in fields(parameters)
        if each.metadata["unit"].startswith("duration")
    ]
    found = [ns for value in values for ns in (value if isinstance(value, tuple) else (value,))]
    found.append(longest_timer(parameters))  # where there are ticks, no setting names it
    return [ns for ns in dict.fromkeys(found) if ns >= MS] or [*spec.times_ns]


class ParameterSampler:
    """The settings of one protocol; those in `keep` stay as they are by default."""

    def __init__(self, spec: ProtocolSpec, keep: Collection[str] = ()) -> None:
        self.spec = spec
        self.default = spec.parameters()
        self._fields = [each for each in fields(self.default) if each.name not in (*keep, *NEVER)]
        if spec.runner is not None:  # no rule says which arguments of a service fit together
            self._fields = [each for each in self._fields if self._makes_nodes(each)]
        self.sizes = [each.name for each in self._fields if self._makes_nodes(each)]
        """Settings that change the number of nodes."""
        self._promising: dict[Any, Any] = {}
        self._bound: dict[Any, list[Any]] = {}

    def _makes_nodes(self, each: Field[Any]) -> bool:
        def counts(number: int) -> list[int]:
            return [role.count(replace(self.default, **{each.name: number})) for role in self.spec.roles]

        return each.metadata["unit"] == "count" and counts(4) != counts(5)

    def draw(self, rng: Stream, calm: bool = False) -> Any:
        """Return settings that break no rule; `calm`: no times and no numbers are drawn.

        What is refused is tried again when others have changed.
        """
        now = self.default
        if self.spec.presets and rng.chance(0.3):
            now = replace(now, **self._allowed(rng.choice(self.spec.presets).values()))
        now = self.most_promising(now)
        usual, bound = now, self.with_more_conditions(now)
        if bound and rng.chance(0.3):
            now = rng.choice(bound)
        chosen = {each.name for each in self._fields if getattr(now, each.name) != getattr(usual, each.name)}
        draw = _Draw(rng, now, timeouts_of(self.spec, now), self.sizes, calm)
        drawn = [each for each in self._shuffled(rng) if rng.chance(draw.chance(each))]
        waiting = [each for each in drawn if each.name not in chosen]
        for _ in range(3):
            refused = []
            for each in waiting:
                new = self._changed(now, each, draw)
                # Where less is promised, there is less to break.
                if new is not None and self._lost(new) > self._lost(now) and rng.chance(0.4):
                    new = self.most_promising(new)
                loses = new is not None and self._lost(new) > self._lost(now) and not rng.chance(0.15)
                refused += [each] if new is None else []
                now = now if new is None or loses else new
            waiting = refused
        return now

    def _shuffled(self, rng: Stream) -> list[Field[Any]]:
        return sorted(self._fields, key=lambda each: rng.word())

    def _allowed(self, values: dict[str, Any]) -> dict[str, Any]:
        names = {each.name for each in self._fields}
        return {name: value for name, value in values.items() if name in names}

    def _lost(self, parameters: Any) -> int:
        """Return how many promises these settings cost."""
        return sum(condition is None for condition in self.spec.conditions(parameters).values())

    def most_promising(self, now: Any) -> Any:
        """Return the settings, or with one of them changed if the protocol then promises more."""
        if now not in self._promising:
            changes = [*self._switched(now), *self._stretched(now)]
            valid = [now, *(new for new in changes if self.is_valid(new))]
            self._promising[now] = min(valid, key=self._lost)
        return self._promising[now]

    def with_more_conditions(self, now: Any) -> list[Any]:
        """Return the settings with a word changed so that more promises have conditions, as lease reads have.

        A switch that the word needs is turned too. Promises that depend on time are the easiest to get wrong.
        """
        if now not in self._bound:
            words = [each for each in self._fields if each.metadata["unit"] == "text"]
            tried = [
                replace(now, **{each.name: word})
                for each in words
                for word in each.metadata.get("choices", ())
            ]
            both = [new for one in tried for new in (one, *self._switched(one)) if self.is_valid(new)]
            least = self._conditions(now)
            self._bound[now] = [new for new in dict.fromkeys(both) if self._conditions(new) > least]
        return self._bound[now]

    def _conditions(self, parameters: Any) -> int:
        return sum(each not in (None, Assumptions()) for each in self.spec.conditions(parameters).values())

    def _switched(self, now: Any) -> Iterator[Any]:
        """Yield the settings with one flag or word changed."""
        for each in self._fields:
            old = getattr(now, each.name)
            others = (not old,) if each.metadata["unit"] == "flag" else each.metadata.get("choices", ())
            yield from (replace(now, **{each.name: other}) for other in others if other != old)

    def _stretched(self, now: Any) -> Iterator[Any]:
        """Yield the settings with one time longer, the least change first: else a world is mostly waiting."""
        times = [each.name for each in self._fields if each.metadata["unit"] == "duration"]
        for factor in (2, 4, 8):
            yield from (replace(now, **{name: factor * getattr(now, name)}) for name in times)

    def _changed(self, now: Any, each: Field[Any], draw: _Draw) -> Any:
        """Return the settings with another value there; None if the protocol refuses it."""
        old, unit = getattr(now, each.name), each.metadata["unit"]
        value = draw.value(each, old)
        values = [value]
        if unit == "duration":  # some are whole seconds
            values.append(-(-value // SECOND) * SECOND)
        elif each.name in self.sizes and not old:  # of some nodes there is one or none
            values.append(1)
        for tried in values:
            new = replace(now, **{each.name: tried})
            if self.is_valid(new):
                return new
        if unit.startswith("duration"):
            return None
        # It may need a switch that is off.
        valid = [both for both in self._switched(new) if self.is_valid(both)]
        return draw.one_of(valid) if valid else None

    def is_valid(self, parameters: Any) -> bool:
        """Return whether the settings break no rule; one that cannot even read a value refuses it."""
        for each in fields(parameters):
            least, value = each.metadata["minimum"], getattr(parameters, each.name)
            if least is not None and not isinstance(value, tuple) and value < least:
                return False
        try:
            return not list(self.spec.check(parameters))
        except (ArithmeticError, ValueError, LookupError):
            return False

    def written(self, parameters: Any) -> dict[str, Any]:
        """Return what differs from the defaults, as a scenario writes it."""
        values = {
            each.name: (getattr(parameters, each.name), each.metadata["unit"]) for each in fields(parameters)
        }
        return {
            name: _WRITTEN.get(unit, lambda value: value)(value)
            for name, (value, unit) in values.items()
            if value != getattr(self.default, name)
        }


def _duration(value: int) -> str:
    return us(value) if value else "0s"


_WRITTEN: dict[str, Callable[[Any], Any]] = {
    "duration": _duration,
    "duration_range": lambda value: [_duration(end) for end in value],
    "rate": lambda value: f"{max(1, round(SECOND / value))}/s",
}


class _Draw:
    """How one world draws: its long times are near its shortest one, else it would mostly wait."""

    def __init__(self, rng: Stream, now: Any, times: list[int], sizes: Collection[str], calm: bool) -> None:
        self._dice = rng
        self._sizes = sizes
        self._now = now
        self._shortest = min(times)
        self._power = 0.1 + 0.7 * rng.random()
        # One world in five is nearly as people have it.
        self._bold = 0.1 if rng.chance(0.2) else 1.0
        self._switches = rng.choice((0.1, 0.3, 0.6))
        self._calm = calm

    def chance(self, each: Field[Any]) -> float:
        """Return how likely it is that a setting is drawn at all."""
        if each.metadata["unit"] in ("flag", "text"):
            return self._switches if each.metadata["unit"] == "flag" else 0.35
        is_time = each.metadata["unit"].startswith("duration") and getattr(self._now, each.name)
        if each.metadata["unit"] == "ratio":  # mostly a bound on errors, and these are as large as it allows
            return 0 if self._calm else self._bold * 0.7
        return 0 if self._calm else self._bold * (0.9 if each.name in self._sizes or is_time else 0.4)

    def one_of(self, settings: list[Any]) -> Any:
        """Return one of several settings that would do."""
        return self._dice.choice(settings)

    def value(self, each: Field[Any], old: Any) -> Any:
        """Return another value for a setting."""
        rng, unit = self._dice, each.metadata["unit"]
        if unit == "duration_range":
            return self._range(*old)
        if unit == "duration":
            return self._near(old) if old else _whole(log_uniform(rng, self._shortest, 10 * self._shortest))
        if unit == "flag":
            return not old
        if each.name == "servers" and rng.chance(0.3):  # all steps are left for the clients
            return 1
        if unit == "count":
            return rng.choice(NODES if each.name in self._sizes else (*COUNTS, old))
        if unit == "ratio":
            return self._ratio(old)
        return rng.choice([word for word in each.metadata.get("choices", ()) if word != old] or [old])

    def _near(self, time_ns: int) -> int:
        drawn = self._shortest * (time_ns / self._shortest) ** self._power
        return _whole(drawn * log_uniform(self._dice, 0.4, 2.5))

    def _range(self, first: int, last: int) -> tuple[int, int]:
        """Return another range, as wide for its length: elections need that chance (Raft §5.2)."""
        if not first:
            return 0, self._near(last) if last else 0
        begin = self._near(first)
        return begin, _whole(begin * last / first)

    def _ratio(self, old: float) -> float:
        """Return another ratio: bounds on errors become large, so that what ignores them shows."""
        if 0.1 <= old < 1:  # a share, as of a lease
            return float(f"{log_uniform(self._dice, 0.05, 0.9):.4g}")
        factor = log_uniform(self._dice, 5, 90)
        return float(f"{1 + (old - 1) * factor if old >= 1 else min(0.5, old * factor):.4g}")


def _whole(time_ns: float) -> int:
    return max(1, round(time_ns / US)) * US
