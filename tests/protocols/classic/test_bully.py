"""The Bully algorithm, sentence by sentence (Garcia-Molina 1982; Coulouris et al.)."""

from protocols.api import MS
from protocols.classic.bully import SPEC, BullyParameters, Outdated, check
from sim.trace.records import BecameLeader, Campaigned
from tests.support.classic import ClassicBench
from tests.support.faults import at, of, world

ANSWER, COORDINATOR, SILENT = "no answer", "no coordinator", "coordinator is silent"


def settled(nodes: int = 5) -> ClassicBench:
    """Return a group in which the highest leads and everybody knows."""
    bench = ClassicBench(SPEC, nodes)
    bench.settle()
    bench.sent()
    return bench


def test_the_member_of_highest_rank_leads() -> None:
    """A process that starts calls an election; the highest one has nobody to ask."""
    bench = settled()

    assert list(bench.leaders()) == ["n5"]
    assert {bench.member(name).leader for name in bench.processes} == {"n5"}


def test_the_best_case_is_announced_to_all_the_others() -> None:
    """The second highest notices first: one question to the dead, and then n - 2 live members are told."""
    bench = settled()
    bench.crash("n5")
    bench.fire("n4", SILENT)
    bench.fire("n4", ANSWER)

    assert list(bench.leaders()) == ["n4"]
    # The dead one is told too: whether it is dead is not known.
    assert bench.sent() == {"Election": 1, "Coordinator": 4}


def test_the_worst_case_is_quadratic() -> None:
    """The lowest notices first: every member asks all above it, once, and each live one answers.

    Of n = 5 with the highest dead: 4 + 3 + 2 + 1 questions, 3 + 2 + 1 answers, and the announcement.
    """
    bench = settled()
    bench.crash("n5")
    bench.fire("n1", SILENT)
    bench.settle()
    bench.fire("n4", ANSWER)
    bench.settle()

    assert list(bench.leaders()) == ["n4"]
    assert bench.sent() == {"Election": 4 + 3 + 2 + 1, "Answer": 3 + 2 + 1, "Coordinator": 4}


def test_after_an_answer_a_member_waits_for_a_coordinator_and_then_calls_a_new_election() -> None:
    bench = settled(3)
    bench.crash("n3")
    bench.fire("n1", SILENT)
    bench.settle()
    bench.crash("n2")

    assert not bench.is_waiting("n1", ANSWER)
    bench.fire("n1", COORDINATOR)
    bench.fire("n1", ANSWER)
    assert list(bench.leaders()) == ["n1"]


def test_a_recovering_member_of_higher_rank_takes_over() -> None:
    """The recovering member leads in a later term, and deposes a healthy leader."""
    bench = settled()
    bench.crash("n5")
    bench.fire("n4", SILENT)
    bench.fire("n4", ANSWER)
    bench.settle()
    before = bench.leaders()["n4"]
    bench.restart("n5")
    bench.settle()

    assert list(bench.leaders()) == ["n5"]
    assert bench.leaders()["n5"] > before


def test_each_side_of_a_partition_has_a_coordinator() -> None:
    """The coordinators have different terms. When the network heals, the one of higher rank takes over."""
    bench = settled()
    bench.fire("n2", SILENT)
    bench.isolate("n1", "n2")
    bench.fire("n2", ANSWER)
    bench.isolate("n1", "n2")
    bench.settle()
    divided = bench.leaders()
    bench.fire("n2", "heartbeat")
    bench.settle()

    assert list(divided) == ["n5", "n2"]
    assert len(set(divided.values())) == 2
    assert list(bench.leaders()) == ["n5"]
    assert bench.leaders()["n5"] > divided["n2"]


def test_a_late_announcement_of_an_older_term_is_not_believed() -> None:
    """Without terms, whichever announcement came last would win; its sender is told of the later one."""
    bench = settled()
    bench.crash("n5")
    bench.fire("n4", SILENT)
    bench.fire("n4", ANSWER)
    late = bench.pending(source="n4", target="n1")
    bench.drop(*late)
    bench.restart("n5")
    bench.settle()
    bench.sent()
    for envelope in late:
        bench.tell("n4", "n1", envelope.message)

    assert bench.member("n1").leader == "n5"
    assert bench.sent()["Outdated"] == 1


def test_a_coordinator_of_a_round_that_is_over_is_told_so() -> None:
    """n1 led in a later round while it was cut off, and remembers the round after a crash."""
    bench = settled()
    old = bench.leaders()["n5"]
    bench.fire("n1", SILENT)
    bench.drop()
    bench.fire("n1", ANSWER)
    bench.drop()
    later = bench.leaders()["n1"]
    bench.crash("n1")
    bench.restart("n1")
    bench.settle()

    assert bench.leaders()["n5"] > later > old
    assert {bench.member(name).leader for name in bench.processes} == {"n5"}


def test_a_term_is_never_used_again_after_a_crash() -> None:
    """The round is on the disk before anybody hears of it."""
    bench = settled()
    first = bench.leaders()["n5"]
    bench.crash("n5")
    for name in ("n1", "n2", "n3", "n4"):
        bench.crash(name)
    bench.restart("n5")

    assert bench.leaders()["n5"] > first


def test_settings_that_make_no_sense_are_refused() -> None:
    assert list(check(BullyParameters())) == []
    assert "failure_timeout" in next(iter(check(BullyParameters(failure_timeout=50 * MS))))
    assert "coordinator_timeout" in next(iter(check(BullyParameters(coordinator_timeout=MS))))


def test_a_member_leads_only_when_its_disk_has_the_round() -> None:
    """A member that crashed at once could otherwise lead again in a lower term, and be fenced off."""
    crash = {"when": {"event": "leader_elected"}, "times": 5, "crash": "that node", "for": "1s"}
    cluster = at(world([crash], protocol={"name": "bully", "nodes": 3}, disk={"fsync": "50ms"}), 9900)
    terms = [led.term for led in of(cluster, BecameLeader) if led.node == "n3"]

    assert len(terms) > 2
    assert terms == sorted(set(terms))


def test_a_member_that_calls_two_elections_during_one_save_still_leads() -> None:
    """Each answer of the disk would begin the next election for ever."""
    twice = [{"at": time, "campaign": "n3"} for time in ("2s", "2010ms")]
    cluster = at(world(twice, protocol={"name": "bully", "nodes": 3}, disk={"fsync": "50ms"}), 9900)

    assert len(of(cluster, Campaigned)) < 10
    assert of(cluster, BecameLeader)[-1].at_ns > 2000 * MS


def test_an_election_tells_the_higher_members_the_rounds_that_are_used_up() -> None:
    """A member that has missed them would otherwise lead in a term below that of an earlier leader."""
    bench = settled(3)
    bench.member("n1").round = 7
    bench.stand("n1")
    bench.deliver(*bench.pending(target="n2"))

    assert bench.member("n2").round == 7


def test_only_a_coordinator_that_is_outdated_calls_an_election() -> None:
    bench = settled(3)
    term = bench.leaders()["n3"]
    bench.tell("n2", "n3", Outdated(term))
    bench.tell("n2", "n1", Outdated(term + 1))

    assert bench.sent() == {}
