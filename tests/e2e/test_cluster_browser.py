"""The moving view of the cluster in a real browser: in `play`, in its lessons, and in a report."""

import re
from collections.abc import Iterator
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._play.course import lessons
from leadersim._play.server import PlayServer
from sim.scenario import find
from tests.e2e.browsing import Page
from tests.e2e.playing import Play, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]
PHONE, PROJECTOR = {"width": 390, "height": 844}, {"width": 1280, "height": 800}
RAFT = "scenario=03-raft&seed=1"
TEXTS = """svg => [...svg.querySelectorAll('text')].filter((text) => text.textContent).map((text) => {
  const { x, y, width, height } = text.getBBox();
  const card = text.closest('.node')?.querySelector('.body').getBBox();
  const room = card ?? { x: -1, width: svg.viewBox.baseVal.width + 2 };
  const isInside = x >= room.x && x + width <= room.x + room.width;
  return { text: text.textContent, x, y: y + 1, width, height: height - 2, isInside };
})"""


@pytest.fixture(scope="module")
def server() -> Iterator[PlayServer]:
    """Return a server of the course."""
    yield from serving(find(["free-play"])[0])


class Cluster:
    """The view of the cluster on a page."""

    def __init__(self, opened: Page) -> None:
        self.opened, self.page = opened, opened.page
        self.loaded()

    def loaded(self) -> None:
        """Wait for the messages and timers of the run on screen."""
        self.page.locator(".player[data-loaded=true]").wait_for()

    @property
    def at_s(self) -> float:
        """The time of the cursor."""
        return int(self.page.locator(".player").get_attribute("data-at")) / 1e6

    def nodes(self, saying: str) -> list[str]:
        """Return the nodes whose description has a text."""
        cards = self.page.locator(f'[data-node][aria-label*="{saying}"]')
        return list(cards.evaluate_all("cards => cards.map((card) => card.dataset.node)"))

    def step(self) -> str:
        """Go to the next event, and return what the log says of it. This needs reduced motion."""
        self.page.get_by_role("button", name="Next event").press("Enter")
        return " ".join(self.page.locator(".log .latest").all_inner_texts())

    def step_to(self, event: str) -> None:
        """Step until the log has a text."""
        assert any(event in self.step() for _ in range(60)), event

    def collisions(self) -> list[Any]:
        """Return the texts that overlap another, or leave their card or the picture."""
        texts = self.page.locator(".cluster > svg").evaluate(TEXTS)
        return [text["text"] for text in texts if not text["isInside"]] + [
            (a["text"], b["text"])
            for a, b in combinations(texts, 2)
            if all(
                a[at] < b[at] + b[size] and b[at] < a[at] + a[size]
                for at, size in (("x", "width"), ("y", "height"))
            )
        ]


def test_a_teacher_steps_through_an_election_with_the_keyboard(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, RAFT, viewport=PROJECTOR, reduced_motion="reduce")
    digest, cluster, page = opened.shown(), Cluster(opened), opened.page
    (old,) = cluster.nodes("leader, term 1")
    assert len(cluster.nodes("follower, term 1, timeout")) == 4

    page.locator(f"[data-node={old}]").press("Enter")
    page.get_by_role("menuitem", name="Crash").press("Enter")
    opened.shown(digest)
    cluster.loaded()
    assert cluster.nodes("down") == [old]
    assert page.locator(":focus").get_attribute("data-node") == old

    cluster.step_to("runs out")
    (candidate,) = cluster.nodes("candidate, term 2")
    cluster.step_to("“vote granted” from")
    assert cluster.nodes("2 of 5 votes") == [candidate]  # with its own
    assert len(cluster.nodes(f"voted for {candidate}")) >= 1
    assert "vote granted" in page.locator(".cluster .label").all_text_contents()
    cluster.step_to("becomes the leader with 3 of 5 votes")
    assert cluster.nodes("leader, term 2") == [candidate]
    assert cluster.nodes("votes") == []
    page.get_by_role("button", name="Previous event").press("Enter")
    assert cluster.nodes("leader, term 2") == []

    page.locator(f"[data-node={old}]").press("Enter")
    page.get_by_role("menuitem", name="Restart").press("Enter")
    opened.until(lambda: cluster.nodes("down") == [])
    assert (
        page.locator(".cluster").bounding_box()["y"] + page.locator(".cluster").bounding_box()["height"] < 800
    )
    assert opened.complaints == []


def test_a_click_cuts_one_link_and_messages_are_lost_there(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, RAFT, reduced_motion="reduce")
    digest, cluster, page = opened.shown(), Cluster(opened), opened.page
    (leader,), follower = cluster.nodes("leader,"), cluster.nodes("follower,")[0]
    link = "the link between {} and {}".format(*sorted((leader, follower)))
    box = page.get_by_role("button", name=f"Cut {link}").bounding_box()
    page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
    opened.shown(digest)
    cluster.loaded()
    cluster.step_to(f"from {leader} to {follower} is lost")

    assert page.locator(".wire.cut").count() == 1
    assert page.locator(".arrow.lost").count() in (1, 2)  # a reply may have been on its way
    opened.until(lambda: "cut=leader" in page.url or ",leader@" in page.url)
    page.reload()
    cluster.loaded()
    cluster.step_to("is lost")
    page.get_by_role("button", name=f"Restore {link}").press("Enter")
    opened.until(lambda: page.locator(".wire.cut").count() == 0)
    assert opened.complaints == []


def test_a_second_node_joins_the_side_of_a_partition(browser: Any, server: PlayServer) -> None:
    """Two of five nodes are a minority, so six of the ten links are cut, and the majority elects a leader."""
    opened = Play(browser, server, RAFT, reduced_motion="reduce")
    digest, cluster, page = opened.shown(), Cluster(opened), opened.page
    (leader,), follower = cluster.nodes("leader,"), cluster.nodes("follower,")[0]
    for node, action in ((leader, "Partition"), (follower, f"Join the side of {leader}")):
        page.locator(f"[data-node={node}]").click()
        page.get_by_role("menuitem", name=action).click()
        digest = opened.shown(digest)
        cluster.loaded()
        cluster.step()
    cluster.step_to("becomes the leader")

    assert page.locator(".wire.cut").count() == 6
    assert set(cluster.nodes("term 1")) == {leader, follower}


def test_a_lesson_plays_by_itself_and_then_gives_its_answer(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "scenario=04-lease", viewport=PROJECTOR)
    cluster, page = Cluster(opened), opened.page
    page.get_by_role("button", name="Crash the holder").click()
    page.locator(".future").wait_for()
    assert not page.locator(".notice").is_visible()
    page.locator(".notice").wait_for()
    assert cluster.nodes("leader,") == ["n2"]
    assert page.locator(".future").count() == 0

    # The lanes have the same cursor. n1 is down from 3.5 s on, and its lease has not expired at 4 s.
    lanes = page.locator(".stage .lanes > svg").bounding_box()
    tick = page.locator(".stage .axis", has_text="4").first.locator("line").bounding_box()
    page.mouse.click(tick["x"], lanes["y"] + lanes["height"] - 8)
    assert cluster.at_s == pytest.approx(4, abs=0.05)
    cursor = page.locator(".cursor").bounding_box()
    assert cursor["x"] + cursor["width"] / 2 == pytest.approx(tick["x"], abs=3)
    assert cluster.nodes("leader,") == []
    assert opened.complaints == []


def test_nothing_plays_by_itself_with_reduced_motion(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "scenario=10-fencing", reduced_motion="reduce")
    cluster, page = Cluster(opened), opened.page
    page.get_by_role("button", name="Switch on fencing tokens").click()
    opened.until(lambda: "fence=on" in page.url)
    cluster.loaded()

    assert page.get_by_role("button", name="Play", exact=True).is_visible()
    cluster.step_to("rejects a write")
    assert "write, token 1" in page.locator(".cluster .label").all_text_contents()
    assert cluster.nodes("has seen token 2") == cluster.nodes("rejected from") == ["r1"]


@pytest.mark.parametrize(
    ("viewport", "scheme"), [(PHONE, "dark"), (PROJECTOR, "light")], ids=["phone", "projector"]
)
def test_no_labels_collide_in_any_lesson(
    browser: Any, server: PlayServer, viewport: Any, scheme: str
) -> None:
    opened = Play(
        browser,
        server,
        viewport=viewport,
        color_scheme=scheme,
        reduced_motion="reduce",
        setup="scenario=free-play",
    )
    page = opened.page
    for path, lesson in [*lessons().items()][:-1]:
        page.get_by_label("Lesson", exact=True).select_option(path.stem)
        page.get_by_role("button", name=lesson.action, exact=True).first.wait_for()
        digest = opened.shown()
        page.locator(".lesson").get_by_role("button", name=lesson.action, exact=True).click()
        opened.shown(digest)
        cluster = Cluster(opened)
        for _ in range(10):
            cluster.step()
            assert cluster.collisions() == [], path.stem
        assert page.evaluate("document.documentElement.scrollWidth") <= viewport["width"]
    assert opened.complaints == []


def test_a_report_plays_the_users_own_protocol_offline(browser: Any, tmp_path: Path) -> None:
    """The report has only a part of a long run, and says so elsewhere."""
    scenario = {"duration": "120s", "faults": [{"at": "60s", "crash": "leader"}]}
    result = leadersim.run(scenario, protocol="leadersim.examples.raft:SPEC")
    (tmp_path / "report.html").write_text(leadersim.report(result), "utf-8")
    opened = Page(browser, (tmp_path / "report.html").as_uri(), offline=True, reduced_motion="reduce")
    opened.page.get_by_role("button", name="Watch the cluster").click()
    cluster = Cluster(opened)
    cluster.step_to("runs out")

    assert 60 < cluster.at_s < 61
    assert len(cluster.nodes("candidate, term 2")) == 1
    opened.page.get_by_role("slider", name="Time").press("End")
    opened.page.get_by_text("This page has the messages and timers from").wait_for()
    assert len(cluster.nodes("leader")) == 1
    assert cluster.nodes("timeout") == []
    assert opened.complaints == []


@pytest.fixture
def drifting() -> Iterator[PlayServer]:
    """Return a server of a cluster whose clocks drift from the start of its warm-up."""
    yield from serving(find(["partitioned-leader"])[0], "drift=10%")


def test_a_leader_from_the_warm_up_is_crashed_at_the_cursor(browser: Any, drifting: PlayServer) -> None:
    """The followers' clocks are 10 % fast, and were so when their timers began, before 0."""
    opened = Play(browser, drifting, "seed=1", reduced_motion="reduce")
    page, digest, cluster = opened.page, opened.shown(), Cluster(opened)
    page.get_by_role("slider", name="Time").press("Home")
    (old,) = cluster.nodes(", leader")
    left_s = min(map(float, re.findall(r"timeout ([\d.]+) s", page.locator(".cluster").text_content())))
    assert f"{old} is the leader" in page.locator(".log").inner_text()

    page.locator(f"[data-node={old}]").click()
    page.get_by_role("menuitem", name="Crash").click()
    opened.until(lambda: "crash=leader@0:" in page.url)
    opened.shown(digest)
    cluster.loaded()
    assert cluster.nodes("down") == [old]
    cluster.step_to("runs out")
    assert left_s - 0.1 < 1.1 * cluster.at_s <= left_s  # a card rounds up to 0.1 s


def test_the_log_keeps_up_with_the_clock(browser: Any, server: PlayServer) -> None:
    """Long after the election there are only heartbeats, three per second."""
    opened = Play(browser, server, RAFT, reduced_motion="reduce")
    cluster, page = Cluster(opened), opened.page
    page.get_by_role("slider", name="Time").fill("800")
    cluster.loaded()
    *events, last = page.locator(".log li").all()

    assert cluster.at_s - 0.34 < float(last.locator("time").inner_text().removesuffix(" s")) <= cluster.at_s
    assert len(events) == 3  # routine messages do not push them out


@pytest.mark.parametrize("viewport", [PHONE, PROJECTOR], ids=["phone", "laptop"])
@pytest.mark.parametrize("protocol", ["raft", "zookeeper"])
def test_no_labels_collide_after_a_few_clicks(
    browser: Any, server: PlayServer, protocol: str, viewport: dict[str, int]
) -> None:
    """The faults overlap. Each is selected in turn, and then the messages of each election are opened."""
    setup = f"scenario=free-play&protocol={protocol}"
    opened = Play(browser, server, setup, viewport=viewport, has_touch=viewport is PHONE)
    page, digest = opened.page, opened.shown()
    for tool in ("Pause", "Pause", "Partition"):
        page.locator(".tool", has_text=tool).click()
        digest = opened.shown(digest)

    for fault in page.locator(".fault [role=slider]").all():
        fault.focus()
        assert opened.find_collisions(".lanes > svg :is(text, .remove circle:not(.hit-area))") == []
    for zoom in page.locator(".zoom").all():
        zoom.press("Enter")
        page.get_by_role("region", name=zoom.get_attribute("aria-label")).locator(".axis").first.wait_for(
            state="attached"
        )
        assert opened.find_collisions(".excerpt text") == []
    assert opened.complaints == []
