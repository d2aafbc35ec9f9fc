"""`leadersim tune`: a grid search for the best setting among those that pass under every seed."""

from __future__ import annotations

from typing import Any

import click

from leadersim._cli.options import Request, need_paths, request_options
from leadersim._cli.output.console import Exit, known_metric
from leadersim._cli.sweep_runner import measure


@click.command()
@click.option(
    "--minimise", "--minimize", "goal", metavar="METRIC", type=known_metric, default="downtime",
    show_default=True, help="The metric whose mean is minimised, or a percentile: failover_time.p99.",
)  # fmt: skip
@request_options
def tune(goal: str, **flags: Any) -> Exit:
    """Search a grid of settings, and recommend the best one that passes and recovers in every run.

    \b
    leadersim tune leader-crash --vary "protocol.election_timeout=[100ms,200ms],[150ms,300ms]"

    By default the best setting is the one with the least downtime per run. State constraints under `expect:`
    in the scenario, or with --set "expect.stale_writes=0". A recommendation needs 100 seeds, which
    is the default. A p99 needs 300, and gets 600 by default.

    Settings that break a rule of the product are shown, but not recommended. A shorter timeout is recommended
    only if a fault shows what a short one costs. If none does, tune prints a command that adds one.
    """
    request = Request.of(**flags)
    need_paths(request)
    if not request.vary:
        raise click.UsageError("expected the values to try: --vary KEY=V,V", click.get_current_context())
    return measure(request, "tune", goal)
