"""The progress line appears late, says how far it is, and leaves nothing behind."""

import io
from threading import Event

import pytest

import leadersim
from leadersim._cli.output import progress
from leadersim._cli.output.progress import Progress, line
from sim.kernel.kernel import Kernel


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ((0, 4, 0, 1.0), "[------------------------] 0/4 runs  1s"),
        ((1, 4, 0, 2.0, 0, 6.2), "[######------------------] 1/4 runs  2s, 6s left"),
        ((3, 4, 2, 3.0, 0, 1), "[##################------] 3/4 runs  2 not passed  3s, 1s left"),
        ((0, 1, 0, 5.4), "running, 5s"),
        ((0, 1, 0, 2.0, 0.25, 6), "[######------------------] 25%  2s, 6s left"),
        ((1, 2, 0, 3.0, 0.5), "[##################------] 1/2 runs  3s, this run 50%"),
    ],
)
def test_line_says_how_far_it_is(arguments, expected):
    """A single run whose progress is unknown gets no bar, only the elapsed time."""
    assert line(*arguments) == expected


def test_line_follows_the_simulated_time_of_one_run(monkeypatch):
    shown, lines = Progress(1), []
    run_at_most = Kernel.run_at_most

    def run_and_look(kernel):
        kernel.call_at(1_000_000_000, lambda _: lines.append(shown.text(2.0)))
        run_at_most(kernel)

    monkeypatch.setattr(Kernel, "run_at_most", run_and_look)
    leadersim.run({"duration": "4s", "warm_up": "0s", "protocol": "raft"})

    assert lines == ["[######------------------] 25%  2s, 6s left"]
    assert shown.text(2.0) == "running, 2s"  # a finished run no longer counts


class Screen(io.StringIO):
    """A stream that tells when something was drawn on it."""

    def __init__(self, watched: bool = True) -> None:
        super().__init__()
        self.drawn = Event()
        self.watched = watched

    def isatty(self) -> bool:
        """Return whether somebody watches."""
        return self.watched

    def write(self, text: str) -> int:
        """Write, and tell."""
        written = super().write(text)
        if "runs" in text:
            self.drawn.set()
        return written


def test_line_is_drawn_and_erased(monkeypatch: pytest.MonkeyPatch) -> None:
    """What is left on the terminal is an erased line."""
    monkeypatch.setattr(progress, "INITIAL_DELAY_S", 0.0)
    monkeypatch.setenv("TERM", "xterm")
    screen = Screen()
    with Progress(3, stream=screen) as shown:
        shown.advance(failed=1)
        assert screen.drawn.wait(5)
        with shown.hidden():
            screen.write("a result\n")

    written = screen.getvalue()
    assert "/3 runs" in written
    # It was erased before the result was printed, and whatever came after it too.
    assert written[: written.index("a result")].endswith("\r\x1b[K")
    assert written.endswith(("a result\n", "\r\x1b[K"))


def test_work_shorter_than_a_second_draws_no_progress_line() -> None:
    """No bar is drawn in the first second, whether or not the stream is a terminal."""
    for watched in (True, False):
        screen = Screen(watched)
        with Progress(3, stream=screen) as shown, shown.hidden():
            screen.write("a result\n")
        assert screen.getvalue() == "a result\n"
