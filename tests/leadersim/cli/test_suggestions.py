"""Commands and options that a newcomer guesses lead to the right ones."""

import pytest

from tests.support.program import leadersim


@pytest.mark.parametrize(
    ("guess", "meant"), [("help", "--help"), ("help run", "run --help"), ("help help", "--help")]
)
def test_help_is_also_a_command(guess: str, meant: str) -> None:
    """`help` prints the same text as `--help`."""
    done = leadersim(*guess.split())

    assert (done.returncode, done.stdout, done.stderr) == (0, leadersim(*meant.split()).stdout, "")


@pytest.mark.parametrize(
    ("guess", "suggestion"),
    [
        ("run leader-crash --runs 100", "did you mean --seeds?"),
        ("compare leader-crash -n 100", "did you mean --seeds?"),
        ("fuzz raft --runs=100", "did you mean --cases?"),
        ("fuzz raft --timeout 10s", "did you mean --for?"),
        ("run leader-crash --nodes 5", "did you mean --set nodes=N?"),
        ("run leader-crash --duration 5s", "did you mean --set duration=TIME?"),
        ("run leader-crash --workers 2", "did you mean --jobs?"),
        ("run leader-crash --sedes 2", "--seeds"),
        ("sweep leader-crash", "did you mean 'run --seeds N'?"),
        ("validate my.yaml", "did you mean 'run --dry-run'?"),
        ("shrink my.yaml", "did you mean 'explain'?"),
        ("list", "did you mean 'show'?"),
        ("protocols", "did you mean 'show protocols'?"),
        ("help faults", "did you mean 'show faults'?"),
        ("leader-crash", "leadersim run leader-crash"),
    ],
)
def test_a_common_guess_gets_the_right_suggestion(guess: str, suggestion: str) -> None:
    """The suggestion is a usage error on one line."""
    done = leadersim(*guess.split())

    assert done.returncode == 2
    assert done.stdout == ""
    assert done.stderr.count("\n") == 1
    assert suggestion in done.stderr


def test_an_option_that_the_command_lacks_is_not_suggested() -> None:
    """`show` has neither --seeds nor --set."""
    assert "--se" not in leadersim("show", "--runs").stderr + leadersim("show", "--nodes").stderr
