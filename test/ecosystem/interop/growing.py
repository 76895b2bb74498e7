"""A cluster of bin/ticketd that begins as one server, for tests that change its members."""

import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable

from cluster import ELECTION, NAME
from ticketd import BINARY, START_LIMIT_S, STOP_LIMIT_S, STORES, free_port

EXIT_RETIRED = 3


class Machine:
    """The addresses at which a member may run."""

    def __init__(self) -> None:
        self.client, self.peer, self.http = (f"127.0.0.1:{free_port()}" for _ in range(3))
        self.address = f"{self.client},{self.peer},http={self.http}"


class Member:
    """A store, and the process that runs on it."""

    def __init__(self, folder: str, machine: Machine) -> None:
        self.data, self.machine = f"{tempfile.mkdtemp(dir=folder)}/store", machine
        self.process: subprocess.Popen[bytes] | None = None

    def run(self, *args: str) -> None:
        """Runs a command of ticketd that creates the store."""
        command = [BINARY, *args, "--data-dir", self.data, "--address", self.machine.address]
        done = subprocess.run(command, capture_output=True, text=True, timeout=START_LIMIT_S, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{command}: {done.stderr}")

    def start(self) -> None:
        with open(f"{self.data}.log", "ab") as log:
            command = [BINARY, "serve", "--grant-after=0s", "--cluster", NAME, "--data-dir", self.data, ELECTION]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

    def end(self, sig: int | None, code: int) -> None:
        """Sends a signal, if there is one, and expects the exit code."""
        assert self.process is not None
        if sig is not None:
            self.process.send_signal(sig)
        if self.process.wait(STOP_LIMIT_S) != code:
            raise RuntimeError(f"exit code {self.process.returncode}, want {code}\n{self.log()}")

    def ask(self, path: str, method: str = "GET") -> bytes | None:
        """Returns None unless the response is 200."""
        headers = {"Ticketd-Admin": "1"}
        request = urllib.request.Request(f"http://{self.machine.http}{path}", method=method, headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=START_LIMIT_S) as response:
                return bytes(response.read())
        except (urllib.error.URLError, OSError):
            return None

    def log(self) -> str:
        return pathlib.Path(f"{self.data}.log").read_text(errors="replace")[-4000:]


class GrowingCluster:
    """The machines are chosen at the start, so that a client can list them all."""

    def __init__(self, machines: int) -> None:
        self.unused = [Machine() for _ in range(machines)]
        self.addrs = [machine.client for machine in self.unused]
        self.dir = tempfile.mkdtemp(prefix="ticketd-interop-", dir=STORES)
        self.members: dict[int, Member] = {}  # by number

    def __enter__(self) -> "GrowingCluster":
        try:
            self._add(1, "init", "--cluster", NAME)
            self.await_voters()
        except BaseException:
            self.__exit__()  # or the node would keep its ports
            raise
        return self

    def __exit__(self, *_exc: object) -> None:
        for member in self.members.values():
            if member.process is not None:
                member.process.kill()
                member.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)

    def _add(self, number: int, *command: str) -> None:
        member = Member(self.dir, self.unused.pop(0))
        member.run(*command)
        self.members[number] = member
        member.start()

    def _until(self, what: str, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + START_LIMIT_S
        while not holds():
            if time.monotonic() > deadline:
                raise RuntimeError(f"timed out: {what}\n" + "\n".join(m.log() for m in self.members.values()))
            time.sleep(0.02)

    def _post(self, path: str) -> None:
        """Only the leader carries it out; the others redirect, which urllib does not follow."""
        self._until(path, lambda: any(member.ask(path, "POST") is not None for member in self.members.values()))

    def await_voters(self) -> None:
        """Waits until every member is ready, and knows that all of them vote."""

        def settled(member: Member) -> bool:
            listed = json.loads(member.ask("/members") or '{"members": []}')["members"]
            return sum(m["voter"] for m in listed) == len(self.members) and member.ask("/readyz") is not None

        self._until("all members vote", lambda: all(map(settled, self.members.values())))

    def grow(self) -> None:
        """Adds two voters, and has the second one lead."""
        for _ in range(2):
            self._add(len(self.members) + 1, "join", self.members[1].machine.peer)
        self.await_voters()
        self.lead(len(self.members))

    def lead(self, number: int) -> None:
        self._post(f"/members/lead?node={number}")

    def restart(self, number: int) -> None:
        self.members[number].end(signal.SIGTERM, 0)
        self.members[number].start()
        self.await_voters()

    def move(self, number: int) -> None:
        """Gives a running member other ports."""
        machine = self.unused.pop(0)
        self._post(f"/members/set?node={number}&address={machine.address}")
        self.members[number].machine = machine
        self.await_voters()

    def replace(self, number: int) -> None:
        self.members[number].end(signal.SIGKILL, -signal.SIGKILL)
        self._add(number, "join", self.members[1].machine.peer, "--replaces", str(number))
        self.await_voters()

    def remove(self, *numbers: int) -> None:
        self._post("/members/remove?" + "&".join(f"node={number}" for number in numbers))
        for number in numbers:
            self.members[number].end(None, EXIT_RETIRED)
            del self.members[number]
