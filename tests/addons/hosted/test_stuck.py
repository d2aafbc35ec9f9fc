"""A program that is stuck is shown with the line at which each of its threads and tasks waits."""

import asyncio
import linecache
import re
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import pytest
from redis import Redis

import leadersim
from leadersim import leading, servers, service
from leadersim._addons.hosted import fork_server, waiting
from leadersim._explain.failure import FailureSignature, full_trace
from sim.trace.records import ProcessWaiting
from tests.addons.hosted.support import lock_scenario
from tests.support.answers import finding_of


def pop() -> None:
    Redis("redis", socket_timeout=None).lock("held", sleep=5).acquire()


async def nested() -> None:
    await asyncio.Event().wait()


async def outer() -> None:
    await nested()


async def main(leads: bool = False) -> None:
    print("chatter", file=sys.stderr)
    leading(lambda: leads)
    Redis("redis").set("held", "by nobody")
    pool = ThreadPoolExecutor()
    pool.submit(int)  # its worker runs no code of ours
    threading.Thread(target=pop).start()
    await asyncio.gather(outer(), outer())


def take_turns(renews: bool = True) -> None:
    until = 0.0
    leading(until=lambda: until)
    while True:
        until = time.monotonic() + (6 if renews else 4)
        time.sleep(5)
        until = 0.0
        time.sleep(0.1)


SPEC = service(main, {"redis": servers.redis})
TURNS = service(take_turns)


def case(**settings: Any) -> dict[str, Any]:
    return lock_scenario("", []) | {
        "duration": "5s",
        "seed": 1,
        "protocol": {"name": f"{__name__}:SPEC", **settings},
    }


@pytest.mark.slow
def test_each_thread_and_task_is_shown_once_with_its_nodes() -> None:
    finding = finding_of(leadersim.run(case(nodes=2))._summary, "no-leader")
    lines = finding.detail.splitlines()[1:]
    numbers = re.findall(r"test_stuck.py:(\d+)", finding.detail)

    assert [linecache.getline(__file__, int(number)).strip() for number in numbers] == [
        'Redis("redis", socket_timeout=None).lock("held", sleep=5).acquire()',
        "await asyncio.gather(outer(), outer())",
        "await asyncio.Event().wait()",
    ]
    assert [line.partition(":")[0].strip() for line in lines] == ["n1, n2"] * 3
    assert "redis/lock.py" in lines[0]


@pytest.mark.slow
def test_nothing_is_recorded_if_one_program_leads() -> None:
    assert ProcessWaiting not in map(type, leadersim.run(case(nodes=1, leads=True)).records)


@pytest.mark.slow
@pytest.mark.parametrize(("renews", "violated"), [(True, []), (False, ["stability"])])
def test_only_a_missed_deadline_is_unstable(renews: bool, violated: list[str]) -> None:
    """A counterexample for a stuck lock must not also fail on the fixed version of its library."""
    protocol = {"name": f"{__name__}:TURNS", "nodes": 1, "renews": renews}
    liveness = {"heal_at": "1s", "within": "1s", "steady": "10s"}
    result = leadersim.run(case() | {"duration": "15s", "protocol": protocol, "liveness": liveness})

    assert {violation.property for violation in result.violations} == set(violated)


@pytest.mark.slow
def test_explain_does_not_show_the_output_of_the_program(
    capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fork_server, "_servers", {})  # a new one, which inherits the captured stderr

    full_trace(case(), FailureSignature("convergence"))
    assert "chatter" not in capfd.readouterr().err

    leadersim.run(case(), trace="full")
    assert "chatter" in capfd.readouterr().err


def test_a_place_is_in_the_library_that_the_program_has_called() -> None:
    def frame(folder: str, module: str, line: int) -> Any:
        code = SimpleNamespace(co_filename=f"{folder}{module.replace('.', '/')}.py", co_name="f")
        return SimpleNamespace(f_code=code, f_lineno=line, f_globals={"__name__": module})

    installed = [("retry", 1), ("lock.driver", 2), ("lock", 3)]
    stack = [*(frame("/site-packages/", *each) for each in installed), frame("", "mine", 4)]

    assert waiting.place_in_client(stack) == "lock/driver.py:2 in f, for mine.py:4 in f"
