"""Writes the generated sections of docs/reference/upstream-bugs.md from the catalogues. It needs no Go."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tests.support.paths import ROOT
from validation.bugs.catalogue import BUGS, Bug
from validation.bugs.found.catalogue import FINDS
from validation.bugs.runs import Seeds, model_of, recorded, run_model
from validation.conformance.page import renewed

PAGE = ROOT / "docs" / "reference" / "upstream-bugs.md"
NAMES = {"clientgo": "client-go", "etcdraft": "etcd", "hashicorp": "hashicorp/raft"}


def share(bug: Bug, seeds: Seeds) -> str:
    """Return how many runs showed the symptom, such as `3/10`."""
    return f"{len(seeds.with_symptom)}/{bug.seeds}"


def link(title: str) -> str:
    """Return a link to the section with this title."""
    anchor = re.sub(r"[^\w -]", "", title).replace(" ", "-").lower()
    return f"[{title}](#{anchor})"


def found_summary() -> Iterator[str]:
    """Yield a table with a row for each bug that leadersim found."""
    yield from ("| release | bug | earlier report |", "|---|---|---|")
    for find in FINDS:
        yield f"| {find.release} | {link(find.title)} | {find.report} |"
    yield ""


def found_bugs() -> Iterator[str]:
    """Yield a section for each bug that leadersim found."""
    for find in FINDS:
        scenario, service = find.path.relative_to(ROOT).as_posix(), find.protocol.partition(":")[0]
        service, script = (f"../../{module.replace('.', '/')}.py" for module in (service, find.script))
        yield f"### {find.title}\n\n**{find.release}.** {find.description}\n"
        yield f"- **Fix.** The faulty line is `{find.faulty_line}`. {find.fix}"
        yield f"- **Simulated.** [`{find.name}`](../../{scenario}) runs [this service]({service})."
        yield f"- **[Confirmed]({script}).** {find.confirmation}"
        yield f"- **Upstream.** {find.tracker}\n"


def summary() -> Iterator[str]:
    """Yield a table with a row for each bug."""
    yield from ("| library | bug | affected | runs with it | fixed | runs with it |", "|---" * 6 + "|")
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


def text() -> str:
    """Return the page with its sections renewed."""
    page = PAGE.read_text("utf-8")
    for section in (found_summary, found_bugs, summary, bugs, models):
        page = renewed(page, section.__name__, section())
    return page


if __name__ == "__main__":
    PAGE.write_text(text(), "utf-8")
