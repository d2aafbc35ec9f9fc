"""A leader is killed as soon as it has acknowledged a burst of writes. The next leader counts them.

Three processes run with the default settings and a journal. A relay limits the speed of each link, and
neither drops nor reorders anything. The loss depends on timing, so the script tries several times.
"""

import os
import signal
import socket
import time
from contextlib import suppress
from multiprocessing import Process, Queue
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

from validation.servers.__main__ import HOST, free_port

TRIALS = 10
WRITES = 100
WRITE_BYTES = 10_000
BITS_PER_S = 10e6


def shows_bug() -> bool:
    return any(count_kept_writes() < WRITES for _ in range(TRIALS))


def count_kept_writes() -> int:
    """Run a new cluster, and return how many of the acknowledged writes its second leader has."""
    ports = [free_port() for _ in range(3)]
    names = [start_relay(port) for port in ports]
    counts: Queue[int] = Queue()
    with TemporaryDirectory() as folder:
        processes = [
            Process(target=run_node, args=(port, name, names, Path(folder), counts), daemon=True)
            for port, name in zip(ports, names, strict=True)
        ]
        for process in processes:
            process.start()
        kept = counts.get(timeout=60)
        is_leader_dead = any(process.exitcode == -signal.SIGKILL for process in processes)
        for process in processes:
            process.kill()
            process.join()
    if not is_leader_dead:
        print("the leader changed before it had acknowledged all writes, so this trial does not count")
        return WRITES
    print(f"{WRITES} writes were acknowledged, and the next leader has {kept}")
    return kept


def run_node(port: int, name: str, names: list[str], folder: Path, counts: Queue[int]) -> None:
    """Write and die as the first leader, or count the writes as a later one."""
    store = ReplDict()
    settings = SyncObjConf(journalFile=str(folder / name), bindAddress=f"{HOST}:{port}")
    raft = SyncObj(name, [each for each in names if each != name], settings, consumers=[store])
    while not raft._isLeader():
        time.sleep(0.05)
    try:
        (folder / "first leader").touch(exist_ok=False)
    except FileExistsError:
        store.set("barrier", 0, sync=True)  # this node has now applied all that is committed
        counts.put(len(store) - 1)
        signal.pause()
    time.sleep(1)
    for key in range(1, WRITES + 1):
        store.set(key, os.urandom(WRITE_BYTES // 2).hex(), sync=key == WRITES)
    assert len(store) == WRITES
    os.kill(os.getpid(), signal.SIGKILL)


def start_relay(port: int) -> str:
    """Return an address that forwards slowly to this port."""
    listener = socket.create_server((HOST, 0))

    def accept() -> None:
        while True:
            client = listener.accept()[0]
            try:
                server = socket.create_connection((HOST, port))
            except OSError:
                client.close()
                continue
            for ends in (client, server), (server, client):
                Thread(target=forward, args=ends, daemon=True).start()

    Thread(target=accept, daemon=True).start()
    return f"{HOST}:{listener.getsockname()[1]}"


def forward(source: socket.socket, target: socket.socket) -> None:
    """Copy one direction of a connection at the speed of the link."""
    with suppress(OSError):
        while data := source.recv(8192):
            time.sleep(len(data) * 8 / BITS_PER_S)
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)
