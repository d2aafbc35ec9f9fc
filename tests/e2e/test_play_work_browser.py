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


def test_a_lesson_keeps_the_timers_that_its_text_relies_on(browser, server):
    opened = PlayOneTab(browser, server, "scenario=04-lease")
    opened.shown()
    address = opened.page.url
    enter(opened, "ttl in s", "6")
    timers = [opened.page.get_by_label(name).input_value() for name in ("renew interval", "poll interval")]
    assert timers == ["2", "1"]
    enter(opened, "ttl in s", "3")

    assert opened.page.url == address


def test_a_stored_link_to_a_lesson_derives_all_timers_from_its_timeout(browser, server):
    opened = PlayOneTab(browser, server, "scenario=04-lease&protocol=own&seed=4&own.timeout=6")
    opened.shown()

    assert opened.page.get_by_label("poll interval").input_value() == "0.2"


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


def click(opened, name):
    opened.page.get_by_role("button", name=name, exact=True).click()


def choose_lesson(opened, name):
    opened.page.get_by_label("Lesson", exact=True).select_option(name)
    opened.page.locator("footer", has_text=name).wait_for()


def test_back_to_an_old_entry_keeps_the_newer_work(browser, server):
    opened = PlayOneTab(browser, server, "scenario=04-lease", reduced_motion="reduce")
    page = opened.page
    click(opened, "Crash the holder")
    enter(opened, "ttl in s", "6")
    choose_lesson(opened, "06-crashes")
    choose_lesson(opened, "04-lease")
    click(opened, "Another seed")
    click(opened, "Pause")
    opened.until(lambda: "pause=" in page.url)
    digest = opened.shown()
    for name in ("06-crashes", "04-lease"):
        page.go_back()
        page.locator("footer", has_text=name).wait_for()
    choose_lesson(opened, "02-zookeeper")
    choose_lesson(opened, "04-lease")

    assert opened.shown() == digest
    assert page.get_by_role("button", name="Undo").is_enabled()


def test_faults_outlast_a_reload_before_the_engine_has_placed_them(browser, server):
    """Partitions cannot overlap, so the second one has to move after the reload."""
    opened = PlayOneTab(browser, server)
    opened.shown()
    opened.page.route("**/choose", lambda route: None)
    for name in ("Slow clock", "Partition", "Partition"):
        click(opened, name)
    opened.page.reload()
    opened.page.unroute("**/choose")
    opened.page.reload()
    opened.shown()

    assert find_faults(opened).count() == 3
    assert opened.page.get_by_role("alert").count() == 0


def test_a_fault_without_room_is_taken_back_and_is_no_step(browser, server):
    opened = PlayOneTab(browser, server, "seed=1&partition=n1@0.1:11.8")
    digest = opened.shown()
    click(opened, "Partition")
    opened.page.get_by_text("There is no room for this fault").wait_for()

    assert opened.shown() == digest
    assert opened.page.get_by_role("button", name="Undo").is_disabled()


@pytest.mark.parametrize(
    ("lesson", "action"),
    [("04-lease", "0=leader@3.5:8"), ("05-etcd-recipe", "protocol=own"), ("10-fencing", "fence=on")],
)
def test_the_action_of_a_lesson_is_added_to_the_setup(browser, server, lesson, action):
    opened = PlayOneTab(browser, server, f"scenario={lesson}", reduced_motion="reduce")
    enter(opened, "ttl in s", "6")
    click(opened, "Slow clock")
    opened.until(lambda: "drift=" in opened.page.url)
    opened.page.locator(".predict .primary").click()

    assert [part for part in (action, "timeout=6", "drift=") if part not in opened.page.url] == []


def test_undo_takes_back_start_over_after_a_reload_and_another_lesson(browser, server):
    opened = PlayOneTab(browser, server, "scenario=04-lease", reduced_motion="reduce")
    page = opened.page
    page.get_by_label("After 2 to 4 s").check()
    click(opened, "Crash the holder")
    click(opened, "Show the answer")
    digest = enter(opened, "ttl in s", "6")
    click(opened, "Start over")
    page.reload()
    choose_lesson(opened, "06-crashes")
    choose_lesson(opened, "04-lease")
    beginning = opened.shown()
    assert page.get_by_role("button", name="Undo").is_enabled()
    click(opened, "Undo")

    assert opened.shown(beginning) == digest
    assert "Your prediction was right" in page.locator(".answer").inner_text()


def test_a_reload_keeps_the_setup_if_the_storage_is_full(browser, server):
    opened = PlayOneTab(browser, server, "scenario=04-lease")
    digest = opened.shown()
    opened.page.evaluate("() => { Storage.prototype.setItem = () => { throw Error('full'); }; }")
    click(opened, "Another seed")
    digest = opened.shown(digest)
    opened.page.reload()

    assert opened.shown() == digest


def test_the_runs_of_other_tabs_do_not_hold_up_the_visible_one(browser, server):
    """A browser opens six connections to a server, and unanswered calls must leave some of them free."""
    opened = PlayOneTab(browser, server)
    digest = opened.shown()
    opened.until(lambda: "…" not in opened.page.locator(".protocols small").all_text_contents())
    calls = []
    opened.page.route("**/glance", lambda route: calls.append(route))
    for _ in range(3):
        click(opened, "Another seed")
        digest = opened.shown(digest)
        opened.page.wait_for_timeout(400)  # the other tabs are run once editing has paused
    assert len(calls) <= 4
    for route in calls[:]:
        route.fulfill(json={"error": "skipped"})
    opened.until(lambda: len(calls) == 8)

    assert [route.request.post_data_json[1]["seed"] for route in calls] == [2] * 4 + [4] * 4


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
