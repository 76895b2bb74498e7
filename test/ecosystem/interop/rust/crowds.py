"""Builds the Rust clients of test/live/failover, and prints the flags that name them.

usage: crowds.py FOLDER
"""

import pathlib
import sys

from crate import WIRE2, WIRE3, build_program, source


def main(folder: pathlib.Path) -> None:
    for version, crate in ((2, WIRE2), (3, WIRE3)):
        name = f"crowd{version}"
        print(f"-rust{version}={build_program(crate.unpack(folder), name, source('crowd') + source(name))}")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
