"""Watches the benchmark's election, and prints each leader's note once all watches have seen it.

`watch.py threads|tasks watches COUNT ADDRESSES CA_FILE SECRET_FILE` ends with its input. The watches share one client.
"""

import asyncio
import collections
import json
import os
import pathlib
import sys
import threading
import time

import ticketlock

KEY = "bench/election"

MODE, _, COUNT, ADDRESSES, CA_FILE, SECRET_FILE = sys.argv[1:]
client = ticketlock.Client(ADDRESSES, secret=pathlib.Path(SECRET_FILE).read_bytes(), tls=CA_FILE)
watches = int(COUNT)
seen_by = collections.Counter[str]()
counting = threading.Lock()


def see(state: ticketlock.KeyState) -> None:
    if state.contact_lost:
        raise state.contact_lost
    if state.holder and (note := state.holder.note):
        with counting:
            seen_by[note] += 1
            if seen_by[note] == watches:
                print(json.dumps({"note": note, "at_us": time.monotonic_ns() // 1000}), flush=True)


def watch() -> None:
    for state in client.watch(KEY):
        see(state)


async def watch_async() -> None:
    async for state in client.watch(KEY):
        see(state)


async def watch_in_tasks() -> None:
    await asyncio.gather(*(watch_async() for _ in range(watches)))


def end_with_thread(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


if __name__ == "__main__":
    threading.excepthook = end_with_thread
    for target in {"threads": [watch] * watches, "tasks": [lambda: asyncio.run(watch_in_tasks())]}[MODE]:
        threading.Thread(target=target, daemon=True).start()
    sys.stdin.read()
