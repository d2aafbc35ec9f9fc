"""The part of the pytest plugin that shows the result behind a failed `assert`, and what a search survived.

Like the rest of the plugin, it imports the engine only for a test that has used it.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Generator, Iterator
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from leadersim._run.current_test import RunningTest, current_test
from leadersim._run.waiting_user import tell_waiting_user
from sim.shell import find_modules, quoted, split_words

if TYPE_CHECKING:
    from analysis.render import Answer

FORGOTTEN = "This test ignores the result of a search that did not pass. Write `assert leadersim.fuzz(...)`."
EVIDENCE = "leadersim_evidence"
"""The name of the property in which a report carries the line of a passed search, also to a JUnit file."""
WARNING = "leadersim_warning"
"""Likewise for a warning. It is not one of Python's, since `-W error` would turn that into a failure."""
EXCUSE = "leadersim_excuse "
"""Likewise for an excused violation. The name goes on to say which scenario and protocol had it."""


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Let `fuzz` know the test that calls it, and let a slow scenario say why it is slow."""
    previous = current_test.set(
        RunningTest(item.nodeid, item.config.rootpath, item.config.getini("pythonpath"))
    )
    with tell_waiting_user.set(partial(_say_now, item)):
        yield
    current_test.reset(previous)


def _say_now(item: pytest.Item, text: str) -> None:
    """Show a line while the test is still running, although pytest captures its output."""
    capture = item.config.pluginmanager.getplugin("capturemanager")
    with capture.global_and_fixture_disabled() if capture else nullcontext():
        line = defuse(f"leadersim: {item.nodeid}: {text}")
        sys.stderr.write(f"\n{line}\n")
        sys.stderr.flush()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_setup() -> Iterator[None]:
    """Forget the searches of fixtures, which may be meant for other tests."""
    yield
    if test := current_test.get():
        test.searches.clear()
        test.unread.clear()


@pytest.hookimpl(trylast=True)  # so it is called only after the test itself has passed
def pytest_runtest_call() -> None:
    """Fail a test that has never looked at a search that did not pass."""
    if (test := current_test.get()) and test.unread:
        pytest.fail(FORGOTTEN, pytrace=False)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Add the test's results to its report, which xdist and JUnit files also keep."""
    test = current_test.get()
    if test:
        item.user_properties += [(EVIDENCE, line) for line in test.evidence]
        test.evidence.clear()
        item.user_properties += [(WARNING, line) for line in dict.fromkeys(test.warnings)]
        test.warnings.clear()
        item.user_properties += [(EXCUSE + subject, note) for subject, note in test.excuses.items()]
        test.excuses.clear()
    report = (yield).get_result()
    if not (test and call.excinfo and report.failed and hasattr(report.longrepr, "addsection")):
        return
    suspects = list(_find_operands(call.excinfo))
    if call.when == "call":  # pytest keeps no operands of an assertion in a helper module
        suspects += reversed(test.searches)
    if failed := [value for value in suspects if _is_result(value) and not value]:
        # In `assert result.verdict.ok`, the result has more to show than its verdict.
        shown = next((result for result in failed if hasattr(result, "_answer")), failed[0])
        report.longrepr.addsection("leadersim", _describe(shown))
        crash = report.longrepr.reprcrash  # pytest's summary shows the first line of its message
        if crash and call.excinfo.errisinstance(AssertionError) and hasattr(shown, "_summarize_in_a_line"):
            crash.message = f"{defuse(shown._summarize_in_a_line())}\n{crash.message}"


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Show the evidence, warnings and excuses of the tests that passed, since pytest hides their reports."""
    warned: dict[tuple[str, str], str] = {}  # the first test of each file that has a warning
    excused: dict[tuple[str, str], str] = {}  # one line for all seeds, although their excuses differ
    for report in terminalreporter.stats.get("passed", ()):
        for name, line in getattr(report, "user_properties", ()):
            if name == EVIDENCE:
                terminalreporter.write_line(defuse(f"leadersim: {report.nodeid}: {line}"))
            elif name == WARNING:
                warned.setdefault((report.fspath, line), report.nodeid)
            elif name.startswith(EXCUSE):
                subject = name.removeprefix(EXCUSE)
                excused.setdefault((report.fspath, subject), f"{report.nodeid}: {subject}: {line}")
    for line in excused.values():
        terminalreporter.write_line(defuse(f"leadersim: note: {line}"))
    for (_, line), nodeid in warned.items():
        terminalreporter.write_line(defuse(f"leadersim: warning: {nodeid}: {line}"), yellow=True)


def defuse(line: str) -> str:
    """Return a line in which no text from a scenario can control the terminal or a CI system."""
    from sim.escaping import defuse_ci_commands, escape

    return defuse_ci_commands(escape(line))


def _find_operands(excinfo: pytest.ExceptionInfo[BaseException]) -> Iterator[object]:
    """Yield the variables that a failed assertion names, and the values that it has computed."""
    if not excinfo.errisinstance(AssertionError) or not excinfo.traceback:
        return
    entry = excinfo.traceback[-1]
    variables = {**entry.frame.f_globals, **entry.frame.f_locals}
    named = []
    with suppress(Exception):  # its file may be missing, or a template that is not Python
        named = re.findall(r"\w+", str(entry.statement))
    computed = [name for name in variables if str(name).startswith("@py_assert")]
    values = [variables.get(name) for name in (*named, *computed)]
    yield from values
    for value in values:
        if type(value) is list or type(value) is tuple:  # as in `assert all(results)`
            yield from value


def _is_result(value: object) -> bool:
    """Return whether a value is `HasVerdict`, without importing that class."""
    names = (f"{base.__module__}.{base.__name__}" for base in type(value).__mro__)
    return any(name.endswith("verdict.HasVerdict") for name in names)


def _describe(result: object) -> str:
    from analysis.render import Answer
    from analysis.summary.verdict import Verdict
    from sim.escaping import defuse_ci_commands

    if isinstance(result, Verdict):
        return render_report(Answer(findings=result.findings))
    if hasattr(result, "_answer"):
        return render_report(result._answer())
    return defuse_ci_commands(str(result))


def render_report(answer: Answer) -> str:
    """Return an answer as the text of a test report, with commands that work in a shell."""
    from analysis.render.terminal import OutputCapabilities, render

    steps = [
        replace(step, command=_add_python_path(step.command))
        for step in answer.steps
        if step.command or step.text
    ]
    # pytest escapes a whole report, line ends too, if its output cannot encode one character of it.
    # `sys.stdout` is pytest's capture here, which takes everything.
    unicode = (getattr(sys.__stdout__, "encoding", None) or "").lower().startswith("utf")
    look = OutputCapabilities(width=shutil.get_terminal_size().columns, unicode=unicode, watched=True)
    return render(replace(answer, steps=steps), look).rstrip("\n")


def _add_python_path(command: str) -> str:
    """Let a command that imports the user's code find it where pytest does, as in `src` or `tests`."""
    test = current_test.get()
    words = split_words([command])
    if test is None or not ("--trust" in words or find_modules(words)):
        return command
    folders = _list_source_folders(test)
    if set(folders) <= {"."}:  # the command looks there by itself
        return command
    inherited = filter(None, [os.environ.get("PYTHONPATH")])
    path = os.pathsep.join([*folders, *inherited])
    if sys.platform == "win32":
        return f'set "PYTHONPATH={path}" && {command}'
    return f"PYTHONPATH={quoted([path])} {command}"


def _list_source_folders(test: RunningTest) -> list[str]:
    """Return the project's folders in `sys.path`. They are relative if this process is in the rootdir."""
    root = test.rootdir
    environment = Path(sys.prefix)
    inside = [folder for folder in map(Path, sys.path) if folder.is_relative_to(root)]
    if environment != root and environment.is_relative_to(root):  # such as .venv
        inside = [folder for folder in inside if not folder.is_relative_to(environment)]
    folders = dict.fromkeys([*inside, *test.pythonpath, root])
    if Path.cwd() == root:
        return [os.path.relpath(folder) for folder in folders]
    return list(map(str, folders))
