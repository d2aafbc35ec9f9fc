"""What libraries log while they work, printed on stderr."""

import logging
import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from leadersim._cli.output.console import warn


class _PrintOnce(logging.Handler):
    """Prints each distinct message once, because a command may load the same file many times."""

    def __init__(self) -> None:
        super().__init__()
        self._printed: set[str] = set()

    def emit(self, record: logging.LogRecord) -> None:
        if (message := record.getMessage()) not in self._printed:
            self._printed.add(message)
            warn(message)


@contextmanager
def printing_notices() -> Iterator[None]:
    """Escape and print the warnings of libraries in this block, because they may quote untrusted files."""
    handler = _PrintOnce()
    handler.setLevel(logging.WARNING)
    changes = [
        (logging, "lastResort", handler),
        (warnings, "showwarning", lambda message, category, *_: warn(f"{category.__name__}: {message}")),
    ]
    with ExitStack() as restore:
        for owner, name, value in changes:
            restore.callback(setattr, owner, name, getattr(owner, name))
            setattr(owner, name, value)
        yield
