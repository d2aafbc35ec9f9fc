"""Scenarios that are built from Python objects, and their way back to YAML and the command line."""

import inspect
import pickle
import re
import shlex
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np
import pytest
import yaml
from click.testing import CliRunner

import leadersim
from leadersim import Scenario, config, faults
from leadersim._cli import cli
from leadersim.config import Clocks, Disk, Expect, ExternalStore, Network, Raft, Trigger
from leadersim.errors import ScenarioError
from leadersim.faults import Crash, Fault, Heal, Partition, Pause, Targets
from protocols import registry
from sim.faults import FAULTS
from sim.syntax.base import Model
from sim.workloads import registry as workloads
from tests.support.paths import ROOT
from tests.support.scenarios import all_scenarios
from tools.stubs import stubs

TEXT = """
warm_up: 0s
duration: 3s
protocol: {name: raft, nodes: 3, election_timeout: [200ms, 400ms]}
workload: external-store
network: {latency: {uniform: [1ms, 5ms]}, loss: 1%}
clocks: {drift: {n1: 100ppm}}
disk: {fsync: 2ms}
faults:
  - {when: {event: leader_elected}, pause: n1, for: 100ms}
  - {at: 1s, partition: [[n1], [others]]}
  - {at: 1500ms, heal: all}
  - {at: 2s, crash: leader}
expect: {leader_changes: ">= 0"}
"""


def typed() -> Scenario:
    """Return the scenario of `TEXT`."""
    return Scenario(
        warm_up="0s",
        duration="3s",
        protocol=Raft(nodes=3, election_timeout=("200ms", "400ms")),
        workload=ExternalStore(),
        network=Network(latency={"uniform": ["1ms", "5ms"]}, loss="1%", duplicate=None),
        clocks=Clocks(drift={"n1": "100ppm"}),
        disk=Disk(fsync="2ms"),
        faults=[
            Pause("n1", when=Trigger(event="leader_elected"), for_="100ms"),
            Partition([["n1"], ["others"]], at="1s"),
            Heal(at="1500ms"),
            Crash(crash="leader", at="2s"),
        ],
        expect=Expect(leader_changes=">= 0"),
    )


def replayed(command: str) -> str:
    """Run a replay command, and return the digest of its run."""
    output = CliRunner().invoke(cli, [*shlex.split(command)[1:], "--json"]).stdout
    (digest,) = set(re.findall(r'"digest": "(\w+)"', output))
    return str(digest)


class Jump(Fault):
    """A user's own fault."""

    at_once = True
    nodes: Targets

    def begin(self, on: faults.ActiveFault) -> None:
        """Step the clock."""
        on.nodes[0].clock.step(1000)


def test_objects_yaml_pickles_and_the_replay_command_give_the_same_run(tmp_path: Path) -> None:
    """The replay command needs no file, so it also works from a saved result."""
    digest = leadersim.run(leadersim.loads(TEXT), seed=5).digest
    scenario = typed()
    leadersim.run(scenario, seed=5).write(tmp_path)
    saved = leadersim.read(tmp_path)

    assert isinstance(saved, leadersim.Result)
    assert saved.digest == replayed(saved.replay) == digest
    assert leadersim.run(leadersim.loads(scenario.to_yaml()), seed=5).digest == digest
    assert leadersim.sweep(pickle.loads(pickle.dumps(scenario)), seeds=[5]).runs["digest"].tolist() == [
        digest
    ]


@pytest.mark.slow
def test_every_scenario_of_the_repository_can_be_built_from_objects_and_written_back() -> None:
    """This covers every protocol, workload, block and fault that a scenario uses."""
    classes = {name.lower(): getattr(config, name) for name in config.__all__} | {"stopwhen": Trigger}

    def built(key: str, value: Any) -> Any:
        if key == "faults":
            return [next(FAULTS[name] for name in entry if name in FAULTS)(**entry) for entry in value]
        if key == "names":  # a plain mapping of nodes
            return value
        keys = dict(value) if isinstance(value, dict) else None
        name = keys.pop("name") if keys and key in ("protocol", "workload") else key
        return value if keys is None else classes[re.sub("[-_]", "", name)](**keys)

    for path in all_scenarios():
        loaded = leadersim.load(path)
        values = loaded.as_dict()
        scenario = Scenario(**{key: built(key, value) for key, value in values.items()})

        assert leadersim.loads(scenario.to_yaml()).written == {"schema": 3, **values}, path
        assert (scenario.protocol, scenario.faults) == (loaded.protocol, loaded.faults), path


def test_every_protocol_workload_block_and_fault_has_a_public_class() -> None:
    """`leadersim.config` exports each protocol, workload and block, and `leadersim.faults` each fault."""
    public = [getattr(module, name) for module in (config, faults) for name in module.__all__]
    annotations = [info.annotation for info in Scenario.model_fields.values()]
    types = [part for annotation in annotations for part in getattr(annotation, "__args__", [annotation])]
    blocks = [each for each in types if isinstance(each, type) and issubclass(each, Model)]
    names = [cls._fixed.get("name") for cls in public if hasattr(cls, "_fixed")]

    assert [cls for cls in (*blocks, *FAULTS.values()) if cls not in public] == []
    assert {*registry.BUILT_IN, *workloads.BUILT_IN} <= {*names}


def test_the_stubs_are_up_to_date() -> None:
    """Editors complete what the loader reads."""
    assert [path.name for path, text in stubs().items() if path.read_text("utf-8") != text] == [], "make fix"


def test_a_fault_of_the_user_and_numpy_values_are_accepted() -> None:
    """Values in a notebook often come from an array."""
    jump = Jump("n2", at="500ms")  # type: ignore[call-arg, arg-type, misc]
    scenario = Scenario(duration="1s", protocol=Raft(nodes=np.arange(4)[3]), faults=[jump])

    assert scenario.protocol.parameters.nodes == 3
    assert scenario.faults == (jump,)
    assert scenario.written["faults"] == ({"name": f"{__name__}:Jump", "nodes": "n2", "at": "500ms"},)


def test_varied_durations_are_labelled_as_in_a_file() -> None:
    """The text of a varied value is the label of its rows and curves."""
    scenario = Scenario(duration="10ms", protocol=Raft())
    vary = {"protocol.election_timeout": [["0.5s", "1s"]]}

    runs = leadersim.sweep(scenario, seeds=1, vary=vary).runs

    assert runs["protocol_election_timeout"].tolist() == ["[0.5s, 1s]"]


def test_data_files_are_found_from_another_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A changed copy and the YAML text have the same values as the original."""
    monkeypatch.chdir(tmp_path)
    Path("fsync.csv").write_text("fsync_ms\n1\n2\n")
    Path("a.yaml").write_text("{duration: 1s, protocol: raft, disk: {fsync: {empirical: {file: fsync.csv}}}}")
    scenario = leadersim.load("a.yaml")
    monkeypatch.chdir(ROOT)

    assert leadersim.load(scenario, {"seed": 2}).disk == scenario.disk
    assert leadersim.loads(scenario.to_yaml()).disk == scenario.disk


@pytest.mark.parametrize("text", ["1e3", "089", "no", "a: b # c", "two\nlines", "null", "1:30"])
def test_text_stays_text_in_yaml(text: str) -> None:
    """The dumper follows YAML 1.1, and the loader YAML 1.2."""
    written = Scenario(duration="1s", protocol="raft", description=text).to_yaml()

    assert leadersim.loads(written).description == yaml.safe_load(written)["description"] == text


@pytest.mark.parametrize(
    ("cls", "args", "keys", "complaint"),
    [
        (Raft, [], {"node": 3}, "Raft(): node: unknown key 'node'; did you mean 'nodes'?"),
        (Raft, [], {"name": "bully"}, "Raft(): name: this is already 'raft'"),
        (Raft, [3], {}, "Raft(): found 3 without a name"),
        (Crash, ["leader"], {"at": 10}, "Crash(): at: found 10 without a unit"),
        (Pause, ["n1"], {"at": "1s", "duration": "1s"}, "did you mean 'for_'?"),
        (Pause, ["n1"], {"at": "1s", "for": "1s", "for_": "2s"}, "Pause(): for_: this is already '1s'"),
        (Network, [], {"loss": {"burst": {"rate": 1}}}, "Network(): loss.burst.length: this key is missing"),
        (Expect, [], {"downtim": 0}, "unknown metric 'downtim'"),
        (Scenario, [], {"duration": "1s", "protocol": Raft}, "protocol: found the class Raft itself"),
        (Scenario, [], {"duration": "1s"}, "Scenario(): protocol: this key is missing"),
        (
            Scenario,
            [],
            {"duration": "1s", "protocol": Raft(nodes=3), "faults": [Crash("n4", at="0s")]},
            "Scenario(): faults.0.crash: found 'n4', expected one of the nodes n1..n3",
        ),
    ],
)
def test_a_constructor_names_the_mistake(
    cls: Callable[..., Any], args: list[Any], keys: dict[str, Any], complaint: str
) -> None:
    """The innermost object that can detect a mistake raises the error."""
    with pytest.raises(ScenarioError, match=re.escape(complaint)):
        cls(*args, **keys)


@pytest.mark.parametrize("module", [leadersim.config, leadersim.faults])
def test_each_constructor_shows_its_arguments_and_what_they_mean(module: ModuleType) -> None:
    """This is what `?` and Tab read."""
    for name in set(module.__all__) - {"ActiveFault", "Duration", "Fault", "PositiveDuration", "Targets"}:
        cls = getattr(module, name)
        arguments = inspect.signature(cls).parameters

        assert arguments
        assert all(f" {argument}: " in inspect.getdoc(cls.__init__) for argument in arguments), name  # type: ignore[operator]


def test_a_signature_has_the_types_that_the_constructor_takes() -> None:
    """pydantic replaces the signature when a class is first used, and would show nanoseconds."""
    Pause("leader", at=1.0, for_=timedelta(seconds=2))
    arguments = inspect.signature(Pause).parameters

    assert arguments["pause"].kind is inspect.Parameter.POSITIONAL_OR_KEYWORD
    assert arguments["for_"].default is inspect.Parameter.empty
    assert arguments["every"].annotation == "str | float | timedelta | None"
    assert {"nodes", "election_timeout", "pre_vote"} <= inspect.signature(Raft).parameters.keys()


def rejected_by_type_checkers() -> None:
    """Never called. mypy reports an ignore comment that is not needed, so each line must be an error."""
    Raft(node=3)  # type: ignore[call-arg]
    Crash("leader", at=["10s"])  # type: ignore[arg-type]
    Pause("leader", at="1s")  # type: ignore[call-arg]
    Trigger(event="elected")  # type: ignore[arg-type]
    Scenario(duration="30s", protocol=Raft)  # type: ignore[arg-type]


@pytest.mark.slow
def test_a_scenario_is_displayed_as_its_file() -> None:
    """A notebook shows the same text as `print`, and no other form takes precedence."""
    formatter = pytest.importorskip("IPython.core.formatters").DisplayFormatter()
    scenario = leadersim.Scenario(name="a", duration="3s", protocol="raft")

    for each in (scenario, leadersim.load("leader-crash")):
        assert formatter.format(each)[0] == {"text/plain": each.to_yaml().rstrip()}
        assert str(each) == each.to_yaml().rstrip()
