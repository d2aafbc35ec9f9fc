"""Floats, timedeltas, distributions and specs are accepted from Python, and become the text of a scenario."""

import re
import shlex
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from scipy import stats

import leadersim
from leadersim._arguments.checks import CHECKS
from leadersim.config import Network, Raft
from leadersim.errors import ScenarioError, UserError
from leadersim.examples import raft
from leadersim.faults import Crash
from leadersim.protocol import SECOND, ProtocolSpec
from protocols import registry
from sim.rng.distributions import Histogram
from tests.support.scenarios import all_scenarios

BASE = {"duration": "1s", "protocol": "raft"}
IN_TABLES = {
    "ms": "1e-3",
    "s": "1",
    "us": "1e-6",
    "min": "60",
    "%": "0.01",
    "ppm": "1e-6",
    "/s": "1",
    "x": "1",
}


@pytest.fixture(autouse=True)
def own_registry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry, "_registered", {})


def to_floats(value: Any) -> Any:
    """Return the values of a scenario with a float in the place of each quantity."""
    if isinstance(value, dict):
        keeps_text = ("config", "buckets", "description")  # a product's own syntax, and free text
        return {key: item if key in keeps_text else to_floats(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [to_floats(item) for item in value]
    quantity = re.fullmatch(r"(-?[0-9.]+)(\D+)", value) if isinstance(value, str) else None
    if quantity and quantity[2] in IN_TABLES:
        number = float(Decimal(quantity[1]) * Decimal(IN_TABLES[quantity[2]]))
        is_too_large = quantity[2] == "%" and number > 1  # such as the rate error of a very fast clock
        return value if is_too_large else number
    return value


@pytest.mark.slow
def test_every_quantity_of_every_scenario_can_be_a_float() -> None:
    for path in all_scenarios():
        original = leadersim.load(path).as_dict()
        with_text = leadersim.from_dict(original)
        with_floats = leadersim.from_dict(to_floats(original))
        reloaded = leadersim.loads(with_floats.to_yaml())

        for scenario in (with_floats, reloaded):
            for name in type(scenario).model_fields.keys() - {"expect", "preconditions", "schema_version"}:
                assert getattr(scenario, name) == getattr(with_text, name), (path, name)
            assert [each.value for each in scenario.expect] == [each.value for each in with_text.expect]


@pytest.mark.parametrize(
    ("path", "value", "shown"),
    [
        ("timeout", 0.15, "150ms"),
        ("timeout", np.float32(0.25), "250ms"),
        ("timeout", 1 / 6, "166.666667ms"),
        ("timeout", timedelta(milliseconds=150), "150ms"),
        ("timeout", np.timedelta64(150, "ms"), "150ms"),
        ("latency", pd.Timedelta(nanoseconds=1500), "0.0015ms"),
        ("latency", (0.001, 0.005), "[1ms, 5ms]"),
        ("latency", np.array([1, 5], dtype="timedelta64[ms]"), "[1ms, 5ms]"),
        ("latency", 0.0, "0s"),
        ("nodes", 3.0, "3"),
        ("protocol.learners", 0.0, "0"),
        ("loss", 0.1 + 0.2, "30%"),
        ("drift", 1e-4, "0.01%"),
        ("network.bandwidth", 8e6, "8000000bit/s"),
        ("protocol.clock_drift_bound", 1.05, "1.05"),
        ("faults", [{"rate": 1 / 8, "slow": "n1", "factor": 2.5, "for": 0.5}],
         "[{rate: 0.125/s, slow: n1, factor: 2.5x, for: 500ms}]"),
        ("faults", [{"at": {"uniform": (0.25, 0.5)}, "crash": "n1"}],
         "[{at: {uniform: [250ms, 500ms]}, crash: n1}]"),
        ("expect.downtime", (0.0, 1.5), "[0s, 1.5s]"),
    ],
)  # fmt: skip
def test_the_replay_command_has_the_unit(path: str, value: object, shown: str) -> None:
    common = {"duration": 1.0, "protocol.reads": "lease", "protocol.voter_stickiness": True, "faults": []}
    result = leadersim.run("03-raft", overrides={**common, path: value})
    overrides = shlex.split(result.replay)[6::2]

    assert f"{path}={shown}" in overrides
    assert leadersim.run("03-raft", overrides=overrides).digest == result.digest


@pytest.mark.parametrize(
    ("overrides", "complaint"),
    [
        ({"timeout": 150}, "found 150 without a unit"),
        ({"timeout": "0.15"}, "found 0.15 without a unit"),
        (["timeout=0.15"], "found 0.15 without a unit"),
        ({"timeout": 1.5e8}, "a float means seconds"),
        ({"loss": 5.0}, "a float means a fraction"),
        ({"timeout": -0.1}, "without a sign"),
        ({"timeout": float("nan")}, "timeout: found nan"),
        ({"timeout": np.timedelta64("NaT", "s")}, "timeout: found NaT"),
        ({"loss": timedelta(seconds=1)}, "found '1s', expected a percentage"),
        ({"nodes": 3.5}, "found 3.5, expected an integer"),
        ({"expect.downtime": 1.5}, "did you mean `< 1.5s`?"),
        ({"protocol.election_timeout": 0.15}, "did you mean `150ms..300ms`?"),
        ({"latency": {"empirical": []}}, "at least one sample"),
        ({"latency": {"empirical": np.array([1, 2])}}, "found integers"),
        ({"latency": {"empirical": [0.001, -0.001]}}, "found the sample -0.001"),
        ({"latency": {"empirical": pd.Series([0.001, None])}}, "found the sample nan"),
        ({"latency": stats.norm(0.01, 0.01)}, "truncate it"),
        ({"latency": np.array([0.001, 0.003, 0.002])}, "pass samples as {'empirical': samples}"),
        ({"faults": [{"crash": "n1", "at": stats.uniform(0, 1)}]}, "a range such as {uniform: "),
        ({"latency": {"empirical": [0.5, 10**400]}}, "found the sample 1000"),
        ({"faults": [{"crash": "n1", "at": {"uniform": (1, 0.5)}}]}, "found 1 without a unit"),
        ({"latency": stats.gamma}, "with its parameters"),
        ({"timeout": stats.expon()}, "found a distribution, expected a duration"),
        ({"drift": stats.expon(scale=0.01)}, "only latencies and durations"),
    ],
)
def test_an_invalid_value_gets_one_short_line(overrides: Any, complaint: str) -> None:
    with pytest.raises(UserError, match=re.escape(complaint)) as raised:
        leadersim.load(BASE, overrides)

    assert len(str(raised.value).splitlines()) == 1
    assert len(str(raised.value)) < 300


def test_a_float_in_a_file_needs_a_unit_even_beside_floats_from_python(tmp_path: Path) -> None:
    path = tmp_path / "a.yaml"
    path.write_text("{duration: 1.5, protocol: raft}")

    with pytest.raises(ScenarioError, match=r"duration: found 1\.5 without a unit"):
        leadersim.load(path, {"timeout": 0.15})


@pytest.mark.parametrize("ends", [(0, 0.5), (0.0, 0.5), (0, "500ms")])
def test_a_range_of_times_may_begin_at_zero(ends: tuple[Any, Any]) -> None:
    assert Crash("n1", at={"uniform": ends}) == Crash("n1", at="0s..500ms")


def test_blocks_hold_text_and_plain_numbers() -> None:
    protocol = Raft(timeout=0.2, reads="lease", voter_stickiness=True, clock_drift_bound=1.1)
    scenario = leadersim.Scenario(duration=2.0, protocol=protocol, faults=[Crash("leader", at=0.5)])

    assert scenario.written["faults"] == ({"crash": "leader", "at": "500ms"},)
    assert type(scenario.written["protocol"]["clock_drift_bound"]) is float
    with pytest.raises(ScenarioError, match="duration: found nan"):
        leadersim.Scenario(duration=float("nan"), protocol="raft")


def find_quantile(histogram: object, probability: float) -> float:
    """Return seconds. A histogram is uniform within each bucket."""
    assert isinstance(histogram, Histogram)
    return float(np.interp(probability * histogram.counts[-1], histogram.counts, histogram.edges)) / SECOND


@pytest.mark.parametrize("probability", [0.05, 0.5, 0.95, 0.999, 0.99999])
def test_a_scipy_distribution_keeps_its_quantiles(probability: float) -> None:
    latency = Network(latency=stats.expon(loc=0.002, scale=0.01)).latency

    assert find_quantile(latency, probability) == pytest.approx(0.002 - 0.01 * np.log(1 - probability), 1e-3)


@pytest.mark.parametrize(
    "convert", [list, np.array, pd.Series, lambda seconds: pd.to_timedelta(pd.Series(seconds), unit="s")]
)
def test_equal_samples_keep_their_weight(convert: Callable[[list[float]], Any]) -> None:
    latency = Network(latency={"empirical": convert([0.001] * 900 + [0.1] * 100)}).latency

    assert find_quantile(latency, 0.88) == pytest.approx(0.001, abs=1e-6)
    assert find_quantile(latency, 0.91) == pytest.approx(0.1, abs=1e-6)


def test_check_takes_computed_durations() -> None:
    assert [CHECKS["rtt"](value) for value in (0.03, timedelta(milliseconds=30), "30ms")] == ["30ms"] * 3


# Specs ------------------------------------------------------------------------------------------


def define() -> ProtocolSpec:
    """Return a new spec, as running a cell again does."""
    return replace(raft.SPEC, name="mine")


def use_in_every_way(spec: ProtocolSpec) -> Iterator[leadersim.Scenario]:
    yield leadersim.Scenario(duration="1s", protocol=spec)
    yield leadersim.Scenario(duration="1s", protocol={"name": spec, "nodes": 3})
    yield leadersim.load("03-raft", protocol=spec)
    yield leadersim.load(BASE, protocol=spec)
    yield leadersim.load(BASE, {"protocol": spec})
    yield leadersim.loads("{duration: 1s, protocol: raft}", protocol=spec)


def test_a_spec_goes_wherever_a_name_does() -> None:
    spec = define()

    assert all(scenario.protocol.spec is spec for scenario in use_in_every_way(spec))
    assert leadersim.run(BASE, protocol=spec).protocol == "mine"
    assert leadersim.replay({"protocol": "raft", "steps": [{"node": "n1", "do": "crash"}]}, protocol=spec).ok


def test_a_scenario_never_runs_a_namesake_of_its_spec() -> None:
    scenarios = list(use_in_every_way(define()))
    edited = define()

    for scenario in scenarios:
        assert leadersim.load(scenario, protocol=edited).protocol.spec is edited
        with pytest.raises(UserError, match="create the scenario again"):
            leadersim.run(scenario, overrides={"seed": 2})


@pytest.mark.parametrize(
    "arguments",
    [
        {"protocols": {"old": define(), "new": {"name": define()}}},
        {"vary": {"protocol": [define(), define()]}},
        {"vary": {"protocol.name": [define(), define()]}},
    ],
)
def test_two_specs_with_one_name_are_refused(arguments: dict[str, Any]) -> None:
    with pytest.raises(UserError, match="two different specs are named 'mine'"):
        leadersim.sweep(BASE, seeds=1, **arguments)


@pytest.mark.parametrize(
    "run",
    [
        lambda: leadersim.run(BASE, protocol=raft.SPEC),
        lambda: leadersim.run("03-raft", protocol=raft.SPEC),
        lambda: leadersim.run("03-raft", overrides={"protocol": raft.SPEC}),
        lambda: leadersim.sweep("03-raft", protocols=[{"name": raft.SPEC, "nodes": 3}], seeds=[1]).result(),
    ],
)
def test_the_replay_command_imports_a_spec(run: Callable[[], leadersim.Result]) -> None:
    """The command runs in a new process, in which nothing is registered."""
    result = run()
    registry._registered.clear()
    _, _, source, _, _, *flags, trust = shlex.split(result.replay)
    options = list(zip(flags[::2], flags[1::2], strict=True))
    overrides = [value for option, value in options if option == "--set"]
    replayed = leadersim.run(source, overrides=overrides, protocol=dict(options).get("--protocol"))

    assert trust == "--trust"
    assert dict(replayed.metrics) == dict(result.metrics)
    assert replayed.digest == result.digest
