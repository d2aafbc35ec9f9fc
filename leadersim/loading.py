"""Load scenarios, validating `expect:` and `preconditions:` against the metric catalogue.

The scenario format belongs to a lower layer than the metrics, so this module is where the two meet.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from analysis.measures.metrics import METRICS
from sim.scenario import model
from sim.scenario.loading import build, read_document
from sim.scenario.model import Scenario
from sim.schema import yaml_document
from sim.schema.trust import Trust, Trusted

_log = logging.getLogger("leadersim.notices")


def load(
    path: str | Path, overrides: Sequence[str] = (), protocol: str | None = None, *, trusted: Trusted = True
) -> Scenario:
    """Read and validate a scenario file. Paths in the file are relative to its directory.

    The scenario's `notices` are logged at level INFO, which is how the command line prints them.

    Args:
        path: The YAML file. `find` returns the path of a shipped scenario.
        overrides: Changes in the form `path=value`, as for `--set`.
        protocol: A protocol to use instead of the file's. Parameters that it does not have are left out and
            listed in `Scenario.dropped`.
        trusted: Pass False for a file from an untrusted source. The scenario may then not import modules or
            read files outside its directory. A list such as `["mine:SPEC"]` allows only those exceptions.

    Returns:
        The validated scenario.

    Raises:
        ScenarioError: The file is unreadable or invalid. The error has one `Problem` for each mistake, in
            the order of the file.

    Example:
        >>> import leadersim
        >>> (path,) = leadersim.find(["leader-crash"])
        >>> leadersim.load(path, ["seed=7"]).seed
        7
    """
    trust = Trust(Path(path).parent, trusted)
    scenario = build(read_document(path, trust), trust, overrides, protocol, METRICS)
    for notice in scenario.notices:
        _log.info("%s: %s", scenario.name, notice)
    return scenario


def loads(
    text: str,
    name: str = "<string>",
    overrides: Sequence[str] = (),
    protocol: str | None = None,
    *,
    trusted: Trusted = True,
) -> Scenario:
    """Validate a scenario given as YAML text, like `load`. Error messages use `name` as the file name.

    Paths in the text are relative to the working directory. With `trusted=False`, none are allowed.
    """
    return build(yaml_document.parse(text, name), Trust(None, trusted), overrides, protocol, METRICS)


def from_dict(
    values: Mapping[str, Any],
    name: str = "<mapping>",
    overrides: Sequence[str] = (),
    protocol: str | None = None,
    *,
    trusted: Trusted = True,
) -> Scenario:
    """Validate a scenario given as a mapping with the structure of a file, like `loads`."""
    return build(yaml_document.of_mapping(values, name), Trust(None, trusted), overrides, protocol, METRICS)


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema of a scenario file, for editors."""
    return model.json_schema(METRICS)
