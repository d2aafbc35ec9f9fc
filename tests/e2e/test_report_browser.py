"""The report in a real browser: headless Chromium, offline."""

import json
import re
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

from analysis.examples import split_brain
from analysis.render import Answer, Finding, NextStep, html
from analysis.report.incident import IncidentAnalysis
from analysis.report.page import of_only_run, report
from analysis.results.combination import combine
from analysis.results.gathering import gather
from leadersim import Sweep, compare, read, run, sweep
from protocols.api import MS
from sim.trace.records import Message, RunStarted, Violated
from tests.e2e.browsing import Page
from tests.support.paths import ROOT
from tests.support.synthetic_summaries import failover, summary_of

PAYOUTS = ROOT / "tests" / "data" / "explain" / "payouts.yaml"
NODES = ("n1", "n2", "n3", "n4", "n5")
EVIL = "<script>window.pwned = true</script><img src=x onerror='window.pwned = true'>"

pytestmark = [pytest.mark.slow, pytest.mark.browser]


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a report of two runs: a short one with all messages, and a synthetic one with incidents."""
    path = tmp_path_factory.mktemp("report") / "report.html"
    short = ["duration=4s", "faults.0.at=1s", "faults.1.at=3s", "faults.1.for=500ms", "workload.rate=20/s"]
    short += ["warm_up=0s", "faults.0.for=2s"]
    runs = run("leader-crash", trace="full", overrides=short), split_brain()
    path.write_text(report([gather([each]) for each in runs]))  # not as a comparison of the two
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
    section = opened.page.locator("section.leadersim").first
    titles = section.locator("option", has_text="was elected").all_text_contents()

    assert len(titles) == 3
    for title in titles:
        section.get_by_label("Show messages").select_option(label=title)
        assert title.endswith(section.locator(".excerpt h2").inner_text())
        section.get_by_role("button", name="vote granted").first.dispatch_event("click")
        assert "timer “election”" in section.locator(".details").inner_text()
    assert opened.complaints == []


def test_keyboard_is_enough(browser: Any, file: Path) -> None:
    """Enter opens an excerpt, selects a message and closes the excerpt."""
    opened = Report(browser, file.as_uri())
    section = opened.page.locator("section.leadersim").first
    section.get_by_role("button", name="was elected").first.press("Enter")
    section.get_by_role("button", name="request vote").first.press("Enter")

    assert "RequestVote" in section.locator(".details").inner_text()
    section.get_by_role("button", name="Close").press("Enter")
    assert section.locator(".excerpt").count() == 0
    assert opened.complaints == []


def test_a_violation_can_be_opened(browser: Any, tmp_path: Path) -> None:
    """A violation's excerpt belongs to no leadership, and includes the messages of clients."""
    busy = ["warm_up=0s", "duration=2s", "faults=[]", "workload.rate=100/s"]
    result = run("leader-crash", trace="full", overrides=busy)
    result.records.insert(-1, Violated(result.records[-1].at_ns, "linearizability", (), "", ""))
    file = tmp_path / "violation.html"
    file.write_text(report([result]))
    opened = Report(browser, file.as_uri())
    assert opened.page.locator(".excerpt").count() == 0
    opened.page.get_by_role("button", name="Violation of linearizability").press("Enter")
    opened.page.locator(".message").first.wait_for(state="attached")

    assert opened.page.locator(".excerpt h2").inner_text() == "Violation of linearizability"
    assert opened.page.locator(".excerpt .violation").count() == 1
    assert {"c1", "c2"} & set(opened.page.locator(".excerpt .name").all_text_contents())
    assert opened.complaints == []


def test_names_of_a_scenario_stay_text(browser: Any, tmp_path: Path) -> None:
    """A trace may hold anything: in the title, in a record, in what a fault is about."""
    evil = run("leader-crash", trace="full", overrides=["warm_up=0s", "duration=2s", "faults=[]"])
    evil.records[0] = RunStarted(0, EVIL, EVIL, 1, 2 * 10**9, (EVIL, *NODES), (EVIL, *NODES), (), (), 10**9)
    path = tmp_path / "evil.html"
    path.write_text(report([evil]))
    opened = Report(browser, path.as_uri())

    assert opened.page.evaluate("window.pwned") is None
    assert EVIL in opened.page.locator("h1").inner_text()
    assert EVIL in opened.page.locator(".lanes svg text").all_text_contents()
    assert opened.complaints == []


@pytest.mark.parametrize("width", [390, 1000])
def test_lanes_have_the_words_of_the_scenario(browser: Any, tmp_path: Path, width: int) -> None:
    """The longest name and description stay on the page, and times are times of day."""
    name, description = "billing-worker-eu-central-1-blue", "the switch in rack 12 rebooted " * 9
    scenario = {
        "name": "incident",
        "start": "23:59:58",
        "duration": "6s",
        "protocol": {"name": "raft", "nodes": 3},
        "names": {"n1": name},
        "faults": [{"at": "00:00:01", "pause": name, "for": "1s", "description": description}],
    }
    (tmp_path / "incident.html").write_text(report(run(scenario)))
    opened = Report(browser, (tmp_path / "incident.html").as_uri(), viewport={"width": width, "height": 800})
    labels = opened.page.locator(".lanes > svg text")
    boxes = [label.bounding_box() for label in labels.all()]

    assert {name, "00:00:00"} <= set(labels.all_text_contents())
    assert all(0 <= box["x"] <= width - box["width"] for box in boxes)
    assert "from 00:00:01.0 to 00:00:02.0" in opened.page.locator(".caption title").text_content()
    assert opened.complaints == []


def test_a_card_is_dark_amid_light_text(browser: Any, tmp_path: Path) -> None:
    """The dark theme of nbconvert declares no colour scheme, and dark names would be invisible on it."""
    (tmp_path / "card.html").write_text(f'<body style="color: white">{split_brain()._repr_html_()}')
    opened = Page(browser, (tmp_path / "card.html").as_uri())
    root = opened.page.frame_locator("iframe").locator("html")

    opened.until(lambda: root.evaluate("root => root.style.colorScheme") == "dark", most_s=10)


def test_fits_a_phone(browser: Any, file: Path) -> None:
    """390 pixels wide: nothing sticks out of the page."""
    opened = Report(
        browser, file.as_uri(), viewport={"width": 390, "height": 844}, has_touch=True, is_mobile=True
    )

    assert opened.page.evaluate("document.documentElement.scrollWidth") <= 390
    assert opened.complaints == []


@pytest.mark.parametrize("width", [390, 1000])
def test_labels_do_not_collide_and_a_short_split_brain_is_seen(
    browser: Any, tmp_path: Path, width: int
) -> None:
    """Within half a minute of twenty there are an outage, split brain, stale writes and duplicate jobs."""
    (tmp_path / "payouts.html").write_text(report(run(PAYOUTS)))
    opened = Report(browser, (tmp_path / "payouts.html").as_uri(), viewport={"width": width, "height": 800})
    boxes = [label.bounding_box() for label in opened.page.locator(".lanes > svg text").all()]
    split_brain = opened.page.locator(".band.split-brain")

    for one, other in combinations(boxes, 2):
        assert any(
            one[start] + one[size] <= other[start] or other[start] + other[size] <= one[start]
            for start, size in (("x", "width"), ("y", "height"))
        )
    assert split_brain.locator(".cap").bounding_box()["width"] >= 4
    assert split_brain.locator("text").text_content() == "split brain 10.0 s"
    assert opened.page.locator(".harm text").count() == 2


@pytest.fixture(scope="module")
def comparison(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Return the address of a page with the columns of the demo, including rejected writes."""
    scenarios = ["comparison/partitioned-with-drift", "comparison/paused-leader"]
    sweep = compare(scenarios, ["lease", "zookeeper"], seeds=3, jobs=1)
    path = tmp_path_factory.mktemp("comparison") / "comparison.html"
    path.write_text(report(sweep))
    return path.as_uri()


def test_a_laptop_shows_the_verdict_one_table_with_bars_and_one_timeline(browser, comparison):
    opened = Page(browser, comparison, viewport={"width": 1280, "height": 800})
    page = opened.page
    page.locator(".lanes > svg").first.wait_for()
    shown = [
        page.locator(f"{each}:visible") for each in ("h1", ".conclusion", "table:has(.bar)", ".lanes > svg")
    ]

    assert [each.count() for each in shown] == [1, 1, 1, 1]
    tops = [each.bounding_box()["y"] for each in shown]
    assert tops == sorted(tops)
    assert page.locator("table", has_text="availability").filter(has_text="zookeeper").count() == 1
    assert opened.find_collisions(".lanes > svg text:visible") == []
    assert opened.complaints == []


@pytest.mark.parametrize("width", [390, 800, 1280])
def test_all_bars_have_one_scale_and_a_dot_for_each_run(browser, comparison, width):
    page = Page(browser, comparison, viewport={"width": width, "height": 800}).page
    pixels_per_second = []
    for cell in page.locator("td:has(.bar rect)").all():
        number, unit = cell.text_content().split()
        if unit == "s" and float(number) >= 2:  # so that two digits are within 2.5%
            pixels_per_second.append(cell.locator("rect").first.bounding_box()["width"] / float(number))
            assert cell.locator("circle").count() == 3

    assert len(pixels_per_second) > 4
    assert max(pixels_per_second) / min(pixels_per_second) < 1.06


@pytest.mark.parametrize("width", [390, 1280])
def test_the_whole_difference_is_shown_below_the_verdict(browser: Any, tmp_path: Path, width: int) -> None:
    main = summary_of(lambda seed: failover(100 * MS), 100)
    pr = summary_of(lambda seed: failover((110 + seed % 9) * MS), 100)
    path = tmp_path / "difference.html"
    path.write_text(report(combine([Sweep([main]), Sweep([pr])], [Path("main"), Path("pr")])))
    page = Page(browser, path.as_uri(), viewport={"width": width, "height": 800}).page
    table = page.locator("table:visible", has_text="95% interval")

    assert page.locator("p:visible", has_text="pr minus main").count() == table.count() == 1
    box = table.bounding_box()
    assert box["y"] > page.locator(".conclusion").bounding_box()["y"]
    assert box["x"] + box["width"] <= width


CUT_OFF = """cells => cells.filter((cell) => {
  const text = document.createRange();
  text.selectNodeContents(cell);
  return text.getBoundingClientRect().right > cell.closest('.wide').getBoundingClientRect().right + 0.5;
}).map((cell) => cell.textContent)"""


@pytest.fixture(scope="module")
def year(tmp_path_factory):
    """Return the address of a design review with a target."""
    incidents = {
        name: {"occurs": "4/year", "faults": [{"at": "1s", fault: "leader", "for": "2s"}]}
        for name, fault in (("host-dies", "crash"), ("gc-pause", "pause"))
    }
    folder = tmp_path_factory.mktemp("year")
    (folder / "year.yaml").write_text(
        json.dumps({"duration": "4s", "protocol": "raft", "incidents": incidents})
    )
    vary = {"timeout": ["300ms", "600ms"]}
    swept = sweep(folder / "year.yaml", seeds=2, vary=vary, require=["availability >= 99%"], jobs=1)
    (folder / "year.html").write_text(report(swept))
    return (folder / "year.html").as_uri()


@pytest.fixture(scope="module")
def undecided(tmp_path_factory):
    """Return the address of `report main pr --require`, with too few seeds to decide."""
    folder = tmp_path_factory.mktemp("undecided")
    crash = {"duration": "2s", "protocol": "raft", "faults": [{"at": "1s", "crash": "leader"}]}
    for name, timeout in (("main", "150ms"), ("pr", "160ms")):
        sweep(crash, seeds=3, overrides={"timeout": timeout}, jobs=1).save(folder / name)
    both = read(folder / "main", folder / "pr", require=["election_time <= +5%", "downtime <= +50ms"])
    (folder / "undecided.html").write_text(report(both))
    return (folder / "undecided.html").as_uri()


@pytest.mark.parametrize("kind", ["comparison", "year", "undecided"])
def test_a_phone_shows_every_cell_whole_and_under_its_heading(browser, request, kind):
    address = request.getfixturevalue(kind)
    opened = Page(browser, address, viewport={"width": 1280, "height": 844})
    page = opened.page
    cells = page.locator("table:has(thead) td:visible", has_text=re.compile("."))
    on_a_laptop = cells.all_text_contents()
    page.set_viewport_size({"width": 390, "height": 844})
    opened.until(lambda: cells.evaluate_all(CUT_OFF) == [], most_s=10)

    assert cells.all_text_contents() == on_a_laptop
    assert opened.find_collisions("td.number:visible") == []
    number = page.locator(".stacked td.number").first
    assert number.evaluate("cell => parseFloat(getComputedStyle(cell).fontSize)") >= 12
    assert number.get_attribute("data-label") in number.evaluate(
        "td => getComputedStyle(td, '::before').content"
    )
    page.locator("details").evaluate_all("all => all.forEach((details) => { details.open = true; })")
    opened.until(lambda: cells.evaluate_all(CUT_OFF) == [], most_s=10)
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    assert opened.find_collisions("img:visible") == []
    assert opened.complaints == []


def test_a_screen_reader_gets_the_same_table_on_a_phone(browser, comparison):
    heard = []
    for width in (390, 1280):
        opened = Page(browser, comparison, viewport={"width": width, "height": 844})
        opened.page.locator(".lanes > svg").first.wait_for()
        nodes = opened.context.new_cdp_session(opened.page).send("Accessibility.getFullAXTree")["nodes"]
        named = [
            (node["role"]["value"], node["name"]["value"].strip())
            for node in nodes
            if not node["ignored"] and "name" in node
        ]
        heard.append(
            [
                each
                for each in named
                if each in (("cell", "3/3"), ("columnheader", "worst"), ("rowheader", "lease"))
            ]
        )

    assert sorted(heard[0]) == sorted(heard[1])
    assert len(set(heard[0])) == 3


def test_without_scripts_the_names_of_the_rows_stay_in_view(browser, comparison):
    page = Page(browser, comparison, viewport={"width": 390, "height": 844}, java_script_enabled=False).page
    row = page.locator("tr:has(.bar)").first
    row.locator("td").last.scroll_into_view_if_needed()

    assert row.locator("td").first.bounding_box()["x"] < row.locator("th").bounding_box()["x"] + 20
    assert row.locator("th").bounding_box()["x"] >= 0


def test_a_printed_review_begins_with_the_verdict_and_the_year_and_has_each_table_once(browser, year):
    page = Page(browser, year).page
    preview_print(page)
    tops = [page.locator(".conclusion").bounding_box()["y"]]
    for words in ("unsafe", "at most", "election time"):
        table = page.locator("table:visible", has=page.locator("thead", has_text=words))
        assert table.count() == 1
        tops.append(table.bounding_box()["y"])

    assert tops == sorted(tops)
    assert tops[1] < 500


@pytest.mark.parametrize("width", [390, 1000])
def test_a_name_above_the_lanes_is_nearest_to_its_own(browser, tmp_path, width):
    names = {"n1": "a", "n2": "zürich-primary-database-node-003"}
    scenario = {"duration": "2s", "protocol": {"name": "lease", "nodes": 3, "timeout": "1s"}, "names": names}
    (tmp_path / "names.html").write_text(report(run(scenario)))
    page = Report(browser, (tmp_path / "names.html").as_uri(), viewport={"width": width, "height": 800}).page

    def find_middles(selector):
        boxes = [lane.locator(selector).first.bounding_box() for lane in page.locator(".lane").all()]
        return [box["y"] + box["height"] / 2 for box in boxes]

    lanes = find_middles("rect")
    assert [min(lanes, key=lambda lane: abs(lane - name)) for name in find_middles(".name")] == lanes
    assert len(lanes) == 4


def test_a_message_shows_every_digit_of_a_large_number(browser, tmp_path):
    result = run({"duration": "1s", "warm_up": "0s", "protocol": "raft"}, trace="full")
    for record in result.details:
        if type(record) is Message:
            record.fields["session"] = [2**63 + 1]
    (tmp_path / "digits.html").write_text(report(result))
    page = Report(browser, (tmp_path / "digits.html").as_uri()).page
    page.get_by_label("Show messages").select_option(index=1)
    page.get_by_role("button", name="vote granted").first.dispatch_event("click")

    assert f"session [{2**63 + 1}]" in page.locator(".details").inner_text()


def test_the_lanes_and_the_cluster_both_show_a_candidate_with_pre_votes(browser, tmp_path):
    """The two survivors of five cannot get a third pre-vote."""
    faults = [{"at": "1s", "crash": ["n1", "n2"]}, {"at": "1s", "crash": "leader"}]
    scenario = {
        "duration": "3s",
        "protocol": {"name": "raft", "nodes": 5, "pre_vote": True},
        "faults": faults,
    }
    (tmp_path / "pre.html").write_text(report(run(scenario)))
    page = Report(browser, (tmp_path / "pre.html").as_uri()).page
    page.get_by_role("button", name="Watch the cluster").click()
    page.get_by_role("slider", name="Time").fill("800")
    cards = page.locator(".node.is-campaigns", has_text="pre-votes").locator(".name").all_text_contents()
    lanes = page.locator(".lane:has(> g:last-of-type > .campaigns) .name").all_text_contents()

    assert cards
    assert sorted(cards) == lanes


def test_a_long_word_wraps_in_the_tables_of_a_phone(browser: Any, tmp_path: Path) -> None:
    word = "0123456789" * 6
    crash = {"at": "1s", "crash": "leader", "description": word}
    sweeps = [Sweep([summary_of(lambda seed: failover((100 + seed) * MS), 100)]) for _ in range(2)]
    sources = (
        run({"duration": "2s", "protocol": "raft", "faults": [crash]}),
        combine(sweeps, [Path("main"), Path(word)]),
    )
    for source in sources:
        (tmp_path / "long.html").write_text(report(source))
        page = Page(browser, (tmp_path / "long.html").as_uri(), viewport={"width": 390, "height": 844}).page
        tables = page.locator("table:visible:not(.sr-only *)")

        assert tables.filter(has_text=word).count() > 0
        assert max(table.bounding_box()["width"] for table in tables.all()) <= 390 - 2 * 12


def test_failed_is_red_in_the_tables_of_a_run_and_of_a_comparison(browser: Any, tmp_path: Path) -> None:
    expect = {"election_time": "< 1ms", "leader_changes": ">= 1"}
    crash = {"duration": "2s", "protocol": "raft", "faults": [{"at": "1s", "crash": "leader"}]}
    scenarios = [crash | {"expect": expect}, crash]
    for source in (
        run(scenarios[0]),
        combine([gather([run(each)]) for each in scenarios], [Path("strict"), Path("lax")]),
    ):
        (tmp_path / "failed.html").write_text(report(source))
        page = Page(browser, (tmp_path / "failed.html").as_uri(), viewport={"width": 390, "height": 844}).page
        cells = page.locator(":is(th, td):visible").evaluate_all(
            "all => all.map((cell) => [cell.textContent, getComputedStyle(cell).color])"
        )
        colors = dict(cells)

        assert colors["FAILED"] != colors["ok"]


# The browser draws and hits a clipped line only within the shape that its `clip-path` refers to.
COUNT_UNCLIPPED = """diagram => {
  diagram.scrollIntoView({ block: 'center' });
  return [...diagram.querySelectorAll('.message circle')].filter((end) => {
    const { x, y, width, height } = end.getBoundingClientRect();
    return document.elementsFromPoint(x + width / 2, y + height / 2).includes(end);
  }).length;
}"""


def test_two_open_diagrams_each_show_all_their_messages(browser: Any, tmp_path: Path) -> None:
    """The second has seven lanes, and so is higher than the first, which has three."""
    crash = {"duration": "2s", "faults": [{"at": "1s", "crash": "leader"}]}
    runs = [run(crash | {"protocol": {"name": "raft", "nodes": nodes}}) for nodes in (3, 7)]
    (tmp_path / "two.html").write_text(report([gather([each]) for each in runs]))
    opened = Report(browser, (tmp_path / "two.html").as_uri())
    for section in opened.page.locator("section.leadersim").all():
        section.get_by_label("Show messages").select_option(index=1)  # the first election
        section.locator(".message").first.wait_for(state="attached")
    first, second = opened.page.get_by_role("group", name="Messages", exact=True).all()
    ids = opened.page.locator("[id]").evaluate_all("all => all.map((element) => element.id)")

    for diagram, nodes in ((first, 3), (second, 7)):
        assert diagram.evaluate(COUNT_UNCLIPPED) == diagram.locator(".message circle").count() >= nodes
    assert len(ids) == len(set(ids))
    assert opened.complaints == []


def test_the_folded_rows_and_the_table_of_a_phone_mark_split_brain(browser: Any, comparison: str) -> None:
    """A lease cannot have split brain under a pause, because its holder checks its clock on resuming."""
    page = Page(browser, comparison, viewport={"width": 390, "height": 844}, is_mobile=True).page
    page.get_by_text("The worst run of each other row").click()
    paused = page.locator("summary", has_text="The leader pauses")
    red = page.locator(".band.split-brain .cap").first.evaluate("cap => getComputedStyle(cap).fill")
    counts = page.locator("td:visible", has_text="/3").evaluate_all(
        "all => all.map((cell) => [cell.textContent, getComputedStyle(cell).color])"
    )

    assert "split brain" in paused.filter(has_text="zookeeper").inner_text()
    assert "split brain" not in paused.filter(has_text="lease").inner_text()
    assert {text == "0/3" for text, _ in counts} == {True, False}
    assert all((color == red) == (text != "0/3") for text, color in counts)


def preview_print(page: Any) -> None:
    page.evaluate("dispatchEvent(new Event('beforeprint'))")
    page.set_viewport_size({"width": 680, "height": 1000})  # A4 within its margins
    page.emulate_media(media="print")


def test_a_printed_comparison_has_one_table_with_its_bars(browser: Any, comparison: str) -> None:
    page = Page(browser, comparison, viewport={"width": 1280, "height": 800}).page
    lanes = page.locator(".lanes > svg").first
    lanes.wait_for()
    preview_print(page)

    assert page.locator("table:visible", has_text="median").count() == 1
    assert "--protocol lease" in page.locator("main").inner_text()
    assert page.locator("table:visible:has(.bar)").bounding_box()["width"] <= 680
    assert lanes.evaluate("svg => svg.getScreenCTM().a") == pytest.approx(1, abs=0.05)

    page.evaluate("dispatchEvent(new Event('afterprint'))")
    assert page.locator("details[open] > summary").all_text_contents() == []


def test_a_printed_table_keeps_the_columns_of_its_expectations(browser, tmp_path):
    scenario = {
        "duration": "3s",
        "protocol": {"name": "raft", "nodes": 3},
        "faults": [{"at": "1s", "crash": "leader"}],
        "expect": {"downtime": "< 0.5s", "election_time": "< 0.5s"},
    }
    swept = sweep(scenario, seeds=2, vary={"timeout": ["150ms", "600ms"]}, jobs=1)
    (tmp_path / "sweep.html").write_text(report(swept))
    page = Page(browser, (tmp_path / "sweep.html").as_uri()).page
    preview_print(page)
    table = page.locator("table:visible", has_text="runs that fail").bounding_box()

    assert table["x"] + table["width"] <= 680


def test_a_printed_explanation_has_the_seed_and_the_replay_command(browser: Any, tmp_path: Path) -> None:
    result = run({"duration": "1s", "protocol": "raft"}, seed=4)
    analysis = IncidentAnalysis(Finding("fault-missed", {"fault": "a crash"}), "", [], [], [], [])
    answer = of_only_run(gather([result]), analysis)
    assert answer is not None
    (tmp_path / "incident.html").write_text(html.page([answer]))
    page = Page(browser, (tmp_path / "incident.html").as_uri()).page
    preview_print(page)
    printed = page.locator("main").inner_text()

    assert "; seed 4" in printed
    assert "election time" in printed
    assert result.replay in printed


def test_no_line_ends_within_an_option(browser: Any, tmp_path: Path) -> None:
    answer = Answer(steps=[NextStep("replay", command="leadersim run" + " --set a=1" * 40)])
    (tmp_path / "command.html").write_text(html.page([answer]))
    page = Page(browser, (tmp_path / "command.html").as_uri(), viewport={"width": 390, "height": 844}).page
    lines = page.get_by_text("--set").evaluate_all("all => all.map((each) => each.getClientRects().length)")

    assert set(lines) == {1}


def test_a_long_outage_at_the_end_is_not_labelled_with_its_short_first_part(browser, tmp_path):
    """Only 1 s of about 15 s is within the `duration`, and a phone has no room to say both."""
    scenario = {"duration": "10s", "protocol": "kubernetes", "faults": [{"at": "9s", "crash": "leader"}]}
    (tmp_path / "late.html").write_text(report(run(scenario)))
    page = Report(browser, (tmp_path / "late.html").as_uri(), viewport={"width": 390, "height": 844}).page

    assert page.locator(".lanes > svg .band.none text").all_text_contents() == ["outage"]


def test_the_lanes_show_a_crash_of_the_store_and_the_end_of_the_scenario(
    browser: Any, tmp_path: Path
) -> None:
    """The store comes back 2 s after the end."""
    scenario = {
        "duration": "10s",
        "protocol": {"name": "lease", "timeout": "1s"},
        "workload": {"name": "external-store", "fenced": True},
        "faults": [{"at": "8s", "crash": "r1", "for": "4s"}],
    }
    (tmp_path / "store.html").write_text(report(run(scenario)))
    page = Report(browser, (tmp_path / "store.html").as_uri()).page
    end = page.locator(".lanes > svg .scenario-end").bounding_box()
    tick = page.locator(".axis", has_text="10").locator("line").bounding_box()

    assert page.locator(".store title").text_content() == "store r1: down from 8.0 s to 12.0 s"
    assert end["x"] == pytest.approx(tick["x"], abs=3)
    assert "end of the scenario" in page.locator(".legend").inner_text()
