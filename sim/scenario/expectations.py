"""`preconditions:` and `expect:`: metrics and what they must be, with units that fit."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Annotated, Any

from protocols.api import SECOND
from sim.renames import rename_hint
from sim.schema import quantities
from sim.schema.base import Context, nearest, together
from sim.schema.quantities import Written, found
from sim.trace.expectation import DETAIL, VIOLATION_PREFIX, Condition, MetricInfo

_OPERATOR = re.compile(r"\s*(==|!=|<=|>=|<|>)\s*(.*?)\s*")
_LINE = re.compile(r"\s*([A-Za-z0-9_.-]+)\s*((?:==|!=|<=|>=|<|>).*)")
_VIOLATION = re.escape(VIOLATION_PREFIX) + "[a-z][a-z0-9_]*"


def _count(value: Any) -> float:
    if isinstance(value, str) and re.fullmatch("0|[1-9][0-9]{0,17}", value):
        value = int(value)
    if type(value) is not int or abs(value) > 10**18:
        raise ValueError(f"found {found(value)}")
    return float(value)


_UNITS: dict[str, tuple[Callable[[Any], float], str]] = {
    "seconds": (lambda value: quantities.duration(value) / SECOND, "a duration such as < 1s"),
    "fraction": (quantities.share, "a percentage such as >= 95%"),
    "count": (_count, "an integer such as 0 or >= 1"),
    "per_second": (
        lambda value: 0.0 if value in ("0/s", "0/min", "0/h") else quantities.rate(value).per_second,
        "a rate such as < 100/s",
    ),
    "bytes": (lambda value: float(quantities.size(value)), "a size such as < 1MB"),
}
"""How the values of metrics are written, by unit: what reads them, and an example."""


def _value(written: Any, unit: str) -> float:
    read, example = _UNITS[unit]
    try:
        return read(written)
    except ValueError as error:
        raise ValueError(f"{str(error).partition(', expected')[0]}, expected {example}") from None


def _wanted(written: Any, unit: str) -> list[tuple[str, float, str]]:
    """Return operator, value and text of each condition that is written beside a metric; a range is two."""
    if isinstance(written, str):
        match = _OPERATOR.fullmatch(written)
        if match:
            return [(match[1], _value(match[2], unit), written.strip())]
        low, dots, high = written.partition("..")
        written = (low.strip(), high.strip()) if dots else written
    if not isinstance(written, tuple):
        return [("==", _value(written, unit), str(written))]
    with_operator = [isinstance(item, str) and _OPERATOR.fullmatch(item) is not None for item in written]
    if written and all(with_operator):
        return [each for item in written for each in _wanted(item, unit)]
    if len(written) != 2 or any(with_operator):
        raise ValueError(f"found {found(written)}, expected a range such as [1, 3]")
    (low, high), (least, most) = written, (_value(end, unit) for end in written)
    if least > most:
        raise ValueError(f"found {low} above {high}, expected lowest..highest")
    return [(">=", least, f">= {low}"), ("<=", most, f"<= {high}")]


def _conditions(
    metric: str, written: Any, line: int, metrics: Mapping[str, MetricInfo]
) -> Iterator[Condition]:
    """Yield what a metric must be. A property that a violation names may be any."""
    if metric in metrics:
        unit: str = metrics[metric].unit
    elif re.fullmatch(_VIOLATION, metric):
        unit = "count"
    else:
        ahead = metric if metric.startswith(DETAIL) else DETAIL + metric
        inner = sorted(name for name in metrics if name == ahead or name.startswith(f"{ahead}."))
        hint = f"; there is {', '.join(inner)}" if 0 < len(inner) <= 12 else nearest(metric, metrics)
        raise ValueError(f"unknown metric '{metric}'{rename_hint('metric', metric) or hint}")
    for operator, value, text in _wanted(written, unit):
        yield Condition(metric, operator, value, text, line)


def conditions(text: Any, metrics: Mapping[str, MetricInfo], line: int = 0) -> tuple[Condition, ...]:
    """Return the conditions in a line such as `availability >= 99%`, as `preconditions:` has them.

    Raises:
        ValueError: it is none; the message says what was found and what was expected.
    """
    match = _LINE.fullmatch(text) if isinstance(text, str) else None
    if match is None:
        raise ValueError(f"found {found(text)}, expected `metric operator value`")
    return tuple(_conditions(match[1], match[2].strip(), line, metrics))


def _preconditions(written: Any, context: Context) -> tuple[Condition, ...]:
    if not isinstance(written, tuple):
        raise ValueError(f"found {found(written)}, expected a list such as [leader_changes >= 1]")
    read: list[Condition] = []
    with together() as at:
        for index, text in enumerate(written):
            with at(index):
                read += conditions(text, context.metrics, context.document.line(("preconditions", index)))
    return tuple(read)


SAFETY = "safety"
"""As `expect:`: nothing is expected but what the protocol itself promises."""
_SAFETY = {"stale_writes": ">= 0", "lost_writes": ">= 0", "detail.violations.stale_write": ">= 0"}
"""Any damage is allowed, unless a promise was broken. No protocol can protect a store without a fence."""


def _expect(written: Any, context: Context) -> tuple[Condition, ...]:
    if written == SAFETY:
        written = _SAFETY
    if not isinstance(written, Mapping):
        raise ValueError(
            f"found {found(written)}, expected a mapping such as {{leader_changes: 1}}, or {SAFETY}"
        )
    read: list[Condition] = []
    with together() as at:
        for metric, wanted in written.items():
            with at(metric):
                read += _conditions(
                    metric, wanted, context.document.line(("expect", metric)), context.metrics
                )
    return tuple(read)


def expect_schema(metrics: Mapping[str, MetricInfo]) -> dict[str, Any]:
    """Return the JSON Schema of `expect:`."""
    one = {"type": ["string", "integer"]}
    condition = {"anyOf": [one, {"type": "array", "items": one, "minItems": 1}]}
    properties = {
        name: {**condition, "description": f"{metric.doc} ({metric.unit}); {_UNITS[metric.unit][1]}"}
        for name, metric in metrics.items()
    }
    by_metric = {
        "type": "object",
        "properties": properties,
        "patternProperties": {f"^{_VIOLATION}$": condition},
        "additionalProperties": False,
    }
    return {"anyOf": [{"const": SAFETY}, by_metric]}


_PRECONDITIONS_SCHEMA = {"type": "array", "items": {"type": "string", "pattern": _LINE.pattern}}
Expect = Annotated[tuple[Condition, ...], Written(_expect, dict)]  # `json_schema` adds `expect_schema`
Preconditions = Annotated[tuple[Condition, ...], Written(_preconditions, lambda: _PRECONDITIONS_SCHEMA)]
