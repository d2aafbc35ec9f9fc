# For each notebook: phrases of its prose, and for each a Python expression that is true after the last cell has run.
# A claim must also hold with other seeds, so try some before you add one.
# The bounds are what the wording allows. If a model changes and a claim fails, correct the notebook and the claim.
1-which-protocol:
  Its six scenarios: downtime.shape == (6, 3)
  The lease and ZooKeeper need about one timeout: >-
    (share := (by_timeout := timeouts.configurations.pivot_table("election_time", "timeout", "protocol")).div([1, 2, 4], axis=0))
    [["lease", "zookeeper"]].stack().between(2 / 3, 1.15).all()
  usually a little less: timeouts.runs.query("protocol != 'raft'").eval("election_time < timeout").mean() > 0.5
  Raft usually needs longer: timeouts.runs.query("protocol == 'raft'").eval("election_time > timeout").mean() > 0.5
  little compared with the timeout: >-
    (election := result.runs.pivot_table("election_time", "scenario", "protocol", "mean"))
    .loc["high-latency"].sub(election.loc["crashed-leader"]).mean() < 4 / 3
  it has almost no downtime: downtime.lease["partitioned-leader"] < 0.3
  a third of the timeout early: 4 / 3 < downtime.zookeeper["partitioned-leader"] < 2
  Raft is down until it has a new leader: >-
    result.runs.query("scenario == 'partitioned-leader' and protocol == 'raft'").eval("downtime >= election_time").all()
  Raft has split brain in most runs: >-
    (overlap := external.configurations.set_index("protocol"))
    .split_brain_runs["CheckQuorum"] > overlap.runs["CheckQuorum"] / 2
  prevents that in every run, at the price of more downtime: >-
    overlap.split_brain_runs["leader lease"] == 0 and overlap.downtime.idxmax() == "leader lease"
  the old leader then steps down too late: >-
    set(result.runs.query("scenario == 'partitioned-with-drift' and split_brain_time > 0").protocol) == {"lease", "zookeeper"}
  allows for a drift of 0.1%, and has split brain at 10%: >-
    (split := drift.runs.pivot_table("split_brain_time", "drift", "protocol")).lease[0.1] > split.lease[0] == 0
    and leadersim.load("partitioned-leader", protocol="lease").protocol.parameters.rate_bound == 0.001
  no split brain at 10%, but does at 40%: split.zookeeper[0.4] > split.zookeeper[0.1] == 0
  it had none even at half speed: result.runs.query("protocol == 'raft'").split_brain_time.eq(0).all()
  fencing rejected the write, with both the lease and ZooKeeper: set(late.protocol) == {"lease", "zookeeper"}
  Raft's own log needs no fencing: >-
    result.runs.query("protocol == 'raft'")[["split_brain_time", "lost_writes"]].eq(0).all(axis=None)
  accepts stale writes from all three: stale[three].gt(0).all()
  the same as in the first scenario: downtime.raft["server-down"] == downtime.raft["crashed-leader"]
  nobody can be elected until the database restarts: election.lease["server-down"] >= 12
  the same node leads again: >-
    result.leader_changes.query("scenario == 'server-down' and protocol == 'zookeeper'").eval("old_leader == new_leader").all()
  the timeout matters more for the election time than the protocol does: by_timeout.loc[4].min() > by_timeout.loc[1].max()

2-first-run:
  within a few tenths of a second: failovers.answer_time.lt(0.6).all()
  Most of each election was spent waiting: >-
    leadersim.failover_phases(result).eval("detection_time + failed_rounds_time").gt(failovers.election_time / 2).all()
  until the partition healed, almost 2 s after its successor was elected: >-
    8 <= result.leaderships.end[1] < 8.1 and 1.5 < result.metrics["stale_leader_time"] < 2
  a stale leader but not split brain: result.split_brain.empty
  Each fault cost one election and one outage: failovers.cause.tolist() == result.outages.cause.tolist() == ["crash", "partition"]
  add up to about half a second, which is an availability of about 95%: >-
    0.3 < result.outages.length.sum() < 0.7 and 0.93 < result.metrics["availability"] < 0.97

3-how-long:
  the fastest on average, at about 0.2 s: times["mean"].idxmin() == "150ms..300ms" and round(times["mean"].min(), 1) == 0.2
  The narrow range detects the crash sooner: >-
    (phases := sweep.leader_changes.groupby(timeout).mean(numeric_only=True))
    .detection_time.idxmin() == "150ms..155ms"
  split the vote: phases.failed_rounds_time["150ms..155ms"] > 0.15
  its slowest elections take several times as long: times["90%"]["150ms..155ms"] > 2.5 * times["90%"]["150ms..300ms"]
  nearly all of its time on detecting: (phases.detection_time / times["mean"])["500ms..1s"] > 0.85
  several times as long as with the usual range: means.simulated.iloc[0] > 3 * means.simulated.iloc[2]
  5 ms is enough to prevent most of that: means.simulated.iloc[1] < means.simulated.iloc[0] / 2
  the means are within a quarter of the paper's: (means.simulated / means.paper - 1).iloc[2:].abs().lt(0.25).all()
  40 runs give only a rough mean: (2 * means.standard_error / means.simulated).iloc[:2].gt(0.15).all()
  adds 3 ms to the election time: slowdown.loc["election_time"].between(2.5, 3.5).all()
  differ from each other by far more: both.runs.election_time.std() > 0.03

4-split-brain:
  for almost 3 s after it was replaced: all(2.5 < each.metrics["stale_leader_time"] < 3 for each in (log, store))
  With the Raft log that is harmless: log.split_brain.empty and not log.violations
  accepts dozens of stale writes: 24 <= store.metrics["stale_writes"] < 100
  a pause that outlasts the lease causes a stale write in most runs: >-
    (stale := pauses.runs.pivot_table("stale_writes", "faults_0_for", "workload_fenced"))
    .loc[[6, 8], False].between(0.5, 1, "right").all()
  harmless only because the lease survives it: pauses.runs.query("faults_0_for == 2").leader_changes.eq(0).all()
  With fencing there are no stale writes: stale[True].eq(0).all()
  writes once more when it resumes: >-
    incident.metrics["stale_writes"] == 1 and incident.leaderships.start[1] < incident.anomalies.time[0]
    and abs(incident.anomalies.time[0] - incident.leaderships.end[0]) < 0.1
  in every cell below the line, and in none on it or above it: >-
    cells.split_brain_runs.gt(0).eq(cells.drift > cells.protocol_rate_bound).all()
  to within 10 ms in every cell: >-
    (cells.split_brain_time - predict_overlap(cells.drift, cells.protocol_rate_bound)).abs().lt(0.01).all()

5-choosing-timeouts:
  The shortest timeout is the fastest at 1 ms and 15 ms: >-
    (means := grid.runs.pivot_table("failover_time", "timeout", "latency"))
    .idxmin()[[0.001, 0.015]].eq(0.05).all()
  in most runs no leader lasts long enough to commit anything: >-
    (cell := grid.runs.groupby(["timeout", "latency"]).get_group((0.05, 0.04)))
    .availability.median() == 0
  most of its failovers never ended: cell["failover_time_at_least"].notna().mean() > 0.5
  150 ms is the best of the three: means[0.04].idxmin() == 0.15
  nearly every stall replaces a healthy leader: changes.leader_changes[0.05] > 4
  The longer timeouts tolerate them all: changes.leader_changes[[0.15, 0.5]].eq(0).all()
  the shortest timeout has the least downtime: changes.downtime.idxmin() == 0.05
  A shorter timeout reduces the downtime of Raft and ZooKeeper: >-
    (down := review.runs.pivot_table("downtime", "timeout", "protocol"))[["raft", "zookeeper"]]
    .diff().dropna().gt(0).all(axis=None)
  down for most of the 15 s whatever its timeout: down["lease"].between(15 - down.index, 17).all()

6-your-own-protocol:
  n2 takes over when n1 is killed, and gives way when n1 returns: >-
    after_crash.leaderships.node.tolist() == ["n1", "n2", "n1"] and after_crash.verdict.status == "pass"
  Each side elects its own lowest node: sorted(after_split.leaderships.node) == ["n1", "n2", "n3"]
  n2 and n3 both lead in term 2: sorted(after_split.leaderships.query("term == 2").node) == ["n2", "n3"]
  violates the invariant `election_safety`: after_split.violations[0].property == "election_safety"
  both lead in term 1: sorted(after_mute.leaderships[["node", "term"]].values.tolist()) == [["n1", 1], ["n2", 1]]
  Only the version with votes never had two leaders in one term: unsafe.index[unsafe.sum(axis=1) == 0].tolist() == ["voted"]
  a crash alone revealed neither of the two bugs: unsafe.crash.eq(0).all()
  for up to one heartbeat interval when the one-way link heals: >-
    0 < overlap.mute["voted"] <= 0.05 and leadersim.run(mute, protocol=VOTED).split_brain.start.min() >= 2
  usually replace a crashed leader sooner than with the fixed timeout: >-
    study.runs.after_crash.notna().all() and figures.median_after_crash.idxmin() == "2 deviations"
  depose a healthy leader once or twice per run: round(figures.needless_per_run["2 deviations"]) in (1, 2)
  that hardly ever happens, but the election is then slower: >-
    figures.needless_per_run["32 deviations"] < 0.1 and figures.median_after_crash.idxmax() == "32 deviations"
  so it can be elected during that lease: not search and "read_lease" in str(search.findings[0])
  This search found no counterexample: bool(no_lease)

7-a-year:
  A lease of 5 s or 8 s meets the target, and one of 30 s does not: sweep.year.target.tolist() == ["meets", "meets", "misses"]
  each deploy costs about one lease: 8 <= runs.query("scenario == 'deploy'").downtime.mean() < 10
  A short lease adds elections: sweep.year.leader_changes[0] > sweep.year.leader_changes[2] >= 700
  Only the longest pauses cause split brain: runs.query("split_brain_time > 0").scenario.str.startswith("gc-pause-p99").all()
  so it rejects those writes: runs.rejected_writes.sum() > 0 and runs.stale_writes.sum() == 0
  The outage lasts about 38 s: abs(common.metrics["downtime"] - 38) < 2
  The other two repairs do not matter: common.leaderships.start.iloc[-1] < 10 + 2 * 20
