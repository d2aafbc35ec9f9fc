"""A function in `writes` counts once each time that its body runs, and behaves as it does otherwise."""

import pytest

import leadersim
from leadersim.errors import NotSimulated
from tests.addons.hosted.cases import billing


def run_billing(name: str, expected: str = "") -> leadersim.Result:
    """Run the service that lists `name`."""
    spec = f"{billing.__name__}:SPEC_{name.replace('.', '_')}"
    protocol = {"name": spec, "nodes": 1, "target": name, "expected": expected}
    scenario = {"warm_up": "0s", "name": "writes", "description": "One call.", "duration": "2s"}
    return leadersim.run(scenario | {"protocol": protocol})


@pytest.mark.parametrize("name", billing.CALLS)
def test_a_call_counts_however_the_function_is_reached(name: str) -> None:
    """The service asserts that the call returns what it does outside the simulation."""
    result = run_billing(name, repr(billing.CALLS[name]()))

    assert result.writes_accepted == 1
    assert list(result.violations) == []


@pytest.mark.parametrize("name", ["partial", "Account"])
def test_a_callable_without_code_of_its_own_is_refused(name: str) -> None:
    """Replacing it would change its type and miss the references to it."""
    with pytest.raises(NotSimulated, match=f"writes: the calls of .*:{name} cannot be counted; list "):
        run_billing(name)
