"""The CI guide's workflow passes a harmless pull request, and fails one that makes elections slower."""

import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from tests.support.paths import ROOT
from tools.documents.diagrams import FILE

GUIDE = (ROOT / "docs/guides/ci.md").read_text("utf-8")

LEASE = """
from leadersim.variants import LeaseContender, variant

class Mine(LeaseContender):
    def acquire(self):
        yield from self.rest({})
        yield from super().acquire()

SPEC = variant(Mine)
"""
RAFT = """
from leadersim.variants import RaftServer, variant

class Mine(RaftServer):
    def election_timeout(self):
        {}

SPEC = variant(Mine)
"""


class Project(NamedTuple):
    scenario: str
    seeds: int | None  # None for the guide's own
    main: str
    harmless: str
    slower: str


# The election takes nearly the whole run, so that 100 seeds can meet the guide's margin.
SMALL = Project(
    '{duration: 2s, protocol: {name: "mine:SPEC", nodes: 2, timeout: 2s}, '
    "faults: [{at: 0s..700ms, crash: leader}]}",
    100,
    LEASE.format("1_000_000"),
    LEASE.format("1_000_000") + "# A comment.\n",
    LEASE.format("self.parameters.ttl // 2"),
)
AS_IN_THE_GUIDE = Project(
    dict(FILE.findall(GUIDE))["failover.yaml"].replace("raft", '"mine:SPEC"'),
    None,
    RAFT.format("return super().election_timeout()"),
    RAFT.format("super().election_timeout(); return super().election_timeout()"),  # other random draws
    RAFT.format("return super().election_timeout() * 11 // 10"),
)


def run_workflow(folder: Path, project: Project, layout: str, change: str) -> tuple[int, str]:
    """Return the exit code and the summary page of the job for a pull request that also adds the scenario."""
    for checkout, code in {"before": project.main, "after": getattr(project, change)}.items():
        (folder / checkout / layout).mkdir(parents=True)
        (folder / checkout / layout / "mine.py").write_text(code)
    (folder / "after/failover.yaml").write_text(project.scenario)
    # This stands in for `pip install ./after`: the code of the pull request is installed for both sides.
    program = folder / "leadersim"
    program.write_text(
        f"#!{sys.executable}\nimport runpy, sys\nsys.path.append({str(folder / 'after' / layout)!r})\n"
        "if __name__ == '__main__':\n    runpy.run_module('leadersim', run_name='__main__')\n"
    )
    program.chmod(0o755)
    summary = folder / "summary"
    environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "GITHUB_STEP_SUMMARY": str(summary)}

    workflow = GUIDE.partition("# .github/workflows/election-time.yml\n")[2].partition("```")[0]
    code = 0
    for step in yaml.safe_load(workflow)["jobs"]["compare"]["steps"]:
        script = step.get("run", "")
        if project.seeds:
            script = script.replace("--seeds 2000", f"--seeds {project.seeds} --jobs 1")
        if not script.startswith("pip ") and (not code or step.get("if") == "always()"):
            code = subprocess.run(["bash", "-ec", script], cwd=folder, env=environment).returncode or code
    return code, summary.read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("project", "layout"),
    [
        pytest.param(SMALL, ".", id="flat"),
        pytest.param(SMALL, "src", id="src"),
        pytest.param(AS_IN_THE_GUIDE, "src", id="full-size", marks=pytest.mark.soak),
    ],
)
@pytest.mark.parametrize(("change", "code", "verdict"), [("harmless", 0, "PASSED"), ("slower", 1, "FAILED")])
def test_the_job_fails_only_if_elections_get_slower(tmp_path, project, layout, change, code, verdict):
    found, summary = run_workflow(tmp_path, project, layout, change)

    assert found == code
    assert f"**{verdict}**" in summary
    assert "differ in mine.py" in summary
    assert ("change-failed" in summary) == (change == "slower")
