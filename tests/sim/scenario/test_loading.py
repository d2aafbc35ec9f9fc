"""A valid file becomes a Scenario. Every error is one line with its location and a suggested fix."""

import pickle
from pathlib import Path

import pytest

from leadersim._run.loading import from_dict, load, loads
from protocols.api import MS
from sim.errors import ScenarioError
from sim.network.spec import LinkSpec, Loss
from sim.rng.distributions import Constant, Exponential, Lognormal, Normal, Pareto, Uniform
from sim.scenario import Scenario
from sim.trace.expectation import Expectation
from tests.sim.scenario.small_scenario import SMALL, wrong

S = 1_000_000_000


def load_small(extra: str = "") -> Scenario:
    """Load the small scenario with more lines."""
    return loads(SMALL + extra, "x.yaml")


def test_defaults() -> None:
    """What a scenario leaves out is a plain network, exact clocks, instant disks, and seed 1."""
    small = load_small()

    assert (small.schema_version, small.name, small.duration_ns, small.seed) == (3, "small", 30 * S, 1)
    assert small.network.changes() == {}
    assert LinkSpec() == LinkSpec(Constant(MS), Loss(0.0, 1.0), 0.0, 0.0, Constant(0), False, None, None)
    assert (small.clocks.drift.bound_ppb, small.clocks.drift.by_node) == (0, {})
    assert (small.clocks.drift_model.random_walk, small.clocks.drift_model.piecewise) == (None, ())
    assert (small.disk.write, small.disk.fsync, small.nodes.service_time) == (Constant(0),) * 3
    assert (small.workload, small.liveness, small.stop_when) == (None,) * 3
    assert (small.faults, small.preconditions, small.expect) == ((), (), ())
    assert (small.client_timeout_ns, small.tie_break) == (S, "fifo")


def test_a_name_is_enough_for_a_protocol() -> None:
    """A protocol can be given by its name alone, and overrides can still change its settings."""
    short, full = (
        loads(f"warm_up: 0s\nname: x\nduration: 1s\nprotocol: {written}\n", overrides=["protocol.nodes=7"])
        for written in ("raft", "{name: raft}")
    )

    assert short == full
    assert short.written == full.written


def test_a_scenario_can_be_sent_to_another_process() -> None:
    """A sweep pickles scenarios; the copy is equal, and still knows where it came from."""
    original = load_small("faults: [{rate: 6/min, crash: a follower}]\n")

    copy = pickle.loads(pickle.dumps(original))

    assert copy == original
    assert (copy.source, copy.dropped) == ("x.yaml", ())


def test_a_mapping_is_as_good_as_a_file() -> None:
    """`from_dict` reads what the notebook writes, under the same rules."""
    values = {
        "warm_up": "0s",
        "name": "small",
        "description": "Nothing happens.",
        "duration": "30s",
        "protocol": {"name": "raft", "nodes": 5},
        "faults": [{"at": "1s", "crash": ["n1", "n2"]}],
    }

    assert from_dict(values).faults[0] == load_small("faults: [{at: 1s, crash: [n1, n2]}]").faults[0]
    with pytest.raises(ScenarioError, match="<mapping>: seed: found 'x', expected an integer"):
        from_dict({**values, "seed": "x"})


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("5ms", Constant(5 * MS)),
        ("{uniform: [1ms, 5ms]}", Uniform(MS, 5 * MS)),
        ("{uniform: [5ms, 5ms]}", Constant(5 * MS)),
        ("{normal: {mean: 5ms, sd: 1ms}}", Normal(5 * MS, MS, 0)),
        ("{normal: {mean: 5ms, sd: 1ms, minimum: 2ms}}", Normal(5 * MS, MS, 2 * MS)),
        ("{lognormal: {median: 1ms, p99: 8ms}}", Lognormal(MS, 8 * MS)),
        ("{exponential: {mean: 5ms}}", Exponential(5 * MS, 0)),
        ("{exponential: {mean: 5ms, minimum: 1ms}}", Exponential(5 * MS, MS)),
        ("{pareto: {minimum: 1ms, alpha: 2}}", Pareto(MS, 2.0)),
    ],
)
def test_distributions(written: str, expected: object) -> None:
    """Every kind of distribution has its notation."""
    assert load_small(f"network: {{latency: {written}}}").network.latency == expected


@pytest.mark.parametrize(
    ("written", "message"),
    [
        ("5", ": found 5 without a unit, expected a duration such as 150ms or 5s; or a range"),
        ("-5ms", ": found '-5ms', expected a duration"),
        ("{}", ": found 0 keys, expected one distribution"),
        ("{unifrom: [1ms, 2ms]}", ".unifrom: unknown distribution 'unifrom'; did you mean 'uniform'?"),
        ("{uniform: [5ms, 1ms]}", ".uniform: found a lower end above the upper end"),
        ("{uniform: [5ms]}", ".uniform: found a list of 1, expected [low, high]"),
        ("{uniform: [1, 2ms]}", ".uniform.0: found 1 without a unit"),
        ("{normal: {mean: 5ms}}", ".normal.sd: this key is missing"),
        ("{normal: {mean: 5ms, sd: -1ms}}", ".normal.sd: found '-1ms'"),
        (
            "{normal: {mean: 5ms, sd: 1ms, min: 0s}}",
            ".normal.min: unknown key 'min'; did you mean 'minimum'?",
        ),
        ("{lognormal: {median: 8ms, p99: 1ms}}", ".lognormal: expected a median above zero"),
        ("{exponential: {mean: 1ms, minimum: 1ms}}", ".exponential: expected a mean above the minimum"),
        ("{pareto: {minimum: 0s, alpha: 2}}", ".pareto: expected a minimum above zero"),
        ("{pareto: {minimum: 1ms, alpha: 0}}", ".pareto: expected a minimum above zero"),
        ("{pareto: {minimum: 1ms, alpha: 2x}}", ".pareto.alpha: found '2x', expected a plain number"),
        ("{lognormal: 5ms}", ".lognormal: found '5ms', expected a mapping with median, p99"),
    ],
)
def test_bad_distributions(written: str, message: str) -> None:
    """A mistake in a distribution is reported where it is."""
    (line,) = wrong(f"network: {{latency: {written}}}")

    assert f": network.latency{message}" in line


def test_clocks() -> None:
    """Rate errors are ppb, per node or for all; offsets may be negative, and so may their minimum."""
    clocks = load_small(
        "clocks:\n"
        "  drift: {all: 1ppm, servers: 2ppm, n1: {uniform: [-100ppm, 100ppm]}}\n"
        "  offset: {normal: {mean: -1ms, sd: 5ms}}\n"
        "  drift_model: {random_walk: {step: 10ppm, every: 1s, limit: 200ppm}}\n"
        "  ntp: {every: 64s}\n"
    ).clocks

    assert clocks.drift.by_node == {
        "n1": Uniform(-100_000, 100_000),
        **{f"n{i}": Constant(2000) for i in range(2, 6)},
    }
    assert isinstance(clocks.offset["n1"], Normal)
    assert clocks.offset["n1"].minimum < -(10**15)
    walk = clocks.drift_model.random_walk
    assert walk is not None
    assert (walk.step_ppb, walk.every_ns, walk.limit_ppb) == (10_000, S, 200_000)
    assert clocks.ntp is not None
    assert (clocks.ntp.every_ns, clocks.ntp.mode, clocks.ntp.slew_rate_ppb) == (64 * S, "slew", 500_000)


def test_the_more_special_name_wins() -> None:
    """A node beats its role, and a role beats `all`, in whatever order they are written."""
    drift = load_small("clocks: {drift: {n1: 3ppm, servers: 2ppm, all: 1ppm}}").clocks.drift.by_node

    assert drift == {"n1": Constant(3000), **{f"n{i}": Constant(2000) for i in range(2, 6)}}


def test_piecewise_drift() -> None:
    """Rate errors by time must be in order of time."""
    text = "clocks: {{drift_model: {{piecewise: [{{at: {}, rate: 5%}}, {{at: 5s, rate: 0ppm}}]}}}}"

    pieces = load_small(text.format("1s")).clocks.drift_model.piecewise
    assert [(piece.at_ns, piece.rate_ppb) for piece in pieces] == [(S, 50_000_000), (5 * S, 0)]
    assert "found times out of order" in wrong(text.format("6s"))[0]


def test_network_forms() -> None:
    """Loss and reordering have a short and a long form."""
    network = load_small(
        "network:\n"
        "  loss: {burst: {rate: 5%, length: 20}}\n"
        "  reorder: {probability: 5%, by: 3ms}\n"
        "  bandwidth: 10Mbit/s\n"
        "  links: [{from: n1, to: [n2, n3], latency: 50ms, loss: 1%}]\n"
    ).network

    assert network.loss == Loss(0.05, 20.0)
    assert network.reorder is not None
    assert (network.reorder.probability, network.reorder.by) == (0.05, Constant(3 * MS))
    assert network.bytes_per_second == 1_250_000
    assert (str(network.links[0].source), str(network.links[0].target)) == ("n1", "n2, n3")
    assert (network.links[0].latency, network.links[0].loss) == (Constant(50 * MS), Loss(0.01, 1.0))
    assert network.links[0].duplicate is None


def test_bursts_cannot_lose_everything() -> None:
    """Gilbert's good state lasts a message at least: bursts of 1 lose no more than half on average."""
    (line,) = wrong("network: {loss: {burst: {rate: 51%, length: 1}}}")

    assert "network.loss.burst.rate: bursts of 1 messages lose at most 50%" in line


def test_expectations() -> None:
    """Values are in the metric's unit: seconds, fractions from 0 to 1, counts; a range is two conditions."""
    conditions = load_small(
        "preconditions: [leader_changes >= 2]\n"
        "expect:\n"
        "  same_term: 0\n"
        "  election_time: < 1s\n"
        "  availability: '>= 95%'\n"
        "  leader_changes: 1..3\n"
        "  latency.p50: [1ms, 2ms]\n"
        "  leaderships: ['>= 1', '!= 7']\n"
        "  bytes: < 1MB\n"
        "  messages_per_second: < 100/s\n"
        "  violations.election_safety: '>= 1'\n"
    )

    assert conditions.preconditions == (Expectation("leader_changes", ">=", 2.0, ">= 2", 6),)
    assert conditions.expect == (
        Expectation("same_term", "==", 0.0, "0", 8),
        Expectation("election_time", "<", 1.0, "< 1s", 9),
        Expectation("availability", ">=", 0.95, ">= 95%", 10),
        Expectation("leader_changes", ">=", 1.0, ">= 1", 11),
        Expectation("leader_changes", "<=", 3.0, "<= 3", 11),
        Expectation("latency.p50", ">=", 0.001, ">= 1ms", 12),
        Expectation("latency.p50", "<=", 0.002, "<= 2ms", 12),
        Expectation("leaderships", ">=", 1.0, ">= 1", 13),
        Expectation("leaderships", "!=", 7.0, "!= 7", 13),
        Expectation("bytes", "<", 1e6, "< 1MB", 14),
        Expectation("messages_per_second", "<", 100.0, "< 100/s", 15),
        Expectation("violations.election_safety", ">=", 1.0, ">= 1", 16),
    )


@pytest.mark.parametrize(
    ("file", "name"),
    [("Leader_Crash v2.yaml", "leader-crash-v2"), ("_.yml", "scenario"), ("a" * 99 + "-b.yaml", "a" * 99)],
)
def test_the_name_defaults_to_that_of_the_file(tmp_path: Path, file: str, name: str) -> None:
    """`written` has the name too, so that a copy of the scenario gives the same digest."""
    (tmp_path / file).write_text("duration: 1s\nprotocol: raft\n", encoding="utf-8")
    scenario = load(tmp_path / file)

    assert scenario.schema_version == 3
    assert scenario.name == name
    assert from_dict(scenario.written).name == name


def test_a_scenario_without_a_file_is_named_scenario() -> None:
    """Texts and mappings have no file name."""
    assert loads("duration: 1s\nprotocol: raft\n").name == "scenario"
    assert from_dict({"duration": "1s", "protocol": "raft"}).name == "scenario"
