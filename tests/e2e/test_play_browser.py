"""`leadersim play` in a real browser: editing faults, accessibility, and untrusted input."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from leadersim import run
from leadersim._play.course import menu
from leadersim._play.server import PlayServer
from leadersim._run.loading import loads
from sim.scenario import find
from tests.e2e.browsing import Page
from tests.e2e.playing import TOKEN, Play, serving
from tests.support.saved_samples import RELEASES

pytestmark = [pytest.mark.slow, pytest.mark.browser]


@pytest.fixture(scope="module")
def server() -> Iterator[PlayServer]:
    """Return a server of a cluster without faults, whose store is outside Raft."""
    yield from serving(find(["five-nodes-and-a-store"])[0])


SAFE = "Nothing unsafe happened"
LESSONS = [
    # The button, a part of the verdict before it is clicked, and one of the verdict or timeline afterwards.
    ("Switch off the election", SAFE, "The cluster lost"),
    ("Crash the leader", SAFE, "downtime"),
    ("Crash the leader", SAFE, "downtime"),
    ("Crash the holder", SAFE, "downtime"),
    ("Use the tutorials' recipe", SAFE, "More than one node"),
    ("Crash the second leader", SAFE, SAFE),
    ("Partition the leader", SAFE, SAFE),
    ("Slow the holder's clock", SAFE, "already been replaced"),
    ("Pause the leader", SAFE, "already been replaced"),
    ("Switch on fencing tokens", "already been replaced", "Fencing rejected"),
    ("Pause the primary", SAFE, "The cluster lost"),
    ("Pause the scheduler", SAFE, "already started"),
    ("Pause the holder", SAFE, "critical section"),
    ("Partition the publisher", SAFE, "after a newer one"),
    ("Partition the leader and one client", SAFE, "over its limit"),
    ("Measure them", SAFE, SAFE),
]


def test_a_student_takes_the_course_on_a_phone(browser: Any, server: PlayServer) -> None:
    opened = Play(
        browser,
        server,
        "scenario=01-why-a-leader",
        viewport={"width": 390, "height": 860},
        reduced_motion="reduce",
    )
    page, verdict = opened.page, opened.page.locator(".verdict")
    for number, (entry, (action, before, after)) in enumerate(zip(menu(), LESSONS, strict=True), 1):
        opened.headline(entry["title"])
        digest = opened.shown()
        assert before in verdict.inner_text()
        assert not page.locator(".notice").is_visible()
        assert page.locator(".protocols small").count() == 0  # outcomes would give the answer away
        page.get_by_role("button", name=action).click()
        opened.shown(digest)
        if number < len(LESSONS):  # the last one has a table to watch
            assert not verdict.is_visible()
            page.get_by_role("button", name="Show the answer").click()
        assert after in verdict.inner_text() + page.locator(".stage .lanes > svg").text_content()
        assert page.locator(".notice").is_visible()
        assert page.evaluate("document.documentElement.scrollWidth") <= 390
        if number < len(LESSONS):
            page.get_by_role("button", name="Continue").click()

    page.locator(".comparison tr", has_text="0.20 s").wait_for()
    page.locator(".comparison tbody", has_text="pauses").get_by_role("button").last.click()
    page.locator("label.fence").click()
    verdict.locator(".anomaly").wait_for()
    opened.until(lambda: "fence=off" in page.url)
    digest = opened.shown()
    page.reload()  # the address names the row
    assert opened.shown() == digest
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    page.get_by_role("button", name="Go on to free play").click()
    opened.headline("Break it")
    assert opened.complaints == []


def test_a_student_predicts_and_reads_the_code_with_the_keyboard(browser: Any, server: PlayServer) -> None:
    """The first choice of the lesson is right, and the second is wrong."""
    opened = Play(browser, server, "scenario=03-raft", reduced_motion="reduce")
    page, feedback = opened.page, opened.page.locator(".answer small")

    def press(*keys: str) -> None:
        for key in keys:
            page.keyboard.press(key)

    page.get_by_role("button", name="raft.py").focus()
    press("Enter")
    assert "class " in page.get_by_role("dialog", name="leadersim/examples/raft.py").inner_text()
    press("Escape", "Tab", "ArrowDown", "Tab", "Enter")
    press("Tab", "Enter")  # Show the answer
    assert "You predicted: Collecting the votes" in feedback.inner_text()
    assert page.get_by_role("heading", name="What takes most of the time").is_visible()
    press("Tab", "Tab", "Enter")  # Start over
    assert page.locator(".choices :checked").count() == 0
    press("Tab", "Space", "Tab", "Enter", "Tab", "Enter")
    assert "right" in feedback.inner_text()
    press("Tab", "Enter")  # Continue
    opened.headline("lease")
    assert page.locator(".choices :checked").count() == 0
    assert opened.complaints == []


def test_whoever_is_harmed_has_a_lane(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "scenario=14-configuration&protocol=own&seed=1&0=@5.5:5")

    for name in ("client c1", "client c2"):
        lane = opened.page.locator(".victim", has=opened.page.locator(".name", has_text=name))
        assert lane.locator(".harm text").text_content() == "configurations out of order"
        assert lane.locator(".cut text").text_content().startswith("cannot reach n")


def test_a_lesson_follows_the_ordinary_controls_and_the_history(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "scenario=12-job-scheduler")
    page = opened.page
    page.get_by_role("button", name="Pause", exact=True).click()
    page.get_by_role("button", name="Show the answer").click()
    page.locator("label.fence").click()
    opened.until(lambda: "fence=on" in page.url)
    digest = opened.shown()
    page.get_by_label("Lesson", exact=True).select_option("03-raft")
    opened.headline("Raft")
    page.go_back()
    page.get_by_text("Before your own changes").wait_for()
    assert opened.shown() == digest
    page.get_by_role("button", name="Start over").click()
    page.get_by_role("button", name="Pause the scheduler").wait_for()
    assert opened.complaints == []


def test_two_clicks_make_overlapping_faults(browser: Any, server: PlayServer) -> None:
    """A lease survives a slow clock, and a partition, but not both at once."""
    opened = Play(browser, server, "scenario=free-play&protocol=lease&seed=1")
    opened.page.get_by_role("button", name="Slow clock").click()
    opened.headline("PASSED")
    opened.page.get_by_role("button", name="Partition", exact=True).click()
    opened.headline("FAILED")
    assert opened.complaints == []


def test_a_fault_that_waited_is_drawn_where_it_struck(browser: Any, server: PlayServer) -> None:
    """The lease of the crashed holder lasts for more than two further seconds."""
    opened = Play(
        browser, server, "scenario=free-play&protocol=lease&seed=1&crash=leader@10:20&pause=leader@11:8"
    )
    opened.shown()

    assert float(opened.page.get_by_role("slider", name="paused").get_attribute("aria-valuenow")) > 12


def test_a_fault_that_hit_no_node_is_not_drawn_as_if_it_had(browser: Any, server: PlayServer) -> None:
    """Nobody leads one second after the holder of a lease has crashed, and the next fault ends the wait."""
    faults = "crash=leader@10:20&pause=leader@11:8&pause=s1@11.5:0.5"
    opened = Play(browser, server, f"scenario=free-play&protocol=lease&seed=1&{faults}")
    opened.headline("INCONCLUSIVE")

    assert opened.page.get_by_role("slider", name="no leader: not paused").count() == 1
    assert opened.page.locator(".missed text").all_text_contents() == ["missed"]  # the frame is short
    downtime, finding = opened.page.locator(".protocols :checked + span small").all_inner_texts()
    assert downtime.startswith("downtime ")
    assert "no node" in finding


def test_an_address_without_the_token_says_what_to_open(browser: Any, server: PlayServer) -> None:
    opened = Page(browser, f"{server.address}#scenario=09-pause", (server.address,))

    opened.page.get_by_text("Open the address that leadersim play printed").wait_for()


def test_a_process_that_exits_is_not_said_to_have_crashed(browser: Any, server: PlayServer) -> None:
    """A Kubernetes controller exits when it cannot renew its Lease."""
    opened = Play(browser, server, "scenario=free-play&protocol=kubernetes&seed=1&partition=leader@10:20")
    lanes = opened.page.locator(".lanes")

    assert lanes.locator(".store .name").text_content() == "store r1"
    assert lanes.locator(".exit").all_text_contents() == ["exited by itself"]
    assert "leader election lost" in lanes.text_content()
    assert "crashed" not in lanes.text_content()


def test_the_lanes_show_the_tokens_that_the_lesson_on_fencing_names(browser: Any, server: PlayServer) -> None:
    opened = Play(browser, server, "scenario=10-fencing")
    labels, digest = opened.page.locator(".zoom text, .token"), opened.shown()
    opened.until(lambda: labels.all_text_contents() == ["leads", "leads"])
    opened.page.get_by_role("button", name="Switch on fencing tokens").click()
    opened.shown(digest)

    assert labels.all_text_contents() == [
        f"{words} token {token}" for words in ("has seen", "leads with") for token in (1, 2)
    ]


def test_a_partition_causes_stale_writes_and_fencing_prevents_them(browser: Any, server: PlayServer) -> None:
    """One click partitions the leader, a second enables fencing, and Undo reverts the second."""
    opened = Play(browser, server)
    opened.page.get_by_role("button", name="Partition n5").click()
    opened.headline("FAILED")
    assert opened.page.locator("h1 .anomaly").count() == 1
    assert opened.page.locator("dt").all_inner_texts()[:3] == ["election time", "split brain", "availability"]
    assert opened.page.locator(".findings [data-code=split-brain]").count() == 1
    assert "outside the replicated log" in opened.page.locator(".findings").inner_text()
    opened.until(lambda: "partition=" in opened.page.url)
    opened.page.get_by_role("button", name="Reject stale writes with fencing tokens").click()
    opened.headline("PASSED")
    assert opened.page.locator("h1 .warning").count() == 1  # fenced split brain is no harm
    opened.until(lambda: "fence=on" in opened.page.url)
    opened.page.get_by_role("button", name="Undo").click()
    opened.headline("FAILED")
    assert opened.complaints == []


def test_a_fault_is_dragged_in_and_moved(browser: Any, server: PlayServer) -> None:
    """By the mouse: from the tools to a lane, on to another time, and longer; each time the lanes follow."""
    opened = Play(browser, server)
    digests = [opened.shown()]
    fault = opened.page.locator(".stage").get_by_role("slider")
    opened.drag(opened.page.get_by_role("button", name="Pause"), 0.5, 0.2)
    digests.append(opened.shown(digests[-1]))
    assert "n1 paused from" in fault.get_attribute("aria-label")
    opened.drag(fault.locator(".frame"), 0.3, 0.72)
    digests.append(opened.shown(digests[-1]))
    assert "n5 paused from" in fault.get_attribute("aria-label")
    opened.drag(fault.locator(".grip").last, 0.9, 0.72)
    digests.append(opened.shown(digests[-1]))

    assert len(set(digests)) == 4
    # It was dropped on the leader, so it is about the leader, whoever that is under another seed.
    opened.until(lambda: "pause=leader@" in opened.page.url)
    assert opened.complaints == []


@pytest.mark.parametrize(("setup", "taken"), [("", ".tool:has-text('Pause')"), ("pause=n2@12:9", ".frame")])
def test_a_paused_drag_keeps_its_fault(browser: Any, server: PlayServer, setup: str, taken: str) -> None:
    """A fault that rests on n5 becomes one of "the leader". The same drag must still take it on to n1."""
    opened = Play(browser, server, f"seed=1&{setup}".rstrip("&"))
    opened.take(opened.page.locator(taken))
    opened.move(0.3, 0.72)
    opened.until(lambda: "pause=leader@" in opened.page.url)
    opened.move(0.5, 0.2)

    assert "n1 paused from" in opened.page.locator(".stage").get_by_role("slider").get_attribute("aria-label")
    assert opened.complaints == []


def test_a_fault_moves_by_keyboard(browser: Any, server: PlayServer) -> None:
    """Arrows move it in time and to other nodes, Shift stretches it, Enter adds a node, Delete removes it."""
    opened = Play(browser, server, "seed=1&partition=n2@12:18")
    fault = opened.page.locator(".stage").get_by_role("slider")
    fault.focus()
    for key, text in (
        ("ArrowRight", "n2 partitioned from 13.0 s for 18.0 s"),
        ("Shift+ArrowLeft", "n2 partitioned from 13.0 s for 17.0 s"),
        ("ArrowDown", "n3 partitioned from 13.0 s for 17.0 s"),
    ):
        opened.page.keyboard.press(key)
        opened.until(lambda text=text: fault.get_attribute("aria-label") == text)  # type: ignore[misc]
    opened.page.get_by_role("button", name="Add n5 to the partition").press("Enter")
    opened.until(lambda: "n3, n5 partitioned" in fault.get_attribute("aria-label"))
    opened.page.keyboard.press("Delete")  # the focus is back on the fault
    opened.until(lambda: fault.count() == 0)
    opened.headline("Break it")
    assert opened.complaints == []


def test_a_phone_is_enough(browser: Any, server: PlayServer) -> None:
    """400 pixels wide: nothing sticks out, and a finger drags a fault."""
    options = {"viewport": {"width": 400, "height": 860}, "has_touch": True, "is_mobile": True}
    opened = Play(browser, server, "seed=1&partition=leader@12:18&crash=leader@40:10", **options)
    assert opened.page.evaluate("document.documentElement.scrollWidth") <= 400
    assert opened.page.locator(".protocols").evaluate("tabs => tabs.scrollWidth <= tabs.clientWidth")

    fault = opened.page.locator(".stage").get_by_role("slider").first
    fault.scroll_into_view_if_needed()
    box = fault.locator(".frame").bounding_box()
    finger = opened.context.new_cdp_session(opened.page)
    x, y, before = box["x"] + box["width"] / 2, box["y"] + 8, opened.shown()
    for kind, at in (("touchStart", [x]), ("touchMove", [x + 20]), ("touchMove", [x + 60]), ("touchEnd", [])):
        finger.send(
            "Input.dispatchTouchEvent", {"type": kind, "touchPoints": [{"x": each, "y": y} for each in at]}
        )
    opened.shown(before)
    assert "from 12.0 s" not in fault.get_attribute("aria-label")
    assert opened.complaints == []


def test_the_copied_file_and_link_are_the_run_on_screen(browser: Any, server: PlayServer) -> None:
    """The pasted YAML and the opened link give the same digest."""
    allowed = {"permissions": ["clipboard-read", "clipboard-write"]}
    opened = Play(browser, server, "seed=7&fence=off&partition=leader,n2@12.5:18&drift=n3@20:9", **allowed)
    copied = {}
    for name in ("Copy YAML", "Copy link"):
        button = opened.page.get_by_role("button", name=name)
        button.click()
        opened.page.get_by_role("button", name="Copied").wait_for()
        copied[name] = opened.page.evaluate("navigator.clipboard.readText()")
        button.wait_for()
    digest = opened.shown()

    assert run(loads(copied["Copy YAML"])).digest == digest
    assert TOKEN not in copied["Copy link"]
    other = opened.context.new_page()
    other.goto(copied["Copy link"])
    other.locator(f"main[data-digest='{digest}']").wait_for()
    assert opened.complaints == []


@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)
def test_a_link_of_an_earlier_release_gives_its_run(browser: Any, server: PlayServer, release: Path) -> None:
    link, shown = (release / "play-link.txt").read_text().splitlines()
    figures = re.findall(r"\d+\.\d+(?: s|%)", shown)

    opened = Play(browser, server, link.partition("#")[2])
    opened.shown()

    text = opened.page.locator("main").text_content()
    assert figures
    assert [figure for figure in figures if figure not in text] == []


def test_a_message_leads_to_its_cause(browser: Any, server: PlayServer) -> None:
    """The magnifier shows an election; a click on an answer shows the question, and the timer before it."""
    opened = Play(browser, server, "seed=1&crash=leader@12:5")
    opened.page.get_by_role("button", name="was elected").last.click()
    opened.page.get_by_role("button", name="vote granted").first.dispatch_event("click")
    text = opened.page.locator(".details")

    assert "timer “election”" in text.inner_text()
    assert "“request vote”" in text.inner_text()
    assert set(opened.page.locator(".term").all_text_contents()) == {"term 1", "term 2"}
    assert opened.page.locator(".expired").count() >= 1
    assert opened.complaints == []


def test_a_timeout_is_changed_and_kept_in_the_link(browser: Any, server: PlayServer) -> None:
    """A value that the protocol refuses is explained, and can be reset."""
    opened = Play(browser, server, "seed=1&raft.election_timeout=0.2,0.4")
    before, heartbeat = opened.shown(), opened.page.get_by_label("heartbeat interval in ms")
    assert opened.page.get_by_label("election timeout maximum in ms").input_value() == "400"
    heartbeat.fill("100")
    heartbeat.press("Enter")
    opened.shown(before)
    opened.until(lambda: "raft.heartbeat_interval=0.1" in opened.page.url)
    heartbeat.fill("900")
    heartbeat.press("Enter")
    opened.headline("cannot be run")
    opened.page.get_by_role("button", name="Reset").click()
    opened.headline("leads")

    assert heartbeat.input_value() == "50"
    assert opened.complaints == []


def test_seeds_are_dots_that_open_their_run(browser: Any, server: PlayServer) -> None:
    """A dot appears for each seed, and the arrow keys go from one to the next."""
    opened = Play(browser, server, "seed=1&pause=leader@10:12")
    before = opened.shown()
    opened.page.get_by_role("button", name="Try 100 seeds").click()
    opened.until(lambda: opened.page.locator(".seeds circle").count() >= 4)
    opened.page.locator(".seeds circle:not(.now)").first.click()
    opened.shown(before)
    opened.until(lambda: "seed=1&" not in opened.page.url)
    assert opened.complaints == []


def test_a_screen_reader_gets_all_information(browser: Any, server: PlayServer) -> None:
    """Chromium tells a screen reader what happened, and the role and name of all that can be done."""
    opened = Play(browser, server, "seed=1&partition=leader@12:18")
    opened.page.locator(".stage").get_by_role("slider").focus()
    opened.page.get_by_role("button", name="How n2 was elected").press("Enter")
    opened.page.locator(".excerpt").wait_for()
    opened.page.get_by_role("button", name="Try 100 seeds").press("Enter")
    opened.page.locator(".seeds circle").first.wait_for()
    nodes = opened.context.new_cdp_session(opened.page).send("Accessibility.getFullAXTree")["nodes"]
    heard = [
        (node["role"]["value"], node["name"]["value"], {each["name"] for each in node["properties"]})
        for node in nodes
        if not node["ignored"] and "name" in node
    ]
    text = [f"{role}: {name}" for role, name, _ in heard]

    assert [role for role, name, has in heard if "focusable" in has and not name] == []
    for part in (
        "heading: ",
        "cell: split brain from 12.2 s to 30.0 s",
        "slider: n5 partitioned from 12.0 s for 18.0 s",
        "button: Add n3 to the partition",
        "button: n2 to n3: request vote",
        "button: Seed ",
    ):
        assert any(each.startswith(part) for each in text), part


EVIL = "<img src=x onerror=document.title='broken'>"


def test_what_a_file_or_a_link_says_stays_text(browser: Any, tmp_path: Path) -> None:
    """Markup in a file or in an address does not become a part of the page."""
    file = tmp_path / "evil.yaml"
    text = find(["leader-crash"])[0].read_text("utf-8")
    about = f'{{at: 2s..3s, description: "{EVIL}", '
    file.write_text(text.replace("{at: 2s..3s, ", about), "utf-8")
    for served in serving(file):
        opened = Play(browser, served, f"seed=1&protocol={EVIL}")
        opened.headline("cannot be opened")
        assert EVIL in opened.page.locator("main").inner_text()
        opened.page.goto(f"{served.address}#seed=1&crash={EVIL}@3:4")
        opened.headline("This setup cannot be run")
        assert EVIL.lower() in opened.page.locator("main").inner_text().lower()
        assert opened.page.locator("img").count() == 0
        opened.page.get_by_role("button", name="Start from the scenario file").click()
        opened.headline("PASSED")
        assert opened.page.title() == "Break this cluster"
        assert opened.complaints == []
