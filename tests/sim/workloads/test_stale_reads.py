"""Which reads are stale, and what happens if that cannot be told."""

from dataclasses import dataclass, replace

import pytest

import leadersim
from protocols.api import MS, Reply
from sim.kernel.kernel import Steps
from sim.workloads.client import Client, RetryingClient, workload
from sim.workloads.stale_reads import Register


@pytest.mark.parametrize(
    ("second_began", "read_began", "value", "overwriter"),
    [
        (20, 31, "old", "c2"),
        (20, 31, "new", None),
        (20, 30, "old", None),  # operations that touch are concurrent
        (10, 31, "old", None),  # the writes may have taken effect in either order
        (20, 11, None, "c1"),
        (20, 5, None, None),
    ],
)
def test_a_read_is_stale_only_if_its_value_was_certainly_overwritten(
    second_began: int, read_began: int, value: str | None, overwriter: str | None
) -> None:
    register = Register()
    register.begin_write("c1", "old", 0)
    register.confirm("old", 10)
    register.begin_write("c2", "new", second_began)
    register.confirm("new", 30)

    assert register.find_overwriter(value, read_began) == overwriter


def test_a_write_with_an_unknown_outcome_may_take_effect_late() -> None:
    register = Register()
    register.begin_write("c1", "unanswered", 0)
    register.begin_write("c2", "new", 20)
    register.confirm("new", 30)

    assert register.find_overwriter("unanswered", 40) is None


@dataclass(frozen=True)
class NoParameters:
    pass


def toggle(client: Client, parameters: NoParameters) -> Steps:
    """Write the same two values again and again, and read them."""
    for value in (1, 2) * 10:
        yield client.execute("put", "key", value)
        yield client.execute("get", "key")
        yield client.sleep(100 * MS)


TOGGLE = workload(toggle, NoParameters)


@pytest.mark.parametrize(
    ("expect", "status"),
    [({}, "inconclusive"), ({"stale_reads": 0}, "inconclusive"), ({"stale_reads": ">= 0"}, "pass")],
)
def test_reads_that_cannot_be_judged_leave_the_run_inconclusive(
    expect: dict[str, object], status: str
) -> None:
    result = leadersim.run(
        {"duration": "2s", "protocol": "raft", "workload": f"{__name__}:TOGGLE", "expect": expect}
    )

    assert result.metrics["stale_reads"] is None
    assert result.verdict.status == status


def test_a_read_of_a_value_that_nobody_wrote_fails_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    on_reply = RetryingClient.on_reply

    def corrupt(client: RetryingClient, source: str, reply: Reply) -> None:
        on_reply(client, source, replace(reply, value="garbage"))

    monkeypatch.setattr(RetryingClient, "on_reply", corrupt)
    reader = {"name": "database-primary", "reads": "50%"}

    assert leadersim.run({"duration": "1s", "protocol": "raft", "workload": reader}).verdict.status == "fail"
