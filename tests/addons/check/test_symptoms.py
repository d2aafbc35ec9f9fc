"""Log messages are recognised, explained, and never repeated."""

import gzip
import io
import json
import shlex
from pathlib import Path

import pytest
import yaml

from leadersim._addons.check.command import check
from leadersim._addons.check.symptoms import find_symptoms, symptoms, symptoms_in_file
from leadersim._cli.commands.show import TOPICS
from tests.support.paths import ROOT
from tests.support.program import leadersim

LOGS = ROOT / "tests" / "data" / "logs"
LINES = yaml.safe_load((LOGS / "lines.yaml").read_text("utf-8"))
CASES = {
    # Log -> its symptoms from the first to the last, what their screens must say, and what they must not.
    "api-timeout": (
        ["lease-timeout", "lease-lost"],
        ["renewDeadline", "API server or etcd", "network", "CPU limit"],
        ["throttled itself", "ruled out"],
    ),
    "lease-forbidden": (["lease-waiting", "lease-forbidden"], ["service account"], ["timers"]),
    "etcd-disk": (
        ["etcd-slow-fsync", "etcd-late-heartbeat", "etcd-higher-term"],
        ["This member's disk stalled", "longer than the election timeout"],
        ["b2"],
    ),
    "patroni-nobody": (["patroni-not-healthiest"], ["not the synchronous standby", "lines before"], ["lags"]),
    "sentinel-not-elected": (
        ["sentinel-no-reply", "sentinel-master-down", "sentinel-not-elected"],
        ["majority of all the sentinels", "gone for good"],
        ["too high"],
    ),
    "consul-no-leader": (["raft-no-leader"], ["own view", "servers' logs", "raft-not-a-voter"], ["causes"]),
    "zookeeper-silence": (["zookeeper-silence"], ["two thirds", "client itself paused"], ["server failed"]),
    "unrelated": ([], [], ["lease-"]),
}


def listed(text: str) -> list[str]:
    """Return the names that are listed for a file."""
    return [occurrence.symptom.name for occurrence in symptoms_in_file("file", text)]


@pytest.mark.parametrize("log", CASES)
def test_a_log_is_explained(log: str) -> None:
    names, required, forbidden = CASES[log]
    text = (LOGS / f"{log}.log").read_text("utf-8")
    screens = " ".join(leadersim("show", LOGS / f"{log}.log").stdout.split())

    assert listed(text) == names
    assert [phrase for phrase in names + required if phrase not in screens] == []
    assert [phrase for phrase in forbidden if phrase in screens] == []


@pytest.mark.parametrize("name", [symptom.name for symptom in symptoms()])
def test_each_message_has_a_line_with_only_its_symptom(name: str) -> None:
    for line in LINES[name]:
        [item] = json.loads(leadersim("show", line, "--json").stdout)
        assert [item["name"]] == listed(line) == [name]
    assert [each for each in item["messages"] if each.lower() not in "\n".join(LINES[name]).lower()] == []


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_lines_of_each_symptom_are_listed(tmp_path: Path, encoding: str) -> None:
    text = "/* +tilt\ncomment */\n+odown\n+sdown master\f\r\n" + "\n" * 5 + "+odown hunter2\n"
    (tmp_path / "sentinel").write_bytes(text.encode(encoding))
    listing, screen = (leadersim("show", "./sentinel", *more, folder=tmp_path) for more in (["--json"], []))

    assert [(item["name"], item["lines"]) for item in json.loads(listing.stdout)] == [
        ("sentinel-master-down", [3, 10]),
        ("sentinel-no-reply", [4]),
    ]
    assert "hunter2" not in listing.stdout + screen.stdout


def test_a_log_may_be_piped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(b"started\nleader election lost\n")))

    assert [item["lines"] for item in json.loads(leadersim("show", "-", "--json").stdout)] == [[2]]


def test_a_name_is_not_taken_for_a_file(tmp_path: Path) -> None:
    (tmp_path / "raft").write_text("leader election lost")

    assert leadersim("show", "raft", folder=tmp_path).stdout == leadersim("show", "raft").stdout


@pytest.mark.parametrize(
    ("name", "content", "hint"),
    [
        ("app.log", None, "cannot read"),
        ("app.log", b"hunter2", "show symptoms"),
        ("app.gz", gzip.compress(b"leader election lost"), "gzip -dc"),
        ("s.yaml", b"duration: 1s\nprotocol: raft\ndescription: leader election lost", "leadersim run"),
    ],
    ids=["missing", "unknown", "compressed", "scenario"],
)
def test_a_file_without_known_messages_is_an_error(
    tmp_path: Path, name: str, content: bytes | None, hint: str
) -> None:
    if content is not None:
        (tmp_path / name).write_bytes(content)
    result = leadersim("show", name, folder=tmp_path)

    assert result.returncode == 2
    assert hint in " ".join(result.stderr.split())
    assert "hunter2" not in result.stderr


def test_check_refers_a_log_to_show() -> None:
    result = leadersim("check", "api-timeout.log", folder=LOGS)

    assert "leadersim show api-timeout.log" in " ".join((result.stdout + result.stderr).split())


@pytest.mark.parametrize(
    "text",
    [
        "# +sdown master",
        "  # 1:X 04 Mar 2025 13:00:05.100 # +sdown master",
        "timeout: 60.000 # against leader election lost",
        "// No cluster leader",
        "raft_multiplier = 5 // No cluster leader",
        "; No cluster leader",
        "/*\nNo cluster leader\n*/",
        "{{- /*\nleader election lost */}}",
        "<!--\nNotification time out\n-->",
        "pause: true",
        "image: registry.k8s.io/pause:3.9",
        "Failed to update lock\nconnection refused",
        '1 controller.go:195] "Failed to update lease" err="etcdserver: request timed out"',
        'failed to update lease, error: Put "/namespaces/kube-node-lease/leases/a": i/o timeout',
        "Failed to renew lease for [DFSClient_1] for 30 seconds",
        "proxy: Failed to resolve hostname 'cache'",
        "-sdown master cache",
    ],
)
def test_comments_settings_and_other_messages_do_not_match(text: str) -> None:
    assert listed(text) == []


@pytest.mark.parametrize("name", ["main.go", "alerts.yaml"])
def test_a_file_that_quotes_a_message_is_no_log(name: str) -> None:
    assert symptoms_in_file(name, 'alert("leader election lost")') == []


@pytest.mark.parametrize("options", [[], ["--json"]])
@pytest.mark.parametrize(
    ("line", "code"), [("leader election lost hunter2", 0), ("token=hunter2", 2), ("-- boot hunter2 --", 2)]
)
def test_a_line_is_never_repeated(line: str, code: int, options: list[str]) -> None:
    result = leadersim("show", line, *options)

    assert result.returncode == code
    assert "hunter2" not in result.stdout + result.stderr


@pytest.mark.parametrize("part", [" ", "\n", "/**", "<!--\n", " #1", "failed to update lock ", "\0\udcff"])
def test_a_message_is_found_beside_huge_input(part: str) -> None:
    """A search that took quadratic time would not finish."""
    filler = part * (500_000 // len(part))

    assert listed(f"+tilt\n{filler}") == ["sentinel-tilt"]
    assert len(find_symptoms(f"{filler} +tilt")) == 1


def test_a_huge_line_is_not_searched_word_by_word() -> None:
    assert leadersim("show", "a " * 1000).returncode == 2


def test_part_of_a_message_is_found_by_the_search() -> None:
    assert "lease-timeout" in leadersim("show", "context deadline exceeded").stdout


def test_a_name_and_a_message_give_the_same_screen() -> None:
    screen = leadersim("show", "lease-lost").stdout

    assert screen.startswith("lease-lost (Kubernetes)")
    assert leadersim("show", "leader", "election", "lost").stdout == screen


def test_names_are_unambiguous_and_references_exist() -> None:
    names = [item["name"] for topic in TOPICS.values() for item in topic.items()]
    examples = [item["name"] for item in TOPICS["scenarios"].items()]

    assert find_symptoms("\n".join(names)) == []
    for symptom in symptoms():
        assert names.count(symptom.name) == 1
        assert set(symptom.see) <= LINES.keys()
        assert symptom.example in ("", *examples)
        if symptom.check:
            check.make_context("check", shlex.split(symptom.check))
