"""The JSON Schema for editors: generated, shipped, and never stricter than the loader."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from leadersim._run.loading import loads
from sim.scenario.finding import folder
from tests.sim.scenario.schema_validation import SCHEMA, mistakes, validator
from tests.support.scenarios import all_scenario_files

FULL = """\
# yaml-language-server: $schema=../scenario.schema.json
warm_up: 0s
name: full
description: Everything at once.
duration: 10min
seed: 7
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], unsafe: true}
workload: {name: database-primary, rate: 6/min}
network:
  latency: {lognormal: {median: 1ms, p99: 8ms}}
  loss: {burst: {rate: 5%, length: 20}}
  duplicate: 1%
  reorder: {probability: 5%, by: {exponential: {mean: 5ms}}}
  fifo: true
  bandwidth: 10Mbit/s
  regions:
    matrix: {eu: {us: 80ms, eu: 1ms}, us: {us: 2ms}}
    place: {all: eu, n1: us}
    jitter: {pareto: {minimum: 1us, alpha: 1.5}}
  links:
    - {from: n1, to: [n2, region us], latency: 5ms, loss: 1%}
    - {from: clients, to: all, reorder: 1%, fifo: false, bandwidth: 1MB/s, duplicate: 0%}
clocks:
  drift: {n1: 100ppm, servers: {uniform: [-5%, 5%]}}
  offset: {normal: {mean: 0s, sd: 10ms}}
  drift_model: {random_walk: {step: 10ppm, every: 1s, limit: 200ppm}}
  ntp: {every: 64s, mode: slew, slew_rate: 500ppm, error: {uniform: [-1ms, 1ms]}}
disk:
  write: 10us
  fsync: {normal: {mean: 1ms, sd: 100us}}
  torn_writes: 5%
  stalls: {every: {exponential: {mean: 1min}}, length: 200ms}
nodes: {service_time: 20us}
liveness: {heal_at: 9min, within: 10s}
faults:
  - {at: 1s, power_off: [n1, n2], for: 5s, description: power}
  - {every: 30s, at: 5s, until: 60s, jitter: 1s, pause: leader, for: 2s}
  - {rate: 6/min, from: 10s, until: 8min, slow: a follower, factor: 10x, for: 5s}
  - {when: {event: leader_elected, node: contenders, term: ">= 3"}, delay: 5ms, times: 3, crash: that node}
  - {when: {event: saving, node: leader, record: hard_state}, crash: that node, for: 10ms}
  - {at: 100s, partition: [[leader], [others]], for: 3s, mode: hold}
  - {at: 110s, cut: {from: leader, to: followers}, for: 3s}
  - {at: 120s, isolate: majority without the leader, direction: in}
  - {at: 130s, bridge: n3, for: 5s}
  - {at: 140s, ring: true, for: 5s}
  - {at: 150s, flap: {between: [n1, n2], up: 100ms, down: 50ms}, for: 5s}
  - {at: 160s, degrade: {loss: 30%, latency: 100ms}, for: 5s}
  - {at: 170s, disk: {of: leader, stall: true}, for: 1s}
  - {at: 171s, disk: {of: n1, fsync: 100ms}, for: 1s}
  - {at: 172s, disk: {of: n2, lying: true}}
  - {at: 180s, clock: {of: region us, step: -5s}}
  - {at: 181s, clock: {of: n1, rate: -5%}, for: 5s}
  - {at: 182s, clock: {of: n2, freeze: true}, for: 5s}
  - {at: 190s, heal: all}
  - {at: 200s, crash: all}
  - {at: 210s, restart: all}
stop_when: {event: leader_elected, nth: 9}
stop_after_faults: 5s
client_timeout: 500ms
tie_break: seeded
must_tolerate: {clock_rate: 200ppm, pause: 1s, delay: 100ms}
preconditions: [leader_changes >= 2, "gaps.claimed.longest > 1s"]
expect:
  same_term: 0
  leader_changes: 1..3
  leaderships: [1, 30]
  election_time: < 1s
  failed_writes: "<= 5%"
  messages_per_second: < 1000/s
  violations.election_safety: 0
"""


def descriptions(schema: Any, path: str = "") -> Iterator[tuple[str, bool]]:
    """Yield every property that an editor may complete, and whether it is described."""
    if not isinstance(schema, dict):
        return
    for name, inner in schema.get("properties", {}).items():
        yield f"{path}.{name}", "description" in inner or "const" in inner
        yield from descriptions(inner, f"{path}.{name}")


@pytest.mark.slow
def test_the_schema_is_valid() -> None:
    """The schema is valid in its own dialect of JSON Schema."""
    validator().check_schema(SCHEMA)
    assert SCHEMA["$schema"] == "https://json-schema.org/draft/2020-12/schema"


def test_the_shipped_schema_is_up_to_date() -> None:
    """Editors complete what the loader reads; `make fix` writes the schema anew."""
    shipped = (folder() / "scenario.schema.json").read_text(encoding="utf-8")

    assert json.loads(shipped) == SCHEMA, "run: make fix"


def test_the_full_scenario_is_valid_for_both() -> None:
    """Everything that can be written passes the loader and the schema."""
    assert loads(FULL).name == "full"
    assert mistakes(FULL) == []


@pytest.mark.slow
def test_every_shipped_scenario_is_valid_for_the_schema() -> None:
    """An editor shows no mistake in a scenario, and finds its schema in the first line."""
    for path in all_scenario_files():
        text = path.read_text(encoding="utf-8")
        schema = Path(os.path.relpath(folder() / "scenario.schema.json", path.parent)).as_posix()

        assert mistakes(text) == [], path
        assert text.splitlines()[0] == f"# yaml-language-server: $schema={schema}"


@pytest.mark.parametrize(
    ("line", "changed", "where"),
    [
        ("duration: 10min", "duration: 600", "duration"),
        ("duration: 10min", "duration: 5mins", "duration"),
        ("seed: 7", "sead: 7", ""),
        ("tie_break: seeded", "tie_break: random", "tie_break"),
        ("duplicate: 1%", "duplicate: 0.01", "network.duplicate"),
        ("length: 200ms", "length: {unifrm: [1us, 2us]}", "disk.stalls.length"),
        ("- {at: 190s, heal: all}", "- {at: 190s, rate: 5/h, heal: all}", "faults.18"),
        ("- {at: 190s, heal: all}", "- {at: 190s, first: 9s, every: 5s, heal: all}", "faults.18"),
        ("- {at: 190s, heal: all}", "- {at: 190s}", "faults.18"),
        ("- {at: 190s, heal: all}", "- {at: 190s, crash: a folower}", "faults.18"),
        ("- {at: 190s, heal: all}", "- {at: 190s, crash: n1, times: 3}", "faults.18"),
        ("leader_changes: 1..3", "leader_chnges: 1..3", "expect"),
        ("{name: raft, nodes: 5,", "{name: raft, nods: 5,", "protocol"),
    ],
)
def test_the_schema_finds_mistakes(line: str, changed: str, where: str) -> None:
    """What an editor can know without the rest of the file, it marks."""
    assert line in FULL
    assert mistakes(FULL.replace(line, changed)) == [where]


def test_other_protocols_are_not_refused() -> None:
    """A protocol that is installed elsewhere is unknown to the shipped schema, and let pass."""
    assert mistakes(FULL.replace("{name: raft, nodes: 5,", "{name: mine, peers: 5,")) == []


def test_every_key_is_described() -> None:
    """An editor shows a description for every key."""
    found = [
        *descriptions(SCHEMA),
        *(each for part in SCHEMA["$defs"].values() for each in descriptions(part)),
    ]

    assert len(found) > 150
    assert [name for name, described in found if not described] == []


def test_patterns_are_those_of_the_loader() -> None:
    """The pattern of a duration accepts and refuses what the loader does."""
    pattern = re.compile(SCHEMA["$defs"]["duration"]["anyOf"][0]["pattern"])

    assert [bool(pattern.search(text)) for text in ("150ms", "0.5 s", "1h")] == [True, True, True]
    assert [bool(pattern.search(text)) for text in ("5", "010s", "-5s", "5s 5s", "5sec")] == [False] * 5


@pytest.mark.slow
def test_importing_the_package_stays_lean() -> None:
    """Validating a file needs neither the engine nor the analysis: no simpy, numpy, pandas or scipy."""
    code = (
        "import sys, sim.scenario; print(*sorted({'simpy', 'numpy', 'pandas', 'scipy'} & set(sys.modules)))"
    )

    done = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=folder().parent
    )

    assert done.stdout == "\n"
