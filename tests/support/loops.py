"""A watchdog that is quick enough for tests."""

import signal

import pytest

from sim.kernel import watchdog


@pytest.fixture
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Have loops ended after a fifth of a second, and forgotten after the test."""
    if not hasattr(signal, "setitimer"):
        pytest.skip("there is no timer on CPU time")
    monkeypatch.setattr(watchdog, "CHECK_S", 0.01)
    monkeypatch.setattr(watchdog, "TRACE_S", 0.08)
    monkeypatch.setattr(watchdog, "KNOWN_S", 0.01)
    monkeypatch.setattr(watchdog.Watchdog, "patience_s", 0.08)
