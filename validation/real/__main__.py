"""`make -C validation real`: run the demo's scenarios on real systems, and compare with the models."""

import argparse
import shutil
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from rich import box
from rich.console import Console
from rich.table import Table

from validation.calibration.demo import predict
from validation.real import programs
from validation.real.data import PROTOCOLS, Case, Row, Summary, list_cases, read_column, read_table, summarise
from validation.real.programs import SetupError
from validation.real.testbed import isolate

OUT = Path("out/real")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m validation.real", description=__doc__)
    parser.add_argument("--trials", type=int, default=5, help="trials of each scenario on each system")
    parser.add_argument("--systems", nargs="+", choices=list(PROTOCOLS), default=list(PROTOCOLS))
    asked = parser.parse_args()
    if asked.trials < 1:
        parser.error("--trials must be at least 1")
    systems = [system for system in PROTOCOLS if system in asked.systems]

    programs.check_machine()
    print("Preparing etcd, PostgreSQL, ZooKeeper and Curator in .cache/real.", flush=True)
    programs.prepare()
    print("Simulating the predictions.", flush=True)
    predictions = {case: predict(case) for case in list_cases() if case.system in systems}
    print(f"Measuring, which takes about {3 * asked.trials} minutes.", flush=True)
    measure(systems, asked.trials)
    for system in systems:
        show(system, asked.trials, predictions)
    print(f"\nEach pair is predicted / measured. The trials and logs are in {OUT}.")


def measure(systems: Sequence[str], trials: int) -> None:
    """Measure the systems side by side, each on its own testbed. Stop all of them if one fails."""
    with ExitStack() as cleanup:
        running = {}
        for system in systems:
            folder = OUT / system
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir(parents=True)
            command = isolate([sys.executable, "-m", "validation.real.trials", system, str(trials), folder])
            # In its own session it does not get Ctrl-C, so only this process has to handle that.
            running[system] = cleanup.enter_context(subprocess.Popen(command, start_new_session=True))
            cleanup.callback(running[system].kill)
        while running:
            time.sleep(1)
            for system, process in list(running.items()):
                status = process.poll()
                if status == 0:
                    del running[system]
                elif status is not None:
                    raise SetupError(f"The trials of {system} failed. The logs are in {OUT / system}.")


def show(system: str, trials: int, predictions: Mapping[Case, Summary]) -> None:
    """Print the predicted and measured results of one system."""
    rows_of_case = read_table(OUT / system / "trials.csv")
    headers = ["trials", "mean\navailability %", "median\nelection s", "median\noverlap s"]
    table = Table(
        system, *headers, box=box.SIMPLE_HEAD, show_edge=False, pad_edge=False, collapse_padding=True
    )
    rows: list[Row] = []
    for case, predicted in predictions.items():
        if case.system != system:
            continue
        if case not in rows_of_case:
            table.add_row(case.fault, "0")
            continue
        rows += rows_of_case[case]
        measured = summarise(rows_of_case[case])
        availability = f"{100 * predicted.availability:.1f} / {100 * measured.availability:.1f}"
        election = f"{predicted.election_s:.2f} / {measured.election_s:.2f}"
        overlap = f"{predicted.overlap_s:.2f} / {measured.overlap_s:.2f}"
        table.add_row(case.fault, str(len(rows_of_case[case])), availability, election, overlap)
    Console().print("", table)

    unhealthy = trials * table.row_count - len(rows)
    if unhealthy:
        print(f"Trials left out because the system was unhealthy before the fault: {unhealthy}")
    if rows:
        typical_ms = median(read_column(rows, "lag_p99_ms"))
        worst_ms = max(read_column(rows, "lag_max_ms"))
        print(f"Scheduling delay: {typical_ms:.0f} ms (p99 of the median trial), {worst_ms:.0f} ms at worst")


if __name__ == "__main__":
    try:
        main()
    except SetupError as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit("Interrupted. All servers have been stopped.")
