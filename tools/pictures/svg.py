"""Fills the templates of the pictures.

GitHub shows an SVG as an image, in which CSS runs but scripts and external files do not. Each picture follows
the reader's colour scheme, and has its own background in case the page around it has the other one.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from analysis.render.lanes.element import asset

HERE = Path(__file__).parent
FOLDER = HERE.parents[1] / "docs" / "pictures"


def render(name: str, **values: Any) -> str:
    """Return the picture of a template, in the colours of leadersim's pages."""
    templates = Environment(
        loader=FileSystemLoader(HERE),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
        finalize=lambda value: round(value, 2) if isinstance(value, float) else value,
    )
    colors = re.findall(r"--([\w-]+): light-dark\((#\w+), (#\w+)\)", asset("lanes.css"))
    return templates.get_template(f"{name}.svg.jinja").render(colors=colors, **values)
