"""The list of invariants, and their subscription to the events of a run.

Those in `GENERIC` apply to every protocol; the log invariants among them never fire if a protocol reports no
log events. Those in `OPT_IN` apply only to protocols that list them among their guarantees (`ProtocolSpec`).
"""

from collections.abc import Callable

from protocols.api import ProtocolSpec
from sim.errors import UserError
from sim.invariants import leadership, log, programs, sessions
from sim.invariants.base import FILTERED_KINDS, Handler, History, Invariant, Report, View, list_handled_kinds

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
OPT_IN: tuple[type[Invariant], ...] = (
    leadership.ExclusiveLeadership,
    leadership.TokenOrder,
    leadership.ReadLease,
    leadership.TermOrigin,
    leadership.AnswerOrigin,
    log.SameMembers,
    log.NeedlessTruncation,
    log.DurableAcknowledgement,
    sessions.PrimaryOrder,
    sessions.EphemeralLifetime,
    sessions.SessionLifetime,
    programs.UncaughtException,
)

CHECKED_ELSEWHERE = {
    "convergence": "A leader is serving soon after all faults are healed (`liveness`).",
    "progress": "Every contender can still become leader after all faults (`liveness: each_must_lead`).",
    "lasting_split": "Once all faults are healed, any split brain eventually ends.",
    "left_behind": "Once all faults are healed, every member eventually has all committed entries.",
    "unfinished_change": "Once all faults are healed, any membership change eventually finishes.",
    "step_down": "An isolated leader steps down (`liveness: isolate`), if the protocol guarantees that.",
    "stability": "The leader does not change while there are no faults (`liveness: steady`).",
    "exclusive_work": "The functions in a service's `writes` run on one node at a time, or are fenced.",
    "leader_writes": "Only the latest leader of a service sends writes, except to initialise the store.",
    "linearizability": (
        "The client history is linearizable: each operation appears to take effect at one instant between "
        "its call and its return (Herlihy and Wing, 1990). `fuzz` checks this for protocols that guarantee "
        "it. An ordinary run looks only for stale reads, unless you add `expect: "
        "{violations.linearizability: 0}`."
    ),
}
"""The properties that `sim.guarantees.liveness`, hosted services and the analysis (linearizability) check."""
OF_OWN_WRITES = ("exclusive_work", "leader_writes")
"""The properties that are checked only for a service with `writes`."""
OF_LIVENESS = {
    **dict.fromkeys(("convergence", "lasting_split", "left_behind", "unfinished_change"), "within"),
    "progress": "each_must_lead",
    "step_down": "isolate",
    "stability": "steady",
}
"""The properties of the liveness check, and the key of `liveness:` without which each is not checked."""
OF_LOGS = (
    *(cls.name for cls in GENERIC if cls.__module__ == log.__name__),
    "left_behind",
    "unfinished_change",
)
"""The properties that are about a replicated log, apart from those in `OPT_IN`."""
PROPERTIES = {
    cls.name: (cls.__doc__ or "").partition("\n")[0] for cls in (*GENERIC, *OPT_IN)
} | CHECKED_ELSEWHERE
"""A one-line description of every checked property, by the name that its violations carry."""


def find_applicable(spec: ProtocolSpec, parameters: object) -> tuple[type[Invariant], ...]:
    """Return the invariants that apply to a protocol with these parameters.

    Raises:
        UserError: The protocol names a guarantee that is not a known property.
    """
    guarantees = spec.guarantees_for(parameters)
    unknown = {*guarantees, *spec.find_unguaranteed(parameters)} - PROPERTIES.keys()
    if unknown:
        names = ", ".join(sorted(unknown))
        raise UserError(
            f"{spec.name} guarantees unknown properties: {names}; see `leadersim show properties`"
        )
    return GENERIC + tuple(cls for cls in OPT_IN if cls.name in guarantees)


def attach(
    classes: tuple[type[Invariant], ...], view: View, listen: Listen, report: Report
) -> tuple[Invariant, ...]:
    """Create one invariant of each class, and subscribe it to the events of a run that has not started.

    `listen(kind, handler)` registers a handler. Handlers of one kind must be called in the order of
    registration.
    """
    history = History(view)
    invariants = tuple(cls(history, view, report) for cls in classes)
    # The history subscribes first, because invariants query it about the event that they are handling.
    for kind in list_handled_kinds(History):
        listen(kind, getattr(history, f"on_{kind}"))
    for invariant in invariants:
        cls: type = type(invariant)
        for kind in list_handled_kinds(cls):
            subscribe = history.subscribe if kind in FILTERED_KINDS else listen
            subscribe(kind, getattr(invariant, f"on_{kind}"))
    return invariants
