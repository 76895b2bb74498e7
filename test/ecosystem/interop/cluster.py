"""Starts and stops three nodes of bin/ticketd for the interop tests."""

import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

from ticketd import BINARY, START_LIMIT_S, STOP_LIMIT_S, STORES, free_port, fetch_status

NAME = "interop"
NODES = 3
# Long enough that a busy machine causes no elections. After a kill nobody waits for it.
ELECTION = "--election-timeout=2s"
# How long the Rust clients' tests run under a Supervisor.
SOAK_S = 60 if os.environ.get("NIGHTLY") == "1" else 20


class Cluster:
    """Three nodes on 127.0.0.1, numbered from 0, whose stores live as long as
    the Cluster, over kills and restarts."""

    def __init__(
        self, *flags: str, client_ports: tuple[int, ...] = (), tls: bool = False, wire3_ports: tuple[int, ...] = (),
        each: list[list[str]] | None = None,
    ):
        ports = client_ports or tuple(free_port() for _ in range(NODES))
        self.addrs = [f"127.0.0.1:{port}" for port in ports]
        self.https = [f"127.0.0.1:{free_port()}" for _ in range(NODES)]
        self.tls = [f"127.0.0.1:{free_port()}" for _ in range(NODES)] if tls else []
        self.dir = tempfile.mkdtemp(prefix="ticketd-interop-", dir=STORES)
        self.flags, self.each = flags, each or [[]] * NODES
        self.processes: list[subprocess.Popen | None] = [None] * NODES
        peers = [f"127.0.0.1:{free_port()}" for _ in range(NODES)]
        members = [
            f"--member={i + 1}={client},{peer},http={http}"
            for i, (client, peer, http) in enumerate(zip(self.addrs, peers, self.https))
        ]
        members = [f"{member},tls={addr}" for member, addr in zip(members, self.tls)] or members
        self.wire3 = [f"127.0.0.1:{port}" for port in wire3_ports]
        members = [f"{member},wire3={addr}" for member, addr in zip(members, self.wire3)] or members
        for i in range(NODES):
            subprocess.run(
                [BINARY, "init", "--data-dir", self._data(i), "--cluster", NAME, f"--node={i + 1}", *members],
                check=True,
                stdout=subprocess.DEVNULL,
            )

    def _data(self, node: int) -> str:
        return f"{self.dir}/node{node + 1}"

    def __enter__(self) -> "Cluster":
        try:
            for node in range(NODES):
                self.start(node)
            self.leader()
        except BaseException:
            self.__exit__()  # or the nodes would keep their ports
            raise
        return self

    def __exit__(self, *_exc: object) -> None:
        for process in self.processes:
            if process is not None:
                process.kill()
                process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)

    def start(self, node: int) -> None:
        """Starts a node; it may take a moment to become ready."""
        with open(f"{self.dir}/log{node + 1}", "ab") as log:
            command = [BINARY, "serve", "--grant-after=0s", "--cluster", NAME, "--data-dir", self._data(node), ELECTION]
            command += [*self.flags, *self.each[node]]
            self.processes[node] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, node: int) -> None:
        """kill -9."""
        self.processes[node].kill()
        self.processes[node].wait()
        self.processes[node] = None

    def stop(self, node: int) -> None:
        """SIGTERM; anything but a clean and timely exit is an error."""
        self.processes[node].send_signal(signal.SIGTERM)
        code = self.processes[node].wait(STOP_LIMIT_S)
        self.processes[node] = None
        if code != 0:
            raise RuntimeError(f"node {node + 1} exited with {code} after SIGTERM\n{self.log(node)}")

    def leader(self) -> int:
        """Waits until a node leads and serves, and returns which."""
        deadline = time.monotonic() + START_LIMIT_S
        while time.monotonic() < deadline:
            for node in range(NODES):
                if self.processes[node] is not None and self._leads(node):
                    return node
            time.sleep(0.02)
        raise RuntimeError("no leader\n" + "\n".join(self.log(node) for node in range(NODES)))

    def addrs_from(self, node: int) -> list[str]:
        """All addresses, that of this node (counted round) first."""
        return [self.addrs[(node + i) % NODES] for i in range(NODES)]

    def fingerprint(self) -> str:
        """What clients of wire 3 know the cluster by."""
        version = subprocess.run([BINARY, "version", "--data-dir", self._data(0)], check=True, stdout=subprocess.PIPE, text=True)
        return next(line.split()[1] for line in version.stdout.splitlines() if line.startswith("wire3 "))

    def status(self) -> dict:
        """Returns /status."""
        return fetch_status(lambda: self.https[self.leader()])

    def _leads(self, node: int) -> bool:
        try:
            with urllib.request.urlopen(f"http://{self.https[node]}/readyz", timeout=1):
                pass
            with urllib.request.urlopen(f"http://{self.https[node]}/status", timeout=1) as answer:
                return json.load(answer)["role"] == "leader"
        except (urllib.error.URLError, OSError):
            return False

    def log(self, node: int) -> str:
        return pathlib.Path(f"{self.dir}/log{node + 1}").read_text(errors="replace")[-4000:]


class Supervisor(threading.Thread):
    """Kills a node now and then, and starts it again, as long as its block runs."""

    EVERY_S, DOWN_S, LEAST = 5, 1.5, 2

    def __init__(self, cluster: Cluster):
        super().__init__()
        self.cluster, self.ending, self.kills = cluster, threading.Event(), 0

    def run(self) -> None:
        seed = int(os.environ.get("TEST_SEED") or random.randrange(10**9))
        print(f"repeat with TEST_SEED={seed}", flush=True)
        victims = random.Random(seed)
        while not self.ending.wait(self.EVERY_S):
            node = victims.randrange(NODES)
            self.cluster.kill(node)
            self.kills += 1
            self.ending.wait(self.DOWN_S)
            self.cluster.start(node)

    def __enter__(self) -> "Supervisor":
        self.start()
        return self

    def __exit__(self, kind: type | None, *_exc: object) -> None:
        self.ending.set()
        self.join()
        if kind is None and self.kills < self.LEAST:
            sys.exit(f"only {self.kills} kills: too few to prove anything")
