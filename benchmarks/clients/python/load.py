"""Loads a server through one library, and prints the figures of each run as JSON.

`load.py ticketlock|redis-py ADDRESS` makes a run for each line "CALLERS SECONDS" of its input.
"""

import contextlib
import importlib
import json
import sys
import threading
import time
from collections.abc import Callable

WARM_UP = 0.5
LEASE = 30

NewLock = Callable[[str, float], contextlib.AbstractContextManager[object]]


def connect(library: str, address: str) -> NewLock:
    if library == "redis-py":
        server = importlib.import_module("redis").Redis.from_url(f"redis://{address}")
        return lambda key, lease: server.lock(key, timeout=lease)
    import ticketlock

    client = ticketlock.Client(address)
    return lambda key, lease: ticketlock.lock(key, lease=lease, client=client)


def pairs(new_lock: NewLock, threads: int, seconds: float) -> dict[str, float]:
    """Each thread takes and releases a key of its own, as fast as it can."""
    counts, running = [0] * threads, True

    def work(number: int) -> None:
        key = f"bench:{number}"
        while running:
            with new_lock(key, LEASE):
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


if __name__ == "__main__":
    _, library, address = sys.argv
    new_lock = connect(library, address)
    for callers, seconds in map(str.split, sys.stdin):
        print(json.dumps(pairs(new_lock, int(callers), float(seconds))), flush=True)
