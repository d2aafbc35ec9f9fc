"""Functions that `test_writes.py` lists in `writes`, each with a way to call it that bypasses its name."""

import asyncio
import contextlib
import functools
import inspect
import time

import click

from leadersim import leading, service

REGISTRY = {}


def registered(function):
    REGISTRY[function.__name__] = function
    return function


def every_other_time(function):
    calls = []

    def wrapper():
        calls.append(1)
        return len(calls) % 2 and function()

    return wrapper


@registered
def plain(amount=1, *, currency="EUR"):
    return amount, currency


@functools.lru_cache
@registered
def inner():
    pass


@every_other_time
def guarded():
    pass


@click.command()
def command():
    pass


@registered
async def coroutine():
    return 1


@contextlib.contextmanager
def generator():
    yield 1


class Base:
    def inherited(self):
        pass

    def overridden(self):
        return 1


class Account(Base):
    def overridden(self):
        return super().overridden()

    @staticmethod
    @registered
    def static():
        pass


account, bound, partial = Account(), Account().overridden, functools.partial(print)
CALLS = {
    "plain": lambda: (REGISTRY["plain"](), str(inspect.signature(plain))),
    "inner": REGISTRY["inner"],
    "guarded": lambda: (guarded(), guarded()),
    "command": lambda: command.main([], "command", standalone_mode=False),
    "coroutine": lambda: (asyncio.run(REGISTRY["coroutine"]()), inspect.iscoroutinefunction(coroutine)),
    "generator": lambda: generator().__enter__(),
    "Account.inherited": lambda: (account.inherited(), Base().inherited()),
    "Account.overridden": bound,
    "Account.static": REGISTRY["static"],
    "account.inherited": lambda: (account.inherited(), Account().inherited()),
    "bound": lambda: (bound(), account.overridden()),
}


def main(target: str = "", expected: str = ""):
    leading(lambda: True)
    assert repr(CALLS[target]()) == expected
    time.sleep(600)


for _name in (*CALLS, "partial", "Account"):
    globals()[f"SPEC_{_name.replace('.', '_')}"] = service(main, writes=[f"{__name__}:{_name}"])
