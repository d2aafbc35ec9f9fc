"""A new fault or protocol is one class or spec. Summaries, the fuzzer and `explain` need no other change."""

import json
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim import Result, read, run
from leadersim._cli import status
from leadersim._explain.fault_classes import FAULT_CLASSES
from leadersim._fuzz.scenarios.generate import CaseGenerator
from leadersim._run.loading import from_dict
from leadersim.faults import ActiveFault, Fault, Targets
from protocols import registry
from protocols.api import SECOND, Assumptions, parameter
from protocols.classic import lock_server
from sim.faults import FAULTS, fault_name
from sim.trace.records import FaultStarted


class Migrate(Fault):
    """Migrate the virtual machine, which pauses the process."""

    noun, category = "migration", "pause"
    migrate: Targets

    def begin(self, on: ActiveFault) -> None:
        for node in on.nodes:
            node.pause()
            on.at_end(partial(node.resume, timers_first=True))

    def describe_event(self, on: ActiveFault) -> str:
        return f"{on.targets[0]} was migrated"

    @classmethod
    def fuzz_weight(cls, tolerated: Assumptions) -> int:
        return 20 if tolerated.pause_ns is None else 0


class OomKill(Fault):
    """A user-defined fault that declares no wording."""

    nodes: Targets

    def begin(self, on: ActiveFault) -> None:
        on.nodes[0].crash("out of memory")


MIGRATION = {"at": "1s", "migrate": "leader", "for": "1s"}


def scenario_file(folder: Path, fault: dict[str, Any], **blocks: Any) -> str:
    """Write a scenario with one fault, by default for Raft, and return its path."""
    scenario = {"duration": "3s", "protocol": {"name": "raft", "nodes": 3}, "faults": [fault], **blocks}
    (folder / "new.yaml").write_text(json.dumps(scenario))
    return str(folder / "new.yaml")


@pytest.fixture
def _migrate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(FAULTS, "migrate", Migrate)


@pytest.mark.usefixtures("_migrate")
def test_a_new_fault_is_described_in_its_own_words(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = scenario_file(tmp_path, MIGRATION)

    assert status(["run", path]) == 0
    assert "was migrated" in capsys.readouterr().out
    assert leadersim.sweep(path, seeds=1, jobs=1).table("faults")["name"].tolist() == [
        "migration of the leader"
    ]


def test_a_saved_run_keeps_the_wording_without_the_class(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setitem(FAULTS, "migrate", Migrate)
        run(scenario_file(tmp_path, MIGRATION)).write(tmp_path / "saved")

    saved = read(tmp_path / "saved")
    assert isinstance(saved, Result)
    (start,) = (record for record in saved.records if type(record) is FaultStarted)
    assert (start.noun, start.event, start.category) == (
        "migration",
        f"{start.targets[0]} was migrated",
        "pause",
    )


@pytest.mark.usefixtures("_migrate")
def test_rewording_a_fault_changes_no_digest(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = scenario_file(tmp_path, MIGRATION)
    digest = run(path).digest
    monkeypatch.setattr(Migrate, "describe_event", lambda self, on: "a machine moved")

    assert run(path).digest == digest


def test_the_default_wording_comes_from_the_class_name(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    entry = {"at": "1s", "name": f"{__name__}:OomKill", "nodes": "leader"}

    assert status(["run", scenario_file(tmp_path, entry), "--trust"]) == 0
    assert 'was targeted by the fault "oom kill"' in capsys.readouterr().out
    assert fault_name(entry) == "oom kill of the leader"


@pytest.mark.usefixtures("_migrate")
def test_a_new_fault_is_drawn_by_the_fuzzer() -> None:
    generator = CaseGenerator("raft")
    cases = (generator.case(number) for number in range(100))
    case = next(case for case in cases if any("migrate" in fault for fault in case["faults"]))

    assert any(isinstance(fault, Migrate) for fault in from_dict(case).faults)


@pytest.mark.usefixtures("_migrate")
def test_a_new_fault_belongs_to_the_fault_class_of_its_category() -> None:
    case = {"faults": [MIGRATION]}
    variants = {fault_class.name: fault_class.remove(case) for fault_class in FAULT_CLASSES}

    assert {name: variant for name, variant in variants.items() if variant != case} == {
        "pauses": {"faults": [{"at": "1s", "isolate": "leader", "for": "1s", "mode": "hold"}]}
    }


@dataclass(frozen=True, slots=True)
class Sessions:
    """The settings of a new lease protocol, under names that no built-in protocol uses."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    session: int = parameter(20 * SECOND, "duration", "Duration of a session.", 1, kind="lease")


def as_lock_server(sessions: Sessions) -> Any:
    """Return the equivalent settings of the lock server, whose processes the protocol borrows."""
    return lock_server.SPEC.parameters(nodes=sessions.nodes, ttl=sessions.session)


def borrowed(create: Any, host: Any, group: Any, sessions: Sessions, image: Any) -> Any:
    return create(host, group, as_lock_server(sessions), image)


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
@pytest.mark.usefixtures("_migrate")
def test_explain_blames_a_new_fault_and_tunes_a_new_lease_protocol(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A pause of 25 s outlasts a session of 20 s, but not one of 40 s."""
    spec = replace(
        lock_server.SPEC,
        name="sessions",
        parameters=Sessions,
        roles=tuple(replace(role, create=partial(borrowed, role.create)) for role in lock_server.SPEC.roles),
        check=lambda sessions: lock_server.SPEC.check(as_lock_server(sessions)),
        rules=lambda sessions, environment: (),
        assumptions=Assumptions(),
        presets=(),
    )
    monkeypatch.setitem(registry._registered, "sessions", spec)
    pause = {"at": "10s", "migrate": "leader", "for": "25s"}
    blocks = {"duration": "60s", "protocol": {"name": "sessions"}, "expect": {"leaderships": "<= 1"}}

    assert status(["explain", scenario_file(tmp_path, pause, warm_up="auto", **blocks), "--json"]) == 0
    output = json.loads(capsys.readouterr().out)
    assert [(each["names"], each["necessary"]) for each in output["faults"]] == [
        (["migration of the leader"], True)
    ]
    assert [each["set"] for each in output["stopgaps"]] == [["protocol.session=40s"]]
