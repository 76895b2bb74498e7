"""The Python client's program for the benchmark's fleets, which benchmarks/clients/README.md describes."""

import contextlib
import json
import logging
import os
import sys
import time

import ticketlock


def main(stack: contextlib.ExitStack) -> None:
    most, seconds = input().split()
    locks: list[ticketlock.Lock] = []
    end = time.monotonic() + float(seconds)
    while len(locks) < int(most) and time.monotonic() < end:
        key = f"bench:fleet:{os.getpid()}:{len(locks)}"
        locks.append(stack.enter_context(ticketlock.lock(key, wait=0, client=ticketlock.Client())))
    print(json.dumps({"clients": len(locks)}), flush=True)
    for least in map(float, sys.stdin):
        left = [held.remaining for held in locks]
        print(json.dumps({"lost": left.count(0), "behind": sum(0 < each < least for each in left)}), flush=True)


if __name__ == "__main__":
    logging.disable()  # or each client would report each outage
    with contextlib.ExitStack() as blocks:
        main(blocks)
