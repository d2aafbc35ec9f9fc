"""Leader election on a simulated cluster.

    import leadersim
    leadersim.run("leader-crash").verdict

All public names are on this page. Each is imported when it is first used: help on the command line, and
pytest in a project that only has leadersim installed, need not wait for numpy.
"""

from __future__ import annotations

import ast
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # Run a scenario: once, under many seeds, with many settings.
    from analysis.result import Result as Result
    from leadersim.annual import year as year
    from leadersim.fuzzing import fuzz as fuzz
    from leadersim.runner.single import run as run
    from leadersim.runner.single import verify_determinism as verify_determinism
    from leadersim.sweeps import sweep as sweep
    from sim.scenario import Scenario as Scenario
    from sim.scenario import find as find
    from sim.scenario import load as load

if TYPE_CHECKING:  # Tables and pictures of a result, of its files, or of many runs.
    from analysis import plots as plots
    from analysis.report import report as report
    from analysis.result import read as read
    from analysis.tables import anomalies as anomalies
    from analysis.tables import availability as availability
    from analysis.tables import compare as compare
    from analysis.tables import durations as durations
    from analysis.tables import elections as elections
    from analysis.tables import events as events
    from analysis.tables import failover_phases as failover_phases
    from analysis.tables import failover_times as failover_times
    from analysis.tables import failovers as failovers
    from analysis.tables import incidents as incidents
    from analysis.tables import leaderships as leaderships
    from analysis.tables import messages as messages
    from analysis.tables import nines as nines
    from analysis.tables import operations as operations
    from analysis.tables import outages as outages
    from analysis.tables import phases as phases
    from analysis.tables import runs as runs
    from analysis.tables import split_brain_writes as split_brain_writes

if TYPE_CHECKING:  # Faults and workloads of your own: docs/extend.md.
    from sim.faults import Fault as Fault
    from sim.faults.base import ActiveFault as ActiveFault
    from sim.schema.base import PositiveDuration as PositiveDuration
    from sim.schema.selectors import Targets as Targets
    from sim.workloads.client import Client as Client
    from sim.workloads.client import workload as workload

if TYPE_CHECKING:  # Your own service, unmodified: docs/service.md.
    from sim.hosted import leading as leading
    from sim.hosted import node as node
    from sim.hosted import servers as servers
    from sim.hosted import service as service
    from sim.hosted import synchronous as synchronous

if TYPE_CHECKING:  # Write a protocol; `registry.register` makes it known.
    from protocols import registry as registry
    from protocols.api import Assumptions as Assumptions
    from protocols.api import ChangeMembers as ChangeMembers
    from protocols.api import Entry as Entry
    from protocols.api import Group as Group
    from protocols.api import Host as Host
    from protocols.api import NodeId as NodeId
    from protocols.api import Preset as Preset
    from protocols.api import Process as Process
    from protocols.api import ProtocolSpec as ProtocolSpec
    from protocols.api import Refused as Refused
    from protocols.api import Reply as Reply
    from protocols.api import Request as Request
    from protocols.api import Role as Role
    from protocols.api import Setting as Setting
    from protocols.api import Stop as Stop
    from protocols.api import Storage as Storage
    from protocols.api import Timer as Timer
    from protocols.api import TransferLeadership as TransferLeadership
    from protocols.api import message as message
    from protocols.api import parameter as parameter
    from protocols.api import record as record

if TYPE_CHECKING:  # Test a protocol without a world: one process, or a few.
    from protocols.testing import Bench as Bench
    from protocols.testing import FollowedNow as FollowedNow
    from protocols.testing import LedNow as LedNow
    from protocols.testing import Noted as Noted
    from protocols.testing import RecordingHost as RecordingHost
    from protocols.testing import Saved as Saved
    from protocols.testing import Sent as Sent
    from protocols.testing import TimerSet as TimerSet


@cache
def _homes() -> dict[str, str]:
    """Return the module of each public name, as the imports above say it."""
    tree = ast.parse(Path(__file__).read_text("utf-8"))
    blocks = (node.body for node in tree.body if isinstance(node, ast.If))
    imports = (node for block in blocks for node in block if isinstance(node, ast.ImportFrom))
    return {alias.name: str(node.module) for node in imports for alias in node.names}


def __getattr__(name: str) -> Any:
    if name == "__all__":
        return list(_homes())
    if name == "hunt":
        raise AttributeError("leadersim.hunt was renamed to leadersim.fuzz, and its `worlds` to `cases`")
    if name.startswith("__") or name not in _homes():
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    # As `from home import name` does it: the name may be a module that is not imported yet.
    return getattr(__import__(_homes()[name], fromlist=[name]), name)


def __dir__() -> list[str]:
    return sorted(_homes())
