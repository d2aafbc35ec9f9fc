"""Reading a patroni.yml: what is used, what is listed, what is refused, and what never leaves the file."""

import itertools
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from leadersim import find, load, run
from leadersim._addons.hosted.patroni import SPEC as PATRONI
from leadersim._addons.hosted.patroni.config import read_config
from leadersim._addons.hosted.patroni.parameters import TIMERS, PatroniParameters
from leadersim._addons.hosted.patroni.quorum_rules import quorum_rules
from leadersim._explain.mitigations import mitigations
from leadersim._run.loading import from_dict, loads, notices_of
from leadersim.errors import ScenarioError, UserError
from protocols.api import SECOND
from sim.scenario import Scenario
from tests.addons.hosted.patroni.support import needs_patroni, patroni_scenario
from tests.support.paths import ROOT

FILE = """
scope: shop
name: db1
restapi: {listen: "0.0.0.0:8008", authentication: {username: admin, password: hunter2}}
etcd3: {hosts: "etcd1:2379", password: hunter2}
log: {dir: FOLDER/log}
bootstrap:
  dcs:
    ttl: 40
    retry_timeout: "12"
    synchronous_mode: on
    master_start_timeout: 60
    postgresql:
      use_pg_rewind: true
      parameters: {wal_sender_timeout: 20s, archive_command: "PGPASSWORD=hunter2 touch FOLDER/archived"}
postgresql:
  listen: 0.0.0.0:5432
  data_dir: FOLDER/data
  pgpass: FOLDER/pgpass
  pre_promote: touch FOLDER/promoted
  callbacks: {on_start: touch FOLDER/started}
  authentication: {replication: {username: replicator, password: hunter2}}
watchdog: {mode: required, device: FOLDER/watchdog}
tags: {nofailover: false, nosync: true}
"""


def with_file(folder: Path, text: str, *overrides: str) -> Scenario:
    """Load an untrusted scenario that names a patroni.yml beside it."""
    (folder / "patroni.yml").write_text(text.replace("FOLDER", str(folder)))
    (folder / "mine.yaml").write_text("duration: 8s\nprotocol: {name: patroni, config: patroni.yml}\n")
    return load(folder / "mine.yaml", overrides=overrides, trusted=False)


def test_any_number_or_flag_of_bootstrap_dcs_is_passed_on_unless_it_may_be_a_secret() -> None:
    passed = {"primary_race_backoff": 60, "member_slots_ttl": "30min", "future_switch": True}
    withheld = {"pause": True, "api_token": 123456, "future_script": "rm x", "future_list": [1]}

    written = read_config({"bootstrap": {"dcs": passed | withheld}})["config"].written

    assert written["bootstrap"]["dcs"] == passed
    assert read_config(written)["config"].written == written  # as a saved scenario is read


def test_the_file_sets_the_parameters_unless_the_scenario_does(tmp_path: Path) -> None:
    found = with_file(tmp_path, FILE, "protocol.ttl=50s").protocol.parameters

    assert found.timers == {"ttl": 50, "loop_wait": 10, "retry_timeout": 12}
    assert found.synchronous_mode == "true"
    assert found.watchdog is True
    assert found.use_pg_rewind is True
    assert found.primary_start_timeout == 60 * SECOND


def test_the_output_of_show_config_is_the_dynamic_configuration(tmp_path: Path) -> None:
    loaded = with_file(tmp_path, "loop_wait: 5\nsynchronous_mode: quorum\nslots: {a: {type: physical}}\n")
    found = loaded.protocol.parameters

    assert (found.loop_wait, found.synchronous_mode) == (5 * SECOND, "quorum")
    assert loaded.notices == ("config: not used: slots",)


def test_unused_settings_are_listed_by_name(tmp_path: Path) -> None:
    assert with_file(tmp_path, FILE).notices == (
        "config: not used: scope, name, restapi, log, etcd3.{hosts, password}, "
        "bootstrap.dcs.postgresql.parameters.archive_command, "
        "postgresql.{listen, data_dir, pgpass, pre_promote, callbacks, authentication}, watchdog.device",
        "config: the tags (nosync) are given to n3 only",
    )


@pytest.mark.parametrize(
    ("text", "notice"),
    [
        ("scope: a\nttl: 60\nbootstrap: {synchronous_mode: on}", "ignores ttl, bootstrap.synchronous_mode"),
        ("ttl: 30\npostgresql: {failsafe_mode: on}", "Patroni ignores postgresql.failsafe_mode"),
        ("watchdog: {mode: hunter2}", "does not recognise watchdog.mode, and disables the watchdog"),
        ("tags: {nofailover: 'false'}", "tags.nofailover is a string, which Patroni takes as true"),
        ("etcd3: {password: a,hunter2}", "etcd3.{password, ?}"),
        ("postgresql: {use_slots: false}\nscope: a", "postgresql.use_slots"),
        ("ttl: 30\nstandby_cluster: {host: '', create_replica_methods: [a]}", "not used: standby_cluster"),
    ],
)
def test_a_setting_that_does_not_do_what_it_says_has_a_notice(tmp_path: Path, text: str, notice: str) -> None:
    notices = "\n".join(with_file(tmp_path, text).notices)

    assert notice in notices
    assert "hunter2" not in notices


@pytest.mark.parametrize(("written", "kept"), [("false", {"nofailover": False}), ("null", {})])
def test_a_false_tag_overrides_a_priority(written: str, kept: dict[str, bool]) -> None:
    """With `nofailover: false`, a member of priority 0 may be promoted (Patroni's `Tags._bool_tag`)."""
    config = read_config(f"tags: {{nofailover: {written}, failover_priority: 0, nosync: false}}")["config"]

    assert config.written["tags"] == {"failover_priority": 0, **kept}


def test_a_saved_scenario_needs_neither_the_file_nor_trust(tmp_path: Path) -> None:
    original = with_file(tmp_path, FILE)
    saved = loads(original.to_yaml(), trusted=False)

    assert (saved.protocol, saved.notices) == (original.protocol, original.notices)


def test_a_folder_of_scenarios_may_contain_the_file(tmp_path: Path) -> None:
    with_file(tmp_path, FILE)

    assert find(tmp_path) == [tmp_path / "mine.yaml"]


def test_a_file_in_another_folder_needs_trust(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="trusted=True"):
        with_file(tmp_path, FILE, "protocol.config=../patroni.yml")


@needs_patroni
@pytest.mark.slow
def test_no_password_leaves_the_file_and_nothing_that_it_names_is_touched(tmp_path: Path) -> None:
    with_file(tmp_path, FILE)
    command = [
        sys.executable,
        "-m",
        "leadersim",
        "run",
        str(tmp_path),
        "--trace",
        "full",
        "-o",
        tmp_path / "out",
    ]
    done = subprocess.run([*map(str, command)], cwd=ROOT, capture_output=True, text=True)
    saved = [path.read_bytes() for path in (tmp_path / "out").rglob("*.*")]

    assert sorted(path.name for path in tmp_path.iterdir()) == ["mine.yaml", "out", "patroni.yml"]
    assert "activated with 35 second timeout" in done.stderr  # Patroni's log, with ttl - safety_margin
    assert "hunter2" not in done.stdout + done.stderr
    assert {b"hunter2" in content for content in saved} == {False}


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("- a list", "Patroni rejects the file: it does not contain a dict"),
        ("{}", "Patroni rejects the file: Config is empty."),
        ("scope: a\npassword: *hunter2", "invalid YAML in line 2: found undefined alias"),
        ("scope: a\npassword: !hunter2 b", "invalid YAML in line 2"),
        ("scope: a\npassword: hunter2: b", "invalid YAML in line 2: mapping values are not allowed here"),
        ("scope: a\nctl: {password: hunter2: b}", "line 2: expected ',' or '}', but got ':'"),
        ("scope: a\npassword: @hunter2", "line 2: found character that cannot start any token"),
        ("consul: {}\netcd3: {}", "Patroni on consul is not simulated"),
        ("zookeeper: {}\nkubernetes: {}", "Patroni on kubernetes is not simulated"),
        ("scope: a\npostgresql: {parameters: hunter2}", "postgresql.parameters is not a dictionary"),
        ("ttl: 30s", "ttl: Patroni rejects it: invalid literal for int() with base 10: '30s'"),
        ("ttl: hunter2", "ttl: Patroni rejects it: invalid literal for int() with base 10"),
        ("colour: hunter2", "found none of Patroni's settings"),
        ("consul: {token: hunter2}", "Patroni on consul is not simulated"),
        ("scope: a\ncitus: {group: 0}", "Citus is not simulated"),
        ("ttl: 30\nstandby_cluster: {host: a}", "a standby cluster is not simulated"),
        ("postgresql: {parameters: {synchronous_standby_names: db2}}", "with the names of members"),
    ],
)
def test_a_file_is_refused_in_one_line_without_a_secret(tmp_path: Path, text: str, reason: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        with_file(tmp_path, text)

    assert reason in str(raised.value)
    assert "\n" not in str(raised.value)
    assert "hunter2" not in str(raised.value)


@needs_patroni
@pytest.mark.slow
def test_timers_are_adjusted_as_patroni_adjusts_them() -> None:
    """Patroni is asked in another process, because importing it changes `multiprocessing`."""
    given = [dict(zip(TIMERS, each, strict=True)) for each in itertools.product(*[(1, 3, 9, 10, 21, 30)] * 3)]
    program = (
        "import json, sys; from patroni.config import Config; timers = json.load(sys.stdin)\n"
        "for each in timers: Config.__new__(Config)._validate_and_adjust_timeouts(each)\n"
        "print(json.dumps(timers))"
    )
    done = subprocess.run(
        [sys.executable, "-c", program], input=json.dumps(given), capture_output=True, text=True
    )
    in_ns: list[dict[str, Any]] = [{name: s * SECOND for name, s in each.items()} for each in given]

    assert [PatroniParameters(**each).timers for each in in_ns] == json.loads(done.stdout)


def test_the_mitigations_are_the_safeguards_and_the_timers() -> None:
    costs = {str(each).removeprefix("protocol."): each.cost for each in mitigations(patroni_scenario())}

    assert {"watchdog=true", "failsafe_mode=true", "synchronous_mode=true"} < costs.keys()
    assert {"loop_wait=5s", "retry_timeout=5s", "ttl=1min"} < costs.keys()
    assert "ttl=15s" not in costs  # Patroni would raise it to 20 s


@pytest.mark.parametrize(
    ("protocol", "fault", "reason"),
    [
        ("raft", {"crash": "n1", "process": "patroni"}, "a node of raft runs only one process"),
        ("patroni", {"crash": "n1", "process": "etcd"}, "expected one of patroni, postgres"),
        ("patroni", {"stop": "servers", "process": "patroni"}, "only the contenders run Patroni"),
        ("patroni", {"crash": "n1", "process": "postgres", "for": "1s"}, "Patroni restarts"),
        ("patroni", {"stop": "n1", "process": "patroni", "grace_period": "1s"}, "only when the whole node"),
        ("patroni", {"power_off": "n1", "process": "patroni"}, "unknown key 'process'"),
    ],
)
def test_the_process_of_a_fault_is_validated(protocol: str, fault: dict[str, str], reason: str) -> None:
    with pytest.raises(ScenarioError, match=reason):
        from_dict({"duration": "5s", "protocol": protocol, "faults": [{"at": "1s", **fault}]})


def test_without_patroni_one_line_says_how_to_install_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("leadersim._addons.hosted.patroni.spec.find_spec", lambda name: None)

    with pytest.raises(UserError, match=r"^[^\n]*pip install \S*\[patroni\]\S*$"):
        run(patroni_scenario())


@pytest.mark.slow
def test_the_protocol_is_listed_without_importing_patroni() -> None:
    program = (
        "import sys; from protocols import registry; registry.get('patroni')\n"
        "print({'patroni', 'greenlet', 'urllib3'} & {*sys.modules})"
    )

    assert subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True) == "set()\n"


@pytest.mark.parametrize(
    ("tags", "nodes"),
    [
        ("{nofailover: true, failover_priority: 2}", ("n3",)),
        ("{failover_priority: 0}", ("n3",)),
        ("{nofailover: false, failover_priority: 0}", ()),
        ("{nosync: true}", ()),
    ],
)
def test_the_tags_that_forbid_a_promotion(tags: str, nodes: tuple[str, ...]) -> None:
    """The tags are read as Patroni's `Tags._bool_tag` reads them."""
    config = read_config(f"tags: {tags}")["config"]
    assert quorum_rules(PatroniParameters(nodes=3, config=config)).never_elected == nodes


@needs_patroni
@pytest.mark.parametrize(("latency", "is_named"), [("450ms", False), ("500ms", True)])
def test_a_round_trip_beyond_the_election_timeout_of_etcd_is_named(latency: str, is_named: bool) -> None:
    far = load({"duration": "60s", "protocol": "patroni"}, {"latency": latency})

    assert any(each.code == "timeout-below-round-trip" for each in notices_of(far)) == is_named


def test_only_a_file_can_lack_what_patroni_needs_to_start() -> None:
    assert read_config("tags: {nofailover: true}")["config"].written["notices"]
    assert not read_config({"tags": {"nofailover": True}})["config"].written["notices"]


@pytest.mark.parametrize(("section", "store"), [("consul", "consul"), ("etcd", "etcd"), ("etcd3", "etcd3")])
def test_patroni_remembers_the_dcs_of_its_file(section: str, store: str) -> None:
    """`store` replaces it in the simulation, and the warning depends on it."""
    assert PATRONI.read_config is not None
    values = PATRONI.read_config({"scope": "a", section: {}}, ["store"])

    assert PATRONI.parameters(**values).configured_store == store
