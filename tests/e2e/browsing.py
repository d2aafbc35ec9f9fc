"""A page in a browser, with the errors that it logs."""

from collections.abc import Callable
from typing import Any

# The box of a text is higher than its letters, so boxes may share a few rows of pixels.
_COLLISIONS = """elements => {
  const shown = elements.filter((element) => getComputedStyle(element).opacity !== '0');
  const boxes = shown.map((element) => [element.textContent, element.getBoundingClientRect()]);
  const overlap = (a, b) =>
    a.left < b.right && b.left < a.right && a.top + 3 < b.bottom && b.top + 3 < a.bottom;
  return boxes.flatMap(([text, box], i) => [
    ...(box.left < 0 || box.right > innerWidth ? [`${text} leaves the screen`] : []),
    ...boxes.slice(i + 1).filter(([, other]) => overlap(box, other)).map(([other]) => `${text} / ${other}`),
  ]);
}"""


class Page:
    """A page, with everything that it complained of and every address that it should not have asked for."""

    def __init__(self, browser: Any, url: str, allowed: tuple[str, ...] = ("file:",), **options: Any) -> None:
        self.complaints: list[str] = []
        self.url = url
        self._allowed = (*allowed, "data:")
        self.context = browser.new_context(**options)
        self.page = self.context.new_page()
        self.page.set_default_timeout(60_000)
        self.page.on("console", self._said)
        self.page.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.page.on("request", self._asked)
        self.page.goto(url)

    def _said(self, message: Any) -> None:
        if message.type == "error":
            self.complaints.append(message.text)

    def _asked(self, request: Any) -> None:
        if not request.url.startswith(self._allowed):
            self.complaints.append(f"asked for {request.url}")

    def until(self, holds: Callable[[], bool], most_s: float = 60) -> None:
        """Wait until something is so. (The page's own policy forbids Playwright to wait inside of it.)"""
        for _ in range(int(most_s * 20)):
            if holds():
                return
            self.page.wait_for_timeout(50)
        raise AssertionError(f"{self.url}: waited in vain")

    def find_collisions(self, selector: str) -> list[str]:
        """Return the labels, among the elements of a selector, that overlap another or leave the screen."""
        return list(self.page.locator(selector).evaluate_all(_COLLISIONS))
