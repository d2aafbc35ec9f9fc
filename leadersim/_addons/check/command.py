"""`leadersim check`: a calculator for the configuration files of a real system."""

from __future__ import annotations

import sys
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from leadersim._cli.output.console import (
    OF_VERDICT,
    Exit,
    UserPath,
    color_option,
    current_look,
    import_matplotlib,
    print_json,
    read_duration,
    say,
    trust_option,
)
from leadersim._cli.output.documents import check_out, is_document, reading_input
from leadersim._cli.output.progress import Line
from sim.errors import UserError
from sim.shell import path_argument, quoted
from sim.untrusted.files import check_writable, expand_home, needs_trust, write_text

if TYPE_CHECKING:
    from leadersim._addons.check.results import Check


def _duration(text: str) -> int:
    if not read_duration(text):
        raise click.BadParameter(f"found {text!r}, expected a duration above zero")
    return read_duration(text)


@click.command()
@click.argument("files", metavar="FILE...|SYSTEM", nargs=-1, required=True, type=expand_home)
@click.option(
    "--require", metavar="CONDITION", multiple=True,
    help="Fail unless this condition holds, and recommend timers that meet it. Examples: "
    "'failover_time.p99 < 20s', 'survives.pause >= 5s', 'lost_writes.partition <= 0'. May be repeated.",
)  # fmt: skip
@click.option(
    "--set", "settings", metavar="[ELECTION.]KEY=VALUE", multiple=True,
    help="Supply a value that is missing from the files, such as lease_duration=60s or etcd.members=5. May "
    "be repeated.",
)  # fmt: skip
@click.option(
    "--findings-only",
    is_flag=True,
    help="Report only mistakes in the configuration. Nothing is simulated unless --require needs it.",
)
@click.option(
    "--full", is_flag=True, help="Measure the effect of every fault, and compare alternative settings."
)
@click.option(
    "--members",
    type=click.IntRange(1, 1000),
    metavar="N",
    help="Number of running replicas or voting servers. Short for --set members=N.",
)
@click.option("--rtt", type=_duration, metavar="TIME", help="Round-trip time between nodes. Default: 1ms.")
@click.option("--fsync", type=_duration, metavar="TIME", help="99th percentile of fsync times. Default: 8ms.")
@click.option(
    "--session-timeout", type=_duration, metavar="TIME",
    help="Check an election among ZooKeeper clients that request this session timeout.",
)  # fmt: skip
@click.option(
    "--replicas",
    type=click.IntRange(1, 1000),
    metavar="N",
    help="Number of Redis replicas. Short for --set replicas=N.",
)
@click.option(
    "--health-check", type=_duration, metavar="TIME",
    help="How often a database's clients check which server is the primary. By default, they stay with the "
    "old primary while it accepts writes.",
)  # fmt: skip
@click.option(
    "--out", "-o", "outs", metavar="PATH", multiple=True, type=UserPath(),
    help="Write a report (.html or .md). Any other name is a directory for scenarios that reproduce the "
    "results. May be repeated.",
)  # fmt: skip
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--verbose", "-v", is_flag=True, help="Also print minor findings.")
@click.option("--quiet", "-q", is_flag=True, help="Show no progress.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes. Default: one per core."
)  # fmt: skip
@trust_option("Follow symbolic links that lead out of their folders.", expose_value=False)
@color_option
def check(
    files: tuple[str, ...],
    require: tuple[str, ...],
    settings: tuple[str, ...],
    members: int | None,
    replicas: int | None,
    findings_only: bool,
    full: bool,
    outs: tuple[Path, ...],
    as_json: bool,
    verbose: bool,
    quiet: bool,
    jobs: int | None,
    **durations_ns: int | None,
) -> Exit:
    """Find mistakes in the configuration of your elections, and measure their failover time.

    \b
    leadersim check kubernetes --set lease_duration=60s
    leadersim check etcd.conf.yml metrics.txt
    helm template . | leadersim check - --require 'failover_time.p99 < 20s'

    Pass the files of one deployment. Each can be a product's own configuration file, the manifest of a
    Kubernetes controller, or a scrape of etcd's /metrics. Without a file, name the SYSTEM: kubernetes, etcd,
    zookeeper, consul, nomad, vault, patroni or sentinel.

    The exit code is 1 if there is a mistake or a requirement is not met. It is 2 if a file cannot be read,
    or if a timer or the cluster size is missing. It is 3 if the check is inconclusive.
    """
    from leadersim._addons.check import formats
    from leadersim._addons.check.assessment import Detail
    from leadersim._addons.check.election import Options
    from leadersim._addons.check.results import Check
    from leadersim._addons.check.runner import ExperimentRunner
    from leadersim._addons.check.statements import join_settings

    if full and findings_only:
        raise UserError("use either --full or --findings-only, not both")
    for out in outs:
        check_out(out)
        if not is_document(out):
            check_writable(out / "machine-dead.yaml")
    detail: Detail = "full" if full else "summary"
    options = Options(join_settings(settings, members, replicas), require=require, **durations_ns)
    with reading_input(list(filter(is_document, outs))):
        result = Check._of(files, options, "findings" if findings_only else detail)
    result = replace(result, _is_verbose=verbose)
    shown = [] if as_json else result._shown
    sys.stdout.write(formats.lines(shown, current_look()))
    sys.stdout.flush()
    runner = ExperimentRunner(jobs)

    def progress(elapsed_s: float) -> str:
        return f"checking: {len(runner.results)}/{runner.asked} measurements, {elapsed_s:.0f}s"

    with closing(runner), Line(progress, quiet):
        result._simulate(runner)
    if as_json:
        print_json(result.as_dict())
    else:
        unseen = [finding for finding in result._shown if finding not in shown]
        sys.stdout.write(formats.lines(unseen, current_look()) + result._after_findings(current_look()))
    sys.stdout.flush()
    for out in outs:
        if not is_document(out):
            result._prepare_files(out)  # a refusal must come before any report is written
    for out in outs:
        _write(result, out)
    return OF_VERDICT.get(result.status, Exit.BAD_INPUT)


def _write(result: Check, out: Path) -> None:
    if not is_document(out):
        paths = result.save(out)
        if paths:
            trust = ["--trust"] if needs_trust(paths[0]) else []
            command = quoted(["leadersim", "run", path_argument(paths[0]), *trust])
            say(f"Wrote the scenarios to {out}. Replay one: {command}")
        else:
            say("Nothing was simulated, so no scenario was written.")
        return
    if out.suffix.lower() == ".html":
        import_matplotlib()
        write_text(out, result.as_html())
    else:
        write_text(out, result.as_markdown())
    say(f"wrote {out}")
