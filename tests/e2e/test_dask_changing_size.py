"""Dask clusters that gain or lose workers, on the loopback interface."""

from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

import pytest

from leadersim._sweep import pool_choice, pools
from leadersim.errors import SweepLost

pytestmark = pytest.mark.slow


def start_cluster(workers: int) -> Any:
    from distributed import LocalCluster

    return LocalCluster(
        n_workers=workers, threads_per_worker=1, protocol="tcp://", host="127.0.0.1",
        dashboard_address=None,
    )  # fmt: skip


def test_an_adaptive_cluster_may_start_without_workers() -> None:
    with start_cluster(0) as cluster:
        cluster.adapt(minimum=0, maximum=1, interval="100ms")
        with pool_choice.pool_for(cluster.scheduler_address, None) as pool:
            assert list(pool.map(abs, [-1])) == [1]


def test_a_call_that_dask_gives_up_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:
    from distributed import KilledWorker

    losses = 0

    def call(function: Callable[[int], object], argument: int) -> Future[object]:
        nonlocal losses
        future: Future[object] = Future()
        losses -= 1
        if losses >= 0:
            future.set_exception(KilledWorker("task", worker, 3))
        else:
            future.set_result(function(argument))
        return future

    with start_cluster(1) as cluster, pool_choice.pool_for(cluster.scheduler_address, None) as pool:
        (worker,) = cluster.scheduler.workers.values()
        monkeypatch.setattr(pool, "call", call)
        losses = pools.RETRIES
        assert list(pool.map(abs, [-1])) == [1]
        losses = pools.RETRIES + 1
        with pytest.raises(SweepLost):
            list(pool.map(abs, [-1]))
