"""Run pytest with leadersim's plugin from within a test."""

import io
import subprocess
import sys
import warnings
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

import pytest

ENVIRONMENT = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "COLUMNS": "80"}
OPTIONS = ("-p", "no:cacheprovider", "-p", "leadersim._pytest_plugin")


def pytest_in(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run pytest in a folder, with no other plugin. It runs in this process, which has the engine loaded."""
    out, err = io.StringIO(), io.StringIO()
    with pytest.MonkeyPatch.context() as patch, warnings.catch_warnings():
        warnings.resetwarnings()
        patch.chdir(folder)
        patch.syspath_prepend(folder)
        for name, value in ENVIRONMENT.items():
            patch.setenv(name, value)
        with redirect_stdout(out), redirect_stderr(err):
            code = pytest.main([*OPTIONS, "--assert=plain", "-p", "no:unraisableexception", *arguments])
    for name in ("conftest", "other", "test_it"):
        sys.modules.pop(name, None)
    return subprocess.CompletedProcess(arguments, code, out.getvalue(), err.getvalue())
