"""Members of etcd that restart with an empty disk fare as real ones did; see `measure_etcd_wipe.py`."""

import csv
from pathlib import Path

import pytest

from sim.trace.records import Exited, ReadyToServe
from tests.support.faults import at, of, world
from validation.calibration import measure_etcd_wipe

with Path(measure_etcd_wipe.__file__).with_name("etcd_wipe.csv").open(encoding="utf-8") as table:
    ROWS = list({tuple(row.values()): row for row in csv.DictReader(table)}.values())
WIPED_AT_S = 5
END_MS = 40_000


def is_race(row: dict[str, str]) -> bool:
    """Return whether two members join at once, with the varying outcome that `accuracy.yaml` reports."""
    wiped, killed, _ = measure_etcd_wipe.EXPERIMENTS[row["wiped"]]
    return row["initial_cluster_state"] == "existing" and len(wiped) == 2 and not killed


@pytest.mark.parametrize(
    "row", [row for row in ROWS if not is_race(row)], ids=lambda row: " ".join(row.values())
)
def test_the_same_members_exit_and_rejoin(row: dict[str, str]) -> None:
    protocol = {
        "name": "etcd-cluster",
        "preset": f"etcd-{row['version'][:3]}",
        "initial_cluster_state": row["initial_cluster_state"],
    }
    leader = at(world(protocol=protocol, duration="1min"), 1000 * WIPED_AT_S).leader()
    nodes = dict(
        zip(
            ("leader", "follower", "other"),
            sorted(("n1", "n2", "n3"), key=lambda n: n != leader),
            strict=True,
        )
    )
    wiped_roles, killed_roles, down_s = measure_etcd_wipe.EXPERIMENTS[row["wiped"]]
    wiped = [nodes[role] for role in wiped_roles]
    faults: list[dict[str, object]] = [{"at": f"{WIPED_AT_S}s", "wipe": wiped, "for": f"{down_s}s"}]
    faults += [{"at": f"{WIPED_AT_S}s", "crash": nodes[role]} for role in killed_roles]

    cluster = at(world(faults, protocol=protocol, duration="1min"), END_MS)

    exits = {
        name
        for record in of(cluster, Exited)
        for phrase, name in measure_etcd_wipe.EXITS.items()
        if phrase in record.reason
    }
    logs = [cluster.log(node) for node in wiped]
    final_leader = cluster.leader()
    assert " and ".join(exits) == row["exits"]
    assert sum(log is not None and log.last_index > 0 for log in logs) == int(row["rejoined"])
    assert str(any(record.node == final_leader for record in of(cluster, ReadyToServe))) == row["serves"]
