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
FETCH_MANIFEST = """[package]
name = "fetch"
version = "0.0.0"
edition = "2024"
[lib]
path = "lib.rs"
[dependencies]
{name} = "={version}"
"""
# Everything is built with these flags, so that each dependency is compiled only once.
BUILD_FLAGS = ("--release", "--locked", "--features=tracing")
# Optimising the crate costs more than it saves, but this test has a time limit to meet.
OPTIMISED = "nc_bench_test"


class Crate:
    def __init__(self, version: str, sha256: str):
        self.version, self.sha256 = version, sha256

    def unpack(self, folder: pathlib.Path) -> pathlib.Path:
        """Returns a fresh copy of the crate's source in folder."""
        copy = folder / f"{NAME}-{self.version}"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.fetch(folder), copy)
        return copy

    def fetch(self, folder: pathlib.Path) -> pathlib.Path:
        """Lets cargo download it and returns the folder of its source."""
        project = folder / f"fetch-{self.version}"
        project.mkdir(parents=True, exist_ok=True)
        (project / "Cargo.toml").write_text(FETCH_MANIFEST.format(name=NAME, version=self.version))
        (project / "lib.rs").touch()
        metadata = json.loads(cargo("metadata", "--format-version=1", cwd=project, stdout=subprocess.PIPE))
        manifest = next(
            p["manifest_path"] for p in metadata["packages"] if (p["name"], p["version"]) == (NAME, self.version)
        )
        unpacked = pathlib.Path(manifest).parent
        # cargo keeps registry/src/INDEX/NAME beside registry/cache/INDEX/NAME.crate
        crate = unpacked.parents[2] / "cache" / unpacked.parent.name / f"{NAME}-{self.version}.crate"
        if hashlib.sha256(crate.read_bytes()).hexdigest() != self.sha256:
            sys.exit(f"{crate} does not match its pinned checksum")
        return unpacked


WIRE2 = Crate("0.3.0", "a683d63e7bb0fa1211f28e9c45237a1bd4f8e5192629b1baee8bac040a062a2e")
WIRE3 = Crate("0.4.0", "5a32c2d0989395986396fe1845381e5d218eb621e48815978f9daee09bf3c18d")


def source(name: str) -> str:
    """Returns one of our Rust files."""
    return pathlib.Path(__file__).with_name(f"{name}.rs").read_text()


def add_test(crate: pathlib.Path, name: str) -> None:
    """Adds one of our tests, as if the crate had been published with it."""
    _add_target(crate, "test", name, source(name))


def _add_target(crate: pathlib.Path, kind: str, name: str, code: str) -> None:
    (crate / f"{name}.rs").write_text(code)
    with open(crate / "Cargo.toml", "a") as manifest:
        manifest.write(f'\n[[{kind}]]\nname = "{name}"\npath = "{name}.rs"\n')


def cargo(*arguments: str, cwd: pathlib.Path, **options) -> bytes:
    environment = os.environ | {
        "NO_COLOR": "1",
        "CARGO_TARGET_DIR": str(cwd.parent / "target"),
        # Their profile takes minutes to link, and tests nothing of ours.
        "CARGO_PROFILE_RELEASE_LTO": "off",
        "CARGO_PROFILE_RELEASE_CODEGEN_UNITS": "16",
    }
    return subprocess.run(["cargo", *arguments], cwd=cwd, env=environment, check=True, **options).stdout


def run_standalone(crate: pathlib.Path, tests: tuple[str, ...], *flags: str, port: int = 0) -> None:
    """Runs tests against a server with these flags, in memory, then with a store."""
    programs = [build_test(crate, name) for name in tests]
    for durable in (False, True):
        print("-- with a store" if durable else "-- in memory", flush=True)
        with Server(*flags, durable=durable, port=port):
            for program in programs:
                subprocess.run([program, "--nocapture"], check=True)


def build_test(crate: pathlib.Path, name: str) -> str:
    """Builds a test and returns its executable."""
    return _build(crate, "test", name)


def build_program(crate: pathlib.Path, name: str, code: str) -> str:
    """Builds a program that uses the crate, and returns its executable."""
    _add_target(crate, "example", name, code)
    return _build(crate, "example", name)


def _build(crate: pathlib.Path, kind: str, name: str) -> str:
    flags = [*BUILD_FLAGS, f"--{kind}={name}", "--message-format=json-render-diagnostics"]
    if name != OPTIMISED:
        flags.append(f"--config=profile.release.package.{NAME}.opt-level=0")
    messages = cargo("build", *flags, cwd=crate, stdout=subprocess.PIPE)
    for line in messages.decode().splitlines():
        message = json.loads(line)
        if message.get("executable") and message["target"]["name"] == name:
            return message["executable"]
    sys.exit(f"cargo built no {name}")
