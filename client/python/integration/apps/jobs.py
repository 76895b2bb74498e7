"""What the application does in every framework. It runs in a folder that it shares with the test."""

import asyncio
import ctypes
import os
import time

from ticketlock import lock

LEASE = 3

# As a migration would. If the application is preloaded, the workers are forked from a process that has used the client.
with lock("start-up"):
    pass


def record(event, token):
    with open("journal", "a") as journal:
        journal.write(f"{event} {token}\n")


def locked(query=lambda: None):
    """Hold the lock until the test says so, and return the process ID."""
    with lock("report", lease=LEASE, wait=60) as held:
        record("begin", held.token)
        unlocked(query)
        while not os.path.exists("yield"):
            ctypes.CDLL(None).usleep(20_000)  # like a database driver in C, this lets no other greenlet run
        while not os.path.exists("finish"):
            time.sleep(0.02)
        held.check()
        record("end", held.token)
    return unlocked(query)


def unlocked(query=lambda: None):
    """Do what has nothing to do with locks, and return the process ID."""
    query()
    assert asyncio._get_running_loop() is None, "an event loop has leaked into synchronous code"
    return os.getpid()
