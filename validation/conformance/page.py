"""Writes the generated sections of docs/reference/accuracy.md and validation/comparisons.md.

It needs no Go, and takes a few minutes.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from sim.accuracy import Accuracy, KnownLimitation, load_general_limitations, load_protocols
from tests.support.paths import ROOT
from validation.conformance.build import release
from validation.conformance.combinations import LIBRARIES
from validation.conformance.known import KNOWN, with_experiments
from validation.conformance.outcomes import (
    COUNTS,
    MODEL_SEEDS,
    QUANTILES,
    cells,
    differences,
    outcomes,
    recorded,
)

SUMMARY = ROOT / "docs" / "reference" / "accuracy.md"
DETAILS = ROOT / "validation" / "comparisons.md"


def _code(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def _distinct(entries: Iterable[Accuracy]) -> list[Accuracy]:
    """Return each entry once. Names that share an entry, such as `bully` and `ring`, each have a copy."""
    by_names = {entry.names: entry for entry in entries}
    return list(by_names.values())


def _item(limitation: KnownLimitation) -> str:
    """Return a limitation as a list item. Its warning is left out, because it would repeat the text."""
    if limitation.hides:
        return f"- {limitation.text} *(`{limitation.name}` can hide {limitation.hides})*"
    if limitation.warning:
        return f"- {limitation.text} *(warning)*"
    return f"- {limitation.text}"


def evidence() -> Iterator[str]:
    """Yield a short entry for each protocol, which names the limitations that can change a verdict."""
    for entry in _distinct(load_protocols().values()):
        yield f"### {', '.join(entry.names)}\n\n**Compared with {entry.evidence}.** {entry.agreement}\n"
        unchecked = [name for name, preset in entry.presets.items() if not preset.compared_with]
        if entry.compared_with and unchecked:
            yield f"These presets were not compared: {_code(unchecked)}.\n"
        hiding = {limitation.name for limitation in entry.deviations if limitation.hides}
        if hiding:
            yield f"Limitations that can change a verdict: {_code(sorted(hiding))}."
        anchor = "-".join(entry.names)
        yield f"See [all known limitations](../../validation/{DETAILS.name}#{anchor}).\n"


def models() -> Iterator[str]:
    """Yield the full entry of each protocol. A limitation that several protocols share is listed once."""
    entries = _distinct(load_protocols().values())
    owners: dict[str, list[tuple[str, ...]]] = defaultdict(list)
    for entry in entries:
        for limitation in entry.deviations:
            owners[_item(limitation)].append(entry.names)

    for entry in entries:
        summary = f"../docs/reference/{SUMMARY.name}#{'-'.join(entry.names)}"
        yield f"### {', '.join(entry.names)}\n\n[Compared with {entry.evidence}]({summary}).\n"
        if entry.presets:
            yield from ("| preset | compared with | agreement |", "|---|---|---|")
            for preset in _distinct(entry.presets.values()):
                yield f"| {_code(preset.names)} | {preset.evidence} | {preset.agreement} |"
            yield ""
        own = [item for item in map(_item, entry.deviations) if len(owners[item]) == 1]
        yield "Known limitations of the model:\n"
        yield from own
        if len(own) < len(entry.deviations):
            yield "- Those that it [shares with other models](#shared-limitations)."
        yield ""

    yield "### Shared limitations\n\nAll protocols:\n"
    yield from map(_item, load_general_limitations())
    shared: dict[str, list[str]] = defaultdict(list)
    for item, groups in owners.items():
        if len(groups) > 1:
            shared[", ".join(map(_code, groups))].append(item)
    for names, items in shared.items():
        yield from (f"\n{names}:\n", *items)
    yield ""


def known() -> Iterator[str]:
    """Yield an item for each known difference."""
    for name, difference in KNOWN.items():
        yield f"- `{name}` ({', '.join(difference.measures)}). {difference.cause}"
    yield ""


def results() -> Iterator[str]:
    """Run the models, and yield a table for each library."""
    for library in LIBRARIES:
        yield f"### {library.module} {release(library.module)}\n"
        yield f"| fault | settings | {' (ms) | '.join(QUANTILES)} (ms) | {' | '.join(COUNTS)} | differs in |"
        yield "|---|---|---|---|---|---|---|---|"
        for combination in with_experiments(library):
            real, model = recorded(combination), list(outcomes(combination, range(MODEL_SEEDS)))
            pairs = " | ".join(map(" / ".join, zip(cells(real), cells(model), strict=True)))
            differing = ", ".join(f"**{name}**" for name in differences(real, model))
            yield f"| {combination.fault} | {combination.changes} | {pairs} | {differing} |"
        yield ""


def renewed(text: str, section: str, lines: Iterator[str]) -> str:
    """Return `text` with other lines between the two comments that enclose a generated section."""
    enclosed = rf"(?s)(<!-- generated: {section} -->\n).*?(<!-- end of {section} -->)"
    text, count = re.subn(enclosed, lambda match: "\n".join([match[1], *lines, match[2]]), text)
    assert count == 1, f"the page has no section {section}"
    return text


def with_sections(page: Path, *sections: Callable[[], Iterator[str]]) -> str:
    """Return the text of a page with these sections renewed. Each function is named after its section."""
    text = page.read_text("utf-8")
    for section in sections:
        text = renewed(text, section.__name__, section())
    return text


def main() -> None:
    """Renew both pages."""
    SUMMARY.write_text(with_sections(SUMMARY, evidence), "utf-8")
    DETAILS.write_text(with_sections(DETAILS, models, known, results), "utf-8")


if __name__ == "__main__":
    main()
