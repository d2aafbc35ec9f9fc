"""Properties of Raft, the lease and ZooKeeper under overlapping faults and steady harm.

- No limit on `failover_time` passes if clients went without a leader for longer.
- A fault that is over, and whose leader has recovered, changes no later election time.
- Under steady harm, the checked availability stays close to the measured one.

Each scenario is a function of its protocol and number, so the id of a test is enough to reproduce it.
"""

from random import Random

import pytest

import leadersim
from protocols.api import SECOND
from tests.support.black_box import BlackBox, find_longest_wait_ns
from tests.support.runs import Entry, make_scenario
from tests.support.verdicts import list_expected

PROTOCOLS = ("raft", "lease", "zookeeper")
TIMEOUT_S = 4
STORE = {"name": "external-store", "fenced": True, "rate": "2/s"}
LEADER_FAULTS: list[Entry] = [
    {"crash": "leader"},
    {"pause": "leader"},
    {"isolate": "leader"},
    {"power_off": "leader"},
]
OTHER_FAULTS: list[Entry] = [
    {"stop": "leader"},
    {"stop": "contenders"},
    {"crash": "resources"},
    {"crash": "a server"},
    {"isolate": "servers"},
    {"partition": ["leader", "others"]},
]


def write_scenario(protocol: str, duration_s: int, faults: list[Entry], **keys: object) -> Entry:
    """Return a scenario with three nodes, whose timeout is `TIMEOUT_S`."""
    cluster = {"name": protocol, "nodes": 3, "timeout": f"{TIMEOUT_S}s"}
    return make_scenario(cluster, f"{duration_s}s", *faults, warm_up="auto", **keys)


def schedule(action: Entry, at_s: float, for_s: float) -> Entry:
    """Return a fault with its start and its length."""
    return {"at": f"{at_s:.3f}s", **action, "for": f"{for_s:.3f}s"}


def draw_overlapping_faults(random: Random) -> list[Entry]:
    """Return two to four faults, each of which begins while the previous one lasts."""
    actions = random.sample([*LEADER_FAULTS, *OTHER_FAULTS], random.randint(2, 4))
    faults = []
    at_s = 2.0
    for action in actions:
        for_s = TIMEOUT_S * random.uniform(0.1, 1.5)
        faults.append(schedule(action, at_s, for_s))
        at_s += for_s * random.uniform(0.3, 0.95)
    return faults


@pytest.mark.parametrize("number", range(25))
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_no_limit_on_failovers_passes_if_clients_waited_longer(protocol: str, number: int) -> None:
    """A last crash gives each run a failover, which could otherwise meet the limit in place of the wait."""
    random = Random(f"wait {protocol} {number}")
    faults = [*draw_overlapping_faults(random), {"at": "45s..49s", "crash": "leader"}]
    scenario = write_scenario(
        protocol, 50, faults, workload=STORE, client_timeout=random.choice(["1s", "5s"])
    )
    records = leadersim.run(scenario, seed=number).records
    wait_ns = find_longest_wait_ns(BlackBox(records, 0, "", 0, 0))
    limit = f"< {wait_ns // 1000 - 1}us"

    result = leadersim.run({**scenario, "expect": {"failover_time": limit}}, seed=number)

    assert [check.outcome for check in list_expected(result.verdict)] == ["failed"]


@pytest.mark.parametrize("number", range(10))
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_fault_that_is_over_changes_no_later_election_time(protocol: str, number: int) -> None:
    """The leader survives two short faults that overlap, and fails at least half a timeout later."""
    random = Random(f"over {protocol} {number}")
    blips = [{"pause": "leader"}, {"isolate": "leader"}, {"pause": "servers"}]
    first, second = random.sample(blips, 2)
    earlier = [schedule(first, 2, 0.4), schedule(second, 2.2, 0.4)]
    fatal = random.choice([*LEADER_FAULTS, {"loss": "99.9%"}])
    failed_s = round(2.6 + TIMEOUT_S * random.uniform(0.5, 1), 3)
    faults = [*earlier, schedule(fatal, failed_s, 4 * TIMEOUT_S)]

    change = leadersim.run(write_scenario(protocol, 30, faults), seed=number).leader_changes.iloc[0]

    assert change["election_time"] == pytest.approx(change["elected_at"] - failed_s)


@pytest.mark.parametrize("seed", range(10))
def test_outage_that_is_over_is_not_blamed_when_a_returning_node_deposes_the_leader(seed: int) -> None:
    """Raft has no quorum from 12 s to 14 s. At 15 s, two followers return with a higher term."""
    raft = {"name": "raft", "nodes": 5, "timeout": "1s"}
    calm = leadersim.run(make_scenario(raft, "1s", warm_up="auto"), seed=seed)
    leader = calm.metrics.facts.leaderships[-1].node
    first, second, third, _ = (node for node in calm.metrics.facts.start.contenders if node != leader)
    partition = {"at": "3s", "partition": [[first, second], "others"], "for": "12s"}
    crash = {"at": "12s", "crash": third, "for": "2s"}

    changes = leadersim.run(make_scenario(raft, "25s", partition, crash), seed=seed).leader_changes

    assert changes["onset"].min() >= 14


@pytest.mark.parametrize("duration_s", [10, 25, 50])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_checked_availability_stays_close_to_the_measured_one(protocol: str, duration_s: int) -> None:
    """A timeout of 20 s has a watch of at least 40 s, and a recovery deadline of at least 200 s.

    Late requests count for one `duration` from the first, which comes within a few seconds. The check thus
    adds the harm of those seconds, which is less than that of half the shortest `duration`.
    """
    scenario = make_scenario(
        {"name": protocol, "nodes": 3, "timeout": "20s"},
        f"{duration_s}s",
        {"at": "0s", "loss": "15%"},
        warm_up="auto",
        workload={"name": "database-primary", "rate": "20/s"},
        accept=["packet-loss"],
        expect={"availability": ">= 50%"},
    )
    result = leadersim.run(scenario, seed=duration_s)
    (check,) = list_expected(result.verdict)
    measured = result.metrics["availability"]

    assert measured is not None
    assert check.observed is not None
    assert measured < 1
    assert 1 - measured <= 1 - check.observed <= 1.5 * (1 - measured)
    assert result.records[-1].at_ns < 200 * SECOND
