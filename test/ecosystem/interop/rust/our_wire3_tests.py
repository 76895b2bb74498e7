"""Runs wire3.rs, tests of ours, as if the Rust client `ticketing` 0.4.0 had been
published with them: sets, single tries, unknown outcomes, wrong settings and TLS,
against a server and against a cluster.

usage: our_wire3_tests.py FOLDER

The crate is built in FOLDER.
"""

import os
import pathlib
import subprocess
import sys
import tempfile

from certificates import Certificates
from cluster import NODES, Cluster
from crate import WIRE3, add_test, build_test
from ticketd import Server, free_port, secret_file

NAME = "wire3"
SECRET = "sixteen-bytes-or-more"


def run(program: str, *arguments: str, **settings: str) -> None:
    environment = os.environ | settings
    subprocess.run([program, "--test-threads=1", *arguments], env=environment, check=True)


def against_a_server(program: str, flags: list[str], ca: str) -> None:
    print("-- a standalone server", flush=True)
    plain, tls = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    with Server(f"--listen3={plain}", f"--listen3-tls={tls}", *flags) as server:
        settings = {"WIRE3_ADDRS": plain, "WIRE3_TLS_ADDRS": tls, "WIRE3_TOKEN": SECRET, "WIRE3_CA": ca}
        run(program, **settings)
        run(program, "--ignored", WIRE3_PID=str(server.process.pid), **settings)
        server.process.wait()
        server.start()  # its block will stop it


def against_a_cluster(program: str, flags: list[str], ca: str) -> None:
    print("-- a cluster", flush=True)
    ports = tuple(free_port() for _ in range(NODES))
    tls = [f"127.0.0.1:{free_port()}" for _ in range(NODES)]
    with Cluster(*flags, wire3_ports=ports, each=[[f"--listen3-tls={addr}"] for addr in tls]) as cluster:
        settings = {
            "WIRE3_ADDRS": ",".join(cluster.wire3),
            "WIRE3_TLS_ADDRS": ",".join(tls),
            "WIRE3_TOKEN": SECRET,
            "WIRE3_CA": ca,
            "WIRE3_FINGERPRINT": cluster.fingerprint(),
        }
        run(program, **settings)
        leader = cluster.leader()
        run(program, "--ignored", WIRE3_PID=str(cluster.processes[leader].pid), **settings)


def main(folder: pathlib.Path) -> None:
    crate = WIRE3.unpack(folder)
    add_test(crate, NAME)
    program = build_test(crate, NAME)
    with tempfile.TemporaryDirectory(prefix="ticketd-interop-") as files:
        certificates = Certificates(files)
        secret = secret_file(files, SECRET)
        flags = [f"--auth-token-file={secret}", *certificates.flags]
        against_a_server(program, flags, certificates.ca)
        against_a_cluster(program, flags, certificates.ca)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
