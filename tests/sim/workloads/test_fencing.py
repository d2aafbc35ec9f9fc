"""What a contender knows of the owner of a resource that is fenced by compare-and-set."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.errors import CannotBeFenced
from sim.run import build
from sim.trace.records import BecameLeader, LostLeadership, WriteReachedStore
from sim.workloads.application import Application
from sim.workloads.fencing import Admitted, OwnershipTracker
from sim.workloads.resource import StoreWrite
from tests.support.faults import at, of, scenario, world
from tests.support.workload_bench import deliver

FENCED = {"name": "external-store", "rate": "10/s", "fenced": True}
REDLOCK = {"name": "redlock", "nodes": 2, "ttl": "2s"}


class Desk:
    """A claim of n1, whose process is the test's: `leads` is what it says, `resigned` what it was told."""

    def __init__(self) -> None:
        self.cluster: Cluster = at(world(protocol=REDLOCK, workload={**FENCED, "fenced": False}), 1)
        self.node = self.cluster.nodes["n1"]
        self.asked: list[int] = []
        self.leads: int | None = None
        self.resigned = 0
        self.node.process = SimpleNamespace(leads=lambda: self.leads, resign=self._resign)
        self.claim = OwnershipTracker(self.node, lambda: self.asked.append(self.cluster.now // MS))

    def _resign(self) -> None:
        self.resigned += 1

    def hear(self, token: int, generation: int) -> None:
        """Let an answer to a question arrive."""
        self.claim.learn(Admitted(token, generation))


def test_a_non_leader_polls_for_the_owner() -> None:
    """A leader learns the owner from the replies to its requests."""
    desk = Desk()
    at(desk.cluster, 250)
    desk.leads = 7
    at(desk.cluster, 450)
    desk.leads = None
    at(desk.cluster, 550)

    assert desk.asked == [1, 101, 201, 501]


def test_the_predecessor_is_the_owner_known_before_the_attempt() -> None:
    """An owner that is learned later may have led after the attempt started."""
    desk = Desk()
    desk.hear(token=5, generation=1)
    desk.claim.begin(70)
    desk.hear(token=6, generation=2)

    assert desk.claim.get_predecessor(70) == 5
    desk.claim.begin(71)
    assert (desk.claim.get_predecessor(70), desk.claim.get_predecessor(71)) == (None, 6)


def test_the_predecessor_is_unknown_without_a_reply() -> None:
    """An unknown predecessor differs from knowing that no leader has been admitted yet (-1)."""
    desk = Desk()
    desk.claim.begin(70)
    assert desk.claim.get_predecessor(70) is None

    desk.hear(token=-1, generation=0)
    desk.claim.begin(71)
    assert desk.claim.get_predecessor(71) == -1


def test_an_outdated_reply_is_ignored() -> None:
    desk = Desk()
    desk.hear(token=6, generation=2)
    desk.hear(token=5, generation=1)
    desk.claim.begin(70)

    assert desk.claim.get_predecessor(70) == 6


@pytest.mark.parametrize(
    ("term", "accepted", "resigned"),
    [(7, False, 1), (7, True, 0), (6, False, 0)],
    ids=["refused", "accepted", "refused under an earlier token"],
)
def test_a_leader_that_is_refused_resigns(term: int, accepted: bool, resigned: int) -> None:
    """The leader has named the wrong predecessor. It learns the owner from the reply in any case."""
    desk = Desk()
    desk.leads = 7
    desk.claim.on_reply(term, accepted, Admitted(9, 3))
    desk.claim.begin(70)

    assert desk.resigned == resigned
    assert desk.claim.get_predecessor(70) == 9


@pytest.mark.parametrize(
    ("protocol", "fenced", "claims"),
    [
        ("redlock", True, True),
        ("redlock", False, False),
        ("lock-server", True, False),
    ],
)
def test_only_fenced_unordered_terms_need_a_claim(protocol: str, fenced: bool, claims: bool) -> None:
    cluster = world(protocol={"name": protocol})

    assert (Application(cluster.nodes["n1"], cluster, fenced).claim is not None) is claims


def test_a_leader_that_was_refused_leads_again_and_is_admitted() -> None:
    """Neither contender has reached the store when the first one begins to acquire."""
    cut = {"at": "0s", "cut": {"from": ["n1", "n2"], "to": "r1"}, "for": "1500ms"}
    cluster = at(world([cut], protocol=REDLOCK, workload=FENCED), 5000)
    first, second = of(cluster, BecameLeader)
    refused = [record for record in of(cluster, WriteReachedStore) if not record.accepted]

    assert {record.term for record in refused} == {first.term}
    assert [record.reason for record in of(cluster, LostLeadership)] == ["released"]
    assert 1500 <= of(cluster, LostLeadership)[0].at_ns // MS < second.at_ns // MS < 2500
    assert cluster.writes_accepted >= 10 * (5 - second.at_ns // MS / 1000) - 1


def test_subscribers_are_fenced_by_the_generation_of_the_registry() -> None:
    """The registry's owners give an order to tokens that have none, and subscribers go by that."""
    updates = {"name": "config-updates", "interval": "100ms", "subscribers": 1, "fenced": True}
    pause = {"at": "3s", "pause": "leader", "for": "4s"}
    cluster = at(world([pause], protocol=REDLOCK, workload=updates), 6500)
    old, new = of(cluster, BecameLeader)
    registry: Any = cluster.nodes["r1"].disk.image
    subscriber: Any = cluster.nodes["c1"].disk.image
    assert registry.admitted.generation == 2
    assert subscriber.admitted.token == 2

    deliver(cluster, old.node, StoreWrite(1, 99, (1, old.node, 1), claim=1), "c1")
    refused = of(at(cluster, 6501), WriteReachedStore)[-1]
    assert refused.resource == "c1"
    assert refused.node == old.node
    assert refused.accepted is False
    assert new.node != old.node


def test_a_protocol_that_does_not_say_that_it_acquires_is_refused() -> None:
    """Without the refusal, the store would reject every request without an explanation."""
    fenced = from_dict(scenario(protocol={"name": "lock-server"}, workload=FENCED))
    silent = replace(fenced.protocol.spec, ordered_terms=False)

    with pytest.raises(CannotBeFenced, match="acquiring"):
        build(Topology(fenced, silent), 1).run()
