"""How many machines may fail. The expected numbers follow from the quorums, and from autopilot's rules."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

import leadersim
from leadersim._check import battery
from leadersim._check.deployment import deployment_of
from leadersim._check.machine_failures import ToleranceSearch
from leadersim._check.readers import read
from leadersim._check.systems.base import FaultCase, System
from leadersim._check.systems.hashicorp import VaultOnConsul
from leadersim._hosted import patroni
from protocols.api import MS, SECOND
from tests.leadersim.check.test_battery import DEFAULTS, system
from tests.leadersim.check.test_check import Run
from tests.leadersim.check.test_check import run as run
from tests.leadersim.check.test_databases import PATRONI, SENTINEL

CONSUL, VAULT = DEFAULTS["consul"], VaultOnConsul((("session_ttl", 15 * SECOND),), "", 3)


def configured(path: Path, text: str) -> System:
    path.write_text(text)
    return replace(deployment_of(read([path]).elections[0], ()).system, members=3, servers=3)


def tolerated(configuration: System) -> tuple[int, int, bool]:
    """Return the two numbers, and whether a majority of the machines can be up without a leader."""
    found = ToleranceSearch(configuration).run()
    return found.count("at_once"), found.count("one_by_one"), "despite_return" in found.outcomes


@pytest.mark.parametrize(
    ("configuration", "expected"),
    [
        (replace(DEFAULTS["etcd"], members=4), (1, 1, False)),
        (DEFAULTS["kubernetes"], (1, 1, False)),
        (DEFAULTS["zookeeper"], (1, 1, False)),
        (CONSUL, (1, 1, True)),
        *(
            pytest.param(*row, marks=pytest.mark.slow)
            for row in (
                (replace(CONSUL, members=5), (2, 3, True)),
                (replace(CONSUL, members=5).changed({"min_quorum": 3}), (2, 3, True)),
                (replace(CONSUL, members=5).changed({"min_quorum": 5}), (2, 2, False)),
                (system("nomad", 5, raft_multiplier=1), (2, 3, True)),
                (system("vault", 5, performance_multiplier=5), (2, 2, False)),
                (replace(VAULT, servers=1), (0, 0, False)),
                (replace(VAULT, servers=5), (2, 2, False)),
            )
        ),
    ],
)
def test_the_numbers_follow_from_the_voters(configuration: System, expected: tuple[int, int, bool]) -> None:
    assert tolerated(configuration) == expected


@pytest.mark.slow
def test_a_master_without_sentinels_or_replicas_does_not_count(tmp_path: Path) -> None:
    sentinel = configured(tmp_path / "sentinel.conf", SENTINEL)
    apart, shared = (ToleranceSearch(replace(sentinel, shared_machines=n)).run() for n in (0, 3))
    five = replace(sentinel, members=5)

    assert (apart.count("at_once"), apart.outcomes["at_once"].has_leader) == (1, True)
    assert (shared.count("at_once"), shared.outcomes["at_once"].has_leader) == (1, False)
    assert tolerated(five) == (2, 2, False)
    assert tolerated(five.changed({"min_replicas_to_write": 1})) == (1, 1, False)


@pytest.mark.soak
@pytest.mark.skipif(not patroni.is_installed(), reason="the extra `patroni` is not installed")
def test_patroni_needs_its_dcs_and_its_synchronous_standby(tmp_path: Path) -> None:
    cluster = configured(tmp_path / "patroni.yml", PATRONI)
    failsafe = ToleranceSearch(cluster.changed({"failsafe_mode": 1})).run()

    assert (failsafe.count("at_once"), failsafe.outcomes["at_once"].has_leader) == (1, True)
    assert tolerated(replace(cluster, members=4, servers=4, shared_machines=4)) == (1, 1, False)
    assert tolerated(replace(cluster, servers=5).changed({"synchronous_mode": 1})) == (1, 2, False)


def test_the_primary_shares_its_machine_with_each_server_in_turn(tmp_path: Path) -> None:
    sentinel = replace(configured(tmp_path / "sentinel.conf", SENTINEL), shared_machines=3)
    placements = [dict(sentinel.scenario(FaultCase("machine_dead"), n)["machines"]) for n in range(3)]

    assert {each["n1"] for each in placements} == {"s1", "s2", "s3"}


def test_clients_learn_of_a_new_master_from_the_sentinels(tmp_path: Path) -> None:
    """With this timeout, no sentinel of Redis 7.0.15 named the new master before 1.4 s."""
    sentinel = configured(tmp_path / "sentinel.conf", SENTINEL).changed({"down_after_milliseconds": 200 * MS})
    case = FaultCase("machine_dead")
    (outcome,) = battery.Trials(sentinel, case, range(1)).run()

    assert 1.4 <= getattr(outcome, sentinel.measure_of(case)).value < 2


@pytest.mark.slow
def test_a_requirement_names_the_number_and_the_sequence_replays(run: Run) -> None:
    Path("consul.hcl").write_text("server = true\nbootstrap_expect = 3")
    required = ("--require=machine_failures.at_once >= 1", "--require=machine_failures.one_by_one >= 2")
    code, text, _ = run("consul.hcl", *required, "--json", "--out", "out")
    (election,) = json.loads(text)["elections"]

    assert (code, [each["ok"] for each in election["requirements"]]) == (1, [True, False])
    assert leadersim.run("out/machine-failures-despite-return.yaml").metrics["not_recovered"]


def test_a_requirement_on_a_guessed_size_is_inconclusive(run: Run) -> None:
    Path("etcd.conf.yml").write_text("election-timeout: 1000")
    code, text, _ = run("etcd.conf.yml", "--require=machine_failures.at_once >= 1", "--json")

    assert (code, [each["code"] for each in json.loads(text)["findings"]]) == (
        3,
        ["guessed-size", "requirement-rests-on-guess"],
    )


def test_the_number_is_unknown_if_only_some_members_are_simulated(run: Run) -> None:
    """Of 17 voters, 8 may fail, but only 7 of the 15 that are simulated."""
    Path("etcd.conf.yml").write_text("election-timeout: 1000")
    code, text, _ = run("etcd.conf.yml", "--members=17", "--require=machine_failures.at_once >= 8", "--json")

    assert (code, [each["code"] for each in json.loads(text)["findings"]]) == (3, ["requirement-undecided"])


def test_a_size_without_a_failover_fails_no_requirement_if_it_is_a_guess(run: Run) -> None:
    Path("compose.yml").write_text("services: {vault: {image: vault, volumes: ['./vault.hcl:/vault.hcl']}}")
    Path("vault.hcl").write_text('storage "raft" {\n  path = "data"\n}\n')
    required = ("compose.yml", "vault.hcl", "--require=failover_time.p50 < 60s")

    assert (run(*required)[0], run(*required, "--members=1")[0]) == (3, 1)


@pytest.mark.parametrize(("servers", "has_minority"), [(1, False), (2, False), (3, True)])
def test_vault_is_partitioned_with_a_minority_only_if_consul_has_one(
    servers: int, has_minority: bool
) -> None:
    assert ("zone_partition" in replace(VAULT, servers=servers).faults) == has_minority
