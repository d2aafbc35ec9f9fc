"""`fuzz`: can this protocol be broken?"""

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
    "--for", "length_ns", metavar="TIME", type=read_duration, default="60s", show_default=True,
    help="Processor time to spend on each core.",
)  # fmt: skip
@click.option("--cases", type=click.IntRange(min=1), metavar="N", help="Try so many worlds instead.")
@click.option(
    "--seed", type=read_seed, metavar="N", default="0", help="Other worlds; the same seed finds the same."
)
@click.option("--from", "first", type=read_seed, metavar="CASE", help="Go on from this world.")
@click.option(
    "--keep",
    metavar="NAME,NAME",
    callback=read_names,
    help="Leave these settings of the protocol as they are.",
)
@click.option(
    "--ignore", metavar="NAME,NAME", callback=read_names, help="Pass over violations of these properties."
)
@click.option(
    "--out", "-o", metavar="FILE", type=click.Path(path_type=Path), help="Write the scenario there."
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Print only what was found.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Processes at once; by default one per core."
)
@color_option
def fuzz(
    protocol: str,
    length_ns: int,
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
    """Look for a bug in a protocol: try random faults and settings, all within what it promises to bear.

    \b
    leadersim fuzz kubernetes
    leadersim fuzz mine:SPEC --for 10min

    What breaks is made small, and written to a scenario file on which `leadersim run` fails.
    """
    from concurrent.futures import BrokenExecutor

    from leadersim.fuzzing import FuzzResult, annotate, fuzz_target, minimize
    from leadersim.fuzzing.search import FuzzStats, SearchLimits, find_counterexample, first_case
    from leadersim.sweeps.pools import cores
    from sim.schema.trust import modules

    find_modules_here(modules([protocol]))
    target = fuzz_target(protocol, keep, ignore)
    start = first_case(seed) if first is None else first
    limits = SearchLimits(None if cases else length_ns / 1e9, cases)
    seen, found, scenario = FuzzStats(), None, {}
    stopped, code = "", Exit.PASS
    try:
        with Line(
            lambda elapsed_s: f"{_numbers(seen)}, {format_value(round(elapsed_s), 'seconds')}", quiet
        ) as line:
            if found := find_counterexample(target, start, limits, jobs or cores(), seen):
                line.text = lambda elapsed_s: "found something; making it small"
                scenario = minimize(found)
    except KeyboardInterrupt:
        stopped, code = "interrupted", Exit.INTERRUPTED
    except BrokenExecutor:
        stopped, code = "a worker process died, perhaps for lack of memory", Exit.INCOMPLETE
    if found and not scenario:
        scenario = annotate(found.case, found.finding.property, found.finding.evidence)
        stopped += " while shrinking: the scenario fails, but is larger than it needs to be"
    result = FuzzResult(protocol, seen, found, scenario)
    command = _command(protocol, keep, ignore, found.number if found else start + seen.cases)
    file = _save(result, out) if found else None
    if stopped:
        warn(stopped)
    if as_json:
        sys.stdout.write(json_of(_as_dict(result, file) | {"stopped": stopped or None, "continue": command}))
    elif found:
        sys.stdout.write(_screen(result, file) + (f"Shrink: {command}\n" if stopped else ""))
    elif stopped or not quiet:
        sys.stdout.write(f"Nothing found in {_numbers(seen)}.\nGo on: {command}\n")
    return worst((code, Exit.FAIL if found else Exit.PASS))


def _command(protocol: str, keep: tuple[str, ...], ignore: tuple[str, ...], first: int) -> str:
    """Return the command that continues the same search at world number `first`."""
    arguments = ["leadersim", "fuzz", protocol]
    for option, names in (("--keep", keep), ("--ignore", ignore)):
        arguments += [option, ",".join(names)] if names else []
    return quoted([*arguments, "--from", str(first)])


def _save(result: FuzzResult, out: Path | None) -> Path | None:
    """Write the counterexample and return its file. If that fails, say why and return None."""
    file = out or Path(f"fuzz-{re.sub('[^a-z0-9]+', '-', result.protocol.lower())}.yaml")
    try:
        result.write(file)
    except UserError as error:
        warn(f"{error}; the scenario is printed instead")
        return None
    return file


def _numbers(seen: FuzzStats) -> str:
    kinds = f"{len(seen.kinds)} kinds of events"
    return f"{seen.cases:,} case{'s' * (seen.cases != 1)} with {seen.elections:,} elections and {kinds}"


def _screen(result: FuzzResult, file: Path | None) -> str:
    """Return the find: what broke, the smallest scenario, and what to do next."""
    from leadersim.fuzzing import to_yaml

    assert result.counterexample is not None
    finding = result.counterexample.finding
    trust = " --trust" if ":" in result.protocol else ""  # a scenario runs no code by itself
    what = "An exception" if finding.property == "exception" else f"{finding.property} is broken"
    about = result.scenario["description"].partition(": ")[2]
    # Without a file the screen is the only copy, so it shows every key.
    hidden = ("schema", "name", "description", "expect") if file else ()
    shown = {key: value for key, value in result.scenario.items() if key not in hidden}
    name = quoted([str(file)]) if file else "FILE"
    return (
        f"{what} in case {result.counterexample.number}:\n"
        f"{textwrap.fill(about, 78, initial_indent='  ', subsequent_indent='  ')}\n\n"
        f"{textwrap.indent(to_yaml(shown), '  ')}\n"
        f"Found after {_numbers(result.stats)}.\n"
        + ("" if file else "Copy the scenario above into a FILE.\n")
        + f"Repeat: leadersim run {name}{trust}\nWhy:    leadersim explain {name}{trust}\n"
    )


def _as_dict(result: FuzzResult, file: Path | None) -> dict[str, Any]:
    seen, counterexample = result.stats, result.counterexample
    found = None
    if counterexample is not None:
        told = {"property": counterexample.finding.property, "evidence": counterexample.finding.evidence}
        found = {
            **told,
            "case": counterexample.number,
            "file": file and str(file),
            "scenario": result.scenario,
        }
    return {
        "protocol": result.protocol,
        "found": found,
        "cases": seen.cases,
        "elections": seen.elections,
        "kinds_of_events": len(seen.kinds),
        "cpu_s": round(seen.cpu_s, 1),
    }
