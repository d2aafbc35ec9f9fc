"""An `explain` that is quick enough for tests."""

from __future__ import annotations

from functools import partial

import pytest

from leadersim._explain import ablation, explanation


@pytest.fixture
def hasty(monkeypatch: pytest.MonkeyPatch) -> None:
    """Rerun a scenario with few seeds, try few settings, and accept a setting after few runs."""
    monkeypatch.setattr(explanation, "diagnose", partial(ablation.diagnose, budget_s=0.2))
    monkeypatch.setattr(ablation, "CHANCE", 0.5)
