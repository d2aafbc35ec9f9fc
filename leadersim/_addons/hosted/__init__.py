"""Run the user's unmodified service on simulated clocks, network and faults (see docs/guides/service.md).

`api` turns a service into a protocol.
`fork_server` runs each simulation in a fresh process. In it, `process` adapts a program to the protocol
interface, `scheduler` runs its threads, `isolation` keeps it apart from the others, `uncaught` records its
exceptions and `logged_errors` its log, `conditions` asks whether it leads, `writes` and `origins` follow its
leader-only calls and requests, `requests` lets faults strike single requests, and `waiting` finds where it is
stuck. `replication` has the writes of peers.
`stdlib` replaces parts of the standard library, and `servers` has the servers that a program can call.

The rule for all of them is to behave as CPython on Linux does, or to refuse the call. The tests compare
programs that run both as a real process and hosted.
"""

from leadersim._addons.hosted.api import (
    applied,
    leading,
    node,
    proposals,
    report_exception,
    service,
    synchronous,
)

__all__ = ["applied", "leading", "node", "proposals", "report_exception", "service", "synchronous"]
