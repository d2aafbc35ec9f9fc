"""`leadersim compare`: run several protocols under the same faults and seeds."""

from typing import Any

import click

from leadersim._cli.options import Request, need_paths, request_options
from leadersim._cli.output.console import Exit
from leadersim._cli.output.documents import reading_input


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

    A protocol given by name keeps the scenario's protocol settings, as far as it supports them. A protocol
    given as a mapping, such as {name: lease, timeout: 2s}, keeps none of them.

    Every protocol must meet the scenario's `preconditions:` and `expect:`. In a built-in example, `expect:`
    applies only to the example's own protocol. The worst configuration decides the verdict and the exit code.

    With --vary, you can name a single protocol, or leave out --protocol to use the scenario's own.
    """
    request = Request.of(**flags)
    need_paths(request)
    if len(request.protocols) < 2 and not request.vary:
        raise click.UsageError(
            "expected --protocol with two or more names, or --vary", click.get_current_context()
        )
    with reading_input([*request.documents, *request.plots]):
        from leadersim._cli.sweep_runner import SweepRunner

        runner = SweepRunner(request, is_comparison=True)
    runner.run()
    return runner.report()
