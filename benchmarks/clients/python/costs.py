"""Prints the microseconds of this process's processor time that one call or renewal costs.

`costs.py ticketlock|redis-py ADDRESS` makes a run for each line of its input, so that two programs can take turns:

    pair|refusal threads|tasks CALLERS    each caller takes and releases a key, or tries one that is held
    renewal LOCKS                         for ticketlock only: tasks hold that many locks, for 40 s
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import importlib
import sys
import time
from collections.abc import Callable
from typing import Any

import ticketlock

CALLS = 1280  # in one run
LEASE = 30
RENEWAL_ROUNDS = 3
HELD_KEY = "bench:held"

LIBRARY, ADDRESS = sys.argv[1:]
runner = asyncio.Runner()
threads = functools.cache(concurrent.futures.ThreadPoolExecutor)
new_lock: Callable[[str], Any]
new_async_lock: Callable[[str], Any]
try_once: Callable[[], Any]
try_once_async: Callable[[], Any]

if LIBRARY == "redis-py":
    plain, twin = (importlib.import_module(m).Redis.from_url(f"redis://{ADDRESS}") for m in ("redis", "redis.asyncio"))
    new_lock, new_async_lock = (functools.partial(each.lock, timeout=LEASE) for each in (plain, twin))
    try_once, try_once_async = (
        lambda: new_lock(HELD_KEY).acquire(blocking=False),
        lambda: new_async_lock(HELD_KEY).acquire(blocking=False),
    )
else:
    ticketlock.set_default_client(ticketlock.Client(ADDRESS))
    new_lock = new_async_lock = ticketlock.lock
    try_once, try_once_async = lambda: ticketlock.try_acquire(HELD_KEY), lambda: ticketlock.try_acquire_async(HELD_KEY)


def in_thread(kind: str, calls: int, number: int) -> None:
    for _ in range(calls):
        if kind == "pair":
            with new_lock(f"bench:{number}"):
                pass
        elif try_once():
            sys.exit("the held key was granted")


async def in_tasks(kind: str, callers: int) -> None:
    async def call(number: int) -> None:
        for _ in range(CALLS // callers):
            if kind == "pair":
                async with new_async_lock(f"bench:{number}"):
                    pass
            elif await try_once_async():
                sys.exit("the held key was granted")

    await asyncio.gather(*map(call, range(callers)))


def cost_of_call(kind: str, style: str, callers: int) -> float:
    with new_lock(HELD_KEY):
        began = time.process_time()
        if style == "tasks":
            runner.run(in_tasks(kind, callers))
        else:
            list(threads(callers).map(functools.partial(in_thread, kind, CALLS // callers), range(callers)))
        return (time.process_time() - began) / (CALLS // callers * callers)


async def cost_of_renewal(locks: int) -> float:
    async def hold(number: int) -> None:
        async with new_async_lock(f"bench:{number}"):
            places.release()
            await done.wait()

    places, done = asyncio.Semaphore(1000), asyncio.Event()  # the server limits a connection's unanswered requests
    async with asyncio.TaskGroup() as holders:
        for number in range(locks):
            await places.acquire()
            holders.create_task(hold(number))
        await asyncio.sleep(LEASE / 3)
        began = time.process_time()
        await asyncio.sleep(RENEWAL_ROUNDS * LEASE / 3)
        used = time.process_time() - began
        done.set()
    return used / (RENEWAL_ROUNDS * locks)


with contextlib.closing(runner):
    for kind, *style, count in map(str.split, sys.stdin):
        cost = cost_of_call(kind, style[0], int(count)) if style else runner.run(cost_of_renewal(int(count)))
        print(f"{cost * 1e6:.1f}", flush=True)
