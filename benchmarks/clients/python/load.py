"""Loads a server through one library, and prints the figures of each run as JSON.

`load.py ticketlock|redis-py ADDRESSES [CA_FILE SECRET_FILE]` makes a run for each line of its input, which is
"CALLERS SECONDS [processes]". The callers are threads that share a client, or processes that each have one.
"""

import concurrent.futures
import contextlib
import functools
import importlib
import json
import multiprocessing
import os
import pathlib
import sys
import threading
import time
from collections.abc import Callable

WARM_UP = 0.5
LEASE = 30

NewLock = Callable[[str], contextlib.AbstractContextManager[object]]


def connect(library: str, addresses: str, *files: str) -> NewLock:
    if library == "redis-py":
        server = importlib.import_module("redis").Redis.from_url(f"redis://{addresses}")
        return lambda key: server.lock(key, timeout=LEASE)
    import ticketlock

    if files:
        ca_file, secret_file = files
        client = ticketlock.Client(addresses, secret=pathlib.Path(secret_file).read_bytes(), tls=ca_file)
    else:
        client = ticketlock.Client(addresses)
    return lambda key: ticketlock.lock(key, lease=LEASE, client=client)


@functools.cache
def locks_of(_pid: int) -> NewLock:
    """Returns the one client of a process."""
    return connect(*sys.argv[1:])


def call(number: int, begin: float, end: float) -> list[float]:
    """Takes and releases a key of its own until end. Returns the seconds of each acquire since begin."""
    new_lock, key, waits = locks_of(os.getpid()), f"bench:{number}", []
    while (asked := time.monotonic()) < end:
        with new_lock(key):
            if asked >= begin:
                waits.append(time.monotonic() - asked)
    return waits


def end_with_parent() -> None:
    """Keeps a worker from waiting for ever if this program is killed."""

    def watch() -> None:
        if parent := multiprocessing.parent_process():
            parent.join()
            os._exit(0)

    threading.Thread(target=watch, daemon=True).start()


@functools.cache
def workers(callers: int, mode: str = "") -> concurrent.futures.Executor:
    """The workers stay for all runs, and so do their connections."""
    locks_of(os.getpid())  # otherwise each thread could make a client, and each process would import the library
    if mode == "processes":
        return concurrent.futures.ProcessPoolExecutor(callers, multiprocessing.get_context("fork"), end_with_parent)
    if mode:
        sys.exit(f"unknown mode {mode}")
    return concurrent.futures.ThreadPoolExecutor(callers)


def run(callers: int, seconds: float, *mode: str) -> dict[str, float]:
    pool = workers(callers, *mode)
    begin = time.monotonic() + WARM_UP
    calls = [pool.submit(call, number, begin, begin + seconds) for number in range(callers)]
    time.sleep(max(begin - time.monotonic(), 0))
    print(json.dumps({"begun": True}), flush=True)
    waits = sorted(wait for each in calls for wait in each.result())
    figures = {"seconds": seconds, "pairs": len(waits)}
    if waits:
        figures |= {f"acquire_p{p}_us": 1e6 * waits[len(waits) * p // 100] for p in (50, 99)}
    return figures


if __name__ == "__main__":
    for callers, seconds, *mode in map(str.split, sys.stdin):
        print(json.dumps(run(int(callers), float(seconds), *mode)), flush=True)
