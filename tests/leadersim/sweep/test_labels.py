"""Protocols under labels, and varied values as numbers."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

import leadersim
from leadersim._sweep import plan
from leadersim.config import LockServer, Raft
from leadersim.errors import TraceError, UserError
from protocols import registry
from tests.support.program import leadersim as command

TOY = {
    "name": "toy",
    "duration": "2s",
    "protocol": {"name": "raft", "nodes": 3, "pre_vote": True},
    "faults": [{"at": "1s", "crash": "leader"}, {"at": "1s", "clock": {"of": "n1", "rate": "0%"}}],
    "workload": {"name": "external-store", "rate": "5/s"},
}
SLOW = "Slow={name: raft, nodes: 3, election_timeout: [400ms, 500ms]}"


def labels(**options: Any) -> list[str]:
    return [each.label for each in plan(TOY, seeds=1, **options).configurations]


def test_a_name_keeps_the_settings_of_the_scenario_and_a_mapping_replaces_them() -> None:
    kept, replaced = plan(TOY, seeds=1, protocols={"A": "raft", "B": Raft(nodes=4)}).configurations

    assert kept.label == "A"
    assert kept.scenario.written["protocol"] == TOY["protocol"]
    assert replaced.label == "B"
    assert replaced.scenario.written["protocol"] == {"name": "raft", "nodes": 4}


def test_replaced_settings_are_not_reported_as_left_out() -> None:
    named, replaced = plan(TOY, seeds=1, protocols={"A": "lock-server", "B": LockServer()}).configurations

    assert "parameters-left-out" in [finding.code for finding in named.notices]
    assert "parameters-left-out" not in [finding.code for finding in replaced.notices]


def test_without_labels_protocols_have_their_names_and_what_tells_namesakes_apart() -> None:
    listed = [Raft(nodes=3), Raft(nodes=3, check_quorum=True), {"name": "lock-server", "ttl": "3s"}]
    expected = ["raft", "raft check_quorum=true", "lock-server"]

    assert labels(protocols=listed) == labels(vary={"protocol": listed}) == expected


def test_a_spec_can_be_compared(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry, "_registered", {})
    spec = replace(registry.get("raft"), name="mine")
    (configuration,) = plan(TOY, seeds=1, protocols={"Mine": spec}).configurations

    assert configuration.label == "Mine"
    assert configuration.scenario.protocol.name == "mine"


@pytest.mark.parametrize(
    "options",
    [
        {"protocols": ["raft", "raft"]},
        {"protocols": {"name": "raft", "preset": "bully"}},
        {"protocols": {"A": {"ttl": "3s"}}},
        {"protocols": {"\x1b[0m": "raft"}},
        {"protocols": ["raft"], "vary": {"protocol": ["bully"]}},
        {"vary": {"network.latency": ["1s", "1000ms"]}},
    ],
)
def test_ambiguous_requests_are_refused(options: dict[str, Any]) -> None:
    with pytest.raises(UserError):
        labels(**options)


@pytest.mark.parametrize(
    ("path", "values", "cells"),
    [
        ("network.latency", ["500us", "20ms", "1s"], [0.0005, 0.02, 1.0]),
        ("faults.1.clock.rate", ["0%", "-100ppm", "-5%"], [0.0, -0.0001, -0.05]),
        ("workload.rate", ["30/min", "2/s"], [0.5, 2.0]),
        ("protocol.nodes", [3, 10], [3, 10]),
        ("protocol.pre_vote", [True, False], [True, False]),
        ("network.latency", ["9ms", {"uniform": ["1ms", "5ms"]}], ["9ms", "{uniform: [1ms, 5ms]}"]),
    ],
)
def test_quantities_are_numbers_in_the_unit_of_their_column(
    path: str, values: list[Any], cells: list[Any]
) -> None:
    found = [
        each.columns[path.replace(".", "_")]
        for each in plan(TOY, seeds=1, vary={path: values}).configurations
    ]

    assert [(cell, type(cell)) for cell in found] == [(cell, type(cell)) for cell in cells]


@pytest.mark.slow
def test_labels_and_numbers_survive_saving_and_ranges_keep_their_order(tmp_path: Path) -> None:
    ranges = ["[90ms, 200ms]", "[150ms, 300ms]"]  # as text, they sort the other way round
    vary = {"network.latency": ["1ms"], "protocol.election_timeout": ranges}
    options: dict[str, Any] = {"vary": vary, "seeds": 1, "jobs": 1, "out": tmp_path}
    made = leadersim.compare(TOY, {"A": "raft", "B": Raft(nodes=5)}, **options)
    saved = leadersim.read(tmp_path)
    assert isinstance(saved, leadersim.Sweep)
    files = pd.read_parquet(tmp_path / "runs")

    pd.testing.assert_frame_equal(saved.configurations, made.configurations)
    assert saved.runs["protocol_election_timeout"].sort_values().unique().tolist() == ranges
    assert (set(files["protocol"]), set(files["network_latency"])) == ({"A", "B"}, {0.001})
    assert "B" in [text.get_text() for text in saved.plot(x="protocol").figure.texts]
    assert (
        leadersim.compare(TOY, {"A": "raft", "B": Raft(nodes=5)}, resume=True, **options)._summary.runs == 4
    )
    with pytest.raises(UserError, match="cannot be resumed"):
        leadersim.compare(TOY, {"A": "raft", "B": Raft(nodes=4)}, resume=True, **options)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "toy.yaml").write_text(json.dumps(TOY))
    return tmp_path


@pytest.mark.slow
def test_one_command_compares_labelled_protocols_and_draws_them(folder: Path) -> None:
    protocols = ("--protocol", f"Fast=raft,{SLOW}", "--protocol", "bully")
    done = command("compare", "toy.yaml", *protocols, "--seed=0", "--json", "-o", "x.svg", folder=folder)
    fast, slow, bully = json.loads(done.stdout)["configurations"]

    assert [fast["protocol"], slow["protocol"], bully["protocol"]] == ["Fast", "Slow", "bully"]
    assert "400ms..500ms" in slow["system"]
    assert ">Slow<" in (folder / "x.svg").read_text("utf-8")


def test_a_single_run_takes_a_protocol_with_settings(folder: Path) -> None:
    assert "400ms..500ms" in command("run", "toy.yaml", "--protocol", SLOW, folder=folder).stdout


@pytest.mark.parametrize("argument", ["raft,", "A=", "A={name: raft", "A=raft,A=bully", "A={ttl: 3s}"])
def test_a_wrong_protocol_option_is_refused(argument: str, folder: Path) -> None:
    done = command("run", "toy.yaml", "--protocol", argument, folder=folder)

    assert done.returncode == 2
    assert "--protocol" in done.stderr


@pytest.mark.parametrize(
    "damage",
    [
        {"numbers": {"network.latency": [float("nan"), "seconds"]}},
        {"numbers": {"network.latency": [1, "seconds"]}},  # the other configuration has a float
        {"numbers": {"network.latency": [10**400, "seconds"]}},
        {"values": json.loads('{"a":' * 400 + "1" + "}" * 400)},
    ],
    ids=["not a number", "another type", "too large", "too deep"],
)
def test_a_saved_sweep_with_impossible_values_is_refused(damage: dict[str, Any], tmp_path: Path) -> None:
    leadersim.sweep(TOY, seeds=1, vary={"network.latency": ["1ms", "2ms"]}, jobs=1, out=tmp_path / "out")
    description = tmp_path / "out" / "sweep.json"
    saved = json.loads(description.read_text())
    saved["configurations"][0] |= damage
    description.write_text(json.dumps(saved))

    with pytest.raises(TraceError):
        leadersim.read(tmp_path / "out")
