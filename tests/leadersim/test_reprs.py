"""What a notebook shows for the bare name of a part of a result."""

import leadersim
from tests.support.synthetic_summaries import failover, ten_seconds


def test_metrics_show_their_main_values_and_mark_lower_bounds() -> None:
    """The leader crashes at 4 s of 10 s, and has no successor."""
    metrics = ten_seconds(*failover(None)).metrics
    shown = dict(line.split(maxsplit=1) for line in repr(metrics).splitlines())

    assert (shown["election_time"], shown["downtime"], shown["outages"]) == ("> 6 s", "6 s", "1")
    assert "stale_writes" not in shown  # there was no store
    assert "latency.p99" in metrics._ipython_key_completions_()


def test_a_verdict_names_the_checks_that_are_not_ok() -> None:
    failed = leadersim.examples.split_brain().verdict

    assert repr(ten_seconds().verdict) == "<Verdict: pass>"
    assert repr(failed).startswith("<Verdict: fail (split_brain_incidents failed, stale_writes failed")
