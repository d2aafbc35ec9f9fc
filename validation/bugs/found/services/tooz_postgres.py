"""tooz's lock in PostgreSQL, in a worker that survives exceptions and reuses the lock."""

import time

from tooz import coordination

from leadersim import leading, node, report_exception, servers, service


def main() -> None:
    coordinator = coordination.get_coordinator("postgresql://app@postgres/app", node().encode())
    coordinator.start(start_heart=True)
    lock, held = coordinator.get_lock(b"job"), False
    leading(lambda: held)
    while True:
        try:
            with lock:
                held = True
                time.sleep(7)
                held = False
        except Exception as error:
            report_exception(error)
        time.sleep(1)


SPEC = service(main, {"postgres": servers.postgres})
