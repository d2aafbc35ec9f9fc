"""`leadersim check` for a primary with replicas: its figures, requirements and replays."""

import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.measures.distribution import Observed
from leadersim._addons.check import battery
from leadersim._addons.check.deployment import deployment_of
from leadersim._addons.check.election import Options
from leadersim._addons.check.readers import read
from leadersim._addons.check.systems.base import FaultCase, FigureName
from leadersim._addons.check.systems.database import LAGGING
from leadersim._addons.check.systems.patroni import Patroni
from leadersim._addons.check.systems.sentinel import RedisSentinel
from leadersim._addons.hosted import patroni
from protocols.api import SECOND
from tests.addons.check.support import CASES, CONFIGS, Run

SIZES = ("--members=3", "--set=servers=3")
SENTINEL = """\
requirepass hunter2
sentinel monitor shop 10.0.0.1 6379 2
sentinel down-after-milliseconds shop 2000
sentinel failover-timeout shop 5000
"""
PATRONI = """\
scope: shop
restapi: {listen: ':8008'}
etcd3: {hosts: 'kv:2379', password: hunter2}
bootstrap: {dcs: {ttl: 30, loop_wait: 10, retry_timeout: 10, postgresql: {use_pg_rewind: true}}}
postgresql: {listen: ':5432', data_dir: /data, authentication: {superuser: {password: hunter2}}}
"""


@pytest.fixture
def sentinel(run_check: Run, monkeypatch: pytest.MonkeyPatch) -> Run:
    """Return the command for a sentinel.conf, with one run of each fault."""
    monkeypatch.setattr(RedisSentinel, "runs", lambda *_: 1)
    Path("sentinel.conf").write_text(SENTINEL)
    Path("redis.conf").write_text("appendonly no")
    return lambda *arguments: run_check(
        "sentinel.conf", "redis.conf", "--members=3", "--replicas=2", *arguments
    )


def worst(rows: dict[str, Any], fault: str, measure: str, statistic: str = "max") -> Any:
    """Return a figure of the largest size of a fault."""
    return [row for row in rows["faults"] if row["fault"] == fault][-1][measure][statistic]["value"]


def alternative(election: dict[str, Any], name: str) -> Any:
    return election["alternatives"][name]


def assert_replays(path: Path) -> None:
    """Check the figures in the description of a saved scenario against its run."""
    metrics = leadersim.run(path).metrics
    figures = re.findall(r"(\w+) \w+ = ([\d.]+)", leadersim.load(path).description)
    assert figures
    for measure, text in figures:
        value = metrics[{"outage": "longest_outage", "failover": "failover_time"}.get(measure, measure)]
        assert value == pytest.approx(float(text), abs=0.051), path


@pytest.mark.slow
def test_sentinel_loses_a_whole_partition_unless_min_replicas_bounds_it(sentinel: Run) -> None:
    (election,) = json.loads(sentinel("--full", "--json")[1])["elections"]
    guarded = alternative(election, "min-replicas")

    assert 2 < election["figures"]["failover_time.p50"]["value"] < 5
    # The old master confirms writes for the 60 s, and until a sentinel has seen it for 8 s.
    assert 68 <= worst(election, "partition", "lost_write_period") <= 80
    assert alternative(election, "longer")["figures"]["survives.pause"]["value"] > 2
    assert guarded["changes"] == ["min-replicas-to-write 1"]
    assert 9 <= worst(guarded, "partition", "lost_write_period") <= 12  # min-replicas-max-lag
    assert worst(guarded, "replicas_down", "outage") > 15 > worst(election, "replicas_down", "outage")


@pytest.mark.slow
def test_a_crash_does_not_read_as_lossless(sentinel: Run) -> None:
    (election,) = json.loads(sentinel("--full", "--json")[1])["elections"]
    text = " ".join(sentinel()[1].split())

    assert "lost_writes" not in election["faults"][0]
    assert worst(election, "replication_lag", "lost_writes") == pytest.approx(10, abs=2)  # one second's
    assert re.search(r"A failover loses up to .{1,30} if the replicas are 1 s behind", text)
    assert "they stay with the old master" in text
    assert sentinel("--require", "lost_writes.machine_dead <= 0")[0] == 2


@pytest.mark.slow
def test_the_screen_fits_and_the_saved_runs_replay_without_secrets(sentinel: Run) -> None:
    code, text, errors = sentinel("--full", "--out", "out")

    assert (code, max(map(len, text.splitlines())) <= 80) == (0, True)
    assert "hunter2" not in "".join([text, errors, *(path.read_text() for path in Path("out").iterdir())])
    for name in ("machine-dead", "min-replicas-partition-60s"):
        assert_replays(Path(f"out/{name}.yaml"))


@pytest.mark.slow
def test_the_failover_figures_are_those_of_their_replays(sentinel: Run) -> None:
    """A master that is stopped hands nothing over, and serves until it exits, so its outage is shorter."""
    (election,) = json.loads(sentinel("--full", "--json", "--out", "out")[1])["elections"]
    dead, stopped = (leadersim.run(f"out/{name}.yaml").metrics for name in ("machine-dead", "graceful-stop"))

    assert election["figures"]["failover_time.max"]["value"] == dead["longest_outage"]
    assert election["figures"]["graceful_stop.max"]["value"] == stopped["failover_time"]
    assert worst(election, "graceful_stop", "outage") == stopped["longest_outage"] != stopped["failover_time"]


@pytest.mark.slow
def test_a_failed_requirement_gets_the_setting_that_meets_it(sentinel: Run) -> None:
    wanted = ("--require", "lost_write_period.partition < 15s", "--require", "survives.pause >= 1s")
    code, text, _ = sentinel(*wanted, "--json")
    (election,) = json.loads(text)["elections"]

    assert (code, [each["ok"] for each in election["requirements"]]) == (1, [False, True])
    assert election["recommended"] == ["min-replicas-to-write 1"]
    for wanted_alone in ("survives.pause >= 3s", "failover_time.max < 3.5s"):
        code, text, _ = sentinel("--require", wanted_alone)
        assert (code, "Set sentinel down-after-milliseconds" in text) == (1, True)
    code, text, _ = sentinel("--require", "lost_writes.replication_lag == 0")
    assert (code, "None of the settings" in text) == (1, True)


def test_a_quorum_that_cannot_be_reached_has_no_failover(sentinel: Run) -> None:
    code, text, _ = sentinel("--members", "1", "--require", "failover_time.p50 < 1min")

    assert (code, "cannot reach a quorum of 2" in text) == (1, True)


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, installing Patroni would not help")
def test_without_patroni_one_line_says_how_to_install_it(
    run_check: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(patroni, "is_installed", lambda: False)
    code, text, errors = run_check(
        str(CONFIGS / "patroni.yml"), *SIZES, "--require", "failover_time.max < 1min"
    )

    assert (code, errors, "[not-simulated]" in text, "[patroni]" in text) == (3, "", True, True)


@pytest.mark.parametrize("fault", ["machine_dead", "graceful_stop"])
def test_a_median_that_can_be_required_has_five_runs(fault: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Of all systems, Patroni with a short loop has the fewest runs."""
    monkeypatch.setattr(Patroni, "period_ns", 2 * SECOND)

    assert Patroni((), "etcd3", 3).runs(FaultCase(fault)) >= 5


def test_a_dcs_that_is_not_simulated_is_named() -> None:
    stores = ("etcd3", "zookeeper", "etcd", "kubernetes", "consul")
    reasons = [
        Patroni((), store, 3).inconclusive_reason(FigureName("failover_time", "max")) for store in stores
    ]

    assert list(map(bool, reasons)) == [False, False, True, True, True]


@pytest.mark.slow
@pytest.mark.skipif(not patroni.is_installed(), reason="the extra `patroni` is not installed")
def test_with_a_short_cycle_the_standbys_stream_before_the_fault() -> None:
    """A lag of one second loses ten writes. A standby that had not begun to stream would lose them all."""
    files = read([CASES / "patroni-archive.yml"], Options(("members=3", "servers=3")))
    system = deployment_of(files.elections[0], ()).system
    (outcome,) = battery.Trials(system, LAGGING, range(1)).run()

    assert outcome.lost_writes.value == pytest.approx(10, abs=2)


@pytest.mark.slow
@pytest.mark.skipif(not patroni.is_installed(), reason="the extra `patroni` is not installed")
@pytest.mark.parametrize(
    ("store", "required", "code", "oks"),
    [
        ("etcd3", ["failover_time.max < 40s"], 0, [True]),
        ("etcd3", ["failover_time.p99 < 40s"], 3, [None]),
        ("kubernetes", ["failover_time.max < 40s", "failover_time.max < 1s"], 3, [None, None]),
        ("consul", ["survives.coordinator_outage >= 5s", "outage.process_killed < 40s"], 3, [None, True]),
        ("consul", ["failover_time.max < 40s", "lost_writes.replication_lag <= 0"], 1, [None, False]),
    ],
)
def test_a_requirement_that_depends_on_a_dcs_that_is_not_simulated_is_inconclusive(
    run_check: Run,
    monkeypatch: pytest.MonkeyPatch,
    store: str,
    required: list[str],
    code: int,
    oks: list[Any],
) -> None:
    """Each run is made up: it has an outage of 30 s, and loses 10 writes unless it is synchronous."""

    def made_up(trials: battery.Trials) -> list[battery.TrialResult]:
        lost = Observed(0 if trials.system.values["synchronous_mode"] else 10)
        return [
            battery.TrialResult(n, False, False, Observed(30), Observed(30), lost, lost)
            for n in trials.numbers
        ]

    monkeypatch.setattr(battery.Trials, "run", made_up)
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", "made-up")
    Path("patroni.yml").write_text(PATRONI.replace("etcd3", store))
    servers = [] if store == "kubernetes" else ["--set=servers=3"]
    arguments = ["patroni.yml", "--members=3", *servers, *(f"--require={each}" for each in required)]
    (election,) = json.loads(run_check(*arguments, "--json")[1])["elections"]
    found, text, _ = run_check(*arguments)

    assert (found, [each["ok"] for each in election["requirements"]]) == (code, oks)
    assert text.count("[requirement-undecided]") == oks.count(None)
    assert election["recommended"] == (["synchronous_mode: true"] if code == 1 else None)


@pytest.mark.soak
def test_the_check_of_patroni_agrees_with_the_real_one(run_check: Run) -> None:
    """The expected values are those of validation/calibration/patroni.csv."""
    Path("patroni.yml").write_text(PATRONI)
    code, text, errors = run_check("patroni.yml", *SIZES, "--full", "--json", "--out", "out")
    (election,) = json.loads(text)["elections"]
    demoted = [row["demoted"] for row in election["faults"] if row["fault"] == "coordinator_outage"]

    assert code == 0
    assert worst(election, "machine_dead", "outage", "p50") == pytest.approx(27.8, rel=0.15)
    assert worst(election, "partition", "lost_write_period", "p50") == pytest.approx(16.5, rel=0.2)
    assert demoted[0] == 0 < demoted[1] < demoted[2] == 5
    assert alternative(election, "failsafe-mode")["faults"][-1]["demoted"] == 0
    assert worst(alternative(election, "synchronous-mode"), "partition", "lost_writes") == 0
    assert worst(alternative(election, "watchdog"), "patroni_paused", "lost_writes") == 0
    assert worst(election, "patroni_paused", "lost_writes") > 100
    assert "hunter2" not in "".join([text, errors, *(path.read_text() for path in Path("out").iterdir())])
    for name in ("partition-60s", "watchdog-patroni-paused-60s"):
        assert_replays(Path(f"out/{name}.yaml"))


@pytest.mark.slow
def test_each_of_two_requirements_on_one_limit_is_tried(
    sentinel: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The battery's own pauses last 1 s, 2 s and 5 s. The sentinels need time to notice a pause of 2 s."""
    monkeypatch.setattr("leadersim._addons.check.assessment.recommend", lambda *_: None)

    def verdicts(*sizes: str) -> list[bool]:
        _, text, _ = sentinel(*(f"--require=survives.pause >= {size}" for size in sizes), "--json")
        return [each["ok"] for each in json.loads(text)["elections"][0]["requirements"]]

    assert verdicts("2.01s") == [True]
    assert verdicts("2.01s", "5s") == [True, False]
