"""A setting that would be ignored is an error, however it is given."""

from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from sim.errors import ScenarioError


@pytest.mark.parametrize("unsafe", [False, True])
@pytest.mark.parametrize(
    ("protocol", "key", "value", "reason"),
    [
        ({"name": "raft"}, "leader_lease_timeout", "120ms", "without check_quorum"),
        ({"name": "raft"}, "clock_drift_bound", 1.5, "without reads: lease"),
        ({"name": "etcd"}, "pause_bound", "1s", "without deadline: request"),
        ({"name": "etcd"}, "keep_alive_timeout", "6s", "without keep_alive_time"),
    ],
)
def test_a_setting_without_effect_is_refused(
    protocol: dict[str, str], key: str, value: Any, reason: str, unsafe: bool
) -> None:
    """A setting without effect is refused, even with its default value or with `unsafe: true`."""
    with pytest.raises(ScenarioError, match=f"protocol.{key}: this setting has no effect {reason}"):
        from_dict({"duration": "1s", "protocol": {**protocol, key: value, "unsafe": unsafe}})


def test_a_feature_that_is_off_anyway_may_be_switched_off() -> None:
    """The run then does what the scenario says."""
    protocol = {"name": "raft", "leader_lease_timeout": "0s"}

    assert from_dict({"duration": "1s", "protocol": protocol}).protocol.broken_rules == ()


def test_a_setting_without_effect_cannot_be_varied(tmp_path: Path) -> None:
    """`--vary` must not show identical configurations as different ones."""
    file = tmp_path / "plain.yaml"
    file.write_text("{warm_up: 0s, duration: 5s, protocol: raft}", "utf-8")

    with pytest.raises(ScenarioError, match="no effect"):
        leadersim.sweep(file, seeds=range(1), vary={"protocol.clock_drift_bound": [1.1, 1.2]})
