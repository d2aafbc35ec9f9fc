"""Programs that raise a `KeyError`. Those in `CAUGHT` deal with it, and those in `UNCAUGHT` do not."""

import asyncio
import concurrent.futures
import threading
import time
import warnings
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from multiprocessing.pool import ThreadPool

from leadersim import leading, service

CAUGHT = {}
UNCAUGHT = {}
FOREVER = 10**6
held = []


def caught(function):
    CAUGHT[function.__name__] = function
    return function


def uncaught(function):
    UNCAUGHT[function.__name__] = function
    return function


def fail(seconds=0):
    time.sleep(seconds)
    raise KeyError


async def fail_in_task():
    await asyncio.sleep(0)
    raise KeyError


@caught
async def around_to_thread():
    with suppress(KeyError):
        await asyncio.to_thread(fail)


@caught
async def around_a_wrapped_future_that_has_failed():
    future = ThreadPoolExecutor().submit(fail)
    concurrent.futures.wait([future])
    held.append(asyncio.wrap_future(future))
    with suppress(KeyError):
        await held[0]


@caught
async def as_a_result_of_gather():
    await asyncio.gather(asyncio.to_thread(fail), fail_in_task(), return_exceptions=True)


@caught
async def around_a_task_group():
    with suppress(KeyError):
        async with asyncio.TaskGroup() as group:
            group.create_task(asyncio.to_thread(fail))


@caught
async def after_a_shield_was_cancelled():
    task = asyncio.create_task(asyncio.to_thread(fail, 1))
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.shield(task), 0.1)
    with suppress(KeyError):
        await task


@caught
async def around_a_coroutine_of_another_thread():
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever).start()
    with suppress(KeyError):
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(fail_in_task(), loop))


@caught
async def around_a_map_whose_calls_all_fail():
    with suppress(KeyError):
        list(ThreadPoolExecutor().map(fail, [0.1, 0, 0.2]))


@caught
async def around_a_pool_of_multiprocessing():
    pool = ThreadPool(1)
    pool.apply_async(fail, error_callback=print)
    with suppress(KeyError):
        pool.map(fail, [0, 0])
    with suppress(KeyError):
        pool.apply(fail)


@caught
async def once_the_blocked_loop_continues():
    asyncio.get_running_loop().call_later(0.1, time.sleep, FOREVER)
    with suppress(KeyError):
        await asyncio.to_thread(fail, 1)


@uncaught
async def from_to_thread():
    await asyncio.to_thread(fail)


@uncaught
async def in_a_dropped_future_of_an_executor():
    asyncio.get_running_loop().run_in_executor(None, fail)


@uncaught
async def in_a_held_future_of_an_executor():
    held.append(asyncio.get_running_loop().run_in_executor(None, fail))


@uncaught
async def in_a_thread_after_its_timeout():
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.to_thread(fail, 1), 0.1)


@uncaught
async def in_a_held_gather():
    held.append(asyncio.gather(fail_in_task()))


@uncaught
async def in_a_held_shield():
    held.append(asyncio.shield(fail_in_task()))


@uncaught
async def in_a_held_eager_task():
    asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    held.append(asyncio.create_task(fail_in_task()))


@uncaught
async def in_a_map_that_nobody_reads():
    ThreadPoolExecutor().map(fail, [0])


@uncaught
async def in_the_callback_of_a_future():
    ThreadPoolExecutor().submit(time.sleep, 0.1).add_done_callback(lambda _: fail())


@uncaught
async def in_the_initializer_of_a_pool():
    ThreadPoolExecutor(initializer=fail).submit(print)


@uncaught
async def in_a_pool_of_multiprocessing():
    held.append(ThreadPool(1))
    held[0].apply_async(fail)


# Python at most prints the mistakes of these programs.


async def doing_nothing():
    pass


async def never_awaiting():
    doing_nothing()


async def never_awaiting_quietly():
    warnings.simplefilter("ignore")
    doing_nothing()


async def in_a_finalizer():
    weakref.finalize(set(), lambda: {}["missing"])


async def main(program: str = "") -> None:
    leading(lambda: True)
    await globals()[program]()
    await asyncio.sleep(FOREVER)


SPEC = service(main)
