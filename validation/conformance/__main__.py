"""Runs the real Go libraries, renews their tables, and compares the models with them. See README.md."""

import sys

import click

from sim.errors import UserError
from validation.conformance.combinations import LIBRARIES
from validation.conformance.known import may_differ, with_experiments
from validation.conformance.outcomes import (
    COUNTS,
    MODEL_SEEDS,
    QUANTILES,
    SEEDS,
    cells,
    differences,
    misses_split_brain,
    outcomes,
    recorded,
    write,
)


@click.command()
@click.argument("names", nargs=-1, type=click.Choice([library.name for library in LIBRARIES]))
@click.option(
    "--run",
    type=click.Choice(["all", "missing", "none"]),
    default="all",
    help="The combinations in which to run the library; the others are read from its table.",
)
@click.option("--fault", default="", help="Only the faults with this text in their name.")
@click.option("--model-seeds", default=MODEL_SEEDS, help="Runs of the model in each combination.")
def main(names: tuple[str, ...], run: str, fault: str, model_seeds: int) -> None:
    """Compare the models with the libraries NAMES (default: all). Each column shows library / model."""
    failed = False
    for library in (library for library in LIBRARIES if library.name in names or not names):
        click.echo(f"\n{library.name:24}" + "".join(f"{title:>18}" for title in (*QUANTILES, *COUNTS)))
        table = [(combination, recorded(combination)) for combination in with_experiments(library)]
        for combination, real in table:
            if fault not in combination.fault:
                continue
            if run == "all" or (run == "missing" and not real):
                real[:] = outcomes(combination, range(SEEDS), real=True)
                write(library, [row for row in table if row[1]])
            if not real:
                sys.exit(f"the table of {library.name} lacks {combination.fault}: use --run missing")
            model = list(outcomes(combination, range(model_seeds)))
            differing = differences(real, model)
            if misses_split_brain(combination, real):
                differing.append("never has split brain")
            pairs = "".join(f"{a:>9} / {b:<6}" for a, b in zip(cells(real), cells(model), strict=True))
            is_new = not set(differing) <= may_differ(combination)
            failed |= is_new
            verdict = f"  {'DIFFERS' if is_new else 'known'}: {', '.join(differing)}" if differing else ""
            click.echo(f"{combination.fault:26}{pairs}{combination.changes}{verdict}")
    sys.exit(failed)


if __name__ == "__main__":
    try:
        main()
    except UserError as error:
        sys.exit(str(error))
