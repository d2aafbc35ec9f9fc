"""The examples of CONTRIBUTING.md work when they are pasted where it says, into a copy of the sources."""

import json
from pathlib import Path
from shutil import copytree

import pytest

from tests.support import program
from tests.support.markdown import parse_page
from tests.support.paths import ROOT

SCENARIO = """
protocol: raft
duration: 15s
faults: [{at: 1s, crash: n1, for: 1s}, {at: 10s, migrate: leader, for: 2s}]
expect: {crashes: <= 3}
"""
USE_EXAMPLES = """
import json
import leadersim
from analysis.render import Finding
from leadersim.faults import Migrate
from sim.invariants.registry import GENERIC
from sim.trace.records import FaultStarted, Resumed
from tests.support.invariant_replay import replay

result = leadersim.run("migration.yaml")
print(json.dumps({
    "status": result.status,
    "report": str(result) + leadersim.report(result),
    "resumed_ns": [record.at_ns for record in result.records if isinstance(record, Resumed)],
    "crashes": result.metrics["crashes"],
    "violations": [len(replay(GENERIC[-1:], [("led", "n1", term)])) for term in (0, 1)],
    "finding": str(Finding("many-crashes", {"count": 1200})),
}))
"""


def append(path: Path, text: str) -> None:
    path.write_text(f"{path.read_text('utf-8')}\n\n{text}\n", "utf-8")


@pytest.mark.slow
def test_the_examples_work(tmp_path: Path) -> None:
    blocks = [token.content for token in parse_page(ROOT / "CONTRIBUTING.md") if token.type == "fence"]
    fault, metric, invariant, finding, doubt = blocks
    for folder in ("analysis", "leadersim", "protocols", "scenarios", "sim", "tests/support"):
        copytree(ROOT / folder, tmp_path / folder)
    append(tmp_path / "sim/faults/process.py", fault)
    append(tmp_path / "leadersim/faults.py", "from sim.faults.process import Migrate")
    append(tmp_path / "analysis/measures/metrics.py", f"from sim.trace.records import Crashed\n{metric}")
    append(tmp_path / "sim/invariants/leadership.py", invariant)
    registry = tmp_path / "sim/invariants/registry.py"
    listed = registry.read_text("utf-8").replace("\n)\nOPT_IN", "\n    leadership.PositiveTerm,\n)\nOPT_IN")
    registry.write_text(listed, "utf-8")
    append(tmp_path / "analysis/render/catalogue.yaml", finding)
    append(tmp_path / "analysis/verdict/client_doubts.py", f"from sim.trace.records import Crashed\n{doubt}")
    (tmp_path / "migration.yaml").write_text(SCENARIO)

    done = program.python("-c", USE_EXAMPLES, folder=tmp_path)

    assert done.returncode == 0, done.stderr
    seen = json.loads(done.stdout)
    assert seen["status"] == "pass"
    assert "was migrated" in seen["report"]
    assert seen["resumed_ns"] == [12 * 10**9]
    assert seen["crashes"] == 1
    assert seen["violations"] == [1, 0]
    assert "1,200 times" in seen["finding"]
