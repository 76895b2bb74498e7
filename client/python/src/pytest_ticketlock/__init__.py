"""The pytest fixture `lock_server`, for testing an application against a real, throw-away ticketd.

    def test_report_stops(lock_server):
        with pytest.raises(LockLost), lock("report") as held:
            lock_server.force_release("report")
            held.sleep(10)

During the test, TICKET_ADDR and TICKET_HTTP name this server, the variables for secrets and TLS are unset, and the
default client is reset. An earlier Client keeps its own servers, and so does a process or a pool's worker that was
started before the first such test. A run without the fixture starts no server. Each worker of pytest-xdist starts its
own, so do not combine xdist with TICKETLOCK_TEST_ADDR.

pytest imports this module in every run, before any conftest.py. That is why it is not part of the package ticketlock,
and imports that only when the fixture is used: asyncio and ssl must not be loaded before gevent has patched them,
nor the package before coverage is measured.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence

import pytest

__all__ = ["LockServer"]

PROGRAM_VARIABLE = "TICKETLOCK_TICKETD"
# These name a server that is already running, which is then used in place of the program.
ADDRESS_VARIABLE, HTTP_VARIABLE = "TICKETLOCK_TEST_ADDR", "TICKETLOCK_TEST_HTTP"
# With these, a client would offer the throw-away server the credentials of a real one, and be refused.
CREDENTIAL_VARIABLES = [
    "TICKET_SECRETS_DIR",
    "TICKET_AUTH_TOKEN_FILE",
    "TICKET_ADMIN_TOKEN_FILE",
    "TICKET_TLS",
    "TICKET_TLS_CA",
]
HOW_TO_GET_IT = (
    "Install the .deb or unpack the archive of a ticketd release, or run `make build` in a clone of its repository, "
    f"which writes bin/ticketd. Then put it on PATH, or set {PROGRAM_VARIABLE} to its path. "
    f"To use a server that is already running, set {ADDRESS_VARIABLE} and {HTTP_VARIABLE}."
)


class LockServer:
    """What the fixture gives a test: a standalone server that keeps its locks in memory.

    Attributes:
        address: HOST:PORT for clients, as in TICKET_ADDR. It is the same for all tests of a pytest process.
        http_address: HOST:PORT of the HTTP API, as in TICKET_HTTP.
    """

    def __init__(self, program: str, running: Sequence[str] = ()) -> None:
        keeper = os.path.join(os.path.dirname(__file__), "_keeper.py")
        # A session of its own keeps Ctrl-C from the server, which the test's clean-up may still need.
        self._keeper = subprocess.Popen(
            [sys.executable, "-I", "-S", keeper, program, *running],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )
        self._requests = 0
        self.address, self.http_address = self._ask("addresses").split()

    def force_release(self, key: str) -> None:
        """Take the key from all its holders, and so make their locks get lost. Fails the test if nobody holds it.

        It takes any name, as lock() does.
        All connections are then broken once, so that holders notice within moments, and not at their next renewal.
        Wait for that with Lock.sleep. Waiters may change their order.
        """
        from ticketlock import key_for

        try:
            key = key_for(key)
        except ValueError as error:
            pytest.fail(f"lock_server: {error}")
        self._ask("force_release", key)

    def stop(self) -> None:
        """Kill the server, to test an outage. Its locks are lost when their leases end."""
        self._ask("stop")

    def restart(self) -> None:
        """Replace the server, stopped or not, with a new one at the same address. It knows no locks."""
        self._ask("restart")

    def _ask(self, *request: str) -> str:
        __tracebackhide__ = True
        assert self._keeper.stdin and self._keeper.stdout
        self._requests += 1
        self._keeper.stdin.write(json.dumps([self._requests, *request]).encode() + b"\n")
        self._keeper.stdin.flush()
        for line in self._keeper.stdout:
            number, succeeded, text = json.loads(line)
            if number != self._requests:
                continue  # the answer to a call that was interrupted
            if not succeeded:
                pytest.fail(f"lock_server: {text}")
            return str(text)
        pytest.fail("lock_server: the process that runs ticketd has ended")

    def _close(self) -> None:
        # Closing the pipe would not be enough, since a forked child of a test may have a copy of it.
        self._keeper.communicate(b"\n")


@pytest.fixture(scope="session")
def _lock_server_of_session() -> Iterator[LockServer]:
    running = _find_running_server()
    server = LockServer(f"the server at {running[0]}" if running else _find_program(), running)
    yield server
    server._close()


@pytest.fixture
def lock_server(_lock_server_of_session: LockServer) -> Iterator[LockServer]:
    """Start an empty ticketd for this test, and point lock() and child processes at it."""
    server = _lock_server_of_session
    server.restart()
    # Not the fixture monkeypatch: a test's own monkeypatch.undo() would point it at a real server.
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TICKET_ADDR", server.address)
        patch.setenv("TICKET_HTTP", server.http_address)
        for name in CREDENTIAL_VARIABLES:
            patch.delenv(name, raising=False)
        _forget_default_client()
        yield server
    _forget_default_client()
    server.stop()


def _forget_default_client() -> None:
    from ticketlock import reset_default_client

    reset_default_client()


def _find_running_server() -> list[str]:
    """Return its lock address and its HTTP address, or nothing if the environment names no server."""
    addresses = [os.environ.get(name, "").strip() for name in (ADDRESS_VARIABLE, HTTP_VARIABLE)]
    if not any(addresses):
        return []
    if not all(re.fullmatch(r"[^,/]+:[0-9]{1,5}", address) for address in addresses):
        pytest.fail(f"lock_server: {ADDRESS_VARIABLE} and {HTTP_VARIABLE} must both be HOST:PORT", pytrace=False)
    return addresses


def _find_program() -> str:
    named = os.environ.get(PROGRAM_VARIABLE)
    if found := shutil.which(named or "ticketd"):
        return os.path.abspath(found)
    problem = f"{PROGRAM_VARIABLE} names {named}, which is not a program" if named else "ticketd is not on PATH"
    pytest.fail(f"lock_server: {problem}. {HOW_TO_GET_IT}", pytrace=False)
