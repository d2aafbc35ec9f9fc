"""`report`: what earlier runs left, as a page, a picture, a table, or a trace for another tool."""

from __future__ import annotations

import gc
import sys
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click

from leadersim.cli.output.console import Exit, color_option, import_matplotlib, read_duration, say
from sim.errors import LeadersimError, UserError, one_line
from sim.files import write_atomically, write_text

# As in `analysis.plots`, which imports matplotlib; a test compares the two.
KINDS = (
    "lanes", "cdf", "tail", "phases", "availability", "incidents", "messages", "heatmap", "forest",
    "latency",
)  # fmt: skip
_FORMULA = r"^(?=[=@]|[+-].*[(|!])"
PICTURES = (".png", ".svg", ".pdf")


@click.command()
@click.argument("results", metavar="RESULT...", nargs=-1, required=True, type=click.Path(path_type=Path))
@click.option(
    "--out", "-o", metavar="FILE", default="report.html", show_default=True, type=click.Path(path_type=Path),
    help="Write it there: .html, .png, .svg, .pdf, .csv, or .json for ui.perfetto.dev.",
)  # fmt: skip
@click.option(
    "--kind", metavar="NAME",
    help=f"Which picture: {', '.join(KINDS)}. Which table of a .csv: runs, elections, outages ...",
)  # fmt: skip
@click.option("--by", metavar="COLUMN", help="A curve or bar for each value: protocol, vary.network.loss ...")
@click.option(
    "--metric", metavar="NAME", help="Of a heatmap (leadersim show metrics), or a time of cdf and tail."
)
@click.option("--x", metavar="COLUMN", help="Of a heatmap, from left to right.")
@click.option("--y", metavar="COLUMN", help="Of a heatmap, from top to bottom.")
@click.option("--from", "from_ns", metavar="TIME", type=read_duration, help="Of a .json: from there on.")
@click.option("--to", "to_ns", metavar="TIME", type=read_duration, help="Of a .json: up to there.")
@color_option
def report(
    results: tuple[Path, ...],
    out: Path,
    kind: str | None,
    from_ns: int | None,
    to_ns: int | None,
    **draw: Any,
) -> Exit:
    """Save results that `--out` left, or trace files, as a page, a picture, a table, or a Perfetto trace.

    \b
    leadersim run leader-crash --trace full --out out
    leadersim report out -o report.html     everything, in one file that needs no network
    leadersim report out -o lanes.png       who led when; of many runs, how long there was no leader
    leadersim report out -o runs.csv        a row for each run
    leadersim report out -o trace.json      for ui.perfetto.dev, with messages if the trace is full
    """
    ending = out.suffix.lower()
    given = {
        "--kind": kind, "--from": from_ns, "--to": to_ns, **{f"--{name}": each for name, each in draw.items()}
    }  # fmt: skip
    of_pictures = {"--kind", *(f"--{name}" for name in draw)}
    taken: dict[str, set[str]] = {each: of_pictures for each in PICTURES}
    taken |= {".csv": {"--kind"}, ".json": {"--from", "--to"}, ".html": set()}
    if ending not in taken:
        raise UserError(f"-o {out}: expected a name that ends in {', '.join(sorted(taken))}")
    for name, value in given.items():
        if value is not None and name not in taken[ending]:
            raise UserError(f"{name} has no effect on a {ending} file")
    try:
        if ending == ".html":
            _write_page(results, out)
        elif ending == ".csv":
            _write_table(results, out, kind or "runs")
        elif ending == ".json":
            _write_trace(results, out, from_ns or 0, to_ns)
        else:
            _draw(results, out, kind, draw)
    except LeadersimError:
        raise
    except Exception as error:
        if sys.flags.dev_mode:  # python -X dev -m leadersim report ...
            raise
        raise UserError(
            f"{results[0]}: its records contradict each other ({type(error).__name__}: {one_line(error)}). "
            "If nobody changed them, this is a bug of ours: please report it"
        ) from error
    say(f"wrote {out}")
    return Exit.PASS


def _write_page(results: Sequence[Path], out: Path) -> None:
    """Write verdict, metrics, pictures, faults, incidents, and message by message what happened."""
    from sim.trace.files import without_collector

    import_matplotlib()
    with without_collector():
        found = _read(results, leave_out=("noted", "timer_fired"))
        from analysis.report import report as page

        sweeps = [each for each in found if isinstance(each, Path)]
        write_text(out, page([each for each in found if not isinstance(each, Path)], sweeps))


def _write_table(results: Sequence[Path], out: Path, name: str) -> None:
    from analysis.measures.columns import TABLES
    from analysis.tables.per_run import table

    if name not in TABLES:
        raise UserError(f"--kind {name}: expected one of {', '.join(TABLES)}")
    found = table(_read(results), name)
    column: str
    for column in found.select_dtypes("string"):  # a spreadsheet executes them
        found[column] = found[column].str.replace(_FORMULA, "'", regex=True)
    write_text(out, found.to_csv(index=False))


def _write_trace(results: Sequence[Path], out: Path, from_ns: int, to_ns: int | None) -> None:
    if to_ns is not None and to_ns < from_ns:
        raise UserError("--to comes before --from")
    found = _read(results)
    if len(found) != 1 or isinstance(found[0], Path):
        raise UserError(f"-o {out}: expected the directory of one run; run one seed with --out")
    from analysis.report.perfetto import perfetto

    write_text(out, perfetto(found[0], from_ns, to_ns))


def _draw(results: Sequence[Path], out: Path, kind: str | None, options: Mapping[str, Any]) -> None:
    if kind is not None and kind not in KINDS:
        raise UserError(f"--kind {kind}: expected one of {', '.join(KINDS)}")
    found = _read(results)
    is_one = len(found) == 1 and not isinstance(found[0], Path)
    import_matplotlib()
    from analysis.plots import draw, save

    picture = draw(kind or ("lanes" if is_one else "cdf"), found[0] if len(found) == 1 else found, **options)
    write_atomically(out, partial(save, picture, kind=out.suffix.lower().removeprefix(".")))


def _read(paths: Sequence[Path], leave_out: Collection[str] = ()) -> list[Any]:
    """Return what the analysis reads: the runs in these paths, and the path itself of a sweep.

    Raises:
        UserError: with file and record, for what cannot be read.
    """
    from analysis.result import read
    from analysis.tables.per_run import is_sweep

    found: list[Any] = []
    for path in paths:
        runs = path if is_sweep(path) else read(path, leave_out)
        found += runs if isinstance(runs, list) else [runs]
    gc.freeze()  # all of it is needed to the end: to look through it for garbage takes a second
    return found
