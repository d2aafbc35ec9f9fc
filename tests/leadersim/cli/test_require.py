"""`report --require` and `read(require=...)`, on saved sweeps of a user's own protocol."""

import json
import shutil
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._cli import status
from leadersim.errors import UserError
from tests.support.saved_samples import RELEASES

SCENARIO = {
    "duration": "3s",
    "protocol": {"name": "gated:SPEC", "nodes": 2, "timeout": "2s"},
    "faults": [{"at": "0s..700ms", "crash": "leader"}],
}
CODE = """
from leadersim.variants import LeaseContender, variant
from gated_wait import WAIT_NS

class Mine(LeaseContender):
    def acquire(self):
        yield from self.rest(WAIT_NS)
        yield from super().acquire()

SPEC = variant(Mine)
"""


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    """Save a sweep of each checkout. `wrong` has its own SPEC, but imports the wait of the pull request."""
    root = tmp_path_factory.mktemp("require")
    for name, wait_ms in {"main": 1, "pr": 1000, "readme": 1, "wrong": None}.items():
        checkout = root / "checkouts" / name
        checkout.mkdir(parents=True)
        (checkout / "gated.py").write_text(CODE)
        if wait_ms:
            (checkout / "gated_wait.py").write_text(f"WAIT_NS = {wait_ms}_000_000")
        with pytest.MonkeyPatch.context() as patch:
            patch.syspath_prepend(root / "checkouts" / "pr")
            patch.syspath_prepend(checkout)
            leadersim.sweep(SCENARIO, seeds=100, jobs=1, out=root / name)
        del sys.modules["gated"], sys.modules["gated_wait"]
    shutil.copytree(root / "main", root / "copied")
    return root


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "margin", "code", "verdict", "label"),
    [
        ("main pr", "+2%", 1, "fail", "FAILED"),
        ("pr main", "+5%", 0, "pass", "PASSED"),
        ("main readme", "+15%", 0, "pass", "PASSED"),
        ("wrong pr", "+15%", 3, "inconclusive", "INCONCLUSIVE"),
        ("main", "+15%", 3, "inconclusive", "INCONCLUSIVE"),
    ],
)
def test_every_format_has_the_same_verdict(folders, monkeypatch, capsys, names, margin, code, verdict, label):
    monkeypatch.chdir(folders)
    condition = f"election_time <= {margin}"
    command = ["report", *names.split(), "--require", condition]

    assert status([*command, "-o", "a.md", "-o", "a.html"]) == code
    assert f"\n{label}  " in capsys.readouterr().out
    assert f"**{label}**" in Path("a.md").read_text()
    assert f'"conclusion {verdict}"><b>{label}</b>' in Path("a.html").read_text()
    assert status([*command, "--json", "-o", "a.md"]) == code
    assert json.loads(capsys.readouterr().out)["status"] == verdict
    assert leadersim.read(*names.split(), require=[condition]).status == verdict
    assert status(["report", *names.split(), "-o", "a.md"]) == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "words"),
    [
        ("main pr", "differ in gated_wait.py"),
        ("main readme", "both ran the same code and scenario"),
        ("wrong pr", "compared with itself"),
        ("main copied", "compared with itself"),
    ],
)
def test_the_difference_says_what_differs(folders, names, words):
    screen = str(leadersim.read(*(folders / name for name in names.split())))

    assert words in " ".join(screen.split())


@pytest.mark.slow
def test_a_saved_comparison_keeps_its_verdict(folders, tmp_path):
    leadersim.read(folders / "main", folders / "pr", require=["election_time <= +2%"]).save(tmp_path)

    assert leadersim.read(tmp_path).status == "fail"


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)
@pytest.mark.parametrize("result", ["run", "sweep"])
@pytest.mark.parametrize("condition", ["failover_time <= +5%", "availability >= -5%"])
def test_a_limit_can_be_put_on_what_earlier_releases_saved(tmp_path, release, result, condition):
    shutil.copytree(release / result, tmp_path / "pr")

    checks = leadersim.read(release / result, tmp_path / "pr", require=[condition]).checks

    assert checks["outcome"][checks["reason"].str.startswith("change-")].tolist() == ["unknown"]


@pytest.mark.parametrize(
    ("condition", "corrected"),
    [
        ("election_time < 1s", "election_time <= +1s"),
        ("election_time <= 5%", "election_time <= +5%"),
        ("election_time >= +8%", "election_time <= +8%"),
        ("downtime +20ms", "downtime <= +20ms"),
        ("downtime <= +7", "downtime <= +7%"),
        ("downtime <= +nan%", "downtime <= +5%"),
        ("downtime <= +-1s", "downtime <= +5%"),
        ("availability <= +2%", "availability >= -2%"),
        ("availability >= -1s", "availability >= -5%"),
        ("elction_time <= +5%", "election_time"),
        ("election_time.p50 <= +5%", "election_time <= +5%"),
        ("split_brain_time <= +5%", "election_time <= +5%"),
        ("", "election_time <= +5%"),
    ],
)
def test_a_bad_limit_is_refused_with_the_corrected_line(condition, corrected):
    with pytest.raises(UserError) as refused:
        leadersim.read("main", "pr", require=[condition])

    assert f"'{corrected}'" in str(refused.value)
    assert status(["report", str(RELEASES[-1] / "sweep"), "--require", condition]) == 2


def test_a_target_without_a_year_is_refused_with_the_line_that_limits_a_change(tmp_path):
    leadersim.sweep("leader-crash-stop", seeds=2, jobs=1, out=tmp_path)

    with pytest.raises(UserError, match="'availability >= -1%'"):
        leadersim.read(tmp_path, require="availability >= 99%")
