"""`leadersim year`: estimate downtime, split brain and anomalies per year."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from threading import Event, Thread
from typing import TYPE_CHECKING, Any

import click

from leadersim._cli.options import Request
from leadersim._cli.output.console import (
    OF_VERDICT,
    Exit,
    color_option,
    json_of,
    read_percentage,
    rendered,
    say,
    warn,
)
from leadersim._cli.output.documents import check_out, is_document, write_answers
from leadersim._cli.output.progress import Progress
from leadersim._replay_command import quoted
from sim.errors import SweepLost, UserError
from sim.files import check_writable, write_text

if TYPE_CHECKING:
    from leadersim._annual import Year


@click.command()
@click.argument("path", metavar="SCENARIO")
@click.option(
    "--relative-error", type=read_percentage, metavar="PERCENT", default="10%", show_default=True,
    help="Target half-width of the 95 % confidence intervals, relative to the mean.",
)  # fmt: skip
@click.option("--show", metavar="worst|N", help="Write the worst incident, or incident N, as a scenario.")
@click.option(
    "--max-incidents", type=click.IntRange(min=1), metavar="N", default=3000, show_default=True,
    help="Stop after N incidents, even if the target is not reached.",
)  # fmt: skip
@click.option(
    "--set", "overrides", metavar="K=V", multiple=True,
    help="Override a value of the scenario: --set network.loss=5%. May be repeated.",
)  # fmt: skip
@click.option("--protocol", metavar="NAME", help="Use another protocol. mine:SPEC loads SPEC from mine.py.")
@click.option(
    "--out", "-o", metavar="PATH", type=click.Path(path_type=Path),
    help="A page (.html), Markdown (.md), or a directory for --resume. With --show: the file to write.",
)  # fmt: skip
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Show no progress.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes. Default: one per core."
)  # fmt: skip
@click.option("--scheduler", metavar="ADDRESS|FILE", help="Simulate the incidents on this Dask cluster.")
@click.option("--resume", is_flag=True, help="Continue the interrupted year in --out.")
@click.option("--trust", is_flag=True, help="Allow the scenario to import code and read any file.")
@color_option
def year(
    path: str,
    relative_error: float,
    show: str | None,
    max_incidents: int,
    overrides: tuple[str, ...],
    protocol: str | None,
    out: Path | None,
    as_json: bool,
    quiet: bool,
    jobs: int | None,
    scheduler: str | None,
    resume: bool,
    trust: bool,
) -> Exit:
    """Estimate downtime, split brain and anomalies per year from fault rates.

    \b
    leadersim year frozen-vms
    leadersim year my.yaml --set workload.fenced=true
    leadersim year my.yaml --show worst

    Each fault needs a rate, such as `rate: 24/year` or `seen: 4 in 18 months`. Only the incidents are
    simulated, until the confidence intervals are narrow enough. Faults are assumed to be independent. The
    verdict and the exit code are those of the worst incident.
    """
    from leadersim._annual import Year
    from leadersim._annual.runner import IncidentRunner
    from leadersim._loading import load

    if not 0 < relative_error <= 1:
        raise click.BadParameter("expected a percentage such as 10%", param_hint="--relative-error")
    protocols = (protocol,) if protocol else ()
    request = Request.of(None, None, trust, paths=(path,), protocols=protocols, overrides=overrides, vary=())
    if show is not None and (as_json or resume):
        raise UserError("--show writes one incident, and cannot be combined with --json or --resume")
    folder, document = _destinations(out, show)
    runner = IncidentRunner(jobs, scheduler, folder, resume)
    scenario = load(path, overrides, protocol, trusted=request.trusted)
    estimate = Year(scenario, runner, _bar(quiet))
    if show is not None and show != "worst":
        return _write(estimate, _number(show), out)
    if show is not None:
        estimate.simulate(relative_error, max_incidents)
        return _write(estimate, estimate.worst()["seed"], out)
    try:
        estimate.simulate(relative_error, max_incidents)
        code = OF_VERDICT[estimate.status]
    except (KeyboardInterrupt, SweepLost) as stop:
        reason, code = (
            (str(stop), Exit.INCOMPLETE) if isinstance(stop, SweepLost) else ("interrupted", Exit.INTERRUPTED)
        )
        if estimate.has_figures:
            warn(f"{reason}; these are the figures of the {len(estimate.rows)} incidents so far")
        else:
            warn(reason)
        if folder is not None:
            say("finished incidents are saved; add --resume to the same command to continue")
        if not estimate.has_figures:
            return code
    sys.stdout.write(json_of(estimate.as_dict()) if as_json else rendered(estimate._answer()))
    if document is not None:
        write_answers(document, [estimate._answer()])
        say(f"wrote {document}")
    return code


def _bar(quiet: bool) -> Callable[[str, Callable[[], float]], Any]:
    """Return a context manager factory that shows the progress of a batch of incidents on a terminal."""

    @contextmanager
    def watched(label: str, fraction: Callable[[], float]) -> Iterator[None]:
        total, finished = int(label.split()[0]), Event()
        with Progress(total, quiet) as progress:

            def follow() -> None:
                done = 0
                while not finished.wait(0.2):
                    now = round(fraction() * total)
                    progress.advance(now - done)
                    done = now

            thread = Thread(target=follow, daemon=True)
            thread.start()
            try:
                yield
            finally:
                finished.set()
                thread.join()

    return watched


def _destinations(out: Path | None, show: str | None) -> tuple[Path | None, Path | None]:
    """Check --out, and return it as the folder for the incidents or as the document, if it is either."""
    if out is None:
        return None, None
    if show is not None:
        check_writable(out)
        return None, None
    check_out(out)
    return (None, out) if is_document(out) else (out, None)


def _number(show: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,8}", show):
        raise UserError(f"--show {show}: expected `worst`, or the number of an incident")
    return int(show)


def _write(estimate: Year, number: int, out: Path | None) -> Exit:
    """Write an incident as a scenario file, and print what happened in it."""
    from analysis.answers import Step
    from leadersim._runner.single import run
    from sim.schema.yaml_document import to_yaml

    values = estimate.incident(number)
    target = out or Path(f"{estimate.scenario.name}-{number}.yaml")
    try:
        write_text(target, to_yaml(values))
    except UserError as error:
        raise UserError(f"{error}; to get this incident at once: --show {number} --out FILE") from None
    command = quoted(["leadersim", "run", str(target)])
    step = Step("replay", f"Incident {number} is now a scenario of its own.", command)
    # The command was asked for a file and exits with 0, so it states no verdict.
    sys.stdout.write(rendered(replace(run(values)._answer(), conclusion=None, steps=[step])))
    return Exit.PASS
