"""A progress bar for long computations in a notebook.

A background thread polls the progress and redraws the bar, which does not affect the simulation. Outside a
notebook nothing is shown and IPython is not imported.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from html import escape
from importlib import import_module
from threading import Event, Thread
from typing import Any

REFRESH_S = 0.4


def in_notebook() -> bool:
    """Return whether this process is the kernel of a notebook."""
    shell: Any = sys.modules.get("IPython")
    return shell is not None and hasattr(shell.get_ipython(), "kernel")


@contextmanager
def progress(label: str, fraction_done: Callable[[], float]) -> Iterator[None]:
    """Show a bar while the block runs. `fraction_done` returns the progress, from 0 to 1."""
    if not in_notebook():
        yield
        return
    finished = Event()
    thread = Thread(target=_redraw, args=(label, fraction_done, finished), daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
        thread.join()


def _redraw(label: str, fraction_done: Callable[[], float], finished: Event) -> None:
    handle: Any = None
    display = import_module("IPython.display")
    while not finished.wait(REFRESH_S):
        html = display.HTML(bar(label, fraction_done()))
        if handle is None:
            handle = display.display(html, display_id=True)
        else:
            handle.update(html)
    if handle is not None:
        handle.update(display.HTML(""))


def bar(label: str, done: float) -> str:
    """Return the bar as HTML. Without a value, a browser shows only that something is going on."""
    if not done:
        return f"<progress></progress> {escape(label)}"
    return f'<progress value="{done:.3f}" max="1"></progress> {escape(label)}, {done:.0%}'
