"""Compiles a Go program for WASI, against a release of its library.

Under WASI, Go's `net` reaches only the program itself, and `os/signal` spins. The build replaces one function
in each of them with a file of `go/_overlay`. The libraries under test are not changed.

Every process asks `go build` again, because only Go knows all the inputs, such as a working tree that
`go.mod` names in a `replace`. That takes about a second if nothing has changed.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from sim.errors import UserError

SOURCE = Path(__file__).parent / "go"
BUILT = Path(__file__).parents[2] / ".cache" / "conformance"
REPLACED = {"socket": "net/net_fake.go", "loop": "os/signal/signal_unix.go"}
"""The file of Go's standard library in which each replaced function is defined."""
MODULES = {
    "clientgo": "k8s.io/client-go",
    "etcdraft": "go.etcd.io/raft/v3",
    "hashicorp": "github.com/hashicorp/raft",
}
"""The library of each program."""
ETCD_BY_VALUE = {
    '"google.golang.org/protobuf/proto"': "",
    "*pb.": "pb.",
    "&pb.": "pb.",
    "new(uint64(1))": "uint64(1)",
    ".GetTerm()": ".Term",
    ".GetTo()": ".To",
    "proto.Marshal(message)": "message.Marshal()",
    "proto.Unmarshal(data, message)": "message.Unmarshal(data)",
}
"""How our own program differs before etcd 3.7, whose messages were values and not pointers."""


def release(module: str, folder: Path = SOURCE) -> str:
    """Return the release of a Go module, or of `go` itself, that a go.mod pins, such as `1.8.0`."""
    text = (folder / "go.mod").read_text("utf-8")
    return str(re.findall(rf"(?m)^(?:require)?\s*{re.escape(module)} v?(\d\S*)(?: //.*)?$", text)[0])


def numbers(version: str) -> tuple[int, ...]:
    """Return the major, minor and patch number of a release, by which releases can be ordered."""
    return tuple(map(int, re.findall(r"\d+", version)[:3]))


def _go(folder: Path, *arguments: str, root: Path | None = None) -> str:
    """Run the release of Go that the module in `folder` names, so that every machine builds the same."""
    go = shutil.which("go") or shutil.which("go", path="/usr/local/go/bin")
    if not go:
        raise UserError("the Go libraries need Go 1.21 or newer: https://go.dev/dl")
    settings = {"GOOS": "wasip1", "GOARCH": "wasm", "GOWORK": "off"}
    settings["GOTOOLCHAIN"] = f"go{release('go', folder)}"
    if root:
        go, settings["GOROOT"] = str(root / "bin" / "go"), str(root)
    done = subprocess.run(
        [go, *arguments], cwd=folder, env=os.environ | settings, capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise UserError(f"`go {arguments[0]}` failed in {folder}: {done.stderr.strip()}")
    return done.stdout.strip()


def _requirements(program: str, version: str) -> tuple[list[str], dict[str, str]]:
    """Return the modules of a release, the library first, and the substitutions that our program needs."""
    module, series = MODULES[program], numbers(version)[:2]
    if program != "etcdraft" or series >= (3, 7):
        return [f"{module}@{version}"], {}
    if series == (3, 6):
        return [f"{module}@{version}"], ETCD_BY_VALUE
    if series == (3, 5):
        return [f"go.etcd.io/etcd/raft/v3@{version}"], ETCD_BY_VALUE | {module: "go.etcd.io/etcd/raft/v3"}
    if series not in ((3, 2), (3, 3)):
        raise UserError(f"etcd {version} is not supported; use a release of 3.2, 3.3, or 3.5 and later")
    # These releases have no go.mod that would name their dependencies.
    modules = f"coreos/etcd@{version}+incompatible", "gogo/protobuf@v1.3.2", "golang/protobuf@v1.3.5"
    changes = ETCD_BY_VALUE | {module: "github.com/coreos/etcd/raft", "Voters:": "Nodes:"}
    return [f"github.com/{each}" for each in modules], changes


def _write_module(folder: Path, program: str, version: str) -> None:
    """Write a module with our program that requires only the release, which selects its own dependencies."""
    modules, changes = _requirements(program, version)
    (folder / "go.mod").write_text(f"module leadersim/conformance\ngo {release('go')}\n", "utf-8")
    theirs = Path(_go(folder, "list", "-m", "-f", "{{.GoMod}}", modules[0])).read_text("utf-8")
    go = max([release("go"), *re.findall(r"(?m)^go (\S+)", theirs)], key=numbers)
    _go(folder, "mod", "edit", f"-go={go}", *(f"-require={module}" for module in modules))
    for package in (program, "internal"):
        shutil.rmtree(folder / package, ignore_errors=True)
        shutil.copytree(SOURCE / package, folder / package)
    for file in (folder / program).glob("*.go"):
        text = file.read_text("utf-8")
        for old, new in changes.items():
            text = text.replace(old, new)
        file.write_text(text, "utf-8")


def _write_overlay(folder: Path, root: Path) -> Path:
    """Write the files that replace two functions of the standard library, and return their list."""
    overlay = {}
    for function, name in REPLACED.items():
        original, renamed = root / "src" / name, folder / f"_{function}.go"
        text = original.read_text("utf-8")
        if text.count(f"func {function}(") != 1:
            raise UserError(f"this release of Go is not supported: {original} does not define {function}")
        renamed.write_text(text.replace(f"func {function}(", f"func {function}Replaced("), "utf-8")
        overlay[str(original)] = str(renamed)
        overlay[str(original.with_name("simulated.go"))] = str(SOURCE / "_overlay" / f"{function}.go")
    (folder / "overlay.json").write_text(json.dumps({"Replace": overlay}), "utf-8")
    return folder / "overlay.json"


def build(folder: Path, program: str, version: str) -> Path:
    """Compile a program into `folder`, and return its path. Without a version, `go/go.mod` decides.

    Raises:
        UserError: Go is missing, the release does not exist, or the program does not compile with it.
    """
    module, target, root = SOURCE, folder / f"{program}.wasm", folder / "_goroot"
    options = ["-trimpath", "-buildvcs=false", "-ldflags=-s", "-o", str(target)]
    if version:
        _write_module(folder, program, version)
        module = folder
        options.append("-mod=mod")
    # Go downloads its other releases into the module cache, whose paths an overlay must not name.
    root.unlink(missing_ok=True)
    root.symlink_to(_go(module, "env", "GOROOT"))
    if not target.exists():
        print(f"Building {folder.name}, which can take minutes the first time.", file=sys.stderr)
    _go(module, "build", "-overlay", str(_write_overlay(folder, root)), *options, f"./{program}", root=root)
    return target
