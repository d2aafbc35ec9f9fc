"""What each lesson claims is true, also under another seed and after its faults were moved."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from leadersim import run
from leadersim._cli import status
from leadersim._play.course import lessons, menu
from leadersim._play.playground import FREE_PLAY, Playground, example, shipped
from sim.scenario import find


@cache
def start(name: str) -> dict[str, Any]:
    return shipped(name).start()


@dataclass(frozen=True)
class Student:
    """Takes lessons with one seed, and with all faults later by `delay_s`."""

    seed: int
    delay_s: float

    def setup(self, name: str, step: str = "after", **changes: Any) -> dict[str, Any]:
        setup = (start(name)["lesson"][step] if name != FREE_PLAY else start(name)["setup"]) | changes
        faults = [fault | {"at": fault["at"] + self.delay_s} for fault in setup["faults"]]
        return {**setup, "seed": self.seed, "faults": faults}

    def metrics(self, name: str, step: str = "after", **changes: Any) -> Any:
        return run(shipped(name).scenario(self.setup(name, step, **changes)), seed=self.seed).metrics

    def outcome(self, name: str, step: str = "after", **changes: Any) -> tuple[set[str], float]:
        """Return the codes of the serious findings, and the downtime."""
        outcome = shipped(name).glance(self.setup(name, step, **changes))
        return {finding["code"] for finding in outcome["findings"]}, outcome["values"][2]

    def harms(self, name: str, step: str = "after", **changes: Any) -> set[str]:
        return self.outcome(name, step, **changes)[0]

    def election(self, name: str) -> tuple[str, int, dict[str, Any]]:
        """Return the winner of the last election, its time in microseconds, and the magnified view."""
        drawn = shipped(name).draw(self.setup(name))
        lane, at_us, from_us, to_us, *_ = drawn["excerpts"][-1]
        return drawn["nodes"][lane], at_us, shipped(name).look(self.setup(name), from_us, to_us)


@pytest.fixture(params=[1, 2, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(3, 11))])
def student(request: pytest.FixtureRequest) -> Student:
    """The first student leaves the faults where they are."""
    return Student(request.param, (request.param - 1) * 0.437 % 1.5)


def test_the_course_is_what_show_lists_first(capsys: pytest.CaptureFixture[str]) -> None:
    assert status(["show", "scenarios", "--json"]) == 0
    listed = [(item["name"], item["summary"]) for item in json.loads(capsys.readouterr().out)]

    assert listed[: len(menu())] == [(entry["name"], entry["title"]) for entry in menu()]
    assert list(lessons()) == find("course")
    assert example("#")[0] == find("course")[0]


def test_lessons_are_few_and_short() -> None:
    assert len(lessons()) <= 16
    for path in lessons():
        assert start(path.stem)["title"].endswith("?")
        assert len(re.findall(r"\.(?: |$)", start(path.stem)["description"])) in (2, 3)


def test_an_example_with_other_settings_is_no_lesson() -> None:
    """The lesson's text would describe another run."""
    assert Playground(find("04-lease")[0], ("protocol.ttl=6s",)).start()["lesson"] is None


def test_a_leader_prevents_lost_updates(student: Student) -> None:
    assert {"lost-write", "split-brain"} <= student.harms("01-why-a-leader", "before")
    assert student.harms("01-why-a-leader") == set()


def test_a_write_that_two_others_overwrite_is_lost_once() -> None:
    """Each of three servers needs at least 200 ms and a gap of 100 ms for a write, and has 10 s."""
    assert Student(1, 0).metrics("01-why-a-leader", "before")["lost_writes"] <= 3 * 10 / 0.3


def test_both_watchers_try_to_create_the_znode(student: Student) -> None:
    labels = [message[3] for message in student.election("02-zookeeper")[2]["messages"]]
    harms, downtime = student.outcome("02-zookeeper")

    assert sum(label.startswith("watch fired") for label in labels) == 2
    assert sum(label.startswith("create ") for label in labels) == 2
    assert harms == set()
    assert 4 - 1.4 < downtime < 4 + 2.1  # less the age of a ping, or rounded up to a tick


def test_raft_waits_for_long_and_votes_quickly(student: Student) -> None:
    winner, at_us, seen = student.election("03-raft")
    votes = [m for m in seen["messages"] if m[1] == winner and m[7].get("vote_granted") and m[6] <= at_us]
    expired_us = max(to for node, *_, to, _, has_fired in seen["timers"] if node == winner and has_fired)

    assert len(votes) == 2  # and its own
    assert at_us - expired_us < 50_000
    assert student.metrics("03-raft")["downtime"] >= 0.9


@pytest.mark.parametrize("ttl", [3, 6])
def test_a_crash_costs_the_rest_of_the_lease(student: Student, ttl: int) -> None:
    """The lease is renewed after a third of its time, and the others ask for it every second."""
    assert (
        ttl * 2 / 3 <= student.metrics("04-lease", timeouts={"own": {"ttl": [ttl]}})["downtime"] <= ttl + 1.1
    )


def test_all_lead_with_the_recipe_of_the_tutorials(student: Student) -> None:
    before, after = (student.metrics("05-etcd-recipe", step) for step in ("before", "after"))

    assert (before["detail.leaderships"], after["detail.leaderships"]) == (3, 1)
    assert before["split_brain_time"] > after["split_brain_time"] == 0


def test_three_nodes_survive_one_crash_but_not_two(student: Student) -> None:
    """The crashes overlap for 6 s."""
    before, after = (student.metrics("06-crashes", step) for step in ("before", "after"))

    assert before["downtime"] < 6 <= after["downtime"] - before["downtime"]
    assert after["lost_writes"] == 0


def test_a_partitioned_raft_leader_is_harmless(student: Student) -> None:
    assert 0 < student.metrics("07-partition")["stale_leader_time"] < 8
    assert student.harms("07-partition") == set()


def test_a_slow_clock_outlasts_the_lease(student: Student) -> None:
    after = student.metrics("08-clock-drift")

    assert student.harms("08-clock-drift", "before") == set()
    assert 0.8 < after["split_brain_time"] < 3 / 0.75 - 3
    assert after["stale_writes"] > 0


def test_no_timeout_cures_a_pause(student: Student) -> None:
    patient = {"own": {"ttl": [10]}}
    longer = [start("09-pause")["setup"]["faults"][0] | {"at": 1.25, "for": 12}]

    assert student.harms("09-pause", "before") == set()
    assert "stale-write" in student.harms("09-pause")
    assert "stale-write" in student.harms("09-pause", protocol="etcd")
    assert student.harms("09-pause", timeouts=patient) == {"safety-not-guaranteed"}
    assert "stale-write" in student.harms("09-pause", timeouts=patient, faults=longer)


def test_fencing_rejects_the_write_and_leaves_the_outage(student: Student) -> None:
    before, after = (student.metrics("10-fencing", step) for step in ("before", "after"))

    assert (before["stale_writes"], after["stale_writes"], after["detail.writes.refused"]) == (1, 0, 1)
    assert after["downtime"] == pytest.approx(before["downtime"], abs=0.01)  # a round trip


@pytest.mark.parametrize(
    ("name", "cured"),
    [
        ("11-database-primary", "lost-write"),
        ("12-job-scheduler", "duplicate-job"),
        ("13-distributed-lock", "lost-write"),
        ("14-configuration", "configuration-out-of-order"),
        ("15-rate-limiter", "stale-write"),
    ],
)
def test_each_use_has_its_own_harm(student: Student, name: str, cured: str) -> None:
    assert student.harms(name, "before") == set()
    assert {start(name)["lesson"]["harm"], cured} <= student.harms(name)
    assert cured not in student.harms(name, fenced=True)


def test_the_second_rate_limiter_admits_the_limit_again(student: Student) -> None:
    """The limit is five a second, and the first and last second of the split brain may be incomplete."""
    after = student.metrics("15-rate-limiter")

    assert after["detail.anomalies.admitted_over_limit"] / 5 == pytest.approx(
        after["split_brain_time"], abs=2
    )


@pytest.mark.parametrize("protocol", ["raft", "etcd", "zookeeper", "row", "own"])
def test_a_row_of_the_comparison(student: Student, protocol: str) -> None:
    (row,) = (row for row in start("16-comparison")["lesson"]["rows"] if row["protocol"] == protocol)
    outcomes = [student.outcome("16-comparison", **cell) for cell in row["cells"].values() if cell]
    harms, downtimes = zip(*outcomes, strict=True)
    timeout = 2 if protocol == "raft" else 4

    assert 0.4 * timeout < downtimes[0] < 2 * timeout
    assert harms[0] == set()
    if protocol != "zookeeper":  # the next test has it
        assert ("stale-write" in harms[1]) == (protocol != "raft")
    assert harms[2].isdisjoint({"stale-write", "lost-write"})
    if protocol != "raft":  # a single server is down for 10 s, of which the lease bridges at most 4 s
        assert (downtimes[3] >= 6) == (protocol in ("row", "own"))


def test_the_last_column_crashes_a_server_and_no_contender() -> None:
    for row in start("16-comparison")["lesson"]["rows"][1:]:  # Raft has no such server
        drawn = shipped("16-comparison").draw(row["cells"]["Election server crashes"])
        ((_, _, _, (lane,), _, _),) = drawn["faults"]

        assert lane >= drawn["contenders"]
        assert len(drawn["nodes"]) - drawn["contenders"] == {"one": 1, "three": 3}[row["needs"].split()[0]]


def test_a_pause_harms_zookeeper_in_some_runs() -> None:
    """The lesson claims that it is not safe, and the table says in how many runs."""
    (row,) = (row for row in start("16-comparison")["lesson"]["rows"] if row["protocol"] == "zookeeper")
    harms = (Student(seed, 0).harms("16-comparison", **row["cells"]["Leader pauses"]) for seed in range(1, 6))

    assert any("stale-write" in found for found in harms)


@pytest.mark.parametrize("kind", ["partition", "pause"])
def test_the_first_click_of_free_play_is_fair_to_raft(student: Student, kind: str) -> None:
    faults = [{"of": None, "kind": kind, "at": 10, "for": 15, "who": ["leader"]}]

    assert student.harms(FREE_PLAY, faults=faults) == set()
    assert student.harms(FREE_PLAY, faults=faults, protocol="check-quorum") == set()
    if kind == "pause":
        assert "stale-write" in student.harms(FREE_PLAY, faults=faults, protocol="lease")


def test_the_suggested_fix_passes_although_the_file_expects_harm(capsys: pytest.CaptureFixture[str]) -> None:
    status(["run", "09-pause"])
    flags = capsys.readouterr().out.partition("fencing tokens:")[2].partition("why:")[0]

    assert "fenced=true" in flags
    assert status(["run", "09-pause", *flags.replace('"', "").split()]) == 0


def test_a_node_that_leads_to_the_end_was_not_replaced() -> None:
    assert "was replaced" not in str(run("05-etcd-recipe"))
