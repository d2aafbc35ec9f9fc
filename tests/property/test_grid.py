"""Five protocols, by five use cases, by eight faults: every cell agrees with the black-box oracle.

The timeouts are a few seconds, so that a run of 30 s has a fault that outlasts them, and the recovery.
No store checks fencing tokens, so whatever harm a fault can do shows in the verdict.
"""

from dataclasses import dataclass
from itertools import product

import pytest

import leadersim
from leadersim import Result
from protocols.api import MS, SECOND
from sim.trace.records import ClockChanged, Crashed, Paused
from tests.property.generated_scenarios import Entry, Written
from tests.support import black_box
from tests.support.black_box import BlackBox

ROUNDING_S = 1e-6
STRIKE_NS = 12_300 * MS
"""When the leader is delayed, cut off, killed or paused."""
LIMIT = 10

PROTOCOLS: dict[str, Entry] = {
    "raft": {
        "nodes": 3,
        "election_timeout": ["1s", "1500ms"],
        "heartbeat_interval": "200ms",
        "reads": "lease",
        "check_quorum": True,
        "voter_stickiness": True,
    },
    "lock-server": {"ttl": "4s", "poll_interval": "200ms"},
    "zookeeper": {"session_timeout": "4s", "tick_time": "500ms"},
    "etcd": {"ttl": "4s"},
    "kubernetes": {"lease_duration": "4s", "renew_deadline": "2500ms", "retry_period": "500ms"},
}
USE_CASES: dict[str, Entry] = {
    "database-primary": {"rate": "40/s", "reads": "50%"},
    "job-scheduler": {"interval": "200ms"},
    "distributed-lock": {"hold": ["900ms", "900ms"]},
    "config-updates": {"interval": "500ms", "subscribers": 2},
    "rate-limiter": {"rate": "20/s", "limit": LIMIT, "window": "1s"},
}
INTERVALS_NS = {
    "database-primary": 0,
    "job-scheduler": 200 * MS,
    "distributed-lock": 900 * MS,
    "config-updates": 500 * MS,
    "rate-limiter": SECOND,
}
FAULTS = ("none", "latency", "partition", "crash", "pause", "slow-clock", "fast-clock", "clock-step")


@dataclass(frozen=True)
class Cell:
    """One combination of the grid."""

    protocol: str
    use_case: str
    fault: str

    def __str__(self) -> str:
        return f"{self.protocol},{self.use_case},{self.fault}"

    def write_scenario(self) -> Written:
        """Return the scenario. With latency, the network is slow even before the fault."""
        latency = ["90ms", "100ms"] if self.fault == "latency" else ["1ms", "3ms"]
        workload = {"name": self.use_case, **USE_CASES[self.use_case]}
        if (self.use_case, self.fault) == ("distributed-lock", "slow-clock"):
            workload["resign"] = False  # or the holder would leave long before its lease ends
        return {
            "duration": "30s",
            "protocol": {"name": self.protocol, **PROTOCOLS[self.protocol]},
            "workload": workload,
            "network": {"latency": {"uniform": latency}},
            "faults": self._list_faults(),
        }

    def _list_faults(self) -> list[Entry]:
        """Return the faults. A wrong clock does most of its harm only when the leader is lost as well."""
        peers = "followers" if self.protocol == "raft" else "servers"
        sides = [["leader"], [peers]]  # both still reach the store
        if self.use_case == "database-primary":
            sides = [["leader", "c1"], [peers, "c2"]]
        strike = {"at": f"{STRIKE_NS}ns", "for": "9s"}
        crash = {"at": strike["at"], "crash": "leader", "for": "9s"}
        cut = {**strike, "partition": sides}
        faults: dict[str, list[Entry]] = {
            "none": [],
            "latency": [{**strike, "degrade": {"from": "leader", "latency": "5s"}}],
            "partition": [{**strike, "isolate": "leader"}],
            "crash": [crash],
            "pause": [{**strike, "pause": "leader"}],
            "slow-clock": [{**strike, "clock": {"of": "leader", "rate": "-70%"}}, cut],
            "fast-clock": [{**strike, "clock": {"of": sorted({"followers", peers}), "rate": "150%"}}, cut],
            "clock-step": [
                {"at": "7s", "clock": {"of": "leader", "step": "-3s"}},
                {"at": "11s", "clock": {"of": "leader", "step": "11s"}},
                crash,
            ],
        }
        return faults[self.fault]

    def observe(self, seed: int = 0) -> tuple[Result, BlackBox]:
        """Run the scenario, and return what it measured and what the oracle saw."""
        result = leadersim.run(self.write_scenario(), seed=seed, trace="full")
        startup_ns = round(get_figure(result, "startup_time") * 1e9)
        records = [*result.records, *result.details]
        return result, BlackBox(records, startup_ns, self.use_case, INTERVALS_NS[self.use_case], LIMIT)


def get_figure(result: Result, name: str) -> float:
    """Return a metric that must have a value."""
    value = result.metrics[name]
    assert value is not None
    return value


def measure_split_brain_s(box: BlackBox) -> float:
    """Return the time with two running leaders. Without a store, the older one has only its log."""
    return box.seconds(lambda period: len(period.leaders) > 1) if box.start.resources else 0


def find_strike(box: BlackBox) -> tuple[int, str]:
    """Return when the fault must take effect, and on whom. If the lock is free, it waits for a holder."""
    if leaders := box.leaders_before(STRIKE_NS):
        (leader,) = leaders
        return STRIKE_NS, leader
    return next((led.at_ns, led.node) for led in box.elections if led.at_ns >= STRIKE_NS)


# Checks ------------------------------------------------------------------------------------------


def check_fault_struck(cell: Cell, result: Result, box: BlackBox) -> None:
    """Each fault had its effect, and the leader was replaced while it lasted."""
    assert len(box.faults) == len(cell.write_scenario()["faults"])
    if cell.fault == "none":
        return
    strike_ns, leader = find_strike(box)
    sent = [message for message in box.messages if message.source == leader]
    halts = [type(halt) for halt in box.halts if (halt.node, halt.at_ns) == (leader, strike_ns)]
    clocks = [record for record in box.records if isinstance(record, ClockChanged)]
    is_cut_off = any(message.outcome == "cut" for message in sent)
    has_struck = {
        "latency": any(message.at_ns - message.sent_at_ns >= 5 * SECOND for message in sent),
        "partition": is_cut_off,
        "crash": Crashed in halts,
        "pause": Paused in halts,
        "slow-clock": is_cut_off and any(clock.node == leader and clock.rate_ppm < 0 for clock in clocks),
        "fast-clock": is_cut_off and any(clock.node != leader and clock.rate_ppm > 0 for clock in clocks),
        "clock-step": Crashed in halts and any(clock.step_ns for clock in clocks),
    }

    assert has_struck[cell.fault]
    assert any(led.node != leader and 0 < led.at_ns - strike_ns < 9 * SECOND for led in box.elections)


def check_service_before_the_fault(cell: Cell, result: Result, box: BlackBox) -> None:
    """The workload keeps up, even on the slow network, so that no protocol is charged for it."""
    first_ns = box.faults[0].at_ns if box.faults else box.end_ns
    calm_until_ns = first_ns - box.start.client_timeout_ns  # a later request may still meet the fault

    assert box.seconds(lambda period: len(period.failing), 0, calm_until_ns) == 0
    assert all(len(box.list_arrivals(client)) > 10 for client in box.clients)


def check_downtime(cell: Cell, result: Result, box: BlackBox) -> None:
    """Downtime includes the time in which clients were not served, and none in which they were."""
    least_s, most_s = black_box.bound_downtime(box)

    assert least_s - ROUNDING_S <= get_figure(result, "downtime") <= most_s + ROUNDING_S


def check_split_brain(cell: Cell, result: Result, box: BlackBox) -> None:
    """Split brain is observed whatever the protocol assumes of the clocks."""
    assert result.metrics["split_brain_time"] == pytest.approx(measure_split_brain_s(box), abs=ROUNDING_S)


def check_election(cell: Cell, result: Result, box: BlackBox) -> None:
    """The first change runs from the fault until the next claim."""
    if cell.fault == "none":
        assert result.leader_changes.empty
        return
    strike_ns, _ = find_strike(box)
    elected_s = next(led.at_ns for led in box.elections if led.at_ns > strike_ns) / 1e9
    change = result.leader_changes.iloc[0]

    assert change["onset"] == pytest.approx(strike_ns / 1e9, abs=ROUNDING_S)
    assert change["election_time"] == pytest.approx(elected_s - strike_ns / 1e9, abs=ROUNDING_S)


def check_stale_reads(cell: Cell, result: Result, box: BlackBox) -> None:
    """Stale reads are counted whenever the workload reads."""
    if cell.use_case == "database-primary":
        least, most = black_box.bound_stale_reads(box)
        assert least <= get_figure(result, "stale_reads") <= most


def check_admissions(cell: Cell, result: Result, box: BlackBox) -> None:
    """Admissions are counted in windows of true time."""
    if cell.use_case == "rate-limiter":
        least, most = black_box.bound_admissions_over_limit(box)
        assert least <= get_figure(result, "anomalies.admitted_over_limit") <= most


def check_verdict(cell: Cell, result: Result, box: BlackBox) -> None:
    """A run fails if it did harm. Every fault ends in time for a recovery."""
    # Within the bounds that `check_stale_reads` asserts, the oracle cannot tell how many there were.
    stale_reads = get_figure(result, "stale_reads") if cell.use_case == "database-primary" else 0
    is_harmed = measure_split_brain_s(box) > 0 or stale_reads > 0 or black_box.has_stale_write(box)
    if cell.use_case == "distributed-lock" and black_box.has_overlapping_sections(box):
        is_harmed = True
    status = "fail" if is_harmed else "pass"
    if cell.fault == "pause" and box.start.resources and not is_harmed:
        # A leader that checks only a flag is split brain on waking. One that checks its clock was just lucky.
        status = "inconclusive" if cell.protocol == "lock-server" else "fail"
    if cell.fault == "partition" and box.start.resources and not is_harmed:
        status = "inconclusive"  # the isolated leader was lucky to have no write on its way to the store

    assert result.status == status


CHECKS = (
    check_fault_struck,
    check_service_before_the_fault,
    check_downtime,
    check_split_brain,
    check_election,
    check_stale_reads,
    check_admissions,
    check_verdict,
)

# Tests -------------------------------------------------------------------------------------------

GRID = [Cell(*names) for names in product(PROTOCOLS, USE_CASES, FAULTS)]
SAMPLE = (
    Cell("etcd", "rate-limiter", "none"),
    Cell("lock-server", "database-primary", "latency"),
    Cell("zookeeper", "distributed-lock", "partition"),
    Cell("etcd", "config-updates", "crash"),
    Cell("kubernetes", "config-updates", "pause"),
    Cell("raft", "database-primary", "slow-clock"),
    Cell("lock-server", "rate-limiter", "fast-clock"),
    Cell("kubernetes", "job-scheduler", "clock-step"),
)
"""The cells outside the soak, which have each protocol, use case and fault."""


def choose_marks(cell: Cell) -> list[pytest.MarkDecorator]:
    """Return the marks of a cell. Two use cases have so many requests that they are slow."""
    if cell not in SAMPLE:
        return [pytest.mark.soak]
    return [pytest.mark.slow] if cell.use_case in ("database-primary", "rate-limiter") else []


@pytest.mark.parametrize("cell", [pytest.param(cell, marks=choose_marks(cell)) for cell in GRID], ids=str)
def test_cell_agrees_with_the_oracle(cell: Cell) -> None:
    """All checks share one run, because the runs take most of the time."""
    result, box = cell.observe()

    for check in CHECKS:
        check(cell, result, box)
