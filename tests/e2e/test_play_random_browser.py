"""Whatever a student does in `leadersim play`, no change disappears unless it is undone or started over.

Random clicks, reloads, links and moves through the history are applied to the page and to a model, which has
a stack of steps for each scenario. No click waits for the run of the one before it.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from random import Random
from typing import Any
from urllib.parse import parse_qsl

import pytest

from leadersim._play.server import PlayServer
from sim.scenario import find
from tests.e2e.playing import PlayOneTab, serving

pytestmark = [pytest.mark.slow, pytest.mark.browser]


@dataclass(frozen=True)
class Work:
    """What the student has done in one scenario. `faults` has the key of each fault in the address."""

    seed: int
    timeout: str
    faults: tuple[str, ...] = ()
    prediction: int = -1
    acted: bool = False


BEGINNINGS = {"04-lease": Work(4, "3"), "09-pause": Work(1, "3"), "free-play": Work(1, "150")}
TIMEOUTS = {
    "04-lease": ["3", "6", "0.001"],
    "09-pause": ["3", "5", "0.001"],
    "free-play": ["150", "400", "1"],
}
"""The last value of each is refused, so that some work cannot be run."""
TOOLS = {"partition": "Partition", "drift": "Slow clock"}
LESSON_FAULT = "0"
READ_PAGE = """() => ({
  address: location.hash.slice(1),
  footer: document.querySelector('footer span')?.textContent,
  timeout: document.querySelector('.timeouts input')?.value,
  faults: document.querySelectorAll('.stage [role=slider]').length,
  prediction: [...document.querySelectorAll('.choices input')].findIndex((input) => input.checked),
  acted: !!document.querySelector('.lesson:not([data-step=predict])'),
  can_undo: document.querySelector('footer button')?.disabled === false,
})"""


class Student:
    """Does the same to the page and to the model."""

    def __init__(self, browser: Any, server: PlayServer, seed: int) -> None:
        self.random = Random(seed)
        self.opened = PlayOneTab(browser, server, reduced_motion="reduce")
        self.page = self.opened.page
        self.address = server.address
        self.steps = {name: [work] for name, work in BEGINNINGS.items()}
        self.history = ["04-lease"]
        self.position = 0

    @property
    def scenario(self) -> str:
        return self.history[self.position]

    @property
    def work(self) -> Work:
        return self.steps[self.scenario][-1]

    def list_changes(self) -> list[Callable[[], None]]:
        changes = [self.take_another_seed, self.enter_timeout]
        if len(self.work.faults) < 2:  # there may be no room for more
            changes += [self.add_fault] * 2
        if self.work.faults:
            changes.append(self.remove_fault)
        if len(self.steps[self.scenario]) > 1:
            changes += [self.undo] * 2
        if self.scenario != "free-play":
            changes += [self.start_over] if self.work.acted else [self.predict, self.act]
        return changes

    def list_moves(self) -> list[Callable[[], None]]:
        moves = [self.reload, self.reload, self.visit, self.visit, self.paste_link]
        if self.position > 0:
            moves += [self.go_back] * 3
        if self.position < len(self.history) - 1:
            moves.append(self.go_forward)
        return moves

    def check(self) -> None:
        """Wait until the controls, the address and Undo all agree with the model."""
        work = self.work
        expected = {
            "address": (self.scenario, str(work.seed), work.faults),
            "footer": [self.scenario, f"seed {work.seed}"],
            "timeout": work.timeout,
            "faults": len(work.faults),
            "prediction": work.prediction,
            "acted": work.acted,
            "can_undo": len(self.steps[self.scenario]) > 1,
        }
        try:
            self.opened.until(lambda: self._read() == expected, most_s=30)
        except AssertionError:
            assert self._read() == expected

    def _read(self) -> dict[str, Any]:
        seen: dict[str, Any] = self.page.evaluate(READ_PAGE)
        parts = parse_qsl(seen["address"])
        faults = tuple(key for key, value in parts if "@" in value)
        address = (dict(parts).get("scenario"), dict(parts).get("seed"), faults)
        footer = (seen["footer"] or "").partition(".")[0].split(", ")[:2]
        return seen | {"address": address, "footer": footer}

    def _record(self, **changes: Any) -> None:
        self.steps[self.scenario].append(replace(self.work, **changes))

    def _click(self, name: str) -> None:
        self.page.get_by_role("button", name=name, exact=True).dispatch_event("click")

    # Changes ----------------------------------------------------------------------------------------

    def take_another_seed(self) -> None:
        self._click("Another seed")
        self._record(seed=self.work.seed + 1)

    def enter_timeout(self) -> None:
        value = self.random.choice([each for each in TIMEOUTS[self.scenario] if each != self.work.timeout])
        field = self.page.locator(".timeouts input").first
        field.fill(value)
        field.press("Enter")
        self._record(timeout=value)

    def add_fault(self) -> None:
        kind = self.random.choice(list(TOOLS))
        self._click(TOOLS[kind])
        self._record(faults=(*self.work.faults, kind))

    def remove_fault(self) -> None:
        self.page.locator(".stage").get_by_role("slider").last.press("Delete")
        self._record(faults=self.work.faults[:-1])

    def predict(self) -> None:
        choice = (self.work.prediction + 1) % 3
        self.page.locator(".choices input").nth(choice).check()
        self._record(prediction=choice)

    def act(self) -> None:
        self.page.locator(".predict .primary").click()
        self._record(faults=(*self.work.faults, LESSON_FAULT), acted=True)

    def start_over(self) -> None:
        self.page.locator(".watch .primary").dispatch_event("click")
        self._click("Start over")
        self.steps[self.scenario].append(BEGINNINGS[self.scenario])

    def undo(self) -> None:
        self._click("Undo")
        self.steps[self.scenario].pop()

    # Moves ------------------------------------------------------------------------------------------

    def reload(self) -> None:
        self.page.reload()

    def visit(self) -> None:
        name = self.random.choice([name for name in BEGINNINGS if name != self.scenario])
        self.page.get_by_label("Lesson", exact=True).select_option(name)
        self._push(name)

    def paste_link(self) -> None:
        seed = self.random.randrange(1000, 1_000_000)
        self.page.goto(f"{self.address}#scenario={self.scenario}&seed={seed}")
        self._push(self.scenario)
        self._record(seed=seed, timeout=BEGINNINGS[self.scenario].timeout, faults=(), acted=False)

    def go_back(self) -> None:
        self.page.go_back()
        self.position -= 1

    def go_forward(self) -> None:
        self.page.go_forward()
        self.position += 1

    def _push(self, name: str) -> None:
        self.position += 1
        self.history[self.position :] = [name]


@pytest.fixture(scope="module")
def server() -> Iterator[PlayServer]:
    yield from serving(find("04-lease")[0])


@pytest.mark.parametrize(
    ("seed", "rounds"), [(1, 16), *(pytest.param(seed, 40, marks=pytest.mark.soak) for seed in range(2, 8))]
)
def test_no_change_is_lost_in_a_random_session(
    browser: Any, server: PlayServer, seed: int, rounds: int
) -> None:
    """A browser keeps only 50 entries of its history, which limits the rounds."""
    student = Student(browser, server, seed)
    student.check()
    for _ in range(rounds):
        actions = [student.list_changes] * student.random.randrange(4) + [student.list_moves]
        for list_choices in actions:
            action = student.random.choice(list_choices())
            print(student.scenario, action.__name__)  # pytest shows these steps if the test fails
            action()
        student.check()

    assert student.opened.complaints == []
