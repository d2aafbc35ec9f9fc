"""Rewrites the old spellings in users' stored scenarios, so that no other code needs to know them.

They are `schema: 2`, `restart_after` for the `for` of a crash, and `nodes` for a fault's `node`.
"""

from collections.abc import Mapping

from sim.faults.registry import FAULTS
from sim.syntax.yaml_document import Document, Path


def upgrade_version_2(document: Document) -> None:
    """Make a scenario of version 2 one of version 3. The only difference is that it had no warm-up."""
    if document.values.get("schema") == 2:
        document.values = document.values | {"schema": 3, "warm_up": document.values.get("warm_up", "0s")}


def respell_faults(document: Document) -> None:
    """Give the keys of the faults their current names. A fault that has both names is left to be refused."""
    faults = document.values.get("faults")
    if not isinstance(faults, tuple):
        return
    respelled = []
    for index, fault in enumerate(faults):
        for old, new in _list_old_keys(fault).items():
            if old in fault and new not in fault:
                fault = {new if key == old else key: value for key, value in fault.items()}
                _move_places(document, ("faults", index, old), ("faults", index, new))
        respelled.append(fault)
    document.values["faults"] = tuple(respelled)


def _list_old_keys(fault: object) -> dict[str, str]:
    """Return the current name for each old key that this fault may have."""
    kinds = [FAULTS[key] for key in fault if key in FAULTS] if isinstance(fault, Mapping) else []
    if kinds and kinds[0].category == "crash":
        return {"restart_after": "for"}
    return {"nodes": "node"} if kinds and "node" in kinds[0].model_fields else {}


def _move_places(document: Document, old: Path, new: Path) -> None:
    """Let the errors in a value that has a new path point to where it is written."""

    def move(path: Path) -> Path:
        return new + path[len(old) :] if path[: len(old)] == old else path

    document.places = {move(path): place for path, place in document.places.items()}
    document.refused = set(map(move, document.refused))
