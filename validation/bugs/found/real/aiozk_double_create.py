"""The reply to a waiter's sequential create is lost."""

import asyncio

from validation.bugs.found.real.aiozk_queue import is_stuck
from validation.bugs.found.real.proxy import Proxy


def shows_bug(port: int) -> bool:
    return asyncio.run(is_stuck(port, Proxy(port, "reply", lambda data: b"/lock-" in data)))
