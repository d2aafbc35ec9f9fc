"""A protocol that lacks a varied setting of the other protocols runs once, as "not varied"."""

from dataclasses import dataclass

import pytest

import leadersim
from leadersim._cli import status
from leadersim._sweep import plan
from leadersim.errors import UserError
from leadersim.protocol import MS, parameter
from leadersim.variants import RaftParameters, RaftServer, variant

CRASH = {"duration": "1s", "protocol": {"name": "raft", "nodes": 3}, "faults": [{"at": 0, "crash": "leader"}]}
PRE_VOTE = {"protocol.pre_vote": ["true", "false"]}


@dataclass(frozen=True)
class Settings(RaftParameters):
    slot: int = parameter(20 * MS, "duration", "Extra wait.")


class Mine(RaftServer):
    def election_timeout(self):
        return super().election_timeout() + self.parameters.slot


def list_rows(vary):
    grid = plan(CRASH, seeds=1, protocols=["bully", "raft"], vary=vary).configurations
    return [each.key[1:] for each in grid]


def test_the_settings_that_both_have_are_still_varied():
    assert list_rows({"nodes": [3, 5]} | PRE_VOTE) == [
        ("bully", "3", "not varied"),
        ("bully", "5", "not varied"),
        ("raft", "3", "true"),
        ("raft", "3", "false"),
        ("raft", "5", "true"),
        ("raft", "5", "false"),
    ]


def test_points_that_differ_only_in_the_lacking_setting_run_once():
    points = [{"nodes": 3, "protocol.pre_vote": value} for value in (True, False)]

    assert [row[0] for row in list_rows(points)] == ["bully", "raft", "raft"]


def test_a_setting_that_no_protocol_has_is_refused():
    with pytest.raises(UserError, match="did you mean 'pre_vote'"):
        list_rows({"protocol.pre_vot": ["true", "false"]})


def test_unequal_timeouts_are_still_noted():
    planned = plan(CRASH, seeds=1, protocols=["bully", "raft"], vary=PRE_VOTE, is_comparison=True)

    assert "unequal-timeouts" in [notice.code for notice in planned.notices]


@pytest.mark.slow
@pytest.mark.parametrize("call", [leadersim.sweep, leadersim.compare])
def test_raft_is_the_baseline_for_the_own_setting_of_a_variant(call):
    protocols = ["raft", variant(Mine, Settings)]

    sweep = call(CRASH, protocols=protocols, vary={"protocol.slot": ["10ms", "40ms"]}, seeds=2, jobs=1)

    slots = ["not varied", "10ms", "40ms"]
    assert sweep.configurations["protocol"].tolist() == ["raft", "mine", "mine"]
    assert sweep.configurations["protocol_slot"].tolist() == slots
    assert [label.get_text() for label in sweep.plot().get_xticklabels()] == slots
    assert sweep.result(sweep.runs.iloc[0]).digest == leadersim.run(CRASH, seed=0).digest


@pytest.mark.slow
def test_the_command_shows_and_saves_one_row_for_each_baseline(tmp_path, capsys):
    command = "compare leader-crash-2s --protocol bully,lease,raft --vary protocol.pre_vote=true,false"

    assert status([*command.split(), "--seeds", "1", "--jobs", "1", "--out", str(tmp_path)]) == 0

    screen = capsys.readouterr().out
    assert "not run" not in screen
    assert "=not varied" not in screen
    assert screen.index("not varied  bully") < screen.index("not varied  lease") < screen.index("true  ")
    saved = leadersim.read(tmp_path).configurations
    assert saved["protocol_pre_vote"].tolist() == ["not varied", "not varied", "true", "false"]
