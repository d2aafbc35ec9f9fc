"""The contender of the lease, rule by rule. Other lease protocols inherit most of these from `Contender`.

Source: Gray and Cheriton, "Leases", SOSP 1989.
"""

from collections.abc import Callable
from typing import Any

import pytest

from protocols.api import MS, SECOND, Refused, Stop
from protocols.common.script import Script, Sleep
from protocols.lease.base import Contender
from protocols.lease.lease import SPEC, Claim, Extend, Overwrite, Row, RowReply, Select, Surrender
from protocols.testing import FollowedNow, RecordingHost, Sent, group_of
from tests.support.lease_solo import Solo

TTL = 30 * SECOND
RENEW_INTERVAL = 10 * SECOND
POLL_INTERVAL = 2 * SECOND
REQUEST_TIMEOUT = 3 * SECOND
TERM = 7


def contender(**settings: Any) -> Solo:
    """Return n1, which has sent its first request at time 0.

    It has no safety margins, so its lease lasts the full TTL.
    """
    usual = {
        "ttl": TTL,
        "renew_interval": RENEW_INTERVAL,
        "poll_interval": POLL_INTERVAL,
        "request_timeout": REQUEST_TIMEOUT,
        "rate_bound": 0.0,
        "clock_error": 0,
    }
    solo = Solo(SPEC, "n1", None, **(usual | settings))
    solo.fire()
    return solo


def answer(solo: Solo, changed: bool, owner: str | None = "n1", term: int = TERM) -> None:
    """Answer the request that the contender has just sent."""
    solo.receive(reply_to(solo.only_sent(), changed, owner, term))


def reply_to(statement: Any, changed: bool, owner: str | None = "n1", term: int = TERM) -> RowReply:
    return RowReply(statement.request, changed, Row(owner, term, 0))


def holder(**settings: Any) -> Solo:
    """Return n1, which has acquired the lease at time 0."""
    solo = contender(**settings)
    answer(solo, True)
    assert solo.leadership_changes() == [TERM]
    return solo


def renewing(**settings: Any) -> Solo:
    """Return a holder that has just sent its first renewal."""
    solo = holder(**settings)
    solo.fire()
    return solo


def expire(solo: Solo) -> None:
    """Let the holder's lease run out."""
    solo.pass_time(solo.process.valid_until - solo.process.clock())
    solo.host.timers["lease end"].fire()


# Acquiring ----------------------------------------------------------------------------------------


def test_contenders_start_at_a_random_point_of_the_poll_interval() -> None:
    host = RecordingHost("n1")
    host.script.fractions += [0, 0.25]  # the first draw is for the request IDs
    parameters = SPEC.parameters(poll_interval=POLL_INTERVAL)
    role = SPEC.roles[0]

    role.create(host, group_of(SPEC, parameters), parameters, role.storage()).start()

    assert host.timers["script"].after_ns == POLL_INTERVAL // 4


def test_a_contender_claims_the_row_in_its_own_name_and_does_not_lead_before_the_reply() -> None:
    solo = contender()

    claim = solo.only_sent()

    assert claim == Claim(claim.request, "n1", TTL, None)
    assert solo.process.leads() is None


def test_a_successful_claim_makes_a_leader_whose_fencing_token_is_the_term_of_the_row() -> None:
    solo = contender()

    answer(solo, True, term=12)

    assert solo.process.leads() == 12
    assert solo.notes("leader_known") == [("n1", 12)]


def standby() -> Solo:
    """Return n1, which has found the lease taken and has just sent its second claim."""
    solo = contender()
    answer(solo, False, owner="n2")
    assert solo.fire() == 0  # the first wait is random, and this host always draws the lowest value
    return solo


@pytest.mark.parametrize("is_answered", [True, False], ids=["refused", "timed out"])
def test_a_failed_claim_is_repeated_after_the_poll_interval(is_answered: bool) -> None:
    solo = standby() if is_answered else contender()
    if is_answered:
        answer(solo, False, owner="n2")
    else:
        solo.fire()
    assert solo.leadership_changes() == []

    assert solo.fire() == POLL_INTERVAL
    assert isinstance(solo.only_sent(), Claim)


def test_a_waiting_contender_reports_each_new_leader_once() -> None:
    solo = contender()
    reported = []
    for owner, term in [("n2", 3), ("n2", 3), ("n2", 4), (None, 4), ("n3", 4)]:
        answer(solo, False, owner, term)
        reported += solo.notes("leader_known")
        solo.fire()

    assert reported == [("n2", 3), ("n2", 4), ("n3", 4)]


def test_a_late_reply_to_an_earlier_claim_is_ignored() -> None:
    """The lease of the earlier claim began earlier, so the contender would overestimate what is left."""
    solo = contender()
    first = solo.only_sent()
    solo.fire()
    solo.fire()

    solo.receive(reply_to(first, True))

    assert solo.leadership_changes() == []


def test_a_reply_to_the_previous_process_of_a_restarted_contender_is_ignored() -> None:
    solo = contender()
    session, serial = solo.only_sent().request

    solo.receive(RowReply((session + 1, serial), True, Row("n1", TERM, 0)))

    assert solo.leadership_changes() == []


def test_a_refused_claim_makes_no_leader_even_if_the_row_names_this_node() -> None:
    solo = contender()

    answer(solo, False, owner="n1")

    assert solo.leadership_changes() == []


def test_a_restarted_contender_does_not_reuse_its_request_ids() -> None:
    ids = set()
    for fraction in (0.25, 0.5):
        host = RecordingHost("n1")
        host.script.fractions.append(fraction)
        ids.add(Asker(host).next_request())

    assert len(ids) == 2


def test_select_then_update_overwrites_a_free_row_with_the_next_term() -> None:
    solo = contender(method="select-then-update", unsafe=True)
    select = solo.only_sent()
    assert isinstance(select, Select)
    solo.pass_time(SECOND)
    solo.receive(reply_to(select, True, owner="n2", term=3))
    overwrite = solo.only_sent()
    assert overwrite == Overwrite(overwrite.request, "n1", 4, TTL, None)

    solo.receive(reply_to(overwrite, True, term=4))

    assert solo.process.leads() == 4
    assert solo.process.valid_until == SECOND + TTL


def test_select_then_update_leaves_a_held_row_alone() -> None:
    solo = contender(method="select-then-update", unsafe=True)

    answer(solo, False, owner="n2")

    assert solo.sent() == []
    assert solo.process.leads() is None


@pytest.mark.parametrize("answers", [0, 1], ids=["SELECT times out", "UPDATE times out"])
def test_select_then_update_makes_no_leader_after_a_timeout(answers: int) -> None:
    solo = contender(method="select-then-update", unsafe=True)
    for _ in range(answers):
        answer(solo, True, owner=None)

    solo.fire()

    assert solo.leadership_changes() == []
    assert solo.fire() == POLL_INTERVAL


# How long the lease lasts -------------------------------------------------------------------------


@pytest.mark.parametrize(("validity_from", "starts_at"), [("send", 0), ("reply", 500 * MS)])
def test_a_lease_counts_from_the_request_and_not_from_the_reply(validity_from: str, starts_at: int) -> None:
    solo = contender(validity_from=validity_from)
    solo.pass_time(500 * MS)

    answer(solo, True)

    assert solo.process.valid_until == starts_at + TTL
    assert solo.host.timers["lease end"].after_ns == starts_at + TTL - 500 * MS


def test_each_claim_counts_its_lease_from_its_own_request() -> None:
    solo = standby()
    answer(solo, False, owner="n2")
    solo.fire()

    answer(solo, True)

    assert solo.process.valid_until == POLL_INTERVAL + TTL


def test_a_holder_subtracts_its_safety_margins_from_the_lease() -> None:
    """30 s shrink to 18 s for 25% drift. Then come the pause of 1 s, and twice the clock error of 2 s."""
    solo = holder(rate_bound=0.25, pause_bound=SECOND, clock_error=2 * SECOND)

    assert solo.process.valid_until == 13 * SECOND


def test_a_holder_checks_its_clock_even_if_the_expiry_timer_has_not_fired() -> None:
    """After a pause, the application may ask whether it leads before the timer runs."""
    solo = holder()
    solo.pass_time(TTL - 1)
    assert solo.process.leads() == TERM

    solo.pass_time(1)

    assert solo.process.leads() is None


def test_a_holder_steps_down_when_its_lease_expires() -> None:
    solo = holder()

    expire(solo)

    assert solo.leadership_changes() == ["expired"]


def test_a_renewal_that_is_granted_after_the_holder_stepped_down_does_not_bring_it_back() -> None:
    solo = renewing(request_timeout=2 * TTL)
    renewal = solo.only_sent()
    expire(solo)
    assert solo.leadership_changes() == ["expired"]

    solo.receive(reply_to(renewal, True))

    assert solo.process.leads() is None
    assert solo.leadership_changes() == []


def test_a_second_lease_expires_like_the_first() -> None:
    solo = holder()
    expire(solo)
    answer(solo, True, term=TERM + 1)
    assert solo.leadership_changes() == [TERM + 1]

    assert solo.fire("lease end") == TTL
    assert solo.leadership_changes() == ["expired"]


def test_a_holder_whose_lease_has_expired_claims_the_row_at_once() -> None:
    solo = holder()

    expire(solo)

    assert isinstance(solo.only_sent(), Claim)


@pytest.mark.parametrize(("delay_ns", "changes"), [(TTL - 1, [TERM]), (TTL, [])])
def test_a_lease_that_has_expired_before_the_reply_makes_no_leader(delay_ns: int, changes: object) -> None:
    solo = contender()
    solo.pass_time(delay_ns)

    answer(solo, True)

    assert solo.leadership_changes() == changes


def test_setting_the_wall_clock_back_does_not_extend_a_lease() -> None:
    solo = holder()
    solo.host.wall_ns -= 20 * SECOND

    solo.fire("lease end")

    assert solo.leadership_changes() == ["expired"]


def test_with_client_time_setting_the_wall_clock_back_extends_a_lease() -> None:
    solo = holder(time="client", unsafe=True)
    solo.host.wall_ns -= 1
    solo.fire("lease end")
    assert solo.leadership_changes() == []

    assert solo.fire("lease end") == 1
    assert solo.leadership_changes() == ["expired"]


@pytest.mark.parametrize("method", ["update", "select-then-update"])
def test_with_client_time_each_statement_carries_the_wall_clock(method: str) -> None:
    solo = contender(time="client", method=method, unsafe=True)
    statement = solo.only_sent()
    while not isinstance(statement, Extend):
        assert statement.now == solo.host.wall_ns
        solo.host.wall_ns += SECOND
        solo.receive(reply_to(statement, True))
        if solo.process.leads():
            solo.fire()
        statement = solo.only_sent()

    assert statement.now == solo.host.wall_ns


# Renewing -----------------------------------------------------------------------------------------


def test_a_holder_renews_its_term_after_each_renew_interval() -> None:
    solo = holder()
    for _ in range(2):
        assert solo.fire() == RENEW_INTERVAL
        renewal = solo.only_sent()
        assert renewal == Extend(renewal.request, "n1", TERM, TTL, None)
        solo.receive(reply_to(renewal, True))

    assert solo.leadership_changes() == []


@pytest.mark.parametrize(("validity_from", "late_ns"), [("send", 0), ("reply", 500 * MS)])
def test_a_renewed_lease_counts_from_the_renewal_request(validity_from: str, late_ns: int) -> None:
    solo = renewing(validity_from=validity_from)
    solo.pass_time(500 * MS)

    answer(solo, True)

    assert solo.process.valid_until == RENEW_INTERVAL + late_ns + TTL
    assert solo.host.timers["lease end"].after_ns == late_ns + TTL - 500 * MS


@pytest.mark.parametrize(
    ("owner", "term"),
    [("n2", TERM + 1), ("n1", TERM + 1), ("n1", TERM), (None, 0)],
    ids=["taken over", "claimed again by a delayed request", "expired in the database", "deleted"],
)
def test_a_refused_renewal_ends_the_leadership_at_once(owner: str | None, term: int) -> None:
    solo = renewing()

    answer(solo, False, owner, term)

    assert solo.process.leads() is None
    assert solo.leadership_changes() == ["not renewed"]
    assert solo.host.timers["lease end"].after_ns is None


def test_a_contender_whose_renewal_was_refused_claims_the_row_at_once() -> None:
    solo = renewing()

    answer(solo, False)

    assert isinstance(solo.only_sent(), Claim)


def test_an_unanswered_renewal_neither_extends_nor_ends_the_lease() -> None:
    solo = renewing()

    solo.fire()

    assert solo.process.leads() == TERM
    assert solo.process.valid_until == TTL


@pytest.mark.parametrize(("poll_s", "retry_s"), [(2, 2), (15, 10)])
def test_an_unanswered_renewal_is_retried_after_the_shorter_interval(poll_s: int, retry_s: int) -> None:
    solo = renewing(poll_interval=poll_s * SECOND)
    solo.sent()
    solo.fire()

    assert solo.fire() == retry_s * SECOND
    assert isinstance(solo.only_sent(), Extend)


def test_a_holder_keeps_retrying_until_its_lease_expires() -> None:
    """Each attempt takes 3 s to time out, and the next follows 2 s later."""
    solo = holder()
    attempts_s = []
    while solo.host.now_ns < TTL - POLL_INTERVAL:
        solo.fire()
        assert isinstance(solo.only_sent(), Extend)
        attempts_s.append(solo.host.now_ns // SECOND)
        solo.fire()

    assert attempts_s == [10, 15, 20, 25]
    assert solo.process.leads() == TERM


def test_a_successful_retry_extends_the_lease_and_restores_the_renew_interval() -> None:
    solo = renewing()
    solo.fire()
    solo.sent()
    solo.fire()

    answer(solo, True)

    assert solo.process.valid_until == RENEW_INTERVAL + REQUEST_TIMEOUT + POLL_INTERVAL + TTL
    assert solo.fire() == RENEW_INTERVAL


@pytest.mark.parametrize("is_renewed", [True, False])
def test_the_reply_to_a_renewal_of_another_term_is_ignored(is_renewed: bool) -> None:
    solo = holder()

    assert solo.process.settle(TERM - 1, is_renewed, 2 * TTL) is False
    assert solo.process.leads() == TERM
    assert solo.process.valid_until == TTL


# Releasing ----------------------------------------------------------------------------------------


def resign(solo: Solo) -> None:
    solo.process.resign()
    assert solo.fire("resignation") == 0


def terminate(solo: Solo) -> list[str]:
    """Send SIGTERM. The returned list gets an entry when the process is ready to exit."""
    exits: list[str] = []
    solo.receive(Stop(lambda: exits.append("exit")))
    return exits


@pytest.mark.parametrize("hold_for", [0, 60 * SECOND])
@pytest.mark.parametrize(
    ("leave", "report"),
    [(resign, FollowedNow("released", released=True)), (terminate, FollowedNow("stopped"))],
)
def test_a_holder_stops_leading_before_it_releases(
    hold_for: int, leave: Callable[[Solo], object], report: FollowedNow
) -> None:
    """Otherwise a successor could acquire the lease while the old holder still leads."""
    solo = holder(hold_for=hold_for)

    leave(solo)

    first, second = (effect for effect in solo.host.take() if isinstance(effect, FollowedNow | Sent))
    assert first == report
    assert isinstance(second, Sent)
    assert second.message == Surrender(second.message.request, "n1", TERM)
    assert solo.process.leads() is None
    assert solo.host.timers["lease end"].after_ns is None


def test_a_resignation_during_the_election_is_not_postponed_by_hold_for() -> None:
    """An application may resign as soon as it is told that it leads, before the tenure has begun."""
    solo = contender()
    solo.process.lead(TERM)
    solo.process.resign()

    solo.process.begin_tenure(60 * SECOND)

    assert solo.process.is_tenure_over()


def test_a_renewal_that_arrives_just_after_a_resignation_does_not_cancel_it() -> None:
    solo = renewing()
    solo.process.resign()

    answer(solo, True)

    assert solo.fire() == 0
    assert isinstance(solo.only_sent(), Surrender)


@pytest.mark.parametrize("is_answered", [True, False], ids=["answered", "timed out"])
def test_a_holder_that_has_resigned_waits_before_it_claims_again(is_answered: bool) -> None:
    solo = holder()
    resign(solo)

    if is_answered:
        answer(solo, True, owner=None)
    else:
        solo.sent()
        solo.fire()

    assert solo.sent() == []
    assert solo.fire() == POLL_INTERVAL


def test_a_resignation_does_not_carry_over_to_the_next_term() -> None:
    solo = holder()
    resign(solo)
    answer(solo, True, owner=None)
    solo.fire()
    answer(solo, True, term=TERM + 1)

    assert solo.fire() == RENEW_INTERVAL
    assert isinstance(solo.only_sent(), Extend)


@pytest.mark.parametrize("is_refused", [True, False], ids=["renewal refused", "lease expired"])
def test_hold_for_starts_again_after_a_lease_was_lost(is_refused: bool) -> None:
    solo = holder(hold_for=35 * SECOND)
    if is_refused:
        solo.fire()
        answer(solo, False)
    else:
        expire(solo)
    answer(solo, True, term=TERM + 1)

    for _ in range(3):
        assert solo.fire() == RENEW_INTERVAL
        answer(solo, True, term=TERM + 1)

    assert solo.fire() == 5 * SECOND


def test_a_resignation_does_not_wait_for_an_outstanding_renewal() -> None:
    solo = renewing()
    solo.sent()

    resign(solo)

    assert solo.fire() == 0
    assert isinstance(solo.only_sent(), Surrender)


def test_a_contender_that_does_not_lead_has_nothing_to_resign() -> None:
    solo = contender()

    solo.process.resign()

    assert solo.host.timers["resignation"].after_ns is None


def test_a_lease_that_expires_just_before_the_resignation_is_not_released() -> None:
    solo = holder()
    solo.process.resign()
    expire(solo)

    solo.fire("resignation")

    assert solo.sent() == []
    assert solo.fire() == POLL_INTERVAL


def test_hold_for_counts_from_the_acquisition_and_not_from_the_last_renewal() -> None:
    solo = contender(hold_for=15 * SECOND)
    solo.pass_time(SECOND)
    answer(solo, True)
    solo.fire()
    answer(solo, True)

    assert solo.fire() == 5 * SECOND
    assert isinstance(solo.only_sent(), Surrender)


def test_hold_for_also_ends_the_wait_before_a_retry() -> None:
    solo = renewing(hold_for=14 * SECOND)
    solo.fire()
    solo.sent()

    assert solo.fire() == SECOND
    assert isinstance(solo.only_sent(), Surrender)


def test_hold_for_and_resign_use_the_monotonic_clock_even_with_client_time() -> None:
    solo = contender(hold_for=5 * SECOND, time="client", unsafe=True)
    solo.host.wall_ns += 20 * SECOND
    answer(solo, True)
    assert not solo.process.is_tenure_over()
    assert solo.host.timers["script"].after_ns == 5 * SECOND

    solo.process.resign()

    assert solo.process.is_tenure_over()


def test_a_holder_that_is_stopped_during_a_renewal_releases_and_ignores_that_renewal() -> None:
    solo = renewing()
    renewal = solo.only_sent()
    exits = terminate(solo)
    assert isinstance(solo.only_sent(), Surrender)

    solo.receive(reply_to(renewal, True))

    assert solo.process.leads() is None
    assert exits == []


@pytest.mark.parametrize("is_answered", [True, False], ids=["answered", "timed out"])
def test_a_stopping_holder_exits_only_after_its_release(is_answered: bool) -> None:
    solo = holder()
    exits = terminate(solo)
    assert exits == []

    if is_answered:
        answer(solo, True, owner=None)
    else:
        solo.fire()

    assert exits == ["exit"]
    assert solo.host.timers["script"].after_ns is None


def test_a_stopping_contender_that_does_not_lead_exits_at_once() -> None:
    solo = contender()
    claim = solo.only_sent()

    assert terminate(solo) == ["exit"]
    assert solo.sent() == []
    solo.receive(reply_to(claim, True))
    assert solo.process.leads() is None


def test_without_release_on_stop_a_contender_does_not_handle_sigterm() -> None:
    assert Stop not in contender(release_on_stop=False).process.handlers


# Contenders that do not use TCP -------------------------------------------------------------------


class Asker(Contender):
    """Sends one request, and keeps the outcome."""

    replies = (RowReply, Select)

    def run(self) -> Script:
        self.outcome: object = "pending"
        self.request = Select(self.next_request(), None)
        self.outcome = yield self.call("s1", self.request, SECOND, but=Select)


def started_asker() -> Asker:
    asker = Asker(RecordingHost("n1"))
    asker.start()
    return asker


def test_a_call_ends_with_the_reply_that_has_its_request_id_and_an_accepted_class() -> None:
    asker = started_asker()
    reply = reply_to(asker.request, True)

    asker.handlers[Select]("s1", asker.request)
    asker.handlers[RowReply]("s1", reply)

    assert asker.outcome == reply


def test_a_call_fails_at_once_if_the_server_is_not_running() -> None:
    asker = started_asker()

    asker.handlers[Refused]("s1", Refused("s1"))

    assert asker.outcome is None


def test_release_on_stop_is_off_unless_a_subclass_asks_for_it() -> None:
    assert Stop not in started_asker().handlers


def test_a_contender_that_has_never_led_rests_for_the_full_time() -> None:
    assert list(started_asker().rest(SECOND)) == [Sleep(SECOND)]


def test_a_contender_without_a_poll_interval_starts_at_once() -> None:
    host = RecordingHost("n1")
    asker = Asker(host)
    host.script.fractions.append(0.99)

    assert list(asker.stagger(0)) == [Sleep(0)]


def test_a_new_term_replaces_the_old_one_without_a_step_down() -> None:
    solo = holder()

    solo.process.hold(TERM + 1, 20 * SECOND)

    assert solo.leadership_changes() == [TERM + 1]
    assert solo.process.valid_until == 20 * SECOND


def test_a_leadership_without_a_deadline_does_not_expire() -> None:
    host = RecordingHost("n1")
    asker = Asker(host)
    asker.lead(TERM)

    host.now_ns = 100 * 365 * 24 * 3600 * SECOND

    assert asker.leads() == TERM


def test_a_contender_that_does_not_lead_reports_no_loss_of_leadership() -> None:
    solo = contender()

    solo.process.lose("expired")
    solo.process.give_up()

    assert solo.leadership_changes() == []
