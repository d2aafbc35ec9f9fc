"""`leadersim.explain`: which faults cause a failure, and which settings prevent it."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Iterator
from contextlib import chdir
from dataclasses import asdict
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.measures.facts import Facts
from analysis.result import Result
from analysis.summary.summary import Summary
from leadersim._arguments import Overrides, Source, checked
from leadersim._cases.editing import Case
from leadersim._cases.shrink import SIZES
from leadersim._diagnosis.ablation import Ablation, Diagnosis, diagnose
from leadersim._diagnosis.chain import causal_chain
from leadersim._diagnosis.failure import FailureSignature, full_trace, signature_of, signature_of_exception
from leadersim._diagnosis.injected import injected_faults
from leadersim._diagnosis.step import ChainStep
from leadersim._diagnosis.subjects import subject_of
from leadersim._loading import from_dict, load
from leadersim._runner.single import run
from leadersim._sweeps.pools import pool_for
from leadersim._wording import WIDTH, wrapped
from protocols.api import SECOND
from sim.engine.run_limits import EVENTS_MAX, work_s
from sim.errors import UserError
from sim.files import write_text
from sim.invariants import PROPERTIES
from sim.run import attempt_twice
from sim.scenario.expectations import SAFETY
from sim.schema.trust import Trusted
from sim.schema.yaml_document import to_yaml

if TYPE_CHECKING:
    import pandas as pd

TYPICAL_RUNS = 50
"""About how many runs of a diagnosis can be made in parallel."""
LABEL_WIDTH = 44
"""The width of the first column in the table of ablations."""


@checked
def explain(
    scenario: Source,
    *,
    seed: int | None = None,
    protocol: str | None = None,
    overrides: Overrides = (),
    trusted: Trusted = True,
    jobs: int | None = 1,
) -> Explanation:
    """Find the faults and steps that cause the worst finding of a run, and settings that prevent it.

    Every answer comes from simulation: the scenario is rerun under several seeds without each fault, and with
    each candidate setting. This takes up to about 20 s.

    Args:
        scenario: A `Scenario`, the path of a file, the name of a shipped scenario, or a mapping.
        seed: The seed of the run to explain. The default is the scenario's own.
        protocol: The name of a protocol to use instead of the scenario's.
        overrides: Values to change, such as `{"protocol.nodes": 7}`.
        trusted: As for `load`.
        jobs: The number of processes, or None for one per core. It does not affect the explanation.

    Returns:
        The explanation. Its `failure` is None if the run has no serious finding and no failed expectation.

    Raises:
        ScenarioError: The scenario or an override is invalid.
        UserError: An argument is invalid, or the protocol is not deterministic.

    Example:
        >>> import leadersim
        >>> explanation = leadersim.explain("leader-crash-stop")
        >>> explanation.failure, explanation.summary.status
        (None, 'pass')
    """
    loaded = load(scenario, overrides, protocol, trusted=trusted)
    case = {**loaded.written, "seed": loaded.seed if seed is None else seed}
    folder = Path(loaded.source).absolute().parent  # files that the scenario names are relative to it
    with chdir(folder):
        start_s = work_s()
        try:
            incident = run(loaded, seed=case["seed"])
            signature = signature_of(incident)
        except UserError:
            raise
        except Exception as error:
            signature = signature_of_exception(loaded, error)
            incident = Result(**vars(full_trace(case, signature)), expect=loaded.expect)
            first = signature_of(incident)
            if first is not None and first.is_bug and first.name != signature.name:
                signature = first  # the exception may be only a consequence of this violation
        run_s = work_s() - start_s
        _check_determinism(case, signature)
        if signature is None:
            return Explanation(incident, None, folder)
        with pool_for(None, jobs, TYPICAL_RUNS * run_s, uses=case) as pool:
            diagnosis = diagnose(case, signature, pool=pool)
        _check_determinism(diagnosis.minimal, signature)  # it may take other paths through the code
        traced = full_trace(diagnosis.minimal, signature)
        subject = subject_of(Facts(traced), signature.name)
        chain = causal_chain(traced, subject) if subject else []
    return Explanation(incident, _Text(diagnosis, case, chain), folder)


def _check_determinism(case: Case, signature: FailureSignature | None) -> None:
    """Raise UserError if two runs of a test case differ. An explanation would then mix different runs."""
    loops = signature is not None and signature.loops
    attempt_twice(from_dict(case), case["seed"], EVENTS_MAX, loops=loops, ignore=tuple(PROPERTIES))


class Explanation:
    """The result of `leadersim.explain`. `print` shows it as the command does.

    Args:
        incident: The run that is explained.
        text: The diagnosis and its wording, or None if there is nothing to explain.
        folder: The directory to which the scenario's paths are relative.

    Example:
        >>> import leadersim
        >>> leadersim.explain("leader-crash-stop").mitigations
        []
    """

    def __init__(self, incident: Result, text: _Text | None, folder: Path) -> None:
        self.incident, self._text, self._folder = incident, text, folder

    @property
    def summary(self) -> Summary:
        """The summary of the run that is explained."""
        return self.incident.summary

    @property
    def failure(self) -> str | None:
        """What is explained, such as "stale writes", or None if nothing is."""
        return self._text.failure if self._text else None

    @property
    def mitigations(self) -> list[str]:
        """The settings with which no run had the failure, the cheapest first, as `--set` takes them."""
        return [mitigation["set"] for mitigation in self.as_dict()["mitigations"]]

    @property
    def faults(self) -> pd.DataFrame:
        """A DataFrame with one row for each fault, or group of faults, that was left out. The columns are:

        - `faults` (list of integers): their indices in the scenario's `faults:`. `crash` and `isolate` of
          `liveness:` count as further entries.
        - `name` (string): the same in words.
        - `failures_without` (integer): the runs that still failed without them.
        - `necessary`, `irrelevant` (boolean): whether the failures were gone, or did not decrease. Of a
          necessary group, at least one fault is needed. The failure persists without all irrelevant faults.
        """  # noqa: D415
        import pandas as pd

        columns = ["faults", "name", "failures_without", "necessary", "irrelevant"]
        return pd.DataFrame(self.as_dict()["faults"], columns=columns)

    def as_dict(self) -> dict[str, Any]:
        """Return the explanation as `--json` prints it.

        Returns:
            A dict with the `summary` of the run, the `signature` of the failure, the `faults` and the
            `mitigations`. If there is a failure, it also has the `minimal` scenario, its causal `chain`
            and the counts of runs.
        """
        nothing: dict[str, Any] = {"signature": None, "faults": [], "mitigations": []}
        return {"summary": self.summary.as_dict(), **(self._text.as_dict() if self._text else nothing)}

    def write(self, path: Path | str) -> None:
        """Save the minimal test case as a scenario, or the explanation as a page.

        Args:
            path: A file name that ends with .yaml for the scenario, or with .html for the page.

        Raises:
            UserError: There is nothing to explain, the name has another ending, or writing fails.
        """
        path = page_or_scenario(path).absolute()
        if self._text is None:
            raise UserError(f"{path.name} was not written: there is nothing to explain")
        diagnosis = self._text.diagnosis
        if path.suffix != ".html":
            write_text(path, to_yaml(diagnosis.minimal))
            return
        from analysis.report import report

        with chdir(self._folder):
            shrunk = Result(**vars(full_trace(diagnosis.minimal, diagnosis.signature)))
        write_text(path, report(self.incident, {"The shrunk test case, whose times differ": shrunk}))

    def __str__(self) -> str:
        if self._text is None:
            closing = "There is nothing to explain: no serious finding, and no failed expectation."
            return "\n".join([*self.summary.lines, "", closing])
        serious = " ".join(finding.text for finding in self.summary.findings if finding.is_serious)
        # These lines are not wrapped, so that the first three have every serious finding.
        head = [
            self._text.passes(self.summary) + self._text.answer(),
            f"In the run with {self.summary.seeds}: {serious or self.summary.headline}",
        ]
        details = [f.detail.rstrip() for f in self.summary.findings if f.is_serious and f.detail]
        return "\n\n".join(["\n".join(head), *details, *self._text.sections()])

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        return f'<pre style="white-space: pre-wrap">{escape(str(self))}</pre>{self.incident._repr_html_()}'


def page_or_scenario(path: Path | str) -> Path:
    """Return the path, or raise UserError if `Explanation.write` cannot write that kind of file."""
    if Path(path).suffix not in (".html", ".yaml", ".yml"):
        raise UserError(f"{path}: expected a name that ends with .html or .yaml")
    return Path(path)


def _hanging(label: str, text: str) -> str:
    """Wrap text beside a label. Nested messages are long words, so lines may also end after a bracket."""
    lines = [label]
    for word in re.findall(r"[^ (]+\(|\S+ *", text):
        if len(lines[-1] + word.rstrip()) >= WIDTH and len(lines[-1]) > len(label):
            lines.append(" " * len(label))
        lines[-1] += word
    return "\n".join(line.rstrip() for line in lines)


def _listed(words: Iterable[str]) -> str:
    *others, last = words
    return f"{', '.join(others)} and {last}" if others else last


def _numbers(ablation: Ablation) -> str:
    """Return the faults as the table numbers them, such as "1, 2 and 3"."""
    return _listed(str(index + 1) for index in ablation.faults)


class _Text:
    """The wording of a diagnosis."""

    def __init__(self, diagnosis: Diagnosis, case: Case, chain: list[ChainStep]) -> None:
        self.diagnosis, self.case, self._chain = diagnosis, case, chain
        self.failure = diagnosis.signature.phrase
        self._faults = injected_faults(case)

    def sections(self) -> list[str]:
        """Return the ablations, the causal chain, the mitigations and a paragraph for a post-mortem."""
        sections = [
            "\n".join(self._table()),
            wrapped(" ".join((*self._fault_classes(), *self._other_classes()))),
            "\n".join(self._causal_chain()),
            self._bug_notice(),
            "\n".join(self._mitigations()),
            "For the post-mortem\n" + wrapped(self.paragraph(), "  "),
        ]
        return [section for section in sections if section]

    def passes(self, summary: Summary) -> str:
        """Return a sentence to precede the answer if the run passes despite its finding, or else ""."""
        if summary.status != "pass":
            return ""
        expect = self.case.get("expect")
        what = f" `expect: {SAFETY}`" if expect == SAFETY else " its `expect:`" if expect else ""
        return f"This run passes{what}, although it has {self.failure}. "

    def answer(self) -> str:
        """Return a sentence that names the necessary faults."""
        necessary = self.diagnosis.necessary
        if not necessary:
            counts = {len(each.faults): each.failures_without for each in self.diagnosis.ablations}
            left = counts.get(len(self._faults))
            without = f", and in {left} without any fault" if left else ""
            return f"It takes no injected fault to get {self.failure}: {self._frequency()}{without}."
        causes = [
            f"the {self._named(each, ' or the ')}"
            if len(each.faults) == 1 or (len(necessary) == 1 and len(each.faults) <= 3)
            else f"at least one of faults {_numbers(each)}"
            for each in necessary
        ]
        led = "led" if self.diagnosis.significant else "may have led"
        groups = sum(len(each.faults) > 1 for each in necessary)
        subject = ", and ".join(causes) + "," if groups > 1 else " and ".join(causes)
        answer = f"{subject} {led} to {self.failure}."
        answer = answer[0].upper() + answer[1:] + " Any one of them is enough." * necessary[0].any_is_enough
        return answer if self.diagnosis.significant else f"{answer} That may be chance: {self._frequency()}."

    def _bug_notice(self) -> str:
        """Return whether the protocol has a bug, as a sentence; "" if the failure does not tell."""
        signature, protocol = self.diagnosis.signature, self.case["protocol"]["name"]
        if signature.excused:
            return wrapped(f"An assumption of {protocol} was broken first, so this is not a bug in it.")
        if signature.extended:
            return wrapped(
                "Your own fault or workload may have raised it: `leadersim run` shows the traceback."
            )
        if not signature.is_bug:
            return ""
        more = " Settings do not fix it." if self.diagnosis.mitigations else ""
        rule = f" The violated property: {PROPERTIES[signature.name]}" if signature.name in PROPERTIES else ""
        return wrapped(f"All assumptions of {protocol} held, so this is a bug in {protocol}.{more}{rule}")

    def _causal_chain(self) -> Iterator[str]:
        # The author of a protocol needs the messages in order to find a bug.
        steps = [step for step in self._chain if self.diagnosis.signature.is_bug or not step.is_raw]
        if steps:
            yield "What led to it in the shrunk test case, whose times may differ from yours"
        for step in steps:
            yield _hanging(f"{step.at_ns / SECOND:>9.3f} s  ", step.text)
        shrunk = self.diagnosis.minimal["protocol"]
        sizes = [
            f"{key}: {shrunk[key]}"
            for key in SIZES
            if key in shrunk and shrunk[key] != self.case["protocol"].get(key)
        ]
        if steps and sizes:
            yield f"  The shrunk test case has a smaller cluster ({', '.join(sizes)})."

    def _frequency(self) -> str:
        return f"it happened in {self.diagnosis.failures} of {self.diagnosis.runs} runs"

    def _fault_classes(self) -> Iterator[str]:
        for fault_class, runs in self.diagnosis.fault_classes.items():
            yield f"If {fault_class.instead}, none of {runs:,} runs had it."

    def _other_classes(self) -> Iterator[str]:
        diagnosis = self.diagnosis
        if diagnosis.other_classes and not diagnosis.fault_classes:
            yield f"No fault class was found to be necessary (tested: {', '.join(diagnosis.other_classes)})."
        if diagnosis.untested_classes and len(diagnosis.fault_classes) < 2:
            reason = "there was no time" if diagnosis.significant else "too few runs failed"
            yield f"These fault classes were not tested, because {reason}:"
            yield f"{', '.join(diagnosis.untested_classes)}."

    def _named(self, ablation: Ablation, joined: str) -> str:
        return joined.join(self._faults[index] for index in ablation.faults)

    def _table(self) -> Iterator[str]:
        if not self._faults:
            return
        runs = self.diagnosis.runs
        yield f"  {'without':<{LABEL_WIDTH}} {self.failure if len(self.failure) <= 26 else 'it happens'} in"
        if self.diagnosis.failures < runs:
            yield f"  {'(unchanged scenario)':<{LABEL_WIDTH}} {self.diagnosis.failures:>2} of {runs} runs"
        for ablation in self.diagnosis.ablations:
            first, *more = self._label(ablation)
            left = f"{ablation.failures_without:>2} of {runs} runs"
            yield f"  {first:<{LABEL_WIDTH}} {left}  {self._verdict(ablation)}"
            yield from (f"  {line}" for line in more)

    def _label(self, ablation: Ablation) -> list[str]:
        """Return the lines that name an ablation. None is cut short, as faults may differ only at the end."""
        if len(ablation.faults) > 1:
            return textwrap.wrap(f"{_numbers(ablation)} together", LABEL_WIDTH)
        number, name = f"{_numbers(ablation)}. ", self._faults[ablation.faults[0]]
        width = LABEL_WIDTH - len(number)
        parts = [name] if len(name) <= width else re.split(r" (?=\([^(]*$)", name)
        first, *more = (line for part in parts for line in textwrap.wrap(part, width))
        return [number + first, *(" " * len(number) + line for line in more)]

    def _verdict(self, ablation: Ablation) -> str:
        if ablation.necessary and not self.diagnosis.significant:
            return "may be necessary"
        if ablation.necessary:
            return "necessary" if len(ablation.faults) == 1 else "one is necessary"
        if any(ablation.faults[0] in group.faults for group in self.diagnosis.necessary):
            return "one of a group"
        return "irrelevant" if ablation.irrelevant else "may contribute"

    def _mitigations(self) -> Iterator[str]:
        if not self.diagnosis.mitigations:
            if not self.diagnosis.signature.is_bug:
                tried, untried = self.diagnosis.tried, self.diagnosis.untried
                text = f"No setting was found that prevents it without another serious finding ({tried} tried"
                yield wrapped(text + f"; there was no time for {untried} more" * bool(untried) + ").")
            return
        yield ("What hides it" if self.diagnosis.signature.is_bug else "Mitigations, the cheapest first")
        for mitigation, runs in self.diagnosis.mitigations.items():
            yield f"  --set {mitigation.setting}"
            yield f"      none of {runs:,} runs had it; without the setting, {self._frequency()}"
            yield f"      cost: {mitigation.cost}"

    def paragraph(self) -> str:
        """Return a summary of a few sentences, to paste into a post-mortem."""
        diagnosis = self.diagnosis
        failed = f"{diagnosis.failures} of {diagnosis.runs} runs"
        sentences = [f"In a simulation of this incident, {failed} had {self.failure}."]
        for ablation in diagnosis.necessary:
            left = str(ablation.failures_without) if ablation.failures_without else "none"
            sentences.append(f"Without the {self._named(ablation, ' and the ')}, {left} had.")
            if len(ablation.faults) > 1:
                sentences.append(
                    "Any one of these is enough."
                    if ablation.any_is_enough
                    else "At least one of these is needed."
                )
        singles = diagnosis.ablations[: len(self._faults)]
        if irrelevant := [name for name, each in zip(self._faults, singles, strict=True) if each.irrelevant]:
            sentences.append(f"The {' and the '.join(irrelevant)} played no part.")
        if not diagnosis.significant:
            sentences.append("These are too few failures to rule out chance.")
        sentences += self._fault_classes()
        if self.diagnosis.signature.is_bug:
            sentences.append(
                f"All assumptions of {self.case['protocol']['name']} held: the protocol has a bug."
            )
        elif diagnosis.mitigations:
            mitigation, runs = next(iter(diagnosis.mitigations.items()))
            sentences.append(f"With {mitigation.setting}, none of {runs:,} runs had it.")
            sentences.append(f"The cost: {mitigation.cost}.")
        return " ".join(sentences)

    def as_dict(self) -> dict[str, Any]:
        """Return the explanation as `--json` prints it."""
        diagnosis = self.diagnosis
        return {
            "signature": diagnosis.signature.name,
            "runs": diagnosis.runs,
            "failures": diagnosis.failures,
            "significant": diagnosis.significant,
            "faults": [
                {
                    "faults": list(ablation.faults),
                    "name": self._named(ablation, " and "),
                    "failures_without": ablation.failures_without,
                    "necessary": ablation.necessary,
                    "irrelevant": ablation.irrelevant,
                }
                for ablation in diagnosis.ablations
            ],
            "fault_classes": [
                {"name": fault_class.name, "absent_if": fault_class.instead, "runs": runs}
                for fault_class, runs in diagnosis.fault_classes.items()
            ],
            "untested_fault_classes": list(diagnosis.untested_classes),
            "mitigations": [
                {"set": mitigation.setting, "cost": mitigation.cost, "runs": runs}
                for mitigation, runs in diagnosis.mitigations.items()
            ],
            "minimal": diagnosis.minimal,
            "chain": [asdict(step) | {"text": step.text} for step in self._chain],
            "paragraph": self.paragraph(),
        }
