"""Campaigns whose processes are killed at any moment: no row is lost, doubled or wrong.

`KILLS=200 make soak` kills so often.
"""

import os
import signal
import sys
import time
import warnings
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any

import pandas as pd
import pytest

import leadersim
from leadersim._sweep import SweepPlan, dispatch, plan, run_sweep
from sim.errors import UserError

KILLS = int(os.environ.get("KILLS", "60"))
TOY: dict[str, Any] = {
    "warm_up": "0s", "name": "toy", "description": "A toy.", "duration": "300ms",
    "protocol": {"name": "raft"},
    "faults": [{"at": "200ms", "crash": "leader"}],
}  # fmt: skip
REFUSED = 2


def _begin(made: SweepPlan, folder: Path, jobs: int) -> int:
    """Fork a process that goes on with the sweep; return its id."""
    child = os.fork()
    if child:
        return child
    warnings.simplefilter("ignore")  # Python warns of helpers of its own that were killed
    try:
        for _ in run_sweep(made, made.store(folder, resume=True), jobs=jobs):
            pass
    except UserError:
        os._exit(REFUSED)
    except BaseException:
        sys.excepthook(*sys.exc_info())
        os._exit(1)
    os._exit(0)


def _family(process: int) -> list[int]:
    """Return a process with all that it has started."""
    with suppress(OSError):
        started = Path(f"/proc/{process}/task/{process}/children").read_text("ascii").split()
        return [process, *(each for child in started for each in _family(int(child)))]
    return [process]


def _kill(process: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(process, signal.SIGKILL)


def _rows(folder: Path) -> list[pd.DataFrame]:
    sweep = leadersim.read(folder)
    assert isinstance(sweep, leadersim.Sweep)
    return [sweep.runs, sweep.leader_changes, sweep.outages]


@pytest.mark.soak
@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")  # it forks beside idle threads
def test_a_sweep_has_the_same_rows_whichever_process_is_killed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whoever is killed: the sweep, a worker, the server that forks them, a second writer."""
    monkeypatch.setattr(dispatch, "TARGET_S", 0.02)  # small parts, so that there are many moments
    monkeypatch.setattr(dispatch, "LEAST_S", 0.01)
    monkeypatch.setattr("leadersim._sweep.running.PROBE_S", 0.01)
    monkeypatch.setattr("leadersim._sweep.pool_choice.SERIAL_S", 0.0)
    made = plan(TOY, seeds=range(60))
    list(run_sweep(made, made.store(tmp_path / "whole", resume=False), jobs=1))
    whole, random = _rows(tmp_path / "whole"), Random(1)
    kills = refused = finished = 0
    while kills < KILLS:
        folder = tmp_path / str(finished)
        writers = [_begin(made, folder, jobs=2 if random.random() < 0.2 else 1)]
        if random.random() < 0.5:
            writers.append(_begin(made, folder, jobs=1))
        time.sleep(random.random() ** 2 * 0.6)
        victim = random.choice(_family(random.choice(writers)))
        _kill(victim)
        kills += 1
        if victim not in writers:  # the sweep goes on, with new workers
            time.sleep(random.random() * 0.3)
        for writer in writers:
            for each in reversed(_family(writer)) if random.random() < 0.7 else ():
                _kill(each)
        codes = [os.waitstatus_to_exitcode(os.waitpid(writer, 0)[1]) for writer in writers]
        refused += codes.count(REFUSED)
        assert set(codes) <= {0, REFUSED, -signal.SIGKILL}, codes
        if 0 in codes:
            for table, expected in zip(_rows(folder), whole, strict=True):
                pd.testing.assert_frame_equal(table, expected)
            finished += 1
    print(f"{kills} kills, {finished} sweeps finished, {refused} writers refused", file=sys.__stderr__)
    assert finished
