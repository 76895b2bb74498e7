#!/usr/bin/env python3
"""Builds and runs the documents' examples in Rust.

usage: examples.py FOLDER
"""

import pathlib
import sys

from crate import NAME, WIRE2, WIRE3, Crate, cargo
from documents import DOCUMENTED_WIRE3, ROOT, against, examples
from ticketd import Server, free_port


def main(folder: pathlib.Path) -> None:
    for crate in (WIRE2, WIRE3):
        documented = f"`cargo add {NAME}@={crate.version}`"
        if documented not in (ROOT / "docs/CLIENTS.md").read_text():
            sys.exit(f"docs/CLIENTS.md does not contain {documented}")
    for number, (where, code) in enumerate(examples("rust")):
        with Server() as server:
            run(WIRE2, folder / "documents", number, where, against(code, server.addr))
    for number, (where, code) in enumerate(examples("rust", "run3")):
        addr = f"127.0.0.1:{free_port()}"
        with Server(f"--listen3={addr}"):
            run(WIRE3, folder / "documents3", number, where, against(code, addr, DOCUMENTED_WIRE3))


def run(crate: Crate, project: pathlib.Path, number: int, where: str, code: str) -> None:
    print(f"-- {where}", flush=True)
    programs = project / "src" / "bin"
    programs.mkdir(parents=True, exist_ok=True)
    (project / "Cargo.toml").write_text(crate.manifest("documents") + 'tokio = { version = "1", features = ["full"] }\n')
    (programs / f"example{number}.rs").write_text(code)
    cargo("build", "--quiet", "--bin", f"example{number}", cwd=project)  # however long that takes
    cargo("run", "--quiet", "--bin", f"example{number}", cwd=project, timeout=600)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
