"""The one order that says which of two test cases is simpler. Both shrinkers use it."""

from typing import NamedTuple

from leadersim._cases.editing import Case, walk
from protocols import registry
from sim.syntax.quantities import duration

SIZES = ("nodes", "servers")
"""The protocol settings that give the number of nodes in a role."""
EVENTS_MAX = 25
VALUES_MAX = 30
"""The most steps or faults, and the most values, that a small test case has."""


class Complexity(NamedTuple):
    """The sort key of a test case: the smaller, the simpler. Earlier fields take priority.

    Attributes:
        events: The number of steps or faults.
        nodes: The number of nodes.
        duration_ns: The duration of a scenario, or 0 for a list of steps.
        values: The number of values in the file, apart from its steps and expectations.
    """

    events: int
    nodes: int
    duration_ns: int
    values: int

    @property
    def is_large(self) -> bool:
        """Whether the test case is too large for a reader to see why it fails."""
        return self.events > EVENTS_MAX or self.values > VALUES_MAX


def complexity(case: Case) -> Complexity:
    """Return the complexity of a scenario or a step file."""
    values = (value for _, value in walk(case | {"steps": [], "expect": []}))
    return Complexity(
        events=len(case.get("steps", ())) + len(case.get("faults", ())),
        nodes=sum(role_sizes(case).values()),
        duration_ns=duration(case.get("duration", "0s")),
        values=sum(not isinstance(value, dict | list) for value in values),
    )


def role_sizes(case: Case) -> dict[str, int]:
    """Return the values of those `SIZES` that the protocol of a test case has."""
    settings = case["protocol"]
    defaults = registry.get(settings["name"]).parameters()
    sizes = {key: settings.get(key, getattr(defaults, key, None)) for key in SIZES}
    return {key: size for key, size in sizes.items() if isinstance(size, int)}
