"""The `explain` command: which faults cause a failure, and which settings prevent it."""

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
    from leadersim.diagnosis.ablation import Ablation, Explanation
    from leadersim.diagnosis.fault_classes import FaultClass


@click.command()
@click.argument("scenario")
@click.option("--seed", type=read_seed, metavar="N", help="Explain the run with seed N.")
@click.option(
    "--set", "overrides", metavar="K=V", multiple=True,
    help="Override a scenario value: --set network.loss=5%. May be repeated.",
)  # fmt: skip
@click.option("--protocol", metavar="NAME", help="Use another protocol; mine:SPEC is in mine.py.")
@click.option("--trust", is_flag=True, help="Allow the scenario to run its own code and to read any file.")
@click.option(
    "--out", "-o", metavar="FILE", type=click.Path(path_type=Path),
    help="Write the minimal test case as a report (.html) or as a scenario (.yaml).",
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
    """Find the faults that cause a failure, and settings that prevent it.

    \b
    leadersim explain my.yaml --seed 7
    leadersim explain my.yaml -o page.html

    The scenario is rerun under several seeds, without each fault and with each candidate setting.
    """
    from leadersim.diagnosis.ablation import explain as explained
    from leadersim.diagnosis.failure import signature_of
    from leadersim.diagnosis.timeline import trace_excerpt
    from leadersim.loading import load
    from sim.scenario import find

    protocols = () if protocol is None else (protocol,)
    request = Request.of(
        None, None, trust, paths=(scenario,), protocols=protocols, overrides=overrides, vary=()
    )
    (file, *more) = find([scenario])
    if more:
        raise UserError(f"{scenario}: expected one scenario, explanation {len(more) + 1}")
    if out is not None:
        if out.suffix not in (".html", ".yaml", ".yml"):
            raise UserError(f"--out {out}: expected a name that ends with .html or .yaml")
        check_writable(out)
    loaded = load(file, overrides, protocol, trusted=request.trusted)
    case = {**loaded.written, "seed": loaded.seed if seed is None else seed}
    # Files that the scenario names are relative to it.
    with Line(_elapsed, as_json), chdir(file.parent):
        signature = signature_of(loaded, case["seed"])
        if signature is None:
            say(f"Nothing went wrong in {shortest(file)}, seed {case['seed']}: there is nothing to explain.")
            return Exit.INCONCLUSIVE
        explanation = explained(case, signature)
        lines = trace_excerpt(explanation.minimal, signature)
    output = ExplanationReport(explanation, case)
    if as_json:
        sys.stdout.write(json_of(output.as_dict()))
    else:
        sys.stdout.write(output.screen(lines))
    if out is not None:  # last, so that a full disk does not cost the explanation
        output.write(out)
    return Exit.PASS


def _elapsed(elapsed_s: float) -> str:
    return f"trying it without each fault, {format_value(round(elapsed_s), 'seconds')}"


def _needs(fault_class: FaultClass) -> str:
    return f"It does not happen if {fault_class.instead}."


def _advice(fault_class: FaultClass) -> str:
    """Return the usual fix for a fault class, marked as untested, unlike the rest of the output."""
    return f"Common advice, not tried: {fault_class.advice}"


def _hanging_indent(text: str) -> str:
    """Wrap a line of the trace excerpt so that it continues below its text, not below its time."""
    return wrapped(text, " " * 12).lstrip()


class ExplanationReport:
    """Formats an explanation for the terminal, as JSON, or as a file."""

    def __init__(self, explanation: Explanation, case: Mapping[str, Any]) -> None:
        self.explanation = explanation
        self.case = case
        self.failure = explanation.signature.phrase
        self._faults = [phrase(fault) for fault in case.get("faults", ())]

    def screen(self, lines: list[tuple[int, str]]) -> str:
        """Return the terminal output: the answer, the ablations, the trace excerpt and the mitigations."""
        changes = [wrapped(change, "    ").replace("    ", "  - ", 1) for change in self._changes()]
        needs = () if self.explanation.signature.is_bug else map(_needs, self.explanation.fault_classes)
        sections = [
            wrapped(" ".join((self.answer(), *needs))),
            "\n".join(self._table()),
            "What happened in the minimal test case\n"
            + "\n".join(f"{format_duration(at_ns):>10}  {_hanging_indent(text)}" for at_ns, text in lines),
            self._bug_notice(),
            "\n".join(("What to change", *changes)) if changes else "",
            "\n".join(self._mitigations()),
            "For the post-mortem\n" + wrapped(self.paragraph(), "  "),
        ]
        return "\n\n".join(section for section in sections if section) + "\n"

    def answer(self) -> str:
        """Return a sentence that names the necessary faults."""
        necessary = self.explanation.necessary
        if not self._faults:
            return f"It takes no fault to get {self.failure}: {self._frequency()}."
        if not necessary:
            return f"No single fault explains {self.failure}: {self._frequency()}."
        causes = [self._named(ablation, " or the ") for ablation in necessary]
        answer = f"The {' and the '.join(causes)} led to {self.failure}."
        return (
            answer if self.explanation.significant else f"{answer} That may be chance: {self._frequency()}."
        )

    def _bug_notice(self) -> str:
        """Return whether the protocol has a bug, as a sentence; "" if the failure does not tell."""
        signature, protocol = self.explanation.signature, self.case["protocol"]["name"]
        if signature.excused:
            return wrapped(f"An assumption of {protocol} was broken first, so this is not a bug in it.")
        if signature.extended:
            return wrapped(
                "Your own fault or workload may have raised it: `leadersim run` shows the traceback."
            )
        if not signature.is_bug:
            return ""
        more = " Settings only hide it." if self.explanation.mitigations else ""
        return wrapped(f"All assumptions of {protocol} held, so this is a bug in {protocol}.{more}")

    def _changes(self) -> Iterator[str]:
        """For a bug, yield the violated property, and the fault classes it needs with their usual fixes."""
        from sim.invariants import PROPERTIES

        if not self.explanation.signature.is_bug:
            return
        rule = PROPERTIES.get(self.explanation.signature.name)
        if rule:
            yield f"The violated property: {rule}"
        if registry.get(self.case["protocol"]["name"]).runner is not None:
            yield UNTIL_WHEN
        yield from (
            f"{_needs(fault_class)} {_advice(fault_class)}" for fault_class in self.explanation.fault_classes
        )

    def _frequency(self) -> str:
        return f"it happened in {self.explanation.failures} of {self.explanation.runs} runs"

    def _named(self, ablation: Ablation, joined: str) -> str:
        return joined.join(self._faults[index] for index in ablation.faults)

    def _table(self) -> Iterator[str]:
        if not self._faults:
            return
        runs = self.explanation.runs
        yield f"  {'without this fault':<44} {self.failure if len(self.failure) <= 26 else 'it happens'} in"
        if self.explanation.failures < runs:
            yield f"  {'(unchanged scenario)':<44} {self.explanation.failures:>2} of {runs} runs"
        for ablation in self.explanation.ablations:
            names = " and ".join(self._faults[index] for index in ablation.faults)
            short = textwrap.shorten(names, 44, placeholder="...")
            yield f"  {short:<44} {ablation.failures_without:>2} of {runs} runs  {self._verdict(ablation)}"

    def _verdict(self, ablation: Ablation) -> str:
        if ablation.necessary:
            return "necessary"
        if any(ablation.faults[0] in pair.faults for pair in self.explanation.necessary):
            return "one of a pair"
        return "irrelevant" if ablation.irrelevant else "may contribute"

    def _mitigations(self) -> Iterator[str]:
        if not self.explanation.mitigations:
            if not self.explanation.signature.is_bug:
                yield f"None of the {self.explanation.tried} settings that were tried prevents it."
            return
        yield "What hides it" if self.explanation.signature.is_bug else "What prevents it, the cheapest first"
        for mitigation in self.explanation.mitigations:
            yield f"  --set {mitigation.setting}"
            yield f"      cost: {mitigation.cost}"

    def paragraph(self) -> str:
        """Return a summary of a few sentences, to paste into a post-mortem."""
        explanation = self.explanation
        failed = f"{explanation.failures} of {explanation.runs} runs"
        sentences = [f"In a simulation of this incident, {failed} had {self.failure}."]
        for ablation in explanation.necessary:
            left = str(ablation.failures_without) if ablation.failures_without else "none"
            sentences.append(
                f"Without the {self._faults[ablation.faults[0]]}, {left} had."
                if len(ablation.faults) == 1
                else f"Each of these is enough: {self._named(ablation, '; ')}."
            )
        irrelevant = [
            self._faults[ablation.faults[0]] for ablation in explanation.ablations if ablation.irrelevant
        ]
        if irrelevant:
            sentences.append(f"The {'; the '.join(irrelevant)} made no difference.")
        if not explanation.significant:
            sentences.append("These are too few failures to rule out chance.")
        sentences += map(_needs, explanation.fault_classes)
        if self.explanation.signature.is_bug:
            sentences.append(
                f"All assumptions of {self.case['protocol']['name']} held: the protocol has a bug."
            )
        elif explanation.mitigations:
            mitigation = explanation.mitigations[0]
            sentences.append(f"{mitigation.setting} prevents it. The cost: {mitigation.cost}.")
        return " ".join(sentences)

    def as_dict(self) -> dict[str, Any]:
        """Return the explanation as `--json` prints it."""
        explanation = self.explanation
        return {
            "signature": explanation.signature.name,
            "runs": explanation.runs,
            "failures": explanation.failures,
            "significant": explanation.significant,
            "faults": [
                {
                    "faults": list(ablation.faults),
                    "failures_without": ablation.failures_without,
                    "necessary": ablation.necessary,
                    "irrelevant": ablation.irrelevant,
                }
                for ablation in explanation.ablations
            ],
            "fault_classes": [
                {"name": fault_class.name, "advice": fault_class.advice}
                for fault_class in explanation.fault_classes
            ],
            "mitigations": [
                {"set": mitigation.setting, "cost": mitigation.cost} for mitigation in explanation.mitigations
            ],
            "minimal": explanation.minimal,
            "paragraph": self.paragraph(),
        }

    def write(self, path: Path) -> None:
        """Write the minimal scenario (.yaml), or a report on its run with a full trace."""
        from leadersim.fuzzing import to_yaml

        if path.suffix in (".yaml", ".yml"):
            write_text(path, to_yaml(self.explanation.minimal))
            return
        import_matplotlib()
        from analysis.report import report

        write_text(path, report([self._minimal_run()]))

    def _minimal_run(self) -> Result:
        from analysis.result import Result
        from leadersim import run
        from leadersim.diagnosis.timeline import full_trace
        from leadersim.fuzzing.oracle import EXCEPTION

        case = self.explanation.minimal
        if self.explanation.signature.name == EXCEPTION:
            shown = Result(**vars(full_trace(case, self.explanation.signature)))
        else:
            shown = run(case, seed=case["seed"], trace="full")
        advice = [
            _advice(fault_class)
            for fault_class in self.explanation.fault_classes
            if self.explanation.signature.is_bug
        ]
        shown.description = " ".join((self.answer(), self.paragraph(), *advice))
        return shown
