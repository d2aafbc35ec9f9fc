"""An election by conditional patches of a Lease is safe."""

import json
import time
from http.client import HTTPConnection
from typing import Any

import pytest

from leadersim import leading, node, servers, service
from sim.trace.records import ProcessRaised
from tests.addons.hosted.servers.support import run_with_store

pytestmark = pytest.mark.slow
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


def ask(method: str, path: str, body: Any = None) -> Any:
    connection = HTTPConnection("kubernetes", 8080, timeout=1)
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    connection.request(method, LEASES + path, json.dumps(body), {"Content-Type": kind})
    return json.load(connection.getresponse())


def main() -> None:
    """Take the Lease if it is free or has not changed for 15 s, and lead for 10 s after each renewal."""
    until, seen = 0.0, ("", 0.0)
    leading(until=lambda: until)
    ask("POST", "", {"metadata": {"name": "l"}, "spec": {"holderIdentity": ""}})
    while True:
        asked, lease = time.monotonic(), ask("GET", "/l")
        version = lease["metadata"]["resourceVersion"]
        if version != seen[0]:
            seen = version, time.monotonic()
        if lease["spec"]["holderIdentity"] in ("", node()) or asked > seen[1] + 15:
            spec = {"holderIdentity": node(), "leaseTransitions": int(asked)}
            patched = ask("PATCH", "/l", {"metadata": {"resourceVersion": version}, "spec": spec})
            until = asked + 10 if patched["kind"] == "Lease" else 0.0
        time.sleep(2)


SPEC = service(main, {"kubernetes": servers.kubernetes})


def test_only_one_of_the_simultaneous_patches_succeeds() -> None:
    result = run_with_store(f"{__name__}:SPEC", duration_s=20)

    assert len(result.leaderships) == 1
    assert result.metrics["stale_writes"] == 0


def test_the_lease_survives_a_crash_of_the_api_server() -> None:
    """The leader cannot reach the server when it returns, but the others must still wait for the Lease."""
    crash = {"at": "10s", "crash": "s1", "for": "100ms"}
    result = run_with_store(
        f"{__name__}:SPEC", crash, {"at": "10s", "pause": "leader", "for": "3s"}, duration_s=25
    )

    assert result.leaderships["node"].nunique() == 1


def test_the_lease_is_lost_with_the_disk_of_the_api_server() -> None:
    wipe = {"at": "10s", "wipe": "s1", "for": "100ms"}
    result = run_with_store(f"{__name__}:SPEC", wipe, duration_s=15)

    raised = {record.exception for record in result.records if type(record) is ProcessRaised}
    assert "KeyError" in raised, "the answer to a GET is a Status, which has no resourceVersion"
