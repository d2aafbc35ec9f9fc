"""`leadersim compare`: run several protocols under the same faults and seeds."""

from __future__ import annotations

from typing import Any

import click

from leadersim._cli.options import Request, need_paths, request_options
from leadersim._cli.output.console import Exit
from leadersim._cli.sweep_runner import measure


@click.command()
@request_options
def compare(**flags: Any) -> Exit:
    """Compare protocols under the same faults and seeds.

    \b
    leadersim compare comparison --protocol raft,lease,zookeeper --seeds 15
    leadersim compare partitioned-leader --protocol raft,lease,zookeeper \\
        --vary drift=0%,10%,30% --seeds 10 -o plot.svg
    leadersim compare crashed-leader --protocol raft,mine:SPEC \\
        --protocol 'short={name: lease, timeout: 2s}' \\
        --protocol 'elector={protocol: raft, workload: external-store}'
    leadersim compare my.yaml --vary timeout=15s,40s,60s

    A name keeps those settings of the scenario that the protocol has, and a mapping replaces them all.
    Each protocol must meet `preconditions:`, and `expect:` unless that is of a shipped example.
    The verdict and the exit code are those of the worst configuration.

    With --vary, one protocol is enough, and the default is the scenario's own.
    """
    request = Request.of(**flags)
    need_paths(request)
    if len(request.protocols) < 2 and not request.vary:
        raise click.UsageError(
            "expected --protocol with two or more names, or --vary", click.get_current_context()
        )
    return measure(request, is_comparison=True)
