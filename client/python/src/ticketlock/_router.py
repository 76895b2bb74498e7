"""Finds the leader, and repeats requests until it answers. Runs on the background thread."""

import asyncio
import contextlib
import itertools
import math
import random
from collections.abc import Callable, Iterator
from typing import NamedTuple

from . import _wire as wire
from ._background import background, now
from ._connection import DIAL_TIME, Connection, Disconnected
from ._errors import AuthFailed, LockError, Unavailable, Unsupported, log
from ._settings import Settings

ANSWER_TIME = 3.0  # for a response, beyond the wait that the request asks for
DEPOSED_ANSWER_TIME = 0.2  # for a leader whose successor has been announced
MIN_BACKOFF, MAX_BACKOFF = 0.01, 0.25
WARN_AFTER = 2.0  # an outage that is shorter, such as an election, is not logged
WATCH_INTERVAL = 0.3
WATCH_AUTH_PAUSE = 60.0
IDLE_TIME = 10.0

_random = random.SystemRandom()  # leaves the application's seeded generator alone


class Answer(NamedTuple):
    response: wire.Response
    sent_at: float
    repeated: bool  # an earlier, unanswered try may have taken effect


class Search:
    """Paces the search for a leader, and logs it once if it takes long."""

    def __init__(self) -> None:
        self.end()

    def end(self) -> None:
        self._backoff = 0.0
        self._last_failure = -math.inf
        self._warn_at = math.inf

    def _is_on(self) -> bool:
        """Waiters get no response that would end a search, so it also ends when failures cease."""
        return now() - self._last_failure < DIAL_TIME + ANSWER_TIME

    def failed(self, failures: dict[str, Disconnected]) -> None:
        if not self._is_on():
            self._backoff, self._warn_at = 0, now() + WARN_AFTER
        self._last_failure = now()
        if now() > self._warn_at:
            self._warn_at = math.inf
            log.warning("%s; still trying", _describe(failures))

    def pause(self) -> float:
        """How long to wait before the next dial."""
        backoff, self._backoff = self._backoff, min(max(self._backoff * 1.5, MIN_BACKOFF), MAX_BACKOFF)
        return backoff * _random.uniform(0.5, 1)


class Router:
    """Sends all requests over one connection, and opens the next only when that has ended.

    So no response to an earlier try is ever read, and a withdrawal follows its acquire.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._connection: Connection | None = None
        self._rotation = itertools.cycle(settings.addresses)
        self._announced: str | None = None  # a new leader that has not been dialled yet
        self._search = Search()
        self._probe_key = ""  # one in use, because the secret may have no right to others
        self._users = 0
        self._idle_timer: asyncio.TimerHandle | None = None
        self._watcher: asyncio.Task[None] | None = None

    @contextlib.contextmanager
    def in_use(self, key: str) -> Iterator[None]:
        """Keep the connections open for a lock."""
        self._probe_key = key
        self._users += 1
        if self._idle_timer:
            self._idle_timer.cancel()
        if not self._watcher and len(self._settings.addresses) > 1:
            self._watcher = background().spawn(self._watch())
        try:
            yield
        finally:
            self._users -= 1
            if not self._users:
                self._idle_timer = background().call_later(IDLE_TIME, self._disconnect)

    async def ask(self, next_try: Callable[[], tuple[wire.Request, float]], timeout: float) -> Answer:
        """Send tries until one is answered. next_try returns the request, and how long its response may take."""
        failures: dict[str, Disconnected] = {}
        repeated = False
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while sum(failure.misconfigured for failure in failures.values()) < len(self._settings.addresses):
                    connection, sent_at = self._connect(), None
                    try:
                        await self._require_extended(connection)
                        sent_at = now()
                        response = await connection.ask(*next_try())
                    except Disconnected as failure:
                        failures[connection.address] = failure
                        repeated |= sent_at is not None and not failure.redirect
                        self._search.failed(failures)
                    else:
                        self._search.end()
                        return Answer(response, sent_at, repeated)
        raise Unavailable(_describe(failures))

    def _connect(self) -> Connection:
        if not self._connection or self._connection.error:
            self._connection = Connection(self._next_address(), self._settings, self._on_leader, self._search.pause())
        return self._connection

    def _next_address(self) -> str:
        """Follow hints only to addresses that the user gave. Without one, take them in turn."""
        error = self._connection.error if self._connection else None
        hint = (error.redirect if isinstance(error, Disconnected) else None) or self._announced
        self._announced = None
        if hint and hint in self._settings.addresses:
            return hint
        address = next(self._rotation)
        return next(self._rotation) if self._is_current(address) else address

    def _is_current(self, address: str) -> bool:
        return self._connection is not None and self._connection.address == address

    async def _require_extended(self, connection: Connection) -> None:
        """Only the leader can tell: the handshake of a member that lags or has just started may offer less."""
        await connection.ready()
        if connection.extended:
            return
        await connection.ask(wire.probe(self._probe_key), ANSWER_TIME)
        connection.close(Disconnected("checking its version", redirect=connection.address))
        again = self._connect()
        await again.ready()
        if again.address == connection.address and not again.extended:
            error = Unsupported(f"{again.address} lacks rules 3: upgrade ticketd, then run `ticket upgrade`")
            again.close(error)
            raise error
        raise Disconnected("it has just been upgraded")

    async def _watch(self) -> None:
        """Stay connected to another member, to hear of the successor if the leader's machine vanishes."""
        addresses = self._settings.addresses
        for address in itertools.cycle(_random.sample(addresses, len(addresses))):
            if self._is_current(address):
                continue
            connection = Connection(address, self._settings, self._on_leader)
            try:
                while not connection.error:
                    before = self._connection
                    await asyncio.sleep(WATCH_INTERVAL)
                    if self._connection is before and self._is_current(address):
                        break  # it leads now, and was not just tried in a search
            finally:
                connection.close(Disconnected("no longer needed"))
            if isinstance(connection.error, AuthFailed):
                await asyncio.sleep(WATCH_AUTH_PAUSE)

    def _on_leader(self, address: str) -> None:
        if self._connection and not self._is_current(address):
            self._announced = address
            background().spawn(self._leave_if_deposed(self._connection))

    async def _leave_if_deposed(self, connection: Connection) -> None:
        """Ask first: the announcement may be stale, and leaving a live leader costs waiters their places."""
        with contextlib.suppress(Disconnected, LockError):
            await connection.ask(wire.probe(self._probe_key), DEPOSED_ANSWER_TIME)

    def _disconnect(self) -> None:
        if self._watcher:
            self._watcher.cancel()
            self._watcher = None
        if self._connection:
            self._connection.close(Disconnected("idle", redirect=self._connection.address))


def _describe(failures: dict[str, Disconnected]) -> str:
    reasons = "; ".join(f"{address}: {failure.reason}" for address, failure in failures.items())
    return f"no lock server is available ({reasons or 'no response'})"
