"""The DynamoDB lock client, sentence by sentence.

Source: awslabs/amazon-dynamodb-lock-client, README.md and AmazonDynamoDBLockClient.java.
"""

from __future__ import annotations

from typing import Any

import pytest

from protocols.api import MS, SECOND
from protocols.lease.dynamodb import SPEC, GetItem, ItemReply, LockItem, PutItem, PutReply, Stored
from tests.support.lease_solo import Solo


def client(**settings: Any) -> Solo:
    solo = Solo(SPEC, **settings)
    solo.rest()
    return solo


def item(version: int, owner: str = "n2") -> LockItem:
    return LockItem(owner, 20 * SECOND, version, 0)


def sees(solo: Solo, found: LockItem | None) -> Any:
    """Let it read that item; return what it asks for then, None if nothing."""
    asked = solo.asked()
    assert isinstance(asked, GetItem)
    solo.hear(ItemReply(asked.request, found))
    sent = solo.sent()
    return sent[0] if sent else None


def holder() -> Solo:
    solo = client()
    asked = sees(solo, None)
    solo.hear(PutReply(asked.request, True))
    return solo


def test_a_lock_that_does_not_exist_is_put_if_there_is_still_none() -> None:
    """The condition is attribute_not_exists."""
    asked = sees(client(), None)

    assert isinstance(asked, PutItem)
    assert asked.expected is None


def test_the_version_is_announced_before_it_is_put() -> None:
    """A fence by compare-and-set needs the owner that was known before the acquisition."""
    solo = client()
    solo.hear(ItemReply(solo.asked().request, None))
    version, asked = solo.announced()

    assert asked.item.record_version_number == version


def test_a_lock_is_stolen_when_its_version_has_not_changed_for_its_lease() -> None:
    """README: it waits for the lease duration and checks whether the version number is the same."""
    solo = client()
    assert sees(solo, item(5)) is None
    waited, asked = 0, None
    while asked is None:
        waited += solo.rest()
        asked = sees(solo, item(5))

    assert isinstance(asked, PutItem)
    assert asked.expected == 5
    assert 20 * SECOND < waited <= 21 * SECOND


def test_a_changed_version_is_waited_for_anew() -> None:
    """The holder is alive: it sends heartbeats."""
    solo = client(additional_time_to_wait=60 * SECOND)
    for version in range(1, 60):
        assert sees(solo, item(version)) is None
        solo.rest()


def test_a_put_that_fails_its_condition_is_no_lock() -> None:
    """ConditionalCheckFailedException: another contender was faster."""
    solo = client()
    solo.hear(PutReply(sees(solo, None).request, False))

    assert solo.beliefs() == []


def test_a_heartbeat_changes_the_version_if_it_is_still_the_own_one() -> None:
    """sendHeartbeat, every 5 s."""
    solo = client()
    first = sees(solo, None)
    solo.hear(PutReply(first.request, True))
    solo.sent()
    solo.host.script.fractions.append(0.5)
    assert solo.rest() == 5 * SECOND
    beat = solo.asked()

    assert beat.expected == first.item.record_version_number
    assert beat.item.record_version_number != beat.expected


def test_the_lock_counts_from_the_send_of_the_last_write() -> None:
    """lastUpdateOfLock is taken before updateItem."""
    solo = holder()
    solo.sent()
    solo.rest()
    sent, asked = solo.host.now_ns, solo.asked()
    solo.pass_time(300 * MS)
    solo.hear(PutReply(asked.request, True))

    assert solo.process.valid_until == sent + 20 * SECOND


def test_heartbeats_are_sent_at_a_fixed_rate() -> None:
    """run: the background thread sleeps for the heartbeat period minus the time that the heartbeat took."""
    solo = holder()
    solo.sent()
    solo.rest()
    solo.pass_time(2 * SECOND)
    solo.hear(PutReply(solo.asked().request, True))

    assert solo.rest() == 3 * SECOND


def test_a_stolen_lock_is_lost_with_the_next_heartbeat() -> None:
    """Another contender acquired it."""
    solo = holder()
    solo.sent()
    solo.rest()
    solo.hear(PutReply(solo.asked().request, False))

    assert "stolen" in solo.beliefs()


def test_a_released_lock_is_deleted_if_it_is_still_the_own_one() -> None:
    """deleteLockOnRelease, with the own version as the condition."""
    solo = Solo(SPEC, hold_for=SECOND)
    solo.rest()
    first = sees(solo, None)
    solo.hear(PutReply(first.request, True))
    solo.sent()
    solo.rest()
    asked = solo.asked()

    assert (asked.item, asked.expected) == (None, first.item.record_version_number)


@pytest.mark.parametrize(("expected", "ok"), [(5, True), (4, False), (None, False)])
def test_the_table_writes_under_a_condition_and_durably(expected: int | None, ok: bool) -> None:
    """The ConditionExpression compares the version."""
    solo = Solo(SPEC, "s1")
    solo.hear(PutItem((1, 1), item(5), None), "n1")
    assert solo.order() == [Stored, PutReply]
    solo.hear(PutItem((2, 1), item(6), expected), "n2")

    assert solo.asked().ok == ok
