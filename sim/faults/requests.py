"""The fault that strikes one request of a hosted service."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal, Self

from pydantic import Field, model_validator

from sim.faults.active import ActiveFault
from sim.faults.base import Fault
from sim.faults.network import around
from sim.faults.triggers import REQUEST_SENT
from sim.syntax.base import PositiveDuration
from sim.syntax.mistakes import Mistake
from sim.syntax.quantities import write_duration

if TYPE_CHECKING:
    from sim.kernel.kernel import Steps
    from sim.trace.records import FaultStarted


class Lose(Fault):
    """Lose one request that your own program sends, or its reply, by resetting the connection at both ends.

    Choose the request with `when` and the event `request_sent`. The program sees the same reset whether the
    request or the reply is lost, so it cannot know whether the server has executed the request.
    """

    example = "{when: {event: request_sent, request: SET leader, nth: 2}, lose: reply}"
    noun = "loss of a request or reply"
    category = "partition"
    heals = True
    lose: Literal["request", "reply"] = Field(
        description="what is lost: the request before it reaches the server (request), or the reply after "
        "the server has executed the request (reply)"
    )
    isolate_for: PositiveDuration | None = Field(
        None, description="after the reset, the sender reaches no other node for this long"
    )

    @model_validator(mode="after")
    def _has_a_request(self) -> Self:
        if self.when is None or self.when.event != REQUEST_SENT or self.delay or self.jitter:
            text = f"expected `when: {{event: {REQUEST_SENT}}}`, which selects the request, without a delay"
            raise Mistake(text).at("lose")
        return self

    @classmethod
    def why_no_duration(cls) -> str:
        """Return that the isolation has its own key."""
        return "expected isolate_for, which is how long the sender is isolated afterwards"

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "loss of the reply to `SET leader`"."""
        pattern = entry["when"].get("request")
        request = f"`{pattern}`" if pattern else "a request"
        lost = request if entry["lose"] == "request" else f"the reply to {request}"
        isolation = f", then isolation for {entry['isolate_for']}" if "isolate_for" in entry else ""
        return f"loss of {lost}{isolation}"

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 sent `DEL leader`, and a reset lost the reply"."""
        assert on.request is not None
        event = f"{on.request.node} sent `{on.request.text}`, and a reset lost the {self.lose}"
        if self.isolate_for is None:
            return event
        return f"{event}; {on.request.node} was then isolated for {write_duration(self.isolate_for)}"

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which has no end if nothing follows the sending of the request."""
        at_once = self.lose == "request" and self.isolate_for is None
        return replace(super().record(on), noun=f"loss of a {self.lose}", at_once=at_once)

    def begin(self, on: ActiveFault) -> Steps:
        """Reset the connection while the request is on its way, or when the reply arrives."""
        request = on.request
        assert request is not None
        if self.lose == "reply":
            arrival = on.env.event()
            request.instead_of_reply = arrival.succeed
            on.at_end(request.let_reply_pass)
            yield arrival
        client = request.connection
        server = on.world.nodes[client.peer].tcp.connections.get((request.node, client.id, False))
        for end in filter(None, (server, client)):
            end.fail("reset")
        if self.isolate_for is not None:
            on.cut(around((request.node,), tuple(on.world.nodes), "both"), "drop")
            yield on.env.wait(self.isolate_for)
