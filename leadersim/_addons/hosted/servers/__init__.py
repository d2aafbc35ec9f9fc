"""Simulated servers that your service can connect to.

Pass them to `leadersim.service`, keyed by the host name that the service uses. They run on nodes of their
own, so faults affect them too. A request that a server does not implement ends the run with an error.

Attributes:
    etcd: A cluster of three etcd 3.5 members, with the JSON gateway of the v3 API on port 2379 and without
        gRPC. Their disks survive a crash.
    kubernetes: The Kubernetes API server on the ports 443, 6443 and 8080, also under the name
        `kubernetes.default.svc`. It stores Leases, ConfigMaps and Endpoints, and does not support watches.
        The objects survive a crash.
    postgres: PostgreSQL 15 on port 5432, with advisory locks, and with tables in autocommit mode. A crash
        releases all locks, and committed rows survive it.
    redis: Redis 7.4 on port 6379, with the commands and Lua scripting of fakeredis. It has no replicas,
        Sentinel or cluster mode. A crash loses all keys.
    zookeeper: An ensemble of three ZooKeeper 3.8 servers on port 2181. Their disks survive a crash.

Example:
    >>> from leadersim import servers
    >>> hosts = {"zk": servers.zookeeper}  # the second argument of `service`
    >>> hosts["zk"].nodes
    3
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from leadersim._addons.hosted.servers.registry import Ensemble as Ensemble
from leadersim._addons.hosted.servers.registry import server_named

if TYPE_CHECKING:
    etcd: Ensemble
    kubernetes: Callable[[], Awaitable[None]]
    postgres: Callable[[], None]
    redis: Callable[[], Awaitable[None]]
    zookeeper: Ensemble
else:
    __getattr__ = server_named
