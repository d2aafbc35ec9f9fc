"""Runs the incidents of a year on a pool, and saves them so that an interrupted year can be resumed.

    DIR/year.json                       the scenario and the code version
    DIR/incidents/0002-000000020.json   a chunk: the rows of stratum 2, from position 20 on

An incident depends only on the scenario and its number. A resumed year therefore makes the same decisions as
an uninterrupted one, and reads the incidents that it finds instead of simulating them.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, replace
from heapq import merge
from pathlib import Path
from typing import Annotated, Any

from pydantic import BaseModel, Field, TypeAdapter

from analysis.measures.columns import AT_LEAST, Row
from analysis.render import Finding
from analysis.sweep_files import Span
from analysis.verdict import Status
from leadersim._sweep.dispatch import Dispatch
from leadersim._sweep.pools import Pool, pool_for
from leadersim._sweep.store import LOCK, check_resumable, gaps
from leadersim._sweep.user_code import UserCode
from leadersim._sweep.worker import CODE, ChunkResult, Work, make_payload
from leadersim._year.strata import LONGER, Incidents, measure
from sim.errors import UserError, one_line
from sim.interface import Argument
from sim.scenario import Scenario
from sim.untrusted.files import entries, lock, open_file, write_text


class IncidentRunner:
    """Runs incidents on a cluster, or in this process until there is enough work for worker processes.

    The arguments are those of `leadersim.year`.
    """

    def __init__(
        self,
        jobs: int | None = None,
        scheduler: str | None = None,
        out: Path | None = None,
        resume: bool = False,
    ) -> None:
        if resume and out is None:
            raise UserError(f"{Argument.RESUME} needs {Argument.OUT}, the directory of the year to continue")
        self._jobs, self._scheduler, self._out, self._resume = jobs, scheduler, out, resume
        self._seconds_per_run = 0.01
        self._pool = Pool()
        self._uses: list[Any] = []  # the scenario, and the data files that each incident reads again

    @contextmanager
    def running(self, scenario: Scenario) -> Iterator[None]:
        """Lock the directory for a scenario; at the end, stop the workers."""
        values, self._pool = scenario.as_dict(), Pool()
        self._uses = [values, *(path for _, path in scenario._data_files)]
        with ExitStack() as stack:
            stack.callback(lambda: self._pool.close())  # `_simulate` may replace the pool
            if self._out is not None:
                stack.enter_context(lock(self._out / LOCK))
                code = UserCode.of(self._uses).fingerprints()
                identity = json.loads(_json({"leadersim": CODE, "scenario": values, "files": code}))
                if os.path.lexists(description := self._out / "year.json"):
                    check_resumable(self._out, "a year", _read(description), identity, self._resume)
                elif entries(self._out / "incidents", "*.json"):
                    raise UserError(f"{self._out}: has incidents, but no year.json; use another directory")
                write_text(description, _json(identity))
            yield

    def run(self, incidents: Incidents, spans: Sequence[Span]) -> Iterator[tuple[Span, list[Row]]]:
        """Yield the rows of the spans, at most one of each stratum, in order and in pieces.

        Raises:
            RuntimeError: A bug in leadersim or in the protocol ended an incident.
            SweepLost: The scheduler or all of its workers disappeared.
        """
        found = [pair for span in spans for pair in self._saved(incidents, span)]
        missing = list(gaps([span for span, _ in found], spans))
        yield from merge(found, self._simulate(incidents, missing), key=lambda pair: pair[0])

    def _simulate(self, incidents: Incidents, spans: list[Span]) -> Iterator[tuple[Span, list[Row]]]:
        if not spans:
            return
        if type(self._pool) is Pool:
            work_s = self._seconds_per_run * sum(span.length for span in spans)
            self._pool = pool_for(self._scheduler, self._jobs, work_s, self._uses)
        payload = make_payload(incidents)

        def work(span: Span) -> Work:
            numbers = [incidents.number(span.configuration, at) for at in range(span.start, span.stop)]
            return Work(payload, numbers, measure)

        def keep(span: Span, done: ChunkResult) -> None:
            self._seconds_per_run = done.seconds_per_run
            if self._out is not None and not any(row.get("error") for row in done.rows["runs"]):
                name = f"{span.configuration:04}-{span.start:09}.json"
                rows = [row | {"findings": [*map(asdict, row["findings"])]} for row in done.rows["runs"]]
                write_text(self._out / "incidents" / name, json.dumps(dict(enumerate(rows, span.start))))

        for span, done in Dispatch(self._pool, spans, work, self._seconds_per_run).in_order(keep):
            for row in done.rows["runs"]:
                if row.get("error"):
                    raise RuntimeError(f"incident {row['seed']} crashed:\n{row['error']}")
            yield span, done.rows["runs"]

    def _saved(self, incidents: Incidents, span: Span) -> Iterator[tuple[Span, list[Row]]]:
        """Yield the saved incidents of a span in order, each as a span with one row."""
        paths = entries(self._out / "incidents", f"{span.configuration:04}-*.json") if self._out else ()
        rows = dict(pair for path in paths for pair in _read_incidents(path, incidents, span.configuration))
        for position in sorted(rows.keys() & range(span.start, span.stop)):
            yield replace(span, start=position, stop=position + 1), [rows[position]]


def _read_incidents(path: Path, incidents: Incidents, stratum: int) -> Iterator[tuple[int, Row]]:
    """Yield the position and the row of each incident in a chunk. Raise UserError if one is damaged."""
    for position, row in _read(path).items():
        try:
            if _Outcome.model_validate(row, strict=True).seed != incidents.number(stratum, int(position)):
                raise ValueError("it has the seed of another incident")
            for name in incidents.figures:
                _FIGURE.validate_python(row.get(name + AT_LEAST, row[name]))
                _FIGURE.validate_python(0 if row[name] is None else row[name])
            findings = _FINDINGS.validate_python(row["findings"])
            for finding in findings:
                str(finding)  # this raises an exception for an unknown code, or a missing field
            if row["verdict"] != "pass" and all(finding.code != row["reason"] for finding in findings):
                raise ValueError("no finding explains its verdict")
        except (LookupError, TypeError, ValueError, ArithmeticError) as error:
            raise UserError(f"cannot read {path}: an incident in it is damaged; remove the file") from error
        yield int(position), row | {"findings": findings}


class _Outcome(BaseModel):
    """What the row of an incident has besides its figures and findings."""

    cause: str
    who: str
    seed: int
    recovery_factor: int = Field(ge=1, le=LONGER)
    missed: bool
    verdict: Status
    reason: str


_FIGURE: TypeAdapter[float] = TypeAdapter(Annotated[float, Field(ge=0, le=1e18, strict=True)])
_FINDINGS = TypeAdapter(list[Finding])


def _json(values: Any) -> str:
    return json.dumps(values, indent=2, sort_keys=True, default=dict)


def _read(path: Path) -> dict[str, Any]:
    try:
        with open_file(path) as file:
            return dict(json.load(file))
    except (OSError, ValueError, TypeError, RecursionError) as error:
        raise UserError(f"cannot read {path}: {one_line(error)}; remove it") from error
