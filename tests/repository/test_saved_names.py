"""What earlier releases have saved still opens. Never change a folder in tests/data/saved."""

import json
from pathlib import Path

import pytest

import leadersim
from analysis.saved.migrations import ADDED_FIELDS, DROPPED
from analysis.saved.traces import FORMER_KINDS
from tests.support.saved_names import list_names

RELEASES = sorted(Path(__file__).parents[1].glob("data/saved/*"))
each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)


@each_release
def test_every_saved_name_is_still_understood(release: Path) -> None:
    today = list_names()
    problems = []
    for subject, old in json.loads((release / "names.json").read_text()).items():
        group, _, name = subject.partition(" ")
        if group == "record" and name in FORMER_KINDS:
            if FORMER_KINDS[name] is None:
                continue
            subject = f"record {FORMER_KINDS[name]}"
        if subject not in today:
            problems.append(f"{subject} is gone: keep it, or list it in FORMER_KINDS")
            continue
        for field, kind in today[subject].items():
            if kind == "needed" and field not in {*old, *ADDED_FIELDS.get(name, ())}:
                problems.append(f"{subject} needs the new {field}: give it a default, or use ADDED_FIELDS")
            elif group == "table" and old.get(field, kind) != kind:
                problems.append(f"{subject} has another type in {field}: use a new name")
        if group != "finding":
            gone = old.keys() - today[subject].keys() - DROPPED
            problems += [f"{subject} has lost {field}: migrate it, or list it in DROPPED" for field in gone]
    assert not problems


@each_release
@pytest.mark.parametrize("kind", ["run", "sweep"])
def test_a_saved_result_has_its_verdict_and_numbers(release: Path, kind: str, tmp_path: Path) -> None:
    saved = json.loads((release / "values.json").read_text())[kind]
    first = leadersim.read(release / kind)
    first.write(tmp_path) if isinstance(first, leadersim.Result) else first.save(tmp_path)
    for result in (first, leadersim.read(tmp_path)):
        assert result.status == saved["status"]
        assert set(saved["findings"]) <= {finding.code for finding in result.findings}
        assert f"saved by leadersim {release.name}" in " ".join(str(result).split())
        assert leadersim.report(result)
        if isinstance(result, leadersim.Result):
            assert saved["metrics"].items() <= dict(result.metrics).items()
        # 7.0 and 7.1 saved no tables of a single run.
        for name in ("checks",) if kind == "run" else ("checks", "runs", "configurations", "leader_changes"):
            table = getattr(result, name)[saved[name]["columns"]]
            assert json.loads(table.to_json(orient="split", index=False)) == saved[name]
