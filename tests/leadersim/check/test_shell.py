"""The reader of shell scripts gives a program what bash gives it, or says that it does not know."""

from __future__ import annotations

import random
import shutil
import subprocess
from pathlib import Path

import pytest

from leadersim._check.readers import read

pytestmark = pytest.mark.skipif(not shutil.which("bash"), reason="needs bash")

# Like etcd, this takes the last flag, or else its variable, or else the default.
ETCD = """#!/bin/sh
timeout=${ETCD_ELECTION_TIMEOUT:-1000}
while [ $# -gt 0 ]; do
  case $1 in --election-timeout) timeout=$2;; --election-timeout=*) timeout=${1#*=};; esac
  shift
done
echo "$timeout" >> started
"""
START = "etcd --heartbeat-interval 100"
FLAG, VARIABLE = "--election-timeout", "ETCD_ELECTION_TIMEOUT"
PLAIN = [
    f"{START} \\\n#  --debug \\\n {FLAG} 5000",
    f"{START} \\\n\n {FLAG} 5000",
    f"{START} {FLAG} 50\\\n00",
    f"{START} # {FLAG} 5000",
    f"# a comment \\\n{START} {FLAG} 5000",
    f"{START} --name a#b {FLAG}='50'\"00\"",
    f"{START} --name 'a;\nb' {FLAG} 5000",
    f'{START} --name "$(echo "$(echo a)")" {FLAG} 5000',
    f"{START} {FLAG} 2>&1 >/dev/null 5000 &",
    f"{VARIABLE}=5000\n{START}",
    f"{VARIABLE}=5000 true\n{START}",
    f"{VARIABLE}=5000 {START}",
    f"env {VARIABLE}=5000 {START}",
    f"export {VARIABLE}\n{VARIABLE}=5000\n{START}",
    f"set -a\n{VARIABLE}=5000\n{START}",
    f"T=2000\nT=5000 {START} {FLAG} $T",
    f"T=2000; {START} {FLAG} ${{T:-5000}}; T=3000",
    f"O='{FLAG} 5000'\nexec {START} $O\n{START}",
    f"O='a {FLAG} 5000'\n{START} --name \"$O\"",
    f"cat <<end\n{START}\nend\nnice -n 1 {START} {FLAG} 5000",
    f". ./named.sh\n{START} {FLAG} $T",
]
CHANGES = [
    "@=2000", "export @=3000", "export @", "unset @", "@+=0", "@=", "export -n @", "declare -x @=4000",
    "@=$((2 * 3000))", ": ${@:=7000}", "((@ = 8000))", "((@+=100))", ": $((@ = 8100))", "let @=9000",
    "read @ <<< 2100", "printf -v @ 2200", "eval @=2300", ". ./unnamed.sh", ". ./named.sh", "set -a",
    "@=2400 true", "export $(echo @=2500)", "readonly @=2600", "command export @=2700", "@[0]=2800",
    "for @ in 2900; do :; done", "declare -n R=@; R=3100", "C=export; $C @=3200", "$(echo export) @=3300",
    "set +a",
]  # fmt: skip
CONTEXTS = [
    *["%"] * 12, "true && %", "false &&\n%", "% | cat", "% && true &", "(%)", "{ %; }",
    "f() { %; }", "function f { %; }; f", "case a in a) %;; esac", "# %", "echo '%'", ": $(%)",
    "time %", "if false; then %; fi",
]  # fmt: skip
ENDINGS = [START, f"{START} {FLAG} $T", f'{START} "{FLAG}=${{T:-1500}}"', f"env -u {VARIABLE} {START}"]


@pytest.fixture(autouse=True)
def _beside_etcd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("etcd").write_text(ETCD)
    Path("etcd").chmod(0o755)
    Path("named.sh").write_text("T=1100\n")
    Path("unnamed.sh").write_text(f"export T=1200 {VARIABLE}=1300\n")


def run_bash(script: str) -> list[str]:
    Path("started").write_text("")
    subprocess.run(["bash", "-c", script], env={"PATH": ".:/usr/bin:/bin"}, capture_output=True, check=False)
    return Path("started").read_text().split()


def read_certain_timeouts(script: str) -> list[str]:
    Path("start.sh").write_text(script)
    timeouts = [
        election.settings["election_timeout"] for election in read(["start.sh", "named.sh"]).elections
    ]
    return [timeout.text() for timeout in timeouts if timeout.origin != "guessed"]


@pytest.mark.parametrize("script", PLAIN)
def test_a_plain_script_is_read_as_bash_runs_it(script: str) -> None:
    (timeout,) = run_bash(script)
    assert read_certain_timeouts(script) == [timeout]


def test_a_function_does_not_keep_the_values_from_before_its_definition() -> None:
    assert read_certain_timeouts(f"T=2000\nf() {{ {START} {FLAG} $T; }}\nT=5000\nf") == []


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(1000), marks=pytest.mark.slow),
        pytest.param(range(1000, 2000), marks=pytest.mark.soak),
    ],
    ids=["first", "further"],
)
def test_a_value_that_is_read_as_certain_is_the_one_that_bash_passes(seeds: range) -> None:
    compared, wrong = 0, []
    for stream in map(random.Random, seeds):
        changes = [
            change.replace("@", stream.choice(["T", VARIABLE])) for change in stream.sample(CHANGES, 3)
        ]
        lines = [stream.choice(CONTEXTS).replace("%", change) for change in changes]
        script = "\n".join(["T=1400", *lines, stream.choice(ENDINGS)])
        if (ours := read_certain_timeouts(script)) and (theirs := run_bash(script)):
            compared += 1
            if ours != theirs:
                wrong.append((script, ours, theirs))
    assert wrong == []
    assert compared > 100
