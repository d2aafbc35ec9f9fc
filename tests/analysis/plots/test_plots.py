"""Plots: what is drawn where, and how an empty result looks."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from io import BytesIO
from itertools import pairwise
from typing import Any

import numpy as np
import pandas as pd
import pytest
from matplotlib.axes import Axes
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.text import Text

import leadersim
from analysis import plots
from analysis.examples import nothing_happened, split_brain, three_elections
from analysis.formatting import (
    setting_name,
)
from analysis.measures.fault_history import fault_spans
from analysis.plots.style import HUES, figure_of
from analysis.results.sweep import Sweep
from analysis.summary.chunks import Chunk
from leadersim._cli.commands.report import KINDS as NAMES
from leadersim._sweep.crashed_runs import crashed
from sim.errors import UserError


def texts(ax: Axes) -> list[str]:
    """Return every text of the figure that says something."""
    figure = ax.get_figure()
    assert isinstance(figure, Figure)
    return [text.get_text() for text in figure.findobj(Text) if text.get_text()]


def line(ax: Axes) -> tuple[list[Any], list[Any]]:
    """Return x and y of the first line."""
    x, y = (list(coordinates) for coordinates in ax.get_lines()[0].get_data())  # type: ignore[arg-type]
    return x, y


def table(**columns: Any) -> pd.DataFrame:
    """Return eight runs: two protocols, two losses, two seeds."""
    rows = [
        {"scenario": "s", "protocol": protocol, "network_loss": loss, "seed": seed}
        for protocol in ("raft", "zab")
        for loss in ("0%", "5%")
        for seed in (1, 2)
    ]
    return pd.DataFrame(rows).assign(**columns)


def test_lanes_have_the_colour_of_whose_leadership_it_is() -> None:
    """n1 leads in the first colour, n2 in the second, and n2 followed n1 before. A cut is hatched."""
    ax = plots.lanes(split_brain())
    n1, n2 = ({round(bar.get_x(), 2): bar for bar in bars_in_row(ax, node)} for node in ("n1", "n2"))

    assert {"partitioned", "example, raft, seed 1"} <= set(texts(ax))
    assert to_hex(n1[0.15].get_facecolor()) == to_hex(n2[0.16].get_facecolor()) == HUES[0]
    assert to_hex(n2[5.25].get_facecolor()) == HUES[1]
    assert n1[5.0].get_hatch()
    assert not n1[0.15].get_hatch()
    assert ax.get_xlim() == (0, 10)


def find_row(ax: Axes, name: str) -> int:
    return [label.get_text() for label in ax.get_yticklabels()].index(name)


def bars_in_row(ax: Axes, name: str) -> list[Any]:
    y = find_row(ax, name)
    return [bar for (bar,) in ax.containers if bar.get_center()[1] == pytest.approx(y)]


def labels_in_row(ax: Axes, name: str) -> list[Text]:
    """Return the labels of the bars of a row that are shown when it is drawn, from left to right."""
    figure_of(ax).draw_without_rendering()
    y = find_row(ax, name)
    labels = [text for text in ax.texts if text.get_transform() is ax.transData and text.get_visible()]
    return sorted((text for text in labels if text.get_position()[1] == y), key=Text.get_position)


def words_in_row(ax: Axes, name: str) -> list[str]:
    return [label.get_text().strip("←→ ") for label in labels_in_row(ax, name)]


def marks_in_row(ax: Axes, name: str) -> list[float]:
    marks: Any = next(lines for lines in ax.collections if lines.get_label() == name)
    return [start[0] for start, _ in marks.get_segments()]


@pytest.mark.slow
def test_lanes_label_elections_and_outages_with_their_durations() -> None:
    """n2 is elected 0.25 s after the first crash, and serves 30 ms later. Nobody follows it at 25 s."""
    ax = plots.lanes(three_elections())

    assert words_in_row(ax, "leader changes") == ["election 0.25 s", "election > 5.0 s"]
    assert words_in_row(ax, "service") == ["outage 0.28 s", "outage > 5.0 s"]


def run_with_pauses(count: int, *, fenced: bool) -> leadersim.Result:
    """Return a run in which ZooKeeper's leader is replaced during each pause, and then writes once more."""
    faults = [{"at": f"{3 + 10 * number}s", "pause": "leader", "for": "6s"} for number in range(count)]
    workload = {"name": "external-store", "rate": "2/s", "work": "450ms", "fenced": fenced}
    protocol = {"name": "zookeeper", "timeout": "4s"}
    duration = f"{10 * count + 3}s"
    return leadersim.run({"duration": duration, "protocol": protocol, "workload": workload, "faults": faults})


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["stale", "rejected"])
def test_lanes_show_the_rows_of_the_tables(kind: str) -> None:
    """This split brain lasts for only 0.1 s, so its bar needs an outline to be seen."""
    result = run_with_pauses(2, fenced=kind == "rejected")
    ax = plots.lanes(result)
    _, _, *outages = bars_in_row(ax, "service")  # the first two are the background
    incidents = bars_in_row(ax, "split brain")

    for bars, table in ((outages, result.outages), (incidents, result.split_brain)):
        periods = [(bar.get_x(), bar.get_x() + bar.get_width()) for bar in bars]
        np.testing.assert_allclose(periods, table[["start", "end"]])
    assert [bar.get_linewidth() > 0 for bar in incidents] == [True, True]
    assert len(marks_in_row(ax, f"{kind} writes")) == result.metrics[f"{kind}_writes"] != 0


@pytest.mark.slow
def test_lanes_hide_labels_that_have_no_room_until_the_user_zooms_in() -> None:
    ax = plots.lanes(run_with_pauses(13, fenced=True))
    assert words_in_row(ax, "split brain") == []

    ax.set_xlim(40, 70)  # three pauses end at 49 s, 59 s and 69 s
    boxes = [label.get_window_extent() for label in labels_in_row(ax, "split brain")]

    assert len(boxes) >= 2
    assert not any(left.overlaps(right) for left, right in pairwise(boxes))


INCIDENT: dict[str, Any] = {
    "name": "incident",
    "title": "INC-1",
    "start": "23:59:57.5",
    "duration": "5s",
    "protocol": {"name": "raft", "nodes": 3},
    "names": {"n1": "billing-worker-eu-central-1-blue"},
    "faults": [{"at": "23:59:59", "crash": "leader", "description": "power cut"}],
}


def test_the_legend_of_lanes_has_the_colour_of_every_leader() -> None:
    """With only one of the two, the other leader would pass for a follower. Its lines are the thickest."""
    legend: Any = plots.lanes(split_brain()).get_legend()
    lines = legend.findobj(Line2D)
    thickest = max(each.get_linewidth() for each in lines)

    assert [each.get_color() for each in lines if each.get_linewidth() == thickest] == list(HUES[:2])


@pytest.mark.slow
def test_lanes_have_ticks_at_round_times_of_day() -> None:
    """The first whole second is half a second into the run, and the clock passes midnight."""
    for source in (leadersim.run(INCIDENT), leadersim.sweep(INCIDENT, seeds=1, jobs=1)):
        ax = plots.lanes(source)
        ticks = {label.get_position()[0]: label.get_text() for label in ax.get_xticklabels()}

        assert (ticks[0.5], ticks[2.5]) == ("23:59:58", "00:00:00")


@pytest.mark.slow
def test_plots_of_one_run_have_the_words_of_the_scenario() -> None:
    """The name of a node is not cut short."""
    result = leadersim.run(INCIDENT)

    assert {"INC-1, raft, seed 1", "power cut", INCIDENT["names"]["n1"]} <= set(texts(plots.lanes(result)))
    assert "power cut at 23:59:59.0" in texts(plots.failover_phases(result))


def test_lanes_mark_where_lost_writes_begin() -> None:
    """The loss is detected when the run ends, but begins with the first write after the partition at 10 s."""
    ax = plots.lanes(leadersim.run("sentinel-partition"))

    assert [10 <= at_s <= 10.2 for at_s in marks_in_row(ax, "lost writes")] == [True]


def test_lanes_do_not_call_a_run_without_a_leader_available() -> None:
    ax = plots.lanes(nothing_happened())

    assert words_in_row(ax, "service") == ["never had a leader"]


def test_cdf_does_not_complete_a_failover_that_did_not_end() -> None:
    """One failover takes 0.28 s, and the other has lasted for 5 s when the run ends."""
    ax = plots.failover_cdf(three_elections().leader_changes)
    x, y = line(ax)

    assert (x[:2], y) == ([0, pytest.approx(0.28)], [0, 0.5, 0.5])
    assert "all: median 0.28 s, max > 5.0 s, 1 of 2 unfinished" in texts(ax)


def test_failover_phases_has_a_bar_per_phase_and_counts_those_not_recovered() -> None:
    """200 ms detection, 50 ms votes, 30 ms first service, 20 ms client discovery; one has not recovered."""
    ax = plots.failover_phases(three_elections(), by="protocol")

    assert [round(patch.get_width(), 3) for patch in ax.patches] == [0.2, 0.05, 0.03, 0.02]  # type: ignore[attr-defined]
    assert any("0.30 s" in text and "1 unfinished" in text for text in texts(ax))
    assert len(plots.failover_phases(three_elections()).get_yticklabels()) == 2


def reseeded(run: Any) -> Any:
    """Return the run with the seed 2."""
    run.records[0] = replace(run.records[0], seed=2)
    return run


def test_message_cost_is_divided_by_type_only_with_a_full_trace() -> None:
    """The bars are divided by the type of message only if the trace is full."""
    full = split_brain()
    full.costs.messages = 20

    assert {"2/s (n = 1)", "AppendEntries"} <= {text.strip() for text in texts(plots.message_cost(full))}
    without = texts(plots.message_cost(table(messages_per_second=3.0), by="protocol"))
    assert [text.strip() for text in without if "/s" in text] == ["3/s (n = 4)"] * 2


def test_heat_map_finds_what_was_varied() -> None:
    """Two losses from left to right, two protocols from top to bottom, means in the cells."""
    ax = plots.heat_map(table(**{"availability": [0.5, 1.0, 0.2, 0.4, 1, 1, 0, 0]}), "availability")

    assert (ax.get_xlabel(), ax.get_ylabel()) == ("network_loss", "protocol")
    assert {"75%", "30%", "100%", "0%"} <= set(texts(ax))
    with pytest.raises(UserError, match="no column 'nothing'"):
        plots.heat_map(table(downtime=1.0), "nothing")


def test_heat_map_does_not_average_around_a_censored_run() -> None:
    """One of the first cell's two runs did not recover, so the other's 7 s are not its mean."""
    runs = table(failover_time=[None, 7, *[1] * 6], **{"failover_time_at_least": [5, *[None] * 7]})

    assert [text.get_text() for text in plots.heat_map(runs).texts] == ["unfinished", "1s", "1s", "1s"]


@pytest.mark.parametrize("kind", plots.KINDS)
@pytest.mark.parametrize(
    "source", [lambda run: run.leaderships, lambda run: run._summary, lambda run: {"a": run}]
)
def test_a_wrong_source_raises_our_error(kind: str, source: Callable[[Any], Any]) -> None:
    """No plot accepts the table of leaderships, a summary or a mapping."""
    with pytest.raises(UserError):
        plots.draw(kind, source(three_elections()))


def test_faults_without_an_end_last_to_the_end() -> None:
    """The span of a fault lasts until it is undone, or else until the run ends."""
    assert [(span.from_ns, span.to_ns) for span in fault_spans(three_elections().records)] == [
        (10 * 10**9, 30 * 10**9),
        (25 * 10**9, 30 * 10**9),
    ]
    assert [(span.from_ns, span.to_ns) for span in fault_spans(split_brain().records)] == [
        (5 * 10**9, 8 * 10**9)
    ]


EMPTY: dict[str, tuple[Callable[[], Any], str]] = {
    "cdf": (lambda: [], "no failover time was measured"),
    "phases": (lambda: nothing_happened(), "no leader changes"),
    "messages": (lambda: [], "no runs"),
    "heatmap": (lambda: [], "no runs"),
    "comparison": (lambda: [], "no runs"),
    "year": (lambda: nothing_happened(), "no scenario says how often it occurs"),
    "review": (lambda: nothing_happened(), "no scenario says how often it occurs"),
}


@pytest.mark.parametrize("kind", EMPTY)
def test_empty_result_gives_a_plot_that_says_so(kind: str) -> None:
    """An empty frame could be read as zero, and an error would stop a report."""
    source, said = EMPTY[kind]

    assert said in texts(plots.draw(kind, source()))


def test_kinds_are_those_of_the_command() -> None:
    """The command lists them without importing matplotlib."""
    assert tuple(plots.KINDS) == NAMES
    assert {*EMPTY, "lanes"} == set(plots.KINDS)


def test_options_of_another_kind_are_refused() -> None:
    """A plot refuses the options of other plots, and a plot of one run refuses several configurations."""
    with pytest.raises(UserError, match="lanes takes no options, not --by"):
        plots.draw("lanes", split_brain(), by="seed")
    with pytest.raises(UserError, match="cdf takes --metric, --by, not --x"):
        plots.draw("cdf", [], x="y")
    with pytest.raises(UserError, match="lanes shows one run"):
        plots.draw("lanes", [split_brain(), split_brain()])


def test_axes_that_are_given_are_used() -> None:
    """Users pass their own axes in order to put plots side by side."""
    left, right = Figure().subplots(1, 2)

    assert plots.lanes(split_brain(), ax=left) is left
    assert plots.failover_cdf(three_elections(), ax=right) is right


@pytest.fixture
def in_notebook(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    """Pretend that the kernel of a notebook has set the backend."""
    import matplotlib.pyplot as plt

    plt.switch_backend("agg")
    monkeypatch.setenv("MPLBACKEND", "module://matplotlib_inline.backend_inline")
    yield plt
    plt.close("all")


def test_in_a_notebook_the_figure_shows_itself(in_notebook: Any) -> None:
    """pyplot knows it there; elsewhere nobody has to close it."""
    assert in_notebook.get_fignums() == []
    plots.lanes(split_brain())
    assert len(in_notebook.get_fignums()) == 1


@pytest.mark.slow
def test_plot_is_the_same_bytes_every_time() -> None:
    """Reports can be compared only if their plots are reproducible."""
    written = []
    for _ in range(2):
        into = BytesIO()
        plots.save(plots.lanes(split_brain()), into, kind="svg")
        written.append(into.getvalue())

    assert written[0] == written[1]
    assert b"<svg" in written[0]


SLOW_HOLDER = """
warm_up: 0s
duration: 30s
protocol: {name: lock-server, ttl: 6s}
faults:
  - {at: 4s, clock: {of: leader, rate: 0%}}
  - {at: 8s, partition: [[leader], [others]], for: 14s}
workload: {name: external-store, rate: 4/s}
"""


@pytest.mark.slow
def test_plots_of_availability_show_the_split_brain_that_raises_it() -> None:
    """A holder whose clock runs at half speed works on after its successor is elected."""
    sweep = leadersim.sweep(
        leadersim.loads(SLOW_HOLDER), seeds=2, vary={"faults.0.clock.rate": ["0%", "-50%"]}
    )

    cells = texts(plots.heat_map(sweep, "availability"))
    assert sum("UNSAFE\nsplit brain" in text for text in cells) == 1
    assert "-50%" in cells


def test_cdf_has_one_value_for_each_run_and_says_that_it_is_the_longest() -> None:
    faults = [{"at": "1s", "transfer": "leader"}, {"at": "2s", "crash": "leader"}]
    sweep = leadersim.sweep({"duration": "5s", "protocol": "etcd-cluster", "faults": faults}, seeds=2, jobs=1)
    changes = sweep.leader_changes

    ax = plots.failover_cdf(sweep, "election_time")

    assert line(ax)[0][1:-1] == sorted(changes.groupby("seed")["election_time"].max())
    assert ax.get_xlabel() == "longest election of each run (s)"
    for metric, is_planned in (("handover_time", True), ("failover_time", False)):
        single, _ = line(plots.failover_cdf(changes, metric))
        assert single[1:-1] == sorted(changes[changes["planned"] == is_planned]["failover_time"])


# Names of settings, and what is left out ---------------------------------------------------------


@pytest.fixture(scope="module")
def pauses() -> Any:
    """Return five of eight planned runs: two keep their leader, two replace it, and one raised an error."""
    faults = [{"at": "1s", "pause": "leader", "for": "1s"}]
    scenario = {"duration": "3s", "protocol": "raft", "faults": faults}
    sweep = leadersim.sweep(scenario, seeds=2, vary={"faults.0.for": ["10ms", "1s"]}, jobs=1)
    short, long = sweep._summaries
    long = long.with_runs([*long.tables.chunks, Chunk(crashed(2, "KeyError"))])
    return Sweep([short, long], 8, dict(zip([short, long], sweep.scenarios, strict=True)))


def words(ax: Axes) -> str:
    """Return all text of the figure in one line."""
    return " ".join(" ".join(texts(ax)).split())


@pytest.mark.parametrize("kind", sorted({*plots.KINDS} - {"lanes", "year", "review"}))
def test_plots_of_a_sweep_name_its_setting_and_count_what_they_leave_out(kind: str, pauses: Any) -> None:
    """Only a plot of failovers leaves out the runs whose leader survives."""
    shown = words(plots.draw(kind, pauses))
    has_failovers = kind in ("cdf", "phases", "heatmap")

    assert "pause duration" in shown
    assert "1 of 5 runs, which ended with an error" in shown
    assert "5 of 8 planned runs" in shown
    assert ("2 of 5 runs, which had no such leader change" in shown) == has_failovers


def test_phases_do_not_leave_out_a_handover() -> None:
    protocol = {"name": "raft", "leadership_transfer": True}
    result = leadersim.run(
        {"duration": "2s", "protocol": protocol, "faults": [{"at": "1s", "stop": "leader"}]}
    )

    assert result.metrics["handover_time"] is not None
    assert "leaves out" not in words(plots.failover_phases(result))


@pytest.mark.slow
def test_a_run_with_an_error_is_not_counted_in_a_mean(pauses: Any) -> None:
    assert "n = 3" not in words(plots.message_cost(pauses))
    assert "2 of 3 runs" in words(plots.heat_map(pauses))


@pytest.mark.parametrize(
    ("path", "actions", "name"),
    [
        ("protocol.election_timeout", [], "election_timeout"),
        ("disk.fsync.lognormal.p99", [], "fsync lognormal p99"),
        ("duration", [], "duration"),
        ("faults.0.clock.rate", [(0, "clock")], "clock rate"),
        ("faults.1.at", [(0, "pause"), (1, "crash"), (1, "")], "crash time"),
        ("faults.1.for", [(0, "pause"), (1, "pause")], "fault 1 duration"),
        ("faults.0", [(0, "pause"), (0, "crash")], "fault 0"),
        ("faults.0.for", [], "fault 0 duration"),
    ],
)
def test_a_fault_is_named_by_its_action_if_that_identifies_it(path: str, actions: Any, name: str) -> None:
    assert setting_name(path, [{"fault": fault, "action": action} for fault, action in actions]) == name


@pytest.mark.slow
def test_a_run_without_a_leader_is_told_from_one_without_a_failover() -> None:
    """A failover that did not end is drawn, so its run is not left out."""
    runs = [three_elections(), reseeded(nothing_happened())]

    assert "1 of 2 runs, which never had a working leader" in words(plots.failover_cdf(runs))
    assert "leaves out" not in words(plots.failover_cdf(three_elections()))
    assert "the worst of 2 runs" in words(plots.lanes(runs))


def test_phases_of_one_run_count_the_failovers_without_a_bar(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("analysis.plots.failovers.MAX_FAILOVERS", 1)

    assert "first 1 of 2" in words(plots.failover_phases(three_elections()))


def test_cdf_accepts_a_table_of_runs_without_its_lower_bounds() -> None:
    runs = leadersim.sweep("leader-crash-stop", seeds=1, jobs=1).runs

    ax = plots.failover_cdf(runs[["scenario", "protocol", "seed", "election_time"]], "election_time")

    assert line(ax)[0][1] == runs["election_time"][0]


def test_five_curves_of_one_protocol_have_five_colours_and_a_labelled_axis():
    """The times span two powers of ten, so the axis is logarithmic."""
    times = {"a": 0.08, "b": 0.1, "c": 0.2, "d": 0.4, "e": 4}
    runs = pd.DataFrame({"range": list(times), "election_time": list(times.values())})
    runs = runs.assign(scenario="crash", protocol="raft", seed=0)
    ax = leadersim.plots.failover_cdf(runs, "election_time", by="range")
    left, right = ax.get_xlim()

    assert len({line.get_color() for line in ax.get_lines()}) == 5
    assert [tick for tick in ax.get_xticks() if left <= tick <= right] == pytest.approx(
        [0.1, 0.2, 0.5, 1, 2, 5]
    )


def test_times_of_day_do_not_overlap_beside_long_names():
    fault = {
        "at": "1s",
        "pause": "leader",
        "for": "1s",
        "description": "a-garbage-collection-of-the-whole-heap",
    }
    scenario = {"start": "23:59:50", "duration": "30s", "protocol": {"name": "lease", "timeout": "4s"}}
    ax = leadersim.plots.lanes(leadersim.run(scenario | {"faults": [fault]}))
    ax.figure.draw_without_rendering()
    boxes = [label.get_window_extent() for label in ax.get_xticklabels()]

    assert len(boxes) >= 3
    assert all(before.x1 < after.x0 for before, after in pairwise(boxes))
