"""Every command runs in a hostile checkout while strace records its system calls.

A test fails if any process starts a program that is not ours, opens a file outside the checkout and the
installation, or opens one of the traps in the checkout. It knows nothing of how leadersim prevents that.
"""

import json
import os
import re
import shutil
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.e2e.untrusted import SCENARIO, SHADOWED
from tests.support.paths import ROOT
from tests.support.program import COMMAND, leadersim, script

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="strace needs Linux")]

SECRET = "made-up-secret"
ETCD = "initial-cluster: a=http://a:2380,b=http://b:2380,c=http://c:2380\nheartbeat-interval: 200\n"
FORGERY = "x\r\x1b[K\x1b[32m\n::error::no ##[error]no\x1b[8m"
GIT_CONFIG = f"""\
[core]
    repositoryformatversion = 1
    bare = false
    worktree = .
    fsmonitor = touch executed
[http]
    extraheader = {SECRET}
"""
SYSTEM = (
    "/usr", "/lib", "/lib64", "/bin", "/proc", "/sys", "/dev/null", "/dev/urandom", "/dev/tty", "/dev/shm",
    "/etc/ld.so.cache", "/etc/localtime", "/etc/locale.alias", "/etc/fonts", "/var/cache/fontconfig",
    "/etc/ssl", "/etc/nsswitch.conf", "/etc/passwd", "/etc/hosts", "/etc/host.conf", "/etc/resolv.conf",
    "/etc/gai.conf", "/etc/mime.types",
)  # fmt: skip
"""What the C library, Python and matplotlib read in any folder."""
INSTALLATION = (ROOT, Path(sys.prefix).resolve(), Path(sys.base_prefix).resolve())
"""Python may cache bytecode there. Compiling the libraries anew would take most of each test's time."""
_PROGRAM = re.compile(r'^execve\("(.*?)"')
_OPENED = re.compile(r"^open\w*\(.* = \d+<(/.*?)(<\w+ \d+:\d+>)?>$")
_BYTECODE = re.compile(r"/__pycache__(/[^/]+\.pyc(\.\d+)?)?$")  # Python writes a temporary file first
_SHARED_LIBRARY = re.compile(r"lib.+\.so[.\d]*")  # a newer compiler brings its own, as in /opt/gcc/lib
_CHANGE = re.compile(r"^(unlink|rename|mkdir|rmdir|symlink|link|truncate|chmod|fchmod|mknod)\w*\(.* = 0$")


@dataclass
class TracedHost:
    """A checkout, what its links point to, and the folders that a command may use besides."""

    top: Path

    @property
    def checkout(self) -> Path:
        """The stranger's files."""
        return self.top / "checkout"

    def trace(self, *command: str | Path, **variables: str) -> subprocess.Popen[str]:
        """Start a command in the checkout, with a file of system calls for each of its processes."""
        assert shutil.which("strace"), "this test needs strace: apt install strace"
        shutil.rmtree(self.top / "calls", ignore_errors=True)
        (self.top / "calls").mkdir()
        options = "--follow-forks --output-separately --seccomp-bpf --decode-fds=path"
        folders = {"HOME": str(self.top / "home"), "TMPDIR": str(self.top / "tmp")}
        return subprocess.Popen(
            ["strace", *options.split(), "--trace=%file", "--output", self.top / "calls/of", *command],
            cwd=self.checkout,
            env={"PATH": os.defpath, "TOKEN": SECRET, **folders, **variables},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def calls(self) -> list[str]:
        """Return the system calls of the last command."""
        texts = (file.read_text(errors="replace") for file in (self.top / "calls").iterdir())
        return [line for text in texts for line in text.splitlines()]

    def opened(self) -> set[Path]:
        """Return what the last command opened. The kernel has resolved any links."""
        return {Path(match[1]) for line in self.calls() if (match := _OPENED.match(line))}

    def offences(self, *programs: str) -> Iterator[str]:
        """Yield what the last command did but should not have. It may start Python and these programs."""
        own = [self.top / name for name in ("checkout", "home", "tmp", "bin")]
        allowed = [*own, *INSTALLATION, *(Path(each).resolve() for each in SYSTEM)]
        python = Path(sys.base_prefix).resolve()
        assert any(path.is_relative_to(python) for path in self.opened()), "nothing was recorded"
        for path in self.opened() - {Path("/")}:  # its descriptor stands in for a simulated folder's
            is_library = _SHARED_LIBRARY.fullmatch(path.name) and not path.is_relative_to(self.top)
            if not (is_library or any(map(path.is_relative_to, allowed))) or self._is_trap(path):
                yield f"opened {path}"
        for line in self.calls():
            if match := _PROGRAM.match(line):
                program = self.checkout / match[1]
                is_ours = program.resolve() == Path(sys.executable).resolve() or program.name in programs
                if program.is_relative_to(self.checkout) or not is_ours:
                    yield f"started {program}"
            elif _CHANGE.match(line):
                for name in re.findall(r'"(.*?)"', line):
                    folder = (self.checkout / name).parent.resolve()
                    is_own = any(map(folder.is_relative_to, [*own, Path("/dev/shm")]))
                    is_installed = any(map(folder.is_relative_to, INSTALLATION))
                    is_bytecode = is_installed and _BYTECODE.search(name)
                    if not (is_own or is_bytecode) or ".git" in folder.parts:
                        yield f"changed {name}"

    def _is_trap(self, path: Path) -> bool:
        if not path.is_relative_to(self.checkout):
            return False
        is_special = path.exists() and not (path.is_file() or path.is_dir())
        is_of_git = ".git" in path.parent.parts and path.name != "index"
        return is_special or is_of_git or path.suffix in (".py", ".toml") or path.name == "matplotlibrc"


def write(folder: Path, files: Mapping[str, str | Path | None]) -> None:
    """Create files. A path makes a symbolic link, and None a pipe, in place of whatever is there."""
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        shutil.rmtree(path, ignore_errors=True)
        path.unlink(missing_ok=True)
        if content is None:
            os.mkfifo(path)
        elif isinstance(content, Path):
            path.symlink_to(content)
        else:
            path.write_text(content)


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with scenarios, and with what the commands save of them."""
    folder = tmp_path_factory.mktemp("saved")
    write(folder, {"s.yaml": SCENARIO})
    for arguments in (
        "run s.yaml -o run",
        "run s.yaml --seeds 2 -o sweep",
    ):
        assert leadersim(*arguments.split(), "--jobs", "1", folder=folder).returncode == 0
    return folder


@pytest.fixture
def host(tmp_path: Path, saved: Path) -> TracedHost:
    """Return a host whose checkout has the traps that need no particular command."""
    host = TracedHost(tmp_path)
    for folder in ("checkout", "outside"):
        shutil.copytree(saved, tmp_path / folder)
    for folder in ("home", "tmp"):
        (tmp_path / folder).mkdir()
    write(tmp_path / "outside", {"token": f"TOKEN={SECRET}\n", "etcd.yml": ETCD, "mine.parquet": ""})
    modules = (*SHADOWED, "sitecustomize", "patroni", "json", "runpy")
    write(host.checkout, {f"{name}.py": "open('executed', 'w')\n" for name in modules})
    write(
        host.checkout,
        {
            "matplotlibrc": "backend: module://org\n",
            ".git/config": GIT_CONFIG,
            "deploy/etcd.yml": ETCD,
            # To git, this folder is a repository with a configuration of its own.
            "deploy/HEAD": "ref: refs/heads/main\n",
            "deploy/config": GIT_CONFIG.replace(SECRET, ""),
            "deploy/objects/keep": "",
            "deploy/refs/keep": "",
        },
    )
    with suppress(PermissionError):  # only root can make a device
        os.mknod(host.checkout / "deploy/zero.yml", stat.S_IFCHR | 0o644, os.makedev(1, 5))
    return host


def finish(process: subprocess.Popen[str]) -> str:
    """Return what a command prints. One that waits for a pipe is killed, with all its processes."""
    try:
        output = process.communicate(timeout=240)[0]
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    assert SECRET not in output
    assert "Traceback" not in output, output
    assert not re.search(r"[\x00-\x09\x0b-\x1f]|##\[|^\s*::error::", output, re.MULTILINE), output
    return output


OUTSIDE, TOKEN = Path("../outside"), Path("../outside/token")
PATRONI = "duration: 12s\nprotocol: {name: patroni, config: p.yml}\n"
DATA = SCENARIO + "disk: {fsync: {empirical: data.csv}}\n"
CASES: dict[str, tuple[int, Mapping[str, str | Path | None]]] = {
    # Commands that do their work among the traps. Each has its exit code, and further files.
    "check deploy/etcd.yml --members 3 -o page.html --jobs 2": (0, {}),
    "check s.conf --findings-only": (2, {"s.conf": f"sentinel monitor m a 1 2\ninclude {TOKEN}"}),
    "run s.yaml -o page.html --verbose": (0, {}),
    "run s.yaml --seeds 3 --jobs 2 -o out": (0, {}),
    "run p.yaml": (0, {"p.yaml": PATRONI, "p.yml": "scope: a\netcd3: {host: a}\n"}),
    "compare s.yaml --protocol raft,etcd-cluster --set timeout=150ms --seeds 2 -o page.md": (0, {}),
    "compare s.yaml --vary protocol.nodes=3,5 --seeds 2": (0, {}),
    "fuzz bully --cases 4 --jobs 2 --corpus c": (3, {"c/a.yaml": ".." / TOKEN, "c/b.yaml": None}),
    "explain s.yaml -o page.html --jobs 2": (0, {}),
    "report sweep run -o page.html": (0, {}),
    "report run -o plot.png": (0, {}),
    "show leader-crash": (0, {}),
    "show app.log": (0, {"app.log": f"leader election lost {FORGERY}"}),
    # Input that is refused.
    "check deploy deploy/zero.yml": (2, {}),
    "check a.yml b.yml": (2, {"a.yml": TOKEN, "b.yml": Path(".git/config")}),
    "check a.sh": (2, {"a.sh": f". {TOKEN}\netcd --election-timeout $(cat {TOKEN})"}),
    "check link": (2, {"link": OUTSIDE}),
    "check link/etcd.yml pipe": (2, {"link": OUTSIDE, "pipe": None}),
    "run link": (2, {"link": OUTSIDE}),
    "run all": (2, {"all/a.yaml": ".." / TOKEN, "all/b": ".." / OUTSIDE, "all/c.yaml": None}),
    "run key.yaml": (2, {"key.yaml": f"{SCENARIO}{json.dumps(FORGERY)}: 1\n"}),
    "run data.yaml --set description=data.csv": (2, {"data.yaml": DATA, "data.csv": TOKEN}),
    "run git.yaml": (2, {"git.yaml": PATRONI.replace("p.yml", ".git/config")}),
    "report run": (2, {"run/result.json": ".." / TOKEN}),
    "report run -o a.md": (2, {"run/trace.jsonl": ".." / OUTSIDE / "run/trace.jsonl"}),
    "report run -o a.csv": (2, {"run/close-up.json": None}),
    "report sweep": (2, {"sweep/outages": ".." / OUTSIDE / "sweep/outages"}),
    "report runs": (2, {f"runs/{FORGERY}/result.json": "{}"}),
    "show link.log": (2, {"link.log": TOKEN}),
    "show pipe": (2, {"pipe": None}),
    "run s.yaml --scheduler link.json": (2, {"link.json": TOKEN}),
    # Output that is refused.
    "run s.yaml -o link": (2, {"link": OUTSIDE}),
    "run s.yaml -o link/page.md": (2, {"link": Path(".git")}),
    "run s.yaml --seeds 2 -o sweep --resume": (2, {"sweep/outages": ".." / OUTSIDE}),
    "run s.yaml --seeds 2 -o new": (2, {"new/.lock": None}),
    "fuzz bully --cases 4 --corpus link": (2, {"link": OUTSIDE}),
    "check deploy/etcd.yml --members 3 -o link": (2, {"link": OUTSIDE}),
}  # fmt: skip


@pytest.mark.parametrize("arguments", CASES)
def test_a_command_stays_inside_the_checkout(host: TracedHost, arguments: str) -> None:
    code, files = CASES[arguments]
    write(host.checkout, files)
    # Importing the sweeps in order to force workers would slow down the commands that need none.
    program = COMMAND if "--jobs 2" in arguments else "from leadersim._cli import main\nmain()\n"
    process = host.trace(sys.executable, script(host.top / "bin", program), *arguments.split())
    output = finish(process)

    assert list(host.offences("fc-list")) == []  # with which matplotlib finds the fonts of the system
    assert process.returncode == code, output


def test_play_stays_inside_the_checkout(host: TracedHost) -> None:
    arguments = ["play", "s.yaml", "--no-browser", "--port", "0"]
    process = host.trace(sys.executable, script(host.top / "bin", COMMAND), *arguments)
    assert process.stdout is not None
    address = next(line for line in process.stdout if line.startswith("http"))
    with urlopen(address.partition("#")[0], timeout=60) as page:
        assert page.status == 200
    os.killpg(process.pid, signal.SIGINT)
    finish(process)

    assert list(host.offences()) == []
