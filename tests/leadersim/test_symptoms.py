"""Log messages are recognised, explained, and never repeated."""

from __future__ import annotations

import json
import shlex

import pytest
import yaml

from leadersim._cli.commands.check import check
from leadersim._cli.commands.show import TOPICS
from leadersim._symptoms import describe_log, find_symptoms, symptoms
from tests.support.paths import ROOT
from tests.support.program import leadersim

LOGS = ROOT / "tests" / "data" / "logs"
LINES = yaml.safe_load((LOGS / "lines.yaml").read_text("utf-8"))
CASES = {
    # Log -> its symptoms from the last to the first, what their screens must say, and what they must not.
    "api-timeout": (
        ["lease-lost", "lease-timeout"],
        ["renewDeadline", "API server or etcd", "network", "CPU limit"],
        ["throttled itself", "ruled out"],
    ),
    "lease-forbidden": (["lease-forbidden", "lease-waiting"], ["service account"], ["timers"]),
    "etcd-disk": (
        ["etcd-higher-term", "etcd-late-heartbeat", "etcd-slow-fsync"],
        ["This member's disk stalled", "longer than the election timeout"],
        ["b2"],
    ),
    "patroni-nobody": (["patroni-not-healthiest"], ["not the synchronous standby", "lines before"], ["lags"]),
    "sentinel-not-elected": (
        ["sentinel-not-elected", "sentinel-master-down", "sentinel-no-reply"],
        ["majority of all the sentinels", "gone for good"],
        ["too high"],
    ),
    "consul-no-leader": (["raft-no-leader"], ["own view", "servers' logs", "raft-not-a-voter"], ["causes"]),
    "zookeeper-silence": (["zookeeper-silence"], ["two thirds", "client itself paused"], ["server failed"]),
    "unrelated": ([], [], ["lease-"]),
}


def listed(text: str) -> list[str]:
    """Return the names that are listed for a file."""
    return [row.split()[2] for row in (describe_log("file", text) or "").splitlines()[1:-1]]


@pytest.mark.parametrize("log", CASES)
def test_a_log_is_explained(log: str) -> None:
    names, required, forbidden = CASES[log]
    text = (LOGS / f"{log}.log").read_text("utf-8")
    screens = " ".join(word for line in text.splitlines() for word in leadersim("show", line).stdout.split())

    assert listed(text) == names
    assert [phrase for phrase in names + required if phrase not in screens] == []
    assert [phrase for phrase in forbidden if phrase in screens] == []


@pytest.mark.parametrize("name", [symptom.name for symptom in symptoms()])
def test_each_message_has_a_line_with_only_its_symptom(name: str) -> None:
    for line in LINES[name]:
        [item] = json.loads(leadersim("show", line, "--json").stdout)
        assert [item["name"]] == listed(line) == [name]
    assert [each for each in item["messages"] if each.lower() not in "\n".join(LINES[name]).lower()] == []


def test_the_last_line_of_each_symptom_is_listed() -> None:
    text = "/* a\ncomment */\n+odown\n+sdown master\f\r\n" + "\n" * 5 + "+odown hunter2\n"

    assert describe_log("my.log", text) == (
        "my.log is a log, not a configuration. These messages are known:\n"
        "  line 10  sentinel-master-down  a quorum considered the master down\n"
        "  line  4  sentinel-no-reply     this sentinel had no reply from the master\n"
        "For the causes: leadersim show sentinel-master-down"
    )


@pytest.mark.parametrize(
    "text",
    [
        "# +sdown master",
        "\ufeff# +sdown master",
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
    assert describe_log("file", text) is None


@pytest.mark.parametrize("name", ["main.go", "alerts.yaml"])
def test_a_file_that_quotes_a_message_is_no_log(name: str) -> None:
    assert describe_log(name, 'alert("leader election lost")') is None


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
