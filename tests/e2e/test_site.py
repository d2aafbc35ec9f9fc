"""The documentation builds without warnings, and works from disk without network requests."""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.browsing import Page
from tests.support.paths import DOCUMENTS, ROOT
from tools.documents.diagrams import find_diagrams

pytestmark = [pytest.mark.slow, pytest.mark.browser]

ASKED = re.compile(r"""(?:\bsrc=|<link[^>]*\bhref=|url\(|@import\s+)["']?(?:https?:)?//[^"')\s]+""")


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the folder of the site."""
    folder = tmp_path_factory.mktemp("site")
    build = [sys.executable, "-m", "sphinx", "--fail-on-warning", "--keep-going", "--quiet"]
    built = subprocess.run(
        [*build, "--doctree-dir", folder / "doctrees", ROOT / "docs", folder / "html"],
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
    )
    assert built.returncode == 0, built.stderr  # a dead link or anchor is a warning
    return folder / "html"


def test_site_is_small_and_alone(site: Path) -> None:
    """At most 10 MB without the playground, and no request to another host."""
    pages = [page for page in site.rglob("*.html") if page.stem != "search"]
    asked = {page.name: found for page in pages if (found := ASKED.findall(page.read_text("utf-8")))}

    assert asked == {}
    assert {page.stem for page in DOCUMENTS} <= {page.stem for page in pages}
    assert sum(file.stat().st_size for file in site.rglob("*") if file.is_file()) < 10_000_000


def test_every_diagram_becomes_a_player(site: Path) -> None:
    assert [image.name for image in find_diagrams() if (site / "_images" / image.name).exists()] == []


def test_pages_show_runs(browser: Any, site: Path) -> None:
    """From disk, on a phone, and dark when the page is."""
    opened = Page(
        browser, (site / "systems" / "kubernetes.html").as_uri(), viewport={"width": 400, "height": 800}
    )
    frame = opened.page.locator("figure iframe").first
    frame.scroll_into_view_if_needed()
    lanes = frame.content_frame.locator("leader-lanes")
    lanes.get_by_role("button", name="The first stale write").wait_for()
    seen = "frame => getComputedStyle(frame.contentDocument.querySelector('.lanes')).color"
    light = frame.evaluate(seen)
    opened.page.evaluate("document.body.dataset.theme = 'dark'")
    opened.until(lambda: frame.evaluate(seen) != light)

    assert opened.page.evaluate("document.documentElement.scrollWidth") <= 400
    assert lanes.evaluate("lanes => lanes.ownerDocument.documentElement.scrollWidth") <= 400
    assert opened.complaints == []


def test_the_landing_page_opens_with_a_live_diagram(browser: Any, site: Path) -> None:
    """This site has no playground, so the diagram cannot depend on Python."""
    opened = Page(browser, (site / "index.html").as_uri(), viewport={"width": 1280, "height": 720})
    frame = opened.page.locator(".runs iframe:visible")
    election = frame.content_frame.get_by_role("button", name="was elected").last
    assert election.bounding_box()["y"] < 720
    assert frame.content_frame.locator(".harm").count() == 0  # a plain failover
    election.click()
    frame.content_frame.locator(".excerpt").wait_for()
    opened.page.get_by_role("button", name="With fencing").click()
    frame.content_frame.get_by_text("write rejected by fencing").wait_for()

    assert opened.complaints == []


def test_the_pattern_for_external_requests_finds_scripts_styles_and_fonts() -> None:
    """The pattern finds scripts, styles and fonts, and lets links be."""
    assert ASKED.search('<script src="https://cdn.example/x.js">')
    assert ASKED.search('<link rel="stylesheet" href="//fonts.example/x.css">')
    assert ASKED.search("src: url('https://fonts.example/x.woff')")
    assert not ASKED.search('<a href="https://raft.github.io">Raft</a>')
