"""What a user's file can say, and what it is told where it is wrong."""

from __future__ import annotations

import importlib.util

import pytest

import leadersim
from leadersim.loading import from_dict
from sim.errors import UserError
from sim.run import excerpt, simulate
from sim.trace.records import Crashed, Damaged
from tests.sim.hosted.lock import paying
from tests.sim.hosted.test_locks import CUT, scenario


def test_stale_writes_of_a_service_are_counted_with_their_line() -> None:
    """Each call of `pay` is a write. A leader that stands still for 20 s pays on when it wakes up."""
    result = leadersim.run(scenario("PAYING", [{"at": "20s", "pause": "leader", "for": "20s"}]))
    stale = [record for record in result.records if type(record) is Damaged]

    assert stale
    assert len(stale) == result.metrics["stale_writes"]
    assert all("tests/sim/hosted/lock.py:" in each.detail and " in paying" in each.detail for each in stale)


def test_a_program_that_ends_is_started_again() -> None:
    """As by a supervisor: cut off, `reacquire` raises in the end, and the leader leaves."""
    result = leadersim.run(scenario("PAYING", CUT))
    ended = [record.cause for record in result.records if type(record) is Crashed]

    assert ended
    assert all(cause.startswith("ended by ") for cause in ended)
    assert result.metrics["leader_changes"] == 1


def test_a_service_that_never_runs_shows_its_traceback() -> None:
    """Else the run would only say that nobody led."""
    with pytest.raises(
        UserError, match=r"(?s)no node ever became leader.*lock.py.*RuntimeError: no configuration"
    ):
        leadersim.run(scenario("FAILING", []))


def test_a_store_cannot_refuse_leaders_without_tokens() -> None:
    """redis-py's lock has none, so a fence would be an invention."""
    fenced = scenario("THREAD", CUT) | {"workload": {"name": "external-store", "fenced": True}}

    with pytest.raises(UserError, match="fencing tokens"):
        leadersim.run(fenced)


def test_a_function_within_a_function_is_refused() -> None:
    """Each node imports the service anew, by its name."""

    def inner() -> None:
        """Be out of reach."""

    with pytest.raises(UserError, match="top-level function"):
        leadersim.service(inner)


def test_without_greenlet_it_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    """A plain install has no greenlet, and needs none for anything else."""
    monkeypatch.setattr("sim.hosted.find_spec", lambda name: name != "greenlet" or None)
    assert importlib.util.find_spec("greenlet")

    with pytest.raises(UserError, match=r'pip install "PATH_OF_THE_CHECKOUT\[services\]"'):
        leadersim.service(paying)


def test_an_excerpt_is_a_part_of_the_same_run() -> None:
    """`play` and reports magnify a moment of a service by it."""
    ready = from_dict(scenario("THREAD", CUT))
    whole = simulate(ready, 1, "full").details
    part = excerpt(ready, 1, 20 * 10**9, 21 * 10**9)

    assert part
    assert part == [each for each in whole if 20 * 10**9 <= each.at_ns <= 21 * 10**9]
