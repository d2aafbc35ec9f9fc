# What each protocol and preset was compared with, and how it deviates. `leadersim show NAME` prints this, and
# `python -m validation.conformance.page` writes it to validation/comparisons.md, and a summary to
# docs/reference/accuracy.md. A limitation with `hides` also needs a row in the table of that summary, written by hand.
# Protocols whose names share a key have one entry.
#
#   compared_with  any of "real processes", "real code" and "a paper"; omitted if it was compared with nothing
#   agreement      what was compared, and how well it agrees
#   deviations     how the model is known to differ from the real system
#   presets        `compared_with` and `agreement` of each preset; a preset has the deviations of its protocol
#
# A deviation has a `text`, and either says in `no_warning` why it needs no warning, or has:
#
#   name     identifies it in findings and in a scenario's `accept:`; of several with one name, a run reports the first
#            that it meets
#   warning  which result is off, in which direction, and by how much if that is known
#   when     the condition under which a run gets that warning
#   hides    the harm that the real system could do and the model omits; left out if a figure is only too pessimistic.
#            A run that would pass is then inconclusive, unless its scenario accepts the deviation. For "any problem",
#            "split brain", "stale writes", "stale reads" and "a lasting outage" that is always so. "outages", which
#            include lost leaderships, count only if `expect:` limits a figure that is not about safety, and "a slow
#            handover" only if it limits `handover_time`, the downtime or the availability
#
# All parts of a condition must hold. sim/accuracy.py lists their values.
#
#   settings         for each parameter, or for `preset`, the values of which it has one
#   unstated         the parameters that the scenario does not state; one that repeats the default is stated
#   narrower_than    for each parameter that is a range, a duration that its width is below
#   run              what the run had, such as clients or the loss of a quorum
#   fault            the kinds of disturbance of which one occurred; the remaining keys are about that one
#   of               what a node that it hit was at that time; for loss and latency, "server" means between servers
#   election         whether the next leader was elected during it, or after its end and before a further fault
#   longer_than      the parameter that it outlasted
#   followed_within  the time after its end within which another fault struck
#
# Loss is heavy from 5 % on, or if a leader was replaced under it without another fault. A latency is long from 25 ms on.
# A slow disk is idle if none of the servers that the fault hit had anything to write while it lasted.

general:
  - text: Your own services also use the simulated TCP, which has neither fast retransmission nor congestion control.
    name: packet-loss
    when: {fault: [heavy loss], run: [hosted]}
    hides: outages
    warning: Under heavy packet loss these results may be too optimistic. The simulated TCP has no congestion control,
      and at 20% loss the simulated etcd held only a third to a half as many elections as the real one.
  - text: In a model, a `crash` loses the writes that were not yet synced. A real page cache would keep them.
    no_warning: This does not affect a protocol that syncs before it answers. The other protocols have their own
      warning.
  - text: Memory pressure, Byzantine faults, and disks that reorder writes across a barrier are not modelled.
    no_warning: A scenario cannot use these features.
  - text: In a service under test, computing takes no time, threads switch only when they block, and TLS costs no round
      trips.
    no_warning: A run cannot tell where that matters. Use `pause` for long computations.
  - text: The time after a service under test has released its lock on purpose counts as an outage.
    no_warning: A run cannot tell a release from a loss.

protocols:
  kubernetes:
    compared_with: [real code]
    agreement: It agrees with client-go 0.37.4 in 33 of 33 combinations of settings and faults.
    deviations:
      - text: The API server is one process with a durable Lease. There is no load balancer, no etcd behind it, and no
          rate limiting. It executes a request that the client has already cancelled, so after a short partition the
          late renewal of a leader that has exited delays the failover. kube-apiserver 1.34 did that in 26 of 26
          trials on a direct connection, but in none of 6 when it acknowledged at once on a link without latency.
        name: late-renewal
        when: {fault: [partition], of: leader, election: [after]}
        warning: The failover after the short partition may be up to one lease_duration longer than in reality. The
          simulated API server executes renewals that the leader has already cancelled. A real server behind a load
          balancer may drop them.
      - text: There is no TLS handshake, and a read is not retried within the same attempt after a connection reset.
        name: connection-reset
        when: {fault: [reset_connections], election: [during, after]}
        warning: The leader may have lost its role too easily. After a connection reset, client-go repeats a read at
          once, whereas the model waits for the next attempt.
      - text: A controller starts and stops in no time. It does not synchronise its caches before it leads, does not
          drain its reconcilers before it releases the Lease, and has no liveness probe.
        name: instant-stop
        when: {fault: [stop], of: leader, settings: {release_on_cancel: [true]}}
        hides: a slow handover
        warning: A real handover takes longer, because your controller first finishes its work. The simulated controller
          releases the Lease at once.
      - text: Coordinated leader election is not modelled, nor is the recovery mode of client-go 0.38.
        no_warning: A scenario cannot use these features.
      - text: By default a replaced leader can release its successor's Lease, as in client-go 0.34 to 0.37;
          `release_checks_holder` gives the fix of 0.38. Releases before 0.34 do not have that bug, but their release
          fails after SIGTERM during a renewal, and those before 0.37 do not retry it after a conflict. The model has
          neither of these two delays.
        no_warning: The results are those of client-go 0.37, which is the release that was compared.
      - &tcp
        text: The simulated TCP has neither fast retransmission nor congestion control, so results under heavy packet
          loss may be too optimistic.
        name: packet-loss
        when: {fault: [heavy loss]}
        hides: outages
        warning: Under heavy packet loss these results may be too optimistic. The simulated TCP has no congestion
          control, and at 20% loss the simulated etcd held only a third to a half as many elections as the real one.
    presets:
      controller-runtime kube-controller-manager kube-scheduler:
        compared_with: [real code]
        agreement: client-go was run with these settings, which were read in the program's source code.
      client-go openshift openshift-single-node:
        agreement: Read in source code. client-go was not run with this rule for the request timeout.

  etcd-cluster:
    compared_with: [real processes, real code]
    agreement: Median failover times are within 14 % of etcd 3.4.23. It agrees with etcd's Raft library
      3.7.0 in 26 of 26 combinations of settings and faults. Under heavy packet loss it is too optimistic, by a
      factor of two to three.
    deviations:
      - text: The simulated TCP has neither fast retransmission nor congestion control, on which the effect of heavy
          packet loss depends. In four minutes with 20 % loss, etcd 3.4.23 had 6, 6 and 7 elections with CUBIC, which
          is Linux's default, and 2, 3 and 5 with BBR. In ten runs the model had 1 to 6, and 2.3 on average.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        hides: outages
        warning: Under heavy packet loss the number of elections, and the downtime from them, are too optimistic. With
          20% loss, real etcd had two to three times as many elections.
      - text: The members use TCP only in scenarios with packet loss, resets, freezes, pauses of over 3.3 s, or
          partitions that heal or are one-way, which run two to three times slower. Otherwise they exchange datagrams,
          so latency alone never makes a stream time out. etcd's second stream, for log entries, is not modelled.
        no_warning: It takes a latency of about 5 s to time out a stream, which is far beyond usual election timeouts.
      - &etcd-wiped-pair
        text: Two members that start at once with empty disks and `--initial-cluster-state=existing` wait 10 s for each
          other, and then rejoin. Real ones race. Those of etcd 3.4.23 and 3.5.37 were still waiting after 45 s in five
          of six trials, and those of 3.6.18 rejoined in both trials.
        name: wiped-pair
        when: {fault: [wipe], of: server, run: [no quorum], settings: {initial_cluster_state: [existing]}}
        hides: a lasting outage
        warning: In a real cluster, the outage may never end. Two etcd members that start together with empty disks can
          wait for each other forever. If another member still has the data, start the empty members one at a time.
      - text: A starting member does not advance its election ticks, so the first election is up to one timeout late.
        name: late-first-election
        when: {fault: [crash, power_off, stop], election: [after]}
        warning: The election after the restart may come up to one election timeout later than in reality. A real member
          shortens its first timeout when it starts.
      - text: On SIGTERM, etcd first drains its client connections, which can take 5 s and two election timeouts. The
          model transfers its leadership at once.
        name: instant-stop
        when: {fault: [stop], of: leader}
        hides: a slow handover
        warning: A real handover takes longer if clients are connected. Real etcd first drains their connections, which
          can take 5 s and two election timeouts.
      - &idle-cluster
        text: Without a workload that writes to the log, the servers use their disks only for elections. Real ones
          nearly always have something to write.
        name: idle-disk
        when: {fault: [idle slow disk], of: server, run: [no clients]}
        hides: any problem
        warning: Nothing was written while the disk was slow, so the fault tested nothing. To add writes, use the
          workload database-primary.
      - text: Only the fsync of the write-ahead log takes time. The backend's commit, compaction and defragmentation do
          not, whereas a real member applies no entry while its backend waits for the disk.
        name: slow-disk
        when: {fault: [slow disk], of: server, run: [clients]}
        hides: outages
        warning: While the disk is slow, real writes take longer than the simulated ones. A real etcd member also waits
          for the fsyncs of its backend before it applies an entry.
      - text: The workload's clients repeat a write until it is acknowledged. etcd's Go client does not, and a write
          that was forwarded to a dead leader can wait for 5 s and two election timeouts, so more real requests may
          fail.
        no_warning: The workload defines the clients, and the results hold for clients that retry as these do.
      - text: One AppendEntries is in flight for each follower, instead of up to 512.
        name: no-pipelining
        when: {fault: [long latency], of: server, run: [clients]}
        warning: Simulated writes take longer than real ones, by up to one round trip between the members. The simulated
          leader sends one batch at a time, whereas etcd's sends up to 512.
      - text: A membership change takes effect when it is appended, and not when it is applied.
        no_warning: The difference is only one round trip.
    presets:
      etcd-3.4:
        compared_with: [real processes, real code]
        agreement: Median failover times are within 14 % of etcd 3.4.23, when its leader is killed, paused or stopped.
          The time for which a returning member with a stale log prevents an election agrees with 30 trials. So does
          whether a slow or hanging disk deposes the leader, in the experiments described for `etcd`.
      etcd-3.5 etcd-3.6:
        compared_with: [real processes, real code]
        agreement: etcd's Raft library was run with these settings. The servers of 3.5.37 and 3.6.18 were measured only
          with a slow or hanging disk, in the experiments described for `etcd`.

  etcd:
    compared_with: [real processes]
    agreement: With the mutex recipe, the median failover time after a kill is within 3 % of etcd 3.4.23, and the
      mean overlap between a partitioned holder and its successor is within 0.05 s, except in a new session. After a
      deleted key, the same clients lead as with `etcdctl lock` and `elect`, within half a second, and the holder does
      not notice. A waiting `etcdctl lock` whose key is gone exits, whereas the model tries again. In six experiments
      with a slow or hanging disk and a client at each member, etcd elects a new leader and revokes a lease in the same
      cases as the model, in 50 of 51 trials. Other faults were not measured.
    deviations:
      - &etcd-members
        text: The members of etcd have the known limitations of `etcd-cluster`, and always exchange datagrams among
          themselves. Under heavy packet loss they keep their leader more often than real ones.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        hides: outages
        warning: Under heavy packet loss the downtime is too optimistic. The simulated servers exchange datagrams, and
          keep their own leader more often than real ones over TCP.
      - &idle-etcd
        text: Unless `write_interval` is set, only the contenders write to etcd, and their renewals touch no disk. A
          real etcd nearly always has other clients that write.
        name: idle-disk
        when: {fault: [idle slow disk], of: server, settings: {write_interval: [0]}}
        hides: any problem
        warning: "Nothing was written while the disk was slow, so the fault tested nothing. If other clients write to
          your etcd, add `write_interval: 1s` to the protocol."
      - text: A run ends after its duration, even if a disk still hangs.
        name: unfinished-stall
        when: {run: [stalled at the end], settings: {ensure_leadership: [never]}}
        hides: any problem
        warning: A disk was still stalled when the run ended. In this release of etcd, a deposed leader revokes all
          leases when its disk recovers. To see that, make the run last longer than the stall.
      - &etcd-renewals
        text: A simulated member forwards renewals even if its disk is stalled. In 1 of 12 trials, a real follower whose
          disk hung (3.6.18) stopped forwarding them, and its client lost its lease. The reason is not known, and it did
          not recur in six more trials of that release.
        name: slow-disk
        when: {fault: [slow disk], of: server, longer_than: election_timeout}
        hides: outages
        warning: A real leader may lose its lease more often than in this simulation. A real etcd member whose disk is
          slow can fail renewals that the simulated one answers, and it applies entries later.
      - &etcd-backend
        text: Only the fsync of the write-ahead log takes time, whereas a real member applies no entry while its backend
          waits for the disk. A real leader first applies what is committed, and fails a renewal if that takes a second.
        name: slow-disk
        when: {fault: [slow disk], of: server, election: [during]}
        hides: outages
        warning: While the disk is slow, a real election may take longer. A real etcd member also waits for the fsyncs
          of its backend before it applies an entry.
      - *etcd-wiped-pair
      - *tcp
      - &half-open
        text: The kernel's TCP keepalive is not simulated, so a client without `keep_alive_time` never notices a
          half-open connection.
        name: half-open-connection
        when: {fault: [power_off], of: server, run: [no leader], settings: {keep_alive_time: [0]}}
        warning: A real outage may be shorter. A simulated client can wait for ever on a server that lost power, whereas
          a real kernel closes the connection in the end. Set keep_alive_time.
      - &half-open-leader
        text: Because TCP keepalive is not simulated, a leader without `keep_alive_time` can also lose its lease.
        name: half-open-connection
        when: {fault: [power_off], of: server, run: [stepped down], settings: {keep_alive_time: [0]}}
        warning: A real cluster may have fewer outages. A simulated client keeps using a server that lost power, whereas
          a real kernel closes the connection in the end. Set keep_alive_time.
      - text: The client checks its deadline at a random phase, as a real one does after a quarter of an hour. In a
          session of 5 to 30 s, a real holder that was partitioned from etcd overlapped with its successor for 0.37 s on
          average, and the simulated one for 0.24 s.
        no_warning: The longest overlap is the same, and a short run is meant to represent a leader that was elected
          long ago.
      - text: Requests time out after `request_timeout`, as in etcdctl. clientv3 has no timeout unless its caller sets
          one.
        no_warning: It is a setting of the scenario.
      - text: On SIGTERM a contender revokes its lease. For a program without a signal handler, use the `crash` fault.
        no_warning: The scenario chooses between the two faults.
      - text: A contender whose session ends competes again in the same process, whereas etcdctl exits.
        no_warning: The results are those of a program that competes again, or that a supervisor restarts at once.
    presets:
      etcd-3.4:
        compared_with: [real processes]
        agreement: It stands for 3.4.23, which was measured. A leader whose disk hung for 25 s revoked 15 of 15 leases
          (etcd issue 15247). For 3.4.31 and later, set `ensure_leadership` to `when_stalled`.
      etcd-3.5 etcd-3.6:
        compared_with: [real processes]
        agreement: They stand for 3.5.37 and 3.6.18, which were measured only with a slow or hanging disk. When the
          leader's hung for 25 s, only the client that kept to that member lost its lease. For releases before 3.5.13,
          set `ensure_leadership` to `never`.

  etcd-naive-blind-put etcd-naive-key-per-node:
    agreement: These unsafe recipes run on the server model of `etcd`, but were not measured themselves.
    deviations:
      - *etcd-members
      - *idle-etcd
      - *etcd-renewals
      - *etcd-backend
      - *tcp
      - *half-open
      - *half-open-leader
    presets:
      etcd-3.4 etcd-3.5 etcd-3.6:
        agreement: The settings were read in source code.

  hashicorp-raft:
    compared_with: [real code]
    agreement: It agrees with hashicorp/raft 1.8.0 in 27 of 28 combinations of settings and faults.
    deviations:
      - *idle-cluster
      - &hashicorp-loss
        text: Packet loss was compared only on the simulated TCP, which has neither fast retransmission nor congestion
          control. For etcd, that TCP gives too few elections under heavy loss, so this model is probably too
          optimistic too.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        hides: outages
        warning: Under heavy packet loss the number of elections, and the downtime from them, are probably too
          optimistic. At 20% loss, etcd on the same simulated TCP held only a third to a half as many elections as real
          etcd.
      - &hashicorp-back-off
        text: The servers use TCP only in scenarios with packet loss, resets, freezes, or partitions that heal or are
          one-way. Otherwise they exchange datagrams, and the leader does not back off after failed calls, so a
          follower that restarts catches up as much as 10 s sooner.
        name: no-back-off
        when: {fault: [crash, power_off, stop], of: follower, followed_within: 10s, run: [clients, datagrams]}
        hides: outages
        warning: The real downtime may be up to 10 s longer. A fault was injected soon after a follower had restarted,
          and a real leader can wait 10 s before it sends the log to that follower again.
      - text: Every call times out after 10 s, whereas the library allows more for a large snapshot.
        no_warning: Simulated snapshots are small.
      - &hashicorp-disk
        text: The leader writes its log in parallel with its followers, and not before them. A server whose disk has
          stalled still runs its timers, whereas the library's main loop blocks.
        name: slow-disk
        when: {fault: [slow disk], of: server}
        hides: outages
        warning: A slow disk may have a larger effect on a real cluster. A real leader writes its log before its
          followers do, and its main loop waits for the disk.

  consul-cluster:
    compared_with: [real processes, real code]
    agreement: With `raft_prevote_disabled`, median failover times are within 9 % of Consul 1.7.3, when its leader is
      killed or stopped. In ten experiments with six trials each, the same servers lose and regain their votes as in
      Consul 1.22.0, and the median times to that and to a new leader are within 3 s, except as noted below. Only the
      duration of a graceful leave was fitted.
    deviations:
      - *idle-cluster
      - *hashicorp-loss
      - *hashicorp-back-off
      - *hashicorp-disk
      - &gossip
        text: Gossip is reduced to messages among the servers, and a server counts as failed after a fixed silence. Real
          gossip waits longer if few agents can confirm a suspicion, so the third of five servers to fail was removed
          10 s later than in the model. A removed server that was away for less than 30 s is added again up to 30 s
          too late.
        no_warning: The late removal, from three voters to two, leaves the quorum as it is. The time to return varies by
          30 s anyway.
      - text: The work of a new leader before it serves is not modelled.
        no_warning: The failover time ends when Raft serves, as it did in the measurements.

  consul-lock:
    compared_with: [real processes]
    agreement: Median failover times are within 15 % of Consul 1.7.3 when the holder is killed or paused, or its
      machine dies or is partitioned, at three settings of the TTL and the lock-delay. So is the time for which a
      partitioned holder goes on leading. Later releases were read (1.21), and not measured.
    deviations:
      - &idle-service
        text: Only the contenders write to the servers, and their renewals touch no disk. Real servers nearly always
          have other clients that write.
        name: idle-disk
        when: {fault: [idle slow disk], of: server}
        hides: any problem
        warning: "Nothing was written while the disk was slow, so the fault tested nothing. A standby writes when it
          starts, so add `crash: a follower` with `for: 100ms` soon after the disk becomes slow."
      - text: The servers have the known limitations of `hashicorp-raft`, and always exchange datagrams among
          themselves. Under heavy packet loss they keep their leader more often than real ones. Their first election
          takes no time.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        hides: outages
        warning: Under heavy packet loss the downtime is too optimistic. The simulated servers exchange datagrams, and
          keep their own leader more often than real ones over TCP.
      - *hashicorp-disk
      - *tcp
      - text: Gossip is reduced to the leader's probes of each agent, with the other servers as relays. An agent
          counts as failed after a fixed time, and as healthy as soon as it is reachable. A new leader starts counting
          anew.
        no_warning: The failover times that depend on this agree with the measured ones.
      - text: Each contender has an agent on its machine, which no fault hits alone. The agent's connections end with
          the contender's process.
        no_warning: No scenario can hit an agent alone.
      - text: A failed query always costs the holder one of its `monitor_retries`, as in 1.7.3. Later agents repeat
          some queries themselves, so their holders ride out a longer outage of the servers. An agent keeps trying
          servers that are dead. When the servers lose their quorum, a holder therefore uses up its retries a quarter
          sooner than a real one.
        name: monitor-retries
        when: {fault: [crash, power_off, stop, pause, freeze, partition], of: server, election: [during, after],
          run: [stepped down]}
        warning: The holder may have lost its lock too easily. When the servers fail, a real one keeps trying for
          about a third longer, and with agents after Consul 1.7 for longer still.
      - text: A holder that learns that it has lost the lock keeps working for `grace_period`. The default is the 5 s
          after which `consul lock` kills its child. The measured child ended at once.
        no_warning: It is a setting of the scenario, and its default is the worst case.
      - text: Vault finishes the requests that are in flight when it learns that it has lost the lock, and cancels them
          only after 90 s. Its preset stops at once, unless `grace_period` is set.
        name: vault-drain
        when: {fault: [pause, freeze, partition], of: leader, election: [during, after],
          settings: {preset: [vault]}, unstated: [grace_period]}
        hides: split brain
        warning: The simulated Vault stops as soon as it learns that it has lost the lock, whereas a real one spends up
          to 90 s finishing its requests. Set grace_period to the time that your requests take.
      - text: On SIGTERM the holder releases the lock at once. `consul lock` first waits up to 5 s for its child, and
          Vault for its requests.
        name: instant-stop
        when: {fault: [stop], of: leader, settings: {release_on_stop: [true]}}
        hides: a slow handover
        warning: A real handover takes longer, because your lock holder first finishes its work. The simulated holder
          releases the lock at once.
      - text: Vault's setup as the active node takes no time, and its storage is not modelled. With integrated storage,
          that setup took 0.1 s when Vault was empty, and over 1 s with 1,000 mounts.
        name: vault-setup
        when: {fault: [crash, power_off, stop, pause, freeze, partition], of: leader, election: [during, after],
          settings: {preset: [vault]}}
        hides: outages
        warning: A real failover takes longer, because Vault can need several seconds to become the active node. The
          model does not include that time.
    presets:
      consul-lock:
        compared_with: [real processes]
        agreement: The command itself was measured. The time until a supervisor restarts it is an assumption.
      vault:
        compared_with: [real processes]
        agreement: Consul's Go client was measured with the options that were read in Vault's source. Vault was not run
          on Consul.

  shedlock:
    agreement: It follows the source code of ShedLock's JDBC and Redis providers. Neither was measured.
    deviations:
      - text: The store is one process, which keeps the lock in every restart or in none, as `durable` says. Redis
          saves a snapshot on SIGTERM, and so keeps it then.
        name: no-snapshot
        when: {fault: [stop], of: server, run: [two leaders], settings: {durable: [false]}}
        warning: With real Redis, the jobs might not overlap. The simulated store loses the lock in a graceful restart
          too, whereas Redis saves it unless snapshots are turned off.
      - text: The store has no replicas.
        no_warning: A failover that loses the lock is a restart with `durable` set to false.
      - text: Runs are due at fixed wall-clock times. `fixedDelay`, `KeepAliveLockProvider` and extending a lock are
          not modelled; for a lock that is renewed, use `lease` or `redlock`.
        no_warning: A scenario cannot use these features.
      - text: Each run has a number that can serve as a fencing token. The real lock has none.
        name: no-fencing-token
        when: {run: [fenced, two leaders]}
        hides: stale writes
        warning: &no-token This run relied on a fencing token, but the real lock does not provide one. Your job must get
          its token elsewhere.
      - text: That number also keeps out a delayed write of a run that has ended.
        name: no-fencing-token
        when: {run: [fenced, rejected writes]}
        hides: stale writes
        warning: *no-token
      - *tcp
    presets:
      redis:
        agreement: Read in the source code of ShedLock's Redis provider.

  nomad-cluster:
    compared_with: [real code]
    agreement: Only the library was compared; see hashicorp-raft. The product's settings were read in its source
      code, and the product itself was never run.
    deviations:
      - *idle-cluster
      - *hashicorp-loss
      - *hashicorp-back-off
      - *hashicorp-disk
      - *gossip
      - text: >-
          `leave_on_terminate` is not modelled.
        no_warning: A scenario that sets it is refused, and `check` has a warning of its own.
      - text: The work of a new leader before it serves is not modelled.
        no_warning: The failover time ends when Raft serves.

  vault-cluster:
    compared_with: [real processes, real code]
    agreement: With `setup_time` as measured, the median time until another server is active is within 15 % or 0.2 s of
      Vault 1.21.4 when the active one is killed, paused or stopped, or steps down once or twice. Autopilot removes
      the same servers, within 10 s of the real times. Partitions and the promotion of a new server were not measured.
    deviations:
      - *idle-cluster
      - *hashicorp-loss
      - *hashicorp-back-off
      - *hashicorp-disk
      - text: The setup of a new active node takes the fixed `setup_time`. On two shared cores, a whole handover of an
          empty Vault took 0.5 to 1.1 s, or 1.2 to 2.0 s when they were overloaded, and with 1,000 mounts 2.4 to 5.5 s.
          The default gives 1.5 s.
        name: vault-setup
        when: {fault: [crash, power_off, stop, pause, freeze, partition, transfer], of: leader,
          election: [during, after], unstated: [setup_time]}
        hides: outages
        warning: The failover time assumes that Vault becomes the active node 1 s after its election. With many mounts
          that takes several seconds. Set protocol.setup_time to what your logs show.
      - text: The teardown of the active node takes the 0.5 s that Vault sleeps. It does not wait for requests in
          progress, or for plugins. A `transfer` may name its target, which `vault operator step-down` cannot.
        no_warning: Requests take no time in the model. Add a longer teardown to `setup_time`.
      - text: A server that autopilot has removed stays out, as in Vault. It does not join again by `retry_join`.
        no_warning: A real one must first lose its data. A fault can add it to the members.
      - text: Unsealing and the longer first election timeout are not modelled.
        no_warning: Add the time to unseal to a fault's `for`. The first election counts only towards
          `startup_time`.

  raft:
    compared_with: [a paper, real processes]
    agreement: With fitted disk latencies, it reproduces the mean election times in Figure 16 of the Raft paper to
      within 5 %, except for timeout ranges of 5 ms or less, where it is up to about a fifth faster. Of the real
      programs, only PySyncObj was compared with it, by its preset.
    deviations:
      - *idle-cluster
      - text: PySyncObj uses TCP, and its preset does not.
        name: packet-loss
        when: {fault: [heavy loss], of: server, settings: {preset: [pysyncobj-0.3]}}
        hides: outages
        warning: Under heavy packet loss these results are too optimistic. The simulated servers exchange datagrams, and
          lose their leader less often than PySyncObj does over TCP.
      - text: Servers exchange datagrams, as in the paper. The real programs use TCP, and lose their leader more often
          under heavy packet loss. Lost entries are sent again about as soon as TCP would, but a lost vote can cost
          another election timeout. For etcd, use `etcd-cluster`; for the Go library, `hashicorp-raft`.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        warning: Under heavy packet loss these results may not hold for a real program. The servers exchange datagrams,
          as in the paper, so a lost heartbeat delays no other, and a lost vote is not sent again.
      - text: PySyncObj polls its timers, and its preset only adds the mean delay. If the range of election timeouts
          has only a few polls, the failover time can be off by a factor of two.
        name: polled-timers
        when: {settings: {preset: [pysyncobj-0.3]}, narrower_than: {election_timeout: 200ms}}
        hides: outages
        warning: The failover time can be off by a factor of two. PySyncObj checks its timers at fixed intervals, and
          this range of election timeouts spans only a few of those intervals.
    presets:
      pysyncobj-0.3:
        compared_with: [real processes]
        agreement: The median failover time after a kill is within 7 % of PySyncObj 0.3.17.

  zookeeper-ensemble:
    compared_with: [real processes]
    agreement: Median failover times are within 2 % of ZooKeeper 3.8.0, when its leader is killed or paused. The time that a
      server takes to change its role was fitted to other trials. Network partitions were not measured.
    deviations:
      - *idle-cluster
      - &zookeeper-disk
        text: A server has one thread, so a stalled disk also delays its pings.
        name: slow-disk
        when: {fault: [slow disk], of: server}
        warning: A slow disk may have a smaller effect on a real ensemble. It delays the pings of a simulated ZooKeeper
          server, whereas a real one sends them from another thread.
      - text: The workload's reads go through the leader's log, and are linearizable. A real server answers reads from
          its own copy, which can be stale.
        name: linearizable-reads
        when: {run: [reads]}
        hides: stale reads
        warning: This model cannot show stale reads, and its reads are slower than real ones. Simulated reads go through
          the leader's log, whereas a real server answers from its own copy.
      - text: There are no observers, no reconfiguration and no local sessions.
        no_warning: A scenario cannot use these features.
      - text: Loading a snapshot takes no time.
        no_warning: The results are those of a small data set. Add your own time to load it.
      - *tcp

  zookeeper:
    compared_with: [real processes]
    agreement: With the kazoo recipe, the median failover time after a kill is within 2 % of kazoo 2.11.0. With the
      default recipe, the mean overlap between a partitioned leader and its successor is within 0.1 s of ZooKeeper 3.8.0
      and its Java client, with a clock that is accurate or up to 50 % slow. After a deleted znode, the same clients
      lead as with kazoo and Curator 5.9.0, within half a second, and the holder does not notice. After a wipe, a crash
      or a pause of its only server, the median time until Curator leads again is within 1 s of Curator 5.9.0 with
      ZooKeeper 3.9.3. Other recipes and faults were not measured.
    deviations:
      - *idle-service
      - &zookeeper-servers
        text: The servers have the known limitations of `zookeeper-ensemble`.
        no_warning: Those that can affect a client are repeated here.
      - *zookeeper-disk
      - *tcp
      - &zookeeper-wiped
        text: Servers that have lost their data refuse a client that has seen a higher zxid, as ZooKeeper 3.8.0 does. Its
          kazoo client got a new session once the writes of other clients had raised the zxid, and the model has no others.
        name: zxid-ahead
        when: {fault: [wipe], of: server, run: [refused at the end]}
        warning: The wiped servers still refused clients when the run ended, because the clients had seen newer
          transactions than the servers. A refused client cannot take over, and one that still leads holds no lock. Real
          clients may get back in sooner, when they are restarted or when other clients have written enough.
      - text: With the recipes `sequential` and `herd`, a disconnected client waits until a server tells it that its
          session has expired. ZooKeeper's client since 3.9.3 gives the session up by itself.
        name: session-given-up
        when: {fault: [crash, power_off, stop, pause, freeze, partition], of: server, longer_than: session_timeout,
          run: [no quorum], settings: {recipe: [sequential, herd]}}
        hides: outages
        warning: A real outage may be up to one session_timeout longer. The simulated clients keep their sessions while
          the servers are unavailable, whereas recent ZooKeeper clients give them up.
      - text: If no server answers even TCP's handshake, Curator gives its session up after 5/3 of the session timeout. With
          ZooKeeper's client since 3.9.3 it does so after 4/3.
        no_warning: The leader has stepped down by then, and each latch replaces its old znode once it is connected again.
    presets:
      curator-5:
        compared_with: [real processes]
        agreement: It stands for Curator 5.9.0, which was measured. Releases before 5.8.0 have bugs that the model lacks.
          In 5.4.0 to 5.6.0, two clients can lead after an outage of ZooKeeper (CURATOR-696).

  zk-create-watch zk-naive-create:
    agreement: These recipes run on the server model of `zookeeper`, but were not measured themselves.
    deviations:
      - *idle-service
      - *zookeeper-servers
      - *zookeeper-wiped
      - *zookeeper-disk
      - *tcp

  lease:
    compared_with: [real processes]
    agreement: The median failover time after a kill is within 4 % of a lease in PostgreSQL 15. A failover of the
      database was not measured.
    deviations:
      - text: Replication uses datagrams instead of TCP, which overstates the effect of packet loss.
        name: datagram-replication
        when: {fault: [heavy loss], of: server, settings: {synchronous: [true]}}
        warning: Under heavy packet loss the downtime is too pessimistic. The simulated databases replicate by
          datagrams, so a synchronous commit waits for longer than over TCP.
      - *tcp
      - text: The standby promotes itself after `promote_after`. Requests time out after `request_timeout`, whereas
          libpq has no timeout.
        no_warning: Both times are settings of the scenario.
      - text: Stopping the database kills it.
        no_warning: The run reports a stop without handover.

  redis-sentinel:
    compared_with: [real processes]
    agreement: In 17 combinations of settings and faults (kill, SIGTERM, pause and partition), median failover times
      are within 12 % of Redis Sentinel 7.0.15, and in 16 of them within 3 %. Median periods of lost writes are within
      14 %. After a quick restart, both lose all writes since the last snapshot. With a `down-after-milliseconds` of
      500, both now and then promote a second replica (Redis in 1 of 29 trials). No parameter was fitted.
      `WAIT`, append-only files, TILT and packet loss were read in the source code, and not
      measured.
    deviations:
      - &no-data
        text: Without a workload the database is empty.
        name: no-data
        when: {fault: [wipe], of: leader, run: [no clients]}
        hides: any problem
        warning: No client wrote any data, so the run cannot show which writes are lost when the primary's disk is
          wiped. To add writes, use the workload database-primary.
      - text: Every process has its own machine, unless `machines` lists a sentinel with a Redis server.
        no_warning: Only the scenario can say which processes share a machine.
      - text: The sentinels know all replicas and each other from the start, and monitor one master. Addresses never
          change. There is no DNS, no script, and no manual `SENTINEL FAILOVER`.
        no_warning: A scenario cannot use these features.
      - text: Forking and transferring a snapshot take no time, and buffers are unlimited. Only `load_time` stands for
          the size of the data set.
        no_warning: A failover needs only a partial resynchronisation. For a full one, add these times to `load_time`.
      - text: A server's replies wait while it writes a snapshot or syncs its append-only file. Redis does both in the
          background, so it tolerates a slow disk better.
        name: slow-disk
        when: {fault: [slow disk], of: contender}
        warning: A slow disk has a smaller effect on real Redis. A simulated Redis server waits for its disk, whereas a
          real one writes in the background.
      - text: A crash loses the unsynced part of the append-only file, as a power failure does.
        name: page-cache
        when: {fault: [crash], of: leader, election: [after], settings: {persistence: [aof-everysec]}}
        warning: Real Redis would have kept up to one second of the lost writes. When only the process dies, its
          unsynced writes are still in the page cache, which is not simulated.
      - *tcp
      - text: The clients' requests are datagrams, which they retry. TCP retries a connection as Linux 6.5 and later
          do.
        no_warning: The workload defines the clients, and the results hold for clients that retry as these do.

  patroni:
    compared_with: [real processes]
    agreement: Patroni itself runs unmodified. When the primary is killed, loses power or is partitioned, or when
      Patroni or PostgreSQL alone fails, median failover times are within 15 % of Patroni 4.1.5 with PostgreSQL 15 and
      etcd 3.4, and the period of lost writes is within 20 %. This includes timers that were reserved for validation.
      An outage of etcd demotes the primary in the same cases as on the real cluster.
    deviations:
      - text: Computing takes almost no time. A graceful stop took 1.8 s on the real cluster, and takes 1.4 s here.
        no_warning: The difference is smaller than that between real databases; set `shutdown_time` to yours.
      - text: If only Patroni hangs or dies, WAL keeps arriving, and two standbys can each find the other ahead and
          wait for another cycle. At ten writes a second, they did so in 10 of 30 real trials and in a third of the
          simulated ones. That fraction depends on the rate of writes and on `status_time`, whose default comes from a
          busy machine.
        no_warning: The model agrees with the real cluster.
      - text: PostgreSQL is a model of version 15. Its bandwidth is unlimited and it never recycles WAL. Its lag, and
          the times to promote, stop, recover and rewind, are settings.
        no_warning: The scenario sets these times, and the results hold for them.
      - *no-data
      - text: Faults of PostgreSQL's disk have no effect.
        name: postgres-disk
        when: {fault: [disk, slow disk], of: contender}
        hides: any problem
        warning: The results are too optimistic, because a faulty disk has no effect on the simulated PostgreSQL. To
          make a member hang, use `pause` or `freeze`.
      - text: The DCS runs with default settings and without TLS. Patroni on ZooKeeper was not measured.
        no_warning: No scenario can ask for other settings.
      - text: A watchdog resets only its member, even if `machines` lists a server of the DCS with it.
        name: watchdog-shared-machine
        when: {run: [shared machine reset]}
        hides: outages
        warning: A real outage may be longer. A real watchdog also resets the DCS server on the same machine, which can
          cost the DCS its leader or its quorum.
      - text: Consul as the DCS is refused, unless `store` names a substitute. `check` uses etcd.
        name: other-dcs
        when: {settings: {configured_store: [consul]}}
        hides: any problem
        warning: Patroni on Consul is not simulated, so your settings ran on another DCS. Failover times, outages and
          the writes lost in a partition may differ in either direction.
      - text: The Kubernetes API as the DCS is also refused, unless `store` names a substitute.
        name: other-dcs
        when: {settings: {configured_store: [kubernetes]}}
        hides: any problem
        warning: Patroni on the Kubernetes API is not simulated, so your settings ran on another DCS. Failover times,
          outages and the writes lost in a partition may differ in either direction.
      - text: Patroni's own Raft and Exhibitor are also refused, unless `store` names a substitute.
        name: other-dcs
        when: {settings: {configured_store: [raft, exhibitor]}}
        hides: any problem
        warning: Patroni on its own Raft or on Exhibitor is not simulated, so your settings ran on another DCS.
          Failover times, outages and the writes lost in a partition may differ in either direction.
      - text: The section `etcd`, which selects etcd's API v2, is simulated as `etcd3`.
        name: other-dcs
        when: {settings: {configured_store: [etcd]}}
        hides: any problem
        warning: Patroni on etcd's API v2 is not simulated, so your settings ran on another DCS. Failover times,
          outages and the writes lost in a partition may differ in either direction.
      - text: Callbacks, scripts, WAL archives, logical slots and cascading standbys are left out. Citus and standby
          clusters are refused.
        no_warning: A note lists the settings that are not used.
      - text: The watchdog is a model of Linux's softdog. It was compared with real Patroni on an emulated device, not
          on a kernel's.
        no_warning: No difference is known.

  redlock:
    agreement: It follows the Redis documentation. Neither Redis nor a Redlock library was measured.
    deviations:
      - text: It is the documented algorithm, and not one library. It asks the servers in turn, whereas most libraries
          ask them in parallel, and it retries without limit.
        no_warning: Asking in turn adds a round trip, or at most `node_timeout`, for each server, which is small
          compared with the TTL.
      - text: Redis takes no periodic snapshots, and loads its data in no time.
        no_warning: A periodic snapshot is usually older than the lock. Add the time to load to a fault's
          `for`.
      - text: A crash loses the unsynced part of the append-only file, as a power failure does.
        name: page-cache
        when: {fault: [crash], of: server, run: [two leaders], settings: {persistence: [everysec]}}
        warning: With real Redis, this split brain might not occur. When only a Redis process dies, its unsynced writes
          are still in the page cache, which is not simulated.
      - *tcp

  bully ring:
    agreement: It is an algorithm from the literature, and models no product.
    deviations:
      - text: Terms and heartbeats are added, because the sources assume a failure detector.
        no_warning: Every implementation needs them.
      - text: Messages are datagrams, so packet loss is harsher than for an implementation over TCP.
        name: packet-loss
        when: {fault: [heavy loss], of: server}
        warning: Under heavy packet loss these results may be too pessimistic for a program that uses TCP, because the
          simulated nodes exchange datagrams.

  lock-server:
    agreement: It is a generic design, and models no product.
    deviations:
      - text: Renewals are not persisted, so after a restart of the server a lease starts again with its full
          duration.
        no_warning: That is a choice of this design, and there is no product from which it could differ.
      - *tcp
