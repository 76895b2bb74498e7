"""Runs the tests that the Rust client `ticketing` 0.3.0 is published with.

usage: their_tests.py FOLDER

The crate is built in FOLDER. Its tests connect to 127.0.0.1:5225 and to nothing
else, so our server runs there, with --wait-zero=block, as one of them expects.
"""

import pathlib
import sys

from crate import WIRE2, run_standalone
from ticketd import need_port

TESTS = ("nc_example_simple_test", "nc_bench_test", "nc_bank_test")
PORT = 5225


def main(folder: pathlib.Path) -> None:
    need_port(PORT)
    run_standalone(WIRE2.unpack(folder), TESTS, "--wait-zero=block", port=PORT)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
