"""A service that is edited between two calls in one process, as in a notebook."""

from __future__ import annotations

import importlib
import os
from pathlib import Path

import pytest

import leadersim
from leadersim._hosted import fork_server
from leadersim.errors import UserError

SERVICE = """\
import time, leadersim, edited_rule
def main(nodes=2):
    leadersim.leading(lambda: leadersim.node() in edited_rule.LEADERS)
    time.sleep(1000)
SPEC = leadersim.service(main)
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "edited_rule.py").write_text("LEADERS = ['n1']")
    monkeypatch.syspath_prepend(tmp_path)
    return tmp_path


@pytest.mark.slow
def test_the_fork_server_is_kept_until_a_module_is_edited(folder: Path) -> None:
    (folder / "edited_service.py").write_text(SERVICE)
    scenario = {"protocol": "edited_service:SPEC", "duration": "2s"}
    servers = set()
    for _ in range(2):
        assert leadersim.run(scenario).verdict.status == "pass"
        servers.add(fork_server._servers[os.getpid(), "edited_service"])
    assert len(servers) == 1

    (folder / "edited_rule.py").write_text("LEADERS = ['n1', 'n2']")

    assert leadersim.run(scenario).verdict.status == "fail"


def test_a_reloaded_service_has_its_new_defaults(folder: Path) -> None:
    (folder / "reloaded_service.py").write_text(SERVICE)
    module = importlib.import_module("reloaded_service")
    (folder / "reloaded_service.py").write_text(SERVICE.replace("nodes=2", "nodes=10"))

    assert importlib.reload(module).SPEC.parameters().nodes == 10


@pytest.mark.parametrize("name", ["patched_service.main", "edited_rule.LEADERS"])
def test_a_patch_that_no_node_would_see_is_refused(
    name: str, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (folder / "patched_service.py").write_text(SERVICE)
    scenario = leadersim.from_dict({"protocol": "patched_service:SPEC", "duration": "2s"})
    monkeypatch.setattr(name, lambda: None)

    with pytest.raises(UserError, match=f"{name} was replaced"):
        leadersim.run(scenario)
