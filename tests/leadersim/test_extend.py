"""Faults and workloads of a user's own: the examples in the documentation, executed as they are printed."""

import re
import runpy
from pathlib import Path

import pytest

from analysis.measures.facts import Facts
from analysis.summary.events import events
from leadersim import run
from leadersim._explain.chain import causal_chain
from leadersim.faults import ActiveFault, Fault
from sim.errors import ScenarioError, UserError
from sim.trace.records import Crashed, FaultEnded, FaultStarted, Started
from tests.support.paths import ROOT
from tests.support.verdicts import list_reasons

PAGES = [ROOT / "docs" / "guides" / "protocol.md", ROOT / "docs" / "reference" / "extending.md"]
S = 1_000_000_000


@pytest.fixture
def page_scenario(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the path of the scenario of the guide, beside the other files that the pages show."""
    pages = "".join(page.read_text("utf-8") for page in PAGES)
    for name, text in re.findall(r"`([\w.]+)`:\n\n```\w+\n(.*?)```", pages, re.DOTALL):
        (tmp_path / name).write_text(text, encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    return str(tmp_path / "update.yaml")


@pytest.mark.slow
def test_the_page_does_what_it_says(page_scenario: str) -> None:
    """Every server restarts in its turn, clients count on, and a second run is the same."""
    result = run(page_scenario, trace="summary")
    crashes = [(r.at_ns // S, r.node, r.cause) for r in result.records if type(r) is Crashed]
    starts = [(r.at_ns // S, r.node) for r in result.records if type(r) is Started and r.at_ns > 0]
    begun, ended = (
        [(r.at_ns // S, r.action) for r in result.records if type(r) is kind]
        for kind in (FaultStarted, FaultEnded)
    )

    assert result.verdict.status == "pass"
    # Each node is down for 2 s, and the next one follows 4 s later.
    assert crashes == [(5, "n1", "update"), (11, "n2", "update"), (17, "n3", "update")]
    assert starts == [(7, "n1"), (13, "n2"), (19, "n3")]
    assert begun == [(5, "rolling_restart")]
    assert ended == [(23, "rolling_restart")]
    assert (result.metrics["operations.ok"] or 0) > 1000
    assert run(page_scenario).digest == result.digest


def test_the_events_tell_what_a_custom_fault_did(page_scenario: str) -> None:
    """Its category says nothing about which nodes were down, and for how long."""
    Path(page_scenario).with_name("stepwise_faults.py").write_text(
        "from leadersim.faults import Fault, Targets\n\n"
        "class OneAtATime(Fault):\n"
        "    category = 'crash'\n"
        "    nodes: Targets\n\n"
        "    def begin(self, on):\n"
        "        first, second, third = on.nodes\n"
        "        first.crash()\n"
        "        yield on.env.timeout(2 * 10**9)\n"
        "        first.start()\n"
        "        second.pause()\n"
        "        yield on.env.timeout(10**9)\n"
        "        second.resume()\n"
        "        third.crash()\n"
    )
    fault = {"at": "1s", "name": "stepwise_faults:OneAtATime", "nodes": "all"}
    result = run({"duration": "5s", "protocol": {"name": "raft", "nodes": 3}, "faults": [fault]})

    assert [(event.at_ns // S, event.what) for event in events(Facts(result)) if event.at_ns % S == 0] == [
        (1, 'n1, n2 and n3 were targeted by the fault "one at a time"'),
        (1, "n1 crashed, back after 2.0 s"),
        (3, "n2 was paused for 1.0 s"),
        (4, "n3 crashed"),
    ]


@pytest.mark.slow
def test_a_fault_that_ends_before_its_process_cleans_up(page_scenario: str) -> None:
    """When its time is over, and also at the end of the run: never later, when Python collects it."""
    shorter = run(page_scenario, overrides=["faults.0.for=500ms", "preconditions=[]"])
    shortened = run(page_scenario, overrides=["duration=5500ms", "preconditions=[]"])

    assert [(r.at_ns, r.node) for r in shorter.records if type(r) is Started and r.at_ns > 0] == [
        (5 * S + S // 2, "n1")
    ]
    assert [(r.at_ns, r.node) for r in shortened.records if type(r) is Started and r.at_ns > 0] == [
        (shortened.records[-1].at_ns, "n1")
    ]


@pytest.mark.slow
def test_a_fault_may_be_over_at_once(page_scenario: str) -> None:
    """Its start event says so, and it has no end event."""
    Path(page_scenario).with_name("quick_faults.py").write_text(
        "from leadersim.faults import Fault, Targets\n\n"
        "class Jump(Fault):\n    at_once = True\n    nodes: Targets\n\n"
        "    def begin(self, on):\n        for node in on.nodes:\n            node.clock.step(1000)\n"
    )
    result = run(
        page_scenario, overrides=["faults.0={at: 5s, name: quick_faults:Jump, nodes: n1}", "preconditions=[]"]
    )

    (start,) = (r for r in result.records if isinstance(r, FaultStarted | FaultEnded))
    assert isinstance(start, FaultStarted)
    assert start.at_ns == 5 * S
    assert start.at_once is True


@pytest.mark.parametrize(
    ("changed", "complaint"),
    [
        ("faults.0.gap=5", "faults.0.gap: found 5 without a unit"),
        ("faults.0.gpa=5s", "faults.0.gpa: unknown key 'gpa'; did you mean 'gap'?"),
        ("faults.0.nodes=n9", "faults.0.nodes: found 'n9', expected one of the nodes n1..n3, c1..c3"),
        ("faults.0.name=my_faults", "faults.0.name: found 'my_faults', expected the class of a fault"),
        ("faults.0.name=my_faults:PositiveDuration", "my_faults:PositiveDuration is not a Fault"),
        ("faults.0.name=nowhere:Fault", "there is no module 'nowhere'"),
        ("workload.thinking=5", "workload.thinking: found 5 without a unit"),
        ("workload.name=my_work:count", "my_work:count is not a WorkloadSpec"),
    ],
)
def test_keys_are_checked_like_ours(page_scenario: str, changed: str, complaint: str) -> None:
    with pytest.raises(ScenarioError, match=re.escape(complaint)):
        run(page_scenario, overrides=[changed])


def test_a_key_that_every_fault_has_cannot_be_redefined(page_scenario: str) -> None:
    """Else `every: 5s` would be a timing for us, and something else for its author."""
    faults = Path(page_scenario).with_name("their_faults.py")
    faults.write_text(
        "from leadersim.faults import Fault, PositiveDuration\n\n"
        "class Mine(Fault):\n    every: PositiveDuration\n"
    )

    with pytest.raises(ScenarioError, match="their_faults:Mine redefines every, which every fault has"):
        run(page_scenario, overrides=["faults.0.name=their_faults:Mine"])


def test_a_fault_that_yields_no_event_is_told_what_it_can_wait_for(page_scenario: str) -> None:
    Path(page_scenario).with_name("sleeping_fault.py").write_text(
        "from leadersim.faults import Fault\n\n"
        "class Mine(Fault):\n    def begin(self, on):\n        yield 2\n"
    )

    with pytest.raises(UserError, match=r"Mine.begin can only wait for a SimPy event"):
        run(page_scenario, overrides=['faults=[{at: 1s, name: "sleeping_fault:Mine"}]'])


def test_clients_need_a_log_to_write_to(page_scenario: str) -> None:
    with pytest.raises(UserError, match="count: the nodes of bully keep no log"):
        run(page_scenario, protocol="bully")


@pytest.mark.slow
def test_the_scenario_of_the_page_is_built_run_and_saved(
    page_scenario: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The saved file gives the same run."""
    monkeypatch.chdir(Path(page_scenario).parent)
    names = runpy.run_path("build.py")

    assert names["result"].verdict.status == "pass"
    assert names["sweep"].runs["seed"].tolist() == [0, 1, 2]
    assert run("crash.yaml", seed=7).digest == names["result"].digest


def test_a_later_step_of_a_custom_fault_is_the_cause_of_its_outage(page_scenario: str) -> None:
    """The pause is too short for an election, and comes two seconds after the fault has begun."""
    Path(page_scenario).with_name("late_faults.py").write_text(
        "from leadersim.faults import Fault, Targets\n\n"
        "class LatePause(Fault):\n"
        "    nodes: Targets\n\n"
        "    def begin(self, on):\n"
        "        yield on.env.timeout(2 * 10**9)\n"
        "        on.nodes[0].pause()\n"
        "        yield on.env.timeout(5 * 10**7)\n"
        "        on.nodes[0].resume()\n"
    )
    fault = {"at": "1s", "name": "late_faults:LatePause", "nodes": "leader"}
    result = run({"duration": "4s", "protocol": "raft", "faults": [fault]}, trace="full")
    facts = Facts(result)
    (event,) = (each for each in events(facts) if each.at_ns == 3 * S)
    chain = causal_chain(facts.run, facts.outages[0])

    assert "paused" in event.what
    assert len(event.effects) == 1
    assert [each.at_ns for each in chain if each.key == "chain-paused"] == [3 * S]


def test_the_events_have_the_crash_of_the_liveness_check() -> None:
    """No entry of `faults:` describes it."""
    liveness = {"heal_at": "1s", "settle": "1s", "within": "2s", "crash": "leader"}
    result = run({"duration": "5s", "protocol": "raft", "liveness": liveness})

    assert [(each.at_ns, each.what.split()[1]) for each in events(Facts(result))] == [(2 * S, "crashed")]


class Mislabelled(Fault):
    """Calls itself a partition, but cuts no link unless it is given a mode."""

    category = "partition"
    mode: str = ""

    def begin(self, on: ActiveFault) -> None:
        """Cut one link, or do what no record shows."""
        if self.mode:
            on.cut([("n1", "n2")], self.mode)  # type: ignore[arg-type]
        else:
            on.world.nodes["n1"].clock.step(1000)


def with_mislabelled(**keys: str) -> dict[str, object]:
    """Return a scenario with that fault, a limit on downtime, and no workload."""
    fault = {"at": "1s", "name": f"{__name__}:Mislabelled", **keys}
    return {"duration": "2s", "protocol": "raft", "faults": [fault], "expect": {"downtime": "< 1s"}}


def test_the_category_of_a_custom_fault_is_no_evidence_for_a_limit_on_downtime() -> None:
    """Only requests would show what it did to clients."""
    assert list_reasons(run(with_mislabelled()).verdict) == ("needs-workload",)


def test_a_cut_with_an_unknown_mode_is_refused() -> None:
    """It would hold the messages, whatever was meant."""
    with pytest.raises(ValueError, match="lose"):
        run(with_mislabelled(mode="lose"))
