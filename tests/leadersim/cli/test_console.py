"""Colours, width and symbols follow the flag, the environment and the stream, in this order."""

import io
from collections.abc import Mapping

import pytest

from leadersim._cli import status
from leadersim._cli.output.console import look, warn
from tests.support.cli_fakes import failing, install, words


class Terminal(io.TextIOWrapper):
    """A stream that somebody watches."""

    def isatty(self) -> bool:
        """Say so."""
        return True


@pytest.mark.parametrize(
    ("watched", "wanted", "environment", "expected"),
    [
        (True, None, {}, True),
        (False, None, {}, False),
        (True, None, {"NO_COLOR": "1"}, False),
        (True, None, {"NO_COLOR": ""}, True),
        (True, None, {"TERM": "dumb"}, False),
        (False, None, {"FORCE_COLOR": "1"}, True),
        (False, None, {"CLICOLOR_FORCE": "1"}, True),
        (False, None, {"CLICOLOR_FORCE": "0"}, False),
        (False, None, {"FORCE_COLOR": "1", "NO_COLOR": "1"}, False),
        (False, True, {"NO_COLOR": "1"}, True),
        (True, False, {"FORCE_COLOR": "1"}, False),
    ],
)
def test_color_is_decided_in_order(
    watched: bool, wanted: bool | None, environment: Mapping[str, str], expected: bool
) -> None:
    """The flag, NO_COLOR (non-empty), FORCE_COLOR, then whether it is a terminal that has colours."""
    stream = Terminal(io.BytesIO()) if watched else io.TextIOWrapper(io.BytesIO())

    assert look(stream, wanted, environment).color is expected


@pytest.mark.parametrize(("encoding", "expected"), [("utf-8", True), ("ascii", False), ("latin-1", False)])
def test_symbols_depend_on_the_encoding(encoding: str, expected: bool) -> None:
    """Latin-1 has the cross, but no blocks."""
    stream = io.TextIOWrapper(io.BytesIO(), encoding=encoding)

    assert look(stream, None, {}).unicode is expected


def test_pipe_is_80_columns_wide(monkeypatch: pytest.MonkeyPatch) -> None:
    """What is piped must not depend on the terminal that it was started from."""
    monkeypatch.setenv("COLUMNS", "132")

    assert look(io.TextIOWrapper(io.BytesIO()), None, {}).width == 80
    assert look(Terminal(io.BytesIO()), None, {}).width == 132


@pytest.mark.parametrize(
    ("arguments", "colored"),
    [
        ("run toy", False),
        ("run toy --color always", True),
        ("--color always run toy", True),
        ("--color always run toy --color never", False),
        ("run toy --quiet --color always", True),
        ("run toy --quiet", False),
        ("run toy --json --color always", False),
    ],
)
def test_escape_codes_are_there_only_when_asked_for(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], arguments: str, colored: bool
) -> None:
    """The output is captured, so no terminal; JSON never has any."""
    for name in ("NO_COLOR", "FORCE_COLOR", "CLICOLOR_FORCE"):
        monkeypatch.delenv(name, raising=False)
    install(monkeypatch, failing)

    status(words(arguments))
    assert ("\x1b[" in capsys.readouterr().out) is colored


@pytest.mark.parametrize("kind", [Terminal, io.TextIOWrapper])
def test_messages_are_wrapped_at_words_only_on_a_terminal(
    kind: type[io.TextIOWrapper], monkeypatch: pytest.MonkeyPatch
) -> None:
    """In a pipe, an error stays on one line for editors and for grep."""
    written, message = io.BytesIO(), "database-primary " * 9
    monkeypatch.setenv("COLUMNS", "60")
    monkeypatch.setattr("sys.stderr", kind(written, encoding="utf-8"))
    warn(message)
    lines = written.getvalue().decode().splitlines()

    assert " ".join(lines).split() == ["leadersim:", *message.split()]
    assert (max(map(len, lines)) <= 60) == (kind is Terminal)


def test_an_empty_variable_does_not_force_colour() -> None:
    pipe = io.StringIO()
    assert look(pipe, None, {"CLICOLOR_FORCE": ""}) == look(pipe, None, {})
