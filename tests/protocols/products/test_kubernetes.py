"""Kubernetes leader election, sentence by sentence.

Source: kubernetes/client-go, tools/leaderelection/leaderelection.go (the code and its comments).
"""

from typing import Any

import pytest

from protocols.api import MS, SECOND, Stop
from protocols.products.kubernetes import SPEC
from protocols.products.kubernetes.messages import (
    CreateLease,
    GetLease,
    GetReply,
    LeaderElectionRecord,
    StoredLease,
    UpdateLease,
    WriteReply,
)
from protocols.testing import Exited, Noted, Sent
from tests.support.lease_solo import Solo


def elector(**settings: Any) -> Solo:
    """Return a contender; its identity is fixed unless `settings` say otherwise."""
    return Solo(SPEC, **{"identities": "n1,n2,n3", **settings})


def lease(holder: str, version: int, transitions: int = 0, lasts: int = 15) -> StoredLease:
    """Return a Lease whose content differs from version to version."""
    return StoredLease(LeaderElectionRecord(holder, lasts, 0, version * SECOND, transitions), version)


def sees(solo: Solo, stored: StoredLease | None) -> Any:
    """Let it read that Lease; return what it asks for then, None if nothing."""
    asked = solo.only_sent()
    assert isinstance(asked, GetLease)
    solo.receive(GetReply(asked.request, stored))
    sent = solo.sent()
    return sent[0] if sent else None


def leader(**settings: Any) -> Solo:
    """Return an elector that has just created the Lease, and renewed it for the first time."""
    solo = elector(**settings)
    asked = sees(solo, None)
    solo.receive(WriteReply(asked.request, StoredLease(asked.record, 1)))
    (renewal,) = (each.message for each in solo.host.effects if isinstance(each, Sent))
    solo.receive(WriteReply(renewal.request, StoredLease(renewal.record, 2)))
    return solo


def renewed(solo: Solo, version: int) -> UpdateLease:
    """Let it renew after the retry period; return what it asked for."""
    solo.sent()
    solo.fire()
    asked = solo.only_sent()
    assert isinstance(asked, UpdateLease)
    solo.receive(WriteReply(asked.request, StoredLease(asked.record, version)))
    return asked


def test_a_lease_that_does_not_exist_is_created() -> None:
    """tryAcquireOrRenew, 1: with no transition yet."""
    asked = sees(elector(), None)

    assert isinstance(asked, CreateLease)
    assert (asked.record.holder_identity, asked.record.lease_duration_seconds) == ("n1", 15)
    assert asked.record.leader_transitions == 0


def test_a_contender_that_acquired_leads() -> None:
    """OnStartedLeading; the term is the number of transitions, from 1."""
    assert leader().leadership_changes() == [1]


def test_a_contender_that_acquired_renews_at_once() -> None:
    """Run: renew begins with tryAcquireOrRenew (wait.Until, PollImmediateUntil), and then sleeps."""
    solo = elector()
    asked = sees(solo, None)
    solo.receive(WriteReply(asked.request, StoredLease(asked.record, 1)))
    renewal = solo.only_sent()
    assert isinstance(renewal, UpdateLease)
    solo.receive(WriteReply(renewal.request, StoredLease(renewal.record, 2)))

    assert solo.sent() == []
    assert solo.fire() == 2 * SECOND


def test_each_start_has_an_identity_of_its_own() -> None:
    """The core components take hostname_uuid: a restarted holder waits for the end of its own Lease."""
    solo = elector(identities="")
    solo.host.script.fractions.append(0.5)
    old = solo.process.identity
    solo.process._start_anew()

    assert old.startswith("n1_")
    assert solo.process.identity != old
    assert sees(solo, lease(old, 1)) is None


def test_a_fixed_identity_takes_its_own_lease_back_at_once() -> None:
    """IsLeader() is true of a restarted process whose identity is still in the record."""
    assert isinstance(sees(elector(), lease("n1", 1)), UpdateLease)


def test_a_record_that_was_just_seen_is_waited_for() -> None:
    """tryAcquireOrRenew, 2: held by another and not yet expired, whatever the times in the record."""
    assert sees(elector(), lease("n2", 1)) is None


def test_a_record_is_over_when_it_has_not_changed_for_its_duration() -> None:
    """observedTime is the local time when the content changed, not a time of the record."""
    solo = elector()
    sees(solo, lease("n2", 1))
    waited = 0
    while waited < 15 * SECOND:
        waited += solo.fire()
        asked = sees(solo, lease("n2", 1))

    assert isinstance(asked, UpdateLease)
    assert waited < 15 * SECOND + 4.4 * SECOND


def test_a_change_of_the_record_is_waited_for_anew() -> None:
    """setObservedRecord moves observedTime when the content has changed."""
    solo = elector()
    for version in range(1, 30):
        assert sees(solo, lease("n2", version)) is None
        solo.fire()


def test_renewals_within_one_second_look_the_same() -> None:
    """LeaseLock.Get serialises the record as JSON, in which a metav1.Time has whole seconds."""
    solo = elector(retry_period=2 * SECOND)
    sees(solo, StoredLease(LeaderElectionRecord("n2", 1, 0, 7100 * MS, 0), 1))
    solo.fire()

    assert isinstance(sees(solo, StoredLease(LeaderElectionRecord("n2", 1, 0, 7900 * MS, 0), 2)), UpdateLease)


def test_the_lease_duration_is_stored_in_whole_seconds() -> None:
    """tryAcquireOrRenew: int(LeaseDuration / time.Second)."""
    assert sees(elector(lease_duration=15_900 * MS), None).record.lease_duration_seconds == 15


@pytest.mark.parametrize(
    ("settings", "timeout_s"),
    [
        ({"renew_deadline": 40 * SECOND}, 20),
        ({"renew_deadline": 1500 * MS}, 1),
        ({"timeout_rule": "renew-deadline"}, 10),
        ({"timeout_rule": "none"}, 60),
        ({"request_timeout": 3 * SECOND}, 3),
    ],
)
def test_the_request_timeout_depends_on_the_program(settings: dict[str, Any], timeout_s: int) -> None:
    """NewFromKubeconfig: max(1 s, RenewDeadline / 2). OpenShift: RenewDeadline. Else the server's 60 s."""
    assert elector(**settings).fire() == timeout_s * SECOND


def test_the_duration_in_the_record_counts_and_not_the_own() -> None:
    """client-go b4217e149 compares with the record's duration."""
    solo = elector()
    sees(solo, lease("n2", 1, lasts=60))
    for _ in range(10):  # at least 20 s
        solo.fire()
        assert sees(solo, lease("n2", 1, lasts=60)) is None


def test_a_lease_without_a_holder_is_taken_at_once() -> None:
    """A Lease has no holder after a release."""
    assert isinstance(sees(elector(), lease("", 4, transitions=2)), UpdateLease)


def test_a_change_of_hands_is_a_transition_on_the_version_that_was_seen() -> None:
    """tryAcquireOrRenew, 3: leaderTransitions rises by one."""
    asked = sees(elector(), lease("", 4, transitions=2))

    assert asked.resource_version == 4
    assert asked.record.leader_transitions == 3


def test_a_renewal_is_no_transition() -> None:
    """The number of transitions and the acquire time stay the same."""
    solo = leader()
    first = renewed(solo, 2)
    solo.pass_time(SECOND)
    second = renewed(solo, 3)

    assert first.record.leader_transitions == second.record.leader_transitions == 0
    assert first.record.acquire_time == second.record.acquire_time
    assert first.record.renew_time < second.record.renew_time


def test_the_leader_updates_without_reading_first() -> None:
    """The leader assumes that its record is unchanged while the record is valid."""
    solo = leader()
    solo.sent()
    solo.fire()

    assert isinstance(solo.only_sent(), UpdateLease)


def test_after_a_conflict_the_leader_reads() -> None:
    """The leader then updates the Lease that it has read, if it is still the holder."""
    solo = leader()
    solo.sent()
    solo.fire()
    solo.receive(WriteReply(solo.only_sent().request, None))
    asked = sees(solo, lease("n1", 7))

    assert isinstance(asked, UpdateLease)
    assert asked.resource_version == 7


def test_a_conflict_is_no_success() -> None:
    """Another contender was faster."""
    solo = elector()
    asked = sees(solo, lease("", 4))
    solo.receive(WriteReply(asked.request, None))

    assert solo.leadership_changes() == []


@pytest.mark.parametrize(("fraction", "gap_s"), [(0.0, 2.0), (0.999999, 4.4)])
def test_tries_to_acquire_are_jittered(fraction: float, gap_s: float) -> None:
    """JitterUntil(RetryPeriod, 1.2): in [2, 4.4) s."""
    solo = elector()
    solo.host.script.fractions.append(fraction)
    sees(solo, lease("n2", 1))

    assert solo.fire() / SECOND == pytest.approx(gap_s, abs=1e-4)


def test_a_leader_acts_until_twelve_seconds_after_its_last_success() -> None:
    """renew: RetryPeriod, and only then a poll that lasts RenewDeadline."""
    solo = leader()
    since = solo.host.now_ns
    solo.leadership_changes()
    ended: list[int | str] = []
    while not ended:
        solo.fire()
        ended = solo.leadership_changes()

    assert ended == ["renewal failed"]
    assert solo.host.now_ns - since == 12 * SECOND


def test_a_leader_that_lost_its_lease_exits() -> None:
    """OnStoppedLeading ends the process in kube-scheduler, controller-runtime and library-go."""
    solo = leader()
    while solo.process.leads():
        solo.fire()

    assert Exited("leader election lost") in solo.host.take()


def test_the_leadership_check_does_not_read_the_clock() -> None:
    """IsLeader compares the identity, and the context ends with the renewal loop."""
    solo = leader()
    solo.pass_time(3600 * SECOND)

    assert solo.process.leads() == 1


def test_a_release_clears_the_holder_for_a_second_on_a_fresh_version() -> None:
    """ReleaseOnCancel (client-go 500bfe00c)."""
    solo = leader(hold_for=5 * SECOND, release_on_cancel=True)
    renewed(solo, 2)
    renewed(solo, 3)
    solo.sent()
    solo.fire()
    asked = sees(solo, lease("n1", 9, transitions=0))

    assert (asked.record.holder_identity, asked.record.lease_duration_seconds) == ("", 1)
    assert asked.resource_version == 9


def test_a_release_is_retried_after_a_conflict_unless_the_lease_changed_hands() -> None:
    """tryRelease calls itself after a conflict, and since 0.38 leaves another holder's Lease alone."""
    solo, exited = leader(release_on_cancel=True, release_checks_holder=True), []
    solo.sent()
    solo.receive(Stop(lambda: exited.append(True)))
    solo.receive(WriteReply(sees(solo, lease("n1", 9)).request, None))
    assert not exited

    assert sees(solo, lease("n2", 10)) is None
    assert exited


def test_before_0_38_a_release_clears_the_lease_of_a_successor() -> None:
    """tryRelease asks IsLeader(), which knows only the cached record, and writes to the version just read."""
    solo = leader(release_on_cancel=True)
    solo.sent()
    solo.receive(Stop(lambda: None))

    asked = sees(solo, lease("n2", 10))

    assert asked.record.holder_identity == ""
    assert asked.resource_version == 10


def test_a_cancelled_leader_stops_before_it_releases() -> None:
    """All work must be done before the context is cancelled."""
    solo = leader(hold_for=SECOND, release_on_cancel=True)
    solo.sent()
    solo.fire()
    effects = [type(effect).__name__ for effect in solo.host.take()]

    assert effects.index("FollowedNow") < effects.index("Sent")


def test_a_leader_that_failed_to_renew_acts_until_its_release_is_over() -> None:
    """Run: renew returns after release, and the context is cancelled only then: 17 s, not 12."""
    solo = leader(release_on_cancel=True)
    since = solo.host.now_ns
    solo.leadership_changes()
    while not solo.leadership_changes():
        solo.fire()

    assert solo.host.now_ns - since == 17 * SECOND


def test_by_identity_a_former_leader_goes_on_until_it_sees_another() -> None:
    """IsLeader() compares with the record that was observed last."""
    solo = leader(is_leader="identity")
    assert solo.leadership_changes() == [1]
    for _ in range(12):
        solo.fire()
    assert solo.process.leads() == 1
    solo.host.take()
    read: list[Any] = []
    while not read:
        solo.fire()
        read = [message for message in solo.sent() if isinstance(message, GetLease)]
    solo.receive(GetReply(read[0].request, lease("n2", 9, transitions=1)))

    assert solo.leadership_changes() == ["observed another holder"]


def test_a_contender_with_the_identity_of_the_holder_leads_too() -> None:
    """Two contenders with one identity both lead, so identities must be unique."""
    solo = elector(identities="pod,pod,other", unsafe=True)
    asked = sees(solo, lease("pod", 3))
    solo.receive(WriteReply(asked.request, StoredLease(asked.record, 4)))

    assert solo.leadership_changes() == [1]


def test_the_api_server_swaps_only_the_version_that_is_there() -> None:
    """The API server compares the resourceVersion, creates a Lease once, and saves before it answers."""
    solo = Solo(SPEC, "s1")
    record = lease("n1", 1).record
    solo.receive(CreateLease((1, 1), record), "n1")
    assert solo.saves_and_sends() == [StoredLease, WriteReply]
    solo.receive(CreateLease((2, 1), record), "n2")
    assert solo.only_sent() == WriteReply((2, 1), None)
    solo.receive(UpdateLease((2, 2), record, 7), "n2")
    assert solo.only_sent() == WriteReply((2, 2), None)
    solo.receive(UpdateLease((1, 2), record, 1), "n1")

    assert solo.only_sent() == WriteReply((1, 2), StoredLease(record, 2))


def test_a_standby_reports_the_holder_and_its_term() -> None:
    """The term is the number of transitions plus one, and an identity begins with the node's name."""
    solo = elector(identities="")
    solo.receive(GetReply(solo.only_sent().request, lease("n2_5f", 1, transitions=4)))

    assert Noted("leader_known", ("n2", 5)) in solo.host.take()


@pytest.mark.parametrize(("delay_s", "is_broken"), [(0, False), (14, True)])
def test_a_renewal_that_is_answered_after_the_lease_may_have_ended_voids_the_guarantees(
    delay_s: int, is_broken: bool
) -> None:
    """The delay counts from that renewal, and not from the start of the leadership."""
    solo = leader()
    for version in range(3, 13):
        renewed(solo, version)
    solo.sent()
    solo.fire()
    asked = solo.only_sent()
    solo.pass_time(delay_s * SECOND)
    solo.receive(WriteReply(asked.request, StoredLease(asked.record, 13)))

    assert (Noted("reply_late", ("token_order", delay_s * SECOND)) in solo.host.effects) == is_broken


@pytest.mark.parametrize(("step_s", "is_broken"), [(1, False), (5, True), (3600, False)])
def test_a_renewal_that_may_look_like_an_earlier_one_voids_the_guarantees(
    step_s: int, is_broken: bool
) -> None:
    """Renewals are 2 s apart. A step of an hour leads to times before this leadership, which are new."""
    solo = leader()
    for version in range(3, 13):
        renewed(solo, version)
    solo.sent()
    solo.host.wall_ns -= step_s * SECOND
    solo.fire()

    notes = [effect.kind for effect in solo.host.effects if isinstance(effect, Noted)]
    assert ("condition_broken" in notes) == is_broken


def test_a_refused_renewal_is_retried_at_the_next_tick_of_the_retry_period() -> None:
    """PollUntilContextTimeout counts from the first attempt, however long the reply took."""
    solo = leader()
    solo.sent()
    solo.fire()
    solo.pass_time(500 * MS)
    solo.receive(WriteReply(solo.only_sent().request, None))
    sees(solo, lease("n2", 9))

    assert solo.fire() == 1500 * MS
