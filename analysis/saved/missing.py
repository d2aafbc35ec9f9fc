"""The folder of a scenario that has no result: why that is so, and the seeds that it has finished."""

import json
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from analysis.measures.columns import Row
from analysis.portable_paths import replace_paths
from analysis.render import Finding
from analysis.replay_command import ReplayCommand, read_command
from analysis.saved import migrations
from analysis.saved.parts import STORED
from analysis.saved.releases import read_release
from analysis.saved.runs import CLOSE_UP, RESULT, read_json, read_row
from analysis.saved.scenarios import read_values
from analysis.saved.sweeps import SavedSweep, describe_configuration, read_summary
from analysis.summary.chunks import Chunk
from sim.errors import TraceError
from sim.untrusted.file_kinds import MISSING_FILE
from sim.untrusted.files import delete, write_text


@dataclass(frozen=True)
class MissingRun:
    """A run that was asked for and has no result. It outranks any earlier result in its folder.

    Attributes:
        scenario: The name of the scenario.
        protocol: The name of the protocol.
        command: The command that starts the run.
        rows: Its row of `runs`, if an exception ended it.
        notices: Any other reason why it has no result, such as that it was skipped.
        values: The scenario, with which a page can repeat the run up to its exception. It is not saved.
        begun: The runs of its seeds before an interruption, or beside the one that raised an exception.
    """

    scenario: str
    protocol: str
    command: ReplayCommand | None = None
    rows: Sequence[Row] = ()
    notices: Sequence[Finding] = ()
    values: Mapping[str, object] = field(default_factory=dict)
    begun: SavedSweep | None = None


def write_missing(folder: Path, run: MissingRun) -> None:
    """Note in a folder that its run has no result yet, or raise UserError. `runs.write` removes the note."""
    saved = {
        "scenario": run.scenario,
        "protocol": run.protocol,
        "command": run.command and replace_paths(run.command.as_dict(), run.command.files),
        "rows": run.rows,
        "notices": [replace_paths(notice.as_dict(), [notice.place]) for notice in run.notices],
        "begun": run.begun and _write_begun(run.begun),
    }
    write_text(folder / MISSING_FILE, json.dumps(saved, default=str) + "\n")


def delete_result(folder: Path) -> None:
    """Delete the result that an earlier command has saved in a folder, or raise UserError.

    Otherwise a script that reads `RESULT` would take it for the result of a command that was stopped. The
    trace stays. It cannot pass by itself, so the folder still counts if a full disk has refused the note.
    """
    for name in (RESULT, CLOSE_UP):
        delete(folder / name)


def clear_missing(folder: Path) -> None:
    """Remove what `write_missing` has left in a folder, if anything, or raise UserError."""
    delete(folder / MISSING_FILE)


def read_missing(folder: Path) -> MissingRun | None:
    """Return what `write_missing` has left in a folder, if anything, or raise TraceError."""
    path = folder / MISSING_FILE
    if not os.path.lexists(path):
        return None
    saved = read_json(path)
    try:
        return MissingRun(
            str(saved["scenario"]),
            str(saved["protocol"]),
            read_command(saved["command"]),
            [read_row("runs", row) for row in saved["rows"]],
            [*map(migrations.read_notice, saved["notices"])],
            begun=_read_begun(saved["begun"]) if saved.get("begun") else None,
        )
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        raise TraceError(f"{path}: damaged: {error!r}") from error


def _write_begun(sweep: SavedSweep) -> dict[str, Any]:
    configurations = []
    for summary, values in sweep.scenarios.items():
        rows = {table: summary.rows(table) for table in STORED}
        configurations.append(describe_configuration(summary, values) | {"rows": rows})
    return {"planned": sweep.planned, "configurations": configurations}


def _read_begun(saved: Mapping[str, Any]) -> SavedSweep:
    scenarios = {}
    for described in saved["configurations"]:
        tables = {table: [read_row(table, row) for row in described["rows"][table]] for table in STORED}
        for run in tables["runs"]:
            for column, upgrade in migrations.UPGRADES.items():
                run[column] = upgrade(run[column])
        summary = read_summary(described).with_runs([Chunk(tables)])
        summary.saved_by = read_release(described["leadersim"])
        scenarios[summary] = read_values(described["values"])
    return SavedSweep(scenarios, int(saved["planned"]), notices=(), may_grow=True)
