"""A setting that only outlasts the faults of a scenario is not called a cure."""

import pytest

import leadersim
from leadersim._explain.mitigations import Mitigation
from leadersim._explain.stretching import stretch_faults
from leadersim._run.loading import from_dict


@pytest.mark.parametrize(
    ("fault", "stretched"),
    [
        ({"at": "1s..2s", "pause": "n1", "for": "3s"}, {"at": "4s..8s", "for": "12s"}),
        ({"at": "14:00:02", "crash": "n1", "description": "OOM: killed"}, {"at": "8s"}),
        ({"at": "0s", "clock": {"of": "n1", "step": "-2s"}}, {"clock": {"of": "n1", "step": "-8s"}}),
        ({"at": "0s", "clock": {"of": "n1", "rate": "-5%"}}, {}),
        ({"rate": "1/min", "pause": "n1", "for": "1s"}, {"rate": "0.250000/min", "for": "4s"}),
    ],
)
def test_only_the_times_of_faults_are_stretched(
    fault: dict[str, object], stretched: dict[str, object]
) -> None:
    cluster = {"start": "14:00:00", "protocol": "raft", "network": {"latency": "5ms"}}
    case = stretch_faults(cluster | {"duration": "10s", "faults": [fault]}, 4)

    assert case == cluster | {"duration": "40s", "faults": [fault | stretched]}
    from_dict(case)  # it raises what is refused


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_a_lease_that_outlasts_a_partition_until_its_heal_is_a_stopgap() -> None:
    """A lease is renewed after a third of its time, so a cut of 9 s can end one of 8 s, not of 16 s."""
    explanation = leadersim.explain(
        {
            "duration": "45s",
            "protocol": {"name": "lock-server", "ttl": "8s"},
            "faults": [{"at": "30s", "partition": [["leader"], ["servers"]]}, {"at": "39s", "heal": "all"}],
            "expect": {"leadership_lost": 0},
        }
    )

    assert "protocol.ttl=16s" not in explanation.mitigations
    assert ["protocol.ttl=16s"] in [stopgap["set"] for stopgap in explanation.as_dict()["stopgaps"]]


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_a_longer_lease_that_restores_the_safety_margin_is_a_cure(monkeypatch: pytest.MonkeyPatch) -> None:
    """At half speed a leader acts for 2 * (10 s + 2 s), however long it is cut off. That is under 30 s."""
    faults = [
        {"at": "10s", "clock": {"of": "leader", "rate": "-50%"}},
        {"at": "20s", "partition": [["leader"], ["servers"]], "for": "25s"},
    ]
    longer = Mitigation(("protocol.lease_duration=30s",), "a slower failover", delays_failover=True)
    monkeypatch.setattr("leadersim._explain.explanation.mitigations", lambda *_: [longer])
    explanation = leadersim.explain({"duration": "60s", "protocol": "kubernetes", "faults": faults})

    assert "protocol.lease_duration=30s" in explanation.mitigations


def test_a_run_advises_no_setting_because_it_has_tried_none() -> None:
    result = leadersim.run("09-pause")

    assert result.metrics["stale_writes"]
    assert [step.label for step in result._answer().steps] == ["why"]
