"""The vocabulary of a trace: what can happen in a run, one class per kind.

Times are true (not local) nanoseconds since the start of the run. *Milestones* are rare and kept in
memory at every trace level, so that analysis and verdict never depend on the level; the other kinds
exist only at the levels named in their docstrings.
"""

from __future__ import annotations

from dataclasses import field
from functools import cache
from typing import Any, Literal

from protocols.api import record


@record
class RunStarted:
    """First record of every trace: who takes part.

    `bound_ns`: a command must commit within it. `independent_servers`: they form no ensemble, and a
    contender needs a majority of them itself.
    """

    at_ns: int
    scenario: str
    protocol: str
    seed: int
    duration_ns: int
    contenders: tuple[str, ...]
    servers: tuple[str, ...]
    clients: tuple[str, ...]
    resources: tuple[str, ...]
    bound_ns: int
    independent_servers: bool = False


@record
class RunEnded:
    """Last record: when the run ended, and why (`duration`, `stopped`)."""

    at_ns: int
    reason: str


@record
class Led:
    """The node thinks from here on that it leads, under that term."""

    at_ns: int
    node: str
    term: int


@record
class Followed:
    """The node no longer thinks that it leads (also written when a leader crashes)."""

    at_ns: int
    node: str
    term: int  # the term under which it had led
    reason: str


@record
class ServiceLed:
    """A server that is no contender leads the members of its service from here on, under that term."""

    at_ns: int
    node: str
    term: int


@record
class ServiceFollowed:
    """It no longer does (also written when it crashes)."""

    at_ns: int
    node: str
    term: int
    reason: str


@record
class Campaigned:
    """The node started to campaign in that term."""

    at_ns: int
    node: str
    term: int


@record
class LeaderKnown:
    """The node heard of that leader for the first time in that term."""

    at_ns: int
    node: str
    leader: str
    term: int


@record
class Served:
    """The node's first service as the leader of that term.

    Where it keeps a replicated log, the first command that it committed (a no-op counts); elsewhere its
    first effect that a resource accepted, or the belief itself in a world without resources.
    """

    at_ns: int
    node: str
    term: int


@record
class Answered:
    """The first success that any client saw from that term."""

    at_ns: int
    client: str
    node: str
    term: int


@record
class MembersChanged:
    """Who decides from here on, as the newest leader has it; `outgoing`: a majority of them too."""

    at_ns: int
    node: str
    voters: tuple[str, ...]
    outgoing: tuple[str, ...]
    learners: tuple[str, ...]


@record
class Stalled:
    """The leader's command took longer than the bound to commit; written when it did, or at the end."""

    at_ns: int
    node: str
    term: int
    since_ns: int  # when the command was issued


@record
class Crashed:
    """The process is gone, with everything that was not durable. `host_up`: peers are refused."""

    at_ns: int
    node: str
    cause: str
    host_up: bool


@record
class Started:
    """A process started; incarnation 0 is the first."""

    at_ns: int
    node: str
    incarnation: int


@record
class StartRefused:
    """A process would not start, since its disk is damaged (or full)."""

    at_ns: int
    node: str
    reason: str


@record
class Paused:
    """The process runs nothing from here on; its clock goes on."""

    at_ns: int
    node: str


@record
class Resumed:
    """The process runs again."""

    at_ns: int
    node: str


@record
class LinksCut:
    """Directed links that carry nothing from here on, as (source, target) pairs."""

    at_ns: int
    links: tuple[tuple[str, str], ...]


@record
class LinksHealed:
    """Directed links that carry messages again, as (source, target) pairs."""

    at_ns: int
    links: tuple[tuple[str, str], ...]


NOT_DIGESTED = {"digested": False}
"""Metadata of a record field that the digest leaves out, so that rewording it changes no digest."""


@record
class FaultStarted:
    """A fault of the scenario began.

    `fault` is its index in `faults:`, and `action` its key there. `noun`, `past`, `category`, `planned` and
    `at_once` are copied from its `Fault` class, so that a saved run can be analysed without that class.
    A fault with `at_once` has no `FaultEnded`.
    """

    at_ns: int
    fault: int
    action: str
    targets: tuple[str, ...]
    about: str
    noun: str = field(default="fault", metadata=NOT_DIGESTED)
    past: str = field(default="was hit by a fault", metadata=NOT_DIGESTED)
    category: str = field(default="", metadata=NOT_DIGESTED)
    planned: bool = field(default=False, metadata=NOT_DIGESTED)
    at_once: bool = field(default=False, metadata=NOT_DIGESTED)


@record
class FaultEnded:
    """That fault's effect was undone."""

    at_ns: int
    fault: int
    action: str
    targets: tuple[str, ...]


@record
class ClockChanged:
    """A clock was stepped (`step_ns`, wall only) or its rate error changed (`rate_ppm`)."""

    at_ns: int
    node: str
    step_ns: int
    rate_ppm: float


@record
class BoundMeasured:
    """At the end of a run: the worst of a bound that the protocol assumes, or the scenario grants.

    clock_rate in parts per billion; clock_error, pause and delay in nanoseconds; None: not said.
    `worst_of` is the node, or the link ("n1>n2"), that it was measured on; "" if it was 0.
    """

    at_ns: int
    bound: str
    assumed: int | None
    granted: int | None
    measured: int
    worst_of: str


@record
class Violated:
    """An invariant does not hold. `evidence` names the values; `nodes` those involved."""

    at_ns: int
    property: str
    nodes: tuple[str, ...]
    evidence: str
    broken_assumption: str  # "" or the assumption that the run had broken before


# Kept at the levels `summary` and `full` only ----------------------------------------------------


@record
class Operation:
    """One client command, from the first attempt to its end (level `summary` and up).

    outcome: "ok"; "fail" certainly not done; "info" unknown (Jepsen's terms). `completed_at_ns` is
    -1 while open at the end of the run.
    """

    at_ns: int  # invoked
    completed_at_ns: int
    client: str
    serial: int
    command: tuple[Any, ...]
    outcome: Literal["ok", "fail", "info"]
    value: Any
    attempts: int
    node: str  # that answered; "" if none
    term: int


@record
class Message:
    """One message (level `full`), written when it arrives or is lost.

    outcome: "delivered", "lost" (by the link), "cut" (by a partition), "down" (nobody at the
    target), "ignored" (no handler). `at_ns` is the arrival, or the sending of one that was lost.
    """

    at_ns: int
    sent_at_ns: int
    source: str
    target: str
    type: str
    outcome: str
    fields: dict[str, Any]


@record
class Saved:
    """A record was handed to the disk (level `full`)."""

    at_ns: int
    node: str
    type: str
    fields: dict[str, Any]


@record
class Synced:
    """So many records became durable (level `full`)."""

    at_ns: int
    node: str
    records: int


@record
class TimerFired:
    """A timer of a process fired (level `full`)."""

    at_ns: int
    node: str
    name: str


@record
class Noted:
    """Any other event that a protocol reported (level `full`); see `protocols.api.NOTES`."""

    at_ns: int
    node: str
    note: str
    values: dict[str, Any]


# What leaders do to resources, and the damage ---------------------------------------------------


@record
class EffectJudged:
    """A resource accepted or rejected an effect issued under `term`; `highest` is of the leaders before.

    A milestone when the effect was stale (`term` < `highest`) or rejected; the others at level `summary`
    and up.
    """

    at_ns: int
    resource: str
    node: str
    term: int
    accepted: bool
    highest: int


MADE_AT = ", at "
"""Between a harm and the line of code that did it."""


@record
class Damaged:
    """A resource suffered a harm, a key of `sim.metrics.DAMAGE`, `amount` times.

    `node` did it under `term`; both are empty ("" and -1) where it is nobody's in particular. `detail` ends
    with `MADE_AT` and a line of code, if one is known that did it.
    """

    at_ns: int
    harm: str
    resource: str
    node: str
    term: int
    amount: int
    detail: str


@record
class DamageTotal:
    """At the end of a run: one of `sim.metrics.DAMAGE`, as a number or in nanoseconds."""

    at_ns: int
    metric: str
    value: int


# All of them ------------------------------------------------------------------------------------

MILESTONES: tuple[type, ...] = (
    RunStarted, RunEnded, Led, Followed, ServiceLed, ServiceFollowed, Campaigned, LeaderKnown,
    Served, Answered, MembersChanged, Stalled, Crashed, Started, StartRefused, Paused, Resumed,
    LinksCut, LinksHealed, FaultStarted, FaultEnded, ClockChanged, EffectJudged,
    Damaged, DamageTotal, BoundMeasured, Violated,
)  # fmt: skip
DETAILS: tuple[type, ...] = (Operation, Message, Saved, Synced, TimerFired, Noted)

Record = Any  # an instance of one of the classes above


def kind_of(record_type: type) -> str:
    """Return the name of a record class in files: `LinksCut` -> "links_cut"."""
    return _in_lower_case(record_type.__name__)


@cache
def _in_lower_case(name: str) -> str:
    return "".join("_" + c.lower() if c.isupper() else c for c in name).lstrip("_")


BY_KIND: dict[str, type] = {kind_of(cls): cls for cls in MILESTONES + DETAILS}
KINDS = {cls: kind for kind, cls in BY_KIND.items()}


def as_dict(record: Record) -> dict[str, Any]:
    """Return the record as one flat dict with its `kind`, as in a trace file."""
    cls = type(record)
    return {"kind": KINDS[cls], **{name: getattr(record, name) for name in cls.__match_args__}}


LOST_STATE = frozenset(
    {
        "leader_completeness",
        "state_machine_safety",
        "log_matching",
        "committed_immutable",
        "acknowledged_lost",
    }
)
"""Properties whose violation means that a committed or confirmed write was lost or changed."""
