"""Runs the tests that the Rust client `ticketing` 0.3.0 is published with for
clusters of three.

usage: their_cluster_tests.py FOLDER

The crate is built in FOLDER. The first two tests want
nodes on 127.0.0.1:5225-5227; a supervisor here kills and restarts them during
the second. The third starts servers itself: it builds the folder
`ticketing-server` beside its own and runs what comes out, so that is a program
that becomes our server (adapter.py).
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from cluster import SOAK_S, Cluster, Supervisor
from crate import WIRE2, build_test
from ticketd import BINARY, STORES, need_port

PORTS = (5225, 5226, 5227)
CHAOS_S = 66
CHAOS_STABLE_MS = 24_000  # between two kills: longer than a lease and a wait
LEASE_S, WAIT_S = 10, 4  # of the third test
# Longer than a busy machine lets a leader wait: a change of leader that no kill
# explains orphans grants too. After a kill nobody waits for it.
ELECTION_MS = 2_000
SERVER_TOML = """[package]
name = "ticketing-server"
version = "0.0.0"
edition = "2024"
"""
SERVER_MAIN = """use std::os::unix::process::CommandExt;
fn main() {
    let adapter = std::env::var("TICKETD_ADAPTER").expect("TICKETD_ADAPTER");
    panic!("{}", std::process::Command::new(adapter).exec());
}
"""


def simple(crate: pathlib.Path) -> None:
    print("-- nc_cluster_test", flush=True)
    program = build_test(crate, "nc_cluster_test")
    with Cluster(client_ports=PORTS):
        subprocess.run([program, "--nocapture"], check=True)


def soak(crate: pathlib.Path) -> None:
    print(f"-- nc_cluster_soak_test, {SOAK_S} s, a node killed every 6.5 s", flush=True)
    program = build_test(crate, "nc_cluster_soak_test")
    with Cluster(client_ports=PORTS) as cluster, Supervisor(cluster):
        subprocess.run([program, "--ignored", "--nocapture"], env=os.environ | {"soak_secs": str(SOAK_S)}, check=True)


def chaos(crate: pathlib.Path) -> None:
    """The test fails where anything timed out. With us a grant that was on its
    way when its leader was killed runs to its lease (nobody knows who got it), so
    whoever wants that key meanwhile may time out. That, and nothing else, is
    allowed here."""
    print(f"-- nc_cluster_chaos_test, {CHAOS_S} s", flush=True)
    server = crate.parent / "ticketing-server"
    shutil.rmtree(server, ignore_errors=True)
    (server / "src").mkdir(parents=True)
    (server / "Cargo.toml").write_text(SERVER_TOML)
    (server / "src" / "main.rs").write_text(SERVER_MAIN)
    program = build_test(crate, "nc_cluster_chaos_test")
    with tempfile.TemporaryDirectory(prefix="ticketd-interop-", dir=STORES) as folder:
        environment = os.environ | {
            "TICKETD_ADAPTER": str(pathlib.Path(__file__).with_name("adapter.py").resolve()),
            "TICKETD_ADAPTER_BINARY": str(BINARY),
            "TICKETD_ADAPTER_DIR": folder,
            "chaos_secs": str(CHAOS_S),
            "chaos_stable_ms": str(CHAOS_STABLE_MS),
            "chaos_heartbeat_ms": "100",
            "chaos_election_ms": str(ELECTION_MS),
            "chaos_wait_ms": str(WAIT_S * 1000),
            "chaos_kill_order": "rr",
        }
        output = subprocess.run(
            [program, "--ignored", "--nocapture"], env=environment, cwd=crate, stdout=subprocess.PIPE, text=True
        ).stdout
    print(output, flush=True)
    judge(output)


def judge(output: str) -> None:
    result = re.search(r"RESULT .* kills=(\d+) total=(\d+) .* excl=(\d+) fence=(\d+) err=(\d+) timeout=(\d+) busy=(\d+)", output)
    if not result:
        sys.exit("the chaos test produced no result")
    kills, total, excl, fence, err, timeouts, busy = (int(n) for n in result.groups())
    if kills < 2 or not total or excl or fence or err or busy:
        sys.exit("the chaos test failed for a reason other than time-outs")
    unexplained, since_kill = 0, None
    for line in output.splitlines():
        if "-- kill" in line:
            since_kill = 0
        second = re.search(r"timeout +(\d+)  err", line)
        if second:
            if since_kill is not None:
                since_kill += 1
            if int(second[1]) and (since_kill is None or since_kill > LEASE_S + WAIT_S + 2):
                unexplained += int(second[1])
    print(f"   {kills} kills, {timeouts} time-outs, of which {unexplained} later than a lease and a wait after a kill", flush=True)
    if unexplained:
        sys.exit("some time-outs are not explained by orphaned grants")


def main(folder: pathlib.Path) -> None:
    crate = WIRE2.unpack(folder)
    for port in PORTS:
        need_port(port)
    simple(crate)
    soak(crate)
    chaos(crate)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
