"""hashicorp/raft, the servers of Consul, Nomad and Vault, and the lock of Consul."""
