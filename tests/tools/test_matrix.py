"""How `make -C tools matrix` judges, and that the workflow tests the ends of the supported Pythons."""

from __future__ import annotations

import pytest
import yaml

from tests.support.paths import ROOT
from tools.matrix import LIBRARY_TESTS, PROJECT, PYTHONS, compare, find_untested_bounds

OLDEST = {"crash": "aaaa", "cut": "bbbb"}
WORKFLOWS = {
    path.name: yaml.safe_load(path.read_text("utf-8")) for path in (ROOT / ".github/workflows").iterdir()
}


@pytest.mark.parametrize(
    ("newest", "problems"),
    [
        (OLDEST, []),
        (OLDEST | {"cut": "cccc"}, ["The digest of cut is bbbb in oldest, cccc in newest."]),
        ({"crash": "aaaa"}, ["The digest of cut is bbbb in oldest, none in newest."]),
    ],
)
def test_a_different_or_missing_digest_is_a_problem(newest: dict[str, str], problems: list[str]) -> None:
    assert compare({"oldest": OLDEST, "newest": newest}) == problems


def test_environments_that_ran_nothing_do_not_agree() -> None:
    assert compare({"oldest": {}, "newest": {}}) == ["No scenario ran."]


def test_a_lower_bound_that_was_not_installed_is_a_problem() -> None:
    requirements = [
        "PyYAML>=6,<7",
        "pandas>=2.2; python_version >= '3.15'",
        "numpy>=2; sys_platform == 'another'",
    ]

    problems = find_untested_bounds(
        requirements, [("pyyaml", "6.0.0"), ("pandas", "2.2.3")], ["3.11", "3.15"]
    )

    assert problems == ["pandas 2.2 is a lower bound, but no environment has it."]


def test_the_tests_of_the_libraries_exist() -> None:
    assert [path for path in LIBRARY_TESTS if not (ROOT / path.partition("::")[0]).exists()] == []


def test_the_workflow_tests_the_oldest_and_the_newest_python() -> None:
    assert PROJECT["requires-python"] == f">={PYTHONS[0]}"
    assert WORKFLOWS["ci.yml"]["jobs"]["all"]["strategy"]["matrix"]["python"] == [PYTHONS[0], PYTHONS[-1]]


def test_no_checkout_keeps_its_credentials() -> None:
    """Otherwise every test and dependency could read the token from .git/config."""
    steps = [step for each in WORKFLOWS.values() for job in each["jobs"].values() for step in job["steps"]]
    checkouts = [step for step in steps if step.get("uses", "").startswith("actions/checkout")]

    assert {step.get("with", {}).get("persist-credentials") for step in checkouts} == {False}
