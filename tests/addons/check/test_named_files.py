"""Only the named files are read. A value that another file may override is missing."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check.readers import read
from tests.addons.check.database_forms import DOWN, MONITOR
from tests.addons.check.reader_forms import ZOO
from tests.addons.check.support import codes, deployment, pod, told
from tests.support.files import write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


LAST_FILE_DECIDES = {
    "Sentinel's include": (
        {"s.conf": f"{MONITOR}{DOWN.format(3000)}include b.conf", "b.conf": DOWN.format(60000)},
        "down_after_milliseconds",
        "60000",
    ),
    "a quoted include": (
        {"s.conf": f'{MONITOR}"include" b.conf', "b.conf": DOWN.format(60000)},
        "down_after_milliseconds",
        "60000",
    ),
    "an include in redis.conf": (
        {"s.conf": MONITOR, "redis.conf": "appendonly yes\ninclude /etc/b.conf", "b.conf": "appendonly no"},
        "persistence",
        "no",
    ),
    "ZooKeeper's dynamic file": (
        {"zoo.cfg": f"{ZOO}server.1=a:1:2\ndynamicConfigFile=d", "d": "server.1=a:1:2\nserver.2=b:1:2"},
        "members",
        "2",
    ),
}


@pytest.mark.parametrize("case", LAST_FILE_DECIDES)
@pytest.mark.parametrize("order", [1, -1])
def test_an_included_file_counts_if_it_is_named(case: str, order: int) -> None:
    files, key, value = LAST_FILE_DECIDES[case]
    write(files)
    found = read(list(files)[::order])
    (election,) = found.elections
    setting = (election.settings | election.sizes)[key]
    assert found.findings == ()
    assert (setting.origin, setting.text()) == ("written", value)


@pytest.mark.parametrize("case", LAST_FILE_DECIDES)
def test_an_included_file_that_is_not_named_leaves_the_value_missing(case: str) -> None:
    files, key, _ = LAST_FILE_DECIDES[case]
    write(files)
    (election,) = read(list(files)[:-1]).elections
    assert key in election.missing


@pytest.mark.parametrize(
    ("files", "missing"),
    [
        ({"s.conf": f"{MONITOR}include b.conf\n{DOWN.format(3000)}"}, ["failover_timeout", "parallel_syncs"]),
        (
            {"t.conf": f"{MONITOR}include b.conf"},
            ["down_after_milliseconds", "failover_timeout", "parallel_syncs"],
        ),
        (
            {"r.conf": "min-replicas-max-lag 5\ninclude b.conf\nmin-replicas-to-write 1"},
            ["min_replicas_max_lag", "persistence"],
        ),
        (
            {"a.conf": "min-replicas-to-write 1", "b.conf": "min-replicas-to-write ${N}"},
            ["min_replicas_to_write"],
        ),
    ],
)
def test_only_what_may_be_overridden_in_some_member_is_missing(
    files: dict[str, str], missing: list[str]
) -> None:
    files = {"s.conf": MONITOR} | files
    write(files)
    assert read(files).elections[0].missing == [*missing, "members", "replicas"]


def test_a_requirement_does_not_pass_on_the_timers_of_most_members() -> None:
    files = {"a.conf": MONITOR, "b.conf": MONITOR, "c.conf": MONITOR + DOWN.format(90000)}
    write(files)
    assert (
        leadersim.check(list(files), members=3, replicas=2, require="failover_time.p50 < 60s").status
        == "inconclusive"
    )


UNRENDERED = {
    "my app/kustomization.yaml": "resources: [a.yaml]\nreplicas: [{name: shop, count: 3}]",
    "my app/a.yaml": "apiVersion: apps/v1\n" + deployment("--leader-elect=false", replicas=1),
    "chart/Chart.yaml": "name: a",
    "chart/values.yaml": "leaderElection: {leaseDuration: 20s}",
    "chart/templates/a.yaml": deployment(),
    "etcd.yml.j2": "election-timeout: 2000",
    "zoo.cfg": f"{ZOO}{{% include 'more' %}}",
}


@pytest.mark.parametrize(
    ("names", "advice"),
    [
        (".", "name the files"),
        ("my app", "kubectl kustomize 'my app' |"),
        ("my app/kustomization.yaml", "kubectl kustomize 'my app' |"),
        ("chart", "helm template chart |"),
        ("chart/templates/a.yaml", "helm template chart |"),
        ("chart/values.yaml", "helm template chart -f chart/values.yaml |"),
        ("etcd.yml.j2", "the file that is deployed"),
        ("zoo.cfg", "the file that is deployed"),
    ],
)
def test_what_needs_rendering_is_refused_with_the_command(names: str, advice: str) -> None:
    write(UNRENDERED)
    found = read(names.split(","))
    assert found.elections == ()
    assert set(codes(found)) == {"unreadable-file"}
    assert advice in told(found)


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("kubectl"), reason="needs kubectl")
def test_the_command_for_a_kustomization_works_as_printed() -> None:
    write(UNRENDERED)
    (command,) = re.findall("`(.*)`", told(read(["my app"])))
    command = command.replace("leadersim", f"{sys.executable} -m leadersim")
    assert "[election-off]" in subprocess.run(command, shell=True, capture_output=True, text=True).stdout


@pytest.mark.parametrize(
    "text",
    [
        "",
        "leaderElection: {leaseDuration: 20s}",
        "etcd_election_timeout: 5000\npatroni_ttl: 40\nsynchronous_mode: true",
        'server:\n  config: |\n    storage "raft" {}',
    ],
)
def test_a_file_that_was_not_read_keeps_the_others_from_passing(text: str) -> None:
    write({"a.yaml": pod("image: kube-scheduler"), "b.yaml": text})
    assert leadersim.check(["a.yaml", "b.yaml"], detail="findings").status == "error"


def test_a_patch_is_refused_beside_its_base() -> None:
    write(
        {
            "a.yaml": pod("image: kube-scheduler"),
            "b.yaml": "kind: Deployment\nmetadata: {name: a}\nspec: {replicas: 1}",
        }
    )
    assert codes(read(["a.yaml", "b.yaml"])) == ["unreadable-file"]
