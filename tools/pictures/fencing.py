"""An animation of one run in real time: a partition, split brain, and a store that checks fencing tokens."""

import leadersim
from analysis.render.lanes import list_fault_occurrences
from protocols.api import SECOND
from sim.trace.records import WriteReachedStore
from tools.pictures.svg import HERE, render


def draw() -> str:
    """Simulate fencing.yaml, and return the animation as SVG."""
    run = leadersim.run(HERE / "fencing.yaml", trace="summary")
    if any(check.outcome != "ok" for check in run.verdict.checks if check.kind != "harm"):
        raise RuntimeError(f"the run no longer shows what the captions say:\n{run}")
    old, new = run.leaderships.itertuples()
    (partition,) = list_fault_occurrences(run.records)
    (split,) = run.split_brain.itertuples()
    return render(
        "fencing",
        old=old,
        new=new,
        split=split,
        cut_s=partition.from_ns / SECOND,
        healed_s=partition.to_ns / SECOND,
        end_s=run.metrics.facts.duration_ns // SECOND,
        writes=[record for record in (*run.records, *run.details) if isinstance(record, WriteReachedStore)],
    )
