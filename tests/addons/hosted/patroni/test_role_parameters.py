"""PostgreSQL's parameters by role. The precedence is that of `build_effective_postgresql_configuration`."""

from functools import partial
from pathlib import Path
from typing import Any

import pytest

from leadersim import run
from leadersim._addons.hosted.patroni.config import read_config
from sim.trace.records import LeaderKnown
from tests.addons.check.database_forms import MEMBER
from tests.addons.check.support import check, codes, list_codes, written
from tests.addons.hosted.patroni.support import SHORT, needs_patroni, patroni_scenario

LOCAL = {"synchronous_commit": "local"}
ON = {"synchronous_commit": "on"}
small = partial(patroni_scenario, nodes=2, servers=1, workload={"rate": "2/s", "deadline": "1s"}, **SHORT)


def make_file(dynamic: dict[str, Any], local: dict[str, Any]) -> dict[str, Any]:
    """Return a patroni.yml with these two sections `postgresql`."""
    return {"bootstrap": {"dcs": {"postgresql": dynamic}}, "postgresql": local}


@needs_patroni
@pytest.mark.slow
@pytest.mark.parametrize(
    ("dynamic", "local", "waits_for_standby"),
    [
        ({"parameters_primary": LOCAL}, {"parameters": ON}, False),
        # The member's own section replaces the dynamic one, even if the simulation uses nothing of it.
        ({"parameters_primary": LOCAL}, {"parameters_primary": {"work_mem": "8MB"}}, True),
        # Each member begins as a replica, so the first primary has to give this value up.
        ({"parameters_replica": LOCAL}, {}, True),
    ],
)
def test_the_primary_commits_with_the_parameters_of_its_role(
    dynamic: dict[str, Any], local: dict[str, Any], waits_for_standby: bool
) -> None:
    config = make_file(dynamic | {"parameters": {"synchronous_standby_names": "*"}}, local)
    scenario = small({"at": "7s", "power_off": "followers"}, duration="10s", config=config)

    assert bool(run(scenario, seed=1).metrics["failed_writes"]) == waits_for_standby


@pytest.mark.parametrize("role", ["primary", "replica", "standby_leader"])
def test_the_parameters_of_each_role_reach_patroni(role: str) -> None:
    section = f"parameters_{role}"
    given = {section: {"synchronous_commit": "LOCAL", "wal_receiver_timeout": "2s", "work_mem": "8MB"}}
    used = {section: {"synchronous_commit": "local", "wal_receiver_timeout": 2000}}

    selected = read_config(make_file(given, given))["config"].written

    assert selected["postgresql"] == selected["bootstrap"]["dcs"]["postgresql"] == used


@pytest.mark.parametrize("content", ["text", ["a list"], {"synchronous_standby_names": "db2"}])
def test_a_role_whose_parameters_cannot_be_used_does_not_refuse_the_file(content: object) -> None:
    selected = read_config(make_file({}, {"parameters_primary": content}))["config"].written

    assert selected["postgresql"] == {"parameters_primary": {}}


@pytest.mark.slow
@pytest.mark.parametrize(("role", "is_reported"), [("primary", True), ("replica", False)])
def test_check_warns_of_wal_archiving_on_the_primary(tmp_path: Path, role: str, is_reported: bool) -> None:
    postgresql = f"{{parameters_{role}: {{archive_mode: on}}}}"
    files = {str(tmp_path / "patroni.yml"): f"{MEMBER}bootstrap: {{dcs: {{postgresql: {postgresql}}}}}"}

    assert ("wal-archiving" in list_codes(check(files, "members=3", "servers=3"))) == is_reported


@needs_patroni
@pytest.mark.slow
def test_an_idle_standby_answers_within_the_wal_sender_timeout_of_the_primary() -> None:
    """By its own timeouts, it would report only every 10 s, and the primary would disconnect it."""
    config = make_file({"parameters_primary": {"wal_sender_timeout": "3s"}}, {})
    result = run(small(duration="15s", workload={"rate": "1/h"}, config=config), seed=1)
    connections = [record for record in result.records if type(record) is LeaderKnown]

    assert len(connections) == 1


@pytest.mark.parametrize(
    ("own", "differs"),
    [
        ("parameters_primary: {synchronous_commit: local}", True),
        ("parameters: {synchronous_commit: local}", True),
        ("parameters_primary: {work_mem: 8MB}", False),
    ],
)
def test_check_reports_a_member_with_other_parameters(tmp_path: Path, own: str, differs: bool) -> None:
    first = MEMBER + "bootstrap: {dcs: {ttl: 30}}"
    second = first.replace("data_dir: /d", f"data_dir: /d, {own}")

    assert ("members-differ" in codes(written(tmp_path, first, second))) == differs
