#!/usr/bin/env python3
"""A workload for ticketjepsen --workload-program: three workers take turns at a lock, with the package ticketlock.

To test your own code, copy this file and change work().

Each call of the library is one line of the history, however often the library has repeated its request. A call that
does not prove what the cluster did is recorded without an outcome. The checks allow that only around a fault.
"""

import itertools
import json
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import ticketlock

WORKERS = 3
WAIT = 20  # seconds, which outlasts a fault
LEASE = 2  # seconds, which every cluster that ticketjepsen accepts allows
LEADER_TIMEOUT = 6  # seconds
SECONDS_PER_KEY = 5  # the checks cannot search a key with too many requests
NANOSECONDS = 1_000_000_000

stopping = threading.Event()
output = threading.Lock()
request_numbers = itertools.count(1)


def work(held: ticketlock.Lock) -> None:
    """Do what the lock protects."""
    time.sleep(0.02)


def now() -> int:
    """Return the time on the clock of the history."""
    return time.monotonic_ns() - int(os.environ["JEPSEN_START_NS"])


def record(worker: int, call: int, **fields: object) -> None:
    """Print a line of the history for a call that has just returned."""
    line = {"client": worker, "call": call, "return": now(), **fields}
    with output:
        # A shared "conn" would promise an order of arrival, which only the library knows.
        print(json.dumps({"conn": next(request_numbers), **line}))


def acquire(client: ticketlock.Client, worker: int, key: str) -> ticketlock.Lock | None:
    request = {"kind": "acquire", "key": key, "wait": WAIT, "lease": LEASE}
    call = now()
    try:
        held = client.acquire(key, wait=WAIT, lease=LEASE)
    except ticketlock.LockError as error:
        record(worker, call, **request)
        print(f"worker {worker}: {error}", file=sys.stderr)
        return None
    record(worker, call, **request, outcome="A", token=str(held.token))
    return held


def release(held: ticketlock.Lock, worker: int, key: str) -> None:
    request = {"kind": "release", "key": key, "token": str(held.token)}
    call = now()
    # From then on, release() may return without an answer, and go on trying in the background.
    gives_up = call + min(held.remaining, LEADER_TIMEOUT) * NANOSECONDS
    try:
        held.release()
    except ticketlock.LockLost as error:
        print(f"worker {worker}: {error}", file=sys.stderr)
    else:
        if now() < gives_up:
            request["outcome"] = "R"
    record(worker, call, **request)


def take_turns(worker: int) -> None:
    client = ticketlock.Client(leader_timeout=LEADER_TIMEOUT)
    while not stopping.is_set():
        key = f"{os.environ['JEPSEN_KEY_PREFIX']}library-{now() // NANOSECONDS // SECONDS_PER_KEY}"
        if held := acquire(client, worker, key):
            try:
                work(held)
            finally:
                release(held, worker, key)
        stopping.wait(0.02)


def use_the_cluster_of_the_run() -> None:
    """Replace the library's settings, which may be those of another cluster. A blank variable counts as unset."""
    os.environ["TICKET_SECRETS_DIR"] = ""
    os.environ["TICKET_ADDR"] = os.environ["JEPSEN_ALL_ADDRS"]
    os.environ["TICKET_AUTH_TOKEN_FILE"] = os.environ["JEPSEN_SECRET_FILE"]
    os.environ["TICKET_TLS"] = os.environ["JEPSEN_TLS"]
    os.environ["TICKET_TLS_CA"] = os.environ["JEPSEN_CA_FILE"]


def main() -> None:
    if "JEPSEN_START_NS" not in os.environ:
        sys.exit("give this program to ticketjepsen --workload-program")
    use_the_cluster_of_the_run()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    with ThreadPoolExecutor(WORKERS) as pool:
        list(pool.map(take_turns, range(WORKERS)))  # raises what a worker has raised


if __name__ == "__main__":
    main()
