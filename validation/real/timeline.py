"""Turns what was observed in a trial into availability, election time and overlap.

This restates leadersim's definitions without using its code, so that a mistake there cannot cancel out.
All times are seconds of the wall clock.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

# As in the demo's scenarios, a trial lasts 15 s and its fault comes after 1 s.
BEFORE_FAULT_S = 1
AFTER_FAULT_S = 14
DEADLINE_S = 1
"""A write has failed unless it is acknowledged within this time."""
RESOLUTION_S = 0.0002


@dataclass(slots=True)
class Write:
    began_s: float
    acknowledged_s: float = math.inf


@dataclass(frozen=True, slots=True, order=True)
class RoleChange:
    at_s: float
    host: int
    is_leading: bool


@dataclass(frozen=True, slots=True)
class Timeline:
    """What happened in one trial.

    A leader that is dead or paused cannot report that it no longer leads. The old leader therefore does not
    count as leader from the fault until `disabled_until_s`, whatever it last reported.
    """

    fault_s: float
    old_leader: int
    disabled_until_s: float
    changes: Sequence[RoleChange]
    writes: Sequence[Write]

    @property
    def start_s(self) -> float:
        return self.fault_s - BEFORE_FAULT_S

    @property
    def end_s(self) -> float:
        return self.fault_s + AFTER_FAULT_S

    def was_healthy_before(self) -> bool:
        """Return whether there was one leader before the fault, and a write had just succeeded."""
        leaders_before = self._count_leaders()[self._instants() < self.fault_s]
        has_served = any(self.fault_s - 0.5 < at_s < self.fault_s for at_s in self._successes())
        return has_served and bool(np.all(leaders_before == 1))

    def election_s(self) -> float:
        """Return the time from the fault until a node became leader, which is infinite if none did."""
        for change in sorted(self.changes):
            if change.is_leading and self.fault_s < change.at_s <= self.end_s:
                return change.at_s - self.fault_s
        return math.inf

    def overlap_s(self) -> float:
        """Return for how long more than one node led."""
        return float(np.count_nonzero(self._count_leaders() > 1) * RESOLUTION_S)

    def availability(self) -> float:
        """Return the fraction of the trial in which there was a leader, and the client was not failing.

        The client is failing from the beginning of a failed write until the next success.
        """
        instants = self._instants()
        is_down = self._count_leaders() == 0
        successes = self._successes()
        for write in self.writes:
            # The outcome of a later write is unknown, because the trial ends before its deadline.
            is_decided = self.start_s <= write.began_s < self.end_s - DEADLINE_S
            if is_decided and not self._has_succeeded(write):
                recovered_s = min((at_s for at_s in successes if at_s > write.began_s), default=self.end_s)
                is_down |= (write.began_s <= instants) & (instants < recovered_s)
        return 1 - float(is_down.mean())

    def _has_succeeded(self, write: Write) -> bool:
        return write.acknowledged_s <= min(write.began_s + DEADLINE_S, self.end_s)

    def _successes(self) -> list[float]:
        return [write.acknowledged_s for write in self.writes if self._has_succeeded(write)]

    def _instants(self) -> NDArray[np.float64]:
        return self.start_s + np.arange(0, BEFORE_FAULT_S + AFTER_FAULT_S, RESOLUTION_S, dtype=np.float64)

    def _count_leaders(self) -> NDArray[np.int64]:
        """Return the number of leaders at each of the instants."""
        instants = self._instants()
        is_leading = {change.host: np.zeros(len(instants), bool) for change in self.changes}
        for change in sorted(self.changes):
            is_leading[change.host][instants >= change.at_s] = change.is_leading
        is_disabled = (self.fault_s <= instants) & (instants < self.disabled_until_s)
        is_leading[self.old_leader][is_disabled] = False
        counts: NDArray[np.int64] = np.sum(list(is_leading.values()), axis=0)
        return counts
