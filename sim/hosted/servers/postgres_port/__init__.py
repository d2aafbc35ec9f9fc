"""PostgreSQL on port 5432, with advisory locks and without tables.

`backend` speaks the wire protocol, `session` runs the statements, `select` compiles queries, and `locks`
grants locks. `tools/servers` compares the answers with those of PostgreSQL 15.
"""

from sim.hosted.servers.postgres_port.backend import serve

__all__ = ["serve"]
