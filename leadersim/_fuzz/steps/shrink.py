"""Shrinks a list of steps for as long as it violates the same property.

A candidate is replayed leniently: an impossible step is left out, and a delivery names the step that sent its
message, so that it survives the deletion of others. If that message no longer exists, the newest one of its
class stands in for it (Scott et al., "Minimizing Faulty Executions of Distributed Systems", NSDI 2016).

The work is counted in events, so the result does not depend on the speed of the machine.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, fields, replace
from functools import partial
from itertools import combinations, count, groupby, islice, product
from operator import attrgetter
from typing import NamedTuple

from leadersim._cases.complexity import complexity
from leadersim._cases.oracle import CaseFinding
from leadersim._fuzz.steps.cases import StepCases, explore
from leadersim._fuzz.steps.scheduler import try_step
from leadersim._steps.verdict import judged
from protocols.api import ChangeMembers, NodeId
from sim.kernel.garbage_collection import quiet_collector
from sim.kernel.run_limits import events
from sim.rng.streams import Seed
from sim.steps.execution import STEP_NS, Execution, Setup, Step
from sim.steps.observation import observe

EVENTS = 600_000
"""The budget, in replayed steps. It takes some 20 CPU seconds."""
START_EVENTS = 20
LOOP_EVENTS = 5000
"""The cost of starting an execution, and of noticing that it is in a loop."""
FURTHER_CASES = 150
"""How many test cases are tried at a time in the search for a shorter way to the same violation."""


class _EventBudget:
    def __init__(self) -> None:
        self.left = EVENTS
        self._counted = events()

    def spend(self, execution: Execution, finding: CaseFinding | None) -> None:
        # The timers within a wait, and the events of a failed recovery, cost about a third of a step.
        self.left -= (execution.events + 2 * len(execution.steps)) // 3
        self.left -= LOOP_EVENTS if finding and finding.is_livelock else START_EVENTS
        self.left -= events() - self._counted  # what the adapter of a library has cost
        self._counted = events()


@quiet_collector()
def shrink_steps(
    execution: Execution, finding: CaseFinding, cases: StepCases, keep: Callable[[Execution], None]
) -> None:
    """Shrink an execution. `keep` receives the best one, even if the shrinking is interrupted."""
    budget = _EventBudget()
    numbers = count()
    best = _StepShrinker(execution, finding, cases, budget)
    try:
        best = _StepShrinker(_find_shorter(execution, finding, cases, budget), finding, cases, budget)
        best.delete()
        best.perturb()
        best.tidy()
        # Deleting cannot undo a needless change of leader. But the bug is easy to find again, now that its
        # settings are known.
        while best.complexity.is_large and budget.left > 0:
            for number in islice(numbers, FURTHER_CASES):
                case = explore(cases.setup(number, best.execution.setup.parameters), number, 5 * len(best))
                budget.spend(case.execution, case.finding)
                if case.finding is not None and case.finding.property == finding.property:
                    other = _StepShrinker(case.execution, case.finding, cases, budget)
                    other.delete()
                    if len(other) < 1.2 * len(best):
                        other.perturb()
                    best = min(best, other, key=attrgetter("complexity"))
                    break
            else:
                best.perturb()
        budget.left = EVENTS // 10
        best.tidy()
    finally:
        keep(best.execution)


def _find_shorter(
    execution: Execution, finding: CaseFinding, cases: StepCases, budget: _EventBudget
) -> Execution:
    """Return the shortest of some new test cases with the same violation, and similar settings.

    The cost of deleting steps grows with the square of their number, and most of a long list is a preamble.
    """
    number = execution.setup.seed
    rng = Seed(number).stream("shorter")
    seeds = count()
    while EVENTS - budget.left < min(3 * len(execution.steps) ** 2, EVENTS // 2):
        seed = next(seeds)
        # The weights of the scheduler that found the bug are the most likely to find it again.
        weights = number if seed % 3 else seed
        parameters = execution.setup.parameters
        if execution.world.group.has_lock_service:
            # Deleting steps cannot remove a server to which the clients have connected.
            for name in cases.sampler.sizes:
                size = rng.choice((1, 2, getattr(parameters, name)))
                parameters = cases.sampler.changed(parameters, name, size) or parameters
        turns = 1 + len(execution.steps) // rng.choice((2, 4, 16))
        case = explore(replace(execution.setup, parameters=parameters, seed=seed), weights, turns)
        budget.spend(case.execution, case.finding)
        if case.finding is not None and case.finding.property == finding.property:
            execution = min(execution, case.execution, key=lambda each: len(each.steps))
    return execution


class _Item(NamedTuple):
    """A step of the best execution so far, with its position there, from 1.

    For a delivery, `sent_in` is the position of the step that sent the message, or None for the newest
    message. `rank` is the number of like messages that this step sent before it.
    """

    step: Step
    position: int
    sent_in: int | None = None
    rank: int = 0


class _StepShrinker:
    """Shrinks one execution. `execution` and `complexity` are those of the simplest list found so far."""

    def __init__(
        self, execution: Execution, finding: CaseFinding, cases: StepCases, budget: _EventBudget
    ) -> None:
        self.execution = execution
        self.complexity = complexity(cases.written(execution))
        self._property = finding.property
        self._cases = cases
        self._sampler = cases.sampler
        self._budget = budget
        self._items = list(_items_of(execution))
        self._rng = Seed(0).stream("shrink")

    def __len__(self) -> int:
        return len(self._items)

    def delete(self) -> None:
        """Delete steps, settings and nodes until that no longer helps."""
        before = None
        while before != (len(self), self.execution.setup):
            before = len(self), self.execution.setup
            self._fold_ticks()
            self._merge_timers()
            self._delete_kinds()
            self._merge_timers()  # those that the deleted steps had kept apart
            self._delete_runs()
            self._simplify_setup()

    def perturb(self) -> None:
        """Leave a local minimum by random changes, none of which makes the list longer."""
        for _ in range(15 * len(self)):
            if self._items:
                self._keeps(self._perturbed())
        self.delete()

    def _perturbed(self) -> list[_Item]:
        """Return the steps with one random change."""
        rng = self._rng
        nodes = list(self.execution.machines)
        items = self._items.copy()
        first, second = sorted(rng.randrange(0, len(items)) for _ in range(2))
        if rng.chance(0.5):
            second = min(second, first + rng.randrange(1, 6))
        match rng.randrange(0, 8):
            case 0:
                items.insert(first, items.pop(second))
            case 1:
                items.insert(second, items.pop(first))
            case 2:
                items[first] = items[first]._replace(sent_in=None)
            case 3:
                items = _without(items, {items[first].position, items[second].position})
            case 4:
                items = items[:first] + items[first + 1 : second] + items[second + 1 :]
            case 5:  # a later leader may take the place of an earlier one
                one = rng.choice(nodes)
                other = rng.choice(nodes)
                items = items[:first] + _renamed(items[second:], {one: other, other: one})
            case 6:  # a step that is useful elsewhere may replace a detour
                items[first : first + rng.randrange(1, 5)] = [_Item(rng.choice(items).step, -1)]
            case _:
                del items[first]
        return items

    def tidy(self) -> None:
        """Deliver each message as soon as it can be, which leaves the delays that matter. Round numbers."""
        for index in range(len(self)):
            items = self._items.copy()
            sent_in = items[index].sent_in if index < len(items) else None
            if sent_in is not None and sent_in < index:
                items.insert(sent_in, items.pop(index))
                self._keeps(items)
        serials = {serial: number for number, serial in enumerate(self.execution.operations, 1)}
        self._keeps([item._replace(step=_rounded(item.step, serials)) for item in self._items])
        for field in fields(self._sampler.default):
            value = getattr(self.execution.setup.parameters, field.name)
            if field.metadata["unit"] == "duration" and value and value != field.default:
                self._keeps_setting(field.name, int(float(f"{value:.2g}")), self._items)

    def _fold_ticks(self) -> None:
        """Replace the single ticks of each node with `repeat` where they send something, or with nothing."""
        for node, tick in product(self.execution.machines, sorted(observe(self._sampler.spec).ticks)):
            senders = {sent.sent_in for alike in self.execution.sent.values() for sent in alike}
            folded = []
            for item in self._items:
                if item.step != Step("timer", node, tick):
                    folded.append(item)
                elif item.position in senders:
                    folded.append(item._replace(step=Step("repeat", node, tick)))
            self._keeps(folded)

    def _delete_kinds(self) -> None:
        """Delete all steps of one node, action, timer or class of message at once."""
        keys: list[Callable[[Step], object]] = [
            lambda step: step.node,
            lambda step: step.action,
            lambda step: step.value if isinstance(step.value, str) else None,
        ]
        for key in keys:
            for value in dict.fromkeys(key(item.step) for item in self._items):
                self._keeps([item for item in self._items if key(item.step) != value])

    def _delete_runs(self) -> None:
        """Delete consecutive steps, many at first (Zeller and Hildebrandt's delta debugging)."""
        size = (len(self) + 1) // 2
        while size:
            for start in reversed(range(0, len(self), size)):
                before = self._items[:start]
                after = self._items[start + size :]
                waits = [item for item in self._items[start : start + size] if item.step.action == "wait"]
                if not self._keeps(before + after) and waits:  # a lease may need the time to expire
                    self._keeps(before + waits + after)
            size //= 2

    def _merge_timers(self) -> None:
        """Replace consecutive timers with one wait, in which punctual timers fire by themselves."""
        if not self.execution.is_punctual:
            return
        timed = Execution(self.execution.setup)
        merged = []

        def measure() -> None:
            for passes_time, group in groupby(
                self.execution.steps, lambda step: step.action in ("timer", "wait")
            ):
                steps = list(group)
                began_ns = timed.now_ns
                _take_possible(steps, timed)
                if passes_time and len(steps) > 1:
                    steps = [Step("wait", "", timed.now_ns - began_ns - STEP_NS)]
                merged.extend(steps)

        judged(timed, measure)
        self._adopts(self.execution.setup, partial(_take_possible, merged))

    def _simplify_setup(self) -> None:
        sampler = self._sampler
        self._keeps(self._items, replace(self.execution.setup, drift_ppb={}))
        self._keeps(self._items, replace(self.execution.setup, seed=0))
        for field in fields(sampler.default):
            if field.name in sampler.sizes:
                self._delete_nodes(field.name)
            else:
                self._keeps_setting(field.name, getattr(sampler.default, field.name), self._items)

    def _delete_nodes(self, setting: str) -> None:
        """Remove one node or, to keep a majority a majority, two. Those after them move up."""
        size = getattr(self.execution.setup.parameters, setting)
        group = self.execution.world.group
        fewest = 1 if group.has_lock_service else 3  # a majority of fewer peers is a special case
        for nodes in dict.fromkeys((group.contenders, group.servers)):
            if len(nodes) != size or size <= fewest:
                continue
            for gone in (*combinations(nodes, 2), *combinations(nodes, 1)):
                order = [node for node in nodes if node not in gone] + list(gone)
                items = _renamed(self._items, dict(zip(order, nodes, strict=True)))
                if self._keeps_setting(setting, size - len(gone), items):
                    return

    def _keeps_setting(self, name: str, value: object, items: Sequence[_Item]) -> bool:
        setup = self.execution.setup
        parameters = self._sampler.changed(setup.parameters, name, value)
        if parameters is None:
            return False
        changed = replace(setup, parameters=parameters)
        return not changed.drifts_too_much and self._keeps(items, changed)

    def _keeps(self, items: Sequence[_Item], setup: Setup | None = None) -> bool:
        """Adopt a candidate if it violates the same property and is no more complex. Return True if so."""
        setup = setup or self.execution.setup
        if items == self._items and setup == self.execution.setup:
            return True
        return self._adopts(setup, lambda execution: _replay(execution, items))

    def _adopts(self, setup: Setup, drive: Callable[[Execution], None]) -> bool:
        if self._budget.left <= 0:
            return False
        execution = Execution(setup)
        finding = judged(execution, lambda: drive(execution))
        self._budget.spend(execution, finding)
        if finding is None or finding.property != self._property:
            return False
        candidate = complexity(self._cases.written(execution))
        if candidate > self.complexity:
            return False
        self._items = list(_items_of(execution))
        self.execution = execution
        self.complexity = candidate
        return True


def _take_possible(steps: Iterable[Step], execution: Execution) -> None:
    for step in steps:
        try_step(execution, step)


def _items_of(execution: Execution) -> Iterator[_Item]:
    for position, step in enumerate(execution.steps, 1):
        if step.action == "receive":
            *earlier, sent = execution.sent[step.source, step.node, step.value][: step.number]
            yield _Item(step, position, sent.sent_in, sum(each.sent_in == sent.sent_in for each in earlier))
        else:
            yield _Item(step, position)


def _replay(execution: Execution, items: Iterable[_Item]) -> None:
    taken_as: dict[int | None, int] = {0: 0}  # the new position of each step, by its old one
    for step, position, sent_in, rank in items:
        if step.action == "receive":
            alike = execution.sent[step.source, step.node, step.value]
            cause = taken_as.get(sent_in)
            if not alike:
                continue
            same = [sent for sent in alike if sent.sent_in == cause][: rank + 1]
            sent = (same or alike)[-1]
            step = alike[-1].step if sent.has_arrived and sent.channel is not None else sent.step
        elif not all(node in execution.machines for node in step.nodes):
            continue
        if not try_step(execution, step):
            continue
        taken_as[position] = len(execution.steps)
        if execution.violation is not None:
            return


def _without(items: Iterable[_Item], positions: set[int]) -> list[_Item]:
    """Return the steps without some, and without the deliveries that these caused."""
    kept = []
    for item in items:
        if item.position in positions or item.sent_in in positions:
            positions.add(item.position)
        else:
            kept.append(item)
    return kept


def _renamed(items: Iterable[_Item], names: Mapping[NodeId, NodeId]) -> list[_Item]:
    def new(text: str) -> str:  # the name of a timer may contain that of a node
        return " ".join(names.get(word, word) for word in text.split(" "))

    renamed = []
    for item in items:
        action, node, value, source, number = item.step
        if isinstance(value, str):
            value = new(value)
        elif isinstance(value, ChangeMembers):
            value = ChangeMembers(**{key: tuple(map(new, nodes)) for key, nodes in asdict(value).items()})
        renamed.append(item._replace(step=Step(action, new(node), value, new(source), number)))
    return renamed


def _rounded(step: Step, serials: Mapping[int, int]) -> Step:
    """Return a step with a small serial, or a duration of three digits."""
    if step.action == "request":
        return step._replace(number=serials.get(step.number, 0))
    if step.action == "wait":
        return step._replace(value=int(float(f"{step.value:.3g}")))
    return step
