"""The page and the picture that `compare --out` writes."""

from pathlib import Path
from unittest.mock import patch

import pytest

from leadersim._cli import status
from sim.cluster.cluster import Cluster

pytestmark = pytest.mark.slow
COMPARE = ["compare", "crashed-leader", "--protocol", "raft,lease", "--seeds", "1", "--jobs", "1"]


def count_simulations(*options: str) -> float:
    """Compare two protocols with one seed, and return how often each was simulated at its own phase."""
    with (
        patch("leadersim._run.single.try_another_phase"),
        patch.object(Cluster, "begin", autospec=True, side_effect=Cluster.begin) as begin,
    ):
        assert status([*COMPARE, *options]) == 0
    return begin.call_count / 2


@pytest.mark.parametrize("setting", ["duration=600s", "warm_up=600s"])
def test_a_long_run_is_shown_from_an_excerpt(setting: str, tmp_path: Path) -> None:
    """Its full trace might not fit in memory."""
    assert count_simulations("--set", setting, "-o", str(tmp_path / "page.html")) == 1 + 2


def test_the_plot_and_the_page_have_the_title(tmp_path: Path) -> None:
    page = tmp_path / "page.html"
    plot = tmp_path / "plot.svg"
    assert status([*COMPARE, "--set", "title=Zebra", "-o", str(page), "-o", str(plot)]) == 0

    assert b">Zebra<" in plot.read_bytes()
    assert "<h1>Zebra</h1>" in page.read_text("utf-8")
