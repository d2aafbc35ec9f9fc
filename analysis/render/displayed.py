"""`Displayed`: how a result object shows itself in Python and in notebooks."""

from __future__ import annotations

from analysis.render import html, markdown, terminal
from analysis.render.model import Answer


class Displayed:
    """A base class for results. `print` and notebooks show the same answer as the command does."""

    __slots__ = ()

    def _answer(self) -> Answer:
        raise NotImplementedError

    def as_markdown(self) -> str:
        """Return what `print` shows as Markdown, for a ticket or a pull request."""
        return markdown.render(self._answer())

    def __str__(self) -> str:
        return terminal.render(self._answer()).rstrip("\n")

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        return html.card(self._answer())
