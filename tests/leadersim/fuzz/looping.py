"""Protocols and services that would keep a search busy for ever, or for long."""

import time
from contextlib import suppress
from typing import Any

from leadersim import leading, servers, service
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.kernel.watchdog import Watchdog


class _InConstructor(Raft):
    def __init__(self, *arguments: Any, **_: Any) -> None:
        while arguments:  # IN_CONSTRUCTOR
            pass


class _InTimer(Raft):
    def start(self) -> None:
        self.host.timer("flood", self._flood).set(1000)

    def _flood(self) -> None:
        while True:  # IN_TIMER
            with suppress(Exception):
                self.host.timer("more", self._flood).set(1000)


def spin() -> None:
    """Never block."""
    Watchdog.patience_s = 0.1  # a fixture cannot reach this process
    while True:  # HOSTED
        with suppress(BaseException):
            sum(number for number in range(100))


def poll() -> None:
    """Keep polling, as the contenders for a lock do that has been left without an expiry."""
    leading(lambda: False)
    while True:
        sum(range(20_000))
        time.sleep(0.001)


IN_CONSTRUCTOR = make_spec("in-constructor", process=_InConstructor)
IN_TIMER = make_spec("in-timer", process=_InTimer)
HOSTED = service(spin, {"redis": servers.redis})
POLLING = service(poll, {"redis": servers.redis})
