"""Services without a server, whose copies call a listed function at fixed times."""

import asyncio
import contextlib
import datetime
import os
import threading
import time

from leadersim import leading, node, service


def job(work):
    return work()


async def native():
    await asyncio.sleep(3)


def steps():
    yield
    time.sleep(3)


async def future():
    await job(lambda: asyncio.create_task(asyncio.sleep(3)))


def failing():
    with contextlib.suppress(KeyError):
        job({}.popitem)


def threads():
    threading.Timer(0.5, job, [int]).start()
    job(lambda: time.sleep(3))


FORMS = {
    "plain": lambda: job(lambda: time.sleep(3)),
    "native": lambda: asyncio.run(native()),
    "coroutine": lambda: asyncio.run(job(lambda: asyncio.sleep(3))),
    "generator": lambda: list(job(steps)),
    "future": lambda: asyncio.run(future()),
    "recursion": lambda: job(lambda: (job(int), time.sleep(3))),
    "threads": threads,
    "instant": lambda: job(int),
    "exception": failing,
    "abandoned": lambda: next(job(steps)),
    "exit": lambda: job(lambda: node() == "n1" and os._exit(0)),
}
DECLARATIONS = {
    "nothing": lambda: None,
    "n1": lambda: leading(lambda: node() == "n1"),
    "token": lambda: leading(token=lambda: int(node()[1])),
    "from zero": lambda: leading(lambda: True, token=lambda: int(node() == "n2")),
    "only token from zero": lambda: leading(token=lambda: int(node() == "n2")),
    "shared": lambda: leading(token=lambda: 7),
    "float": lambda: leading(lambda: 0.0),
    "datetime": lambda: leading(datetime.datetime.now),
    "milliseconds": lambda: leading(until=lambda: time.time() * 1000),
    "flag": lambda: leading(token=lambda: True),
}


def main(form: str = "plain", second: float = 2.0, declares: str = "nothing"):
    """n1 calls after 1 s, and n2 after `second`. The forms that take any time take 3 s."""
    time.sleep(1 if node() == "n1" else second)
    DECLARATIONS[declares]()
    with contextlib.suppress(Exception):
        FORMS[form]()
    time.sleep(600)


SPEC = service(main, writes=[f"{__name__}:job", f"{__name__}:native"])
