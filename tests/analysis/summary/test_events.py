"""The events say for how long each process was really down or paused, whatever its fault was meant to do."""

import pytest

import leadersim
from analysis.measures.facts import Facts
from analysis.render.lanes.text import picture
from analysis.summary.events import events
from leadersim._explain.circumstances import fault_steps, unlisted_steps
from leadersim.faults import ActiveFault, Fault, Targets
from protocols.api import SECOND
from sim.faults import FAULTS
from sim.kernel.kernel import Steps


class RollingRestart(Fault):
    """Take each target down for two seconds, with two seconds in between."""

    category = "crash"
    rolling_restart: Targets

    def begin(self, on: ActiveFault) -> Steps:
        for node in on.nodes:
            node.crash()
            yield on.env.timeout(2 * SECOND)
            node.start()
            yield on.env.timeout(2 * SECOND)


def simulate(*faults: dict[str, object]) -> Facts:
    scenario = {"duration": "20s", "protocol": {"name": "raft", "nodes": 3}, "faults": list(faults)}
    return leadersim.run(scenario | {"warm_up": "auto"}).metrics.facts


def tell(*faults: dict[str, object]) -> list[str]:
    """Return the events at full seconds, which is when these faults act."""
    return [event.what for event in events(simulate(*faults)) if event.at_ns % SECOND == 0]


@pytest.mark.parametrize("module", ["sim.faults.process", __name__], ids=["built in", "custom"])
@pytest.mark.parametrize("nodes", [["n1"], ["n1", "n2", "n3"]])
def test_a_rolling_restart_gives_each_node_its_own_time_down(
    module: str, nodes: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(FAULTS, "rolling_restart", RollingRestart)
    monkeypatch.setattr(RollingRestart, "__module__", module)

    fault, *crashes = tell({"at": "2s", "rolling_restart": nodes})

    assert "back after" not in fault
    assert crashes == [f"{node} crashed, back after 2.0 s" for node in nodes]


def test_an_early_restart_shortens_the_time_down() -> None:
    told = tell({"at": "2s", "crash": "n1", "for": "9s"}, {"at": "5s", "restart": "n1"})

    assert told[0] == "n1 crashed, back after 3.0 s"


def test_targets_that_return_at_different_times_are_told_apart() -> None:
    told = tell({"at": "2s", "crash": ["n1", "n2"], "for": "9s"}, {"at": "5s", "restart": "n1"})

    assert {"n1 crashed, back after 3.0 s", "n2 crashed, back after 9.0 s"} <= set(told)


def test_a_node_that_cannot_start_is_not_said_to_be_back() -> None:
    told = tell({"at": "2s", "crash": "n1", "for": "3s"}, {"at": "3s", "disk": {"of": "n1", "full": True}})

    assert told[0] == "n1 crashed"


def test_a_pause_that_a_crash_ends_is_shorter_and_has_no_resumption() -> None:
    pause: dict[str, object] = {"at": "2s", "pause": "n1", "for": "9s"}
    crash: dict[str, object] = {"when": {"event": "paused"}, "delay": "3s", "crash": "n1"}
    steps = fault_steps(simulate(pause, crash), (), 0, 0, 20 * SECOND)

    assert tell(pause, crash) == ["n1 was paused for 3.0 s", "n1 crashed"]
    assert [step.at_ns for step in steps] == [2 * SECOND, 5 * SECOND]


def test_a_misspelt_category_is_refused() -> None:
    with pytest.raises(TypeError, match="crash"):
        type("Oom", (Fault,), {"category": "kill"})


def test_a_target_that_was_down_is_not_said_to_be_paused() -> None:
    pause: dict[str, object] = {
        "when": {"event": "crashed"},
        "delay": "1s",
        "pause": ["n1", "n2"],
        "for": "2s",
    }

    assert tell({"at": "2s", "crash": "n2"}, pause)[1:] == [
        "n1 and n2 were targeted by a process pause (n2 was already down)",
        "n1 was paused for 2.0 s",
    ]


def test_a_restart_names_only_the_nodes_that_started() -> None:
    told = tell({"at": "2s", "crash": "n2"}, {"at": "3s", "restart": "all"})

    assert told[1] == "n1, n2 and n3 were targeted by a restart, which started n2"


def test_a_refused_start_is_an_event() -> None:
    full: dict[str, object] = {"at": "3s", "disk": {"of": "n1", "full": True}}

    told = tell({"at": "2s", "crash": "n1"}, full, {"at": "4s", "restart": "n1"})

    assert told[2:] == ["n1 was targeted by a restart, which started no node", "n1 could not start"]


def test_the_legend_of_the_lanes_has_the_same_time_down() -> None:
    facts = simulate({"at": "2s", "crash": "n1", "for": "9s"}, {"at": "5s", "restart": "n1"})

    assert [("a  at 2s for 3s: crash n1", "")] in picture(facts, 80, unicode=True, with_faults=True)


class LateCut(Fault):
    """Cut the links from n1 two seconds after the fault has begun, for one second."""

    def begin(self, on: ActiveFault) -> Steps:
        yield on.env.timeout(2 * SECOND)
        on.cut([("n1", "n2"), ("n1", "n3")], "drop")
        yield on.env.timeout(SECOND)


def test_the_cuts_of_a_fault_without_its_own_words_are_told() -> None:
    fault: dict[str, object] = {"at": "2s", "name": f"{__name__}:LateCut"}
    unrelated: dict[str, object] = {"at": "4s", "clock": {"of": "n3", "step": "1s"}}

    assert "links of n1 were cut for 1.0 s" in tell(fault, unrelated)
    assert [step.at_ns for step in unlisted_steps(simulate(fault), 0, 20 * SECOND)] == [4 * SECOND]


def test_a_leader_is_not_said_to_be_replaced_while_its_lease_lasts() -> None:
    late = {"at": "40s", "name": f"{__name__}:LateIsolation", "nodes": "leader"}
    result = leadersim.run({"duration": "90s", "protocol": "lease", "faults": [late]})
    (change,) = result.metrics.facts.leader_changes

    told = [event.what for event in events(result.metrics.facts) if event.at_ns == 42 * SECOND]

    assert told[-1] == f"the replacement of the leader {change.old.node} began"


class LateIsolation(Fault):
    """Cut the target off from the database two seconds after the fault has begun, for a minute."""

    nodes: Targets

    def begin(self, on: ActiveFault) -> Steps:
        yield on.env.timeout(2 * SECOND)
        on.cut([(on.targets[0], "s1")], "drop")
        yield on.env.timeout(60 * SECOND)


@pytest.mark.parametrize(("action", "verb"), [("stop", "was stopped"), ("power_off", "lost power")])
def test_a_node_that_is_told_by_itself_keeps_the_cause_of_its_end(action: str, verb: str) -> None:
    told = tell({"at": "2s", action: ["n1", "n2"]}, {"at": "5s", "restart": "n1"})

    assert f"n1 {verb}, back after 3.0 s" in told


def test_a_slowdown_of_a_node_that_is_down_says_so() -> None:
    told = tell({"at": "2s", "crash": "n1"}, {"at": "3s", "slow": "n1", "factor": "2x", "for": "2s"})

    assert told[1] == "n1 was targeted by a slowdown (n1 was already down) for 2.0 s"


def test_a_pause_that_only_prolongs_another_has_its_own_duration() -> None:
    second: dict[str, object] = {"when": {"event": "paused"}, "delay": "1s", "pause": "n1", "for": "5s"}

    assert tell({"at": "2s", "pause": "n1", "for": "2s"}, second) == [
        "n1 was paused for 6.0 s",
        "n1 was targeted by a process pause (n1 was already paused) for 5.0 s",
    ]


def test_a_restart_may_follow_a_crash_by_a_custom_fault() -> None:
    own: dict[str, object] = {"at": "2s", "name": f"{__name__}:RollingRestart", "rolling_restart": "n1"}

    assert "n1 crashed, back after 1.0 s" in tell(own, {"at": "3s", "restart": "n1"})


def test_stale_writes_are_counted_where_they_were_accepted() -> None:
    """Each stale configuration goes to the store once, and to each of three subscribers."""
    faults = [
        {"at": "1s", "drift": "-50%", "node": "leader"},
        {"at": "4s", "partition": ["leader", "others"]},
    ]
    protocol = {"name": "lease", "timeout": "4s"}
    scenario = {"protocol": protocol, "duration": "15s", "workload": "config-updates", "faults": faults}
    facts = leadersim.run(scenario).metrics.facts
    count = len(facts.stale_writes) // 4

    assert count > 1
    assert (f"the store accepted {count} writes and 3 subscribers accepted {3 * count} writes",) in [
        event.effects for event in events(facts)
    ]


def test_an_outage_of_two_pauses_says_that_it_covers_both_and_is_not_partial() -> None:
    """The leader serves for 0.9 s between them, which is less than the client timeout."""
    faults = [{"at": "1.2s", "pause": "leader", "for": "2s"}, {"at": "4.1s", "pause": "leader", "for": "4s"}]
    workload = {"name": "external-store", "rate": "5/s", "work": "150ms"}
    protocol = {"name": "lease", "ttl": "30s"}
    result = leadersim.run({"protocol": protocol, "duration": "12s", "workload": workload, "faults": faults})
    (outage,) = result.metrics.facts.outages

    assert "covers 1 later fault" in events(result.metrics.facts)[0].effects[0]
    assert not outage.is_partial
    assert "all clients" not in str(result)
