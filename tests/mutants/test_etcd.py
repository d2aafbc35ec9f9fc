"""Mutants of etcd and of its election recipes, each with a test that observes the anomaly.

E04, E05, E07 and E17 are or were the behaviour of etcd; the last three are settings. E18 is a workload
without fencing.
"""

from contextlib import nullcontext
from typing import Any
from unittest.mock import Mock, patch

import pytest

from analysis.results.result import Result
from leadersim import run
from leadersim._run.loading import load
from protocols.api import MS
from protocols.products.etcd import election
from protocols.products.etcd.client import Changed, Deleted, Do, Script
from protocols.products.etcd.election import Election, Mutex, ask, wait_deletes
from protocols.products.etcd.leases import NOT_FOUND, Answer, Lessor, Renewals
from protocols.products.etcd.messages import Compact, Delete, Get, LeaseId, LeaseRevoke, Put
from protocols.products.etcd.parameters import EtcdParameters
from protocols.raft.server import Raft
from tests.mutants.patching import mutant
from tests.support.etcd import EtcdBench, Played, S, campaign, store
from tests.support.scenarios import scenario_file


def led_by_n1(**parameters: Any) -> EtcdBench:
    bench = EtcdBench(**parameters)
    bench.pass_time(20 * S)
    assert bench.leaders()[0] == "n1"
    return bench


def count(result: Result, metric: str) -> float:
    value = result.metrics[metric]
    assert value is not None
    return value


# Recipes -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("kind", "file"), [("key-per-node", "05-etcd-recipe"), ("blind-put", "etcd-naive-blind-put-start")]
)
def test_e01_and_e02_tutorials_elect_several(kind: str, file: str) -> None:
    """E01: a key per node; E02: a put without a condition. In the same scenario the recipe elects one."""
    scenario = scenario_file(file)
    found = [run(load(scenario, ["expect={}"], protocol=name)) for name in ("etcd", f"etcd-naive-{kind}")]

    assert [count(each, "stale_leaders") for each in found] == [0, 1]
    assert [bool(each.verdict.violations) for each in found] == [False, True]


def by_change(prefix: str, newest: int) -> Script:
    """The queue is ordered by the last change of a key, not by its creation."""
    while before := [kv for kv in (yield from ask(Get(prefix, True))).kvs if kv.mod_revision <= newest]:
        yield Deleted(max(before, key=lambda kv: kv.mod_revision).key, 0)


@mutant(election, wait_deletes=by_change)
def test_e03_proclaiming_must_not_lose_the_place(mutated: bool) -> None:
    """By mod_revision the leader that proclaims is behind those that wait."""
    made = store(1, 2, 3)
    leader, _ = campaign(made, 1)
    campaign(made, 2)
    _, waiting = campaign(made, 3)
    Played(made, leader.proclaim("news"))
    made.apply(LeaseRevoke(2))
    waiting.resume(True)

    assert (waiting.result == "won") is mutated


def lock_unchecked(mutex: Mutex) -> Script:
    """Lock does not look for its own key after waiting (Jepsen etcd 3.4.3, fixed in b14c7cd44)."""
    yield from mutex.queue_up("")
    yield from wait_deletes(mutex.prefix, mutex.revision - 1)


@mutant(Mutex, lock=lock_unchecked)
def test_e04_a_lock_looks_for_its_key(mutated: bool) -> None:
    """Without that, a session that is over holds the lock."""
    made = store(1, 2)
    campaign(made, 1)
    waiting = Played(made, Mutex(2, "/e").lock())
    made.apply(LeaseRevoke(2))
    made.apply(LeaseRevoke(1))
    waiting.resume(True)

    assert waiting.result == ("won" if mutated else "session expired")


@mutant(election, Put=lambda key, value, lease: Put(key, value))
def test_e06_a_key_without_a_lease_outlives_its_leader(mutated: bool) -> None:
    """After that there is no leader any more."""
    bench = led_by_n1()
    bench.crash("n1")
    bench.pass_time(30 * S)

    assert bench.leaders() == ([] if mutated else ["n2"])


def watches_from_now(prefix: str, newest: int) -> Script:
    """The watch begins when it gets there, and not at the revision that was read."""
    while found := (yield from ask(Get(prefix, True, "last_create", newest))).kvs:
        yield Deleted(found[0].key, 0)


@mutant(election, wait_deletes=watches_from_now)
def test_e12_a_watch_begins_where_the_read_ended(mutated: bool) -> None:
    """A contender must not wait for ever if the key is deleted between its read and its watch."""
    made = store(1, 2)
    campaign(made, 1)
    step = campaign(made, 2)[1].waits_for
    begins_at = step.revision or made.store.revision + 2
    made.apply(LeaseRevoke(1))

    assert (not made.store.events_from(begins_at, step.key, False)) is mutated


def ignores_compaction(prefix: str, newest: int) -> Script:
    """A watch that failed is tried again from the same revision."""
    while (response := (yield from ask(Get(prefix, True, "last_create", newest)))).kvs:
        while not (yield Deleted(response.kvs[0].key, response.revision)):
            pass


@mutant(election, wait_deletes=ignores_compaction)
def test_e13_a_compacted_watch_is_an_error(mutated: bool) -> None:
    """Watched again from the same revision it fails again."""
    made = store(1, 2)
    campaign(made, 1)
    _, waiting = campaign(made, 2)
    made.apply(Put("other", 1))
    made.apply(Delete("/e/1"))
    made.apply(Compact(made.store.revision))
    for _ in range(3):
        if waiting.result is None:
            waiting.resume(None)

    assert (waiting.result is None) is mutated


def reads_anything(prefix: str, newest: int) -> Script:
    """A serializable read decides who leads."""
    while True:
        found = yield Do(Get(prefix, True, "last_create", newest), serializable=True)
        if found is not None and not found.kvs:
            return
        if found is not None:  # else nobody answered in time
            yield Deleted(found.kvs[0].key, 0)


@mutant(election, wait_deletes=reads_anything)
def test_e14_a_serializable_read_must_not_decide(mutated: bool) -> None:
    """A member that lags knows of no earlier key, though the leader's is there."""
    made, lagging = store(1, 2), store()
    campaign(made, 1)
    waiting = Played(made, Election(2, "/e", False).campaign("c2"), lagging)

    assert (waiting.result == "won") is mutated


@mutant(Election, _guard=lambda election: ())
def test_e15_resigning_must_not_delete_a_later_key(mutated: bool) -> None:
    """The same session has created its key again since."""
    made = store(1)
    old, _ = campaign(made, 1)
    made.apply(Delete("/e/1"))
    campaign(made, 1)
    Played(made, old.resign())

    assert ("/e/1" not in made.store.current) is mutated


def herd(prefix: str, newest: int) -> Script:
    """Each contender waits for any change under the prefix."""
    while (response := (yield from ask(Get(prefix, True, "last_create", newest)))).kvs:
        yield Changed(prefix, response.revision + 1, True)


@mutant(election, wait_deletes=herd)
def test_e16_a_change_wakes_one_contender(mutated: bool) -> None:
    """A change of leader wakes one of the nine waiting contenders, not all of them."""
    made = store(*range(1, 11))
    waits = [campaign(made, lease)[1].waits_for for lease in range(1, 11)][1:]
    made.apply(LeaseRevoke(1))
    woken = [step for step in waits if made.store.events_from(step.revision, step.key, mutated)]

    assert len(woken) == (9 if mutated else 1)


# Sessions ----------------------------------------------------------------------------------------


@pytest.mark.parametrize(("deadline", "overlaps"), [("request", False), ("reply", True)])
def test_e05_a_deadline_from_the_reply_is_late(deadline: str, overlaps: bool) -> None:
    """The leader is cut off right after a keep-alive, and notices up to a second late."""
    bench = led_by_n1(deadline=deadline)
    bench.separate("n1")
    together = False
    for _ in range(70):
        bench.pass_time(100 * MS)
        together |= len(bench.leaders()) == 2

    assert together is overlaps


@pytest.mark.parametrize(("obey", "leaders"), [(True, ["n2"]), (False, ["n1", "n2"])])
def test_e17_a_leader_stops_when_its_session_is_over(obey: bool, leaders: list[str]) -> None:
    """A leader that ignores the end of its session leads beside its successor."""
    bench = led_by_n1(obey_done=obey)
    bench.separate("n1")
    bench.pass_time(10 * S)

    assert sorted(bench.leaders()) == leaders


@pytest.mark.parametrize(("fenced", "harm"), [("true", False), ("false", True)])
def test_e18_writes_need_a_fence(fenced: str, harm: bool) -> None:
    """Jepsen: pauses of 5 s, TTL 2 s."""
    found = run(load(scenario_file("etcd-lock-unfenced"), [f"workload.fenced={fenced}"]))

    assert (count(found, "stale_writes") > 0) is harm


# Leases ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("ensure", "leaders"), [("always", 1), ("never", 2)])
def test_e07_an_old_leader_must_not_answer_keep_alives(ensure: str, leaders: int) -> None:
    """A stuck old leader keeps its client leading for ever (etcd 15247). CheckQuorum is off for that."""
    # The clients start at different members, so that not all of them watch through the one that is cut off.
    orders = [["s1", "s2", "s3"], ["s2", "s3", "s1"], ["s3", "s1", "s2"]]
    with patch.multiple(
        "protocols.common.randomness.Random", sample=Mock(side_effect=orders), shuffle=Mock()
    ):
        bench = led_by_n1(ensure_leadership=ensure)
    old_leader = bench.processes[bench.member()]
    assert isinstance(old_leader, Raft)
    assert old_leader.check_quorum is not None
    old_leader.check_quorum.stop()
    # Client and leader are together, and apart from all others, which go on elsewhere.
    client = bench.contender("n1").client
    client._stream = next(each for each in client._endpoints if each.name == bench.member())
    bench.separate("n1", bench.member())
    bench.pass_time(25 * S)

    assert len(bench.leaders()) == leaders


@mutant(Lessor, demote=lambda lessor: None)
def test_e08_an_old_lessor_must_not_revoke(mutated: bool) -> None:
    """An old lessor would end leases that clients renew at the new leader (etcd 12528, 15247)."""
    bench = led_by_n1(ensure_leadership="never")
    bench.ignore.add("session_lifetime")
    bench.separate(bench.member())
    bench.pass_time(4 * S)
    bench.apart = set()
    bench.pass_time(12 * S)

    assert (bench.events() != [("n1", 2)]) is mutated
    assert ("session_lifetime" in bench.violations) is mutated


def begin_anew(lessor: Lessor, lease: LeaseId, extra_ns: int, begin: Any = Lessor._begin) -> None:
    """A new primary ignores what a checkpoint said remained (etcd PR 13508)."""
    lessor._leases[lease].remaining_ns = 0
    begin(lessor, lease, extra_ns)


@mutant(Lessor, _begin=begin_anew)
def test_e09_while_leaders_change_a_lease_ends_only_by_its_checkpoints(mutated: bool) -> None:
    """The lock of a dead client stays held as long as leaders change every TTL / 2."""
    scenario = load(scenario_file("etcd-lease-outlives-leaders-checkpointed"))

    assert run(scenario, seed=1).verdict.status == ("fail" if mutated else "pass")


def revoked_and_renewed(lessor: Lessor, lease: LeaseId, revoked: Any = Lessor.on_revoke) -> None:
    """A renewal that waited succeeds, though the lease was revoked meanwhile (etcd PR 20616)."""
    for answer in lessor._waiting.pop(lease, ()):
        answer(60 * S)
    revoked(lessor, lease)


@mutant(Lessor, on_revoke=revoked_and_renewed)
def test_e10_a_renewal_must_not_bring_a_revoked_lease_back(mutated: bool) -> None:
    """The renewal waits for a checkpoint to be cleared while the lease is revoked."""
    bench = led_by_n1(nodes=1, ttl=60 * S, ensure_leadership="never")
    machine, lease = bench.machine(bench.member()), bench.lease()
    machine.leases[lease].remaining_ns = 3 * S
    heard = bench.renew(bench.member())
    machine.apply(LeaseRevoke(lease))

    assert heard == [60 * S if mutated else 0]


def renew_known(renewals: Renewals, lease: LeaseId, answer: Answer, renew: Any = Renewals.renew) -> None:
    """A member says that a lease is gone if it has not applied the grant (etcd fe3a57976)."""
    if lease in renewals._lessor._leases:
        renew(renewals, lease, answer)
    else:
        answer(NOT_FOUND)


@mutant(Renewals, renew=renew_known)
def test_e11_a_member_that_lags_must_not_say_that_a_lease_is_gone(mutated: bool) -> None:
    """The client would give up the session that it has just begun."""
    bench = led_by_n1(nodes=1)
    follower = next(name for name in bench.group.servers if name != bench.member())
    bench.machine(follower).leases.clear()
    heard = bench.renew(follower)
    bench.pass_time(100 * MS)

    assert heard == [0 if mutated else 5 * S]


@mutant(EtcdParameters, minimum_ttl=0)
def test_e19_a_lease_outlives_an_election(mutated: bool) -> None:
    """With a TTL of 1 s and elections of 2 s a client would lose its session at each of them."""
    bench = EtcdBench(ttl=S, election_timeout=2 * S)
    bench.pass_time(6 * S)
    before = bench.events()
    for _ in range(4):
        leader = bench.member()
        bench.crash(leader)
        bench.pass_time(5 * S)
        bench.restart(leader)
        bench.pass_time(5 * S)

    assert (bench.events() != before) is mutated


def renew_only(lessor: Lessor, lease: LeaseId, answer: Answer, renew: Any = Lessor._renew) -> None:
    """A renewal does not clear the checkpoint, from which the next leader then continues."""
    known = lessor._leases.get(lease)
    with patch.object(known, "remaining_ns", 0) if known else nullcontext():
        renew(lessor, lease, answer)


@mutant(Lessor, _renew=renew_only)
def test_e20_a_renewal_clears_the_checkpoint(mutated: bool) -> None:
    """The etcd leader dies just after a renewal, and the holder is cut off from the next one."""
    settings = {
        "nodes": 2,
        "ttl": "30s",
        "lease_checkpoint_interval": "2s",
        "deadline": "request",
        "ensure_leadership": "always",
    }
    faults = [
        {"when": {"event": "session_renewed", "nth": 8}, "delay": "100ms", "crash": "service leader"},
        {"when": {"event": "service_leader_lost"}, "isolate": "leader", "for": "60s"},
    ]
    case = {"warm_up": "0s", "duration": "100s", "protocol": {"name": "etcd", **settings}, "faults": faults}

    assert bool(run(case | {"network": {"latency": "1ms"}}).violations) == mutated
