"""Scenarios and their data files, as Windows and people in other countries save them."""

from pathlib import Path

import pytest

import leadersim
from leadersim._run.loading import load
from protocols.api import MS
from sim.errors import ScenarioError
from sim.rng.distributions import Empirical
from tests.support.program import leadersim as command

SCENARIO = "duration: 10s\nprotocol: {name: raft, nodes: 3}\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_byte_order_mark_gives_the_encoding(encoding: str, tmp_path: Path) -> None:
    files = {"x.yaml": SCENARIO + "disk: {fsync: {empirical: a.csv}}\n", "a.csv": "fsync (µs)\n1000\n2000\n"}
    for name, text in files.items():
        (tmp_path / name).write_text("\ufeff" + text, encoding, newline="\r\n")

    assert load(tmp_path / "x.yaml").disk.fsync == Empirical((MS, 2 * MS))


def test_a_data_file_in_another_encoding_is_refused(tmp_path: Path) -> None:
    (tmp_path / "x.yaml").write_text(SCENARIO + "disk: {fsync: {empirical: a.csv}}\n")
    (tmp_path / "a.csv").write_text("fsync (µs)\n1000\n", "cp1252")

    with pytest.raises(ScenarioError, match="save it as UTF-8"):
        load(tmp_path / "x.yaml")


def test_only_an_empty_document_may_follow(tmp_path: Path) -> None:
    path = tmp_path / "x.yaml"
    path.write_text(SCENARIO + "---\n# the end\n")
    assert load(path).duration_ns == 10_000 * MS

    path.write_text(SCENARIO + "---\n---\nseed: 2\n")
    with pytest.raises(ScenarioError, match="second document"):
        load(path)


def test_row_numbers_are_not_taken_for_latencies(tmp_path: Path) -> None:
    """A request needs two round trips of at least 140 ms each."""
    (tmp_path / "a.csv").write_text(",latency_ms\n0,70\n1,80\n2,90\n")
    (tmp_path / "x.yaml").write_text(
        "duration: 10s\nprotocol: {name: raft, nodes: 3, timeout: 1s}\n"
        "network: {latency: {empirical: {file: a.csv, unit: ms}}}\n"
        "workload: {name: database-primary, rate: 5/s}\nexpect: {latency.p50: < 100ms}\n"
    )

    assert command("run", tmp_path / "x.yaml").returncode == 1


def test_lanes_are_aligned_for_names_in_any_script(tmp_path: Path) -> None:
    (tmp_path / "x.yaml").write_text(SCENARIO + "names: {n1: zürich-1, n2: दिल्ली, n3: 東京}\n", "utf-8")
    lines = command("run", tmp_path / "x.yaml").stdout.splitlines()
    zurich = next(line for line in lines if line.startswith("zürich-1 "))
    tokyo = next(line for line in lines if line.startswith("東京 "))

    assert len(zurich) == len(tokyo) + 2  # each of the two letters takes two columns


@pytest.mark.parametrize("name", ["a→b", "a\u3000b", "😀"])
def test_a_name_has_no_symbols(name: str) -> None:
    with pytest.raises(ScenarioError, match="expected a name"):
        leadersim.load({"duration": "1s", "protocol": "raft", "names": {"n1": name}})


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("duration: 1s\nprotocol:\xa0raft\nseed: 1\n", "2:10"),
        ("duration:\xa01s\nprotocol: raft\n", "1:10"),
        ("duration: 1s\nprotocol:\n  name:\xa0raft\n", "3:8"),
        ("duration: 1s\nprotocol: {name: raft,\xa0nodes: 3}\n", "2:23"),
        ("duration: 1s\nprotocol: raft\nfaults:\n  -\xa0{at: 1s, crash: leader}\n", "4:4"),
        ("protocol:\xa0raft", "1:10"),
    ],
)
def test_a_non_breaking_space_in_place_of_a_space_is_named(text, place, tmp_path):
    (tmp_path / "x.yaml").write_text(text, "utf-8")

    with pytest.raises(ScenarioError, match=f"{place}: found a non-breaking space"):
        load(tmp_path / "x.yaml")


def test_a_non_breaking_space_in_a_text_stays_text(tmp_path):
    (tmp_path / "x.yaml").write_text(SCENARIO + "description: Note:\xa0this\n", "utf-8")

    assert load(tmp_path / "x.yaml").description == "Note:\xa0this"


def test_indentation_copied_from_a_web_page_is_named(tmp_path: Path) -> None:
    (tmp_path / "x.yaml").write_text("duration: 1s\nprotocol:\n\xa0 name: raft\n", "utf-8")

    with pytest.raises(ScenarioError, match="3:1: found a non-breaking space"):
        load(tmp_path / "x.yaml")
