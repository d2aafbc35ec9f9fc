"""The linearizability check: model-labelled histories, small ones against the definition, and whole runs."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import permutations, product
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import leadersim
from analysis.measures.linearizability import METRIC, Linearizable, NotLinearizable, Undecided, check
from leadersim.protocol import MS, workload
from sim.trace.records import Operation
from tests.support.answers import finding_of
from tests.support.scenarios import scenario_file

PENDING = -1


def operation(
    command: tuple[Any, ...], called: int, returned: int, outcome: Any = "ok", value: Any = None
) -> Operation:
    """Return an operation with times in seconds. Reads come from c2, and everything else from c1."""
    client = "c2" if command[0] == "get" else "c1"
    returned_ns = PENDING if returned == PENDING else returned * 10**9
    return Operation(called * 10**9, returned_ns, client, 1, command, outcome, value, 1, "n1", 1)


def put(value: Any, called: int, returned: int, outcome: str = "ok", key: str = "k") -> Operation:
    return operation(("put", key, value), called, returned, outcome)


def get(value: Any, called: int, returned: int, outcome: str = "ok", key: str = "k") -> Operation:
    return operation(("get", key), called, returned, outcome, value)


# Model-labelled histories ------------------------------------------------------------------------

LINEARIZABLE = {
    "a read of the last write": [put(1, 0, 1), put(2, 2, 3), get(2, 4, 5)],
    "overlapping writes in either order": [put(1, 0, 3), put(2, 1, 2), get(1, 4, 5)],
    "operations that touch are concurrent": [put(1, 0, 1), get(None, 1, 2)],
    "all at one instant": [put(1, 1, 1), put(2, 1, 1), get(1, 1, 1), get(2, 1, 1), get(None, 1, 1)],
    "a write takes effect after its client gave up": [put(1, 0, 1, "info"), put(2, 2, 3), get(1, 4, 5)],
    "a pending write never takes effect": [put(1, 0, PENDING, "info"), get(None, 4, 5)],
    "a failed write is repeated": [put(1, 0, 1, "fail"), put(1, 2, 3), get(1, 4, 5)],
    "a pending read says nothing": [put(1, 0, 1), get(1, 2, 3), get(None, 4, PENDING, "info")],
    "keys are independent": [
        put(1, 0, 1),
        put(1, 0, 1, key="other"),
        put(2, 2, 3, key="other"),
        get(1, 4, 5),
    ],
}
CONFLICTS = {
    "a stale read": [put(1, 0, 1), put(2, 2, 3), get(1, 4, 5)],
    "a lost write": [put(1, 0, 1), get(None, 2, 3)],
    "a read from the future": [get(1, 0, 1), put(1, 2, 3)],
    "a value that nobody wrote": [get(1, 0, 1)],
}


@pytest.mark.parametrize("name", LINEARIZABLE)
def test_a_linearizable_history_is_accepted(name: str) -> None:
    assert check(LINEARIZABLE[name]) == Linearizable()


@pytest.mark.parametrize("name", CONFLICTS)
def test_a_conflict_has_the_operations_that_contradict_each_other_and_no_others(name: str) -> None:
    conflict = check([put(8, 10, 11), *CONFLICTS[name], get(8, 12, 13)])

    assert isinstance(conflict, NotLinearizable)
    assert list(conflict.operations) == CONFLICTS[name]


def test_a_failed_write_must_not_be_read() -> None:
    assert isinstance(check([put(1, 0, 1, "fail"), get(1, 2, 3)]), NotLinearizable)


def test_the_evidence_names_the_first_of_several_stale_reads() -> None:
    conflict = check([put(1, 0, 1), put(2, 2, 3), get(1, 4, 5), get(1, 6, 7)])

    assert isinstance(conflict, NotLinearizable)
    assert conflict.at_ns == 5 * 10**9
    assert conflict.evidence == (
        "key 'k' cannot be linearized: c1 wrote 1 (0.000000 s to 1.000000 s), "
        "then c1 wrote 2 (2.000000 s to 3.000000 s), then c2 read 1 (4.000000 s to 5.000000 s)"
    )


def test_the_evidence_has_both_orders_if_reads_disagree_about_concurrent_writes() -> None:
    conflict = check([put(1, 0, 2), put(2, 1, 3), get(2, 4, 5), get(1, 6, 7)])

    assert isinstance(conflict, NotLinearizable)
    assert conflict.contradiction == (
        "c1 wrote 1 (0.000000 s to 2.000000 s), then c2 read 2 (4.000000 s to 5.000000 s); "
        "but c1 wrote 2 (1.000000 s to 3.000000 s), then c2 read 1 (6.000000 s to 7.000000 s)"
    )


@pytest.mark.parametrize(
    ("history", "reason"),
    [
        ([], "no client operations"),
        ([put(1, 0, 1), get(None, 2, 3, "fail"), get(None, 4, PENDING, "info")], "no read returned"),
        ([put(1, 0, 1, "info"), put(1, 2, 3), get(1, 4, 5)], "1 was written to key 'k' twice"),
        ([put(1, 0, 1), put(None, 2, 3), get(None, 4, 5)], "None was written"),
        ([put([1], 0, 1), get([1], 2, 3)], "mutable"),
        ([operation(("cas", "k", None, 1), 0, 1, value=True), get(1, 2, 3)], "sent ('cas', 'k', None, 1)"),
        ([put(1, 0, 1), operation(("clear",), 2, 3), get(None, 4, 5)], "sent ('clear',)"),
    ],
)
def test_other_histories_are_undecided(history: list[Operation], reason: str) -> None:
    decision = check(history)

    assert isinstance(decision, Undecided)
    assert reason in decision.reason


# Against the definition --------------------------------------------------------------------------


def is_linearizable(history: Sequence[Operation]) -> bool:
    """Try every order of the successful operations, with every subset of the writes of unknown outcome.

    Source: Herlihy and Wing, "Linearizability" (TOPLAS 1990), §2.2.
    """
    successful = [operation for operation in history if operation.outcome == "ok"]
    unknown = [
        operation for operation in history if operation.outcome == "info" and operation.command[0] == "put"
    ]
    for took_effect in product((False, True), repeat=len(unknown)):
        chosen = [write for write, is_chosen in zip(unknown, took_effect, strict=True) if is_chosen]
        if any(map(is_linearization, permutations(successful + chosen))):
            return True
    return False


def is_linearization(order: Sequence[Operation]) -> bool:
    registers: dict[str, Any] = {}
    now_ns = 0
    for operation in order:
        now_ns = max(now_ns, operation.at_ns)
        if operation.outcome == "ok" and operation.completed_at_ns < now_ns:
            return False
        if operation.command[0] == "put":
            registers[operation.command[1]] = operation.command[2]
        elif registers.get(operation.command[1]) != operation.value:
            return False
    return True


def proof(conflict: NotLinearizable, history: Sequence[Operation]) -> list[Operation]:
    """Return the operations of a conflict, and the writes of the values that they read."""
    read = {operation.value for operation in conflict.operations}
    writes = [
        operation for operation in history if operation.command[0] == "put" and operation.command[2] in read
    ]
    return [operation for operation in history if operation in conflict.operations or operation in writes]


@st.composite
def histories(draw: st.DrawFn) -> list[Operation]:
    """Draw up to seven operations. There are few instants, so ties and operations of no length are common."""

    def times_and_outcome(outcomes: list[str]) -> tuple[int, int, str]:
        called, outcome = draw(st.integers(0, 6)), draw(st.sampled_from(outcomes))
        if outcome == "pending":
            return called, PENDING, "info"
        return called, called + draw(st.integers(0, 3)), outcome

    values = range(draw(st.integers(1, 4)))
    outcomes = ["ok", "ok", "ok", "ok", "info", "pending", "fail"]
    history = [put(value, *times_and_outcome(outcomes)) for value in values]
    for _ in range(draw(st.integers(1, 3))):
        called, returned, outcome = times_and_outcome(["ok"])
        # Reads are a little later than writes, or most histories would fail for the simplest reason.
        history.append(get(draw(st.sampled_from([*values, None])), called + 2, returned + 2, outcome))
    return draw(st.permutations(history))


@pytest.mark.slow
@settings(max_examples=1000)
@given(histories())
def test_the_check_agrees_with_a_search_of_all_orders(history: list[Operation]) -> None:
    """The operations of a conflict must also be a proof by themselves, given the writes that they read."""
    decision = check(history)

    assert type(decision) is (Linearizable if is_linearizable(history) else NotLinearizable)
    if isinstance(decision, NotLinearizable):
        assert not is_linearizable(proof(decision, history))


# Runs --------------------------------------------------------------------------------------------

CONCURRENT = """
warm_up: 0s
duration: 9s
protocol:
  {name: "tests.support.raft:ETCD_RAFT", nodes: 3, election_timeout: 1s..1900ms, heartbeat_interval: 100ms,
   pre_vote: true, check_quorum: true, voter_stickiness: true, reads: unsafe_lease}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 100/s, clients: 6, reads: 50%, keys: 1}
faults:
  - {at: 4s, partition: [[leader, c1], [others, c2, c3, c4, c5, c6]], for: 4s}
expect: {violations.linearizability: 0}
"""
"""Many writes with unknown outcomes overlap. A search for a linearization gave up on the seeds 3 and 5."""
SHORT = {
    "duration": "3s",
    "protocol": "raft",
    "workload": {"name": "database-primary", "clients": 3, "keys": 1, "reads": "50%"},
    "expect": {METRIC: 0},
}


@dataclass(frozen=True)
class NoParameters:
    pass


def count(client: Any, parameters: NoParameters) -> Any:
    """Increment a counter with compare-and-set."""
    while True:
        _, value = yield client.execute("get", "counter")
        yield client.execute("cas", "counter", value, (value or 0) + 1)
        yield client.sleep(100 * MS)


COUNTER = workload(count, NoParameters)


def test_a_stale_read_among_many_concurrent_writes_fails_the_run() -> None:
    """The search of all orders confirms it on the conflicting operations and the writes that they read."""
    result = leadersim.run(leadersim.loads(CONCURRENT), seed=5)
    conflict = check(result.details)

    assert isinstance(conflict, NotLinearizable)
    assert not is_linearizable(
        proof(conflict, [record for record in result.details if type(record) is Operation])
    )
    assert (result.verdict.status, result.metrics[METRIC]) == ("fail", 1)
    assert "linearizability" in {violation.property for violation in result.violations}


def test_many_concurrent_writes_pass_unless_a_stale_read_is_added() -> None:
    result = leadersim.run(leadersim.loads(CONCURRENT), seed=3)
    history = [record for record in result.details if type(record) is Operation and record.outcome == "ok"]
    first_write = next(operation for operation in history if operation.command[0] == "put")
    stale = replace(history[-1], command=("get", 0), value=first_write.command[2])

    assert (result.verdict.status, result.metrics[METRIC]) == ("pass", 0)
    assert isinstance(check([*result.details, stale]), NotLinearizable)


def test_clients_write_distinct_values_even_after_a_restart() -> None:
    crash = {"at": "1s", "crash": "c1", "for": "100ms"}

    assert leadersim.run({**SHORT, "faults": [crash]}).verdict.status == "pass"


@pytest.mark.parametrize(
    ("scenario", "trace", "reason"),
    [
        (SHORT, "off", "the trace has no client operations"),
        ({key: SHORT[key] for key in SHORT if key != "workload"}, "digest", "the trace has no client"),
        ({**SHORT, "workload": "database-primary"}, "digest", "no read returned"),
        ({**SHORT, "workload": f"{__name__}:COUNTER"}, "digest", "only get and put can be checked"),
    ],
)
def test_a_run_that_cannot_be_checked_is_inconclusive(scenario: Any, trace: Any, reason: str) -> None:
    result = leadersim.run(scenario, trace=trace)

    assert (result.verdict.status, result.metrics[METRIC]) == ("inconclusive", None)
    assert finding_of(result._summary, "history-undecided").fields["reason"].startswith(reason)


@pytest.mark.slow
def test_the_metric_is_not_zero_merely_because_the_scenario_did_not_ask_for_the_check() -> None:
    file = scenario_file("calibration/stale-lease-read")

    assert leadersim.run(file, overrides=["protocol.reads=log"]).metrics[METRIC] is None
    assert leadersim.run(file).metrics[METRIC] == 1
