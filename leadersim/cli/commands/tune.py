"""`leadersim tune`: a grid search for the best setting among those that pass under every seed."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any

import click

from analysis.confidence import FEWEST_FOR_A_MEAN, proportion
from leadersim.cli.options import Request, need_paths, request_options
from leadersim.cli.output.console import Exit, json_of, known_metric
from leadersim.cli.output.sweep_summary import comparison_table, is_slower, mean_goal, why_not_comparable
from leadersim.cli.output.wording import FENCE_IT, phrase, wrapped
from leadersim.cli.sweep_runner import measure
from leadersim.diagnosis.mitigations import fence
from leadersim.sweeps.grid import Refused, settings
from leadersim.sweeps.summary import Summary
from sim.errors import UserError


@click.command()
@click.option(
    "--minimise", "--minimize", "goal", metavar="METRIC", type=known_metric, default="downtime",
    show_default=True, help="The metric whose mean is minimised.",
)  # fmt: skip
@request_options
def tune(goal: str, **flags: Any) -> Exit:
    """Search a grid of settings, and recommend the best one that passes in every run.

    \b
    leadersim tune leader-crash --vary "protocol.election_timeout=[100ms,200ms],[150ms,300ms]"

    By default the best setting is the one with the least downtime per run. State constraints under `expect:`
    in the scenario, or with --set "expect.stale_writes=0". A recommendation needs at least 100 seeds.
    """
    request = Request.of(**flags)
    need_paths(request)
    if not request.vary:
        raise click.UsageError("expected the values to try: --vary KEY=V,V", click.get_current_context())
    refused: list[Refused] = []
    outcome = measure(request, goal=goal, refused=refused)
    if len({summary.configuration.scenario for summary in outcome.summaries}) > 1:
        raise UserError(f"{request.paths[0]}: expected one scenario, found several")
    code, answer, best = _advice(outcome.summaries)
    if outcome.sweep.stopped:
        code, answer, best = outcome.sweep.code, "Not finished: no recommendation.", None
    if request.as_json:
        advice = {
            "minimise": goal,
            "best": best and best.configuration.varied,
            "refused": [*map(_as_dict, refused)],
        }
        sys.stdout.write(json_of(outcome.as_dict() | advice))
    elif outcome.is_shown:
        marks = {outcome.summaries.index(best): "<- use this"} if best else {}
        sys.stdout.write(f"{answer}\n\n{comparison_table(outcome.summaries, marks)}\n")
        sys.stdout.writelines(
            f"Refused: {', '.join(settings(varied))}: {why}\n" for _, varied, why in refused
        )
        sys.stdout.write(_limits(best) if best else "")
    return outcome.close() if outcome.sweep.stopped or outcome.sweep.code is Exit.OUR_BUG else code


def _advice(tried: Sequence[Summary]) -> tuple[Exit, str, Summary | None]:
    """Return the exit code, the conclusion, and the recommended configuration if the data support one."""
    comparable = [summary for summary in tried if summary.is_comparable]
    passing = [summary for summary in comparable if summary.verdicts["pass"] == summary.runs]
    runs = tried[0].runs
    if not comparable:
        return Exit.INCONCLUSIVE, why_not_comparable(tried[0], _named(tried[0])), None
    if not passing:
        answer = f"No setting passes in all {runs} runs."
        if any(summary.affected["stale_writes"] for summary in comparable) and any(
            fence(comparable[0].configuration.load())
        ):
            answer += f"\n{FENCE_IT}"
        return Exit.FAIL, answer, None
    if len(tried) > 1 and all(
        summary.values.get(summary.goal) == tried[0].values.get(summary.goal) for summary in tried
    ):
        return Exit.PASS, "These settings make no difference.", None
    if runs < FEWEST_FOR_A_MEAN:
        return Exit.INCONCLUSIVE, f"Too few runs to recommend a setting: --seeds {FEWEST_FOR_A_MEAN}", None
    best = min(passing, key=mean_goal)
    tied = [summary for summary in passing if summary is not best and not is_slower(summary, best)]
    answer = f"Use {_named(best)}: the best that passed in all {runs} runs."
    if tied:
        answer += f"\nNot significantly worse: {'; '.join(map(_named, tied))}."
    answer += "".join(
        f"\n{why_not_comparable(summary, _named(summary))}" for summary in tried if not summary.is_comparable
    )
    return Exit.PASS, answer, best


def _named(summary: Summary) -> str:
    return ", ".join(
        f"{path.rpartition('.')[2]}={value}" for path, value in summary.configuration.varied.items()
    )


def _limits(best: Summary) -> str:
    """Return the faults for which the recommendation holds, and an upper limit on its failure rate."""
    upper_limit = proportion(0, best.runs).high or 0.0
    scenario = best.configuration.load()
    faults = [*map(phrase, scenario.written.get("faults", ()))]
    held = "; ".join(faults) if 0 < len(faults) <= 3 else "the faults of this scenario"
    text = f"Holds for: {held}."
    if any(fence(scenario)):
        text += f" Longer faults can still cause anomalies. {FENCE_IT}"
    chance = f"0 of {best.runs} can still mean {upper_limit:.1%} of all runs."
    more = " For less than 1 %: --seeds 400" if upper_limit >= 0.01 else ""
    return f"{wrapped(text)}\n{chance}{more}\n"


def _as_dict(refused: Refused) -> dict[str, Any]:
    protocol, varied, reason = refused
    return {"protocol": protocol, "vary": varied, "reason": reason}
