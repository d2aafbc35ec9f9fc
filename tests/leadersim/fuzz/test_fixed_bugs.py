"""A saved counterexample fails until its bug is fixed and then passes, alone and as a part of a corpus."""

from __future__ import annotations

from pathlib import Path

import pytest

import leadersim
from leadersim._fuzz.search import CASES_MIN
from leadersim.examples import lease
from leadersim.protocol import SECOND
from sim.syntax.yaml_document import to_yaml
from tests.mutants import short


def judge_corpus(protocol: str, corpus: Path) -> str:
    """Return what the files of a corpus contribute to the verdict of a search."""
    result = leadersim.fuzz(protocol, corpus=corpus, cases=1)
    if result.counterexample is not None:
        return "fail"
    return "inconclusive" if result.stats.missed else "pass"


@pytest.mark.slow
def test_a_fix_may_prevent_steps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = f"{short.__name__}:EXPIRES_BY_WALL_CLOCK"
    file = tmp_path / "regression.yaml"
    assert leadersim.fuzz(protocol, corpus=tmp_path / "corpus", out=file).status == "fail"
    assert leadersim.replay(file).status == "fail"

    monkeypatch.setattr(short, "EXPIRES_BY_WALL_CLOCK", lease.SPEC)

    assert leadersim.replay(file).impossible
    assert leadersim.replay(file).status == judge_corpus(protocol, tmp_path / "corpus") == "pass"


@pytest.mark.parametrize(("message", "status"), [("RequestVote", "pass"), ("Renamed", "inconclusive")])
def test_steps_that_version_6_0_saved_have_one_verdict(message: str, status: str, tmp_path: Path) -> None:
    steps = [{"node": "n2", "receive": message, "from": "n1"}, {"node": "n1", "timer": "election"}]
    file = tmp_path / "counterexample-0123abcd.yaml"
    file.write_text(to_yaml({"protocol": "raft", "steps": steps}))

    assert leadersim.replay(file).status == judge_corpus("raft", tmp_path) == status


@pytest.mark.slow
def test_the_shortest_search_finds_an_endless_back_off_and_a_cap_fixes_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    protocol = f"{short.__name__}:BACKS_OFF_FOR_EVER"
    file = leadersim.fuzz(protocol, corpus=tmp_path, cases=CASES_MIN).file
    assert file is not None
    assert leadersim.load(file).duration_ns < 86_400 * SECOND  # 30 days would be too slow after the fix
    assert leadersim.run(file).status == judge_corpus(protocol, tmp_path) == "fail"

    monkeypatch.setattr(short.BacksOffForEver, "cap", 60 * SECOND)

    assert leadersim.run(file).status == judge_corpus(protocol, tmp_path) == "pass"


SERVICE = """
import os, time, leadersim, redis
def main():
    client, until = redis.Redis("redis"), 0
    leadersim.leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        if "FIXED" in os.environ:
            got = client.set("lock", 1, nx=True, ex=10)
        else:
            got = client.setnx("lock", 1) and client.expire("lock", 10)
        until = asked + 3 if got else 0
        time.sleep(3)
SPEC = leadersim.service(main, {"redis": leadersim.servers.redis})
"""


@pytest.mark.slow
def test_a_fix_may_remove_the_request_that_a_fault_is_aimed_at(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "sets_and_expires.py").write_text(SERVICE)
    monkeypatch.syspath_prepend(tmp_path)
    file = leadersim.fuzz("sets_and_expires:SPEC", corpus=tmp_path / "corpus", cases=8).file
    assert file is not None

    monkeypatch.setenv("FIXED", "1")

    result = leadersim.run(file)
    assert result.metrics["missed_faults"] == 1
    assert result.status == judge_corpus("sets_and_expires:SPEC", tmp_path / "corpus") == "pass"
