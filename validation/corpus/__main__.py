"""`make -C validation corpus`: which mutants the fuzzer finds, by which property, and how soon.

python -m validation.corpus R01 X02 --seed 7                     # print the results for these mutants
python -m validation.corpus --write tests/mutants/corpus.md R01  # also update their rows in the table
"""

import argparse
import re
from pathlib import Path

from leadersim._cases.oracle import judge
from leadersim._fuzz.budget import SearchLimits
from leadersim._fuzz.families import FuzzTarget
from leadersim._fuzz.search import FuzzSearch, FuzzStats, first_case
from leadersim._steps.replay import Replayer, load_steps
from leadersim._sweep.pools import Pool
from sim.steps.file import has_steps
from sim.trace.wording import join_words
from validation.corpus.mutants import WHY_NOT, CorpusEntry, corpus

HEAD = """\
# Mutants that fuzzing finds

Each row is a mutant: one of our protocols with one deliberate defect. Where a row cites an issue, a commit or
a document, the defect is modelled on that source. The other rows are plausible implementation errors; we do
not claim that a real system had them. The IDs are those in `tests/mutants`.

Each mutant got the search that users get: `leadersim fuzz` with its default seed and budget. The last column
counts the test cases up to the first counterexample, and is the same on every machine. Only the mutants that
should break no checked property got a shorter search. The fuzzer was tuned on all mutants except the D
series and most of the N series, and another seed would miss somewhat different ones.
`make -C validation corpus` regenerates the table.

Of these {all} mutants, {breaking} break a property that the fuzzer checks, and {found} of those were found
({percent:.0f} %). The search missed {missed}.

| mutant | defect | protocol | found by | test cases |
|---|---|---|---|---|
"""
ALARMS_HEADING = "\n## False alarms on correct protocols\n"
"""The start of the section below the table, which `validation.corpus.alarms` updates."""
ROW = re.compile(r"^\| ([A-Z]\d+\w*) \| (.*) \| (.*) \| (.*) \| (.*) \|$", re.M)
NOT_FOUND = "not found"
HARMLESS = re.compile(f"^{NOT_FOUND}.*; (harmless|unreachable|unchecked)")
"""The outcome of a mutant that should break no checked property. The score does not count it."""
HARMLESS_CASES = 70
"""The length of the search for a mutant that should be harmless. A full one would add minutes for each."""


def fuzz(entry: CorpusEntry, seed: int) -> tuple[str, ...]:
    """Fuzz one mutant and return its row: ID, defect, protocol, violated property and number of cases."""
    missed = f"{NOT_FOUND}; {WHY_NOT[entry.number]}" if entry.number in WHY_NOT else NOT_FOUND
    limits = SearchLimits(cases=HARMLESS_CASES if HARMLESS.search(missed) else None)
    stats = FuzzStats()
    with entry.patched:
        target = FuzzTarget(entry.protocol)
        counterexample = FuzzSearch(target, first_case(seed), stats).run(limits, Pool())
    original = entry.original
    if counterexample is not None:
        unmutated = {**counterexample.case, "protocol": {**counterexample.case["protocol"], "name": original}}
        if has_steps(unmutated):
            alarm = Replayer(load_steps(unmutated)).finding
        else:
            alarm = judge(unmutated, steps=counterexample.steps)
        assert alarm is None, f"{entry.number}: {original} without the mutation fails as well: {alarm}"
    outcome = counterexample.finding.property if counterexample else missed
    if counterexample is not None:
        outcome += " (steps)" if has_steps(counterexample.case) else " (scenario)"
    description = re.sub(r"^[A-Z]\d+\w?: ", "", entry.description).rstrip(".").replace("|", "/")
    return entry.number, description, original, outcome, str(stats.cases)


def renew(path: Path, new: tuple[str, ...]) -> None:
    """Insert or replace a row in the table at `path`, and update the totals."""
    text = path.read_text("utf-8") if path.exists() else ""
    rows = {match[1]: match.groups() for match in ROW.finditer(text)} | {new[0]: new}
    lines = "".join(f"| {' | '.join(rows[number])} |\n" for number in sorted(rows))
    not_found = [number for number in sorted(rows) if rows[number][3].startswith(NOT_FOUND)]
    missed = [number for number in not_found if not HARMLESS.search(rows[number][3])]
    found = len(rows) - len(not_found)
    head = HEAD.format(
        found=found,
        all=len(rows),
        breaking=found + len(missed),
        percent=100 * found / (found + len(missed)),
        missed=join_words(missed) if missed else "none",
    )
    _, heading, alarms = text.partition(ALARMS_HEADING)
    path.write_text(head + lines + heading + alarms, "utf-8")


def main() -> None:
    """Fuzz the named mutants, or every second one, or all."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("numbers", nargs="*")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--half", choices=["even", "odd"])
    parser.add_argument("--write", type=Path, metavar="FILE")
    options = parser.parse_args()
    entries = corpus()
    if unknown := [number for number in options.numbers if number not in entries]:
        parser.error(f"no such mutants: {', '.join(unknown)}")
    chosen = options.numbers or list(entries)
    if options.half:
        chosen = chosen[options.half == "odd" :: 2]
    for number in chosen:
        row = fuzz(entries[number], options.seed)
        print("  ".join(row), flush=True)
        if options.write:
            renew(options.write, row)


if __name__ == "__main__":
    main()
