"""What the tests of `check` share: sample files, manifests, and short forms of what was read."""

from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import leadersim
from leadersim._addons.check.election import ConfiguredElection, FileSetting, ParsedFiles
from leadersim._addons.check.readers import read
from protocols.api import MS
from tests.support.files import write
from tests.support.paths import ROOT

CONFIGS = ROOT / "tests" / "data" / "configs"
SECRET = "hunter2"
NOT_READ = (
    "ansible-vars.yml", "broken-secret.yml", "etcd-compose.yml", "etcd-static-pod.yaml", "etcd.env",
    "etcd.service", "helm-template.yaml", "helm-values.yaml", "k3s-config.yaml", "kubeadm-v1beta4.yaml",
    "zoo.cfg.dynamic.200000004",
)  # fmt: skip
CASES = ROOT / "tests" / "data" / "check"
Files = dict[str, str]
Run = Callable[..., tuple[int, str, str]]


def brief(election: ConfiguredElection) -> str:
    """Return the system with its members and values, or else with a status that no option can change.

    A default is in parentheses, an assumption in brackets, and a missing value is `?`. A `>` precedes an
    adjusted value. Durations are milliseconds.
    """

    def show(setting: FileSetting) -> str:
        scale = 1 if setting.unit in ("count", "flag") else MS
        text = f"{setting.value // scale}" + (f">{setting.adjusted // scale}" if setting.adjusted else "")
        return {"default": f"({text})", "assumed": f"[{text}]", "missing": "?"}.get(setting.origin, text)

    if election.status != "ok" and not election.findings[0].missing:
        return f"{election.system} {election.status}"
    values = [show(setting) for key, setting in election.settings.items() if key != "release_on_cancel"]
    return " ".join([election.system, show(election.sizes["members"]), *values])


def summary(found: ParsedFiles) -> list[str]:
    assert SECRET not in repr(found)
    assert "\n" not in told(found)
    assert all(election.name for election in found.elections)
    return [*map(brief, found.elections), *("error" for _ in found.findings)]


def told(found: ParsedFiles) -> str:
    """Return the findings, each after its place, and the notes."""
    findings = [*found.findings, *(each for e in found.elections for each in e.findings)]
    notes = (note for election in found.elections for note in election.notes)
    return " ".join([*(f"{each.location}: {each.text}" for each in findings), *notes])


def sample(*names: str) -> ParsedFiles:
    return read(CONFIGS / name for name in names)


def written(folder: Path, *texts: str, **files: str) -> ParsedFiles:
    """Read these texts. A keyword names its file, with `_` for `.`."""
    named = {f"file{n}": text for n, text in enumerate(texts)} | files
    for name, text in named.items():
        (folder / name.replace("_", ".")).write_text(dedent(text), "utf-8")
    return read(folder / name.replace("_", ".") for name in named)


def pod(container: str, kind: str = "Deployment") -> str:
    return f"kind: {kind}\nmetadata: {{name: a}}\nspec: {{containers: [{{{container}}}]}}"


def deployment(args: str = "--leader-elect", replicas: int = 2, name: str = "shop", more: str = "") -> str:
    return (
        f"kind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  replicas: {replicas}\n"
        f"  template: {{spec: {{containers: [{{name: manager, image: a, args: [{args}], {more}}}]}}}}\n"
    )


def codes(found: ParsedFiles) -> list[str]:
    return [each.code for part in (found.findings, *(e.findings for e in found.elections)) for each in part]


def check(files: Files, *settings: str) -> leadersim.Check:
    write(files)
    return leadersim.check(list(files), settings=settings, detail="findings")


def list_codes(result: leadersim.Check) -> list[str]:
    return [finding.code for finding in result.findings]


def timed_deployment(name: str, lease: str = "15s", deadline: str = "10s", replicas: int = 2) -> str:
    flags = f"--leader-elect-lease-duration={lease}, --leader-elect-renew-deadline={deadline}"
    flags += ", --leader-elect-retry-period=2s"
    container = f"{{name: manager, args: [--leader-elect, {flags}, --password=hunter2]}}"
    return (
        f"---\nkind: Deployment\nmetadata: {{name: {name}}}\n"
        f"spec: {{replicas: {replicas}, template: {{spec: {{containers: [{container}]}}}}}}\n"
    )
