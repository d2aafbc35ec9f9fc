"""etcd3gw's lock as a context manager, around work that is much shorter than the lease."""

import time

from etcd3gw import Etcd3Client

from leadersim import leading, servers, service


def main() -> None:
    client, held = Etcd3Client("etcd", timeout=5), False
    leading(lambda: held)
    while True:
        with client.lock("job", ttl=10):
            held = True
            time.sleep(3)
            held = False
        time.sleep(1)


SPEC = service(main, {"etcd": servers.etcd})
