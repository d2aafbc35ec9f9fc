"""The recipes of etcd, each against a store, and contenders that run them on an ensemble."""

import pytest

import leadersim
from protocols.products.etcd import BLIND_PUT, KEY_PER_NODE
from protocols.products.etcd.client import Deleted
from protocols.products.etcd.election import Election, ElectionError, Mutex, wait_deletes
from protocols.products.etcd.messages import Delete, LeaseRevoke, Put
from protocols.testing import Noted
from sim.trace.records import LostLeadership
from tests.support.etcd import EtcdBench, Played, S, campaign, store


def test_first_in_the_queue_leads_at_once() -> None:
    """The token is the create revision of the key, whose name is the prefix and the lease in hex."""
    made = store(26)
    election, script = campaign(made, 26)

    assert script.result == "won"
    assert election.key == "/e/1a"
    assert election.revision == 2


def test_each_contender_waits_for_the_key_before_its_own() -> None:
    """E16: a change wakes one contender, not all."""
    made = store(1, 2, 3)
    scripts = [campaign(made, lease)[1] for lease in (1, 2, 3)]

    assert [script.waits_for and script.waits_for.key for script in scripts] == [None, "/e/1", "/e/2"]


def test_contender_checks_after_waiting_that_it_is_the_first() -> None:
    """The key before its own may be deleted while the first one is still there."""
    made = store(1, 2, 3)
    _, second, third = (campaign(made, lease)[1] for lease in (1, 2, 3))
    made.apply(LeaseRevoke(2))
    third.resume(True)
    assert third.waits_for == Deleted("/e/1", 5)
    made.apply(LeaseRevoke(1))
    third.resume(True)

    assert third.result == "won"
    assert second.result is None


def test_oldest_is_by_create_revision_not_by_name_or_change() -> None:
    """E03: Proclaim changes the mod revision, and not the order."""
    made = store(9, 1)
    election, _ = campaign(made, 9)
    _, waiting = campaign(made, 1)
    Played(made, election.proclaim("another value"))

    assert waiting.waits_for == Deleted("/e/9", 3)
    assert made.store.current["/e/9"].value == "another value"


@pytest.mark.parametrize(("recheck", "result"), [(False, "won"), (True, "session expired")])
def test_campaign_does_not_look_for_its_own_key_after_waiting(recheck: bool, result: str) -> None:
    """E04: it wins even if its lease is gone. etcd does so to this day."""
    made = store(1, 2)
    campaign(made, 1)
    _, script = campaign(made, 2, recheck)
    made.apply(LeaseRevoke(2))
    made.apply(LeaseRevoke(1))
    script.resume(True)

    assert script.result == result


def test_lock_looks_for_its_own_key_after_waiting() -> None:
    """Lock fails with ErrSessionExpired if its key is gone, which etcd added after Jepsen's report."""
    made = store(1, 2)
    assert Played(made, Mutex(1, "/e").lock()).result == "won"
    script = Played(made, Mutex(2, "/e").lock())
    made.apply(LeaseRevoke(2))
    made.apply(LeaseRevoke(1))
    script.resume(True)

    assert script.result == "session expired"


def test_campaign_with_a_key_already_there_keeps_its_place() -> None:
    """Campaign proclaims its value if the key has another one."""
    made = store(1)
    first, _ = campaign(made, 1)
    again = Election(1, "/e", False)
    script = Played(made, again.campaign("other"))

    assert script.result == "won"
    assert again.revision == first.revision
    assert made.store.current["/e/1"].value == "other"


def test_resigning_and_proclaiming_are_guarded_by_the_create_revision() -> None:
    """E15: a late request does not touch the key that the same session has created since."""
    made = store(1)
    old, _ = campaign(made, 1)
    made.apply(Delete("/e/1"))
    new, _ = campaign(made, 1)
    stale = Election(1, "/e", False)
    stale.revision = old.revision
    Played(made, old.resign())
    assert Played(made, stale.proclaim("stale")).result == "not leader"

    assert made.store.current["/e/1"].create_revision == new.revision
    assert made.store.current["/e/1"].value == "c1"


def test_unlock_is_not_guarded() -> None:
    """etcd's Unlock deletes the key even if the key was created again."""
    made = store(1)
    mutex = Mutex(1, "/e")
    Played(made, mutex.lock())
    made.apply(Delete("/e/1"))
    made.apply(Put("/e/1", "made anew", 1))
    Played(made, mutex.unlock())

    assert "/e/1" not in made.store.current


def test_campaign_without_its_lease_fails() -> None:
    """The store refuses the key."""
    _, script = campaign(store(), 1)

    assert script.result == "session expired"


def test_wait_that_fails_says_why() -> None:
    """The read gets no answer, or the revision of the watch was compacted (E13)."""
    made = store()
    made.apply(Put("/e/x", 1))
    waiting = Played(made, wait_deletes("/e/", 2))
    waiting.resume(None)
    unanswered = wait_deletes("/e/", 2)
    next(unanswered)

    assert waiting.result == "compacted"
    with pytest.raises(ElectionError, match="no answer"):
        unanswered.send(None)


def test_leader_that_resigns_queues_up_again() -> None:
    """With hold_for the leadership goes round, one leader at a time, each with a higher token."""
    bench = EtcdBench(hold_for=2 * S)
    bench.pass_time(20 * S)
    events = bench.events()
    terms = [what for _, what in events if isinstance(what, int)]
    nodes = [node for node, what in events if isinstance(what, int)]

    assert nodes[:6] == ["n1", "n2", "n3", "n1", "n2", "n3"]
    assert terms == sorted(set(terms))
    assert [isinstance(what, int) for _, what in events[:12]] == [True, False] * 6


def test_leader_whose_resignation_is_not_answered_takes_a_new_session() -> None:
    """The key may be deleted late, and in the same session the next key would have the same name."""
    bench = EtcdBench(hold_for=4 * S, ttl=60 * S, nodes=1)
    bench.pass_time(4 * S)
    contender = bench.contender("n1")
    lease = contender.session.lease
    bench.cut = {"n1"}  # for longer than a request may take
    bench.pass_time(9 * S)
    bench.cut = set()
    bench.pass_time(20 * S)

    assert contender.session.lease != lease
    assert bench.leaders() == ["n1"]


def test_contenders_with_a_mutex_take_turns() -> None:
    bench = EtcdBench(hold_for=2 * S, recipe="mutex")
    bench.pass_time(15 * S)

    assert [node for node, what in bench.events() if isinstance(what, int)][:4] == ["n1", "n2", "n3", "n1"]


def test_tutorials_contender_resigns_with_its_session() -> None:
    """The naive recipe never deletes its key, so only the end of the session does."""
    bench = EtcdBench(BLIND_PUT, nodes=1, hold_for=2 * S)
    bench.pass_time(10 * S)

    assert [what for _, what in bench.events()][1:4:2] == ["resigned", "resigned"]


def test_observers_know_the_leader() -> None:
    """With observe, contenders that do not lead know each leader."""
    bench = EtcdBench(observe=True)
    bench.pass_time(5 * S)
    (first,) = bench.leaders()
    bench.crash(first)
    bench.pass_time(6 * S)
    (second,) = bench.leaders()
    (third,) = {"n1", "n2", "n3"} - {first, second}
    known = [
        (node, effect.values)
        for node, effect in bench.effects
        if isinstance(effect, Noted) and effect.kind == "leader_known" and node in bench.group.contenders
    ]

    assert {(first, (first, 2)), (second, (first, 2)), (third, (first, 2))} <= set(known)
    assert sorted(node for node, values in known if values[0] == second) == sorted([second, third])


@pytest.mark.parametrize("recipe", ["election", "mutex"])
def test_a_leader_that_resigns_has_no_token_and_keeps_its_session(recipe: str) -> None:
    bench = EtcdBench(hold_for=4 * S, recipe=recipe)
    bench.pass_time(4 * S)
    (leader,) = bench.leaders()
    contender = bench.contender(leader)
    lease = contender.session.lease
    bench.pass_time(4 * S)

    assert contender.leads() is None
    assert contender.session.lease == lease
    assert contender.session.alive is True


def test_with_a_key_for_each_node_a_second_contender_leads_too() -> None:
    with pytest.raises(AssertionError, match="exclusive_leadership is violated"):
        EtcdBench(KEY_PER_NODE).pass_time(5 * S)


def test_a_leader_that_closes_its_session_after_a_failed_put_steps_down() -> None:
    """Only this recipe sends requests while it leads. Nothing else would end its leadership afterwards."""
    scenario = {
        "duration": "15s",
        "warm_up": "0s",
        "protocol": {"name": "etcd-naive-key-per-node", "ttl": "3s"},
        "network": {"latency": "40ms"},
        "faults": [{"at": "5s", "crash": "servers"}],
    }
    records = leadersim.run(scenario).records

    assert {each.node for each in records if isinstance(each, LostLeadership)} == {"n1", "n2", "n3"}
