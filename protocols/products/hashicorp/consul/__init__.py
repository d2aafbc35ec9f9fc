"""Consul's lock: a key that is held by a session. `consul lock` and Vault on Consul storage use it.

The servers end a session when it is not renewed for twice its TTL, or when the agent on its machine fails.
The holder has no deadline of its own: it leads until its query of the key shows another holder, or fails.
Its work goes on for a grace period after that.

Sources: Consul 1.21, `api/lock.go`, `api/session.go`, `command/lock/lock.go`, and `session_ttl.go`,
`kvs_endpoint.go` and `rpc.go` in `agent/consul`; hashicorp/memberlist, `state.go`; Vault,
`physical/consul/consul.go` and `vault/ha.go`.
"""

from protocols.products.hashicorp.consul.spec import SPEC

__all__ = ["SPEC"]
