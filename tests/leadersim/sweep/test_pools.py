"""`Pool.map` in worker processes, and the user's code that workers need."""

import operator
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Future
from dataclasses import replace
from importlib import import_module
from itertools import count, islice
from multiprocessing.connection import Connection
from pathlib import Path

import pytest
import yaml

import leadersim
from leadersim._sweep import pools
from leadersim._sweep.pool_choice import pool_for
from leadersim._sweep.pools import LocalPool, Pool
from leadersim._sweep.user_code import UserCode
from leadersim.errors import UserError
from protocols import registry
from sim.kernel import run_limits

FILES = {
    "own_package/__init__.py": "",
    "own_package/table.csv": "1",
    "own_package/unused.py": "",
    "own_package/near.py": "import json, yaml",
    "own_package/election.py": (
        "from dataclasses import replace\nfrom leadersim import protocol\nfrom . import near\n"
        "SPEC = replace(protocol.get('bully'), name='own')\ndef later():\n    import own_helper\n"
    ),
    "own_helper.py": "",
    "unrelated.py": "",
}
TARGET = "own_package.election:SPEC"


@pytest.fixture
def own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Return a folder with a protocol that is registered as `own`."""
    (tmp_path / "own_package").mkdir()
    for name, text in FILES.items():
        (tmp_path / name).write_text(text, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(registry._registered, "own", import_module("own_package.election").SPEC)
    yield tmp_path
    for name in [name for name in sys.modules if name.startswith("own_package")]:
        del sys.modules[name]


def digest(job: tuple[int, Path]) -> str:
    """Run a seed of `own`. The first worker that gets seed 1 dies."""
    seed, marker = job
    if seed == 1 and not marker.exists():
        marker.touch()
        os._exit(1)
    return leadersim.run({"protocol": "own", "duration": "1s"}, seed=seed).digest


@pytest.mark.slow
def test_map_gives_the_same_results_and_work_although_a_worker_dies(own: Path) -> None:
    """The arguments are endless, and the workers have not been told of the protocol by the test."""

    def first_four(pool: Pool) -> tuple[list[str], int]:
        before = run_limits.events()
        with pool:
            results = [*islice(pool.map(digest, ((seed, own / "died") for seed in count())), 4)]
        return results, run_limits.events() - before

    assert first_four(LocalPool(1, setup=[UserCode.of("own").register])) == first_four(Pool())
    assert (own / "died").exists()


def test_a_map_goes_on_after_another_has_replaced_the_workers() -> None:
    """The fuzzer has two maps open at once. Replacing the workers cancels the calls that have not begun."""

    class Cancelling(pools.WorkerPool):
        workers = 2
        is_new = False

        def call(self, function: Callable[[pools.A], pools.B], argument: pools.A) -> Future[pools.B]:
            if self.is_new or argument == -1:
                return super().call(function, argument)
            if argument == -9:
                raise BrokenExecutor
            cancelled: Future[pools.B] = Future()
            cancelled.cancel()
            cancelled.set_running_or_notify_cancel()
            return cancelled

        def rebuild(self) -> None:
            self.is_new = True

    pool = Cancelling()
    outer = pool.map(operator.neg, [-1, -2, -3])

    assert [next(outer), *pool.map(operator.neg, [-9]), *outer] == [1, 9, 2, 3]


def send_half(marker: Path) -> None:
    """Make this worker send half of its result, create `marker`, and wait to be killed."""
    send = Connection._send  # type: ignore[attr-defined]

    def half(connection: Connection, data: bytes) -> None:
        send(connection, data[: len(data) // 2])
        marker.touch()
        signal.pause()

    Connection._send = half  # type: ignore[attr-defined]


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="the pipes of Windows carry whole messages")
@pytest.mark.parametrize("killer", ["another process", "close"])
def test_a_pool_does_not_wait_for_the_rest_of_a_result_whose_worker_was_killed(
    killer: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pools, "PATIENCE_S", 0.1)
    marker = tmp_path / "sending"
    with LocalPool(1) as pool:
        pid = pool.result(pool.call(operator.call, os.getpid))
        future = pool.call(send_half, marker)
        while not marker.exists():
            time.sleep(0.01)
        if killer == "close":
            pool.close()
        else:
            os.kill(pid, signal.SIGKILL)

        with pytest.raises(BrokenExecutor):
            pool.result(future)


def test_the_bundle_has_what_the_protocol_imports_and_nothing_else(own: Path) -> None:
    bundle = UserCode.of({"protocol": {"name": "own"}}).bundle

    assert bundle.code.registered == (("own", TARGET),)
    assert set(bundle.sources) == set(FILES) - {"own_package/unused.py", "unrelated.py"}
    assert bundle.libraries == {"yaml": yaml.__version__}


def test_a_machine_without_a_library_or_a_data_file_is_refused(own: Path) -> None:
    bundle = UserCode.of([TARGET, own / "unrelated.py"]).bundle
    (own / "unrelated.py").write_text("changed", "utf-8")

    with pytest.raises(UserError, match=r"needs yaml 0\.1 for your code"):
        replace(bundle, libraries={"yaml": "0.1"}).install(own / "there")
    with pytest.raises(UserError, match=r"needs a copy of .*unrelated"):
        bundle.install(own / "there")


def test_a_protocol_that_cannot_be_pickled_gets_no_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nor can an edit be ruled out, so its fingerprint never matches."""
    generator = (text for text in "ab")
    spec = replace(registry.get("bully"), name="inline", check=lambda parameters: generator)
    monkeypatch.setitem(registry._registered, "inline", spec)

    assert UserCode.of("inline").fingerprints() != UserCode.of("inline").fingerprints()
    with pytest.raises(UserError, match="jobs=1"):
        pool_for(None, 2, uses="inline")
    with pytest.raises(UserError, match="a module of its own"):
        pool_for("tcp://127.0.0.1:9", None, uses="inline")


def test_two_versions_of_a_protocol_cannot_share_a_name(monkeypatch: pytest.MonkeyPatch) -> None:
    """Both rows would run the second."""
    monkeypatch.setattr(registry, "_registered", {})
    versions = {name: replace(registry.get(name), name="mine") for name in ("raft", "bully")}

    with pytest.raises(UserError, match="two different specs"):
        leadersim.compare("leader-crash", versions)


def test_a_sweep_is_not_resumed_after_the_protocol_was_edited(own: Path) -> None:
    scenario = {"protocol": TARGET, "duration": "1s"}
    leadersim.sweep(scenario, seeds=1, out=own / "out")
    (own / "own_helper.py").write_text("# edited", "utf-8")

    with pytest.raises(UserError, match=r"own_helper\.py has changed"):
        leadersim.sweep(scenario, seeds=1, out=own / "out", resume=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("edited", "named"),
    [
        ("site-packages/direct/locks.py", "the library direct"),
        ("site-packages/indirect-1.dist-info/RECORD", "indirect 1"),
        ("own_package/compiled.so", "compiled.so"),
    ],
)
def test_a_sweep_is_not_resumed_after_a_library_has_changed(
    edited: str, named: str, own: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    files = {
        "own_helper.py": "import direct",
        "site-packages/direct/__init__.py": "",
        "site-packages/indirect-1.dist-info/METADATA": "Name: indirect\nVersion: 1",
        edited: "# old",
    }
    for name, text in files.items():
        (own / name).parent.mkdir(parents=True, exist_ok=True)
        (own / name).write_text(text, "utf-8")
    monkeypatch.syspath_prepend(own / "site-packages")
    scenario = {"protocol": TARGET, "duration": "1s"}
    leadersim.sweep(scenario, seeds=1, out=own / "out")
    (own / edited).write_text("# new", "utf-8")

    with pytest.raises(UserError, match=f"{named} has changed"):
        leadersim.sweep(scenario, seeds=1, out=own / "out", resume=True)
