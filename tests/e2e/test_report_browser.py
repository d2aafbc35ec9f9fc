"""The report in a real browser: headless Chromium, offline."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from analysis.examples import split_brain
from analysis.report import report
from leadersim import run
from sim.trace.records import Violated
from tests.e2e.browsing import Page

NODES = ("n1", "n2", "n3", "n4", "n5")
EVIL = "<script>window.pwned = true</script><img src=x onerror='window.pwned = true'>"

pytestmark = [pytest.mark.slow, pytest.mark.browser]


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a report of two runs: a short one with all messages, and a hand-made one with incidents."""
    path = tmp_path_factory.mktemp("report") / "report.html"
    short = ["duration=4s", "faults.0.at=1s", "faults.1.at=3s", "faults.1.for=500ms", "workload.rate=20/s"]
    path.write_text(report(run("leader-crash", trace="full", overrides=short), {"Appendix": split_brain()}))
    return path


class Report(Page):
    """A report without a network."""

    def __init__(self, browser: Any, url: str, **options: Any) -> None:
        super().__init__(browser, url, offline=True, **options)
        self.page.locator(".lanes svg").first.wait_for()
        for details in self.page.locator("details").all():
            details.evaluate("element => { element.open = true; }")


def test_every_election_can_be_opened(browser: Any, file: Path) -> None:
    """Each of the three elections is in the list, and a click on a vote shows the timer that caused it."""
    opened = Report(browser, file.as_uri())
    section = opened.page.locator("#r0")
    titles = section.locator("option", has_text="was elected").all_text_contents()

    assert len(titles) == 3
    for title in titles:
        section.get_by_label("Show messages").select_option(label=title)
        assert title.endswith(section.locator(".excerpt h2").inner_text())
        section.locator(".message", has_text="yes").first.dispatch_event("click")
        assert "timer “election”" in section.locator(".details").inner_text()
    assert opened.complaints == []


def test_keyboard_is_enough(browser: Any, file: Path) -> None:
    """Enter opens an excerpt, selects a message and closes the excerpt."""
    opened = Report(browser, file.as_uri())
    section = opened.page.locator("#r0")
    section.get_by_role("button", name="was elected").first.press("Enter")
    section.get_by_role("button", name="request vote").first.press("Enter")

    assert "RequestVote" in section.locator(".details").inner_text()
    section.get_by_role("button", name="Close").press("Enter")
    assert section.locator(".excerpt").count() == 0
    assert opened.complaints == []


def test_report_opens_on_a_violation(browser: Any, tmp_path: Path) -> None:
    """Its excerpt belongs to no leadership, and includes the messages of clients."""
    result = run("leader-crash", trace="full", overrides=["duration=2s", "faults=[]"])
    result.records.insert(-1, Violated(result.records[-1].at_ns, "linearizability", (), "", ""))
    file = tmp_path / "violation.html"
    file.write_text(report([result]))
    opened = Report(browser, file.as_uri())
    opened.page.locator(".message").first.wait_for(state="attached")

    assert opened.page.locator(".excerpt h2").inner_text() == "Violation of linearizability"
    assert opened.page.locator(".excerpt .violation").count() == 1
    assert {"c1", "c2"} & set(opened.page.locator(".excerpt .name").all_text_contents())
    assert opened.complaints == []


def test_names_of_a_scenario_stay_text(browser: Any, tmp_path: Path) -> None:
    """A trace may hold anything: in the title, in a record, in what a fault is about."""
    evil = run("leader-crash", trace="full", overrides=["duration=2s", "faults=[]"])
    start = type(evil.records[0])
    evil.records[0] = start(0, EVIL, EVIL, 1, 2 * 10**9, (EVIL, *NODES), (EVIL, *NODES), (), (), 10**9)
    path = tmp_path / "evil.html"
    path.write_text(report([evil]))
    opened = Report(browser, path.as_uri())

    assert opened.page.evaluate("window.pwned") is None
    assert EVIL in opened.page.locator(".description").first.inner_text()
    assert EVIL in opened.page.locator(".lanes svg text").all_text_contents()
    assert opened.complaints == []


def test_fits_a_phone(browser: Any, file: Path) -> None:
    """390 pixels wide: nothing sticks out of the page."""
    opened = Report(
        browser, file.as_uri(), viewport={"width": 390, "height": 844}, has_touch=True, is_mobile=True
    )

    assert opened.page.evaluate("document.documentElement.scrollWidth") <= 390
    assert opened.complaints == []
