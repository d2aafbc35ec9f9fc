"""The specification of the protocol `consul-lock`, and its presets."""

from protocols.api import (
    SECOND,
    Preset,
    ProtocolSpec,
    Setting,
)
from protocols.lease.base import contender_role
from protocols.products.hashicorp.consul.contender import Lock
from protocols.products.hashicorp.consul.parameters import (
    ConsulLockParameters,
    check,
    derive_timers,
    notices,
)
from protocols.products.hashicorp.consul.server import Endpoints, Store, create_server
from protocols.products.hashicorp.servers import CONSUL
from protocols.products.rejoin import ExpectBootstrap
from protocols.raft import server_role

_LOCK_COMMAND = "Consul command/lock/lock.go"
_VAULT = "Vault physical/consul/consul.go"
_RETRY_TIME = Setting(2 * SECOND, "Consul api/lock.go: DefaultMonitorRetryTime")
PRESETS = (
    Preset(
        "consul-lock",
        "The command `consul lock`, under a supervisor that restarts it",
        {
            "monitor_retries": Setting(3, f"{_LOCK_COMMAND}: defaultMonitorRetry"),
            "monitor_retry_time": Setting(SECOND, f"{_LOCK_COMMAND}: defaultMonitorRetryTime"),
        },
        release="Consul 1.7.3",
        fixed=("session_ttl", "lock_delay", "serf_health"),  # the command has no flag for them
    ),
    Preset(
        "vault",
        'Vault with storage "consul" or ha_storage "consul"',
        {
            "monitor_retries": Setting(5, f"{_VAULT}: MonitorRetries"),
            "monitor_retry_time": _RETRY_TIME,
            "grace_period": Setting(0, "Vault vault/ha.go: waitForLeadership awaits only requests in flight"),
            "retry_interval": Setting(10 * SECOND, "Vault vault/ha.go: lockRetryInterval"),
        },
        release="Vault with Consul 1.7.3",
        fixed=("lock_delay", "serf_health"),  # ConsulBackend.LockWith leaves them at Consul's defaults
    ),
)

SPEC = ProtocolSpec(
    name="consul-lock",
    deviations_of="consul-lock",
    summary="A lock held by a Consul session, as `consul lock` and Vault on Consul storage use it",
    parameters=ConsulLockParameters,
    roles=(
        contender_role(Lock),
        server_role(
            Store,
            Endpoints,
            lambda parameters: parameters.servers,
            contend=False,
            process=create_server,
            rejoin=ExpectBootstrap,
        ),
    ),
    check=check,
    derive_timers=derive_timers,
    term_name="index",
    releases_lock=True,
    presets=PRESETS,
    assumptions=lambda parameters: (),
    rules=lambda parameters, environment: CONSUL.rules(parameters.cluster, environment),
    notices=notices,
    exclusive_leadership=False,
    staggers_starts=True,
)
