"""The `fuzz` command: search for a counterexample, shrink it and save it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from analysis.formatting import format_value
from leadersim._cli.output.console import (
    OF_VERDICT,
    Exit,
    UserPath,
    color_option,
    find_modules_here,
    print_answer,
    print_json,
    read_duration,
    read_names,
    read_seed,
    say,
    trust_option,
    warn,
    worst,
)
from leadersim._cli.output.documents import check_counterexample_out
from leadersim._cli.output.progress import Line
from sim.errors import UserError, list_user_places
from sim.untrusted.files import expand_home

if TYPE_CHECKING:
    from leadersim._fuzz import FuzzResult
    from leadersim._fuzz.families import Counterexample


@click.command()
@click.argument("protocol")
@click.argument("scenarios", nargs=-1, type=UserPath(), metavar="[SCENARIO]...")
@click.option(
    "--corpus", metavar="FOLDER", type=UserPath(),
    help="Save counterexamples in this folder. Later searches run them first.",
)  # fmt: skip
@click.option(
    "--for", "budget_ns", metavar="TIME", type=read_duration,
    help="Search for this much CPU time per process. Default: a fixed amount of work, which takes a few "
    "CPU minutes in total.",
)  # fmt: skip
@click.option("--cases", type=click.IntRange(min=1), metavar="N", help="Run at most N test cases.")
@click.option(
    "--seed", type=read_seed, metavar="N", default="0", help="Seed from which the test cases are generated."
)
@click.option(
    "--from",
    "first",
    type=read_seed,
    metavar="N",
    help="Start at test case N, to continue an earlier search. Each search prints the number to use.",
)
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
    "--lose-state",
    is_flag=True,
    help="Also wipe the disk of one server, and require the guarantees to hold anyway.",
)
@click.option(
    "--out",
    "-o",
    "outs",
    metavar="FILE",
    multiple=True,
    type=UserPath(),
    help="Write the counterexample to this file. May be repeated. Default: fuzz-PROTOCOL.yaml, with a "
    "number added if that file exists.",
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Print nothing if the search passes.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes. Default: one per core."
)
@click.option(
    "--scheduler", type=expand_home, metavar="ADDRESS|FILE", help="Run the test cases on this Dask cluster."
)
@trust_option("Follow symbolic links, and allow each SCENARIO to import code and read any file.")
@color_option
def fuzz(
    protocol: str,
    scenarios: tuple[Path, ...],
    corpus: Path | None,
    budget_ns: int | None,
    cases: int | None,
    seed: int,
    first: int | None,
    keep: tuple[str, ...],
    ignore: tuple[str, ...],
    lose_state: bool,
    outs: tuple[Path, ...],
    as_json: bool,
    quiet: bool,
    jobs: int | None,
    scheduler: str | None,
    trust: bool,
) -> Exit:
    """Search for a bug in a protocol with random orders of events, faults and settings.

    \b
    leadersim fuzz kubernetes
    leadersim fuzz mine:SPEC --for 10min --corpus corpus/
    leadersim fuzz mine:SPEC my-scenarios/

    If you name SCENARIO files or folders, they run first. They are repeated later with other seeds.

    The search stops at the first counterexample, shrinks it, and saves it in a file that you can replay with
    `leadersim run`. Fewer than 100 test cases are inconclusive, except for a service with a lock server.

    If PROTOCOL is your own service, the search first injects each fault at each distinct request that the
    service sends. It is inconclusive until it has tried them all. It also continues after a counterexample,
    and saves one counterexample for each cause.
    """
    from analysis.render import NextStep
    from leadersim._fuzz.budget import SearchLimits
    from leadersim._fuzz.corpus import Corpus
    from leadersim._fuzz.fuzzer import fuzz_target, make_campaign
    from leadersim._fuzz.search import first_case
    from leadersim.errors import SweepLost
    from sim.shell import find_modules

    for out in outs:
        check_counterexample_out(out)
    find_modules_here(None if trust else find_modules([protocol]))
    target = fuzz_target(protocol, keep, ignore, lose_state)
    files = Corpus(protocol, keep, corpus, trusted=trust)
    campaign = make_campaign(target, first_case(seed) if first is None else first, files, scenarios)

    def progress(elapsed_s: float) -> str:
        elapsed = format_value(round(elapsed_s), "seconds")
        return "shrinking a counterexample" if campaign.counterexample else f"{campaign.stats}, {elapsed}"

    limits = SearchLimits(None if budget_ns is None else budget_ns / 1e9, cases)
    line = Line(progress, quiet)
    campaign.on_found = partial(_announce, line, quiet)
    stopped = ""
    codes = []
    try:
        with line:
            campaign.run(limits, jobs, scheduler)
    except KeyboardInterrupt as interruption:
        may_hang_elsewhere = ":" in protocol and jobs != 1 and not campaign.counterexample
        stopped = _interrupted(interruption, may_hang_elsewhere)
        codes = [Exit.INTERRUPTED]
    except SweepLost as lost:
        stopped = str(lost)
        codes = [Exit.INCOMPLETE]
    result = replace(campaign.result(), _outs=outs)
    if stopped and campaign.counterexample:
        stopped += " while shrinking: the counterexample fails, but is larger than it needs to be"
    result = _saved(result, outs)
    if stopped:
        warn(stopped)
    if as_json:
        print_json(result.as_dict() | {"stopped": stopped or None})
    elif not (quiet and result.ok) or result.skipped:
        answer = result._answer()
        if campaign.counterexample and stopped:
            answer = replace(answer, steps=[*answer.steps, NextStep("shrink", command=result.command)])
        print_answer(answer)
    return worst([*codes, OF_VERDICT[result.status]])


def _announce(line: Line, quiet: bool, found: Counterexample) -> None:
    if not quiet:
        with line.hidden():
            warn(f"Shrinking a counterexample: {found.finding.evidence}")


def _saved(result: FuzzResult, outs: Sequence[Path]) -> FuzzResult:
    """Save the counterexample. The answer names the first file, and the others are copies of that."""
    copies = outs[1:] if result.counterexample else ()
    for copy in copies:
        try:
            result.write(copy)
            say(f"wrote {copy}")
        except UserError as error:
            warn(str(error))
    try:
        return result._saved(outs[0] if outs else None)
    except UserError as error:
        if result.counterexample and not result.file:
            warn(f"{error}; the counterexample is printed instead")
        else:
            warn(str(error))
        return result


def _interrupted(interruption: KeyboardInterrupt, may_hang_elsewhere: bool) -> str:
    """Say which of the user's lines were running, because the watchdog does not notice every hang."""
    if places := list_user_places(interruption):
        return f"interrupted at {', called from '.join(reversed(places))}"
    if may_hang_elsewhere:
        return "interrupted; if the search hung, interrupt it with --jobs 1 to see which line is running"
    return "interrupted"
