"""The demo's page and a lesson in a second browser."""

import pytest

from leadersim import compare, report
from sim.scenario import find
from tests.e2e.browsing import Page
from tests.e2e.playing import Play, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]


def test_firefox_shows_the_demo_and_plays_a_lesson(firefox, tmp_path):
    demo = compare("comparison", ["raft", "lease", "zookeeper"], seeds=2, jobs=1)
    (tmp_path / "demo.html").write_text(report(demo))
    opened = Page(firefox, (tmp_path / "demo.html").as_uri(), viewport={"width": 1280, "height": 800})
    page = opened.page
    rows = page.locator("table:has(.bar) tr:has(td)")
    printed = demo.as_dict()["text"]["figures"][0]["rows"]

    assert [row.locator("th, td").all_text_contents() for row in rows.all()] == [row[1:] for row in printed]
    assert len(printed) == 6 * 3
    assert rows.first.locator(".bar rect").first.bounding_box()["width"] > 10
    page.get_by_role("button", name="Watch the cluster").first.click()
    assert page.locator(".node").count() > 3
    page.set_viewport_size({"width": 500, "height": 800})
    opened.until(lambda: opened.find_collisions("td.number:visible") == [], most_s=10)
    assert opened.complaints == []

    for server in serving(find("09-pause")[0]):
        lesson = Play(firefox, server)
        lesson.page.get_by_label("the store accepts it").check()
        lesson.page.get_by_label("Speed").select_option("10")
        lesson.page.get_by_label("Slow motion").uncheck()
        lesson.page.get_by_role("button", name="Pause the leader").click()
        lesson.page.get_by_text("Your prediction was right").wait_for()

        assert "accepts a stale write" in lesson.page.locator(".log").inner_text()
        assert lesson.complaints == []
