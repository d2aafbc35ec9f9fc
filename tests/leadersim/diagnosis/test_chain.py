"""The causal chain shows the step at which a planted bug acts, and little else."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

import pytest

from leadersim import run
from leadersim._diagnosis.chain import MAX_EVENTS, MAX_STEPS, Chain, Link, causal_chain
from leadersim._diagnosis.failure import signature_of
from leadersim._loading import loads
from protocols.etcd import election
from protocols.etcd.client import Deleted
from protocols.etcd.messages import Get
from protocols.lease.database_row import Row, Surrender
from protocols.raft.server import Raft
from protocols.raft.transfer import Transfer
from sim.run import Replay, replay, simulate

LATE_RELEASE = """
duration: 12s
protocol: {name: database-row, nodes: 2, hold_for: 5s}
network: {latency: 1ms}
faults:
  - {at: 0s, crash: n2, restart_after: 8s}
  - {at: 0s, degrade: {message: surrender, latency: 4s}, for: 12s}
  - {at: 0s, degrade: {message: close, latency: 5s}, for: 12s}
"""
WAITER_DIES = """
duration: 20s
protocol: {name: etcd-election, nodes: 3, ttl: 10s, deadline: request}
network: {latency: 1ms}
faults: [{at: 5s, crash: n2}]
"""
LATE_TRANSFER = """
duration: 4s
protocol:
  {name: raft, nodes: 3, reads: lease, voter_stickiness: true, check_quorum: true, leadership_transfer: true}
network: {latency: 1ms}
faults:
  - {at: 1900ms, degrade: {message: timeout_now, latency: 500ms}, for: 300ms}
  - {at: 2s, transfer: leader}
  - {at: 2480ms, isolate: leader, for: 1s}
"""
LATE_VOTES = """
duration: 2s
protocol: {name: raft, nodes: 3}
network: {latency: 1ms}
faults:
  - {at: 1s, degrade: {message: request_vote_reply, latency: 400ms}, for: 1s}
  - {at: 1s, campaign: a follower}
  - {at: 1010ms, degrade: {message: request_vote, loss: 100%}, for: 1s}
"""


def chain_of(text: str) -> Chain:
    """Return the causal chain of the worst finding of a scenario."""
    scenario = loads(text)
    signature = signature_of(run(scenario, seed=1))
    assert signature is not None
    chain = causal_chain({**scenario.written, "seed": 1}, signature)
    assert len(chain.links) <= MAX_STEPS + MAX_EVENTS + 2
    assert not re.search("Acknowledged|Segment|retransmission", str(chain))
    return chain


def only(chain: Chain, pattern: str) -> Link:
    """Return the one line whose text matches."""
    (link,) = [link for link in chain.links if re.search(pattern, link.text)]
    return link


def ignores_the_term(self: Surrender, row: Row, now: int) -> Row | None:
    return row.updated(None, row.term, row.expires_at) if row.owner == self.owner else None


def test_a_late_release_is_shown_on_the_server_that_obeys_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """The release of term 1 frees the row of term 2. Neither of the two leaders receives it."""
    monkeypatch.setattr(Surrender, "run", ignores_the_term)
    chain = chain_of(LATE_RELEASE)

    release = only(chain, r"s1 receives Surrender\(owner=n1, term=1\) from n1, 4.0 s after it was sent")
    assert "saves Row(owner=None, term=2" in release.effects
    assert [link for link in chain.links if link.decisive] == [release]


def test_the_deleted_key_of_a_waiter_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    """n3 leads as soon as the key of n2, which was only waiting too, is deleted."""

    def waits_for_the_predecessor_only(prefix: str, newest: int) -> Any:
        response = yield from election.ask(Get(prefix, True, "last_create", newest))
        if response.kvs:
            yield Deleted(response.kvs[0].key, response.revision)

    monkeypatch.setattr(election, "wait_deletes", waits_for_the_predecessor_only)
    chain = chain_of(WAITER_DIES)

    assert "leads in term" in only(chain, "n3 receives .*kind=delete.*key=/election/2").effects
    assert "expired" in only(chain, "timer 'lease scan'").effects
    assert only(chain, "n2 is killed").at_ns == 5_000_000_000


def test_a_step_that_only_changes_a_variable_is_shown_with_it(monkeypatch: pytest.MonkeyPatch) -> None:
    def restores_the_lease(self: Any) -> None:
        self._server.transferee, self._reads._lease_revoked = None, False

    monkeypatch.setattr(Transfer, "_abort", restores_the_lease)
    chain = chain_of(LATE_TRANSFER)

    assert "reads._lease_revoked=False" in only(chain, "timer 'transfer'").effects
    campaign = only(chain, "receives TimeoutNow")
    assert campaign.decisive
    # With `overlap_own_vote`, which is the default, the requests do not wait for the disk.
    assert re.search("sends TransferRequestVote .* saves HardState", campaign.effects)
    assert "similar steps before" in only(chain, "timer 'heartbeat'").text


def test_the_violating_step_stays_although_another_message_could_replace_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Either of two late votes for an old term makes the candidate lead."""
    on_reply = Raft.on_request_vote_reply
    monkeypatch.setattr(
        Raft,
        "on_request_vote_reply",
        lambda self, source, reply: on_reply(self, source, replace(reply, term=self.current_term)),
    )
    chain = chain_of(LATE_VOTES)

    vote = only(chain, "receives RequestVoteReply.* 0.40 s after it was sent")
    assert ("leads in term" in vote.effects, vote.decisive) == (True, False)


def test_the_chain_says_what_it_could_not_see(monkeypatch: pytest.MonkeyPatch) -> None:
    """A metric fails at no particular moment, and only the end of a long run is recorded."""
    monkeypatch.setattr("leadersim._diagnosis.chain.WINDOW_EVENTS", 500)
    text = "duration: 9s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\nexpect: {detail.leaderships: 1}"
    chain = chain_of(text)

    assert ["no single moment" in chain.limits[0], "only faults" in chain.limits[1]] == [True, True]
    assert only(chain, "is killed").at_ns == 1_000_000_000


def test_each_occurrence_of_a_repeated_fault_begins_and_ends() -> None:
    faults = "faults: [{every: 1s, first: 1s, isolate: n1, for: 100ms}]"
    chain = chain_of(f"duration: 2500ms\nprotocol: raft\n{faults}\nexpect: {{detail.leaderships: 0}}")

    texts = [link.text for link in chain.links if "isolation" in link.text]
    assert texts == ["isolation of n1 begins", "isolation of n1 ends"] * 2


def test_a_fault_between_nodes_begins_and_ends_with_its_sides() -> None:
    faults = """faults:
      - {at: 100ms, partition: [[n2], [others]], for: 200ms}
      - {at: 200ms, cut: {from: n3, to: others}, for: 200ms}
    """
    check = "liveness: {heal_at: 400ms, settle: 100ms, within: 1s, isolate: n1}"
    head = "duration: 2s\nprotocol: {name: raft, nodes: 3}\nexpect: {detail.leaderships: 0}"
    chain = chain_of(f"{head}\n{check}\n{faults}")

    assert [(link.at_ns // 10**6, link.text) for link in chain.links if not link.node] == [
        (100, "partition of n2 from the other nodes (n2 | n1, n3) begins"),
        (200, "cut of the links from n3 to the other nodes (n3 to n1, n2) begins"),
        (300, "partition of n2 from the other nodes (n2 | n1, n3) ends"),
        (400, "cut of the links from n3 to the other nodes (n3 to n1, n2) ends"),
        (500, "isolation of n1 (by liveness.isolate) begins"),
    ]


def test_no_step_is_marked_if_too_many_would_be(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Surrender, "run", ignores_the_term)
    monkeypatch.setattr("leadersim._diagnosis.chain.MAX_DECISIVE", 0)
    chain = chain_of(LATE_RELEASE)

    assert not any(link.decisive for link in chain.links)
    assert "depends on the details of this run" in chain.limits[0]


ROUGH = """
duration: 6s
network: {latency: {uniform: [1ms, 30ms]}, loss: 3%, duplicate: 10%}
disk: {fsync: 5ms}
nodes: {service_time: 100us}
faults: [{at: 2s, pause: n1, for: 1s}, {at: 4s, crash: service leader, restart_after: 100ms}]
protocol: """


@pytest.mark.parametrize("protocol", ["raft", "etcd-election", "zookeeper-election"])
def test_recording_does_not_change_the_run_and_finds_every_sender(protocol: str) -> None:
    scenario = loads(ROUGH + protocol)
    end_ns = scenario.duration_ns - 1

    def read(replayed: Replay) -> Replay:
        return replayed

    replayed = replay(scenario, 3, "", (0, end_ns), read, watch=range(0, 2000, 100))

    assert replayed.records == [record for record in simulate(scenario, 3).records if record.at_ns <= end_ns]
    messages = [step for step in replayed.steps if step.kind == "message"]
    assert max(len(step.trigger.receipts) for step in messages) == 2  # the network makes at most one copy
    for step in messages:
        if type(step.trigger.message).__name__ != "Refused":  # which the network itself sends
            assert step.cause is not None
            assert (step.cause.node, step.trigger in step.cause.effects) == (step.trigger.source, True)
