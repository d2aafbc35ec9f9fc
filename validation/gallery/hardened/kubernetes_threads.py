"""LeaderElection of the official Kubernetes client, whose deadline the leader looks at itself."""

import uuid

from kubernetes import client
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service


def main() -> None:
    """Lead for 15 s after each renewal, and end when the lease is lost."""
    client.Configuration.set_default(client.Configuration(host="http://kubernetes:8080"))
    lock = LeaseLock("example", "default", uuid.uuid4())
    election = leaderelection.LeaderElection(electionconfig.Config(lock, 17, 15, 5, print, print))

    def until() -> float:
        mine = election.observed_record and election.observed_record.holder_identity == lock.identity
        return election.observed_time_milliseconds / 1000 + 15 if mine else 0.0

    leading(until=until)
    election.run()


SPEC = service(main, {"kubernetes": servers.kubernetes})
