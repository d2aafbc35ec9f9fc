"""The connection of a waiter is reset at a ping."""

import asyncio
import struct

from validation.bugs.found.real.aiozk_queue import is_stuck
from validation.bugs.found.real.proxy import Proxy

PING = struct.pack(">iii", 8, -2, 11)  # the length, the xid and the opcode


def shows_bug(port: int) -> bool:
    return asyncio.run(is_stuck(port, Proxy(port, "reply", lambda data: data == PING)))
