"""PostgreSQL on port 5432, with advisory locks, and with tables for single statements in autocommit mode.

`backend` speaks the wire protocol, `session` runs the statements, `select` compiles queries, and `locks`
grants locks. `changes` translates writes for SQLite, and `storage` keeps their results on the disk.
`validation/servers` compares the answers with those of PostgreSQL 15.
"""

from leadersim._addons.hosted.servers.postgres_port.backend import serve

__all__ = ["serve"]
