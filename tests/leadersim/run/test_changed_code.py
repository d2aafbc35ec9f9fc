"""Worker processes are used by default, but never to run other code than the caller's."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

import leadersim
from leadersim._fuzz import fuzzer
from leadersim._run.changed_code import find_difference, outline_modules
from leadersim._sweep.pools import Pool, pool_for
from leadersim.errors import UserError
from leadersim.examples import lease

SPEC = lease.SPEC


@pytest.mark.parametrize(
    ("name", "value"),
    [("MAX_DRIFT_PPM", 0), ("Server.start", lambda self: None), ("Server.__init__", lambda *_: None)],
)
def test_a_patch_is_named(name: str, value: object) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(f"{lease.__name__}.{name}", value)
        patched = outline_modules([lease.__name__])

    assert find_difference(patched) == f"{lease.__name__}.{name}"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (timedelta(0), timedelta(seconds=5)),
        ({"n1"}, {"n2"}),
        (SimpleNamespace(mode="safe"), SimpleNamespace(mode="fast")),
        (property(lease.Server.start), property(lease.Contender.start)),
        (staticmethod(min), staticmethod(max)),
        (lambda: 1, lambda: 2),
        (lease.Server.start, Mock(spec=lease.Server.start)),
    ],
)
def test_a_changed_value_is_noticed(old: object, new: object, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lease, "SETTING", new, raising=False)
    patched = outline_modules([lease.__name__])
    monkeypatch.setattr(lease, "SETTING", old)

    assert "SETTING" in find_difference(patched)


@pytest.mark.slow
def test_only_patched_code_stays_in_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """The spec is in a test module, whose assertions pytest has rewritten."""
    with pool_for(None, 2, uses=f"{__name__}:SPEC") as pool:
        assert pool.workers == 2
    monkeypatch.setattr(lease, "MAX_DRIFT_PPM", 0)
    with pool_for(None, 2, uses=f"{__name__}:SPEC") as pool:
        assert pool.workers == 1


def test_a_search_uses_all_cores_except_under_xdist(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []

    def note_jobs(scheduler: None, jobs: int | None, **_: object) -> Pool:
        asked.append(jobs)
        return Pool()

    monkeypatch.setattr(fuzzer, "pool_for", note_jobs)
    assert leadersim.fuzz("bully", cases=1).counterexample is None
    monkeypatch.delenv("PYTEST_XDIST_WORKER")
    assert leadersim.fuzz("bully", cases=1).counterexample is None

    assert asked == [1, None]


@pytest.mark.parametrize(
    "call",
    [
        lambda name: leadersim.run({"protocol": name, "duration": "1s"}),
        lambda name: leadersim.sweep({"protocol": name, "duration": "1s"}, seeds=1),
        lambda name: leadersim.replay({"protocol": name, "steps": [{"wait": "1s"}]}),
        lambda name: leadersim.fuzz(name, cases=1).status,
    ],
    ids=["run", "sweep", "replay", "fuzz"],
)
def test_an_edited_protocol_is_refused_until_it_is_reloaded(
    call: Callable[[str], object], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / f"{tmp_path.name}.py"
    file.write_text("from leadersim.examples.raft import SPEC")
    monkeypatch.syspath_prepend(tmp_path)
    call(f"{file.stem}:SPEC")
    file.write_text("from leadersim.examples.lease import SPEC")

    with pytest.raises(UserError, match="reload"):
        call(f"{file.stem}:SPEC")
    importlib.reload(sys.modules[file.stem])
    call(f"{file.stem}:SPEC")
