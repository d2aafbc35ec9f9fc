"""The loading of HTML templates."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jinja2 import Template


@cache
def template(path: Path) -> Template:
    """Load a Jinja template that escapes every value."""
    from jinja2 import Environment, StrictUndefined

    environment = Environment(
        autoescape=True,  # not the default of Jinja
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    return environment.from_string(path.read_text("utf-8"))
