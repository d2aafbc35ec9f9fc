"""Small locks on Redis: one that is correct, and variants of it with a planted bug."""

import logging
import os
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress

from leadersim import leading, node, report_exception, servers, service

LEASE = 2


def ask(*words: object) -> bytes:
    """Send one command on a new connection, and return its reply. Nothing is retried."""
    with socket.create_connection(("redis", 6379), timeout=1) as connection:
        parts = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
        connection.sendall(f"*{len(words)}\r\n{parts}".encode())
        return connection.recv(100).strip()


def acquire() -> bool:
    return ask("SET", "lock", node(), "NX", "EX", LEASE) == b"+OK"


def acquire_in_two_steps() -> bool:
    """If the client fails between the two commands, the lock never expires."""
    return ask("SETNX", "lock", node()) == b":1" and ask("EXPIRE", "lock", LEASE) == b":1"


def take_turns(
    take: Callable[[], bool],
    failed: Callable[[OSError], object] = report_exception,
    has_deadline: bool = True,
) -> None:
    """Hold the lock for a second at a time, and let it expire."""
    until = 0.0
    if has_deadline:
        leading(until=lambda: until)
    else:
        leading(lambda: bool(until))
    time.sleep(0.1 if node() == "n1" else 0.5)  # so that the others ask while n1 leads
    while True:
        asked = time.monotonic()
        try:
            until = asked + LEASE if take() else 0.0
        except OSError as error:
            until = asked + LEASE if failed(error) else 0.0
        time.sleep(1)
        until = 0.0
        time.sleep(0.3)


def correct() -> None:
    take_turns(acquire)


def without_deadline() -> None:
    take_turns(acquire, has_deadline=False)


def hopeful() -> None:
    """Assume that an attempt which has failed has taken the lock."""
    take_turns(acquire, lambda error: True)


def two_bugs() -> None:
    """Acquire in two steps, and have a mistake in the handling of errors."""

    def log(error: OSError) -> None:
        try:
            print(error.message)  # type: ignore[attr-defined]
        except AttributeError as mistake:
            report_exception(mistake)

    take_turns(acquire_in_two_steps, log)


def complaining() -> None:
    """Acquire in two steps, and log the errors."""
    take_turns(acquire_in_two_steps, lambda error: logging.error("no lock"))


def without_expiry() -> None:
    take_turns(lambda: ask("SET", "lock", node(), "NX") == b"+OK")


def without_expiry_but_connected() -> None:
    """Keep a connection that is never used, as a pool does."""
    with socket.create_connection(("redis", 6379)):
        without_expiry()


def counting_from_the_reply() -> None:
    """Count the lease from when the reply is read, which a pause may delay beyond its end."""
    until = 0.0
    leading(until=lambda: until)
    while True:
        with suppress(OSError):
            if acquire():
                until = time.monotonic() + LEASE - 0.1
        time.sleep(0.3)


def alerting() -> None:
    """Make a call that is not simulated when a request fails."""
    take_turns(acquire, lambda error: subprocess.run(["alert"], check=False))


def repairing() -> None:
    """Make a call that is not simulated when starting after a crash."""
    if os.path.exists("started"):
        subprocess.run(["repair"], check=False)
    with open("started", "w", encoding="utf-8"):
        pass
    correct()


def _leading_after(statement: str) -> None:
    """Lead until a deadline, whatever a statement returns."""
    import psycopg

    time.sleep(0.2 if node() == "n1" else 2)
    with psycopg.connect("host=postgres user=app", autocommit=True) as connection:
        connection.execute(statement)
        until = time.monotonic() + 5
        leading(until=lambda: until)
        time.sleep(60)


def with_advisory_lock() -> None:
    _leading_after("SELECT pg_try_advisory_lock(1)")


def without_advisory_lock() -> None:
    _leading_after("SELECT 1")


def waiting_in_vain() -> None:
    """Wait without a timeout for a reply that takes two seconds, and then lead."""
    time.sleep(0.1)
    with socket.create_connection(("redis", 6379)) as connection:
        connection.sendall(b"*3\r\n$5\r\nBLPOP\r\n$1\r\nk\r\n$1\r\n2\r\n")
        connection.recv(100)
    leading(lambda: True)
    time.sleep(60)


def counting() -> None:
    """Send two increments, and lead in the term that is one more than the server has counted."""
    time.sleep(0.1)
    for key in ("other", "count", "count"):
        try:
            ask("INCR", key)
        except OSError as error:
            report_exception(error)
    time.sleep(0.5)
    count = int(ask("INCR", "count")[1:])
    leading(token=lambda: count)
    time.sleep(60)


REDIS = {"redis": servers.redis}
CORRECT = service(correct, REDIS, lease=LEASE)
FORGETFUL = service(correct, REDIS, lease=LEASE, tolerates=["reset", "restart"])
WITHOUT_DEADLINE = service(without_deadline, REDIS, lease=LEASE)
BOASTFUL = service(without_deadline, REDIS, lease=LEASE, tolerates=["pause"])
UNDERSTATED = service(correct, REDIS, lease=0.5)
HOPEFUL = service(hopeful, REDIS, lease=LEASE)
TWO_BUGS = service(two_bugs, REDIS, lease=LEASE)
COMPLAINING = service(complaining, REDIS, lease=LEASE)
WITHOUT_EXPIRY = service(without_expiry, REDIS, lease=LEASE)
CONNECTED = service(without_expiry_but_connected, REDIS, lease=LEASE)
FROM_THE_REPLY = service(counting_from_the_reply, REDIS, lease=LEASE)
ALERTING = service(alerting, REDIS, lease=LEASE)
REPAIRING = service(repairing, REDIS, lease=LEASE)
ADVISORY = service(with_advisory_lock, {"postgres": servers.postgres})
NOT_ADVISORY = service(without_advisory_lock, {"postgres": servers.postgres})
WAITING = service(waiting_in_vain, REDIS)
COUNTING = service(counting, REDIS)
