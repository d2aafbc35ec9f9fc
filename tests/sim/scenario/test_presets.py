"""A preset sets a product's defaults, and the scenario's own settings override them."""

from collections.abc import Iterator
from dataclasses import dataclass, fields
from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.api import MS, Preset, ProtocolSpec, Role, Setting, parameter
from sim.errors import ScenarioError


@dataclass(frozen=True, slots=True)
class Parameters:
    """One that the preset sets and one that it leaves alone."""

    ttl: int = parameter(1000 * MS, "duration", "How long.")
    tries: int = parameter(3, "count", "How often.")


def _nobody(*arguments: Any) -> Any:
    raise AssertionError("nothing is run here")


SPEC = ProtocolSpec(
    "preset-toy",
    "A toy.",
    Parameters,
    (Role("contender", "n", lambda parameters: 3, _nobody, _nobody),),
    check=lambda parameters: ["tries must not be 13"] if parameters.tries == 13 else [],
    presets=(Preset("product-1", "A product.", {"ttl": Setting(15_000 * MS, "its manual")}),),
    exclusive_leadership=False,
)


def toy_scenario(**protocol: Any) -> dict[str, Any]:
    return {
        "warm_up": "0s", "name": "toy", "description": "A toy.", "duration": "1s",
        "protocol": {"name": "tests.sim.scenario.test_presets:SPEC", **protocol},
    }  # fmt: skip


def message(**protocol: Any) -> str:
    with pytest.raises(ScenarioError) as caught:
        from_dict(toy_scenario(**protocol))
    (problem,) = caught.value.problems
    return f"{problem.path}: {problem.message}"


def test_preset_sets_what_it_names() -> None:
    """The rest keeps the protocol's default."""
    choice = from_dict(toy_scenario(preset="product-1")).protocol

    assert (choice.parameters, choice.preset) == (Parameters(ttl=15_000 * MS), "product-1")


def test_preset_yields_to_explicit_keys() -> None:
    """A key of the block overrides the preset, whether it is written before or after it."""
    choice = from_dict(toy_scenario(ttl="2s", preset="product-1", tries=5)).protocol

    assert choice.parameters == Parameters(ttl=2000 * MS, tries=5)


def test_preset_that_is_unknown_is_refused_with_the_nearest() -> None:
    """One line, at the key's value."""
    assert message(preset="prodcut-1") == (
        "protocol.preset: unknown preset 'prodcut-1'; did you mean 'product-1'?"
    )
    assert message(preset=3) == "protocol.preset: found 3, expected one of product-1"


@pytest.mark.parametrize(
    ("name", "preset", "modelled"),
    [
        ("zookeeper", "curator-5.5", "Curator 5.9.0"),
        ("zookeeper", "curtor-4", "Curator 5.9.0"),
        ("etcd-cluster", "etcd-3.8", "etcd 3.7.5"),
        ("etcd", "etcd-3.5.0", "etcd 3.5.37"),
        ("kubernetes", "client-go-0.30", "client-go 0.37"),
        ("consul-lock", "vault-1.15", "Consul 1.7.3"),
    ],
)
def test_another_release_is_no_spelling_correction(name: str, preset: str, modelled: str) -> None:
    """Real Curator 5.5.0 keeps two leaders in a scenario that `curator-5` passes."""
    text = message(name=name, preset=preset)
    assert "did you mean" not in text
    assert modelled in text


def test_a_run_names_the_release_of_its_preset() -> None:
    result = leadersim.run(from_dict(toy_scenario(name="zookeeper", preset="curator-5")))
    assert "Curator 5.9.0" in " ".join(str(result).split())


def test_preset_is_an_unknown_key_where_there_are_none() -> None:
    """A workload has no presets."""
    values = toy_scenario() | {"workload": {"name": "external-store", "preset": "product-1"}}
    with pytest.raises(ScenarioError, match="unknown key 'preset'"):
        from_dict(values)


def test_rules_are_checked_on_what_results() -> None:
    """The other keys of a block with a preset must still keep the protocol's rules."""
    assert "tries must not be 13" in message(preset="product-1", tries=13)


def presets() -> Iterator[tuple[ProtocolSpec, Preset]]:
    for name in registry.names():
        spec = registry.get(name)
        yield from ((spec, preset) for preset in spec.presets)


def test_presets_of_all_protocols_are_sound() -> None:
    """Presets name parameters that exist, break no rule, and give the source of each value."""
    for spec, preset in presets():
        known = {field.name for field in fields(spec.parameters)}
        assert preset.release, (spec.name, preset.name)
        assert set(preset.settings) <= known, (spec.name, preset.name)
        assert all(setting.source for setting in preset.settings.values()), (spec.name, preset.name)
        assert not [*spec.check(spec.parameters(**preset.values()))], (spec.name, preset.name)
        assert len({each.name for each in spec.presets}) == len(spec.presets), spec.name


def test_the_preset_of_a_replaced_protocol_is_dropped() -> None:
    """The preset is dropped like an unknown setting, even if the new protocol has presets of its own."""
    values = {"duration": "1min", "protocol": {"name": "etcd-cluster", "preset": "etcd-3.5"}}

    assert from_dict(values, protocol="kubernetes").dropped == ("preset",)
    assert from_dict(values, protocol="etcd").dropped == ()


@pytest.mark.parametrize(
    ("preset", "advice"),
    [
        ("etcd-3.5", "use the protocol etcd or etcd-cluster"),
        ("hashicorp-raft-1.7", "use the protocol hashicorp-raft"),
        ("pysyncobj-0.3", "use the protocol pysyncobj"),
    ],
)
def test_a_product_that_has_a_protocol_is_no_preset_of_raft(preset: str, advice: str) -> None:
    """Raft with etcd's timers lacks etcd's TCP streams, and gave another answer under packet loss."""
    assert message(name="raft", preset=preset).endswith(advice)


def test_a_setting_of_another_shape_is_dropped_with_its_protocol() -> None:
    """Raft's election_timeout is a range, and etcd's is a single duration."""
    values = {"duration": "1min", "protocol": {"name": "raft", "election_timeout": ["1s", "2s"]}}
    again = ["protocol.election_timeout=2s"]

    assert from_dict(values, protocol="etcd-cluster").dropped == ("election_timeout",)
    assert from_dict(values, protocol="etcd-cluster", overrides=again).dropped == ()


def test_a_timeout_does_not_scale_what_the_product_cannot_change() -> None:
    def load(**settings):
        return from_dict(
            {"duration": "80s", "protocol": {"name": "consul-lock", "timeout": "30s", **settings}}
        )

    vault = load(preset="vault")
    assert vault.protocol.parameters.session_ttl == 30_000 * MS
    assert vault.protocol.parameters.lock_delay == 15_000 * MS  # Consul's default, which Vault leaves alone
    assert not any("lock_delay" in notice for notice in vault.notices)
    assert load().protocol.parameters.lock_delay == 30_000 * MS

    changed = load(preset="vault", lock_delay="1s")
    assert "the real vault does not let you change lock_delay, which is 15s there" in changed.notices
