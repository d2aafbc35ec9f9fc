"""What other tools call the keys and words of a scenario. These names get a hint, and are never accepted."""

import difflib
import re
from collections.abc import Collection
from functools import cache

# Each key or word of the scenario format, and the guesses that mean it. Earlier entries take precedence.
_SYNONYMS = {
    # Faults
    "crash": "kill sigkill die fail pod_kill pod_failure container_kill",
    "stop": "shutdown terminate sigterm",
    "power_off": "poweroff power halt",
    "wipe": "erase empty_disk lose_disk lost_disk disk_loss data_loss lose_state delete_volume amnesia",
    "reset_connections": "reset rst reset_peer",
    "pause": "suspend hang sigstop gc gc_pause hammer_time",
    "restart": "recover",
    "partition": "split netsplit network_partition",
    "isolate": "disconnect blackhole",
    "transfer": "move_leader transfer_leadership",
    "delete_lock": "delete del deleteall delete_key delete_lease delete_znode delete_row remove_lock unlock",
    "degrade": "duplicate reorder bandwidth network netem",
    "disk": "slow_disk disk_slow disk_latency disk_stall slow_fsync io_delay",
    "clock": "skew clock_skew clock_jump clock_offset time_offset",
    "at": "time after start start_at",
    "for": "duration length heal_after resume_after recover_after restart_after restart_delay "
    "down_for downtime",
    "every": "interval period",
    "until": "end to heal_at restart_at resume_at",
    "of": "node nodes target targets selector on groups",
    "factor": "by",
    "step": "offset skew jump",
    "rate": "drift",
    # Blocks
    "schema": "version",
    "duration": "time time_limit length",
    "faults": "nemesis failures events chaos",
    "expect": "assert assertions checks expectations",
    "warm_up": "warmup ramp_up",
    "protocol": "algorithm",
    "start": "start_time started_at begin",
    "names": "node_names hostnames hosts aliases",
    "machines": "colocated placement",
    # Settings
    "servers": "members cluster_size ensemble ensemble_size database db zk zookeeper etcd",
    "nodes": "members cluster_size servers replicas size node_count candidates contenders",
    "ttl": "lease lease_duration lease_ttl lease_time",
    "timeout": "ttl election_timeout session_timeout lease_duration",
    "heartbeat_interval": "heartbeat",
    "renew_interval": "renew renewal renew_every heartbeat heartbeat_interval",
    "interval": "every period",
    "length": "for duration",
    "fenced": "fencing fence fencing_token fencing_tokens",
    "latency": "delay network_delay network_latency",
    "loss": "packet_loss drop drop_rate loss_rate",
    "fsync": "latency delay fsync_latency",
    "bandwidth": "rate",
    "drift": "clock_drift",
    "offset": "skew clock_skew clock_offset",
    "sd": "stddev std stdev sigma jitter",
    "minimum": "min",
    "median": "p50",
    # Selectors
    "leader": "primary primaries master the_leader new_leader current_leader",
    "a follower": "follower random_follower non_leader replica standby",
    "random": "any one random_node",
    "a contender": "contender",
    "a server": "server",
    "a client": "client",
    "others": "rest the_others the_other_nodes",
    "all": "everyone all_nodes",
    # Metrics
    "split_brain_time": "split_brain",
    "failover_time": "failover recovery_time",
    "leader_changes": "elections failovers",
    "availability": "uptime min_availability",
    "lost_writes": "data_loss",
    "rejected_writes": "refused_writes writes_refused",
    "accepted_writes": "writes_accepted",
    # Anomalies, as reports name them
    "jobs_run_twice": "duplicate_jobs",
    "jobs_missed": "missed_jobs",
    "early_starts": "early_jobs",
    "late_starts": "late_jobs",
    "updates_overwritten": "overwritten_updates",
    "two_in_critical_section": "overlaps_in_the_critical_section",
    "missed_notifications": "long_waits_for_the_lock",
    "duplicate_numbers": "reused_configuration_numbers",
    "older_after_newer": "configurations_out_of_order",
    "admitted_over_limit": "requests_over_the_limit",
    "refused_below_limit": "requests_refused_below_the_limit",
}
_TYPO_SIMILARITY = 0.75
"""Less similar words are different words, such as `every` and `retry`."""


def find_synonyms(word: str) -> list[str]:
    """Return the keys and words of the scenario format that `word` is a synonym of, the likeliest first."""
    return list(_index_synonyms().get(word, ()))


@cache
def _index_synonyms() -> dict[str, list[str]]:
    meanings: dict[str, list[str]] = {}
    for name, guesses in _SYNONYMS.items():
        for guess in guesses.split():
            meanings.setdefault(guess, []).append(name)
    return meanings


def find_meant(word: str, known: Collection[str]) -> str:
    """Return the one of `known` that a word means, or else that it misspells; "" if there is none.

    >>> find_meant("pod-kill", ["crash"]), find_meant("puase", ["pause"]), find_meant("every", ["retry"])
    ('crash', 'pause', '')
    """
    plain = re.sub(r"[- ]|(?<=[a-z])(?=[A-Z])", "_", word).lower().removesuffix("_ms")
    synonyms = find_synonyms(plain)
    matches = [name for name in (word, plain, *synonyms, f"{plain}s") if name in known]
    if not matches and not synonyms:  # a word that has a meaning is not a typo
        # A prefix or another word can reverse the meaning, as in `unavailability` and `non-leader`.
        alike = [name for name in known if name[:1] == plain[:1] and abs(len(name) - len(plain)) <= 2]
        swapped = [name for name in alike if sorted(name) == sorted(plain)]
        matches = swapped or difflib.get_close_matches(plain, alike, n=1, cutoff=_TYPO_SIMILARITY)
    return matches[0] if matches else ""
