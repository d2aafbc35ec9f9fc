"""What `tune` needs from the scenarios: their timeouts, and a fault that shows what a short one costs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from analysis.compare.comparison import Comparison, tuning_of
from analysis.formatting import format_duration
from analysis.render import Finding
from analysis.summary.summary import Candidate, Summary
from analysis.summary.varied import list_settings
from leadersim._arguments import Source, labelled
from leadersim._run import replay_command as replay
from leadersim._run.loading import load
from leadersim._run.trials import DEPOSED_MIN, TRIALS, deposing_ns, leaders_deposed, timeout_ns
from leadersim._sweep.grid import Configuration
from protocols.api import SECOND, fields_of_kind, timeout_fields
from protocols.common.validation import round_up
from sim.cluster.topology import Topology
from sim.errors import UserError
from sim.scenario import Scenario
from sim.syntax.quantities import write_duration
from sim.syntax.times import read_time_in
from sim.syntax.trust import Trusted


def as_candidate(
    configuration: Configuration,
    source: Source,
    overrides: Sequence[str],
    protocol: str | None,
    trusted: Trusted,
) -> Configuration:
    """Return a configuration with its timeouts, and with those of the scenario that it was varied from."""
    scenario = configuration.scenario
    candidate = Candidate(_timeouts(scenario), faults=tuple(_faults(scenario)))
    try:
        own = load(source, overrides, protocol, trusted=trusted)
    except UserError:  # only the varied values make it valid
        return replace(configuration, candidate=candidate)
    if own.protocol.name == scenario.protocol.name:
        is_same = own.protocol.parameters == scenario.protocol.parameters
        is_own = is_same and {**own.written, "protocol": None} == {**scenario.written, "protocol": None}
        candidate = replace(candidate, own_timeouts=_timeouts(own), is_own=is_own)
    return replace(configuration, candidate=candidate)


def _timeouts(scenario: Scenario) -> dict[str, float]:
    parameters = scenario.protocol.parameters
    values = {field.name: getattr(parameters, field.name) for field in timeout_fields(parameters)}
    return {name: fmean(value) if isinstance(value, tuple) else value for name, value in values.items()}


def _faults(scenario: Scenario) -> Iterator[str]:
    for name, fault in zip(Topology(scenario).start_record.faults, scenario.faults, strict=False):
        length = fault.duration_ns
        yield f"{name} for {format_duration(length)}" if isinstance(length, int) else name


def fault_to_add(
    comparison: Comparison, configurations: Mapping[Summary, Configuration], arguments: Mapping[str, Any]
) -> Iterator[Finding]:
    """If no run showed what a short timeout costs, find a fault that does, and yield it with a command.

    Products differ too much in what a timeout of a given length survives, so the fault is sized by trials.
    `arguments` are those of the plan.
    """
    tuning = tuning_of(comparison)
    untested = tuning.untested
    if untested is None or untested.long is untested.short:
        return
    short, long = (configurations[each].scenario for each in (untested.short, untested.long))
    words, fault = _fault_for(short, untested.parameter)
    length_ns = deposing_ns(short, fault)
    if length_ns is None:
        return
    deposed = [leaders_deposed(each, fault, length_ns, TRIALS) for each in (short, long)]
    if deposed[0] - deposed[1] < DEPOSED_MIN:
        return
    startups_s = (
        [] if short.warm_up else [s for each in tuning.ranked for s in each.values("startup_time").values()]
    )
    added = _adding(short, fault, length_ns, round(max(startups_s, default=0) * SECOND))
    # Least downtime alone would still favour the short timeout, which also replaces a paused leader soonest.
    lost = {*untested.long.values("leadership_lost").values()}
    if len(lost) == 1 and not leaders_deposed(long, fault, length_ns, 10 * TRIALS):
        added.append(f"expect.leadership_lost=<= {lost.pop():g}")
    try:
        load(short, added)
    except UserError:  # the scenario's own faults or its liveness check leave no room
        return
    fields = {
        "fault": words,
        "duration": length_ns / SECOND,
        "short": comparison.name(untested.short),
        "long": comparison.name(untested.long),
        "set": added,
        "command": _command([*configurations.values()], arguments, comparison.goal, added),
    }
    yield Finding("fault-to-add", fields)


def _fault_for(scenario: Scenario, parameter: str) -> tuple[str, dict[str, str]]:
    """Return the fault that a timeout is meant to outlast, in words and as an entry of `faults:`."""
    protocol = scenario.protocol
    if parameter not in [field.name for field in fields_of_kind(protocol.parameters, "renew_deadline")]:
        return "a pause of the leader", {"pause": "leader"}
    if any(role.name == "server" for role in protocol.spec.roles):
        return "a pause of the servers", {"pause": "servers"}
    return "an isolation of the leader", {"isolate": "leader"}


def _adding(scenario: Scenario, fault: Mapping[str, str], length_ns: int, startup_ns: int) -> list[str]:
    """Return the settings that put a fault between the first election and the scenario's own faults.

    It has to come first, because the others may leave too few nodes to replace a leader.
    """
    written, step_ns = scenario.written, round_up(timeout_ns(scenario), SECOND // 10)
    first_ns = max(round_up(startup_ns + 1, step_ns), 3 * step_ns)  # no earlier than in the trials
    settled_ns = first_ns + step_ns + 4 * max(length_ns, step_ns)
    faults = written.get("faults", ())
    times = {
        index: [read_time_in(written, end) for end in entry["at"].split("..")]
        for index, entry in enumerate(faults)
        if "at" in entry
    }
    times = {index: ends for index, ends in times.items() if scenario.warm_up or ends[0] > startup_ns}
    earliest_ns = min((ends[0] for ends in times.values()), default=scenario.duration_ns)
    delay_ns = round_up(max(0, settled_ns - earliest_ns), SECOND)
    keys = {"at": _window([first_ns, first_ns + step_ns]), **fault, "for": write_duration(length_ns)}
    entry = "{" + ", ".join(f"{key}: {value}" for key, value in keys.items()) + "}"
    added = [f"faults.{len(faults)}={entry}" if faults else f"faults=[{entry}]"]
    if delay_ns:
        added += [
            f"faults.{index}.at={_window([end + delay_ns for end in ends])}" for index, ends in times.items()
        ]
        added.append(f"duration={write_duration(scenario.duration_ns + delay_ns)}")
    return added


def _window(ends_ns: Sequence[int]) -> str:
    return "..".join(write_duration(end, "s") for end in ends_ns)


def _command(
    grid: Sequence[Configuration], arguments: Mapping[str, Any], goal: str, added: Sequence[str]
) -> str:
    """Return the command that repeats the search with further settings."""
    first, protocols = grid[0], arguments["protocols"]
    source, flags = replay.origin(first.scenario)
    pairs = zip(flags[::2], flags[1::2], strict=False)
    changes = [value for flag, value in pairs if flag == "--set" and value not in list_settings(first.varied)]
    common = [change for change in changes if change.partition("=")[0] != "protocol"]
    if len(protocols) > 1 and common != changes:  # `--set protocol=` would make them all the same
        blocks = {each.label: each.scenario.as_dict()["protocol"] for each in grid}
        changes, protocols = common, [str(choice) for choice in labelled([*blocks.items()])]
    words = ["leadersim", "tune", source, *replay.flags(None, changes)]
    if protocols:
        words += ["--protocol", ",".join(protocols)]
    for path, values in arguments["vary"].items():
        words += ["--vary", f"{path}={','.join(values)}"]
    if goal != "downtime":
        words += ["--minimise", goal]
    return replay.quoted([*words, *replay.flags(None, added, first.scenario.needs_trust)])
