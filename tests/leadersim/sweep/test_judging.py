"""Without a seed, a scenario is judged on many, and one run is shown with the verdict of all."""

import json
import re

import pytest
import yaml

import leadersim
from leadersim._cli import status
from leadersim._sweep import judging
from tests.support.cases import read_command, read_right_codes, run_case
from tests.support.nested_pytest import pytest_in
from tests.support.paths import ROOT
from tests.support.runs import make_scenario

FOLDER = ROOT / "tests" / "data" / "seeds"
CASES = sorted(FOLDER.glob("*.yaml"))
LEASE = {"name": "lease", "nodes": 3, "timeout": "2s"}
CRASH = {"at": "1s", "crash": "leader"}
# One seed in three crashes the leader. Its lease is renewed every 0.67 s, so the outage takes over 1.3 s.
UNLUCKY = make_scenario(LEASE, "4s", {"at": "1s", "crash": "random"}, expect={"longest_outage": "< 1s"})


def judge(scenario, **overrides):
    loaded = leadersim.load(scenario, overrides)
    return judging.run_and_judge(lambda row, seed: leadersim.run(row, seed=seed), loaded, jobs=1)


def seeds_of(result):
    return result.as_dict()["judged"]["seeds"]


def find_lucky_seed():
    return next(seed for seed in range(3) if leadersim.run(UNLUCKY, seed=seed))


@pytest.fixture
def lucky_file(tmp_path, monkeypatch):
    """Write a scenario whose own seed passes, and of whose other seeds a third fail."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "lucky.yaml").write_text(yaml.safe_dump(UNLUCKY | {"seed": find_lucky_seed()}))
    return "lucky.yaml"


@pytest.mark.slow
@pytest.mark.parametrize("path", CASES, ids=lambda path: path.stem)
def test_each_case_gets_the_verdict_in_its_header(path, monkeypatch):
    assert run_case(path, monkeypatch) in read_right_codes(path)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["named-node-never-leads", "named-pause-is-safe", "guard-rolling-servers"])
def test_pytest_agrees_with_the_command(name):
    path = FOLDER / f"{name}.yaml"
    done = pytest_in(FOLDER, "--noconftest", "-c", "/dev/null", *read_command(path)[1:])
    assert ("1 passed" if read_right_codes(path) == {0} else "1 failed") in done.stdout


def test_the_verdict_is_that_of_a_sweep_from_the_own_seed():
    first = find_lucky_seed()
    result = judge(UNLUCKY, seed=first)
    sweep = leadersim.sweep(UNLUCKY, seeds=range(first, first + 30), jobs=1)

    assert seeds_of(result) == sweep.runs["seed"].tolist()
    assert result.status == "fail"
    assert result._summary.checks == sweep._summary.checks
    assert result.findings == sweep.findings
    assert result.seed == sweep.runs.query("verdict == 'fail'")["seed"].min()
    assert result.digest == leadersim.run(UNLUCKY, seed=result.seed).digest


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["v06-etcd-lock-partition", "v02-k8s-crash-25s", "named-pause-is-safe", "tie-with-start"]
)
@pytest.mark.parametrize("workload", ["{name: external-store, work: 900ms, rate: 1/s, fenced: true}", None])
def test_what_is_kept_of_the_seeds_gives_the_conclusion_of_their_sweep(name, workload):
    scenario = leadersim.load(FOLDER / f"{name}.yaml", [f"workload={workload}"] if workload else [])
    summary = judge(scenario)._summary
    whole = leadersim.sweep(scenario, seeds=range(1, 31), jobs=1)._summary
    assert summary.conclusion() == whole.conclusion()
    assert summary.not_passed == whole.not_passed
    assert summary.ok or [step.label for step in summary.list_steps()] == [
        step.label for step in whole.list_steps()
    ]


def test_a_pass_shows_the_own_seed_and_says_what_it_can_miss():
    result = judge(make_scenario(LEASE, "4s", CRASH, seed=5))
    assert (result.seed, result.status) == (5, "pass")
    assert "30 runs can miss a problem that affects under 12% of all runs." in " ".join(str(result).split())


def test_the_run_that_is_shown_has_the_problem_that_the_verdict_names():
    """Most seeds have split brain, and few a stale write."""
    result = judge(FOLDER / "v06-etcd-lock-partition.yaml", seed=3)
    assert result.findings[0].code == "stale-write"
    assert result.metrics["stale_writes"]


def test_the_budget_limits_the_seeds_but_leaves_one_for_each_contender(monkeypatch):
    aimed = make_scenario(LEASE, "4s", CRASH)
    monkeypatch.setattr(judging, "EVENTS", 2 * leadersim.run(aimed)._events)
    assert seeds_of(judge(aimed)) == [1, 2]
    monkeypatch.setattr(judging, "EVENTS", 1)
    assert seeds_of(judge(aimed)) == [1]
    assert seeds_of(judge(UNLUCKY)) == [1, 2, 3]


def test_a_run_at_another_phase_counts_against_the_budget():
    def count_events(at):
        return leadersim.run(
            make_scenario(LEASE, "9s", {"at": "1s", "stop": "leader"}, CRASH | {"at": at})
        )._events

    assert count_events("5s") > 1.8 * count_events("5s..6s")


def test_a_percentile_gets_seeds_until_enough_of_them_have_a_value(monkeypatch):
    """A median needs five failovers, and one seed in three has one."""
    monkeypatch.setattr(judging, "EVENTS", 1)
    result = judge(UNLUCKY, expect="{failover_time.p50: < 3s}")
    assert result.status == "pass"
    assert 13 <= len(seeds_of(result)) <= 30


def test_a_failed_percentile_leads_to_a_slow_run(monkeypatch):
    monkeypatch.setattr(judging, "EVENTS", 1)
    result = judge(make_scenario(LEASE, "4s", CRASH, expect={"failover_time.p50": "< 1s"}))
    assert [step.label for step in result._summary.list_steps()] == ["why"]


def test_a_required_problem_is_one_run():
    assert seeds_of(judge(UNLUCKY, expect='{split_brain_incidents: ">= 1"}')) == [1]


def test_a_further_seed_that_only_misses_a_precondition_does_not_count():
    scenario = UNLUCKY | {"expect": {}, "preconditions": ["leader_changes >= 1"]}
    hits = [seed for seed in range(40) if leadersim.run(scenario, seed=seed)]
    result = judge(scenario, seed=hits[0])
    assert result.status == "pass"
    assert seeds_of(result) == [seed for seed in hits if seed < hits[0] + 30]
    assert judge(scenario, seed=find_lucky_seed()).status == "inconclusive"


def test_the_default_seed_does_not_decide_whether_a_precondition_is_met():
    for count in range(2):  # seed 1 has one of these counts
        scenario = UNLUCKY | {"expect": {}, "preconditions": [f"leader_changes == {count}"]}
        result = judge(scenario)
        assert (result.status, result.metrics["leader_changes"]) == ("pass", count)
    assert judge(UNLUCKY, expect={}, preconditions=["leader_changes >= 2"]).status == "inconclusive"


def test_a_precondition_does_not_remove_the_bad_runs_from_a_percentile(monkeypatch):
    monkeypatch.setattr(judging, "EVENTS", 1)
    assert not judge(UNLUCKY, expect={"downtime.p90": "< 1s"}, preconditions=["leader_changes == 0"])


def test_a_report_on_a_folder_counts_the_failures_among_all_seeds(lucky_file, tmp_path):
    (tmp_path / "other.yaml").write_text(yaml.safe_dump(make_scenario(LEASE, "4s", CRASH)))
    assert status(["run", ".", "-q", "-o", "saved"]) == 1
    assert "10/30" in str(leadersim.read("saved"))


def test_a_seed_that_misses_a_precondition_and_fails_counts():
    scenario = UNLUCKY | {"preconditions": ["leader_changes == 0"]}
    assert judge(scenario, seed=find_lucky_seed()).status == "fail"


def test_json_and_saved_results_have_the_verdict_of_the_command(lucky_file, tmp_path, capsys):
    assert status(["run", lucky_file, "--json", "-o", "saved", "-o", "page.md"]) == 1
    printed = json.loads(capsys.readouterr().out)
    saved = leadersim.read("saved")

    assert (printed["verdict"], printed["judged"]["verdicts"]) == ("fail", {"pass": 20, "fail": 10})
    assert saved.as_dict() == printed
    assert "FAILED" in (tmp_path / "page.md").read_text()


def test_a_folder_of_runs_keeps_a_verdict_that_no_single_run_has(lucky_file):
    """Each run alone meets the limit, which only all of them together leave untested."""
    untested = ["--set", "faults.0.crash=n2", "--set", "warm_up=0s", "--set", "protocol=kubernetes"]
    assert status(["run", lucky_file, *untested, "-q", "-o", "one/lucky"]) == 3
    assert leadersim.read("one").status == "inconclusive"


def test_a_chosen_seed_is_one_run_and_says_so(lucky_file, capsys):
    assert status(["run", lucky_file, "--seed", str(find_lucky_seed())]) == 0
    assert "Only this one run was checked." in " ".join(capsys.readouterr().out.split())


def test_an_interruption_among_the_further_seeds_leaves_no_pass(lucky_file, monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    assert status(["run", lucky_file, "--seed", str(find_lucky_seed()), "-o", "saved"]) == 0
    monkeypatch.setattr(judging, "run_sweep", interrupt)
    assert status(["run", lucky_file, "-o", "saved"]) == 130
    assert not leadersim.read("saved")


@pytest.mark.slow
def test_explain_takes_the_run_that_is_shown(lucky_file):
    assert leadersim.explain(lucky_file).incident.seed == judge(lucky_file).seed != find_lucky_seed()


def test_pytest_judges_a_file_and_the_fixture_on_many_seeds(lucky_file, tmp_path):
    (tmp_path / "test_it.py").write_text(
        "def test_many(simulate):\n"
        "    simulate('lucky.yaml')\n"
        "def test_unchecked(simulate):\n"
        "    assert simulate('lucky.yaml', check=False)\n"
        "def test_own_seed_is_returned(simulate):\n"
        "    assert simulate('lucky.yaml', overrides={'seed': 7, 'expect': {}}).seed == 7\n"
    )
    lines = pytest_in(tmp_path, "-q", "-rf").stdout.splitlines()
    failed = [line.split()[1] for line in lines if line.startswith("FAILED") and "::" in line]
    assert failed == ["lucky.yaml::seeds", "test_it.py::test_many"]
    assert lines[-1].startswith("2 failed, 2 passed")


@pytest.mark.slow
def test_the_tables_of_a_folder_count_split_brain_in_all_judged_runs(tmp_path, capsys):
    """A Kubernetes leader that wakes up goes on leading. One seed in three pauses it."""
    paused = make_scenario(
        {"name": "kubernetes", "nodes": 3, "timeout": "3s"},
        "8s",
        {"at": "1s..2s", "pause": "random", "for": "6s"},
        workload={"name": "external-store", "rate": "1/s", "fenced": True},
    )
    seed = next(seed for seed in range(3) if not leadersim.run(paused, seed=seed).metrics["split_brain_time"])
    for name, values in ("paused", paused | {"seed": seed}), ("other", paused | {"faults": []}):
        (tmp_path / f"{name}.yaml").write_text(json.dumps(values | {"name": name}))
    out = tmp_path / ".out"

    assert status(["run", str(tmp_path), "--jobs=1", "-o", str(out)]) == 0
    assert re.search(r"paused .* fenced", capsys.readouterr().out)
    assert re.search(r" (9|10|11)/30", str(leadersim.read(out)))
