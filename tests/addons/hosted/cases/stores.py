"""n1 leads until 8 s, and sends one request at 7 s. n2 leads from 9 s on, and writes at once."""

import contextlib
import http.client
import http.server
import json
import socket
import time

from leadersim import leading, node, servers, service


def over_http(port, requests):
    connection = http.client.HTTPConnection("store", port)
    connection.connect()

    def send(name):
        method, path, body = requests[name]
        connection.request(method, path, body and json.dumps(body))
        connection.getresponse().read()

    return send


def redis():
    from redis import Redis

    client = Redis("store", socket_timeout=None)
    client.ping()
    requests = {
        "write": ("SET", "a", 1),
        "read": ("GET", "a"),
        "conditional": ("SET", "a", 1, "NX"),
        "publish": ("PUBLISH", "a", 1),
        "script": ("EVAL", "redis.call('incr', 'a') redis.call('incr', 'b')", 0),
    }
    return lambda name: client.execute_command(*requests[name])


def postgres():
    import psycopg

    db = psycopg.connect("host=store user=app", autocommit=True)
    db.execute("CREATE TABLE IF NOT EXISTS owners (name text PRIMARY KEY)")
    requests = {
        "write": f"INSERT INTO owners (name) VALUES ('{node()}')",
        "read": "SELECT name FROM owners",
        "conditional": "INSERT INTO owners (name) VALUES ('n2') ON CONFLICT DO NOTHING",
    }
    return lambda name: db.execute(requests[name])


def etcd():
    key = {"key": "YQ=="}
    absent = key | {"target": "CREATE", "result": "EQUAL", "create_revision": 0}
    requests = {
        "write": ("POST", "/v3/kv/put", key),
        "read": ("POST", "/v3/kv/range", key),
        "conditional": ("POST", "/v3/kv/txn", {"compare": [absent], "success": [{"request_put": key}]}),
    }
    return over_http(2379, requests)


def kubernetes():
    path = "/api/v1/namespaces/default/configmaps"
    requests = {
        "write": ("POST", path, {"metadata": {"name": node()}}),
        "read": ("GET", path, None),
        "conditional": ("POST", path, {"metadata": {"name": "n2"}}),
    }
    return over_http(8080, requests)


def zookeeper():
    from kazoo.client import KazooClient
    from kazoo.exceptions import NodeExistsError

    client = KazooClient("store:2181", timeout=30)
    client.start()

    def send(name):
        if name == "read":
            client.exists("/n2")
        else:
            with contextlib.suppress(NodeExistsError):
                client.create(f"/{node()}" if name == "write" else "/n2")

    return send


def own():
    return over_http(80, {"write": ("POST", "/", {"a": 1}), "read": ("GET", "/", {"a": 1})})


def serve():
    http.server.ThreadingHTTPServer(("", 80), http.server.BaseHTTPRequestHandler).serve_forever()


def main(kind: str = "", request: str = "write", elects: bool = False):
    started = time.monotonic()
    time.sleep(4)
    send = globals()[kind]()
    if elects:
        send("write")
    is_first = node() == "n1"
    time.sleep(started + (7 if is_first else 9) - time.monotonic())
    leading(until=lambda: started + (8 if is_first else 600), token=lambda: 1 if is_first else 2)
    send(request if is_first else "write")
    time.sleep(600)


def inverted():
    send = redis()
    leading(lambda: node() == "n1")
    while True:
        if node() != "n1":
            send("write")
        time.sleep(1)


def slow_batch(writes: bool = True):
    send, started = redis(), time.monotonic()
    if node() == "n1":
        leading(until=lambda: started + 1)
        time.sleep(3)
        send("write" if writes else "read")
    else:
        time.sleep(2)
        leading(lambda: True)
    time.sleep(600)


def reads_to_the_end():
    time.sleep(4)
    with socket.create_connection(("store", 2379), timeout=1) as connection:
        connection.sendall(b"GET /version HTTP/1.0\r\n\r\n")
        while connection.recv(1000):
            pass
    leading(lambda: node() == "n1")
    time.sleep(600)


SLOW_BATCH = service(slow_batch, {"store": servers.redis}, writes=["store"])
INVERTED = service(inverted, {"store": servers.redis}, writes=["store"])
READS_TO_THE_END = service(reads_to_the_end, {"store": servers.etcd})
OWN = service(main, {"store": serve}, writes=["store"])
for _name in ("redis", "postgres", "etcd", "kubernetes", "zookeeper"):
    globals()[_name.upper()] = service(main, {"store": getattr(servers, _name)}, writes=["store"])
