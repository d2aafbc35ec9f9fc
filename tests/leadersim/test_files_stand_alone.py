"""Every file that leadersim writes works after it is moved, and names no folder of its author."""

import shlex
import shutil
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check.systems import coordination
from leadersim._fuzz import fuzzer
from leadersim._play.playground import Playground
from leadersim._play.source import write_source
from tests.support import program

SCENARIO = """\
duration: 3s
protocol: {name: raft, nodes: 3}
network: {regions: {place: {all: east, n1: west, n2: north}, matrix: rtt.csv}}
disk: {fsync: {histogram: metrics.txt}}
faults: [{at: 1s, crash: leader}]
expect: {election_time: <= 1ms}
"""
SLOW_VOTE = """\
from leadersim.variants import RaftServer, variant


class Slow(RaftServer):
    def on_election_timeout(self):
        self.asked = self.host.now()
        super().on_election_timeout()

    def on_role_change(self, previous):
        if self.role == "leader" and self.host.now() - self.asked > 60_000_000:
            raise ValueError("slow vote")


SPEC = variant(Slow)
"""
"""A bug that needs the latencies of the matrix, so that shrinking cannot remove them."""
FILES = {
    "geo.yaml": SCENARIO,
    "short.yaml": "{duration: 1s, protocol: raft}",
    "rtt.csv": "from,to,rtt_ms\neast,west,70\neast,north,80\nwest,north,90\neast,south,10\nwest,south,20\n",
    "write.csv": "write_us\n100\n200\n",
    "metrics.txt": 'fsync_seconds_bucket{le="0.001"} 9\nfsync_seconds_bucket{le="+Inf"} 9\n',
    "steps.yaml": "protocol: raft\nsteps: [{node: n1, do: restart}]\n",
    "zoo.cfg": "tickTime=2000\ninitLimit=10\nsyncLimit=5\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n",
    "etcd.conf.yml": "election-timeout: 1000\ninitial-cluster: a=http://a:1,b=http://b:1,c=http://c:1\n",
}


@pytest.fixture
def inputs(tmp_path, monkeypatch):
    """Return a folder of inputs. The name of the folder above it must appear in no file."""
    folder = tmp_path / "author_name" / "inputs"
    folder.mkdir(parents=True)
    for name, text in FILES.items():
        (folder / name).write_text(text)
    (folder.parent / "slow_vote.py").write_text(SLOW_VOTE)
    monkeypatch.syspath_prepend(folder.parent)
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", str(tmp_path / "cache"))
    yield folder
    sys.modules.pop("slow_vote", None)


@pytest.mark.slow
@pytest.mark.usefixtures("hasty")
def test_every_kind_of_file_works_after_it_is_moved(inputs, tmp_path, monkeypatch):
    monkeypatch.setattr(coordination, "LIMIT_RUNS", 1)
    monkeypatch.setattr(coordination, "FAILOVER_RUNS", 2)
    monkeypatch.setattr(fuzzer, "SHRINK_S", 0.1)
    out = tmp_path / "out"
    out.mkdir()
    monkeypatch.chdir(out)
    geo = inputs / "geo.yaml"
    override = f"disk.write={{empirical: {inputs / 'write.csv'}}}"
    scenario = leadersim.load(geo, [override])
    result = leadersim.run(scenario)

    for arguments in (
        ["run", geo, "--set", override, "-o", "run", "-o", "run.md", "-o", "run.html"],
        ["run", geo, "--seeds", "2", "--jobs", "1", "-o", "sweep", "-o", "sweep.md"],
        ["compare", geo, "--protocol", "raft,bully", "--seeds", "2", "--jobs", "1", "-o", "compare.md"],
        ["run", geo, "--protocol", "slow_vote:SPEC", "--seeds", "2", "--jobs", "1", "-o", "raised.md"],
        [
            "run",
            geo,
            inputs / "short.yaml",
            "--protocol",
            "slow_vote:SPEC",
            "-o",
            "raised",
            "-o",
            "raised.html",
        ],
        ["run", inputs / "steps.yaml", "-o", "steps.md"],
        ["explain", geo, "--set", override, "--jobs", "1", "-o", "explain.yaml", "-o", "explain.md"],
        ["check", inputs / "zoo.cfg", "--findings-only", "-o", "check.md", "-o", "check.html"],
    ):
        finished = program.leadersim(*arguments, folder=out)
        assert Path(arguments[-1]).exists(), finished.stderr
    (inputs / "zoo.cfg").write_text(FILES["zoo.cfg"] + "server.3=c:2888:3888\n")
    configs = [inputs / "etcd.conf.yml", inputs / "zoo.cfg"]
    checked = leadersim.check(configs, require="failover_time.p50 < 1min", jobs=1)
    checks = checked.save("check")
    found = leadersim.fuzz("slow_vote:SPEC", start_with=geo, corpus="corpus", out="fuzz.yaml", cases=1)
    Path("fuzz.md").write_text(found.as_markdown())
    Path("result.md").write_text(result.as_markdown())
    Path("python.yaml").write_text(scenario.to_yaml())
    source, _ = write_source(scenario)
    playground = Playground(source, False)
    Path("play.yaml").write_text(playground.copy(playground.start()["setup"]))
    digests = {path: leadersim.run(path).digest for path in ["explain.yaml", checks[0]]}
    digests["python.yaml"] = digests["play.yaml"] = result.digest

    monkeypatch.chdir(tmp_path)
    monkeypatch.chdir(out.rename("moved"))
    shutil.rmtree(inputs)

    files = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    assert [path for path in files if "author" in str(path)] == []
    # Markdown puts a backslash before an underscore.
    assert [path for path in files if b"author_name" in files[path].replace(b"\\", b"")] == []
    for path, digest in digests.items():
        assert leadersim.run(leadersim.load(path, trusted=False)).digest == digest, path
    assert leadersim.read("sweep").result(seed=1).digest == leadersim.read("sweep").runs["digest"][1]
    assert "slow vote" in program.leadersim("run", "fuzz.yaml", "--trust", folder=Path()).stderr
    again = leadersim.fuzz("slow_vote:SPEC", corpus="corpus", cases=1)
    assert again.counterexample.source.parent == Path("corpus")
    assert not again.skipped


@pytest.mark.parametrize("is_mapping", [False, True])
def test_a_saved_replay_command_finds_its_data_in_another_clone(is_mapping, inputs, tmp_path, monkeypatch):
    monkeypatch.chdir(inputs.parent)
    source = {"duration": "1s", "protocol": "raft"} if is_mapping else inputs / "geo.yaml"
    result = leadersim.run(source, overrides=[f"disk.write={{empirical: {inputs / 'write.csv'}}}"])
    result.write("saved")
    monkeypatch.chdir(tmp_path)
    clone = inputs.parent.rename(tmp_path / "clone")

    command = shlex.split(leadersim.read(clone / "saved").replay)
    finished = program.leadersim(*command[1:], "--json", folder=clone)

    assert result.digest in finished.stdout, finished.stderr


def test_a_report_tells_files_of_the_same_name_apart(inputs):
    missing = inputs.with_name("other") / "zoo.cfg"

    text = leadersim.check([inputs / "zoo.cfg", missing], detail="findings").as_markdown()

    assert "inputs/zoo.cfg" in text
    assert "other/zoo.cfg" in text
    assert "author" not in text


def test_a_written_matrix_keeps_a_region_that_has_no_node_yet(inputs):
    scenario = leadersim.load(inputs / "geo.yaml", {"nodes": 2})
    larger = leadersim.loads(scenario.to_yaml(), overrides={"nodes": 3})

    assert larger.network == leadersim.load(inputs / "geo.yaml").network


def test_a_changed_copy_can_use_another_region_of_the_file(inputs):
    changed = leadersim.load(leadersim.load(inputs / "geo.yaml"), {"network.regions.place.n2": "south"})

    assert changed.network.regions.one_way_ns["west", "south"] == 10_000_000


@pytest.mark.slow
def test_a_written_sample_may_exceed_the_size_of_other_scenarios(inputs):
    (inputs / "write.csv").write_text("write_ms\n" + "1000000\n2000000\n" * 40_000)
    scenario = leadersim.load(inputs / "geo.yaml", ["disk.write={empirical: write.csv}"])
    (inputs / "large.yaml").write_text(scenario.to_yaml())

    assert (inputs / "large.yaml").stat().st_size > 2**20
    assert leadersim.load(inputs / "large.yaml").disk == scenario.disk


@pytest.mark.slow
def test_a_counterexample_may_name_a_data_file_of_the_given_scenarios(inputs, tmp_path):
    """Release 7.2 wrote such counterexamples."""
    file = tmp_path / "corpus" / "counterexample-1.yaml"
    file.parent.mkdir()
    text = SCENARIO.replace("rtt.csv", str(inputs / "rtt.csv")).replace("{histogram: metrics.txt}", "1ms")
    file.write_text(text)

    result = leadersim.fuzz("raft", start_with=inputs / "geo.yaml", corpus=file.parent, cases=1)

    assert not result.skipped


@pytest.mark.parametrize("protocol", ["{name: bully, gone: 1}", "'renamed:SPEC'"])
def test_a_corpus_file_that_cannot_be_loaded_prevents_a_pass(protocol, tmp_path):
    file = tmp_path / "renamed.yaml"
    file.write_text(f"{{duration: 1s, protocol: {protocol}}}")

    result = leadersim.fuzz("bully", corpus=tmp_path, cases=1)

    assert result.stats.missed == [file]
