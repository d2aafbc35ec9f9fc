"""The systems that `check` can simulate, by the name that their reader gives them."""

from leadersim._addons.check.election import ConfiguredElection
from leadersim._addons.check.systems import coordination, patroni, sentinel
from leadersim._addons.check.systems.base import System
from leadersim._addons.check.systems.etcd import Etcd
from leadersim._addons.check.systems.hashicorp import Consul, Nomad, Vault, VaultOnConsul
from leadersim._addons.check.systems.kubernetes import Kubernetes
from leadersim._addons.check.systems.patroni import Patroni
from leadersim._addons.check.systems.sentinel import RedisSentinel
from leadersim._addons.check.systems.zookeeper import ZooKeeper, ZooKeeperClients

SYSTEMS: dict[str, type[System]] = {
    "kubernetes": Kubernetes,
    "etcd": Etcd,
    "zookeeper": ZooKeeper,
    "consul": Consul,
    "nomad": Nomad,
    "vault": Vault,
    "patroni": Patroni,
    "sentinel": RedisSentinel,
}
FAULT_NAMES = tuple(coordination.FAULTS | patroni.ALL_FAULTS | sentinel.ALL_FAULTS)


def system_of(election: ConfiguredElection) -> type[System]:
    """Return the class that simulates an election."""
    if election.system == "vault" and "session_ttl" in election.settings:
        return VaultOnConsul
    if election.system == "zookeeper" and election.options.session_timeout:
        return ZooKeeperClients
    return SYSTEMS[election.system]
