"""The versions of the Rust client `ticketing` that are tested here. They come from
their registry through cargo, are compared with a pinned hash, and are built in a
folder of ours, since cargo runs only the tests of a package of ours."""

import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys

from ticketd import Server

NAME = "ticketing"


class Crate:
    def __init__(self, version: str, sha256: str):
        self.version, self.sha256 = version, sha256

    def unpack(self, folder: pathlib.Path, name: str) -> pathlib.Path:
        """Copies its source to a place with that name in folder."""
        copy = folder / name
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.fetch(folder), copy)
        return copy

    def fetch(self, folder: pathlib.Path) -> pathlib.Path:
        """Lets cargo download it and returns the folder of its source."""
        project = folder / f"fetch-{self.version}"
        project.mkdir(parents=True, exist_ok=True)
        (project / "Cargo.toml").write_text(self.manifest("fetch") + '[lib]\npath = "lib.rs"\n')
        (project / "lib.rs").touch()
        metadata = json.loads(cargo("metadata", "--format-version=1", cwd=project, stdout=subprocess.PIPE))
        manifest = next(
            p["manifest_path"] for p in metadata["packages"] if (p["name"], p["version"]) == (NAME, self.version)
        )
        source = pathlib.Path(manifest).parent
        # cargo keeps registry/src/INDEX/NAME beside registry/cache/INDEX/NAME.crate
        crate = source.parents[2] / "cache" / source.parent.name / f"{NAME}-{self.version}.crate"
        if hashlib.sha256(crate.read_bytes()).hexdigest() != self.sha256:
            sys.exit(f"{crate} does not match its pinned checksum")
        return source

    def manifest(self, name: str) -> str:
        """The Cargo.toml of a package that uses it; dependencies come last in the first part."""
        return f"""[package]
name = "{name}"
version = "0.0.0"
edition = "2024"
[dependencies]
{NAME} = "={self.version}"
"""


WIRE2 = Crate("0.3.0", "a683d63e7bb0fa1211f28e9c45237a1bd4f8e5192629b1baee8bac040a062a2e")
WIRE3 = Crate("0.4.0", "5a32c2d0989395986396fe1845381e5d218eb621e48815978f9daee09bf3c18d")


def add_test(crate: pathlib.Path, name: str) -> None:
    """Adds a test of ours, as if the crate had been published with it."""
    shutil.copy(pathlib.Path(__file__).with_name(f"{name}.rs"), crate / "tests")
    with open(crate / "Cargo.toml", "a") as manifest:
        manifest.write(f'\n[[test]]\nname = "{name}"\npath = "tests/{name}.rs"\n')


def cargo(*arguments: str, cwd: pathlib.Path, **options) -> bytes:
    environment = os.environ | {
        "NO_COLOR": "1",
        "CARGO_TARGET_DIR": str(cwd.parent / "target"),
        # Their profile takes minutes to link, and tests nothing of ours.
        "CARGO_PROFILE_RELEASE_LTO": "off",
        "CARGO_PROFILE_RELEASE_CODEGEN_UNITS": "16",
    }
    return subprocess.run(["cargo", *arguments], cwd=cwd, env=environment, check=True, **options).stdout


def alone(crate: pathlib.Path, tests: tuple[str, ...], *flags: str, port: int = 0) -> None:
    """Runs tests against a server with these flags, in memory, then with a store."""
    test = ["test", "--release", "--locked", "--features=tracing", *(f"--test={name}" for name in tests)]
    cargo(*test, "--no-run", cwd=crate)
    for durable in (False, True):
        print("-- with a store" if durable else "-- in memory", flush=True)
        with Server(*flags, durable=durable, port=port):
            cargo(*test, "--", "--nocapture", cwd=crate)


def test_program(crate: pathlib.Path, name: str) -> str:
    """Builds a test and returns its program, so that it runs without cargo's
    environment."""
    messages = cargo(
        "test", "--release", "--locked", f"--test={name}", "--no-run", "--message-format=json",
        cwd=crate, stdout=subprocess.PIPE,
    )  # fmt: skip
    for line in messages.decode().splitlines():
        message = json.loads(line)
        if message.get("executable") and message["target"]["name"] == name:
            return message["executable"]
    sys.exit(f"cargo built no {name}")
