"""`leadersim check`: its screen, requirements, comparisons, files and exit codes."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._checking import battery
from leadersim._checking.judging import Options, assess
from leadersim._checking.measurements import Measurements
from leadersim._cli import status
from leadersim._play.playground import Playground
from leadersim.errors import UserError
from protocols.api import MS, SECOND
from tests.support.paths import ROOT

Run = Callable[..., tuple[int, str, str]]
CONFIGS = ROOT / "tests/data/configs"
ANSWERS: dict[Any, Any] = {}


def deployment(name: str, lease: str = "15s", deadline: str = "10s", replicas: int = 2) -> str:
    flags = f"--leader-elect-lease-duration={lease}, --leader-elect-renew-deadline={deadline}"
    container = f"{{name: manager, args: [--leader-elect, {flags}, --password=hunter2]}}"
    return (
        f"---\nkind: Deployment\nmetadata: {{name: {name}}}\n"
        f"spec: {{replicas: {replicas}, template: {{spec: {{containers: [{container}]}}}}}}\n"
    )


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Run:
    """Return the command, with `a.yaml` in its directory. Its limits take few runs, and tests share them."""
    create = Measurements.__init__

    def shared(self: Measurements, jobs: int | None = None) -> None:
        create(self, 1)
        self.answers = ANSWERS

    monkeypatch.setattr(Measurements, "__init__", shared)
    monkeypatch.setattr(battery, "LIMIT_RUNS", 10)
    monkeypatch.chdir(tmp_path)
    Path("a.yaml").write_text(deployment("shop"))

    def command(*arguments: str) -> tuple[int, str, str]:
        code = status(["check", *arguments])
        return code, *capsys.readouterr()

    return command


@pytest.mark.slow
def test_the_screen_begins_with_the_answers_and_uses_the_files_names(run: Run) -> None:
    code, text, errors = run("a.yaml")
    lines = text.splitlines()

    assert (code, errors) == (0, "")
    assert lines[1].startswith("When the leader dies, failover takes")
    assert "4.9 s of API server latency" in lines[2]  # one step below half of the deadline
    assert lines[3].startswith("A stale leader, which risks split brain, can follow")
    assert "of pause: use a fencing token" in " ".join(lines[3:5])
    assert "--leader-elect-lease-duration=15s (line 4)" in text
    assert "guaranteed only if no process pauses" in text
    assert "lease_duration" not in text
    assert max(map(len, lines)) <= 80


@pytest.mark.slow
def test_each_row_replays_and_no_output_has_a_secret(run: Run) -> None:
    _, text, errors = run("a.yaml", "--json", "--out", "out", "--html", "out/report.html")
    (election,) = json.loads(text)["elections"]

    for name, row in election["failovers"].items():
        replayed = leadersim.run(f"out/{name.replace('_', '-')}.yaml")
        assert (replayed.metrics["failover_time"] or replayed.metrics["handover_time"]) == row["max"]["value"]
    for name, limits in election["limits"].items():
        for kind, suffix in (("survives", ""), ("always", "-survived"), ("stale", "-stale-leader")):
            if limits.get(kind, {}).get("seed") is not None:
                metrics = leadersim.run(f"out/{name.replace('_', '-')}{suffix}.yaml").metrics
                assert bool(metrics["stale_leader_time" if kind == "stale" else "leadership_lost"]) == (
                    kind != "always"
                )
    assert (status(["run", "out/partition.yaml"]), status(["run", "out/partition-survived.yaml"])) == (1, 0)
    assert status(["explain", "out/coordinator-outage.yaml"]) in (0, 1)  # 3 is "nothing to explain"
    assert Playground(Path("out/pause.yaml")).start()
    assert all(fault.rate for fault in leadersim.load("out/year.yaml").faults)
    saved = [path.read_text() for path in Path("out").iterdir()]
    assert "hunter2" not in "".join([text, errors, *saved, *run("a.yaml", "--markdown")[1:]])


@pytest.mark.slow
def test_the_recommended_values_meet_the_requirements(run: Run) -> None:
    wanted = ("--require", "survives.coordinator_latency >= 7s", "--require", "failover_time.p99 < 40s")
    code, text, _ = run("a.yaml", *wanted, "--json")
    (election,) = json.loads(text)["elections"]

    assert (code, [each["ok"] for each in election["requirements"]]) == (1, [False, True])
    # The deadline must exceed twice the latency, and 20 s is the next round lease.
    assert election["recommended"] == [
        "--leader-elect-lease-duration=20s",
        "--leader-elect-renew-deadline=15s",
    ]
    Path("b.yaml").write_text(deployment("shop", "20s", "15s"))
    code, text, _ = run("b.yaml", *wanted, "--before", "a.yaml", "--markdown")
    assert code == 0
    assert "| survives.coordinator_latency | 4.9 s | 7.4 s | better |" in text
    assert any(
        line.startswith("| failover_time.p99") and line.endswith("worse |") for line in text.splitlines()
    )


def test_conflicting_requirements_get_no_recommendation(run: Run) -> None:
    # A lease of 20 s cannot be taken over in 20 s.
    code, text, _ = run(
        "a.yaml", "--require", "survives.coordinator_latency >= 7s", "--require", "failover_time.p50<20s"
    )

    assert (code, "None of the values" in text, "These values" in text) == (1, True, False)


def test_an_unresolved_election_hides_no_other_and_equal_ones_are_simulated_once(run: Run) -> None:
    run("a.yaml")
    known = len(ANSWERS)
    Path("b.yaml").write_text(deployment("one") + deployment("two", "$(LEASE)") + deployment("three"))
    code, text, errors = run("b.yaml")

    assert (code, text.count("When the leader dies"), len(ANSWERS)) == (2, 1, known)
    assert "\n  b.yaml:4: one/manager\n  b.yaml:12: three/manager\n" in text
    assert "--leader-elect-lease-duration=15s (line 4; line 12)" in text
    assert (errors.count("\n"), "two" in errors) == (1, True)


def test_a_shared_report_says_to_which_election_a_note_applies(run: Run) -> None:
    unknown = deployment("two").replace("replicas: 2, ", "replicas: $(N), ")
    Path("b.yaml").write_text(deployment("one") + unknown)
    text = " ".join(run("b.yaml")[1].split())

    assert text.count("When the leader dies") == 1
    assert "two/manager: the number of members" in text
    assert "two/manager: 2 replicas (--members)" in text


def test_a_configuration_that_would_not_start_is_a_verdict(run: Run) -> None:
    Path("b.yaml").write_text(deployment("shop", "10s"))
    code, text, errors = run("b.yaml", "--require", "failover_time.p99 < 1min")

    assert (code, "This would not start" in text, errors) == (1, True, "")


def test_a_cluster_of_two_has_no_failover(run: Run) -> None:
    arguments = (str(CONFIGS / "etcd.conf.yml"), "--members", "2")

    assert (run(*arguments)[0], "There is no failover" in run(*arguments)[1]) == (0, True)
    assert run(*arguments, "--require", "failover_time.p99 < 1min")[0] == 1


@pytest.mark.slow
def test_a_network_that_is_slower_than_the_timeout_has_no_stable_leader(run: Run) -> None:
    Path("etcd.conf.yml").write_text("heartbeat-interval: 100\nelection-timeout: 500")
    code, text, _ = run("etcd.conf.yml", "--rtt", "10s", "--require", "failover_time.p99 < 1min")

    assert (code, "no stable leader" in text) == (1, True)


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (["missing.yaml"], "missing.yaml: No such file"),
        ([str(CONFIGS / "helm-template.yaml")], "helm template"),
        ([str(CONFIGS / "broken-secret.yml")], "broken-secret.yml"),
        ([str(CONFIGS / "etcd-metrics.txt")], "pass its configuration too"),
        (["a.yaml", "--require", "failover_time.p99 > 1s"], "expected one such as"),
        (["a.yaml", "--require", "failover.p99 < 1s"], "expected one such as 'failover_time.p99"),
        (["a.yaml", "--require", "survives.paus >= 1s"], "did you mean 'survives.pause'"),
        (["a.yaml", "--require", "failover_time.p99 < 20"], "20"),
        (["a.yaml", "--session-timeout", "10s"], "only to ZooKeeper"),
        (["a.yaml", "--rtt", "1h"], "--rtt"),
        (["a.yaml", "--json", "--markdown"], "exclude each other"),
    ],
)
def test_bad_input_is_one_line(run: Run, arguments: list[str], told: str) -> None:
    code, text, errors = run(*arguments)

    assert (code, text, errors.count("\n")) == (2, "", 1)
    assert (told in errors, "hunter2" in errors) == (True, False)


def test_options_and_metrics_reach_the_simulation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Measurements, "prepare", lambda *_: None)
    monkeypatch.setattr(Measurements, "is_stable", lambda *_: True)

    def scenario(options: Options, *names: str) -> leadersim.Scenario:
        found = assess([CONFIGS / name for name in names], (), (), options, Measurements(1))[0][0]
        return leadersim.from_dict(battery.scenario(found.system, battery.PROBES["pause"], SECOND))

    given = scenario(Options(5, "100ms", "40ms", "12s"), "zoo.cfg", "zoo.cfg.dynamic.200000004")
    assert (given.protocol.parameters.servers, given.protocol.parameters.session_timeout) == (5, 12_000 * MS)
    assert given.written["network"]["latency"]["uniform"] == ("45ms", "55ms")
    assert given.written["disk"]["fsync"]["lognormal"]["p99"] == "40ms"
    assert "histogram" in scenario(Options(), "etcd.conf.yml", "etcd-metrics.txt").written["disk"]["fsync"]


def test_python_gives_what_the_command_prints(run: Run) -> None:
    result = leadersim.check("a.yaml")

    assert (f"{result}\n", result.status) == (run("a.yaml")[1], "pass")
    assert result.figures.set_index("figure").seconds["survives.coordinator_latency"] == 4.9
    with pytest.raises(UserError, match="rtt: found"):
        leadersim.check("a.yaml", rtt="fast")


def test_names_from_files_are_not_markup(run: Run) -> None:
    Path("<b>@x.yaml").write_text(deployment("shop"))
    result = leadersim.check("<b>@x.yaml")

    assert ("<b>" in result.to_html(), r"\<b\>\@x" in result.to_markdown()) == (False, True)


@pytest.mark.slow
def test_a_recommendation_for_ingress_nginx_holds_when_its_only_flag_is_set(run: Run) -> None:
    def write(*flags: str) -> None:
        container = {"name": "c", "image": "registry.k8s.io/ingress-nginx/controller:v1.11.2", "args": flags}
        spec = {"replicas": 2, "template": {"spec": {"containers": [container]}}}
        Path("a.yaml").write_text(json.dumps({"kind": "Deployment", "spec": spec}))

    arguments = ("a.yaml", "--require", "failover_time.p99 < 20s", "--json")
    write("/nginx-ingress-controller")
    [flag] = json.loads(run(*arguments)[1])["elections"][0]["recommended"]
    write("/nginx-ingress-controller", flag)

    assert flag.startswith("--election-ttl=")
    assert run(*arguments)[0] == 0
