# What the page adds to each example of scenarios/course. The example has the title, the introduction (`description`)
# and the run. `Lesson` in course.py describes the keys, and tests/leadersim/play/test_course.py checks each of the
# `choices`, and what each `notice` claims.

01-why-a-leader:
  part: Electing a leader
  protocols:
    own: [One elected leader, {}]
    none: [No election, {name: "leadersim._play.no_election:SPEC"}]
  before: {}
  after: {protocol: none}
  prompt: What happens if there is no election, and all three servers do the work?
  choices:
    faster: The work gets done three times as fast.
    rejected: The database rejects the updates that conflict.
    lost: Some updates vanish, without any error.
  answer: lost
  action: Switch off the election
  watch: Watch who writes to the database, and what it answers.
  harm: lost-write
  offers_fencing: false
  notice: >-
    Two servers read the same version, and the second to write it back erases the update of the first. Several
    leaders acting at once are called split brain. The hard part of an election is to replace a failed leader without
    causing split brain.
  code: [leadersim/examples/lease.py]

02-zookeeper:
  part: Electing a leader
  prompt: The leader crashes. When are the two other nodes notified?
  choices:
    at-once: At once, because its connection is gone.
    first-ping: Within about a second, when its next ping is missing.
    expiry: After several seconds, when its session expires.
  answer: expiry
  action: Crash the leader
  watch: Watch the pings of the leader stop, and wait for ZooKeeper to send something to the others.
  notice: >-
    The znode stays until the session expires, which ZooKeeper checks only every 2 s. Then both watches fire, both
    nodes try to create the znode, and one succeeds. To avoid this rush, the herd effect, larger clusters queue up with
    numbered znodes, each watching the one before.
  code: [leadersim/examples/zookeeper.py]

03-raft:
  part: Electing a leader
  prompt: The leader crashes. What takes most of the time until there is a new one?
  choices:
    noticing: Noticing that the leader is gone.
    voting: Collecting the votes.
    both: Both take about equally long.
  answer: noticing
  action: Crash the leader
  watch: Watch the followers' timers run down once no heartbeat restarts them.
  notice: >-
    Nearly all of the outage is spent waiting for a timer to run out. The timers are random, so one is usually first.
    Its node starts a new term and asks for votes, and leads milliseconds later, as soon as it has three of the five,
    counting its own.
  code: [leadersim/examples/raft.py]

04-lease:
  part: Electing a leader
  prompt: The holder crashes, and stays down for 8 s. When does the other node take over?
  choices:
    next-request: With its next request, within 1 s.
    expiry: After 2 to 4 s.
    release: Only when the holder is back and releases the lease.
  answer: expiry
  action: Crash the holder
  watch: Watch each renewal refill the lease, and then the answers that the other node gets.
  notice: >-
    The server cannot tell a crashed holder from one that is still working, so it refuses the other node for the 2 to
    3 s that are left of the lease. That node asks again up to 1 s later. Set the TTL to 6 s, and the outage grows
    with it.
  code: [leadersim/examples/lease.py]

05-etcd-recipe:
  part: Electing a leader
  protocols:
    library: [Recipe of the client library, {name: etcd, ttl: 5s}]
    own: [Recipe of the tutorials, {}]
  before: {protocol: library}
  prompt: Nothing fails. How many nodes lead with the recipe of the tutorials?
  choices:
    one: One, because etcd is consistent.
    two: Two, if they write at the same moment.
    three: All three.
  answer: three
  action: Use the recipe of the tutorials
  watch: Watch each node put its key, and what it does with the reply.
  harm: split-brain
  notice: >-
    The names differ, so every key is new, and every node leads. etcd was consistent both times, but only the first
    recipe asks it a question that singles out one node. Use the election that comes with the client library.
  code: [protocols/products/etcd/election.py]

06-crashes:
  part: What goes wrong
  prompt: The second leader crashes while the first is still down. What does the last node do?
  choices:
    leads: It elects itself, since it is the only voter left.
    campaigns: It asks for votes again and again, and nobody leads.
    waits: It waits quietly until another node is back.
  answer: campaigns
  action: Crash the second leader
  watch: Watch the term and the votes of the last node.
  notice: >-
    A leader needs a majority of all nodes, a quorum, and not only of those that are up. So nobody leads until a second
    node is back, and no acknowledged write is lost: Raft gives up availability to stay safe. To survive two crashes
    at once, a cluster needs five nodes.
  code: [leadersim/examples/raft.py]

07-partition:
  part: What goes wrong
  prompt: The leader is cut off from the four other nodes. What happens in plain Raft?
  choices:
    steps-down: It steps down, and then the others elect a new leader.
    harmless: Two nodes believe that they lead, but nothing is lost.
    lost: Two nodes believe that they lead, and acknowledged writes are lost.
  answer: harmless
  action: Partition the leader
  watch: Watch the heartbeats get lost, and compare the terms on the two sides.
  notice: >-
    The majority elects a leader in a new term, and the old one hears of it only when the partition heals. This does
    not count as split brain, because the old one cannot commit a write alone. It is only a stale leader, and does no
    harm as long as reads also need a majority.
  code: [leadersim/examples/raft.py]

08-clock-drift:
  part: What goes wrong
  prompt: What changes if the holder's clock runs 25% slow?
  choices:
    nothing: Nothing, because only the server's clock counts.
    early: The holder stops too early, so the outage is longer.
    late: The holder stops too late, so two leaders write at once.
  answer: late
  action: Slow the holder's clock by 25%
  watch: Watch what is left of the holder's lease when the server gives it to another node.
  notice: >-
    The holder's 3 s now last 4 s, so two leaders write for almost a second. Each red line is a stale write, one from
    a leader that has been replaced. Healthy clocks drift far less, but every lease rests on a bound for that drift.
  code: [leadersim/examples/lease.py]

09-pause:
  part: What goes wrong
  protocols:
    own: [Lease, {}]
    etcd: [etcd, {name: etcd, timeout: 3s}]
  prompt: The leader freezes for 6 s while it prepares a write. What happens when it wakes up?
  choices:
    dropped: It sees that its lease has expired, and drops the write.
    rejected: It sends the write, and the store rejects it.
    accepted: It sends the write, and the store accepts it.
  answer: accepted
  action: Pause the leader for 6 s
  watch: Watch another node take the lease, and then the old leader wake up.
  notice: >-
    The old leader steps down as it wakes, but this write has already passed its check, and the store knows nothing of
    leases. So the write (the red line) takes effect long after its sender was replaced. An election through etcd fares
    no better. You can raise the TTL, but a pause can always be longer still.
  code: [leadersim/examples/lease.py]

10-fencing:
  part: What goes wrong
  before: {fenced: false}
  prompt: What do fencing tokens change in this run?
  choices:
    dropped: The old leader learns of the new token, and drops its write.
    rejected: The old leader sends its write, and the store rejects it.
    sooner: The new leader takes over sooner.
  answer: rejected
  action: Switch on fencing tokens
  watch: Watch the token of each leader, and the store when the old one wakes up.
  notice: >-
    The old leader still sends its write with token 1, but the store has seen token 2, and rejects anything lower. This
    depends on no clock and no timeout. The outage is as long as before: fencing buys safety, not availability.
  code: [leadersim/examples/lease.py, sim/workloads/fencing.py]

11-database-primary:
  part: What it costs
  prompt: The primary freezes for 6 s between reading a row and writing it back. What is lost?
  choices:
    nothing: Nothing, because the storage rejects the outdated row.
    unacknowledged: At most that one update, which was never acknowledged.
    acknowledged: Updates that the new primary has acknowledged.
  answer: acknowledged
  action: Pause the primary
  watch: Watch the new primary update the rows, and then the old one wake up.
  harm: lost-write
  notice: >-
    The old primary writes back a row that it read before the pause, and so overwrites what its successor has
    acknowledged since. The client, in the lowest lane, gets no error. Switch on fencing tokens, and nothing is lost.
  code: [leadersim/examples/lease.py]

12-job-scheduler:
  part: What it costs
  prompt: The leader freezes for 6 s just before it starts a job. How often does that job run?
  choices:
    never: Never.
    once: Once, but late.
    twice: Twice.
  answer: twice
  action: Pause the scheduler
  watch: Watch what the executor receives from the new leader, and then from the old one.
  harm: duplicate-job
  notice: >-
    The new leader starts the overdue jobs late. Then the old one wakes up and starts one of them again, so a customer
    gets two invoices. Fencing tokens prevent that, as would a unique key for each run of a job.
  code: [leadersim/examples/lease.py]

13-distributed-lock:
  part: What it costs
  prompt: The holder freezes for 6 s in the middle of an edit. What becomes of the file?
  choices:
    untouched: Nobody edits it until the holder has finished.
    overwritten: Another node edits it, and the first overwrites those edits.
    discarded: Another node edits it, and the edit of the first is discarded.
  answer: overwritten
  action: Pause the holder
  watch: Watch the lock expire, and who writes to the file afterwards.
  harm: critical-sections-overlap
  notice: >-
    The lock expires while its holder is in the critical section, and a second node enters, once for each edit. The
    first then saves its old copy over those edits. With fencing tokens both are still inside, but the first can no
    longer write, so the overlap is not counted.
  code: [leadersim/examples/lease.py]

14-configuration:
  part: What it costs
  prompt: For 5 s, the leader reaches neither the other nodes nor c1 and c2. What do these two apply?
  choices:
    ordered: Ever newer configurations, since Raft has one leader per term.
    reordered: Newer configurations, and then older ones.
    nothing: Nothing until the partition heals.
  answer: reordered
  action: Partition the publisher
  watch: Watch what reaches c1 and c2, also after the partition has healed.
  harm: configuration-out-of-order
  notice: >-
    Both leaders publish. TCP keeps what the old one sends to c1 and c2 and retries at growing intervals, so it
    arrives a while after the partition heals, and replaces newer configurations. Raft protects only what goes through
    its log; anything else needs fencing tokens.
  code: [leadersim/examples/raft.py]

15-rate-limiter:
  part: What it costs
  prompt: The leader and one client are cut off from the rest, but not from the backend. What reaches the backend?
  choices:
    none: No requests until the partition heals.
    limit: Five requests a second, as before.
    double: Up to ten requests a second.
  answer: double
  action: Partition the leader and one client
  watch: Watch who sends requests to the backend once the majority has voted.
  harm: over-the-limit
  notice: >-
    Each side has a leader with its own count, so the backend gets up to twice the limit. This harm ends with the
    partition, and damages no data. If the backend can bear it, a rate limiter can do without fencing.
  code: [leadersim/examples/raft.py]

16-comparison:
  part: Choosing
  compares: comparison
  protocols:
    raft: [Raft, {}]
    lease: [Lease, {name: lease, timeout: 4s}]
    zookeeper: [ZooKeeper, {name: zookeeper, timeout: 4s}]
  prompt: A leader is paused, and wakes up after it has been replaced. Which approaches need fencing tokens?
  choices:
    lease: Only the lease, because the others use consensus.
    stores: The two whose leader writes to a separate store.
    none: None, because the old leader notices at once.
  answer: stores
  action: Measure them under six faults
  watch: Watch the table fill, and compare its columns.
  notice: >-
    No election can stop a write that has passed its check. Raft does without tokens only if the data is in its own
    log. After a crash, the timeout decides the election time. The lease is the simplest to run, but it stops with its one
    database, and has little margin for a slow clock.
  code: [leadersim/examples/raft.py, leadersim/examples/zookeeper.py, leadersim/examples/lease.py]
