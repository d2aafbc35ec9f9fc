"""The controls of `leadersim play` make valid runs, and the page says what its results are about."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from leadersim._play.server import PlayServer
from sim.scenario import find
from tests.e2e.playing import Play, PlayOneTab, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]
PHONE = {"width": 390, "height": 700}


@pytest.fixture(scope="module")
def server() -> Iterator[PlayServer]:
    """Return a server of a short run without faults, which expects its leader to stay."""
    yield from serving(find("free-play")[0], "duration=12s")


@pytest.fixture
def opened(browser: Any, server: PlayServer) -> Iterator[PlayOneTab]:
    """Return the page on a phone."""
    page = PlayOneTab(browser, server, viewport=PHONE, reduced_motion="reduce")
    yield page
    assert page.complaints == []
    page.context.close()


def test_two_partitions_follow_each_other_and_undo_removes_one(opened: PlayOneTab) -> None:
    page, faults = opened.page, opened.page.locator(".stage").get_by_role("slider")
    page.get_by_role("button", name="Partition", exact=True).dblclick()
    opened.until(lambda: faults.count() == 2)
    digest = opened.shown()
    assert "“expect:”" in page.locator(".unchecked").inner_text()
    page.get_by_role("button", name="Undo").click()
    opened.shown(digest)

    assert faults.count() == 1


def test_no_tab_is_marked_for_a_limit_that_the_others_are_spared(browser: Any, tmp_path: Path) -> None:
    file = tmp_path / "strict.yaml"
    file.write_text(
        "{duration: 2s, protocol: raft, faults: [{at: 1s, crash: leader}], expect: {downtime: 0s}}"
    )
    for served in serving(file):
        opened = PlayOneTab(browser, served)
        opened.headline("FAILED")
        assert "expectation" not in opened.page.locator(".protocols :checked + span").inner_text()
        opened.context.close()


def test_a_fault_that_is_moved_in_time_keeps_its_target(browser: Any, tmp_path: Path) -> None:
    """The file names the node that happens to lead. Under another protocol, `leader` would be another one."""
    file = tmp_path / "named.yaml"
    scenario = {"duration": "8s", "warm_up": "2s", "protocol": "raft"}
    leader = leadersim.run(scenario).leaderships.node[0]
    faults = [{"at": "1s", "crash": leader, "for": "1s"}, {"at": "5s", "pause": "a follower", "for": "1s"}]
    file.write_text(json.dumps(scenario | {"faults": faults}))
    for served in serving(file):
        opened = PlayOneTab(browser, served)
        digest = opened.shown()
        opened.page.locator(".stage").get_by_role("slider").first.press("ArrowRight")
        digest = opened.shown(digest)
        box = opened.page.locator(".stage .frame").last.bounding_box()
        opened.take(opened.page.locator(".stage .frame").last)
        opened.page.mouse.move(box["x"] + box["width"], box["y"] + box["height"] / 2)
        opened.page.mouse.up()
        opened.shown(digest)
        opened.page.wait_for_timeout(400)  # the page generalises targets once editing has paused
        crash, pause = yaml.safe_load(opened.copy("Copy YAML"))["faults"]

        assert (crash["at"], crash["crash"], pause["pause"]) == ("2s", leader, "a follower")
        assert pause["at"] != "5s"
        opened.context.close()


def test_an_invalid_timeout_is_explained_in_view_and_undone(opened: PlayOneTab) -> None:
    page, digest = opened.page, opened.shown()
    minimum = page.get_by_label("election timeout minimum")
    minimum.evaluate("input => input.scrollIntoView({block: 'end'})")
    minimum.fill("1000000")
    minimum.press("Enter")
    box = page.get_by_role("alert").bounding_box()
    assert 0 <= box["y"] <= PHONE["height"] - box["height"]
    assert "downtime" not in page.locator(".protocols :checked + span").inner_text()
    assert page.locator(".figures").count() == 0
    page.get_by_role("button", name="Undo").click()

    assert opened.shown() == digest
    assert minimum.input_value() == "150"


def test_a_reload_after_an_invalid_timeout_shows_the_last_valid_run(opened: PlayOneTab) -> None:
    page, digest = opened.page, opened.shown()
    page.get_by_role("button", name="Another seed").click()
    digest = opened.shown(digest)
    page.get_by_label("heartbeat interval").fill("900")
    page.get_by_label("heartbeat interval").press("Enter")
    page.get_by_role("alert").wait_for()
    page.reload()

    assert opened.shown() == digest
    assert page.get_by_label("heartbeat interval").input_value() == "900"
    assert "Take back the change" in page.get_by_role("alert").inner_text()


def test_one_end_of_a_range_follows_the_other(opened: PlayOneTab) -> None:
    page, digest = opened.page, opened.shown()
    page.get_by_label("election timeout minimum").fill("1000")
    page.get_by_label("election timeout minimum").press("Enter")
    opened.shown(digest)

    assert page.get_by_label("election timeout maximum").input_value() == "2000"


def test_a_shorter_ttl_scales_the_other_timeouts_and_appears_on_its_tab(opened: PlayOneTab) -> None:
    page, digest = opened.page, opened.shown()
    tab = page.locator(".protocols label", has_text="Lease").first
    tab.click()
    digest = opened.shown(digest)
    renewal = float(page.get_by_label("renew interval").input_value())
    page.get_by_label("ttl in s").fill("2")
    page.get_by_label("ttl in s").press("Enter")
    opened.shown(digest)

    assert float(page.get_by_label("renew interval").input_value()) == pytest.approx(renewal / 5, rel=0.01)
    assert page.locator(".protocols i").all_text_contents()[1:3] == [
        "election timeout 150\u2013300\xa0ms",
        "ttl 2\xa0s",
    ]


def test_a_crash_that_lasts_to_the_end_is_dragged_as_one_step(opened: PlayOneTab) -> None:
    page, digest = opened.page, opened.shown()
    fault = page.locator(".stage").get_by_role("slider")
    page.locator("[data-node=n1]").click()
    page.get_by_role("menuitem", name="Crash").click()
    opened.shown(digest)
    start_s = float(fault.get_attribute("aria-valuenow"))
    opened.drag(fault.locator(".frame"), 0.9, 0.2)
    opened.until(lambda: float(fault.get_attribute("aria-valuenow")) > start_s + 2)
    page.get_by_role("button", name="Undo").click()

    opened.until(lambda: float(fault.get_attribute("aria-valuenow")) == start_s)


def test_a_fault_keeps_its_length_at_the_right_edge_and_back(browser: Any, server: PlayServer) -> None:
    opened = PlayOneTab(browser, server, "seed=1&crash=leader@2:3", reduced_motion="reduce")
    fault, digest = opened.page.locator(".stage").get_by_role("slider"), opened.shown()
    for x in (1, 0.2):
        lanes = opened.page.locator(".stage .lanes > svg").bounding_box()
        frame = fault.locator(".frame").bounding_box()
        opened.drag(fault.locator(".frame"), x, (frame["y"] + 9 - lanes["y"]) / lanes["height"])
        digest = opened.shown(digest)

    assert float(fault.get_attribute("aria-valuenow")) < 3
    assert fault.get_attribute("aria-label").endswith("for 3.0 s")


@pytest.mark.parametrize("clock", ["", "&drift=leader@7.9:4"], ids=["added", "just-before"])
def test_overlapping_faults_are_both_named(browser: Any, server: PlayServer, clock: str) -> None:
    opened = PlayOneTab(browser, server, f"seed=1&cut=leader,c1@8:4{clock}")
    digest = opened.shown()
    if not clock:
        opened.page.get_by_role("button", name="Slow clock").click()
        opened.shown(digest)
    labels = " ".join(opened.page.locator(".stage .fault [role=slider] text").all_text_contents())

    assert "link cut" in labels
    assert "slow" in labels


def test_a_tab_says_why_it_cannot_run_a_fault(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "protocol=lease&seed=1&cut=leader,s1@2:3")

    opened.page.locator(".protocols label").first.get_by_text("this protocol has no s1").wait_for()


def test_the_page_says_why_a_protocol_has_no_tab(browser: Any, server: PlayServer) -> None:
    opened = PlayOneTab(browser, server, "scenario=sentinel-no-majority")
    opened.shown()

    assert "No tab for Raft" in opened.page.locator("main").inner_text()


def test_a_link_may_name_a_tab_that_equals_the_own_protocol(browser: Any, server: PlayServer) -> None:
    """The Raft of this example has both extensions already."""
    opened = PlayOneTab(browser, server, "scenario=crashed-leader&protocol=check-quorum")
    opened.shown()
    tabs = opened.page.locator(".protocols label", has_text="CheckQuorum")

    assert tabs.count() == 1
    assert tabs.locator("input").is_checked()


def test_a_click_in_the_table_of_a_lesson_brings_its_run_into_view(browser: Any, server: PlayServer) -> None:
    opened = PlayOneTab(browser, server, "scenario=16-comparison", viewport=PHONE)
    opened.page.get_by_role("button", name="Measure them").click()
    opened.page.locator(".comparison").get_by_role("button", name="Lease").first.click()

    assert 0 < opened.page.locator(".player").bounding_box()["y"] < PHONE["height"] / 2


def test_no_fault_is_offered_after_the_duration(browser: Any, server: PlayServer) -> None:
    """The run goes on until the lease of the crashed leader has expired."""
    opened = PlayOneTab(browser, server, "protocol=lease&seed=1&crash=leader@11:1", reduced_motion="reduce")
    page = opened.page
    page.get_by_role("slider", name="Time").press("End")
    page.get_by_role("slider", name="Time").press("ArrowLeft")
    assert int(page.locator(".player").get_attribute("data-at")) > 12_000_000
    page.locator("[data-node=s1]").click()

    assert page.get_by_role("menuitem", name="Pause").count() == 0
    opened.context.close()


def test_a_lesson_stops_at_its_write_and_remembers_the_prediction(browser: Any, server: PlayServer) -> None:
    opened = PlayOneTab(browser, server, "scenario=09-pause")
    page = opened.page
    page.get_by_label("the store rejects it").check()
    page.get_by_label("Speed").select_option("10")
    page.get_by_label("Slow motion").uncheck()
    page.get_by_role("button", name="Pause the leader").click()
    page.locator(".notice").wait_for()
    assert "accepts a stale write" in page.locator(".log").inner_text()
    page.reload()

    assert (
        "You predicted: It sends the write, and the store rejects it" in page.locator(".answer").inner_text()
    )
    opened.context.close()
