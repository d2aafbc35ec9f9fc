"""Requests that client libraries send to ZooKeeper in addition to those of their election recipes."""

import socket
import time

import pytest

import leadersim
from leadersim import leading, servers, service
from sim.trace.records import BecameLeader
from tests.addons.hosted.support import lock_scenario


def ask_zookeeper() -> None:
    """aiozk asks each server for its version, until that closes the connection."""
    time.sleep(5)  # until they have a leader
    modes = []
    for server in ("s1", "s2", "s3"):
        with socket.create_connection((server, 2181)) as connection:
            connection.sendall(b"srvr")
            version, mode = connection.makefile().read().splitlines()
        assert version.startswith("Zookeeper version: 3.8.")
        modes.append(mode)
    assert sorted(modes) == ["Mode: follower", "Mode: follower", "Mode: leader"]


def main() -> None:
    """Lead if every answer was right."""
    ask_zookeeper()
    leading(lambda: True)
    time.sleep(3600)


SPEC = service(main, {"zookeeper": servers.zookeeper})


@pytest.mark.slow
def test_servers_answer_what_libraries_ask_first() -> None:
    """A wrong response makes the service raise, and the run reports the line."""
    asked = lock_scenario("", []) | {"protocol": {"name": f"{__name__}:SPEC", "nodes": 1}, "duration": "10s"}

    assert any(type(record) is BecameLeader for record in leadersim.run(asked).records)
