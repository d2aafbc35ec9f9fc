"""Every protocol and preset says what it was compared with, in `show` and on the accuracy page alike."""

from __future__ import annotations

from typing import Any

import pytest
from click.testing import CliRunner

from leadersim._accuracy import of_protocols
from leadersim._cli.commands.show import show
from leadersim._loading import from_dict
from protocols.raft import WITHOUT_TCP
from protocols.registry import BUILT_IN, get
from tools.conformance import page
from tools.conformance.build import release
from tools.conformance.combinations import LIBRARIES, Library
from tools.conformance.known import KNOWN


def test_every_protocol_and_preset_has_an_entry() -> None:
    """A new one needs an entry in leadersim/_accuracy.yaml."""
    entries = of_protocols()

    assert {name: set(entry.presets) for name, entry in entries.items()} == {
        name: {preset.name for preset in get(name).presets} for name in BUILT_IN
    }
    for entry in entries.values():
        assert entry.deviations
        for each in (entry, *entry.presets.values()):
            assert set(each.compared_with) <= {"real processes", "real code", "a paper"}


def test_the_page_is_up_to_date() -> None:
    """`python -m tools.conformance.page` renews it."""
    text = page.PAGE.read_text("utf-8")

    assert page.renewed(page.renewed(text, "models", page.models()), "known", page.known()) == text


@pytest.mark.parametrize("library", LIBRARIES, ids=lambda library: library.name)
def test_the_claimed_agreement_is_the_one_that_is_tested(library: Library) -> None:
    """The entry names the pinned release, and counts the combinations without a known difference."""
    names = [str(combination) for combination in library.combinations()]
    agreeing = sum(name not in KNOWN for name in names)

    claim = of_protocols()[library.model(library.defaults)["name"]].agreement

    assert f"{release(library.module)} in {agreeing} of {len(names)} combinations" in claim


@pytest.mark.parametrize(
    ("arguments", "phrase"),
    [
        ("redlock", "Accuracy Compared with nothing."),
        ("etcd-cluster", "Accuracy Compared with real processes and real code."),
        ("redlock -v", "Known deviations - It is the documented algorithm"),
        ("raft -v", "within 7 % of PySyncObj"),
        ("pysyncobj-0.3", "Compared with real processes."),
    ],
)
def test_show_prints_the_accuracy(arguments: str, phrase: str) -> None:
    """A preset is found by its name, and the deviations need --verbose."""
    assert phrase in " ".join(CliRunner().invoke(show, arguments.split()).output.split())


@pytest.mark.parametrize("name", ["consul-cluster", "etcd-cluster", "etcd-election", "raft"])
@pytest.mark.parametrize(
    ("keys", "has_loss"),
    [
        ({"network": {"loss": "1%"}}, True),
        ({"faults": [{"at": "1s", "degrade": {"loss": "1%"}, "for": "1s"}]}, True),
        ({"network": {"loss": "0%"}}, False),
        ({"faults": [{"at": "1s", "degrade": {"latency": "1s"}, "for": "1s"}]}, False),
    ],
)
def test_a_product_without_tcp_says_so_under_packet_loss(
    name: str, keys: dict[str, Any], has_loss: bool
) -> None:
    """`raft` is the algorithm of the paper, which has no TCP to miss, and the two clusters have TCP."""
    scenario = from_dict({"duration": "5s", "protocol": {"name": name}, **keys})

    assert (WITHOUT_TCP in scenario.notices) == (has_loss and name == "etcd-election")
