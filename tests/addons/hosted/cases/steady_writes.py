"""n1 leads from 4 s on, and keeps writing to a store that is not the server of its election."""

import contextlib
import http.server
import socket
import time

from leadersim import leading, node, servers, service
from tests.addons.hosted.cases import stores


def impatient():
    from redis import Redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry

    client = Redis("store", socket_timeout=0.3, socket_connect_timeout=0.3, retry=Retry(NoBackoff(), 0))
    return lambda request: client.set("a", 1)


def blocking():
    from redis import Redis

    client = Redis("store", socket_timeout=None)
    return lambda request: (client.set("a", 1), client.blpop("jobs", 3))


def one_way():
    connection = socket.create_connection(("store", 80))
    return lambda request: connection.sendall(b"x")


class Handler(http.server.BaseHTTPRequestHandler):
    delay = 0

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(self.delay)
        self.send_response_only(204)
        self.end_headers()


def serve():
    http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()


def serve_slowly():
    Handler.delay = 2
    serve()


def main(kind: str = ""):
    time.sleep(4 if node() == "n1" else 600)
    send = (globals().get(kind) or getattr(stores, kind))()
    leading(lambda: True)
    while True:
        with contextlib.suppress(Exception):
            send("write")
        time.sleep(0.1)


OWN = service(main, {"lock": servers.redis, "store": serve}, writes=["store"])
SLOW = service(main, {"lock": servers.redis, "store": serve_slowly}, writes=["store"])
for _name in ("redis", "postgres", "etcd", "kubernetes", "zookeeper"):
    _servers = {"lock": servers.redis, "store": getattr(servers, _name)}
    globals()[_name.upper()] = service(main, _servers, writes=["store"])
