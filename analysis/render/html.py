"""An answer as HTML: a card for a notebook, or a page that needs no network, server or other files."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Container, Mapping, Sequence
from functools import cache, partial
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.measures.metrics import Metrics
from analysis.measures.state_history import nodes_of
from analysis.render.bars import Bars
from analysis.render.blocks import Lanes
from analysis.render.inline_code import split_code
from analysis.render.lanes.element import Opened, asset, element
from analysis.render.lanes.text import plain_picture
from analysis.render.model import Answer

if TYPE_CHECKING:
    from jinja2 import Template

_HERE = Path(__file__).parent
_OPTION = re.compile(r"(?<![\w-])--?[a-z][a-z-]*")
_LONG_WORD = re.compile(r"\S{25}")
"""A table breaks a word only in a cell that has such a one. It would otherwise squeeze every column."""
FITTED = """
if (frameElement) {
  const fit = () => {
    const height = document.body.scrollHeight;
    if (height > 0) frameElement.style.height = height + "px";
    const [red, green, blue] = getComputedStyle(frameElement).color.match(/[0-9.]+/g).map(Number);
    document.documentElement.style.colorScheme = red + green + blue > 384 ? "dark" : "light";
  };
  new ResizeObserver(fit).observe(document.body);
  new MutationObserver(fit).observe(parent.document.body, { attributes: true });
}"""
"""A script that fits the iframe's height to its content, and makes it dark if the text around it is light.

JupyterLab does not lay out a frame that is behind another tab or scrolled out of view. Its content then
measures 0, and no event follows when it is shown again, so such a frame must keep the height that it had.

The text decides on the colours, because some dark themes, such as that of nbconvert, declare no scheme.
"""


def card(answer: Answer) -> str:
    """Return an answer as a fragment of HTML with its own styles, which takes the colours of the page."""
    body = _body(answer, 3, is_page=False)
    return f"<style>{_text('answer.css')}</style>\n{body}"


def page(answers: Sequence[Answer], appendix: Sequence[Answer] = ()) -> str:
    """Return a whole page. The answers of the `appendix` follow the others, with smaller headings."""
    answers = [answer.make_portable() for answer in answers]
    appendix = [answer.make_portable() for answer in appendix]
    bodies = [_body(answer, 1, is_page=True) for answer in answers]
    bodies += [_body(answer, 2, is_page=True) for answer in appendix]
    return _template("page.html").render(
        first=answers[0],
        origin="Simulated with leadersim",
        bodies=bodies,
        style=asset("lanes.css") + _text("page.css") + _text("answer.css"),
        script=asset("lanes.js"),
    )


def _body(answer: Answer, level: int, is_page: bool) -> str:
    return _template("answer.html").render(
        answer=answer,
        level=level,
        is_page=is_page,
        lanes=_in_page if is_page else _in_card,
        measure_bars=Bars,
        plain_picture=plain_picture,
        words=_render_words,
        sentences=partial(_render_sentences, answer.quoted),
        kind=lambda block: type(block).__name__,
        has_long_word=_LONG_WORD.search,
        base64=lambda data: b64encode(data).decode(),
    )


def _render_words(text: str) -> str:
    """Return text as HTML in which no line ends within an option, as it would between `--` and `set`."""
    return _OPTION.sub(r'<span class="option">\g<0></span>', escape(text))


def _render_sentences(quoted: Container[str], text: str) -> str:
    """Return text as HTML, with what it has between backticks as code."""
    rendered = ""
    for part, is_code in split_code(text, quoted):
        rendered += f"<code>{_render_words(part)}</code>" if is_code else _render_words(part)
    return rendered


def _in_card(lanes: Lanes) -> str:
    """Return the interactive timeline, followed by one as text that `answer.css` hides behind an iframe.

    Jupyter removes the iframe from a notebook that is not trusted, and the text then appears in its place.
    """
    text = escape(plain_picture(lanes.metrics.facts, width=80))
    return (
        f'{render_iframe(lanes.metrics, lanes.close_up())}<div class="static-timeline"><pre>{text}</pre>'
        '<p class="minor">To see the interactive timeline, trust this notebook or run the cell again.</p>'
        "</div>"
    )


def _in_page(lanes: Lanes) -> str:
    return element(lanes.metrics, lanes.close_up())


def _text(name: str) -> str:
    return (_HERE / name).read_text("utf-8")


def render_iframe(metrics: Metrics, close_up: Mapping[str, Any], shows: Opened = "") -> str:
    """Return the lanes and their script in an iframe.

    The iframe needs no notebook extension, is saved with the notebook, and is isolated from the page's
    styles. The arguments are those of `element`.
    """
    page = [
        "<!doctype html><meta charset=utf-8>",
        "<style>body { margin: 0; font-family: system-ui, sans-serif }", asset("lanes.css"), "</style>",
        element(metrics, close_up, shows=shows),
        "<script type=module>", asset("lanes.js"), FITTED, "</script>",
    ]  # fmt: skip
    lanes = len(nodes_of(metrics.facts.run.records))
    height = 180 + 48 * lanes  # an estimate, for viewers that run no scripts
    if shows:
        height += 150 + 42 * lanes
    style = f'title="Leadership over time" loading="lazy" style="width: 100%; height: {height}px; border: 0"'
    return f'<iframe {style} srcdoc="{escape("".join(page))}"></iframe>'


@cache
def _template(name: str) -> Template:
    """Load a Jinja template that escapes every value."""
    from jinja2 import Environment, StrictUndefined

    environment = Environment(
        autoescape=True,  # not the default of Jinja
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    return environment.from_string(_text(name))
