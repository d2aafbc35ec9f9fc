"""A real browser for the tests of pages: headless Chromium.

Where it is missing, these tests are skipped, and say what to install; with CI set they fail instead.
"""

import os
import shutil
from collections.abc import Iterator
from typing import Any, NoReturn

import pytest

CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-first-run"]
INSTALL_HINT = "these tests need playwright and chromium: make -C page browser"


@pytest.fixture(scope="session")
def chromium() -> Iterator[Any]:
    """Return the browser that all tests share."""
    try:
        from playwright.sync_api import sync_playwright
    except ImportError:
        _missing()
    if CHROMIUM is None:
        _missing()
    with sync_playwright() as playwright:
        opened = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        yield opened
        opened.close()


@pytest.fixture
def browser(chromium: Any) -> Iterator[Any]:
    """Return the browser, and close the test's pages afterwards: one that runs seeds would slow the next."""
    yield chromium
    for context in chromium.contexts:
        context.close()


def _missing() -> NoReturn:
    (pytest.fail if os.environ.get("CI") else pytest.skip)(INSTALL_HINT)
