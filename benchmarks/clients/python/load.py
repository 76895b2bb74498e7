"""Loads a server through one library, and prints the figures of each run as JSON.

`load.py ticketlock|redis-py ADDRESS` makes pairs, in a run for each line "CALLERS SECONDS" of its input.
`load.py ticketlock ADDRESS SECONDS` holds locks, for compare.py.
"""

import contextlib
import importlib
import json
import sys
import threading
import time
from collections.abc import Callable

WARM_UP = 0.5
LOCKS = 10_000
LEASE = 30

NewLock = Callable[[str], contextlib.AbstractContextManager[object]]


def connect(library: str, address: str) -> NewLock:
    if library == "redis-py":
        server = importlib.import_module("redis").Redis.from_url(f"redis://{address}")
        return lambda key: server.lock(key, timeout=LEASE)
    import ticketlock

    client = ticketlock.Client(address)
    return lambda key: ticketlock.lock(key, lease=LEASE, client=client)


def pairs(new_lock: NewLock, threads: int, seconds: float) -> dict[str, float]:
    """Each thread takes and releases a key of its own, as fast as it can."""
    counts, running = [0] * threads, True

    def work(number: int) -> None:
        key = f"bench:{number}"
        while running:
            with new_lock(key):
                counts[number] += 1

    workers = [threading.Thread(target=work, args=(number,)) for number in range(threads)]
    for worker in workers:
        worker.start()
    time.sleep(WARM_UP)
    before, began = sum(counts), time.monotonic()
    time.sleep(seconds)
    count, took = sum(counts) - before, time.monotonic() - began
    failed, running = not all(worker.is_alive() for worker in workers), False
    for worker in workers:
        worker.join()
    if failed:
        sys.exit("a thread has failed")
    return {"seconds": took, "pairs": count}


def hold(new_lock: NewLock, seconds: float) -> dict[str, float]:
    """Only the holding is measured. Releasing fails if a lock was lost."""
    with contextlib.ExitStack() as stack:
        for number in range(LOCKS):
            stack.enter_context(new_lock(f"bench:{number}"))
        time.sleep(WARM_UP)
        began, used = time.monotonic(), time.process_time()
        time.sleep(seconds)
        return {"processor ms/s": (time.process_time() - used) / (time.monotonic() - began) * 1e3}


if __name__ == "__main__":
    _, library, address, *hold_for = sys.argv
    new_lock = connect(library, address)
    if hold_for:
        print(json.dumps(hold(new_lock, float(hold_for[0]))))
    else:
        for threads, seconds in map(str.split, sys.stdin):
            print(json.dumps(pairs(new_lock, int(threads), float(seconds))), flush=True)
