"""The readers of Patroni and Sentinel. The rules were tried on Patroni 4.1.5 and Redis 7.0.15."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from leadersim._check.election import Count
from leadersim._check.readers import read
from tests.leadersim.check.test_readers import sample, summary, written

MEMBER = "scope: a\nrestapi: {listen: ':8008'}\npostgresql: {listen: ':5432', data_dir: /d}\n"
MONITOR = "sentinel monitor m 10.0.0.1 6379 2\n"
NO_REDIS_CONF = "0? 10000? 0?"
STOCK = "(300000) (1048576) (0) (0) (0)"

FORMS = {
    "no timers": (MEMBER + "bootstrap: {dcs: {}}", f"patroni - (30000) (10000) (10000) {STOCK} (1)"),
    "a unit": (MEMBER + "bootstrap: {dcs: {ttl: 60s}}", "invalid"),
    "a password that is a tag": (MEMBER + "ctl:\n  password: !secret\n", "invalid"),
    "a password that is an alias": (MEMBER + "ctl:\n  password: *secret\n", "invalid"),
    "a template": (MEMBER + "bootstrap: {dcs: {ttl: '${TTL}'}}", "unresolved"),
    "a template for all": (MEMBER + "bootstrap: {dcs: '{{ dcs }}'}", "unresolved"),
    "a template for a switch": (MEMBER + "bootstrap: {dcs: {synchronous_mode: $SYNC}}", "unresolved"),
    "capitals": (
        MEMBER + "bootstrap: {dcs: {failsafe_mode: TRUE}}\nwatchdog: {mode: REQUIRED}",
        "patroni - (30000) (10000) (10000) (300000) (1048576) 1 (0) (0) 2",
    ),
    "a standby cluster": (MEMBER + "bootstrap: {dcs: {standby_cluster: {host: a}}}", "unsupported"),
    "paused": ("loop_wait: 10\npause: true", "unsupported"),
    "a ConfigMap": (
        "kind: ConfigMap\ndata:\n  patroni.yml: |\n    bootstrap:\n      dcs: {ttl: 40}\n",
        f"patroni - 40000 (10000) (10000) {STOCK} (1)",
    ),
    "a here-document": (
        "#!/bin/sh\ncat > patroni.yml <<__EOF__\nbootstrap:\n  dcs:\n    ttl: 40\nname: $NAME\n__EOF__\n",
        "patroni - 40000? 10000? 10000? 300000? 1048576? 0? 0? 0? 1?",
    ),
    "only variables": ("services: {db: {image: x, environment: {PATRONI_SCOPE: a}}}", "unresolved"),
    "zero in Zalando's resource": (
        "kind: postgresql\nspec: {numberOfInstances: 2, patroni: {ttl: 0}}",
        "patroni 2 (30000) (10000) (10000) (300000) (33554432) (0) (0) (0)",
    ),
    "a comment after a directive": (MONITOR + "sentinel failover-timeout m 9000 # ms", "invalid"),
    "another master": (MONITOR + "sentinel failover-timeout M 9000", "invalid"),
    "no monitor": ("sentinel down-after-milliseconds m 9000", "unresolved"),
    "a variable": (MONITOR + "sentinel down-after-milliseconds m $DOWN", "unresolved"),
    "a unit that atoi drops": (
        MONITOR + "sentinel down-after-milliseconds m 900ms",
        f"sentinel - 2 900 (180000) (1) {NO_REDIS_CONF}",
    ),
    "commands in a Compose file": (
        """\
        services:
          a: {image: redis, command: redis-server --appendonly yes --min-replicas-to-write 1}
          s1: &sentinel
            image: redis
            command: >
              sh -c 'echo "sentinel monitor m $$(getent hosts a) 6379 2" > s.conf &&
              echo "sentinel down-after-milliseconds m 5000" >> s.conf && redis-sentinel s.conf'
          s2: *sentinel
        """,
        "sentinel 2 2? 5000? 180000? 1? 1 (10000) 2",
    ),
    "Bitnami's image": (
        "services: {s: {image: bitnami/redis-sentinel, environment: [REDIS_SENTINEL_QUORUM=3]}}",
        f"sentinel - 3 (60000) (180000) (1) {NO_REDIS_CONF}",
    ),
    "RedisFailover": (
        "kind: RedisFailover\nspec: {sentinel: {replicas: 5, customConfig: [failover-timeout 9000]}}",
        "sentinel 5 (3) (1000) 9000 (2) (0) (10000) (0)",
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_forms(form: str, tmp_path: Path) -> None:
    text, expected = FORMS[form]
    found = summary(written(tmp_path, text))[-1]

    assert found == expected or (expected.isalpha() and expected in found.split())


def test_redis_conf_completes_each_master() -> None:
    found = sample("sentinel.conf", "redis.conf")

    assert summary(found) == [
        "sentinel 5 2 4000 25000 (1) 1 6000 (0)",
        "sentinel - 1 (30000) (180000) (1) 1 6000 (0)",
    ]
    assert [each.numbers["replicas"] for each in found.elections] == [Count(2, "peers"), Count(2, "guess")]


def test_show_config_replaces_bootstrap_and_keeps_the_members_own_settings() -> None:
    found = sample("patroni.yml", "patronictl-show-config.txt")

    assert summary(found) == ["patroni - 40000 6000>1000 25000>19000 0 4194304 1 2 (0) 0"]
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


def test_a_single_redis_server_has_no_replica(tmp_path: Path) -> None:
    (election,) = written(tmp_path, "kind: RedisFailover\nspec: {redis: {replicas: 1}}").elections

    assert election.numbers["replicas"].number == 0


@pytest.mark.parametrize("text", ["appendonly $AOF", "appendonly yes\nappendfsync ${SYNC}"])
def test_persistence_from_a_variable_is_a_guess(text: str, tmp_path: Path) -> None:
    (tmp_path / "sentinel.conf").write_text(MONITOR)
    (tmp_path / "redis.conf").write_text(text)
    (election,) = read(tmp_path.iterdir()).elections

    assert election.settings["persistence"].origin == "guessed"


def test_the_flags_of_redis_override_its_file(tmp_path: Path) -> None:
    (tmp_path / "sentinel.conf").write_text(MONITOR)
    (tmp_path / "redis.conf").write_text("appendonly yes")
    (tmp_path / "compose.yml").write_text(
        "services:\n  r:\n    image: redis\n    command: redis-server /redis.conf --appendonly no\n"
        "    volumes: ['./redis.conf:/redis.conf']"
    )
    (election,) = read(tmp_path.iterdir()).elections

    assert election.settings["persistence"].spelled() == "appendonly no"


def test_counts_from_a_variable_are_unknown(tmp_path: Path) -> None:
    text = "kind: RedisFailover\nspec: {sentinel: {replicas: '${N}'}, redis: {replicas: '${N}'}}"
    (election,) = written(tmp_path, text).elections

    assert (election.members, election.numbers["replicas"].is_guess) == (None, True)
