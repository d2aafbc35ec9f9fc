"""`tune`: try settings, and say which is the best of those that always pass."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any

import click

from analysis.confidence import FEWEST_FOR_A_MEAN, share
from leadersim.cli.commands.compare import is_slower, measure, several_screen, typical_goal, unfit
from leadersim.cli.options import Request, need_paths, request_options
from leadersim.cli.output.console import Exit, json_of, known_metric
from leadersim.cli.output.wording import FENCE_IT, phrase, wrapped
from leadersim.diagnosis.mitigations import fence
from leadersim.sweeps.grid import Refused, settings
from leadersim.sweeps.summary import Summary
from sim.errors import UserError


@click.command()
@click.option(
    "--minimise", "--minimize", "goal", metavar="METRIC", type=known_metric, default="downtime",
    show_default=True, help="What should be small.",
)  # fmt: skip
@request_options
def tune(goal: str, **flags: Any) -> Exit:
    """Run a scenario with every combination of the varied values, and name the best that always passes.

    \b
    leadersim tune leader-crash --vary "protocol.election_timeout=[100ms,200ms],[150ms,300ms]"

    The best has the least time without a leader, per run. What a setting must keep stands under `expect:` in
    the scenario, or behind --set "expect.stale_writes=0". A recommendation needs 100 runs.
    """
    request = Request.of(**flags)
    need_paths(request)
    if not request.vary:
        raise click.UsageError("expected what to try: --vary KEY=V,V", click.get_current_context())
    refused: list[Refused] = []
    found = measure(request, goal=goal, refused=refused)
    if len({each.configuration.scenario for each in found.impacts}) > 1:
        raise UserError(f"{request.paths[0]}: expected one scenario, found several")
    code, answer, best = _advice(found.impacts)
    if found.swept.stopped:
        code, answer, best = found.swept.code, "Not finished: no recommendation.", None
    if request.as_json:
        told = {
            "minimise": goal,
            "best": best and best.configuration.varied,
            "refused": [*map(_as_dict, refused)],
        }
        sys.stdout.write(json_of(found.as_dict() | told))
    elif found.is_shown:
        marks = {found.impacts.index(best): "<- use this"} if best else {}
        sys.stdout.write(f"{answer}\n\n{several_screen(found.impacts, marks)}\n")
        sys.stdout.writelines(f"Refused: {', '.join(settings(each[1]))}: {each[2]}\n" for each in refused)
        sys.stdout.write(_limits(best) if best else "")
    ended = found.close() if found.swept.stopped or found.swept.code is Exit.OUR_BUG else code
    return ended


def _advice(tried: Sequence[Summary]) -> tuple[Exit, str, Summary | None]:
    """Return the exit code, the answer, and the setting to use, if the runs can tell."""
    fit = [each for each in tried if each.is_comparable]
    safe = [each for each in fit if each.verdicts["pass"] == each.runs]
    runs = tried[0].runs
    if not fit:
        return Exit.INCONCLUSIVE, unfit(tried[0], _named(tried[0])), None
    if not safe:
        answer = f"No setting passes in all {runs} runs."
        if any(each.affected["stale_writes"] for each in fit) and any(fence(fit[0].configuration.load())):
            answer += f"\n{FENCE_IT}"
        return Exit.FAIL, answer, None
    if len(tried) > 1 and all(each.values.get(each.goal) == tried[0].values.get(each.goal) for each in tried):
        return Exit.PASS, "These settings make no difference.", None
    if runs < FEWEST_FOR_A_MEAN:
        return Exit.INCONCLUSIVE, f"Too few runs to recommend a setting: --seeds {FEWEST_FOR_A_MEAN}", None
    best = min(safe, key=typical_goal)
    alike = [each for each in safe if each is not best and not is_slower(each, best)]
    answer = f"Use {_named(best)}: the best that passed in all {runs} runs."
    if alike:
        answer += f"\nNot surely worse: {'; '.join(map(_named, alike))}."
    answer += "".join(f"\n{unfit(each, _named(each))}" for each in tried if not each.is_comparable)
    return Exit.PASS, answer, best


def _named(found: Summary) -> str:
    return ", ".join(
        f"{path.rpartition('.')[2]}={value}" for path, value in found.configuration.varied.items()
    )


def _limits(best: Summary) -> str:
    """Return for what the advice holds, and how sure it is."""
    most = share(0, best.runs).high or 0.0
    scenario = best.configuration.load()
    faults = [*map(phrase, scenario.written.get("faults", ()))]
    held = "; ".join(faults) if 0 < len(faults) <= 3 else "the faults of this scenario"
    text = f"Holds for: {held}."
    if any(fence(scenario)):
        text += f" Longer faults can still do damage. {FENCE_IT}"
    chance = f"0 of {best.runs} can still mean {most:.1%} of all runs."
    more = " For less than 1 %: --seeds 400" if most >= 0.01 else ""
    return f"{wrapped(text)}\n{chance}{more}\n"


def _as_dict(refused: Refused) -> dict[str, Any]:
    protocol, varied, reason = refused
    return {"protocol": protocol, "vary": varied, "reason": reason}
