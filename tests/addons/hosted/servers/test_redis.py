"""The Redis server does not use the redis-py of the service."""

import sys
from pathlib import Path

import pytest

from tests.addons.hosted.servers.support import run_with_store

SERVICE = """
import socket, time
import redis
from leadersim import leading, servers, service

def main():
    connection = socket.create_connection(("redis", 6379))
    connection.sendall(b"*1\\r\\n$4\\r\\nPING\\r\\n")
    answered = connection.recv(99) == b"+PONG\\r\\n" and redis.VERSION == (2, 10, 6)
    leading(lambda: answered)
    time.sleep(3600)

SPEC = service(main, {"redis": servers.redis})
"""


@pytest.mark.slow
def test_server_runs_beside_an_old_redis_py(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Version 2.10 has no `redis.asyncio`, which fakeredis imports."""
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    (tmp_path / "redis.py").write_text("VERSION = (2, 10, 6)\n")
    (tmp_path / "with_an_old_redis.py").write_text(SERVICE)

    assert len(run_with_store("with_an_old_redis:SPEC", duration_s=5, nodes=1).leaderships) == 1
