"""The causal chain tells an incident briefly, truly, and in the operations of the system."""

import re
from dataclasses import replace
from functools import partial
from typing import Any

import pytest

import leadersim
from analysis.measures.facts import Facts
from leadersim import run
from leadersim._explain.chain import MAX_STEPS, causal_chain
from leadersim._explain.step import ChainStep
from leadersim._explain.subjects import subject_of
from leadersim._run.loading import load, loads
from leadersim.examples import lease
from protocols.api import MS, SECOND
from protocols.lease.lease import Row, Surrender
from protocols.products.etcd import election
from protocols.products.etcd.client import Deleted
from protocols.products.etcd.messages import Get
from protocols.raft.reads import Reads
from protocols.raft.server import Raft
from sim.errors import UserError
from tests.support.scenarios import scenario_file
from tests.support.short_scenarios import run_with_short_timeout

NO_QUORUM = """
warm_up: 0s
duration: 100s
protocol: {name: etcd, nodes: 3, servers: 3, ttl: 15s}
faults:
  - {at: 10s, crash: s2, description: on-call stops the wrong etcd}
  - {at: 20s, isolate: s3, for: 45s}
"""
RETURNING_MEMBER = """
warm_up: 0s
duration: 4min
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3, heartbeat_interval: 3s, election_timeout: 15s}
faults: [{at: 60s, isolate: a follower, for: 70s}]
"""
LATE_RELEASE = """
warm_up: 0s
duration: 12s
protocol: {name: lease, nodes: 2, hold_for: 5s}
network: {latency: 1ms}
faults:
  - {at: 0s, crash: n2, for: 8s}
  - {at: 0s, degrade: {message: surrender, latency: 4s}, for: 12s}
  - {at: 0s, degrade: {message: close, latency: 5s}, for: 12s}
"""
WAITER_DIES = """
nodes: {start: {n2: 3s, n3: 4s}}  # the queue is n1, n2, n3
warm_up: 0s
duration: 20s
protocol: {name: etcd, nodes: 3, ttl: 10s, deadline: request, ensure_leadership: always}
network: {latency: 1ms}
faults: [{at: 5s, crash: n2}]
"""
LATE_TRANSFER = """
warm_up: 0s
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
warm_up: 0s
duration: 2s
protocol: {name: raft, nodes: 3}
network: {latency: 1ms}
faults:
  - {at: 1s, degrade: {message: request_vote_reply, latency: 400ms}, for: 1s}
  - {at: 1s, campaign: a follower}
  - {at: 1010ms, degrade: {message: request_vote, loss: 100%}, for: 1s}
"""
LONG_PAUSE = "faults: [{at: 1s, pause: leader, for: 8s}]"


def chain_of(text: str, failure: str = "downtime") -> list[ChainStep]:
    """Return the chain of a failure in a scenario, given as text or by its name."""
    result = run(loads(text) if ":" in text else load(scenario_file(text)), trace="full")
    subject = subject_of(Facts(result), failure)
    assert subject is not None
    chain = causal_chain(result, subject)
    assert [step.at_ns for step in chain] == sorted(step.at_ns for step in chain)
    assert not any("TCP" in step.text or "retransmission" in step.text for step in chain)
    return chain


def keys(chain: list[ChainStep]) -> list[str]:
    return [step.key.removeprefix("chain-") for step in chain if not step.is_raw]


def only(chain: list[ChainStep], key: str, **fields: Any) -> ChainStep:
    """Return the one step with this key and these fields."""
    (step,) = [s for s in chain if s.key == f"chain-{key}" and fields.items() <= s.fields.items()]
    return step


def saying(chain: list[ChainStep], words: str) -> list[ChainStep]:
    """Return the steps that contain these words. Those of a protocol have no key of their own."""
    return [step for step in chain if words in step.text and not step.is_raw]


@pytest.mark.slow
def test_an_outage_is_explained_by_the_lost_quorum_and_ends_with_an_election() -> None:
    chain = chain_of(NO_QUORUM)

    assert only(chain, "described-fault", description="on-call stops the wrong etcd").at_ns == 10 * SECOND
    assert only(chain, "no-quorum-down-and-cut", down=["s2"], duration=45).at_ns == 20 * SECOND
    assert (
        only(chain, "stepped-down", reason="keep-alive deadline").at_ns == only(chain, "outage-began").at_ns
    )
    assert only(chain, "service-led").at_ns > 65 * SECOND
    assert keys(chain)[-2:] == ["led", "outage-ended"]


def test_a_server_that_restarts_without_restoring_the_quorum_is_not_named() -> None:
    faults = """faults:
      - {at: 1s, crash: n1, for: 2s}
      - {at: 1s, crash: n2}
      - {at: 2s, crash: n3}
    """
    chain = chain_of(f"duration: 5s\nprotocol: {{name: raft, nodes: 3}}\n{faults}")

    assert only(chain, "no-quorum").fields["down"] == ["n2"]
    assert keys(chain)[-1] == "outage-lasted"


def test_servers_are_named_if_they_are_a_majority_only_of_the_voters() -> None:
    """Two of five servers are down, but only three of the five vote."""
    protocol = "protocol: {name: raft, nodes: 5, voters: 3, membership: single}"
    chain = chain_of(f"duration: 3s\n{protocol}\nfaults: [{{at: 1s, crash: [n1, n2]}}]")

    assert only(chain, "no-quorum-down").fields["down"] == ["n1", "n2"]


def test_the_higher_term_of_a_returning_member_deposes_the_leader() -> None:
    chain = chain_of(RETURNING_MEMBER, "leader_changes")
    deposed = only(chain, "stepped-down", node=chain[0].fields["node"])
    source, term = deposed.fields["source"], deposed.fields["term"]
    campaigns = [step for step in saying(chain, "campaigned") if step.at_ns < deposed.at_ns]

    assert source in only(chain, "fault").fields["event"]
    assert {step.fields["node"] for step in campaigns} == {source}
    assert sum(1 + step.fields["repetitions"] for step in campaigns) == term - 1
    assert keys(chain)[-1] == "led"


CRASH, PAUSE, ISOLATE = "crash: leader", "pause: leader, for: 90s", "isolate: leader, for: 90s"
SERVER_TOO = "crash: leader}, {at: 8s, crash: service leader"
STORIES = {
    ("{name: raft, nodes: 3}", "crash: [leader, a follower]"): ("heard nothing", "timed out with 1 vote"),
    ("etcd-cluster", ISOLATE): ("no reply from a majority", "had the votes"),
    ("{name: etcd, ttl: 10s}", SERVER_TOO): (
        "restarted the countdown",
        "had expired",
        "no key ahead",
    ),
    ("zookeeper", ISOLATE): ("heard nothing", "expired the session of n", "no znode ahead"),
    ("zookeeper-ensemble", PAUSE): ("10.0 s of silence", "settled on"),
    ("consul-lock", CRASH): ("30.0 s without a renewal", "lock-delay had 15.0 s", "acquired"),
    ("kubernetes", ISOLATE): ("had to wait", "renew deadline", "exited", "no renewal"),
    ("lock-server", ISOLATE): ("refused", "by its own clock", "had expired", "was granted"),
    ("lease", PAUSE): ("left", "had expired", "claimed"),
    ("redis-sentinel", "crash: [n1, s1, s2]"): ("SDOWN", "counted only 1 sentinel"),
    ("redis-sentinel", PAUSE): ("SDOWN", "ODOWN", "voted", "to become the master"),
    ("bully", CRASH): ("heard nothing", "no answer from a higher-ranked member"),
    ("ring", CRASH): ("heard from no leader", "skipped", "own identity"),
}


@pytest.mark.parametrize(("protocol", "fault"), STORIES)
@pytest.mark.slow
def test_each_protocol_tells_who_noticed_and_what_took_time(protocol: str, fault: str) -> None:
    chain = chain_of(f"duration: 55s\nprotocol: {protocol}\nfaults: [{{at: 5s, {fault}}}]")
    times_ns = [saying(chain, words)[0].at_ns for words in STORIES[protocol, fault]]

    assert times_ns == sorted(times_ns)
    assert "omitted" not in keys(chain)


def test_sentinels_agree_at_once_and_then_wait_because_of_an_earlier_attempt() -> None:
    """The attempt at about 3 s finds no replica, so the next may begin 2 x 15 s later, plus up to 1 s."""
    chain = chain_of("""
    duration: 40s
    protocol:
      {name: redis-sentinel, sentinels: 2, replicas: 1, down_after_milliseconds: 2s, failover_timeout: 15s}
    faults: [{at: 1s, crash: [n1, n2], for: 5s}, {at: 15s, crash: n1}]
    """)
    (failed,), (agreed,) = saying(chain, "no replica"), saying(chain, "ODOWN")
    first, second = saying(chain, "began a failover")

    assert first.at_ns < failed.at_ns < 6 * SECOND
    assert 17 <= agreed.at_ns / SECOND <= 19.5
    assert 30 <= (second.at_ns - first.at_ns) / SECOND <= 31.2
    assert agreed.at_ns / SECOND + agreed.fields["left"] == pytest.approx(second.at_ns / SECOND, abs=1.2)
    assert [step.key for step in chain if step.at_ns == 6 * SECOND] == ["chain-restarted", "chain-led"]


def test_a_back_off_that_an_election_has_ended_is_not_told() -> None:
    protocol = "{name: redis-sentinel, down_after_milliseconds: 2s}"
    faults = "[{at: 1s, crash: leader}, {at: 10s, crash: leader}]"
    facts = Facts(run(loads(f"duration: 16s\nprotocol: {protocol}\nfaults: {faults}"), trace="full"))
    chain = causal_chain(facts.run, facts.outages[-1])

    assert min(step.at_ns for step in saying(chain, "began a failover")) > 10 * SECOND


def test_a_fault_that_an_election_triggers_comes_after_it() -> None:
    fault = "faults: [{when: {event: leader_elected}, crash: leader}]"

    chain = chain_of(f"warm_up: 0s\nduration: 1s\nprotocol: raft\n{fault}", "leader_changes")

    assert [step.key for step in chain if step.at_ns == only(chain, "fault").at_ns][-2:] == [
        "chain-led",
        "chain-fault",
    ]


def test_the_detection_is_told_although_the_replaced_leader_was_never_impaired() -> None:
    chain = chain_of("bully-partition", "split_brain_time")

    assert only(chain, "fault").at_ns < saying(chain, "heard nothing")[0].at_ns < chain[-1].at_ns


def own_lease() -> list[ChainStep]:
    """Return the chain of a crash of the leader, in the example of a user's own lease."""
    scenario = {"warm_up": "0s", "duration": "30s", "faults": [{"at": "5s", "crash": "leader"}]}
    facts = Facts(run(scenario, protocol="leadersim.examples.lease:SPEC", trace="full"))
    return causal_chain(facts.run, facts.outages[-1])


def test_a_protocol_that_narrates_nothing_is_told_from_the_trace_events() -> None:
    chain = own_lease()
    contact = only(chain, "last-contact", node=chain[0].fields["node"])

    assert keys(chain) == ["led", "fault", "last-contact", "outage-began", "led", "outage-ended"]
    assert contact.at_ns / SECOND - contact.fields["silence"] <= 5


def narrating(monkeypatch: pytest.MonkeyPatch, sentence: str) -> list[ChainStep]:
    """Return that chain if each running contender narrates a sentence after 6 s."""
    start = lease.Contender.start

    def start_narrating(self: lease.Contender) -> None:
        start(self)
        step = partial(self.host.narrate, sentence, peers=["a", "b"], wait_ns=1500 * MS)
        self.host.timer("narrate", step).set(6 * SECOND)

    monkeypatch.setattr(lease.Contender, "start", start_narrating)
    return own_lease()


def test_the_step_of_several_nodes_is_told_once_with_its_values(monkeypatch: pytest.MonkeyPatch) -> None:
    step = only(narrating(monkeypatch, "waited {wait_ns} for {peers}"), "narrated")

    assert step.at_ns == 6 * SECOND
    assert step.fields["wait"] == 1.5
    assert step.fields["repetitions"] == 1
    assert "waited 1.5 s for a and b" in step.text


def test_a_slot_without_a_value_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(UserError, match="KeyError: 'peer'"):
        narrating(monkeypatch, "waited for {peer}")


def test_a_paused_holder_resumes_without_having_noticed() -> None:
    fault = "faults: [{at: 30s, pause: leader, for: 40s}]"
    chain = chain_of(f"duration: 90s\nprotocol: kubernetes\nworkload: external-store\n{fault}", "stale_write")
    old = chain[0].fields["node"]

    assert saying(chain, "no renewal")[0].fields["silence"] >= 15
    assert {step.fields["holder"] for step in saying(chain, "had to wait")} == {old}
    assert only(chain, "resumed-unaware", node=old).at_ns == 70 * SECOND
    assert {"resumed", "unaware"}.isdisjoint(keys(chain))


def test_a_long_incident_is_shortened_and_says_so() -> None:
    """There is an election every 400 ms while the first leader is paused."""
    faults = """faults:
      - {at: 1s, pause: leader, for: 4s}
      - {every: 400ms, first: 1600ms, campaign: a follower}
    """
    chain = chain_of(f"duration: 5500ms\nprotocol: raft\nworkload: external-store\n{faults}", "stale_write")

    assert len(keys(chain)) <= MAX_STEPS
    assert only(chain, "omitted").fields["count"] >= 2
    assert keys(chain)[-1] == "stale-write"


def test_of_a_recurring_fault_only_the_occurrence_that_matters_is_told() -> None:
    fault = "faults: [{every: 2s, first: 2s, crash: leader, for: 500ms}]"
    result = run(loads(f"duration: 9s\nprotocol: raft\n{fault}"), trace="full")
    chain = causal_chain(result, Facts(result).outages[-1])

    assert only(chain, "fault-recurred", count=3).at_ns == 2 * SECOND
    assert only(chain, "fault").at_ns == 8 * SECOND


@pytest.mark.parametrize(
    ("action", "key", "text"),
    [("isolate", "links-cut", "links of {} were cut"), ("crash", "crashed", "{} crashed")],
)
def test_the_fault_of_the_liveness_check_is_told(action: str, key: str, text: str) -> None:
    check = f"liveness: {{heal_at: 1s, settle: 1s, within: 2s, {action}: leader}}"
    chain = chain_of(f"duration: 5s\nprotocol: {{name: raft, nodes: 3}}\n{check}")

    step = only(chain, key)
    assert step.at_ns == 2 * SECOND
    assert step.text == text.format(chain[0].fields["node"])


def test_nodes_have_the_names_of_the_scenario() -> None:
    names = "names: {n1: api-a, n2: api-b, n3: api-c}\nfaults: [{at: 3s, crash: leader}]"
    chain = chain_of(f"duration: 12s\nprotocol: {{name: etcd, nodes: 3, ttl: 5s}}\n{names}")

    assert saying(chain, "expired")[0].fields["client"].startswith("api-")
    assert not any(re.search(r"\bn\d\b", step.text) for step in chain)


def test_an_outage_does_not_stand_in_for_a_harm_that_the_run_lacks() -> None:
    facts = Facts(run("leader-crash"))

    assert [subject_of(facts, name) for name in ("election_safety", "lost_writes")] == [None, None]
    assert subject_of(facts, "downtime") in facts.outages


def test_of_several_split_brains_the_longest_is_explained() -> None:
    """After the pause, the old leader steps down at the first message. The isolation hides its successor."""
    faults = "[{at: 2s, pause: leader, for: 1s}, {at: 5s, isolate: leader, for: 2s}]"
    facts = Facts(run(loads(f"duration: 9s\nprotocol: bully\nfaults: {faults}")))

    first, *_, last = facts.split_brain
    assert first.from_ns < 5 * SECOND < last.from_ns
    assert subject_of(facts, "split_brain_time") == last


def test_a_chain_is_refused_without_a_full_trace() -> None:
    result = run("leader-crash")

    with pytest.raises(ValueError, match="needs a full trace"):
        causal_chain(result, Facts(result).outages[0])


def test_the_chain_tells_an_instant_with_both_leaders_before_the_step_down() -> None:
    result = leadersim.run(run_with_short_timeout("etcd", LONG_PAUSE).scenario or "", seed=1, trace="full")
    (incident,) = result.metrics.facts.split_brain
    chain = causal_chain(result, incident)

    (began,) = (step for step in chain if step.key == "chain-split-brain")
    assert began.fields == {"nodes": list(incident.nodes), "duration": 1e-9}
    assert began is not chain[-1]


# The raw steps show where a planted bug acts ----------------------------------------------------


def test_a_late_release_is_shown_on_the_server_that_obeys_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """The release of term 1 frees the row of term 2. Neither of the two leaders receives it."""

    def ignores_the_term(self: Surrender, row: Row, now: int) -> Row | None:
        return Row(None, row.term, row.expires_at) if row.owner == self.owner else None

    monkeypatch.setattr(Surrender, "run", ignores_the_term)
    chain = chain_of(LATE_RELEASE, "exclusive_leadership")

    release = only(chain, "raw-message", node="s1", label="release lease")
    assert release.is_raw is True
    assert release.fields["delay"] >= 4
    assert any(step.at_ns == release.at_ns and "owner=None, term=2" in step.text for step in chain)


def test_the_deleted_key_of_a_waiter_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    """n3 leads as soon as the key of n2, which was only waiting too, is deleted."""

    def waits_for_the_predecessor_only(prefix: str, newest: int) -> Any:
        response = yield from election.ask(Get(prefix, True, "last_create", newest))
        if response.kvs:
            yield Deleted(response.kvs[0].key, response.revision)

    monkeypatch.setattr(election, "wait_deletes", waits_for_the_predecessor_only)
    chain = chain_of(WAITER_DIES, "exclusive_leadership")

    assert only(chain, "fault").at_ns == 5 * SECOND
    assert saying(chain, "expired")[0].fields["client"] == "n2"
    assert any(step.is_raw and 'n3 received "watch fired: delete /election/2' in step.text for step in chain)


def test_a_late_transfer_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Reads, "revoke_lease", lambda self: None)

    late = [
        step for step in chain_of(LATE_TRANSFER, "read_lease") if step.fields.get("label") == "campaign now"
    ]
    assert late[0].fields["delay"] >= 500 * MS / SECOND


def test_a_late_vote_for_an_old_term_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    on_reply = Raft.on_request_vote_reply
    monkeypatch.setattr(
        Raft,
        "on_request_vote_reply",
        lambda self, source, reply: on_reply(self, source, replace(reply, term=self.current_term)),
    )
    chain = chain_of(LATE_VOTES, "majority_vote")

    votes = [step for step in chain if step.is_raw and step.fields.get("label") == "vote granted"]
    assert votes[-1].at_ns == chain[-1].at_ns
    assert votes[-1].fields["delay"] >= 0.4


def test_a_late_configuration_is_told_in_words_with_the_reason_for_its_delay() -> None:
    chain = chain_of("14-configuration", "anomalies.older_after_newer")

    assert keys(chain)[-3:] == ["write-retransmitted", "stale-write", "older-configuration"]
    assert re.match(r"c\d applied an older configuration from n\d", chain[-1].text)


def test_a_missed_job_is_told_when_it_was_due() -> None:
    chain = chain_of(
        """
        warm_up: 0s
        duration: 20s
        protocol: raft
        workload: {name: job-scheduler, interval: 1s, catch_up: 2s}
        faults: [{at: 4500ms, crash: contenders, for: 10s}]
        """,
        "anomalies.jobs_missed",
    )

    assert only(chain, "job-due").at_ns == 5 * SECOND
