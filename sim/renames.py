"""The scenario keys, metrics, protocols, presets and Python arguments whose names changed since version 1.

The loader uses this table to upgrade a scenario that declares `schema: 1`. Everywhere else an old name is an
error, and the table supplies the new name for the message.
"""

from __future__ import annotations

RENAMED: dict[str, dict[str, str]] = {
    "key": {
        "about": "description",
        "bound": "client_timeout",
        "converge": "liveness",
        "grants": "must_tolerate",
        "reach": "preconditions",
    },
    "metric": {
        "two_leaders": "split_brain_time",
        "detail.damage": "detail.anomalies",
        "detail.elections.unfinished": "not_recovered",
        "detail.elections.not_recovered": "not_recovered",
        "detail.overlaps.total": "stale_leader_time",
        "detail.overlaps": "detail.stale_leaders",
        "detail.outages.system": "detail.gaps.effective",
        "detail.outages.leadership": "detail.gaps.claimed",
        "detail.outages": "detail.gaps",
    },
    "protocol": {"etcd": "etcd-election", "zookeeper": "zookeeper-election"},
    "preset": {"kubernetes": "kube-controller-manager", "kubernetes-defaults": "kube-controller-manager"},
    "argument": {"worlds": "cases", "within": "relative_error", "most": "max_incidents", "path": "scenario"},
}
"""Old name -> new name, for each kind of name. The entry of a metric also covers the metrics below it."""


def current_name(kind: str, name: str) -> str:
    """Return the schema 2 name of a key, metric or protocol; `name` itself if it did not change.

    >>> current_name("metric", "detail.damage.jobs_run_twice"), current_name("key", "faults")
    ('detail.anomalies.jobs_run_twice', 'faults')
    """
    for old, new in RENAMED[kind].items():
        if name == old or (kind == "metric" and name.startswith(f"{old}.")):
            return new + name.removeprefix(old)
    return name


def rename_hint(kind: str, name: str) -> str:
    """Return the end of an error message that gives the new name; "" if `name` is not an old name."""
    new = current_name(kind, name)
    return "" if new == name else f"; it was renamed to '{new}'"
