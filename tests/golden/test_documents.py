"""What the documents show is what happens. Every page of docs/ is found, and each kind of block is checked.

- `console`: commands after `$ `, and what each prints in a terminal of 80 columns. A line `...` stands for
  any lines, but not for the whole screen. `pytest tests/golden --rewrite` writes the screens anew.
- A file is a block after its name and a colon: `` `my.yaml`: ``. It is written before the commands run.
- `python` runs from the top of the page to its end, and then `pycon` (with `>>>`) as a doctest.
- `yaml` is loaded as a scenario, or as a change to the last scenario above it.
- `sh` blocks, CI workflows and tables that call leadersim or pytest run in bash. pip does not.
- There, and in indented blocks and inline code, commands of leadersim are parsed and make targets must exist.
- The diagrams and the generated pages are checked in tests/tools/test_documents.py.
"""

import doctest
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable
from difflib import get_close_matches
from pathlib import Path
from typing import Any

import click
import pytest
import yaml

from leadersim._cli import cli, status
from leadersim._cli.output.console import Exit
from leadersim._pytest_plugin import SCENARIO_KEYS
from leadersim._run.loading import load
from sim.scenario import find
from sim.syntax import distributions, quantities, selectors
from tests.support.paths import DOCUMENTS, ROOT
from tools.documents.diagrams import FILE

EVIDENCE = [ROOT / "validation" / name for name in ("comparisons.md", "gallery.md", "upstream-bugs.md")]
"""The pages outside docs/ that have the details behind the accuracy page and the list of bugs."""
PAGES = [ROOT / "README.md", *DOCUMENTS, *EVIDENCE]
LONG = ("check", "ci", "design-review")
"""The pages whose screens simulate for a minute or more, and are therefore left to the soak."""
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
COMMAND = re.compile(r"^\$ ((?:leadersim|pytest) (?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
FENCED = re.compile(r"^( *```+)(.*)\n((?s:.*?))^\1$", re.MULTILINE)
MENTION = re.compile(
    r"(?:^ *|^\$ |`|\| |run: )(leadersim|make) ((?:-C|[a-z]+)\b(?:\\\n|[^`|\n])*)", re.MULTILINE
)
OMITTED = re.compile(r"^\.\.\.\n", re.MULTILINE)
TOOK = re.compile(r" in [0-9.]+s$", re.MULTILINE)  # what pytest says of its own time
LONG_WAIT = re.compile(r"\n?leadersim: .* To wait less, .*\n")  # only a slow machine says this

Shown = Callable[[str], str]


@pytest.fixture
def shown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Shown:
    """Return what runs a command in an empty folder and returns its screen."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delenv("LEADERSIM_COUNTEREXAMPLES")
    monkeypatch.setenv("NO_COLOR", "1")
    monkeypatch.setenv("COLUMNS", "80")
    # Starting workers would cost more than these small sweeps do.
    monkeypatch.setattr(os, "sched_getaffinity", lambda pid: {0}, raising=False)

    def run(command: str) -> str:
        program, *arguments = shlex.split(command.replace("\\\n", ""))
        if program == "pytest":
            screen = subprocess.run(
                [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *arguments],
                env=os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""},
                capture_output=True, text=True,
            ).stdout  # fmt: skip
            return LONG_WAIT.sub("", screen)
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True, raising=False)
        code, printed = status(arguments), capsys.readouterr()
        # A command may be shown without its output, or with a refusal on stdout.
        assert printed.out or code == Exit.PASS, f"{command}\n{printed.err}"
        return printed.out

    return run


def write_files(text: str) -> None:
    """Write the files that a page has into the current folder."""
    for name, content in FILE.findall(text):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(content, "utf-8")


def abridged(screen: str, before: str) -> str:
    """Return a new screen without the paragraphs that the old one omitted."""
    if before == "...\n" or not OMITTED.search(before):
        return screen
    paragraphs = screen.rstrip("\n").split("\n\n")
    old = [each for part in OMITTED.split(before) for each in part.split("\n\n") if each]
    kept = {get_close_matches(each, paragraphs, 1, 0)[0] for each in old}
    text = "\n".join(f"{each}\n" if each in kept else "...\n" for each in paragraphs)
    return re.sub(r"(?m)(?:^\n)?(?:^\.\.\.\n+)+", "...\n", text)


def test_a_renewed_screen_omits_what_the_old_one_did() -> None:
    screen = "Failover 2 s\n\nlanes\n\nevents\n\n  a table\n\nPASSED\n"

    assert abridged(screen, "Failover 1 s\n...\nPASSED\n") == "Failover 2 s\n...\nPASSED\n"
    assert abridged(screen, "...\nevent\n\n  table\n...\n") == "...\nevents\n\n  a table\n...\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "page",
    [pytest.param(page, marks=pytest.mark.soak if page.stem in LONG else ()) for page in PAGES],
    ids=lambda page: page.stem,
)
def test_screens_are_real(page: Path, shown: Shown, request: pytest.FixtureRequest) -> None:
    """Each command prints now what the page says."""
    text = page.read_text("utf-8")
    write_files(text)

    def printed(command: re.Match[str]) -> str:
        now = shown(command[1])
        pattern = r"(?:.*\n)*".join(map(re.escape, OMITTED.split(TOOK.sub("", command[2]))))
        same = command[2] != "...\n" and re.fullmatch(pattern, TOOK.sub("", now.rstrip("\n") + "\n"))
        return command[0] if same or not command[2] else f"$ {command[1]}\n{abridged(now, command[2])}"

    def anew(block: re.Match[str]) -> str:
        return COMMAND.sub(printed, block[0]) if block[1] == "console" else block[0]

    renewed = BLOCK.sub(anew, text)
    if request.config.getoption("--rewrite"):
        page.write_text(renewed, "utf-8")
    assert renewed == text, "the screens have changed; if that is meant: pytest tests/golden --rewrite"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_scenarios_are_valid(page: Path, shown: Shown, monkeypatch: pytest.MonkeyPatch) -> None:
    """A scenario can be run, and so can the last scenario with the keys of a fragment."""
    monkeypatch.setattr("validation.conformance.libraries.load", lambda *program: None)  # it would need Go
    text = page.read_text("utf-8")
    write_files(text)
    files = {content for _, content in FILE.findall(text)}
    scenario = {"duration": "1h", "protocol": {"name": "raft"}}
    for language, content in BLOCK.findall(text):
        whole = bool(re.search(r"^schema: \d", content, re.MULTILINE))
        if language != "yaml" or (content in files and not whole):
            continue
        keys = yaml.safe_load(content)
        if "uses: " in content:  # a CI workflow
            continue
        assert set(keys) <= SCENARIO_KEYS, f"give this file a name, and use it in a command:\n{content}"
        scenario = keys if whole and "incidents" not in keys else scenario
        Path("shown.yaml").write_text(content if whole else yaml.safe_dump(scenario | keys), "utf-8")
        for path in find("shown.yaml"):
            load(path)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_every_code_block_is_of_a_kind_that_is_checked(page: Path) -> None:
    """Each block is of a kind that this module checks."""
    for fence, language, content in FENCED.findall(FILE.sub("", page.read_text("utf-8"))):
        assert fence == "```", f"an indented or nested block is not checked:\n{content}"
        if (page.stem, language) == ("measure", "text"):  # the drawing of the three results
            continue
        assert re.fullmatch(r"console|python|pycon|yaml|sh", language), f"not checked:\n{content}"
        if language == "console":
            assert not COMMAND.sub("", content), "a screen shows leadersim or pytest; other commands are `sh`"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_mentioned_commands_exist(page: Path) -> None:
    """Commands that are not run name a command of leadersim and its options, or a make target."""
    text = page.read_text("utf-8")
    blocks = [content for _, language, content in FENCED.findall(text) if language in ("sh", "yaml")]
    code = [*blocks, *re.findall(r"`[^`\n]+`|(?<=\n\n)(?:    .*\n)+", FENCED.sub("", text))]
    for program, arguments in MENTION.findall("\n".join(code)):
        name, *words = arguments.partition("#")[0].split()
        if program == "make":
            folder, target = words[:2] if name == "-C" else (".", name)
            assert f"\n{target}:" in (ROOT / folder / "Makefile").read_text("utf-8"), arguments
        elif name != "help":
            command = cli.get_command(click.Context(cli), name)
            assert command, arguments
            known = {"--help"}.union(*(each.opts + each.secondary_opts for each in command.params))
            assert {word.partition("=")[0] for word in words if word.startswith("--")} <= known, arguments


def shell_steps(page: Path) -> list[str]:
    """Return the `sh` blocks, steps of CI workflows and table cells of a page that run leadersim."""
    text = page.read_text("utf-8")
    steps = re.findall(r"\| `(leadersim (?:run|compare|explain) .*)` \|$", text, re.MULTILINE)
    for language, content in BLOCK.findall(text):
        if language == "sh":
            steps.append(content)
        elif language == "yaml" and "uses: " in content:
            workflow = yaml.safe_load(content)
            jobs = workflow["jobs"].values() if "jobs" in workflow else [{"steps": workflow}]
            steps += [step.get("run", "") for job in jobs for step in job["steps"]]
    return [step for step in steps if re.search(r"^(leadersim|pytest|dask) ", step, re.MULTILINE)]


BEFORE = {
    # What a page assumes that its reader has.
    "check": "kubectl() { cat manager.yaml; }",
    "ci": "GITHUB_STEP_SUMMARY=out.md; for name in before after; do mkdir $name; cp *.yaml $name; done\n",
    "design-review": "leadersim run controller.yaml --protocol lease --seeds 2 --jobs 1 -o results\n",
    "cluster": """
        echo 'from protocols.classic.bully import SPEC' > mine.py
        echo '{duration: 1h, protocol: kubernetes, faults: [{rate: 5/h, pause: n1, for: 1s}]}' > my.yaml
        trap 'kill $(jobs -p); wait' EXIT
        dask() {
            "$BIN/dask" "$@" --no-dashboard >"$1.log" 2>&1 &
            until grep -sqE 'Scheduler at|Registered to' "$1.log"; do kill -0 $!; sleep 0.2; done
        }
    """,
}
SMALLER = {
    r"10\.0\.0\.1": "127.0.0.1",
    r"--seeds \d+": "--seeds 3",
    r"^leadersim compare": r"\g<0> --seeds 3",
    r"(mine/ .*--seeds) 3": r"\1 1",  # the design review has 36 configurations
    # The page's screen has the whole incident. The two faults of this one are closer together.
    r"^leadersim explain incident\.yaml": (
        r"\g<0> --jobs 1 --set workload.rate=0.5/s --set duration=110s --set faults.1.at=14:01:45"
    ),
    r"^leadersim run my\.yaml(?!.*--scheduler)": r"\g<0> --set duration=80s",  # the fault ends by 70 s
    r"^pytest --junitxml": "pytest scenarios --leadersim-seeds 2 --junitxml",  # without the planted bug
    r"--require .*": r"\g<0> || [ $? = 3 ]",  # too few seeds; tests/e2e/test_ci_workflow.py has enough
    r"--for 10min(.*)": r"--cases 4\1 || [ $? = 3 ]",  # too few test cases to pass
}


@pytest.mark.slow
@pytest.mark.parametrize("page", [page for page in PAGES if shell_steps(page)], ids=lambda page: page.stem)
def test_shell_commands_run(page: Path, shown: Shown) -> None:
    """The shell commands of a page succeed, on this machine and with fewer runs."""
    write_files(page.read_text("utf-8"))
    script, programs = "\n".join(shell_steps(page)), Path(sys.executable).parent
    for large, small in SMALLER.items():
        script = re.sub(large, small, script, flags=re.MULTILINE)
    paths = {"BIN": str(programs), "PATH": f"{programs}:{os.environ['PATH']}", "PYTHONPATH": str(ROOT)}

    subprocess.run(
        ["bash", "-exo", "pipefail", "-c", BEFORE.get(page.stem, "") + script],
        env=os.environ | paths | {"PYTEST_ADDOPTS": ""},
        check=True,
    )


def test_the_syntax_is_complete(shown: Shown) -> None:
    """The page on values has every selector, unit and distribution, and its distributions are valid."""
    text = (ROOT / "docs" / "reference" / "syntax.md").read_text("utf-8")
    write_files(text)
    units = (*quantities.DURATIONS, *quantities.RATES, *quantities.SIZES, *quantities.RATE_ERRORS)
    examples = dict(re.findall(r"^\| `(\w+)` \| `(\{.*?\})` \|", text, re.MULTILINE))

    names = (*selectors.WORDS, *selectors.ROLES, *filter(str.isascii, units))
    assert [name for name in names if f"`{name}`" not in text] == []
    assert set(examples) == set(distributions.NAMES)
    for example in examples.values():
        load({"duration": "1s", "protocol": "raft", "network": {"latency": yaml.safe_load(example)}})


@pytest.mark.slow
@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_python_runs(page: Path, shown: Shown) -> None:
    """The Python of a page runs from its top to its end, as a reader types it."""
    text = page.read_text("utf-8")
    write_files(text)
    blocks = BLOCK.findall(FILE.sub("", text))
    script, session = (
        "\n".join(code for kind, code in blocks if kind == each) for each in ("python", "pycon")
    )
    names: dict[str, Any] = {"__name__": "__main__"}
    exec(compile(script, page.name, "exec"), names)
    for test in [value for name, value in names.items() if name.startswith("test_")]:
        test()
    examples = doctest.DocTestParser().get_doctest(session, names, page.name, None, 0)
    assert not doctest.DocTestRunner(optionflags=doctest.NORMALIZE_WHITESPACE).run(examples).failed
