"""`leadersim compare`: run several protocols under the same faults and seeds, and rank them by downtime."""

from __future__ import annotations

from typing import Any

import click

from leadersim._cli.options import Request, need_paths, request_options
from leadersim._cli.output.console import Exit
from leadersim._cli.sweep_runner import measure


@click.command()
@request_options
def compare(**flags: Any) -> Exit:
    """Compare protocols under the same faults and seeds, and rank them by downtime.

    \b
    leadersim compare answer-leader-crash --protocol raft,etcd-cluster,kubernetes
    leadersim compare leader-crash --protocol raft,mine:SPEC --seeds 1000
    leadersim compare drift-and-latency --protocol ZooKeeper=zookeeper \\
        --protocol 'Lease={name: lock-server, ttl: 10s}' \\
        --vary faults.0.clock.rate=0%,-10%,-50% -o plot.svg

    A name keeps those settings of the scenario that the protocol has, and a mapping replaces them all.
    The scenario's `expect:` and `preconditions:` are left out.
    Every protocol is shown, but only those that pass and recover in every run are ranked. The command fails
    if there is none, or if a protocol violates one of its own guarantees.
    """
    request = Request.of(**flags)
    need_paths(request)
    if len(request.protocols) < 2:
        raise click.UsageError("expected --protocol with two or more names", click.get_current_context())
    return measure(request, "compare")
