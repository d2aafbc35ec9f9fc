# For each notebook: phrases of its prose, and for each a Python expression that is true after the last cell has run.
# The bounds are what the wording allows. If a model changes and a claim fails, correct the notebook and the claim.
1-which-protocol:
  each of six faults: election.shape == (6, 3)
  The lease and ZooKeeper need a little less than one timeout: >-
    (share := timeouts.configurations.pivot_table("election_time", "timeout", "protocol").div([2, 4, 8], axis=0))
    [["lease", "zookeeper"]].stack().between(2 / 3, 1).all()
  Raft needs more than one: share.raft.between(1, 2).all()
  rejected writes of both the lease and ZooKeeper: set(late.protocol) == {"lease", "zookeeper"}
  Raft's own log needs no fencing: >-
    result.runs.query("protocol == 'raft'")[["split_brain_time", "lost_writes"]].eq(0).all(axis=None)
  accepts stale writes from all three: stale[three].gt(0).all()
  CheckQuorum is often too late: overlap.split_brain_runs["CheckQuorum"] >= 4
  in time in every run, at the price of more downtime: >-
    overlap.split_brain_runs["leader lease"] == 0 and overlap.downtime.idxmax() == "leader lease"
  allows for a drift of 0.1%, and has split brain at 10%: >-
    (split := drift.configurations.pivot_table("split_brain_runs", "drift", "protocol")).lease[0.1] > split.lease[0] == 0
    and leadersim.load("partitioned-leader", protocol="lease").protocol.parameters.rate_bound == 0.001
  none at 10%, but has some at 30%: split.zookeeper[0.3] > split.zookeeper[0.1] == 0
  has none at any drift: split.raft.eq(0).all()
  nearly as long as its database is down: 16 < downtime.lease < 20
  Raft and ZooKeeper carry on: downtime[["raft", "zookeeper"]].lt(8).all()

2-first-run:
  0.22 s after the crash, and 0.31 s after the partition: >-
    failovers.set_index("cause").answer_time.round(2).to_dict() == {"crash": 0.22, "partition": 0.31}
  Most of that time was spent waiting: >-
    leadersim.failover_phases(result).eval("detection_time + failed_rounds_time").gt(failovers.answer_time / 2).all()
  mainly because the fault was detected later, and the clients were slower: >-
    set(leadersim.failover_phases(result).loc[:, "detection_time":"client_discovery_time"].diff().iloc[1].nlargest(2).index)
    == {"detection_time", "client_discovery_time"}
  its first round of voting elected nobody: result.leaderships.term.diff()[1:].tolist() == [1, 2]
  until the partition healed, 1.7 s after its successor was elected: >-
    round(result.leaderships.end[1], 1) == 8 and round(result.metrics["stale_leader_time"], 1) == 1.7
  a stale leader but not split brain: result.split_brain.empty
  Each fault cost one election and one outage: failovers.cause.tolist() == result.outages.cause.tolist() == ["crash", "partition"]
  add up to 0.5 s, which is an availability of 95%: >-
    round(result.outages.length.sum(), 1) == 0.5 and round(result.metrics["availability"], 2) == 0.95

3-how-long:
  the fastest, with a median of 0.17 s: times["50%"].idxmin() == "150ms..300ms" and round(times["50%"].min(), 2) == 0.17
  The narrow range detects the crash sooner: >-
    (phases := sweep.leader_changes.groupby(timeout).mean(numeric_only=True))
    .detection_time.idxmin() == "150ms..155ms"
  split the vote: phases.failed_rounds_time["150ms..155ms"] > 0.15
  its slowest election took more than 2 s: times["max"]["150ms..155ms"] > 2
  over 90% of its time on detecting: (phases.detection_time / times["mean"])["500ms..1s"] > 0.9
  5 ms of randomness gives a long tail, and with 50 ms no election took more than 513 ms: >-
    paper.runs.groupby(timeout).election_time.max().gt(0.513).tolist() == [True, False]
  The median for 5 ms is 0.16 s here: >-
    round((narrow := paper.runs.groupby(timeout).get_group("150ms..155ms").election_time.dropna()).median(), 2) == 0.16
  About half of the elections need a second round: 0.4 < narrow.gt(0.2).mean() < 0.6

4-split-brain:
  for 2.9 s after it was replaced: all(round(each.metrics["stale_leader_time"], 1) == 2.9 for each in (log, store))
  With the Raft log that is harmless: log.split_brain.empty and not log.violations
  accepts 58 stale writes: store.metrics["stale_writes"] == 58
  a pause that outlasts the lease causes one stale write: >-
    stale.loc[[6, 8], False].round().eq(1).all()
  harmless only because the lease survives it: pauses.runs.query("faults_0_for == 2").leader_changes.eq(0).all()
  A 4 s pause is sometimes enough: 0 < stale.loc[4, False] < 1
  With fencing there are no stale writes: stale[True].eq(0).all()
  writes once more when it wakes: >-
    incident.metrics["stale_writes"] == 1 and incident.leaderships.start[1] < incident.anomalies.time[0]
    and abs(incident.anomalies.time[0] - incident.leaderships.end[0]) < 0.1
  Within the bound of 1% there is no overlap: >-
    (overlap := clocks.configurations.set_index("drift").split_brain_time_max)[0.01] == 0 and overlap.iloc[1:].gt(0).all()
  for about 2.5 s at a drift of 25%: abs(overlap[0.25] - 2.5) < 0.1

5-choosing-timeouts:
  The shortest timeout is the fastest at 1 ms and 15 ms: >-
    (means := grid.runs.pivot_table("failover_time", "timeout", "latency"))
    .idxmin()[[0.001, 0.015]].eq(0.05).all()
  in most runs no leader lasts long enough to commit anything: >-
    (cell := grid.runs.groupby(["timeout", "latency"]).get_group((0.05, 0.04)))
    .availability.median() == 0
  most of its failovers never ended: cell["failover_time_at_least"].notna().mean() > 0.5
  150 ms is the best of the three: means[0.04].idxmin() == 0.15
  each of the five stalls replaces a healthy leader. The longer timeouts tolerate them all: changes.leader_changes.tolist() == [5, 0, 0]

6-your-own-protocol:
  n2 takes over when n1 is killed, and gives way when n1 returns: >-
    after_crash.leaderships.node.tolist() == ["n1", "n2", "n1"] and after_crash.verdict.status == "pass"
  Each side elects its own lowest node: sorted(after_split.leaderships.node) == ["n1", "n2", "n3"]
  violates the invariant `election_safety`: after_split.violations[0].property == "election_safety"
  both lead in term 1: sorted(after_mute.leaderships[["node", "term"]].values.tolist()) == [["n1", 1], ["n2", 1]]
  Only the version with votes never had two leaders in one term: unsafe.index[unsafe.sum(axis=1) == 0].tolist() == ["voted"]
  The crash alone would have revealed neither bug: unsafe.crash.eq(0).all()
  for up to 48 ms when the one-way link heals: >-
    round(overlap.mute["voted"], 3) == 0.048 and leadersim.run(mute, protocol="voted").split_brain.start.min() >= 2

7-a-year:
  The short freeze is downtime, but the leader keeps its lease: once.loc["short-freeze"].round().tolist() == [0, 10, 0, 0]
  which is 10 s of split brain: round(once.split_brain_time["long-freeze"]) == 10
  about two minutes of downtime and 20 s of split brain: >-
    105 < year.downtime.sum() < 135 and round(year.split_brain_time.sum()) == 20
  The short freezes cause the most downtime, and the long ones all of the split brain: >-
    year.downtime.idxmax() == "short-freeze" and year.query("split_brain_time > 0").index.tolist() == ["long-freeze"]
  halves the split brain and the stale writes: >-
    (totals[settings[0]] / totals["as it is"])[figures[1:]].round(1).tolist() == [1, 0.5, 0.5]
  It also adds about 50% to the downtime: >-
    (totals[settings[1]] / totals["as it is"])[figures[1:]].round(1).tolist() == [1.5, 0, 0]
  Fencing leaves the split brain as it is, but prevents all stale writes: >-
    (totals[settings[2]] / totals["as it is"])[figures[1:]].round(1).tolist() == [1, 1, 0]

8-your-own-service:
  Both write for 18 s: round(result.metrics["split_brain_time"]) == 18 and result.metrics["stale_writes"] > 0
  redis-py raises `LockNotOwnedError`: >-
    any("LockNotOwnedError" in each.fields["message"] for each in result.summary.findings if each.code == "program-exited")
  no split brain in this partition, and there are no stale writes: >-
    means.loc["careful_service:SPEC", ["split_brain_time", "stale_writes"]].eq(0).all()
  about 2 s without a leader: round(means.downtime["careful_service:SPEC"]) == 2

9-lost-writes:
  promote a replica after 6 s: round(result.leaderships.start[1] - 10) == 6
  for about 10 s after the partition has healed: 9 < result.leaderships.end[0] - 18 < 11
  188 confirmed writes, those of almost 19 s: result.metrics["lost_writes"] == 188 and 18.5 < result.metrics["lost_write_period"] < 19
  Asking the sentinels halves the loss: 0.4 < means.lost_writes["ask-sentinels"] / means.lost_writes["plain"] < 0.6
  limits it to the writes of about 3 s: round(means.lost_writes["min-replicas"] / 10) == 3
  Only `WAIT` loses nothing here: means.query("lost_writes == 0").index.tolist() == ["wait"]
  Both of these turn lost writes into downtime: means.query("downtime > 1").index.tolist() == ["min-replicas", "wait"]
  no write confirmed for the 8 s of the partition: round(means.downtime["wait"]) == 8
