"""Sweeps and `fuzz` on a real `dask scheduler` with real `dask worker` processes.

The tests share one cluster on the loopback interface. Each asks for the workers that it needs, and they are
ordered so that few have to be started.
"""

import json
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count
from pathlib import Path
from shutil import copytree, ignore_patterns
from typing import Any

import pytest

import leadersim as api
from leadersim._sweep import dask_pool, dispatch, pools
from tests.addons.library import specs
from tests.e2e.sweeping import TOY, content, environment, wait_until
from tests.support.paths import ROOT
from tests.support.program import leadersim

pytestmark = pytest.mark.slow

MINE = """\
from dataclasses import replace
from leadersim import protocol
from my_choice import NAME
SPEC = replace(protocol.get(NAME), name="mine")
"""


class Cluster:
    """One scheduler and its workers, each in a session of its own so that all of it can be killed."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.file = folder, folder / "scheduler.json"
        self.workers: list[subprocess.Popen[bytes]] = []
        self.scheduler: subprocess.Popen[bytes] | None = None
        self._logs = (folder / f"{number}.log" for number in count())

    def _start(self, *arguments: str, ready: str, **variables: str) -> subprocess.Popen[bytes]:
        log = next(self._logs)
        with log.open("wb") as output:
            process = subprocess.Popen(
                [sys.executable, "-m", "dask", *arguments, "--no-dashboard", "--scheduler-file", self.file],
                env=environment(**variables), cwd=self.folder, stdout=output, stderr=output,
                start_new_session=True,
            )  # fmt: skip
        wait_until(lambda: ready in log.read_text("utf-8") and self.file.exists(), ready, process)
        return process

    def scale(self, workers: int, **variables: str) -> None:
        """Start or kill workers to get this many. Only the first has a nanny, which starts slowly."""
        if self.scheduler is None:
            self.scheduler = self._start(
                "scheduler", "--host", "127.0.0.1", "--port", "0", ready="Scheduler at"
            )
        while len(self.workers) > workers:
            _kill(self.workers.pop())
        while len(self.workers) < workers:
            nanny = "--nanny" if workers == 2 and not self.workers else "--no-nanny"
            options = (nanny, "--nthreads", "1", "--local-directory", str(self.folder))
            self.workers.append(self._start("worker", *options, ready="Registered to", **variables))

    def end(self) -> None:
        """Kill all of it, the scheduler first."""
        for process in filter(None, (self.scheduler, *self.workers)):
            _kill(process)
        self.scheduler, self.workers = None, []
        self.file.unlink(missing_ok=True)


def _kill(process: subprocess.Popen[bytes]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait(timeout=30)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Return the shared cluster, which starts when it is scaled."""
    shared = Cluster(tmp_path_factory.mktemp("dask"))
    yield shared
    shared.end()


@pytest.fixture
def toy(tmp_path: Path) -> Path:
    """Return a scenario of one second."""
    path = tmp_path / "toy.yaml"
    path.write_text(TOY, "utf-8")
    return path


def before_call(number: int, action: Callable[[Any], object], monkeypatch: pytest.MonkeyPatch) -> None:
    """Act on the pool just before it gets this call, and make the chunks small."""
    calls, submit = count(1), dask_pool.DaskPool.call

    def call(*arguments: Any) -> Any:
        if next(calls) == number:
            action(arguments[0])
        return submit(*arguments)

    monkeypatch.setattr(dask_pool.DaskPool, "call", call)
    monkeypatch.setattr(dispatch, "TARGET_S", 0.01)


def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the waits for something that will not come."""
    for module in (pools, dispatch):
        monkeypatch.setattr(module, "PATIENCE_S", 0.5)


def test_rows_are_those_of_the_serial_run(cluster: Cluster, toy: Path, tmp_path: Path) -> None:
    cluster.scale(2)
    arguments = ("run", toy, "--seeds", "6", "--vary", "network.loss=0%,2%")
    done = leadersim(*arguments, "--scheduler", cluster.file, "--out", tmp_path / "dask")
    leadersim(*arguments, "--jobs", "1", "--out", tmp_path / "serial")

    assert done.returncode == 0, done.stderr
    assert content(tmp_path / "dask") == content(tmp_path / "serial")


def test_the_loggers_of_dask_get_their_levels_back(
    cluster: Cluster, toy: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """A notebook that uses Dask for other things must still see its warnings."""
    cluster.scale(2)
    __import__("distributed")  # which sets the levels
    with caplog.at_level(15, "distributed"):
        api.sweep(toy, seeds=2, scheduler=str(cluster.file))

        assert logging.getLogger("distributed").level == 15


def test_a_sweep_is_the_local_one_although_a_worker_is_killed(
    cluster: Cluster, toy: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.scale(2)
    before_call(5, lambda _: cluster.scale(1), monkeypatch)
    remote = api.sweep(toy, seeds=40, scheduler=str(cluster.file))
    local = api.sweep(toy, seeds=40, jobs=1)

    assert len(cluster.workers) == 1
    assert remote.runs.equals(local.runs)


def test_own_protocol_is_sent_and_fuzzed_as_here_although_a_worker_is_killed(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The workers cannot see its two files. After an edit, the remaining one must not use the old ones."""
    monkeypatch.syspath_prepend(tmp_path / "elsewhere")  # restores the path that the command extends
    (tmp_path / "my_spec.py").write_text(MINE, "utf-8")

    def fuzzed(name: str, cases: int, *where: str | Path) -> Any:
        (tmp_path / "my_choice.py").write_text(f"NAME = {name!r}", "utf-8")
        for module in ("my_spec", "my_choice"):
            sys.modules.pop(module, None)
        done = leadersim("fuzz", "my_spec:SPEC", "--cases", str(cases), "--json", *where, folder=tmp_path)
        assert done.returncode == 3, done.stderr  # too few test cases to pass
        return json.loads(done.stdout) | {"cpu_time": None}

    cluster.scale(2)
    before_call(2, lambda _: cluster.scale(1), monkeypatch)
    remote = fuzzed("bully", 6, "--scheduler", cluster.file)

    assert len(cluster.workers) == 1
    assert remote == fuzzed("bully", 6, "--jobs", "1")

    (tmp_path / "my_choice.py").write_text("NAME = 'ring'", "utf-8")
    for module in ("my_spec", "my_choice"):
        del sys.modules[module]
    scenario = {"protocol": "my_spec:SPEC", "duration": "1s"}
    there, here = (api.sweep(scenario, seeds=1, scheduler=each).runs for each in (str(cluster.file), None))

    assert there.equals(here)


def test_a_worker_does_not_keep_the_adapter_of_an_earlier_sweep(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = tmp_path / "library.py"
    source.write_text(specs.ADAPTER.read_text())
    module = f"from {specs.__name__} import wrap_indirectly\nSPEC = wrap_indirectly({str(source)!r})"
    (tmp_path / "my_library.py").write_text(module)
    monkeypatch.syspath_prepend(tmp_path)
    cluster.scale(1)

    def sweep() -> set[str]:
        scenario = {"protocol": "my_library:SPEC", "duration": "4s"}
        return set(api.sweep(scenario, seeds=3, scheduler=str(cluster.file)).runs["verdict"])

    assert sweep() == {"pass"}
    specs.break_library(source)
    assert sweep() == {"fail"}


@pytest.mark.parametrize("lost", ["workers", "scheduler"])
def test_a_sweep_that_loses_its_cluster_ends_and_can_be_resumed(
    lost: str, cluster: Cluster, toy: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without workers, Dask itself would wait for ever. Exit code 4 says that runs are missing."""

    def lose(pool: Any) -> None:
        pool._client._timeout = 0.5  # for how long it tries to reconnect
        impatient(monkeypatch)
        cluster.end() if lost == "scheduler" else cluster.scale(0)

    cluster.scale(1)
    before_call(3, lose, monkeypatch)
    arguments = ("run", toy, "--seeds", "40", "--out", tmp_path / "out")
    done = leadersim(*arguments, "--scheduler", cluster.file)

    assert done.returncode == 4, done.stderr
    assert "add --resume" in done.stderr, done.stderr
    assert ("all workers are dead" in done.stderr) == (lost == "workers")
    assert leadersim(*arguments, "--jobs", "1", "--resume").returncode == 0
    assert [row["seed"] for row in content(tmp_path / "out")["runs"]] == list(range(40))


@pytest.mark.parametrize(
    ("address", "message"),
    [
        ("", "has no workers; start some with `dask worker`"),
        ("tcp://127.0.0.1:9", "no Dask scheduler answers"),
    ],
)
def test_a_scheduler_without_workers_or_an_answer_is_refused(
    address: str, message: str, cluster: Cluster, toy: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Port 9 is the discard service, where nobody is."""
    cluster.scale(0)
    monkeypatch.setattr(dask_pool, "PATIENCE_S", 0.5 if address else 2)
    monkeypatch.setattr(dask_pool, "FIRST_WORKER_S", 2)
    done = leadersim("run", toy, "--seeds", "9", "--scheduler", address or cluster.file)

    assert (done.returncode, done.stdout) == (2, "")
    assert message in done.stderr


@pytest.mark.parametrize(
    ("addition", "message"),
    [("raise ImportError", "cannot import leadersim"), ("# other", "install the same")],
)
def test_worker_with_other_code_is_refused(
    addition: str, message: str, cluster: Cluster, toy: Path, tmp_path: Path
) -> None:
    """A worker with other code could give other rows, so the exit code is 2 before anything runs."""
    copy = tmp_path / "copy"
    for package in ("leadersim", "sim", "protocols", "analysis"):
        copytree(ROOT / package, copy / package, ignore=ignore_patterns("*.js"))
    with (copy / "sim" / "errors.py").open("a", encoding="utf-8") as file:
        file.write(addition)
    others = [each for each in sys.path if Path(each).resolve() != ROOT]
    cluster.scale(0)
    cluster.scale(1, PYTHONPATH=os.pathsep.join([str(copy), *others]))
    done = leadersim("run", toy, "--seeds", "9", "--scheduler", cluster.file)
    cluster.scale(0)

    assert (done.returncode, done.stdout) == (2, ""), done.stderr
    assert message in done.stderr


def test_without_the_extra_the_message_says_how_to_get_it(toy: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Dask is not a dependency."""
    monkeypatch.setitem(sys.modules, "distributed", None)
    done = leadersim("run", toy, "--seeds", "9", "--scheduler", "tcp://127.0.0.1:9")

    assert (done.returncode, done.stdout) == (2, "")
    assert 'pip install ".[cluster]"' in done.stderr
