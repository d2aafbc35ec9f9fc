"""What `tune` makes of a ranking: whether the runs justify the best timeouts, and how to word the advice.

If the only fault is a dead leader, the shortest timeout always wins, although in production it also deposes
leaders that are merely slow. A timeout is therefore shortened only if the runs show what that costs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import permutations
from typing import NamedTuple

from analysis.confidence import bound_unseen
from analysis.render import Finding
from analysis.render.finding import MODEL_LIMIT
from analysis.summary.findings import UNTESTED, is_lack_of_evidence
from analysis.summary.goal import Goal
from analysis.summary.summary import Summary
from sim.trace.wording import join_words

LEADERS_LOST = Goal("leadership_lost")
_MESSAGES = Goal("messages_per_second")


class Untested(NamedTuple):
    """A timeout whose shorter values did no harm in any run.

    Attributes:
        parameter: Its name.
        short: The configuration that would have been recommended.
        long: The ranked configuration with the longest value. It is `short` if only the scenario's own
            value is longer.
    """

    parameter: str
    short: Summary
    long: Summary


def disqualification_for_tuning(summary: Summary) -> Finding | None:
    """Return why `tune` must not recommend a configuration: its `disqualification`, or any broken rule."""
    return summary.disqualification or next(
        (finding for finding in summary.findings if finding.is_broken_rule), None
    )


@dataclass(frozen=True)
class Tuning:
    """The advice on a grid of settings.

    Attributes:
        summaries: All configurations.
        ranked: Those that may be recommended.
        leading: Those of them that no other beats.
        goal: What is minimised.
        name: Returns the name of a configuration.
        is_identical: Whether all configurations had the same results, so that none can be recommended.
    """

    summaries: Sequence[Summary]
    ranked: Sequence[Summary]
    leading: Sequence[Summary]
    goal: Goal
    name: Callable[[Summary], str]
    is_identical: bool

    @cached_property
    def recommended(self) -> list[Summary]:
        """The leading configurations, the preferred one first, or none if a timeout is `untested`.

        In a tie the scenario's own settings are kept. Otherwise shorter timeouts are preferred, because they
        replace a dead leader sooner, unless nothing shows what they cost.
        """
        if self.is_identical:
            return []
        justified = [summary for summary in self.leading if not self._find_untested(summary)]
        return sorted(
            justified,
            key=lambda summary: (not summary.candidate.is_own, [*summary.candidate.timeouts.values()]),
        )

    @property
    def untested(self) -> Untested | None:
        """The timeout because of which nothing is recommended, if there is one."""
        return None if self.recommended else next(filter(None, map(self._find_untested, self.leading)), None)

    def _find_untested(self, short: Summary) -> Untested | None:
        for name, value in short.candidate.timeouts.items():
            long = max(
                (short, *self._along(name, short)), key=lambda summary: summary.candidate.timeouts[name]
            )
            longest = max(long.candidate.timeouts[name], short.candidate.own_timeouts.get(name, 0))
            if value < longest and not self._shows_cost(name):
                return Untested(name, short, long)
        return None

    def _along(self, name: str, summary: Summary) -> list[Summary]:
        """Return the ranked configurations that differ from one in this timeout, and in nothing unrelated."""
        return [other for other in self.ranked if _differs_in(name, summary, other)]

    def _shows_cost(self, name: str) -> bool:
        return any(
            _differs_in(name, short, long)
            and short.candidate.timeouts[name] < long.candidate.timeouts[name]
            and self._fares_worse(short, long)
            for short, long in permutations(self.summaries, 2)
        )

    def _fares_worse(self, ours: Summary, theirs: Summary) -> bool:
        """Return whether our runs had harm that theirs had not, or had more of it."""
        if LEADERS_LOST.is_worse(ours, theirs) or self.goal.is_worse(ours, theirs):
            return True
        return _harms(ours) > _harms(theirs)

    def findings(self) -> Iterator[Finding]:
        """Yield why nothing is recommended, or the caveats of the recommendation."""
        if untested := self.untested:
            fields = {"parameter": untested.parameter, "best": self.name(untested.short)}
            yield Finding("short-timeout-untested", fields | {"goal": self.goal.label})
        if not self.recommended:
            return
        best = self.recommended[0]
        most_stable = min(self.ranked, key=lambda summary: LEADERS_LOST.value(summary) or 0)
        if LEADERS_LOST.is_worse(best, most_stable):
            ours, theirs = LEADERS_LOST.value(best), LEADERS_LOST.value(most_stable)
            stability = {"ours": ours, "theirs": theirs, "other": self.name(most_stable)}
            yield Finding("less-stable", stability, place=self.name(best))
        yield from self._edges(best)
        rate = bound_unseen(best.runs)
        yield Finding("limits-of-advice", {"count": best.runs, "rate": rate}, place=self.name(best))
        if best.setting("fencing") == "unfenced":
            yield Finding("unfenced-store")

    def _edges(self, best: Summary) -> Iterator[Finding]:
        """Yield each timeout for which the goal was still improving at the end of the grid."""
        for name, value in best.candidate.timeouts.items():
            tried = [
                summary.candidate.timeouts[name]
                for summary in self.summaries
                if _differs_in(name, best, summary)
            ]
            along = self._along(name, best)
            if along and all(self.goal.is_worse(summary, best) for summary in along):
                if value < min(tried):
                    yield Finding("best-at-edge", {"parameter": name, "edge": "shortest"})
                elif value > max(tried):
                    yield Finding("best-at-edge", {"parameter": name, "edge": "longest"})

    def advice(self) -> str:
        """Return the setting, what it gains and costs against each alternative, and under which faults."""
        best, *tied = self.recommended
        verb = "Keep" if best.candidate.is_own else "Set"
        sentences = [f"{verb} {self.name(best)}. Its {self.goal.label} is {self.goal.text(best)}."]
        if tied:
            sentences.append(f"There is no significant difference to {join_words([*map(self.name, tied)])}.")
        sentences += [self._against(best, other) for other in self._alternatives(best)]
        sentences += self._on_messages(best)
        if _is_longer_than_own(best) and not best.times("failover_time"):
            sentences.append("A longer timeout also delays a failover, which these runs did not measure.")
        if faults := best.candidate.faults:
            sentences.append(f"This holds under these faults: {'; '.join(faults)}.")
        else:
            sentences.append("The scenario has no faults.")
        return " ".join(sentences)

    def _on_messages(self, best: Summary) -> Iterator[str]:
        """Yield a sentence if the best setting sends far more messages than another, which no goal counts."""
        quietest = min(self.ranked, key=lambda summary: _MESSAGES.value(summary) or 0)
        ours, theirs = _MESSAGES.value(best), _MESSAGES.value(quietest)
        if ours and theirs and ours >= 2 * theirs:
            yield f"It sends {ours / theirs:.1f} times as many messages as {self.name(quietest)}."

    def _alternatives(self, best: Summary) -> list[Summary]:
        """Return the scenario's own settings, and the next better and the next worse by the goal."""
        others = [summary for summary in self.summaries if summary not in self.recommended]
        others.sort(key=lambda summary: self.goal.value(summary) or 0)
        ruled_out = [other for other in others if other not in self.ranked]
        better = [other for other in ruled_out if self.goal.is_worse(best, other)]
        own = [other for other in others if other.candidate.is_own]
        worse = [other for other in others if other in self.ranked]
        return list(dict.fromkeys((*own, *(better[-1:] or ruled_out[:1]), *worse[:1])))

    def _against(self, best: Summary, other: Summary) -> str:
        """Return a sentence on how an alternative compares with the recommended configuration."""
        name = f"The present {self.name(other)}" if other.candidate.is_own else self.name(other)
        figure = "an unknown value" if self.goal.value(other) is None else self.goal.cell(other)
        lost = f"({LEADERS_LOST.text(other)} per run instead of {LEADERS_LOST.text(best)})"
        clauses = []
        if LEADERS_LOST.is_worse(other, best):
            clauses.append(f"loses more leaders {lost}")
        elif LEADERS_LOST.is_worse(best, other):
            clauses.append(f"loses fewer leaders {lost}")
        if finding := disqualification_for_tuning(other):
            verb = "was not tested because of" if is_lack_of_evidence(finding) else "is ruled out by"
            clauses.append(f"{verb} {finding.title}")
        elif avoided := [
            finding.title for finding in other.findings if finding.code in _harms(other) - _harms(best)
        ]:
            clauses.append(f"has a warning of {avoided[0]}")
        if clauses and (self.goal.is_worse(best, other) or LEADERS_LOST.is_worse(best, other)):
            return f"{name} gives {figure}, but {join_words(clauses)}."
        return f"{name} {join_words([f'gives {figure}', *clauses])}."


def _differs_in(name: str, ours: Summary, theirs: Summary) -> bool:
    """Return whether two configurations differ in this timeout, and in no varied setting but timeouts."""
    timeouts = ours.candidate.timeouts
    if ours.protocol != theirs.protocol or name not in timeouts.keys() & theirs.candidate.timeouts:
        return False
    # A whole block or a preset changes several settings at once, which cannot be told apart.
    related = {
        "protocol",
        "protocol.preset",
        "timeout",
        "protocol.timeout",
        *(f"protocol.{timeout}" for timeout in timeouts),
    }
    differing = [path.split(".")[:2] for path, value in ours.varied.items() if theirs.varied[path] != value]
    return timeouts[name] != theirs.candidate.timeouts[name] and {*map(".".join, differing)} <= related


def _harms(summary: Summary) -> set[str]:
    """Return the codes of the serious findings that say what went wrong in the runs."""
    found = (finding for finding in summary.findings if finding.is_serious and not finding.is_broken_rule)
    return {
        finding.code
        for finding in found
        if finding.code not in (*UNTESTED, MODEL_LIMIT) and finding.verdict != "inconclusive"
    }


def _is_longer_than_own(summary: Summary) -> bool:
    candidate = summary.candidate
    return any(candidate.timeouts.get(name, 0) > own for name, own in candidate.own_timeouts.items())
