"""Fills the templates of the pictures.

GitHub shows an SVG as an image, in which CSS runs but scripts and external files do not. Viewers other than
browsers do not know CSS variables, and would draw everything in black, so the colours are written literally.
Each picture has its own background, in case the page around it is dark.
"""

from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from analysis.plots.style import COLORS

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
    return templates.get_template(f"{name}.svg.jinja").render(colors=COLORS, **values)
