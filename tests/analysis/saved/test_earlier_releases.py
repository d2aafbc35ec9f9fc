"""What each release has saved opens, whole, with the verdict and the numbers that it had."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.saved.migrations import FORMER_KINDS
from leadersim._cli import status
from tests.support.saved_samples import RELEASES, RESULTS, list_values

pytestmark = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)


def read_values(release: Path, name: str) -> dict[str, Any]:
    values: dict[str, Any] = json.loads((release / "values.json").read_text())[name]
    return values


def list_contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize("name", RESULTS)
def test_a_result_has_its_verdict_and_numbers_even_if_saved_again(
    release: Path, name: str, tmp_path: Path
) -> None:
    saved = read_values(release, name)
    first = leadersim.read(release / name)
    if isinstance(first, leadersim.Result):
        first.write(tmp_path)
    else:
        first.save(tmp_path)
    has_tables = name != "run" or release.name not in ("7.0", "7.1")

    for result in (first, leadersim.read(tmp_path)):
        found = list_values(result)
        assert found["status"] == saved["status"]
        assert set(found["findings"]) - {"saved-by-other-rules"} == set(saved["findings"])
        assert saved.get("metrics", {}).items() <= found.get("metrics", {}).items()
        tables = saved.keys() - {"status", "findings", "metrics", "digest"} if has_tables else ["checks"]
        for table in tables:
            frame = getattr(result, table)[saved[table]["columns"]]
            assert json.loads(frame.to_json(orient="split", index=False)) == saved[table]


@pytest.mark.slow
@pytest.mark.parametrize("name", RESULTS)
def test_every_export_works_and_changes_nothing(release: Path, name: str, tmp_path: Path) -> None:
    folder = shutil.copytree(release / name, tmp_path / name)
    before = list_contents(folder)
    outs = [tmp_path / f"out.{suffix}" for suffix in ("html", "md", "svg", "csv")]

    assert status(["report", str(folder), *(f"--out={out}" for out in outs)]) == 0

    assert all(out.stat().st_size for out in outs)
    assert list_contents(folder) == before
    if not leadersim.__version__.startswith(release.name):
        assert f"saved by leadersim {release.name}" in outs[0].read_text()


def test_a_sweep_of_other_code_is_not_resumed_and_loses_nothing(
    release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("leadersim._sweep.planning.CODE", "9.0.0+0")  # this code may have saved the sample
    folder = shutil.copytree(release / "interrupted", tmp_path / "saved")
    (folder / ".lock").touch()
    before = list_contents(folder)

    with pytest.raises(leadersim.errors.UserError, match="install that version again"):
        leadersim.sweep(release / "sample.yaml", seeds=400, out=folder, resume=True)

    assert list_contents(folder) == before


def test_a_renamed_kind_of_record_is_read_under_its_new_name(
    release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    trace = tmp_path / "trace.jsonl"
    trace.write_text((release / "run" / trace.name).read_text().replace('"kind":"led"', '"kind":"won"'))
    monkeypatch.setitem(FORMER_KINDS, "won", "led")

    result = leadersim.read(trace)

    assert isinstance(result, leadersim.Result)
    assert list(result.events["kind"]).count("led") == read_values(release, "run")["metrics"]["leaderships"]


def test_step_files_and_counterexamples_still_replay(release: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(release)
    monkeypatch.setattr("sys.dont_write_bytecode", True)

    counterexample = leadersim.replay(release / "counterexample.yaml")

    assert leadersim.replay(release / "steps.yaml").status == "pass"
    assert counterexample.status == "fail"
    assert [finding.fields.get("property") for finding in counterexample.findings] == ["majority_vote"]


@pytest.mark.parametrize(
    ("name", "module", "buggy_methods"),
    [
        ("counterexample.yaml", "late", ["Late.on_pre_vote_reply"]),
        ("fuzzed.yaml", "stubborn", ["Stubborn.leads", "Stubborn.on_expiry"]),
        ("explained.yaml", "stubborn", ["Stubborn.leads", "Stubborn.on_expiry"]),
    ],
)
def test_a_counterexample_fails_with_its_bug_and_passes_without_it(
    release, name, module, buggy_methods, monkeypatch
):
    monkeypatch.syspath_prepend(release)
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    command = ["run", str(release / name), "--trust", "--jobs", "1"]
    assert status(command) == 1

    for method in buggy_methods:
        monkeypatch.delattr(f"{module}.{method}")

    assert status(command) == 0


def test_a_year_keeps_its_numbers(release):
    if release.name in ("7.0", "7.1", "7.2"):
        pytest.skip("years are newer")
    saved = json.loads((release / "year.json").read_text())

    year = leadersim.read(release / "year").year.iloc[0]

    assert json.loads(year[list(saved)].to_json(double_precision=15)) == saved
