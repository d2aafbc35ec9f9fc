# Log messages and their causes, by system. `Symptom` in symptoms.py describes the keys.
# The order of causes is an estimate. Only the text of a message may rule out a cause, never a simulation.
# tests/addons/check/test_symptoms.py has a line for each message, and test_symptom_numbers.py tests the numbers.

# client-go, tools/leaderelection/leaderelection.go
Kubernetes:
  lease-lost:
    summary: the leader could not renew its Lease
    messages: [failed to renew lease, leader election lost, leaderelection lost]
    unless: [context canceled, "failed to renew lease for "]  # the second is from HDFS
    meaning: >-
      In a program that uses client-go, the leader could not renew its Lease within renewDeadline (usually 10 s), so it stopped leading.
      Most programs then exit, as they are designed to. This also happens with a single replica. The error just before this message
      narrows down the cause, so look that up too. Some programs also log this message when they shut down.
    causes:
      - &slow-api The API server or etcd was slow. Did other controllers restart at the same time? Search etcd's log for "slow fdatasync".
      - The API server was down, or unreachable. Was only one node affected?
      - &starved The pod was paused, or throttled by its CPU limit. See container_cpu_cfs_throttled_periods_total.
    remedy: &longer-timers >-
      Longer timers hide a short stall of the API server, but slow down every failover. The table assumes two replicas of your program. The command below
      prints the timers to set in your manifest; give it the length of your longest stall. If the server refused connections, replace coordinator_hang with coordinator_outage in that command.
    table: &timers
      - ["lease, deadline, retry", survives a stall under, failover (p99)]
      - ["15 s, 10 s, 2 s", 10 s, 21 s]
      - ["30 s, 25 s, 2 s", 25 s, 36 s]
    check: &check-stall deploy.yaml --require 'survives.coordinator_hang >= 20s'

  lease-timeout:
    summary: a request for the Lease had no reply in time
    messages:
      - context deadline exceeded
      - Client.Timeout exceeded
      - i/o timeout
      - TLS handshake timeout
      - client connection lost
      - unable to return a response in the time allotted
      - request did not complete within
    context: &lease-request
      - error retrieving resource lock
      - error retrieving lease lock
      - failed to update lock
      - failed to update lease
      - error initially creating leader election record
      - error initially creating lease lock
    unless: &other-request
      - failed calling webhook
      - kube-node-lease  # this and the next: the heartbeats of kubelets and API servers, which elect nobody
      - " controller.go:"
    meaning: >-
      A request for the Lease had no reply in time. The line may mention the client's rate limiter even if nothing was throttled, because
      the deadline may have passed before the request began.
    causes:
      - *slow-api
      - The network dropped packets to the API server. Was only one node affected?
      - *starved
      - >-
        The connection went silent, because the machine of its API server or load balancer died. client-go keeps using such a connection
        for 45 s, and a standby may then wait for a whole lease. If the leader died too, a failover with a lease of 25 s can take about
        71 s. Longer timers make that worse. Look for "client connection lost".
    remedy: *longer-timers
    table: *timers
    check: *check-stall

  lease-unreachable:
    summary: the connection to the API server failed
    messages: [connection refused, connection reset, no route to host, network is unreachable, ": EOF", unexpected EOF]
    context: *lease-request
    unless: *other-request
    meaning: The connection to the API server was refused or broken. The time between the first and the last of these errors shows how long the server was unreachable.
    causes:
      - The API server restarted, for example in an upgrade. Compare its start time with this line.
      - Its load balancer or a proxy, such as a sidecar, restarted or was not ready. See their logs.
      - The node's network failed. Was only one node affected?
    remedy: >-
      With a renewDeadline of 10 s and a retryPeriod of 2 s, the leader survives refused connections for under 8 s. If the only API
      server takes longer to restart, run several, or lengthen the timers.
    check: deploy.yaml --require 'survives.coordinator_outage >= 20s'

  lease-etcd-error:
    summary: the API server answered, but etcd failed
    messages: ["etcdserver: request timed out", "etcdserver: leader changed", "etcdserver: no leader"]
    context: *lease-request
    unless: *other-request
    meaning: The API server passed on an error from etcd, so the pod's network worked for this request.
    causes:
      - etcd's disk was slow. Search etcd's log for "slow fdatasync".
      - etcd held an election, or a member restarted. See etcd_server_leader_changes_seen_total.
    see: [etcd-slow-fsync, etcd-campaign]

  lease-webhook:
    summary: an admission webhook blocked the write
    messages: [failed calling webhook]
    context: *lease-request
    meaning: The API server answered, but refused the write, because its own call to the admission webhook in this line failed.
    causes:
      - The webhook's pods are down, or the API server cannot reach them. See the endpoints of its Service.
    remedy: Exclude Leases, or the namespace of the election, from the rules of that webhook.

  lease-conflict:
    summary: another write to the Lease came first
    messages: [object has been modified]
    context: *lease-request
    unless: *other-request
    meaning: The Lease has changed since this replica read it. A single conflict is harmless, because the replica reads it again.
    causes:
      - An earlier write of this replica timed out, but was applied. Look for a timeout just before.
      - Another replica took the Lease. "kubectl get lease" shows the holder.
    see: [lease-timeout]

  lease-forbidden:
    summary: the service account may not use the Lease
    messages: [is forbidden, Unauthorized]
    context: *lease-request
    unless: *other-request
    meaning: The API server did not allow this program to read or write the Lease.
    causes:
      - >-
        The service account lacks a Role or RoleBinding in the Lease's namespace. It needs get, create and update on leases in
        coordination.k8s.io. Test that with "kubectl auth can-i".
      - If the error is "Unauthorized", the token or certificate is invalid. Has it expired, or was the service account recreated?
      - If the error soon ended by itself, the API server may have just started, and not yet loaded the roles.

  lease-rate-limited:
    summary: the client throttled its own request
    messages: [would exceed context deadline]
    context: *lease-request
    unless: *other-request
    meaning: The client throttled itself. Its rate limiter would have held the request beyond the deadline, so it was never sent.
    causes:
      - The election shares a rate limiter with the program's other requests. Search the log for "client-side throttling".
    remedy: Give the election a client with its own rate limiter, or raise the limits on QPS and burst.

  lease-canceled:
    summary: the program itself ended the election
    messages: [context canceled]
    context: [failed to renew lease, error retrieving resource lock, error retrieving lease lock, failed to update lock]
    meaning: The program canceled the request, usually because it was shutting down already.
    causes:
      - The pod was stopped by a rollout, an eviction or a failed liveness probe. See "kubectl describe pod".
      - Another part of the program failed. Look for its error near this line.

  lease-waiting:
    summary: this replica began to wait for the Lease
    messages: [attempting to acquire leader lease]
    meaning: >-
      Every replica logs this when it starts, and is a standby until it logs "successfully acquired lease". If errors follow, look those
      up. If there are no errors, see the causes below.
    causes:
      - The previous leader did not release the Lease, so its successor waits for at least leaseDuration. See ReleaseOnCancel.
      - Another replica leads, which is normal. "kubectl get lease" shows the holder.

# etcd-io/raft, raft.go; etcd, etcdserver/raft.go and wal/wal.go
etcd:
  etcd-late-heartbeat:
    summary: the leader stalled between two heartbeats
    messages: [failed to send out heartbeat on time]
    meaning: >-
      The leader itself was late in sending a heartbeat. The line says nothing about the network, or about the member that it names.
      To get the time between its two heartbeats, add two heartbeat intervals to the delay that the line reports.
    causes:
      - The leader's disk stalled. Search its log for "slow fdatasync", and see etcd_disk_wal_fsync_duration_seconds.
      - The leader was short of CPU, or its machine was paused. See its CPU limit and the machine's steal time.
    remedy: &etcd-stall >-
      A stall of the leader for longer than the election timeout (1 s by default) can cause an election. Give etcd a fast disk of its
      own. A longer --election-timeout hides short stalls, but slows down every failover.
    check: &check-disk etcd.conf.yml --require 'survives.disk_stall >= 2s'

  etcd-slow-fsync:
    summary: this member's disk stalled
    messages: [slow fdatasync, sync duration of]
    meaning: This member's disk stalled. One fsync of the write-ahead log took over a second, and the line says how long.
    causes: &slow-disk
      - Other work, such as a backup, kept the disk busy. See "iostat -x".
      - The disk is too slow, or a cloud volume has reached its limit of IOPS. See the volume's metrics.
    remedy: *etcd-stall
    check: *check-disk

  etcd-quorum-lost:
    summary: the leader heard from no majority
    messages: [stepped down to follower since quorum is not active]
    meaning: No majority answered the leader for an election timeout, so it stepped down.
    causes:
      - The leader was partitioned from the others. Did they log "elected leader" at that time?
      - The followers were down or stalled. Search their logs for a restart, and for "slow fdatasync".

  etcd-higher-term:
    summary: another member has begun an election
    messages: [message with higher term from, lease is not expired (remaining ticks]
    meaning: >-
      Another member has started an election, or knows of a later election. Every election leaves such lines, so they do not show which member caused the election. With "lease is not expired", this member ignored the request, because it had recently heard from a leader.
    causes:
      - The leader stalled or stopped. Search its log for a restart, and for "failed to send out heartbeat on time".
      - A follower was partitioned, stalled or restarted. Search its log for "starting a new election".
    remedy: With --pre-vote, which is the default from etcd 3.5, a follower that returns does not depose a healthy leader.
    see: [etcd-late-heartbeat]

  etcd-campaign:
    summary: this member has no leader, and campaigns
    messages: [is starting a new election]
    meaning: >-
      This member is asking for votes, which is normal at the start and after the loss of a leader. If the line repeats without "elected leader",
      the member cannot win a majority.
    causes:
      - A majority is down. Members that are gone for good still count towards the cluster's size until you remove them. Run "etcdctl endpoint status" for each member.
      - The peer addresses, certificates or cluster IDs do not match. Search the logs for "rejected connection" and "mismatch".
      - This member is partitioned. Do the others have a leader?

# patroni/ha.py
Patroni:
  patroni-dcs-error:
    summary: the primary could not renew the leader key
    messages: [self because DCS is not accessible, failed to update leader lock]
    meaning: >-
      The distributed configuration store (DCS), such as etcd, did not confirm the leader key within retry_timeout, or returned an error
      that is not retried. A primary then demotes itself, because another member may be promoted.
    causes:
      - The DCS was slow or had no quorum. Did the other members log "Error communicating with DCS" at the same time?
      - The primary was partitioned from the DCS. Was another member promoted?
      - Patroni was short of CPU or memory. See the machine's load and swapping.
    remedy: >-
      With failsafe_mode, the primary keeps its role during an outage of the DCS, as long as it can reach all other members. A longer
      retry_timeout needs a longer ttl, which slows down a failover.
    example: patroni-partition

  patroni-lock-lost:
    summary: the primary found that another member leads
    messages: [do not have the lock and I was a leader]
    meaning: PostgreSQL ran as a primary here while another member held the leader key, so Patroni demoted it.
    causes:
      - Patroni or its machine was paused until the key expired. Look for a gap of about ttl or more in this log.
      - The key or its session was removed. See the log of the DCS.
      - PostgreSQL was promoted or started without Patroni. See PostgreSQL's log.

  patroni-lag:
    summary: a standby is too far behind to be promoted
    messages: [exceeds maximum replication lag]
    meaning: The standby is more than maximum_lag_on_failover (1 MiB by default) behind the last position that the primary published.
    causes:
      - Replication was broken or slow beforehand. See "patronictl list", and the standby's PostgreSQL log.
      - The primary did not send its last WAL when it shut down. See its PostgreSQL log.
      - maximum_lag_on_failover is too small for your rate of writes. See "patronictl show-config".
    remedy: Bring the old primary back if you can. "patronictl failover" promotes a standby anyway, and loses the writes that it lacks.
    example: patroni-standbys-lag

  patroni-not-healthiest:
    summary: this member does not try to become the primary
    messages: [not the healthiest node, is ahead of my wal position]
    meaning: This member does not try to become the primary. That is normal if another member is promoted.
    causes:
      - The lines before it may give the reason. Look for "replication lag", "timeline", "is ahead of", "still alive" and "Watchdog".
      - If there is no such line and synchronous_mode is on, this member is probably not the synchronous standby. See "patronictl list".
      - With failsafe_mode, a member that is missing from the failsafe key in the DCS also declines promotion without logging a reason.

  patroni-promotion-off:
    summary: a setting forbids automatic promotion
    messages: [not allowed to promote, not allowed to become primary, "INFO: PAUSE: ", Watchdog device is not usable]
    meaning: A setting keeps a member from being promoted automatically. The message says which.
    causes:
      - With "not allowed", the member has the tag nofailover, or a failover_priority of 0. See "patronictl list".
      - With "PAUSE", the cluster is in maintenance mode. "patronictl resume" ends that.
      - With "Watchdog", watchdog.mode is "required", and the device is missing or Patroni may not write to it.

# Redis, src/sentinel.c
Redis Sentinel:
  sentinel-no-reply:
    summary: this sentinel had no reply from the master
    messages: [+sdown master]
    meaning: >-
      This sentinel had no valid reply from the master for down-after-milliseconds. A failover begins only when a quorum agrees. If no
      sentinel logs "+odown", too few of them agreed. The causes below explain why.
    causes:
      - >-
        The sentinels do not reach each other, because of bind, a password, an announced address or a copied myid. Run SENTINEL SENTINELS
        on each.
      - Too few sentinels are running. Run SENTINEL CKQUORUM, and look for "+sdown sentinel".
      - Only this sentinel lost the master, or the master soon answered again. Look for "-sdown master".
    see: [sentinel-master-down]

  sentinel-not-elected:
    summary: this sentinel did not win the vote
    messages: [failover-abort-not-elected]
    meaning: >-
      A sentinel needs the votes of a majority of all the sentinels it has ever seen, however low the quorum is, and no fewer than the
      quorum. This one did not get them. If "+switch-master" follows, another attempt succeeded.
    causes:
      - >-
        If all "voted for" lines name this sentinel, or there are none, too few sentinels voted. Sentinels that are gone for good still count towards the total. Run SENTINEL CKQUORUM.
      - If the lines name several candidates, the vote was split. The next attempt follows after twice failover-timeout.
    remedy: >-
      If some sentinels are gone for good, run SENTINEL RESET on each of the others, 30 s apart. Do so only while the master is up,
      because a reset also forgets the replicas.
    example: sentinel-no-majority

  sentinel-no-replica:
    summary: no replica could be promoted
    messages: [failover-abort-no-good-slave, NOGOODSLAVE]
    meaning: The sentinel was ready to fail over, but found no eligible replica. SENTINEL REPLICAS shows what it knows of each.
    causes:
      - The replicas are down, or announce addresses that the sentinel cannot reach. Look for "+slave" and "+sdown slave".
      - >-
        Their link to the master was never up, or had been down for over ten times down-after-milliseconds. See master-link-down-time,
        and masterauth.
      - Their replica-priority is 0.

  sentinel-tilt:
    summary: this sentinel stalled, or its clock jumped
    messages: [+tilt, tilt mode entered]
    meaning: >-
      The sentinel's timer did not run for over 2 s, or its clock jumped. It starts no failover for 30 s, and that period restarts each time
      the message repeats.
    causes:
      - A DNS look-up blocked it. Look for "Failed to resolve hostname".
      - It was short of CPU, or its machine was paused. See its CPU limit and the machine's steal time.
      - The clock was stepped. See the log of the time service.
    see: [sentinel-dns-error]

  sentinel-dns-error:
    summary: this sentinel could not resolve a host name
    messages: ["# Failed to resolve hostname"]  # many programs have these words, but not Redis's mark of a warning
    meaning: The sentinel could not resolve the name of a server or sentinel. A slow look-up blocks the sentinel, which can prevent a failover.
    causes:
      - The name disappeared with its container or pod. Run "getent hosts NAME" on the sentinel's machine while the named server is down.
      - The setting resolve-hostnames is off, or the DNS server failed.
    remedy: Use fixed addresses, or names that still resolve while their server is down.
    see: [sentinel-tilt]

  sentinel-master-down:
    summary: a quorum considered the master down
    messages: [+odown, +switch-master]
    meaning: >-
      With "+odown", a quorum of sentinels had no valid reply from the master for down-after-milliseconds. "+switch-master" reports the
      new master. If no sentinel logged "+odown" before it, the failover was requested with SENTINEL FAILOVER.
    causes:
      - The master crashed or was stopped. See its log, and uptime_in_seconds in INFO.
      - A slow command or a fork blocked it. See SLOWLOG GET, and latest_fork_usec in INFO.
      - It was partitioned from the sentinels. Did its own clients still reach it?
    example: sentinel-partition

# hashicorp/raft, raft.go and replication.go; the last entry is from Consul and Nomad
Consul, Vault and Nomad:
  raft-quorum-lost:
    summary: the leader heard from no majority
    messages: [failed to contact quorum of nodes]
    meaning: No majority answered within the leader's lease, so it stepped down. In Consul, the lease is 0.5 s times raft_multiplier.
    causes:
      - The servers were short of CPU or had slow disks. See their load, and the metric raft.leader.lastContact.
      - The network delayed or dropped packets. The "failed to contact" lines before this one name the followers.
      - The followers were down. Search their logs for a restart.
    remedy: A larger raft_multiplier (in Vault, performance_multiplier) hides short stalls, but slows down every failover.

  raft-leader-missed:
    summary: a follower timed out and started an election
    messages: ["reached, starting election", "has newer term, stopping replication", since we have a leader]
    meaning: >-
      A follower heard from no leader within its heartbeat timeout, and started an election. That is normal when a cluster starts. If the line says
      "starting election", that follower is the server that logged it.
    causes:
      - The leader was down or short of CPU. Did several followers log a heartbeat timeout at once?
      - That follower was partitioned or short of CPU. Do the others reject it "since we have a leader"?
    remedy: With pre-vote, which hashicorp/raft has from 1.7, a follower that returns does not depose a healthy leader.

  raft-votes-missing:
    summary: a candidate is missing votes
    messages: [Election timeout reached, failed to make requestVote]
    meaning: >-
      A candidate did not reach a voter, or did not win in time. If this repeats and no leader is elected, the candidate cannot win a
      majority of the configured voters.
    causes:
      - Servers that are gone, or have new addresses, still count as voters. In Consul, run "consul operator raft list-peers -stale".
      - A majority is down or, in Vault, sealed. The "requestVote" lines name the servers that did not answer.
      - A port is blocked, or the certificates do not match. See the error in those lines.
    remedy: Bring a majority back. If that is impossible, follow the product's guide to recovery with peers.json, which can lose writes.

  raft-not-a-voter:
    summary: this server is not a voter
    messages: ["no known peers, aborting election", not part of stable configuration, not part of a stable configuration]
    meaning: This server is not a voter, and will not start an election. That is normal until it has joined a cluster.
    causes:
      - It left gracefully, and was removed from the voters. See leave_on_terminate.
      - Fewer servers than bootstrap_expect have joined, or the servers have different values for bootstrap_expect. Compare their files,
        including retry_join.
      - Its data was wiped. Is its data directory on a persistent volume?

  raft-no-leader:
    summary: this agent knows of no leader
    messages: [No cluster leader, active cluster node not found, "leadership lost, stopping active operation"]
    meaning: This agent knows of no leader. That is only its own view, and does not show the cause.
    remedy: Search the servers' logs for the messages of the related entries.
    see: [raft-quorum-lost, raft-leader-missed, raft-votes-missing, raft-not-a-voter]

# ClientCnxn, FileTxnLog, QuorumCnxManager and FastLeaderElection
ZooKeeper:
  zookeeper-silence:
    summary: a client heard nothing from its server
    messages: [have not heard from server in]
    meaning: >-
      A connected client gives up on its server after a silence of two thirds of the session timeout. Compare the silence in this line
      with two thirds of the "negotiated timeout" earlier in the log. Use only the first such line, because a client that is trying to reconnect has different timeouts.
    causes:
      - If the silence is about two thirds of the session timeout, the server stalled or the network dropped packets. Search the server's log for "fsync-ing".
      - If the silence is far longer than that, the client itself paused. See its garbage collection log, and the machine's swapping.
      - If the session id is 0x0, the client has never connected. Check the address and the firewall.
    remedy: A longer session timeout hides short stalls, but slows down every failover. The servers limit it to maxSessionTimeout.
    see: [zookeeper-slow-fsync]

  zookeeper-session-lost:
    summary: a client's session has ended
    messages: ["State change: LOST", Session expired event received, Session timeout has elapsed while SUSPENDED]
    meaning: >-
      The servers have expired the client's session, or Curator has given it up after a session timeout without a connection. Its
      ephemeral znodes are gone or soon will be, so it no longer leads, and another client may have taken over before this line.
    causes:
      - The client paused for longer than the session timeout. See its garbage collection log, and the machine's swapping.
      - The client could not reach any server for longer than the session timeout. Look for "have not heard from server" just before.
      - The servers had no quorum for longer than the session timeout. Did other clients lose their sessions at the same time?
    remedy: A longer session timeout hides longer stalls, but slows down every failover. Only fencing stops a write from a former leader.
    see: [zookeeper-silence]

  zookeeper-slow-fsync:
    summary: this server's disk stalled
    messages: [fsync-ing the write ahead log]
    meaning: One fsync of this server's transaction log took longer than fsync.warningthresholdms, and the line says how long.
    causes: *slow-disk
    remedy: Put dataLogDir on a fast disk of its own.

  zookeeper-votes-missing:
    summary: this server does not hear from other voters
    messages: [Cannot open channel to, Notification time out]
    meaning: >-
      This server cannot reach the voter that the line names, or has timed out while waiting for votes. The ensemble still works if a
      majority of its voters reach each other.
    causes:
      - The other servers are down, or have not started yet. Run "zkServer.sh status" on each.
      - An address in a server.N line is wrong, or does not resolve. See the exception after this line.
      - A server listens for votes only on loopback, or its election port is blocked. Run "ss -ltn" there, and see quorumListenOnAllIPs.
