"""Settings that have no effect in combination with others get a notice or a true refusal."""

from typing import Any

import pytest

from leadersim._run.loading import from_dict
from sim.scenario import ScenarioError

FENCED = {"name": "database-primary", "fenced": True}


@pytest.mark.parametrize(
    ("protocol", "phrase", "keys", "cure"),
    [
        ("etcd-cluster", "fenced has no effect", {"workload": FENCED}, {"protocol": "kubernetes"}),
        (
            "etcd-cluster",
            "work has no effect",
            {"workload": FENCED | {"work": "150ms"}},
            {"workload": FENCED | {"work": "150ms", "external": True}},
        ),
    ],
)
def test_a_notice_appears_only_where_it_is_true(
    protocol: Any, phrase: str, keys: dict[str, Any], cure: dict[str, Any]
) -> None:
    """`cure` replaces the keys that make the setting ineffective."""
    values = {"duration": "5s", "protocol": protocol, **keys}

    assert phrase in " ".join(from_dict(values).notices)
    assert phrase not in " ".join(from_dict(values | cure).notices)


@pytest.mark.parametrize(
    ("name", "key", "phrase"),
    [
        ("kubernetes", "servers", "one API server"),
        ("lease", "servers", "lists its settings"),
        ("raft", "servers", "did you mean 'nodes'"),
        ("nomad-cluster", "leave_on_terminate", "is not modelled"),
    ],
)
def test_a_setting_that_the_model_lacks_is_explained(name: str, key: str, phrase: str) -> None:
    """`nodes` counts the servers only where they are the contenders."""
    with pytest.raises(ScenarioError, match=phrase):
        from_dict({"duration": "5s", "protocol": {"name": name, key: 3}})
