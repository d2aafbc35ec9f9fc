"""The lock of etcd3gw, which holds an etcd lease."""

import time

import etcd3gw

from leadersim import leading, servers, service


def main() -> None:
    """Refresh the lock every 3 s. Its default time to live is 30 s, and requests have no timeout."""
    lock, leads = etcd3gw.client("etcd").lock("leader"), False
    leading(lambda: leads)
    while True:
        leads = lock.refresh() > 0 if leads else lock.acquire()
        time.sleep(3)


SPEC = service(main, {"etcd": servers.etcd})
