"""The findings of `leadersim check` that need no simulation, and their exit codes."""

import json
import shlex
from pathlib import Path

import pytest

import leadersim
from tests.addons.check.support import CASES, Run, timed_deployment
from tests.support.paths import ROOT

GATE = "--require 'failover_time.p50 < 30s'"
ETCD = "election-timeout: 1000\nheartbeat-interval: 100"
ZOOKEEPER = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2"
SENTINEL = "sentinel monitor shop 10.0.0.1 6379 {}"
PATRONI = "ttl: {}\nloop_wait: 10\nretry_timeout: 10\nmaximum_lag_on_failover: {}"
MISSING = "value-unresolved"


def controller(image: str, *flags: str, replicas: int = 2) -> str:
    pod = {"spec": {"containers": [{"name": "c", "image": image, "args": flags}]}}
    spec = {"replicas": replicas, "template": pod}
    return json.dumps({"kind": "Deployment", "metadata": {"name": "app"}, "spec": spec})


def outcome(run_check: Run, line: str) -> tuple[int, list[str]]:
    """Return the exit code and the codes of the findings."""
    code, text, _ = run_check(*shlex.split(line), "--findings-only", "--json")
    return code, [each["code"] for each in json.loads(text)["findings"]]


@pytest.mark.parametrize(
    ("text", "options", "code", "findings"),
    [
        (timed_deployment("a"), "", 0, []),
        (timed_deployment("a", "10s"), "", 1, ["would-not-start"]),
        (timed_deployment("a", "10s"), GATE, 1, ["would-not-start", "requirement-not-checked"]),
        (
            timed_deployment("a", "10s") + timed_deployment("b", "$(X)"),
            "",
            2,
            ["would-not-start", "value-unresolved"],
        ),
        # The leader acts for its deadline and a retry period of 2 s.
        (timed_deployment("a", "15s", "12s"), "", 0, []),
        (timed_deployment("a", "15s", "13s"), "", 0, ["no-safety-margin"]),
        (timed_deployment("a", "15s", "14s"), "", 1, ["unsafe-timers"]),
        (timed_deployment("a", "15s", "14s", replicas=1), "", 0, ["stale-leader-with-standby", "no-standby"]),
        (timed_deployment("a", "3000s"), "", 3, ["not-simulated"]),
        (timed_deployment("a", "3000s"), GATE, 3, ["not-simulated", "requirement-not-checked"]),
        (
            controller("quay.io/jetstack/cert-manager-controller:v1.17.0", replicas=1),
            "",
            0,
            ["stale-leader-with-standby", "no-standby"],
        ),
        (
            controller("registry.k8s.io/kube-scheduler:v1.34.1"),
            "",
            0,
            ["stale-leader-after-partition", "release-of-successor"],
        ),
        (controller("reg.kyverno.io/kyverno/kyverno:v1.15.0"), "", 0, ["unsafe-timers-in-code"]),
        (controller("x", "--leader-elect"), "", 2, [MISSING]),
        (controller("x", "--leader-elect"), GATE, 2, [MISSING]),
        (controller("x", "--leader-elect-renew-deadline=14s"), "", 2, [MISSING]),
        (controller("x", "--leader-elect=false"), "", 1, ["election-off"]),
        (controller("x", "--leader-elect=false", replicas=1), "", 3, ["no-election"]),
        (
            controller("x", "--leader-elect=false", replicas=1),
            GATE,
            3,
            ["no-election", "requirement-not-checked"],
        ),
        (ETCD, "", 2, [MISSING]),
        (ETCD, "--members 1", 0, ["no-standby"]),
        (ETCD, f"--members 1 {GATE}", 1, ["no-standby", "requirement-needs-failover"]),
        (ETCD, "--members 2", 1, ["two-voters"]),
        (ETCD, "--members 4", 0, ["even-voters"]),
        (ETCD + "\npre-vote: false", "--members 3", 0, ["no-pre-vote"]),
        (ETCD + "\npre-vote: false", "--members 1", 0, ["no-standby"]),
        (ETCD, "--members 3 --set pre_vote=false", 0, ["no-pre-vote"]),  # the default of etcd 3.4
        ("server = true\nbootstrap_expect = 3\nraft_prevote_disabled = true", "", 0, ["no-pre-vote"]),
        (ETCD, "--members 5 --rtt 100ms --fsync 800ms", 0, []),
        (ETCD, "--rtt 101ms", 2, [MISSING, "timeout-below-ten-round-trips"]),
        (
            ETCD,
            "--members 3 --rtt 201ms",
            0,
            ["timeout-below-ten-round-trips", "heartbeat-below-half-round-trip"],
        ),
        (timed_deployment("a", "15s", "5s"), "--rtt 2s", 0, []),  # ten round trips are a rule of Raft only
        (ETCD, "--members 3 --fsync 1s", 0, ["slow-fsyncs"]),
        ("server = true\nbootstrap = true\nbootstrap_expect = 3", "", 1, ["would-not-start"]),
        ("server = true\nbootstrap_expect = 2", "", 1, ["two-voters"]),
        (ZOOKEEPER + ":observer", "--session-timeout 30s", 1, ["two-voters"]),
        (ZOOKEEPER, "--members 3 --session-timeout 25s", 0, ["session-too-short"]),
        (ZOOKEEPER, f"--members 3 {GATE}", 0, []),  # about the servers, so no session is guessed
        (ZOOKEEPER, "--members 3 --session-timeout 26s", 0, []),
        (timed_deployment("a", "15s", "12900ms"), "--rtt 200ms", 0, ["no-safety-margin"]),
        (ZOOKEEPER, "--members 3 --session-timeout 60s", 0, ["setting-without-effect"]),  # over 20 ticks
        (SENTINEL.format(2), "--members 2", 2, [MISSING, "two-voters"]),
        (SENTINEL.format(3), "", 2, [MISSING]),  # which is right for five
        (SENTINEL.format(3), "--members 3 --replicas 2", 1, ["quorum-of-all"]),
        (SENTINEL.format(4), "--members 3 --replicas 2", 1, ["quorum-unreachable"]),
        (PATRONI.format(30, 1 << 20), "--members 2 --set servers=3", 0, []),
        (PATRONI.format(25, 1 << 20), "", 2, [MISSING, "timers-adjusted"]),
        (PATRONI.format(30, 1024), "--members 2 --set servers=3", 0, ["lag-limit-too-small"]),
    ],
    ids=lambda value: "+".join(value) if isinstance(value, list) else "",
)
@pytest.mark.slow  # `check` needs Patroni for its files
def test_each_rule(run_check: Run, text: str, options: str, code: int, findings: list[str]) -> None:
    Path("file").write_text(text)

    assert outcome(run_check, f"file {options}") == (code, findings)


@pytest.mark.parametrize(
    ("line", "code", "findings"),
    [
        ("default-on-controller-is-dropped.yaml", 2, [MISSING, MISSING]),
        ("election-off-with-replicas.yaml", 2, ["election-off", MISSING]),
        ("stock-operator.yaml", 2, [MISSING]),
        ("etcd-wan.conf.yml --rtt 160ms", 0, ["timeout-below-ten-round-trips"]),
        ("patroni-archive.yml", 2, [MISSING, "wal-archiving", "timers-adjusted"]),
        ("json-taken-for-steps.json", 1, ["election-off"]),
        ("members-rewritten-at-start.yaml", 2, ["unreadable-file"]),
        ("sentinel-chart-phantom.yaml", 2, ["unreadable-file"]),
        ("sentinel-dead-peers.conf", 0, ["even-voters"]),
        ("vault-two-replicas.yaml", 2, ["unreadable-file"]),
    ],
)
@pytest.mark.slow  # `check` needs Patroni for its files
def test_each_case(
    run_check: Run, monkeypatch: pytest.MonkeyPatch, line: str, code: int, findings: list[str]
) -> None:
    monkeypatch.chdir(CASES)

    assert outcome(run_check, line) == (code, findings)


@pytest.mark.slow
def test_the_screen_says_how_many_sentinels_a_failover_needs(run_check: Run) -> None:
    text = run_check(str(CASES / "sentinel-dead-peers.conf"), "--require", "outage.process_dead < 1h")[1]

    assert "needs 4 of the 6 sentinels. This check assumes" in text


@pytest.mark.parametrize("log", sorted((ROOT / "tests/data/logs").glob("*.log")), ids=lambda log: log.stem)
def test_a_log_is_answered_with_its_known_messages(run_check: Run, log: Path) -> None:
    code, text, _ = run_check(str(log))

    assert (code, "leadersim show " in text) == (2, log.stem != "unrelated")


def test_a_guard_that_blocks_the_new_master(run_check: Run) -> None:
    Path("sentinel.conf").write_text(SENTINEL.format(2))
    Path("redis.conf").write_text("min-replicas-to-write 1")

    assert outcome(run_check, "sentinel.conf redis.conf --members 3 --replicas 1") == (
        3,
        ["not-simulated", "min-replicas-too-high"],
    )
    assert outcome(run_check, "sentinel.conf redis.conf --members 3 --replicas 2") == (0, [])
    assert outcome(run_check, f"sentinel.conf redis.conf --members 3 --replicas 1 {GATE}")[0] == 1


@pytest.mark.parametrize(
    ("down_after", "replicas", "findings"),
    [(200, 2, ["down-after-too-short"]), (1000, 2, ["down-after-too-short"]), (1100, 2, []), (200, 1, [])],
)
def test_a_timeout_within_the_interval_of_reconnection(
    run_check: Run, down_after: int, replicas: int, findings: list[str]
) -> None:
    Path("sentinel.conf").write_text(
        f"sentinel monitor m 10.0.0.1 6379 2\nsentinel down-after-milliseconds m {down_after}"
    )

    assert outcome(run_check, f"sentinel.conf --members 3 --replicas {replicas}") == (0, findings)


@pytest.mark.parametrize(("fast", "expected"), [(1000, []), (996, [250])])
def test_slow_fsyncs_are_counted_in_the_metrics(run_check: Run, fast: int, expected: list[int]) -> None:
    buckets = {"0.008": 900, "0.512": fast, "1.024": fast, "2.048": 1000, "+Inf": 1000}
    lines = (f'etcd_disk_wal_fsync_duration_seconds_bucket{{le="{le}"}} {n}\n' for le, n in buckets.items())
    Path("metrics.txt").write_text("".join(lines))
    Path("etcd.yml").write_text(ETCD)
    findings = leadersim.check(["etcd.yml", "metrics.txt"], members=3, detail="findings").findings

    assert [each.fields["one_in"] for each in findings if each.is_serious] == expected


def test_the_fix_of_unsafe_timers_removes_the_finding(run_check: Run) -> None:
    Path("a.yaml").write_text(timed_deployment("shop", "15s", "14s"))
    fix = leadersim.check("a.yaml", detail="findings").findings[0].fields["fix"]
    Path("a.yaml").write_text(timed_deployment("shop", f"{fix['lease_duration']:g}s", "14s"))

    assert outcome(run_check, "a.yaml") == (0, [])


@pytest.mark.parametrize(
    ("text", "sizes", "requirement", "option"),
    [
        (timed_deployment("a"), [], "no_split_brain.pause >= 1s", "'release_on_cancel=false|true'"),
        (
            SENTINEL.format(2),
            ["members=3", "replicas=2"],
            "outage.replicas_down < 1s",
            "min_replicas_to_write=N",
        ),
        (
            PATRONI.format(30, 1 << 20),
            ["members=3", "servers=3"],
            "outage.patroni_paused < 1h",
            "'watchdog=off|automatic|required'",
        ),
    ],
)
@pytest.mark.slow  # `check` needs Patroni for its files
def test_no_requirement_is_decided_by_an_assumed_setting(
    run_check: Run, text: str, sizes: list[str], requirement: str, option: str
) -> None:
    Path("file").write_text(text)
    result = leadersim.check("file", settings=sizes, require=requirement)

    assert (result.status, result.as_dict()["set"]) == ("inconclusive", [f"--set {option}"])


def test_a_pass_without_figures_names_what_was_checked_and_assumed(run_check: Run) -> None:
    text = run_check("a.yaml", "--findings-only")[1]

    for part in ("shop/manager", "replicas: 2 (line 4)", "false (assumed)", "a round trip of 1 ms"):
        assert part in text


@pytest.mark.parametrize("path", ["a/own.yaml", "./a/own.yaml", "{}/a/own.yaml"])
@pytest.mark.parametrize(
    "text",
    [
        "kind: KubeSchedulerConfiguration\nleaderElection: {leaseDuration: 15s}",
        "election-timeout: 100\nheartbeat-interval: 100",
    ],
)
def test_an_election_that_is_named_after_its_file_shows_the_path_once(
    run_check: Run, text: str, path: str
) -> None:
    Path("a").mkdir()
    Path("a/own.yaml").write_text(text, "utf-8")

    _, screen, _ = run_check(path.format(Path.cwd()), "--findings-only", "--members", "3")

    assert max(line.count("own.yaml") for line in screen.splitlines()) == 1
