"""A waiter times out, and the request that deletes its znode is lost."""

import struct
import time
from uuid import uuid4

from kazoo.client import KazooClient
from kazoo.exceptions import LockTimeout

from validation.bugs.found.real.proxy import HOST, Proxy

DELETE = struct.pack(">i", 2)  # the opcode, which follows the length and the xid
PATIENCE_S = 25  # more than two session timeouts


def acquires(client: KazooClient, path: str, timeout_s: float) -> bool:
    try:
        return bool(client.Lock(path).acquire(timeout=timeout_s))
    except LockTimeout:
        return False


def shows_bug(port: int) -> bool:
    proxy, path = Proxy(port, "request", lambda data: data[8:12] == DELETE), f"/job-{uuid4().hex}"
    first, second, third = (KazooClient(f"{HOST}:{each}") for each in (port, proxy.port, port))
    for client in first, second, third:
        client.start()
    session = second.client_id
    with first.Lock(path):
        assert not acquires(second, path, 1)
        assert proxy.struck.is_set()
        time.sleep(2)  # the second client reconnects
    left, acquired = len(first.get_children(path)), acquires(third, path, PATIENCE_S)
    assert second.client_id == session
    print(f"znodes left after the release: {left}; a third client got the lock: {acquired}")
    return not acquired
