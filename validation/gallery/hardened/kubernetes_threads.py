"""LeaderElection of the official Kubernetes client, with a lease that counts from before each request."""

import time
import uuid

from kubernetes import client
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service


def main() -> None:
    """Lead for 15 s from the start of each renewal, because a pause may delay the reading of its reply."""
    client.Configuration.set_default(client.Configuration(host="http://kubernetes:8080"))
    lock = LeaseLock("example", "default", uuid.uuid4())
    election = leaderelection.LeaderElection(electionconfig.Config(lock, 17, 15, 5, print, print))
    until = 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        if election.try_acquire_or_renew():
            until = asked + 15
        time.sleep(5)


SPEC = service(main, {"kubernetes": servers.kubernetes})
