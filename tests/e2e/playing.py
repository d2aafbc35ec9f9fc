"""The server and the page of `leadersim play`, for tests in a browser."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from threading import Thread
from typing import Any

from leadersim._play.playground import Playground
from leadersim._play.server import PlayServer
from tests.e2e.browsing import Page

TOKEN = "a-token"


def serving(path: Path, *overrides: str, **options: Any) -> Iterator[PlayServer]:
    """Serve a scenario while a test runs."""
    server = PlayServer(partial(Playground.read, path, overrides, **options), TOKEN)
    Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


class Play(Page):
    """The page, with no request to anywhere else."""

    def __init__(self, browser: Any, server: PlayServer, setup: str = "", **options: Any) -> None:
        url = f"{server.address}#{setup}{'&' if setup else ''}token={TOKEN}"
        super().__init__(browser, url, (server.address,), **options)
        self.page.locator("h1").wait_for()

    def shown(self, but: str | None = None) -> str:
        """Return the digest on screen, when the picture is of what is set up and not `but`."""
        main = self.page.locator("main")
        self.until(lambda: main.get_attribute("data-digest") not in ("", None, but))
        return str(main.get_attribute("data-digest"))

    def copy(self, name: str) -> str:
        """Click "Copy link" or "Copy YAML", and return what it has copied."""
        self.context.grant_permissions(["clipboard-read", "clipboard-write"])
        button = self.page.get_by_role("button", name=name)
        button.click()
        self.page.get_by_role("button", name="Copied").wait_for()
        return str(self.page.evaluate("navigator.clipboard.readText()"))

    def headline(self, holds: str) -> None:
        """Wait for words in the headline."""
        self.page.locator("h1", has_text=holds).wait_for()

    def drag(self, what: Any, x: float, y: float) -> None:
        """Drag an element to a point of the lanes, given as fractions of their size."""
        self.take(what)
        self.move(x, y)
        self.page.mouse.up()

    def take(self, what: Any) -> None:
        """Press the mouse in the middle of something."""
        what.scroll_into_view_if_needed()
        box = what.bounding_box()
        self.page.mouse.move(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        self.page.mouse.down()

    def move(self, x: float, y: float) -> None:
        """Move the mouse to a point of the lanes, as fractions of their size."""
        lanes = self.page.locator(".stage .lanes > svg").bounding_box()
        self.page.mouse.move(lanes["x"] + lanes["width"] * x, lanes["y"] + lanes["height"] * y, steps=6)


class PlayOneTab(Play):
    """The page without the outcomes of the other protocols, which cost more than the run on the screen."""

    def __init__(self, browser: Any, server: PlayServer, setup: str = "", **options: Any) -> None:
        super().__init__(browser, server, setup, **options)
        self.page.route("**/glance", lambda route: route.fulfill(json={"error": "skipped"}))
