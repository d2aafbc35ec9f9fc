"""Replaces the image of each diagram with a player of the same run, simulated while the site is built.

tools/documents/diagrams.py says how a page shows a diagram. Inside `<div class="runs">`, each diagram is in a
`<details>`. The site shows one of them at a time, and the summary labels the button that selects it.
"""

import re
from html import escape
from pathlib import Path
from typing import ClassVar

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.util.docutils import SphinxDirective

from analysis.render.html import render_iframe
from tools.documents.diagrams import DIAGRAM, simulate

FOLDED = re.compile(r"<details(?: open)?><summary>(.+)</summary>\n\n(```\{lanes\} .+\n)((?s:.+?))</details>")


class Lanes(SphinxDirective):
    """The player of a run. It takes the arguments of `leadersim run`, and its content is the caption."""

    required_arguments = 1
    final_argument_whitespace = True
    has_content = True
    option_spec: ClassVar = {"tab": str}

    def run(self) -> list[nodes.Node]:
        """Return the player and its caption."""
        self.env.note_reread()  # the code may have changed
        result = simulate(Path(self.get_source_info()[0]), self.arguments[0])
        tab = self.options.get("tab", "")
        html = render_iframe(result.metrics, result.close_up, "cluster" if tab else "excerpt")
        if tab:
            html = f'<button type="button">{escape(tab)}</button>{html}'
        figure = nodes.figure("", nodes.raw("", html, format="html"))
        figure += nodes.caption("", "", *self.parse_inline(" ".join(self.content))[0])
        return [figure]


def setup(app: Sphinx) -> dict[str, bool]:
    """Add the directive, and have it take the place of the images."""
    app.add_directive("lanes", Lanes)
    app.connect("source-read", _replace_images)
    return {"parallel_read_safe": True}


def _replace_images(app: Sphinx, page: str, source: list[str]) -> None:
    text = DIAGRAM.sub(r"```{lanes} \g<arguments>\n\g<caption>\n```", source[0])
    source[0] = FOLDED.sub(r"\2:tab: \1\n\3", text)
