"""Runs that share their start are the same as plain runs."""

from __future__ import annotations

import fcntl
import os
import signal
import threading
import time
from typing import Any

import psutil
import pytest

import sim.run
from leadersim import leading, service
from leadersim._hosted import fork_server
from leadersim._run.loading import from_dict
from sim.errors import NotSimulated
from sim.run import simulate, simulate_branches
from sim.scenario import Scenario
from tests.leadersim.hosted.patroni import support


def main(mode: str = "") -> None:
    """Lead in a pattern that depends on a file, its offset and a thread. Misbehave after 5 s, if asked."""
    thread = threading.Thread(target=time.sleep, args=(100,), daemon=True)
    thread.start()
    leads = False
    leading(lambda: leads)
    with open("journal", "wb", buffering=0) as file:
        for second in range(100):
            if mode == "lock" and second == 2:
                fcntl.flock(file, fcntl.LOCK_EX)
            if mode == "fork" and second == 5:
                os.fork()
            while mode == "spin" and second == 5:
                pass
            file.write(b"x")
            leads = thread.is_alive() and os.path.getsize("journal") % 3 != 0
            time.sleep(1)


SPEC = service(main)


def case(at: str, mode: str = "", **keys: Any) -> Scenario:
    protocol = {"name": f"{__name__}:SPEC", "nodes": 2, "mode": mode}
    faults = [{"at": at, "crash": "n1", "restart_after": "1s"}]
    return from_dict({"duration": "10s", "protocol": protocol, "faults": faults} | keys)


def assert_like_plain_runs(*scenarios: Scenario) -> None:
    plain = [vars(simulate(each, 3, "off")) for each in scenarios]
    assert [vars(run) for run in simulate_branches(scenarios, 3)] == plain


@pytest.mark.slow
def test_files_threads_and_simultaneous_events(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(sim.run, "simulate")  # so that it cannot fall back
    assert_like_plain_runs(
        case("5s", name="late", duration="14s"),
        case("2s", stop_when={"event": "leader_elected", "nth": 3}),
        case("2s", duration="4s"),
        case("0s"),
        case("", faults=[]),
    )


@pytest.mark.slow
@support.needs_patroni
def test_patroni(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(sim.run, "simulate")
    assert_like_plain_runs(
        support.scenario({"at": "12s", "stop": "leader"}, duration="20s", **support.SHORT),
        support.scenario({"at": "13s", "power_off": "leader"}, duration="15s", **support.SHORT),
    )


@pytest.mark.slow
def test_a_stop_before_the_fault() -> None:
    assert_like_plain_runs(case("1s"), case("5s", stop_when={"event": "leader_lost"}), case("6s"))


@pytest.mark.slow
def test_a_crash_releases_a_file_lock() -> None:
    crash = [{"at": "1s", "pause": "n2", "for": "1s"}, {"at": "4s", "crash": "n1", "restart_after": "1s"}]
    assert_like_plain_runs(case("4s", "lock"))
    assert_like_plain_runs(case("", "lock", faults=crash))  # which locks after the fork


@pytest.mark.parametrize(
    "mode", [pytest.param("fork", marks=pytest.mark.slow), pytest.param("spin", marks=pytest.mark.soak)]
)
def test_an_error_is_that_of_a_plain_run(mode: str) -> None:
    with pytest.raises(NotSimulated) as plain:
        simulate(case("1s", mode), 3, "off")
    with pytest.raises(NotSimulated) as branched:
        simulate_branches([case("1s", mode), case("2s", mode)], 3)
    assert str(branched.value) == str(plain.value)


@pytest.mark.slow
def test_an_interrupt_leaves_no_process() -> None:
    simulate(case("1s"), 3, "off")
    server = psutil.Process(fork_server._servers[os.getpid(), __name__]._process.pid)
    forks: list[psutil.Process] = []
    caller = threading.get_ident()

    def interrupt() -> None:
        while len(forks) < 2:
            time.sleep(0.05)
            forks[:] = server.children(recursive=True)
        signal.pthread_kill(caller, signal.SIGINT)

    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    threading.Thread(target=interrupt, daemon=True).start()
    with pytest.raises(KeyboardInterrupt):
        simulate_branches([case("1s", "spin")], 3)
    signal.signal(signal.SIGINT, previous)
    assert all(each.status() == psutil.STATUS_ZOMBIE for each in psutil.wait_procs(forks, timeout=3)[1])


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"protocol": {"name": "raft"}}, "hosted"),
        ({"client_timeout": "2s"}, "differ only"),
        ({"tie_break": "seeded"}, "seeded"),
        ({"stop_after_faults": "1s"}, "stop_after_faults"),
        ({"liveness": {"heal_at": "5s", "within": "1s"}}, "liveness"),
        ({"faults": [{"at": "1s..2s", "crash": "n1"}]}, "fixed"),
    ],
)
def test_refusals(keys: dict[str, Any], reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        simulate_branches([case("1s", **keys), case("2s")], 3)
