"""`year`: what the faults of a year do to a cluster, and which setting helps."""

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
from leadersim.cli.output.console import Exit, color_option, columns, current_look, json_of, read_share, warn
from leadersim.cli.output.progress import Progress
from leadersim.cli.output.wording import wrapped
from leadersim.runner.replay_command import flags, quoted, shortest
from sim.errors import UserError
from sim.files import check_writable, write_text

if TYPE_CHECKING:
    from leadersim.annual import Year
    from leadersim.annual.estimator import Change, Yearly
    from leadersim.diagnosis.mitigations import Mitigation
    from leadersim.sweeps.store import Row

LABELS = {
    # The figure: its row, and its name in a sentence.
    "failovers": ("leader lost", "losses of the leader"),
    "downtime": ("without a leader", "time without a leader"),
    "split_brain_incidents": ("two at once", "times with two leaders"),
    "split_brain_time": ("two leaders for", "time with two leaders"),
    "stale_writes": ("stale writes", "stale writes"),
    "lost_writes": ("lost writes", "lost writes"),
}
SHORT = {"downtime": "no leader", "split_brain_time": "two leaders"}
TIMES = ("downtime", "split_brain_time")
CAUSE_WIDTH = 14
HALVED, ENDED = -0.45, -0.99
SEVERAL_MATTER = 0.1


@click.command()
@click.argument("path", metavar="SCENARIO")
@click.option(
    "--relative-error", type=read_share, metavar="PERCENT", default="10%", show_default=True,
    help="Target half-width of the 95 % confidence intervals, relative to the mean.",
)  # fmt: skip
@click.option("--halve", is_flag=True, help="Try the single settings that may help, on the same incidents.")
@click.option("--show", metavar="worst|N", help="Write the worst incident, or that number, as a scenario.")
@click.option(
    "--max-incidents", type=click.IntRange(min=1), metavar="N", default=3000, show_default=True,
    help="Stop after about N incidents, even if the target is not reached.",
)  # fmt: skip
@click.option(
    "--set", "overrides", metavar="K=V", multiple=True,
    help="Change a value of the scenario: --set network.loss=5%. May be repeated.",
)  # fmt: skip
@click.option("--protocol", metavar="NAME", help="Use another protocol; mine:SPEC is in mine.py.")
@click.option("--out", "-o", metavar="FILE", type=click.Path(path_type=Path), help="With --show: where to.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@click.option("--quiet", "-q", is_flag=True, help="Show no progress.")
@click.option(
    "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Processes at once; by default one per core."
)  # fmt: skip
@click.option("--trust", is_flag=True, help="Let the scenario run code of its own, and read files anywhere.")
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
    """Say what the faults of a year do: minutes without a leader, two leaders, damage.

    \b
    leadersim year frozen-vms
    leadersim year my.yaml --halve
    leadersim year my.yaml --show worst

    Each fault says how often it comes: `rate: 24/year`, or `seen: 4 in 18 months`. Only the incidents are
    simulated, until the figures are sure. Faults are taken to be independent of each other.
    """
    from leadersim.annual import Year
    from leadersim.loading import load
    from sim.scenario import find

    if not 0 < relative_error <= 1:
        raise click.BadParameter("expected a share such as 10%", param_hint="--relative-error")
    protocols = (protocol,) if protocol else ()
    request = Request.of(None, None, trust, paths=(path,), protocols=protocols, overrides=overrides, vary=())
    (file,) = find([path])[:1]
    scenario = load(file, overrides, protocol, trusted=request.trusted)
    if out is not None:
        if show is None:
            raise UserError("--out has no effect without --show")
        check_writable(out)
    found = Year(scenario, jobs, _bar(quiet))
    if show is not None and show != "worst":
        return _write(found, _number(show), out)
    if show is not None:
        found.simulate(relative_error, max_incidents)
        return _write(found, found.worst()["seed"], out)
    changes = flags(protocol, overrides, scenario.needs_trust)
    command = quoted(["leadersim", "year", shortest(path), *changes])
    code, tried = Exit.PASS, None
    try:
        found.simulate(relative_error, max_incidents)
        tried = _tried(found) if halve else None
    except KeyboardInterrupt:
        if not found.has_figures:
            raise
        warn(f"interrupted; these are the figures of the {len(found.rows)} incidents so far")
        code = Exit.INTERRUPTED
    if as_json:
        sys.stdout.write(json_of(_as_dict(found, tried or [])))
    elif tried is not None:
        sys.stdout.write(halve_screen(found, tried, command))
    else:
        sys.stdout.write(screen(found, relative_error, command))
    return code


def _tried(found: Year) -> list[tuple[Mitigation, dict[str, Change | None]]]:
    listed = found.mitigations()
    return list(zip(listed, found.compare([each.setting for each in listed]), strict=True))


def _bar(quiet: bool) -> Callable[[str, Callable[[], float]], Any]:
    """Return what shows how far the incidents are, on a terminal."""

    @contextmanager
    def watched(label: str, share: Callable[[], float]) -> Iterator[None]:
        total, over = int(label.split()[0]), Event()
        with Progress(total, quiet) as progress:

            def follow() -> None:
                done = 0
                while not over.wait(0.2):
                    now = round(share() * total)
                    progress.advance(now - done)
                    done = now

            thread = Thread(target=follow, daemon=True)
            thread.start()
            try:
                yield
            finally:
                over.set()
                thread.join()

    return watched


# The year -------------------------------------------------------------------------------------------


def screen(found: Year, relative_error: float, command: str) -> str:
    """Return what a year has: the answer in sentences, a row for each figure, what is not sure."""
    seen = [each for each in found.figures.values() if each.hits]
    text = "".join(f"{line}\n" for line in answer(found))
    if seen:
        rows = [
            (
                _label(each.name),
                amount(each.name, each.mean),
                between(each.name, each.low, each.high),
                between(each.name, *found.prediction_intervals[each.name]),
                _cause(each),
            )
            for each in seen
        ]
        head = ("in a year", "mean", "95 % interval", "9 years in 10", "mostly from")
        text += "\n" + columns(head, rows, current_look())
    text += "\n" + "".join(f"{wrapped(line)}\n" for line in _limits(found, seen, relative_error))
    return text + (f"Which setting helps: {command} --halve\n" if seen else "")


def answer(found: Year) -> Iterator[str]:
    """Yield what people ask first: the damage, and the time without a leader."""
    figures = found.figures
    two, stale, lost = (figures[name] for name in ("split_brain_incidents", "stale_writes", "lost_writes"))
    if two.hits:
        length = amount("split_brain_time", figures["split_brain_time"].mean)
        yield f"Two leaders act at the same time {often(two.mean)}, for {length} in all."
    writes = [f"{amount(each.name, each.mean)} {_told(each.name)}" for each in (stale, lost) if each.hits]
    if writes:
        yield f"That makes {' and '.join(writes)} a year."
    anomalies = [figures[name] for name in found.incidents.anomalies if figures[name].hits]
    if anomalies:
        listed = (f"{_told(each.name)}: {amount(each.name, each.mean)}" for each in anomalies)
        yield f"Damage a year: {', '.join(listed)}."
    losses, without = figures["failovers"], figures["downtime"]
    if losses.hits:
        length = amount("downtime", without.mean)
        yield f"The cluster loses its leader {often(losses.mean)}: {length} without one."
    elif not two.hits:
        yield "The cluster is never without a leader, and never has two."


def _limits(found: Year, seen: Sequence[Yearly], relative_error: float) -> Iterator[str]:
    """Yield what the figures do not say, where it matters."""
    count = len(found.rows)
    never = [
        each
        for each in found.figures.values()
        if not each.hits and each.name in ("stale_writes", "lost_writes")
    ]
    if never:
        names = " or ".join(_told(each.name) for each in never)
        limit = often(max(each.unseen for each in never))
        yield f"No {names} in {count} incidents: at most {limit}."
    vague = [each for each in seen if each.unseen]
    if vague:
        names = ", ".join(_told(each.name) for each in vague)
        yield f"Rare: {names}. Beside these, at most {often(vague[0].unseen)} of a kind not seen."
    unsure = max((_width(each) for each in seen if not each.by_rates), default=0.0)
    if unsure > 1.5 * relative_error:
        yield f"Relative error: {unsure:.0%} after {count} incidents. For less: --max-incidents {4 * count}"
    if any(each.by_rates for each in seen):
        counted = ", ".join(
            f"{c.name} ({c.counted} seen)" for c in found.incidents.arrivals.causes if c.counted
        )
        yield f"The intervals are mostly that of the rates: {counted}."
    lasting = sum(not row["is_over"] for row in found.rows)
    if lasting:
        yield f"{lasting} of {count} incidents did not end by themselves: the times are at least these."
    from leadersim.annual.strata import SEVERAL

    share = max((each.causes.get(SEVERAL, 0.0) for each in seen), default=0.0)
    if share > SEVERAL_MATTER:
        yield f"Up to {share:.0%} comes from faults that coincide. They are taken to be independent."


def _width(each: Yearly) -> float:
    return (each.high - each.low) / 2 / each.mean


def _label(name: str) -> str:
    return LABELS.get(name, (name.replace("_", " "), ""))[0]


def _told(name: str) -> str:
    return LABELS.get(name, ("", name.replace("_", " ")))[1]


def _cause(each: Yearly) -> str:
    name = next(iter(each.causes))
    return name if len(name) <= CAUSE_WIDTH else name[: CAUSE_WIDTH - 2].rstrip() + ".."


def often(per_year: float) -> str:
    """Return how often something happens: `16 times a year`, `once in 12 years`."""
    if per_year >= 1.5:
        return f"{count(per_year)} times a year"
    return "once a year" if per_year > 0.67 else f"once in {count(1 / per_year)} years"


def count(value: float) -> str:
    """Return a number with two digits, or all before the point.

    >>> count(0.0312), count(3.14), count(15.9), count(1234.5)
    ('0.031', '3.1', '16', '1,234')
    """
    if value >= 9.95 or not value:
        return f"{value:,.0f}"
    return f"{value:.2g}" if value >= 0.001 else f"{value:.5f}".rstrip("0").rstrip(".")


def _unit(seconds: float) -> tuple[float, str]:
    return next((size, name) for size, name in ((3600, "h"), (60, "min"), (0, "s")) if seconds >= 2 * size)


def amount(name: str, value: float) -> str:
    """Return a figure in its unit: `6.2 min`, `160`."""
    if name not in TIMES:
        return count(value)
    size, unit = _unit(value)
    return f"{count(value / (size or 1))} {unit}"


def between(name: str, low: float, high: float) -> str:
    """Return two limits with one unit: `5.9 to 6.5 min`."""
    if name not in TIMES:
        return f"{count(low)} to {count(high)}"
    size, unit = _unit(high)
    return f"{count(low / (size or 1))} to {count(high / (size or 1))} {unit}"


# What helps -----------------------------------------------------------------------------------------

Tried = Sequence[tuple["Mitigation", dict[str, "Change | None"]]]


def halve_screen(found: Year, tried: Tried, command: str) -> str:
    """Return which single setting helps most against the worst harm, and how each changes the figures."""
    anomalies = [*found.incidents.anomalies, "lost_writes", "stale_writes", "split_brain_time", "downtime"]
    names = [name for name in anomalies if found.figures[name].hits]
    if not names or not tried:
        return "There is nothing to improve.\n" if not names else "No setting is known to be worth trying.\n"
    lines, best = _advice(names[0], tried)
    shown = [name for name in ("downtime", "split_brain_time", "stale_writes", *names) if name in names]
    head = ("the same incidents with", *(SHORT.get(name, _label(name)) for name in dict.fromkeys(shown)))
    rows = [
        (each.setting, *(_changed(changes[name]) for name in dict.fromkeys(shown))) for each, changes in tried
    ]
    text = "".join(f"{line}\n" for line in lines) + "\n" + columns(head, rows, current_look())
    return text + (f"\nThe year with it: {command} --set {best.setting}\n" if best else "")


def _advice(name: str, tried: Tried) -> tuple[list[str], Mitigation | None]:
    """Return the cheapest setting that halves a figure, and the cheapest that ends it."""
    known = [(each, changes[name].share) for each, changes in tried if changes[name] is not None]  # type: ignore[union-attr]
    halves = next((each for each, share in known if share <= HALVED), None)
    ends = next((each for each, share in known if share <= ENDED), None)
    told = _told(name)
    lines = []
    if halves and halves is not ends:
        lines += [f"{halves.setting} halves the {told}.", f"  It costs: {halves.cost}."]
    if ends:
        lines += [f"{ends.setting} ends the {told}.", f"  It costs: {ends.cost}."]
    if not lines:
        best, share = min(known, key=lambda pair: pair[1])
        if share > -0.05:
            return [f"None of the settings tried reduces the {told}."], None
        lines = [
            f"None of the settings tried halves the {told}. {best.setting} helps most.",
            f"  It costs: {best.cost}.",
        ]
        return lines, best
    return lines, halves or ends


def _changed(change: Change | None) -> str:
    if change is None:
        return "-"
    if abs(change.share) < 0.005 and change.error < 0.005:
        return "same"
    return f"{100 * change.share:+.0f} % +-{100 * change.error:.0f}"


# One incident ---------------------------------------------------------------------------------------


def _number(show: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,8}", show):
        raise UserError(f"--show {show}: expected `worst`, or the number of an incident")
    return int(show)


def _write(found: Year, number: int, out: Path | None) -> Exit:
    """Write an incident as a scenario, and say what happened in it."""
    import yaml

    row = next((row for row in found.rows if row["seed"] == number), None) or found.simulate_incident(number)
    values = found.incident(number)
    target = out or Path(f"{found.scenario.name}-{number}.yaml")
    text = yaml.safe_dump(_plain(values), sort_keys=False, default_flow_style=None, width=110)
    sys.stdout.write(_about(row))
    try:
        write_text(target, text)
    except UserError as error:
        raise UserError(f"{error}; to get this incident at once: --show {number} --out FILE") from None
    look = quoted(["leadersim", "run", str(target)])
    sys.stdout.write(f"Incident {number} is in {target}. Look at it: {look}\n")
    return Exit.PASS


def _about(row: Row) -> str:
    """Return what hit whom, and what it did, a line each."""
    hit = {"leader": ", on the leader", "a follower": ", on a follower"}.get(row["who"], "")
    done = {
        "downtime": "{} without a leader",
        "split_brain_time": "two leaders for {}",
        "stale_writes": "{} stale writes",
        "lost_writes": "{} lost writes",
    }
    parts = [text.format(amount(name, row[name])) for name, text in done.items() if row[name]]
    return f"{row['cause']}{hit}:\n  {', '.join(parts) or 'no harm'}\n"


def _plain(value: Any) -> Any:
    """Return lists for tuples, as YAML has them."""
    if isinstance(value, dict):
        return {key: _plain(part) for key, part in value.items()}
    return [_plain(part) for part in value] if isinstance(value, tuple | list) else value


def _as_dict(found: Year, tried: Tried) -> dict[str, Any]:
    """Return everything for JSON; times in seconds, intervals of 95 %."""
    return {
        "scenario": found.scenario.name,
        "protocol": found.scenario.protocol.name,
        "incidents": len(found.rows),
        "figures": {
            name: asdict(each) | {"prediction_interval": found.prediction_intervals[name]}
            for name, each in found.figures.items()
        },
        **(
            {
                "settings": [
                    {**asdict(each), "changes": {n: c and asdict(c) for n, c in changes.items()}}
                    for each, changes in tried
                ]
            }
            if tried
            else {}
        ),
    }
