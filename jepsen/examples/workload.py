#!/usr/bin/env python3
"""Three clients compete for one lock and print their history (jepsen/README.md).

Usage: JEPSEN_ADDRS=HOST:PORT,... workload.py [TURNS]
Each client takes TURNS turns, or goes on until SIGTERM.
"""

import base64
import hashlib
import itertools
import json
import os
import signal
import socket
import struct
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ADDRS = (os.environ.get("JEPSEN_ALL_ADDRS") or os.environ["JEPSEN_ADDRS"]).split(",")
SECRET_FILE = os.environ.get("JEPSEN_SECRET_FILE")
SECRET_LINES = Path(SECRET_FILE).read_bytes().splitlines() if SECRET_FILE else []
SECRET = next((line for line in SECRET_LINES if line.strip() and not line.lstrip().startswith(b"#")), b"")
KEY = os.environ.get("JEPSEN_KEY_PREFIX", f"{uuid.uuid4()}-") + "example"
START = int(os.environ.get("JEPSEN_START_NS", time.monotonic_ns()))
CLIENTS, WAIT, LEASE, TIMEOUT = 3, 1, 3, 5
HEADER_BYTES = {b"A": 16, b"T": 8, b"B": 8, b"R": 8, b"N": 8}

stop = threading.Event()
output = threading.Lock()
connection_numbers = itertools.count(1)


class Connection:
    def __init__(self, client: int, sock: socket.socket) -> None:
        self.client, self.number = client, next(connection_numbers)
        self.sock, self.reader = sock, sock.makefile("rb")
        nonce = self.line().partition(b" ")[2]
        digest = hashlib.sha256(SECRET + nonce).digest()
        sock.sendall(base64.urlsafe_b64encode(digest).rstrip(b"=") + b"\n")

    def line(self) -> bytes:
        line = self.reader.readline()
        if not line.endswith(b"\n"):
            raise ConnectionError("the server closed the connection")
        return line[:-1]

    def response(self) -> tuple[str, bytes, str]:
        """Skip keep-alives and news of a leader; return opcode, header and text."""
        while True:
            opcode = self.reader.read(1)
            if opcode != b"\n":
                header, text = self.reader.read(HEADER_BYTES.get(opcode, 0)), self.line()
                if opcode != b"L":
                    return opcode.decode(), header, text.decode()

    def request(self, frame: bytes, **op: object) -> int:
        """Send a request and record it, whatever happens. Return a grant's token, or 0."""
        op.update(client=self.client, conn=self.number, key=KEY, wire=2, call=time.monotonic_ns() - START)
        try:
            self.sock.sendall(frame + KEY.encode() + b"\n")
            opcode, header, text = self.response()
            op.update({"turned_away": text} if opcode == "E" else {"outcome": opcode})
            if opcode in ("E", "M"):
                raise ConnectionError(f"{opcode} {text}")
            if opcode != "A":
                return 0
            token = int.from_bytes(header[:8], "big")
            op["token"] = str(token)
            return token
        finally:
            op["return"] = time.monotonic_ns() - START
            with output:
                print(json.dumps(op))

    def turn(self) -> None:
        acquire = struct.pack(">cHHQ", b"A", WAIT, LEASE, self.client)
        if token := self.request(acquire, kind="acquire", wait=WAIT, lease=LEASE):
            time.sleep(0.01)  # the work that the lock protects
            self.request(struct.pack(">cQ", b"R", token), kind="release", token=str(token))


def work(client: int) -> None:
    turns = int(sys.argv[1]) if len(sys.argv) > 1 else sys.maxsize
    addrs = itertools.cycle(ADDRS)
    while turns > 0 and not stop.is_set():
        host, _, port = next(addrs).rpartition(":")
        try:
            with socket.create_connection((host.strip("[]"), int(port)), TIMEOUT) as sock:
                connection = Connection(client, sock)
                with connection.reader:
                    while turns > 0 and not stop.is_set():
                        connection.turn()
                        turns -= 1
        except OSError as error:
            print(f"client {client}, {host}:{port}: {error}", file=sys.stderr)
            stop.wait(0.1)


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stop.set())
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(work, range(CLIENTS)))
