"""The feature gates of a Kubernetes controller, some of which change its election."""

from leadersim._addons.check.readers.documents import KEYED, ConfigEntry, ConfigNode, printable
from leadersim._addons.check.readers.draft import is_variable, letters, value_of
from leadersim._addons.check.readers.manifests import Container
from leadersim._addons.check.readers.programs import KnownProgram

_ALL = ("AllAlpha", "AllBeta")
"""The gates that turn on every other gate of their stage."""


def find_gates(container: Container) -> dict[str, ConfigEntry]:
    """Return the gates in lists such as `--feature-gates=A=true,kube:B=false`. The last value counts."""
    gates = {}
    for entry in [*container.variables.values(), *container.flags]:
        if not letters(entry.name).endswith("featuregates"):
            continue
        for pair in entry.node.text.split(","):
            written, _, value = pair.partition("=")
            name = written.strip().removeprefix("kube:")
            gates[name] = ConfigEntry(name, entry.node.with_text(value.strip()))
    return gates


def find_gates_in_file(root: ConfigNode) -> dict[str, ConfigEntry]:
    """Return the gates in the configuration file of a component."""
    return {name: ConfigEntry(name, node, KEYED) for name, node in root["featureGates"].keys.items()}


def explain_unknown_gate(gates: dict[str, ConfigEntry], program: KnownProgram) -> str:
    """Return how a gate may change the defaults of a program's election, or "" if none can."""
    has_election_gates = bool(program.release_gate or program.gates_off)
    for name, entry in gates.items():
        is_off = value_of(entry, "flag") == 0
        is_known = name == program.release_gate or (name in program.gates_off and is_off)
        turns_on_others = name in _ALL and has_election_gates and not is_off
        if is_variable(entry.node.with_text(name)):
            return "a variable decides which feature gates this program gets"
        if turns_on_others or ("LeaderElection" in name and not is_known):
            return f"the feature gate {printable(name)} may change the defaults of the election"
    return ""
