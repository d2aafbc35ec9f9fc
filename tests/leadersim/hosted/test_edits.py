"""A service that is edited between two calls in one process, as in a notebook."""

from __future__ import annotations

import importlib
import os
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from types import ModuleType
from unittest import mock

import pytest

import leadersim
from leadersim._hosted import fork_server
from leadersim._run import changed_code
from leadersim._run.changed_code import refuse_changed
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
    monkeypatch.setattr(changed_code, "IMPORTS", 2)  # nothing here is equal by chance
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


@pytest.mark.slow
def test_each_call_has_the_current_environment(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    source = "import os\n" + SERVICE.replace("edited_rule.LEADERS", "os.environ['LEADERS']")
    (folder / "configured_service.py").write_text(source)
    scenario = {"protocol": "configured_service:SPEC", "duration": "2s"}

    for leaders, status in ("n1", "pass"), ("n1,n2", "fail"):
        monkeypatch.setenv("LEADERS", leaders)
        assert leadersim.run(scenario).verdict.status == status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new"), [("nodes=2", "nodes=10"), ("main", "serve"), ("(main)", "(main, lease=30)")]
)
def test_an_edited_declaration_is_refused_until_it_is_reloaded(old: str, new: str, folder: Path) -> None:
    (folder / f"{folder.name}.py").write_text(SERVICE)
    module = importlib.import_module(folder.name)
    check(module)
    (folder / f"{folder.name}.py").write_text(SERVICE.replace(old, new))
    scenario = {"protocol": f"{folder.name}:SPEC", "duration": "2s"}

    with pytest.raises(UserError, match="differs when a node imports"):
        leadersim.run(scenario)
    importlib.reload(module)
    assert leadersim.run(scenario).verdict.status == "pass"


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

    with pytest.raises(UserError, match=f"{name} is patched"):
        leadersim.run(scenario)


SETTINGS = """\
import dataclasses, functools, logging, os, threading, types, uuid, pydantic
class Plain:
    ttl = 10
    url = functools.cached_property(str)
class Derived(Plain): ...
@dataclasses.dataclass(slots=True)
class Slots:
    ttl: int = 10
class Model(pydantic.BaseModel):
    ttl: int = 10
ttl, TABLE, space = 10, {"lock": {"ttl": 10}}, types.SimpleNamespace(ttl=10)
TTL, ID = int(os.environ.get("TTL", 10)), str(uuid.uuid4())
margin, options, peers = 0, {}, []
peers += [types.SimpleNamespace(peers=peers) for _ in range(100)]
plain, slots, model = Plain(), Slots(), Model()
used = slots
log, stopping = logging.getLogger(__name__), threading.Event()
"""


@pytest.fixture
def service(folder: Path) -> ModuleType:
    """Return a newly imported service with a module `settings`."""
    (folder / f"{folder.name}_settings.py").write_text(SETTINGS)
    source = f"import {folder.name}_settings as settings\n{SERVICE}def helper(): ..."
    (folder / f"{folder.name}.py").write_text(source)
    return importlib.import_module(folder.name)


def check(service: ModuleType) -> None:
    refuse_changed(f"{service.__name__}:SPEC", service.SPEC)


def test_a_setting_is_refused_only_while_it_is_patched(service: ModuleType) -> None:
    for name in "ttl", "space.ttl", "plain.ttl", "Plain.ttl", "slots.ttl", "model.ttl":
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(f"{service.settings.__name__}.{name}", 60)
            with pytest.raises(UserError, match=f"settings.{name} is patched"):
                check(service)
    check(service)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "name"),
    [
        *(
            (f"{name} = 60", name)
            for name in ("margin", "NEW", "ID", "slots.ttl", "plain.ttl", "Derived.ttl")
        ),
        ("TABLE['lock']['ttl'] = 60", "TABLE.lock.ttl"),
        ("used = Slots(60)", "used.ttl"),
        ("options['ttl'] = 60", "options"),
        ("stopping = threading.Event()", "stopping"),
    ],
)
def test_an_assignment_in_a_notebook_is_refused(statement: str, name: str, service: ModuleType) -> None:
    exec(statement, vars(service.settings))

    with pytest.raises(UserError, match=f"settings.{name} differs"):
        check(service)


@pytest.mark.slow
def test_libraries_the_environment_and_reloads_are_no_change(
    service: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service.settings.log, "propagate", False)
    monkeypatch.setenv("TTL", "60")
    service.settings.stopping.set()
    assert service.settings.plain.url
    check(service)
    importlib.reload(service.settings)
    check(service)


@pytest.mark.slow
@pytest.mark.parametrize("way", ["setattr", "setitem", "mock.patch", "mock.patch.dict"])
def test_a_patch_may_precede_the_service(way: str, folder: Path) -> None:
    """Only `main` imports the patched module."""
    name = f"{folder.name}_settings"
    (folder / f"{name}.py").write_text(SETTINGS)
    (folder / f"{folder.name}.py").write_text(SERVICE.replace("time.sleep(1000)", f"import {name}"))
    settings = importlib.import_module(name)

    with pytest.MonkeyPatch.context() as patch, ExitStack() as mocks:
        if way == "setattr":
            patch.setattr(settings, "ttl", 60)
        elif way == "setitem":
            patch.setitem(settings.TABLE["lock"], "ttl", 60)
        elif way == "mock.patch":
            mocks.enter_context(mock.patch.object(settings.plain, "ttl", 60))
        else:
            mocks.enter_context(mock.patch.dict(settings.TABLE, lock=None))
        service = importlib.import_module(folder.name)
        with pytest.raises(UserError, match=name):
            check(service)
    check(service)


def test_a_partial_is_no_way_to_vary_a_setting(service: ModuleType) -> None:
    with pytest.raises(UserError, match="top-level function"):
        leadersim.service(partial(service.main, nodes=3))


@pytest.mark.slow
@pytest.mark.parametrize("statement", ["", "settings.TTL = 60"])
def test_an_earlier_assignment_is_refused_unless_the_service_repeats_it(statement: str, folder: Path) -> None:
    name = f"{folder.name}_settings"
    (folder / f"{name}.py").write_text(SETTINGS)
    (folder / f"{folder.name}.py").write_text(f"import {name} as settings\n{statement}\n{SERVICE}")
    settings = vars(importlib.import_module(name))
    settings["TTL"] = 60
    service = importlib.import_module(folder.name)

    if not statement:
        with pytest.raises(UserError, match="TTL differs"):
            check(service)
        settings["TTL"] = 10
    check(service)


def test_a_patched_library_is_refused(service: ModuleType) -> None:
    with mock.patch("pydantic.BaseModel.copy"), pytest.raises(UserError, match="`copy` of pydantic"):
        check(service)


@pytest.mark.slow
def test_a_sweep_of_a_service_is_not_resumed(service: ModuleType, folder: Path) -> None:
    scenario = {"protocol": "raft", "duration": "2s"}
    sweep = partial(leadersim.sweep, scenario, seeds=1, protocols=[service.SPEC], out=folder / "out")
    assert list(sweep().runs["verdict"]) == ["pass"]

    with pytest.raises(UserError, match="cannot be resumed"):
        sweep(resume=True)


def test_the_spec_from_before_a_reload_is_refused(service: ModuleType) -> None:
    outdated = service.SPEC
    importlib.reload(service)

    with pytest.raises(UserError, match="import it again"):
        leadersim.sweep("leader-crash", seeds=1, protocols=[outdated])
