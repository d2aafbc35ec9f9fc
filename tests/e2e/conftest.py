"""Real browsers for the tests of pages: headless Chromium, and Firefox for a second opinion.

Where one is missing, these tests are skipped, and say what to install; with CI set they fail instead.
"""

import os
import shutil
from collections.abc import Iterator
from typing import Any, NoReturn

import pytest

CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")
FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-first-run"]
INSTALL_HINT = "these tests need playwright, chromium and firefox: make -C page browser"


@pytest.fixture(scope="session")
def driver() -> Iterator[Any]:
    """Return Playwright, of which a process can have only one."""
    try:
        from playwright.sync_api import sync_playwright
    except ImportError:
        _missing()
    with sync_playwright() as playwright:
        yield playwright


@pytest.fixture(scope="session")
def chromium(driver: Any) -> Iterator[Any]:
    """Return the browser that all tests share."""
    if CHROMIUM is None:
        _missing()
    opened = driver.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
    yield opened
    opened.close()


@pytest.fixture
def firefox(driver: Any) -> Iterator[Any]:
    """Return the system's Firefox. On this channel, Playwright speaks WebDriver BiDi and needs no driver."""
    if FIREFOX is None:
        _missing()
    opened = driver.firefox.launch(channel="moz-firefox", executable_path=FIREFOX)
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
