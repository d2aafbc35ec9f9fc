"""An exception is reported, once, if and only if the program neither catches nor retrieves it."""

import pytest

import leadersim
from sim.trace.records import ProcessRaised
from tests.addons.hosted.raising import CAUGHT, UNCAUGHT


def list_reported(program):
    protocol = {"name": "tests.addons.hosted.raising:SPEC", "nodes": 1, "program": program}
    scenario = {"warm_up": "0s", "duration": "5s", "protocol": protocol, "nodes": {"restart": "never"}}
    return [record.exception for record in leadersim.run(scenario).records if type(record) is ProcessRaised]


@pytest.mark.parametrize("program", CAUGHT)
def test_caught_exception_is_not_reported(program):
    assert list_reported(program) == []


@pytest.mark.parametrize("program", UNCAUGHT)
def test_uncaught_exception_is_reported_once(program):
    assert list_reported(program) == ["KeyError"]
