"""Programs on two nodes that look at their machines. What one returns is recorded as its exit."""

import asyncio
import concurrent.futures
import contextlib
import json
import logging
import logging.config
import os
import platform
import signal
import socket
import ssl
import sys
import threading
import time
import traceback
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import click

from leadersim import leading, node, servers, service

logging.getLogger().addHandler(logging.NullHandler())
sys.modules["an_alias"] = sys.modules[__name__]  # as requests.packages.urllib3 is one
LONG = 1000
CGROUP = Path("/proc/self/cgroup").read_text()


def _accepted() -> socket.socket:
    """Return an end of a connection from n1 to n2, which is established before 1 s."""
    if node() == "n2":
        return socket.create_server(("", 7)).accept()[0]
    time.sleep(0.5)
    return socket.create_connection(("n2", 7))


def configuration() -> Any:
    """Change everything that belongs to a process, and look at it after the other node has done the same."""
    import tabulate

    number = int(node()[1])
    os.environ.setdefault("MY_NAME", node())
    vars(tabulate).setdefault("owner", node())
    logging.config.dictConfig({"version": 1, "loggers": {"urllib3": {"level": 10 * number}}})
    logger = logging.getLogger("created.later")
    logger.addHandler(logging.NullHandler())
    socket.setdefaulttimeout(number)
    sys.path.insert(0, node())
    Path("/tmp/owner").write_text(node())
    time.sleep(1)
    names = os.environ["HOSTNAME"], os.environ["MY_NAME"], platform.node(), vars(tabulate)["owner"]
    files = Path("/etc/hostname").read_text().strip(), Path("/tmp/owner").read_text()
    logs = (
        len(logging.root.handlers),
        len(logger.handlers),
        logging.getLogger("urllib3").level,
        logger.disabled,
    )
    return (
        {*names, *files, sys.path[0]},
        logs,
        socket.getdefaulttimeout(),
        sys.modules["an_alias"].configuration is configuration,
    )


def files() -> Any:
    """Write in four ways at the first start, and return what is left at the second."""
    if Path("/tmp/synced").exists():
        return {path.name: path.read_text() for path in map(Path("/tmp").joinpath, NAMES) if path.exists()}
    kept = [open(f"/tmp/{name}", "w") for name in NAMES[:3]]  # noqa: SIM115
    for file in kept:
        file.write("x")
    kept[0].flush()
    kept[1].flush()
    os.fsync(kept[0])
    Path("/tmp/later").write_text("x")
    time.sleep(LONG)


NAMES = "synced", "flushed", "buffered", "later"


def fsync() -> Any:
    """Return when an fsync that starts at 2 s has finished, and the age of the file then."""
    time.sleep(2)
    with open("/tmp/log", "wb", buffering=0) as file:
        file.write(b"x")
        os.fsync(file)
    return round(time.time() - os.path.getmtime("/tmp/log"))


def data_during_a_pause() -> Any:
    """Let n1 wait for 3 s for what n2 sends at 2 s."""
    peer = _accepted()
    if node() == "n2":
        time.sleep(1.5)
        return peer.send(b"x")
    peer.settimeout(3)
    return peer.recv(1)


def keep_alive() -> Any:
    """Return how long n1's connection lasts, with probes after 4 s and then 3 times every 2 s."""
    peer, started = _accepted(), time.monotonic()
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, node() == "n1")
    for option, value in (socket.TCP_KEEPIDLE, 4), (socket.TCP_KEEPINTVL, 2), (socket.TCP_KEEPCNT, 3):
        peer.setsockopt(socket.IPPROTO_TCP, option, value)
    with contextlib.suppress(TimeoutError):
        peer.recv(1)
    return round(time.monotonic() - started)


def last_words() -> Any:
    """Let n1 send and exit at once."""
    peer = _accepted()
    return (
        sum(peer.send(b"x") for _ in range(20)) if node() == "n1" else len(peer.recv(99, socket.MSG_WAITALL))
    )


def loopback() -> Any:
    """Return the errors of connecting to a port on the loopback interface of this node and of the other."""
    with socket.create_server(("127.0.0.1", 7)):
        time.sleep(1)
        errors = [
            socket.socket().connect_ex((host, 7)) for host in ("localhost", "n2" if node() == "n1" else "n1")
        ]
        time.sleep(1)
    return errors


def tls() -> Any:
    """Let n1 talk TLS, from a thread and from asyncio, to a server that knows nothing of it."""

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(await reader.read(9))
        writer.close()

    async def talk() -> Any:
        if node() == "n2":
            await (await asyncio.start_server(echo, port=443)).serve_forever()
        await asyncio.sleep(1)
        context = ssl.create_default_context()
        with context.wrap_socket(socket.create_connection(("n2", 443)), server_hostname="n2") as sock:
            sock.sendall(b"one")
            first = sock.recv(9)
        reader, writer = await asyncio.open_connection("n2", 443, ssl=context)
        writer.write(b"two")
        return first, await reader.read()

    return asyncio.run(talk())


def ignoring_sigterm() -> None:
    """Run until killed."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    time.sleep(LONG)


def looking_at_the_clock() -> None:
    """Lead for 3 s each, one after the other, by a Boolean that depends on the clock."""
    time.sleep(0 if node() == "n1" else 3.001)
    until = time.monotonic() + 3
    leading(lambda: time.monotonic() < until)
    time.sleep(LONG)


def raising() -> None:
    """Raise in each place that has its own way of losing an exception, and catch some."""

    def fail(error: BaseException) -> None:
        raise error

    async def task(error: BaseException) -> None:
        fail(error)

    async def group() -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(task(ZeroDivisionError("in a group")))

    async def tasks() -> None:
        held = [
            asyncio.create_task(each) for each in (task(KeyError("held")), task(KeyError("awaited")), group())
        ]
        asyncio.get_running_loop().call_soon(fail, TypeError("in a callback"))
        await asyncio.sleep(1)
        await asyncio.gather(held[1], return_exceptions=True)
        await asyncio.sleep(LONG)

    for error in (
        IndexError("in a thread"),
        ConnectionError("of the network"),
        click.UsageError("of a library"),
    ):
        threading.Thread(target=fail, args=(error,)).start()
    pool = concurrent.futures.ThreadPoolExecutor()
    pool.submit(fail, ValueError("in a pool"))
    pool.submit(fail, ValueError("retrieved")).exception()
    asyncio.run(tasks())


def blocked_in_redis() -> Any:
    """Let n1 wait for an element, which n2 pushes at 2 s."""
    from redis import Redis

    redis: Any = Redis("redis")
    if node() == "n1":
        redis.blpop("list")
    time.sleep(2)
    redis.rpush("list", 1)
    return redis.llen("list"), [client["addr"].partition(":")[0] for client in redis.client_list()]


def queueing_in_redis() -> Any:
    """Return which of twelve threads, which block one after the other, get three elements."""
    from redis import Redis

    redis: Any = Redis("redis")
    served: list[int] = []

    def wait(number: int) -> None:
        redis.blpop(node())
        served.append(number)

    for number in range(12):
        threading.Thread(target=wait, args=(number,), daemon=True).start()
        time.sleep(0.1)
    redis.rpush(node(), 1, 2, 3)
    time.sleep(1)
    return sorted(served)


def writing() -> None:
    """Call a function three times."""
    from colorsys import rgb_to_hls

    leading(lambda: True)
    for _ in range(3):
        rgb_to_hls(0, 0, 0)
    time.sleep(LONG)


def importing(module: str, *folders: str) -> None:
    """Import a module, which may be in one of these further folders."""
    sys.path += folders
    __import__(module)


def counting_users(package: str, folder: str) -> int:
    """Return how many nodes have used this copy of a package."""
    importing(package, folder)
    sys.modules[package].users.append(node())
    return len(sys.modules[package].users)


def probing() -> Any:
    """Look at the machine, as libraries do that want to know whether they run in a container."""
    markers = "/.dockerenv", "/run/.containerenv", "/sys/fs/cgroup", "/var/run/secrets/kubernetes.io"
    return {
        "markers": [path for path in markers if os.path.exists(path) or path[1:] in os.listdir("/")],
        "cgroups": {CGROUP, *(Path(f"/proc/{of}/cgroup").read_text() for of in ("self", 1, os.getpid()))},
        "own link": os.readlink("/proc/self") == str(os.getpid()),
        "processors": {os.sysconf("SC_NPROCESSORS_ONLN"), os.cpu_count()},
        "machine": Path("/etc/machine-id").read_text(),
        "boot": Path("/proc/sys/kernel/random/boot_id").read_text(),
    }


def locking_a_file() -> bool:
    """Take filelock's lock, which studies its own process in /proc."""
    from filelock import SoftFileLock

    with SoftFileLock("/tmp/lock") as lock:
        return lock.is_locked


def connecting(host: str, *ports: str) -> None:
    """Connect to each address of a host at once, and without a second attempt."""
    for port in ports:
        for *_, address in socket.getaddrinfo(host, port):
            socket.create_connection((str(address[0]), int(port))).close()


def asking_etcd() -> bool:
    """Return whether etcd has a leader."""
    connection = HTTPConnection("etcd", 2379)
    connection.request("POST", "/v3/maintenance/status", "{}")
    return "leader" in json.load(connection.getresponse())


def echoing() -> None:
    """Reply to one request on each connection, and close it."""
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as client, contextlib.suppress(OSError):
            client.sendall(client.recv(9))


def asking_once(how: str) -> bytes:
    """Send a request, and read until the end of the stream."""

    async def with_streams() -> bytes:
        reader, writer = await asyncio.open_connection("echo", 80)
        writer.write(b"hello")
        return await reader.read()

    if how == "streams":
        return asyncio.run(with_streams())
    connection = socket.create_connection(("echo", 80))
    connection.sendall(b"hello")
    if how == "half-closed":
        connection.shutdown(socket.SHUT_WR)
    return connection.makefile("rb").read()


def logging_errors(leads: str = "") -> None:
    """Log more errors than a result shows, each several times. The programming errors come last."""
    leading(lambda: bool(leads) and node() == "n1")
    logging.warning("no error")
    for attempt in range(5):
        logging.error("attempt %d of %s failed\x1b[2J", attempt, node())
        logging.error("one too many")
        try:
            len(attempt)  # type: ignore[arg-type]
        except TypeError:
            logging.error("in a handler")
        try:
            [].pop()
        except IndexError:
            traceback.print_exc()
    time.sleep(LONG)


def main(program: str = "", argument: str = "") -> None:
    """Run the function `program`."""
    sys.exit(repr(globals()[program](*argument.split())))


SPEC = service(main)
WITH_REDIS = service(main, {"redis": servers.redis})
WITH_ECHO = service(main, {"echo": echoing})
WITH_ETCD = service(main, {"etcd": servers.etcd})
WITH_KUBERNETES = service(main, {"api": servers.kubernetes})
WITH_ZOOKEEPER = service(main, {"zookeeper": servers.zookeeper})
WRITING = service(main, writes=["colorsys:rgb_to_hls"])
MISSPELT = service(main, writes=["colorsys:nothing"])
