"""`explain` removes each fault in turn, even if the loader would take what remains for a mistake."""

import pytest

import leadersim


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_crashes_with_separate_restarts_are_explained() -> None:
    """Without the first crash its restart starts nothing, and without that restart the crashes overlap."""
    faults = [
        {"at": "1s", "crash": "all"},
        {"at": "3s", "restart": "all"},
        {"at": "4s", "crash": "n1"},
        {"at": "5s", "restart": "n1"},
    ]
    scenario = {"duration": "6s", "protocol": "raft", "faults": faults, "expect": {"downtime": "< 1500ms"}}

    minimal = leadersim.explain(scenario, jobs=1).as_dict()["minimal"]

    assert minimal["faults"][0] == faults[0]
    assert leadersim.run(minimal).verdict.status == "fail"


@pytest.mark.slow
def test_explain_does_not_try_a_heal_as_a_cause() -> None:
    faults = [{"at": "500ms", "partition": ["a follower", "others"]}, {"at": "1500ms", "heal": "all"}]
    explained = leadersim.explain({"duration": "2s", "protocol": "raft", "faults": faults}, jobs=1).as_dict()

    assert [row["names"] for row in explained["faults"]] == [["partition of a follower from the other nodes"]]
