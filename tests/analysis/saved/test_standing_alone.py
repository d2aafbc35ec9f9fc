"""A saved result has the values of its data files and no absolute path, so it works on another machine."""

import shutil
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest
import yaml

import leadersim
from leadersim._cli import status
from leadersim.errors import ScenarioError
from leadersim.variants import RaftServer, variant

FILES = {
    "pings.csv": "host,rtt_ms\nsecret-host,3.217\nsecret-host,9\n",
    "regions.csv": "from,to,rtt_ms\na,b,20.000001\n",
    "fsync.txt": 'wal_seconds_bucket{le="0.001"} 5\nwal_seconds_bucket{le="0.004"} 9\n'
    'wal_seconds_bucket{le="+Inf"} 9\n',
}
PLACE = {"n1": "a", "n2": "a", "n3": "b"}


def build_scenario(prefix: str) -> dict[str, Any]:
    jitter = {"empirical": {"file": f"{prefix}pings.csv", "column": "rtt_ms"}}
    return {
        "duration": "2s",
        "protocol": {"name": "raft", "nodes": 3},
        "network": {"regions": {"place": PLACE, "matrix": f"{prefix}regions.csv", "jitter": jitter}},
        "disk": {"fsync": {"histogram": f"{prefix}fsync.txt"}},
        "faults": [{"at": "1s", "crash": "leader"}],
    }


def read_all_text(folder: Path) -> str:
    texts = [path.read_text() for path in folder.rglob("*.json*")]
    texts += [str(pq.read_table(path).to_pylist()) for path in folder.rglob("*.parquet")]
    return "\n".join(texts)


@pytest.mark.parametrize("form", ["file", "file with absolute paths", "dict", "override"])
def test_results_replay_without_their_files_and_name_no_folder(form: str, tmp_path: Path) -> None:
    private = tmp_path / "private-folder"
    private.mkdir()
    for name, text in FILES.items():
        (private / name).write_text(text)
    scenario = build_scenario("" if form == "file" else f"{private}/")
    source: Any = scenario
    overrides = {"disk": scenario["disk"]} if form == "override" else {}
    if form != "dict":
        source = private / "regions.yaml"
        source.write_text(yaml.safe_dump(scenario))
    saved = tmp_path / "saved"
    vary = {"timeout": ["300ms", "400ms"]}
    original = leadersim.sweep(source, seeds=2, vary=vary, overrides=overrides, out=saved / "sweep", jobs=1)
    leadersim.run(source, overrides=overrides).write(saved / "run")
    shutil.rmtree(private)

    sweep = leadersim.read(saved / "sweep")

    assert isinstance(sweep, leadersim.Sweep)
    assert [sweep.result(row).digest for row in sweep.runs.itertuples()] == list(original.runs["digest"])
    page = leadersim.report(sweep)
    assert "has no timeline" not in page
    for text in (read_all_text(saved), page):
        assert "private-folder" not in text
        assert "secret-host" not in text
    assert read_all_text(saved / "sweep").count("3217000 9000000") == 1


def test_a_skipped_scenario_is_saved_without_its_folder(tmp_path: Path) -> None:
    private = tmp_path / "private-folder"
    private.mkdir()
    (private / "any.yaml").write_text("{duration: 1s, protocol: raft}")
    (private / "server.yaml").write_text("{duration: 1s, protocol: lease, faults: [{at: 0s, crash: s1}]}")
    options = ["--protocol=raft", "--seeds=2", "--jobs=1", f"--out={tmp_path / 'saved'}"]

    assert status(["run", str(private), *options]) == 3

    assert "server.yaml" in read_all_text(tmp_path / "saved")
    assert "private-folder" not in read_all_text(tmp_path / "saved")


class Broken(RaftServer):
    def start(self) -> None:
        raise ZeroDivisionError


def test_a_saved_traceback_has_no_absolute_path(tmp_path: Path) -> None:
    sweep = leadersim.sweep("leader-crash-stop", protocols=[variant(Broken)], seeds=1, out=tmp_path, jobs=1)

    assert Path(__file__).name in sweep.runs["error"][0]
    assert str(Path(__file__).parent) not in read_all_text(tmp_path)


@pytest.mark.parametrize("saved", ["", "1  2", "1.5", "1e3", "1,2", [1, 2], "-1 2"])
def test_a_saved_sample_is_validated(saved: object) -> None:
    with pytest.raises(ScenarioError, match="empirical"):
        leadersim.load(
            {"duration": "1s", "protocol": "raft", "network": {"latency": {"empirical": {"saved": saved}}}}
        )
