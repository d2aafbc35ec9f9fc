"""What a worker does: the runs of one chunk, and the rows that they leave."""

from __future__ import annotations

import pickle
import time  # noqa: TID251  CPU time decides how long a chunk is, and nothing of a run
import traceback
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import blake2b
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from threading import Lock
from typing import Any

import analysis
import protocols
import sim
from analysis.measures.metrics import METRICS, Metrics
from analysis.measures.verdict import judge
from leadersim.runner.single import simulate
from leadersim.runner.user_traceback import user_traceback
from leadersim.sweeps.store import Rows, crashed, rows_of
from sim.errors import OUT_OF_MEMORY, BusyLoop, UserError
from sim.scenario import Scenario

EVERYTHING = ("digest", *METRICS)
"""What a row can tell of a run, beside its verdict."""
BUDGET_S = 2.0
"""CPU seconds after which a chunk ends, with the rest of its seeds left to another."""


Run = Callable[[Any, int], Rows]


@dataclass(frozen=True, slots=True)
class Work:
    """A chunk: seeds of one configuration, whose pickled scenario is `payload`.

    metrics: which of them the rows have, and "digest" if they have that too.
    tables: whether there are rows of incidents and so on too.
    needs_main: the sweep refers to the program itself, such as a protocol that a script defines. It is
    the same for all its chunks, since any worker may get any of them.
    code: what the client runs; a worker that has other code refuses the chunk.
    run: what makes the rows of one seed from the object in `payload`, if that is no scenario.
    """

    payload: bytes
    seeds: Sequence[int]
    metrics: Collection[str] = EVERYTHING
    tables: bool = False
    budget_s: float = BUDGET_S
    needs_main: bool = False
    code: str = field(default_factory=lambda: CODE)
    run: Run | None = None


@dataclass(frozen=True, slots=True)
class Done:
    """The rows of the first `ran` seeds of a chunk, and what a run of it costs after the first."""

    rows: Rows
    ran: int
    seconds_per_run: float  # CPU seconds a run


# One chunk at a time in a process: the engine keeps what it has prepared, and is not made for threads.
_one_at_a_time = Lock()


def run_chunk(work: Work) -> Done:
    """Run the seeds of a chunk in order, until its budget is spent; at least one.

    Raises:
        UserError: this process has other code than the one that planned the sweep.
    """
    if work.code != CODE:
        raise UserError(f"a worker has leadersim {CODE}, the client {work.code}: install the same")
    rows: Rows = {"runs": []}
    with _one_at_a_time:
        scenario = _scenario(work.payload)
        begun = first = time.thread_time()
        for ran, seed in enumerate(work.seeds, start=1):
            for table, new in run_one(scenario, seed, work).items():
                rows.setdefault(table, []).extend(new)
            now = time.thread_time()
            if ran == 1:
                first = now  # the first run also imports and prepares: it says nothing of the next
            if now - begun > work.budget_s:
                break
    return Done(rows, ran, (now - first) / (ran - 1) if ran > 1 else first - begun)


@lru_cache(maxsize=8)
def _scenario(payload: bytes) -> Scenario:
    """Return the scenario of a payload: the same object each time, for the engine keeps what it prepared."""
    scenario: Scenario = pickle.loads(payload)
    return scenario


def run_one(scenario: Scenario, seed: int, work: Work) -> Rows:
    """Run once and return the rows; an exception makes a row too, and stops nothing."""
    try:
        if work.run is not None:
            return work.run(scenario, seed)
        return _rows(scenario, seed, work.metrics, work.tables)
    except UserError:
        raise
    except MemoryError:
        raise UserError(f"seed {seed}: {OUT_OF_MEMORY}") from None
    except BusyLoop as error:
        return crashed(seed, str(error), "fail")
    except Exception as error:
        theirs = user_traceback(error)
        if theirs is None:
            return crashed(seed, traceback.format_exc())
        return crashed(seed, f"{theirs.text} (in your code, {theirs.file})", "fail")


def _rows(scenario: Scenario, seed: int, names: Collection[str], tables: bool) -> Rows:
    result = simulate(scenario, seed, digest="digest" in names)
    measured = Metrics(result)
    facts = measured.facts
    verdict = judge(result, scenario.preconditions, scenario.expect, measured)
    outcome = {
        "seed": seed,
        "digest": result.digest,
        "verdict": verdict.status,
        "reason": verdict.reasons[0] if verdict.reasons else "",
        "violated": ", ".join(sorted({found.property for found in verdict.violations})),
        "error": "",
        "duration_s": facts.duration_ns / 1e9,
    }
    rows = {
        "runs": [outcome | {name: measured[name] for name in names if name != "digest"}],
        "failovers": rows_of("failovers", seed, facts.failovers),
    }
    if tables:
        rows |= {
            "elections": rows_of("elections", seed, facts.elections),
            "incidents": rows_of("incidents", seed, facts.incidents),
            "leaderships": rows_of("leaderships", seed, facts.leaderships),
            "outages": rows_of("outages", seed, facts.outages),
        }
    return rows


# Which code makes the runs --------------------------------------------------------------------------


def fingerprint(folders: Iterable[Path]) -> str:
    """Return 16 hexadecimal digits that stand for names and texts of the modules in these folders."""
    digest = blake2b(digest_size=8)
    for folder in folders:
        for path in sorted(folder.rglob("*.py")):
            text = path.read_bytes()
            digest.update(f"{path.relative_to(folder.parent).as_posix()} {len(text)}\n".encode())
            digest.update(text)
    return digest.hexdigest()


def _code() -> str:
    try:
        number = version("leadersim")
    except PackageNotFoundError:
        number = "checkout"
    others = (Path(str(package.__file__)).parent for package in (analysis, protocols, sim))
    return f"{number}+{fingerprint((Path(__file__).parents[1], *others))}"


CODE: str = _code()
"""The version with a fingerprint of the sources, as they were imported: `1.0.0+3f9a0c...`.

Rows of different code must not stand in one table, and a checkout changes many times under one version.
"""


def code_version() -> str:
    """Return which code this process has; a client asks its remote workers."""
    return CODE
