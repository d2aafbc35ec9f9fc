"""Workloads: the applications that run on the elected leader, and the anomalies that they count.

Each use case has one module: `external_store` (the simplest), `database_primary`, `job_scheduler`,
`distributed_lock`, `config_updates` and `rate_limiter`. `registry` lists them. They are built from an
`application` on the leader, the `resource` that it writes to, the `fencing` of that resource, and a `client`.
"""
