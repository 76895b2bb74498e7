"""Random sequences of calls on redis-py's Lock and on ours, blocking and for asyncio. differential.py judges them.

TEST_SEED is the seed of the first sequence, and SEQUENCES says how many run: 20, or 500 with NIGHTLY=1.
"""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import functools
import math
import os
import pathlib
import random
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import redis
import redis.asyncio
from differential import LEASE, Difference, Sequence
from helpers import PATIENCE, Awaited, RedisServer
from ticketd import Server

import ticketlock
import ticketlock.redis.asyncio

AT_A_TIME = 50  # these share their outages
FIRST_SEED = int(os.environ.get("TEST_SEED") or random.randrange(10**9))
COUNT = int(os.environ.get("SEQUENCES") or (500 if os.environ.get("NIGHTLY") == "1" else 20))
PAUSE = LEASE / 4  # a renewal that is delayed by less than this cannot be too late, even next to an outage


class Witness(threading.Thread):
    """Pings the server all the time, to learn when this process or the server has paused. An outage does not count."""

    def __init__(self, address: str) -> None:
        super().__init__(daemon=True)
        self._client = ticketlock.Client(address, leader_timeout=PAUSE / 4)
        self._ended = threading.Event()
        self._mutex = threading.Lock()
        self._answered_at, self._paused_at = time.monotonic(), -math.inf

    def run(self) -> None:
        while not self._ended.wait(0.02):
            with contextlib.suppress(ticketlock.Unavailable):
                self._client.ping()
                self._count_from(time.monotonic(), unless_down=True)

    def end(self) -> None:
        self._ended.set()
        self.join()

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        self._count_from(math.inf)
        yield
        self._count_from(time.monotonic())

    def has_paused_since(self, since: float) -> bool:
        with self._mutex:
            return self._paused_at > since or time.monotonic() - self._answered_at > PAUSE

    def _count_from(self, start: float, unless_down: bool = False) -> None:
        with self._mutex:
            if time.monotonic() - self._answered_at > PAUSE:
                self._paused_at = time.monotonic()
            if not (unless_down and self._answered_at == math.inf):
                self._answered_at = start


class Servers:
    """A ticketd and a Redis that both keep their locks over a kill, and the clients of both."""

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self._ticketd = stack.enter_context(Server(durable=True))
        self._redis = stack.enter_context(RedisServer(folder, "--appendonly", "yes", "--appendfsync", "no"))
        self._client = ticketlock.Client(self._ticketd.addr, leader_timeout=PATIENCE)
        ticketlock.set_default_client(self._client)
        stack.callback(ticketlock.reset_default_client)
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        stack.callback(self._loop.call_soon_threadsafe, self._loop.stop)
        self._blocking = redis.Redis.from_url(self._redis.url, max_connections=10 * AT_A_TIME)
        self._asyncio = redis.asyncio.Redis.from_url(self._redis.url, max_connections=10 * AT_A_TIME)
        stack.callback(self._disconnect_from_redis)
        self._witness = Witness(self._ticketd.addr)
        self._witness.start()
        stack.callback(self._witness.end)

    def new_sequence(self, seed: int) -> Sequence:
        new_lock = self._new_asyncio_lock if seed % 2 else self._new_blocking_lock
        return Sequence(seed, new_lock, self._blocking, self._witness.has_paused_since)

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        self._ticketd.kill()
        self._redis.kill()
        self._set_leader_timeout(0.05)
        with self._witness.outage():
            yield
            self._set_leader_timeout(PATIENCE)
            self._disconnect_from_redis()
            self._redis.start()
        self._ticketd.start()

    def _set_leader_timeout(self, seconds: float) -> None:
        """A call is to fail soon in an outage, and never otherwise. A new client would not reach the held locks."""
        router = self._client._router()
        router.settings = dataclasses.replace(router.settings, leader_timeout=seconds)

    def _new_blocking_lock(self, is_ours: bool, name: str, **options: Any) -> Any:
        return self._blocking.lock(name, lock_class=ticketlock.redis.Lock if is_ours else None, **options)

    def _new_asyncio_lock(self, is_ours: bool, name: str, **options: Any) -> Any:
        lock = self._asyncio.lock(name, lock_class=ticketlock.redis.asyncio.Lock if is_ours else None, **options)
        return Awaited(lock, self._run)

    def _run(self, coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    def _disconnect_from_redis(self) -> None:
        self._blocking.connection_pool.disconnect()
        self._run(self._asyncio.connection_pool.disconnect())


def run_together(servers: Servers, sequences: list[Sequence]) -> dict[Sequence, Difference]:
    """Take the sequences through a short outage and through one that outlasts a lease. Return those that differ."""
    failures: dict[Sequence, Difference] = {}

    def run_each(part: Callable[[Sequence], None]) -> None:
        def run(sequence: Sequence) -> None:
            try:
                part(sequence)
            except Difference as difference:
                failures[sequence] = difference

        with concurrent.futures.ThreadPoolExecutor(len(sequences)) as pool:
            list(pool.map(run, [each for each in sequences if each not in failures]))

    run_each(Sequence.run_with_servers)
    for idle_time in 0, LEASE:
        began = time.monotonic()
        with servers.outage():
            time.sleep(idle_time)
            run_each(Sequence.run_without_servers)
        run_each(functools.partial(Sequence.recover, outage=time.monotonic() - began))
        run_each(Sequence.run_with_servers)
    run_each(Sequence.finish)
    return failures


def test_our_lock_behaves_like_that_of_redis(
    tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("ticketlock.redis._shared.RENEWED_LEASE", LEASE)
    seeds, reports, compared, undecided = range(FIRST_SEED, FIRST_SEED + COUNT), [], 0, 0
    print(f"TEST_SEED={FIRST_SEED} SEQUENCES={COUNT}")
    with contextlib.ExitStack() as stack:
        servers = Servers(tmp_path, stack)
        for first in range(0, COUNT, AT_A_TIME):
            sequences = [servers.new_sequence(seed) for seed in seeds[first : first + AT_A_TIME]]
            for sequence, difference in run_together(servers, sequences).items():
                reports.append("\n  ".join([f"TEST_SEED={sequence.seed} SEQUENCES=1: {difference}", *sequence.log]))
            compared += sum(each.compared for each in sequences)
            undecided += sum(each.undecided for each in sequences)
    if reports:
        pytest.fail("\n".join([f"{len(reports)} of {COUNT} sequences differ", *reports]), pytrace=False)
    assert compared > undecided, "the machine is too busy to compare anything"
    with capsys.disabled():
        print(f"\n{COUNT} sequences from TEST_SEED={FIRST_SEED}: {compared} calls agree, {undecided} were undecided")
