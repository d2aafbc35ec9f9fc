"""The plot of the year. A lease is down while its server is, so the lengths of the bars are known."""

import pytest
from matplotlib.patches import Rectangle

import leadersim
from analysis import plots
from analysis.plots.style import figure_of
from tests.support.figures import find_defects, list_drawn_texts

HOUR_S = 3600


def outage(name, occurs, lasts):
    faults = [{"at": "2s..3s", "power_off": "s1", "for": "10s"}]
    protocol = {"name": "lease", "nodes": 2}
    return {
        "name": name,
        "duration": "20s",
        "protocol": protocol,
        "faults": faults,
        "occurs": occurs,
        "lasts": lasts,
    }


@pytest.fixture(scope="module")
def sweep():
    """Return two designs. The faults are too short for the second one's timeout, and a share is limited."""
    scenarios = [outage("short", "4/year", "1h"), outage("long", "1/year", "10h")]
    return leadersim.sweep(
        scenarios, seeds=2, vary={"timeout": ["2s", "6s"]}, overrides={"expect.availability": ">= 1%"}, jobs=1
    )


def read_texts(ax):
    return [" ".join(text.get_text().split()) for text in list_drawn_texts(figure_of(ax))]


def test_a_bar_is_divided_by_cause_in_seconds(sweep) -> None:
    ax = plots.year(sweep)
    first_row = [bar for bar in ax.patches if isinstance(bar, Rectangle) and bar.get_y() < 0]
    legend = ax.get_legend()

    assert [bar.get_x() / HOUR_S for bar in first_row] == pytest.approx([0, 4], abs=0.01)
    assert [bar.get_width() / HOUR_S for bar in first_row] == pytest.approx([4, 10], abs=0.01)
    assert [text.get_text() for text in legend.get_texts()] == ["short", "long"]
    assert [each.get_facecolor() for each in legend.get_patches()] == [
        bar.get_facecolor() for bar in first_row
    ]
    assert find_defects(figure_of(ax)) == []


def test_the_upper_axis_shows_the_availability_of_each_downtime(sweep) -> None:
    ax = plots.year(sweep)
    figure_of(ax).draw_without_rendering()
    (above,) = ax.child_axes

    assert above.transData.transform((0.999, 0))[0] == pytest.approx(
        ax.transData.transform((8.76 * HOUR_S, 0))[0]
    )


def test_an_unknown_year_says_why_and_has_no_confidence_limit(sweep) -> None:
    ax = plots.year(sweep)
    known, unknown, _ = filter(None, (text.get_text() for text in ax.texts))

    assert "≤" in known
    assert unknown.startswith("unknown, >")
    assert "≤" not in unknown
    assert all(gap in " ".join(read_texts(ax)) for gap in sweep.year.gaps[1].split("; "))


def test_a_design_with_two_leaders_does_not_look_like_a_winner() -> None:
    faults = [{"at": "1s", "isolate": "leader", "for": "3s"}]
    scenario = {"duration": "8s", "protocol": "bully", "faults": faults, "occurs": "1/year"}
    ax = plots.year(leadersim.sweep(scenario, seeds=1, overrides=["timeout=500ms"], jobs=1))

    assert any(text.endswith("with split brain FAILED") for text in read_texts(ax))


@pytest.mark.slow
def test_the_page_has_the_causes_and_no_availability_of_single_runs(sweep) -> None:
    assert ">Downtime by cause</h2>" in leadersim.report(sweep)
    assert not [text for text in read_texts(plots.comparison(sweep, x="scenario")) if text.endswith("%")]
