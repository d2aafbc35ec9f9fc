"""Reading directories: which files count, which belong together, and what Kustomize makes of them."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from leadersim._check.project import FILE_NAME, snippet
from leadersim._check.readers import read
from tests.leadersim.check.test_database_readers import MEMBER, MONITOR
from tests.leadersim.check.test_project import GUESSES, codes, deployment, write
from tests.leadersim.check.test_readers import summary, told


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


ETCD = "election-timeout: 900"
TEMPLATE = "args:\n- --leader-elect\n{{- toYaml .Values.args }}"
FROM_MAP = (
    deployment(more="envFrom: [{configMapRef: {name: c}}]") + "---\nkind: ConfigMap\nmetadata: {name: c}\n"
)
ROLE = "kind: Role\nmetadata: {name: r}\nrules: [{resources: [leases], verbs: [update]}]"
KUBEBUILDER = {
    "manager/a.yaml": deployment(""),
    "rbac/binding.yaml": "kind: RoleBinding\nroleRef: {kind: Role, name: r}\nsubjects: [{name: default}]",
}
SENTINELS = [
    "sentinel - 2 (30000) (180000) (1) 0? 10000? 0?",
    "sentinel - 2 (30000) (180000) (1) 1 (10000) (0)",
]
SKIPPED = " - skipped"
"""Something of no known system that may hide an election."""
TREES = {
    "nothing of interest": (
        {
            "vendor/a.yml": ETCD,
            "a.go": ETCD,
            "a.md": ETCD,
            "b.yml": "a: b: c",
            "redis.conf": "appendonly yes",
        },
        [],
    ),
    "a comment like that of a script": (
        {"a.yml": f"#!x\n{ETCD}\n# apiVersion: kind.x-k8s.io\nsuite: b: c", "b": f"#!x\n{ETCD}"},
        [SKIPPED],
    ),
    "excluded": ({"a/b/c.yml": ETCD, FILE_NAME: "exclude: [a/]"}, []),
    "scaffold": ({"a.yaml": "kind: ControllerManagerConfig\nleaderElection: {leaderElect: true}"}, []),
    "broken": ({"a.yml": f"{ETCD}\na: b: c"}, [SKIPPED]),
    "chart": (
        {"Chart.yaml": "name: a", "templates/a.yaml": TEMPLATE, "templates/b.yaml": TEMPLATE},
        [SKIPPED],
    ),
    "template": ({"a.yml.j2": "election-timeout: {{ a }}"}, ["etcd - skipped"]),
    "another redis.conf": (
        {"a/sentinel.conf": MONITOR, "b/sentinel.conf": MONITOR, "b/redis.conf": "min-replicas-to-write 1"},
        SENTINELS,
    ),
    "another ConfigMap": (
        {f"{n}.yaml": f"{FROM_MAP}data: {{LEADER_ELECTION_LEASE_DURATION: {n}s}}" for n in (20, 30)},
        ["kubernetes 2 20000 10000? 2000?", "kubernetes 2 30000 10000? 2000?"],
    ),
    "a role that writes": (KUBEBUILDER | {"rbac/role.yaml": ROLE}, ["kubernetes 2 skipped"]),
    "a role that reads": (KUBEBUILDER | {"rbac/role.yaml": ROLE.replace("update", "get")}, []),
    "mounted by services": (
        {
            "compose.yml": "services:"
            + "".join(f"\n  {n}: {{image: vault, volumes: ['./{n}:/c']}}" for n in "ab"),
            "a/vault.hcl": 'storage "raft" {}',
            "b/vault.hcl": 'storage "raft" {}',
        },
        ["vault 2 (5)"],
    ),
    "two datacenters": (
        {
            "a.yml": "services:"
            + "".join(f"\n  {n}: {{image: consul, command: agent -server -datacenter={n}}}" for n in "ab")
        },
        ["consul - (5)", "consul - (5)"],
    ),
    "cycle": ({"kustomization.yaml": "resources: [a.yml, .]", "a.yml": ETCD}, [SKIPPED]),
}


@pytest.mark.parametrize("tree", TREES)
def test_trees(tree: str) -> None:
    files, expected = TREES[tree]
    write(files)
    assert summary(read(["."])) == expected


def test_named_files_complete_only_their_nearest() -> None:
    files = {"a/1.conf": MONITOR, "b/2.conf": MONITOR, "b/redis.conf": "min-replicas-to-write 1"}
    files |= {"a/1.yml": MEMBER, "b/2.yml": MEMBER, "b/shown.txt": "loop_wait: 5"}
    write(files)
    found = read(files)
    assert summary(found)[:2] == SENTINELS
    assert [each.settings["loop_wait"].text() for each in found.elections[2:]] == ["10", "5"]


def found_in(path: str) -> list[str]:
    return [Path(each.location.file).as_posix() for each in read([path]).elections]


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, capture_output=True, text=True).stdout


@pytest.mark.skipif(not shutil.which("git"), reason="needs git")
@pytest.mark.parametrize("index_version", ["2", "4"])
def test_exactly_what_git_ignores_is_left_out(index_version: str) -> None:
    """git is the oracle. It never ignores a tracked file, so a pull request cannot hide one."""
    names = ["a", "b.old", "build/a", "build/tracked", "d/a", "d/b.old", "d/build/a", "d/top", "top", "e/a"]
    write({f"{name}.yml": ETCD for name in names})
    write(
        {
            ".gitignore": "build/\n*.old.yml\n/top.yml\ne\n",
            "d/.gitignore": "!b.old.yml\n",
            "e/.gitignore": "!*",
        }
    )
    git("init")
    git("add", "--force", "build/tracked.yml")
    git("update-index", "--index-version", index_version)
    listed = git("ls-files", "--cached", "--others", "--exclude-per-directory=.gitignore", "*.yml").split()

    assert len(listed) == 5
    assert sorted(found_in(".")) == sorted(listed)
    assert found_in("e") == ["e/a.yml"]  # because it is named
    Path("link").symlink_to("build")
    assert found_in("link") == ["link/tracked.yml"]
    git("update-index", "--split-index")
    git("update-index", "--really-refresh")
    assert "build/tracked.yml" in found_in(".")


@pytest.mark.parametrize("repository", [{}, {".git": "gitdir: elsewhere"}, {".git/index": "damaged"}])
def test_nothing_is_ignored_unless_the_tracked_files_are_known(repository: dict[str, str]) -> None:
    write({".gitignore": "*", "a.yml": ETCD, **repository})
    assert found_in(".") == ["a.yml"]


def test_no_rule_applies_inside_a_submodule() -> None:
    write({".git/HEAD": "", ".gitignore": "a.yml", "a.yml": ETCD, "sub/.git": "", "sub/a.yml": ETCD})
    assert found_in(".") == ["sub/a.yml"]


def test_a_link_is_read_if_it_stays_in_the_named_directory_and_is_otherwise_reported() -> None:
    write({"base/a.txt": ETCD, "prod/b.md": ""})
    Path("prod/a.yml").symlink_to("../base/a.txt")

    assert (summary(read(["."])), found_in(".")) == (summary(read(["base/a.txt"])), ["prod/a.yml"])
    assert codes(read(["prod"])) == ["workload-skipped"]


BASE = {
    "base/kustomization.yaml": "resources: [a.yaml]",
    "base/a.yaml": deployment("--leader-elect=false", 1),
}
ADD = "[{op: add, path: /spec/template/spec/containers/0/args/-, value: --leader-elect}]"
THREE = "replicas: [{name: shop, count: 3}]\n"
TURN_ON = f"patches: [{{target: {{kind: Deployment}}, patch: '{ADD}'}}]\n"
OVERLAYS = {
    "replicas": (THREE, "kubernetes 3 disabled"),
    "JSON patch": (THREE + TURN_ON, f"kubernetes 3 {GUESSES}"),
    "merge": ("patches: [{path: patch.yaml}]", f"kubernetes 4 {GUESSES}"),
    "image": (
        TURN_ON + "images: [{name: a, newName: descheduler}]",
        "kubernetes 1 (137000) (107000) (26000)",
    ),
    "selector": (THREE + TURN_ON.replace("kind: Deployment", "labelSelector: a=b"), "kubernetes 3 skipped"),
    "replacement": ("replacements: [{targets: [{fieldPaths: [spec.replicas]}]}]", "kubernetes 1 skipped"),
}


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_an_overlay_is_read_in_place_of_its_base(overlay: str) -> None:
    text, expected = OVERLAYS[overlay]
    write(BASE | {"prod/kustomization.yaml": f"resources: [../base]\n{text}"})
    if "patch.yaml" in text:
        write({"prod/patch.yaml": deployment(replicas=4)})
    assert summary(read(["."])) == [expected]


def test_an_overlay_without_its_base_is_skipped() -> None:
    write(BASE | {"prod/kustomization.yaml": f"resources: [../base]\n{THREE}"})
    assert codes(read(["prod"])) == ["workload-skipped"]


def test_skipping_one_overlay_leaves_another_with_the_same_name() -> None:
    write(BASE)
    for name in ("replicas", "selector"):
        write({f"{name}/kustomization.yaml": f"resources: [../base]\n{OVERLAYS[name][0]}"})
    write({FILE_NAME: snippet([(each, each.findings[0].missing) for each in read(["."]).elections])})
    assert codes(read(["."])) == ["election-off"]


def test_a_named_log_is_explained() -> None:
    write({"a.txt": 'E0102 03:04:05.000006 1 main.go:7] "leader election lost"\n'})
    assert "leadersim show" in told(read(["a.txt"]))


GENERATOR = "configMapGenerator: [{{name: v, behavior: merge, files: [{}.yaml=values.yaml]}}]"
STATUSES = {
    "a broken fixture with the name of a stated container": (
        {
            "x/p.yaml": "containers: [{name: m}]\nsecret: %s",
            FILE_NAME: "elections: {a/m: {lease_duration: 9s}}",
        },
        [],
    ),
    "a file that is mounted from elsewhere": (
        {"a.service": "ExecStart=/etcd --config-file /e.yml"},
        ["skipped"],
    ),
    "a proxy only if a template says so": ({"a.service.j2": "ExecStart=/etcd --proxy={{ p }}"}, ["skipped"]),
    "an agent of k3s": ({"server.yaml": "tls-san: [a]", "agent.yaml": "kubelet-arg: [b]"}, ["ok", "ok"]),
    "options from a loop": (
        {"s.conf.j2": "sentinel monitor m h 1 2\nsentinel {{ key }} m {{ value }}"},
        ["skipped"],
    ),
    "sentinels of an operator": (
        {"a.yaml": "kind: RedisReplication\nspec:\n  sentinel: {size: 3}"},
        ["skipped"],
    ),
    "files of one name under two keys": (
        {
            "base/kustomization.yaml": GENERATOR.format("base"),
            "base/values.yaml": "leaderElection: {enabled: true}",
            "prod/kustomization.yaml": "resources: [../base]\n" + GENERATOR.format("prod"),
            "prod/values.yaml": "colour: blue",
        },
        ["ok"],
    ),
}


@pytest.mark.parametrize("name", STATUSES)
def test_no_election_is_invented_or_lost(name: str) -> None:
    files, statuses = STATUSES[name]
    for path, text in files.items():
        Path(path).parent.mkdir(exist_ok=True)
        Path(path).write_text(text)
    found = read(["."])

    assert [each.status for each in found.elections] == statuses
    assert "unreadable-file" not in [each.code for each in found.findings]


@pytest.mark.parametrize(("name", "version"), [("registry:5000/etcd", ":v3.5.1"), ("etcd", "@sha256:ab")])
def test_a_new_tag_applies_despite_a_port_or_a_digest(name: str, version: str) -> None:
    Path("kustomization.yaml").write_text(f"resources: [a.yaml]\nimages:\n- name: {name}\n  newTag: v3.4.1")
    Path("a.yaml").write_text(
        f"kind: StatefulSet\nspec:\n  template:\n    spec:\n      containers:\n      - image: {name}{version}"
    )

    assert [each.variant for each in read(["."]).elections] == ["etcd-3.4"]


def test_the_kind_of_a_resource_cannot_control_the_terminal() -> None:
    Path("a.yaml").write_text('kind: "Redis\\e[2J"\nspec: {sentinel: {size: 3}}')
    (election,) = read(["a.yaml"]).elections

    assert election.findings[0].fields["reason"].isprintable()


@pytest.mark.parametrize(
    ("pod", "lease"),
    [
        ("{containers: [{name: manager, env: null}]}", "15000?"),
        ("{containers: [{name: manager, env: }]}", "15000?"),
        ("{containers: [{name: manager, env: []}]}", "20000"),
        ("{}", "20000"),
    ],
)
def test_null_in_a_patch_deletes_and_an_empty_collection_changes_nothing(pod: str, lease: str) -> None:
    """The expected result is that of Kustomize 5.5."""
    write(
        {
            "a.yaml": deployment(more="env: [{name: LEADER_ELECTION_LEASE_DURATION, value: 20s}]"),
            "patch.yaml": f"kind: Deployment\nmetadata: {{name: shop}}\nspec: {{template: {{spec: {pod}}}}}",
            "kustomization.yaml": "resources: [a.yaml]\npatches: [{path: patch.yaml}]",
        }
    )
    assert summary(read(["."])) == [f"kubernetes 2 {lease} 10000? 2000?"]
