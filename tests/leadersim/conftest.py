"""An `explain` and a `year` that are quick enough for tests."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from unittest.mock import patch

import pytest

from leadersim._explain import ablation, explanation
from leadersim._year import strata


@pytest.fixture
def hasty(monkeypatch: pytest.MonkeyPatch) -> None:
    """Rerun a scenario with few seeds, try few settings, and accept a setting after few runs."""
    monkeypatch.setattr(explanation, "diagnose", partial(ablation.diagnose, budget_s=0.2))
    monkeypatch.setattr(ablation, "CHANCE", 0.5)


@pytest.fixture
def few_reruns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the budget for settings, but rerun until six failures: six against none are still significant."""
    monkeypatch.setattr(ablation, "FAILURES_WANTED", 6)
    monkeypatch.setattr(ablation, "CONFIRMING_FAILURES", 6)


@pytest.fixture(scope="module")
def short_settling() -> Iterator[None]:
    """Shorten the runs without faults with which a year begins. They cost as much as its first round."""
    with patch.object(strata, "_settle", partial(strata._settle, duration="2min")):
        yield
