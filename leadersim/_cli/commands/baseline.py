"""`leadersim run --save-baseline` records the metrics of scenarios; `--baseline` checks for regressions."""

from __future__ import annotations

import os
import sys
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any

from leadersim import _replay_command as replay_command
from leadersim._cli.options import Request
from leadersim._cli.output.console import Exit, json_of, say, warn, worst
from leadersim._cli.sweep_runner import Sweep
from leadersim._sweeps import baseline as baselines
from leadersim._sweeps.baseline import Collected, Outcome, Recorded
from sim.errors import UserError
from sim.file_kinds import FileKind, mismatch
from sim.files import check_writable

SEEDS = range(400)
COMPARED = ("digest", *baselines.PROBLEMS)
CENSORED = "is not compared, because it is censored in runs of the baseline that ended without a leader"
EXIT_CODES = {"worse": Exit.FAIL, "inconclusive": Exit.INCONCLUSIVE, "same": Exit.PASS, "ok": Exit.PASS}
LABELS = {"worse": "WORSE", "inconclusive": "INCONCLUSIVE", "same": "ok   ", "ok": "ok   "}


def save(request: Request, out: Path) -> Exit:
    """Run the scenarios under many seeds, and write a baseline file that is short enough to review."""
    seeds = _from_zero(request.seeds or SEEDS)
    check_writable(out)
    names = baselines.DEFAULT_METRICS
    sweep = Sweep(replace(request, seeds=seeds))
    checkpoints = baselines.looks(len(seeds))
    collected = {
        configuration.key: Collected(configuration, names, checkpoints)
        for configuration in sweep.plan.configurations
    }
    sweep.run((*COMPARED, *names), lambda configuration, rows: collected[configuration.key].add(rows))
    if sweep.stopped:
        warn(f"{sweep.stopped}; {out} was not written")
        return sweep.code
    baselines.write(out, [Recorded.of(entry, request.overrides) for entry in collected.values()])
    for entry in collected.values():
        if entry.not_passed:
            warn(f"{entry.configuration.label}: {len(entry.not_passed)} of {entry.runs} seeds do not pass")
        for name in sorted(entry.censored):
            warn(f"{entry.configuration.label}: {name} {CENSORED}")
    scenarios = "1 scenario" if len(collected) == 1 else f"{len(collected)} scenarios"
    say(f"wrote {out}: {scenarios}, {len(seeds)} seeds each")
    return Exit.PASS


def _from_zero(seeds: range) -> range:
    if seeds.start:
        raise UserError("the seeds of a baseline start at 0; use --seeds N")
    return seeds


# Checking -----------------------------------------------------------------------------------------


def check(request: Request, file: Path, allow: float) -> Exit:
    """Rerun the scenarios of a baseline under the same seeds. Fail if a metric or a verdict has regressed.

    The test is sequential. It can stop after 50 seeds if the runs are identical to the baseline's, or if a
    change is far beyond `allow`.
    """
    if request.protocols or request.overrides or request.vary:
        raise UserError(f"{file} says which protocols and settings to run; leave them out")
    if wrong := mismatch(file, FileKind.BASELINE):
        raise UserError(f"{file}: {wrong}")
    recorded = _wanted(baselines.read(file), request.paths, file)
    if not request.paths and request.trusted is not True:
        _check_sources(recorded, file)
    max_seeds = len(_from_zero(request.seeds)) if request.seeds else baselines.SEEDS_MAX
    outcomes: list[Outcome] = []
    try:
        for before in recorded:
            outcomes.append(outcome := _outcome(before, min(max_seeds, before.seeds), allow, request))
            if not request.as_json and not (request.quiet and EXIT_CODES[outcome.verdict] is Exit.PASS):
                sys.stdout.write(_describe(outcome, allow))
                sys.stdout.flush()
    finally:  # an interrupted check still reports the scenarios that it has finished
        if request.as_json and outcomes:
            sys.stdout.write(json_of([_as_dict(outcome) for outcome in outcomes]))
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
    """Return the entries of the baseline for the named scenarios, or all entries if none is named."""
    from sim.scenario import find

    if not recorded:
        raise UserError(f"{file} has no scenarios; save it again with --save-baseline")
    if not paths:
        return recorded
    sources = [replay_command.shortest(path) for path in find(paths)]
    missing = set(sources) - {entry.source for entry in recorded}
    if missing:
        raise UserError(f"{min(missing)} is not in {file}; save it again with --save-baseline")
    return [entry for entry in recorded if entry.source in sources]


def _outcome(before: Recorded, seeds: int, allowed: float, original: Request) -> Outcome:
    """Run one scenario in growing batches of seeds until the comparison is decided."""
    checkpoints = baselines.looks(seeds)
    request = replace(
        original,
        paths=(before.source,),
        seeds=range(seeds),
        protocols=(before.protocol,),
        overrides=before.overrides,
    )
    sweep = Sweep(request)
    (configuration,) = sweep.plan.configurations
    if baselines.text_digest(configuration.text) != before.text_digest:
        warn(f"{before.source} has changed since the baseline was saved; if that is intended, save it again")
    collected = Collected(configuration, before.metrics, checkpoints)
    for since, upto in pairwise([0, *checkpoints]):
        sweep.plan = replace(sweep.plan, seeds=range(since, upto))
        sweep.run((*COMPARED, *before.metrics), lambda _, rows: collected.add(rows))
        if sweep.stopped:
            raise KeyboardInterrupt if sweep.code is Exit.INTERRUPTED else UserError(sweep.stopped)
        outcome = baselines.compare(before, collected, allowed)
        if outcome.decided:
            break
    return outcome


def _describe(outcome: Outcome, allowed: float) -> str:
    before = outcome.before
    name = f"{before.scenario} {before.protocol}"
    same = "identical runs, " if outcome.verdict == "same" else ""
    lines = [f"{LABELS[outcome.verdict]} {name}: {same}{outcome.seeds} seeds"]
    words = {"worse": f"worse, allowed {allowed:+.0%}", "open": "not decided", "better": "better"}
    lines += [
        f"        {change} ({words.get(change.decision, 'within what is allowed')})"
        for change in outcome.changes
    ]
    for seed, why in list(outcome.regressed_seeds.items())[:3]:
        lines.append(f"        seed {seed} has regressed: {why}")
        lines.append(f"          replay: {outcome.configuration.replay(seed)}")
    lines += [f"        note: {name} {CENSORED}" for name in before.censored]
    if before.not_passed:
        failing = f"{len(before.not_passed)} of its {before.seeds} seeds did not pass"
        lines.append(f"        note: when the baseline was saved, {failing}; they may fail here too")
    if outcome.verdict == "inconclusive":
        lines.append(f"        {_advice(outcome, allowed)}")
    return "\n".join(lines) + "\n"


def _advice(outcome: Outcome, allowed: float) -> str:
    """Return why a check is inconclusive, and what would decide it."""
    if any(change.after is None for change in outcome.changes):
        return "A metric is censored or no longer measured. If that is intended, save the baseline again."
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
        "not_compared": before.censored,
        "changes": [
            {
                "metric": change.metric,
                "before": change.before,
                "after": change.after,
                "change": change.change,
                "interval": [change.low, change.high],
                "decision": change.decision,
            }
            for change in outcome.changes
        ],
        "regressed_seeds": [
            {"seed": seed, "reason": why, "replay": outcome.configuration.replay(seed)}
            for seed, why in outcome.regressed_seeds.items()
        ],
    }
