"""A saved counterexample fails until its bug is fixed and then passes, alone and as a part of a corpus."""

from pathlib import Path

import pytest

import leadersim
from leadersim._fuzz.search import CASES_MIN
from leadersim.examples import lease
from leadersim.protocol import SECOND
from sim.syntax.yaml_document import to_yaml
from tests.mutants import short
from tests.support.corpus import judge_corpus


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
