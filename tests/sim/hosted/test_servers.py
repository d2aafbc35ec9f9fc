"""Requests that client libraries send to the servers in addition to those of their election recipes."""

from __future__ import annotations

import json
import socket
import sys
import time
from http.client import HTTPConnection
from pathlib import Path

import pytest
from redis import Redis
from redis.exceptions import ResponseError

import leadersim
from leadersim import leading, servers, service
from sim.errors import UserError
from sim.trace.records import Led
from tests.sim.hosted.test_locks import scenario

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


def ask_redis() -> None:
    """tooz looks at the version. A script may define nothing for the next one, as in a real server."""
    client = Redis("redis")
    assert client.info()["redis_version"] == "7.4.0"
    with pytest.raises(ResponseError):
        client.eval("shared = 1", 0)
    assert client.eval("return KEYS[1]", 1, "key") == b"key"


def ask_zookeeper() -> None:
    """aiozk asks each server for its version, until that closes the connection."""
    time.sleep(5)  # until they have a leader
    with socket.create_connection(("zookeeper", 2181)) as connection:
        connection.sendall(b"srvr")
        assert connection.makefile().read().startswith("Zookeeper version: 3.8.")


def ask_kubernetes() -> None:
    """lightkube and pykube patch objects: what the patch does not name stays, and null removes."""
    connection = HTTPConnection("kubernetes", 8080)

    def answer(method: str, path: str, body: object) -> dict[str, object]:
        connection.request(method, path, json.dumps(body))
        found: dict[str, object] = json.load(connection.getresponse())
        return found

    lease = {"metadata": {"name": "a"}, "spec": {"holder": "n1", "transitions": 1, "old": True}}
    answer("POST", LEASES, lease)
    patched = answer("PATCH", f"{LEASES}/a", {"spec": {"transitions": 2, "old": None}})
    assert patched["spec"] == {"holder": "n1", "transitions": 2}


def main() -> None:
    """Lead if every answer was right."""
    ask_redis()
    ask_kubernetes()
    ask_zookeeper()
    leading(lambda: True)
    time.sleep(3600)


SPEC = service(
    main, {"redis": servers.redis, "zookeeper": servers.zookeeper, "kubernetes": servers.kubernetes}
)


def test_servers_answer_what_libraries_ask_first() -> None:
    """A wrong response makes the service raise, and the run reports the line."""
    asked = scenario("", []) | {"protocol": {"name": f"{__name__}:SPEC", "nodes": 1}, "duration": "10s"}

    assert any(type(record) is Led for record in leadersim.run(asked).records)


def test_library_whose_sockets_are_in_c_is_refused_by_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise it would reach the real network, or block on it forever."""
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    (tmp_path / "psycopg2").mkdir()
    (tmp_path / "psycopg2" / "__init__.py").write_text("import psycopg2._psycopg\n")
    (tmp_path / "psycopg2" / "_psycopg.py").touch()
    (tmp_path / "with_a_database.py").write_text(
        "import psycopg2\nfrom tests.sim.hosted.lock import THREAD\n"
    )

    with pytest.raises(UserError, match=r"psycopg2._psycopg is not simulated.* in C \(called at .*; use a"):
        leadersim.run(scenario("", []) | {"protocol": {"name": "with_a_database:THREAD"}})
