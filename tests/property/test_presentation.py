"""Three properties of the output of all commands.

- Wording decides nothing. The sentences of findings and of protocols can be replaced, and only text changes.
- No line exceeds the terminal. `tests/scenarios/test_library.py` checks that for the shipped examples.
- The terminal, Markdown, HTML and JSON show the same figures.
"""

import io
import re
import shlex
from collections.abc import Callable, Iterable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest
import yaml

import leadersim
from analysis.formatting import format_duration, format_time_share
from analysis.render.catalogue import catalogue
from analysis.render.terminal import OutputCapabilities, render
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from protocols import registry
from protocols.api import SECOND
from tests.support.answers import too_wide
from tests.support.screens import Screen, visible

pytestmark = pytest.mark.slow

LEASE = {"name": "kubernetes", "nodes": 3}
PAUSE = {"pause": "leader", "for": "25s", "description": "a long garbage collection in the billing service"}
STORE = {"name": "external-store", "rate": "1/s"}
SCENARIOS: dict[str, dict[str, Any]] = {
    "crash": {"protocol": LEASE, "faults": [{"at": "10s..12s", "crash": "leader"}]},
    "pause": {"protocol": LEASE, "workload": STORE, "faults": [{"at": "10s", **PAUSE}]},
    "dead": {
        "protocol": LEASE,
        "faults": [{"at": "10s", "crash": "contenders"}],
        "expect": {"longest_outage": "< 1s", "stale_writes": 0},
    },
    # The second node's clock is further ahead than the lease is long, which a rule of the protocol forbids.
    "ruled-out": {
        "protocol": {
            "name": "lease",
            "ttl": "3s",
            "renew_interval": "1s",
            "time": "client",
            "unsafe": True,
        },
        "faults": [{"at": "8s", "clock": {"of": "followers", "step": "10s"}}],
    },
}
FIVE_LEASES = "protocol.lease_duration=12s,13s,14s,15s,16s"
ANSWERING = [
    "run crash.yaml",
    "run pause.yaml",
    "run dead.yaml",
    "run ruled-out.yaml",
    "run pause.yaml --seeds 3",
    "run dead.yaml --seeds 2",
    f"run pause.yaml --seeds 2 --vary {FIVE_LEASES}",
    "compare pause.yaml --protocol kubernetes,lock-server,lease --seeds 3",
    "compare crash.yaml --vary protocol.lease_duration=30s,15s --seeds 3",
    "compare crash.yaml --protocol kubernetes,lock-server --seeds 2 --set faults=[]",
    "compare pause.yaml --vary protocol.lease_duration=30s,15s --seeds 3",
    "explain pause.yaml",
]
"""Commands that judge. Together they have each kind of result and each exit code of a verdict."""
OTHERS = [
    "run pause.yaml -v",
    "run pause.yaml --seeds 3 -v",
    "run crash.yaml pause.yaml dead.yaml",
    "run crash.yaml pause.yaml --seeds 2",
    "compare pause.yaml --protocol kubernetes,lock-server --seeds 2 -v",
    "run crash.yaml --dry-run",
    "explain crash.yaml",
    "fuzz kubernetes --cases 2",
    "show",
    "show kubernetes",
    "show metrics",
    "show findings",
    "show stale-write",
    "--help",
]


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a folder with the scenarios, and keep explanations short."""
    monkeypatch.setattr("leadersim._explain.ablation.FAILURES_WANTED", 5)
    monkeypatch.setattr("leadersim._explain.ablation.CONFIRMING_FAILURES", 5)
    for name, written in SCENARIOS.items():
        scenario = {"warm_up": "0s", "name": name, "duration": "50s", "network": {"latency": "1ms"}} | written
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(scenario, sort_keys=False), "utf-8")
    (tmp_path / "etcd.yml").write_text("name: a\nheartbeat-interval: 100\nelection-timeout: 1000\n", "utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("NO_COLOR", "1")


class Terminal(io.StringIO):
    """A stream that a command takes for a terminal."""

    encoding = "utf-8"

    def isatty(self) -> bool:
        return True


def executed(line: str, stream: type[io.StringIO] = io.StringIO) -> Screen:
    """Run a command in this process."""
    words = shlex.split(line)
    if words[0] in ("run", "compare", "explain", "fuzz", "check") and "--dry-run" not in words:
        words += ["--jobs", "1"]
    with redirect_stdout(stream()) as out, redirect_stderr(io.StringIO()) as err:
        code = Exit(status(words))
    assert code in (Exit.PASS, Exit.FAIL, Exit.INCONCLUSIVE), err.getvalue()
    return Screen(code, out.getvalue(), err.getvalue())


# Wording decides nothing ----------------------------------------------------------------------------

PROSE = ("text", "detail")
"""The keys of JSON that hold sentences, and the further lines of a finding."""
QUOTING = ("assumption", "broken_assumption", "notice", "reason")
"""Findings and violations quote the messages of a protocol."""


def noise(text: str) -> str:
    """Return three random words in place of a text."""
    random = Random(text)
    return " ".join("".join(random.choices("bcdfghjklmnpqrstvwxz", k=6)) for _ in range(3))


def reword_the_catalogue(patch: pytest.MonkeyPatch) -> None:
    findings = catalogue()
    for code, entry in list(findings.items()):
        texts: dict[str, Any] = {name: noise(code + name) for name in ("title", "one", "many", "about")}
        patch.setitem(findings, code, replace(entry, **texts))


def reword_the_protocols(patch: pytest.MonkeyPatch) -> None:
    def reworded(messages: Callable[[Any], Any]) -> Callable[[Any], list[str]]:
        return lambda parameters: [type(message)(noise(message)) for message in messages(parameters)]

    for name in ("kubernetes", "lock-server", "lease"):
        spec = registry.get(name)
        spec = replace(spec, check=reworded(spec.check), notices=reworded(spec.notices))
        patch.setitem(registry._registered, name, spec)


def leaves(document: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield each value of a JSON document with its path."""
    if isinstance(document, dict | list):
        for key, value in document.items() if isinstance(document, dict) else enumerate(document):
            yield from leaves(value, (*path, key))
    else:
        yield path, document


def differences(before: Screen, after: Screen, worded: Iterable[str]) -> list[Any]:
    """Return the values in which two JSON documents differ, other than those below some keys."""
    old, new = (
        {leaf for leaf in leaves(each.json) if {*worded}.isdisjoint(leaf[0])} for each in (before, after)
    )
    return sorted(old ^ new, key=str)


@pytest.mark.parametrize("line", ANSWERING)
def test_the_catalogue_decides_nothing(line: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The exit code stays, and so does all JSON but its text. That includes the verdict."""
    before = executed(f"{line} --json")
    reword_the_catalogue(monkeypatch)
    after = executed(f"{line} --json")

    assert after.out != before.out
    assert after.code == before.code
    assert differences(before, after, PROSE) == []


@pytest.mark.parametrize(
    "line",
    [
        "run ruled-out.yaml",
        "compare ruled-out.yaml --protocol lease,lock-server --seeds 2",
        "compare pause.yaml --vary protocol.lease_duration=5s,15s,30s --seeds 2 --set protocol.unsafe=true",
        "explain ruled-out.yaml",
    ],
)
def test_the_rules_of_a_protocol_decide_by_being_broken(line: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Their wording may only be quoted."""
    before = executed(f"{line} --json")
    reword_the_protocols(monkeypatch)
    after = executed(f"{line} --json")

    assert after.code == before.code
    assert differences(before, after, (*PROSE, *QUOTING)) == []
    assert after.out != before.out or not line.startswith(
        ("run", "compare pause")
    )  # these two quote the rule


# No line exceeds the terminal -----------------------------------------------------------------------


def at_both_widths(line: str) -> list[Any]:
    """Return the cases for a command. If it makes hundreds of runs, 120 columns are left to the soak."""
    is_costly = line.startswith("explain") or line.endswith("--seeds 100")
    return [pytest.param(line, 80), pytest.param(line, 120, marks=[pytest.mark.soak] if is_costly else [])]


@pytest.mark.parametrize(
    ("line", "columns"),
    [
        *(case for line in (*ANSWERING, *OTHERS) for case in at_both_widths(line)),
        *(
            pytest.param("check etcd.yml --members 3", columns, marks=pytest.mark.soak)
            for columns in (80, 120)
        ),
    ],
)
def test_no_line_exceeds_the_terminal(line: str, columns: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", str(columns))
    screen = executed(line, Terminal)

    assert screen.out or screen.err
    assert too_wide(screen.out, columns) == []


# All forms show the same figures --------------------------------------------------------------------


def figures(text: str) -> set[str]:
    """Return the durations and percentages in a text. A lower bound keeps its sign."""
    return set(re.findall(r"(?:> )?(?<![\w.])\d[\d,.]*(?: m?s\b| min\b| h\b|%)", " ".join(text.split())))


def figures_in(document: Any) -> set[str]:
    """Return the figures in the strings of a JSON document."""
    return {figure for _, value in leaves(document) for figure in figures(str(value))}


LEASES = {"protocol.lease_duration": ["30s", "15s"]}
SAME_IN_PYTHON: dict[str, Callable[[], Any]] = {
    "run pause.yaml --seed 1": lambda: leadersim.run("pause.yaml", seed=1),
    "run dead.yaml --seed 1": lambda: leadersim.run("dead.yaml", seed=1),
    "run pause.yaml --seeds 3": lambda: leadersim.sweep("pause.yaml", seeds=3, jobs=1),
    "run dead.yaml --seeds 2": lambda: leadersim.sweep("dead.yaml", seeds=2, jobs=1),
    "compare pause.yaml --protocol kubernetes,lock-server --seeds 3": lambda: leadersim.compare(
        "pause.yaml", ["kubernetes", "lock-server"], seeds=3, jobs=1
    ),
    "compare pause.yaml --vary protocol.lease_duration=30s,15s --seeds 3": lambda: leadersim.compare(
        "pause.yaml", vary=LEASES, seeds=3, jobs=1
    ),
    "explain pause.yaml": lambda: leadersim.explain("pause.yaml", jobs=1),
}


@pytest.mark.parametrize("line", SAME_IN_PYTHON)
def test_all_forms_show_the_same_figures(line: str) -> None:
    """A card may fold further figures away, and JSON also has the findings that are not shown."""
    shown, result = figures(executed(line).out), SAME_IN_PYTHON[line]()
    document = executed(f"{line} --json").json
    if "text" not in document:  # as for one run
        document = document["summary"]
    card = re.sub("<details.*</details>", "", result._repr_html_(), flags=re.DOTALL)
    card = re.sub('<div class="static-timeline">.*?</div>', "", card, flags=re.DOTALL)  # it is hidden
    whole = figures(
        render(result._answer(), OutputCapabilities(width=200))
    )  # with the optional columns of a comparison

    assert len(shown) >= 3
    assert figures(str(result)) == shown <= whole
    assert figures(result.as_markdown().replace("\\", "")) == whole
    assert figures(visible(card)) == whole
    assert figures_in(document["text"]) <= whole <= figures_in([document["text"], document["findings"]])


def test_the_figures_of_a_run_are_the_values_of_its_json() -> None:
    metrics = executed("run pause.yaml --json").json["metrics"]
    durations = {
        format_duration(metrics[n] * SECOND) for n in ("election_time", "split_brain_time", "downtime")
    }
    executed("run pause.yaml --out saved")
    executed("report saved -o page.html")

    for text in (executed("run pause.yaml").out, visible(Path("page.html").read_text("utf-8"))):
        assert {*durations, format_time_share(metrics["availability"])} <= figures(text)
