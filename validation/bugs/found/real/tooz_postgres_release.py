"""The reply to pg_advisory_unlock is lost, and the holder then uses its lock object again."""

from contextlib import suppress
from threading import Thread

from tooz import ToozError, coordination

from validation.bugs.found.real.proxy import HOST, Proxy


def shows_bug(port: int) -> bool:
    proxy = Proxy(port, "reply", lambda data: b"pg_advisory_unlock" in data)
    coordinator = coordination.get_coordinator(f"postgresql://app@{HOST}:{proxy.port}/postgres", b"n1")
    coordinator.start()
    lock = coordinator.get_lock(b"job")
    with suppress(ToozError), lock:
        pass
    assert proxy.struck.is_set()
    waiter = Thread(target=lock.acquire, daemon=True)
    waiter.start()
    waiter.join(10)
    new = coordinator.get_lock(b"job").acquire(blocking=False)
    print(f"the same object still waits after 10 s: {waiter.is_alive()}; a new one got the lock: {new}")
    return waiter.is_alive() and bool(new)
