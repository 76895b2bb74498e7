"""Compares what holding locks costs with the package of a release. Use `run`, which unpacks that."""

import argparse
import contextlib
import json
import os
import pathlib
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import NamedTuple

HERE = pathlib.Path(__file__).parent
START_TIME = 30
SERVER_CPU, CLIENT_CPU = min(os.sched_getaffinity(0)), max(os.sched_getaffinity(0))
TICKETD = "bin/ticketd serve --memory --listen 127.0.0.1:{port} --http 127.0.0.1:0"


class Side(NamedTuple):
    name: str
    path: str  # of the library


@contextlib.contextmanager
def serve() -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    words = TICKETD.format(port=port).split()
    quiet = subprocess.DEVNULL
    with subprocess.Popen(["taskset", "-c", str(SERVER_CPU), *words], stdout=quiet, stderr=quiet) as server:
        try:
            deadline = time.monotonic() + START_TIME
            while not listens(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"this did not start: {' '.join(words)}")
                time.sleep(0.02)
            yield port
        finally:
            server.kill()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def measure(side: Side, seconds: float) -> float:
    with serve() as port:
        load = [sys.executable, "-B", str(HERE / "load.py"), "ticketlock", f"127.0.0.1:{port}", str(seconds)]
        command = ["taskset", "-c", str(CLIENT_CPU), *load]
        output = subprocess.check_output(command, env=os.environ | {"PYTHONPATH": side.path})
    return float(json.loads(output)["processor ms/s"])


def compare(ours: Side, theirs: Side, seconds: float, rounds: int) -> float:
    """Return the median of the rounds' ratios. The order alternates, so that drift favours neither."""
    runs = [
        {side: measure(side, seconds) for side in ((theirs, ours) if number % 2 else (ours, theirs))}
        for number in range(rounds)
    ]
    ratios = [run[ours] / run[theirs] for run in runs]
    ratio = statistics.median(ratios)
    sides = ", ".join(f"{side.name} {statistics.median(run[side] for run in runs):.1f}" for side in (ours, theirs))
    print(f"10,000 locks, processor ms/s: {sides}; ratio {ratio:.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
    return ratio


def main() -> None:
    parser = argparse.ArgumentParser(prog="benchmarks/clients/python/run")
    parser.add_argument("benchmark", choices=["hold"])
    parser.add_argument("--rounds", type=int, default=5)
    # 10 s is a third of the lease, so each lock is renewed once.
    parser.add_argument("--seconds", type=float, default=10, help="of each run")
    parser.add_argument("--release", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be above 0")
    if SERVER_CPU == CLIENT_CPU:
        sys.exit("this needs two processors")
    ours, release = Side("ticketlock", "client/python/src"), Side("release 1.1.0", options.release)
    if compare(ours, release, options.seconds, options.rounds) > 0.5:
        sys.exit("holding costs more than half of what it did in release 1.1.0")


if __name__ == "__main__":
    main()
