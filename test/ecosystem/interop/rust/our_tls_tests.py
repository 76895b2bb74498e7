"""Runs tls_modes.rs, tests of ours, as if the Rust client `ticketing` 0.3.0 had
been published with them: its TLS modes against a server and against a cluster.

usage: our_tls_tests.py FOLDER

The crate is built in FOLDER.
"""

import os
import pathlib
import subprocess
import sys
import tempfile

from certificates import Certificates
from cluster import Cluster
from crate import WIRE2, add_test, build_test
from ticketd import Server, free_port, secret_file

NAME = "tls_modes"
SECRET = "guarded"


def run(program: str, certificates: Certificates, addrs: list[str]) -> None:
    environment = os.environ | {
        "TLS_ADDRS": ",".join(addrs),
        "TLS_TOKEN": SECRET,
        "TLS_CA": certificates.ca,
        "TLS_OTHER_CA": certificates.other_ca,
        "SSL_CERT_FILE": certificates.ca,
    }
    subprocess.run([program], env=environment, check=True)


def main(folder: pathlib.Path) -> None:
    crate = WIRE2.unpack(folder)
    add_test(crate, NAME)
    program = build_test(crate, NAME)
    with tempfile.TemporaryDirectory(prefix="ticketd-interop-") as files:
        certificates = Certificates(files)
        secret = secret_file(files, SECRET)
        flags = [f"--auth-token-file={secret}", *certificates.flags]
        print("-- a standalone server over TLS", flush=True)
        addr = f"127.0.0.1:{free_port()}"
        with Server(f"--listen-tls={addr}", *flags):
            run(program, certificates, [addr])
        print("-- a cluster over TLS", flush=True)
        with Cluster(*flags, tls=True) as cluster:
            follower = (cluster.leader() + 1) % len(cluster.tls)
            run(program, certificates, cluster.tls[follower:] + cluster.tls[:follower])


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
