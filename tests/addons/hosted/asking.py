"""A service that makes host-dependent calls. It prints their results, which also decide when it leads."""

import _thread
import asyncio
import concurrent.futures
import concurrent.interpreters
import datetime
import hashlib
import io
import logging
import multiprocessing
import os
import platform
import queue
import random
import resource
import secrets
import select
import signal
import socket
import sqlite3
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from time import monotonic as taken_before
from typing import Any

from leadersim import leading, service
from leadersim._addons.hosted import scheduler


class Thing:
    """Hashed by its address."""

    def __init__(self, number: int) -> None:
        self.number = number


def in_a_thread(asked: Callable[[], Any]) -> Any:
    """Return what a thread is told."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return pool.submit(asked).result()


def nothing_comes() -> float:
    """Return when a queue gave up."""
    try:
        return float(queue.Queue[float]().get(timeout=1.25))
    except queue.Empty:
        return time.monotonic()


def notified() -> float:
    """Return when a condition was notified by a timer."""
    condition = threading.Condition()

    def notify() -> None:
        with condition:
            condition.notify()

    threading.Timer(0.5, notify).start()
    with condition:
        condition.wait()
    return time.monotonic()


def own_to_its_thread() -> bool:
    """Return whether another thread sees what this one keeps for itself."""
    local = threading.local()
    local.kept = True
    return bool(in_a_thread(lambda: hasattr(local, "kept")))


def order_of_tasks() -> list[int]:
    """Return the order of a set of tasks, in a loop of its own."""

    async def one(number: int) -> int:
        return number

    async def several() -> list[int]:
        done, _ = await asyncio.wait([asyncio.create_task(one(number)) for number in range(30)])
        return [each.result() for each in done]

    return asyncio.run(several())


PROBED = "/proc/self/cgroup", "/proc/1/cgroup", "/proc/self/mountinfo", "/proc/meminfo", "/etc/mtab"


def wait_busily() -> None:
    """Read the clock for ever."""
    scheduler.SPINS_MAX = 50  # a fixture cannot reach this process
    all(iter(time.time, None))


ANSWERED: dict[str, Callable[[], Any]] = {
    "time": time.time,
    "time_ns": time.time_ns,
    "monotonic": time.monotonic,
    "taken before": taken_before,
    "perf_counter": time.perf_counter,
    "process_time": time.process_time,
    "thread_time": time.thread_time,
    "clock_gettime": lambda: time.clock_gettime(time.CLOCK_MONOTONIC),
    "os.times": os.times,
    "localtime": time.localtime,
    "strftime": lambda: time.strftime("%H:%M:%S"),
    "ctime": time.ctime,
    "datetime.now": datetime.datetime.now,
    "datetime.now in UTC": lambda: datetime.datetime.now(datetime.UTC),
    "date.today": datetime.date.today,
    "time of a log record": lambda: logging.LogRecord("a", 1, "b", 2, "c", (), None).created,
    "time.sleep": lambda: time.sleep(0.75),
    "random": random.random,
    "random.Random": lambda: random.Random().random(),
    "random.SystemRandom": lambda: random.SystemRandom().random(),
    "random.sample": lambda: random.sample(range(100), 20),
    "os.urandom": lambda: os.urandom(8),
    "secrets": secrets.token_hex,
    "ssl.RAND_bytes": lambda: ssl.RAND_bytes(8),
    "uuid1": uuid.uuid1,
    "uuid4": uuid.uuid4,
    "uuid6": uuid.uuid6,
    "uuid7": uuid.uuid7,
    "uuid8": uuid.uuid8,
    "random.binomialvariate": lambda: random.binomialvariate(10**6),
    "uuid.getnode": uuid.getnode,
    "hash of a text": lambda: hash("leader"),
    "set of texts": lambda: list({"a", "b", "c", "d", "e", "f", "g"}),
    # Addresses are not randomised. Those on the heap still move with the size of the environment.
    "id": lambda: id(object),
    "set of objects": lambda: [thing.number for thing in {Thing(number) for number in range(50)}],
    "set of tasks": order_of_tasks,
    "getrusage": lambda: resource.getrusage(resource.RUSAGE_SELF),
    "getpid": os.getpid,
    "getppid": os.getppid,
    "gethostname": socket.gethostname,
    "getfqdn": socket.getfqdn,
    "uname": os.uname,
    "platform.node": platform.node,
    "getaddrinfo": lambda: socket.getaddrinfo("n1", 80),
    "gethostbyname": lambda: socket.gethostbyname("localhost"),
    "cpu_count": os.cpu_count,
    "process_cpu_count": os.process_cpu_count,
    "processors of multiprocessing": multiprocessing.cpu_count,
    "getloadavg": os.getloadavg,
    "tempfile": tempfile.mkdtemp,
    "stat of /sys": lambda: os.path.exists("/sys/fs/cgroup"),
    "the files of the machine": lambda: [Path(path).read_bytes() for path in PROBED],
    "get_ident": threading.get_ident,
    "a thread pool": lambda: in_a_thread(time.monotonic),
    "threading.local": own_to_its_thread,
    "threading.Condition": notified,
    "queue.get": nothing_comes,
}

REFUSED: dict[str, Callable[[], Any]] = {
    "subprocess": lambda: subprocess.run(["true"], check=True),
    "os.system": lambda: os.system("true"),
    "os.fork": os.fork,
    "the target of a thread": lambda: in_a_thread(_thread.interrupt_main),
    "multiprocessing": lambda: multiprocessing.Process(target=print).start(),
    "a process pool": lambda: concurrent.futures.ProcessPoolExecutor().submit(print),
    "a subinterpreter": lambda: concurrent.interpreters.create(),
    "a pool of interpreters": lambda: concurrent.futures.InterpreterPoolExecutor().submit(abs, 1).result(),
    "a thread of _thread": lambda: _thread.start_joinable_thread(int),
    "the mode of lazy imports": lambda: sys.set_lazy_imports("normal"),
    "a timerfd": lambda: os.timerfd_create(time.CLOCK_MONOTONIC),
    "a terminal": lambda: os.posix_openpt(os.O_RDONLY),
    # The real calls would do nothing with these arguments.
    "setting a clock": lambda: time.clock_settime(time.CLOCK_MONOTONIC, 0),
    "os.unshare": lambda: os.unshare(0),
    "os.kill": lambda: os.kill(1, signal.SIGTERM),
    "a write past the simulated files": lambda: io.FileIO("kept", "w"),
    "os.symlink": lambda: Path("kept").symlink_to("elsewhere"),
    "sqlite3": lambda: sqlite3.connect("kept"),
    "a socket option": lambda: socket.socket().setsockopt(socket.IPPROTO_TCP, socket.TCP_SYNCNT, 1),
    "select on a file": lambda: select.select([0], [], []),
    "/proc": lambda: Path("/proc/uptime").read_text(),
    "stat of a process": lambda: os.stat("/proc/2"),
    "a link in /proc": lambda: os.readlink("/proc/self/exe"),
    "busy waiting": wait_busily,
    "processes": lambda: os.listdir("/proc"),
    "/dev/urandom": lambda: Path("/dev/urandom").read_bytes(),
    "a host outside": lambda: socket.getaddrinfo("example.org", 80),
    "a Unix socket": lambda: socket.socket(socket.AF_UNIX),
    "edge-triggered epoll": lambda: select.epoll().register(socket.socket(), select.EPOLLET),
    "setitimer": lambda: signal.setitimer(signal.ITIMER_VIRTUAL, 1),
}


def ask(refused: str = "") -> None:
    """Ask everything that is answered, or one thing that is refused, and swallow the refusal."""
    told = hashlib.md5(usedforsecurity=False)
    if refused:
        try:
            REFUSED[refused]()
        except Exception:
            leading(lambda: True)
    for name, asked in ({} if refused else ANSWERED).items():
        print(name, "|", answer := asked())
        told.update(str(answer).encode())
    time.sleep(int(told.hexdigest()[:6], 16) / 1e6)
    leading(lambda: True)
    threading.Event().wait()


SPEC = service(ask)
