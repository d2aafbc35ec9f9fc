"""The invariant of hosted programs."""

from sim.invariants.base import Invariant


class UncaughtException(Invariant):
    """The program under test never reports, or fails to catch, a built-in exception other than OSError.

    Such an exception is a programming error. A library's own exception, an `OSError` or an explicit exit is
    not, because that is how many programs give up the leadership (docs/reference/services.md).
    """

    name = "uncaught_exception"

    def has_checked(self) -> bool:
        """Return True: a program can raise an exception from its first line on."""
        return True

    def on_process_raised(self, node: str, exception: str, place: str, fatal: bool) -> None:
        """Report the first fatal exception of each class and place."""
        if fatal:
            self.report((exception, place), (node,), f"{node} raised {exception} at {place}")
