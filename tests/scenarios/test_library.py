"""Every scenario, shipped or in tests/data, passes, is described, and is the same in every process."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from analysis.render import Severity
from analysis.render.terminal import OutputCapabilities, render
from leadersim import Result, run
from leadersim._run.loading import load
from protocols.registry import BUILT_IN
from sim.scenario import find
from sim.scenario.examples import EXAMPLES
from sim.scenario.incidents import split_incident
from tests.support.answers import too_wide
from tests.support.paths import ROOT
from tests.support.scenarios import all_scenarios
from tests.support.verdicts import list_expected, list_reasons

FOLDER = ROOT / "scenarios"
FILES = {f"{path.parent.name}/{path.name}": path for path in all_scenarios()}
FLAGS = {"0": [], "42": ["-X", "dev"]}
"""The flags of the interpreter for each hash seed. In the developer mode, messages are frozen."""
FOR_ANY_PROTOCOL = ("comparison/", "design-review.yaml/")
SEEDS = range(10, 18)
BROKEN_GUARANTEE = {"invariant-violated", "uncaught-exception", "same-term"}
"""The codes of the findings that no seed may cause, unless the scenario expects them."""
FAST = {name for name, path in FILES.items() if path.is_relative_to(FOLDER) and path.parent.name != "patroni"}
"""The shipped scenarios, except those that need the development tools."""


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=() if name in FAST else pytest.mark.slow) for name in FILES]
)
def test_scenario_passes_with_its_own_seed(name: str) -> None:
    """A scenario is described, reaches its preconditions and meets its expectations.

    The file, the verdict and the screen are checked together, because loading and running take the time.
    """
    scenario = load(FILES[name])
    result = run(scenario)

    assert scenario.name == Path(name).stem
    assert scenario.description.endswith(".")
    assert scenario.preconditions or name.startswith(FOR_ANY_PROTOCOL)
    text = split_incident(FILES[name])[0].read_text("utf-8")
    assert not re.search("^seed: [0-9]+$", text, re.MULTILINE), "say why this seed"
    assert list_reasons(result.verdict) == ()
    assert list_expected(result.verdict) or name.startswith(FOR_ANY_PROTOCOL)  # these check none
    assert_passed_means_safe(result)
    if FILES[name].is_relative_to(FOLDER):
        assert_screen_fits(result)


def assert_passed_means_safe(result: Result) -> None:
    """Assert that the verdict is "pass" exactly if nothing unsafe was found, and that all harm is found."""
    is_unsafe = any(finding.severity is Severity.UNSAFE for finding in result.findings)
    harms = [result.metrics[name] for name in ("stale_writes", "lost_writes", "same_term")]

    assert result.verdict.status == result.status == ("unsafe_as_expected" if is_unsafe else "pass")
    assert is_unsafe or not any(harms)


def assert_screen_fits(result: Result) -> None:
    """Assert that no line exceeds a terminal of 80 columns, with or without --verbose."""
    for answer in (result._answer(), result._answer(verbose=True)):
        assert too_wide(render(answer, OutputCapabilities(width=80, watched=True)), 80) == []


@pytest.mark.soak
@pytest.mark.parametrize("name", FILES)
def test_scenario_keeps_its_guarantees_with_other_seeds_and_passes_with_most(name: str) -> None:
    """Guarantees hold in every run, and the limits of `expect:` up to the 75th percentile.

    Those limits are model-labelled, so a rare run may exceed one. A file that names its seed needs luck, and
    is held only to the guarantees.
    """
    scenario = load(FILES[name])
    reasons = {seed: list_reasons(run(scenario, seed=seed).verdict) for seed in SEEDS}
    failed = {seed: codes for seed, codes in reasons.items() if codes}

    assert all(BROKEN_GUARANTEE.isdisjoint(codes) for codes in failed.values()), failed
    if "seed" not in scenario.written:
        assert len(failed) <= len(SEEDS) / 4, failed


@pytest.mark.slow
@pytest.mark.parametrize("nth", [24, pytest.param(5, marks=pytest.mark.soak)])
def test_digests_are_the_same_in_every_process(nth: int) -> None:
    """No digest depends on the process or on PYTHONHASHSEED, and no code changes a message.

    In Python's developer mode, messages are frozen, so a change would raise an exception.
    """
    started = {hash_seed: _digests_elsewhere(hash_seed, flags, nth) for hash_seed, flags in FLAGS.items()}
    found = {hash_seed: json.loads(process.communicate()[0]) for hash_seed, process in started.items()}

    assert {process.returncode for process in started.values()} == {0}
    assert set(found["0"]) == {path.stem for path in all_scenarios()[::nth]}
    assert found["0"] == found["42"]


def _digests_elsewhere(hash_seed: str, flags: list[str], nth: int) -> subprocess.Popen[str]:
    command = [sys.executable, *flags, "-m", "tests.scenarios.library_digests", str(nth)]
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT)}
    return subprocess.Popen(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True)


def test_another_seed_has_another_digest() -> None:
    """The digest depends on the run, without which equal digests would prove nothing."""
    assert run("leader-crash-2s", seed=1).digest != run("leader-crash-2s", seed=2).digest


@pytest.mark.parametrize("name", ["basics/external-store-fenced.yaml", "trials/leader-crash-2s.yaml"])
def test_digest_does_not_depend_on_the_trace_level(name: str) -> None:
    """How much is kept changes nothing in what happens."""
    digests = {level: run(FOLDER / name, trace=level).digest for level in ("digest", "summary", "full")}

    assert len(set(digests.values())) == 1


def test_readme_has_one_line_for_each_built_in_scenario() -> None:
    text = (FOLDER / "README.md").read_text("utf-8")
    listed = re.findall(r"^\| \[[a-z0-9-]+\]\(([a-z0-9/-]+\.yaml)\) \|", text, re.MULTILINE)

    files = [split_incident(path)[0] for path in find([FOLDER])]
    assert sorted(listed) == sorted(path.relative_to(FOLDER).as_posix() for path in files)


def test_every_shipped_scenario_is_listed_as_an_example() -> None:
    assert sorted(EXAMPLES) == sorted(path.relative_to(FOLDER).as_posix() for path in find([FOLDER]))


def test_leader_crash_behaves_as_designed() -> None:
    """The first example of the documentation: one crash with a restart, and one partition."""
    scenario = load(FOLDER / "basics/leader-crash.yaml")

    assert [fault.name for fault in scenario.faults] == ["crash", "partition"]
    assert scenario.warm_up == "auto"
    assert [condition.metric for condition in scenario.preconditions] == ["leader_changes"]


@pytest.mark.parametrize("protocol", BUILT_IN)
def test_leader_crash_loads_on_every_protocol(protocol: str) -> None:
    """Users try `--protocol` on this scenario, so it sets nothing that only Raft has."""
    assert load(FOLDER / "basics/leader-crash.yaml", protocol=protocol).dropped == ()


def test_unfenced_and_fenced_store_suffer_the_same_faults() -> None:
    """The pair differs in the fence alone, so that the difference in what happens is due to it."""
    unfenced, fenced = (
        load(FOLDER / f"basics/external-store-{kind}.yaml") for kind in ("unfenced", "fenced")
    )

    assert unfenced.faults == fenced.faults
    assert unfenced.protocol == fenced.protocol
    assert unfenced.network == fenced.network
    assert unfenced.workload is not None
    assert fenced.workload is not None
    assert unfenced.workload.parameters.fenced is False
    assert fenced.workload.parameters.fenced is True
