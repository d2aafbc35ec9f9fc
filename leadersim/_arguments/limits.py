"""Parses `require`: a target for a year, or limits on the change from one folder of results to others."""

import re
from collections.abc import Collection

from analysis.compare.limits import LIMITED, Limit
from analysis.measures.metrics import METRICS
from protocols.api import SECOND
from sim.errors import UserError
from sim.syntax import quantities
from sim.syntax.base import nearest
from sim.trace.expectation import HIGHER_IS_BETTER, split_suffix
from sim.trace.wording import join_words

_CONDITION = re.compile(r"\s*([\w.]+)\s*([<>=!]*)\s*([+-]?)\s*(.*?)\s*", re.DOTALL)
_NUMBER = r"[0-9]{1,9}(\.[0-9]{1,9})?"


def is_target(condition: str) -> bool:
    """Return whether a condition is on the availability itself, and not on its change."""
    match = _CONDITION.fullmatch(condition)
    return match is not None and match[1] == "availability" and not match[3]


def read_target(conditions: Collection[str]) -> float | None:
    """Parse one condition such as "availability >= 99.95%", or none. Raise UserError for anything else."""
    if not conditions:
        return None
    condition, *others = dict.fromkeys(conditions)
    if others:
        raise UserError(f"a year can have only one target, but there are {condition!r} and {others[0]!r}")
    match = re.fullmatch(rf"\s*availability\s*>=?\s*({_NUMBER})\s*%\s*", condition)
    if match is None or not 0 < float(match[1]) < 100:
        raise UserError(
            f"the target {condition!r} must be an availability below 100%; write it like this: "
            "'availability >= 99.95%'"
        )
    return float(match[1]) / 100


def read_limit(condition: str) -> Limit:
    """Parse a condition such as "election_time <= +5%", or raise UserError with the corrected line."""

    def refuse(problem: str, corrected: str = "election_time <= +5%") -> UserError:
        return UserError(f"the limit {condition!r} {problem}; write it like this: '{corrected}'")

    match = _CONDITION.fullmatch(condition)
    if match is None:
        raise refuse("names no metric")
    metric, operator, sign, margin = match.groups()
    if metric not in LIMITED:
        raise UserError(f"the limit {condition!r}: {_describe_wrong_metric(metric)}")

    is_minimum = metric in HIGHER_IS_BETTER
    direction = ">" if is_minimum else "<"
    start = f"{metric} >= -" if is_minimum else f"{metric} <= +"
    is_share = bool(re.fullmatch(f"{_NUMBER}%", margin))
    is_time = METRICS[metric].unit == "seconds"
    if not is_share and not (is_time and margin[:1].isdigit() and quantities.is_duration(margin)):
        number = margin if re.fullmatch(_NUMBER, margin) else "5"
        raise refuse(f"needs a percentage{' or a duration' if is_time else ''}", f"{start}{number}%")
    if operator not in (direction, f"{direction}="):
        worse = "lower" if is_minimum else "higher"
        raise refuse(f"must say how much {worse} the {metric} may get", start + margin)
    if not sign:
        problem = "needs a sign, because it limits a change (`expect:` in the scenario limits the value)"
        raise refuse(problem, f"{start}1%" if is_minimum else start + margin)

    text = f"{operator} {sign}{margin}"
    factor = -1 if sign == "-" else 1
    if is_share:
        return Limit(metric, text, share=factor * float(margin.removesuffix("%")) / 100)
    return Limit(metric, text, seconds=factor * quantities.duration(margin) / SECOND)


def _describe_wrong_metric(name: str) -> str:
    if name in METRICS or split_suffix(name)[0] in METRICS:
        return (
            f"only the mean of {join_words(LIMITED, 'or')} can be compared, as in 'election_time <= +5%'; "
            f"limit {name} under `expect:` in the scenario"
        )
    return f"unknown metric '{name}'{nearest(name, LIMITED)}"
