# What the page adds to each example of scenarios/course. The example has the question (`title`), the introduction
# (`description`) and the run. `Lesson` in course.py describes the keys, and tests/leadersim/play/test_course.py
# checks what each `notice` claims.

01-why-a-leader:
  part: Electing a leader
  protocols:
    none: [No election, {name: "leadersim._play.no_election:SPEC"}]
    own: [One elected leader, {}]
  before: {protocol: none}
  prompt: Below, each server has a lane, and time runs to the right. A thick bar means that it acts as the leader.
  action: Elect a leader
  harm: lost-write
  offers_fencing: false
  notice: >-
    The lock server s1 has picked one leader, and no update is lost. What you saw before, several leaders acting at
    once, is called split brain. The hard part is to replace a failed leader without causing split brain.

02-zookeeper:
  part: Electing a leader
  prompt: How will the watchers learn that the leader is gone, and how soon?
  action: Crash the leader
  magnify: election
  notice: >-
    Nobody leads until the session expires, which can take more than 4 s, because ZooKeeper checks only every 2 s.
    Then both watchers try to create the znode, and one succeeds. To avoid this rush, the herd effect, larger clusters
    queue up with sequential (numbered) znodes, each watching the one before.

03-raft:
  part: Electing a leader
  prompt: Which will take longer, noticing the crash or voting?
  action: Crash the leader
  magnify: election
  notice: >-
    Nearly all of the outage is spent waiting for a timeout. The vote, magnified below the timeline, takes
    milliseconds: one timer runs out first (◆), and that node leads as soon as it has three of the five votes,
    counting its own.

04-lease:
  part: Electing a leader
  prompt: Can the other node take over at once?
  action: Crash the holder
  magnify: lease
  notice: >-
    Below the timeline, each renewal (↻) refills the lease. After the crash, the server must wait out the 2 to 3 s that
    are left, because the holder might still be working, and the other node asks up to 1 s later.
    Set the TTL to 6 s, and the outage grows with it.

05-etcd-recipe:
  part: Electing a leader
  protocols:
    own: [Recipe of the tutorials, {}]
    correct: [Correct recipe, {name: etcd-election, ttl: 5s}]
  before: {}
  after: {protocol: correct}
  prompt: The keys are created one after another. How could that single out one node?
  action: Use the correct recipe
  harm: split-brain
  notice: >-
    Each node still puts its own key, but now only the owner of the oldest key leads, and the others queue behind it.
    etcd was consistent both times. Use the election that comes with its client library.

06-crashes:
  part: What goes wrong
  prompt: Will the last node take over?
  action: Crash the second leader
  notice: >-
    The last node asks for votes in vain, and nobody leads until a second node is back. No acknowledged write is
    lost: Raft gives up availability to stay safe. To survive two crashes at once, a cluster needs five nodes.

07-partition:
  part: What goes wrong
  prompt: Will there be two leaders? Will data be lost?
  action: Partition the leader
  notice: >-
    Two thick bars overlap: the majority elects a new leader, while the old one believes that it leads until the
    partition heals. This does not count as split brain, because the old one cannot commit a write alone. It is only a
    stale leader, and does no harm as long as reads also need a majority.

08-clock-drift:
  part: What goes wrong
  prompt: Who will see the lease end first, the holder or the server?
  action: Slow the holder's clock by 25%
  notice: >-
    The holder's 3 s now last 4 s, so two leaders write for almost a second. Each red line is a stale write, one from
    a leader that has been replaced. Healthy clocks drift far less, but every lease rests on a bound for that drift.

09-pause:
  part: What goes wrong
  protocols:
    own: [Lease, {}]
    etcd: [etcd, {name: etcd-election, ttl: 3s}]
  prompt: The lease lasts 3 s. What will the leader do first when it wakes up?
  action: Pause the leader for 6 s
  notice: >-
    The old leader wakes up and sends the write that it had prepared (the red line), long after it was replaced. An
    election through etcd fares no better. You can raise the TTL, but a pause can always be longer still.

10-fencing:
  part: What goes wrong
  before: {fenced: false}
  prompt: Will the old leader still send its write? Will the outage be shorter?
  action: Switch on fencing tokens
  notice: >-
    The old leader still sends its write with token 1, but the store has seen token 2, so the red line stops short of
    it. This depends on no clock and no timeout. The outage is as long as before: fencing buys safety, not
    availability.

11-database-primary:
  part: What it costs
  prompt: What becomes of a row that the primary has read, but not yet written back?
  action: Pause the primary
  harm: overwritten-update
  notice: >-
    The writes of two primaries conflict. The old one writes back a row that it read before the pause, and so
    overwrites what its successor has acknowledged since. Switch on fencing tokens, and nothing is lost.

12-job-scheduler:
  part: What it costs
  prompt: Who will start the job that the leader was about to start?
  action: Pause the scheduler
  harm: duplicate-job
  notice: >-
    The new leader starts the overdue jobs late. Then the old one wakes up and starts one of them again, so a customer
    gets two invoices. Fencing tokens prevent that, as would a unique key for each run of a job.

13-distributed-lock:
  part: What it costs
  prompt: What if the lock expires while its holder is in the critical section?
  action: Pause the holder
  harm: critical-sections-overlap
  notice: >-
    The lock expires while its holder is in the critical section, and a second node enters, once for each edit. The
    first one then saves its old copy over the edits of the second. With fencing tokens both are still inside, but the
    first can no longer write, so the overlap is not counted.

14-configuration:
  part: What it costs
  prompt: A partition did no harm to Raft in lesson 7. Will it here?
  action: Partition the publisher
  harm: configuration-out-of-order
  notice: >-
    Both leaders publish, but the old one is cut off from two subscribers, which have no lanes here. TCP retries at
    growing intervals, so its outdated configurations arrive a while after the partition heals, and replace newer
    ones. Raft protects only what goes through its log; anything else needs fencing tokens.

15-rate-limiter:
  part: What it costs
  prompt: How many requests a second will reach the backend?
  action: Partition the leader and one client
  harm: over-the-limit
  notice: >-
    Each side has a leader with its own count, so the backend gets up to twice the limit. This harm ends with the
    partition, and damages no data. If the backend can bear it, a rate limiter can do without fencing.

16-comparison:
  part: Choosing
  protocols:
    raft: [Raft, {name: raft, nodes: 3, election_timeout: [1s, 2s], heartbeat_interval: 100ms}]
    etcd: [etcd, {name: etcd-election, ttl: 4s}]
    zookeeper: [ZooKeeper, {name: zookeeper-election, session_timeout: 4s}]
    row: [Database row, {name: database-row, ttl: 4s, renew_interval: 1s, poll_interval: 250ms}]
    own: [Lease, {}]
  prompt: >-
    Raft times out after 1 to 2 s, and the others after 4 s. Which will recover fastest from a crash?
    Which will survive a pause unharmed?
  action: Measure all five
  notice: >-
    After a crash, the timeout decides the downtime. After a pause, only Raft's own log is safe without fencing; the
    others escape harm only by luck. A row or a lease is the simplest to run, but its one server
    takes the leader down with it.
  rows:
    raft: {needs: no other service, server: null}
    etcd: {needs: three etcd servers, server: service leader}
    zookeeper: {needs: three ZooKeeper servers, server: service leader}
    row: {needs: one database, server: s1}
    own: {needs: one lock server, server: s1}
