"""`leadersim history`: check recorded histories of real or simulated systems for linearizability."""

from __future__ import annotations

import json
import time
from pathlib import Path

import click

from analysis import linearizability
from analysis.linearizability import Budget, Check, Conventions, History, HistoryError, conventions_from
from leadersim._cli.output.console import Exit, color_option, printable, read_duration, say, worst
from sim.errors import UserError


@click.command()
@click.argument("path", metavar="FILE.jsonl", type=click.Path(path_type=Path))
@click.option("--json", "as_json", is_flag=True, help="Print JSON Lines with id, verdict and seconds.")
@click.option(
    "--budget", metavar="TIME", type=read_duration, default="60s", show_default=True,
    help="Time limit per history. Beyond it, the verdict is unknown.",
)  # fmt: skip
@click.option(
    "--configurations", metavar="N", type=click.IntRange(min=1), default=3_000_000, show_default=True,
    help="Limit on search states, of about 300 bytes each. Beyond it, the verdict is unknown.",
)  # fmt: skip
@click.option(
    "--model", metavar="M", help=f"Data model of all histories: {', '.join(linearizability.MODELS)}."
)
@click.option(
    "--conventions", metavar="C",
    help="How to interpret operations: porcupine, knossos, or a comma-separated list of "
    "failed=observed|dropped, nil-reads=absence|legal, "
    "unknown=open|interval, initial=JSON. Default: guessed from the operations.",
)  # fmt: skip
@click.option("--explain", is_flag=True, help="Draw each counterexample on stderr.")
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
    """Check client histories for linearizability.

    The file has one history per line. The verdict for each is `linearizable`, `not`, or `unknown` if the
    time or memory budget ran out.

    The exit code is 1 if a verdict contradicts the `linearizable` field of its line, otherwise 3 if any
    verdict is unknown, otherwise 0.
    """
    if not budget:
        raise click.BadParameter("found '0s', expected a positive duration", param_hint="'--budget'")
    try:
        requested = None if conventions is None else linearizability.conventions_from(conventions)
        histories = _read(path, model, requested or linearizability.PORCUPINE)
    except HistoryError as error:
        raise UserError(str(error)) from None
    chosen = requested or linearizability.infer_conventions(histories)
    width = max((len(recorded.id) for recorded in histories), default=2)
    if not as_json:
        _print_row("id", width, "verdict", "seconds", "")
    codes = []
    for recorded in histories:
        started = time.monotonic()
        limits = Budget(configurations, budget / 1e9, time.monotonic)
        try:
            check = linearizability.check(recorded, chosen, limits)
            code, remark = _judge(recorded, check)
            if requested is None and check.verdict == "not":
                remark = "; ".join(filter(None, (remark, _otherwise(recorded, chosen, limits))))
        except HistoryError as error:  # an unknown model; continue with the other histories
            check, code, remark = Check("unknown", 0), Exit.INCONCLUSIVE, str(error)
        seconds = time.monotonic() - started
        if as_json:
            line = {"id": recorded.id, "verdict": check.verdict, "seconds": round(seconds, 6)}
            line |= {"remark": remark} if remark else {}
            print(json.dumps(line), flush=True)
        else:
            _print_row(recorded.id, width, check.verdict, f"{seconds:.3f}", remark)
        if explain and check.violation is not None:
            say(f"{recorded.id}: {linearizability.draw(check.violation)}")
        codes.append(code)
    return worst(codes)


def _read(path: Path, model: str | None, conventions: Conventions) -> list[History]:
    try:
        with path.open(encoding="utf-8") as file:
            return linearizability.read_histories(file, str(path), model, conventions)
    except OSError as error:
        raise UserError(f"{path}: {error.strerror or error}") from None
    except UnicodeDecodeError as error:
        raise UserError(f"{path}: not UTF-8: {error.reason} at byte {error.start}") from None


def _judge(history: History, check: Check) -> tuple[Exit, str]:
    """Return the exit code for a verdict, and a remark if it is unknown or contradicts the file."""
    if check.verdict == "unknown":
        return Exit.INCONCLUSIVE, f"out of {check.reason}"
    claimed = history.linearizable
    if claimed is None or claimed == (check.verdict == "linearizable"):
        return Exit.PASS, ""
    return Exit.FAIL, f"the file says {'linearizable' if claimed else 'not'}"


def _otherwise(history: History, chosen: Conventions, limits: Budget) -> str:
    """Return a hint if the violation disappears under other conventions than the guessed ones."""
    other = linearizability.alternative_conventions(history, chosen)
    if not other or linearizability.check(history, conventions_from(other), limits).verdict == "not":
        return ""
    return f"none as {other} logs it: --conventions {other}"


def _print_row(name: str, width: int, verdict: str, seconds: str, remark: str) -> None:
    """Print a row and flush it, because the next check may take long."""
    print(f"{printable(name):<{width}}  {verdict:<12}  {seconds:>8}  {remark}".rstrip(), flush=True)
