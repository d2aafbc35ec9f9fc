from kubernetes import config
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.configmaplock import ConfigMapLock

from leadersim import leading, node, servers, service


def main():
    config.load_incluster_config()
    state = {"leads": False}
    leading(lambda: state["leads"])
    leaderelection.LeaderElection(
        electionconfig.Config(
            ConfigMapLock("lock", "default", node()),
            17,
            15,
            5,
            lambda: state.update(leads=True),
            lambda: state.update(leads=False),
        )
    ).run()


SPEC = service(main, {"kubernetes": servers.kubernetes})
