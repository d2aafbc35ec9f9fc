"""The calls that the page can make: run a scenario file with the page's faults, protocol and fencing.

The page never sends a scenario. It sends a *setup*: a key of `protocols`, a seed, whether the store is
fenced, and a list of faults that are `EDITABLE` or come from the file, each with a time, a duration and
nodes. Neither a page nor a link can therefore name code or files on this machine.
"""

from __future__ import annotations

import json
import traceback
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urldefrag

import yaml

from analysis.formatting import format_duration, format_value
from analysis.result import Result
from analysis.summary.lanes import drawing
from analysis.summary.lanes.messages import messages
from analysis.summary.summary import Summary
from leadersim.loading import load
from leadersim.runner.single import run
from protocols.api import MS, SECOND
from sim.cluster.topology import Topology
from sim.errors import BusyLoop, ScenarioError, UserError
from sim.faults import FAULTS
from sim.run import excerpt, simulate
from sim.scenario import Fault, Scenario
from sim.scenario.loading import names
from sim.schema.quantities import written_duration
from sim.schema.trust import Trusted

Setup = Mapping[str, Any]
"""{protocol: key, seed: 7, fenced: true or null, faults: [{kind, of, at, for, who}]}; times in seconds.

`of` is the index of a fault in the file, or null for a new one. Any other null keeps the file's value.
"""

DEFAULT = "five-nodes-and-a-store"
"""The example that the page opens by default."""
CALLS = ("start", "draw", "glance", "look", "copy")
"""The methods of `Playground` that the page calls."""
EDITABLE = ("partition", "pause", "crash", "clock")
"""The faults that the user can add, and move to other nodes."""
MAX_FAULTS = 50
SLOW = "-25%"
"""The rate error of a clock fault that is added on the page."""

ALTERNATIVES: dict[str, tuple[str, dict[str, Any]]] = {
    # The key in the URL -> the title on the page, and the `protocol:` block.
    "raft": ("Raft", {"name": "raft"}),
    "check-quorum": ("Raft + CheckQuorum", {"name": "raft", "pre_vote": True, "check_quorum": True}),
    "lease": ("Lease 10 s", {"name": "lock-server", "ttl": "10s", "rate_bound": "1%"}),
    "kubernetes": ("Kubernetes", {"name": "kubernetes"}),
    "zookeeper": ("ZooKeeper", {"name": "zookeeper-election", "session_timeout": "10s"}),
}
"""The protocols that the page offers in addition to the file's own."""


@dataclass(frozen=True)
class Playground:
    """A scenario file with its `--set` and `--protocol` options. The page calls the methods in `CALLS`."""

    path: Path
    overrides: tuple[str, ...] = ()
    protocol: str | None = None
    trusted: Trusted = False

    @cached_property
    def own(self) -> Scenario:
        """The scenario without the page's changes. Raises ScenarioError if it is invalid."""
        return load(self.path, self.overrides, self.protocol, trusted=self.trusted)

    @cached_property
    def protocols(self) -> dict[str, tuple[str, dict[str, Any]]]:
        """The title and scenario block of each protocol that can run this scenario, the file's own first."""
        name = self.own.protocol.name
        own_key = next((key for key, (_, block) in ALTERNATIVES.items() if block["name"] == name), "own")
        offered: dict[str, tuple[str, dict[str, Any]]] = {}
        offered[own_key] = (ALTERNATIVES[own_key][0] if own_key in ALTERNATIVES else name, {})
        nodes = len(Topology(self.own).group.contenders)
        for key, (title, block) in ALTERNATIVES.items():
            sized = {**block, "nodes": nodes}
            if key != own_key and self._can_run(sized):
                offered[key] = title, sized
        return offered

    def _can_run(self, protocol: dict[str, Any]) -> bool:
        try:
            self._load({"protocol": protocol})
        except UserError:
            return False
        return True

    def _load(self, changes: Mapping[str, Any]) -> Scenario:
        written = (f"{key}={json.dumps(value)}" for key, value in changes.items())
        return load(self.path, (*self.overrides, *written), self.protocol, trusted=self.trusted)

    # From a setup to a scenario -----------------------------------------------------------------

    def scenario(self, setup: Setup) -> Scenario:
        """Return the scenario that a setup describes.

        Raises:
            UserError: The setup is malformed or gives an invalid scenario.
        """
        try:
            _, protocol = self.protocols[setup["protocol"]]
            faults = [self._fault(fault) for fault in setup["faults"][:MAX_FAULTS]]
            changes: dict[str, Any] = {"faults": faults, **({"protocol": protocol} if protocol else {})}
            if setup["fenced"] is not None:
                changes["workload.fenced"] = bool(setup["fenced"])
        except (KeyError, IndexError, TypeError, ValueError, AttributeError) as error:
            raise UserError(f"not a setup of this page: {error!r}") from None
        try:
            return self._load(changes)
        except ScenarioError as error:  # file positions and keys mean nothing on the page
            raise UserError("; ".join(problem.message for problem in error.problems)) from None

    def _fault(self, edit: Mapping[str, Any]) -> dict[str, Any]:
        """Return an entry of `faults:`, new or from the file, with the time, duration and nodes of `edit`."""
        if edit["of"] is None:
            kind, entry = str(edit["kind"]), {}
            if kind not in EDITABLE:
                raise ValueError(f"{kind} cannot be added by hand")
        else:
            kind, entry = self.own.faults[edit["of"]].name, dict(self.own.written["faults"][edit["of"]])
        if edit["at"] is not None:
            entry["at"] = written_duration(float(edit["at"]) * SECOND, "s", MS)
        if edit["who"] is not None and kind in EDITABLE:
            entry[kind] = _targeting(kind, entry.get(kind), [str(name) for name in edit["who"]])
        if edit["for"] is not None:
            restarts = "restart_after" in FAULTS.get(kind, Fault).model_fields
            entry["restart_after" if restarts else "for"] = written_duration(
                float(edit["for"]) * SECOND, "s", MS
            )
        return entry

    # The calls of the page ----------------------------------------------------------------------

    def start(self) -> dict[str, Any]:
        """Return what the page needs to know about the file before the first run."""
        workload = self.own.workload
        return {
            "name": self.own.name,
            "description": self.own.description,
            "duration": self.own.duration_ns / 1e9,
            "protocols": {key: title for key, (title, _) in self.protocols.items()},
            "setup": {
                "protocol": next(iter(self.protocols)),
                "seed": self.own.seed,
                "fenced": getattr(workload.parameters, "fenced", None) if workload else None,
                "faults": [
                    _for_page(index, fault, entry)
                    for index, (fault, entry) in enumerate(
                        zip(self.own.faults, self.own.written.get("faults", ()), strict=True)
                    )
                ],
            },
        }

    def draw(self, setup: Setup) -> dict[str, Any]:
        """Run a setup, and return the data of the lanes and a description in sentences."""
        result = run(self.scenario(setup), seed=int(setup["seed"]))
        return {
            **drawing(result.metrics),
            "answer": result.summary.lines,
            "outcome": _outcome(result.summary),
        }

    def glance(self, setup: Setup) -> dict[str, Any]:
        """Run a setup, and return only the `outcome` of `draw`."""
        return _outcome(
            Result(**vars(simulate(self.scenario(setup), int(setup["seed"]), digest=False))).summary
        )

    def look(self, setup: Setup, from_us: int, to_us: int) -> list[list[Any]]:
        """Return the messages sent between two times."""
        scenario = self.scenario(setup)
        group = Topology(scenario).group
        details = excerpt(scenario, int(setup["seed"]), int(from_us) * 1000, int(to_us) * 1000)
        return messages(details, {*group.contenders, *group.servers, *group.resources})

    def copy(self, setup: Setup) -> str:
        """Return the scenario as YAML text, with one line for each key and each fault."""
        written = {**self.scenario(setup).written, "seed": int(setup["seed"])}
        lines = []
        for key, value in written.items():
            if key == "faults" and value:
                lines += ["faults:", *(f"  - {_flow(fault)}" for fault in value)]
            else:
                lines.append(f"{key}: {_flow(value)}")
        return "\n".join(lines) + "\n"


def _outcome(summary: Summary) -> dict[str, Any]:
    """Return a run's serious findings in a few words, and its stale writes, split brain and downtime."""
    stale, *times = (
        sum(summary.values(name).values()) for name in ("stale_writes", "split_brain_time", "downtime")
    )
    return {
        "topics": list(dict.fromkeys(topic for finding in summary.findings for topic in finding.topics)),
        "values": [stale, *times],
        "texts": [format_value(stale, "count"), *(format_duration(time * SECOND) for time in times)],
    }


def example(link: str) -> tuple[Path, str]:
    """Return the shipped scenario that a shared link refers to, and the link's fragment.

    Links are untrusted, so they can name only shipped scenarios and never a file.
    """
    fragment = urldefrag(link).fragment
    name = parse_qs(fragment).get("scenario", [DEFAULT])[0]
    files = [path for shipped, path in names().items() if shipped.rpartition("/")[2] == name]
    if not files:
        raise UserError(f"this link is about {name}, which is no example: ask its sender for the YAML")
    return files[0], fragment


def reply(answer: Callable[..., Any], arguments: str | bytes) -> str:
    """Call `answer` with a JSON list of arguments. Return its result, or {"error": message}, as JSON."""
    try:
        response = answer(*json.loads(arguments))
    except (UserError, BusyLoop, TypeError, ValueError, OverflowError) as error:
        message = str(error)
        response = {"error": f"{message[:1].upper()}{message[1:]}."}
    except Exception as error:  # for example, from the user's own protocol
        traceback.print_exc()
        response = {"error": f"{type(error).__name__}: {error} (more in the terminal)"}
    return json.dumps(response, separators=(",", ":"), default=str)


def _targeting(kind: str, before: Any, who: list[str]) -> Any:
    """Return the value of a fault's action key that makes it act on the nodes `who`."""
    if kind == "partition":
        return [who, ["others"]]
    target = who if len(who) != 1 else who[0]
    return {"rate": SLOW, **(before or {}), "of": target} if kind == "clock" else target


def _for_page(index: int, fault: Fault, entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return a fault of the file in the page's format. Values that the page cannot express are null."""
    moves, length = fault.at is not None, fault.duration_ns
    return {
        "of": index,
        "kind": fault.name,
        "moves": moves,
        "at": None if fault.fixed_at is None else fault.fixed_at / 1e9,
        "for": length / 1e9 if moves and isinstance(length, int) else None,
        "who": _who(fault.name, entry[fault.name]) if fault.name in EDITABLE else None,
    }


def _who(kind: str, value: Any) -> list[str] | None:
    """Return the nodes of a fault, or None if the page cannot express its selector."""
    if kind == "partition":
        value = value[0] if len(value) == 2 and value[1] in ("others", ("others",)) else None
    elif kind == "clock":
        value = value.get("of")
    who = [value] if isinstance(value, str) else value
    return list(who) if isinstance(who, tuple | list) and all(isinstance(n, str) for n in who) else None


def _flow(value: Any) -> str:
    text: str = yaml.safe_dump(
        value, default_flow_style=True, sort_keys=False, width=10_000, allow_unicode=True
    )
    return text.removesuffix("\n").removesuffix("\n...")
