"""`explain`: which fault broke it, and which setting prevents that?"""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Iterator, Mapping
from contextlib import chdir
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from analysis.formatting import format_duration, format_value
from leadersim.cli.options import Request
from leadersim.cli.output.console import Exit, color_option, import_matplotlib, json_of, read_seed, say
from leadersim.cli.output.progress import Line
from leadersim.cli.output.wording import UNTIL_WHEN, phrase, wrapped
from leadersim.runner.replay_command import shortest
from protocols import registry
from sim.errors import UserError
from sim.files import check_writable, write_text

if TYPE_CHECKING:
    from analysis.result import Result
    from leadersim.diagnosis.ablation import Explanation, Part
    from leadersim.diagnosis.fault_classes import Hardship


@click.command()
@click.argument("scenario")
@click.option("--seed", type=read_seed, metavar="N", help="Explain the run with seed N.")
@click.option(
    "--set", "overrides", metavar="K=V", multiple=True,
    help="Change a value of the scenario: --set network.loss=5%. May be repeated.",
)  # fmt: skip
@click.option("--protocol", metavar="NAME", help="Use another protocol; mine:SPEC is in mine.py.")
@click.option("--trust", is_flag=True, help="Let the scenario run code of its own, and read files anywhere.")
@click.option(
    "--out", "-o", metavar="FILE", type=click.Path(path_type=Path),
    help="Write a page (.html) with every message, or the smallest scenario (.yaml).",
)  # fmt: skip
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
@color_option
def explain(
    scenario: str,
    seed: int | None,
    overrides: tuple[str, ...],
    protocol: str | None,
    trust: bool,
    out: Path | None,
    as_json: bool,
) -> Exit:
    """Say why a run fails or does damage: which faults were necessary, and what prevents it.

    \b
    leadersim explain my.yaml --seed 7
    leadersim explain my.yaml -o page.html

    Every answer was tried, under several seeds.
    """
    from leadersim.diagnosis.ablation import explain as explained
    from leadersim.diagnosis.failure import symptom_of
    from leadersim.diagnosis.timeline import moment
    from leadersim.loading import load
    from sim.scenario import find

    protocols = () if protocol is None else (protocol,)
    asked = Request.of(
        None, None, trust, paths=(scenario,), protocols=protocols, overrides=overrides, vary=()
    )
    (file, *more) = find([scenario])
    if more:
        raise UserError(f"{scenario}: expected one scenario, found {len(more) + 1}")
    if out is not None:
        if out.suffix not in (".html", ".yaml", ".yml"):
            raise UserError(f"--out {out}: expected a name that ends with .html or .yaml")
        check_writable(out)
    loaded = load(file, overrides, protocol, trusted=asked.trusted)
    world = {**loaded.written, "seed": loaded.seed if seed is None else seed}
    # Files that the scenario names are relative to it.
    with Line(_elapsed, as_json), chdir(file.parent):
        symptom = symptom_of(loaded, world["seed"])
        if symptom is None:
            say(f"Nothing went wrong in {shortest(file)}, seed {world['seed']}: there is nothing to explain.")
            return Exit.INCONCLUSIVE
        found = explained(world, symptom)
        lines = moment(found.smallest, symptom)
    told = Told(found, world)
    if as_json:
        sys.stdout.write(json_of(told.as_dict()))
    else:
        sys.stdout.write(told.screen(lines))
    if out is not None:  # last, so that a full disk does not cost the explanation
        told.write(out)
    return Exit.PASS


def _elapsed(elapsed_s: float) -> str:
    return f"trying it without each fault, {format_value(round(elapsed_s), 'seconds')}"


def _needs(hardship: Hardship) -> str:
    return f"It does not happen if {hardship.instead}."


def _advice(hardship: Hardship) -> str:
    """Return what often helps. Unlike all else, that was not tried."""
    return f"Common advice, not tried: {hardship.advice}"


def _fitted(text: str) -> str:
    """Return a line of the moment; what is too long goes on below it."""
    return wrapped(text, " " * 12).lstrip()


class Told:
    """An explanation in words."""

    def __init__(self, found: Explanation, world: Mapping[str, Any]) -> None:
        self.found = found
        self.world = world
        self.symptom = found.symptom.meaning
        self._faults = [phrase(fault) for fault in world.get("faults", ())]

    def screen(self, lines: list[tuple[int, str]]) -> str:
        """Return what the terminal shows: the answer, the faults, the moment, and what prevents it."""
        changes = [wrapped(change, "    ").replace("    ", "  - ", 1) for change in self._changes()]
        needs = () if self.found.symptom.is_bug else map(_needs, self.found.hardships)
        parts = [
            wrapped(" ".join((self.answer(), *needs))),
            "\n".join(self._table()),
            "What happened in the smallest case\n"
            + "\n".join(f"{format_duration(at_ns):>10}  {_fitted(text)}" for at_ns, text in lines),
            self._blame(),
            "\n".join(("What to change", *changes)) if changes else "",
            "\n".join(self._remedies()),
            "For the post-mortem\n" + wrapped(self.paragraph(), "  "),
        ]
        return "\n\n".join(part for part in parts if part) + "\n"

    def answer(self) -> str:
        """Return what was necessary, in a sentence."""
        necessary = self.found.necessary
        if not self._faults:
            return f"It takes no fault to get {self.symptom}: {self._often()}."
        if not necessary:
            return f"No single fault explains {self.symptom}: {self._often()}."
        causes = [self._named(part, " or the ") for part in necessary]
        said = f"The {' and the '.join(causes)} led to {self.symptom}."
        return said if self.found.sure else f"{said} That is not certain: {self._often()}."

    def _blame(self) -> str:
        """Say whose fault it is if every assumption of the protocol held."""
        if not self.found.symptom.is_bug:
            return ""
        protocol = self.world["protocol"]["name"]
        more = " Settings only hide it." if self.found.remedies else ""
        return wrapped(f"All that {protocol} assumes was kept, so this is a bug in {protocol}.{more}")

    def _changes(self) -> Iterator[str]:
        """Yield the rule that a bug breaks, what it needs, and what commonly goes wrong there."""
        from sim.invariants import PROPERTIES

        if not self.found.symptom.is_bug:
            return
        rule = PROPERTIES.get(self.found.symptom.name)
        if rule:
            yield f"The rule to keep: {rule}"
        if registry.get(self.world["protocol"]["name"]).runner is not None:
            yield UNTIL_WHEN
        yield from (f"{_needs(each)} {_advice(each)}" for each in self.found.hardships)

    def _often(self) -> str:
        return f"it happened in {self.found.wrong} of {self.found.runs} runs"

    def _named(self, part: Part, joined: str) -> str:
        return joined.join(self._faults[index] for index in part.faults)

    def _table(self) -> Iterator[str]:
        if not self._faults:
            return
        runs = self.found.runs
        yield f"  {'without this fault':<44} {self.symptom if len(self.symptom) <= 26 else 'it happens'} in"
        if self.found.wrong < runs:
            yield f"  {'(as it is)':<44} {self.found.wrong:>2} of {runs} runs"
        for part in self.found.parts:
            names = " and ".join(self._faults[index] for index in part.faults)
            short = textwrap.shorten(names, 44, placeholder="...")
            yield f"  {short:<44} {part.without:>2} of {runs} runs  {self._weight(part)}"

    def _weight(self, part: Part) -> str:
        if part.necessary:
            return "necessary"
        if any(part.faults[0] in pair.faults for pair in self.found.necessary):
            return "one of a pair"
        return "irrelevant" if part.irrelevant else "may add to it"

    def _remedies(self) -> Iterator[str]:
        if not self.found.remedies:
            if not self.found.symptom.is_bug:
                yield f"None of the {self.found.tried} settings that were tried prevents it."
            return
        yield "What hides it" if self.found.symptom.is_bug else "What prevents it, the cheapest first"
        for remedy in self.found.remedies:
            yield f"  --set {remedy.setting}"
            yield f"      cost: {remedy.cost}"

    def paragraph(self) -> str:
        """Return the whole in a few sentences, to paste into a post-mortem."""
        found = self.found
        said = [f"In a simulation of this incident, {found.wrong} of {found.runs} runs had {self.symptom}."]
        for part in found.necessary:
            left = str(part.without) if part.without else "none"
            said.append(
                f"Without the {self._faults[part.faults[0]]}, {left} had."
                if len(part.faults) == 1
                else f"Each of these is enough: {self._named(part, '; ')}."
            )
        idle = [self._faults[part.faults[0]] for part in found.parts if part.irrelevant]
        if idle:
            said.append(f"The {'; the '.join(idle)} made no difference.")
        if not found.sure:
            said.append("These are too few to rule chance out.")
        said += map(_needs, found.hardships)
        if self.found.symptom.is_bug:
            said.append(
                f"All that {self.world['protocol']['name']} assumes was kept: the protocol has a bug."
            )
        elif found.remedies:
            remedy = found.remedies[0]
            said.append(f"{remedy.setting} prevents it. The cost: {remedy.cost}.")
        return " ".join(said)

    def as_dict(self) -> dict[str, Any]:
        """Return the explanation for programs."""
        found = self.found
        return {
            "symptom": found.symptom.name,
            "runs": found.runs,
            "wrong": found.wrong,
            "sure": found.sure,
            "faults": [
                {
                    "faults": list(part.faults),
                    "wrong_without": part.without,
                    "necessary": part.necessary,
                    "irrelevant": part.irrelevant,
                }
                for part in found.parts
            ],
            "needs": [{"name": each.name, "advice": each.advice} for each in found.hardships],
            "remedies": [{"set": remedy.setting, "cost": remedy.cost} for remedy in found.remedies],
            "smallest": found.smallest,
            "paragraph": self.paragraph(),
        }

    def write(self, path: Path) -> None:
        """Write the smallest scenario, or a page with the paragraph and every message of its run."""
        from leadersim.fuzzing import to_yaml

        if path.suffix in (".yaml", ".yml"):
            write_text(path, to_yaml(self.found.smallest))
            return
        import_matplotlib()
        from analysis.report import report

        write_text(path, report([self._smallest_run()]))

    def _smallest_run(self) -> Result:
        from analysis.result import Result
        from leadersim import run
        from leadersim.diagnosis.timeline import traced
        from leadersim.fuzzing.oracle import EXCEPTION

        world = self.found.smallest
        if self.found.symptom.name == EXCEPTION:
            shown = Result(**vars(traced(world, self.found.symptom)))
        else:
            shown = run(world, seed=world["seed"], trace="full")
        advice = [_advice(each) for each in self.found.hardships if self.found.symptom.is_bug]
        shown.description = " ".join((self.answer(), self.paragraph(), *advice))
        return shown
