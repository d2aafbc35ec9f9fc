"""Writes the generated sections of docs/reference/accuracy.md. It needs no Go, and takes a few minutes."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator

from sim.accuracy import KnownLimitation, load_general_limitations, load_protocols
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

PAGE = ROOT / "docs" / "reference" / "accuracy.md"


def _code(names: tuple[str, ...]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def _item(deviation: KnownLimitation) -> str:
    """Return a deviation. Its warning would repeat it, so that is left to the run and to `leadersim show`."""
    if deviation.hides:
        return f"- {deviation.text} *(`{deviation.name}` can hide {deviation.hides})*"
    if deviation.warning:
        return f"- {deviation.text} *(warning)*"
    return f"- {deviation.text}"


def models() -> Iterator[str]:
    """Yield the lines about each protocol and its presets. A deviation that several have is listed once."""
    entries = {accuracy.names: accuracy for accuracy in load_protocols().values()}.values()
    owners: dict[str, list[tuple[str, ...]]] = defaultdict(list)
    for each in entries:
        for deviation in each.deviations:
            owners[_item(deviation)].append(each.names)
    for each in entries:
        yield f"### {', '.join(each.names)}\n\n**Compared with {each.evidence}.** {each.agreement}\n"
        if each.presets:
            yield from ("| preset | compared with | agreement |", "|---|---|---|")
            for preset in {preset.names: preset for preset in each.presets.values()}.values():
                yield f"| {_code(preset.names)} | {preset.evidence} | {preset.agreement} |"
            yield ""
        own = [item for item in map(_item, each.deviations) if len(owners[item]) == 1]
        yield "Known limitations of the model:\n"
        yield from own
        if len(own) < len(each.deviations):
            yield "- Those that it [shares with other models](#shared-deviations)."
        yield ""
    yield "### Shared deviations\n\nAll protocols:\n"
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


def main() -> None:
    """Renew the page."""
    text = PAGE.read_text("utf-8")
    for section in (models, known, results):
        text = renewed(text, section.__name__, section())
    PAGE.write_text(text, "utf-8")


if __name__ == "__main__":
    main()
