"""The properties that are checked while a run goes on.

Those in `GENERIC` hold for every protocol; those about logs see nothing where no log is noted. Those in
`PROMISED` hold for protocols that promise them (`ProtocolSpec`).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from protocols.api import ProtocolSpec
from sim.invariants import leadership, log, sessions
from sim.invariants.base import JUDGED, Handler, History, Invariant, Report, View, handlers

__all__ = [
    "GENERIC", "PROMISED", "PROPERTIES", "Invariant", "Report", "View", "applicable", "attach", "watch",
]  # fmt: skip

Listen = Callable[[str, Handler], None]

GENERIC: tuple[type[Invariant], ...] = (
    leadership.ElectionSafety,
    leadership.MajorityVote,
    log.LeaderAppendOnly,
    log.LogMatching,
    log.LeaderCompleteness,
    log.StateMachineSafety,
    log.CommittedImmutable,
    log.CommitOnQuorum,
    log.DurableTerm,
    leadership.MonotoneTerm,
    log.MonotoneCommit,
    leadership.AnswerOrder,
    leadership.StaleWrite,
    leadership.Fencing,
)
PROMISED: tuple[type[Invariant], ...] = (
    leadership.ExclusiveLeadership,
    leadership.TokenOrder,
    leadership.ReadLease,
    leadership.TermOrigin,
    leadership.AnswerOrigin,
    log.SameMembers,
    log.NeedlessTruncation,
    sessions.PrimaryOrder,
    sessions.EphemeralLifetime,
    sessions.SessionLifetime,
)

ELSEWHERE = {
    "convergence": "Soon after everything was healed (`liveness`), a leader serves.",
    "lasting_split": "Long after everything was healed, no two nodes still think that they lead.",
    "left_behind": "Long after everything was healed, every member has what was committed.",
    "unfinished_change": "Long after everything was healed, no change of members is still under way.",
    "step_down": "A leader that is cut off for long stops leading (`liveness: cut_off`), where promised.",
    "stability": "Where nothing happens any more, the leader stays the same (`liveness: steady`).",
    "linearizability": (
        "Clients' answers fit one order of all commands, in which each takes effect between its question and "
        "its answer (Herlihy and Wing, 1990)."
    ),
}
"""What `sim.cluster.liveness` judges after all was healed, and `analysis.linearizability.of_run` when
the run is over."""
PROPERTIES = {cls.name: (cls.__doc__ or "").partition("\n")[0] for cls in (*GENERIC, *PROMISED)} | ELSEWHERE
"""Everything that is judged, by the name in a violation, with what it says."""


def applicable(spec: ProtocolSpec, parameters: Any) -> tuple[type[Invariant], ...]:
    """Return the properties that hold for a protocol when it is set so.

    Raises:
        ValueError: the protocol promises something that nobody judges.
    """
    promised = spec.guarantees_for(parameters)
    unknown = {*promised, *spec.conditions(parameters)} - PROPERTIES.keys()
    if unknown:
        raise ValueError(f"{spec.name} promises what is no property: {', '.join(sorted(unknown))}")
    return GENERIC + tuple(cls for cls in PROMISED if cls.name in promised)


def attach(
    view: View, listen: Listen, report: Report, spec: ProtocolSpec, parameters: Any
) -> tuple[Invariant, ...]:
    """Let the properties that hold for the protocol watch a run, from its beginning.

    `listen(kind, handler)` must call the handlers of a kind in the order in which they came.
    """
    return watch(applicable(spec, parameters), view, listen, report)


def watch(
    classes: tuple[type[Invariant], ...], view: View, listen: Listen, report: Report
) -> tuple[Invariant, ...]:
    """Let fresh invariants of these classes watch; they share one history."""
    history = History(view)
    invariants = tuple(cls(history, report) for cls in classes)
    # The history comes first, since the invariants ask it about the event that they handle.
    for kind, handler in handlers(history).items():
        listen(kind, handler)
    for invariant in invariants:
        for kind, handler in handlers(invariant).items():
            (history.judge if kind in JUDGED else listen)(kind, handler)
    return invariants
