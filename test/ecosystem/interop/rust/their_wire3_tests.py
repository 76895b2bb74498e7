"""Runs the tests that the Rust client `ticketing` 0.4.0, which speaks wire 3, is
published with.

usage: their_wire3_tests.py FOLDER

The crate is built in FOLDER. Its tests for a standalone server connect to
127.0.0.1:5225 without a secret; those for a cluster to 5225-5227, or where they are
told, with one. A supervisor here kills and restarts nodes while two of them run, on
a cluster for each, at the same time.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from cluster import SOAK_S, Cluster, Supervisor
from crate import WIRE3, run_standalone, build_test
from ticketd import free_port, need_port, secret_file

SINGLE = ("nc_example_simple_test", "nc_bank_test", "nc_bench_test")
PORTS = (5225, 5226, 5227)
SECRET = "sixteen-bytes-or-more"


def with_cluster(program: str, secret: pathlib.Path, ports: tuple[int, ...], supervised: bool, **settings: str) -> str:
    """Runs a test against a new cluster and returns its output."""
    with Cluster(f"--auth-token-file={secret}", wire3_ports=ports) as cluster:
        environment = os.environ | settings | {
            "TICKETING_CLIENT_TOKEN": SECRET,
            "TICKETING_IDENTITY_FINGERPRINT": cluster.fingerprint(),
            "TICKETING_CHAOS_ADDRS": ",".join(cluster.wire3),
        }  # fmt: skip
        command = [program, "--ignored", "--nocapture"]
        if not supervised:
            return output_of(command, environment)
        with Supervisor(cluster) as supervisor:
            output = output_of(command, environment)
        return output + f"({supervisor.kills} kills)\n"


def output_of(command: list[str], environment: dict[str, str]) -> str:
    done = subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        sys.exit(done.stdout)
    return done.stdout


def judge(soak: str, chaos: str) -> None:
    """Checks that the tests, which have passed, did some work."""
    totals = re.findall(r"total +(\d+)  excl (\d+)  fence (\d+)", soak)
    result = re.search(r"RESULT .* total=(\d+) .* excl=(\d+) fence=(\d+) fatal=(\d+)", chaos)
    if not totals or not result:
        sys.exit("a test produced no result")
    if any(int(n) for n in (*totals[-1][1:], *result.groups()[1:])) or not int(totals[-1][0]) or not int(result[1]):
        sys.exit("a test passed without work, or despite violations")


def cluster(crate: pathlib.Path) -> None:
    programs = {name: build_test(crate, name) for name in ("nc_cluster_test", "nc_cluster_soak_test", "nc_cluster_chaos_test")}
    with tempfile.TemporaryDirectory(prefix="ticketd-interop-") as files:
        secret = secret_file(files, SECRET)
        print("-- nc_cluster_test", flush=True)
        print(with_cluster(programs["nc_cluster_test"], secret, PORTS, False), flush=True)
        print(f"-- nc_cluster_soak_test and nc_cluster_chaos_test, {SOAK_S} s, while nodes are killed", flush=True)
        with concurrent.futures.ThreadPoolExecutor() as both:
            soak = both.submit(
                with_cluster, programs["nc_cluster_soak_test"], secret, PORTS, True, soak_secs=str(SOAK_S)
            )
            others = tuple(free_port() for _ in PORTS)
            chaos = both.submit(
                with_cluster, programs["nc_cluster_chaos_test"], secret, others, True, TICKETING_CHAOS_SECS=str(SOAK_S)
            )
            for output in (soak.result(), chaos.result()):
                print(output, flush=True)
        judge(soak.result(), chaos.result())


def main(folder: pathlib.Path) -> None:
    crate = WIRE3.unpack(folder)
    need_port(PORTS[0])
    run_standalone(crate, SINGLE, f"--listen3=127.0.0.1:{PORTS[0]}")
    cluster(crate)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
