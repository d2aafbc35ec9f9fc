"""Every plot takes any numeric column and any varied name, and its curves keep their meaning."""

from typing import Any

import pytest
from matplotlib.colors import to_hex

import leadersim
from analysis.confidence import bound_unseen
from analysis.plots.series import Series, choose_colors, choose_styles
from leadersim import plots
from leadersim._cli import status

CRASH = {
    "duration": "2s",
    "protocol": {"name": "raft", "nodes": 3},
    "faults": [{"at": "0s..1s", "crash": "leader"}],
}
VARY = {"protocol.timeout": ["200ms", "400ms"], "network.latency": ["1ms", "5ms"]}


@pytest.fixture(scope="module")
def sweep() -> leadersim.Sweep:
    protocols = {"_old": "bully", "raft": "raft"}
    return leadersim.compare(
        CRASH, protocols, seeds=2, vary=VARY, jobs=1, measure={"mine": lambda run: -run.seed}
    )


def list_curves(ax: Any) -> dict[str, Any]:
    legend = ax.get_legend() or ax.figure.legends[0]
    texts = [" ".join(text.get_text().split()) for text in legend.get_texts()]
    lines = dict(zip(texts, legend.legend_handles, strict=True))
    return {text: line for text, line in lines.items() if "=" in text or text in ("_old", "raft")}


@pytest.mark.slow
def test_every_numeric_column_is_accepted(sweep: leadersim.Sweep) -> None:
    for column in sweep.runs.select_dtypes("number").columns:
        assert sweep.plot(metric=column).figure.axes
        assert plots.failover_cdf(sweep, column).figure.axes


@pytest.mark.parametrize("column", ["leader_changes", "messages_per_second", "mine"])
def test_a_panel_shows_the_mean_of_a_column(sweep: leadersim.Sweep, column: str) -> None:
    runs = sweep.runs.query("protocol == 'raft' and network_latency == 0.005")

    ax = plots.comparison(sweep, x="protocol_timeout", metric=column)

    (panel,) = [panel for panel in ax.figure.axes if panel.get_title("left") == "latency=5ms"]
    (line,) = [line for line in panel.get_lines() if line.get_label() == "raft"]
    means = runs.groupby("protocol_timeout")[column].mean().tolist()
    assert list(line.get_ydata()) == pytest.approx(means)  # type: ignore[arg-type]
    assert ax.get_ylim()[0] <= min(means)


def test_a_varied_setting_is_named_as_it_was_given(sweep: leadersim.Sweep) -> None:
    cdf = plots.failover_cdf(sweep, "downtime", by="network.latency")
    heat_map = plots.heat_map(sweep, "mine", x="network.latency", y="protocol.timeout")

    assert [label.partition(":")[0] for label in list_curves(cdf)] == ["latency=1ms", "latency=5ms"]
    assert (heat_map.get_xlabel(), heat_map.get_ylabel()) == ("latency", "timeout")
    assert len(plots.failover_phases(sweep, by=["protocol", "network.latency"]).get_yticklabels()) == 4


def test_a_protocol_has_one_colour_and_no_two_curves_look_alike(sweep: leadersim.Sweep) -> None:
    only_raft = sweep.runs.query("protocol == 'raft'")
    colors: dict[str, set[str]] = {"_old": set(), "raft": set()}

    for ax, count in ((sweep.plot(), 2), (plots.failover_cdf(sweep), 8), (plots.failover_cdf(only_raft), 4)):
        curves = list_curves(ax)
        looks = {
            (to_hex(line.get_color()), line.get_linestyle(), line.get_marker()) for line in curves.values()
        }
        assert len(looks) == len(curves) == count
        if {label[:4] for label in curves} == set(colors):  # the curves of a lone protocol have several
            for label, line in curves.items():
                colors[label[:4]].add(to_hex(line.get_color()))

    assert len(colors["_old"]) == len(colors["raft"]) == 1
    assert colors["_old"] != colors["raft"]


def test_many_protocols_and_variants_all_look_different() -> None:
    protocols = ["etcd", "zookeeper", "consul", "raft", "kubernetes", "lease", "bully", "ring", "a", "b", "c"]

    styles = choose_styles([Series(protocol, variant) for protocol in protocols for variant in range(9)])

    assert len({tuple(style.values()) for style in styles}) == len(styles)
    assert choose_colors(protocols) == choose_colors(reversed(protocols))


def test_a_plot_and_the_terminal_bound_an_unseen_outcome_alike(sweep: leadersim.Sweep) -> None:
    # No hit in two runs has a chance of 2.5% if (1 - p) ** 2 = 0.025.
    expected = 1 - 0.025**0.5

    whiskers: Any = sweep.plot(metric="split_brain_probability").collections[0]

    assert whiskers.get_segments()[0][1][1] == pytest.approx(expected)
    assert bound_unseen(2) == pytest.approx(expected)
    assert "hits 84% of all runs" in " ".join(str(sweep).split())


@pytest.mark.slow
def test_runs_that_stop_at_the_election_are_not_called_unrecovered(tmp_path: Any) -> None:
    stopped = leadersim.sweep("raft-figure-16", seeds=5, out=tmp_path / "saved", jobs=1)

    assert status(["report", str(tmp_path / "saved"), "-o", str(tmp_path / "plot.svg")]) == 0

    assert "(n = 5)" in (tmp_path / "plot.svg").read_text()
    for ax in (plots.failover_cdf(stopped), plots.failover_phases(stopped)):
        texts = [text.get_text() for text in (*ax.texts, *ax.get_legend().get_texts())]  # type: ignore[union-attr]
        assert "not recovered" not in " ".join(texts)
