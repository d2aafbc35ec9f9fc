"""A forgotten `yield from` is refused with its line in all of a user's code, and correct code is not."""

import inspect
import sys
from dataclasses import dataclass

import pytest

import leadersim
from leadersim.errors import UserError
from leadersim.faults import Fault, Targets
from leadersim.protocol import MS, Sleep, workload
from leadersim.variants import LeaseContender, ZooKeeperRecipe, variant
from sim.nodes.dropped_calls import check_methods

SPEC = None
RAFT = {"duration": "1s", "warm_up": "0s", "protocol": "raft"}
steps = sys.modules[__name__]


@pytest.fixture(autouse=True)
def forget_specs(monkeypatch):
    monkeypatch.setattr("protocols.registry._registered", {})


def find_mistake(code):
    """Return a pattern for the file and line of the statement that is marked as the mistake."""
    lines, first = inspect.getsourcelines(code)
    offset = next(index for index, line in enumerate(lines) if "# mistake" in line)
    return f"test_dropped_calls.py:{first + offset}: "


def pause(length_ns):
    yield Sleep(length_ns)


def pause_twice(length_ns):
    pause(length_ns)  # mistake
    yield from pause(length_ns)


class DropsFunction(LeaseContender):
    def rest(self, length_ns):
        steps.pause(length_ns)  # mistake
        yield from super().rest(length_ns)


class DropsOverride(LeaseContender):
    def rest(self, length_ns):
        yield from super().rest(length_ns)

    def acquire(self):
        self.rest(MS)  # mistake
        return (yield from super().acquire())


class DropsSleep(LeaseContender):
    def rest(self, length_ns):
        Sleep(length_ns)  # mistake
        yield from super().rest(length_ns)


class DropsParent:
    def rest(self, length_ns):
        super().rest(length_ns)  # mistake
        yield Sleep(length_ns)


class ExtendsMixin(DropsParent, LeaseContender):
    def rest(self, length_ns):
        yield from super().rest(length_ns)


class CallsFunction(LeaseContender):
    def rest(self, length_ns):
        yield from pause_twice(length_ns)


class DropsInRecipe(ZooKeeperRecipe):
    def confirm(self, own):
        self.sleep(MS)  # mistake
        return (yield from super().confirm(own))


@pytest.mark.parametrize(
    ("process", "culprit"),
    [
        (DropsFunction, DropsFunction),
        (DropsOverride, DropsOverride),
        (DropsSleep, DropsSleep),
        (ExtendsMixin, DropsParent),
        (CallsFunction, pause_twice),
        (DropsInRecipe, DropsInRecipe),
    ],
)
def test_dropped_call_in_a_variant_is_refused(process, culprit):
    with pytest.raises(UserError, match=find_mistake(culprit)):
        leadersim.run(RAFT, protocol=variant(process))


class Forgetful(Fault):
    nodes: Targets

    def wait(self, on):
        yield on.env.timeout(MS)

    def begin(self, on):
        self.wait(on)  # mistake


def test_dropped_call_in_a_fault_is_refused():
    with pytest.raises(UserError, match=find_mistake(Forgetful)):
        leadersim.run(RAFT | {"faults": [{"at": "1ms", "name": f"{__name__}:Forgetful", "nodes": "n1"}]})


@dataclass(frozen=True)
class NoParameters:
    pass


def test_dropped_call_in_a_workload_is_refused(monkeypatch):
    def put(client):
        yield client.execute("put", "key", 1)

    def write(client, parameters):
        put(client)  # mistake
        yield client.sleep(MS)

    monkeypatch.setitem(globals(), "SPEC", workload(write, NoParameters))

    with pytest.raises(UserError, match=find_mistake(write)):
        leadersim.run(RAFT | {"workload": f"{__name__}:SPEC"})


class Plain:
    def wait(self, on):
        pass

    def begin(self, on):
        self.wait(on)  # this method is overridden, and never meets the generator of the subclass


class Correct(Plain):
    def wait(self, on):
        yield on.env.timeout(MS)

    def begin(self, on):
        on.env.process(self.wait(on))
        later = self.wait(on)
        super().wait(on)
        yield from later
        yield from self.begin(on)

    def shadow(self):
        def call(pause):
            pause()

        class Inner(Plain):
            def begin(self, on):
                self.wait(on)

        return call, Inner


def test_generators_that_are_used_and_names_that_are_shadowed_are_accepted():
    check_methods(Correct)
