# Lines by their symptom. Here and in the logs beside this file, only the programs' fixed texts are real.
lease-lost:
  - 'failed to renew lease shop/app: context deadline exceeded'
  - 'failed to renew lease shop/app: timed out waiting for the condition'
  - '"Failed to renew lease" lock="shop/app" err="context deadline exceeded"'
  - 'F0304 09:15:12.113702 1 server.go:1] leaderelection lost'
  - leader election lost
lease-timeout:
  - 'error retrieving resource lock shop/app: client rate limiter Wait returned an error: context deadline exceeded'
  - 'Failed to update lock: net/http: request canceled (Client.Timeout exceeded while awaiting headers)'
  - '{"error":"dial tcp 192.0.2.1:443: i/o timeout","msg":"Error retrieving lease lock"}'
  - 'error retrieving resource lock shop/geoffrey: net/http: TLS handshake timeout'
  - '"Failed to update lease" err="http2: client connection lost" lock="shop/app"'
  - 'error retrieving resource lock shop/app: the server was unable to return a response in the time allotted'
  - 'Failed to update lock: Timeout: request did not complete within requested timeout'
lease-unreachable:
  - 'error retrieving resource lock shop/app: Get "https://192.0.2.1/app?timeout=5s": connect: connection refused'
  - 'Failed to update lock: read: connection reset by peer'
  - 'Failed to update lock: connect: no route to host'
  - 'Failed to update lock: connect: network is unreachable'
  - 'Failed to update lock: Put "https://192.0.2.1/app": EOF'
  - 'Failed to update lock: Put "https://192.0.2.1/app": unexpected EOF'
lease-etcd-error:
  - 'Failed to update lock: etcdserver: request timed out'
  - 'error retrieving resource lock shop/app: etcdserver: leader changed'
  - 'error retrieving resource lock shop/app: etcdserver: no leader'
lease-webhook:
  - 'Failed to update lock: Internal error occurred: failed calling webhook "policy": connect: connection refused'
lease-conflict:
  - 'Failed to update lock: Operation cannot be fulfilled on leases.coordination.k8s.io "app": the object has been modified'
lease-forbidden:
  - 'error initially creating leader election record: leases.coordination.k8s.io is forbidden'
  - '"Error initially creating lease lock" err="Unauthorized"'
lease-rate-limited:
  - 'Failed to update lock optimistically: client rate limiter Wait returned an error: rate: Wait(n=1) would exceed context deadline'
lease-canceled:
  - 'failed to renew lease shop/app: context canceled'
lease-waiting:
  - attempting to acquire leader lease shop/app...
etcd-late-heartbeat:
  - 'W | etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 1.2s)'
etcd-slow-fsync:
  - '{"msg":"slow fdatasync","took":"2.6s"}'
  - 'W | wal: sync duration of 2.6s, expected less than 1s'
etcd-quorum-lost:
  - a1 stepped down to follower since quorum is not active
etcd-higher-term:
  - 'a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]'
  - 'ignored MsgPreVote from b2 [logterm: 7, index: 9] at term 7: lease is not expired (remaining ticks: 10)'
etcd-campaign:
  - a1 is starting a new election at term 7
patroni-dcs-error:
  - 'INFO: demoted self because DCS is not accessible and i was a leader'
  - 'INFO: demoting self because DCS is not accessible and I was a leader'
  - 'ERROR: failed to update leader lock'
patroni-lock-lost:
  - 'INFO: demoting self because i do not have the lock and i was a leader'
patroni-lag:
  - 'INFO: My wal position exceeds maximum replication lag'
patroni-not-healthiest:
  - 'INFO: following a different leader because i am not the healthiest node'
  - 'INFO: Wal position of db2 is ahead of my wal position'
patroni-promotion-off:
  - 'INFO: following a different leader because I am not allowed to promote'
  - 'INFO: demoting self because I am not allowed to become primary'
  - 'INFO: PAUSE: no action. I am (db1)'
  - 'WARNING: Watchdog device is not usable'
sentinel-no-reply:
  - '[7] 04 Mar 13:00:05.100 # +sdown master cache 192.0.2.10 6379'
sentinel-not-elected:
  - -failover-abort-not-elected master cache 192.0.2.10 6379
sentinel-no-replica:
  - -failover-abort-no-good-slave
  - (error) NOGOODSLAVE No suitable replica to promote
sentinel-tilt:
  - '1:X 04 Mar 2025 13:00:05.100 # +tilt #tilt mode entered'
sentinel-dns-error:
  - "1:X 04 Mar 2025 13:00:05.100 # Failed to resolve hostname 'cache'"
sentinel-master-down:
  - '+odown master cache 192.0.2.10 6379 #quorum 2/2'
  - +switch-master cache 192.0.2.10 6379 192.0.2.11 6379
raft-quorum-lost:
  - '[WARN] raft: Failed to contact quorum of nodes, stepping down'
raft-leader-missed:
  - 'raft: Heartbeat timeout from "192.0.2.1:8300" reached, starting election'
  - 'raft: heartbeat timeout reached, starting election: last-leader-id=a'
  - 'raft: peer has newer term, stopping replication'
  - 'raft: rejecting pre-vote request since we have a leader'
raft-votes-missing:
  - 'raft: Election timeout reached, restarting election'
  - 'raft: Failed to make RequestVote RPC to 192.0.2.1:8300: connection refused'
raft-not-a-voter:
  - 'raft: no known peers, aborting election'
  - 'raft: not part of stable configuration, aborting election'
  - 'raft: heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election'
raft-no-leader:
  - 'rpc error: No cluster leader'
  - '* local node not active but active cluster node not found'
  - '[WARN]  core: leadership lost, stopping active operation'
zookeeper-silence:
  - '[Worker #1] Client session timed out, have not heard from server in 4000ms'
zookeeper-session-lost:
  - 'INFO ConnectionStateManager: State change: LOST'
  - 'WARN ConnectionState: Session expired event received'
  - 'Session timeout has elapsed while SUSPENDED. Injecting a session expiration. Elapsed ms: 15001.'
zookeeper-slow-fsync:
  - fsync-ing the write ahead log in SyncThread:1 took 2600ms
zookeeper-votes-missing:
  - kafka | Cannot open channel to 2 at election address /192.0.2.2:3888
  - 'Notification time out: 400'
