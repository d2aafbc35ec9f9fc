"""What the library logs while it works, printed on stderr."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager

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
    """Print the notices of the `leadersim` logger for the duration of the block."""
    logger, handler = logging.getLogger("leadersim"), _PrintOnce()
    level, propagate = logger.level, logger.propagate
    logger.setLevel(logging.INFO)
    logger.propagate = False  # a user's module may have configured the root logger
    logger.addHandler(handler)
    try:
        yield
    finally:
        logger.removeHandler(handler)
        logger.setLevel(level)
        logger.propagate = propagate
