"""Baselines: `run --save-baseline` keeps what scenarios come to, `run --baseline` fails if they got worse."""

from __future__ import annotations

import os
import sys
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any

from leadersim.cli.options import Request
from leadersim.cli.output.console import Exit, json_of, say, warn, worst
from leadersim.cli.sweep_runner import Sweep
from leadersim.runner import replay_command
from leadersim.sweeps import baseline as baselines
from leadersim.sweeps.baseline import Collected, Outcome, Recorded
from sim.errors import UserError
from sim.files import check_writable

SEEDS = range(400)
EXIT_CODES = {"worse": Exit.FAIL, "inconclusive": Exit.INCONCLUSIVE, "same": Exit.PASS, "ok": Exit.PASS}
LABELS = {"worse": "WORSE", "inconclusive": "INCONCLUSIVE", "same": "ok   ", "ok": "ok   "}


def save(request: Request, out: Path) -> Exit:
    """Run scenarios under many seeds and write what they come to: a few lines for each, to be reviewed."""
    seeds = _from_zero(request.seeds or SEEDS)
    check_writable(out)
    names = baselines.DEFAULT_METRICS
    swept = Sweep(replace(request, seeds=seeds))
    marks = baselines.looks(len(seeds))
    found = {
        configuration.key: Collected(configuration, names, marks)
        for configuration in swept.plan.configurations
    }
    swept.run(("digest", *names), lambda configuration, rows: found[configuration.key].add(rows))
    if swept.stopped:
        warn(f"{swept.stopped}; {out} was not written")
        return swept.code
    baselines.write(out, [Recorded.of(each, request.overrides) for each in found.values()])
    for each in found.values():
        if each.not_passed:
            warn(f"{each.configuration.label}: {len(each.not_passed)} of {each.runs} seeds do not pass")
    scenarios = "1 scenario" if len(found) == 1 else f"{len(found)} scenarios"
    say(f"wrote {out}: {scenarios}, {len(seeds)} seeds each")
    return Exit.PASS


def _from_zero(seeds: range) -> range:
    if seeds.start:
        raise UserError("a baseline has the seeds from 0 on: --seeds N")
    return seeds


# Checking -----------------------------------------------------------------------------------------


def check(request: Request, file: Path, allow: float) -> Exit:
    """Run the scenarios of a baseline under the same seeds; fail if one got worse, or does not pass any more.

    It stops as soon as the answer is clear: after 50 seeds where the runs are the very same ones, or where a
    change is far beyond what is allowed.
    """
    if request.protocols or request.overrides or request.vary:
        raise UserError(f"{file} says which protocols and settings to run; leave them out")
    recorded = _wanted(baselines.read(file), request.paths, file)
    if not request.paths and request.trusted is not True:
        _check_sources(recorded, file)
    most = len(_from_zero(request.seeds)) if request.seeds else baselines.SEEDS_MAX
    outcomes: list[Outcome] = []
    try:
        for before in recorded:
            outcomes.append(outcome := _outcome(before, min(most, before.seeds), allow, request))
            if not request.as_json and not (request.quiet and EXIT_CODES[outcome.verdict] is Exit.PASS):
                sys.stdout.write(_told(outcome, allow))
                sys.stdout.flush()
    finally:  # an interrupted check still reports the scenarios that it has finished
        if request.as_json and outcomes:
            sys.stdout.write(json_of([_as_dict(each) for each in outcomes]))
    return worst(EXIT_CODES[outcome.verdict] for outcome in outcomes)


def _check_sources(recorded: list[Recorded], file: Path) -> None:
    """Refuse a baseline that names files elsewhere: error messages would quote from them."""
    folders = (Path.cwd().resolve(), file.parent.resolve())
    for source in (before.source for before in recorded):
        if not any(Path(os.path.realpath(source)).is_relative_to(folder) for folder in folders):
            raise UserError(
                f"{file}: {source} is outside the working directory and the folder of the baseline; "
                "name it on the command line, or pass --trust"
            )


def _wanted(recorded: list[Recorded], paths: tuple[str, ...], file: Path) -> list[Recorded]:
    """Return what the baseline has of the scenarios named, or all of it if none are."""
    from sim.scenario import find

    if not recorded:
        raise UserError(f"{file} has no scenarios; save it again with --save-baseline")
    if not paths:
        return recorded
    sources = [replay_command.shortest(each) for each in find(paths)]
    missing = set(sources) - {each.source for each in recorded}
    if missing:
        raise UserError(f"{min(missing)} is not in {file}; save it again with --save-baseline")
    return [each for each in recorded if each.source in sources]


def _outcome(before: Recorded, seeds: int, allowed: float, asked: Request) -> Outcome:
    """Run a scenario until it is decided."""
    marks = baselines.looks(seeds)
    request = replace(
        asked,
        paths=(before.source,),
        seeds=range(seeds),
        protocols=(before.protocol,),
        overrides=before.overrides,
    )
    swept = Sweep(request)
    (configuration,) = swept.plan.configurations
    if baselines.text_digest(configuration.text) != before.text_digest:
        warn(f"{before.source} is no longer the file of the baseline; save it again if so meant")
    found = Collected(configuration, before.metrics, marks)
    for since, upto in pairwise([0, *marks]):
        swept.plan = replace(swept.plan, seeds=range(since, upto))
        swept.run(("digest", *before.metrics), lambda _, rows: found.add(rows))
        if swept.stopped:
            raise KeyboardInterrupt if swept.code is Exit.INTERRUPTED else UserError(swept.stopped)
        outcome = baselines.compare(before, found, allowed)
        if outcome.decided:
            break
    return outcome


def _told(outcome: Outcome, allowed: float) -> str:
    before = outcome.before
    name = f"{before.scenario} {before.protocol}"
    same = "the very same runs, " if outcome.verdict == "same" else ""
    lines = [f"{LABELS[outcome.verdict]} {name}: {same}{outcome.seeds} seeds"]
    words = {"worse": f"worse, allowed {allowed:+.0%}", "open": "not decided", "better": "better"}
    lines += [
        f"        {each} ({words.get(each.decision, 'within what is allowed')})" for each in outcome.changes
    ]
    for seed, why in list(outcome.regressed_seeds.items())[:3]:
        lines.append(f"        seed {seed} passed before and does not now: {why}")
        lines.append(f"          replay: {outcome.configuration.replay(seed)}")
    if before.not_passed:
        failing = f"{len(before.not_passed)} of its {before.seeds} seeds did not pass"
        lines.append(f"        note: when the baseline was saved, {failing}; they may fail here too")
    if outcome.verdict == "inconclusive":
        lines.append(f"        {_advice(outcome, allowed)}")
    return "\n".join(lines) + "\n"


def _advice(outcome: Outcome, allowed: float) -> str:
    """Return why a check is inconclusive, and what would decide it."""
    if any(each.after is None for each in outcome.changes):
        return "A metric of the baseline is no longer measured. If that is intended, save the baseline again."
    doubt = f"These runs cannot rule out a change beyond {allowed:+.0%}."
    if outcome.seeds < outcome.before.seeds:
        return f"{doubt} Leave out --seeds to use all {outcome.before.seeds}."
    return f"{doubt} Save the baseline of the old version with --seeds {max(len(SEEDS), 4 * outcome.seeds)}."


def _as_dict(outcome: Outcome) -> dict[str, Any]:
    before = outcome.before
    return {
        "scenario": before.scenario,
        "protocol": before.protocol,
        "seeds": outcome.seeds,
        "verdict": outcome.verdict,
        "changes": [
            {
                "metric": each.metric,
                "before": each.before,
                "after": each.after,
                "change": each.change,
                "interval": [each.least, each.most],
                "decision": each.decision,
            }
            for each in outcome.changes
        ],
        "regressed_seeds": [
            {"seed": seed, "reason": why, "replay": outcome.configuration.replay(seed)}
            for seed, why in outcome.regressed_seeds.items()
        ],
    }
