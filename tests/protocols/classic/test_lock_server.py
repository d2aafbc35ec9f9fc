"""The lock server and its clients, sentence by sentence.

Sources: Gray and Cheriton, "Leases", SOSP 1989; Kleppmann, "How to do distributed locking", 2016; Burrows,
"The Chubby lock service", OSDI 2006, §2.4; client-go, ReleaseOnCancel.
"""

from typing import Any

import pytest

from protocols.api import SECOND
from protocols.classic.lock_server import (
    SPEC,
    Acquire,
    AcquireReply,
    Available,
    Freed,
    Granted,
    Release,
    Released,
    Renew,
    RenewReply,
    Watch,
)
from protocols.common.image import Image
from tests.support.lease_solo import Solo

A, B = (1, 1), (2, 1)


def server(image: Image | None = None, **settings: Any) -> Solo:
    return Solo(SPEC, "s1", image, **settings)


def acquire(owner: str, request: tuple[int, int], notify: bool = False) -> Acquire:
    return Acquire(request, owner, 30 * SECOND, notify)


def granted(solo: Solo, owner: str, request: tuple[int, int]) -> bool:
    solo.sent()
    solo.receive(acquire(owner, request), owner)
    return bool(solo.only_sent().granted)


def test_one_holds_the_lock_until_its_lease_is_over() -> None:
    """Leases: the holder has control during the term of the lease."""
    solo = server()
    assert granted(solo, "n1", A)
    solo.pass_time(30 * SECOND - 1)
    assert not granted(solo, "n2", B)
    solo.pass_time(1)
    assert granted(solo, "n2", (2, 2))


def test_tokens_rise_with_every_grant() -> None:
    """Kleppmann: a number that increases every time a client acquires the lock."""
    solo = server()
    tokens = []
    for number in range(1, 4):
        solo.receive(acquire(f"n{number}", (number, 1)), f"n{number}")
        tokens.append(solo.only_sent().token)
        solo.pass_time(30 * SECOND)

    assert tokens == [1, 2, 3]


def test_a_grant_is_durable_before_it_is_told() -> None:
    """Chubby §2.4: a later holder has a higher number, whatever crashes in between."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")

    assert solo.saves_and_sends() == [Granted, AcquireReply]


def test_a_repeated_request_gets_the_same_grant_and_does_not_extend_the_lease() -> None:
    """Requests are idempotent by their names."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    first = solo.only_sent()
    solo.pass_time(10 * SECOND)
    solo.receive(acquire("n1", A), "n1")
    assert solo.only_sent() == first
    solo.pass_time(20 * SECOND)

    assert granted(solo, "n2", B)


def test_a_late_copy_of_an_older_request_is_granted_nothing() -> None:
    """A late message must not take a lock that its sender has released."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    solo.receive(Release((1, 2), solo.only_sent().token), "n1")

    assert not granted(solo, "n1", A)


def test_a_renewal_begins_the_lease_again() -> None:
    """Leases: a lease may be extended."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    solo.pass_time(20 * SECOND)
    solo.sent()
    solo.receive(Renew((1, 2), 1), "n1")
    assert solo.only_sent() == RenewReply((1, 2), True)
    solo.pass_time(29 * SECOND)

    assert not granted(solo, "n2", B)


@pytest.mark.parametrize(("token", "after_s"), [(1, 30), (2, 10)])
def test_an_expired_lease_or_that_of_another_holder_is_not_renewed(token: int, after_s: int) -> None:
    """Once a lease has ended, another contender may hold the lock."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    solo.pass_time(after_s * SECOND)
    solo.sent()
    solo.receive(Renew((1, 2), token), "n1")

    assert solo.only_sent() == RenewReply((1, 2), False)


@pytest.mark.parametrize(("token", "free"), [(1, True), (2, False)])
def test_only_the_holder_of_the_token_releases(token: int, free: bool) -> None:
    """An old holder must not take the lock from the next one."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    solo.receive(Release((1, 2), token), "n1")

    assert granted(solo, "n2", B) == free


def test_a_release_is_durable_before_it_is_told() -> None:
    """A restart must not bring a released lease back."""
    solo = server()
    solo.receive(acquire("n1", A), "n1")
    solo.sent()
    solo.receive(Release((1, 2), 1), "n1")

    assert solo.saves_and_sends() == [Freed, Released]


def _crashed(durable: str) -> Image:
    image = Image()
    if durable != "nothing":
        image.apply(Granted(4, "n1", A, 30 * SECOND))
    return image


@pytest.mark.parametrize("durable", ["table", "token", "nothing"])
def test_a_restarted_server_waits_for_the_longest_lease(durable: str) -> None:
    """Leases: after a crash the server delays until the leases it had granted are over."""
    solo = server(_crashed(durable), durable=durable)
    solo.pass_time(30 * SECOND - 1)
    assert not granted(solo, "n2", B)
    solo.pass_time(1)

    assert granted(solo, "n2", (2, 2))


@pytest.mark.parametrize(("durable", "renewed"), [("table", True), ("token", False)])
def test_the_holder_renews_at_a_restarted_server_that_knows_it(durable: str, renewed: bool) -> None:
    """A durable table saves the wait; the token alone keeps the order."""
    solo = server(_crashed(durable), durable=durable)
    solo.receive(Renew((1, 2), 4), "n1")

    assert solo.only_sent() == RenewReply((1, 2), renewed)


def test_tokens_rise_across_a_restart() -> None:
    """Kleppmann: the token is never used again."""
    solo = server(_crashed("token"), durable="token")
    solo.pass_time(30 * SECOND)
    solo.receive(acquire("n2", B), "n2")

    assert solo.only_sent().token == 5


def test_the_longest_waiting_is_told_first_that_the_lock_is_free() -> None:
    """The server notifies one waiter, so that they do not all ask at once."""
    solo = server(waiters="notify")
    for number in (1, 2, 3):
        solo.receive(acquire(f"n{number}", (number, 1), notify=True), f"n{number}")
    solo.sent()
    solo.receive(Release((1, 2), 1), "n1")

    assert solo.sent() == [Available((2, 1)), Released((1, 2))]


def test_waiters_are_told_when_a_lease_runs_out() -> None:
    """The holder did not release the lock; its lease ended."""
    solo = server(waiters="notify")
    solo.receive(acquire("n1", A, notify=True), "n1")
    solo.receive(acquire("n2", B, notify=True), "n2")
    solo.sent()
    solo.fire("expiry")

    assert solo.sent() == [Available(B)]


def test_a_contender_that_watches_a_free_lock_is_told_at_once() -> None:
    """A release between the refusal and the watch must not be missed."""
    solo = server(waiters="notify")
    solo.receive(Watch(B, "n2"), "n2")

    assert solo.sent() == [Available(B)]


# The client ---------------------------------------------------------------------------------------


def client(**settings: Any) -> Solo:
    return Solo(SPEC, "n1", **settings)


def holder(**settings: Any) -> Solo:
    """Return a client that was granted token 7, a second after it had asked."""
    solo = client(**settings)
    solo.fire()
    asked = solo.only_sent()
    solo.pass_time(SECOND // 2)
    solo.receive(AcquireReply(asked.request, True, "n1", 7))
    return solo


def test_a_lease_counts_from_the_send_and_ends_early_by_the_margin() -> None:
    """Leases: the term that a client counts on is shortened by the time on the way and the clocks."""
    solo = holder(rate_bound=0.01)
    assert solo.leadership_changes() == [7]
    validity = 30 * SECOND * 99 // 101
    assert solo.process.valid_until == solo.host.now_ns - SECOND // 2 + validity


def test_a_lease_counted_from_the_reply_ends_late() -> None:
    """`validity_from: reply` shows this common mistake."""
    early, late = holder(), holder(validity_from="reply", unsafe=True)

    assert late.process.valid_until - early.process.valid_until == SECOND // 2


def test_the_holder_renews_after_a_third_of_the_lease() -> None:
    """A lease of 30 s is renewed after 10 s."""
    solo = holder()
    solo.sent()
    assert solo.fire() == 10 * SECOND
    assert isinstance(solo.only_sent(), Renew)


def test_a_renewal_counts_from_its_own_send() -> None:
    """The time until the reply is lost to the holder."""
    solo = holder()
    solo.sent()
    solo.fire()
    asked, sent = solo.only_sent(), solo.host.now_ns
    solo.pass_time(SECOND // 2)
    solo.receive(RenewReply(asked.request, True))

    assert solo.process.valid_until == sent + solo.process.parameters.validity


def test_a_refused_renewal_ends_the_leadership() -> None:
    """The server has given the lock to another contender, or may do so."""
    solo = holder()
    solo.sent()
    solo.fire()
    solo.receive(RenewReply(solo.only_sent().request, False))

    assert "not renewed" in solo.leadership_changes()


def test_an_unanswered_renewal_is_tried_again_while_the_lease_lasts() -> None:
    """The holder waits a second for the reply, and another second before it tries again."""
    solo = holder()
    solo.sent()
    solo.fire()
    first = solo.only_sent()
    solo.fire()
    solo.fire()
    second = solo.only_sent()

    assert isinstance(second, Renew)
    assert second.request != first.request
    assert solo.process.leads() == 7


def test_a_wall_clock_set_back_prolongs_a_lease_that_is_measured_on_it() -> None:
    """The setting is refused without `unsafe` for this reason."""
    solo = holder(client_clock="wall", unsafe=True)
    solo.pass_time(29 * SECOND)
    solo.host.wall_ns -= 20 * SECOND
    solo.pass_time(10 * SECOND)

    assert solo.process.leads() == 7


def test_the_news_that_the_lock_is_free_does_not_pass_for_an_answer() -> None:
    """`Available` may overtake the refusal of the same request."""
    solo = client(waiters="notify")
    solo.fire()
    asked = solo.only_sent()
    solo.receive(Available(asked.request))
    assert solo.sent() == []
    solo.receive(AcquireReply(asked.request, False, "n2", 3))

    assert isinstance(solo.only_sent(), Watch)


def test_a_restarted_client_is_not_taken_for_a_late_copy_of_its_old_requests() -> None:
    """The serial numbers of a restarted client begin again at 1, in a new session."""
    solo = server()
    assert granted(solo, "n1", (1, 5))
    solo.pass_time(30 * SECOND)
    assert granted(solo, "n1", (9, 1))
    solo.pass_time(30 * SECOND)
    assert granted(solo, "n1", (9, 3))
    solo.pass_time(30 * SECOND)

    assert not granted(solo, "n1", (9, 2))


def test_a_refused_release_is_not_saved() -> None:
    solo = server()
    assert granted(solo, "n1", A)
    solo.receive(Release((2, 2), 7), "n2")

    assert solo.saves_and_sends() == [Released]


def test_a_restarted_server_waits_for_a_lease_that_is_longer_than_its_own_ttl() -> None:
    solo = server(Image(Granted(4, "n1", A, 90 * SECOND)))
    solo.pass_time(90 * SECOND - 1)

    assert not granted(solo, "n2", B)


@pytest.mark.parametrize(("freed_token", "is_free"), [(4, True), (3, False)])
def test_a_restarted_server_waits_unless_its_last_grant_was_released(freed_token: int, is_free: bool) -> None:
    solo = server(Image(Granted(4, "n1", A, 30 * SECOND), Freed(freed_token)))

    assert granted(solo, "n2", B) == is_free


def test_the_timer_of_a_lease_is_set_to_the_time_that_is_left() -> None:
    solo = holder()
    solo.fire("lease end")

    assert solo.host.now_ns == solo.process.valid_until
    assert solo.leadership_changes() == [7, "expired"]


@pytest.mark.parametrize(("is_answered", "pause_s"), [(True, 10), (False, 1)])
def test_a_failed_renewal_is_retried_sooner_than_a_successful_one(is_answered: bool, pause_s: int) -> None:
    solo = holder()
    solo.sent()
    solo.fire()
    if is_answered:
        solo.receive(RenewReply(solo.only_sent().request, True))
    else:
        solo.fire()

    assert solo.fire() == pause_s * SECOND


def test_a_holder_that_resigns_releases_the_lock_and_waits_before_it_asks_again() -> None:
    solo = holder()
    solo.sent()
    solo.process.resign()
    solo.fire("resignation")
    assert solo.process.leads() is None
    release = solo.only_sent()
    assert release == Release(release.request, 7)
    solo.receive(Released(release.request))

    assert solo.sent() == []
    assert solo.fire() == solo.process.parameters.poll_interval
