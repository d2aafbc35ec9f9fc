"""What a reader of a page sees without opening anything, and which run that is."""

import re
from html import unescape

import pytest

import leadersim
from tests.support.screens import viewer_data

pytestmark = pytest.mark.slow
SHORT_SESSION = {"duration": "10s", "protocol": {"name": "zookeeper", "session_timeout": "10s"}}
"""The verdict of this scenario refers to a warning about the session's timeout."""


def unfolded(page: str) -> str:
    """Return the body of a page without its folded sections."""
    body = page.partition("<main>")[2].partition("</main>")[0]
    innermost = re.compile(r"<details>(?:(?!<details>).)*?</details>", re.DOTALL)
    while innermost.search(body):
        body = innermost.sub("", body)
    return body


def test_a_comparison_opens_only_the_run_with_the_longest_split_brain() -> None:
    scenarios = ["comparison/crashed-leader", "comparison/partitioned-with-drift"]
    sweep = leadersim.compare(scenarios, ["raft", "lease"], seeds=3, jobs=1)
    longest = sweep.runs.sort_values("split_brain_time").iloc[-1]
    page = leadersim.report(sweep)
    shown = unfolded(page)
    parts = ["</h1>", 'class="conclusion pass"', "<table", "<leader-lanes>"]

    assert sweep.status == "pass"
    assert [data["digest"] for data in viewer_data(shown)] == [longest["digest"]]
    assert len(viewer_data(page)) == 4
    assert [shown.index(part) for part in parts] == sorted(map(shown.index, parts))
    assert shown.count("PASSED") == 1
    description = leadersim.load(scenarios[0]).description
    assert description in unescape(page)
    assert description not in unescape(shown)


def test_a_failing_run_is_opened_rather_than_split_brain_that_passed() -> None:
    """With fencing, the lease passes with split brain and no downtime. Raft is down for seconds."""
    overrides = {"expect": {"downtime": "<= 1s"}}
    sweep = leadersim.compare(
        "comparison/partitioned-with-drift", ["lease", "raft"], seeds=2, overrides=overrides, jobs=1
    )
    shown = unfolded(leadersim.report(sweep))
    (data,) = viewer_data(shown)
    run = sweep.runs.set_index("digest").loc[data["digest"]]

    assert sweep.runs["split_brain_time"].max() > 0
    assert (run["protocol"], run["verdict"]) == ("raft", "fail")
    assert shown.index('class="conclusion fail"') < shown.index("<table")


def test_without_split_brain_the_run_with_the_most_downtime_is_opened() -> None:
    sweep = leadersim.compare("comparison/crashed-leader", ["lease", "raft"], seeds=3, jobs=1)
    (data,) = viewer_data(unfolded(leadersim.report(sweep)))

    assert data["digest"] == sweep.runs.sort_values("downtime").iloc[-1]["digest"]


@pytest.mark.parametrize("seeds", [1, 2])
def test_a_warning_is_shown_below_the_verdict_that_refers_to_it(seeds: int) -> None:
    shown = unfolded(leadersim.report(leadersim.sweep(SHORT_SESSION, seeds=seeds, jobs=1)))
    verdict, _, below = shown.partition('<p class="conclusion')[2].partition("</p>")

    assert "See the warning" in verdict
    assert 'title="session-too-short"' in below
