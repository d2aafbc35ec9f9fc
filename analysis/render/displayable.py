"""`Displayable`: how a result object shows itself in Python and in notebooks."""

from dataclasses import replace

from analysis.render import html, markdown, terminal
from analysis.render.model import Answer, NextStep


class Displayable:
    """A base class for results. `print` and notebooks show the same answer as the command does."""

    __slots__ = ()

    def _answer(self) -> Answer:
        raise NotImplementedError

    def _answer_with_calls(self) -> Answer:
        answer = self._answer()
        steps = [NextStep(step.label, command=step.call) if step.call else step for step in answer.steps]
        return replace(answer, steps=steps)

    def as_markdown(self) -> str:
        """Return the printed form of this result as Markdown, to paste into a ticket or a pull request."""
        return markdown.render(self._answer())

    def __str__(self) -> str:
        return terminal.render(self._answer_with_calls()).rstrip("\n")

    def _repr_html_(self) -> str:
        return html.card(self._answer_with_calls())
