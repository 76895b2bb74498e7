"""What the tests share. Real servers come from test/ecosystem/interop."""

import concurrent.futures
import json
import logging
import os
import subprocess
import sys
import threading
import time
import unittest
import urllib.request

from ticketd import BINARY, Server

from ticketlock import Client, lock

PATIENCE = 60
SHORT_LEASE = 6  # long enough to be renewed on an overloaded machine

CRASHES = []  # what the keeper has caught


def note_crash(record):
    if "internal error" in record.getMessage():
        CRASHES.append(record.getMessage())
    return True


logging.getLogger("ticketlock").addHandler(logging.NullHandler())
logging.getLogger("ticketlock").addFilter(note_crash)
for name in [name for name in os.environ if name.startswith("TICKET")]:
    del os.environ[name]


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition never came true"
        time.sleep(0.02)


def await_renewal(held):
    expiry = time.monotonic() + held.remaining
    until(lambda: held.check() or time.monotonic() + held.remaining > expiry + 0.5)


def in_thread(function, *args):
    """Return a future. Unlike an executor's, the thread cannot keep a failed run from ending."""
    future = concurrent.futures.Future()

    def run():
        try:
            future.set_result(function(*args))
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def take(unentered):
    """Acquire and release a lock, and return its token."""
    with unentered as held:
        return held.token


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(self.assertNoLogs("asyncio", "ERROR"))
        self.addCleanup(lambda: self.assertEqual([CRASHES.pop() for _ in range(len(CRASHES))], []))


class ServerCase(Case):
    """One server for the class, and a key for each test."""

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Server())
        cls.client = Client(cls.server.addr)

    @property
    def key(self):
        return self._testMethodName

    def lock(self, *more_keys, **options):
        return lock(self.key, *more_keys, client=self.client, **options)

    def holders(self):
        with urllib.request.urlopen(f"http://{self.server.http}/locks?key={self.key}") as response:
            return json.load(response)

    def waiters(self):
        return self.holders()[0]["waiters"]

    def force_command(self):
        return [BINARY.with_name("ticket"), "force-release", self.key, "--http", self.server.http]

    def force_release(self):
        subprocess.run(self.force_command(), check=True, capture_output=True)

    def start(self, code):
        """Run a program with all warnings on, except Python's own about fork. Its argument is the key."""
        program = subprocess.Popen(
            [sys.executable, "-Wdefault", "-Wignore:This process", "-c", code, self.key],
            env=os.environ | {"TICKET_ADDR": self.server.addr},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.enterContext(program)
        self.addCleanup(program.kill)
        return program

    def finish(self, program, patience=PATIENCE):
        output, _ = program.communicate(timeout=patience)
        self.assertEqual(program.returncode, 0, output)
        return output
