"""Protocols, faults and scripts may have annotations that only a type checker resolves, and lazy imports."""

import subprocess
import sys

import pytest

HEAD = """
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple, get_type_hints
import leadersim
from leadersim.examples import lease
from leadersim.faults import Fault, Targets
from leadersim.protocol import MS, message, parameter
from leadersim.variants import RaftParameters, RaftServer, variant
if TYPE_CHECKING:
    from somewhere import Unknown

def spec_of(contender):
    return replace(lease.SPEC, roles=(replace(lease.SPEC.roles[0], create=contender), lease.SPEC.roles[1]))
"""
HELPERS = """
from leadersim.protocol import message

@message
class Farewell:
    term: int

def step_down(contender):
    yield 1

def double(number):
    return 2 * number
"""


@pytest.fixture
def python(tmp_path):
    """Return a function that writes mine.py beside some helpers, and runs Python there."""
    (tmp_path / "helpers.py").write_text(HELPERS)
    (tmp_path / "broken.py").write_text("raise RuntimeError('not configured')")
    (tmp_path / "package").mkdir()
    for name in ("__init__", "first", "second"):
        (tmp_path / "package" / f"{name}.py").write_text("VALUE = 1")

    def python(source, *arguments):
        (tmp_path / "mine.py").write_text(HEAD + source)
        return subprocess.run([sys.executable, *arguments], cwd=tmp_path, capture_output=True, text=True)

    return python


RUN = "-m", "leadersim", "run", "04-lease", "--protocol", "mine:SPEC"
ANNOTATED = """
class Contender(lease.Contender):
    peer: Unknown

    def on_denied(self, server: Unknown, reply: lease.Denied) -> None:
        super().on_denied(server, reply)

SPEC = spec_of(Contender)
"""


def test_annotated_protocol_runs_like_its_parent(python):
    compare = (
        "print(*(leadersim.run('04-lease', protocol=each, seed=1).digest for each in (SPEC, lease.SPEC)))"
    )
    done = python(ANNOTATED + compare, "mine.py")
    mine, parent = done.stdout.split()

    assert mine == parent


@pytest.mark.parametrize(
    ("statement", "call"),
    [
        ("lazy from helpers import step_down", "step_down"),
        ("lazy import helpers", "helpers.step_down"),
        ("import helpers", "helpers.step_down"),
    ],
)
def test_dropped_generator_is_refused_however_it_is_imported(python, statement, call):
    contender = f"class Contender(lease.Contender):\n    def on_denied(self, *_):\n        {call}(self)\n"
    done = python(f"{statement}\n{contender}SPEC = spec_of(Contender)", *RUN)

    assert done.returncode == 2
    assert f"{call} has `yield` or `async def`, so this call does nothing" in done.stderr


INNOCENT = """
lazy from absent import debug
lazy from broken import report
lazy from helpers import step_down
lazy import helpers

class Contender(lease.Contender):
    peer: Unknown

    def never_called(self, step_down, helpers):
        debug()
        report()
        step_down()
        helpers.step_down()

SPEC = spec_of(Contender)
"""


def test_failing_imports_that_are_never_used_and_local_names_are_no_mistakes(python):
    done = python(INNOCENT, *RUN)

    assert (done.returncode, done.stderr) == (0, "")


NAMED_MESSAGE = """
lazy import helpers
fault = {"when": {"event": "received", "message": "farewell"}, "crash": "that node"}
leadersim.run({"duration": "5s", "warm_up": "0s", "faults": [fault]}, protocol=lease.SPEC)
"""


def test_scenario_may_name_a_message_that_is_imported_lazily(python):
    done = python(NAMED_MESSAGE, "mine.py")

    assert (done.returncode, done.stderr) == (0, "")


UNKNOWN_FIELD = """
class Kill(Fault):
    nodes: Targets
    grace: Unknown = 1
"""


@pytest.mark.parametrize("fault", ["Kill('leader', at='5s')", "{'name': '__main__:Kill', 'at': '5s'}"])
def test_field_of_a_fault_needs_its_type(python, fault):
    """Values are checked against it."""
    run = f"leadersim.run(dict(duration='9s', protocol='raft', faults=[{fault}]))"
    last_line = python(UNKNOWN_FIELD + run, "mine.py").stderr.splitlines()[-1]

    assert last_line.startswith("leadersim.errors.")
    assert "Kill has a field of the unknown type Unknown" in last_line


SWEPT = {
    "annotated method": ANNOTATED,
    "annotated variant, parameters, message and fault": """
@dataclass(frozen=True)
class Settings(RaftParameters):
    retry: Unknown = parameter(25 * MS, "duration", "The shortest timeout.")

@message
class Hello:
    sender: Unknown

class Pair(NamedTuple):
    first: Unknown

class Kill(Fault):
    nodes: Targets

    def begin(self, on: Unknown) -> Unknown:
        on.nodes[0].crash("killed")

class Polite(RaftServer):
    def __init__(self, *arguments: Unknown) -> None:
        super().__init__(*arguments)
        self.handlers[Hello] = self._on_hello

    def _on_hello(self, source: Unknown, hello: Hello) -> None:
        assert Pair(hello.sender).first == source

    def election_timeout(self) -> Unknown:
        self.host.send(self.peers[0], Hello(self.id))
        return super().election_timeout() + self.parameters.retry

SPEC = variant(Polite, Settings)
scenario = leadersim.Scenario(duration="10s", protocol="raft", faults=[Kill("leader", at="5s")])
""",
    "annotations that the code reads, aliases and type parameters": """
type Tree[T] = list[Tree[T]] | Unknown

def first[T: Unknown](items: Tree[T]) -> T:
    return items[0]

class Box[T, *Ts, **P]:
    def call(self, *items: *Ts, **options: P.kwargs) -> T: ...

def count(number: int): ...

class Contender(lease.Contender):
    def start(self):
        Box().call()
        assert first([get_type_hints(count)]) == {"number": int}
        super().start()

SPEC = spec_of(Contender)
""",
    "annotated parameters that a function defines": """
def define():
    @dataclass(frozen=True)
    class Settings(lease.SPEC.parameters):
        retry: Unknown = parameter(25 * MS, "duration", "The shortest timeout.")

    return Settings

SPEC = replace(lease.SPEC, parameters=define())
""",
    "sentinels": """
UNSET = sentinel("UNSET")

class Contender(lease.Contender):
    ABSENT = sentinel("Contender.ABSENT", repr="<absent>")

    def start(self, delay=UNSET):
        assert delay is UNSET and repr(self.ABSENT) == "<absent>"
        super().start()

SPEC = spec_of(Contender)
""",
    "lazy imports": """
lazy from absent import debug
lazy from helpers import double
lazy import package.first
lazy import package.second

class Contender(lease.Contender):
    def start(self):
        if double(package.first.VALUE + package.second.VALUE) != 4:
            debug()
        super().start()

SPEC = spec_of(Contender)
""",
}
SWEEP = """
lazy from helpers import double as twice

def measure(result: Unknown) -> Unknown:
    return twice(result.seed)

def sweep(jobs):
    return leadersim.sweep(scenario, protocols=[SPEC], seeds=4, jobs=jobs, measure={"twice": measure}).runs

runs = sweep(jobs=2)
print(len(runs), runs.equals(sweep(jobs=1)))
"""


@pytest.mark.parametrize("name", SWEPT)
def test_workers_run_the_code_of_a_script(python, name):
    done = python(f"scenario = '04-lease'\n{SWEPT[name]}{SWEEP}", "mine.py")

    assert (done.stdout, done.stderr) == ("4 True\n", "")


SENTINEL_IN_MEASURE = """
import pickle
UNSET = sentinel("UNSET")

def measure(result, scale=UNSET):
    return pickle.loads(pickle.dumps(scale)) is UNSET

swept = leadersim.sweep({"duration": "1s", "protocol": "raft"}, seeds=2, jobs=2, measure={"same": measure})
print(swept.runs["same"].sum())
"""


def test_measure_may_use_a_sentinel_of_the_script(python):
    done = python(SENTINEL_IN_MEASURE, "mine.py")

    assert (done.stdout, done.stderr) == ("2.0\n", "")
