"""A file with `incidents` stands for a folder of scenarios."""

from pathlib import Path

import pytest
import yaml

import leadersim
from leadersim.errors import ScenarioError
from tests.sim.scenario.schema_validation import mistakes

YEAR = """\
title: Our year
duration: 3s
protocol: {name: lease, nodes: 2, timeout: 500ms}
network: {latency: 2ms, loss: 0%}
incidents:
  deploy:
    occurs: 500/year
    faults: [{at: 1s..2s, stop: leader, for: 1s}]
  node-dies:
    occurs: 5/year
    duration: 4s
    network: {latency: 3ms}
    faults: [{at: 1s..2s, power_off: leader}]
"""


@pytest.fixture(autouse=True)
def year(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("year.yaml").write_text(YEAR, "utf-8")


def test_each_incident_is_found_like_a_file_in_a_folder():
    assert leadersim.find(".") == [Path("year.yaml/deploy"), Path("year.yaml/node-dies")]


def test_the_keys_of_an_incident_replace_those_at_the_top():
    alone = {
        "name": "node-dies",
        "duration": "4s",
        "protocol": {"name": "lease", "nodes": 2, "timeout": "500ms"},
        "network": {"latency": "3ms"},
        "occurs": "5/year",
        "faults": [{"at": "1s..2s", "power_off": "leader"}],
    }

    assert leadersim.load("year.yaml/node-dies").as_dict() == leadersim.load(alone).as_dict()


def test_a_run_of_an_incident_names_it_in_its_command():
    assert leadersim.run("year.yaml/deploy", seed=3).replay == "leadersim run year.yaml/deploy --seed 3"


@pytest.mark.parametrize("source", ["year.yaml", yaml.safe_load(YEAR)], ids=["file", "mapping"])
def test_an_override_can_name_one_incident(source):
    overrides = ["incidents.deploy.latency=9ms", "duration=5s"]
    deploy, node_dies = leadersim.sweep(source, seeds=1, overrides=overrides).scenarios

    assert deploy["network"] == {"latency": "9ms", "loss": "0%"}
    assert node_dies["network"] == {"latency": "3ms"}
    assert deploy["duration"] == node_dies["duration"] == "5s"


def test_an_override_of_a_misspelt_incident_is_refused():
    with pytest.raises(ScenarioError, match="no incident 'deplyo'; did you mean 'deploy'"):
        leadersim.sweep("year.yaml", overrides=["incidents.deplyo.occurs=1/day"])


@pytest.mark.parametrize("source", ["year.yaml", "year.yaml/deplyo", yaml.safe_load(YEAR)])
def test_where_one_scenario_is_needed_the_names_are_listed(source):
    with pytest.raises(ScenarioError, match="deploy, node-dies"):
        leadersim.load(source)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("occurs: 5/year", "occurs: often", "year.yaml:10:13: .*a rate such as"),
        ("duration: 4s", "protocol: raft", "year.yaml:11:5: .*only at the top"),
        ("title: Our year", "occurs: 1/day", "year.yaml:1:1: .*move this key there"),
        ("node-dies:", "/etc/passwd:", "year.yaml:9:3: .*lower-case words"),
        ("node-dies:", "deploy:", "year.yaml:9:3: "),
        ("  deploy:\n", "  deploy: 5\n  other:\n", "year.yaml:6:3: .*expected the keys of a scenario"),
    ],
)
def test_a_mistake_is_reported_at_its_place_in_the_file(old, new, message):
    Path("year.yaml").write_text(YEAR.replace(old, new), "utf-8")

    with pytest.raises(ScenarioError, match=message):
        leadersim.sweep("year.yaml", seeds=1)


def test_too_many_incidents_are_refused():
    values = yaml.safe_load(YEAR) | {"incidents": {f"i{number}": {} for number in range(101)}}

    with pytest.raises(ScenarioError, match="101 incidents, more than the limit of 100"):
        leadersim.sweep(values)


def test_editors_accept_incidents_and_check_their_keys():
    assert not mistakes(YEAR)
    assert not mistakes(YEAR.replace("duration: 3s\n", ""))
    assert mistakes(YEAR.replace("duration: 4s", "duration: long"))
    assert mistakes(YEAR.replace("duration: 4s", "protocol: raft"))


@pytest.mark.parametrize("name", ["east-lost", "design-review/east-lost"])
def test_an_incident_of_an_example_has_a_name(name):
    assert leadersim.load(name).lasts_ns == 2 * 3600 * 10**9
