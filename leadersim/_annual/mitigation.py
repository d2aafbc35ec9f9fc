"""Choose the settings to recommend from reruns of the same incidents: `leadersim year --halve`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from leadersim._annual.estimator import Change

HALVED, ELIMINATED, LEAST = -0.45, -0.999, 0.05
"""The relative changes that count as halving and as eliminating a figure, and the least that counts."""


@dataclass(frozen=True, slots=True)
class Trial:
    """The effect of one setting on the incidents of a year.

    Attributes:
        setting: The change, as `--set` takes it.
        cost: Its drawback, in words.
        changes: The change of each figure, or None if that cannot be estimated.
        remaining: The topics of the serious findings that the incidents have with it.
        objection: Why it must not be recommended, or "".
        fails: Whether an incident still has a disqualifying finding, such as stale writes.
        notices: The protocol's remarks that the setting adds, such as that the program uses another value.
    """

    setting: str
    cost: str
    changes: dict[str, Change | None]
    remaining: tuple[str, ...] = ()
    objection: str = ""
    fails: bool = False
    notices: tuple[str, ...] = ()

    def effect(self, figure: str) -> float:
        """Return the relative change of a figure, or 0 if it is negligible or may be chance."""
        change = self.changes[figure]
        return change.fraction if change and abs(change.fraction) > max(change.error, LEAST) else 0.0


def recommended(trials: Sequence[Trial], figure: str) -> list[Trial]:
    """Return the most `helpful` of the trials with which no incident fails."""
    return helpful([trial for trial in trials if not trial.fails], figure)


def helpful(trials: Sequence[Trial], figure: str) -> list[Trial]:
    """Return the cheapest trial that eliminates a figure and the cheapest that halves it, or else the best.

    `trials` are ordered by cost. The result is empty if none helps without an objection.
    """
    helping = [trial for trial in trials if trial.effect(figure) < 0 and not trial.objection]
    firsts = (next((t for t in helping if t.effect(figure) <= limit), None) for limit in (ELIMINATED, HALVED))
    chosen = {trial.setting: trial for trial in firsts if trial}
    return [*chosen.values()] or sorted(helping, key=lambda trial: trial.effect(figure))[:1]
