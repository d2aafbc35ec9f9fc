"""Reproduces known bugs of the Go libraries. See validation/upstream-bugs.md."""

import sys

import click

from sim.errors import UserError
from validation.bugs import runs
from validation.bugs.catalogue import BUGS, Bug
from validation.bugs.page import share


def _reproduce(bug: Bug, record: bool) -> bool:
    """Run the releases of a bug, print a line, and return whether all is as expected."""
    recording, problem = runs.record(bug), ""
    if not runs.shows(bug, recording):
        problem = f"  NOT REPRODUCED: {recording.releases}"
    elif record:
        runs.write(bug, recording)
    elif recording != runs.recorded(bug):
        problem = "  DIFFERS from the recording; if that is meant, use --record"
    shares = "  ".join(f"{version}: {share(bug, seeds)}" for version, seeds in recording.releases.items())
    click.echo(f"{bug.name:31}{shares}{problem}")
    return not problem


def _is_absent(bug: Bug) -> bool:
    """Run what go.mod selects, print the result, and return whether all runs passed."""
    seeds = runs.run_release(bug, "")
    click.echo(f"{bug.name:31}{len(seeds.failed)} failed, {share(bug, seeds)} with the symptom")
    if suspects := seeds.with_symptom or seeds.failed:
        click.echo(f"  leadersim run {bug.path} --trust --seed {suspects[0]} --set 'protocol.version=\"\"'")
    return not suspects


@click.command()
@click.argument("prefix", default="")
@click.option("--record", is_flag=True, help="Store the results instead of comparing them.")
@click.option("--go-mod", is_flag=True, help="Run only what go.mod selects, and require that it passes.")
def main(prefix: str, record: bool, go_mod: bool) -> None:
    """Count the runs that show each bug whose name starts with PREFIX (default: all)."""
    selected = [bug for bug in BUGS if bug.name.startswith(prefix)]
    if not selected:
        raise click.UsageError(f"no name starts with '{prefix}': {', '.join(bug.name for bug in BUGS)}")
    if record and go_mod:
        raise click.UsageError("only releases are recorded, so --record cannot be combined with --go-mod")
    try:
        passed = [_is_absent(bug) if go_mod else _reproduce(bug, record) for bug in selected]
    except UserError as error:
        sys.exit(str(error))
    sys.exit(not all(passed))


if __name__ == "__main__":
    main()
