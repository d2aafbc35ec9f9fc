"""`leadersim year`: estimate downtime, split brain and anomalies per year, and compare mitigations."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from threading import Event, Thread
from typing import TYPE_CHECKING, Any

import click

from leadersim.cli.options import Request
from leadersim.cli.output.console import (
    Exit,
    color_option,
    columns,
    current_look,
    json_of,
    read_percentage,
    warn,
)
from leadersim.cli.output.progress import Progress
from leadersim.runner.replay_command import flags, quoted, shortest
from leadersim.wording import wrapped
from sim.errors import UserError
from sim.files import check_writable, write_text

if TYPE_CHECKING:
    from leadersim.annual import Year
    from leadersim.annual.estimator import Change, Yearly
    from leadersim.diagnosis.mitigations import Mitigation
    from leadersim.sweeps.store import Row

LABELS = {
    # Estimate -> the label of its row, and its name in a sentence.
    "failovers": ("failovers", "failovers"),
    "downtime": ("without a leader", "time without a leader"),
    "split_brain_incidents": ("split brains", "split-brain incidents"),
    "split_brain_time": ("split-brain time", "split-brain time"),
    "stale_writes": ("stale writes", "stale writes"),
    "lost_writes": ("lost writes", "lost writes"),
}
SHORT = {"downtime": "no leader", "split_brain_time": "split brain"}
DURATIONS = ("downtime", "split_brain_time")
CAUSE_WIDTH = 14
HALVED, ENDED = -0.45, -0.99
COINCIDENCE_THRESHOLD = 0.1


@click.command()
@click.argument("path", metavar="SCENARIO")
@click.option(
    "--relative-error", type=read_percentage, metavar="PERCENT", default="10%", show_default=True,
    help="Target half-width of the 95 % confidence intervals, relative to the mean.",
)  # fmt: skip
@click.option("--halve", is_flag=True, help="Compare single-setting mitigations on the same incidents.")
@click.option("--show", metavar="worst|N", help="Write the worst incident, or incident N, as a scenario.")
@click.option(
    "--max-incidents", type=click.IntRange(min=1), metavar="N", default=3000, show_default=True,
    help="Stop after about N incidents, even if the target is not reached.",
)  # fmt: skip
@click.option(
    "--set", "overrides", metavar="K=V", multiple=True,
    help="Override a value of the scenario: --set network.loss=5%. May be repeated.",
)  # fmt: skip
@click.option("--protocol", metavar="NAME", help="Use another protocol. mine:SPEC loads SPEC from mine.py.")
@click.option(
    "--out", "-o", metavar="FILE", type=click.Path(path_type=Path), help="The file that --show writes."
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Show no progress.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Number of processes. Default: one per core."
)  # fmt: skip
@click.option("--trust", is_flag=True, help="Allow the scenario to import code and read any file.")
@color_option
def year(
    path: str,
    relative_error: float,
    halve: bool,
    show: str | None,
    max_incidents: int,
    overrides: tuple[str, ...],
    protocol: str | None,
    out: Path | None,
    as_json: bool,
    quiet: bool,
    jobs: int | None,
    trust: bool,
) -> Exit:
    """Estimate downtime, split brain and anomalies per year from fault rates.

    \b
    leadersim year frozen-vms
    leadersim year my.yaml --halve
    leadersim year my.yaml --show worst

    Each fault needs a rate, such as `rate: 24/year` or `seen: 4 in 18 months`. Only the incidents are
    simulated, until the confidence intervals are narrow enough. Faults are assumed to be independent.
    """
    from leadersim.annual import Year
    from leadersim.loading import load
    from sim.scenario import find

    if not 0 < relative_error <= 1:
        raise click.BadParameter("expected a percentage such as 10%", param_hint="--relative-error")
    protocols = (protocol,) if protocol else ()
    request = Request.of(None, None, trust, paths=(path,), protocols=protocols, overrides=overrides, vary=())
    (file,) = find([path])[:1]
    scenario = load(file, overrides, protocol, trusted=request.trusted)
    if out is not None:
        if show is None:
            raise UserError("--out has no effect without --show")
        check_writable(out)
    estimate = Year(scenario, jobs, _bar(quiet))
    if show is not None and show != "worst":
        return _write(estimate, _number(show), out)
    if show is not None:
        estimate.simulate(relative_error, max_incidents)
        return _write(estimate, estimate.worst()["seed"], out)
    changes = flags(protocol, overrides, scenario.needs_trust)
    command = quoted(["leadersim", "year", shortest(path), *changes])
    code, tried = Exit.PASS, None
    try:
        estimate.simulate(relative_error, max_incidents)
        tried = _compare_mitigations(estimate) if halve else None
    except KeyboardInterrupt:
        if not estimate.has_figures:
            raise
        warn(f"interrupted; these are the figures of the {len(estimate.rows)} incidents so far")
        code = Exit.INTERRUPTED
    if as_json:
        sys.stdout.write(json_of(_as_dict(estimate, tried or [])))
    elif tried is not None:
        sys.stdout.write(halve_screen(estimate, tried, command))
    else:
        sys.stdout.write(screen(estimate, relative_error, command))
    return code


def _compare_mitigations(estimate: Year) -> list[tuple[Mitigation, dict[str, Change | None]]]:
    listed = estimate.mitigations()
    return list(zip(listed, estimate.compare([mitigation.setting for mitigation in listed]), strict=True))


def _bar(quiet: bool) -> Callable[[str, Callable[[], float]], Any]:
    """Return a context manager factory that shows the progress of a batch of incidents on a terminal."""

    @contextmanager
    def watched(label: str, fraction: Callable[[], float]) -> Iterator[None]:
        total, finished = int(label.split()[0]), Event()
        with Progress(total, quiet) as progress:

            def follow() -> None:
                done = 0
                while not finished.wait(0.2):
                    now = round(fraction() * total)
                    progress.advance(now - done)
                    done = now

            thread = Thread(target=follow, daemon=True)
            thread.start()
            try:
                yield
            finally:
                finished.set()
                thread.join()

    return watched


# Estimates ------------------------------------------------------------------------------------------


def screen(estimate: Year, relative_error: float, command: str) -> str:
    """Return the summary of a year: the conclusions, a row per estimate, and the caveats."""
    seen = [figure for figure in estimate.figures.values() if figure.hits]
    text = "".join(f"{line}\n" for line in answer(estimate))
    if seen:
        rows = [
            (
                _label(figure.name),
                amount(figure.name, figure.mean),
                between(figure.name, figure.low, figure.high),
                between(figure.name, *estimate.prediction_intervals[figure.name]),
                _cause(figure),
            )
            for figure in seen
        ]
        head = ("in a year", "mean", "95 % confidence", "90 % of years", "mostly from")
        text += "\n" + columns(head, rows, current_look())
    text += "\n" + "".join(f"{wrapped(line)}\n" for line in _caveats(estimate, seen, relative_error))
    return text + (f"Which setting helps: {command} --halve\n" if seen else "")


def answer(estimate: Year) -> Iterator[str]:
    """Yield the conclusions: split brain, anomalies and downtime."""
    figures = estimate.figures
    split_brain, stale, lost = (
        figures[name] for name in ("split_brain_incidents", "stale_writes", "lost_writes")
    )
    if split_brain.hits:
        duration = amount("split_brain_time", figures["split_brain_time"].mean)
        yield f"Split brain occurs {often(split_brain.mean)}, for {duration} in all."
    writes = [
        f"{amount(figure.name, figure.mean)} {_noun(figure.name)}" for figure in (stale, lost) if figure.hits
    ]
    if writes:
        yield f"That makes {' and '.join(writes)} a year."
    anomalies = [figures[name] for name in estimate.incidents.anomalies if figures[name].hits]
    if anomalies:
        listed = (f"{_noun(figure.name)}: {amount(figure.name, figure.mean)}" for figure in anomalies)
        yield f"Anomalies a year: {', '.join(listed)}."
    failovers, downtime = figures["failovers"], figures["downtime"]
    if failovers.hits:
        duration = amount("downtime", downtime.mean)
        yield f"The cluster loses its leader {often(failovers.mean)}: {duration} without one."
    elif not split_brain.hits:
        yield "The cluster is never without a leader, and never has split brain."


def _caveats(estimate: Year, seen: Sequence[Yearly], relative_error: float) -> Iterator[str]:
    """Yield the caveats: unobserved or rare events, wide intervals, censoring and coincident faults."""
    count = len(estimate.rows)
    never = [
        figure
        for figure in estimate.figures.values()
        if not figure.hits and figure.name in ("stale_writes", "lost_writes")
    ]
    if never:
        names = " or ".join(_noun(figure.name) for figure in never)
        limit = often(max(figure.unseen for figure in never))
        yield f"No {names} in {count} incidents: at most {limit}."
    vague = [figure for figure in seen if figure.unseen]
    if vague:
        names = ", ".join(_noun(figure.name) for figure in vague)
        yield f"Rare: {names}. Beside these, at most {often(vague[0].unseen)} of a kind not seen."
    unsure = max((_relative_error(figure) for figure in seen if not figure.by_rates), default=0.0)
    if unsure > 1.5 * relative_error:
        yield f"Relative error: {unsure:.0%} after {count} incidents. For less: --max-incidents {4 * count}"
    if any(figure.by_rates for figure in seen):
        counted = ", ".join(
            f"{c.name} ({c.counted} seen)" for c in estimate.incidents.arrivals.causes if c.counted
        )
        yield f"The confidence intervals mostly reflect the uncertain rates: {counted}."
    lasting = sum(not row["is_over"] for row in estimate.rows)
    if lasting:
        yield f"{lasting} of {count} incidents did not end by themselves: the times are at least these."
    from leadersim.annual.strata import SEVERAL

    fraction = max((figure.causes.get(SEVERAL, 0.0) for figure in seen), default=0.0)
    if fraction > COINCIDENCE_THRESHOLD:
        yield f"Up to {fraction:.0%} comes from faults that coincide. They are taken to be independent."


def _relative_error(figure: Yearly) -> float:
    return (figure.high - figure.low) / 2 / figure.mean


def _label(name: str) -> str:
    return LABELS.get(name, (name.replace("_", " "), ""))[0]


def _noun(name: str) -> str:
    return LABELS.get(name, ("", name.replace("_", " ")))[1]


def _cause(figure: Yearly) -> str:
    name = next(iter(figure.causes))
    return name if len(name) <= CAUSE_WIDTH else name[: CAUSE_WIDTH - 2].rstrip() + ".."


def often(per_year: float) -> str:
    """Format a yearly rate: `16 times a year`, `once in 12 years`."""
    if per_year >= 1.5:
        return f"{count(per_year)} times a year"
    return "once a year" if per_year > 0.67 else f"once in {count(1 / per_year)} years"


def count(value: float) -> str:
    """Format a number with two significant digits, or as an integer if it is larger.

    >>> count(0.0312), count(3.14), count(15.9), count(1234.5)
    ('0.031', '3.1', '16', '1,234')
    """
    if value >= 9.95 or not value:
        return f"{value:,.0f}"
    return f"{value:.2g}" if value >= 0.001 else f"{value:.5f}".rstrip("0").rstrip(".")


def _unit(seconds: float) -> tuple[float, str]:
    return next((size, name) for size, name in ((3600, "h"), (60, "min"), (0, "s")) if seconds >= 2 * size)


def amount(name: str, value: float) -> str:
    """Format an estimate with its unit: `6.2 min`, `160`."""
    if name not in DURATIONS:
        return count(value)
    size, unit = _unit(value)
    return f"{count(value / (size or 1))} {unit}"


def between(name: str, low: float, high: float) -> str:
    """Format an interval with a common unit: `5.9 to 6.5 min`."""
    if name not in DURATIONS:
        return f"{count(low)} to {count(high)}"
    size, unit = _unit(high)
    return f"{count(low / (size or 1))} to {count(high / (size or 1))} {unit}"


# Mitigations ----------------------------------------------------------------------------------------

Tried = Sequence[tuple["Mitigation", dict[str, "Change | None"]]]


def halve_screen(estimate: Year, tried: Tried, command: str) -> str:
    """Return the best mitigation for the most serious anomaly, and a table of the effects of all."""
    anomalies = [*estimate.incidents.anomalies, "lost_writes", "stale_writes", "split_brain_time", "downtime"]
    names = [name for name in anomalies if estimate.figures[name].hits]
    if not names or not tried:
        return "There is nothing to improve.\n" if not names else "No setting is known to be worth trying.\n"
    lines, best = _advice(names[0], tried)
    shown = [name for name in ("downtime", "split_brain_time", "stale_writes", *names) if name in names]
    head = ("the same incidents with", *(SHORT.get(name, _label(name)) for name in dict.fromkeys(shown)))
    rows = [
        (mitigation.setting, *(_changed(changes[name]) for name in dict.fromkeys(shown)))
        for mitigation, changes in tried
    ]
    text = "".join(f"{line}\n" for line in lines) + "\n" + columns(head, rows, current_look())
    return text + (f"\nThe year with it: {command} --set {best.setting}\n" if best else "")


def _advice(name: str, tried: Tried) -> tuple[list[str], Mitigation | None]:
    """Return the advice and the mitigation to apply: the cheapest that halves or eliminates the quantity."""
    known = [(mitigation, effect.fraction) for mitigation, changes in tried if (effect := changes[name])]
    halves = next((mitigation for mitigation, change in known if change <= HALVED), None)
    ends = next((mitigation for mitigation, change in known if change <= ENDED), None)
    noun = _noun(name)
    lines = []
    if halves and halves is not ends:
        lines += [f"{halves.setting} halves the {noun}.", f"  It costs: {halves.cost}."]
    if ends:
        lines += [f"{ends.setting} ends the {noun}.", f"  It costs: {ends.cost}."]
    if not lines:
        best, change = min(known, key=lambda pair: pair[1])
        if change > -0.05:
            return [f"None of the settings tried reduces the {noun}."], None
        lines = [
            f"None of the settings tried halves the {noun}. {best.setting} helps most.",
            f"  It costs: {best.cost}.",
        ]
        return lines, best
    return lines, halves or ends


def _changed(change: Change | None) -> str:
    if change is None:
        return "-"
    if abs(change.fraction) < 0.005 and change.error < 0.005:
        return "same"
    return f"{100 * change.fraction:+.0f} % +-{100 * change.error:.0f}"


# One incident ---------------------------------------------------------------------------------------


def _number(show: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,8}", show):
        raise UserError(f"--show {show}: expected `worst`, or the number of an incident")
    return int(show)


def _write(estimate: Year, number: int, out: Path | None) -> Exit:
    """Write an incident as a scenario file, and print what happened in it."""
    import yaml

    row = next((row for row in estimate.rows if row["seed"] == number), None) or estimate.simulate_incident(
        number
    )
    values = estimate.incident(number)
    target = out or Path(f"{estimate.scenario.name}-{number}.yaml")
    text = yaml.safe_dump(_plain(values), sort_keys=False, default_flow_style=None, width=110)
    sys.stdout.write(_incident_summary(row))
    try:
        write_text(target, text)
    except UserError as error:
        raise UserError(f"{error}; to get this incident at once: --show {number} --out FILE") from None
    command = quoted(["leadersim", "run", str(target)])
    sys.stdout.write(f"Incident {number} is in {target}. Look at it: {command}\n")
    return Exit.PASS


def _incident_summary(row: Row) -> str:
    """Return two lines: the cause of an incident with its target, and its consequences."""
    hit = {"leader": ", on the leader", "a follower": ", on a follower"}.get(row["who"], "")
    done = {
        "downtime": "{} without a leader",
        "split_brain_time": "split brain for {}",
        "stale_writes": "{} stale writes",
        "lost_writes": "{} lost writes",
    }
    parts = [text.format(amount(name, row[name])) for name, text in done.items() if row[name]]
    return f"{row['cause']}{hit}:\n  {', '.join(parts) or 'no downtime or anomaly'}\n"


def _plain(value: Any) -> Any:
    """Convert tuples to lists recursively, for YAML."""
    if isinstance(value, dict):
        return {key: _plain(part) for key, part in value.items()}
    return [_plain(part) for part in value] if isinstance(value, tuple | list) else value


def _as_dict(estimate: Year, tried: Tried) -> dict[str, Any]:
    """Return the object that --json prints. Durations are in seconds; confidence intervals are 95 %."""
    return {
        "scenario": estimate.scenario.name,
        "protocol": estimate.scenario.protocol.name,
        "incidents": len(estimate.rows),
        "figures": {
            name: asdict(figure) | {"prediction_interval": estimate.prediction_intervals[name]}
            for name, figure in estimate.figures.items()
        },
        **(
            {
                "settings": [
                    {**asdict(mitigation), "changes": {n: c and asdict(c) for n, c in changes.items()}}
                    for mitigation, changes in tried
                ]
            }
            if tried
            else {}
        ),
    }
