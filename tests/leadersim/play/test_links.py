"""A link has the whole scenario that its page started from, and is not trusted."""

import json
import zlib
from base64 import urlsafe_b64encode
from functools import partial
from pathlib import Path

import pytest

from leadersim import run
from leadersim._cli import status
from leadersim._play.playground import Playground, open_source, reply
from leadersim._play.server import PlayServer
from leadersim._run.loading import loads
from sim.errors import UserError
from sim.scenario import find

FILE = "duration: 2s\nprotocol: {name: raft, nodes: 3}\nfaults: [{at: 1s, crash: leader}]\n"
OWN_CODE = FILE.replace("name: raft", "name: 'protocols.raft:SPEC'")


def pack(text: str) -> str:
    """Return the source of a scenario. Published links have this format, so it must not change."""
    return "yaml." + urlsafe_b64encode(zlib.compress(text.encode())).decode().rstrip("=")


def digest_of(playground: Playground) -> str:
    return str(playground.draw(playground.start()["setup"])["digest"])


def test_a_link_gives_the_run_of_its_scenario() -> None:
    assert digest_of(open_source(pack(FILE))) == run(loads(FILE)).digest


def test_a_link_includes_the_data_files_as_they_were_read(tmp_path: Path) -> None:
    file = tmp_path / "measured.yaml"
    file.write_text(FILE + "network: {latency: {empirical: {file: delays.txt, unit: ms}}}\n")
    digests = {}
    for delays in ("1\n2\n7\n", "3\n4\n9\n"):
        (tmp_path / "delays.txt").write_text(delays)
        digests[Playground.read(file).source] = run(file).digest
    (tmp_path / "delays.txt").unlink()

    assert len(digests) == 2
    assert {source: digest_of(open_source(source)) for source in digests} == digests


@pytest.mark.parametrize(
    ("source", "problem"),
    [
        (pack(OWN_CODE), "refers to Python code"),
        (pack(FILE + "network: {latency: {empirical: {file: delays.txt, unit: ms}}}"), "only if you trust"),
        (pack(FILE + "#" * 2_000_000), "too large"),
        (pack(FILE)[:-6], "incomplete"),
        ("yaml.\xe9", "incomplete"),
    ],
    ids=["code", "file", "huge", "cut", "garbled"],
)
def test_a_link_is_not_trusted_even_if_the_served_file_is(
    source: str, problem: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("delays.txt").write_text("1\n")
    Path("mine.yaml").write_text(OWN_CODE.replace("2s", "3s"))
    with PlayServer(partial(Playground.read, Path("mine.yaml"), trusted=True), "") as server:
        served = server.answer("start", "")

        assert served["needs_trust"]
        assert server.answer("draw", served["source"], served["setup"])["digest"] == run("mine.yaml").digest
        with pytest.raises(UserError, match=problem):
            server.answer("start", source)


@pytest.mark.slow
def test_a_file_that_is_too_large_for_a_link_plays_without_one(tmp_path: Path) -> None:
    file = tmp_path / "measured.yaml"
    file.write_text(FILE + "network: {latency: {empirical: {file: delays.txt, unit: ms}}}\n")
    (tmp_path / "delays.txt").write_text("".join(f"{10 + count / 10_000:.4f}\n" for count in range(150_000)))
    with PlayServer(partial(Playground.read, file), "") as server:
        served = server.answer("start", "")

        assert not served["has_link"]
        assert server.answer("draw", served["source"], served["setup"])["digest"] == run(file).digest
    with pytest.raises(UserError, match="open its YAML file"):
        open_source(served["source"]).start()


def test_a_link_may_name_the_served_file_but_an_example_comes_first(tmp_path: Path) -> None:
    for name, faults in (("mine", 1), ("free-play", 0)):
        (tmp_path / f"{name}.yaml").write_text(FILE)
        with PlayServer(partial(Playground.read, tmp_path / f"{name}.yaml"), "") as server:
            assert len(server.answer("start", name)["setup"]["faults"]) == faults


def test_an_error_in_the_edited_file_keeps_its_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("my.yaml").write_text(FILE)
    with PlayServer(partial(Playground.read, Path("my.yaml")), "") as server:
        Path("my.yaml").write_text(FILE.replace("2s", "soon"))

        assert json.loads(reply(server.answer, '["start", ""]'))["error"].startswith("my.yaml:1:")


def test_a_lesson_stays_one_with_another_seed() -> None:
    assert Playground.read(find("03-raft")[0], seed=58).start()["lesson"]["after"]["seed"] == 58


def test_the_copy_of_the_first_lesson_needs_no_trust() -> None:
    lesson = open_source("01-why-a-leader")

    assert (
        loads(lesson.copy(lesson.start()["lesson"]["after"]), trusted=False).protocol.spec.name
        == "no-election"
    )


def test_the_page_says_what_an_option_has_removed() -> None:
    remarks = Playground.read(find("leader-crash")[0], protocol="lease").start()["remarks"]

    assert any("`expect:`" in remark for remark in remarks)


def test_a_seed_that_the_page_would_round_is_refused() -> None:
    with pytest.raises(UserError, match="seeds up to"):
        open_source(pack(f"{FILE}seed: {2**53 + 1}")).start()


def test_options_cannot_change_a_link(capsys: pytest.CaptureFixture[str]) -> None:
    assert status(["play", "#scenario=free-play&seed=1", "--seed", "2", "--no-browser"]) == 2
    assert "takes no --seed" in capsys.readouterr().err
