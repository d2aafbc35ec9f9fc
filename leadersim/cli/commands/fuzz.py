"""The `fuzz` command: search for a counterexample, shrink it and save it as a scenario."""

from __future__ import annotations

import re
import sys
import textwrap
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from analysis.formatting import format_value
from leadersim.cli.output.console import (
    Exit,
    color_option,
    find_modules_here,
    json_of,
    read_duration,
    read_names,
    read_seed,
    warn,
    worst,
)
from leadersim.cli.output.progress import Line
from leadersim.runner.replay_command import quoted
from sim.errors import UserError

if TYPE_CHECKING:
    from leadersim.fuzzing import FuzzResult
    from leadersim.fuzzing.search import FuzzStats


@click.command()
@click.argument("protocol")
@click.option(
    "--for", "budget_ns", metavar="TIME", type=read_duration, default="60s", show_default=True,
    help="CPU time to search for, per process.",
)  # fmt: skip
@click.option(
    "--cases", type=click.IntRange(min=1), metavar="N", help="Run N test cases, with no time limit."
)
@click.option("--seed", type=read_seed, metavar="N", default="0", help="Select the sequence of test cases.")
@click.option("--from", "first", type=read_seed, metavar="CASE", help="Start at this test case number.")
@click.option(
    "--keep",
    metavar="NAME,NAME",
    callback=read_names,
    help="Leave these protocol settings at their defaults.",
)
@click.option(
    "--ignore", metavar="NAME,NAME", callback=read_names, help="Do not report violations of these properties."
)
@click.option(
    "--out",
    "-o",
    metavar="FILE",
    type=click.Path(path_type=Path),
    help="Write the counterexample here (default: fuzz-PROTOCOL.yaml).",
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Print only a counterexample.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes (default: one per core)."
)
@color_option
def fuzz(
    protocol: str,
    budget_ns: int,
    cases: int | None,
    seed: int,
    first: int | None,
    keep: tuple[str, ...],
    ignore: tuple[str, ...],
    out: Path | None,
    as_json: bool,
    quiet: bool,
    jobs: int | None,
) -> Exit:
    """Search for a bug in a protocol with random faults and settings within its fault model.

    \b
    leadersim fuzz kubernetes
    leadersim fuzz mine:SPEC --for 10min

    The first counterexample is shrunk and saved as a scenario on which `leadersim run` fails.
    """
    from concurrent.futures import BrokenExecutor

    from leadersim.fuzzing import FuzzResult, annotate, fuzz_target, minimize
    from leadersim.fuzzing.search import FuzzStats, SearchLimits, find_counterexample, first_case
    from leadersim.sweeps.pools import cores
    from sim.schema.trust import modules

    find_modules_here(modules([protocol]))
    target = fuzz_target(protocol, keep, ignore)
    start = first_case(seed) if first is None else first
    limits = SearchLimits(None if cases else budget_ns / 1e9, cases)
    stats, counterexample, scenario = FuzzStats(), None, {}
    stopped, code = "", Exit.PASS
    try:
        with Line(
            lambda elapsed_s: f"{_progress(stats)}, {format_value(round(elapsed_s), 'seconds')}", quiet
        ) as line:
            if counterexample := find_counterexample(target, start, limits, jobs or cores(), stats):
                line.text = lambda elapsed_s: "shrinking a counterexample"
                scenario = minimize(counterexample)
    except KeyboardInterrupt:
        stopped, code = "interrupted", Exit.INTERRUPTED
    except BrokenExecutor:
        stopped, code = "a worker process died, perhaps for lack of memory", Exit.INCOMPLETE
    if counterexample and not scenario:
        scenario = annotate(
            counterexample.case, counterexample.finding.property, counterexample.finding.evidence
        )
        stopped += " while shrinking: the scenario fails, but is larger than it needs to be"
    result = FuzzResult(protocol, stats, counterexample, scenario)
    command = _command(
        protocol, keep, ignore, counterexample.number if counterexample else start + stats.cases
    )
    file = _save(result, out) if counterexample else None
    if stopped:
        warn(stopped)
    if as_json:
        sys.stdout.write(json_of(_as_dict(result, file) | {"stopped": stopped or None, "continue": command}))
    elif counterexample:
        sys.stdout.write(_screen(result, file) + (f"Shrink: {command}\n" if stopped else ""))
    elif stopped or not quiet:
        sys.stdout.write(f"No counterexample in {_progress(stats)}.\nContinue: {command}\n")
    return worst((code, Exit.FAIL if counterexample else Exit.PASS))


def _command(protocol: str, keep: tuple[str, ...], ignore: tuple[str, ...], first: int) -> str:
    """Return the command that continues the same search at test case `first`."""
    arguments = ["leadersim", "fuzz", protocol]
    for option, names in (("--keep", keep), ("--ignore", ignore)):
        arguments += [option, ",".join(names)] if names else []
    return quoted([*arguments, "--from", str(first)])


def _save(result: FuzzResult, out: Path | None) -> Path | None:
    """Write the counterexample and return its path. If that fails, print a warning and return None."""
    file = out or Path(f"fuzz-{re.sub('[^a-z0-9]+', '-', result.protocol.lower())}.yaml")
    try:
        result.write(file)
    except UserError as error:
        warn(f"{error}; the scenario is printed instead")
        return None
    return file


def _progress(stats: FuzzStats) -> str:
    event_kinds = f"{len(stats.event_kinds)} kinds of events"
    cases = f"{stats.cases:,} test case{'s' * (stats.cases != 1)}"
    return f"{cases} with {stats.elections:,} elections and {event_kinds}"


def _screen(result: FuzzResult, file: Path | None) -> str:
    """Return the text for a counterexample: the violation, the shrunk scenario and the next commands."""
    from leadersim.fuzzing import to_yaml

    assert result.counterexample is not None
    finding = result.counterexample.finding
    trust = " --trust" if ":" in result.protocol else ""  # a scenario runs no code by itself
    headline = "An exception" if finding.property == "exception" else f"{finding.property} is violated"
    evidence = result.scenario["description"].partition(": ")[2]
    # Without a file the screen is the only copy, so it shows every key.
    hidden = ("schema", "name", "description", "expect") if file else ()
    shown = {key: value for key, value in result.scenario.items() if key not in hidden}
    name = quoted([str(file)]) if file else "FILE"
    return (
        f"{headline} in test case {result.counterexample.number}:\n"
        f"{textwrap.fill(evidence, 78, initial_indent='  ', subsequent_indent='  ')}\n\n"
        f"{textwrap.indent(to_yaml(shown), '  ')}\n"
        f"Found after {_progress(result.stats)}.\n"
        + ("" if file else "Copy the scenario above into a FILE.\n")
        + f"Repeat: leadersim run {name}{trust}\nWhy:    leadersim explain {name}{trust}\n"
    )


def _as_dict(result: FuzzResult, file: Path | None) -> dict[str, Any]:
    stats, counterexample = result.stats, result.counterexample
    reported = None
    if counterexample is not None:
        violation = {"property": counterexample.finding.property, "evidence": counterexample.finding.evidence}
        reported = {
            **violation,
            "case": counterexample.number,
            "file": file and str(file),
            "scenario": result.scenario,
        }
    return {
        "protocol": result.protocol,
        "counterexample": reported,
        "cases": stats.cases,
        "elections": stats.elections,
        "kinds_of_events": len(stats.event_kinds),
        "cpu_s": round(stats.cpu_s, 1),
    }
