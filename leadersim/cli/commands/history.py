"""`history`: whether recorded histories, of real or simulated systems, are linearizable."""

from __future__ import annotations

import json
import time
from pathlib import Path

import click

from analysis import linearizability
from analysis.linearizability import Budget, Check, Conventions, History, HistoryError, conventions_from
from leadersim.cli.output.console import Exit, color_option, printable, read_duration, say, worst
from sim.errors import UserError


@click.command()
@click.argument("path", metavar="FILE.jsonl", type=click.Path(path_type=Path))
@click.option("--json", "as_json", is_flag=True, help="Print an object per line: id, verdict, seconds.")
@click.option(
    "--budget", metavar="TIME", type=read_duration, default="60s", show_default=True,
    help="Per history; when it runs out, the verdict is unknown.",
)  # fmt: skip
@click.option(
    "--configurations", metavar="N", type=click.IntRange(min=1), default=3_000_000, show_default=True,
    help="Keep so many in memory at most, of about 300 bytes; after that, the verdict is unknown.",
)  # fmt: skip
@click.option("--model", metavar="M", help=f"{', '.join(linearizability.MODELS)}; for all lines.")
@click.option(
    "--conventions", metavar="C",
    help="porcupine, knossos, or any of failed=observed|dropped, nil-reads=absence|legal, "
    "unknown=open|interval, initial=JSON, separated by commas (default: as the operations suggest).",
)  # fmt: skip
@click.option("--explain", is_flag=True, help="Draw on stderr where each history stops being linearizable.")
@color_option
def history(
    path: Path,
    as_json: bool,
    budget: int,
    configurations: int,
    model: str | None,
    conventions: str | None,
    explain: bool,
) -> Exit:
    """Say of each history in a file, one a line, whether it is linearizable: `linearizable`, `not`, or
    `unknown` if the budget ran out.

    Exit codes: 1 if a verdict contradicts what the line itself says under `linearizable`; otherwise 3 if
    one is unknown; otherwise 0.
    """
    if not budget:
        raise click.BadParameter("found '0s', expected more than nothing", param_hint="'--budget'")
    try:
        asked = None if conventions is None else linearizability.conventions_from(conventions)
        histories = _read(path, model, asked or linearizability.PORCUPINE)
    except HistoryError as error:
        raise UserError(str(error)) from None
    chosen = asked or linearizability.infer_conventions(histories)
    width = max((len(each.id) for each in histories), default=2)
    if not as_json:
        _print_row("id", width, "verdict", "seconds", "")
    codes = []
    for each in histories:
        started = time.monotonic()
        limits = Budget(configurations, budget / 1e9, time.monotonic)
        try:
            found = linearizability.check(each, chosen, limits)
            code, remark = _judge(each, found)
            if asked is None and found.verdict == "not":
                remark = "; ".join(filter(None, (remark, _otherwise(each, chosen, limits))))
        except HistoryError as error:  # an unknown model: the other histories can be checked
            found, code, remark = Check("unknown", 0), Exit.INCONCLUSIVE, str(error)
        seconds = time.monotonic() - started
        if as_json:
            line = {"id": each.id, "verdict": found.verdict, "seconds": round(seconds, 6)}
            line |= {"remark": remark} if remark else {}
            print(json.dumps(line), flush=True)
        else:
            _print_row(each.id, width, found.verdict, f"{seconds:.3f}", remark)
        if explain and found.violation is not None:
            say(f"{each.id}: {linearizability.draw(found.violation)}")
        codes.append(code)
    return worst(codes)


def _read(path: Path, model: str | None, conventions: Conventions) -> list[History]:
    try:
        with path.open(encoding="utf-8") as file:
            lines = linearizability.read_histories(file, str(path), model, conventions)
    except OSError as error:
        raise UserError(f"{path}: {error.strerror or error}") from None
    except UnicodeDecodeError as error:
        raise UserError(f"{path}: not UTF-8: {error.reason} at byte {error.start}") from None
    return [line.history for line in lines]


def _judge(history: History, found: Check) -> tuple[Exit, str]:
    """Return the exit code of a verdict, and what to say of it: whether it contradicts the file."""
    if found.verdict == "unknown":
        return Exit.INCONCLUSIVE, f"out of {found.reason}"
    claimed = history.linearizable
    if claimed is None or claimed == (found.verdict == "linearizable"):
        return Exit.PASS, ""
    return Exit.FAIL, f"the file says {'linearizable' if claimed else 'not'}"


def _otherwise(history: History, chosen: Conventions, limits: Budget) -> str:
    """Return what to say of a violation that is one only as the conventions were guessed."""
    other = linearizability.alternative_conventions(history, chosen)
    if not other or linearizability.check(history, conventions_from(other), limits).verdict == "not":
        return ""
    return f"none as {other} logs it: --conventions {other}"


def _print_row(name: str, width: int, verdict: str, seconds: str, remark: str) -> None:
    """Print a row as soon as it is there."""
    print(f"{printable(name):<{width}}  {verdict:<12}  {seconds:>8}  {remark}".rstrip(), flush=True)
