"""Runs the scenario of a bug with a release or with the model, and stores the results."""

import json
import zlib
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import yaml

import leadersim
from analysis.render.lanes.text import picture
from analysis.verdict.phase_doubts import FAILS_AT_ANOTHER_PHASE
from leadersim._run.loading import from_dict
from validation.bugs.catalogue import Bug
from validation.bugs.symptoms import History
from validation.conformance.combinations import ms
from validation.conformance.models import WRITE_INTERVAL_MS, with_writes

RESULTS = Path(__file__).parent / "results"
WIDTH = 80


@dataclass(frozen=True)
class Seeds:
    """The seeds with which a scenario failed or was inconclusive, and those that showed the symptom."""

    failed: list[int]
    with_symptom: list[int]


@dataclass(frozen=True)
class Recording:
    """The checksum of a scenario, its results by release, and the lanes of its first run with the bug."""

    checksum: int
    releases: dict[str, Seeds]
    lanes: list[str]


def checksum(bug: Bug) -> int:
    """Return a number that reveals a recording which is older than its scenario."""
    return zlib.crc32(json.dumps([bug.scenario, bug.seeds], sort_keys=True).encode())


def _run(bug: Bug, protocol: dict[str, Any]) -> Seeds:
    scenario, seeds = from_dict(bug.scenario | {"protocol": protocol}), Seeds([], [])
    has_bug = protocol.get("version") in (*bug.introduced[1:], bug.affected)
    for seed in range(bug.seeds):
        result = leadersim.run(scenario, seed=seed)
        reasons = {check.reason for check in result.verdict.checks if check.outcome != "ok"}
        # A run that escapes the bug is inconclusive if the same seed meets it at another phase.
        has_escaped = has_bug and reasons == {FAILS_AT_ANOTHER_PHASE}
        if not result.ok and not has_escaped:
            seeds.failed.append(seed)
        if bug.symptom(History.of(result.records)):
            seeds.with_symptom.append(seed)
    return seeds


def run_release(bug: Bug, version: str) -> Seeds:
    """Run a release of the library, or whatever go.mod selects if `version` is empty."""
    return _run(bug, bug.scenario["protocol"] | {"version": version})


def model_of(bug: Bug) -> str | None:
    """Return the name of the library's model, or None if the scenario has non-voters, which that lacks."""
    if "nonvoters" in bug.scenario["protocol"]:
        return None
    return str(bug.library.model(bug.library.defaults)["name"])


def run_model(bug: Bug, **settings: Any) -> Seeds:
    """Run the model in place of the library."""
    protocol = bug.scenario["protocol"] | {"name": model_of(bug), **settings}
    del protocol["version"]
    if protocol.get("write_interval") == ms(WRITE_INTERVAL_MS):  # the model refuses any other
        del protocol["write_interval"]
        protocol["name"] = with_writes(protocol["name"])
    return _run(bug, protocol)


def record(bug: Bug) -> Recording:
    """Run all releases of a bug."""
    releases = {version: run_release(bug, version) for version in (*bug.introduced, bug.affected, bug.fixed)}
    lanes = []
    if seeds := releases[bug.affected].with_symptom:
        facts = leadersim.run(from_dict(bug.scenario), seed=seeds[0]).metrics.facts
        lines = picture(facts, WIDTH, unicode=True, with_faults=True)
        lanes = ["".join(text for text, _ in line).rstrip() for line in lines]
    return Recording(checksum(bug), releases, lanes)


def shows(bug: Bug, recording: Recording) -> bool:
    """Return whether exactly the releases with the bug fail, and exactly in the runs with its symptom."""
    failing = {version for version, seeds in recording.releases.items() if seeds.failed}
    is_explained = all(seeds.failed == seeds.with_symptom for seeds in recording.releases.values())
    return is_explained and failing == {*bug.introduced[1:], bug.affected}


def write(bug: Bug, recording: Recording) -> None:
    """Store a recording."""
    keys = asdict(recording)
    lanes = yaml.safe_dump({"lanes": keys.pop("lanes")}, allow_unicode=True, width=2 * WIDTH)
    text = yaml.safe_dump(keys, default_flow_style=None, sort_keys=False) + lanes
    (RESULTS / bug.path.name).write_text(text, "utf-8")


def recorded(bug: Bug) -> Recording:
    """Return the stored recording."""
    keys = yaml.safe_load((RESULTS / bug.path.name).read_text("utf-8"))
    releases = {version: Seeds(**seeds) for version, seeds in keys["releases"].items()}
    return Recording(keys["checksum"], releases, keys["lanes"])
