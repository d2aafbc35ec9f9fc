"""Recompute the election time, the split-brain incidents and the availability of a saved run with pandas.

    leadersim run partitioned-leader --out my-run
    python recompute.py my-run

Copy this file, and change it to try a definition of your own. It uses only `Result.timeline`, the DataFrame
from which leadersim calculates these metrics. Each of its rows is an interval in which nothing that the
columns show has changed. All times are in seconds.
"""

import sys

import pandas as pd

import leadersim


def compute_elections(timeline: pd.DataFrame) -> pd.DataFrame:
    """Return one row per failure or handover of a leader, with the time until its successor was elected.

    The metric `election_time` is the longest of these times.
    """
    # The column `change` numbers the leader changes, and so pairs each start with its election.
    is_start = timeline["event"].isin(["leader failed", "handover began"])
    failed_at = timeline[is_start].set_index("change")["start"]
    elected_at = timeline[timeline["event"] == "successor elected"].set_index("change")["start"]
    elections = pd.DataFrame({"failed_at": failed_at, "elected_at": elected_at})

    # If the run ended first, we only know that the election took at least until then: its time is censored.
    # Dropping it would make a protocol that never recovers look fast.
    end_of_run = timeline["end"].max()
    elections["censored"] = elections["elected_at"].isna()
    elections["election_time"] = elections["elected_at"].fillna(end_of_run) - elections["failed_at"]
    return elections


def compute_split_brain(timeline: pd.DataFrame) -> pd.DataFrame:
    """Return one row per split-brain incident, with its start, end and length.

    The metric `split_brain_incidents` counts them, and `split_brain_time` is the sum of their lengths.
    """
    # Consecutive rows with split brain are one incident, so we number the rows at which one begins.
    is_split = timeline["split_brain"]
    begins = is_split & ~is_split.shift(fill_value=False)
    rows = timeline.assign(incident=begins.cumsum())[is_split]
    incidents = rows.groupby("incident").agg(start=("start", "min"), end=("end", "max"))

    # A leader that resumes from a pause and steps down at once can still have begun a write. Such an instant
    # counts as one nanosecond, so that a total of 0 always means that there was no split brain.
    incidents["length"] = (incidents["end"] - incidents["start"]).clip(lower=1e-9)
    return incidents


def compute_availability(timeline: pd.DataFrame) -> float | None:
    """Return the fraction of the clients that were served, averaged over time, or None without any time."""
    # The start of the cluster is not measured, and neither is an extension of the run beyond its duration.
    period = timeline[timeline["in_period"]]
    if period.empty:
        return None
    served_time = (period["served"] * period["length"]).sum()
    return float(served_time / period["length"].sum())


def main(directory: str) -> None:
    """Print the three results of the run that is saved in a directory."""
    result = leadersim.read(directory)
    if not isinstance(result, leadersim.Result):
        sys.exit(f"{directory} holds several runs. Save a single run, without --seeds.")
    timeline = result.timeline

    for title, table in (
        ("Elections after a failure or a handover", compute_elections(timeline)),
        ("Split-brain incidents", compute_split_brain(timeline)),
    ):
        print(f"{title}: {len(table)}")
        if not table.empty:
            print(table.to_string(index=False))
        print()
    print("Availability:", compute_availability(timeline))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python recompute.py DIRECTORY")
    main(sys.argv[1])
