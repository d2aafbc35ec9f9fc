"""Numbers are shown as people read them, and never as something that they are not."""

import pytest

from analysis.formatting import format_duration, format_value, three_digits
from analysis.measures.metrics import format_metric
from protocols.api import SECOND, Unit
from sim.syntax.quantities import write_parameter


@pytest.mark.parametrize(
    ("duration_ns", "expected"),
    [
        (0, "0s"),
        (-200_000_000, "-200ms"),
        (999, "999ns"),
        (1_500, "1.5us"),
        (213_400_000, "213ms"),
        (1_234_567_890, "1.23s"),
        (599 * SECOND, "599s"),
        (600 * SECOND, "10min"),
        (36_000 * SECOND, "10h"),
    ],
)
def test_duration_has_a_unit_and_three_digits(duration_ns: int, expected: str) -> None:
    """A duration is shown in the largest unit of which it has at least one."""
    assert format_duration(duration_ns, compact=True) == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (1.0, "100%"), (0.0, "0%"), (0.5, "50%"), (0.9953, "99.53%"), (0.99999, "99.999%"),
        (0.999996, "99.9996%"), (0.00001, "0.001%"), (1e-12, "0%"),
        (0.100004, "10%"), (0.010004, "1%"), (0.001004, "0.1%"),
    ],
)  # fmt: skip
def test_a_fraction_is_never_rounded_to_0_or_100_percent(value: float, expected: str) -> None:
    """99.999% is not 100%: the difference is what availability is about. Below 1e-10 it is lost."""
    assert format_value(value, "fraction") == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [(0, "0"), (0.012345, "0.0123"), (1.5, "1.5"), (99.99, "100"), (123.6, "124"), (123456.0, "123456")],
)
def test_three_digits_never_uses_an_exponent(value: float, expected: str) -> None:
    """A number such as `1.23e+05` is hard to read."""
    assert three_digits(value) == expected


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("election_time", 0.2134, "213ms"),
        ("availability", 0.9953, "99.53%"),
        ("operations", 12_345, "12,345"),
        ("messages_per_second", 812.4, "812/s"),
        ("bytes", 1_234_567, "1.23MB"),
        ("bytes", 999, "999B"),
        ("violations.election_safety", 2, "2"),
        ("latency.p50", None, "-"),
    ],
)
def test_metric_is_shown_in_its_unit(name: str, value: float | None, expected: str) -> None:
    """One of each unit of the catalogue, one beyond it, and nothing measured."""
    assert format_metric(name, value) == expected


@pytest.mark.parametrize(
    ("value", "unit", "expected"),
    [
        (50_000_000, "duration", "50ms"),
        (1_500_000_000, "duration", "1500ms"),
        (0, "duration", "0s"),
        ((150_000_000, 300_000_000), "duration_range", ["150ms", "300ms"]),
        (10_000_000, "rate", "100/s"),
        (5, "count", 5),
        (True, "flag", True),
        ("x", "text", "x"),
    ],
)
def test_default_is_shown_as_a_scenario_writes_it(value: object, unit: Unit, expected: object) -> None:
    """It can be copied into a file."""
    assert write_parameter(value, unit) == expected
