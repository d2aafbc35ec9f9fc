"""The calls that the page can make: run a scenario file with the page's faults, protocol and settings.

The page never sends a scenario. It sends a *setup*: a key of `protocols`, a seed, whether the store is
fenced, numbers for the protocol's main timeouts, and a list of faults that are `EDITABLE` or come from the
file, each with a time, a duration and nodes. Neither a page nor a link can therefore name code or files on
this machine.
"""

from __future__ import annotations

import json
import traceback
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cache, cached_property
from itertools import product
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urldefrag

import yaml

from analysis.compare.cases import Cases, tabulate_protocols
from analysis.compare.table import choose_quantities, list_footnotes
from analysis.formatting import format_duration, format_value
from analysis.measures.columns import Rows
from analysis.render import Table
from analysis.render.lanes import build_drawing
from analysis.render.lanes.animation import animation, window
from analysis.result import Result
from analysis.summary.runs import TABLES
from analysis.summary.summary import SUMMARY_METRICS, Summary
from leadersim._play.close_up import close_up
from leadersim._play.course import Lesson, lessons, menu
from leadersim._run.loading import load
from leadersim._run.single import run
from protocols import registry
from protocols.api import MS, SECOND
from sim.cluster.topology import Topology
from sim.errors import BusyLoop, ScenarioError, UserError
from sim.scenario import Fault, Scenario
from sim.scenario.finding import folder, library
from sim.scenario.model import write_warm_up
from sim.syntax.quantities import write_duration
from sim.syntax.times import is_time_of_day, write_time_of_day
from sim.syntax.trust import Trusted
from sim.trace.node_names import NodeNames

Setup = Mapping[str, Any]
"""{protocol: key, seed: 7, fenced: true or null, faults: [{kind, of, at, for, who}], timeouts}.

Times are in seconds. `timeouts` has the changed ones of each protocol: {key: {name: [one or two numbers]}}.
`of` is the index of a fault in the file, or null for a new one. Any other null keeps the file's value.
In a lesson with a table, `row` may name one of `Playground.rows`, whose file then replaces the lesson's.
"""

FREE_PLAY = "free-play"
"""The example that follows the lessons."""
CALLS = ("start", "draw", "glance", "compare", "look", "watch", "copy")
"""The methods of `Playground` that the page calls. The name of the scenario precedes their arguments."""
EDITABLE = ("partition", "pause", "crash", "drift", "cut")
"""The faults that the user can add, and move to other nodes."""
NO_ELECTION = "leadersim._play.no_election:SPEC"
"""The only module that a lesson may load."""
MAX_FAULTS = 50
COMPARED_SEEDS = 10
_COMPARED = ("election_time", "split_brain_time", "split_brain_time.p50", "availability", "rejected_writes")
"""The columns of a comparison that a lesson shows. More would not fit on a phone."""
ANIMATED_MESSAGES = 15_000
"""About how many messages the page gets at a time. It asks for more when its cursor leaves them."""
TIMEOUT_FACTOR = 20
"""A timeout can be made this many times shorter or longer. Shorter ones would keep a run busy for minutes."""
SLOW = "-25%"
"""The rate error of a clock fault that is added on the page."""

ALTERNATIVES: dict[str, tuple[str, dict[str, Any]]] = {
    # The key in the URL -> the title on the page, and the `protocol:` block.
    "raft": ("Raft", {"name": "raft"}),
    "check-quorum": ("Raft + CheckQuorum", {"name": "raft", "pre_vote": True, "check_quorum": True}),
    "lease": ("Lease", {"name": "lease", "timeout": "10s"}),
    "kubernetes": ("Kubernetes", {"name": "kubernetes"}),
    "zookeeper": ("ZooKeeper", {"name": "zookeeper", "timeout": "10s"}),
}
"""The protocols that the page offers in addition to the file's own. They get its `timeout`, if it has one."""


@dataclass(frozen=True)
class Playground:
    """A scenario file with its `--set` and `--protocol` options. The page calls the methods in `CALLS`."""

    path: Path
    overrides: tuple[str, ...] = ()
    protocol: str | None = None
    trusted: Trusted = False

    @cached_property
    def own(self) -> Scenario:
        """The scenario without the page's changes. Raises UserError if it cannot be played."""
        scenario = load(self.path, self.overrides, protocol=self.protocol, trusted=self.trusted)
        _check_playable(scenario.protocol.name)
        return scenario

    @cached_property
    def lesson(self) -> Lesson | None:
        """The lesson about this file, unless options have changed what its text describes."""
        return None if self.overrides or self.protocol else lessons().get(self.path.resolve())

    @cached_property
    def rows(self) -> dict[str, Playground]:
        """The examples under which the lesson compares its protocols, by their names."""
        if not self.lesson or not self.lesson.compares:
            return {}
        return {
            path.stem: Playground(path)
            for path in library()
            if path.parent == folder() / self.lesson.compares
        }

    def named(self, name: str) -> Playground:
        """Return this playground if the name is its own or empty, and otherwise that of a shipped example."""
        return self if name in ("", self.own.name) else shipped(name)

    @cached_property
    def protocols(self) -> dict[str, tuple[str, dict[str, Any]]]:
        """The title and block of each protocol that can run this scenario. The file's own has no block."""
        if self.lesson:
            return self.lesson.protocols
        own_key, own_title = _find_key_and_title(self.own.protocol.name)
        offered: dict[str, tuple[str, dict[str, Any]]] = {own_key: (own_title, {})}
        nodes = len(Topology(self.own).group.contenders)
        written = self.own.written.get("protocol")
        timeout = written.get("timeout") if isinstance(written, Mapping) else None
        for key, (title, block) in ALTERNATIVES.items():
            # Two contenders suit a lock, but two that elect each other cannot replace their leader.
            has_servers = any(role.name == "server" for role in registry.get(block["name"]).roles)
            sized = {**block, "nodes": nodes if has_servers else max(nodes, 3)}
            if timeout:
                sized["timeout"] = timeout
            if key != own_key and self._can_run(sized):
                offered[key] = title, sized
        return offered

    def _topology(self, key: str) -> Topology:
        _, block = self.protocols[key]
        return Topology(self._load({"protocol": block}) if block else self.own)

    def _can_run(self, protocol: dict[str, Any]) -> bool:
        try:
            self._load({"protocol": protocol})
        except UserError:
            return False
        return True

    def _load(self, changes: Mapping[str, Any]) -> Scenario:
        written = (f"{key}={json.dumps(value)}" for key, value in changes.items())
        trusted = (NO_ELECTION,) if self.lesson else self.trusted
        return load(self.path, (*self.overrides, *written), protocol=self.protocol, trusted=trusted)

    # From a setup to a scenario -----------------------------------------------------------------

    def scenario(self, setup: Setup) -> Scenario:
        """Return the scenario that a setup describes.

        Raises:
            UserError: The setup is malformed or gives an invalid scenario.
        """
        try:
            _, protocol = self.protocols[setup["protocol"]]
            if len(setup["faults"]) > MAX_FAULTS:
                raise UserError(f"this page takes at most {MAX_FAULTS} faults; use `leadersim run`")
            source = self.rows[setup["row"]] if setup.get("row") else self
            faults = [source._fault(fault) for fault in setup["faults"]]
            changes: dict[str, Any] = {"faults": faults}
            if protocol:
                changes["protocol"] = protocol
            # Adding or removing a fault must not change what happens before it.
            changes["warm_up"] = write_warm_up(source.own)
            if edited := setup.get("timeouts", {}).get(setup["protocol"]):
                changes |= _override_timeouts(self._topology(setup["protocol"]), edited)
            if setup["fenced"] is not None:
                changes["workload.fenced"] = bool(setup["fenced"])
            # The file's conditions hold only for its own run. In a lesson, they would call harm "expected".
            if self.lesson or {**setup, "seed": self.own.seed} != self._untouched():
                changes |= {"preconditions": [], "expect": {}}
        except (KeyError, IndexError, TypeError, ValueError, AttributeError) as error:
            raise UserError(f"not a setup of this page: {error!r}") from None
        try:
            return source._load(changes)
        except ScenarioError as error:  # file positions and keys mean nothing on the page
            raise UserError("; ".join(problem.message for problem in error.problems)) from None

    def _fault(self, edit: Mapping[str, Any]) -> dict[str, Any]:
        """Return an entry of `faults:`, new or from the file, with the time, duration and nodes of `edit`."""
        if edit["of"] is None:
            kind = str(edit["kind"])
            entry = {}
            if kind not in EDITABLE:
                raise ValueError(f"{kind} cannot be added by hand")
        else:
            kind = self.own.faults[edit["of"]].name
            entry = dict(self.own.written["faults"][edit["of"]])
        if edit["at"] is not None:
            entry["at"] = self._written_time(float(edit["at"]), like=entry.get("at"))
        if edit["who"] is not None and kind in EDITABLE:
            entry |= _targeting(kind, entry.get(kind), [str(name) for name in edit["who"]])
        if edit["for"] is not None:
            entry["for"] = write_duration(float(edit["for"]) * SECOND, "s", MS)
        return entry

    def _written_time(self, at_s: float, like: object) -> str:
        """Return a point in time for the scenario: as a time of day if the file had one in its place."""
        if self.own.start_ns is not None and is_time_of_day(like):
            return write_time_of_day(self.own.start_ns + round(at_s * 1000) * MS)
        return write_duration(at_s * SECOND, "s", MS)

    # The calls of the page ----------------------------------------------------------------------

    def start(self) -> dict[str, Any]:
        """Return what the page needs to know about the file before the first run."""
        own_setup = self._untouched()
        titles = {}
        timeouts = {}
        notes = {}
        for key, (title, _) in self.protocols.items():
            topology = self._topology(key)
            titles[key] = title
            timeouts[key] = _timeouts(topology)
            notes[key] = _store_note(topology)
        rows = []
        for name, row in self.rows.items():
            setup = row._untouched() | {"row": name}
            rows.append({"title": row.own.title, "description": row.own.description, "setup": setup})
        is_in_course = self.lesson is not None or self.path == shipped(FREE_PLAY).path
        return {
            "name": self.own.name,
            "title": self.own.title,
            "description": self.own.description,
            "duration": self.own.duration_ns / 1e9,
            "protocols": titles,
            "timeouts": timeouts,
            "notes": notes,
            "setup": own_setup,
            "lesson": self.lesson.for_page(own_setup) if self.lesson else None,
            "rows": rows,
            "compared_seeds": COMPARED_SEEDS,
            "menu": menu() if is_in_course else [],
            "free_play": FREE_PLAY,
        }

    def _untouched(self) -> dict[str, Any]:
        """Return the setup of the file itself."""
        workload = self.own.workload
        entries = NodeNames(self.own.names).in_value(self.own.written.get("faults", ()))  # as on the lanes
        faults = zip(self.own.faults, entries, strict=True)
        return {
            "protocol": next(key for key, (_, block) in self.protocols.items() if not block),
            "seed": self.own.seed,
            "fenced": getattr(workload.parameters, "fenced", None) if workload else None,
            "faults": [_for_page(index, fault, entry) for index, (fault, entry) in enumerate(faults)],
            "timeouts": {},
        }

    def draw(self, setup: Setup) -> dict[str, Any]:
        """Run a setup, and return the data of the lanes and the answer that `leadersim run` gives."""
        result = self._run(setup)
        return {
            **build_drawing(result.metrics),
            "answer": _shown(result._summary),
            "outcome": _outcome(result._summary),
        }

    def glance(self, setup: Setup) -> dict[str, Any]:
        """Run a setup, and return only the `outcome` of `draw`."""
        return _outcome(self._run(setup)._summary)

    def compare(self, count: int) -> dict[str, object] | None:
        """Make the first `count` runs of the lesson's table, and return the table once a seed is complete.

        The page asks for one more run at a time, so that its other calls need not wait. Each row has the
        main `cells` that `leadersim compare` prints, and the `setup` of a run to watch.
        """
        summaries = {cell: Summary(*cell) for cell in product(self.rows, self.protocols)}
        if not 0 < count <= COMPARED_SEEDS * len(summaries):
            raise UserError("this page has no such table")
        for seed, cell in list(product(range(COMPARED_SEEDS), summaries))[:count]:
            summaries[cell].add(_measure(self, *cell, seed))
        if count % len(summaries):
            return None
        cases = Cases(list(summaries.values()), {}, ())
        quantities = [each for each in choose_quantities(cases.list_summaries()) if each.key in _COMPARED]
        rows = []
        for summary in cases.list_summaries():
            cells = [quantity.cell(summary) for quantity in quantities]
            setup = self._set_up_cell(summary.scenario, summary.protocol, _choose_seed(summary))
            rows.append({"cells": cells, "setup": setup})
        notes = [f"{mark} {meaning}" for mark, meaning in list_footnotes(cases.list_summaries())]
        if protocols := tabulate_protocols(cases):
            for protocol, *cells in protocols.rows:
                traits = [
                    f"{column.title} {cell}"
                    for column, cell in zip(protocols.columns[1:], cells, strict=True)
                ]
                notes.append(f"{protocol}: {'; '.join(traits)}.")
        return {
            "columns": [quantity.column.title for quantity in quantities],
            "rows": rows,
            "notes": notes,
        }

    def _set_up_cell(self, row: str, protocol: str, seed: int) -> Setup:
        return self.rows[row]._untouched() | {"row": row, "protocol": protocol, "seed": seed}

    def look(self, setup: Setup, from_us: int, to_us: int) -> dict[str, Any]:
        """Return the messages, terms and timers between two times."""
        return close_up(self._run(setup), int(from_us), int(to_us))

    def watch(self, setup: Setup, at_us: int) -> dict[str, Any]:
        """Return the data of the view of the cluster, for the whole run or for a part around `at_us`."""
        result = self._run(setup)
        assert result.excerpt is not None
        from_us, to_us = window(result, int(at_us), ANIMATED_MESSAGES)
        details = result.excerpt(from_us * 1000, to_us * 1000)
        return animation(result.records, details, from_us, to_us, 3 * ANIMATED_MESSAGES, int(at_us))

    def _run(self, setup: Setup) -> Result:
        return run(self.scenario(setup), seed=int(setup["seed"]))

    def copy(self, setup: Setup) -> str:
        """Return the scenario as YAML text, with one line for each key and each fault."""
        written = {**self.scenario(setup).written, "seed": int(setup["seed"])}
        lines = []
        for key, value in written.items():
            if key == "faults" and value:
                lines += ["faults:", *(f"  - {_flow(fault)}" for fault in value)]
            elif value or key not in ("preconditions", "expect"):
                lines.append(f"{key}: {_flow(value)}")
        return "\n".join(lines) + "\n"


def _find_key_and_title(protocol: str) -> tuple[str, str]:
    """Return what the URL and the page call the file's own protocol. It replaces its first alternative."""
    for key, (title, block) in ALTERNATIVES.items():
        if block["name"] == protocol:
            return key, title
    return "own", protocol


@cache
def _measure(playground: Playground, row: str, protocol: str, seed: int) -> Rows:
    """Return the rows of one run of a lesson's table."""
    return playground._run(playground._set_up_cell(row, protocol, seed))._list_rows(SUMMARY_METRICS, TABLES)


def _choose_seed(summary: Summary) -> int:
    """Return the seed of the median downtime, among the runs with a late write if there are any."""
    downtime = summary.values("downtime")
    seeds = sorted(summary.above_zero("rejected_writes") or downtime, key=downtime.__getitem__)
    return seeds[len(seeds) // 2]


def _timeouts(topology: Topology) -> list[dict[str, Any]]:
    """Return the timeouts that the page can change. `values` has a number, or the ends of a range."""
    offered = []
    for declared in topology.main_timers():
        value = getattr(topology.parameters, declared.name)
        if isinstance(value, str | bool):
            continue
        values = list(value) if isinstance(value, tuple) else [value]
        is_time = "duration" in declared.metadata["unit"]
        if is_time:
            values = [value_ns / SECOND for value_ns in values]
        offered.append(
            {"name": declared.name, "doc": declared.metadata["doc"], "seconds": is_time, "values": values}
        )
    return offered


def _override_timeouts(topology: Topology, edited: Mapping[str, list[float]]) -> dict[str, object]:
    """Return the overrides with which all of `_timeouts` have the values that the page shows."""
    offered = {each["name"]: each for each in _timeouts(topology)}
    if "timeout" in topology.scenario.written["protocol"]:  # the others would follow the main timer
        edited = {**{name: each["values"] for name, each in offered.items()}, **edited}
    return {f"protocol.{name}": _written_timeout(offered[name], numbers) for name, numbers in edited.items()}


def _written_timeout(offered: Mapping[str, Any], numbers: list[float]) -> Any:
    """Return the page's numbers for one of `_timeouts` as a scenario has them."""
    is_time = offered["seconds"]
    lowest = min(offered["values"]) / TIMEOUT_FACTOR
    highest = max(offered["values"]) * TIMEOUT_FACTOR
    written: list[str | float] = []
    for number in map(float, numbers):
        if not lowest <= number <= highest:
            limits = f"{lowest:g} and {highest:g}"
            if is_time:
                limits = f"{_write_seconds(lowest)} and {_write_seconds(highest)}"
            raise UserError(f"on this page, {offered['name']} must be between {limits}")
        if is_time:
            written.append(_write_seconds(number))
        else:
            written.append(int(number) if number.is_integer() else number)
    return written if len(written) > 1 else written[0]


def _write_seconds(seconds: float) -> str:
    return write_duration(round(seconds * SECOND))


def _store_note(topology: Topology) -> str:
    """Return a note that the protocol does not protect the store, or "" if there is no store."""
    if not topology.group.resources:
        return ""
    store = topology.names.in_text(topology.group.resources[0])
    if topology.start_record.needs_quorum_to_serve:
        return (
            f"The store {store} is outside the replicated log, so any node that considers itself leader "
            "writes to it directly. A write to the log would need a majority."
        )
    return (
        f"The store {store} takes no part in the election, so any node that considers itself leader writes "
        "to it directly."
    )


def _shown(summary: Summary) -> dict[str, Any]:
    """Return the conclusion, the main results and the findings, as `Answer` in page/src/play/setup.ts."""
    answer = summary.answer()
    # The page has one line for the verdict, so an excused violation is listed with the other findings.
    conclusion = summary.conclusion().qualify(summary.findings)
    return {
        "status": conclusion.status,
        "label": conclusion.label,
        "text": conclusion.sentences,
        "figures": [row for block in answer.figures[:1] if isinstance(block, Table) for row in block.rows],
        "findings": [finding.as_dict() for finding in replace(answer, tabulated=()).listed],
    }


def _outcome(summary: Summary) -> dict[str, Any]:
    """Return the harm of a run, and its stale writes, split brain and downtime."""
    stale, split, downtime = (
        sum(summary.values(name).values()) for name in ("stale_writes", "split_brain_time", "downtime")
    )
    sign = "> " if summary.lower_bounds("split_brain_time") else ""
    serious = {each.code: each for each in summary.findings if each.is_serious and not each.is_broken_rule}
    return {
        "findings": [
            {"code": code, "severity": finding.severity, "title": finding.title}
            for code, finding in serious.items()
        ],
        "values": [stale, split, downtime],
        "texts": [
            format_value(stale, "count"),
            sign + format_duration(split * SECOND),
            format_duration(downtime * SECOND),
        ],
    }


def example(link: str) -> tuple[Path, str]:
    """Return the shipped scenario that a shared link refers to, and the link's fragment."""
    fragment = urldefrag(link).fragment
    return shipped(parse_qs(fragment).get("scenario", [""])[0]).path, fragment


@cache
def shipped(name: str) -> Playground:
    """Return the playground of a shipped scenario, or of the first lesson if the name is empty.

    Pages and links are untrusted, so they can name only shipped scenarios and never a file.
    """
    if not name:
        return Playground(next(iter(lessons())))
    files = [path for path in library() if path.stem == name]
    if not files:
        raise UserError(
            f"this link refers to {name}, which is not a built-in example; ask the sender for the YAML file"
        )
    _check_playable(files[0].parent.name)  # by its folder, because a browser cannot even load the protocol
    return Playground(files[0])


def _check_playable(protocol: str) -> None:
    if registry.is_hosted(protocol):
        raise UserError(
            f"{protocol} runs the real {protocol.title()}, which is too slow for play; "
            "use `leadersim run --out`"
        )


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


def _targeting(kind: str, before: Any, who: list[str]) -> dict[str, Any]:
    """Return the keys of a fault that make it act on the nodes `who`."""
    if kind == "partition":
        return {kind: [who, ["others"]]}
    if kind == "cut":  # in both directions
        return {kind: {"from": who, "to": who}}
    target = who if len(who) != 1 else who[0]
    return {kind: before or SLOW, "node": target} if kind == "drift" else {kind: target}


def _for_page(index: int, fault: Fault, entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return a fault of the file in the page's format. Values that the page cannot express are null."""
    moves = fault.at is not None and fault.every is None
    length = fault.duration_ns
    return {
        "of": index,
        "kind": fault.name,
        "moves": moves,
        "at": None if fault.fixed_at is None else fault.fixed_at / 1e9,
        "for": length / 1e9 if moves and isinstance(length, int) else None,
        "who": _who(fault.name, entry) if fault.name in EDITABLE else None,
    }


def _who(kind: str, entry: Mapping[str, Any]) -> list[str] | None:
    """Return the nodes of a fault, or None if the page cannot express its selector."""
    selector: Any = entry.get("node" if kind == "drift" else kind)
    if kind == "partition":  # the page can only separate some nodes from all others
        if len(selector) != 2 or selector[1] not in ("others", ("others",)):
            return None
        selector = selector[0]
    if isinstance(selector, str):
        return [selector]
    if isinstance(selector, tuple | list) and all(isinstance(node, str) for node in selector):
        return list(selector)
    return None


def _flow(value: Any) -> str:
    text: str = yaml.safe_dump(
        value, default_flow_style=True, sort_keys=False, width=10_000, allow_unicode=True
    )
    return text.removesuffix("\n").removesuffix("\n...")
