"""The systems that `check` can simulate, by the name that their reader gives them."""

from leadersim._checking.systems import coordination, patroni, sentinel
from leadersim._checking.systems.base import System
from leadersim._checking.systems.etcd import Etcd
from leadersim._checking.systems.hashicorp import Consul, Nomad, Vault, VaultOnConsul
from leadersim._checking.systems.kubernetes import Kubernetes
from leadersim._checking.systems.patroni import Patroni
from leadersim._checking.systems.sentinel import Sentinel
from leadersim._checking.systems.zookeeper import ZooKeeper

SYSTEMS: dict[str, type[System]] = {
    system.__name__.lower(): system
    for system in (Kubernetes, Etcd, ZooKeeper, Consul, Nomad, Vault, Patroni, Sentinel)
}
PROGRAMS: dict[str, type[System]] = {"Vault on Consul": VaultOnConsul}
"""The programs that differ from the rest of their system."""
FAULT_NAMES = tuple(coordination.FAULTS | patroni.ALL_FAULTS | sentinel.ALL_FAULTS)
