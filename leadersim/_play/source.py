"""The *source* of a page: the text after `scenario=` in a link, which says what the page starts from.

A built-in example is given by its name. Any other scenario is given in full, as compressed YAML that
includes the contents of its data files. A source therefore means the same on every machine, and never refers
to a file there.

The exception is a scenario that is too large for a link. Its source is only a hash, which has a meaning for
the server that has read the file.
"""

import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from contextlib import suppress
from functools import cache
from hashlib import sha256
from pathlib import Path, PurePosixPath
from urllib.parse import parse_qs

from leadersim._run.loading import load, loads
from protocols import registry
from sim.errors import ScenarioError, UserError
from sim.scenario import Scenario
from sim.scenario.examples import EXAMPLES
from sim.scenario.finding import folder
from sim.scenario.model import write_warm_up
from sim.syntax.trust import Trusted
from sim.syntax.yaml_document import SIZE_MAX, to_yaml

_PACKED = "yaml."
"""The start of a source that has a whole scenario. No example has a dot in its name."""
_HASHED = "large."
"""The start of a source that has only the hash of its scenario."""


def write_source(scenario: Scenario) -> tuple[str, str]:
    """Return the source of a scenario, and its text if the source is too small to hold it, or else "".

    A file that only has the name of an example is given in full.
    """
    _check_playable(scenario.protocol.name)
    values = scenario.as_dict()
    with suppress(UserError):
        if _load_example(scenario.name).as_dict() == values:
            return scenario.name, ""
    text = to_yaml(values | {"warm_up": write_warm_up(scenario)})
    data = text.encode()
    if len(data) >= SIZE_MAX:
        return _HASHED + sha256(data).hexdigest()[:16], text
    return _PACKED + urlsafe_b64encode(zlib.compress(data, 9)).decode().rstrip("="), ""


def read_source(source: str, trusted: Trusted) -> Scenario:
    """Return the scenario of a source, or raise UserError."""
    if source.startswith(_HASHED):
        raise UserError("this scenario is too large for a link; open its YAML file with `leadersim play`")
    if not source.startswith(_PACKED):
        return _load_example(source)
    try:
        scenario = loads(_unpack(source.removeprefix(_PACKED)), "<link>", trusted=trusted)
    except ScenarioError as error:
        problems = "; ".join(problem.message for problem in error.problems)
        raise UserError(f"the scenario in this link cannot be run: {problems}") from None
    _check_playable(scenario.protocol.name)
    return scenario


def needs_trust(source: str) -> bool:
    """Return whether a valid source imports code, so that its link opens only with `--trust`."""
    try:
        read_source(source, trusted=False)
    except UserError:
        return True
    return False


def find_source(fragment: str) -> str:
    """Return the source in the part of a link after `#`, or "" if it has none."""
    return parse_qs(fragment).get("scenario", [""])[0]


def find_example(source: str) -> Path | None:
    """Return the file of the built-in example that a source names, if it names one."""
    return next((folder() / name for name in EXAMPLES if PurePosixPath(name).stem == source), None)


@cache
def _load_example(name: str) -> Scenario:
    path = find_example(name)
    if path is None:
        raise UserError(
            f"this link refers to {name}, which is not a built-in example; ask the sender for the YAML file"
        )
    _check_playable(path.parent.name)  # by its folder, because a browser cannot even load the protocol
    return load(path, trusted=False)


def _unpack(packed: str) -> str:
    """Return the text of a scenario, but never more of it than a file may have."""
    decompressor = zlib.decompressobj()
    with suppress(ValueError, zlib.error):
        data = decompressor.decompress(urlsafe_b64decode(packed + "=="), SIZE_MAX)
        if decompressor.eof:
            return data.decode()
    raise UserError("the scenario in this link is incomplete or too large; ask the sender for the YAML file")


def _check_playable(protocol: str) -> None:
    if registry.is_hosted(protocol):
        raise UserError(
            f"{protocol} runs the real {protocol.title()}, which is too slow for play; "
            "use `leadersim run --out`"
        )
