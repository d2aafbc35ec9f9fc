"""Viewstamped Replication: the primary rotates among the replicas, and a majority changes the view.

Source: Liskov and Cowling, "Viewstamped Replication Revisited", MIT-CSAIL-TR-2012-021: view changes (§4.2)
and recovery (§4.3). The log is omitted, because the view number alone determines the primary. The view number
is not persisted: a restarted replica asks the others for it, and does not participate until it has recovered.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from protocols.api import MS, Assumptions, Handler, NodeId, ProtocolSpec, message, parameter
from protocols.classic.base import Highest, Member, check_timeout, roles

NORMAL, VIEW_CHANGE, RECOVERING, STARTING = "normal", "view-change", "recovering", "starting"
SILENT = (RECOVERING, STARTING)


@dataclass(frozen=True, slots=True)
class ViewstampedParameters:
    """The settings of a group."""

    nodes: int = parameter(5, "count", "Number of replicas. 2f + 1 replicas tolerate f failures.", minimum=1)
    view_change_timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS),
        "duration_range",
        "How long a replica waits for the primary, or for a view change to complete, before it starts a "
        "change to the next view. Drawn from this range each time.",
        kind="election_timeout",
    )
    heartbeat_interval: int = parameter(
        50 * MS,
        "duration",
        "Interval between the primary's COMMIT messages. Must be shorter than the shortest "
        "view_change_timeout.",
        minimum=1,
        kind="heartbeat",
    )


def check(parameters: ViewstampedParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    return check_timeout("view_change_timeout", parameters.view_change_timeout, parameters.heartbeat_interval)


@message
class StartViewChange:
    """Proposes a change to this view to all replicas (§4.2, step 1)."""

    view: int


@message
class DoViewChange:
    """Informs the new view's primary that enough replicas have proposed the view (§4.2, step 2)."""

    view: int


@message
class StartView:
    """The new primary's announcement that the view has started (§4.2, step 3)."""

    view: int


@message
class Commit:
    """The heartbeat of an idle primary (§4.1, step 6)."""

    view: int


@message
class Recovery:
    """Sent by a restarted replica to learn the current view (§4.3, step 1)."""

    nonce: int


@message
class RecoveryResponse:
    """The view, and whether the sender is its primary (§4.3, step 2)."""

    view: int
    nonce: int
    is_primary: bool


@message
class Remembered:
    """Sent by a replica to itself; arrives once its start is durable, so that a restart triggers recovery."""


class Viewstamped(Member):
    """One incarnation of one replica. The term is the number of the view plus 1, since views begin at 0."""

    parameters: ViewstampedParameters

    def __init__(self, *given: Any) -> None:
        super().__init__(*given)
        self.faults = (len(self.members) - 1) // 2  # f
        self.incarnation = self.stored
        self.view = 0
        self.status = RECOVERING if self.incarnation else STARTING
        self.wanted_by: set[NodeId] = set()
        self.confirmed_by: set[NodeId] = set()
        self.responses: dict[NodeId, RecoveryResponse] = {}
        self._timer = self.host.timer("view change", self._on_timer)
        self.handlers: Mapping[type, Handler] = {
            StartViewChange: self.on_start_view_change,
            DoViewChange: self.on_do_view_change,
            StartView: self.on_start_view,
            Commit: self.on_start_view,
            Remembered: self.on_remembered,
            Recovery: self.on_recovery,
            RecoveryResponse: self.on_recovery_response,
        }

    def primary(self, view: int) -> NodeId:
        """Return the primary of a view, which is chosen round-robin (§4)."""
        return self.members[view % len(self.members)]

    def start(self) -> None:
        """Start in view 0, or start recovery after a crash."""
        self.host.save(Highest(self.incarnation + 1))
        self._reset()
        if self.status == RECOVERING:
            self.send_all(Recovery(self.incarnation))
        else:
            self.host.send(self.id, Remembered())

    def on_remembered(self, source: NodeId, message: Remembered) -> None:
        """Start participating, as the primary if first in the group. Ignore a message from before a crash."""
        if self.status != STARTING:
            return
        self.status = NORMAL
        if self.primary(0) == self.id:
            self._begin()

    def _on_timer(self) -> None:
        """Retry recovery, or start a view change because the primary or the last view change timed out."""
        self._reset()
        if self.status == RECOVERING:
            self.send_all(Recovery(self.incarnation))
        else:
            self.campaign()

    def campaign(self) -> None:
        """Start a change to the next view (§4.2, step 1)."""
        if self.status not in SILENT:
            self._want(self.view + 1)

    def _want(self, view: int) -> None:
        self.view, self.status = view, VIEW_CHANGE
        self.wanted_by, self.confirmed_by = set(), set()
        self.step_down("view change")
        self.heartbeat.cancel()
        self._reset()
        self.host.note("campaigned", view + 1)
        self.send_all(StartViewChange(view))
        self._confirm_if_wanted()

    def on_start_view_change(self, source: NodeId, message: StartViewChange) -> None:
        """Join the view change, and notify the new primary once f others have (§4.2, steps 1 and 2)."""
        if self._joins(message.view):
            self.wanted_by.add(source)
            self._confirm_if_wanted()

    def _joins(self, view: int) -> bool:
        """Join a change to a later view. Return whether this replica is now changing to `view`."""
        if self._is_late(view):
            return False
        if view > self.view:
            self._want(view)
        return self.status == VIEW_CHANGE

    def _confirm_if_wanted(self) -> None:
        if len(self.wanted_by) < self.faults:
            return
        primary = self.primary(self.view)
        if primary == self.id:
            self._confirmed(self.id)
        elif self.id not in self.confirmed_by:
            self.confirmed_by.add(self.id)
            self.host.send(primary, DoViewChange(self.view))

    def on_do_view_change(self, source: NodeId, message: DoViewChange) -> None:
        """Become the primary after f + 1 DoViewChange messages, including its own (§4.2, step 3)."""
        if self._joins(message.view):
            self._confirmed(source)

    def _confirmed(self, by: NodeId) -> None:
        self.confirmed_by.add(by)
        if len(self.confirmed_by) > self.faults and self.id in self.confirmed_by:
            self._begin()

    def _begin(self) -> None:
        self.status = NORMAL
        self._timer.cancel()
        self.lead(self.view + 1)
        self.send_all(StartView(self.view))
        self.heartbeat.set(self.parameters.heartbeat_interval)

    def heartbeat_message(self, term: int) -> Commit:
        """Return the primary's heartbeat (§4.1, step 6)."""
        return Commit(term - 1)

    def on_start_view(self, source: NodeId, message: StartView | Commit) -> None:
        """Follow the primary of that view (§4.2, step 5)."""
        if self._is_late(message.view) or self.leading == message.view + 1:
            return
        self.view, self.status = message.view, NORMAL
        self.heartbeat.cancel()
        self.follow(source, message.view + 1, "new view")
        self._reset()

    def _is_late(self, view: int) -> bool:
        """Return whether to ignore a message: its view is stale, or the replica is starting or recovering."""
        return self.status in SILENT or view < self.view

    # Recovery -------------------------------------------------------------------------------------

    def on_recovery(self, source: NodeId, message: Recovery) -> None:
        """Reply with the current view if this replica's status is normal (§4.3, step 2)."""
        if self.status == NORMAL:
            is_primary = self.leading is not None
            self.host.send(source, RecoveryResponse(self.view, message.nonce, is_primary))

    def on_recovery_response(self, source: NodeId, message: RecoveryResponse) -> None:
        """Finish recovery after f + 1 responses, including the latest view's primary (§4.3, step 3)."""
        if self.status != RECOVERING or message.nonce != self.incarnation:
            return
        self.responses[source] = message
        latest = max(response.view for response in self.responses.values())
        primary = self.responses.get(self.primary(latest))
        if len(self.responses) > self.faults and primary is not None and primary.is_primary:
            self.view, self.status = latest, NORMAL
            self.follow(self.primary(latest), latest + 1, "recovered")
            self._reset()

    def _reset(self) -> None:
        self.wait_between(self._timer, self.parameters.view_change_timeout)


SPEC = ProtocolSpec(
    name="viewstamped-replication",
    summary="Viewstamped Replication: the primary rotates, and a majority agrees on each view change",
    parameters=ViewstampedParameters,
    roles=roles(Viewstamped),
    quorum="to_serve",
    check=check,
    term_name="view",
    assume=lambda parameters: Assumptions(
        stable_storage=False, down_at_once=(parameters.nodes - 1) // 2
    ),  # f failures; a replica that lost its state counts as failed until it has recovered
)
