"""Viewstamped Replication: the members take turns; the view changes when a majority wants the next one.

Liskov and Cowling, "Viewstamped Replication Revisited", MIT-CSAIL-TR-2012-021: view changes (§4.2) and
recovery (§4.3). The log is left out, since only the number of the view decides which member leads. That
number is not on disk: a member that restarts asks the others for it, and is silent until it knows.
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

    nodes: int = parameter(5, "count", "Number of replicas, 2f + 1 for f failures.", minimum=1)
    view_change_timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS),
        "duration_range",
        "A replica wants the next view after this much silence, or if a view change takes longer.",
        kind="election_timeout",
    )
    heartbeat_interval: int = parameter(
        50 * MS, "duration", "How often the primary sends COMMIT.", minimum=1, kind="heartbeat"
    )


def check(parameters: ViewstampedParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    return check_timeout("view_change_timeout", parameters.view_change_timeout, parameters.heartbeat_interval)


@message
class StartViewChange:
    """To all: the sender wants this view (§4.2, step 1)."""

    view: int


@message
class DoViewChange:
    """To the primary of the view: enough members want it (§4.2, step 2)."""

    view: int


@message
class StartView:
    """From the new primary to all: the view has begun (§4.2, step 3)."""

    view: int


@message
class Commit:
    """From the primary to all, when there is nothing else to send (§4.1, step 6)."""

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
    """To itself: the disk remembers now that this replica has run, so that it would recover after a crash."""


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
        """Return the primary of a view: the members take turns (§4)."""
        return self.members[view % len(self.members)]

    def start(self) -> None:
        """Begin in view 0; after a crash, ask which view it is."""
        self.host.save(Highest(self.incarnation + 1))
        self._reset()
        if self.status == RECOVERING:
            self.send_all(Recovery(self.incarnation))
        else:
            self.host.send(self.id, Remembered())

    def on_remembered(self, source: NodeId, message: Remembered) -> None:
        """Take part, as the primary if this is the first one; the word may be from before a crash."""
        if self.status != STARTING:
            return
        self.status = NORMAL
        if self.primary(0) == self.id:
            self._begin()

    def _on_timer(self) -> None:
        """Want the next view: the primary is silent, or the view change takes too long."""
        self._reset()
        if self.status == RECOVERING:
            self.send_all(Recovery(self.incarnation))
        else:
            self.campaign()

    def campaign(self) -> None:
        """Want the next view (§4.2, step 1)."""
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
        """Want the view too; once f others want it, tell its primary (§4.2, steps 1 and 2)."""
        if self._joins(message.view):
            self.wanted_by.add(source)
            self._confirm_if_wanted()

    def _joins(self, view: int) -> bool:
        """Want a later view too; return whether this replica is changing to that view."""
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
        """Lead with f + 1 of these, the own one included (§4.2, step 3)."""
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

    def sign_of_life(self, term: int) -> Commit:
        """Return what the primary sends at each interval (§4.1, step 6)."""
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
        """Return whether to ignore a message: its view is over, or this replica does not know the view."""
        return self.status in SILENT or view < self.view

    # Recovery -------------------------------------------------------------------------------------

    def on_recovery(self, source: NodeId, message: Recovery) -> None:
        """Answer if this replica knows which view it is (§4.3, step 2)."""
        if self.status == NORMAL:
            is_primary = self.leading is not None
            self.host.send(source, RecoveryResponse(self.view, message.nonce, is_primary))

    def on_recovery_response(self, source: NodeId, message: RecoveryResponse) -> None:
        """Take part again with f + 1 answers, one from the primary of the latest view (§4.3, step 3)."""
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
    summary="Viewstamped Replication: members take turns, and a majority wants the next view",
    parameters=ViewstampedParameters,
    roles=roles(Viewstamped),
    check=check,
    term_name="view",
    assume=lambda parameters: Assumptions(
        stable_storage=False, down_at_once=(parameters.nodes - 1) // 2
    ),  # f; a replica that lost its memory takes part again when it knows the view
)
