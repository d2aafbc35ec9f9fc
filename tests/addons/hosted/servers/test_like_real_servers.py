"""The servers give the answers that `make -C validation servers` recorded from the real ones."""

import time
import traceback

import pytest

from leadersim import leading, servers, service
from sim.trace.records import BecameLeader, ProcessRaised
from tests.addons.hosted.servers.support import run_with_store
from validation.servers.dialogues import differences

PORTS = {"etcd": 2379, "kubernetes": 8080, "postgres": 5432, "redis": 6379, "zookeeper": 2181}


def main(server: str = "") -> None:
    """Lead if all answers are right. Otherwise raise in `leading`, which ends the run with the message."""
    time.sleep(5)  # until etcd and ZooKeeper have a leader
    try:
        found = differences(server, server, PORTS[server])
    except Exception:
        found = [traceback.format_exc()]

    def agrees() -> bool:
        assert not found, "".join(found)
        return True

    leading(agrees)
    time.sleep(3600)


SPEC = service(main, {name: getattr(servers, name) for name in PORTS if name != "zookeeper"})
WITH_ZOOKEEPER = service(main, {"zookeeper": servers.zookeeper})  # a service can have only one ensemble


@pytest.mark.slow
@pytest.mark.parametrize("server", PORTS)
def test_server_answers_like_the_real_one(server: str) -> None:
    spec = "WITH_ZOOKEEPER" if server == "zookeeper" else "SPEC"
    result = run_with_store(f"{__name__}:{spec}", nodes=1, server=server)

    assert any(type(record) is BecameLeader for record in result.records)
    assert not [record for record in result.records if type(record) is ProcessRaised]
