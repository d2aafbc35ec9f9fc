"""Every name that an earlier release has saved is still understood."""

import json
from pathlib import Path

import pytest

from analysis.saved import sweeps, traces
from analysis.saved.migrations import ADDED_FIELDS, CHECK_BY_POSITION, DROPPED, FORMER_KINDS
from analysis.verdict.check import CheckResult
from tests.support.saved_samples import RELEASES, list_names

each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)


@each_release
def test_every_saved_name_is_still_understood(release: Path) -> None:
    today = list_names()
    problems = []
    for subject, old in json.loads((release / "names.json").read_text()).items():
        group, _, name = subject.partition(" ")
        if group == "record":
            name = FORMER_KINDS.get(name, name)
            subject = f"record {name}"
        if subject not in today:
            problems.append(f"{subject} is gone: keep it or, if it was renamed, list it in FORMER_KINDS")
            continue
        for field, kind in today[subject].items():
            if kind == "needed" and field not in {*old, *ADDED_FIELDS.get(name, ())}:
                problems.append(f"{subject} needs the new {field}: give it a default, or use ADDED_FIELDS")
            elif group == "table" and old.get(field, kind) != kind:
                problems.append(f"{subject} has another type in {field}: use a new name")
        if group != "finding":
            gone = old.keys() - today[subject].keys() - set(DROPPED.get(name, ()))
            problems += [f"{subject} has lost {field}: list it in DROPPED" for field in gone]
    assert not problems


@each_release
def test_other_names_have_another_format(release: Path) -> None:
    """Otherwise that release would not refuse today's files as newer."""
    if json.loads((release / "names.json").read_text()) != list_names():
        assert json.loads((release / "sweep" / "sweep.json").read_text())["version"] < sweeps.VERSION
        header = (release / "run" / "trace.jsonl").read_text().partition("\n")[0]
        assert json.loads(header)["version"] < traces.VERSION


def test_checks_that_were_saved_as_lists_keep_their_meaning() -> None:
    assert CheckResult._fields[: len(CHECK_BY_POSITION)] == CHECK_BY_POSITION
