# The sentences that leadersim says about a result. No code reads this text, so any of it can be reworded.
#
# A slot is a field in braces, with an optional format:
#
#   {duration:seconds}      0.24 s, from seconds
#   {availability:percent}  99.98%, from a fraction
#   {share:share}           72%, from a fraction, with two significant digits
#   {per_year:often}        16 times a year, once in 12 years
#   {count:write|writes}    1 write, 1,200 writes
#   {nodes:and}             n1, n2 and n3, from a list; likewise {nodes:or}
#   {code:title}            stale writes, from the code of a finding
#   {value:measured}        the value as it is, or the phrase `not-measured` for None
#   {notice:sentence}       text from a protocol, with a capital if it begins with an ordinary word
#   {runs:,}                1,200, and any other format of Python
#
# Words that a user has chosen, such as the name of a fault, go into a cell of a table or behind a colon.

# A finding has a stable code, and:
#
#   severity  unsafe, error, inconclusive, warning, note, or detail (shown only with --verbose)
#   title     its subject in a few words
#   one       its sentences for one run
#   many      its sentences for many runs, of which {runs} out of {total} have it; without them, `one` serves
#   about     a paragraph for `leadersim show CODE` and the reference
#
# A summary lists the findings of one severity in the order of this file.
findings:

  # Unsafe: the run fails, unless the scenario expects this ----------------------------------------------

  invariant-violated:
    severity: unsafe
    title: violated invariants
    one: "The invariant {property} was violated: {evidence}."
    many: "The invariant {property} was violated in {runs:,} of {total:,} runs. For example: {evidence}."
    about: >-
      A property that the protocol must guarantee did not hold, although the run stayed within the protocol's
      assumptions. This is a bug in the protocol or the recipe, or the effect of a setting that gives the
      guarantee up. `leadersim show properties` describes each invariant.
  assumption-broken:
    severity: unsafe
    title: invariants violated beyond the protocol's assumptions
    one: >-
      The invariant {property} was violated: {evidence}. The faults had broken an assumption of the protocol:
      {assumption}.
    many: >-
      The invariant {property} was violated in {runs:,} of {total:,} runs. For example: {evidence}. The faults
      had broken an assumption of the protocol: {assumption}.
    about: >-
      An invariant did not hold after a fault that the protocol does not claim to tolerate, such as too much
      clock drift or a disk that loses its contents. That is no bug in the protocol, but the harm is as real.
      To accept it, expect `detail.violations.assumptions_broken`.
  same-term:
    severity: unsafe
    title: two leaders in one term
    one: Two nodes were elected in the same term.
    many: Two nodes were elected in the same term in {runs:,} of {total:,} runs.
    about: >-
      Terms serve as fencing tokens, so a store cannot tell these two leaders apart. It does not matter
      whether they led at the same time.
  lost-write:
    severity: unsafe
    title: lost writes
    one: The cluster lost {count:write|writes} that it had acknowledged.
    many: The cluster lost acknowledged writes in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: >-
      A client was told that a write had succeeded, and the final state lacks it. With asynchronous
      replication, these are the writes that had not reached the replica that was promoted. With a lock, two
      holders overwrote each other's updates.
  stale-write:
    severity: unsafe
    title: stale writes
    one: The store accepted {count:write|writes} from a leader that had been replaced.
    many: >-
      The store accepted writes from a replaced leader in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: >-
      A write of an old leader was accepted after its successor had already written or read there. No timeout
      can rule this out, because a leader may be paused between checking its role and writing, and TCP may
      deliver a write long after it was sent. A store that checks fencing tokens rejects such writes: set
      `workload.fenced` to true.
  split-brain:
    severity: unsafe
    title: unfenced split brain
    one: More than one node acted as leader for {duration:seconds}, without fencing.
    many: >-
      More than one node acted as leader, without fencing, in {runs:,} of {total:,} runs, for up to
      {duration:seconds} in a run.
    about: >-
      Two running nodes considered themselves leader, the older one could act without anyone's consent, and no
      store checked fencing tokens. This is unsafe even if the older leader happened to write nothing. A stale
      leader that needs a quorum for each write, as in Raft, is not split brain.

  # Errors: the cluster or a program did not work, or an expectation does not hold -----------------------

  step-impossible:
    severity: inconclusive
    title: impossible steps
    one: "Step {number} cannot be taken ({reason}), so the file may not test what it was written for."
    about: >-
      A step file names a message that was not sent, a timer that is not set, or something else that cannot happen at
      that point. Either a fix prevents the step, and the file should list its number under `prevented`, or the protocol
      has changed in another way, and the steps must follow. A name that the protocol does not know is never excused.
  simulation-failed:
    severity: error
    title: exceptions
    one: "An exception ended the simulation: {message}"
    many: "An exception ended the simulation in {runs:,} of {total:,} runs: {message}"
    about: >-
      The code of a protocol, a fault or a workload raised an exception, or looped without end. Replay the run
      to see the traceback. If none of that code is your own, this is a bug in leadersim.
  liveness-violated:
    severity: error
    title: violated liveness
    one: "The liveness property {property} did not hold: {evidence}."
    many: "The liveness property {property} did not hold in {runs:,} of {total:,} runs. For example: {evidence}."
    about: >-
      The scenario's `liveness:` demands progress after all faults have ended, and the cluster did not make it
      in time. The deadline may also be shorter than the protocol's timers allow.
  uncaught-exception:
    severity: error
    title: uncaught exceptions
    one: "The program on {node} did not catch an exception: {message}"
    many: "The program did not catch an exception in {runs:,} of {total:,} runs: {message}"
    about: >-
      A hosted program raised an exception that points to a programming error, such as a TypeError, and
      nothing caught it. The traceback shows where.
  no-leader:
    severity: error
    title: no leader
    one: No leader served at any time within the scenario's duration.
    many: In {runs:,} of {total:,} runs no leader served at any time within the scenario's duration.
    about: >-
      The first election did not succeed in time. Either the duration is shorter than that election, the
      faults prevent it from the start, or the timeouts are too short for the network.
  recovery-overdue:
    severity: error
    title: overdue recovery
    one: No leader served for at least {bound:seconds}, although no fault prevented one.
    many: >-
      In {runs:,} of {total:,} runs no leader served for at least {bound:seconds}, although no fault prevented one.
    about: >-
      A majority was running and connected, and still no leader became effective within the recovery bound.
      That bound is ten times the protocol's longest timer, or the deadline of `liveness:`.
  not-recovered:
    severity: error
    title: no recovery
    one: The cluster did not recover. No leader was serving when the run ended.
    many: The cluster did not recover in {runs:,} of {total:,} runs. No leader was serving when they ended.
    about: >-
      The run ended during an outage, although it was extended to give the cluster time. The length of that
      outage is only a lower bound. If that is the point of the scenario, expect `not_recovered`.
  expectation-failed:
    severity: error
    title: failed expectations
    one: The scenario expects {name} to be {expected}, but it is {measured:measured}.
    many: >-
      The scenario expects {name} to be {expected}, but in {runs:,} of {total:,} runs it is not. In the first of
      them it is {measured:measured}.
    about: >-
      A condition in `expect:` does not hold. A condition on a metric applies to each run, and one on a
      percentile, such as `failover_time.p99`, to all runs together.

  # Inconclusive: the runs did not test what they were meant to ------------------------------------------

  precondition-failed:
    severity: inconclusive
    title: unmet preconditions
    one: A precondition requires {name} to be {expected}, but it is {measured:measured}.
    many: A precondition requires {name} to be {expected}, but in {runs:,} of {total:,} runs it is not.
    about: >-
      A condition in `preconditions:` does not hold, so the run did not reach the situation that it is meant
      to test. Change the faults, or try another seed.
  expectation-undecided:
    severity: inconclusive
    title: undecided expectations
    one: Whether {name} is {expected} cannot be decided, because it is {measured:measured}.
    many: >-
      Whether {name} is {expected} cannot be decided in {runs:,} of {total:,} runs, because it is
      {measured:measured}.
    about: >-
      The run had nothing to measure for a condition in `expect:`, as for stale writes without a store, or it
      ended before the measured interval did.
  nothing-to-time:
    severity: inconclusive
    title: nothing to time
    one: Whether {name} is {expected} cannot be decided, because no change of leader had such a time.
    many: >-
      Whether {name} is {expected} cannot be decided in {runs:,} of {total:,} runs, because no change of
      leader had such a time.
    about: >-
      Election time and failover time run from the failure of a leader, and handover time from a graceful stop or
      a transfer. If the leader did not change in that way, there is no such time. To bound
      every interruption, expect `longest_outage` instead.
  needs-workload:
    severity: inconclusive
    title: limits that need a workload
    one: >-
      Whether {name} is {expected} cannot be decided, because only frequent requests or writes show what packet
      loss, latency and slow machines do to clients.
    about: >-
      Without them, downtime counts only the time without a leader, and the true figure may be worse. Add a
      `workload:` such as `database-primary`, raise its rate, or put the limit on `no_leader_share`. The writes of a hosted
      service to its own servers do not count here, because their replies are not timed.
  too-few-runs:
    severity: inconclusive
    title: too few runs
    one: Whether {name} is {expected} cannot be decided. It must be measured in {needed} runs.
    about: >-
      A p90 needs 30 runs and a p99 needs 300. For the times of leader changes, each fault that causes any must
      cause one in that many runs. Add `--seeds`, or raise its number.
  history-undecided:
    severity: inconclusive
    title: unchecked linearizability
    one: "Linearizability cannot be checked: {obstacle}."
    about: >-
      The scenario has an expectation on linearizability, but the history of the clients' operations was not
      recorded, or is too hard to check.
  expectations-unknown:
    severity: inconclusive
    title: unknown expectations
    one: The expectations of this run are unknown, because its trace was read without its result.json.
    about: >-
      A trace does not contain the scenario's `expect:`. Read the whole directory that `--out` wrote.
  liveness-not-checked:
    severity: inconclusive
    title: unchecked liveness
    one: "The scenario has `liveness`, but the run did not check {properties}."
    many: "The scenario has `liveness`, but {runs:,} of {total:,} runs did not check {properties}."
    about: >-
      Convergence is checked at the end of `within`, if the run lasts that long and a quorum is available. Stability is
      checked for `steady` after that, if there is then exactly one leader.
  fault-missed:
    severity: inconclusive
    title: a fault that hit no node
    one: "This fault hit no node, and so tested nothing: {fault}."
    many: "This fault hit no node in {runs:,} of {total:,} runs, and so tested nothing there: {fault}."
    about: >-
      The selector of a fault matched no node when it struck, as `leader` does while there is none; let it strike
      later. Or it never struck, because the event for which it waits did not come, or the run had ended. For a fault that
      is too rare to strike in any run, use `leadersim year`.
  invariants-not-checked:
    severity: inconclusive
    title: unchecked invariants
    one: No invariant was checked, because the trace level is off.
    about: Split brain and stale writes are still measured. Use any other trace level to check the invariants.
  scenario-skipped:
    severity: inconclusive
    title: skipped scenarios
    one: "This scenario was skipped, because {protocol} cannot run it: {reason}."
    about: >-
      The scenario is valid only with its own protocol, for example because it names a node that the other lacks. Name
      only the scenarios that the protocol can run.
  not-finished:
    severity: inconclusive
    title: missing runs
    one: Only {count:,} of {planned:,} planned runs have finished.
    about: The work was interrupted, or files of its directory are missing. If it was saved with --out, continue it with --resume.
  too-few-cases:
    severity: inconclusive
    title: too few test cases
    one: The search found no counterexample, but ran only {cases:test case|test cases}, and needs {needed} to pass. Raise --for or --cases.
    about: >-
      A bug that one test case in thirty shows can escape a search of fewer than 100. Most bugs are much rarer, so
      search for as long as you can afford.
  search-interrupted:
    severity: inconclusive
    title: an interrupted search
    one: The search was stopped after {cases:test case|test cases}, before it reached its limit.
    about: It was interrupted, or lost its workers. The command below the verdict continues it.
  deadline-unconfirmed:
    severity: inconclusive
    title: an unconfirmed liveness violation
    one: A test case missed its recovery deadline, and the time ran out before that was confirmed. Raise --for.
    about: A missed deadline counts as a bug only if the test case also misses a much longer one, which takes time to simulate.
  no-election-in-search:
    severity: inconclusive
    title: a search without an election
    one: No test case elected a leader, so nothing was checked.
    about: A protocol that never leads violates no safety property. Check that it calls `host.lead`, and do not ignore `convergence`.
  files-not-run:
    severity: inconclusive
    title: files that the search did not run
    one: The search did not run {count:file|files} in full, beginning with {first}.
    about: >-
      A search must run the counterexamples in its corpus, and the scenarios and step files that it is given, to their end.
      It may leave out your files for other protocols, those that change a kept setting, and those beyond the protocol's
      assumptions. The list of what was skipped gives the reasons.
  no-runs:
    severity: inconclusive
    title: no runs
    one: No run has finished.
    about: The sweep was interrupted before its first run had finished.

  # Warnings: harm that does not decide the verdict ------------------------------------------------------

  overwritten-update:
    severity: warning
    title: overwritten updates
    one: A leader overwrote {count:update|updates} that it had not read.
    many: A leader overwrote updates that it had not read in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: Two primaries wrote to the same database, and one of them worked from outdated contents.
  critical-sections-overlap:
    severity: warning
    title: unfenced overlaps in the critical section
    one: In {count:case|cases} a node entered the critical section while another was in it.
    many: >-
      A node entered the critical section while another was in it in {runs:,} of {total:,} runs, at most
      {count:,} in a run.
    about: >-
      The lock did not provide mutual exclusion, usually because it expired while its holder was paused.
      Fencing tokens protect the data in the store, and nothing else that the critical section does.
      A holder that is still inside, but whose writes fencing would reject, is not counted.
  duplicate-job:
    severity: warning
    title: duplicate jobs
    one: A leader started {count:job|jobs} that another had already started.
    many: Jobs were started twice in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: >-
      Either two leaders ran at once, or a leader failed after it had started a job and before it had recorded
      that. Election cannot rule out the latter, so jobs must be idempotent.
  missed-job:
    severity: warning
    title: missed jobs
    one: The scheduler skipped {count:job|jobs}.
    many: Jobs were skipped in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: A job was due while there was no leader, or its leader failed, and nobody made up for it.
  configuration-number-reused:
    severity: warning
    title: reused configuration numbers
    one: A leader published {count:configuration|configurations} under a number that was already used.
    many: Configuration numbers were used twice in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: Two leaders counted independently, so subscribers may hold different contents under one number.
  configuration-out-of-order:
    severity: warning
    title: configurations out of order
    one: Subscribers applied {count:configuration|configurations} after a newer one.
    many: Subscribers applied a configuration after a newer one in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: An old leader published after its successor had, and so rolled the subscribers back.
  over-the-limit:
    severity: warning
    title: requests over the limit
    one: The rate limiter admitted {count:request|requests} over its limit.
    many: The rate limiter admitted requests over its limit in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: Two leaders each handed out the budget of one window, or a new leader did not know what had been spent.
  anomaly:
    severity: warning
    title: anomalies
    one: The workload counted {count:anomaly|anomalies}.
    many: The workload counted anomalies in {runs:,} of {total:,} runs, at most {count:,} in a run.
    about: A workload of your own counted anomalies of its own kinds. `Result.anomalies` lists them.
  fenced-split-brain:
    severity: warning
    title: fenced split brain
    one: >-
      More than one node acted as leader for {duration:seconds}. The store checks fencing tokens, and rejected
      {rejected:write|writes}.
    many: >-
      More than one node acted as leader in {runs:,} of {total:,} runs, for up to {duration:seconds} in a run. The
      store checks fencing tokens, and rejected {rejected:write|writes} in all.
    about: >-
      An old leader went on acting after it had been replaced, and the store rejected its writes once it had
      seen the successor's token. Anything else that the old leader does, such as sending mail, is not fenced.
  job-overlap:
    severity: warning
    title: overlapping jobs
    one: The job ran on several nodes at once.
    many: The job ran on several nodes at once in {runs:,} of {total:,} runs.
    about: >-
      With ShedLock the leader is the node that runs the job, so split brain means that the job overlapped with
      itself. That happens when it outlasts `lock_at_most_for`, or when clocks differ.
  split-brain-at-end:
    severity: warning
    title: lasting split brain
    one: The split brain was still going on when the run ended.
    many: The split brain was still going on at the end in {runs:,} of {total:,} runs.
    about: Its duration is only a lower bound. It may last until someone restarts a node.
  subscriber-outdated:
    severity: warning
    title: outdated subscribers
    one: A subscriber received a new configuration {duration:seconds} late.
    many: A subscriber received a new configuration late in {runs:,} of {total:,} runs, by up to {duration:seconds}.
    about: A subscriber kept an old configuration for notably longer than the outages explain.
  no-fault-struck:
    severity: warning
    title: no fault struck
    one: None of the scenario's faults struck, so they tested nothing.
    about: >-
      Faults with a low rate rarely strike in a short run. `leadersim year` estimates what rare faults cost.
  first-leader-late:
    severity: warning
    title: a late first leader
    one: >-
      The first leader served only after {duration:seconds}, too late for this scenario.
      That time does not count as downtime.
    many: >-
      In {runs:,} of {total:,} runs the first leader served too late for this scenario, after
      up to {duration:seconds}. That time does not count as downtime.
    about: >-
      Availability is measured from the first effective leader on, and a fault that strikes earlier causes no
      failover. Let the faults strike later, or lengthen the duration.
  ended-too-early:
    severity: warning
    title: an early end
    one: The run ended while an old leader was still paused, so split brain may follow. Lengthen the duration.
    many: >-
      In {runs:,} of {total:,} runs an old leader was still paused at the end, so split brain may follow. Lengthen
      the duration.
    about: >-
      A paused leader does its harm when it resumes. A run that ends before then says nothing about its safety.
  stale-writes-pending:
    severity: warning
    title: stale writes on their way
    one: >-
      The run ended while TCP was still retransmitting {count:write|writes} of a replaced leader, which the store
      may accept. Let the run continue for longer after the fault has ended.
    many: >-
      In {runs:,} of {total:,} runs TCP was still retransmitting writes of a replaced leader at the end, which the
      store may accept. Let the runs continue for longer after the fault has ended.
    about: >-
      A write that was sent into a partition is retransmitted at growing intervals, even after its client has
      given up or its process has ended. It can arrive as long after the partition as that had lasted. A run
      that ends before then does not show that the store is safe, so its settings are never recommended. A store
      that checks fencing tokens rejects the write.
  nothing-written:
    severity: warning
    title: no writes to check
    one: No write reached the store, so nothing was checked for being stale.
    about: >-
      Without writes, the absence of stale ones says nothing. For a service, check that `writes` lists the
      function or the server that the leader really uses, and that the run is long enough for it to be used.
  safety-not-guaranteed:
    severity: warning
    title: safety not guaranteed
    one: >-
      Without fencing, a {bound} can make {protocol} unsafe. The largest here was {measured} ({where}). It
      led to nothing unsafe, but a larger one or other timing may.
    about: >-
      Nothing unsafe happened, but the faults exceeded a limit on which the protocol's safety rests, and no
      store checks fencing tokens. Whether that does harm depends on when they strike. Run more seeds, let the
      faults strike within a range of times, or use fencing.
  unsafe-settings:
    severity: warning
    title: unsafe settings
    one: "The settings are unsafe: {notice}."
    about: >-
      These settings allow split brain or stale reads, whether or not this scenario brings that about or checks
      for it, and no store checks fencing tokens. They are never recommended.
  outage-outlasts-duration:
    severity: warning
    title: outages beyond the duration
    one: Some outages outlast the scenario's duration, and downtime counts only until then. Lengthen it.
    about: The ranking understates the downtime of the slower configurations.
  less-stable:
    severity: warning
    title: more leader changes
    one: "This setting loses more leaders per run: {ours:.3g}, against {theirs:.3g} with {other}."
    about: Short timeouts shorten a failover, and cause failovers that were not needed.
  short-timeout-untested:
    severity: warning
    title: an untested short timeout
    one: >-
      None of these settings lost its leader more often than the others, so this scenario does not show what a
      short timeout costs. Before you shorten one, add your longest real pauses, disk stalls or delays.
    about: >-
      If the only fault is a dead leader, the shortest timeout always wins. In production, it also deposes
      leaders that are merely slow.

  # Notes: what a reader needs in order to use the figures -----------------------------------------------

  lock-left-free:
    severity: note
    title: overlong waits for the lock
    one: In {count:case|cases} no waiting node got the lock within notification_timeout.
    many: >-
      No waiting node got the lock within notification_timeout in {runs:,} of {total:,} runs, at most
      {count:,} in a run.
    about: Contenders were waiting, and none acquired the lock in time. This usually reflects an outage.
  late-job:
    severity: note
    title: late jobs
    one: The scheduler started {count:job|jobs} late, by up to {delay:seconds}.
    many: Jobs started late in {runs:,} of {total:,} runs, at most {count:,} in a run and by up to {delay:seconds}.
    about: A job started more than `late_after` behind its schedule. This usually reflects an outage.
  refused-below-the-limit:
    severity: note
    title: needless refusals
    one: The rate limiter refused {count:request|requests} although it was below its limit.
    many: >-
      The rate limiter refused requests although it was below its limit in {runs:,} of {total:,} runs, at most
      {count:,} in a run.
    about: A new leader must assume that the budget of the current window has been spent.
  writes-not-replicated:
    severity: note
    title: writes that were not replicated
    one: >-
      The lost writes are missing from the final primary. That happens when a replica is promoted before it has
      received them, or when a primary restarts without its data.
    about: >-
      With asynchronous replication, a primary confirms a write before any replica has it. Without an fsync for
      each write, it also confirms it before its own disk has it.
  asynchronous-replication:
    severity: note
    title: asynchronous replication
    one: No write was lost here. With asynchronous replication and more lag, a failover may still lose some.
    about: >-
      Whether a failover loses writes depends on how far the replica lags at that moment. Try a higher rate of
      writes, a slower network, or a partition that leaves the old primary some clients.
  program-exited:
    severity: note
    title: programs that exited
    one: "The program on {node} ended with {count:exception|exceptions}: {message}"
    many: "The program ended with an exception in {runs:,} of {total:,} runs: {message}"
    about: >-
      A hosted program exited, or did not catch an exception that its environment caused, such as a timeout.
      That does not fail the run, since many programs rely on being restarted.
  leader-never-served:
    severity: note
    title: leaders that never served
    one: A leader was elected, but it never completed a write in time.
    many: In {runs:,} of {total:,} runs a leader was elected, but it never completed a write in time.
    about: The leader did not reach its clients, its store or a quorum, or it was deposed before it could serve.
  failover-impossible:
    severity: note
    title: an impossible failover
    one: "{obstacle}"
    many: "In {runs:,} of {total:,} runs: {obstacle}"
    about: >-
      Too few sentinels were left to agree on a failover, or no remaining node was allowed or fit to take over.
  quorum-lost:
    severity: note
    title: a lost quorum
    one: No leader could be elected, because there was no quorum.
    many: In {runs:,} of {total:,} runs no leader could be elected, because there was no quorum.
    about: >-
      No contender reached a working majority of the servers. A correct protocol stops then, rather than risk
      split brain.
  no-workload:
    severity: detail
    title: no writes
    one: Only leadership was measured. Nothing in this scenario checks for stale or lost writes.
    about: Add a `workload:` that writes to a store or to the replicated log, such as `database-primary`.
  only-leadership-measured:
    severity: note
    title: only leadership was measured
    one: >-
      Downtime may miss what packet loss, latency or slow machines do to clients. To see that, use a workload
      with frequent requests, such as database-primary.
    about: >-
      A leader can keep its role while no request succeeds. Only the requests or writes of a `workload:` show that.
  rare-requests:
    severity: note
    title: rare requests
    one: >-
      Each client sends a request only every {interval:seconds}, so an outage can be off by that much, or be
      missed. Raise the workload's rate for a more precise figure.
    about: >-
      A client counts as failing from a failed request until its next timely success. With rare requests, that can be
      much longer or shorter than the trouble itself. Compare downtimes only at equal rates.
  fault-never-struck:
    severity: note
    title: faults that never struck
    one: "This fault never struck: {fault}."
    about: Its rate is too low for this run.
  first-leader-disturbed:
    severity: note
    title: a disturbed first election
    one: The first leader served only after {duration:seconds}. That time does not count as downtime.
    many: >-
      In {runs:,} of {total:,} runs the first leader served late, after up to {duration:seconds}. That time does not
      count as downtime.
    about: A fault struck before there was a leader, by chance or in few of the runs.
  paused-at-end:
    severity: note
    title: a paused leader at the end
    one: In {runs:,} of {total:,} runs an old leader was still paused at the end, so split brain may follow.
    about: With random faults some runs end like this, however long they are.
  health-check:
    severity: note
    title: health checks
    one: Clients follow a health check every {interval:seconds} (workload.health_check).
    about: How clients find the primary decides for how long they write to an old one.
  no-health-check:
    severity: note
    title: no health check
    one: Clients stay with a primary as long as it confirms their writes (workload.health_check).
    about: Without a health check, clients go on writing to an old primary that they can still reach.
  same-leader-again:
    severity: note
    title: the same leader again
    one: The node that had lost its role was elected again.
    many: In {runs:,} of {total:,} runs, the node that had lost its role was elected again.
    about: >-
      A leader that is suspended or restarted, and then regains its role, counts as a change of leader. Its
      clients were not served in between.
  assumption-exceeded:
    severity: note
    title: an exceeded assumption
    one: Without fencing, {protocol} is not safe under a {bound} of {measured} ({where}).
    about: >-
      A protocol's assumptions are sufficient for its safety. Exceeding one need not do harm, but voids the
      guarantee.
  goal-not-measured:
    severity: note
    title: an unmeasured goal
    one: There is nothing to rank, because {goal} was not measured.
    about: >-
      The runs had nothing to measure for the figure that is minimised, ended before the measured interval did,
      or are too few for the percentile.
  also-found:
    severity: note
    title: repeated findings
    one: There is also a finding of {code:title}.
    about: A comparison repeats a finding for up to three configurations, and names the others that have it.
  limits-of-advice:
    severity: note
    title: the limits of a recommendation
    one: >-
      This holds only for the scenario's faults. None of {count:,} runs failed, but the true rate of failures
      may be as high as {rate:share}.
    about: That rate is the upper limit of the one-sided 95% confidence interval.
  unfenced-store:
    severity: note
    title: an unfenced store
    one: Longer faults can still cause stale writes, because the store checks no fencing tokens.
    about: A longer timeout outlasts the pauses of this scenario, and not those that are longer still.

  # Details: shown with --verbose ------------------------------------------------------------------------

  client-timeout:
    severity: detail
    title: the client timeout
    one: A request or a write counts as failed after {timeout:seconds} (client_timeout).
    about: A leader that does not answer in time is of no use to its clients. Set `client_timeout` to theirs.
  safety-margin:
    severity: detail
    title: safety margins
    one: The largest {bound} was {measured}, and {protocol} tolerates {assumed}.
    about: This shows how close the run came to a limit on which the protocol's safety rests.

  # Reading configuration files -------------------------------------------------------------------------

  unreadable-file:
    severity: error
    title: unreadable files
    one: "{reason:sentence}"
    about: >-
      A file that was named has no election, or a file that mentions one cannot be parsed. To leave out a file
      of a directory, list it under `exclude` in the project file.
  would-not-start:
    severity: error
    title: settings that the program rejects
    one: "The program would not start: {reason}."
    about: The real program checks its settings when it starts, and exits if they break one of its rules.
  value-unresolved:
    severity: error
    title: values that are not in the files
    one: "{reason:sentence}."
    about: >-
      A setting comes from a variable, a template or a file that cannot be seen, so a default would be wrong.
      Pass what is missing, or state the value in the project file.
  election-off:
    severity: error
    title: replicas without an election
    one: >-
      Several replicas run with leader election off, so all act at once. Set {switch}, or run one replica.
    about: >-
      Without an election, every replica of a controller works on the same objects all the time. If the
      program is made for that, ignore this code for it in the project file.
  required-election-missing:
    severity: inconclusive
    title: requirements without an election
    one: >-
      No election is named {name}, so its requirements were not checked. Correct the name, or remove the
      entry.
    about: An entry of the project file has requirements, but its election is misspelled, renamed or gone.
  required-path-empty:
    severity: inconclusive
    title: directories without an election
    one: No election was found here, so the requirements were not checked for this directory.
    about: With --require, each directory that you name must have an election. Its files may have moved, or be excluded.
  required-path-excluded:
    severity: inconclusive
    title: excluded paths
    one: This is excluded or skipped in {project}, so the requirements were not checked for it.
    about: With --require, each path that you name must be checked. Leave it out of the command, or change the project file.
  requirement-without-election:
    severity: inconclusive
    title: requirements that apply to nothing
    one: No election was found to which the requirement {requirement} applies.
    about: >-
      The files have moved, are excluded or skipped, or configure only systems without that figure. A requirement for
      one election belongs under its name in the project file.
  requirement-not-read:
    severity: inconclusive
    title: requirements in another project file
    one: >-
      The requirements in this file were not checked, because the project file is {project}. Move them there,
      or choose one file with --project.
    about: >-
      One check uses one project file. If a folder has its own, list it under `exclude`, and check it
      separately with --project.
  unused-project-file:
    severity: warning
    title: other project files
    one: >-
      This file is not used, because the project file is {project}. Move its lines there, or choose one file
      with --project.
    about: One check uses one project file, so what another states has no effect.
  guess-stated:
    severity: warning
    title: guesses in the project file
    one: >-
      Values that are still marked as guesses count as facts ({lines} in this file). Write the real values, and
      remove the comments.
    about: The lines that `check` prints for the project file have usual values, which may not be yours.
  not-supported:
    severity: warning
    title: configurations that cannot be simulated
    one: "This is not checked: {reason}."
    about: >-
      No model describes this system or setting. To accept that, write `skip: true` for the election in the
      project file.
  workload-skipped:
    severity: warning
    title: skipped workloads
    one: "This is not checked: {reason}."
    about: >-
      A workload may elect a leader, but the files do not show how. Pass its rendered manifest, or state its
      timers or `skip: true` in the project file.
  cluster-paused:
    severity: warning
    title: a paused cluster
    one: The cluster is paused, so Patroni never fails over. Run `patronictl resume`.
    about: In maintenance mode there is no failover to measure, so the cluster is not checked.
  setting-without-effect:
    severity: warning
    title: settings without effect
    one: "{setting} has no effect, because {reason}. Correct or remove it."
    about: The program does not read this setting where or as it is written, so another value applies.
  unit-ignored:
    severity: warning
    title: ignored units
    one: Sentinel ignores the unit of {setting}. Write a number of milliseconds.
    about: Sentinel reads the digits and drops the rest, so `5s` is five milliseconds.
  members-differ:
    severity: warning
    title: members with different settings
    one: This member has {setting}, but all are simulated with {usual}. Give all the same value.
    about: >-
      The time of a failover then depends on which member leads. The value of most members is simulated.
  wal-archiving:
    severity: warning
    title: WAL archiving with a small lag limit
    one: >-
      WAL archiving is not simulated. After a shutdown it can leave the standbys a segment (16 MiB) behind, so
      that none is promoted. Set `{setting}`.
    about: >-
      A primary that archives switches to a new WAL segment when it shuts down. A standby that misses the
      switch seems to lag by up to a segment (patroni/patroni#1849). A higher limit also allows a failover to
      lose more writes.
  leaves-on-terminate:
    severity: warning
    title: servers that leave when they stop
    one: >-
      With leave_on_terminate, a server that stops leaves the cluster, which is not simulated. Remove it from
      servers that come back.
    about: >-
      Each server that leaves makes the quorum smaller. In the simulation, a stopped server remains a voter.
  unused-entry:
    severity: warning
    title: entries without an election
    one: No election is named {name}. Correct the name, or remove the entry.
    about: >-
      An entry of the project file matches no election of the project, so what it states has no effect.
  entry-overridden:
    severity: warning
    title: outdated entries
    one: The stated {key} is not used, because {where} gives {value}. Remove this line.
    about: >-
      What a configuration writes wins over the project file, so that an old entry cannot hide a change.
  no-election:
    severity: note
    title: no election
    one: "{reason:sentence}."
    about: The program takes part in no election as it is configured, so there is nothing to simulate.
  setting-not-simulated:
    severity: note
    title: settings that are not simulated
    one: "{setting} is simulated as {value}."
    about: The model has only the default of this setting, so the real system may behave differently.
  member-tagged:
    severity: note
    title: tagged members
    one: This member has the tag {tag}. At most one simulated member has it.
    about: >-
      Patroni never promotes a member with `nofailover`, and never makes one with `nosync` synchronous. If all
      standbys have such a tag, there may be no failover.

  # Baselines, pytest and the command line ---------------------------------------------------------------

  regression:
    severity: error
    title: regressions
    one: The mean {metric} has risen from {before} to {after}. The baseline allows {allowed:percent} more.
    about: >-
      A metric is worse than in the baseline by more than `--allow`, even at the most favourable ends of the two
      95% confidence intervals. If that is intended, save the baseline again.
  new-since-baseline:
    severity: error
    title: new findings
    one: "No run of the baseline had this finding: {code:title}."
    about: >-
      Harm that is new fails the check of a baseline, even if it is only a warning or the scenario expects it.
      If it is acceptable, save the baseline again.
  regression-undecided:
    severity: inconclusive
    title: undecided regressions
    one: These {count:,} runs cannot rule out that the mean {metric} has risen by more than {allowed:percent}.
    about: >-
      The confidence intervals are too wide, or there are none, as with fewer than 100 runs. Save the baseline
      of the old version with more seeds.
  no-longer-measured:
    severity: inconclusive
    title: metrics that are no longer measured
    one: The baseline has a mean {metric}, but now it is not measured, or a run ended before it could be.
    about: >-
      A missing time is no improvement, because the cluster may never have recovered. If the change is
      intended, save the baseline again.
  not-compared:
    severity: inconclusive
    title: metrics that are not compared
    one: The runs have changed, but the baseline has no {metrics:or} to compare with, because some of its runs ended before the measured interval did.
    about: The mean of the other runs would be too low. Review the change and save the baseline again, with a longer duration if that helps.
  baseline-did-not-pass:
    severity: inconclusive
    title: failing runs that were left out
    one: The {total_seeds:,} runs of the baseline did not pass, and only {count:,} of them were repeated. Leave out --seeds.
    about: The runs that failed then may be among the others, so these cannot show that the scenario is fixed.
  scenario-changed:
    severity: note
    title: a changed scenario
    one: The scenario, its data or its code has changed since the baseline was saved. If that is intended, save it again.
    about: The check compares the scenario as it is now with the results of the scenario as it was.
  fixed-fault-times:
    severity: note
    title: faults at fixed times
    one: "A fault strikes at the same time in every run. For typical figures, give it a range such as `at: {window}`."
    about: >-
      A fault at a fixed time may meet the protocol's timers in the same phase in every run, so that the runs
      differ less than real incidents do.
  setting-refused:
    severity: note
    title: refused settings
    one: "This was not tried, because it is not valid: {reason}."
    about: "`tune` leaves out the combinations of values that the protocol refuses, and tries the others."
  conditions-left-out:
    severity: note
    title: conditions that were left out
    one: The comparison leaves out the conditions in {keys:and}, which were written for one protocol.
    about: >-
      `compare` judges every protocol by the verdict alone. To check a condition for all of them, pass it with
      `--set`, as in `--set "expect.downtime=< 5s"`.
  parameters-left-out:
    severity: note
    title: parameters that were left out
    one: The scenario's {parameters:and} cannot be applied to {protocol}, which uses its own defaults instead.
    about: With `--protocol`, the parameters that the new protocol does not have are left out.
  notice:
    severity: note
    title: notices on the settings
    one: "{notice:sentence}."
    about: >-
      A setting or a fault does something other than its name suggests, a setting is unsafe, or the model is known
      to deviate from the real system under this scenario's faults.
  model-remark:
    severity: detail
    title: remarks on the model
    one: "{notice:sentence}."
    about: This is background, such as a default that is derived from others, or a trait of a client library.

  # Checks of configurations: rules and requirements -----------------------------------------------------

  two-voters:
    severity: error
    title: two voters
    one: With {members}, the loss of either one leaves no majority, so there is no failover. Run three.
    about: >-
      A majority of two is two. Such a cluster tolerates no failure, and has twice as many machines that can
      fail as a single server. Two sentinels cannot replace a master that shares a machine with one of them.
  quorum-unreachable:
    severity: error
    title: a quorum above the number of voters
    one: >-
      A quorum of {quorum} cannot be reached by {members}, so there is no failover. Set it to {majority}, or
      run more.
    about: >-
      Sentinel starts a failover only if as many sentinels as its quorum agree that the master is down. If
      more sentinels run than the files show, state `members` in the project file.
  quorum-of-all:
    severity: error
    title: a quorum that one failure breaks
    one: >-
      A quorum of {quorum} needs all {members}, so there is no failover while one is down. Set it to
      {majority}.
    about: A sentinel often shares a machine or a zone with the master, and then fails together with it.
  unsafe-timers:
    severity: error
    title: timers that allow split brain
    one: >-
      A partitioned leader acts for {acting:seconds}, but a standby may take over after {waiting:seconds}. Set
      {fix}, or shorten the renew deadline.
    about: >-
      A leader of client-go waits for the retry period, and then tries to renew until the renew deadline. The
      library accepts timers whose sum exceeds the lease duration, but two replicas then lead after a
      partition, without any pause or clock drift.
  no-stable-leader:
    severity: error
    title: no stable leader
    one: Even before any fault, over a tenth of the runs kept no leader. Raise the timeouts.
    about: >-
      The timeouts are too short for the network or the disks, so there are no figures, and no requirement is
      met.
  requirement-unmet:
    severity: error
    title: unmet requirements
    one: "The requirement {requirement} is not met: the figure is {value}. {reason}"
    about: >-
      A figure of `check` is outside the bound of `--require` or of the project file. Any settings that are
      recommended were simulated, and met all requirements that could be decided.
  requirement-not-guaranteed:
    severity: error
    title: unmet requirements of safety
    one: >-
      The requirement {requirement} is not met: a single leader is guaranteed only up to {value}. {reason}
    about: >-
      A requirement on `no_split_brain` is judged by the bound that follows from the timers, because runs can
      miss a rare order of events. No timer covers a pause of any length; a fencing token makes a stale leader
      harmless.
  requirement-needs-failover:
    severity: error
    title: requirements without a failover
    one: The requirement {requirement} is not met. {reason}
    about: >-
      The cluster has too few members to replace its leader, so it has no figures. If more run than the files
      show, state `members` in the project file.
  requirement-rests-on-guess:
    severity: inconclusive
    title: requirements that rest on a guess
    one: >-
      The requirement {requirement} depends on {keys:and}, which the files do not give. State the real values
      in the project file.
    about: >-
      A program may set other values in its code than the usual ones, so a verdict could be wrong either way.
      `check` prints the lines to add to `.leadersim.yaml`.
  requirement-undecided:
    severity: inconclusive
    title: requirements that the simulation cannot decide
    one: The requirement {requirement} cannot be decided. {reason}
    about: >-
      The figure depends on a part of the system that is not simulated, or needs more runs than are
      affordable. Require another figure of this election in the project file.
  requirement-not-checked:
    severity: inconclusive
    title: requirements on what was not simulated
    one: This was not simulated, so it is unknown whether it meets {requirements:and}.
    about: >-
      Another finding about the same election gives the reason. Answer that, or skip the election in the
      project file.
  guessed-timers:
    severity: warning
    title: guessed timers
    one: >-
      The files do not give {keys:and}, so the usual values are guessed. State the real ones in the project
      file.
    about: >-
      Most controllers set their timers in code, and ZooKeeper's clients choose their session timeout. The
      real failover can take several times as long as with the usual values. In Go, search for LeaseDuration;
      a manager of controller-runtime without it has 15s, 10s and 2s.
  even-voters:
    severity: warning
    title: an even number of voters
    one: The {members} tolerate no more failures than {fewer} would. Run {fewer} or {more}.
    about: >-
      The last voter raises the majority by one, and an even split of the network leaves neither side with a
      majority. Sentinel also counts sentinels that no longer exist, until `SENTINEL RESET`.
  stale-leader-after-partition:
    severity: warning
    title: a stale leader after a partition
    one: >-
      A partitioned leader acts for up to {acting:seconds}, but a second replica may take over after
      {waiting:seconds}. Set {fix}, or shorten the renew deadline.
    about: >-
      This needs no pause and no clock drift. A leader of client-go acts for its retry period and its renew
      deadline. With ReleaseOnCancel, it then goes on until its attempt to release the Lease has timed out. A
      rolling update runs a second replica even of a Deployment that has one.
  no-safety-margin:
    severity: warning
    title: timers without a safety margin
    one: >-
      A partitioned leader acts for {acting:seconds}, which leaves no margin before a second replica may take
      over. Set {fix}, or shorten the renew deadline.
    about: >-
      Any delay or clock drift can then let two replicas lead for a moment. That is rare, because a standby
      usually notices the expiry late.
  stale-leader-with-standby:
    severity: note
    title: default timers that are unsafe once there is a standby
    one: >-
      With a second replica, a partition can leave a stale leader: it acts for up to {acting:seconds}, and is
      replaced after {waiting:seconds}. Set {fix} if you run two.
    about: >-
      This is `stale-leader-after-partition` for a program with its default timers, of which the files show no
      second replica. One also runs during a rolling update.
  unsafe-timers-in-code:
    severity: note
    title: timers without a safety margin that are fixed in the program
    one: >-
      A partitioned leader acts for up to {acting:seconds}, and a second replica may take over after
      {waiting:seconds}. The program has no setting for its lease.
    about: >-
      This is `stale-leader-after-partition` or `no-safety-margin` in a program whose authors alone can change
      it. They would lengthen LeaseDuration or shorten RenewDeadline.
  release-of-successor:
    severity: note
    title: a release of the successor's Lease
    one: >-
      With ReleaseOnCancel, client-go v0.34 to v0.37 can release a successor's Lease after a pause or partition, so
      that two replicas lead. Version 0.38 fixes that.
    about: >-
      The files do not show which client-go the program was built with; its go.mod does. controller-runtime
      v0.22 to v0.25 require the affected versions. `leadersim run kubernetes-releases-successor` shows the
      bug.
  timeout-below-ten-round-trips:
    severity: warning
    title: a timeout below ten round trips
    one: >-
      The timeout of {timeout:seconds} is below ten round trips of {rtt:seconds}. Raise {name}, so that it is
      at least {least:seconds}.
    about: >-
      The guide to tuning etcd asks for ten round trips, to allow for the variance of a real network. With
      less, a few lost packets cause an election. The figures of `check` assume a steady network, and do not
      show that.
  slow-fsyncs:
    severity: warning
    title: fsyncs that outlast the election timeout
    one: >-
      At least one fsync in {one_in:,} takes over {limit:seconds}, which can cost the leader its role. Use a
      faster disk, or raise {name}.
    about: >-
      The leader of etcd sends no heartbeats while it waits for its write-ahead log. The count is from the
      metrics that you passed, or from the percentile that you stated.
  timers-adjusted:
    severity: warning
    title: timers that Patroni overrides
    one: >-
      Patroni uses {used:and} instead. Choose timers with loop_wait + 2 * retry_timeout <= ttl, ttl >= 20 and
      retry_timeout >= 3.
    about: >-
      Patroni logs a warning and corrects timers that break its rules. The figures are for the corrected
      values.
  lag-limit-too-small:
    severity: warning
    title: a lag limit below Patroni's default
    one: >-
      A standby that lags by over {lag:byte|bytes} is not promoted, so under load there may be no failover.
      Raise maximum_lag_on_failover to 1048576, or use synchronous_mode.
    about: >-
      The limit is in bytes. A small one does not prevent lost writes, because the primary publishes its
      position only once in a cycle. The simulated standbys keep up, so the figures do not show this.
  min-replicas-too-high:
    severity: warning
    title: a master that cannot write after a failover
    one: >-
      After a failover the new master has {left:replica|replicas}, but needs {needed} to accept writes. Add a
      replica, or lower min-replicas-to-write.
    about: >-
      The replica that is promoted no longer counts, so writes stay refused until the old master has returned
      as a replica.
  not-simulated:
    severity: warning
    title: elections without figures
    one: "There are no figures: {reason}."
    about: >-
      The files were read, but the simulation cannot run on this computer or with these values. A requirement
      on this election is inconclusive.
  session-too-short:
    severity: warning
    title: a session that can expire unnoticed
    one: >-
      A session of {session:seconds} can expire before a partitioned server tells its client, so two clients may
      lead. Raise it to (max(2 x syncLimit, initLimit) + 3) x tickTime, or lower those.
    about: >-
      A server of ZooKeeper answers the pings of its clients until it notices that it has lost its quorum. An
      elected client that is cut off together with that server stays leader for so long.
  no-standby:
    severity: warning
    title: a failover time without a standby
    one: >-
      With one replica, the failover time is that of a restart after 1 s, and does not cover the loss of its
      machine. Run two replicas.
    about: >-
      By default, Kubernetes replaces the pods of an unreachable node after more than five minutes. A
      requirement on the failover time of a single replica says nothing about that.
  figure-not-applicable:
    severity: note
    title: requirements for other systems
    one: The requirement {requirement} does not apply, because this system has no such figure.
    about: A requirement for all elections applies to those that have its figure.
  election-removed:
    severity: note
    title: elections that are gone
    one: The present files have no election that corresponds to this earlier one.
    about: It was removed, renamed or switched off, or it can no longer be read.
  no-earlier-figures:
    severity: note
    title: nothing to compare with
    one: The earlier files have no corresponding election with figures.
    about: >-
      `--before` pairs elections by their names, or as the only one of their system. The earlier one may also
      have been switched off, unreadable or too small to fail over.

  # Years ------------------------------------------------------------------------------------------------

  fault-sometimes-missed:
    severity: note
    title: faults that sometimes hit nothing
    one: "This fault found no node to hit in {count:,} of its {incidents:,} incidents, which count as harmless: {fault}."
    about: >-
      The target of a fault did not exist when it struck, as there is no leader while a lock is free. That
      happens in a real year too, so the estimates include these incidents.
  never-seen:
    severity: note
    title: harm that was never seen
    one: No {figures:or} were seen. They may still occur, but with 95% confidence at most {at_most_per_year:often}.
    about: >-
      If none of n incidents had an outcome, its probability may still be as high as 3/n, with 95% confidence.
      The bound is that probability times the number of such incidents in a year.
  rarely-seen:
    severity: note
    title: harm that was rarely seen
    one: >-
      Other kinds of incident may add to these rare figures, at most {at_most_per_year:often}: {figures:and}.
    about: >-
      A figure was above zero in only some kinds of incident. The other kinds were not simulated often enough
      to rule it out, and the confidence interval does not include them.
  imprecise-estimate:
    severity: note
    title: an imprecise estimate
    one: The relative error is up to {error:.0%}. To reduce it, add --max-incidents {incidents}.
    about: >-
      Some confidence intervals are notably wider than `--relative-error` asks for. Four times as many
      incidents halve their width.
  uncertain-rates:
    severity: note
    title: uncertain fault rates
    one: "The confidence intervals mostly reflect the uncertain rates of these faults: {faults:and}."
    about: >-
      A rate that comes from a small count, as in `seen: 4 in 18 months`, is itself an estimate. Only a longer
      observation narrows these intervals; simulating more incidents does not.
  coinciding-faults:
    severity: note
    title: coinciding faults
    one: Up to {share:share} of a figure comes from faults that coincide. They are assumed to be independent.
    about: >-
      Real faults often have a common cause, and then coincide more often than by chance. Describe such a
      failure as a fault of its own that hits several nodes.
  year-interrupted:
    severity: inconclusive
    title: an interrupted year
    one: The simulation was stopped after {count:incident|incidents}, before its estimates were precise enough.
    about: It was interrupted, or lost its workers. If it was saved with --out, continue it with --resume.
  expectations-not-applied:
    severity: inconclusive
    title: expectations that a year cannot check
    one: The scenario's {keys:and} cannot be checked in a year, but only in an ordinary run. Remove {keys:and} from a copy of the file.
    about: >-
      `expect:` and `liveness:` describe one run of the scenario's duration. An incident has another duration and always has a fault,
      so a year judges it as if the scenario expected nothing.
  # Explanations and the fuzzer --------------------------------------------------------------------------

  longest-outage:
    severity: note
    title: the longest outage
    one: Nothing unsafe happened. The longest outage lasted {duration:seconds}.
    about: >-
      If a run has no serious finding, `explain` explains its longest outage. Another run counts as having the
      same outage if it has one of at least 80 % of that length, at about the same time.
  longest-outage-ongoing:
    severity: note
    title: an outage at the end
    one: Nothing unsafe happened. The longest outage had lasted {duration:seconds} when the run ended.
    about: >-
      As for `longest-outage`, but some clients were still not served at the end, so the length is only a lower
      bound.
  large-counterexample:
    severity: warning
    title: a counterexample that stayed large
    one: Shrinking failed to make this counterexample small, so much of it may have no part in the failure.
    about: >-
      After shrinking, the counterexample still has more than 25 steps or more than 30 values. It does fail,
      and can be kept as a regression test. A search with another --seed may find a simpler one.
  exception-after-violation:
    severity: error
    title: an exception after the violation
    one: "After the violation, an exception ends the run: {message}"
    about: >-
      The fuzzer stops a test case at its first violation. `leadersim run` goes on, and so shows a traceback.
      The exception may be only a consequence of the violation.

# All other text, by key.
phrases:

  # What was simulated -----------------------------------------------------------------------------------

  system: "{system}; {seeds}"
  configurations: "{count:configuration|configurations}, each with {seeds}"
  scenarios: "{count:scenario|scenarios}"

  # The figures of one run -------------------------------------------------------------------------------

  none: none
  not-measured: not measured
  many-times: median {median}, longest {longest} ({count:,} changes of leader)
  election-after-no-quorum: "{times}, of which {blocked:seconds} without a quorum"
  election-after-blocked: "{times}, of which {blocked:seconds} with no election possible"
  handovers: "planned handover: {times}"
  no-successor: no new leader was elected before the run ended
  never-elected: no leader was ever elected
  no-leader-change: no change of leader
  only-first-election: no change of leader; the first one served after {startup:seconds}
  only-releases: no failover; a released lock was acquired within {wait:seconds}

  split-brain-unfenced: "{duration}, unfenced"
  split-brain-fenced: "{duration}, fenced; the store rejected {rejected:write|writes}"
  stale-without-quorum: none; an old leader was stale for {duration:seconds}, but could not commit
  stale-and-paused: none; a leader was stale for {duration:seconds}, but two never ran at once
  stale-and-wrote: none, but a leader that had been replaced wrote late

  downtime: "{downtime:seconds} of {period:seconds} (availability {availability:percent})"
  downtime-of-leadership: "{downtime:seconds} of {period:seconds} (time with a leader {availability:percent})"
  downtime-no-quorum: "{part} of it for lack of a quorum"
  downtime-no-election: "{part} of it because no election was possible"
  downtime-leader-unreachable: "{part} of it with a leader that clients could not reach"
  downtime-store-unreachable: "{part} of it with a leader that could not reach the store"
  downtime-leader-stalled: "{part} of it with a leader whose writes stalled"
  downtime-requests-failed: "{part} of it with a leader, but failing requests"
  downtime-ongoing: the last outage had lasted {duration:seconds} when the run ended
  downtime-extended: the last outage had lasted {duration:seconds} when the extended run was given up
  nearly-all: nearly all
  downtime-some-clients: this is the mean of all clients; an outage lasted {duration:seconds}
  downtime-beyond-duration: one outage outlasted the scenario's duration, and took {duration:seconds} in all
  leader-shares: "time with no leader {none:percent}, one {one:percent}, several {several:percent}"

  none-stale-or-lost: none stale or lost
  none-stale: none stale
  stale-unknown: stale ones cannot be told apart, since two leaders had the same token
  stale-unknown-cell: unknown
  none-lost: none lost
  stale-and-lost: "{stale:,} stale, {lost:,} lost"
  some-stale: "{stale:,} stale"
  some-lost: "{lost:,} lost"
  lost-write-period: the loss covers {duration:seconds} of confirmed writes (RPO)
  writes-rejected: fencing rejected {rejected:outdated write|outdated writes}
  writes-failed: "{share:share} of the requests failed or took over {timeout:seconds}"
  writes-failed-or-lost: "{share:share} of the requests failed, were lost or took over {timeout:seconds}"
  writes-not-checked: not checked, since no workload writes
  write-latency: "latency: median {median:seconds}, p99 {p99:seconds}"
  latency-of-the-rest: "latency if successful: median {median:seconds}, p99 {p99:seconds}"
  no-anomalies: "{title}: none"
  anomaly-count: "{title}: {count:,}"

  # The figures of many runs -----------------------------------------------------------------------------

  only-planned-changes: only planned handovers
  unfenced-label: split brain, unfenced
  fenced-label: split brain, fenced
  downtime-label: downtime in {period:seconds}
  no-quorum-label: without a quorum
  no-election-label: no election possible
  leader-unreachable-label: leader not reachable
  store-unreachable-label: store not reachable
  leader-stalled-label: writes stalled
  requests-failed-label: a leader, but no answers
  time-with-leader-label: time with a leader {availability:percent}
  share-none-label: no leader {share:percent}
  share-one-label: one leader {share:percent}
  share-several-label: several leaders {share:percent}
  availability-label: availability {availability:percent}
  no-election-after: "no election after: {fault}"
  stale-leader-label: stale leader, in total
  changes-label: changes of leader in a run
  rejected-label: writes rejected by fencing
  outages-label: other outages
  cause-last-contact: "{cause}, from last contact"
  cause-blocked: "{cause}, blocked"
  cause-none: without a fault
  cause-unknown: no single known cause
  lost-write-period-label: period of lost writes (RPO)
  acquire-time-label: wait for a released lock
  failed-writes-label: failed requests
  latency-label: write latency, p99 of a run

  legend-runs: Each row covers only those of the {total:,} runs in which it occurred.
  legend-blocked: '"Blocked" marks the changes that include time in which no election was possible.'
  legend-includes-blocked: Some election times include time in which no election was possible.
  legend-censored: '">" marks a time that had not ended when its run did.'
  legend-split-brain: Split brain by itself does not count as downtime.
  legend-no-writes: Stale and lost writes were not checked, since no workload writes.
  legend-p99: From {needed} runs on, the table also shows p99.
  legend-mean: The mean downtime is {downtime:seconds}.
  legend-some-clients: Downtime is that of the average client; some were not served for longer.

  # Comparisons ------------------------------------------------------------------------------------------

  some-runs: "{share:share}"
  runs-unfenced: "{share:share}, unfenced"
  runs-fenced: "{share:share}, fenced"
  legend-means: Downtime and availability are means over runs of up to {period:seconds}, from their first leader on. Downtime adds up all outages of a run.
  legend-slowest-fault: Several faults caused elections; the times are those of the slowest.
  every-configuration: every configuration
  some-configurations: "{count:,} of {total:,} configurations"
  goal-mean: mean {metric}
  goal-failed-writes: share of failed requests
  goal-leaders-lost: leaders lost per run
  best: best
  tie: tie
  not-ranked: not ranked

  ranked-best: "{name} has the lowest {goal}: {value}."
  ranked-tie: "{names:and} tie for the lowest {goal}; their differences are not significant."
  ranked-alone: Only {name} can be ranked. Its {goal} is {value}.
  ranked-by-warnings: "{name} ties for the lowest {goal} ({value}), and avoids this finding: {avoided}."
  ranked-by-longest-outage: "{name} ties for the lowest {goal} ({value}), and recovers soonest."
  ranked-without: "These findings rule out {names:and}: {titles:and}."
  none-sound: "These findings rule out {names:and}: {titles:and}."
  ranked-with-warnings: "Mind the warnings for {name}: {titles:and}."
  no-difference: These settings make no difference in this scenario.
  too-few-for-advice: A recommendation needs {needed} runs of each setting, and there were {count:,}. Raise --seeds.
  guarantee-broken: "These raised an exception, or violated one of their own guarantees: {names:and}."
  sweep-all: This verdict applies to every configuration.
  sweep-some: "This verdict applies to {names:and} ({count:,} of {total:,} configurations)."
  sweep-passed-with-warnings: Nothing unsafe happened in {total:,} runs, but there are warnings.

  # Verdicts and next steps ------------------------------------------------------------------------------

  passed: Nothing unsafe happened.
  safe-but-undecided: Nothing unsafe happened, so this does not count as a failure.
  passed-many: Nothing unsafe happened in {total:,} runs.
  passed-longest-outage: The longest outage lasted {duration:seconds}.
  expectations-met: The scenario's expectations are met.
  passed-with-warning: "Nothing unsafe happened, but there is a warning: {title}."
  passed-but-untested: Nothing unsafe happened, but the scenario may not have tested what it was meant to.
  passed-with-allowed-error: Nothing unsafe happened, and the error is allowed by `expect:` or --safety.
  more-seeds: This is one run, and others may differ. To see them, add --seeds 100.
  fence-it: "Let the store check fencing tokens: --set workload.fenced=true"
  without-expectations: '{fix} --set "expect={{}}"'
  fence-the-service: >-
    Stop working at a deadline on the monotonic clock. For writes that are already on their way by then, let the
    store check a fencing token, name it with
    `leading(token=...)`, and add --set workload.fenced=true
  program-waits: "Where the program waits at the end of the run with seed {seed}:"

  # Events -----------------------------------------------------------------------------------------------

  event-described: "{description}: {event}"
  event-lasting: "{event} for {duration:seconds}"
  event-down: "{event}, down for {duration:seconds}"
  event-leader-replaced: "{old} was replaced"
  event-last-contact: "last contact with the leader {old}"
  event-cause-unknown: cause unknown
  event-leader-lost: "{old} lost its role"
  event-elected: "{new} elected after {duration:seconds}"
  event-elected-again: "{new} elected again after {duration:seconds}"
  event-took-over: "{new} took over after {duration:seconds}"
  event-stepped-down: "{old} stopped leading after {duration:seconds}"
  event-downtime: downtime {duration:seconds}
  event-shared-downtime: downtime {duration:seconds}, in the same outage
  event-blocked: no election was possible for {duration:seconds} of that
  event-no-successor: no new leader until the run ended
  event-outage-began: an outage began
  event-outage: no service for {duration:seconds}
  event-endless-outage: no service until the run ended
  event-partial-outage: some clients were not served for {duration:seconds}
  event-endless-partial-outage: some clients were not served until the run ended
  event-no-quorum: there was no quorum
  event-no-election: no election was possible
  event-leader-unreachable: the leader was not reachable
  event-store-unreachable: the leader could not reach the store
  event-leader-stalled: the leader's writes stalled
  event-requests-failed: requests failed although there was a leader
  event-exited: "{node} exited"
  event-restarted: restarted after {duration:seconds}
  event-not-restarted: not restarted
  event-logged: "{program} on {node} reported:"
  event-split-brain: split brain began
  event-led-together: "{nodes:and} led for {duration:seconds}"
  event-losing-writes: "{node} confirmed the first write that was later lost"
  event-lost-writes: "{count:write was|writes were} lost"
  event-violated: "{property} was violated"
  event-first-anomaly: "{title} began"
  event-wrote-late: "{node} wrote as a stale leader"
  event-stale-writes: the store accepted {count:write|writes}
  event-made-at: made at {place}
  events-left-out: These are the {shown} most serious of {count:,} events. --verbose shows all.

  # Headings and pages -----------------------------------------------------------------------------------

  and-more: and {count:,} more
  heading-simulated: what was simulated
  violation-after: "An assumption had been broken before: {assumption}"
  heading-more: Details
  heading-events: What happened
  heading-lanes: Who led when
  heading-worst-run: "The worst run: seed {seed}"
  heading-violations: Violated properties
  heading-expectations: Expectations
  heading-assumptions: Assumptions of the protocol
  heading-metrics: Metrics
  heading-details: Detailed metrics
  heading-drawn: Values drawn at random, and the digest
  heading-intervals: Medians and their 95% confidence intervals
  heading-runs: Each run
  heading-settings: Settings
  heading-phases: Phases of each failover
  heading-messages: Messages by type
  page-simulated: Simulated with leadersim
  page-one-run: This is one simulated run. With another seed, the same faults can have another outcome.
  page-faults: "Faults: {faults}"
  page-verdict: "{label}: {text}"
  first-curves: "{title} (the first {shown} of {count:,})"
  run-not-shown: "This run cannot be shown: {problem}"
  configurations-left-out: The table has {count:further configuration|further configurations}.

  # The chain of an explanation --------------------------------------------------------------------------

  # Each of these follows a time, and most begin with the name of a node.
  chain-fault: "{event}"
  chain-described-fault: "{event} ({description})"
  chain-fault-ended: "the {noun} that began at {since:seconds} ended"
  chain-described-fault-ended: "the {noun} ended ({description})"
  chain-fault-recurred: "a recurring fault first struck ({name}); {count:occurrence is|occurrences are} left out"
  chain-crashed: "{node} crashed"
  chain-watchdog: "{node} was reset by its watchdog"
  chain-disk-full: "{node} ended because its disk was full"
  chain-cut-off: "links of {node} were cut"
  chain-links-cut: "links between {nodes:and} were cut"
  chain-restarted: "{node} restarted"
  chain-resumed: "{node} resumed"
  chain-no-quorum: "there was no quorum for {duration:seconds}"
  chain-no-quorum-down: "with {down:and} not running, there was no quorum for {duration:seconds}"
  chain-no-quorum-down-and-cut: >-
    with {down:and} not running and links between the other servers cut, there was no quorum for {duration:seconds}
  chain-unelectable: "no node could be elected for {duration:seconds}"
  chain-heard-nothing: "{node} had heard nothing from {leader} for {duration:seconds}, and started an election"
  chain-connection-lost: >-
    {node} had lost its connection to {leader} {duration:seconds} earlier, and started an election
  chain-servers-heard-nothing: 'no server had heard from {leader} since its "{label}" {duration:seconds} earlier'
  chain-session-expired: "{server} found that the session of {node} had expired"
  chain-sessions-expired: "{server} found that the sessions of {nodes:and} had expired"
  chain-some-session-expired: "{server} found that a session had expired"
  chain-subjectively-down: "sentinel {server} considered {node} down (SDOWN), and asked the others"
  chain-objectively-down: "enough sentinels agreed that {node} was down (ODOWN), and {server} asked for their votes"
  chain-higher-term: "{node} saw a term above its own term {term}, and stepped down"
  chain-higher-term-from: '{node} saw the higher term {higher} in "{label}" from {source}, and stepped down'
  chain-quorum-lost: "{node} no longer heard from a majority, and stepped down"
  chain-deposed: "{node} learned of another leader, and stepped down"
  chain-lease-ran-out: "{node} found by its own clock that its lease had run out, and stepped down"
  chain-not-renewed: "{node} could not renew its lease, and stepped down"
  chain-learned-of-expiry: "{node} concluded that its session had ended, and stepped down"
  chain-disconnected: "{node} lost its connection to the servers, and stepped down"
  chain-released: "{node} gave up the leadership"
  chain-stepped-down: "{node} stepped down ({reason})"
  chain-unaware: "{node} still considered itself leader of term {term}"
  chain-resumed-unaware: "{node} resumed, and had not yet noticed that it had been replaced"
  chain-campaign-failed: "{node} campaigned in term {term}, and did not win"
  chain-campaigns-failed: "from here on, {nodes:and} campaigned {count:time|times} without success, up to term {term}"
  chain-notified: '{node} received "{label}" from {server}'
  chain-led: "{node} became leader in term {term}"
  chain-elected: "{node} was elected leader in term {term}; {voters:and} had voted for it"
  chain-acquired: '{node} became leader in term {term} after its request "{label}"'
  chain-promoted: "sentinel {server} promoted {node} to master (REPLICAOF NO ONE)"
  chain-service-led: "{node} became the leader of the servers in term {term}"
  chain-members: "the voting members changed to {voters:and}"
  chain-exited: "{node} exited ({reason})"
  chain-start-refused: "{node} could not start ({reason})"
  chain-raised: "{node} raised {exception}"
  chain-logged: '{program} on {node} logged "{line}"'
  chain-omitted: "({count:step is|steps are} left out here)"
  chain-outage-began: "the outage began"
  chain-outage-ended: "the outage ended after {duration:seconds}"
  chain-outage-lasted: "the run ended, and the outage had lasted for {duration:seconds}"
  chain-split-brain: "split brain began between {nodes:and}, and lasted for {duration:seconds}"
  chain-write-sent: "{node} sent a write that it had decided on as leader of term {term}"
  chain-write-retransmitted: "the kernel of {node} retransmitted that write {delay:seconds} after it was first sent"
  chain-stale-write: "the store accepted a write of term {term} from {node}, although it had seen term {highest}"
  chain-lost-writes: "{count:write was|writes were} lost at this point, through {node} ({detail})"
  chain-confirmed-then-lost: "{node} confirmed the first of the writes that were later lost"
  chain-primary-lacks: "the run ended, and the primary lacked {count:confirmed write|confirmed writes}"
  chain-overwritten-update: "{node} overwrote an update that it had not read ({detail})"
  chain-sections-overlap: "{node} entered the critical section while another node was in it ({detail})"
  chain-duplicate-job: "{node} started a job that had already run ({detail})"
  chain-missed-job: "a job was missed ({detail})"
  chain-anomaly: "the workload detected the anomaly {anomaly}: {detail}"
  chain-exception: "an exception was raised: {evidence}"
  chain-violation: "{property} was violated: {evidence}"
  chain-raw-message: '{node} received "{label}" from {source} after {delay:seconds}: {type}({content})'
  chain-raw-timer: 'the timer "{timer}" of {node} fired'
  chain-raw-save: "{node} saved {type}({content})"

  # Explanations and the fuzzer --------------------------------------------------------------------------

  heading-faults: Which faults are needed
  heading-conditions: What else is needed
  heading-prevention: What prevents it
  heading-hiding: What hides it
  heading-raw-steps: The steps with their messages and timers
  nothing-to-explain-label: NOTHING TO EXPLAIN
  nothing-to-explain: This run had no outage, and nothing unsafe happened.
  allowed-by-scenario: The scenario allows for this, so the run does not fail.
  violated-property: "That property is defined as follows: {meaning}"
  see-raw-steps: --verbose adds the messages, timers and saved records behind these steps.
  chain-unavailable: "The steps of this run cannot be shown: {problem}"

  reruns: With the whole scenario, this happens in {failures:,} of {runs:run|runs}, each with another seed.
  reruns-outage: >-
    With the whole scenario, this outage lasts {threshold:seconds} or more in {failures:,} of {runs:run|runs}, each
    with another seed.
  reruns-shifted: In all but the first, the faults strike up to {shift:seconds} later, so that luck in timing evens out.
  column-fault: fault
  column-without: "happens\nwithout it"
  column-change: if
  column-setting: setting
  column-happens: happens in
  column-cost: cost
  count-of-runs: "{count:,} of {runs:run|runs}"
  by-liveness: by liveness.{key}
  fault-row: "{name} ({timing})"
  fault-group-row: faults {numbers:and} together
  fault-needed: needed
  fault-perhaps-needed: may be needed
  fault-group-needed: one is needed
  fault-in-group: one of a group
  fault-not-needed: not needed
  fault-undecided: may contribute

  without-restarts: nodes are isolated instead of being restarted
  without-clocks: all clocks are accurate
  without-disks: disk writes take no time
  without-pauses: nodes are isolated instead of being paused
  without-duplicates: no message is duplicated
  without-reordering: each link delivers its messages in order
  without-loss: the network loses no message
  without-latency: the network is {speedup} times as fast
  classes-not-needed: "It does not depend on any single one of these: {names:and}."
  classes-no-time: "There was no time to test these conditions: {names:and}."
  classes-too-rare: "It happened in too few runs to test these conditions: {names:and}."

  cost-messages: more messages
  cost-gives-up-sooner: a shorter loss of contact makes a healthy leader give up
  cost-elects-sooner: a shorter delay starts an election
  cost-replaced-later: a dead or paused leader is replaced later, and longer faults can still cause this
  cost-shorter-lease: the holder counts on its lease for a shorter time
  cost-fencing: the store has to check the term of each write; this does not prevent split brain
  cost-more-voters: two more machines
  cost-none: none; the present value breaks a rule
  cost-unknown: not known
  no-mitigation: Changing a single setting did not help without other harm ({tried:change was|changes were} tried).
  no-mitigation-tried: No change of a setting was tested.
  mitigations-untried: There was no time to try {untried:further change|further changes}.

  conclusion-label: CONCLUSION
  tentative-label: TENTATIVE
  fault-numbered: "{name} (fault {number})"
  caused-by-one: "The cause was: {faults:and}."
  began-with: "In this run it began with: {fault}."
  caused-by-all: "It took these faults together: {faults:and}."
  caused-by-any: "Each of these faults can cause this by itself: {faults:and}."
  needs-one: "This needs the following fault: {faults:and}."
  needs-all: "This needs all of these faults: {faults:and}."
  needs-some: "This needs at least one of these faults: {faults:or}."
  also-needs-some: "It also needs at least one of these: {faults:or}."
  happens-without-faults: This also happens without any of the faults, in {count:,} of {runs:run|runs}.
  no-fault-singled-out: No fault could be singled out as the cause.
  has-no-faults: This happens although the scenario has no faults.
  may-be-chance: It happened in {failures:,} of {runs:run|runs}, which is too few to rule out chance.
  prevented-by: "This setting prevents it: {setting}."
  shortened-by: "This setting keeps the outage below {threshold:seconds}: {setting}."
  still-has: "It need not prevent the following, so the run can still fail: {titles:and}."
  blame-bug: All assumptions of {protocol} held, so this is a bug in {protocol}.
  blame-assumption: The run broke an assumption of {protocol}, so this is not a bug in the protocol.
  blame-extension: Your own fault or workload may have raised the exception. `leadersim run` shows the traceback.
  blame-unsafe-settings: >-
    The settings break a rule of {protocol}, which only `unsafe: true` allows, so this does not show a bug in the
    protocol.
  blame-deadline: >-
    The deadline in `liveness.within` is too short for these settings. The same run meets a longer one, so this
    does not show a bug in {protocol}.
  blame-settings-or-bug: >-
    A longer deadline does not help. Either the timeouts do not suit the network and the disks, or {protocol} has a
    bug.

  fuzz-title: Fuzzing {protocol}
  fuzz-progress: "{cases:test case|test cases} with {elections:election|elections}"
  fuzz-ignored: "Ignored: {properties:and}."
  fuzz-exception-ignored: An exception still ends its test case.
  fuzz-no-log: This guarantee is about a replicated log, but the storage of no role has a `log`.
  fuzz-cut-short: The time ran out before it ended, so it is not counted.
  fuzz-cut-short-confirming: It failed ({evidence}), but the time ran out before a longer deadline was tried in full.
  fuzz-cut-short-shrinking: >-
    The time ran out while the counterexample was being replayed and shrunk, so it may be larger than it needs to be.
    Raise --for, or use --cases.
  fuzz-cut-short-report: The time ran out in the last replay, so the failure is described as it was first found.
  fuzz-shrinking: "Shrinking a counterexample: {evidence}"
  fuzz-passed: >-
    No counterexample was found in {cases:test case|test cases}. Only the guarantees of {protocol} were checked,
    within its fault model.
  fuzz-found: Test case {number} is a counterexample.
  fuzz-found-in-file: The file {file} is a counterexample.
  fuzz-copy: Copy the YAML above into a FILE.
  fuzz-verbose: With --verbose, the replay also shows every saved record and sent message.
  fuzz-not-drawn: The counterexample has {count:step|steps}. Its replay draws them.
  fuzz-steps-description: "A regression test for: {property}"
  fuzz-coverage: The test cases took {taken:,} of the {count:,} branches in the protocol's code.
  fuzz-unmeasured: The protocol's source code cannot be measured, so there is no report of coverage.
  fuzz-left-out: These are the first {shown} of {count:,}. --json lists all.
  heading-counterexample: The scenario that fails
  heading-never-taken: What never happened
  heading-skipped: Skipped
  heading-steps: A counterexample of {count:step|steps}
  heading-step-file: The step file

  # Step files
  heading-noticed-in: The violation was noticed during these calls
  steps-none: The file has no steps, so only the start of the nodes was tested.
  steps-passed: No guarantee was violated in {count:step|steps}.
  steps-prevented: >-
    No guarantee was violated in {count:step|steps}. The file lists the {others:other|others} as prevented.
  list-prevented: >-
    If it is your fix that prevents these steps, add the line `prevented: {numbers}` to the file. Otherwise
    correct the steps.
  unknown-timer: "{node} has no timer '{name}'"
  unknown-message: "{node} knows no message '{name}'"
  step-start: all nodes start
  step-impossible: "IMPOSSIBLE: {reason}"
  step-timer: timer '{name}' fires at {time:.3f} s
  step-wait: "{value} pass"
  step-delayed: "{message} (sent in step {number})"
  step-delayed-by: "{message} (sent in step {number}, {delay} earlier)"
  step-duplicate: "{message} (duplicate, sent in step {number})"
  step-request: "client request {serial} at {time:.6f} s: {command}"
  step-crash: "{node} crashes"
  step-power-off: "{node} loses power"
  step-stop: "{node} gets SIGTERM"
  step-restart: "{node} restarts"
  step-stall-disk: the disk of {node} stalls
  step-complete-save: the disk of {node} completes one save
  step-resume-disk: the disk of {node} resumes
  step-campaign: "{node} is told to campaign"
  step-resign: "{node} is told to resign"
  step-transfer: "{node} is told to transfer the leadership to {value}"
  step-members: "{node} is told to change the members: {value}"
  step-disconnect: the connections of {node} to {value} are reset
  did-campaign: "{node} campaigns in term {term}"
  did-vote: "{node} votes for {candidate} in term {term}"
  did-lead: "{node} becomes leader in term {term}"
  did-follow: "{node} stops leading: {reason}"
  did-exit: "{node} exits: {reason}"
  did-append: "{node} appends index {index} of term {term}"
  did-truncate: "{node} removes its entries from index {from_index} on"
  did-commit: "{node} commits up to index {index}"
  did-restore: "{node} restores a snapshot up to index {index} of term {term}"
  did-use-members: "{node} has {members}"
  did-expire-session: "{node} expires session {session}"
  did-begin-save: "{node} begins to save {record}"
  did-discard: "{node} discards it, because its connection is gone"
  did-save: "{node} has saved {record}"
  did-lose-save: "{node} loses {record}"
  did-recover-vote: "its disk has term {term}, vote: {candidate}"
  did-recover-log: its log ends at index {index}
  did-reply: "{node} answers request {serial}: {answer}"
  did-send: "{node} sends {message} number {nth} to {target}"

  # Years ------------------------------------------------------------------------------------------------

  year-system: "{system}; {count:simulated incident|simulated incidents}"
  year-faults: "Faults: {faults:and}"
  year-violations-label: incidents with a violation
  year-not-recovered-label: failures to recover
  year-overdue-label: overdue recoveries
  year-unknown: unknown
  year-time-with-leader: >-
    The mean time with a leader is {availability:percent}. Only a workload shows whether requests succeed.
  year-availability: The mean availability is {availability:percent}.
  year-censored: Some incidents did not end, so a total is unknown or has only a lower bound (">").
  year-passed: Nothing unsafe happened in {count:simulated incident|simulated incidents}.
  year-passed-with-warning: Nothing unsafe happened in {count:,} simulated incidents, but there are warnings.
  year-how-often: Such incidents happen about {per_year:often}.
  simulate-a-year: Rare faults seldom strike in one run. Estimate what they do in a year.
  year-incident-saved: Incident {number} is now a scenario of its own.

  # Baselines, pytest and the command line ---------------------------------------------------------------

  further-failure: "{label} with seed {seed}: {finding}"
  each-run-once: Each ran once.
  legend-longest-election: The election time is the longest of the run.
  brain-unfenced: unfenced
  brain-fenced: fenced
  no-new-leader: no leader
  scenarios-all: This verdict applies to every scenario.
  scenarios-some: This verdict applies to {count:,} of the {total:,} scenarios.
  scenarios-passed: Nothing unsafe happened in {total:,} scenarios.
  heading-baseline: Means, compared with the baseline
  baseline-identical: These {count:,} runs are identical to those of the baseline.
  baseline-within: No mean is more than {allowed:percent} above that of the baseline.
  baseline-all-seeds: Leave out --seeds to use all {count:,} seeds of the baseline.
  baseline-more-seeds: Save the baseline of the old version with --seeds {count}.
  change-interval: "{low:+.0%} to {high:+.0%}"
  change-within: allowed
  change-better: better
  change-worse: worse
  change-open: undecided

  # Checks of configurations -----------------------------------------------------------------------------

  check-title: "{product}, {members}"
  check-title-guessed: "{product}, {members} (guessed)"
  check-proviso: ", if the guessed values are right"
  check-proviso-one: ", assuming {guess} (a guess)"
  check-guessed: "{figure} (guessed)"
  check-tables-guessed: Some of the following figures rest on guesses for {keys:and}.
  check-other-dcs: >-
    The DCS is {store}, which is not simulated. The same settings were run on etcd v3, and most figures may
    differ.
  check-failover: When the {leader} dies, failover takes {median} ({statistic} {slow}){proviso}.
  check-failover-database: >-
    When the {leader}'s machine dies, writes resume after {median} (RTO; {statistic} {slow}){proviso}.
  check-failover-restart: >-
    When the only replica is killed, it leads again after {median} ({statistic} {slow}){proviso}.
  check-failover-never: >-
    When the {leader}'s machine dies, service does not resume: the outage is {median}{proviso}.
  check-failover-own: The failover among {server}'s own servers takes {median} (p99 {slow}).
  check-failover-unknown: The failover time is unknown without {keys:and}.
  check-survives: The {leader} survives {limits:and}{proviso}.
  check-limit: "{size} of {fault}"
  check-survives-none: Even {size} of {fault} can cost the {leader} its role.
  check-survives-unknown: What the leader survives is unknown without {keys:and}.
  check-demoted: At {size}, it lost its role in {runs} of {total} runs.
  check-with-survives: With {changes:and}, it survives {size}.
  check-loses-lag: A failover to replicas that are {size} behind loses {lost}{proviso}.
  check-loses-partition: A partition of {size} that leaves a client with the {leader} loses {lost}{proviso}.
  check-loses-paused: A Patroni that hangs for {size} while PostgreSQL runs loses {lost}{proviso}.
  check-loses-killed: A {leader} that is killed and restarts after {size} loses {lost}{proviso}.
  check-loses-period: They span {period} (RPO).
  check-with-loses: With {changes:and}, it loses {lost}.
  check-writes: up to {count:confirmed write|confirmed writes}
  check-no-writes: no confirmed write
  check-no-split-brain: "There is no split brain: a stale leader cannot commit without a majority."
  check-guarantee: >-
    A partitioned leader stops before its successor starts, unless pauses, late replies and clock drift add up
    to more than {margin}{proviso}.
  check-guarantee-without-pause: >-
    A partitioned leader stops before its successor starts, unless it is paused, a reply is late or its clock
    is slow{proviso}.
  check-no-guarantee: A single leader is not guaranteed, even without a pause{proviso}.
  check-stale: >-
    A pause of {size} left a stale leader in some runs{proviso}. Only a fencing token makes that harmless.
  check-needs-majority: >-
    A failover needs {quorum} of the {members}, so {spare} may be down, including the failed leader.
  check-needs-three: >-
    There is no failover with {members}, because no majority outlives the leader. It takes three.
  check-needs-ensemble: >-
    A failover needs another client and {quorum} of the {members}, so {spare:server|servers} may be down.
  check-needs-api-server: A failover needs the API server and one of the {members}, so {spare} may be down.
  check-needs-consul: >-
    A failover needs a majority of Consul's servers, and one of Vault's {members} unsealed, so {spare} of
    those may be down.
  check-needs-restart: >-
    There is no standby. If the machine dies, nobody leads until the replica is started on another.
  check-needs-replica: There is no failover, because there is no replica to promote.
  check-needs-more-replicas: Writes do not resume after a failover, because the new master has too few replicas.
  check-needs-sentinels: >-
    A failover needs {quorum} of the {members}, so {spare} may be down. All are assumed to be running, but
    those that no longer exist still count. It also needs a replica that has had its master within ten times
    down-after-milliseconds.
  check-needs-more-sentinels: There is no failover, because {members} cannot reach a quorum of {quorum}.
  check-needs-standby: >-
    A failover needs a majority of the DCS (2 of 3 servers), and one standby within {lag:byte|bytes} of the
    primary, so {spare} of the {members} may be down.
  check-needs-synchronous-standby: >-
    A failover needs a majority of the DCS (2 of 3 servers), and a synchronous standby. No other standby is
    promoted.
  check-why-vault: The old active node does not step down until it hears of its loss.
  check-why-release: >-
    With ReleaseOnCancel, a successor need not wait for the Lease of a stopped leader to expire.
  check-why-session: A guarantee needs a session of at least (max(2 x syncLimit, initLimit) + 3) x tickTime.
  check-why-empty: Unless it is replaced first, it returns without any data, and the replicas copy that.
  check-why-snapshot: >-
    Unless it is replaced first, it returns with its last snapshot, however old, and the replicas copy that.
  check-why-demoted: >-
    Patroni renews its leader key every {loop_wait} s, and demotes the primary if it cannot within
    retry_timeout ({retry} s), without waiting for the TTL.
  check-replicas: "{count:replica|replicas} of the master (--replicas)"
  check-too-many-heartbeats: >-
    a timeout of over {count:,} heartbeats takes too long to check; write a scenario
  check-too-few-runs: This system has too few runs for that percentile; require {figure}.
  check-set: Set {changes:and}.
  check-then-no-guarantee: With that, a partition can leave a stale leader.
  check-no-solution: None of the settings that were tried meets all requirements.
  check-at-least: at least {size}
  check-under: under {size}
  check-from: from {size}
  check-unlimited: unlimited
  check-not-seen: not seen
  check-recommended: Settings that meet the requirements
  check-closest: Settings that meet only some of the requirements
  check-change: Change since the earlier files
  check-alternative: "Other settings: {name}"
  check-failovers: Failover time ({runs} runs)
  check-limits: Limits
  check-legend-limits: >-
    Each limit held in {runs} runs, so up to 3 % may not. A leader that survives keeps its role, but may not
    serve during the fault.
  check-harms: Outage (RTO) and lost writes (RPO)
  check-legend-harms: >-
    Lost writes are those of the worst run, at {rate} a second; a rarer case can be worse. An outage lasts as
    long as any client cannot write. If a partition leads to a failover, it is the failover time, although one
    client stays with the old {leader}.
  check-chart: Failover time
  check-paste: "To state what the files do not say, add this to {file}:"
  check-counts: Found {elections:election|elections}, {errors:error|errors} and {warnings:warning|warnings}.
  check-skipped: Skipped {count:workload|workloads}.
  check-verdicts: "Requirements: {met} met, {unmet} not met, {unknown} unknown."
  check-undecided-because: See the findings on {titles:and}.
  check-nothing-required: No requirement was checked.
  check-ignored: The project file ignores {count:finding|findings}.

  # The playground ---------------------------------------------------------------------------------------

  store-outside-election: >-
    The store {store} takes no part in the election: any node that believes that it leads writes to it
    directly.
  store-outside-log: >-
    The store {store} is outside the replicated log: any node that believes that it leads writes to it
    directly. A write to the log would need a majority.

  # Lanes and plots --------------------------------------------------------------------------------------

  lanes-contenders: "contenders: {nodes}"
  lanes-servers: "coordination servers: {nodes}"
  lanes-clients: "clients: {nodes}"
  lanes-store: "store: {nodes}"
  lanes-legend: "{roles}. Each leadership has its own colour."
  failover-at: "{cause} at {time}"
  left-out-error: "Left out: {count:,} of {total:run|runs}, which ended with an error."
  left-out-leaderless: "Left out of {quantity}: {count:,} of {total:run|runs}, which never had an effective leader."
  left-out-unchanged: "Left out of {quantity}: {count:,} of {total:run|runs}, which had no such leader change to time."
  left-out-unmeasured: "Left out of {quantity}: {count:,} of {total:run|runs}, which did not measure it."
  left-out-unpaired: "Left out of the row \"{row}\": {count:run|runs} without a value of the same seed to compare with."
  left-out-of-curve: "{curve}: {count:,} of {total:run|runs} left out, which did not measure this"
  cells-average: Each cell also averages over {setting}. To separate its values, filter the table of runs.
  left-out-later: Only the first {count:,} of {total:,} timed leader changes are shown.
  left-out-better: Only the worst of {total:run|runs} is shown.
  lanes-outage: outage
  lanes-partial-outage: partial outage
  lanes-until-the-end: "{outage} until the end"
  lanes-not-recovered: not recovered
  lanes-never-led: never had a leader
  lanes-never-served: the leader never served
  lanes-no-quorum: no quorum
