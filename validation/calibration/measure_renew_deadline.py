"""Does a leader stop at its renew deadline when the API server no longer answers? On real sockets.

    python validation/calibration/measure_renew_deadline.py [threads|asyncio]

`LeaderElection` of the Kubernetes clients for Python has a `renew_deadline`: a leader that cannot renew its
lease for so long stops. This runs one contender in a network namespace of its own, and drops its packets once
it leads: its neighbour gets another MAC address. Nothing refuses, nothing is held back, and no simulator is
involved. It needs Linux, `unshare`, `ip`, and root or user namespaces. Exit code 1 if two lead at once.
"""

import asyncio
import json
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

LEASE_S, DEADLINE_S, RETRY_S = 5, 4, 1
SERVER, CONTENDER = "10.9.0.1", "10.9.0.2"
MAC, ANOTHER_MAC = "02:00:00:00:00:01", "02:00:00:00:00:02"


class Leases(BaseHTTPRequestHandler):
    """The API server: one lease, with optimistic concurrency."""

    protocol_version = "HTTP/1.1"
    lease: dict[str, Any] | None = None
    version = 0

    def do_GET(self) -> None:
        """Return the lease."""
        self.answer(200 if Leases.lease else 404, Leases.lease)

    def do_POST(self) -> None:
        """Create it."""
        self.keep(409 if Leases.lease else 201)

    def do_PUT(self) -> None:
        """Replace the version that the client has seen."""
        self.keep(200)

    def keep(self, code: int) -> None:
        """Take a lease, unless it is based on an old one."""
        sent = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if sent["metadata"].get("resourceVersion", str(Leases.version)) != str(Leases.version):
            code = 409
        if code != 409:
            Leases.version += 1
            sent["metadata"]["resourceVersion"] = str(Leases.version)
            Leases.lease = sent
        self.answer(code, sent)

    def answer(self, code: int, body: Any) -> None:
        """Answer in JSON."""
        data = json.dumps(body if code < 400 else {"kind": "Status", "code": code}).encode()
        self.send_response(code)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_: Any) -> None:
        """Be quiet."""


def say(*words: Any) -> None:
    """Print with the time, which all processes share."""
    print(f"{time.monotonic():.1f}", *words, flush=True)


def contend(name: str, kind: str) -> None:
    """Take part in the election with the library's own code, and say when it leads."""
    url = f"http://{SERVER}:8080"
    if kind == "threads":
        from kubernetes import client
        from kubernetes.leaderelection import electionconfig, leaderelection
        from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

        client.Configuration.set_default(client.Configuration(host=url))
        told = (lambda: say(name, "leads")), (lambda: say(name, "stopped"))
        config = electionconfig.Config(LeaseLock("x", "default", name), LEASE_S, DEADLINE_S, RETRY_S, *told)
        leaderelection.LeaderElection(config).run()
    else:
        asyncio.run(contend_in_a_loop(name, url))


async def contend_in_a_loop(name: str, url: str) -> None:
    """Do the same with kubernetes_asyncio."""
    from kubernetes_asyncio import client
    from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
    from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

    async def start() -> None:
        say(name, "leads")

    async def stop() -> None:
        say(name, "stopped")

    async with client.ApiClient(client.Configuration(host=url)) as api:
        lock = LeaseLock("x", "default", name, api)
        config = electionconfig.Config(lock, LEASE_S, DEADLINE_S, RETRY_S, start, stop)
        await leaderelection.LeaderElection(config).run()


def ip(command: str) -> None:
    """Configure the network."""
    subprocess.run(["ip", *command.split()], check=True)


def measure(kind: str) -> int:
    """Run both contenders, cut one off, and return 1 if it leads beside its successor."""
    here = [sys.executable, __file__, kind]
    ip("link set lo up")
    ip("link add server type veth peer name contender")
    first = subprocess.Popen(
        ["unshare", "--net", *here, "first"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    assert first.stdin
    assert first.stdout
    first.stdout.readline()  # it has its namespace
    ip(f"link set contender netns {first.pid}")
    ip(f"link set server address {MAC} up")
    ip(f"address add {SERVER}/24 dev server")
    threading.Thread(target=ThreadingHTTPServer((SERVER, 8080), Leases).serve_forever, daemon=True).start()
    print("go", file=first.stdin, flush=True)
    said: dict[str, float] = {}

    def listen(to: Any) -> None:
        for line in to:
            at, event = line.rstrip().split(" ", 1)
            said[event] = float(at)

    threading.Thread(target=listen, args=(first.stdout,), daemon=True).start()
    while "first leads" not in said:
        time.sleep(0.1)
    second = subprocess.Popen([*here, "second"], stdout=subprocess.PIPE, text=True)
    threading.Thread(target=listen, args=(second.stdout,), daemon=True).start()
    time.sleep(3)
    cut = time.monotonic()
    ip(f"link set server address {ANOTHER_MAC}")
    time.sleep(25)
    first.kill()
    second.kill()
    for event, at in said.items():
        print(f"{at - cut:+6.1f} s  {event}")
    both = "second leads" in said and "first stopped" not in said
    told = "still thinks that it leads" if both else "had stopped"
    print(f"  25.0 s  after its packets were dropped the first {told}; its deadline was {DEADLINE_S} s")
    return int(both)


def main() -> None:
    """Be what the arguments say: the experiment, or a contender in it."""
    kind, *role = [*sys.argv[1:], "threads"][:1] + sys.argv[2:]
    if not role:
        sys.exit(
            subprocess.call(
                ["unshare", "--user", "--map-root-user", "--net", sys.executable, __file__, kind, "measure"]
            )
        )
    if role == ["measure"]:
        sys.exit(measure(kind))
    if role == ["first"]:
        print("ready", flush=True)
        input()
        ip("link set contender up")
        ip(f"address add {CONTENDER}/24 dev contender")
        ip(f"neighbour replace {SERVER} lladdr {MAC} nud permanent dev contender")
    contend(role[0], kind)


if __name__ == "__main__":
    main()
