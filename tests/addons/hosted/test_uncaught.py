"""An exception is reported, once, if and only if the program neither catches nor retrieves it."""

import pytest

import leadersim
from sim.trace.records import ProcessRaised
from tests.addons.hosted.raising import CAUGHT, UNCAUGHT


def run(program):
    protocol = {"name": "tests.addons.hosted.raising:SPEC", "nodes": 1, "program": program}
    scenario = {"warm_up": "0s", "duration": "5s", "protocol": protocol, "nodes": {"restart": "never"}}
    return leadersim.run(scenario, seed=0)


def list_reported(program):
    return [record.exception for record in run(program).records if type(record) is ProcessRaised]


@pytest.mark.parametrize("program", CAUGHT)
def test_caught_exception_is_not_reported(program):
    assert list_reported(program) == []


@pytest.mark.parametrize("program", UNCAUGHT)
def test_uncaught_exception_is_reported_once(program):
    assert list_reported(program) == ["KeyError"]


@pytest.mark.parametrize(
    ("program", "exception"), [("never_awaiting", "RuntimeWarning"), ("in_a_finalizer", "KeyError")]
)
def test_what_python_only_prints_is_shown_and_changes_neither_verdict_nor_digest(program, exception):
    result = run(program)
    (shown,) = [each for each in result.verdict.findings if each.code == "exception-reported"]

    assert shown.fields["exception"] == exception
    assert "raising.py" in shown.detail
    assert not result.violations
    assert result.digest == run("doing_nothing").digest


def test_warning_that_the_program_filters_out_is_not_reported():
    assert list_reported("never_awaiting_quietly") == []
