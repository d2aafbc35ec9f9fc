"""`{lanes}`: the run of a scenario as lanes, simulated while the site is built.

    ```{lanes} freeze.yaml
    :set: workload.fenced=true
    With a fence the store refuses what the old leader writes.
    ```

The scenario is an example, or a file that the page shows. What stands below the options is the caption.
In a container of the class `runs`, one run is shown at a time, and `:tab:` labels the button that selects it.
"""

from __future__ import annotations

import re
import shlex
from html import escape
from pathlib import Path
from typing import ClassVar

from docutils import nodes
from docutils.parsers.rst import directives
from sphinx.application import Sphinx
from sphinx.util.docutils import SphinxDirective

import leadersim
from analysis.render.html import render_iframe
from leadersim._run.loading import loads
from sim.scenario import find

FILE = re.compile(r"^`([\w./-]+)`:\n\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)
"""How a page shows a file: its name, a colon, a block."""


class Lanes(SphinxDirective):
    """Runs a scenario with its own seed, or with `seed`."""

    required_arguments = 1
    has_content = True
    option_spec: ClassVar = {"seed": directives.nonnegative_int, "set": shlex.split, "tab": str}

    def run(self) -> list[nodes.Node]:
        """Return the picture and its caption."""
        self.env.note_reread()  # the code may have changed
        name, page = self.arguments[0], Path(self.get_source_info()[0]).read_text("utf-8")
        text = dict(FILE.findall(page)).get(name) or find([name])[0].read_text("utf-8")
        scenario = loads(text, overrides=self.options.get("set", ()))
        result = leadersim.run(scenario, seed=self.options.get("seed"))
        tab = self.options.get("tab", "")
        html = render_iframe(result.metrics, result.close_up, "cluster" if tab else "excerpt")
        if tab:
            html = f'<button type="button">{escape(tab)}</button>{html}'
        figure = nodes.figure("", nodes.raw("", html, format="html"))
        figure += nodes.caption("", "", *self.parse_inline(" ".join(self.content))[0])
        return [figure]


def setup(app: Sphinx) -> dict[str, bool]:
    """Add the directive."""
    app.add_directive("lanes", Lanes)
    return {"parallel_read_safe": True}
