"""Code whose body would never run is invalid input in both engines, and gets no verdict."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial, wraps
from typing import Any

import pytest

import leadersim
from leadersim.errors import UserError
from leadersim.examples import lease, raft
from leadersim.faults import Pause
from leadersim.protocol import ScriptRunner, contender_role, workload
from leadersim.testing import RecordingHost
from protocols.common.tcp import Connections
from tests.support.verdicts import list_reasons

SPEC: Any = None
NAME = f"{__name__}:SPEC"
SCENARIO = {"duration": "3s", "protocol": NAME}
STEPS = [
    {"node": "n1", "timer": "request"},
    {"node": "s1", "receive": "Acquire", "from": "n1"},
    {"node": "n1", "receive": "Granted", "from": "s1"},
]


def generator(*arguments: object) -> Iterator[None]:
    yield


async def coroutine(*arguments: object) -> None:
    pass


async def async_generator(*arguments: object) -> Any:
    yield


def returning(function: Any) -> Any:
    return wraps(function)(lambda *arguments: function(*arguments))


def dropping(function: Any) -> Any:
    def call(*arguments: object) -> None:
        function(*arguments)

    return call


@pytest.fixture
def define(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Return a function that makes `SPEC` the example lease with other methods."""

    def define(**methods: object) -> None:
        role = contender_role(type("Mine", (lease.Contender,), methods))
        monkeypatch.setitem(globals(), "SPEC", replace(lease.SPEC, roles=(role, lease.SPEC.roles[1])))

    return define


@pytest.mark.parametrize("method", ["start", "ask", "on_granted"])
@pytest.mark.parametrize(
    "body",
    [
        generator,
        partial(coroutine),
        dropping(generator),
        *map(returning, (generator, coroutine, async_generator)),
    ],
)
def test_both_engines_refuse_a_callback_that_would_wait(define: Any, method: str, body: Any) -> None:
    define(**{method: staticmethod(body)})

    with pytest.raises(UserError, match="ScriptRunner"):
        leadersim.run(SCENARIO)
    with pytest.raises(UserError, match="ScriptRunner"):
        leadersim.replay({"protocol": NAME, "steps": STEPS})


@pytest.mark.parametrize("method", ["campaign", "resign", "leads", "on_expiry"])
def test_it_is_refused_even_if_this_run_would_not_call_it(define: Any, method: str) -> None:
    define(**{method: generator})

    with pytest.raises(UserError, match="ScriptRunner"):
        leadersim.run(SCENARIO)


def test_it_is_no_counterexample(define: Any, tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    define(on_granted=returning(generator))

    with pytest.raises(UserError, match="ScriptRunner"):
        leadersim.fuzz(NAME, cases=5, jobs=1)


def forgets_to_delegate(self: Any, *arguments: object) -> None:
    self.helper()


@pytest.mark.parametrize(
    ("on_granted", "message"),
    [
        (forgets_to_delegate, "self.helper has `yield`"),
        (lambda self, *_: self.handlers.update({lease.Denied: generator}), "ScriptRunner"),
        (lambda self, *_: self.handlers.update({lease.Denied: self.on_granted}), "read once"),
        (lambda self, *_: self.host.timer("request", self.on_expiry), "another callback"),
        (lambda self, *_: [self.host.timer("retry", partial(print, n)) for n in "ab"], "another callback"),
        (lambda self, *_: self.host.send("n1", type("Late", (lease.Granted,), {})(0, 0, 0)), "subclass Late"),
        (lambda self, *_: ScriptRunner(self.host, self.helper()).start(), "yielded None"),
        (lambda self, *_: Connections(self.host, self.helper, print), "ScriptRunner"),
    ],
)
def test_other_code_that_would_be_passed_over(define: Any, on_granted: Any, message: str) -> None:
    define(on_granted=on_granted, helper=generator)

    with pytest.raises(UserError, match=message):
        leadersim.run(SCENARIO)


def test_a_decorator_may_drive_a_generator(define: Any) -> None:
    def start(self: Any) -> Iterator[None]:
        lease.Contender.start(self)
        yield

    define(start=wraps(start)(lambda self: list(start(self))))

    assert leadersim.run(SCENARIO)


def test_a_recording_host_refuses_it_too() -> None:
    timer = RecordingHost("n1").timer("tick", returning(generator))
    timer.set(1)

    with pytest.raises(TypeError, match="ScriptRunner"):
        timer.fire()


@pytest.mark.parametrize("begin", [coroutine, lambda self, on: on.at_end(generator)])
def test_a_fault_must_run(begin: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Pause, "begin", begin)

    with pytest.raises(UserError, match="never run"):
        leadersim.run(SCENARIO | {"protocol": "raft", "faults": [{"at": "1s", "pause": "n1", "for": "1s"}]})


@dataclass(frozen=True)
class NoParameters:
    pass


@pytest.mark.parametrize("does", [coroutine, lambda client, parameters: None])
def test_a_workload_must_be_a_generator(does: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(globals(), "SPEC", workload(does, NoParameters))

    with pytest.raises(UserError, match="expected a `def` that yields"):
        leadersim.run(SCENARIO | {"protocol": "raft", "workload": NAME})


@pytest.mark.parametrize("guarantee", ["majority_vote", "term_origin", "log_matching"])
def test_a_guarantee_needs_something_to_check(guarantee: str, monkeypatch: pytest.MonkeyPatch) -> None:
    role = contender_role(
        lambda host, group, parameters, _: raft.Server(host, group, parameters, raft.Disk())
    )
    monkeypatch.setitem(globals(), "SPEC", replace(raft.SPEC, roles=(role,), guarantees=(guarantee,)))

    assert list_reasons(leadersim.run(SCENARIO).verdict) == ("guarantee-not-checked",)
