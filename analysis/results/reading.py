"""The `Result` or the `Sweep` that a path holds. `analysis.saved` reads the files."""

from collections.abc import Collection
from pathlib import Path

from analysis.results.gathering import gather
from analysis.results.result import Result
from analysis.results.sweep import Sweep
from analysis.saved import runs, sweeps
from analysis.saved.missing import read_missing
from sim.errors import TraceError
from sim.untrusted.file_kinds import SWEEP_FILE, TRACE_FILE, run_folders
from sim.untrusted.files import entries


def read(path: Path, leave_out: Collection[str] = ()) -> Result | Sweep:
    """Load one run, a directory of runs, or a sweep. `leave_out` names kinds of trace events to skip."""
    if sweeps.is_sweep(path):
        _refuse_runs_below(path)
        saved = sweeps.read(path)
        return Sweep(
            list(saved.scenarios), saved.planned, saved.scenarios, notices=saved.notices,
            _target=saved.target, _may_grow=saved.may_grow,
        )  # fmt: skip
    folders = run_folders(path)
    if not folders:
        _refuse_runs_below(path)
        missing = read_missing(path)
        return gather([missing]) if missing else read_run(path, leave_out)
    for file in sorted([*path.rglob(SWEEP_FILE), *path.rglob(TRACE_FILE)]):
        if path / file.relative_to(path).parts[0] not in folders:
            raise TraceError(
                f"{path} holds single runs, but also another result in {file.parent}, which would be left "
                "out; name each of its subfolders instead"
            )
    return gather([read_missing(folder) or read_run(folder, leave_out) for folder in folders])


def _refuse_runs_below(path: Path) -> None:
    """Raise TraceError if a result was copied into a folder of single runs, whose failures it would hide.

    A run that the user keeps beside a result, as in the subfolder `worst`, has a name that `run` never gives.
    """
    for folder in entries(path):
        is_of_command = read_missing(folder) is not None
        if not is_of_command and folder.name[-1].isdigit() and (folder / TRACE_FILE).is_file():
            run = read_run(folder)
            seed = run._judgement.first_seed if run._judgement else run.seed
            is_of_command = folder.name.startswith(f"{run.name}-") and folder.name.endswith(f"-{seed}")
        if is_of_command:
            raise TraceError(
                f"{path} holds a result, but also the run of another command in {folder}, which would be "
                "left out; move each into a directory of its own"
            )


def read_run(path: Path, leave_out: Collection[str] = ()) -> Result:
    """Load one run from its directory or its trace file."""
    return Result._restore(runs.read(path, leave_out))
