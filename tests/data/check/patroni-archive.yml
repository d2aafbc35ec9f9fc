# WAL archiving is not simulated. After a shutdown it can leave the standbys a segment behind, so that none is
# promoted (patroni/patroni#1849).
scope: pgsql
name: pg01
restapi: {listen: "0.0.0.0:8008"}
etcd: {hosts: "e1:2379,e2:2379,e3:2379"}
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 5
    retry_timeout: 10
    maximum_lag_on_failover: 1048576
    postgresql:
      use_pg_rewind: true
      parameters: {archive_mode: "on", archive_command: /bin/true, archive_timeout: 10s}
postgresql: {listen: "0.0.0.0:5432", data_dir: /data}
