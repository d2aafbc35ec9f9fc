"""What the page can ask for: a run of a scenario file with the faults, protocol and fence that it shows.

The page never sends a scenario. It sends a *setup*: a key of `protocols`, a seed, whether the store is
fenced, and faults of `BY_HAND` or of the file, each with a time, a length and nodes. So neither a page nor a
link can name code or files of this machine.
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

from analysis.measures.facts import Facts
from analysis.measures.split_brain import stale_writes
from analysis.summary.lanes import drawing
from analysis.summary.lanes.messages import messages
from analysis.summary.narrative import answer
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

`of` is the place of a fault in the file, null for a new one. What else is null stays as the file has it.
"""

DEFAULT = "five-nodes-and-a-store"
"""The example that the page begins with."""
CALLS = ("start", "draw", "glance", "look", "copy")
"""The methods of `Playground` that the page calls."""
BY_HAND = ("partition", "pause", "crash", "clock")
"""The faults that can be added, and aimed at other nodes."""
MOST_FAULTS = 50
SLOW = "-25%"
"""How wrong the rate of a clock is that is made slow by hand."""

BESIDE: dict[str, tuple[str, dict[str, Any]]] = {
    # What the address calls it: its name on the page, and its block in a scenario.
    "raft": ("Raft", {"name": "raft"}),
    "check-quorum": ("Raft + CheckQuorum", {"name": "raft", "pre_vote": True, "check_quorum": True}),
    "lease": ("Lease 10 s", {"name": "lock-server", "ttl": "10s", "rate_bound": "1%"}),
    "kubernetes": ("Kubernetes", {"name": "kubernetes"}),
    "zookeeper": ("ZooKeeper", {"name": "zookeeper-election", "session_timeout": "10s"}),
}
"""The protocols that the same faults are tried on, beside the one of the file."""


@dataclass(frozen=True)
class Playground:
    """A scenario file, with changes as of `--set` and `--protocol`, and the calls of the page."""

    path: Path
    overrides: tuple[str, ...] = ()
    protocol: str | None = None
    trusted: Trusted = False

    @cached_property
    def own(self) -> Scenario:
        """The scenario as the file has it; ScenarioError if there is a mistake in it."""
        return load(self.path, self.overrides, self.protocol, trusted=self.trusted)

    @cached_property
    def protocols(self) -> dict[str, tuple[str, dict[str, Any]]]:
        """The name and the block of each protocol that can run this scenario; the first is the file's own."""
        name = self.own.protocol.name
        same = next((key for key, (_, block) in BESIDE.items() if block["name"] == name), "own")
        found: dict[str, tuple[str, dict[str, Any]]] = {}
        found[same] = (BESIDE[same][0] if same in BESIDE else name, {})
        nodes = len(Topology(self.own).group.contenders)
        for key, (title, block) in BESIDE.items():
            sized = {**block, "nodes": nodes}
            if key != same and self._can_run(sized):
                found[key] = title, sized
        return found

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
        """Return the scenario that a setup means.

        Raises:
            UserError: it is not one of those that the page can make.
        """
        try:
            _, protocol = self.protocols[setup["protocol"]]
            faults = [self._fault(each) for each in setup["faults"][:MOST_FAULTS]]
            changes: dict[str, Any] = {"faults": faults, **({"protocol": protocol} if protocol else {})}
            if setup["fenced"] is not None:
                changes["workload.fenced"] = bool(setup["fenced"])
        except (KeyError, IndexError, TypeError, ValueError, AttributeError) as error:
            raise UserError(f"not a setup of this page: {error!r}") from None
        try:
            return self._load(changes)
        except ScenarioError as error:  # who moves a fault knows neither the file nor its keys
            raise UserError("; ".join(problem.message for problem in error.problems)) from None

    def _fault(self, put: Mapping[str, Any]) -> dict[str, Any]:
        """Return an entry of `faults:`, from the file or new, with the time, length and nodes of `put`."""
        if put["of"] is None:
            kind, entry = str(put["kind"]), {}
            if kind not in BY_HAND:
                raise ValueError(f"{kind} cannot be added by hand")
        else:
            kind, entry = self.own.faults[put["of"]].name, dict(self.own.written["faults"][put["of"]])
        if put["at"] is not None:
            entry["at"] = written_duration(float(put["at"]) * SECOND, "s", MS)
        if put["who"] is not None and kind in BY_HAND:
            entry[kind] = _aimed(kind, entry.get(kind), [str(name) for name in put["who"]])
        if put["for"] is not None:
            restarts = "restart_after" in FAULTS.get(kind, Fault).model_fields
            entry["restart_after" if restarts else "for"] = written_duration(
                float(put["for"]) * SECOND, "s", MS
            )
        return entry

    # The calls of the page ----------------------------------------------------------------------

    def start(self) -> dict[str, Any]:
        """Return what the page needs to know of the file before the first run."""
        workload = self.own.workload
        return {
            "name": self.own.name,
            "about": self.own.description,
            "duration": self.own.duration_ns / 1e9,
            "protocols": {key: title for key, (title, _) in self.protocols.items()},
            "setup": {
                "protocol": next(iter(self.protocols)),
                "seed": self.own.seed,
                "fenced": getattr(workload.parameters, "fenced", None) if workload else None,
                "faults": [
                    _by_hand(place, fault, entry)
                    for place, (fault, entry) in enumerate(
                        zip(self.own.faults, self.own.written.get("faults", ()), strict=True)
                    )
                ],
            },
        }

    def draw(self, setup: Setup) -> dict[str, Any]:
        """Run, and return what the lanes show, and what happened in sentences."""
        result = run(self.scenario(setup), seed=int(setup["seed"]))
        return {**drawing(result.metrics), "answer": answer(result.metrics)}

    def glance(self, setup: Setup) -> list[int]:
        """Run, and return [stale writes, µs with two leaders, µs without a leader after the start]."""
        found = simulate(self.scenario(setup), int(setup["seed"]), digest=False)
        facts = Facts(found)
        return [
            len(stale_writes(found.records)),
            sum(to - since for since, to in facts.timeline.split_brain) // 1000,
            sum(loss.down_ns for loss in facts.failovers) // 1000,
        ]

    def look(self, setup: Setup, from_us: int, to_us: int) -> list[list[Any]]:
        """Return the messages sent between two moments."""
        scenario = self.scenario(setup)
        group = Topology(scenario).group
        details = excerpt(scenario, int(setup["seed"]), int(from_us) * 1000, int(to_us) * 1000)
        return messages(details, {*group.contenders, *group.servers, *group.resources})

    def copy(self, setup: Setup) -> str:
        """Return the scenario as a file, with a line for each key and each fault."""
        written = {**self.scenario(setup).written, "seed": int(setup["seed"])}
        lines = []
        for key, value in written.items():
            if key == "faults" and value:
                lines += ["faults:", *(f"  - {_flow(one)}" for one in value)]
            else:
                lines.append(f"{key}: {_flow(value)}")
        return "\n".join(lines) + "\n"


def example(link: str) -> tuple[Path, str]:
    """Return the example that a copied link is about, and what the link says of it.

    A link may come from anybody: it never names a file.
    """
    found = urldefrag(link).fragment
    name = parse_qs(found).get("scenario", [DEFAULT])[0]
    files = [path for each, path in names().items() if each.rpartition("/")[2] == name]
    if not files:
        raise UserError(f"this link is about {name}, which is no example: ask its sender for the YAML")
    return files[0], found


def reply(answer: Callable[..., Any], arguments: str | bytes) -> str:
    """Return the answer to a JSON list of arguments as JSON, or {"error": sentence} for a mistake."""
    try:
        found = answer(*json.loads(arguments))
    except (UserError, BusyLoop, TypeError, ValueError, OverflowError) as error:
        told = str(error)
        found = {"error": f"{told[:1].upper()}{told[1:]}."}
    except Exception as error:  # such as one of a protocol of the user's own
        traceback.print_exc()
        found = {"error": f"{type(error).__name__}: {error} (more in the terminal)"}
    return json.dumps(found, separators=(",", ":"), default=str)


def _aimed(kind: str, before: Any, who: list[str]) -> Any:
    """Return the value of a fault that acts on `who`."""
    if kind == "partition":
        return [who, ["others"]]
    target = who if len(who) != 1 else who[0]
    return {"rate": SLOW, **(before or {}), "of": target} if kind == "clock" else target


def _by_hand(place: int, fault: Fault, entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return a fault of the file as the page holds it; what is null there cannot be said in its terms."""
    moves, length = fault.at is not None, fault.duration_ns
    return {
        "of": place,
        "kind": fault.name,
        "moves": moves,
        "at": None if fault.fixed_at is None else fault.fixed_at / 1e9,
        "for": length / 1e9 if moves and isinstance(length, int) else None,
        "who": _who(fault.name, entry[fault.name]) if fault.name in BY_HAND else None,
    }


def _who(kind: str, value: Any) -> list[str] | None:
    """Return the nodes of a fault, if the page could have written it so."""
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
