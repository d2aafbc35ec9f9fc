"""The HTML summary that a notebook displays for a run."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape
from pathlib import Path
from typing import Any

from analysis.measures.metrics import Metrics, headlines
from analysis.measures.state_history import nodes_of
from analysis.summary.lanes.element import asset, element
from analysis.summary.summary import Summary
from analysis.summary.templates import template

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
"""A script that fits the iframe's height to its content and copies the colour scheme of the page."""


def card(metrics: Metrics, summary: Summary, close_up: Sequence[Any]) -> str:
    """Return HTML with the summary, the lanes and the headline metrics."""
    shown = [(name, summary.percentile(name, "max")) for name in headlines()]
    return template(Path(__file__).with_name("notebook_card.html")).render(
        summary=summary._repr_html_(),
        lanes=framed(metrics, close_up),
        metrics=[(name, summary.distribution(name).format(value)) for name, value in shown if value],
    )


def framed(metrics: Metrics, close_up: Sequence[Any]) -> str:
    """Return the lanes and their script in an iframe.

    The iframe needs no notebook extension, is saved with the notebook, and is isolated from the page's
    styles.
    """
    page = [
        "<!doctype html><meta charset=utf-8><style>body { margin: 0 }", asset("lanes.css"), "</style>",
        element(metrics, close_up), "<script type=module>", asset("lanes.js"), FITTED, "</script>",
    ]  # fmt: skip
    lanes = len(nodes_of(metrics.facts.run.records))
    height = (
        130 + 48 * lanes + (150 + 42 * lanes if close_up else 0)
    )  # an estimate, for viewers that run no scripts
    style = f'title="Leadership over time" loading="lazy" style="width: 100%; height: {height}px; border: 0"'
    return f'<iframe {style} srcdoc="{escape("".join(page))}"></iframe>'
