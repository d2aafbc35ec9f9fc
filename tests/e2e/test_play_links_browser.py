"""A link of `leadersim play` gives the same run on another server, or says that it cannot."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from leadersim import run
from leadersim._play.server import PlayServer
from leadersim._run.loading import loads
from sim.scenario import find
from tests.e2e.playing import PlayOneTab, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]
FILE = """
duration: 4s
protocol: {name: raft, nodes: 3, election_timeout: 150ms..300ms}
faults: [{at: 1s, crash: n3, for: 1s}]
"""


@pytest.fixture(scope="module")
def elsewhere() -> Iterator[PlayServer]:
    """Return the server of someone who has neither the sender's files nor their options."""
    yield from serving(find("03-raft")[0])


def follow(browser: Any, server: PlayServer, link: str) -> str:
    """Return the digest that a link gives."""
    opened = PlayOneTab(browser, server, link.partition("#")[2])
    digest = opened.shown()
    assert opened.page.locator(".alert").count() == 0
    assert opened.complaints == []
    opened.context.close()
    return digest


def test_a_link_keeps_the_options_and_survives_the_copied_yaml(
    browser: Any, elsewhere: PlayServer, tmp_path: Path
) -> None:
    """The copied YAML has the name of the example, but not its protocol or its faults."""
    options = ("network.latency=20ms", "duration=6s")
    for server in serving(find("free-play")[0], *options, protocol="etcd"):
        opened = PlayOneTab(browser, server)
        before = opened.shown()
        assert before == run("free-play", protocol="etcd", overrides=options).digest
        opened.page.get_by_role("button", name="Crash", exact=True).click()
        digest = opened.shown(before)
        (tmp_path / "mine.yaml").write_text(opened.copy("Copy YAML"))
        opened.page.get_by_role("button", name="Copy YAML").wait_for()
        assert follow(browser, elsewhere, opened.copy("Copy link")) == digest
        opened.context.close()

    for server in serving(tmp_path / "mine.yaml"):
        opened = PlayOneTab(browser, server)
        assert opened.shown() == digest
        assert follow(browser, elsewhere, opened.copy("Copy link")) == digest
        opened.context.close()


def test_a_reload_reads_the_edited_file_and_each_link_keeps_its_run(
    browser: Any, elsewhere: PlayServer, tmp_path: Path
) -> None:
    file = tmp_path / "my.yaml"
    file.write_text(FILE)
    edited = FILE.replace("150ms..300ms", "400ms..800ms").replace("1s, crash: n3", "2s, pause: leader")
    for server in serving(file):
        opened = PlayOneTab(browser, server)
        page = opened.page
        assert opened.shown() == run(file).digest
        page.get_by_role("button", name="Another seed").click()
        first = opened.copy("Copy link")
        page.reload()  # the file is the same, so the seed stays
        assert opened.shown() == run(file, seed=2).digest

        file.write_text(edited)
        page.reload()
        assert opened.shown() == run(file).digest
        assert page.get_by_label("election timeout minimum").input_value() == "400"
        assert follow(browser, elsewhere, opened.copy("Copy link")) == run(file).digest
        assert follow(browser, server, first) == run(loads(FILE, "my.yaml"), seed=2).digest
        assert opened.complaints == []
        opened.context.close()


@pytest.mark.parametrize(
    ("first", "scenario"),
    [("", ""), ("", "scenario=04-lease"), ("scenario=04-lease", "")],
    ids=["served", "another", "another from the start"],
)
def test_the_address_of_a_restarted_server_keeps_the_changes(browser: Any, first: str, scenario: str) -> None:
    for server in serving(find("03-raft")[0]):
        opened = PlayOneTab(browser, server, first)
        page, digest = opened.page, opened.shown()
        if scenario:
            page.goto(f"{server.address}#{scenario}")
            digest = opened.shown(digest)
        page.get_by_role("button", name="Another seed").click()
        digest = opened.shown(digest)
        server.token = "another-token"
        page.goto(f"{server.address}#token={server.token}")
        page.wait_for_url("**/*seed=*")

        assert opened.shown() == digest
        page.get_by_role("button", name="Another seed").click()
        opened.shown(digest)
        assert page.locator(".alert").count() == 0
        assert ("04-lease" if first or scenario else "03-raft") in page.locator("footer").inner_text()


def test_a_link_that_has_lost_its_last_fault_says_so(browser: Any, elsewhere: PlayServer) -> None:
    opened = PlayOneTab(browser, elsewhere, "scenario=03-raft&seed=1&crash=leader@2:3")
    opened.shown()
    address = opened.copy("Copy link").partition("#")[2]
    cut_short = PlayOneTab(browser, elsewhere, address.partition("&crash")[0])

    assert cut_short.shown() != opened.shown()
    assert "not the run that the sender" in cut_short.page.locator(".alert").inner_text()


def test_a_link_that_cannot_give_its_run_says_so(browser: Any, elsewhere: PlayServer) -> None:
    lesson = "scenario=03-raft&seed=1"
    opened = PlayOneTab(browser, elsewhere, f"{lesson}&digest=00000000")
    opened.page.locator(".alert", has_text="not the run that the sender").wait_for()
    for part in (
        "protocol=etcd",
        "7=@1:2",
        "crash=leader@soon",
        "own.nodes=7",
        "own.election_timeout=1",
        "fence=maybe",
        "row=x",
        "seed=1",
        "latency=5",
    ):
        opened.page.goto(f"{elsewhere.address}#{lesson}&{part}")
        opened.page.get_by_role("alert").filter(has_text=part).wait_for()
        assert opened.page.locator(".stage").count() == 0
    assert opened.complaints == []


def test_the_address_has_a_change_as_soon_as_the_click_ends(browser, elsewhere):
    opened = PlayOneTab(browser, elsewhere)
    opened.shown()
    address = opened.page.get_by_role("button", name="Another seed").evaluate(
        "button => { button.click(); return location.hash; }"
    )

    assert "&seed=2" in address
    opened.context.close()
