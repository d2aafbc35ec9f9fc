"""The report as text: what is in it, that it is whole, and that nothing in it can act."""

from __future__ import annotations

import base64
import gzip
import json
import re
from pathlib import Path
from typing import Any

import pytest

from analysis.examples import nothing_happened, split_brain
from analysis.measures.metrics import format_metric
from analysis.report import moment, report
from analysis.report.timeline import clock_errors, packed, timeline
from analysis.result import Result, read
from leadersim import run
from leadersim.cli import status
from sim.trace.records import ClockChanged

pytestmark = pytest.mark.slow
SHORT = ["duration=2s", "faults.0.at=1s", "faults.1.at=1900ms", "faults.1.for=50ms", "workload.rate=10/s"]


@pytest.fixture(scope="module")
def result() -> Result:
    """Return a short run with all messages."""
    return run("leader-crash", trace="full", overrides=SHORT)


def data(page: str) -> list[dict[str, Any]]:
    """Return what the diagrams of a report draw."""
    found = re.findall(r'class="data">([^<]*)<', page)
    return [json.loads(gzip.decompress(base64.b64decode(text))) for text in found]


def test_report_has_verdict_evidence_and_the_way_back(result: Result) -> None:
    """What was expected, what came, and the command that runs it again."""
    page = report([result])

    assert report([result]) == page  # no time of day, no numbers that change
    assert f'<span class="verdict {result.verdict.status}">{result.verdict.status}</span>' in page
    assert "detail.election.elected.longest" in page
    assert result.replay.startswith("leadersim run leader-crash --seed 1 --set ")
    assert result.replay in page
    assert result.digest in page


def test_report_is_whole_in_itself() -> None:
    """No address of anything outside, and a policy that would forbid it; pictures are SVG within."""
    page = report([split_brain()])

    assert "default-src 'none'" in page
    assert not re.search(r"""(src|href)=["'](?!data:|#)""", page)
    assert page.count('src="data:image/svg+xml;base64,') >= 3


def test_diagram_has_every_message(result: Result) -> None:
    """Sent, arrived or lost, as the table has it."""
    messages = timeline(result)["messages"]

    assert len(messages["gap"]) == len(result.messages)
    sent = sorted(result.messages["sent_at_s"])
    assert sum(messages["gap"]) == pytest.approx(sent[-1] * 1e9)
    lost = sum(messages["outcomes"][each] != "delivered" for each in messages["outcome"])
    assert lost == (result.messages["outcome"] != "delivered").sum()


def test_incidents_link_to_their_moment() -> None:
    """The fragment names run and time; the diagram understands it."""
    page = report([split_brain()])

    assert 'href="#r0-t5.25"' in page
    assert moment(0, 10_203_456_789) == "r0-t10.203456789"
    assert moment(2, 0) == "r2-t0"


def test_everything_from_outside_is_escaped() -> None:
    """Also within the data of the diagram, which is compressed into letters."""
    evil = split_brain()
    begun = evil.records[0]
    evil.records = [type(begun)(*("<script>alert(1)</script>" if name == "scenario" else getattr(begun, name)
                                  for name in type(begun).__slots__)), *evil.records[1:]]  # fmt: skip
    page = report([evil])

    assert "<script>alert" not in page
    assert "&lt;script&gt;alert(1)&lt;/script&gt;" in page


def test_report_opens_on_the_story() -> None:
    """What happened, the lanes, and the election after the first loss, though no message was kept."""
    found = run("leader-crash")
    page = report([found])
    (place, said), *_ = json.loads(re.findall(r'<script type="application/json">(.*?)</script>', page)[0])[
        "looks"
    ]

    assert (
        page.index("The cluster lost its leader twice") < page.index("<leader-lanes>") < page.index("<table>")
    )
    assert place == 1
    assert {"vote for me?", "yes", "I lead"} <= {message[3] for message in said}
    assert data(page) == []
    assert len(page) <= 150_000


def test_the_election_that_broke_a_promise_is_magnified() -> None:
    """Three are elected: at the start, after a crash, and beside a leader that stands still."""
    faults = [{"at": "5s", "crash": "leader"}, {"at": "40s", "pause": "leader", "for": "30s"}]
    world = {
        "schema": 2,
        "name": "third",
        "description": "Three leaders.",
        "duration": "80s",
        "faults": faults,
    }
    found = run({**world, "protocol": {"name": "kubernetes", "nodes": 3}})

    assert [each.property for each in found.violations] == ["exclusive_leadership"]
    assert found.close_up[0][0] == 2


def test_results_in_files_have_the_same_story(tmp_path: Path) -> None:
    """What was magnified stays, also where the trace has no messages."""
    found = run("leader-crash", overrides=SHORT)
    found.write(tmp_path)

    assert found.close_up[0][1]
    assert json.dumps(read(tmp_path).close_up, default=str) == json.dumps(found.close_up, default=str)  # type: ignore[union-attr]


def test_run_in_which_nothing_happened_has_a_report() -> None:
    """It says so in a sentence."""
    assert "The cluster never had a working leader." in report([nothing_happened()])


def test_several_runs_are_summed_up_first(monkeypatch: pytest.MonkeyPatch) -> None:
    """Of too many some have no section; what is left out is said."""
    monkeypatch.setattr("analysis.report.MOST_RUNS", 1)
    page = report([nothing_happened()] * 3)

    assert "3 runs together" in page
    assert page.count("<leader-lanes>") == 1
    assert "2 more runs have no section of their own" in page


def test_clock_error_is_drift_steps_and_rates() -> None:
    """+100 ppm from an offset of 2 ms; after 1 s a step of -5 ms; after 2 s in all perfect."""
    example = nothing_happened()
    changes = [ClockChanged(10**9, "n1", -5_000_000, 100.0), ClockChanged(2 * 10**9, "n1", 0, 0.0)]
    example.records = [*example.records[:-1], *changes, type(example.records[-1])(3 * 10**9, "duration")]
    example.drawn = {"n1 clock drift": "+100 ppm", "n1 clock offset": "+2 ms"}

    assert clock_errors(example, ["n1", "n2"]) == {
        "n1": [
            [0.0, 2e6], [10**9, 2.1e6], [10**9, -2.9e6], [2 * 10**9, -2.8e6], [2 * 10**9, -2.8e6],
            [3 * 10**9, -2.8e6],
        ]
    }  # fmt: skip


def test_same_run_gives_the_same_file(result: Result) -> None:
    """No time of day, no numbers that change."""
    assert packed(timeline(result)) == packed(timeline(result))


def test_metrics_are_shown_in_their_units() -> None:
    """As people read them."""
    told = [
        format_metric("detail.latency.p50", 0.25),
        format_metric("availability", 0.5),
        format_metric("detail.messages", 12345),
    ]

    assert told == ["250ms", "50%", "12,345"]


def test_card_shows_what_happened_the_lanes_and_metrics(result: Result) -> None:
    """In a notebook a result shows itself. The script stays within its frame, so that it is saved with it."""
    html = result._repr_html_()
    (frame,) = re.findall(r'srcdoc="([^"]*)"', html)

    assert "<script" not in html
    assert "&lt;leader-lanes&gt;" in frame
    assert "customElements.define" in frame
    assert "The cluster lost its leader once" in html
    assert result.verdict.status in html
    assert "leader_changes" in html


def test_command_writes_a_report_of_files_and_sweeps(result: Result, tmp_path: Path) -> None:
    """Of both in one; bad input is refused in a line."""
    from leadersim.sweeps import sweep

    result.write(tmp_path / "run")
    sweep(
        "basics/initial-election", seeds=range(2), overrides=["duration=1s"], out=tmp_path / "sweep", jobs=1
    )
    out = tmp_path / "report.html"

    assert status(["report", str(tmp_path / "run"), str(tmp_path / "sweep"), "-o", str(out)]) == 0
    page = out.read_text()
    assert "2 runs together" in page
    assert len(data(page)) == 1
    assert "The leader is killed" in page
    assert status(["report", str(tmp_path / "nothing"), "-o", str(out)]) == 2
