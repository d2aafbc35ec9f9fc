"""A setting that the simulation drops makes a pass inconclusive, unless it is known to be harmless."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from leadersim._addons.check.systems.patroni import Patroni
from leadersim._addons.hosted.patroni.config import read_config
from leadersim._run.loading import loads
from tests.addons.check.database_forms import MEMBER
from tests.addons.check.support import written
from tests.addons.hosted.patroni.support import SHORT, needs_patroni, patroni_scenario

# The kinds of settings that Patroni's sample files, Spilo, Autobase and the operators write.
ORDINARY = """
scope: shop
bootstrap:
  post_init: /scripts/prepare
  dcs:
    pause: false
    synchronous_cross_site: any
    slots: {reports: {type: logical, database: shop, plugin: pgoutput}}
    ignore_slots: [{name: backup}]
    standby_cluster: {host: ''}
    pg_hba: [host all all all md5]
    postgresql:
      use_slots: true
      pg_hba: [host all all all md5]
      pg_hba_replica: [host all all all reject]
      parameters:
        archive_mode: 'on'
        fsync: 'on'
        full_page_writes: true
        hot_standby_feedback: 'on'
        max_standby_streaming_delay: 30s
        pg_stat_statements.track: all
        recovery_min_apply_delay: 0ms
        restore_command: fetch %f %p
        synchronous_commit: 'on'
        tcp_keepalives_idle: 900
        wal_receiver_status_interval: 10s
      parameters_standby_leader: {recovery_min_apply_delay: 1h}
postgresql:
  name: db1
  use_unix_socket: true
  bin_dir: /usr/bin
  authentication: {superuser: {password: hunter2}}
  callbacks: {on_role_change: /scripts/tell}
  pre_promote: /scripts/fence
  recovery_conf: {restore_command: fetch %f %p}
  create_replica_methods: [pgbackrest, basebackup]
  pgbackrest: {keep_data: true}
  wal_e: {command: /scripts/restore}
  basebackup: [verbose]
  parameters:
"""


def list_dropped(text: str, *overridden: str) -> list[str]:
    """Return the settings of a file that make a pass inconclusive."""
    names = read_config(text, overridden)["config"].written.get("dropped_settings", [])
    return [name.removeprefix("bootstrap.dcs.") for name in names]


def test_an_ordinary_configuration_has_no_setting_that_could_hide_a_problem() -> None:
    assert list_dropped(ORDINARY) == []


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("synchronous_cross_site", "remote_only"),
        ("pause", True),
        ("future_list", [1]),
        ("check_timeline", "perhaps"),
        ("postgresql.custom_conf", "/etc/more.conf"),
        ("postgresql.future_switch", True),
        ("postgresql.parameters.fsync", False),
        ("postgresql.parameters.wal_receiver_status_interval", 0),
        ("postgresql.parameters.wal_sender_timeout", "1.5s"),
        ("postgresql.parameters.Synchronous_Commit", "local"),
        ("postgresql.parameters_primary.synchronous_commit", False),
        ("postgresql.parameters_primary.synchronous_standby_names", "db2"),
        ("postgresql.parameters_replica.recovery_min_apply_delay", "1h"),
        ("postgresql.recovery_conf.recovery_min_apply_delay", "1h"),
    ],
)
def test_a_setting_that_could_hide_a_problem_is_named(name: str, value: Any) -> None:
    for key in reversed(name.split(".")):
        value = {key: value}

    assert list_dropped(yaml.dump({"ttl": 30, **value})) == [name]
    assert list_dropped(yaml.dump({"bootstrap": {"dcs": value}})) == [name]
    if "postgresql" in value:
        assert list_dropped(yaml.dump({"scope": "shop", **value})) == [name]


def test_a_setting_that_the_scenario_replaces_is_harmless() -> None:
    text = "failsafe_mode: perhaps\npostgresql: {parameters_primary: {synchronous_standby_names: db2}}"

    assert list_dropped(text, "failsafe_mode", "synchronous_mode") == []


def test_dynamic_settings_beside_tags_are_dropped() -> None:
    assert list_dropped("synchronous_mode: true\ntags: {nosync: true}") == ["synchronous_mode"]


def test_a_saved_scenario_keeps_the_names_but_not_the_values() -> None:
    original = patroni_scenario(config={"ttl": 30, "future_script": "login hunter2"})
    saved = loads(original.to_yaml(), trusted=False)

    assert saved.protocol.parameters.has_dropped_settings
    assert saved.notices == original.notices
    assert saved.notices[-1].endswith("harmless: future_script")
    assert "hunter2" not in original.to_yaml()


@needs_patroni
@pytest.mark.slow
@pytest.mark.parametrize(("accept", "verdict"), [([], "inconclusive"), (["dropped-settings"], "pass")])
def test_a_run_passes_only_if_it_accepts_the_dropped_settings(accept: list[str], verdict: str) -> None:
    config = {"postgresql": {"parameters": {"fsync": False}}}
    protocol = {"name": "patroni", "nodes": 1, "servers": 1, "config": config, **SHORT}
    result = leadersim.run({"duration": "5s", "protocol": protocol, "accept": accept}, seed=1)

    assert result.verdict.status == verdict


@needs_patroni
@pytest.mark.slow
def test_check_meets_a_requirement_only_if_it_accepts_the_dropped_settings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Patroni, "runs", lambda *_: 1)
    file = tmp_path / "patroni.yml"
    file.write_text(MEMBER + "bootstrap: {dcs: {synchronous_cross_site: remote_only}}")
    sizes = ["members=2", "servers=1"]
    require = ["outage.process_killed < 5min"]

    doubted = leadersim.check(file, settings=sizes, require=require)
    accepted = leadersim.check(file, settings=[*sizes, "accept=dropped-settings"], require=require)

    assert (doubted.status, accepted.status) == ("inconclusive", "pass")
    assert "harmless: synchronous_cross_site" in " ".join(str(doubted).split())


@pytest.mark.parametrize(
    ("dynamic", "dropped"),
    [
        ("{synchronous_mode: $SYNC}", []),  # `check` asks for this value
        ("{check_timeline: $CHECK}", ["bootstrap.dcs.check_timeline"]),
        ("{postgresql: {parameters_primary: '${MORE}'}}", ["bootstrap.dcs.postgresql.parameters_primary"]),
    ],
)
def test_check_drops_a_template_that_it_cannot_ask_for(
    tmp_path: Path, dynamic: str, dropped: list[str]
) -> None:
    (election,) = written(tmp_path, f"{MEMBER}bootstrap: {{dcs: {dynamic}}}").elections

    assert json.loads(election.config).get("dropped_settings", []) == dropped


def test_check_counts_the_dropped_settings_of_every_member(tmp_path: Path) -> None:
    first = MEMBER + "bootstrap: {dcs: {ttl: 30}}"
    second = first.replace("data_dir: /d", "data_dir: /d, parameters: {fsync: off}")
    (election,) = written(tmp_path, first, second).elections

    assert json.loads(election.config)["dropped_settings"] == ["postgresql.parameters.fsync"]
