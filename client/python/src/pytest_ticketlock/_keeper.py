"""The program that runs ticketd for the fixture. It reads requests on standard input, one JSON array for each line.

Its arguments are the program, or else a description, the lock address and the HTTP address of a running server.

It is a process of its own so that it can stop the server when pytest is killed, and so that whatever a test does to
its own process (frozen time, gevent, mocked sockets) cannot disturb it.
"""

import contextlib
import http.client
import io
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterable
from typing import Any

PATIENCE = 60  # seconds; machines that run tests are often overloaded
ROWS_MAX = 10_000  # of one listing
# A server refuses host names that it does not know, such as that of its container.
HEADERS = {"Ticketd-Admin": "1", "Host": "localhost"}

Address = tuple[str, int]


class Failure(Exception):
    """Fails the test with this message."""


class Relay:
    """A port that leads to the current server.

    It gives every test's server the same address, which matters to whatever has read TICKET_ADDR once, such as
    multiprocessing's fork server. And it can break the clients' connections, which ticketd cannot be asked to do.
    """

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
        self._connections: set[socket.socket] = set()
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self.target: Address | None = None
        threading.Thread(target=self._accept, daemon=True).start()

    def break_connections(self) -> None:
        for connection in self._connections.copy():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        while True:
            with contextlib.suppress(ConnectionAbortedError):  # how macOS reports a client that has left already
                threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        self._connections.add(client)  # before the target is read, so that a stop cannot miss it
        with client, contextlib.suppress(OSError):
            if target := self.target:
                with socket.create_connection(target) as server:
                    answers = threading.Thread(target=copy, args=[server, client], daemon=True)
                    answers.start()
                    copy(client, server)
                    answers.join()
        self._connections.remove(client)


def copy(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)


class Keeper:
    """Carries out the fixture's requests."""

    def __init__(self, program: str, running: list[str]) -> None:
        self._program = program
        self._running = running
        self._process: subprocess.Popen[bytes] | None = None
        self._locks, self._http = Relay(), Relay()

    def addresses(self) -> str:
        return f"{self._locks.address} {self._http.address}"

    def restart(self) -> None:
        self.stop()
        locks, self._http.target = map(split_address, self._running or self._start())
        try:
            if self._running:
                self._empty()
            self._await_newest_rules()
        except Failure, OSError:
            self.stop()
            raise
        self._locks.target = locks

    def stop(self) -> None:
        self._locks.target = self._http.target = None
        self._locks.break_connections()
        self._http.break_connections()
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None

    def force_release(self, key: str) -> None:
        if not self._locks.target:
            raise Failure(f"cannot release {key!r}: the server is stopped")
        holders = self._call("GET", "/locks", key=key, limit=ROWS_MAX)
        if not holders:
            raise Failure(f"cannot release {key!r}: nobody holds it")
        if len(holders) == ROWS_MAX:
            raise Failure(f"cannot release {key!r}: it has {ROWS_MAX} holders or more")
        for holder in holders:
            self._call("POST", "/locks/release", key=key, token=holder["token"])
        self._locks.break_connections()

    def _start(self) -> list[str]:
        """Return the lock address and the HTTP address of a new server."""
        flags = ["--memory", "--grant-after=0", "--listen=127.0.0.1:0", "--http=127.0.0.1:0", "--log-format=json"]
        self._process = subprocess.Popen(
            [self._program, "serve", *flags],
            env={name: value for name, value in os.environ.items() if not name.startswith("TICKETD_")},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        assert self._process.stdout
        impatience = threading.Timer(PATIENCE, self._process.kill)
        impatience.start()
        try:
            ready = self._await_ready_line(self._process.stdout)
        finally:
            impatience.cancel()
        threading.Thread(target=discard, args=[self._process.stdout], daemon=True).start()
        return [ready["listen"], ready["http"]]

    def _empty(self) -> None:
        """Release all locks of a running server, unless it could be one that somebody relies on."""
        try:
            status = self._call("GET", "/status")
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"{self._program} does not answer HTTP at {self._running[1]}: {error}") from error
        if status["mode"] != "single" or status["durable"]:
            raise Failure(f"{self._program} must run with --memory, because the tests release all its locks")
        deadline = time.monotonic() + PATIENCE
        while holders := self._call("GET", "/locks", limit=ROWS_MAX):
            if time.monotonic() > deadline:
                raise Failure(f"{self._program} does not become empty: another program is using it")
            for holder in holders:
                self._call("POST", "/locks/release", key=holder["key"], token=holder["token"])

    def _await_ready_line(self, log: Iterable[bytes]) -> Any:
        output = b""
        for line in log:
            with contextlib.suppress(ValueError, TypeError, KeyError):
                if (record := json.loads(line))["msg"] == "ready":
                    return record
            output += line
        raise Failure(f"{self._program} did not start. Its output:\n{output.decode(errors='replace')}")

    def _await_newest_rules(self) -> None:
        """Until they are active, the server refuses some kinds of request."""
        deadline = time.monotonic() + PATIENCE
        while True:
            status = self._call("GET", "/status")
            if status["ready"] and status["rules"]["active"] == status["rules"]["newest"]:
                return
            if time.monotonic() > deadline:
                raise Failure(f"{self._program} did not become ready: {status}")
            time.sleep(0.005)

    def _call(self, method: str, path: str, **query: str | int) -> Any:
        assert self._http.target
        connection = http.client.HTTPConnection(*self._http.target, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, f"{path}?{urllib.parse.urlencode(query)}", headers=HEADERS)
            response = connection.getresponse()
            body = response.read().decode()
        if response.status == http.HTTPStatus.CONFLICT:
            return None  # this holder has gone by itself since it was listed
        if response.status != http.HTTPStatus.OK:
            raise Failure(f"{method} {path} got {response.status}: {body}")
        return json.loads(body) if method == "GET" else None


def split_address(address: str) -> Address:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def discard(log: Iterable[bytes]) -> None:
    for _ in log:
        pass


def next_request(requests: io.FileIO, parent: int) -> bytes:
    """Return an empty line when pytest is done or dead. Its forked children may keep the pipe open beyond that."""
    while os.getppid() == parent:
        # Windows cannot select on a pipe, but has no forked children either.
        if sys.platform == "win32" or select.select([requests], [], [], 0.5)[0]:
            return requests.readline().strip()
    return b""


def main() -> None:
    parent = os.getppid()
    requests = io.FileIO(sys.stdin.fileno(), closefd=False)  # select cannot see what a buffer has read ahead
    keeper = Keeper(sys.argv[1], sys.argv[2:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        while line := next_request(requests, parent):
            number, name, *arguments = json.loads(line)
            action: Callable[..., str | None] = getattr(keeper, name)
            try:
                answer = [number, True, action(*arguments)]
            except (Failure, OSError, UnicodeError) as error:
                answer = [number, False, str(error)]
            print(json.dumps(answer), flush=True)
    finally:
        keeper.stop()


if __name__ == "__main__":
    main()
