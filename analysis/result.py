"""One run that is over: what happened, what follows from it, and its files."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from dataclasses import asdict, dataclass
from functools import cached_property
from importlib.metadata import PackageNotFoundError, version
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.measures.columns import frame
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import started
from analysis.measures.verdict import Verdict, bounds, judge
from analysis.summary.lanes.element import Excerpt, close_up
from analysis.summary.notebook_card import card
from sim.errors import TraceError
from sim.files import write_text
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.expectation import Condition
from sim.trace.records import MILESTONES, EffectJudged, Operation, Record, RunStarted, Violated
from sim.trace.run_data import Run

if TYPE_CHECKING:
    import pandas as pd

    from sim.scenario import Scenario

TRACES = ("trace.jsonl", "trace.parquet")
CLOSE_UP = "close-up.json"
_MILESTONES = frozenset(MILESTONES)


@dataclass(eq=False, repr=False)
class Result(Run):
    """The result of one run, whether it was just made or read from files.

    Metrics, verdict and tables are computed when they are first asked for.
    """

    preconditions: Sequence[Condition] = ()
    expect: Sequence[Condition] | None = ()  # None: not known, as of a trace without its result.json
    description: str = ""
    replay: str = ""  # the command that runs it again; "" of a scenario that is not in a file
    scenario: Scenario | None = None  # None for a run from files
    excerpt: Excerpt | None = None  # runs again, and returns all details between two times

    @property
    def name(self) -> str:
        """The name of the scenario."""
        return started(self.records).scenario

    @property
    def protocol(self) -> str:
        """The name of the protocol."""
        return started(self.records).protocol

    @property
    def seed(self) -> int:
        """The seed."""
        return started(self.records).seed

    @cached_property
    def metrics(self) -> Metrics:
        """Every metric of `leadersim show metrics` by name; None where nothing was measured."""
        return Metrics(self)

    @cached_property
    def verdict(self) -> Verdict:
        """Whether the run passed, failed or was inconclusive, and why."""
        return judge(self, self.preconditions, self.expect, self.metrics)

    @property
    def violations(self) -> list[Violated]:
        """Every violation, also those after an assumption of the protocol was broken."""
        return [record for record in self.records if type(record) is Violated]

    @cached_property
    def close_up(self) -> list[Any]:
        """The messages of the moment that is worth a closer look, as `<leader-lanes>` has them."""
        return close_up(self.metrics, self.excerpt)

    def __repr__(self) -> str:
        return f"<{self.name}, {self.protocol}, seed {self.seed}: {self.verdict.status}>"

    # Tables -------------------------------------------------------------------------------------

    @cached_property
    def elections(self) -> pd.DataFrame:
        """One row per loss of a leader: how long until there was another, by definition."""
        return frame(self.metrics.facts, "elections")

    @cached_property
    def failovers(self) -> pd.DataFrame:
        """One row per loss of the leader, from the last working leader to the next."""
        return frame(self.metrics.facts, "failovers")

    @cached_property
    def leaderships(self) -> pd.DataFrame:
        """One row per interval in which a node thought that it leads."""
        return frame(self.metrics.facts, "leaderships")

    @cached_property
    def incidents(self) -> pd.DataFrame:
        """One row per incident of split brain."""
        return frame(self.metrics.facts, "incidents")

    @cached_property
    def anomalies(self) -> pd.DataFrame:
        """One row per anomaly that the workload counted at its resource."""
        return frame(self.metrics.facts, "anomalies")

    @cached_property
    def assumptions(self) -> pd.DataFrame:
        """One row per bound that the protocol assumes or the scenario grants: what was measured."""
        return frame(self.metrics.facts, "assumptions")

    @cached_property
    def outages(self) -> pd.DataFrame:
        """One row per interval without service, by view."""
        return frame(self.metrics.facts, "outages")

    @cached_property
    def operations(self) -> pd.DataFrame:
        """One row per client command; needs trace level `summary` or `full`."""
        return frame(self.metrics.facts, "operations")

    @cached_property
    def messages(self) -> pd.DataFrame:
        """One row per message; needs trace level `full`."""
        return frame(self.metrics.facts, "messages")

    @cached_property
    def events(self) -> pd.DataFrame:
        """One row per record of the trace, as far as the level has them."""
        return frame(self.metrics.facts, "events")

    def _repr_html_(self) -> str:
        """Return what a notebook shows: what happened, the verdict, the lanes, a few metrics."""
        return card(self.metrics, self.verdict, self.close_up)

    # Files --------------------------------------------------------------------------------------

    def as_dict(self) -> dict[str, Any]:
        """Return the result as `leadersim run --json` prints it."""
        verdict = self.verdict
        return {
            "scenario": self.name,
            "protocol": self.protocol,
            "seed": self.seed,
            "digest": self.digest,
            "verdict": verdict.status,
            "metrics": dict(self.metrics),
            "expectations": [
                {
                    "metric": outcome.condition.metric,
                    "expected": outcome.condition.text,
                    "measured": outcome.measured,
                    "ok": outcome.ok,
                }
                for outcome in [*verdict.preconditions, *verdict.expectations]
            ],
            "violations": [
                {
                    "property": violation.property,
                    "at_s": violation.at_ns / 1e9,
                    "nodes": list(violation.nodes),
                    "evidence": violation.evidence,
                    "broken_assumption": violation.broken_assumption or None,
                }
                for violation in verdict.violations
            ],
            "assumptions": [asdict(bound) for bound in bounds(self.records)],
        }

    def write(self, directory: Path | str) -> None:
        """Write `result.json`, `trace.jsonl`, `trace.parquet` and `close-up.json`, each whole; or UserError.

        `result.json` is `as_dict()`, and what `read` needs beside the trace to return an equal result.
        """
        from sim.trace.files import write_jsonl, write_parquet

        directory = Path(directory)
        told = {
            "leadersim": _version(),
            **self.as_dict(),
            "description": self.description,
            "replay": self.replay,
            "level": self.level,
            "drawn": self.drawn,
            "preconditions": [asdict(condition) for condition in self.preconditions],
            "expect": None if self.expect is None else [asdict(condition) for condition in self.expect],
            "sums": {
                "tally": self.tally.as_dict(),
                "costs": asdict(self.costs),
                "effects_accepted": self.effects_accepted,
            },
        }
        records = [*self.records, *self.details]
        write_text(directory / "result.json", json.dumps(told, indent=2, allow_nan=False) + "\n")
        write_text(directory / CLOSE_UP, json.dumps(self.close_up, default=str) + "\n")
        write_jsonl(directory / "trace.jsonl", records)
        write_parquet(directory / "trace.parquet", records)


def _version() -> str:
    try:
        return version("leadersim")
    except PackageNotFoundError:
        return "not installed"  # run from a checkout


# Reading -----------------------------------------------------------------------------------------


def read(path: str | Path, leave_out: Collection[str] = ()) -> Result | list[Result]:
    """Return the run in a trace file or directory; of a directory of several runs, a list of them.

    `leave_out` names kinds of records ("noted") that are not wanted: most of a full trace, and of the time.

    Raises:
        TraceError: naming file and record, if there is no run, or it is damaged, truncated or newer.
    """
    path = Path(path)
    folders = run_folders(path)
    if folders is None:
        return read_run(path, leave_out)
    return [read_run(folder, leave_out) for folder in folders]


def run_folders(path: Path) -> list[Path] | None:
    """Return the directories of runs in a directory, sorted; None if it is not one of several runs."""
    if not path.is_dir() or any(path.glob("trace.*")):
        return None
    return sorted(result.parent for result in path.glob("*/result.json")) or None


def read_run(path: Path, leave_out: Collection[str] = ()) -> Result:
    """Return the run in a directory that `leadersim run --out` left, or of a trace file; see `read`.

    The sums over client operations are in the result.json beside the trace. Without it they are those of the
    operations in the trace, which has them at level `summary` and up.
    """
    from sim.trace.files import read as read_records

    traces = [path] if path.is_file() else [path / name for name in TRACES if (path / name).is_file()]
    if not traces:
        raise TraceError(f"{path}: neither a trace file nor a directory with {' or '.join(TRACES)}")
    found = read_records(traces[0], leave_out)
    if type(found[0]) is not RunStarted:
        raise TraceError(f"{traces[0]}: the first record is not run_started")
    records: list[Record] = []
    details: list[Record] = []
    for record in found:
        (records if _is_milestone(record) else details).append(record)
    result = _with_sums(traces[0].with_name("result.json"), records, details)
    if kept := _read_json(traces[0].with_name(CLOSE_UP)):
        result.close_up = kept
    return result


def _is_milestone(record: Record) -> bool:
    if type(record) is EffectJudged:
        return not record.accepted or record.term < record.highest
    return type(record) in _MILESTONES


def _with_sums(path: Path, records: list[Record], details: list[Record]) -> Result:
    told = _told(path, records)
    if not told:
        effects = sum(type(record) is EffectJudged and record.accepted for record in (*records, *details))
        tally = tally_of(records, details)
        return Result(records, details, tally, Costs(), effects, level=_level(details), expect=None)
    try:
        sums = told["sums"]
        return Result(
            records,
            details,
            OperationTally.from_dict(sums["tally"]),
            Costs(**sums["costs"]),
            int(sums["effects_accepted"]),
            **{name: told[name] for name in ("digest", "level", "drawn", "description", "replay")},
            preconditions=_conditions(told.get("preconditions")) or (),
            expect=_conditions(told.get("expect")),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise TraceError(f"{path}: not the result of a run: {error!r}") from error


def _told(path: Path, records: Sequence[Record]) -> dict[str, Any]:
    """Return what the result.json beside a trace says; {} if there is none, or it is of another run."""
    told = _read_json(path)
    begun = started(records)
    same = {"scenario": begun.scenario, "protocol": begun.protocol, "seed": begun.seed}
    return told if isinstance(told, dict) and same.items() <= told.items() else {}


def _read_json(path: Path) -> Any:
    """Return what is in a file; {} if there is none."""
    try:
        return json.loads(path.read_text("utf-8"))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise TraceError(f"{path}: not the result of a run: {error}") from error


def _conditions(told: Sequence[dict[str, Any]] | None) -> list[Condition] | None:
    return None if told is None else [Condition(**each) for each in told]


def _level(details: Sequence[Record]) -> str:
    kinds = {type(record) for record in details} - {EffectJudged, Operation}
    return "full" if kinds else "summary" if details else "digest"


def tally_of(records: Sequence[Record], details: Sequence[Record]) -> OperationTally:
    """Return the sums over the client operations in a trace, as the run itself would count them."""
    tally = OperationTally(started(records).bound_ns)
    operations = sorted((r for r in details if type(r) is Operation), key=attrgetter("at_ns"))
    for operation, slot in [(operation, tally.invoked(operation.at_ns)) for operation in operations]:
        tally.attempts += operation.attempts
        if operation.completed_at_ns >= 0:
            tally.completed(slot, operation.completed_at_ns, operation.outcome)
    tally.finish(records[-1].at_ns)
    return tally
