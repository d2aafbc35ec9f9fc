"""In `leadersim play`, a tab runs what it says, no step loses work, and every input has its effect."""

from io import BytesIO

import pytest
from matplotlib.image import imread

import leadersim
from leadersim._play.playground import open_source
from leadersim._run.loading import loads
from sim.scenario import find
from tests.e2e.playing import PlayOneTab, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}
FILE = "duration: 4s\nprotocol: {name: raft, nodes: 3}\n"


@pytest.fixture(scope="module")
def server():
    yield from serving(find("free-play")[0], "duration=12s")


def enter(opened, label, value):
    digest = opened.shown()
    opened.page.get_by_label(label).fill(value)
    opened.page.get_by_label(label).press("Enter")
    return opened.shown(digest)


def read_tab(opened):
    return opened.page.locator(".protocols :checked + span i").text_content().replace("\xa0", " ")


def find_faults(opened):
    return opened.page.locator(".stage").get_by_role("slider")


# Timeouts -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("protocol", "label", "values", "timeout", "tab"),
    [
        ("raft", "election timeout minimum", ["4000", "10000"], "10s", "election timeout 10\u201320 s"),
        ("lease", "ttl in s", ["1", "12"], "12s", "ttl 12 s"),
        ("zookeeper", "session timeout in s", ["30"], "30s", "session timeout 30 s"),
    ],
)
def test_a_main_timeout_gives_the_timers_of_set_timeout(
    browser, server, protocol, label, values, timeout, tab
):
    opened = PlayOneTab(browser, server, f"protocol={protocol}")
    before = loads(opened.copy("Copy YAML"))
    for value in values:
        digest = enter(opened, label, value)

    assert digest == leadersim.run(before, overrides={"timeout": timeout}).digest
    assert read_tab(opened) == tab
    assert "precedence" not in opened.page.locator("main").inner_text()
    opened.until(lambda: f"timeout={timeout[:-1]}" in opened.page.url)
    opened.page.reload()
    assert opened.shown() == digest


def test_a_timeout_that_returns_to_its_value_brings_the_others_back(browser, server):
    opened = PlayOneTab(browser, server, "protocol=lease")
    digest = opened.shown()
    enter(opened, "ttl in s", "1")

    assert enter(opened, "ttl in s", "10") == digest


def test_a_timer_that_was_entered_stays_when_the_main_one_changes(browser, server):
    opened = PlayOneTab(browser, server)
    enter(opened, "heartbeat interval", "20")
    enter(opened, "election timeout maximum", "250")
    enter(opened, "election timeout minimum", "200")
    parameters = loads(opened.copy("Copy YAML")).protocol.parameters

    assert parameters.heartbeat_interval == 20_000_000
    assert parameters.election_timeout == (200_000_000, 250_000_000)


def test_a_tab_has_the_timeout_that_the_product_grants(browser, server):
    """ZooKeeper grants a session of at most 20 ticks."""
    opened = PlayOneTab(browser, server, "protocol=zookeeper&zookeeper.tick_time=0.2")
    opened.shown()

    assert read_tab(opened) == "session timeout 4 s"


# The student's work -------------------------------------------------------------------------------


def test_a_reload_keeps_the_faults_if_the_server_now_has_the_course(browser):
    for server in serving(find("free-play")[0]):
        opened = PlayOneTab(browser, server)
        digest = opened.shown()
        opened.page.get_by_role("button", name="Crash", exact=True).click()
        digest = opened.shown(digest)
        opened.until(lambda opened=opened: "crash=" in opened.page.url)
        server._read = lambda: open_source("")
        opened.page.reload()

        assert opened.shown() == digest


def test_a_broken_file_says_what_to_do_and_back_returns_to_the_changes(browser, tmp_path):
    file = tmp_path / "my.yaml"
    file.write_text(FILE)
    for server in serving(file):
        opened = PlayOneTab(browser, server)
        page = opened.page
        digest = opened.shown()
        page.get_by_role("button", name="Crash", exact=True).click()
        digest = opened.shown(digest)
        opened.until(lambda page=page: "crash=" in page.url)

        file.write_text(FILE.replace("duration", "duraton"))
        page.reload()
        page.get_by_text("Fix the file and reload").wait_for()
        assert page.locator("pre").inner_text().endswith("duration: 4s")
        assert page.get_by_role("link").count() == 0

        file.write_text(FILE.replace("4s", "5s"))
        page.reload()
        assert opened.shown() == leadersim.run(file).digest
        page.go_back()
        assert opened.shown(leadersim.run(file).digest) == digest


def test_free_play_is_as_it_was_left(browser, server):
    opened = PlayOneTab(browser, server, "scenario=free-play&seed=3&crash=leader@5:8")
    page = opened.page
    digest = opened.shown()
    for way_back in (page.get_by_label("Next lesson"), page.get_by_role("link", name="Free play")):
        page.get_by_label("Previous lesson").click()
        lesson = opened.shown(digest)
        way_back.click()

        assert opened.shown(lesson) == digest


# Keyboard, finger and assistive tools -------------------------------------------------------------


def test_the_left_key_moves_a_fault_earlier_that_waits_for_a_leader(browser, server):
    """The lease of the crashed holder lasts for at least 6 s."""
    opened = PlayOneTab(
        browser, server, "scenario=free-play&protocol=lease&seed=1&crash=leader@10:8&pause=leader@14:9"
    )
    opened.shown()
    pause = opened.page.get_by_role("slider", name="waiting for a leader since 14.0 s")
    pause.focus()
    for due_s in range(13, 8, -1):
        opened.page.keyboard.press("ArrowLeft")
        opened.until(lambda due_s=due_s: f"pause=leader@{due_s}:" in opened.page.url, most_s=10)
        opened.shown()

    assert find_faults(opened).last.get_attribute("aria-valuenow") == "9"


def test_a_plain_click_event_adds_one_fault(browser, server):
    opened = PlayOneTab(browser, server)
    digest = opened.shown()
    opened.page.get_by_role("button", name="Crash", exact=True).dispatch_event("click")
    digest = opened.shown(digest)
    assert find_faults(opened).count() == 1
    opened.page.get_by_role("button", name="Pause", exact=True).press("Enter")
    opened.shown(digest)

    assert find_faults(opened).count() == 2


def test_a_finger_drags_a_fault_to_another_lane_as_one_step(browser, server):
    opened = PlayOneTab(browser, server, "seed=1&pause=n1@3:4", **PHONE)
    page = opened.page
    digest = opened.shown()
    page.locator(".player[data-loaded=true]").wait_for()  # the cluster grows by its clients
    opened.until(lambda: "…" not in page.locator(".protocols small").all_text_contents())
    frame = find_faults(opened).locator(".frame")
    frame.evaluate("frame => frame.scrollIntoView({ block: 'center' })")
    box = frame.bounding_box()
    scrolled = page.evaluate("scrollY")
    finger = opened.context.new_cdp_session(page)

    def swipe(*ys):
        kinds = ["touchStart", *["touchMove"] * (len(ys) - 1)]
        for kind, y in zip(kinds, ys, strict=True):
            point = {"x": box["x"] + box["width"] / 2, "y": box["y"] + y}
            finger.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [point]})
        finger.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})

    swipe(10, 16, 30)  # within its lane, which changes nothing
    assert page.get_by_role("button", name="Undo").is_disabled()
    swipe(20, 30, 50, 70)
    opened.shown(digest)

    assert find_faults(opened).get_attribute("aria-label").startswith("n2 paused from 3.0 s")
    assert page.evaluate("scrollY") == scrolled


# Lessons ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("is_fenced_first", "choice"), [(True, "rejects it"), (False, "accepts it")])
def test_a_prediction_is_judged_by_the_run_that_it_was_about(browser, server, is_fenced_first, choice):
    opened = PlayOneTab(browser, server, "scenario=09-pause", reduced_motion="reduce")
    page = opened.page
    if is_fenced_first:
        page.locator("label.fence").click()
    page.get_by_label(choice).check()
    page.get_by_role("button", name="Pause the leader").click()
    page.get_by_role("button", name="Show the answer").click()
    if not is_fenced_first:
        page.locator("label.fence").click()
    opened.until(lambda: "fence=on" in page.url and "0=" in page.url)
    page.reload()

    assert choice in page.locator(".answer h3").inner_text()
    assert "right" in page.locator(".answer small").inner_text()


def test_a_phone_keeps_the_text_of_a_lesson_in_view_and_the_cursor_leaves_the_red_line(browser, server):
    opened = PlayOneTab(browser, server, "scenario=09-pause", **PHONE)
    page = opened.page

    def is_in_view(selector):
        box = page.locator(selector).bounding_box()
        return 0 <= box["y"] <= PHONE["viewport"]["height"] - box["height"]

    page.get_by_label("Slow motion").uncheck()
    page.get_by_role("button", name="Pause the leader").click()
    page.get_by_role("button", name="Stop").wait_for()
    assert is_in_view(".watch")
    assert is_in_view(".cluster")
    page.get_by_label("Speed").select_option("10")
    page.locator(".notice").wait_for()
    assert is_in_view(".answer")

    line = page.locator(".harm path")
    line.scroll_into_view_if_needed()
    box, cursor = line.bounding_box(), page.locator(".cursor").bounding_box()
    x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    assert cursor["x"] < x < cursor["x"] + cursor["width"]
    pixel = page.screenshot(clip={"x": x - 0.5, "y": y, "width": 1, "height": 1})
    red, green, blue = imread(BytesIO(pixel))[0, 0, :3]
    assert red > 2 * max(green, blue)
