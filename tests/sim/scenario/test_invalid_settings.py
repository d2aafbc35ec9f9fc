"""`unsafe: true` allows dangerous settings, but never ones that cannot be simulated."""

from dataclasses import dataclass, fields, replace

import pytest

from leadersim._run.loading import from_dict
from leadersim.examples import lease
from protocols import registry as protocols
from protocols.api import parameter
from sim.errors import ScenarioError
from sim.workloads import registry as workloads

FREE_TEXT = {("kubernetes", "identities")}
"""The settings in which any word has a meaning."""
COMPONENTS = [("protocol", name) for name in protocols.names() if not name.startswith("stub")]
COMPONENTS += [("workload", name) for name in workloads.names()]


@dataclass(frozen=True, slots=True)
class WithExamples(lease.Parameters):
    region: str = parameter("eu", "text", "Any region.", choices=("eu", "us"))


WITH_EXAMPLES = replace(lease.SPEC, parameters=WithExamples)


def load_unsafe(block: str, settings: dict[str, object]) -> None:
    """Load a scenario whose protocol or workload has these settings and `unsafe: true`."""
    from_dict({"duration": "1s", "protocol": "lease", block: {"unsafe": True, **settings}})


@pytest.mark.parametrize(("block", "name"), COMPONENTS)
def test_a_nonsense_word_is_refused_in_every_setting(block: str, name: str) -> None:
    """The error names the setting, and is not about some other setting that this one requires."""
    spec = protocols.get(name) if block == "protocol" else workloads.get(name)
    for field in fields(spec.parameters):
        if (name, field.name) in FREE_TEXT:
            continue
        with pytest.raises(ScenarioError) as refused:
            load_unsafe(block, {"name": name, field.name: "nonsense"})
        assert field.name in str(refused.value)
        assert "has no effect" not in str(refused.value)


def test_a_wrong_choice_lists_the_right_ones_and_does_not_advise_unsafe() -> None:
    """Patroni would otherwise run on etcd, under the name of another store."""
    with pytest.raises(ScenarioError) as refused:
        from_dict({"duration": "1s", "protocol": {"name": "patroni", "store": "consul"}})

    assert str(refused.value).endswith("protocol.store: found 'consul', expected one of etcd, zookeeper")


def test_choices_are_only_examples_unless_they_are_declared_with_one_of() -> None:
    """Users' protocols rely on that meaning of `choices`."""
    load_unsafe("protocol", {"name": f"{__name__}:WITH_EXAMPLES", "region": "mars"})


@pytest.mark.parametrize(
    ("block", "settings", "reason"),
    [
        ("protocol", {"name": "lease", "rate_bound": "100%"}, "less than 100%"),
        ("protocol", {"name": "lock-server", "rate_bound": "100%"}, "less than 100%"),
        ("protocol", {"name": "lock-server", "renew_fraction": 0}, "greater than 0"),
        ("protocol", {"name": "lock-server", "renew_fraction": 33}, "at most 100%"),
        ("protocol", {"name": "kubernetes", "lease_duration": "500ms"}, "at least 1 s"),
        ("protocol", {"name": "etcd", "ttl": "2500ms"}, "whole number of seconds"),
        ("protocol", {"name": "raft", "election_timeout": "0s..1s"}, "must begin above 0"),
        ("protocol", {"name": "raft", "membership": "joint", "voters": 6}, "more than 5 nodes"),
        ("protocol", {"name": "raft", "learners": 1}, "need membership"),
        ("protocol", {"name": "raft", "priorities": "1 1 1 1 1 1"}, "only 5 servers"),
        ("protocol", {"name": "ring", "failure_timeout": "0s"}, "less than the minimum"),
        ("protocol", {"name": "bully", "answer_timeout": "0s"}, "less than the minimum"),
        ("protocol", {"name": "redis-sentinel", "replica_priority": "100 10"}, "3 whole numbers"),
        ("protocol", {"name": "zookeeper", "min_session_timeout": "1h"}, "must not exceed"),
        ("workload", {"name": "database-primary", "reads": "150%"}, "at most 100%"),
        ("workload", {"name": "database-primary", "loyal": True, "health_check": "1s"}, "never changes"),
    ],
)
def test_settings_that_cannot_be_simulated_are_refused(
    block: str, settings: dict[str, object], reason: str
) -> None:
    """The message does not advise `unsafe: true`, which would not help."""
    with pytest.raises(ScenarioError, match=reason) as refused:
        load_unsafe(block, settings)

    assert "unsafe" not in str(refused.value)
