"""Admin commands in a scenario: stop, transfer and members."""

from typing import Any

import pytest

from leadersim._run.loading import from_dict, loads
from sim.errors import ScenarioError
from sim.trace.records import BecameLeader, Crashed, FaultStarted
from tests.support.faults import at, of, times_ms, world

HEAD = "warm_up: 0s\nname: x\ndescription: x\nduration: 5s\n"

TRANSFER: dict[str, Any] = {"name": "raft", "nodes": 3, "leadership_transfer": True}


def test_transfer_changes_the_leader_within_milliseconds() -> None:
    """One way each for the word, the requests and a vote; the old leader hears of it then."""
    cluster = at(world([{"at": "1s", "transfer": "leader", "to": "a follower"}], protocol=TRANSFER), 1100)
    target = of(cluster, FaultStarted)[0].targets[1]
    first, second = of(cluster, BecameLeader)

    assert (second.node, second.term) == (target, first.term + 1)
    assert second.at_ns < 1_050_000_000


def test_transfer_without_a_target_goes_to_somebody() -> None:
    cluster = at(world([{"at": "1s", "transfer": "leader"}], protocol=TRANSFER), 1100)

    assert len({record.node for record in of(cluster, BecameLeader)}) == 2


def test_a_transfer_whose_target_matches_no_node_has_no_effect() -> None:
    """No leader, hence no follower of it, at the very beginning."""
    cluster = at(world([{"at": "1ms", "transfer": "n1", "to": "leader"}], protocol=TRANSFER), 100)

    assert of(cluster, BecameLeader) == []


@pytest.mark.parametrize(
    ("protocol", "command", "hint"),
    [
        ({"name": "raft"}, {"transfer": "leader"}, "; it needs protocol.leadership_transfer"),
        ({"name": "consul-lock"}, {"transfer": "leader"}, "; to shut a leader down gracefully, use `stop`"),
        ({"name": "raft"}, {"members": {"remove": "n3"}}, "; it needs protocol.membership"),
        ({"name": "etcd"}, {"members": {"remove": "s3"}}, ""),
        ({"name": "kubernetes"}, {"campaign": "a contender"}, ""),
        ({"name": "etcd"}, {"campaign": ["s1", "n1"]}, ""),
    ],
)
def test_a_command_that_the_processes_do_not_support_is_an_error(
    protocol: dict[str, Any], command: dict[str, Any], hint: str
) -> None:
    """Found when the file is read, with its line; the message says what switches it on."""
    text = f"{HEAD}protocol: {protocol}\nfaults:\n  - {command | {'at': '1s'}}\n"
    with pytest.raises(ScenarioError) as refused:
        loads(text.replace("'", ""), "x.yaml")

    (problem,) = refused.value.problems
    (name,) = command
    told = f"with these settings, {protocol['name']} does not support this admin command{hint}"
    assert (problem.line, problem.path, problem.message) == (7, f"faults.0.{name}", told)


def test_a_command_to_a_server_that_supports_it() -> None:
    """etcd's contenders support no admin command, but its servers run Raft."""
    assert loads(HEAD + "protocol: {name: etcd}\nfaults: [{at: 1s, campaign: s1}]\n").faults


def test_stop_of_a_leader_is_a_transfer_and_then_the_end() -> None:
    """The successor leads before the process is gone, or as it goes."""
    cluster = at(world([{"at": "1s", "stop": "leader", "for": "2s"}], protocol=TRANSFER), 1100)
    (gone,) = of(cluster, Crashed)

    assert gone.cause == "stop"
    assert times_ms(cluster, BecameLeader)[1] < 1050
    assert at(cluster, 3001).nodes[gone.node].incarnation == 1


def test_stop_ends_a_process_at_once_if_it_has_no_such_command() -> None:
    """SIGTERM without a handler."""
    cluster = at(world([{"at": "1s", "stop": "n2"}]), 1001)

    assert [(record.node, record.at_ns, record.cause) for record in of(cluster, Crashed)] == [
        ("n2", 1_000_000_000, "stop")
    ]


def test_stopping_a_crashed_process_has_no_effect() -> None:
    cluster = at(world([{"at": "1s", "crash": "n2"}, {"every": "2s", "stop": "all"}]), 2001)

    assert len(of(cluster, Crashed)) == 3


def test_a_process_that_does_not_stop_in_time_is_killed() -> None:
    """A paused process does not receive the command; it is killed and started again."""
    faults = [
        {"at": "1s", "pause": "n2", "for": "5s"},
        {"every": "1500ms", "until": "2s", "stop": "n2", "for": "1s"},
    ]
    cluster = at(world(faults, protocol=TRANSFER), 2600)

    assert [(record.node, record.at_ns) for record in of(cluster, Crashed)] == [("n2", 2_500_000_000)]
    assert cluster.nodes["n2"].up


def problem(fault: dict[str, Any]) -> str:
    scenario = {
        "warm_up": "0s", "name": "x", "description": "x", "duration": "5s", "protocol": {"name": "raft"},
        "faults": [fault],
    }  # fmt: skip
    with pytest.raises(ScenarioError) as caught:
        from_dict(scenario)
    return caught.value.problems[0].message


def test_mistakes_are_told_in_a_line() -> None:
    """Before anything runs."""
    assert "found no change; expected one of voters" in problem({"at": "1s", "members": {"of": "leader"}})
    assert "which happens at once" in problem({"at": "1s", "transfer": "leader", "for": "1s"})
