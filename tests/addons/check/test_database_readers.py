"""The readers of Patroni and Sentinel. The rules were tried on Patroni 4.1.5 and Redis 7.0.15."""

import json
from pathlib import Path

import pytest

from leadersim._addons.check.readers import read
from tests.addons.check.database_forms import FORMS, MEMBER, MONITOR
from tests.addons.check.support import sample, summary, written


@pytest.mark.parametrize("form", FORMS)
def test_forms(form: str, tmp_path: Path) -> None:
    text, expected = FORMS[form]
    found = summary(written(tmp_path, text))[-1]

    assert found == expected or (expected.isalpha() and expected in found.split())


def test_redis_conf_completes_each_master() -> None:
    found = sample("sentinel.conf", "redis.conf")

    assert summary(found) == [
        "sentinel 5 2 4000 25000 (1) 1 6000 (0)",
        "sentinel ? 1 (30000) (180000) (1) 1 6000 (0)",
    ]
    assert found.elections[0].sizes["replicas"].value == 2
    assert found.elections[1].missing == ["members", "replicas"]


def test_show_config_replaces_bootstrap_and_keeps_the_members_own_settings() -> None:
    found = sample("patroni.yml", "patronictl-show-config.txt")

    assert summary(found) == ["patroni ? 40000 6000>1000 25000>19000 0 4194304 1 2 (0) 0"]
    assert (found.elections[0].variant, "is created" in repr(found)) == ("etcd3", False)


def test_a_file_that_patroni_rejects_gets_its_reason(tmp_path: Path) -> None:
    (election,) = written(tmp_path, FORMS["a unit"][0]).elections

    assert "invalid literal for int() with base 10: '60s'" in election.findings[0].text


def test_settings_beyond_the_screen_reach_the_simulation(tmp_path: Path) -> None:
    postgresql = "{use_pg_rewind: false, parameters: {synchronous_commit: local}}"
    dynamic = f"{{synchronous_node_count: 2, postgresql: {postgresql}}}"
    (election,) = written(tmp_path, f"{MEMBER}bootstrap: {{dcs: {dynamic}}}").elections

    assert json.loads(election.config)["bootstrap"]["dcs"] == {
        "synchronous_node_count": 2,
        "postgresql": {"use_pg_rewind": False, "parameters": {"synchronous_commit": "local"}},
    }


def test_a_quoted_tag_is_true_as_for_patroni(tmp_path: Path) -> None:
    (tmp_path / "patroni.yml").write_text(MEMBER + "tags: {nofailover: 'False'}")
    (election,) = read([tmp_path / "patroni.yml"]).elections

    assert json.loads(election.config)["tags"] == {"nofailover": True}


@pytest.mark.parametrize("text", ["appendonly $AOF", "appendonly yes\nappendfsync ${SYNC}"])
def test_persistence_from_a_variable_is_missing(text: str, tmp_path: Path) -> None:
    (tmp_path / "sentinel.conf").write_text(MONITOR)
    (tmp_path / "redis.conf").write_text(text)
    (election,) = read(tmp_path.iterdir()).elections

    assert election.settings["persistence"].origin == "missing"
