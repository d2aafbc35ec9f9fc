"""What each lesson claims is true, also under another seed and after its faults were moved."""

import json
import re
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from analysis.render.finding import Finding
from analysis.render.lanes import build_drawing
from leadersim import run, sweep
from leadersim._cli import status
from leadersim._play.course import lessons, menu
from leadersim._play.playground import COMPARED_SEEDS, FREE_PLAY, Playground, open_source
from sim.errors import UserError
from sim.scenario import find
from sim.trace.records import Campaigned
from tests.support.paths import ROOT


@cache
def start(name: str) -> dict[str, Any]:
    return open_source(name).start()


def check_answer(name: str, is_true: dict[str, bool]) -> None:
    """Check that the lesson's answer is the only choice that the run bears out."""
    lesson = start(name)["lesson"]

    assert is_true == {key: key == lesson["answer"] for key in lesson["choices"]}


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
        return run(open_source(name).scenario(self.setup(name, step, **changes)), seed=self.seed).metrics

    def outcome(self, name: str, step: str = "after", **changes: Any) -> tuple[set[str], float]:
        """Return the codes of the serious findings, and the downtime."""
        outcome = open_source(name).glance(self.setup(name, step, **changes))
        return {finding["code"] for finding in outcome["findings"]}, outcome["values"][2]

    def harms(self, name: str, step: str = "after", **changes: Any) -> set[str]:
        return self.outcome(name, step, **changes)[0]

    def election(self, name: str) -> tuple[str, int, dict[str, Any]]:
        """Return the winner of the last election, its time in microseconds, and the messages around it."""
        drawn = open_source(name).draw(self.setup(name))
        lane, at_us, from_us, to_us, *_ = drawn["excerpts"][-1]
        return drawn["nodes"][lane], at_us, open_source(name).look(self.setup(name), from_us, to_us)


@pytest.fixture(
    params=[
        1,
        pytest.param(2, marks=pytest.mark.slow),
        *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(3, 11)),
    ]
)
def student(request: pytest.FixtureRequest) -> Student:
    """The first student leaves the faults where they are."""
    return Student(request.param, (request.param - 1) * 0.437 % 1.5)


def test_the_course_is_what_show_lists_first(capsys: pytest.CaptureFixture[str]) -> None:
    assert status(["show", "scenarios", "--json"]) == 0
    listed = [(item["name"], item["summary"]) for item in json.loads(capsys.readouterr().out)]

    assert listed[: len(menu())] == [(entry["name"], entry["title"]) for entry in menu()]
    assert list(lessons()) == find("course")
    assert open_source("").source == find("course")[0].stem


def test_lessons_are_few_and_short() -> None:
    assert len(lessons()) <= 16
    for path in lessons():
        assert start(path.stem)["title"].endswith("?")
        assert len(re.findall(r"\.(?: |$)", start(path.stem)["description"])) in (2, 3)
        assert 2 <= len(start(path.stem)["lesson"]["choices"]) <= 4


def test_a_lesson_comes_with_the_source_files_that_it_names() -> None:
    for path, lesson in lessons().items():
        assert lesson.code
        assert start(path.stem)["lesson"]["code"] == [
            {"path": name, "text": (ROOT / name).read_text("utf-8")} for name in lesson.code
        ]


def test_an_example_with_other_settings_is_no_lesson() -> None:
    """The lesson's text would describe another run."""
    assert Playground.read(find("04-lease")[0], ("protocol.ttl=6s",)).start()["lesson"] is None


def test_a_leader_prevents_lost_updates(student: Student) -> None:
    before, after = (student.metrics("01-why-a-leader", step) for step in ("before", "after"))
    kept = after["accepted_writes"] - after["lost_writes"]

    assert student.harms("01-why-a-leader", "before") == set()
    assert after["split_brain_time"] > 0
    check_answer(
        "01-why-a-leader",
        {
            "faster": kept > 2 * before["accepted_writes"],
            "rejected": after["rejected_writes"] > 0,
            "lost": after["lost_writes"] > 0,
        },
    )


def test_a_write_that_two_others_overwrite_is_lost_once() -> None:
    """Each of three servers needs at least 200 ms and a gap of 100 ms for a write, and has 10 s."""
    assert Student(1, 0).metrics("01-why-a-leader")["lost_writes"] <= 3 * 10 / 0.3


def test_both_watchers_try_to_create_the_znode(student: Student) -> None:
    messages = student.election("02-zookeeper")[2]["messages"]
    labels = [message[3] for message in messages]
    fired_us = min(message[6] for message in messages if message[3].startswith("watch fired"))
    waited = fired_us / 1e6 - student.setup("02-zookeeper")["faults"][0]["at"]
    harms, downtime = student.outcome("02-zookeeper")

    assert sum(label.startswith("watch fired") for label in labels) == 2
    assert sum(label.startswith("create ") for label in labels) == 2
    assert harms == set()
    assert 4 - 1.4 < downtime < 4 + 2.1  # less the age of a ping, or rounded up to a tick
    check_answer(
        "02-zookeeper", {"at-once": waited < 0.1, "first-ping": 0.1 <= waited < 2, "expiry": waited >= 2}
    )


def test_raft_waits_for_long_and_votes_quickly(student: Student) -> None:
    winner, at_us, seen = student.election("03-raft")
    votes = [m for m in seen["messages"] if m[1] == winner and m[7].get("vote_granted") and m[6] <= at_us]
    expired_us = max(to for node, *_, to, _, has_fired in seen["timers"] if node == winner and has_fired)
    crash_us = student.setup("03-raft")["faults"][0]["at"] * 1e6
    campaigns_us = (each.at_ns / 1000 for each in student.metrics("03-raft").facts.of(Campaigned))
    share = (min(each for each in campaigns_us if each > crash_us) - crash_us) / (at_us - crash_us)

    assert len(votes) == 2  # and its own
    assert at_us - expired_us < 50_000
    check_answer("03-raft", {"noticing": share > 0.9, "voting": share < 0.1, "both": 0.1 <= share <= 0.9})


@pytest.mark.parametrize("ttl", [3, 6])
def test_a_crash_costs_the_rest_of_the_lease(student: Student, ttl: int) -> None:
    """The lease is renewed after a third of its time, and the others ask for it every second."""
    downtime = student.metrics("04-lease", timeouts={"own": {"ttl": [ttl]}})["downtime"]

    assert ttl * 2 / 3 <= downtime <= ttl + 1.1
    if ttl == 3:
        check_answer(
            "04-lease",
            {"next-request": downtime <= 1, "expiry": 2 <= downtime <= 4.1, "release": downtime >= 8},
        )


def test_all_lead_with_the_recipe_of_the_tutorials(student: Student) -> None:
    before, after = (student.metrics("05-etcd-recipe", step) for step in ("before", "after"))
    leaders = len({each.node for each in after.facts.leaderships if each.to_ns >= after.facts.duration_ns})

    assert (before["leaderships"], before["split_brain_time"]) == (1, 0)
    check_answer("05-etcd-recipe", {"one": leaders == 1, "two": leaders == 2, "three": leaders == 3})


def test_three_nodes_survive_one_crash_but_not_two(student: Student) -> None:
    """The crashes overlap for 6 s."""
    before, after = (student.metrics("06-crashes", step) for step in ("before", "after"))
    alone_ns = range(round((10 + student.delay_s) * 1e9), round((16 + student.delay_s) * 1e9))
    campaigns = sum(each.at_ns in alone_ns for each in after.facts.of(Campaigned))
    leads = any(each.from_ns in alone_ns for each in after.facts.leaderships)

    check_answer("06-crashes", {"leads": leads, "campaigns": campaigns > 1, "waits": campaigns == 0})
    assert before["downtime"] < 6 <= after["downtime"] - before["downtime"]
    assert after["lost_writes"] == 0


def test_a_partitioned_raft_leader_is_harmless(student: Student) -> None:
    after = student.metrics("07-partition")
    overlap, lost = after["stale_leader_time"], after["lost_writes"]

    assert overlap < 8
    assert student.harms("07-partition") == set()
    check_answer(
        "07-partition", {"steps-down": overlap == 0, "harmless": overlap > 0 and not lost, "lost": lost > 0}
    )


def test_a_slow_clock_outlasts_the_lease(student: Student) -> None:
    after = student.metrics("08-clock-drift")
    harms, downtime = student.outcome("08-clock-drift", "before")

    assert harms == set()
    assert 0.8 < after["split_brain_time"] < 3 / 0.75 - 3
    check_answer(
        "08-clock-drift",
        {
            "nothing": after["split_brain_time"] == 0,
            "early": after["downtime"] > downtime,
            "late": after["stale_writes"] > 0,
        },
    )


def fate_of_the_old_write(metrics: Any) -> dict[str, bool]:
    """Return what became of the write that a leader had prepared before its pause."""
    accepted, rejected = metrics["stale_writes"], metrics["rejected_writes"]
    return {"dropped": accepted + rejected == 0, "rejected": rejected > 0, "accepted": accepted > 0}


def test_no_timeout_cures_a_pause(student: Student) -> None:
    patient = {"own": {"ttl": [10]}}
    longer = [start("09-pause")["setup"]["faults"][0] | {"at": 1.25, "for": 12}]

    assert student.harms("09-pause", "before") == set()
    check_answer("09-pause", fate_of_the_old_write(student.metrics("09-pause")))
    assert "stale-write" in student.harms("09-pause", protocol="etcd")
    assert student.harms("09-pause", timeouts=patient) == {"safety-not-guaranteed"}
    assert "stale-write" in student.harms("09-pause", timeouts=patient, faults=longer)


def test_fencing_rejects_the_write_and_leaves_the_outage(student: Student) -> None:
    before, after = (student.metrics("10-fencing", step) for step in ("before", "after"))

    assert before["stale_writes"] == 1
    assert after["stale_writes"] == 0
    assert after["rejected_writes"] == 1
    is_true = fate_of_the_old_write(after)
    assert not is_true.pop("accepted")
    is_true["sooner"] = after["downtime"] != pytest.approx(before["downtime"], abs=0.01)  # a round trip
    check_answer("10-fencing", is_true)


def test_an_old_primary_overwrites_acknowledged_updates(student: Student) -> None:
    after = student.metrics("11-database-primary")
    overwritten, lost = after["anomalies.updates_overwritten"], after["lost_writes"]

    check_answer(
        "11-database-primary",
        {
            "nothing": after["rejected_writes"] > 0,
            "unacknowledged": overwritten > lost == 0,
            "acknowledged": lost > 0,
        },
    )


def test_the_interrupted_job_runs_twice(student: Student) -> None:
    after = student.metrics("12-job-scheduler")
    missed, twice = after["anomalies.jobs_missed"], after["anomalies.jobs_run_twice"]

    check_answer("12-job-scheduler", {"never": missed > 0, "once": missed + twice == 0, "twice": twice == 1})


def test_a_paused_holder_overwrites_the_edits_of_the_next(student: Student) -> None:
    after = student.metrics("13-distributed-lock")

    check_answer(
        "13-distributed-lock",
        {
            "untouched": after["anomalies.two_in_critical_section"] == 0,
            "overwritten": after["stale_writes"] > 0 and after["lost_writes"] > 0,
            "discarded": after["stale_writes"] == 0,
        },
    )


def test_old_configurations_arrive_after_the_partition(student: Student) -> None:
    """A subscriber that got nothing during the 5 s of the partition would have been stale for 4.5 s."""
    after = student.metrics("14-configuration")
    title, healed_us = Finding("configuration-out-of-order").title, (10.5 + student.delay_s) * 1e6
    marks = build_drawing(after)["anomalies"]
    harmed = {victim for at_us, what, victim in marks if what == title and at_us > healed_us}

    check_answer(
        "14-configuration",
        {
            "ordered": not harmed,
            "reordered": harmed >= {"c1", "c2"},
            "nothing": after["anomalies.staleness.max"] >= 4.5,
        },
    )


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


FENCED = {
    # What a lesson says about fencing: the metrics that it brings to zero, and those that stay above zero.
    "10-fencing": (["stale_writes"], ["downtime"]),
    "11-database-primary": (["lost_writes", "anomalies.updates_overwritten"], []),
    "12-job-scheduler": (["anomalies.jobs_run_twice"], []),
    "13-distributed-lock": (["stale_writes", "lost_writes"], ["anomalies.two_in_critical_section"]),
    "14-configuration": (["anomalies.older_after_newer"], []),
    "15-rate-limiter": (["anomalies.admitted_over_limit"], []),
}


def test_every_lesson_that_mentions_fencing_has_its_claim_tested() -> None:
    mentioning = {path.stem for path, lesson in lessons().items() if "fencing" in lesson.notice.lower()}

    assert mentioning == {*FENCED, "16-comparison"}  # see test_a_separate_store_needs_fencing


@pytest.mark.parametrize("name", FENCED)
def test_fencing_does_what_the_lesson_says(student: Student, name: str) -> None:
    cured, remaining = FENCED[name]
    unfenced, fenced = (student.metrics(name, fenced=each) for each in (False, True))

    assert fenced["rejected_writes"] > 0
    for metric in cured:
        assert unfenced[metric] > fenced[metric] == 0
    for metric in remaining:
        assert fenced[metric] > 0


def test_the_second_rate_limiter_admits_the_limit_again(student: Student) -> None:
    """The limit is five a second, and the first and last second of the split brain may be incomplete."""
    after = student.metrics("15-rate-limiter")
    excess = after["anomalies.admitted_over_limit"]

    assert excess / 5 == pytest.approx(after["split_brain_time"], abs=2)
    check_answer(
        "15-rate-limiter", {"none": after["downtime"] >= 8, "limit": excess == 0, "double": excess > 0}
    )


def cell(row: str, protocol: str) -> dict[str, Any]:
    """Return the setup of a cell in the table of the last lesson."""
    setups = {each["setup"]["row"]: each["setup"] for each in start("16-comparison")["rows"]}
    return {**setups[row], "protocol": protocol}


@pytest.mark.slow
def test_the_last_lesson_has_the_runs_of_the_shipped_comparison() -> None:
    """tests/scenarios/test_comparison.py checks the conclusions that the lesson draws from them."""
    compared = sweep("comparison", protocols=["raft", "lease", "zookeeper"], seeds=1, jobs=1)
    runs, table = compared.runs, compared._summary.as_dict()["text"]["figures"][0]["rows"]
    shown: Any = open_source("16-comparison").compare(len(runs))

    assert [row["cells"] for row in shown["rows"]] == [[*row[2:5], *row[6:]] for row in table]  # no downtime
    for row, protocol, digest in zip(runs.scenario, runs.protocol, runs.digest, strict=True):
        assert open_source("16-comparison").draw(cell(row, protocol) | {"seed": 0})["digest"] == digest


@pytest.mark.slow
def test_a_separate_store_needs_fencing() -> None:
    """A pause interrupts a write in about half of the runs."""
    lesson, in_need = open_source("16-comparison"), set()
    for protocol in lesson.protocols:
        scenario = lesson.scenario(cell("paused-leader", protocol))
        if any(run(scenario, seed=seed).metrics["rejected_writes"] for seed in range(5)):
            in_need.add(protocol)

    check_answer(
        "16-comparison",
        {
            "lease": in_need == {"lease"},
            "stores": in_need == {"lease", "zookeeper"},
            "none": not in_need,
        },
    )


@pytest.mark.slow
def test_a_paused_zookeeper_leader_has_a_brief_split_brain_in_every_run() -> None:
    scenario = open_source("16-comparison").scenario(cell("paused-leader", "zookeeper"))

    for seed in range(COMPARED_SEEDS):
        assert 0 < run(scenario, seed=seed).metrics["split_brain_time"] < 1


def test_all_tabs_of_an_example_get_its_timeout() -> None:
    timeouts = start("crashed-leader")["timeouts"]
    values = {each["name"]: each["values"] for tab in timeouts.values() for each in tab}

    assert (values["election_timeout"], values["ttl"], values["session_timeout"]) == ([4, 8], [4], [4])


def test_a_changed_timeout_leaves_the_others_as_the_page_shows_them() -> None:
    page = start("crashed-leader")
    shown = {each["name"]: each["values"] for each in page["timeouts"]["lease"]}
    setup = page["setup"] | {"protocol": "lease", "timeouts": {"lease": {"ttl": [8]}}}

    parameters = open_source("crashed-leader").scenario(setup).protocol.parameters

    assert [parameters.renew_interval / 1e9] == shown["renew_interval"]


def test_a_row_cannot_name_a_file() -> None:
    with pytest.raises(UserError, match="not a setup"):
        open_source("16-comparison").scenario(
            cell("paused-leader", "raft") | {"row": str(find("03-raft")[0])}
        )


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["partition", "pause"])
def test_the_first_click_of_free_play_is_fair_to_raft(student: Student, kind: str) -> None:
    faults = [{"of": None, "kind": kind, "at": 10, "for": 15, "who": ["leader"]}]

    assert student.harms(FREE_PLAY, faults=faults) == set()
    assert student.harms(FREE_PLAY, faults=faults, protocol="check-quorum") == set()
    if kind == "pause":
        assert "stale-write" in student.harms(FREE_PLAY, faults=faults, protocol="lease")


@pytest.mark.slow
def test_a_node_that_leads_to_the_end_was_not_replaced() -> None:
    assert "was replaced" not in str(run("05-etcd-recipe"))


def test_the_seed_that_the_guide_names_has_a_split_vote() -> None:
    """See docs/tutorial/play.md."""
    facts = run("03-raft", seed=58).metrics.facts

    assert [each.term for each in facts.of(Campaigned) if each.term > 1] == [2, 2, 3]
    assert [each.term for each in facts.leaderships] == [1, 3]


def test_an_answer_with_fencing_is_what_the_fenced_run_shows(student: Student) -> None:
    holds = {
        "09-pause": fate_of_the_old_write,
        "11-database-primary": lambda fenced: {"nothing": fenced["lost_writes"] == 0},
        "12-job-scheduler": lambda fenced: {
            "once": fenced["anomalies.jobs_missed"] + fenced["anomalies.jobs_run_twice"] == 0
        },
        "13-distributed-lock": lambda fenced: {
            "discarded": fenced["rejected_writes"] > fenced["stale_writes"] == 0
        },
        "14-configuration": lambda fenced: {"ordered": fenced["anomalies.older_after_newer"] == 0},
        "15-rate-limiter": lambda fenced: {"limit": fenced["anomalies.admitted_over_limit"] == 0},
    }
    answers = {path.stem: lesson.fenced_answer for path, lesson in lessons().items() if lesson.fenced_answer}

    assert answers.keys() == holds.keys()
    for name, answer in answers.items():
        assert holds[name](student.metrics(name, fenced=True))[answer], name
