"""A run as a card for the cell of a notebook, and how templates become HTML."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.measures.metrics import Metrics, format_metric, headlines
from analysis.measures.state_history import nodes_of, started
from analysis.measures.verdict import Verdict
from analysis.summary.lanes.element import asset, element
from analysis.summary.narrative import answer

if TYPE_CHECKING:
    from jinja2 import Template

FITTED = """
if (frameElement) {
  const fit = () => {
    frameElement.style.height = document.body.scrollHeight + "px";
    const { colorScheme } = getComputedStyle(frameElement);
    document.documentElement.style.colorScheme = colorScheme === "normal" ? "" : colorScheme;
  };
  new ResizeObserver(fit).observe(document.body);
  new MutationObserver(fit).observe(parent.document.body, { attributes: true });
}"""
"""Makes a frame as high as what is in it, and dark where the page around it says that it is."""


def card(metrics: Metrics, verdict: Verdict, looks: Sequence[Any]) -> str:
    """Return HTML with what happened, the verdict, the lanes, and the headline metrics."""
    measured = ((name, metrics[name]) for name in headlines())
    return template(Path(__file__).with_name("notebook_card.html")).render(
        begun=started(metrics.facts.run.records),
        verdict=verdict,
        answer=answer(metrics),
        lanes=framed(metrics, looks),
        metrics=[(name, format_metric(name, value)) for name, value in measured if value is not None],
    )


def framed(metrics: Metrics, looks: Sequence[Any]) -> str:
    """Return the lanes in a frame of their own, with their script.

    So a notebook needs no extension for them and saves them, and a page of any style can have them.
    """
    page = [
        "<!doctype html><meta charset=utf-8><style>body { margin: 0 }", asset("lanes.css"), "</style>",
        element(metrics, looks), "<script type=module>", asset("lanes.js"), FITTED, "</script>",
    ]  # fmt: skip
    lanes = len(nodes_of(metrics.facts.run.records))
    height = 80 + 48 * lanes + (150 + 42 * lanes if looks else 0)  # a guess, for where no script runs
    style = f'title="Who led when" loading="lazy" style="width: 100%; height: {height}px; border: 0"'
    return f'<iframe {style} srcdoc="{escape("".join(page))}"></iframe>'


@cache
def template(path: Path) -> Template:
    """Return a template of Jinja; every value put into it is escaped."""
    from jinja2 import Environment, StrictUndefined

    made = Environment(
        autoescape=True,  # not the default of Jinja
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    return made.from_string(path.read_text("utf-8"))
