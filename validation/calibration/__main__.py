"""`make -C validation calibrate`: repeat published experiments, and compare the results."""

import argparse
import sys
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from pathlib import Path

from analysis.confidence import Estimate
from sim.errors import UserError
from validation.calibration import demo
from validation.calibration.experiments import Experiment, Found, Row, calibrate, published
from validation.calibration.measured import OWN, read, third
from validation.calibration.models import experiment
from validation.calibration.pictures import draw


def main(arguments: Sequence[str] | None = None) -> int:
    """Run experiments and print a row for each number.

    Return 1 if one is not what others found, 3 if a measured system has no model, else 0.
    """
    parser = argparse.ArgumentParser(prog="python -m validation.calibration", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="EXPERIMENT", help="some of them; by default all")
    parser.add_argument("--data", type=Path, help="a table of measured fail-overs, to compare with instead")
    parser.add_argument(
        "--quick", action="store_true", help="few trials; their interval must reach what is accepted"
    )
    parser.add_argument(
        "--part", choices=("fit", "held-out"), help="only the trials that fits may use, or the other third"
    )
    parser.add_argument("--jobs", type=int, help="processes at once; by default one per core")
    parser.add_argument("--out", type=Path, help="a folder for a picture of each experiment")
    asked = parser.parse_args(arguments)
    verdicts = set[str]()
    try:
        chosen = _chosen(asked.names, asked.data, {None: None, "fit": False, "held-out": True}[asked.part])
        for each in chosen:
            if not each.series:
                print(f"\n{each.name}: {each.about}\n  no model: {each.reason}")
                verdicts.add("no model")
        found = _with_progress(calibrate(chosen, asked.quick, asked.jobs), sum(len(e.series) for e in chosen))
        for _, parts in groupby(found, lambda part: part.experiment.name):
            shown = _show(parts)
            verdicts.update(row.verdict for part in shown for row in part.rows)
            if asked.out is not None:
                draw(shown, asked.out)
    except UserError as error:
        print(error, file=sys.stderr)
        return 2
    return 1 if "miss" in verdicts else 3 if "no model" in verdicts else 0


def _with_progress(found: Iterator[Found], count: int) -> Iterator[Found]:
    """Yield what is found; on a terminal, say how much is done."""
    for done, part in enumerate(found, start=1):
        if sys.stderr.isatty():
            print(f"{done} of {count} series", end="\r", file=sys.stderr, flush=True)
        yield part


def _show(parts: Iterable[Found]) -> list[Found]:
    """Print the rows of one experiment."""
    shown: list[Found] = []
    for part in parts:
        if not shown:
            print(f"\n{part.experiment.name}: {part.experiment.about}\n  ({part.experiment.source})")
        shown.append(part)
        for row in part.rows:
            print(line(row), flush=True)
        if part.series.reason:
            print(textwrap.indent(textwrap.fill(f"since {part.series.reason}", 100), " " * 6))
    return shown


def _chosen(names: Sequence[str], data: Path | None, held_out: bool | None) -> list[Experiment]:
    groups = read(data or OWN)
    if held_out is not None:
        groups = [third(group, held_out) for group in groups]
    known = [experiment(group) for group in groups]
    if data is None:
        known = published() + known + demo.experiments()
    unknown = set(names) - {each.name for each in known}
    if unknown:
        raise UserError(
            f"unknown: {', '.join(sorted(unknown))}; there is {', '.join(each.name for each in known)}"
        )
    return [each for each in known if each.name in names or not names]


def line(row: Row) -> str:
    """Return a row of the table: what others found, what came out here, what is accepted, and the verdict."""
    known = "-" if row.known is None else number(row.known, row.unit)
    simulated = estimate(row.simulated, row.unit)
    numbers = f"{known:>13} {simulated:>34}"
    return f"  {row.series:<38} {row.statistic:<13} {numbers}  {row.accepted:<20} {row.verdict}"


def estimate(found: Estimate, unit: str) -> str:
    """Return a number with its interval: `171.0 ms [169.0, 173.0]`."""
    text = number(found.value, unit)
    if found.low is None or found.high is None:
        return text
    low, high = (number(each, unit).removesuffix(f" {unit}") for each in (found.low, found.high))
    return f"{text} [{low}, {high}]"


def number(value: float, unit: str) -> str:
    """Return a number with its unit; fractions are percentages, and what never came is infinite."""
    if unit == "share":
        return f"{value:.2%}"
    return f"{value:,.1f} {unit}" if unit else f"{value:.3f}"


if __name__ == "__main__":
    sys.exit(main())
