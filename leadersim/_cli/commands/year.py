"""`leadersim year`: estimate downtime, split brain and anomalies per year."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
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
    why_stopped,
)
from leadersim._cli.output.documents import check_out, write_answers
from leadersim._cli.output.progress import Line, bar
from leadersim._run.replay_command import quoted
from sim.errors import SweepLost, UserError
from sim.untrusted.files import check_writable, write_text

if TYPE_CHECKING:
    from leadersim._year import Year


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
    path: str, relative_error: float, show: str | None, max_incidents: int, protocol: str | None, **flags: Any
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
    from leadersim._run.loading import load
    from leadersim._year import Year
    from leadersim._year.runner import IncidentRunner

    if not 0 < relative_error <= 1:
        raise click.BadParameter("expected a percentage such as 10%", param_hint="--relative-error")
    protocols = (protocol,) if protocol else ()
    out = flags.pop("out")
    request = Request.of(paths=(path,), protocols=protocols, outs=(out,) if out else (), **flags)
    _check_output(request, show)
    folder = request.folder if show is None else None
    runner = IncidentRunner(request.jobs, request.scheduler, folder, request.resume)
    scenario = load(path, request.overrides, protocol, trusted=request.trusted)
    estimate = Year(scenario, runner, partial(_bar, request.quiet))
    if show is not None and show != "worst":
        return _write(estimate, _number(show), request.out)
    if show is not None:
        estimate.simulate(relative_error, max_incidents)
        return _write(estimate, estimate.worst()["seed"], request.out)
    try:
        estimate.simulate(relative_error, max_incidents)
        code = OF_VERDICT[estimate.status]
    except (KeyboardInterrupt, SweepLost) as stop:
        code, reason = why_stopped(stop)
        if estimate.has_figures:
            warn(f"{reason}; these are the figures of the {len(estimate.rows)} incidents so far")
        else:
            warn(reason)
        if folder is not None:
            say("finished incidents are saved; add --resume to the same command to continue")
        if not estimate.has_figures:
            return code
    sys.stdout.write(json_of(estimate.as_dict()) if request.as_json else rendered(estimate._answer()))
    if request.document is not None:
        write_answers(request.document, [estimate._answer()])
        say(f"wrote {request.document}")
    return code


def _check_output(request: Request, show: str | None) -> None:
    """Raise UserError if --out cannot be written, or if --show is combined with an option that it ignores."""
    if show is None:
        check_out(request.out)
    elif request.as_json or request.resume:
        raise UserError("--show writes one incident, and cannot be combined with --json or --resume")
    elif request.out is not None:
        check_writable(request.out)


def _bar(quiet: bool, label: str, fraction: Callable[[], float]) -> Line:
    """Return the progress bar of a round of incidents."""
    return Line(lambda elapsed_s: bar(fraction(), label, elapsed_s), quiet)


def _number(show: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,8}", show):
        raise UserError(f"--show {show}: expected `worst`, or the number of an incident")
    return int(show)


def _write(estimate: Year, number: int, out: Path | None) -> Exit:
    """Write an incident as a scenario file, and print what happened in it."""
    from analysis.render import Step
    from leadersim._run.single import run
    from sim.syntax.yaml_document import to_yaml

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
