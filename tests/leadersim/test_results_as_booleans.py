"""Every result is true exactly if it passed."""

import pytest

import leadersim
from analysis.render import Displayable
from analysis.summary.verdict import HasVerdict

PUBLIC = [value for name in leadersim.__all__ if isinstance(value := getattr(leadersim, name), type)]
RESULTS = [
    kind
    for kind in PUBLIC
    if issubclass(kind, Displayable) or "status" in (*dir(kind), *kind.__annotations__)
]


@pytest.mark.parametrize("kind", RESULTS)
def test_a_result_is_true_exactly_if_it_passed(kind: type) -> None:
    assert "status" in (*dir(kind), *kind.__annotations__)
    for status in ("pass", "unsafe_as_expected", "fail", "inconclusive", "crashed", "error"):
        result: HasVerdict = object.__new__(type("WithStatus", (kind,), {"status": status}))
        is_true, is_ok = bool(result), result.ok

        assert is_true == is_ok == (status in ("pass", "unsafe_as_expected"))
