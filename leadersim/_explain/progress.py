"""Shows what `explain` has found while it is still searching."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib import import_module

from analysis.render import Answer, html
from leadersim._run.notebook_progress import bar, in_notebook

type Draft = Callable[[bool], Answer]
"""Gets `verbose`, and returns the answer so far. Every draft begins with the first one."""
type Report = Callable[[Draft, str], None]
"""Gets each draft, and a phrase that says what the search does next."""


def ignore(draft: Draft, doing: str) -> None:
    """Show nothing."""


@contextmanager
def show_in_notebook() -> Iterator[Report]:
    """Show the latest draft until the search is over. If the search is interrupted, the draft stays."""
    if not in_notebook():
        yield ignore
        return
    display = import_module("IPython.display")
    handle = display.display(display.HTML(""), display_id=True)
    card = ""

    def show(draft: Draft, doing: str) -> None:
        nonlocal card
        card = html.card(draft(False))
        handle.update(display.HTML(card + bar(doing, 0)))

    try:
        yield show
        card = ""  # the result has all of it
    finally:
        handle.update(display.HTML(card))
