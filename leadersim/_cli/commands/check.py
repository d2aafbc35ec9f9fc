"""`leadersim check`: a verdict on the configuration files of a real system."""

from __future__ import annotations

import sys
from contextlib import closing
from pathlib import Path

import click

from leadersim._cli.output.console import OF_VERDICT, Exit, color_option, json_of, read_duration, say, warn
from leadersim._cli.output.progress import Line
from sim.errors import UserError
from sim.files import check_writable, write_text


def _duration(text: str) -> str:
    if not read_duration(text):
        raise click.BadParameter(f"found {text!r}, expected a duration above zero")
    return text


@click.command()
@click.argument("files", metavar="FILE...", nargs=-1, required=True)
@click.option(
    "--require", metavar="CONDITION", multiple=True,
    help="Fail unless this holds, and recommend timers: 'failover_time.p99 < 20s', 'survives.pause >= 5s' or "
    "'lost_writes.partition <= 0'. May be repeated.",
)  # fmt: skip
@click.option(
    "--before", metavar="FILE", multiple=True, help="Compare with this earlier file. May be repeated."
)
@click.option(
    "--members", type=click.IntRange(1, 1000), metavar="N", help="Number of replicas or voting servers."
)
@click.option("--rtt", type=_duration, metavar="TIME", help="Round-trip time between nodes. Default: 1ms.")
@click.option("--fsync", type=_duration, metavar="TIME", help="99th percentile of fsync times. Default: 8ms.")
@click.option(
    "--session-timeout", type=_duration, metavar="TIME",
    help="The session timeout that ZooKeeper's clients request. Default: 60s.",
)  # fmt: skip
@click.option(
    "--replicas", type=click.IntRange(1, 1000), metavar="N", help="Number of Redis replicas. Default: 2."
)
@click.option(
    "--health-check", type=_duration, metavar="TIME",
    help="How often a database's clients ask for the primary. Default: they stay with the old one.",
)  # fmt: skip
@click.option(
    "--out",
    "-o",
    metavar="DIR",
    type=click.Path(path_type=Path),
    help="Write a scenario that replays each row.",
)
@click.option("--html", metavar="FILE", type=click.Path(path_type=Path), help="Write an HTML report.")
@click.option("--markdown", is_flag=True, help="Print Markdown, for a pull request.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Show no progress.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes. Default: one per core."
)  # fmt: skip
@color_option
def check(
    files: tuple[str, ...],
    require: tuple[str, ...],
    before: tuple[str, ...],
    members: int | None,
    rtt: str | None,
    fsync: str | None,
    session_timeout: str | None,
    replicas: int | None,
    health_check: str | None,
    out: Path | None,
    html: Path | None,
    markdown: bool,
    as_json: bool,
    quiet: bool,
    jobs: int | None,
) -> Exit:
    """Measure the failover time of your configuration, and find the faults that it survives.

    \b
    leadersim check etcd.conf.yml metrics.txt
    kubectl get deploy -o yaml | leadersim check -
    leadersim check manager.yaml --require 'failover_time.p99 < 20s'

    FILE is a manifest or configuration of a Kubernetes controller, etcd, ZooKeeper, Consul, Vault, Nomad,
    Patroni or Redis Sentinel, or a scrape of etcd's /metrics. The exit code is 1 if a requirement is not met
    or the program would not start, 2 if a file or an election could not be read, and 3 if a requirement
    depends on something that is not simulated.
    """
    from leadersim._checking.judging import Options, assess
    from leadersim._checking.measurements import Measurements
    from leadersim._checking.results import Check

    if markdown and as_json:
        raise UserError("--markdown and --json exclude each other")
    if "-" in files and "-" in before:
        raise UserError("standard input can be read only once; pass a file to --before")
    for path in filter(None, (html, out and out / "year.yaml")):
        check_writable(path)
    options, measured = (
        Options(members, rtt, fsync, session_timeout, replicas, health_check),
        Measurements(jobs),
    )

    def progress(elapsed_s: float) -> str:
        return f"checking: {len(measured.answers)}/{measured.asked} measurements, {elapsed_s:.0f}s"

    with closing(measured), Line(progress, quiet):
        result = Check(*assess(files, before, require, options, measured))
    if as_json or markdown:
        sys.stdout.write(json_of(result.as_dict()) if as_json else result.to_markdown())
    elif text := str(result):
        sys.stdout.write(f"{text}\n")
    sys.stdout.flush()
    for problem in result.problems:
        warn(problem)
    if html:
        write_text(html, result.to_html())
    if out and (paths := result.save(out)):
        say(f"Wrote {len(paths)} scenarios. Replay one: leadersim run {paths[0]}")
    return OF_VERDICT.get(result.status, Exit.BAD_INPUT)
