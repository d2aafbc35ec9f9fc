"""Without a seed, a scenario is judged on many, and one run is shown with the verdict of all."""

import json
import re
from contextlib import closing
from pathlib import Path

import pytest
import yaml

import leadersim
from leadersim._cli import status
from leadersim._sweep import plain_verdict, plan, run_sweep
from leadersim._sweep.api import sweep_year
from leadersim._sweep.collector import Collector
from leadersim._sweep.pools import LocalPool
from sim.kernel import run_limits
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


def judge(scenario, jobs=1, seeds=None, **overrides):
    loaded = leadersim.load(scenario, overrides)
    return plain_verdict.run_and_judge(
        lambda row, seed: leadersim.run(row, seed=seed), loaded, jobs, seeds=seeds
    )


def squeeze(shown):
    return " ".join(str(shown).split())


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


def test_a_slow_scenario_passes_only_with_all_seeds(monkeypatch):
    monkeypatch.setattr(plain_verdict, "EVENTS_TO_CONFIRM", 1)
    assert seeds_of(judge(make_scenario(LEASE, "4s", CRASH))) == list(range(1, 31))


def test_a_slow_scenario_ends_with_its_first_failure_and_says_so(monkeypatch):
    monkeypatch.setattr(plain_verdict, "EVENTS_TO_CONFIRM", 1)
    first = find_lucky_seed()
    failing = next(seed for seed in range(first, 9) if not leadersim.run(UNLUCKY, seed=seed))
    result = judge(UNLUCKY, seed=first)

    assert (result.status, seeds_of(result)) == ("fail", list(range(first, failing + 1)))
    (note,) = (finding for finding in result.findings if finding.code == "seeds-not-run")
    assert note.fields["count"] == 29 - (failing - first)
    assert not result._summary.is_nothing_unsafe
    assert len(seeds_of(judge(UNLUCKY, seeds=range(12)))) == 12


@pytest.mark.slow
def test_workers_do_not_move_the_cut(monkeypatch):
    """Seeds 1 to 30 have about as many events each, so half of their sum ends them in the middle."""
    before = run_limits.events()
    leadersim.sweep(UNLUCKY, seeds=range(1, 31), jobs=1)
    monkeypatch.setattr(plain_verdict, "EVENTS_TO_CONFIRM", (run_limits.events() - before) // 2)
    alone = judge(UNLUCKY)

    pools = []
    monkeypatch.setattr("leadersim._sweep.running.PROBE_S", 0)
    monkeypatch.setattr("leadersim._sweep.running.pool_for", lambda *_, **__: pools.append(2) or LocalPool(2))
    with_workers = judge(UNLUCKY, jobs=2)

    assert pools
    assert 13 <= len(seeds_of(alone)) <= 17
    assert with_workers.as_dict() == alone.as_dict()


@pytest.mark.parametrize("expect", [{"downtime.p50": "< 1s"}, {"split_brain_incidents": ">= 1"}], ids=str)
def test_a_failure_that_other_seeds_could_reverse_ends_nothing(expect, monkeypatch):
    monkeypatch.setattr(plain_verdict, "EVENTS_TO_CONFIRM", 1)
    result = judge(make_scenario(LEASE, "4s", CRASH, expect=expect))
    assert (result.status, len(seeds_of(result)) >= 30) == ("fail", True)


@pytest.mark.slow
def test_a_percentile_gets_seeds_until_enough_of_them_have_a_value():
    """A p90 needs 30 failovers, and one seed in five has one."""
    result = judge(UNLUCKY, expect="{failover_time.p90: < 3s}", nodes=5)
    assert (result.status, len(seeds_of(result))) == ("pass", 200)


def test_a_failed_percentile_leads_to_a_slow_run():
    result = judge(make_scenario(LEASE, "4s", CRASH, expect={"failover_time.p50": "< 1s"}))
    assert [step.label for step in result._summary.list_steps()] == ["why"]


def test_a_fault_that_never_struck_gets_a_hundred_seeds():
    result = judge(make_scenario(LEASE, "2s", {"rate": "1/day", "crash": "leader", "for": "1s"}))
    assert (result.status, len(seeds_of(result))) == ("inconclusive", 100)


PAUSED = make_scenario(
    LEASE | {"name": "kubernetes"},
    "6s",
    {"at": "1s", "pause": "random", "for": "4s"},
    expect={"split_brain_incidents": ">= 1"},
)


def test_a_required_problem_needs_one_seed_and_a_limit_needs_all():
    without = next(seed for seed in range(3) if leadersim.run(PAUSED, seed=seed).status == "fail")
    result = judge(PAUSED, seed=without)

    assert result.ok
    assert result.metrics["split_brain_incidents"]
    assert judge(PAUSED, seed=without, **{"expect.leader_changes": 0}).status == "fail"


def test_a_required_problem_must_occur_in_a_run_that_counts():
    assert judge(PAUSED, preconditions=["leader_changes == 0"]).status == "fail"


def test_a_tolerated_problem_is_unsafe_even_in_a_run_that_does_not_count():
    result = judge(PAUSED, preconditions=["leader_changes == 0"], expect={"split_brain_incidents": "<= 1"})
    assert result.status == "unsafe_as_expected"


@pytest.mark.parametrize("required", [">= 1", 1])
def test_the_bands_tolerate_a_required_problem_and_need_not_have_it(required):
    pause = {"at": "1s..2s", "pause": "leader", "for": {"exponential": {"mean": "500ms"}}}
    changes = {"faults": [pause], "occurs": "1/year", "expect": {"split_brain_incidents": required}}
    rows = plan(PAUSED | changes, seeds=None).configurations

    assert len(rows) > 2
    for band in rows[1:]:
        assert all(each.holds(0) and each.holds(1) for each in band.scenario.expect)
        assert all(each.holds(2) for each in band.scenario.expect) == (required != 1)
    assert leadersim.sweep(rows[-1].scenario, seeds=8, jobs=1).status == "unsafe_as_expected"


WITH_PRECONDITION = UNLUCKY | {"expect": {}, "preconditions": ["leader_changes >= 1"]}


def test_a_seed_that_only_misses_a_precondition_does_not_count():
    hits = [seed for seed in range(1, 101) if leadersim.run(WITH_PRECONDITION, seed=seed)]
    result = judge(WITH_PRECONDITION)

    assert (result.status, seeds_of(result)) == ("pass", hits)
    assert f"{len(hits)} of 100 runs counted" in squeeze(result)


def test_a_table_says_how_many_runs_counted():
    sweep = leadersim.sweep(WITH_PRECONDITION, seeds=12, vary={"nodes": [3, 4]}, jobs=1)

    assert sweep.ok
    assert "For nodes=3, 4 of 12 runs counted" in squeeze(sweep)
    assert "For nodes=4, 3 of 12 runs counted" in squeeze(sweep)


def test_a_stated_seed_that_misses_a_precondition_is_named_and_shown():
    lucky = find_lucky_seed()
    result = judge(WITH_PRECONDITION, seed=lucky, seeds=range(6))

    assert (result.status, result.seed) == ("inconclusive", lucky)
    assert result._summary.main_finding.code == "stated-seed-untested"
    assert result._summary.main_finding.fields["seed"] == lucky


def test_a_sweep_of_an_earlier_release_keeps_the_runs_that_missed_a_precondition(tmp_path):
    leadersim.sweep(WITH_PRECONDITION, seeds=6, jobs=1, out=tmp_path / "new")
    (tmp_path / "new" / "checks.json").unlink()
    assert leadersim.read(tmp_path / "new").ok

    path = tmp_path / "new" / "sweep.json"
    description = json.loads(path.read_text())
    del description["configurations"][0]["counts_every_run"]
    path.write_text(json.dumps(description | {"version": 23}))
    leadersim.read(tmp_path / "new").save(tmp_path / "again")
    assert [leadersim.read(tmp_path / name).status for name in ("new", "again")] == ["inconclusive"] * 2


def test_the_default_seed_does_not_decide_whether_a_precondition_is_met():
    for count in range(2):  # seed 1 has one of these counts
        scenario = UNLUCKY | {"expect": {}, "preconditions": [f"leader_changes == {count}"]}
        result = judge(scenario)
        assert (result.status, result.metrics["leader_changes"]) == ("pass", count)
    assert judge(UNLUCKY, expect={}, preconditions=["leader_changes >= 2"]).status == "inconclusive"


def test_a_precondition_does_not_remove_the_bad_runs_from_a_percentile():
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


def interrupt_after(runs, monkeypatch):
    def interrupted(*arguments):
        done = 0
        with closing(run_sweep(*arguments)) as batches:
            while done < runs:
                yield (batch := next(batches))
                done += batch.chunk.runs
        raise KeyboardInterrupt

    monkeypatch.setattr("leadersim._sweep.running.PROBE_S", 1e-9)
    monkeypatch.setattr("leadersim._sweep.dispatch.Chunker._size", lambda _: 1)
    monkeypatch.setattr(plain_verdict, "run_sweep", interrupted)


@pytest.mark.parametrize("runs", [0, 1])
def test_an_interruption_leaves_no_pass(runs, lucky_file, monkeypatch, tmp_path):
    assert status(["run", lucky_file, "--seed", str(find_lucky_seed()), "-o", "saved"]) == 0
    interrupt_after(runs, monkeypatch)

    assert status(["run", lucky_file, "--jobs=1", "-o", "saved"]) == 130
    assert leadersim.read("saved").status == "inconclusive"
    assert not (tmp_path / "saved/result.json").exists()


@pytest.mark.parametrize("source", ["lucky.yaml", "."])
def test_an_interruption_keeps_the_failures_so_far(source, lucky_file, monkeypatch, capsys, tmp_path):
    (tmp_path / "other.yaml").write_text(yaml.safe_dump(make_scenario(LEASE, "4s", CRASH, name="other")))
    interrupt_after(6, monkeypatch)
    assert status(["run", source, "--jobs=1", "-o", "page.md", "-o", ".saved"]) == 130
    saved = leadersim.read(".saved")

    for text in capsys.readouterr().out, (tmp_path / "page.md").read_text(), str(saved):
        assert "NOT FINISHED" in text
        assert "longest_outage" in text
    assert saved.status == "fail"
    assert saved.runs.verdict.tolist() == [
        leadersim.run(lucky_file, seed=seed).status for seed in range(1, 7)
    ]
    assert saved.result().status == "fail"

    assert status(["run", source, "--jobs=1", "--json"]) == 130
    printed = json.loads(capsys.readouterr().out.splitlines()[0])
    assert printed["verdict"] == "fail"
    assert not leadersim.run(lucky_file, seed=printed["seed"])


def test_an_interruption_before_the_run_that_is_shown_is_no_pass():
    without = next(seed for seed in range(3) if leadersim.run(PAUSED, seed=seed).status == "fail")

    def run(row, seed):
        if seed != without:
            raise KeyboardInterrupt
        return leadersim.run(row, seed=seed)

    with pytest.raises(KeyboardInterrupt) as caught:
        plain_verdict.run_and_judge(run, leadersim.load(PAUSED, {"seed": without}), 1)
    assert (len(caught.value.sweep.runs), caught.value.sweep.status) == (30, "inconclusive")


@pytest.mark.parametrize("options", [[], ["--require", "availability >= 99%"]], ids=["plain", "target"])
def test_a_year_that_is_stopped_between_rounds_is_unfinished_and_can_be_resumed(
    options, tmp_path, monkeypatch
):
    """One seed in three counts, so there are two rounds."""
    monkeypatch.chdir(tmp_path)
    Path("year.yaml").write_text(
        json.dumps(WITH_PRECONDITION | {"occurs": "4/year", "client_timeout": "500ms"})
    )
    command = ["run", "year.yaml", "--jobs=1", "-o", "saved", *options]
    replan = Collector.replan

    for runs in (31, 101):

        def stop(collector, runs=runs):
            if collector.runs == runs:
                raise KeyboardInterrupt
            return replan(collector)

        with monkeypatch.context() as patch:
            patch.setattr(Collector, "replan", stop)
            assert status([*command, "--resume"]) == 130
        saved = leadersim.read("saved")
        assert (saved.status, saved.unfinished, len(saved.runs)) == ("inconclusive", True, runs)
    assert status([*command, "--resume"]) == 0
    assert leadersim.read("saved").runs.seed.tolist() == list(range(101))
    assert leadersim.read("saved").ok


@pytest.mark.parametrize("occurs", [{}, {"occurs": "4/year"}])
def test_a_stated_seed_begins_every_entry_point(occurs):
    scenario = UNLUCKY | occurs | {"seed": 2**64 - 1}
    wanted = [2**64 - 1, *range(29)]

    assert seeds_of(judge(scenario)) == sweep_year(scenario).runs["seed"].tolist() == wanted
    for seeds, first in (None, wanted[:2]), (5, [0, 1]):
        planned = plan(scenario, seeds=seeds)
        assert list(planned.seeds.select(planned.configurations[0].key, 0, 2)) == first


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


def test_the_fixture_runs_the_seeds_that_pytest_names(lucky_file, tmp_path):
    (tmp_path / "test_it.py").write_text("def test_it(simulate):\n    simulate('lucky.yaml')\n")
    lucky = find_lucky_seed()

    assert pytest_in(tmp_path, "test_it.py", f"--leadersim-seeds={lucky}..{lucky}").returncode == 0
    assert pytest_in(tmp_path, "test_it.py", "--leadersim-seeds=10").returncode == 1


def test_a_plain_run_says_why_it_cannot_be_resumed(lucky_file, capsys):
    assert status(["run", lucky_file, "-q", "-o", "saved"]) == 1
    assert status(["run", lucky_file, "-o", "saved", "--resume"]) == 2
    assert "repeat that command without --resume" in squeeze(capsys.readouterr().err)


def test_a_failure_names_no_required_problem_and_gives_each_excuse_once():
    scenario = make_scenario(
        {"name": "lease", "nodes": 2, "timeout": "2s"},
        "8s",
        {"at": "1s..2s", "pause": "leader", "for": "3s"},
        workload={"name": "external-store", "rate": "2/s", "work": "200ms"},
        expect={"stale_writes": ">= 1", "longest_outage": "< 100ms"},
    )
    verdict = squeeze(judge(scenario, seeds=range(10))).partition("FAILED The")[2]

    assert verdict.startswith(" runs did not meet the expectation for longest_outage.")
    assert verdict.count("not counted as a bug") == 1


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
