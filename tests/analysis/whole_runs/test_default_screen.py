"""What the default screen says about real runs, and what it leaves to `--verbose`."""

import pytest

import leadersim
from analysis.formatting import format_seconds
from analysis.render import Table, terminal
from leadersim._cli.output.screens import overview
from tests.support.runs import make_scenario

DRIFT = "comparison/partitioned-with-drift"


def read_words(result: leadersim.Result | leadersim.Sweep, verbose: bool = False) -> str:
    return " ".join(terminal.render(result._answer(verbose)).split())


def test_the_heading_has_the_title_and_each_override() -> None:
    result = leadersim.run(DRIFT, protocol="lease", overrides={"timeout": "2s"})

    assert read_words(result).startswith(f"{leadersim.load(DRIFT).title} with timeout=2s lease,")
    assert "broken clock" not in read_words(result)
    assert "broken clock" in read_words(result, verbose=True)


def test_the_name_replaces_the_title_and_the_description_if_a_fault_is_overridden() -> None:
    result = leadersim.run(DRIFT, protocol="lease", overrides={"faults.1.drift": "-0.01%"})

    assert read_words(result).startswith("partitioned-with-drift with faults.1.drift=-0.01% lease,")
    assert "half speed" not in read_words(result, verbose=True)


def test_the_name_replaces_the_title_if_a_fault_is_varied() -> None:
    sweep = leadersim.sweep(DRIFT, vary={"faults.1.drift": ["-1%", "-2%"]}, seeds=1, jobs=1)

    assert str(sweep).splitlines()[0] == "partitioned-with-drift"
    assert "faults.1.drift=" not in str(sweep)


def test_a_scenario_from_python_has_no_overrides() -> None:
    result = leadersim.run(make_scenario("raft", "2s"))

    assert "duration=" not in str(result)


def test_only_verbose_says_by_how_much_jobs_were_late() -> None:
    jobs = {"name": "job-scheduler", "fenced": True}
    crash = {"at": "10s", "crash": "leader"}
    result = leadersim.run(make_scenario({"name": "lease", "timeout": "15s"}, "60s", crash, workload=jobs))

    assert "late jobs:" in read_words(result)
    assert "late, by up to" not in read_words(result)
    assert "late, by up to" in read_words(result, verbose=True)


def test_the_verdict_of_a_comparison_names_the_problem_of_the_workload() -> None:
    """The leader is nearly always in the middle of a job when it is paused."""
    jobs = {"name": "job-scheduler", "interval": "1s", "work": "900ms"}
    pause = {"at": "5500ms", "pause": "leader", "for": "10s"}
    scenario = make_scenario("lease", "20s", pause, workload=jobs)
    sweep = leadersim.sweep(scenario, vary={"timeout": ["2s", "3s"]}, seeds=2, jobs=1)

    table = sweep._answer().figures[0]

    assert "duplicate jobs" in read_words(sweep).partition("FAILED Every")[2]
    assert isinstance(table, Table)
    importance = {column.title: column.importance for column in table.columns}
    assert importance["duplicate\njobs"] is None  # so no terminal leaves it out
    assert importance["stale\nwrites"] is not None


@pytest.mark.parametrize(
    ("groups", "is_advised"), [(["s1", "s2", "s3"], False), (["leader", "others"], True)]
)
def test_isolating_the_leader_is_advised_only_if_it_was_partitioned(
    groups: list[str], is_advised: bool
) -> None:
    partition = {"at": "5s", "partition": groups, "for": "10s"}
    result = leadersim.run(make_scenario({"name": "zookeeper", "timeout": "10s"}, "30s", partition))

    assert ("use `isolate`" in read_words(result, verbose=True)) == is_advised


def test_a_comparison_counts_the_runs_that_fail_an_expectation() -> None:
    crash = {"at": "2s", "crash": "leader"}
    scenario = make_scenario("lease", "12s", crash, expect={"election_time": "< 2s"})
    sweep = leadersim.sweep(scenario, vary={"timeout": ["1s", "4s"]}, seeds=3, jobs=1)
    table = sweep.as_dict()["text"]["figures"][0]

    assert table["columns"][-1] == "runs that fail election_time < 2s"
    assert [row[-1] for row in table["rows"]] == ["0/3", "3/3"]


def test_an_expectation_with_another_limit_in_each_scenario_has_one_column() -> None:
    crash = {"at": "2s", "crash": "leader"}
    lease = {"name": "lease", "timeout": "3s"}
    strict = make_scenario(lease, "12s", crash, name="strict", expect={"downtime": "< 1s"})
    lax = make_scenario(lease, "12s", crash, name="lax", expect={"downtime": "< 9s"})
    table = leadersim.sweep([strict, lax], seeds=2, jobs=1).as_dict()["text"]["figures"][0]

    assert [row[-1] for row in table["rows"]] == ["2/2", "0/2"]


def test_a_setting_that_is_varied_over_one_value_is_in_the_heading() -> None:
    sweep = leadersim.sweep(make_scenario("raft", "2s"), vary={"network.loss": ["5%"]}, seeds=2, jobs=1)

    assert "with network.loss=5%" in str(sweep)


def test_a_minor_problem_is_named_for_the_rows_that_fail_too() -> None:
    jobs = {"name": "job-scheduler", "fenced": True}
    crash = {"at": "2s", "crash": "leader"}
    scenario = make_scenario("lease", "30s", crash, workload=jobs, expect={"election_time": "< 7s"})
    sweep = leadersim.sweep(scenario, vary={"timeout": ["5s", "15s"]}, seeds=1, jobs=1)

    assert sweep.configurations["verdict"].tolist() == ["pass", "fail"]
    assert "Every configuration had late jobs" in read_words(sweep)


def test_an_expectation_that_every_row_misses_is_stated_plainly() -> None:
    scenario = make_scenario("raft", "2s", {"at": "1s", "crash": "leader"}, expect={"election_time": "< 1ms"})
    sweep = leadersim.sweep(scenario, vary={"nodes": [3, 5]}, seeds=1, jobs=1)

    assert "FAILED No configuration met the expectation for election_time." in read_words(sweep)


def test_nodes_that_take_a_lock_in_quick_turns_do_not_seem_to_lead_at_once() -> None:
    result = leadersim.run(make_scenario("zookeeper", "20s", workload="distributed-lock"))
    lanes = [line for line in str(result).splitlines() if line.startswith(("n1 ", "n2 ", "n3 "))]

    assert result.metrics["split_brain_time"] == 0
    assert all("░" in lane for lane in lanes)
    assert all(column.count("█") <= 1 for column in zip(*lanes, strict=True))


def test_the_downtime_that_no_event_lists_is_stated() -> None:
    loss = {"at": "10s", "loss": "30%", "for": "20s"}
    keys = {"network": {"latency": "20ms..60ms"}, "workload": {"name": "database-primary", "rate": "5/s"}}
    result = leadersim.run(
        make_scenario({"name": "raft", "nodes": 3, "timeout": "300ms"}, "40s", loss) | keys
    )
    downtime = result.metrics["downtime"]
    assert downtime is not None

    assert f"{format_seconds(downtime - result.outages['downtime'].sum())} of it in gaps" in read_words(
        result
    )


def test_a_problem_that_fails_nothing_is_not_given_as_a_reason() -> None:
    jobs = {"name": "job-scheduler", "fenced": True, "catch_up": "1s"}
    crash = {"at": "2s", "crash": "leader"}
    scenario = make_scenario("lease", "30s", crash, workload=jobs, expect={"election_time": "< 1s"})
    result = leadersim.run(scenario, overrides={"timeout": "10s"})

    assert result.metrics["anomalies.jobs_missed"]
    assert "FAILED The run did not meet the expectation for election_time." in read_words(result)


def test_the_note_on_check_quorum_needs_a_partition() -> None:
    pause = {"at": "1s", "pause": "leader", "for": "1s"}

    assert "check_quorum" not in str(
        leadersim.run(make_scenario("raft", "4s", pause, workload="external-store"))
    )


def test_an_overview_of_scenarios_names_late_jobs() -> None:
    jobs = {"name": "job-scheduler", "fenced": True}
    lease = {"name": "lease", "timeout": "15s"}
    late = make_scenario(lease, "30s", {"at": "2s", "crash": "leader"}, name="late", workload=jobs)
    calm = make_scenario(lease, "30s", name="calm", workload=jobs)
    summaries = [leadersim.run(scenario)._summary for scenario in (late, calm)]
    screen = " ".join(terminal.render(overview(summaries, 2, (), ())).split())

    assert "The run of late had late jobs" in screen


def test_a_comparison_claims_met_expectations_only_for_the_rows_that_have_any() -> None:
    checked = make_scenario("raft", "2s", name="checked", expect={"downtime": "< 1s"})
    unchecked = make_scenario("raft", "2s", name="unchecked")
    words = read_words(leadersim.sweep([checked, unchecked], seeds=1, jobs=1))

    assert "The runs for checked met every expectation." in words


def test_asynchronous_replication_shows_its_lost_writes_even_if_there_are_none() -> None:
    """With one write a second and a fast network, the replicas have every write when the primary stops."""
    keys = {"network": {"latency": "1ms"}, "workload": {"name": "database-primary", "rate": "1/s"}}
    sentinel = {"name": "redis-sentinel", "timeout": "2s"}
    scenario = make_scenario(sentinel, "15s", {"at": "5s", "power_off": "leader"}) | keys

    assert "writes none lost" in read_words(leadersim.run(scenario))
    assert "lost writes 0/2" in read_words(leadersim.sweep(scenario, seeds=2, jobs=1))
    assert "none lost" not in read_words(leadersim.run(scenario | {"protocol": "raft"}))


def test_an_unfinished_outage_is_not_said_to_begin_with_its_fault() -> None:
    """The lease holder serves for a while after its server has gone."""
    scenario = make_scenario({"name": "lease", "timeout": "9s"}, "30s", {"at": "5s", "power_off": "s1"})
    result = leadersim.run(scenario)
    length = format_seconds(result.outages["length"].iloc[0])

    assert f"the outage had lasted {length} when the simulation stopped" in read_words(result)
