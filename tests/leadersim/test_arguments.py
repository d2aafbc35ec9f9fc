"""The arguments of the public functions: one meaning everywhere, and our own errors for wrong ones."""

import inspect
import re
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import leadersim
from leadersim import Scenario, config, faults
from leadersim._arguments.checks import CHECKS
from leadersim.config import Raft
from leadersim.errors import UserError
from sim.faults import FAULTS
from sim.syntax.base import Model, keys_of

VALUES = {"duration": "500ms", "protocol": {"name": "raft", "nodes": 3}}
VALID: dict[str, dict[str, Any]] = {
    "run": {"scenario": VALUES},
    "verify_determinism": {"scenario": VALUES},
    "sweep": {"scenarios": VALUES, "seeds": 1, "jobs": 1},
    "compare": {"scenarios": VALUES, "protocols": ["raft", "bully"], "seeds": 1, "jobs": 1},
    "explain": {"scenario": VALUES},
    "fuzz": {"protocol": "bully", "cases": 2},
    "load": {"scenario": VALUES},
    "loads": {"text": "{duration: 1s, protocol: raft}"},
    "from_dict": {"values": VALUES},
}
CARELESS: list[Any] = [
    *(True, -1, 2.5, 10**400, float("nan"), "", "a\0b", ".:x", b"x", int, object(), timedelta(seconds=1)),
    *([None], [[]], [1, "a"], {1}, {1: 2}, {"a": object()}, np.zeros((2, 2)), range(-1, 1), Raft(), Raft),
]


@pytest.mark.slow
@pytest.mark.parametrize("name", VALID)
def test_no_argument_raises_a_foreign_error(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each argument has a check, and each careless value either works or raises UserError."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("leadersim._fuzz.result.CASES_MIN", 1)  # pytest fails an ignored inconclusive search
    function = getattr(leadersim, name)
    for argument in inspect.signature(function).parameters:
        assert argument in CHECKS
        for value in CARELESS if argument != "scheduler" else [True, -1, b"x"]:  # text would be an address
            with suppress(UserError):
                function(**VALID[name] | {argument: value})


@pytest.mark.slow
def test_no_key_of_a_constructor_raises_a_foreign_error() -> None:
    """The keys that all faults share are tried for one of them."""
    classes: list[Any] = [Scenario, *FAULTS.values(), *(getattr(config, name) for name in config.__all__)]
    for cls in filter(lambda cls: issubclass(cls, Model), classes):
        shared = keys_of(faults.Fault) if cls in FAULTS.values() and cls is not faults.Pause else {}
        for key in keys_of(cls).keys() - shared:
            for value in CARELESS:
                with suppress(UserError):
                    cls(**(VALUES if cls is Scenario else {}) | {key: value})
    for key in ("nodes", "election_timeout", "heartbeat_interval", "pre_vote", "preset", "unsafe"):
        for value in CARELESS:
            with suppress(UserError):
                Raft(**{key: value})


@pytest.mark.parametrize(
    ("call", "complaint"),
    [
        ("run('x', sed=1)", "did you mean 'seed'?"),
        ("run('x', set=['seed=1'])", "did you mean 'overrides'?"),
        ("run('x', seeds=10)", "use leadersim.sweep"),
        ("run('x', protocol__nodes=3)", "pass overrides={'protocol.nodes': ...}"),
        ("run('x', 7)", "give the others by name: seed="),
        ("run()", "run(): missing a required argument: 'scenario'"),
        ("run('x', seed='7')", "run(): seed: found '7', expected an integer"),
        ("run('x', overrides='seed=7')", "expected a mapping such as {'protocol.nodes': 7}"),
        ("run('basics')", "scenarios; choose one"),
        ("load('leader-crsh')", "did you mean 'leader-crash'?"),
        ("load('duration: 1s\\nprotocol: raft')", "use leadersim.loads"),
        ("sweep('x', protocols='raft')", "expected a list such as ['raft', 'bully']"),
        ("sweep('x', vary={'network.loss': '5%'})", "expected a list of values for network.loss"),
        ("sweep('leader-crash', resume=True)", "also pass `out`"),
        ("service(re.purge, writes=[re.purge])", "service(): writes: found"),
        ("service(re.purge, isolate=[re])", "service(): isolate: found"),
        ("Scenario('leader-crash')", "leadersim.load reads a file"),
        ("load('leader-crash').__setattr__('seed', 2)", "returns a changed copy"),
    ],
)
def test_the_error_says_what_to_do(call: str, complaint: str) -> None:
    """The calls have the mistakes that the names of the command line invite."""
    with pytest.raises(UserError, match=re.escape(complaint)):
        eval(f"leadersim.{call}")


@pytest.mark.slow
def test_every_form_of_a_scenario_takes_every_form_of_overrides() -> None:
    """A Scenario that came from a file is still replayed from that file."""
    (path,) = leadersim.find("leader-crash")
    loaded = leadersim.load("leader-crash")
    forms: list[Any] = ["leader-crash", path, loaded, loaded.written]
    mapping = {"protocol.nodes": np.int64(3), "protocol.election_timeout": ["1s", "2s"]}
    settings = ["protocol.nodes=3", "protocol.election_timeout=[1s, 2s]"]
    digest = leadersim.run(path, seed=0, overrides=settings).digest

    for form in forms:
        assert leadersim.run(form, seed=0, overrides=mapping).digest == digest
        assert leadersim.sweep(form, seeds=1, overrides=mapping).runs["digest"].tolist() == [digest]
    changed = leadersim.run(leadersim.load(loaded, settings[:1]), seed=0, overrides={"duration": "30s"})
    assert changed.replay == "leadersim run leader-crash --seed 0 --set protocol.nodes=3 --set duration=30s"


@pytest.mark.parametrize(
    ("seeds", "expected"), [(3, [0, 1, 2]), (np.int64(1), [0]), (np.array([5, 2]), [5, 2]), ([3], [3])]
)
def test_a_number_of_seeds_counts_from_zero(seeds: Any, expected: list[int]) -> None:
    """`seeds=3` means the same as `--seeds 3`."""
    assert leadersim.sweep(VALUES, seeds=seeds, jobs=1).runs["seed"].tolist() == expected
