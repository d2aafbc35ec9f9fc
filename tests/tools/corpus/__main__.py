"""`make corpus`: how many documented bugs a hunt finds, by what, and in how much time.

python -m tests.tools.corpus R01 X02 --for 20            # these, on the terminal
python -m tests.tools.corpus --write docs/corpus.md R01  # and renew their lines in the table
"""

from __future__ import annotations

import argparse
import re
from pathlib import Path

from leadersim.fuzzing.oracle import judge
from leadersim.fuzzing.search import FuzzStats, FuzzTarget, SearchLimits, find_counterexample, first_case
from tests.tools.corpus.bugs import KEEP, WHY_NOT, Bug, corpus
from tests.tools.corpus.chance import ByChance

HEAD = """\
# Mutants that fuzzing finds

Bugs of real systems, planted in our protocols one at a time, and hunted with `leadersim fuzz` on one core.
`make corpus` renews the table. The numbers are those in `tests/mutants`. Each hunt begins with the same seed.
It ends with its first find, or after the CPU seconds that its row says.

{found} of {all} were found. {harmless} others should be harmless or unreachable here.
Of the rest, {share:.0f} % were found.

| bug | what is wrong | in | found by | CPU s |
|---|---|---|---|---|
"""
ROW = re.compile(r"^\| ([A-Z]\d+\w*) \| (.*) \| (.*) \| (.*) \| (.*) \|$", re.M)
NOT_FOUND = "not found"
HARMLESS = re.compile(f"^{NOT_FOUND}.*; (harmless|unreachable)")


def fuzz(bug: Bug, seed: int, budget_s: float, chance: bool = False) -> tuple[str, ...]:
    """Return the row of a bug: its number, what is wrong, where, what showed it, and after how long."""
    seen = FuzzStats()
    with bug.planted:
        target = (ByChance if chance else FuzzTarget)(bug.protocol, KEEP.get(bug.number, ()))
        found = find_counterexample(target, first_case(seed), SearchLimits(budget_s), 1, seen)
    base = bug.protocol.partition(f"-{bug.number}")[0]
    if found is not None:
        right = {**found.case, "protocol": {**found.case["protocol"], "name": base}}
        alarm, _ = judge(right)
        assert alarm is None, f"{bug.number}: {base} without the bug fails as well: {alarm}"
    why = f"; {WHY_NOT[bug.number]}" if bug.number in WHY_NOT else ""
    shown = found.finding.property if found else f"{NOT_FOUND} in {budget_s:g} s{why}"
    about = re.sub(r"^[A-Z]\d+\w?: ", "", bug.about).rstrip(".").replace("|", "/")
    return bug.number, about, base, shown, f"{seen.cpu_s:.1f}"


def renew(path: Path, new: tuple[str, ...]) -> None:
    """Put a row in its place in the table of a file."""
    text = path.read_text("utf-8") if path.exists() else ""
    rows = {match[1]: match.groups() for match in ROW.finditer(text)} | {new[0]: new}
    lines = "".join(f"| {' | '.join(rows[number])} |\n" for number in sorted(rows))
    found = sum(not row[3].startswith(NOT_FOUND) for row in rows.values())
    harmless = sum(bool(HARMLESS.search(row[3])) for row in rows.values())
    share = 100 * found / (len(rows) - harmless)
    head = HEAD.format(found=found, all=len(rows), harmless=harmless, share=share)
    path.write_text(head + lines, "utf-8")


def main() -> None:
    """Hunt for the bugs that are named, or for half of them, or all."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("numbers", nargs="*")
    ask.add_argument("--for", dest="budget_s", type=float, default=60)
    ask.add_argument("--seed", type=int, default=1)
    ask.add_argument("--half", choices=["even", "odd"])
    ask.add_argument("--chance", action="store_true", help="by plain chance, to compare")
    ask.add_argument("--write", type=Path, metavar="FILE")
    given = ask.parse_args()
    bugs = corpus()
    if unknown := [number for number in given.numbers if number not in bugs]:
        ask.error(f"no such bugs: {', '.join(unknown)}")
    chosen = given.numbers or list(bugs)
    if given.half:
        chosen = chosen[given.half == "odd" :: 2]
    for number in chosen:
        is_harmless = HARMLESS.search(f"{NOT_FOUND}; {WHY_NOT.get(number, '')}")
        budget_s = given.budget_s / 6 if is_harmless else given.budget_s
        row = fuzz(bugs[number], given.seed, budget_s, given.chance)
        print("  ".join(row), flush=True)
        if given.write:
            renew(given.write, row)


if __name__ == "__main__":
    main()
