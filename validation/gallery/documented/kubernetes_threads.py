"""LeaderElection of the official Kubernetes client, with the timers and identity of its example."""

import time
import uuid

from kubernetes import client
from kubernetes.leaderelection.electionconfig import Config
from kubernetes.leaderelection.leaderelection import LeaderElection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service


def work() -> None:
    """Lead until the program ends."""
    leading(lambda: True)
    time.sleep(3600)


def main() -> None:
    """Work when elected, and end when the lease is lost."""
    client.Configuration.set_default(client.Configuration(host="http://kubernetes:8080"))
    lock = LeaseLock("example", "default", uuid.uuid4())
    LeaderElection(Config(lock, 17, 15, 5, work, lambda: None)).run()


SPEC = service(main, {"kubernetes": servers.kubernetes})
