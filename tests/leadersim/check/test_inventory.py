"""With an inventory, a check fails on a loss or a new finding, and on nothing else."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import leadersim
from leadersim._check.inventory import FILE_NAME
from leadersim._cli import status
from sim.errors import UserError
from tests.leadersim.check.test_directories import BASE, KUBEBUILDER, ROLE, THREE, TURN_ON
from tests.leadersim.check.test_project import deployment, write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def etcd(members: int, more: str = "") -> str:
    """Return the configuration of one member of etcd."""
    peers = ",".join(f"m{number}=http://m{number}:2380" for number in range(members))
    return f"name: m0\ninitial-cluster: {peers}\n{more}"


def accept(files: dict[str, str]) -> None:
    """Write some files and their inventory."""
    write(files)
    leadersim.check(".", detail="findings").write_inventory()


def changed(files: dict[str, str | None]) -> tuple[str, list[str]]:
    """Write files, or delete those without a text. Return the verdict and the codes that are printed."""
    for name, text in files.items():
        if text is None:
            Path(name).unlink()
        else:
            write({name: text})
    result = leadersim.check(".", detail="findings")
    return result.status, [each.code for each in result.findings if each.severity != "detail"]


ELECTS = deployment("--leader-elect", replicas=3)
PROJECT = {
    "etcd/etcd.yml": etcd(5),
    "pair/a.yml": etcd(9),
    "pair/b.yml": etcd(9),
    "db/compose.yml": "services:\n  db: {image: shop/patroni}",
    "test/etcd.yml": etcd(2),  # an error that is accepted
    "shop/a.yml": ELECTS,
    "chart/a.yml": "kind: EtcdCluster\nspec: {size: 3}",
}
LOSSES: dict[str, tuple[dict[str, str | None], list[str]]] = {
    "deleted": ({"etcd/etcd.yml": None}, ["election-disappeared"]),
    "excluded": ({".leadersim.yaml": "exclude: [etcd]"}, ["election-disappeared"]),
    "without its flag": ({"shop/a.yml": ELECTS.replace("--leader-elect", "")}, ["election-disappeared"]),
    "scaled to zero": ({"shop/a.yml": deployment(replicas=0)}, ["election-no-longer-checked"]),
    "fewer voters": ({"etcd/etcd.yml": etcd(3)}, ["election-shrank"]),
    "fewer replicas": ({"shop/a.yml": deployment("--leader-elect", replicas=2)}, ["election-shrank"]),
    "moved and smaller": ({"shop/a.yml": None, "b.yml": deployment("--leader-elect")}, ["election-shrank"]),
    "a member's file": ({"pair/b.yml": None}, ["election-shrank"]),
    "a server that is skipped": ({"db/compose.yml": "services: {}"}, ["election-disappeared"]),
    "no peers": ({"etcd/etcd.yml": "election-timeout: 1000"}, ["size-no-longer-known"]),
    "a variable": (
        {"etcd/etcd.yml": etcd(5, "election-timeout: $T")},
        ["workload-skipped", "election-no-longer-checked"],
    ),
    "broken": ({"etcd/etcd.yml": etcd(5, "a: b: c")}, ["workload-skipped", "election-disappeared"]),
    "a warning": ({"etcd/etcd.yml": etcd(6)}, ["even-voters", "findings-gained"]),
    "an accepted code elsewhere": ({"other/etcd.yml": etcd(2)}, ["two-voters", "findings-gained"]),
}
HARMLESS: dict[str, dict[str, str | None]] = {
    "moved": {"test/etcd.yml": None, "ci/member.yml": etcd(2)},
    "renamed": {"shop/a.yml": ELECTS.replace("shop", "store")},
    "grown": {"etcd/etcd.yml": etcd(7)},
    "another timer": {"etcd/etcd.yml": etcd(5, "election-timeout: 2000")},
    "fixed": {"test/etcd.yml": etcd(3)},
    "added": {"other/etcd.yml": etcd(3)},
    "a skip is gone": {"chart/a.yml": None},
}


@pytest.mark.parametrize("case", LOSSES)
def test_a_loss_fails(case: str) -> None:
    accept(PROJECT)
    files, codes = LOSSES[case]
    assert changed(files) == ("fail", codes)


@pytest.mark.parametrize("case", HARMLESS)
def test_a_harmless_change_passes_with_a_note(case: str) -> None:
    accept(PROJECT)
    assert changed(HARMLESS[case]) == ("pass", ["inventory-outdated"])


def test_comments_change_neither_the_result_nor_the_file() -> None:
    accept(PROJECT)
    before = Path(FILE_NAME).read_text()
    assert changed({name: f"# a comment\n\n{text}" for name, text in PROJECT.items()}) == ("pass", [])
    accept({})
    assert Path(FILE_NAME).read_text() == before


def test_skips_and_guesses_are_listed() -> None:
    accept(PROJECT)
    entries = {each["file"]: each for each in json.loads(Path(FILE_NAME).read_text())["entries"]}
    assert entries["chart/a.yml"]["status"] == "skipped"
    assert "lease_duration" in entries["shop/a.yml"]["guessed"]
    assert entries["etcd/etcd.yml"]["counts"] == {"members": 5, "definitions": 1}
    assert entries["etcd/etcd.yml"]["settings"]["election_timeout"] == "1s"


@pytest.mark.parametrize("shrinking", ["a", "b"])
def test_each_of_two_equal_overlays_is_compared(shrinking: str) -> None:
    overlay = f"resources: [../base]\n{TURN_ON}\n"
    accept(BASE | {f"{name}/kustomization.yaml": overlay + THREE for name in "ab"})
    assert changed({f"{shrinking}/kustomization.yaml": overlay}) == ("fail", ["election-shrank"])


def test_a_controller_must_keep_the_role_for_its_lease() -> None:
    accept(KUBEBUILDER | {"manager/a.yaml": ELECTS, "rbac/role.yaml": ROLE})
    assert changed({"rbac/binding.yaml": None}) == ("fail", ["permission-lost"])


def test_an_inventory_hides_no_requirement() -> None:
    accept({"a.yml": etcd(1), ".leadersim.yaml": "require: [failover_time.p50 < 5s]"})
    assert changed({}) == ("fail", ["requirement-needs-failover"])


def test_other_paths_are_not_compared_and_do_not_replace_the_inventory() -> None:
    accept(PROJECT)
    part = leadersim.check("etcd", detail="findings")
    assert [each.code for each in part.findings] == ["inventory-not-compared"]
    with pytest.raises(UserError, match="--inventory"):
        part.write_inventory()
    part.write_inventory("own.json")
    write({"etcd/etcd.yml": etcd(3)})
    assert leadersim.check("etcd", inventory="own.json", detail="findings").status == "fail"


def test_an_inventory_that_cannot_be_read_does_not_pass() -> None:
    accept(PROJECT)
    with pytest.raises(UserError, match="cannot read"):
        leadersim.check(".", inventory="missing.json")
    write({FILE_NAME: "<<<<<<< HEAD"})
    with pytest.raises(UserError, match="damaged"):
        leadersim.check(".")


def test_the_command_is_silent_once_the_inventory_is_written(capsys: pytest.CaptureFixture[str]) -> None:
    write(PROJECT)
    assert status(["check", ".", "--write-inventory"]) == 0
    capsys.readouterr()
    assert status(["check", "."]) == 0
    assert capsys.readouterr().out.startswith("PASSED")
    assert status(["check", ".", "--verbose", "--findings-only"]) == 0
    assert {"[two-voters]", "[guessed-timers]"} <= set(capsys.readouterr().out.split())


def test_input_without_an_election_passes_unless_it_needs_one() -> None:
    write({"a.yml": "a: b"})
    assert leadersim.check("a.yml").status == "pass"
    assert leadersim.check("a.yml", require="failover_time.p50 < 5s").status == "error"
    with pytest.raises(UserError, match="no election"):
        leadersim.check("a.yml").write_inventory()


def test_a_deleted_file_fails_although_the_shell_no_longer_names_it() -> None:
    """This is what `leadersim check */etcd.yml` receives."""
    write({"a/etcd.yml": etcd(3), "b/etcd.yml": etcd(5)})
    leadersim.check(["a/etcd.yml", "b/etcd.yml"], detail="findings").write_inventory()
    Path("b/etcd.yml").unlink()
    result = leadersim.check("a/etcd.yml", detail="findings")
    assert [each.code for each in result.findings] == ["election-disappeared"]
    result.write_inventory()
    assert leadersim.check("a/etcd.yml", detail="findings").findings == []


def test_a_skipped_file_may_lose_its_signs_of_an_election() -> None:
    write({"a.yml": PROJECT["chart/a.yml"], "etcd.yml": etcd(3)})
    leadersim.check(["a.yml", "etcd.yml"], detail="findings").write_inventory()
    write({"a.yml": "a: b"})
    assert leadersim.check(["a.yml", "etcd.yml"], detail="findings").status == "pass"


def test_a_comparison_with_earlier_files_leaves_nothing_in_the_inventory() -> None:
    write({"new/etcd.yml": etcd(1), "old/a.yml": ELECTS})
    leadersim.check("new", before="old").write_inventory()
    assert leadersim.check("new", detail="findings").findings == []
