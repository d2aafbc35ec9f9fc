"""The command `leadersim`: it returns the codes of `leadersim.cli.output.console.Exit` whatever happens.

Only click is imported here. The module of a command is imported when the command is asked for; it imports the
engine, rich and numpy when the command runs. So help is instant.
"""

from __future__ import annotations

import errno
import gc
import io
import os
import signal
import sys
from collections.abc import Sequence
from importlib import import_module
from typing import NoReturn

import click

from leadersim.cli.output.console import Exit, color_option, discard, guard, say, warn
from leadersim.cli.output.notices import printing_notices
from sim.errors import OUT_OF_MEMORY, BusyLoop, UserError

COMMANDS = {
    # Its name, the module that has it, and the question that it answers.
    "Ask": {
        "run": ("run", "What happens to my cluster?"),
        "compare": ("compare", "Which protocol suits it best?"),
        "tune": ("tune", "Which timeouts should I use?"),
        "year": ("year", "How many minutes a year are we without a leader?"),
    },
    "Find bugs": {
        "fuzz": ("fuzz", "Can this protocol be broken? Tries random faults."),
        "explain": ("explain", "Which fault broke it, and which setting prevents that?"),
        "play": ("play", "Watch a run in the browser and change it."),
    },
    "Look up and share": {
        "show": ("show", "List examples, protocols, settings and metrics."),
        "report": ("report", "Save results as HTML, PNG, CSV or a Perfetto trace."),
        "history": ("history", "Is a recorded client history linearizable?"),
    },
}
_MODULES = {name: module for group in COMMANDS.values() for name, (module, _) in group.items()}
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO)  # of a disk, on which stdout ends
HELP = """\
Usage: leadersim COMMAND SCENARIO [OPTIONS]

Simulate leader election under failure. SCENARIO is a YAML file, a folder, or
the name of an example.

{commands}
Options of every command that runs something
  --seeds N, --seeds A..B   Run N times (seeds 0 to N-1), or seeds A to B.
  --seed N                  Repeat the run with seed N.
  --set KEY=VALUE           Change a value of the scenario.
  --protocol NAME           Use another protocol.
  -o, --out PATH            Save the results.
  --json    -v, --verbose    -q, --quiet    --jobs N

Exit codes: 0 passed, 1 failed, 2 wrong input, 3 inconclusive, 4 not finished,
70 our bug, 130 interrupted. See also --version and --completion SHELL.

Start here:  leadersim run leader-crash"""


class _Commands(click.Group):
    """The commands of the table above."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(_MODULES)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _MODULES:
            return None
        command: click.Command = getattr(import_module(f"{__name__}.commands.{_MODULES[cmd_name]}"), cmd_name)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command; say what else may be meant by a word that is none."""
        word = args[0]
        if word == "hunt":
            raise click.UsageError("the command 'hunt' was renamed to 'fuzz', and --worlds to --cases", ctx)
        if word not in _MODULES and not word.startswith("-"):
            from difflib import get_close_matches

            near = get_close_matches(word, _MODULES, 1, 0.5)
            hint = f"did you mean {near[0]!r}?" if near else f"to run a scenario: leadersim run {word}"
            raise click.UsageError(f"there is no command {word!r}; {hint}", ctx)
        return super().resolve_command(ctx, args)

    def get_help(self, ctx: click.Context) -> str:
        groups = (
            "\n".join([title, *(f"  {name:<9} {told}" for name, (_, told) in group.items()), ""])
            for title, group in COMMANDS.items()
        )
        return HELP.format(commands="\n".join(groups))


def _print_completion(context: click.Context, _: click.Parameter, shell: str | None) -> None:
    if shell is None:
        return
    from click.shell_completion import get_completion_class

    kind = get_completion_class(shell)
    assert kind is not None  # click has checked the choice
    click.echo(kind(cli, {}, "leadersim", "_LEADERSIM_COMPLETE").source())
    context.exit()


def _print_version(context: click.Context, _: click.Parameter, wanted: bool) -> None:
    if not wanted:
        return
    import platform
    from importlib.metadata import PackageNotFoundError, version

    def of(distribution: str) -> str:
        try:
            return f"{distribution} {version(distribution)}"
        except PackageNotFoundError:
            return f"{distribution} (not installed)"

    click.echo(f"{of('leadersim')}, Python {platform.python_version()}, {of('simpy')}, {of('numpy')}")
    context.exit()


@click.group(
    "leadersim",
    cls=_Commands,
    invoke_without_command=True,
    context_settings={"help_option_names": ["-h", "--help"]},
)
@click.option(
    "--version", is_flag=True, is_eager=True, expose_value=False, callback=_print_version,
    help="Print the versions of leadersim, Python, simpy and numpy.",
)  # fmt: skip
@click.option(
    "--completion", type=click.Choice(["bash", "zsh", "fish"]), is_eager=True, expose_value=False,
    callback=_print_completion, help="Print what makes this shell complete commands.",
)  # fmt: skip
@color_option
@click.pass_context
def cli(context: click.Context) -> None:
    """Simulate leader election under failure; `HELP` is what people see."""
    if context.invoked_subcommand is None:
        click.echo(context.get_help(), err=True)
        context.exit(2)


# Running it -----------------------------------------------------------------------------------------


def main(arguments: Sequence[str] | None = None) -> NoReturn:
    """Run the command line and leave the process with its exit code."""
    gc.set_threshold(200_000, 50, 100)  # imports create many objects and no garbage
    for stream in (sys.stdout, sys.stderr):
        guard(stream)
    # Nobody here does linear algebra, or watches pydantic: no threads for one, no search for the other.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "__all__")
    # CI systems and batch schedulers cancel a job with SIGTERM. It keeps its results, as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    code = status(sys.argv[1:] if arguments is None else arguments)
    gc.freeze()  # Python would look through all objects once more before it ends
    sys.exit(code)


def status(arguments: Sequence[str], command: click.Command = cli) -> int:
    """Run the command line, or another command in its ways; return its exit code."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="replace")  # a question mark for what the terminal cannot show
    try:
        code = _invoke(list(arguments), command)
        sys.stdout.flush()
    except BrokenPipeError:
        discard(sys.stdout)
        code = Exit.PASS
    except KeyboardInterrupt:
        warn("interrupted")
        code = Exit.INTERRUPTED
    except Exception as error:
        if isinstance(error, OSError) and error.errno in _NO_ROOM:
            discard(sys.stdout)
            warn(f"cannot write the output: {error.strerror}")
            code = Exit.BAD_INPUT
        else:
            code = report_exception()
    return int(code)


def report_exception(replay: str = "") -> Exit:
    """Print the current exception on stderr, say whose mistake it is, and what reproduces it.

    It is the user's if it came through code of theirs, such as a protocol in `mine.py`. Then the run has
    failed, and the traceback begins there. A busy loop fails the run too, in one line.
    """
    import traceback

    from leadersim.runner.replay_command import explaining, shortest
    from leadersim.runner.user_traceback import user_traceback

    error = sys.exception()
    theirs = user_traceback(error)
    code = Exit.FAIL
    if isinstance(error, BusyLoop):
        warn(str(error))
    elif isinstance(error, MemoryError):
        warn(OUT_OF_MEMORY)
        return Exit.BAD_INPUT
    elif theirs:
        say(theirs.text)
        warn(f"the exception comes from your code, {shortest(theirs.file)}")
    else:
        code = Exit.OUR_BUG
        traceback.print_exc()
        warn("this is a bug in leadersim; please report it, with the lines above and the scenario")
    if replay:
        say(f"replay: {replay}")
        if code is Exit.FAIL:
            say(f"why:    {explaining(replay)}")
    return code


def _invoke(arguments: list[str], command: click.Command) -> int:
    """Run click without its own exit codes: it returns 1 for an interruption and for a crash."""
    if "_LEADERSIM_COMPLETE" in os.environ:
        cli.main(arguments, prog_name="leadersim")  # answers the shell and exits
    try:
        with printing_notices(), command.make_context(command.name, arguments) as context:
            return int(command.invoke(context) or Exit.PASS)
    except click.exceptions.Exit as left:
        return left.exit_code
    except click.Abort:
        raise KeyboardInterrupt from None
    except click.ClickException as error:
        # On one line, with the help page to turn to.
        asked = getattr(error, "ctx", None)
        hint = "" if asked is None else f" (see {asked.command_path} --help)"
        warn(" ".join(error.format_message().split()) + hint)
    except UserError as error:
        # A scenario's problems begin with file:line:column, as editors and CI expect them.
        (say if hasattr(error, "problems") else warn)(str(error))
    return Exit.BAD_INPUT
