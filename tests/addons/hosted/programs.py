"""Small programs that `test_like_cpython.py` runs both as a real process and hosted.

What they `say` must not depend on the speed of the computer. One that says "stop me" gets SIGTERM, and one
that says "pause me" is paused for longer than its timeouts.
"""

# mypy: disable-error-code="func-returns-value, misc"

import asyncio
import atexit
import concurrent.futures
import contextlib
import contextvars
import copy
import ctypes
import datetime
import errno
import fcntl
import functools
import logging
import os
import pickle
import queue
import select
import shutil
import signal
import socket
import sqlite3
import struct
import sys
import tempfile
import threading
import time
import typing
import uuid
import warnings
import weakref
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

lazy from tests.addons.hosted.lazily import missing
lazy from tests.addons.hosted.lazily.slow import VALUE

PROGRAMS: dict[str, Callable[[], Any]] = {}
MOMENT, LONG = 0.1, 600
SO_ATTACH_FILTER = 26


def program(function: Callable[[], Any]) -> Callable[[], Any]:
    PROGRAMS[function.__name__] = function
    return function


def say(*values: Any) -> None:
    os.write(1, f"said: {' '.join(map(str, values))}\n".encode())


def attempt(function: Callable[..., Any], *arguments: Any) -> None:
    """Say the result of a call, or its error."""
    try:
        say(repr(function(*arguments)))
    except Exception as error:
        say(type(error).__name__, errno.errorcode.get(getattr(error, "errno", None) or 0))


def spawn(function: Callable[[], Any], daemon: bool = False) -> threading.Thread:
    thread = threading.Thread(target=function, daemon=daemon)
    thread.start()
    return thread


def later(function: Callable[..., Any], *arguments: Any) -> None:
    threading.Timer(MOMENT, function, arguments).start()


def connected() -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return socket.create_connection(listener.getsockname()), listener.accept()[0]


def silence(peer: Any) -> None:
    """Drop every packet for a socket, as if its machine had died."""
    if hasattr(peer, "_end"):
        type(peer._end.stack.host._node).transmit = lambda *_: None  # only in the fork of this run
    else:
        drop = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # the BPF program "return 0"
        peer.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HL", 1, ctypes.addressof(drop)))


def until_reset(sock: socket.socket) -> None:
    poller = select.poll()
    poller.register(sock, select.POLLHUP)
    poller.poll()


# Signals ----------------------------------------------------------------------------------------


@program
def sigterm_kills_without_cleanup() -> None:
    atexit.register(say, "atexit")
    try:
        say("stop me")
        time.sleep(LONG)
    finally:
        say("finally")


@program
def handler_runs_in_the_main_thread_and_the_wait_continues() -> None:
    handled = threading.Event()

    def handler(number: int, frame: Any) -> None:
        say(number, threading.current_thread().name, frame is not None)
        time.sleep(MOMENT)
        later(handled.set)

    say(signal.signal(signal.SIGTERM, handler), signal.getsignal(signal.SIGTERM) is handler)
    say("stop me")
    say(handled.wait(LONG))


@program
def handler_that_exits_unwinds_a_blocked_acquire() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(3))
    atexit.register(say, "atexit")
    lock = threading.Lock()
    lock.acquire()
    try:
        say("stop me")
        lock.acquire()
    finally:
        lock.release()
        say("locked", lock.locked())


@program
def handler_runs_after_main_has_returned() -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    spawn(lambda: (threading.main_thread().join(), say("stop me"), say(stopping.wait(LONG))))


@program
def event_loop_handles_sigterm() -> None:
    async def main() -> None:
        stopping = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
        say("stop me")
        say(await stopping.wait())

    asyncio.run(main())
    say(signal.getsignal(signal.SIGTERM))


@program
def plain_handler_exits_from_an_event_loop() -> None:
    async def main() -> None:
        try:
            say("stop me")
            await asyncio.sleep(LONG)
        finally:
            say("finally")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    asyncio.run(main())


@program
def signals_to_itself() -> None:
    spawn(lambda: attempt(signal.signal, signal.SIGTERM, print)).join()
    attempt(signal.signal, signal.SIGKILL, print)
    signal.signal(signal.SIGUSR1, lambda *_: say("handled"))
    signal.raise_signal(signal.SIGUSR1)
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    os.kill(os.getpid(), signal.SIGHUP)
    try:
        later(os.kill, os.getpid(), signal.SIGINT)
        time.sleep(LONG)
    except KeyboardInterrupt:
        say("interrupted")
    os.kill(os.getpid(), signal.SIGTERM)
    say("survived")


@program
def alarm_interrupts_recv() -> None:
    def expire(*_: Any) -> None:
        raise TimeoutError

    near, _far = connected()
    signal.signal(signal.SIGALRM, expire)
    say(signal.alarm(LONG), signal.alarm(0) > 0)
    signal.setitimer(signal.ITIMER_REAL, 5 * MOMENT)
    attempt(near.recv, 1)


# Exits, threads and exceptions ------------------------------------------------------------------


@program
def exit_waits_for_threads_and_then_runs_exit_functions() -> None:
    atexit.register(say, "registered first")
    atexit.register(say, "registered last")
    atexit.unregister(atexit.register(lambda: say("unregistered")))
    spawn(lambda: time.sleep(LONG), daemon=True)
    spawn(
        lambda: (
            threading.main_thread().join(),
            say(threading.main_thread().is_alive()),
            later(say, "grandchild"),
        )
    )
    sys.exit(4)


@program
def exit_with_a_message() -> None:
    sys.exit("no lease")


@program
def os_exit_in_a_thread_skips_everything() -> None:
    atexit.register(say, "atexit")
    later(os._exit, 5)
    try:
        time.sleep(LONG)
    finally:
        say("finally")


@program
def sys_exit_in_a_thread_ends_only_the_thread() -> None:
    spawn(sys.exit).join()
    say("alive")


@program
def exceptions_reach_the_hooks() -> None:
    threading.excepthook = lambda hooked: say("thread", hooked.exc_type.__name__)
    sys.excepthook = lambda kind, *_: say("main", kind.__name__)
    spawn(lambda: [][0]).join()
    spawn(lambda: (threading.main_thread().join(), say("outlived main")))
    raise KeyError(1)


@program
def exceptions_of_tasks_and_callbacks_reach_the_handler() -> None:
    async def fail() -> None:
        raise KeyError(1)

    async def main() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: say(repr(context["exception"])))
        loop.call_soon(lambda: [][0])
        await asyncio.sleep(MOMENT)
        loop.create_task(fail())  # noqa: RUF006
        await asyncio.sleep(MOMENT)
        say(await asyncio.gather(fail(), return_exceptions=True))

    asyncio.run(main())


@program
def threads_know_themselves() -> None:
    thread = threading.Thread(target=lambda: say(thread.ident == threading.get_ident(), thread.daemon))
    attempt(thread.join)
    say(thread.name, thread.ident)
    thread.start()
    thread.join()
    attempt(thread.start)
    say([each.name for each in threading.enumerate()])


@program
def executor_finishes_its_queue_at_exit() -> None:
    pool = concurrent.futures.ThreadPoolExecutor(1)
    attempt(pool.submit(lambda: [][0]).result)
    atexit.register(attempt, pool.submit, print)
    for number in range(2):
        pool.submit(lambda n: (time.sleep(MOMENT), say(n)), number)


@program
def thread_pool_of_multiprocessing() -> None:
    from multiprocessing.pool import ThreadPool

    pool = ThreadPool(2)
    say(pool.map(abs, [-1, -2, -3]))
    pool.close()
    pool.join()
    say("joined")


@program
def timed_waits_expire_during_a_pause() -> None:
    near, _far = connected()
    near.settimeout(3 * MOMENT)
    event, lock, results = threading.Event(), threading.Lock(), {}
    lock.acquire()

    def receive() -> Any:
        with contextlib.suppress(TimeoutError):
            return near.recv(1)

    waits: dict[str, Callable[[], Any]] = {
        "sleep": lambda: time.sleep(2 * MOMENT),
        "set": lambda: (time.sleep(2 * MOMENT), event.set()),
        "event": lambda: event.wait(3 * MOMENT) in (True, False),  # a race, but never an exception
        "lock": lambda: lock.acquire(timeout=3 * MOMENT),
        "recv": receive,
        "select": lambda: select.select([near], [], [], 3 * MOMENT),
    }
    threads = [spawn(lambda name=name: results.update({name: waits[name]()})) for name in waits]
    say("pause me")
    attempt(queue.Queue().get, True, 3 * MOMENT)
    for thread in threads:
        thread.join()
    say(sorted(results.items()))


# Sockets ----------------------------------------------------------------------------------------


@program
def shutdown_wakes_recv_and_accept() -> None:
    near, far = connected()
    later(near.shutdown, socket.SHUT_RDWR)
    attempt(near.recv, 1)
    attempt(far.recv, 1)
    listener = socket.create_server(("127.0.0.1", 0))
    later(listener.shutdown, socket.SHUT_RDWR)
    attempt(listener.accept)
    attempt(socket.socket().shutdown, socket.SHUT_RDWR)


@program
def half_closed_connection_still_receives() -> None:
    for near, far in (connected(), socket.socketpair()):
        near.sendall(b"question")
        near.shutdown(socket.SHUT_WR)
        attempt(near.send, b"more")
        say(far.recv(99, socket.MSG_WAITALL))
        far.sendall(b"answer")
        far.close()
        say(near.recv(99), near.recv(99))


@program
def closed_and_reset_connections() -> None:
    near, far = connected()
    del far  # the last reference closes it
    attempt(near.recv, 1)
    attempt(near.send, b"first")
    until_reset(near)
    attempt(near.send, b"second")
    near, far = connected()
    near.send(b"unread")
    far.recv(1, socket.MSG_PEEK)
    far.close()
    attempt(near.recv, 1)
    near, far = connected()
    far.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    far.close()
    attempt(near.recv, 1)
    attempt(far.recv, 1)


@program
def socket_errors_and_timeouts() -> None:
    unused = socket.socket()
    unused.bind(("127.0.0.1", 0))
    attempt(socket.create_connection, unused.getsockname())
    attempt(socket.socket().bind, unused.getsockname())
    attempt(unused.recv, 1)
    near, _far = connected()
    say(near.getpeername()[0], near.getsockopt(socket.SOL_SOCKET, socket.SO_TYPE))
    attempt(near.recv, 1, socket.MSG_DONTWAIT)
    near.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 50_000))
    attempt(near.recv, 1)
    attempt(near.dup().send, b"through a copy")
    socket.setdefaulttimeout(MOMENT)
    say(socket.socket().gettimeout())


def _keeping_alive() -> tuple[socket.socket, socket.socket]:
    near, far = connected()
    near.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
        near.setsockopt(socket.IPPROTO_TCP, option, 1)
    near.settimeout(3.5)
    return near, far


@program
def keep_alive_spares_an_idle_connection() -> None:
    near, _far = _keeping_alive()
    attempt(near.recv, 1)


@program
def keep_alive_ends_a_dead_connection() -> None:
    near, far = _keeping_alive()
    silence(far)
    attempt(near.recv, 1)
    attempt(near.send, b"x")


@program
def user_timeout_replaces_the_number_of_probes() -> None:
    near, far = _keeping_alive()
    near.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 60_000)
    silence(far)
    attempt(near.recv, 1)


@program
def user_timeout_ends_unacknowledged_data() -> None:
    near, far = connected()
    near.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500)
    near.settimeout(10)
    silence(far)
    near.send(b"x")
    attempt(near.recv, 1)


@program
def pipe_wakes_select() -> None:
    reading, writing = os.pipe()
    os.set_blocking(reading, False)
    attempt(os.read, reading, 1)
    later(os.write, writing, b"x")
    say(select.select([reading], [], [])[0] == [reading], os.read(reading, 9))
    with select.epoll() as poller:
        poller.register(reading, select.EPOLLIN)
        say(poller.poll(MOMENT), os.write(writing, b"y"), poller.poll()[0][1], os.read(reading, 9))
    os.close(writing)
    say(os.read(reading, 9))


# Files and the rest -----------------------------------------------------------------------------


@contextlib.contextmanager
def _in_a_new_folder() -> Iterator[None]:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        yield
    say(os.path.exists(folder))


@program
def files_and_folders() -> None:
    with _in_a_new_folder():
        Path("a/b").mkdir(parents=True)
        Path("a/b/state").write_text("one")
        with open("a/b/state", "a+") as file:
            file.write(" two")
            say(Path("a/b/state").read_text(), file.seek(0), file.read(), os.fstat(file.fileno()).st_size)
            os.fsync(file)
        shutil.copy2("a/b/state", "a/copy")
        os.replace("a/b", "c")
        os.link("a/copy", "link")
        os.utime("link", (5, 7))
        say(os.stat("a/copy").st_nlink, os.path.getmtime("a/copy"), sorted(map(str, Path().rglob("*"))))
        for function, *arguments in (
            (open, "a/b/state"), (open, "link", "x"), (open, "c", "w"), (open, "nowhere/new", "w"),
            (os.mkdir, "c"), (os.rmdir, "c"), (os.remove, "c"), (os.listdir, "link"), (os.rename, "a", "c"),
            (os.rename, "link", "c"), (os.stat, "link/below"), (os.remove, "link"), (os.remove, "link"),
        ):  # fmt: skip
            attempt(function, *arguments)
        with tempfile.NamedTemporaryFile("w+", dir=".") as named, tempfile.TemporaryFile(dir=".") as unnamed:
            say(named.write("x"), unnamed.write(b"y"), len(os.listdir()))


@program
def file_locks_exclude_each_other() -> None:
    with _in_a_new_folder(), open("lock", "w") as first, open("lock") as second:
        fcntl.flock(first, fcntl.LOCK_EX)
        attempt(fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB)
        later(first.close)
        attempt(fcntl.flock, second, fcntl.LOCK_EX)


@program
def time_zone_follows_the_environment() -> None:
    os.environ["TZ"] = "XYZ+6"
    time.tzset()
    now = datetime.datetime.now()
    say(abs(now.timestamp() - time.time()) < 60, now.astimezone().utcoffset(), time.localtime(0).tm_hour)


@program
def time_passes_in_a_loop_that_reads_the_clock() -> None:
    started = time.monotonic()
    while time.monotonic() < started + MOMENT / 10:
        pass
    say(time.monotonic() != time.monotonic())


@program
def replaced_functions_behave_like_those_in_c() -> None:
    class Lease:
        clock, new_lock = time.monotonic, threading.Lock

    @typing.runtime_checkable
    class Named(typing.Protocol):
        name: str

    import wave  # noqa: F401  any import gives new classes their stable hashes

    say(Lease().new_lock().locked(), sys.__stderr__ is sys.stderr)
    logging.Formatter.converter = time.gmtime
    say(Lease().clock() > 0, copy.deepcopy(time.time) is time.time, functools.partial(time.sleep, 0)())
    say(isinstance(type("Unhashable", (), {"name": "", "__hash__": None})(), Named))
    say(len(logging.Formatter().formatTime(logging.makeLogRecord({}))))


@program
def dates_are_of_the_real_classes() -> None:
    class Moment(datetime.datetime):
        pass

    now, today = datetime.datetime.now(datetime.UTC), datetime.date.today()
    say(type(now) is datetime.datetime, type(today) is datetime.date, type(datetime.datetime) is type)
    say(type(Moment.now()).__name__, type(Moment.today()).__name__, isinstance(now, Moment))
    say(abs(Moment.today().timestamp() - time.time()) < 60, abs(today - now.date()).days <= 1)
    say(pickle.loads(pickle.dumps(datetime.datetime.now))().year - now.year)
    say(abs((uuid.uuid1().time - 0x01B21DD213814000) / 1e7 - time.time()) < 60, uuid.uuid1(node=7).node)
    say(sqlite3.connect(":memory:").execute("select typeof(?)", [now]).fetchone())


@program
def finalizers_run_at_exit() -> None:
    atexit.register(say, "registered first")
    weakref.finalize(say, say, "older")
    atexit.register(say, "registered last")
    weakref.finalize(say, lambda: weakref.finalize(say, say, "created at exit"))
    weakref.finalize(say, say, "not at exit").atexit = False
    weakref.finalize(say, say, "detached").detach()
    weakref.finalize(say, say, "called")()
    weakref.finalize(say, say, "newer")


@program
def a_process_can_look_at_itself() -> None:
    def parked() -> None:
        time.sleep(MOMENT * 5)

    signal.signal(signal.SIGALRM, lambda _, frame: say(frame and frame.f_code.co_name))
    thread = spawn(parked)
    signal.setitimer(signal.ITIMER_REAL, MOMENT)
    time.sleep(MOMENT * 2)
    frames = sys._current_frames()
    say(len(frames), [frames[each or 0].f_code.co_name for each in (threading.get_ident(), thread.ident)])
    say(threading.get_native_id() == threading.main_thread().native_id == os.getpid() != thread.native_id)
    say(0 < logging.makeLogRecord({}).relativeCreated < 60_000)


# What Python 3.13 to 3.15 added or changed ------------------------------------------------------


@program
def get_event_loop_creates_no_loop() -> None:
    attempt(asyncio.get_event_loop)
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    say(asyncio.get_event_loop() is loop, loop.run_until_complete(asyncio.sleep(MOMENT, "slept")))
    spawn(lambda: attempt(asyncio.get_event_loop)).join()
    spawn(lambda: asyncio.run(asyncio.sleep(0))).join()
    say(asyncio.get_event_loop() is loop)
    attempt(asyncio.set_event_loop, "no loop")
    asyncio.run(asyncio.sleep(0))
    attempt(asyncio.get_event_loop)
    asyncio.run(asyncio.sleep(MOMENT), loop_factory=asyncio.EventLoop)


@program
def own_policy_decides_about_event_loops() -> None:
    warnings.simplefilter("ignore", DeprecationWarning)

    class OnDemand(asyncio.DefaultEventLoopPolicy):
        def get_event_loop(self) -> Any:
            return self.new_event_loop()

    asyncio.set_event_loop_policy(OnDemand())
    say(asyncio.get_event_loop().run_until_complete(asyncio.sleep(MOMENT, "slept")))
    asyncio.set_event_loop_policy(None)
    attempt(asyncio.get_event_loop)


@program
def thread_runs_in_the_given_context() -> None:
    name = contextvars.ContextVar("name", default="unset")
    name.set("of main")
    context = contextvars.copy_context()

    def work() -> None:
        say(name.get())
        time.sleep(MOMENT)
        name.set("of the thread")

    for given in (None, context):
        thread = threading.Thread(target=work, context=given)
        thread.start()
        thread.join()
    say(name.get(), context[name])


@program
def threads_wait_for_one_lazy_import() -> None:
    for thread in [spawn(lambda: attempt(lambda: VALUE)) for _ in range(3)]:
        thread.join()
    attempt(lambda: missing)


LOCK_OF_THE_MODULE = threading.Lock()


@program
def lock_is_a_class() -> None:
    reentrant = threading.RLock()
    say(isinstance(threading.Lock(), threading.Lock), isinstance(LOCK_OF_THE_MODULE, threading.Lock))
    say(isinstance(reentrant, threading.Lock | None), reentrant.locked())
    with reentrant:
        say(reentrant.locked())


@program
def threads_share_an_iterator() -> None:
    def count() -> Iterator[int]:
        for number in range(4):
            time.sleep(MOMENT / 10)
            yield number

    numbers = threading.serialize_iterator(count())
    taken: list[int] = []
    for thread in [spawn(lambda: taken.extend(numbers)) for _ in range(2)]:
        thread.join()
    say(sorted(taken))


@program
def shutdown_of_a_queue_wakes_its_readers() -> None:
    async def main() -> None:
        jobs: asyncio.Queue[int] = asyncio.Queue()
        asyncio.get_running_loop().call_later(MOMENT, jobs.shutdown)
        await jobs.get()

    jobs: queue.Queue[int] = queue.Queue()
    later(jobs.shutdown)
    attempt(jobs.get)
    attempt(jobs.put, 1)
    attempt(asyncio.run, main())


@program
def executor_maps_with_a_buffer() -> None:
    numbers = iter(range(100))
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        results = pool.map(abs, numbers, buffersize=3)
        say(next(results), next(results), next(numbers))


@program
def tasks_start_eagerly_and_know_who_awaits_them() -> None:
    async def work(name: str, seconds: float) -> str:
        say("started", name)
        time.sleep(MOMENT / 10)
        await asyncio.sleep(seconds)
        say(name, "is awaited by", len(asyncio.capture_call_graph().awaited_by))
        return name

    async def main() -> None:
        first = asyncio.create_task(work("first", 3 * MOMENT), eager_start=True)
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
        second = asyncio.create_task(work("second", 0))
        say(isinstance(second, asyncio.Task), len(asyncio.all_tasks()))
        async for task in asyncio.as_completed([first, second]):
            say(task.result(), task is first)
        async with asyncio.TaskGroup() as group:
            group.create_task(work("cancelled", LONG))
            group.cancel()
        say("left the group")

    asyncio.run(main())


@program
def server_closes_its_clients() -> None:
    async def main() -> None:
        accepted: asyncio.Queue[Any] = asyncio.Queue()
        server = await asyncio.start_server(lambda _, writer: accepted.put_nowait(writer), "127.0.0.1", 0)
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        kept = await accepted.get()
        server.close()
        server.close_clients()
        await server.wait_closed()
        say(await reader.read(), kept.is_closing())
        writer.close()

    asyncio.run(main())


@program
def new_uuids_follow_the_clock() -> None:
    for make in (uuid.uuid6, uuid.uuid7):
        made = [make() for _ in range(50)]
        say(made[0].version, made == sorted(set(made)))
    say(abs(uuid.uuid7().time / 1e3 - time.time()) < 60, uuid.uuid8() != uuid.uuid8())
    say(abs((uuid.uuid6().time - 0x01B21DD213814000) / 1e7 - time.time()) < 60)


@program
def readinto_waits_for_a_pipe() -> None:
    reading, writing = os.pipe()
    buffer = bytearray(4)
    later(os.write, writing, b"xy")
    attempt(os.readinto, reading, buffer)
    os.set_blocking(reading, False)
    attempt(os.readinto, reading, buffer)
    say(buffer)


@program
def paths_copy_and_move() -> None:
    with _in_a_new_folder():
        Path("a").mkdir()
        Path("a/state").write_text("one")
        Path("a").copy("b", preserve_metadata=True)
        Path("b/state").move_into(".")
        say(Path("state").read_text(), Path("state").info.is_file(), Path("b/state").info.exists())
        say(sorted((str(folder), sorted(names), files) for folder, names, files in Path().walk()))


@program
def environment_is_reloaded() -> None:
    before = dict(os.environ)
    os.putenv("ONLY_IN_C", "1")
    os.reload_environ()
    say(os.environ.pop("ONLY_IN_C"), dict(os.environ) == before)
    os.environ.clear()
    os.reload_environ()
    say(dict(os.environ))


if __name__ == "__main__":
    sys.path.append(str(Path(__file__).parents[3]))  # for the lazy imports
    PROGRAMS[sys.argv[1]]()
