"""Without the extra `check`, leadersim works, and the features that need it say how to install it."""

import sys
from pathlib import Path
from shutil import copy

import pytest

from tests.support import program
from tests.support.paths import ROOT

MODULES = ("hcl", "hcl.lexer", "platformdirs", "prometheus_client", "prometheus_client.parser")
IMPORT_AND_RUN = f"""
import importlib, pkgutil
sys.modules.update(dict.fromkeys({MODULES}))
import leadersim
from leadersim._addons import check
from leadersim._cli import status
for module in pkgutil.walk_packages(check.__path__, check.__name__ + "."):
    importlib.import_module(module.name)
sys.exit(status(["run", "leader-crash-stop", "--set", "disk.fsync={{histogram: {{buckets: {{1ms: 9}}}}}}"]))
"""


@pytest.mark.parametrize(
    ("arguments", "library"),
    [
        (["check", "kubernetes"], "platformdirs"),
        (["check", "consul.hcl"], "pyhcl"),
        (["check", "etcd", "etcd-metrics.txt"], "prometheus-client"),
        (["run", "histogram.yaml"], "prometheus-client"),
    ],
)
def test_a_feature_gives_the_command_that_installs_its_library(
    arguments: list[str], library: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("consul.hcl", "etcd-metrics.txt"):
        copy(ROOT / "tests/data/configs" / name, tmp_path)
    scenario = "protocol: raft\nduration: 1s\ndisk: {fsync: {histogram: etcd-metrics.txt}}\n"
    (tmp_path / "histogram.yaml").write_text(scenario)
    for module in MODULES:
        monkeypatch.setitem(sys.modules, module, None)

    done = program.leadersim(*arguments, folder=tmp_path)

    assert done.returncode == 2
    assert f"{library}, which is not installed" in done.stderr
    assert 'pip install ".[check]"' in done.stderr


@pytest.mark.slow
def test_the_modules_load_and_a_scenario_runs(tmp_path: Path) -> None:
    done = program.python(program.script(tmp_path, IMPORT_AND_RUN), folder=tmp_path)

    assert done.returncode == 0, done.stderr
