"""A misspelt name in a user's Python is the user's error, and never a pass or a bug in leadersim."""

from dataclasses import replace

import pytest

import leadersim
from leadersim.errors import UserError
from leadersim.examples import raft
from leadersim.faults import Fault, Targets

RAFT = {"duration": "2s", "protocol": {"name": "raft", "nodes": 3}}


class Typo(Fault):
    nodes: Targets

    def begn(self, on):
        on.nodes[0].crash()


def test_a_fault_without_begin_is_named():
    with pytest.raises(UserError, match="Typo has no method `begin`"):
        leadersim.run(RAFT | {"faults": [{"at": "1s", "name": f"{__name__}:Typo", "nodes": "n1"}]})


@pytest.mark.parametrize("guarantees", [(Typo,), "majority_vote"])
def test_guarantees_are_a_tuple_of_names(guarantees):
    with pytest.raises(TypeError, match="guarantees must be a tuple of names"):
        replace(raft.SPEC, guarantees=guarantees)


def test_only_kinds_that_exist_can_be_left_out(tmp_path):
    leadersim.run(RAFT).write(tmp_path)

    with pytest.raises(UserError, match="did you mean 'noted'"):
        leadersim.read(tmp_path, leave_out=["notd"])
