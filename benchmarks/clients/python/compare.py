"""Runs load.py for two libraries in turn, and prints the median ratios. Use `run`, which installs what this needs."""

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
REDIS = "redis-server --bind 127.0.0.1 --port {port} --save {nothing} --appendonly no"


class Side(NamedTuple):
    name: str
    path: str  # of the library
    server: str


@contextlib.contextmanager
def serve(command: str) -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    words = [word.format(port=port, nothing="") for word in command.split()]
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


def measure(side: Side, threads: int, seconds: float) -> dict[str, float]:
    with serve(side.server) as port:
        command = [
            "taskset",
            "-c",
            CLIENT_CPU,
            sys.executable,
            "-B",
            HERE / "load.py",
            side.name,
            port,
            threads,
            seconds,
        ]
        output = subprocess.check_output(list(map(str, command)), env=os.environ | {"PYTHONPATH": side.path})
    figures: dict[str, float] = json.loads(output)
    return figures


def compare(title: str, ours: Side, theirs: Side, threads: int, seconds: float, rounds: int) -> dict[str, float]:
    """Return the median of the rounds' ratios for each figure. The order alternates, so that drift favours neither."""
    runs = [
        {side: measure(side, threads, seconds) for side in ((theirs, ours) if number % 2 else (ours, theirs))}
        for number in range(rounds)
    ]
    medians = {}
    for figure in runs[0][ours]:
        ratios = [run[ours][figure] / run[theirs][figure] for run in runs]
        medians[figure] = statistics.median(ratios)
        sides = ", ".join(
            f"{side.name} {statistics.median(r[side][figure] for r in runs):.1f}" for side in (ours, theirs)
        )
        print(f"{title}, {figure}: {sides}; ratio {medians[figure]:.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
    return medians


def main() -> None:
    parser = argparse.ArgumentParser(prog="benchmarks/clients/python/run")
    parser.add_argument("benchmark", choices=["pairs", "hold"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, help="of each run; the default is 3 for pairs, and 10 for hold")
    parser.add_argument("--redis-py", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--release", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.rounds < 1 or (options.seconds is not None and options.seconds <= 0):
        parser.error("--rounds and --seconds must be above 0")
    if SERVER_CPU == CLIENT_CPU:
        sys.exit("this needs two processors")
    ours = Side("ticketlock", "client/python/src", TICKETD)
    if options.benchmark == "pairs":
        redis = Side("redis-py", options.redis_py, REDIS)
        results = [compare(f"threads {n}", ours, redis, n, options.seconds or 3, options.rounds) for n in (1, 16)]
        if any(result["pairs/s"] < 1 for result in results):
            sys.exit("slower than redis-py")
    else:  # 10 s is a third of the lease, so each lock is renewed once
        release = Side("release 1.1.0", options.release, TICKETD)
        if compare("10,000 locks", ours, release, 0, options.seconds or 10, options.rounds)["processor ms/s"] > 0.5:
            sys.exit("holding costs more than half of what it did in release 1.1.0")


if __name__ == "__main__":
    main()
