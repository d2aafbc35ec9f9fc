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
    Two servers read the same version, and the second to write it back erases the first one's update. When several
    leaders act at once like this, it is called split brain. The hard part of an election is to replace a failed
    leader without causing split brain.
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
  watch: Watch the leader's pings stop, and wait for ZooKeeper to notify the other nodes.
  notice: >-
    The znode stays until the session expires, which ZooKeeper checks only every 2 s. Then both watches fire, both
    nodes try to create the znode, and one succeeds. This rush is called the herd effect. Larger clusters avoid it
    with a queue of numbered znodes, in which each node watches only the one ahead of it.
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
    Nearly all of the outage is spent waiting for a timer to run out. The timers are random, so one node usually times
    out before the others. It starts a new term and asks for votes. Milliseconds later it has three of the five votes,
    including its own, and becomes the leader.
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
  watch: Watch each renewal extend the lease, and see how the server answers the other node.
  notice: >-
    The server cannot tell a crashed holder from one that is still working, so it refuses the other node until the
    lease expires, 2 to 3 s after the crash. That node's next request comes up to 1 s later. Set the TTL to 6 s: the
    holder then renews every 2 s, and the outage grows with the TTL.
  code: [leadersim/examples/lease.py]

05-etcd-recipe:
  part: Electing a leader
  protocols:
    library: [The client library's recipe, {name: etcd, ttl: 5s}]
    own: [The tutorials' recipe, {}]
  before: {protocol: library}
  prompt: Nothing fails. How many nodes lead if they follow the tutorials' recipe?
  choices:
    one: One, because etcd is consistent.
    two: Two, if they write at the same moment.
    three: All three.
  answer: three
  action: Use the tutorials' recipe
  watch: Watch each node put its key, and what it does with the reply.
  harm: split-brain
  notice: >-
    Each node uses its own name as the key, so every key is new and every node leads. etcd was consistent in both
    runs, but only the library's recipe asks a question that singles out one node. Use the election that comes with
    the client library.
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
    A leader needs votes from a majority of all nodes, including those that are down. This majority is called a
    quorum. Nobody leads until a second node is back, and no acknowledged write is lost: Raft gives up availability to
    stay safe. To survive two crashes at once, a cluster needs five nodes.
  code: [leadersim/examples/raft.py]

07-partition:
  part: What goes wrong
  prompt: The leader is partitioned from the four other nodes. What happens in plain Raft?
  choices:
    steps-down: It steps down, and then the others elect a new leader.
    harmless: Two nodes believe that they lead, but nothing is lost.
    lost: Two nodes believe that they lead, and acknowledged writes are lost.
  answer: harmless
  action: Partition the leader
  watch: Watch the heartbeats get lost, and compare the terms on the two sides.
  notice: >-
    The majority elects a leader in a new term, and the old leader finds out only when the partition heals. This does
    not count as split brain, because the old leader cannot commit a write on its own. Such a stale leader is safe as
    long as reads also need a majority.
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
  watch: Watch how much time the holder thinks it has left when the server reassigns the lease.
  notice: >-
    On the slow clock, 3 s take 4 s, so two leaders write for almost a second. Each red line is a stale write: a write
    from a leader that has been replaced. Healthy clocks drift far less, but every lease assumes some limit on clock
    drift.
  code: [leadersim/examples/lease.py]

09-pause:
  part: What goes wrong
  protocols:
    own: [Lease, {}]
    etcd: [etcd, {name: etcd, timeout: 3s}]
  prompt: The leader freezes for 6 s while it prepares a write. What happens when it resumes?
  choices:
    dropped: It sees that its lease has expired, and drops the write.
    rejected: It sends the write, and the store rejects it.
    accepted: It sends the write, and the store accepts it.
  answer: accepted
  fenced_answer: rejected
  action: Pause the leader for 6 s
  watch: Watch another node take the lease, and then watch the old leader resume.
  notice: >-
    The old leader steps down when it resumes, but it checked its lease before the pause, so it still sends this
    write. The store knows nothing about leases, and accepts it (the red line). An election through etcd has the same
    problem. You can raise the TTL, but a pause can always be longer still.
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
  watch: Watch each leader's token, and what the store does when the old leader resumes.
  notice: >-
    The old leader still sends its write with token 1, but the store has seen token 2, and rejects anything lower.
    This does not depend on any clock or timeout. The outage is as long as before: fencing improves safety, but not
    availability.
  code: [leadersim/examples/lease.py, sim/workloads/resource.py]

11-database-primary:
  part: What it costs
  prompt: The primary freezes for 6 s between reading a row and writing it back. What is lost?
  choices:
    nothing: Nothing, because the storage rejects the outdated row.
    unacknowledged: At most that one update, which was never acknowledged.
    acknowledged: Updates that the new primary has acknowledged.
  answer: acknowledged
  fenced_answer: nothing
  action: Pause the primary
  watch: Watch the new primary update the rows, and then watch the old primary resume.
  harm: lost-write
  notice: >-
    The old primary writes back a row that it read before the pause, and so overwrites updates that the new primary
    has acknowledged. The client, at the bottom of the timeline, gets no error. Switch on fencing tokens, and nothing
    is lost.
  code: [leadersim/examples/lease.py]

12-job-scheduler:
  part: What it costs
  prompt: The leader freezes for 6 s just before it starts a job. How often does that job run?
  choices:
    never: Never.
    once: Once, but late.
    twice: Twice.
  answer: twice
  fenced_answer: once
  action: Pause the scheduler
  watch: Watch what the executor receives from the new leader, and then from the old one.
  harm: duplicate-job
  notice: >-
    The new leader starts the overdue jobs. Then the old leader resumes and starts one of them again, so a customer
    gets two invoices. Fencing tokens prevent that, as would a unique key for each run of a job.
  code: [leadersim/examples/lease.py]

13-distributed-lock:
  part: What it costs
  prompt: The holder freezes for 6 s in the middle of an edit. What becomes of the file?
  choices:
    untouched: Nobody edits it until the holder has finished.
    overwritten: Another node edits it, and the old holder overwrites those edits.
    discarded: Another node edits it, and the old holder's edit is discarded.
  answer: overwritten
  fenced_answer: discarded
  action: Pause the holder
  watch: Watch the lock expire, and who writes to the file afterwards.
  harm: critical-sections-overlap
  notice: >-
    The lock expires while its holder is in the critical section, so a second node enters and edits the file several
    times. The first node then saves its old copy over those edits. With fencing tokens, both nodes still enter, so
    the overlaps remain. But the store rejects the old copy, and no edit is lost.
  code: [leadersim/examples/lease.py]

14-configuration:
  part: What it costs
  prompt: The leader is partitioned from the other nodes, c1 and c2 for 5 s. What do c1 and c2 apply?
  choices:
    ordered: Only newer configurations, since Raft has one leader per term.
    reordered: Newer configurations, and then older ones.
    nothing: Nothing until the partition heals.
  answer: reordered
  fenced_answer: ordered
  action: Partition the publisher
  watch: Watch what reaches c1 and c2, also after the partition has healed.
  harm: configuration-out-of-order
  notice: >-
    Both leaders publish. TCP keeps retransmitting the old leader's messages to c1 and c2, so they arrive some time
    after the partition heals, and replace newer configurations. Raft protects only what goes through its log;
    anything else needs fencing tokens.
  code: [leadersim/examples/raft.py]

15-rate-limiter:
  part: What it costs
  prompt: The leader and one client are partitioned from the rest, but not from the backend. What reaches the backend?
  choices:
    none: No requests until the partition heals.
    limit: Five requests a second, as before.
    double: Up to ten requests a second.
  answer: double
  fenced_answer: limit
  action: Partition the leader and one client
  watch: Watch who sends requests to the backend once the majority has voted.
  harm: over-the-limit
  notice: >-
    Each side has a leader with its own count, so the backend gets up to twice the limit. The overload ends with the
    partition, and damages no data. If the backend can handle it, a rate limiter can do without fencing.
  code: [leadersim/examples/raft.py]

16-comparison:
  part: Choosing
  compares: comparison
  protocols:
    raft: [Raft, {}]
    lease: [Lease, {name: lease, timeout: 4s}]
    zookeeper: [ZooKeeper, {name: zookeeper, timeout: 4s}]
  prompt: A leader is paused, and resumes after it has been replaced. Which approaches need fencing tokens?
  choices:
    lease: Only the lease, because the others use consensus.
    stores: The two whose leader writes to an external store.
    none: None, because the old leader notices at once.
  answer: stores
  action: Measure them in six scenarios
  watch: Watch the table fill, and compare the three protocols in each scenario.
  notice: >-
    A leader can pause after checking that it leads, so an external store needs fencing whichever protocol elects the
    leader. Raft's own log does not, but Raft stops serving in a partition. The lease keeps serving, but depends on
    one database and has little margin for a slow clock. ZooKeeper tolerates more drift, but has a brief split brain
    in every run with a pause: its leader resumes work before it learns that its session has expired.
  code: [leadersim/examples/raft.py, leadersim/examples/zookeeper.py, leadersim/examples/lease.py]
