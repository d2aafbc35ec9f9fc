"""The scenarios that `--out` writes. From the user's files they contain only the values of settings."""

from collections.abc import Collection, Iterator, Mapping
from hashlib import blake2b
from pathlib import Path
from typing import Any

from leadersim._addons.check.assessment import Assessment
from leadersim._addons.check.measurements import CaseSample, Measurement
from leadersim._addons.check.systems.base import IMPACTS, FaultCase, System
from leadersim._addons.check.systems.database import DatabaseSystem
from protocols.api import SECOND
from sim.errors import UserError
from sim.scenario.model import VERSION
from sim.syntax.yaml_document import SIZE_MAX, to_yaml
from sim.untrusted.files import read_file, text_of, walk

_HEADER = "# Written by `leadersim check`, which may replace this file unless you edit it. Checksum:"

_OUTCOMES = {
    "survives": ("", "the smallest fault that deposed the leader", "leadership_lost >= 1"),
    "always": ("-survived", "the largest fault that the leader survived", "leadership_lost == 0"),
    "stale": ("-stale-leader", "the smallest fault that left a stale leader", "stale_leaders >= 1"),
}


def list_scenarios(found: Assessment) -> list[dict[str, Any]]:
    """Return the scenarios of an election. Those with other settings have a prefix, such as `proposed-`."""
    assert found.measured
    listed = list(scenarios(found.measured))
    for prefix, other in {**found.alternatives, "proposed": found.proposal}.items():
        if other:
            for scenario in scenarios(other):
                listed.append(scenario | {"name": f"{prefix}-{scenario['name']}"})
    return listed


def scenarios(measured: Measurement) -> Iterator[dict[str, Any]]:
    """Yield the worst run of each case, and the run that decided each limit."""
    system = measured.system
    for sample in measured.samples.values():
        yield from _worst_runs(system, sample)
    for (fault, kind), (_, beyond, number, _) in measured.limits.items():
        case = FaultCase(fault, beyond)
        suffix, meaning, condition = _OUTCOMES[kind]
        if case in measured.samples or (number is None and kind != "survives"):
            continue
        if number is None:
            meaning = "the largest fault that was tried"
            condition = _OUTCOMES["always"][2]
        values = _scenario(system, case, number or 0, fault + suffix, f"{case.size_text}, {meaning}")
        values["preconditions"] = [condition]
        if number is not None and kind != "always":  # the failed expectation is what `explain` explains
            values["expect"] = {condition.split()[0]: 0}
        yield values


def _worst_runs(system: System, sample: CaseSample) -> Iterator[dict[str, Any]]:
    """Yield the run behind each maximum. The names of all but the first end in their measure."""
    case = sample.case
    measures = ["failover"]
    if isinstance(system, DatabaseSystem):
        measures = [sample.field(measure) for measure in IMPACTS]
    name = f"{case.fault}-{case.size / SECOND:g}s" if case.size else case.fault
    figures: dict[int, list[str]] = {}
    for measure in measures:
        by_run = sample.distribution(measure).by_seed
        # Of equally bad runs, one that is already listed wins, so that it needs no second file.
        worst = max([*figures, *by_run], key=by_run.__getitem__)
        figures.setdefault(worst, []).append(measure)
    for index, (number, shown) in enumerate(figures.items()):
        listed = ", ".join(f"{measure} max = {sample.figure(measure).text}" for measure in shown)
        yield _scenario(system, case, number, f"{name}-{shown[0]}" if index else name, listed)


def _scenario(system: System, case: FaultCase, number: int, name: str, outcome: str) -> dict[str, Any]:
    return {
        "schema": VERSION,
        "name": name.replace("_", "-").replace(".", "-"),
        "description": f"{system.title}, {system.label(case)}: {outcome}.",
        "seed": system.seed(number),
        **system.scenario(case, number),
    }


def as_file(scenario: Mapping[str, object]) -> str:
    """Return the text of a scenario's file. Its first line lets a later check recognise it."""
    return _add_header(to_yaml(scenario))


def _add_header(body: str) -> str:
    return f"{_HEADER} {blake2b(body.encode(), digest_size=4).hexdigest()}\n{body}"


def refuse_conflicts(out: Path, paths: Collection[Path]) -> None:
    """Raise UserError if writing these files would lose the user's work, or mix the results of two checks."""

    def is_wanted(path: Path, is_folder: bool) -> bool:
        if is_folder:
            return path.parent == out  # each of several elections has a subfolder
        return path.suffix == ".yaml"

    for path in walk(out, is_wanted):
        try:
            text = text_of(read_file(path, SIZE_MAX))
        except OSError:
            text = ""
        is_as_written = text == _add_header(text.partition("\n")[2])
        if path in paths and not is_as_written:
            raise UserError(
                f"this check would replace {path}, which you may have written or edited; "
                "move that file, or use another directory"
            )
        if path not in paths and text.startswith(_HEADER):
            raise UserError(
                f"{path} is from an earlier check, and would be mixed with the scenarios of this one; "
                "remove the old scenarios, or use another directory"
            )
