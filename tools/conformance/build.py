"""Compiles the Go programs for WASI.

Under WASI, Go's `net` reaches only the program itself, and `os/signal` spins. The build replaces one function
in each of them with a file of `go/_overlay`. The libraries under test are not changed.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

SOURCE = Path(__file__).parent / "go"
BUILT = Path(__file__).parents[2] / ".cache" / "conformance"
REPLACED = {"socket": "net/net_fake.go", "loop": "os/signal/signal_unix.go"}
"""The file of Go's standard library in which each replaced function is defined."""


def find_go() -> str:
    """Return the path of the `go` command, or exit with a one-line message."""
    go = shutil.which("go") or shutil.which("go", path="/usr/local/go/bin")
    return go or sys.exit("make conformance needs Go 1.26 or newer: https://go.dev/dl")


def release(module: str) -> str:
    """Return the release of a Go module that go.mod pins, such as `1.8.0`."""
    words = (SOURCE / "go.mod").read_text("utf-8").split()
    return words[words.index(module) + 1].removeprefix("v")


def build() -> None:
    """Write NAME.wasm to `BUILT` for each program. The first build takes minutes; Go caches the rest."""
    go = find_go()
    standard = Path(subprocess.check_output([go, "env", "GOROOT"], text=True, cwd=SOURCE).strip(), "src")
    BUILT.mkdir(parents=True, exist_ok=True)
    overlay = {}
    for function, name in REPLACED.items():
        original, renamed = standard / name, BUILT / f"{function}.go"
        text = original.read_text()
        if text.count(f"func {function}(") != 1:
            sys.exit(f"this release of Go is not supported: {original} does not define {function}")
        renamed.write_text(text.replace(f"func {function}(", f"func {function}Replaced("))
        overlay[str(original)] = str(renamed)
        overlay[str(original.with_name("simulated.go"))] = str(SOURCE / "_overlay" / f"{function}.go")
    (BUILT / "overlay.json").write_text(json.dumps({"Replace": overlay}))
    command = [
        go,
        "build",
        "-overlay",
        str(BUILT / "overlay.json"),
        "-trimpath",
        "-buildvcs=false",
        "-ldflags=-s",
    ]
    for main in sorted(SOURCE.glob("*/main.go")):
        target = ["-o", str(BUILT / f"{main.parent.name}.wasm"), f"./{main.parent.name}"]
        if subprocess.call(
            [*command, *target], cwd=SOURCE, env=os.environ | {"GOOS": "wasip1", "GOARCH": "wasm"}
        ):
            sys.exit(f"{main} could not be built")


if __name__ == "__main__":
    build()
