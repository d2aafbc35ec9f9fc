"""The command `check`, made quick enough for tests."""

from pathlib import Path

import pytest

from leadersim._addons.check.systems import coordination
from leadersim._cli import status
from tests.addons.check.support import Run, timed_deployment
from tests.support.paths import ROOT
from tests.support.quick_explain import hasty  # noqa: F401


@pytest.fixture
def run_check(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Run:
    """Return the command, with `a.yaml` in its directory. Figures take few runs, and tests share them."""
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", str(ROOT / ".cache" / "check-with-few-runs"))
    monkeypatch.setattr("leadersim._sweep.pools.cores", lambda: 1)
    monkeypatch.setattr(coordination, "LIMIT_RUNS", 3)
    monkeypatch.setattr(coordination, "FAILOVER_RUNS", 5)
    monkeypatch.chdir(tmp_path)
    Path("a.yaml").write_text(timed_deployment("shop"))

    def command(*arguments: str) -> tuple[int, str, str]:
        code = status(["check", *arguments])
        return code, *capsys.readouterr()

    return command
