#!/usr/bin/env python3
"""Builds and runs the documents' examples in Rust.

usage: examples.py FOLDER
"""

import pathlib
import subprocess
import sys

from crate import NAME, WIRE2, WIRE3, Crate, build_program
from documents import DOCUMENTED_WIRE3, ROOT, against, examples
from ticketd import Server, free_port


def main(folder: pathlib.Path) -> None:
    for crate in (WIRE2, WIRE3):
        documented = f"`cargo add {NAME}@={crate.version}`"
        if documented not in (ROOT / "docs/THIRD-PARTY-CLIENTS.md").read_text():
            sys.exit(f"docs/THIRD-PARTY-CLIENTS.md does not contain {documented}")
    for where, code in examples("rust"):
        with Server() as server:
            run(WIRE2, folder, where, against(code, server.addr))
    for where, code in examples("rust", "run3"):
        addr = f"127.0.0.1:{free_port()}"
        with Server(f"--listen3={addr}"):
            run(WIRE3, folder, where, against(code, addr, DOCUMENTED_WIRE3))


def run(crate: Crate, folder: pathlib.Path, where: str, code: str) -> None:
    print(f"-- {where}", flush=True)
    subprocess.run([build_program(crate.unpack(folder), "documented", code)], check=True, timeout=600)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
