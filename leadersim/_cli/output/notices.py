"""What leadersim and its libraries log while they work, printed on stderr."""

from __future__ import annotations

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
    """Print the notices of the `leadersim` logger for the duration of the block.

    The warnings of libraries are printed in the same way, because they may quote untrusted files.
    """
    logger, handler, of_libraries = logging.getLogger("leadersim"), _PrintOnce(), _PrintOnce()
    of_libraries.setLevel(logging.WARNING)
    changes = [
        (logger, "propagate", False),  # a user's module may have configured the root logger
        (logging, "lastResort", of_libraries),
        (warnings, "showwarning", lambda message, category, *_: warn(f"{category.__name__}: {message}")),
    ]
    with ExitStack() as restore:
        for owner, name, value in changes:
            restore.callback(setattr, owner, name, getattr(owner, name))
            setattr(owner, name, value)
        restore.callback(logger.setLevel, logger.level)
        logger.setLevel(logging.INFO)
        restore.callback(logger.removeHandler, handler)
        logger.addHandler(handler)
        yield
