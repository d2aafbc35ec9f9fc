"""A run is inconclusive if its seed fails once the faults come at another point between two renewals."""

import json
import shlex

import pytest

import leadersim
from leadersim._cli import status
from leadersim._run import single

pytestmark = pytest.mark.slow
CODE = "fails-at-another-phase"
# The handover makes a new leader just after 10 s, which renews its lease of 15 s just after 15 s, 20 s and so
# on. A partition of 12 s at 41 s ends before the lease does, at 55 s. From 43 s on, it outlasts it.
HANDOVER = {"at": "10s", "stop": "leader", "for": "5s"}
BLIP = {"at": "41s", "partition": ["leader", "others"], "for": "12s"}


def make(*faults, **keys):
    return {"duration": "60s", "protocol": {"name": "lease", "timeout": "15s"}, "faults": [*faults], **keys}


def find(result):
    return [finding for finding in result.findings if finding.code == CODE]


def list_moved(scenario, seed, monkeypatch):
    """Return the scenarios that a run simulates besides its own."""
    simulated = []
    simulate = single.simulate

    def spy(scenario, *arguments, **options):
        simulated.append(scenario)
        return simulate(scenario, *arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(single, "simulate", spy)
        leadersim.run(scenario, seed=seed)
    return simulated[1:]


def test_a_stale_write_at_another_phase_is_no_pass_and_its_command_shows_it(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    pause = {"at": "42s", "pause": "leader", "for": "12s"}
    scenario = make(HANDOVER, pause, duration="70s", workload={"name": "external-store", "work": "50ms"})
    (tmp_path / "a.yaml").write_text(json.dumps(scenario))

    assert status(["run", "a.yaml", "--seeds", "10", "--jobs", "1", "-o", "saved"]) == 3
    screen = capsys.readouterr().out
    assert "Nothing unsafe" not in screen
    replay = screen.partition("see it fail: leadersim")[2].partition("why:")[0].replace("\\\n", "")
    assert status(shlex.split(replay)) == 1
    assert "stale-write" in capsys.readouterr().out
    assert find(leadersim.read("saved"))[0].fields["check"] == "stale_writes"


def test_a_limit_that_fails_at_another_phase_is_no_pass_in_any_interface(tmp_path):
    scenario = make(HANDOVER, BLIP, expect={"leader_changes": "<= 1"})
    sweep = leadersim.sweep(scenario, seeds=5, jobs=1)
    (finding,) = find(sweep)
    run = leadersim.run(scenario, seed=finding.seed)
    run.write(tmp_path)

    assert 2 <= finding.fields["later"] <= 4.5
    assert "shared-timing" not in [each.code for each in sweep.findings]
    assert {sweep.status, sweep.result().status, run.status, leadersim.read(tmp_path).status} == {
        "inconclusive"
    }
    assert not leadersim.read(tmp_path)._changed_rules


def test_a_fault_after_two_handovers_is_moved_alone_in_some_seeds():
    """Moved together, the second handover and the partition would keep their phase."""
    first = {"at": "2s", "stop": "leader", "for": "3s"}
    scenario = make(first, HANDOVER, BLIP, expect={"leader_changes": "<= 2"})

    assert find(leadersim.sweep(scenario, seeds=10, jobs=1))


def test_later_faults_keep_their_order_and_gaps(monkeypatch):
    pause = {"at": "20s", "pause": "leader", "for": "1s"}
    cut = {"at": "20s", "isolate": "a follower"}
    later = {"at": "30s..36s", "crash": "a follower", "for": "1s"}
    scenario = make(HANDOVER, pause, cut, {"at": "25s", "heal": "all"}, later)

    for seed in range(2):
        (moved,) = list_moved(scenario, seed, monkeypatch)
        handover, *others = [fault.first_time[1] for fault in moved.faults]
        delay_ns = others[0] - 20 * 10**9

        assert handover == 10 * 10**9
        assert 0 < delay_ns < 5 * 10**9
        assert [(each - delay_ns) / 1e9 for each in (*others, moved.duration_ns)] == [20, 20, 25, 36, 60]
        assert moved.faults[4].at.earliest - delay_ns == 30 * 10**9


@pytest.mark.parametrize(
    "faults",
    [
        pytest.param([BLIP], id="the warm-up varies it"),
        pytest.param([HANDOVER, BLIP | {"at": "40s..45s"}], id="it has a range"),
        pytest.param(
            [
                {"at": "10s", "crash": "leader"},
                {"at": "15s", "pause": "a follower", "for": "1s"},
                {"at": "30s", "restart": "all"},
            ],
            id="it would prolong the crash",
        ),
    ],
)
def test_no_other_phase_is_tried_needlessly(faults, monkeypatch):
    assert list_moved(make(*faults), 0, monkeypatch) == []


def test_a_scenario_that_requires_a_problem_must_meet_its_other_checks_at_another_phase(monkeypatch):
    assert len(list_moved(make(HANDOVER, BLIP, expect={"split_brain_time": ">= 1ms"}), 0, monkeypatch)) == 1


def test_two_pauses_never_come_closer():
    pauses = [{"at": at, "pause": "leader", "for": "4s"} for at in ("20s", "26s")]
    scenario = make({"at": "5s", "stop": "leader", "for": "2s"}, *pauses, expect={"longest_outage": "< 5s"})

    assert leadersim.sweep(scenario, seeds=20, overrides={"nodes": 2}, jobs=1).status == "pass"


def test_a_lucky_second_run_proves_nothing():
    """A failover takes 10 to 15 s, so some second runs meet the limit."""
    crash = {"at": "40s", "crash": "leader"}
    each = leadersim.sweep(make(HANDOVER, crash, expect={"failover_time": "< 14s"}), seeds=10, jobs=1)
    median = leadersim.sweep(make(HANDOVER, crash, expect={"failover_time.p50": "< 11.5s"}), seeds=10, jobs=1)

    assert {*each.runs["verdict"], median.status} == {"inconclusive"}
