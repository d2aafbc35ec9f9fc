"""Parses `vary`, the settings that a sweep varies."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import product
from numbers import Integral, Real
from typing import Any, NamedTuple

from leadersim._arguments.values import (
    check_label,
    check_path_of_setting,
    list_items,
    parsed,
    refuse,
    write_override,
    write_with_units,
)
from sim.errors import UserError
from sim.syntax import distributions
from sim.syntax.python_values import (
    FloatOverride,
    has_approximation,
)


class VariedValue(NamedTuple):
    """One of the values to try for a setting.

    Attributes:
        override: The argument of `--set` that applies it.
        label: What the user calls it, or "" if the value itself is shown.
    """

    override: str
    label: str = ""

    @property
    def given(self) -> object:
        """The value as it was passed if it has floats, which text would lose, and otherwise its text."""
        return self.override.value if isinstance(self.override, FloatOverride) else self.text

    @property
    def text(self) -> str:
        """The value as YAML. Its floats have their units once a scenario has been loaded with it."""
        return write_with_units(self.override).partition("=")[2]

    @property
    def shown(self) -> str:
        """What tables and plots call it."""
        if isinstance(self.given, float) and not self.label and isinstance(parsed(self.text), float):
            return _write_number(self.given)  # a plain number, such as a ratio
        return self.label or self.text


@dataclass(frozen=True)
class Variation:
    """The settings that a sweep varies.

    Attributes:
        values: The values to try, by the path of their setting.
        is_grid: Whether every combination is tried. Otherwise the first values of all settings form one
            point, the second values another, and so on.
    """

    values: dict[str, list[VariedValue]]
    is_grid: bool = True

    def count_points(self) -> int:
        """Return the number of combinations, without making them."""
        lengths = [len(values) for values in self.values.values()]
        return math.prod(lengths) if self.is_grid else max(lengths, default=0)

    def list_points(self) -> list[dict[str, VariedValue]]:
        """Return the combinations to try. In a grid, the last setting varies fastest."""
        columns = self.values.values()
        rows = product(*columns) if self.is_grid else zip(*columns, strict=True)
        return [dict(zip(self.values, row, strict=True)) for row in rows]


def varied(value: Any) -> Variation:
    """Check the argument `vary`."""
    if isinstance(value, Variation):
        return value
    if value is None:
        return Variation({})
    if isinstance(value, Mapping):
        return Variation(
            {check_path_of_setting(path): _list_values(path, items) for path, items in value.items()}
        )
    points = _list_points(value)
    values = {}
    for key in points[0]:
        path = _find_path(check_path_of_setting(key))
        values[path] = _list_values(path, [point[key] for point in points])
    return Variation(values, is_grid=False)


def _find_path(key: str) -> str:
    """Return the path of a setting, which a point may also name like its column in the results.

    >>> _find_path("protocol_pre_vote"), _find_path("faults_0_at"), _find_path("client_timeout")
    ('protocol.pre_vote', 'faults.0.at', 'client_timeout')
    """
    column = re.fullmatch(r"(protocol|workload|network|clocks|disk|faults_[0-9]+)_(\w+)", key)
    return f"{column[1].replace('_', '.')}.{column[2]}" if column else key


def _list_points(value: Any) -> list[Mapping[Any, Any]]:
    expected = (
        "a mapping from settings to their values, such as {'loss': [0.0, 0.05]}, or a list or a DataFrame "
        "of points"
    )
    is_data_frame = hasattr(value, "columns") and hasattr(value, "to_dict")
    points = value.to_dict("records") if is_data_frame else list_items(value, expected)
    if not all(isinstance(point, Mapping) for point in points):
        refuse(value, expected)
    if not points or not all(points):
        raise UserError("expected at least one point, and at least one setting in each")
    for point in points:
        if different := point.keys() ^ points[0].keys():
            raise UserError(f"only some points set {min(map(str, different))}; all need the same settings")
    if "protocol" in points[0]:
        raise UserError("a point cannot choose the protocol; pass the protocols as `protocols`")
    return points


def _list_values(path: str, items: Any) -> list[VariedValue]:
    """Return the values of one setting, which are given as a list or as a mapping from their labels."""
    if isinstance(items, Mapping):
        if len(items) == 1 and (key := next(iter(items))) in distributions.NAMES:
            raise UserError(
                f"{path}: {{{key!r}: ...}} is a single value; pass a list of values, or label them"
            )
        return [VariedValue(write_override(path, item), _label_value(key)) for key, item in items.items()]
    values = [
        VariedValue(write_override(path, item)) for item in list_items(items, f"a list of values for {path}")
    ]
    if any(has_approximation(parsed(value.text)) for value in values):
        example = f"{{{path!r}: {{'LAN': ..., 'WAN': ...}}}}"
        raise UserError(f"tables need a name for each distribution; label the values, as in {example}")
    return values


def _label_value(label: Any) -> str:
    """Return the label of a varied value. A number, such as a distribution's parameter, stays a number."""
    is_float = isinstance(label, Real) and not isinstance(label, Integral)
    if is_float:
        return _write_number(label)
    return str(label) if isinstance(label, Integral) else check_label(label)


def _write_number(number: float) -> str:
    """Return a float without the noise of its computation, as in 0.07500000000000001."""
    return str(float(f"{number:.12g}"))
