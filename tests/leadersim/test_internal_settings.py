"""An internal setting can be set, but nothing that a user reads offers it."""

import ast
import json
import re
from dataclasses import fields
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from leadersim import from_dict
from leadersim._cli.commands.show import show
from leadersim._explain.mitigations import mitigations
from protocols import registry
from sim.errors import ScenarioError
from sim.scenario.finding import library
from tests.support.paths import ROOT


def internal(protocol: str) -> set[str]:
    return {each.name for each in fields(registry.get(protocol).parameters) if each.metadata["internal"]}


def one_second_of(**protocol: Any) -> dict[str, Any]:
    return {"duration": "1s", "protocol": protocol}


def test_etcd_election_lists_the_settings_of_etcd_and_its_client() -> None:
    (described,) = json.loads(CliRunner().invoke(show, ["etcd", "--json"]).output)

    assert {setting["name"] for setting in described["parameters"]} == {
        *("servers", "heartbeat_interval", "election_timeout", "pre_vote"),
        *("lease_checkpoint_interval", "ensure_leadership", "write_interval"),
        *("nodes", "recipe", "ttl", "request_timeout", "keep_alive_time", "keep_alive_timeout"),
        "initial_cluster_state",
    }


def test_an_internal_setting_can_be_set() -> None:
    assert from_dict(one_second_of(name="etcd", snapshot_entries=4)).protocol.parameters.snapshot_entries == 4


@pytest.fixture(scope="module")
def stubs() -> ast.Module:
    return ast.parse((ROOT / "leadersim" / "config.pyi").read_text("utf-8"))


@pytest.mark.parametrize("protocol", [name for name in registry.BUILT_IN if internal(name)])
def test_neither_show_nor_the_stubs_nor_explain_offer_it(protocol: str, stubs: ast.Module) -> None:
    screen = CliRunner().invoke(show, ["protocols", protocol, "--verbose"]).output
    (stub,) = (node for node in stubs.body if getattr(node, "name", "") == protocol.title().replace("-", ""))
    arguments = {node.arg for node in ast.walk(stub) if isinstance(node, ast.arg)}
    advice = " ".join(str(each) for each in mitigations(from_dict(one_second_of(name=protocol))))

    # Some names are ordinary words too, so only keys and words with an underscore count on the screen.
    shown = {*re.findall(r"^ +(\w+): ", screen, re.MULTILINE), *re.findall(r"\w+_\w+", screen)}
    assert "Main settings" in screen
    assert {*shown, *arguments, *re.findall(r"\w+", advice)} & internal(protocol) == set()


def test_an_error_message_does_not_suggest_it() -> None:
    with pytest.raises(ScenarioError, match="unknown key 'snapshot_entry'; choose from nodes") as caught:
        from_dict(one_second_of(name="etcd", snapshot_entry=4))

    assert "priorities" not in str(caught.value)


def test_no_shipped_example_sets_it() -> None:
    """A reader could not look it up."""
    used = {}
    for file in library():
        block = yaml.safe_load(file.read_text("utf-8"))["protocol"]
        if isinstance(block, dict) and (keys := block.keys() & internal(block["name"])):
            used[file] = keys

    assert used == {}


def test_it_is_not_taken_over_from_a_replaced_protocol() -> None:
    """`compare` must not simulate an etcd without CheckQuorum, which does not exist."""
    values = one_second_of(name="raft", nodes=3, check_quorum=False)

    assert from_dict(values, protocol="etcd").dropped == ("check_quorum",)
    assert from_dict(one_second_of(name="raft", snapshot_entries=4), protocol="raft").dropped == ()


@pytest.mark.parametrize(
    "protocol", ["etcd-naive-blind-put", "etcd-naive-key-per-node", "zk-create-watch", "zk-naive-create"]
)
def test_a_protocol_with_one_recipe_refuses_another(protocol: str) -> None:
    with pytest.raises(ScenarioError, match="unknown key 'recipe'"):
        from_dict(one_second_of(name=protocol, recipe="mutex", unsafe=True))
