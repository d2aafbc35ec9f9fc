"""Many runs: every combination of scenarios, protocols and values under the same seeds; and `compare`."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any

import click

from analysis.confidence import FEWEST_FOR_A_MEAN, Estimate
from analysis.formatting import format_duration, three_digits
from analysis.measures.failovers import FailoverGroup
from analysis.measures.metrics import format_metric
from leadersim.cli.options import Request, is_several, need_paths, request_options, say_skipped
from leadersim.cli.output.console import (
    OF_VERDICT,
    Exit,
    columns,
    current_look,
    json_of,
    say,
    warn,
    worst,
)
from leadersim.cli.output.progress import Progress
from leadersim.cli.output.wording import after, when, wrapped
from leadersim.errors import SweepLost
from leadersim.sweeps import SweepPlan, plan, run_sweep
from leadersim.sweeps.grid import Configuration, Refused, split_vary
from leadersim.sweeps.store import Row, Rows
from leadersim.sweeps.summary import AVERAGED, DAMAGE, EARLY, MEASURED, Summary, as_dict
from protocols.api import SECOND
from sim.errors import UserError


def summarise(request: Request) -> Exit:
    """Run everything and say what it came to: of one scenario by fault, of several settings a row each."""
    found = measure(request)
    if request.as_json:
        sys.stdout.write(json_of(found.as_dict()))
    elif found.is_shown:
        impacts = found.impacts
        screen = one_screen(impacts[0]) if len(impacts) == 1 else several_screen(impacts)
        sys.stdout.write(f"{screen}\n{found.verdict()}")
    return found.close()


@click.command()
@request_options
def compare(**flags: Any) -> Exit:
    """Run scenarios on each protocol under the same faults and seeds, and say which is back first.

    \b
    leadersim compare answer-leader-crash --protocol raft,etcd-cluster,kubernetes
    leadersim compare leader-crash --protocol raft,mine:SPEC --seeds 1000

    A setting that a protocol does not have is left out. What a scenario expects of its own protocol is not
    judged, only what each protocol promises.
    """
    request = Request.of(**flags, safety=True)
    need_paths(request)
    if len(request.protocols) < 2:
        raise click.UsageError("expected --protocol with two or more names", click.get_current_context())
    found = measure(request)
    if request.as_json:
        sys.stdout.write(json_of(found.as_dict() | {"differences": [*_differences(found.impacts)]}))
    elif found.is_shown:
        answer = "".join(f"{wrapped(line)}\n" for line in _first_back(found.impacts))
        kept = found.swept.code is Exit.PASS
        verdict = f"Each protocol kept what it promises.\n{found.notes()}" if kept else found.verdict()
        sys.stdout.write(f"{answer}\n{several_screen(found.impacts)}\n{verdict}")
        sys.stdout.write("Same faults and seeds for each; in brackets the 95 % interval of the mean.\n")
    return found.close()


@dataclass(frozen=True, slots=True)
class Measured:
    """What many runs came to, configuration by configuration."""

    request: Request
    swept: Sweep
    impacts: list[Summary]

    @property
    def is_shown(self) -> bool:
        """Whether there is anything to show, and it is wanted."""
        return not self.request.quiet and any(each.values for each in self.impacts)

    def as_dict(self) -> dict[str, Any]:
        """Return it for JSON."""
        swept = self.swept
        return {
            **swept.plan.arguments,
            "leadersim": swept.plan.identity["leadersim"],
            "planned": swept.plan.planned,
            "runs": sum(each.runs for each in self.impacts),
            "stopped": swept.stopped or None,
            "out": None if swept.out is None else str(swept.out),
            "configurations": [each.as_dict() for each in self.impacts],
        }

    def verdict(self) -> str:
        """Return the verdict on all runs, and what was not measured."""
        status, word = WORDS.get(self.swept.code, ("pass", "NOT FINISHED"))
        count, runs = (
            sum(each.verdicts[status] for each in self.impacts),
            sum(each.runs for each in self.impacts),
        )
        protocols = ", ".join(dict.fromkeys(each.configuration.protocol for each in self.impacts))
        text = f"{word}  {count} of {runs} runs ({protocols}, seeds {self.swept.plan.arguments['seeds']})\n"
        return text + self.notes()

    def notes(self) -> str:
        """Return what to know of the runs: what was not measured, and faults without luck."""
        text = ""
        if not any(each.measured.total() for each in self.impacts):
            text += "Stale writes were not measured: the scenario has no workload.\n"
        fixed = next((at for each in self.impacts[0].configuration.load().faults if (at := each.fixed_at)), 0)
        if fixed and self.impacts[0].runs > 1:
            at_s = fixed // SECOND
            text += f"Faults strike at the same time in each run. Better: at: {at_s}s..{at_s + 5}s\n"
        return text

    def close(self) -> Exit:
        """Say on stderr what is left to say, and return how it ended."""
        sys.stdout.flush()
        _close(self.impacts, self.swept)
        return self.swept.code


def measure(request: Request, goal: str = "downtime", refused: list[Refused] | None = None) -> Measured:
    """Run everything; with --verbose, print a line for each run."""
    swept = Sweep(request, refused)
    configurations = {
        configuration.key: Summary(configuration, goal) for configuration in swept.plan.configurations
    }
    lines: list[str] = []

    def take(configuration: Configuration, rows: Rows) -> None:
        configurations[configuration.key].add(rows)
        if request.verbose and not request.as_json:
            lines.extend(_line(configuration, row) for row in rows["runs"])

    swept.run((*MEASURED, goal), take)
    sys.stdout.writelines([*lines, "\n"] if lines else [])
    return Measured(request, swept, [*configurations.values()])


def _line(configuration: Configuration, row: Row) -> str:
    """Return a run in a line."""
    figures = f"fail-over {format_metric('failover_time', row.get('failover_time'))}"
    return f"{row['verdict']:<12}  {configuration.label}  seed {row['seed']}  {figures}\n"


def planned(
    request: Request, refused: list[Refused] | None = None, skipped: list[str] | None = None
) -> SweepPlan:
    """Return what is to be run: by default under a hundred seeds."""
    values: dict[str, tuple[str, ...]] = {}
    for path, listed in map(split_vary, request.vary):
        if path in values:
            raise UserError(f"--vary {path}: given twice; list all its values in one")
        values[path] = listed
    return plan(
        request.paths,
        seeds=request.seeds or range(100),
        vary=values,
        protocols=request.protocols,
        overrides=request.overrides,
        refused=refused,
        skipped=skipped,
        trusted=request.trusted,
    )


class Sweep:
    """What is to be run, and how it ended: `stopped` says why not everything was run, if so."""

    def __init__(self, request: Request, refused: list[Refused] | None = None) -> None:
        """Plan it; everything that is wrong with it is said before anything runs.

        With a list `refused`, combinations that the scenario does not allow go there instead.
        """
        self.skipped: list[str] = []
        self.plan = planned(request, refused, self.skipped if is_several(request.paths) else None)
        if request.resume and request.out is None:
            raise UserError("--resume needs the directory that is to be completed: --out DIR")
        self.out = request.out
        self._store = None if self.out is None else self.plan.store(self.out, request.resume)
        self._where = request.jobs, request.scheduler
        self._quiet = request.quiet
        self.code, self.stopped = Exit.PASS, ""

    def run(self, metrics: Sequence[str], take: Callable[[Configuration, Rows], None]) -> None:
        """Run the sweep and pass each configuration's rows, which have these metrics, to `take`."""
        done = 0 if self._store is None else sum(span.length for span in self._store.spans())
        batches = run_sweep(self.plan, self._store, *self._where, metrics)
        with Progress(self.plan.planned - done, self._quiet, paced=True) as progress, closing(batches):
            try:
                for batch in batches:
                    verdicts = Counter(row["verdict"] for row in batch.rows["runs"])
                    self.code = worst((self.code, *(OF_VERDICT[verdict] for verdict in verdicts)))
                    if batch.fresh:
                        progress.advance(verdicts.total(), verdicts.total() - verdicts["pass"])
                    take(batch.configuration, batch.rows)
            except KeyboardInterrupt:
                self._stop(Exit.INTERRUPTED, "interrupted")
            except SweepLost as lost:
                self._stop(Exit.INCOMPLETE, str(lost))
            except UserError as error:
                self._stop(Exit.BAD_INPUT, str(error))

    def _stop(self, code: Exit, why: str) -> None:
        self.code, self.stopped = worst((self.code, code)), why


def _close(found: Sequence[Summary], swept: Sweep) -> None:
    """Say on stderr what is left to say: runs to look at, what was not run, where the rows are."""
    most = 3 if len(found) == 1 else 1
    for each in found:
        for bad in each.bad[:most]:
            told = bad["reason"].rpartition("\n")[2]
            say(
                f"{bad['verdict']}: {each.configuration.label}, seed {bad['seed']}: {told}\n"
                f"  replay: {bad['replay']}"
            )
        others = each.runs - each.verdicts["pass"] - len(each.bad[:most])
        if others > 0:
            say(f"  and {others} more of {each.configuration.label} that did not pass")
    say_skipped(swept.skipped)
    if swept.stopped:
        warn(swept.stopped)
        if swept.out is not None:
            say("what is finished is kept: the same command with --resume goes on")
    if swept.out is not None:
        say(f"rows: {swept.out}/runs/ elections/ incidents/ leaderships/ outages/ (Parquet)")


# The screens ----------------------------------------------------------------------------------------

WORDS = {
    # The verdict that decided, and how it is said.
    Exit.PASS: ("pass", "PASSED"),
    Exit.FAIL: ("fail", "FAILED"),
    Exit.INCONCLUSIVE: ("inconclusive", "TESTED NOTHING"),
    Exit.OUR_BUG: ("crashed", "CRASHED"),
}


def one_screen(found: Summary) -> str:
    """Return what happened in the runs of one configuration: the answer, and a row for each fault."""
    answer = [
        f"{name.replace('_', ' ').capitalize()} in {found.affected[name]} of {found.runs} runs."
        for name in DAMAGE
        if found.affected[name]
    ]
    lost, handed = found.failovers(), found.failovers(planned=True)
    if lost:
        times = f"{_typical(lost)}, at worst in {_longest(lost)}"
        answer.append(
            f"After {after(lost.cause, found.configuration.load().faults)} the cluster is back in {times}."
        )
    if handed:
        answer.append(f"A planned hand-over takes {_typical(handed)}, at worst {_longest(handed)}.")
    if not lost and not handed:
        answer.append(f"The cluster never lost its leader in {found.runs} runs.")
    if lost and lost.not_recovered:
        answer.append(f"No leader again in {lost.not_recovered} of {found.runs} runs.")
    text = "".join(f"{wrapped(line)}\n" for line in answer)
    faults = found.configuration.load().written.get("faults", ())
    causes = Counter(each.cause for each in found.by_fault if not each.planned)
    rows = [
        (
            (each.cause or "none")
            + (", planned" if each.planned else "")
            + (f" {when(faults[each.fault])}" if each.fault is not None and causes[each.cause] > 1 else ""),
            _typical(each),
            interval(each.median) or "unknown",
            _longest(each),
            f"{len(each.durations)} of {found.runs}",
        )
        for each in found.by_fault
    ]
    head = ("fault", "median", "95 % interval", "worst", "runs with a loss")
    return text + ("\n" + columns(head, rows, current_look()) if rows else "")


def _typical(lost: FailoverGroup) -> str:
    return format_duration(lost.median.value * SECOND)


def _longest(lost: FailoverGroup) -> str:
    return ("> " if lost.not_recovered else "") + format_duration(lost.worst * SECOND)


def interval(found: Estimate) -> str:
    """Return the limits of a time: `0.18 s to 0.20 s`; "" if they are not known."""
    if found.low is None or found.high is None:
        return ""
    return f"{format_duration(found.low * SECOND)} to {format_duration(found.high * SECOND)}"


def several_screen(impacts: Sequence[Summary], marks: Mapping[int, str] | None = None) -> str:
    """Return a row for each configuration; `marks` stand behind the rows of these numbers."""
    names, labels = _labels([each.configuration for each in impacts])
    goal = impacts[0].goal
    head = [*names, "without a leader, per run" if goal == "downtime" else f"{goal}, mean"]
    rows = [[*label, _goal(each)] for label, each in zip(labels, impacts, strict=True)]

    def column(name: str, values: Iterable[str]) -> None:
        head.append(name)
        for row, value in zip(rows, values, strict=True):
            row.append(value)

    for name in DAMAGE:
        if any(each.affected[name] for each in impacts) or (
            marks is not None and name == "stale_writes" and impacts[0].measured[name]
        ):
            column(
                name.replace("_", " ") + " in", (f"{each.affected[name]} of {each.runs}" for each in impacts)
            )
    # Where stale writes are all that fails, their column says it.
    if any(each.verdicts["pass"] + each.affected["stale_writes"] < each.runs for each in impacts):
        column("passed", (f"{each.verdicts['pass']} of {each.runs}" for each in impacts))
    if marks:
        column("", (marks.get(number, "") for number in range(len(impacts))))
    lost = [each.failovers() for each in impacts]
    column("longest", ("-" if each is None else _longest(each) for each in lost))
    rates = (each.mean("messages_per_second") for each in impacts)
    column("messages/s", ("-" if each is None else three_digits(each.value) for each in rates))
    return columns(head, rows, current_look())


def _goal(found: Summary) -> str:
    """Return the mean of what should be small, with its interval."""
    mean = found.mean()
    if mean is None:
        return "-"
    if found.goal != "downtime":
        return format_metric(found.goal, mean.value)
    limits = interval(mean)
    return format_duration(mean.value * SECOND) + (f"  ({limits})" if limits else "")


def _labels(configurations: Sequence[Configuration]) -> tuple[list[str], list[list[str]]]:
    """Return the settings that differ between configurations (at least the protocol) and their values."""
    names = ["scenario", "protocol", *(path.rpartition(".")[2] for path in configurations[0].varied)]
    differ = [
        i for i in range(len(names)) if len({configuration.key[i] for configuration in configurations}) > 1
    ] or [1]
    return [names[i] for i in differ], [
        [configuration.key[i] for i in differ] for configuration in configurations
    ]


def _first_back(impacts: Sequence[Summary]) -> Iterator[str]:
    """Yield for each scenario which protocol has the least time without a leader, if the runs can tell."""
    groups: dict[tuple[str, ...], list[Summary]] = {}
    for each in impacts:
        groups.setdefault((each.configuration.scenario, *each.configuration.varied.values()), []).append(each)
    for key, group in groups.items():
        ahead = f"{' '.join(key)}: " if len(groups) > 1 else ""
        yield from (f"{ahead}{line}" for line in _one_first_back(group))


def _one_first_back(group: Sequence[Summary]) -> Iterator[str]:
    """Yield the answer for one scenario, and what cannot be compared."""
    ranked = sorted((each for each in group if each.is_comparable), key=typical_goal)
    if ranked:
        best, *others = ranked
        name, runs = best.configuration.protocol, best.runs
        told = f"{format_duration(typical_goal(best) * SECOND)} per run without a leader"
        if damage := next((each for each in DAMAGE if best.affected[each]), ""):
            told += f", but {damage.replace('_', ' ')} in {best.affected[damage]} of {runs} runs"
        alike = [each.configuration.protocol for each in others if not is_slower(each, best)]
        if runs < FEWEST_FOR_A_MEAN:
            yield f"{name} was back first: {told}. To be sure: --seeds {FEWEST_FOR_A_MEAN}"
        elif alike:
            yield f"{name} and {', '.join(alike)} are equally fast: {told}."
        else:
            yield f"{name} is back first: {told}."
    yield from (unfit(each, each.configuration.protocol) for each in group if not each.is_comparable)


def unfit(found: Summary, name: str) -> str:
    """Return why a configuration is not compared."""
    if not found.affected[EARLY]:
        return f"{name} cannot be compared: nothing was measured."
    return (
        f"{name} cannot be compared: no leader worked yet when the faults began, "
        f"in {found.affected[EARLY]} of {found.runs} runs. Let them begin later."
    )


def typical_goal(found: Summary) -> float:
    """Return the mean of what should be small, of a configuration that measured it."""
    mean = found.mean()
    assert mean is not None, "only configurations that measured the goal are ranked"
    return mean.value


def is_slower(other: Summary, best: Summary) -> bool:
    """Return whether the difference run by run is surely above 0."""
    found = other.minus(best)
    return found is None or (found.value if found.low is None else found.low) > 0


def _differences(impacts: Sequence[Summary]) -> Iterator[dict[str, Any]]:
    """Yield the differences of each configuration to that of the first protocol, under the same seeds."""
    firsts: dict[tuple[str, ...], Summary] = {}
    for each in impacts:
        scenario, protocol, *varied = each.configuration.key
        first = firsts.setdefault((scenario, *varied), each)
        if first is not each:
            means = {name: as_dict(each.minus(first, name)) for name in AVERAGED}
            yield {"scenario": scenario, "protocol": protocol, "to": first.configuration.protocol,
                   "vary": each.configuration.varied, "means": means}  # fmt: skip
