"""A process emits trace events with one call, or with a function prepared for a frequent kind."""

from typing import Any

import pytest

from protocols.api import NOTES
from protocols.testing import Noted, RecordingHost
from tests.support.world import World


@pytest.mark.parametrize("kind", sorted(NOTES))
def test_a_noter_says_what_a_note_says(kind: str) -> None:
    """A noter of any kind reaches the listeners that subscribed before and after it was made."""
    world = World().start()
    host, heard = world.probes["n1"].host, []

    def listener(*told: Any) -> None:
        heard.append(told)

    members = ("n1", "n2"), ("n1",), ()  # the run itself reads these
    values = members if kind == "membership" else tuple(range(len(NOTES[kind])))
    world.cluster.trace.listen(kind, listener)
    note = host.noter(kind)
    note(*values)
    host.note(kind, *values)
    world.cluster.trace.listen(kind, listener)
    note(*values)

    assert heard == [("n1", *values)] * 4


def test_a_recording_host_records_what_a_noter_says() -> None:
    host = RecordingHost("n1")
    host.note("truncated", 3)
    host.noter("truncated")(3)

    assert [Noted("truncated", (3,))] * 2 == host.take()
