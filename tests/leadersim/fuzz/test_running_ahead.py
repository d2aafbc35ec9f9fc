"""Workers run test cases ahead of the search, which must not change its result."""

from pathlib import Path

import pytest

from leadersim._cases.oracle import LimitedCase
from leadersim._fuzz import budget, search
from leadersim._fuzz.corpus import Corpus
from leadersim._fuzz.families import CaseOutcome, Family, FamilyResult, FuzzTarget
from leadersim._fuzz.search import FuzzSearch, FuzzStats
from leadersim._sweep.pools import Pool, WorkerPool


class EagerPool(WorkerPool):
    """Reads as far ahead as that many workers do, but makes its calls in this process."""

    def __init__(self, workers: int) -> None:
        self.workers = workers


def record_search(pool: Pool, scenario: Path) -> list[tuple[str, object]]:
    """Return when each family was "run", and when its result was "taken". Nothing is simulated."""
    history: list[tuple[str, object]] = []
    take = FuzzSearch._take

    def pretend(family: Family) -> FamilyResult:
        trial = family.given or LimitedCase({"name": family.kind, "seed": family.number})
        history.append(("run", trial.case))
        return FamilyResult([CaseOutcome(trial, work=20_000 + family.number)], used_s=0, left_s=1)

    def note(self: FuzzSearch, outcome: CaseOutcome) -> None:
        history.append(("taken", outcome.trial.case))
        take(self, outcome)

    scenario.write_text("{protocol: bully, duration: 5s}")
    corpus = Corpus("bully", ())
    corpus.add([scenario])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(search, "run_family", pretend)
        patch.setattr(FuzzSearch, "_take", note)
        FuzzSearch(FuzzTarget("bully"), 0, FuzzStats(), corpus).run(budget.SearchLimits(), pool)
    return history


@pytest.mark.parametrize("workers", [3, 64])
def test_the_number_of_workers_does_not_change_the_test_cases(workers: int, tmp_path: Path) -> None:
    alone = record_search(Pool(), tmp_path / "own.yaml")
    together = record_search(EagerPool(workers), tmp_path / "own.yaml")

    assert [each for each in together if each[0] == "taken"] == [each for each in alone if each[0] == "taken"]


def test_more_workers_are_busy_than_a_batch_has_families(tmp_path: Path) -> None:
    workers = 8 * search.BATCH
    actions = [action for action, _ in record_search(EagerPool(workers), tmp_path / "own.yaml")]
    after_the_file = actions[2:]

    assert after_the_file.index("taken") >= workers
