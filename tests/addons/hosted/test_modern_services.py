"""Services with deferred annotations, lazy imports and other recent features behave as on real machines."""

import sys
from textwrap import dedent

import pytest

import leadersim
from sim.trace.records import ProcessRaised
from tests.support.verdicts import list_reasons

SMOKE = {"duration": "40s", "faults": [{"at": "15s", "crash": "leader", "for": "5s"}]}
HEAD = "import asyncio, os, threading, time, uuid\nfrom leadersim import leading, node, servers, service\n"
TAIL = """
def main():
    check()
    leading(lambda: node() == "n1")
    time.sleep(1000)

SPEC = service(main)
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that writes modules and runs the service in the first."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)

    def run(source, scenario=SMOKE, **modules):
        for name, text in {"modern": HEAD + source, **modules}.items():
            file = tmp_path / f"{name.replace('__', '/')}.py"
            file.parent.mkdir(exist_ok=True)
            file.write_text(dedent(text))
        return leadersim.run(scenario, protocol="modern:SPEC", seed=1)

    yield run
    for name in [name for name in sys.modules if name.startswith("modern")]:
        del sys.modules[name]


def list_exceptions(result):
    return [f"{each.exception}: {each.message}" for each in result.records if type(each) is ProcessRaised]


ANNOTATED = """
from typing import TYPE_CHECKING
from redis import Redis
if TYPE_CHECKING:
    from typing import NoReturn
    from somewhere import Seconds

def main(lease: Seconds = 10.0) -> NoReturn:
    lock, leads = Redis("redis").lock("leader", timeout=lease), False
    leading(lambda: leads)
    while True:
        leads = lock.reacquire() if leads else lock.acquire()
        time.sleep(3)

SPEC = service(main, {"redis": servers.redis})
"""


def test_annotations_of_main_are_not_evaluated(run):
    """The service fails like the first one in the guide."""
    assert "stale-write" in list_reasons(run(ANNOTATED, "killed-and-cut-off").verdict)


CATCHING = """
async def main():
    try:
        await asyncio.to_thread({}.__getitem__, "x")
    except KeyError:
        pass
    leading(lambda: node() == "n1")
    await asyncio.sleep(10**6)

SPEC = service(main)
"""


def test_service_that_catches_the_exception_of_a_thread_passes(run):
    assert run(CATCHING).verdict.status == "pass"


def test_service_that_expects_an_event_loop_on_demand_never_starts(run):
    result = run("def check():\n    asyncio.get_event_loop().run_until_complete(asyncio.sleep(1))\n" + TAIL)

    assert result.verdict.status == "fail"
    assert list_exceptions(result)[0].startswith("RuntimeError: There is no current event loop")
    assert len(result.leaderships) == 0


CHECKS = {
    "two threads use one lazy import": """
        lazy from modern_slow import VALUE
        def check():
            threads = [threading.Thread(target=lambda: print(VALUE)) for _ in range(2)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
    """,
    "each node gets its lazy submodules": """
        lazy import modern_package.first
        lazy import modern_package.second
        def check():
            time.sleep(1)
            assert modern_package.first.VALUE + modern_package.second.VALUE == 3
    """,
    "a shared package and the service see the same lazy import": """
        lazy import six
        def check():
            import modern_slow
            assert six.get_slow() is modern_slow
    """,
    "the lock of a shared package is a Lock": """
        lazy import six
        def check():
            assert isinstance(six.lock, threading.Lock)
    """,
    "uuids follow the clock of their own node": """
        def check():
            if node() == "n1":
                time_ns, time.time_ns = time.time_ns, lambda: 2 * 10**18
                uuid.uuid6(), uuid.uuid7()
                time.time_ns = time_ns
                return
            time.sleep(1)
            assert abs(uuid.uuid7().time / 1e3 - time.time()) < 1
            assert abs((uuid.uuid6().time - 0x01B21DD213814000) / 1e7 - time.time()) < 1
    """,
    "a policy for event loops belongs to one node": """
        def check():
            if node() == "n1":
                asyncio.set_event_loop_policy(asyncio.AbstractEventLoopPolicy())
                return
            time.sleep(1)
            asyncio.run(asyncio.sleep(1))
    """,
    "the environment belongs to one node": """
        def check():
            if node() == "n1":
                os.environ.clear()
                return
            time.sleep(1)
            os.reload_environ()
            assert (os.environ["HOSTNAME"], os.environ["TZ"]) == (node(), "UTC")
    """,
}
MODULES = {
    "modern_slow": "import time\ntime.sleep(0.1)\nVALUE = 'ok'",
    "modern_package__first": "VALUE = 1",
    "modern_package__second": "VALUE = 2",
}
SHARED = """
import threading
lazy import modern_slow

lock = threading.Lock()

def get_slow():
    return modern_slow
"""


@pytest.mark.parametrize("name", CHECKS)
def test_check_holds_on_every_node(run, name):
    modules = dict(MODULES)
    if "shared" in name:  # a package named six is always shared
        modules |= {"modern_slow": "", "six": SHARED}
    result = run(dedent(CHECKS[name]) + TAIL, **modules)

    assert list_exceptions(result) == []
    assert result.verdict.status == "pass"


def test_nodes_do_not_share_a_service_that_is_imported_lazily(run):
    counting = "calls = []\ndef check():\n    calls.append(1)\n    assert calls == [1]\n"
    result = run("lazy from modern_service import SPEC", modern_service=HEAD + counting + TAIL)

    assert list_exceptions(result) == []
    assert result.verdict.status == "pass"


WRITING = """
lazy from modern_jobs import write

def main():
    while node() == "n1":
        write(1)
        time.sleep(1)
    time.sleep(1000)

SPEC = service(main, writes=["modern:write"])
"""


def test_listed_function_may_be_imported_lazily_and_annotated(run):
    result = run(WRITING, {"duration": "10s"}, modern_jobs="def write(job: Unknown) -> Unknown: pass")

    assert list(result.leaderships["node"]) == ["n1"]
