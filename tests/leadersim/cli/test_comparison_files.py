"""The page and the picture that `compare --out` writes."""

import re
from base64 import b64decode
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


def test_the_plot_has_a_title_in_its_own_file_but_not_on_the_page(tmp_path: Path) -> None:
    page = tmp_path / "page.html"
    plot = tmp_path / "plot.svg"
    assert status([*COMPARE, "--set", "title=Zebra", "-o", str(page), "-o", str(plot)]) == 0
    embedded = re.findall(r"image/svg\+xml;base64,([\w+/=]+)", page.read_text("utf-8"))
    (table,) = [svg for svg in map(b64decode, embedded) if b"Each dot is a run" in svg]

    assert b">Zebra<" in plot.read_bytes()
    assert re.search(rb'<g id="title">\s*<text[^>]*>Zebra<', table)
    assert b"[id=title] {display: none}" in table
    assert b"display: none" not in plot.read_bytes()
