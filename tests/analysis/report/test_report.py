"""The report as text: what is in it, that it is whole, and that nothing in it can act."""

import json
import re
from dataclasses import replace
from html import unescape
from io import BytesIO
from pathlib import Path

import matplotlib
import pytest

from analysis import plots
from analysis.examples import nothing_happened, split_brain, three_elections
from analysis.measures.metrics import format_metric
from analysis.render.lanes import close_up
from analysis.render.lanes.element import element
from analysis.report.page import report
from analysis.results.result import Result
from leadersim import read, run, sweep
from leadersim._cli import status
from protocols.api import MS, SECOND
from sim.cluster.cluster import Cluster
from sim.kernel.recorder import Level
from sim.trace.records import Message, Violated, get_start
from tests.support.screens import viewer_data

pytestmark = pytest.mark.slow
SHORT = [
    "warm_up=0s",
    "duration=2s",
    "faults.0.at=1s",
    "faults.1.at=1900ms",
    "faults.1.for=50ms",
    "workload.rate=10/s",
]


@pytest.fixture(scope="module")
def result() -> Result:
    """Return a short run with all messages."""
    return run("leader-crash", trace="full", overrides=SHORT)


def test_a_report_has_the_verdict_the_evidence_and_the_replay_command(result: Result) -> None:
    """What was expected, what came, and the command that runs it again."""
    page = report([result])

    assert report([result]) == page  # no time of day, no numbers that change
    assert f'class="conclusion {result.verdict.status}"' in page
    assert "gaps.claimed.longest" in page
    assert result.replay.startswith("leadersim run leader-crash --seed 1 --set ")
    assert result.replay in re.sub("<[^>]+>", "", page)
    assert result.digest in page


def test_a_report_is_self_contained() -> None:
    """No address of anything outside, and a policy that would forbid it; both plots are inline."""
    page = report([split_brain()])

    assert "default-src 'none'" in page
    assert not re.search(r"""(src|href)=["'](?!data:|#)""", page)
    assert page.count('src="data:image/svg+xml;base64,') == 2  # the phases and the messages


def test_full_trace_gives_the_messages_of_every_election(result: Result) -> None:
    """The initial election and the one after the crash are both included, and neither is open."""
    (data,) = viewer_data(report([result]))

    assert [index for index, _ in data["messages"]] == [0, 1]
    assert all("RequestVote" in {message[2] for message in messages} for _, messages in data["messages"])
    assert data["initial"] is None


def test_full_trace_gives_the_messages_before_a_violation() -> None:
    """A violation far from any election gets its own excerpt. A repetition gets none."""
    example = split_brain()
    example.records[-1:-1] = [Violated(at * SECOND, "log_matching", ("n3",), "", "") for at in (9, 10)]
    example.details.append(Message(9 * SECOND, 8_990 * MS, "n2", "n3", "Culprit", "delivered", {}, "culprit"))
    (data,) = viewer_data(report([example]))
    lane, at_us, *_, title, _ = data["excerpts"][-1]

    assert (data["nodes"][lane], at_us, title) == ("n3", 9_000_000, "Violation of log_matching")
    assert dict(data["messages"])[len(data["excerpts"]) - 1][-1][2] == "Culprit"
    assert sum(excerpt[4] == title for excerpt in data["excerpts"]) == 1


def test_everything_from_outside_is_escaped() -> None:
    """Markup in a scenario's name stays text."""
    evil = split_brain()
    evil.records = [replace(get_start(evil.records), scenario="<script>alert(1)</script>"), *evil.records[1:]]
    page = report([evil])

    assert "<script>alert" not in page
    assert "&lt;script&gt;alert(1)&lt;/script&gt;" in page


def test_the_words_of_a_scenario_are_shown_and_escaped() -> None:
    """That holds for the page of one run and of many, and for the card, which has no description."""
    scenario = {
        "name": "told",
        "title": "<i>title",
        "description": "<i>description",
        "duration": "2s",
        "protocol": {"name": "raft", "nodes": 3},
        "faults": [{"at": "1s", "crash": "a follower", "description": "<i>fault"}],
    }
    first, second = (run(scenario, seed=seed) for seed in (1, 2))

    for page in (report(first), report([first, second]), first._repr_html_()):
        for word in ("title", "description", "fault"):
            assert f"<i>{word}" not in page
            is_left_out = word == "description" and "<main>" not in page
            assert f"&lt;i&gt;{word}" in page or is_left_out


def test_a_violation_names_the_assumption_that_was_broken() -> None:
    """Without it, the reader would take the violation for a flaw of the protocol."""
    example = split_brain()
    example.records.insert(-1, Violated(9 * SECOND, "log_matching", ("n3",), "", "the disk lied"))

    assert "the disk lied</td>" in report(example)


def test_a_report_opens_with_the_lanes_and_the_first_failover() -> None:
    """The lanes follow the verdict, with the election of the first failover, though no message was kept."""
    found = run("leader-crash")
    page = report([found])
    (data,) = viewer_data(page)
    (index, messages), _ = data["messages"]
    parts = ["</h1>", 'class="conclusion', "<leader-lanes>", "n5 crashed", "election time</th>", "<details>"]

    assert [page.index(part) for part in parts] == sorted(map(page.index, parts))
    assert index == 0  # the first election was in the warm-up, and has no excerpt
    assert {"request vote", "vote granted", "append entries"} <= {message[3] for message in messages}
    animated = len(json.dumps(data["animation"], separators=(",", ":")))
    assert animated <= 150_000  # see ANIMATED_MESSAGES
    assert len(page) - animated <= 150_000


def test_the_election_that_violated_an_invariant_is_shown() -> None:
    """Three are elected: at the start, after a crash, and beside a paused leader."""
    faults = [{"at": "5s", "crash": "leader"}, {"at": "40s", "pause": "leader", "for": "30s"}]
    scenario = {
        "warm_up": "0s",
        "name": "third",
        "description": "Three leaders.",
        "duration": "80s",
        "faults": faults,
    }
    found = run({**scenario, "protocol": {"name": "kubernetes", "nodes": 3}})

    assert [violation.property for violation in found.violations] == ["exclusive_leadership"]
    assert found.close_up["excerpts"][0][0] == 2


def crashing_leaders(duration: str, *times: str) -> dict[str, object]:
    """Return a scenario in which Raft elects a leader at the start, and another after each of these times."""
    faults = [{"at": at, "crash": "leader", "for": "500ms"} for at in times]
    return {"warm_up": "0s", "duration": duration, "protocol": {"name": "raft", "nodes": 3}, "faults": faults}


def test_a_replay_gives_every_election_the_messages_of_a_full_trace(tmp_path: Path) -> None:
    scenario = crashing_leaders("4s", "1s", "3s")
    run(scenario).write(tmp_path)
    (saved,) = viewer_data(report(read(tmp_path)))
    (traced,) = viewer_data(report(run(scenario, trace="full")))

    assert [index for index, _ in saved["messages"]] == [0, 1, 2]
    assert saved["messages"] == traced["messages"]


def test_a_long_run_is_replayed_only_near_its_first_failover(monkeypatch: pytest.MonkeyPatch) -> None:
    """Two followers answer 20 heartbeats a second, so 400 messages take 5 s."""
    monkeypatch.setattr(close_up, "REPLAYED_MESSAGES", 400)
    scenario = crashing_leaders("20s", "1s", "3s", "18s")

    assert [index for index, _ in run(scenario).close_up["excerpts"]] == [1, 0, 2]
    assert [index for index, _ in run(scenario, trace="full").close_up["excerpts"]] == [1, 0, 2, 3]


def test_a_page_that_is_full_keeps_the_first_failover(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(close_up, "ELECTION_MESSAGES", 1)

    assert [index for index, _ in run(crashing_leaders("4s", "1s", "3s")).close_up["excerpts"]] == [1]


def test_an_election_that_begins_split_brain_before_any_outage_is_shown() -> None:
    """The Sentinels promote a replica at 16 s, while the old primary still serves its client."""
    (data,) = viewer_data(report(run("sentinel-partition")))
    ((index, messages),) = data["messages"]
    elected_us = data["excerpts"][index][1]

    assert elected_us < data["outages"][0][0]
    assert messages
    assert data["animation"]["from"] < elected_us < data["animation"]["to"]


def test_only_a_picture_that_lacks_glyphs_warns_of_them(recwarn: pytest.WarningsRecorder) -> None:
    """A browser sets the text of an SVG in its own fonts, whereas a PNG has those of matplotlib."""
    faults = [{"at": "1s", "crash": "leader", "description": "停止 हिन्दी \N{TANGUT COMPONENT-001}"}]
    found = run(crashing_leaders("2s") | {"faults": faults})

    report(found)
    assert [str(warning.message) for warning in recwarn] == []
    plots.render(lambda: plots.failover_phases(found), "png")
    assert ["no installed font" in str(warning.message) for warning in recwarn] == [True]


def test_a_bold_title_without_a_font_logs_nothing(recwarn, caplog):
    found = run(crashing_leaders("2s") | {"title": "\N{TANGUT COMPONENT-001}"})
    with matplotlib.rc_context({"axes.titleweight": "bold", "axes.titlesize": 13.7}):  # a size not yet cached
        plots.lanes(found).figure.savefig(BytesIO())

    assert len(recwarn) == 1
    assert caplog.messages == []


def test_a_picture_takes_a_glyph_from_another_installed_font(recwarn: pytest.WarningsRecorder) -> None:
    """Of the fonts that come with matplotlib, STIX has this letter, and the default font does not."""
    faults = [{"at": "1s", "crash": "leader", "description": "\N{SCRIPT SMALL G}"}]
    ax = plots.lanes(run(crashing_leaders("2s") | {"faults": faults}))
    ax.figure.savefig(BytesIO())  # as a notebook does

    assert [str(warning.message) for warning in recwarn] == []
    assert not any("Last Resort" in family for family in ax.get_yticklabels()[0].get_fontfamily())


def test_a_saved_result_shows_the_same_messages(tmp_path: Path) -> None:
    """What was magnified stays, also where the trace has no messages."""
    found = run("leader-crash", overrides=SHORT)
    found.write(tmp_path)

    assert found.close_up["excerpts"][0][1]
    assert found.close_up["animation"]["messages"]
    assert json.dumps(read(tmp_path).close_up, default=str) == json.dumps(found.close_up, default=str)  # type: ignore[union-attr]


@pytest.mark.parametrize(
    ("level", "saved"),
    [
        ("digest", [[0, []]]),  # as in version 3
        ("digest", {"excerpts": [1], "animation": {}}),
        ("full", {"excerpts": [[999, []]], "animation": {}}),
    ],
)
def test_a_saved_close_up_that_does_not_fit_is_left_out(level: Level, saved: object, tmp_path: Path) -> None:
    run("03-raft", trace=level).write(tmp_path)
    (tmp_path / "close-up.json").write_text(json.dumps(saved))
    found = read(tmp_path)
    assert isinstance(found, Result)

    assert "<leader-lanes>" in element(found.metrics, found.close_up)


def test_run_in_which_nothing_happened_has_a_report() -> None:
    """The conclusion and the lanes say that it never had a leader."""
    page = report(nothing_happened())

    assert str(nothing_happened()._summary.main_finding) in unescape(page)
    assert viewer_data(page)[0]["outages"] == [[0, 1_000_000, "never had a leader", "", ""]]


def test_an_outage_that_did_not_end_has_only_a_lower_bound_in_the_lanes() -> None:
    """The leaders crash at 10 s and at 25 s of 30 s."""
    (data,) = viewer_data(report(three_elections()))

    assert [outage[2:4] for outage in data["outages"]] == [
        ["outage", "0.28 s"],
        ["not recovered", "at least 5.0 s"],
    ]


def test_metrics_are_shown_in_their_units() -> None:
    """The page formats each metric in its unit."""
    told = [
        format_metric("latency.p50", 0.25),
        format_metric("availability", 0.5),
        format_metric("messages", 12345),
    ]

    assert told == ["250ms", "50%", "12,345"]


def test_card_shows_what_happened_the_lanes_and_metrics(result: Result) -> None:
    """In a notebook a result shows itself. The script stays within its frame, so that it is saved with it."""
    html = result._repr_html_()
    (frame,) = re.findall(r'srcdoc="([^"]*)"', html)

    assert "<script" not in html
    assert "&lt;leader-lanes&gt;" in frame
    assert "customElements.define" in frame
    assert f'class="conclusion {result.verdict.status}"' in html
    assert "election time" in html
    assert "leader_changes" in html


def test_command_writes_a_report_of_files_and_sweeps(result: Result, tmp_path: Path) -> None:
    """One report can have both runs and sweeps. Invalid input is refused in one line."""
    from leadersim._sweep import sweep

    result.write(tmp_path / "run")
    sweep(
        "basics/initial-election", seeds=range(2), overrides=["duration=1s"], out=tmp_path / "sweep", jobs=1
    )
    out = tmp_path / "report.html"

    assert status(["report", str(tmp_path / "run"), str(tmp_path / "sweep"), "-o", str(out)]) == 0
    page = out.read_text()
    assert "seeds 0..1" in page
    # The saved trace is full, so every election has its messages, with the timer that caused the first.
    data, _ = viewer_data(page)
    assert [index for index, _ in data["messages"]] == list(range(len(data["leaderships"])))
    assert all("election" in {message[8] for message in messages} for _, messages in data["messages"])
    assert "The leader is killed" in page
    assert status(["report", str(tmp_path / "nothing"), "-o", str(out)]) == 2


@pytest.mark.parametrize(("limit", "simulations"), [(10_000, 1), (10, 2)])
def test_a_page_simulates_a_small_run_only_once(monkeypatch, limit, simulations):
    runs = sweep(crashing_leaders("4s", "1s"), seeds=2, jobs=1)
    clusters = []
    begin = Cluster.begin
    monkeypatch.setattr(Cluster, "begin", lambda cluster: clusters.append(cluster) or begin(cluster))
    monkeypatch.setattr("analysis.report.page.TRACED_MESSAGES", limit)

    (data,) = viewer_data(report(runs))

    assert len(clusters) == simulations
    assert [index for index, _ in data["messages"]] == [0, 1]
