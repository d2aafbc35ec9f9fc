"""Writes the generated sections of docs/reference/bugs.md and validation/upstream-bugs.md.

They come from the catalogues and the recorded results, so this needs no Go.
"""

import re
from collections.abc import Iterator

from tests.support.paths import ROOT
from validation.bugs.catalogue import BUGS, Bug
from validation.bugs.found.catalogue import FINDS
from validation.bugs.runs import Seeds, model_of, recorded, run_model
from validation.conformance.page import with_sections

SUMMARY = ROOT / "docs" / "reference" / "bugs.md"
DETAILS = ROOT / "validation" / "upstream-bugs.md"
NAMES = {"clientgo": "client-go", "etcdraft": "etcd", "hashicorp": "hashicorp/raft"}


def share(bug: Bug, seeds: Seeds) -> str:
    """Return how many runs showed the symptom, such as `3/10`."""
    return f"{len(seeds.with_symptom)}/{bug.seeds}"


def link(title: str) -> str:
    """Return a link from the summary to the case history with this title."""
    anchor = re.sub(r"[^\w -]", "", title).replace(" ", "-").lower()
    return f"[{title}](../../validation/{DETAILS.name}#{anchor})"


def path_of(module: str) -> str:
    """Return the path by which a case history links to a module of `validation`."""
    return module.removeprefix("validation.").replace(".", "/") + ".py"


def found_summary() -> Iterator[str]:
    """Yield a table with a row for each bug that leadersim found."""
    yield from ("| release | bug | earlier report |", "|---|---|---|")
    for find in FINDS:
        yield f"| {find.release} | {link(find.title)} | {find.report} |"
    yield ""


def found_bugs() -> Iterator[str]:
    """Yield a section for each bug that leadersim found."""
    for find in FINDS:
        scenario = find.path.relative_to(DETAILS.parent).as_posix()
        service = path_of(find.protocol.partition(":")[0])
        script = path_of(find.script)
        yield f"### {find.title}\n\n**{find.release}.** {find.description}\n"
        yield f"- **Fix.** The faulty line is `{find.faulty_line}`. {find.fix}"
        yield f"- **Simulated.** [`{find.name}`]({scenario}) runs [this service]({service})."
        yield f"- **[Confirmed]({script}).** {find.confirmation}"
        yield f"- **Upstream.** {find.tracker}\n"


def summary() -> Iterator[str]:
    """Yield a table with a row for each bug."""
    yield "| library | bug | affected release | runs with the bug | fixed release | runs with the bug |"
    yield "|---|---|---|---|---|---|"
    for bug in BUGS:
        releases = recorded(bug).releases
        cells = " | ".join(f"{each} | {share(bug, releases[each])}" for each in (bug.affected, bug.fixed))
        yield f"| {NAMES[bug.library.program]} | {link(bug.title)} | {cells} |"
    yield ""


def bugs() -> Iterator[str]:
    """Yield a section for each bug."""
    for bug in BUGS:
        recording = recorded(bug)
        shares = ", ".join(f"{share(bug, seeds)} on {each}" for each, seeds in recording.releases.items())
        seed = recording.releases[bug.affected].with_symptom[0]
        yield f"### {bug.title}\n\n**{NAMES[bug.library.program]}.** {bug.description}\n\n{bug.upstream}\n"
        yield f"```yaml\n{bug.path.read_text('utf-8')}```\n"
        yield f"**Symptom.** {bug.symptom.__doc__} Runs with it: {shares}.\n"
        yield f"    leadersim run {bug.path.relative_to(ROOT).as_posix()} --trust --seed {seed}\n"
        yield f"This is that run, on {bug.affected}:\n"
        yield from (f"    {line}".rstrip() for line in recording.lanes)
        yield ""


def models() -> Iterator[str]:
    """Run the models, and yield a table of the releases that they behave like."""
    yield from ("| bug | model | runs with it | behaves like |", "|---|---|---|---|")
    for bug in filter(model_of, BUGS):
        seeds = run_model(bug)
        like = bug.affected if seeds.with_symptom else bug.fixed
        yield f"| {bug.title} | `{model_of(bug)}` | {share(bug, seeds)} | {like} |"
    yield ""


def main() -> None:
    """Renew both pages."""
    SUMMARY.write_text(with_sections(SUMMARY, found_summary, summary), "utf-8")
    DETAILS.write_text(with_sections(DETAILS, found_bugs, bugs, models), "utf-8")


if __name__ == "__main__":
    main()
