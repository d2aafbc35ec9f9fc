"""Puts into words the violations that do not count as bugs, because the run had broken an assumption.

They must stay visible. A broken assumption excuses every later violation, even one that it did not cause, so
a pause of 1 ms can hide a real bug. A reader who is told how long the pause was can notice that.
"""

from collections.abc import Iterator, Sequence
from operator import attrgetter

from analysis.formatting import format_duration, format_value
from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.render.finding import EXCUSED, Finding
from analysis.verdict.check import CheckResult
from analysis.verdict.problems import fails_because_of, fails_by_default
from sim.trace.records import BrokenAssumption, Paused, Violated

_NOUNS = {"exclusive_leadership": "stepping down late", "stale_write": "a stale write"}
_CAUSES = {
    "clock_rate": "clock drift",
    "clock_error": "a clock error",
    "pause": "a pause",
    "delay": "a message delay",
    "lost_state": "lost state",
    "": "the scenario",
}
"""What has broken an assumption, by the key of `must_tolerate` that can cover it."""


def find_excused_violations(facts: Facts, checks: Sequence[CheckResult]) -> Iterator[Finding]:
    """Yield a finding for each excuse, unless the run fails anyway for the violations that it excuses."""
    excused = []
    for violation in facts.of(Violated):
        if not fails_by_default(violation) and not fails_because_of(checks, violation.property):
            excused.append(violation)

    examples = [_choose_example(alike, facts) for alike in group_by(excused, attrgetter("property")).values()]
    by_reason = group_by(examples, lambda violation: _describe_excuses(violation, facts))
    for because, alike in by_reason.items():
        fields = {
            "properties": [violation.property for violation in alike],
            "excuse": alike[0].broken_assumption,
            "causes": sorted({_CAUSES[broken.key] for broken in alike[0].excuses}),
            "what": ", and ".join(map(_describe_violation, alike)),
            "because": because,
        }
        yield Finding(EXCUSED, fields)


def _choose_example(violations: Sequence[Violated], facts: Facts) -> Violated:
    """Return the violation that led to the longest split brain, or else the first.

    The reader takes the excuse for that of the split brain. The first violation may be a harmless one:

        1 s n1 paused    4 s n2 leads    13 s n1 resumes, and steps down    32 s n3 leads beside n2, for 4 s
    """
    if longest := max(facts.split_brain, key=attrgetter("duration_ns"), default=None):
        for violation in reversed(violations):
            if violation.at_ns <= longest.from_ns and set(violation.nodes) <= set(longest.nodes):
                return violation
    return violations[0]


def name_violation(property: str) -> str:
    """Return what a sentence calls a violation of a property, such as "stepping down late"."""
    return _NOUNS.get(property, f"a violation of {property}")


def _describe_violation(violation: Violated) -> str:
    if violation.property == "exclusive_leadership":
        old, new = violation.nodes
        return f"{old} had not stepped down when {new} took over"
    return f"{name_violation(violation.property)} occurred"


def _describe_excuses(violation: Violated, facts: Facts) -> str:
    """Return the words that follow "because"."""
    clauses = [_describe_excuse(broken, violation, facts) for broken in violation.excuses]
    text = "; also, ".join(clauses)
    if all(broken.key for broken in violation.excuses):
        text += " (see `must_tolerate`)"
    return text


def _describe_excuse(broken: BrokenAssumption, violation: Violated, facts: Facts) -> str:
    if not broken.where:  # it is not a limit, so there are no numbers to compare
        return broken.text

    where = broken.where
    measured = format_duration(broken.measured)
    limit = f"at most {format_duration(broken.assumed)}"
    match broken.key:
        case "pause":
            event = _describe_pause(broken, violation, facts)
            limit = limit if broken.assumed else "no pauses"
        case "clock_rate":
            event = f"{where}'s clock drifted by {format_value(broken.measured / 1000, 'ppm')}"
            limit = f"at most {format_value(broken.assumed / 1000, 'ppm')}"
        case "clock_error":
            event = f"{where}'s clock was off by {measured}"
        case _:
            event = f"a message from {where.replace('>', ' to ')} took {measured}"
    return f"{event}, and {facts.start.protocol} assumes {limit}"


def _describe_pause(broken: BrokenAssumption, violation: Violated, facts: Facts) -> str:
    """Return the longest pause that had begun by the time of a violation, with its whole length.

    If the first node of the violation, such as the old leader, was paused for too long, that pause is chosen.
    """
    candidates = [(False, broken.measured, broken.where, format_duration(broken.measured))]
    for pause in facts.timeline.interruptions:
        if type(pause.start) is not Paused or pause.from_ns > violation.at_ns:
            continue
        to_ns = facts.duration_ns if pause.to_ns is None else pause.to_ns
        length = format_duration(to_ns - pause.from_ns)
        if pause.to_ns is None:
            length = f"at least {length}"
        elif to_ns < violation.at_ns and violation.property == "exclusive_leadership":
            # Such a pause may not be the cause. A stale write, by contrast, always follows its pause.
            length += " earlier in the run"
        was_too_long = min(to_ns, violation.at_ns) - pause.from_ns > broken.assumed
        is_involved = pause.node in violation.nodes[:1]
        if was_too_long and (is_involved or pause.node == broken.where):
            candidates.append((is_involved, to_ns - pause.from_ns, pause.node, length))
    _, _, node, length = max(candidates)
    return f"{node} was paused for {length}"
