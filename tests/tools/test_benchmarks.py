"""The benchmark of growth must be able to fail. It counts function calls, so this test times nothing."""

from functools import partial

import pytest

from tools.benchmarks.cases import make_cluster, measure_growth

ONE_CRASH = {"at": "2s", "crash": "leader"}
LOSS_ON_EVERY_LINK = {"at": "2s", "degrade": {"loss": "1%"}, "for": "5s"}


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "is_quadratic"), [(ONE_CRASH, False), (LOSS_ON_EVERY_LINK, True)])
def test_the_growth_check_rejects_work_that_grows_with_the_square_of_the_nodes(
    fault: dict[str, object], is_quadratic: bool
) -> None:
    """The baseline is the most generous one that a real case has."""
    calls, _ = measure_growth("nodes", partial(make_cluster, "raft", fault), size=100, baseline=1.38)
    assert calls.missed == is_quadratic
