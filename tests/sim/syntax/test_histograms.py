"""Histograms as latencies: written in the scenario, or read from Prometheus' text format."""

from pathlib import Path
from typing import Any

import pytest

from leadersim._run.loading import from_dict, load
from protocols.api import MS, SECOND
from sim.errors import ScenarioError
from sim.rng.distributions import Histogram, get_for_node
from sim.rng.sampling import quantiles
from sim.scenario import Scenario
from sim.syntax import histograms

FSYNC = histograms.ETCD_FSYNC
METRICS = f"""\
$ curl -s localhost:2379/metrics
# TYPE etcd_disk_backend_commit_duration_seconds histogram
etcd_disk_backend_commit_duration_seconds_bucket{{le="0.016"}} 10
etcd_disk_backend_commit_duration_seconds_bucket{{le="+Inf"}} 10
100  152k    0  152k --:--:--{FSYNC}_bucket{{le="0.002"}} 1.5e+06
{FSYNC}_bucket{{le="+Inf"}} 2e+06
{FSYNC}_bucket{{le="1.024"}} 1.999997e+06
{FSYNC}_count 2e+06
"""


def written(value: Any) -> Scenario:
    return from_dict({"duration": "1s", "protocol": "raft", "disk": {"fsync": {"histogram": value}}})


def scraped(folder: Path, text: str, block: str = "disk: {fsync: {histogram: metrics.txt}}") -> Scenario:
    (folder / "metrics.txt").write_text(text, "utf-8")
    (folder / "a.yaml").write_text(f"duration: 1s\nprotocol: raft\n{block}\n", "utf-8")
    return load(folder / "a.yaml", trusted=False)


def test_a_tail_of_six_in_a_million_is_drawn_as_often() -> None:
    """117 of 18.8 million fsyncs took over 1 s. Empty buckets get no draw, also at the end."""
    buckets = {"1ms": 0, "2ms": 18_799_883, "1s": 18_799_883, "2s": 18_800_000, "4s": 18_800_000}
    tail = 117 / 18.8e6
    points = [0, 0.5, 1 - 1.01 * tail, 1 - 0.99 * tail, 1 - tail / 2, 1 - 1e-12]

    assert quantiles(get_for_node(written({"buckets": buckets}).disk.fsync, "n1"), points) == pytest.approx(
        [MS, 1.5 * MS, 2 * MS, 1.01 * SECOND, 1.5 * SECOND, 2 * SECOND], rel=1e-3
    )


def test_the_fsync_metric_is_found_in_a_pasted_file(tmp_path: Path) -> None:
    """What lies beyond the last bound is simulated as that bound, and the run says so."""
    loaded = scraped(tmp_path, METRICS)

    assert loaded.disk.fsync == Histogram(
        (0, 2 * MS, 1024 * MS, 1024 * MS), (0, 1_500_000, 1_999_997, 2_000_000)
    )
    assert ["3 of the histogram's 2,000,000 observations exceed" in line for line in loaded.notices] == [True]
    assert from_dict(loaded.as_dict()).disk.fsync == loaded.disk.fsync
    assert written(histograms.write(loaded.disk.fsync)["histogram"]).disk.fsync == loaded.disk.fsync


def test_a_maximum_bounds_the_last_bucket() -> None:
    """With a maximum, the last bucket needs no notice."""
    loaded = written({"buckets": {"1s": 1, "+Inf": 2}, "maximum": "9s"})

    assert loaded.disk.fsync == Histogram((0, SECOND, 9 * SECOND), (0, 1, 2))
    assert loaded.notices == ()


def test_the_series_of_several_servers_are_added_up(tmp_path: Path) -> None:
    """The series are added as by `sum by (le)` in Prometheus."""
    series = (f'x_seconds_bucket{{pod="{pod}",le="{le}"}} 5' for pod in "ab" for le in ("1", "+Inf"))
    loaded = scraped(tmp_path, "\n".join(series))

    assert loaded.disk.fsync == Histogram((0, SECOND), (0, 10))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("password: secret", "has no histogram"),
        ('x_seconds_bucket{le="1"} 5', "its tail may be cut off"),
        ('x_seconds_bucket{le="1"} 0\nx_seconds_bucket{le="+Inf"} 0', "without observations"),
        ('x_seconds_bucket{le="1"} 5\nx_seconds_bucket{le="+Inf"} 4', "expected cumulative counts"),
        ('x_seconds_bucket{le="1"} NaN\nx_seconds_bucket{le="+Inf"} 4', "whole numbers"),
        ('x_seconds_bucket{le="secret"} 5', "not in Prometheus' text format"),
        ('x_bytes_bucket{le="+Inf"} 5', "unit of x_bytes is unknown"),
        (f'{histograms.ETCD_ROUND_TRIP}_bucket{{le="+Inf"}} 5', "smoothed averages"),
    ],
)
def test_a_file_that_would_mislead_is_refused(tmp_path: Path, text: str, complaint: str) -> None:
    """The error does not quote the file."""
    with pytest.raises(ScenarioError, match=complaint) as caught:
        scraped(tmp_path, text)

    assert "secret" not in str(caught.value)


@pytest.mark.parametrize(
    ("block", "complaint"),
    [
        ("network: {latency: {histogram: metrics.txt}}", "`metric` is needed"),
        ("disk: {fsync: {histogram: ../metrics.txt}}", "only if you trust the scenario"),
        ("clocks: {drift: {histogram: metrics.txt}}", "only latencies and durations"),
    ],
)
def test_the_fsync_metric_is_not_the_default_for_other_quantities(
    tmp_path: Path, block: str, complaint: str
) -> None:
    """The fsync metric is no default for other latencies."""
    with pytest.raises(ScenarioError, match=complaint):
        scraped(tmp_path, METRICS, block)
