"""How a long computation can reach the user who waits for it, on the command line or under pytest."""

from collections.abc import Callable
from contextvars import ContextVar

tell_waiting_user: ContextVar[Callable[[str], None] | None] = ContextVar("tell_waiting_user", default=None)
"""Shows a line at once, also from another thread. It is None in a program, which stays silent."""
