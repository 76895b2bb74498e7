"""What other libraries do to a caller: raise in its thread, cancel it again and again, pickle it, or fake `os`.

integration/test_libraries.py and test_frameworks.py try the libraries themselves.
"""

import asyncio
import contextlib
import copy
import ctypes
import math
import os
import pickle
import signal
import sys
import threading
import unittest
from collections.abc import Awaitable, Callable, Iterator
from unittest import mock

import cloudpickle
from support import PATIENCE, ServerCase, in_thread, take, until
from test_lanes import with_a_lane
from ticketd import free_port

from ticketlock import Client, _flag, _lanes, current_lock, lock

HOUR = 3600


class TimeLimit(BaseException):
    pass


def raise_in(thread: int, error: type[BaseException]) -> None:
    assert ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(error)) == 1


class AnotherThreadRaises(ServerCase):
    def assert_ends(self, call: Callable[[], object], is_waiting: Callable[[], object] = lambda: True) -> None:
        threads: list[int] = []
        caller = in_thread(lambda: threads.append(threading.get_ident()) or call())
        until(lambda: threads and sys._current_frames()[threads[0]].f_code.co_filename == _flag.__file__)
        until(is_waiting)
        raise_in(threads[0], TimeLimit)
        self.assertIsInstance(caller.exception(PATIENCE), TimeLimit)

    def test_a_waiter_leaves_the_queue(self) -> None:
        for name, call in {
            "block": lambda: take(self.lock(lease=HOUR)),
            "handle": lambda: self.client.acquire(self.key, lease=HOUR),
            "pool": lambda: self.client.acquire(self.key, lease=HOUR, take=1),
            "holder ID": lambda: self.client.acquire_as("job", self.key, lease=HOUR),
        }.items():
            with self.subTest(name):
                with self.lock(wait=0):
                    self.assert_ends(call, self.waiters)
                    until(lambda: not self.waiters())
                self.assertEqual(self.holders(), [])

    def test_a_sleeping_holder_releases(self) -> None:
        entered = threading.Event()

        def work() -> None:
            with self.lock(lease=HOUR) as held:
                entered.set()
                held.sleep(math.inf)

        self.assert_ends(work, entered.is_set)
        until(lambda: not self.holders())

    def test_a_call_that_finds_no_server_is_given_up(self) -> None:
        client = Client(f"127.0.0.1:{free_port()}", leader_timeout=HOUR)
        router = client._router()
        for call in client.ping, lambda: client.acquire("k"), lambda: client.release_as("job", "k"):
            self.assert_ends(call, lambda: router.calls or router.active)
            until(lambda: not router.calls and not router.active)

    def test_a_timeout_error_is_not_taken_for_a_broken_lane(self) -> None:
        self.client = with_a_lane(self.server.addr)
        self.enterContext(mock.patch.object(_lanes, "PATIENCE_MS", PATIENCE * 1000))
        threads: list[int] = []
        with self.lock():
            caller = in_thread(lambda: threads.append(threading.get_ident()) or take(self.lock(lease=HOUR)))
            until(self.waiters)
            raise_in(threads[0], TimeoutError)  # it arrives together with the grant
        self.assertIsInstance(caller.exception(PATIENCE), TimeoutError)
        until(lambda: not self.holders())


class RepeatedCancellation(ServerCase, unittest.IsolatedAsyncioTestCase):
    """A program may exit as soon as its task has ended, so the task must not end before the server has answered."""

    @contextlib.contextmanager
    def stalled(self) -> Iterator[None]:
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(self.server.process.pid, os.WUNTRACED)
            yield
        finally:
            self.server.process.send_signal(signal.SIGCONT)

    async def assert_waits_for_the_server(self, work: Awaitable[object], is_ready: Callable[[], object]) -> None:
        for module in "_flag", "_lock", "_holder_calls":
            self.enterContext(mock.patch(f"ticketlock.{module}.HURRIED_EXIT_TIME", PATIENCE))
        task = asyncio.ensure_future(work)
        await asyncio.to_thread(until, is_ready)
        with self.stalled():
            for _ in range(100):
                self.assertTrue(task.cancel(), "the task has ended while the server was stalled")
                await asyncio.sleep(0)
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    async def test_a_block(self) -> None:
        entered = threading.Event()

        async def work() -> None:
            async with self.lock(lease=HOUR):
                entered.set()
                await asyncio.sleep(HOUR)

        await self.assert_waits_for_the_server(work(), entered.is_set)
        self.assertEqual(self.holders(), [])

    async def test_a_waiter(self) -> None:
        with self.lock():
            for acquire in self.client.acquire_async, lambda key: self.client.acquire_as_async("job", key, lease=HOUR):
                await self.assert_waits_for_the_server(acquire(self.key), self.waiters)
                self.assertEqual(self.waiters(), 0)

    async def assert_releases_in_finally(self, release: Callable[[], Awaitable[object]]) -> None:
        entered = threading.Event()

        async def work() -> None:
            try:
                entered.set()
                await asyncio.sleep(HOUR)
            finally:
                await release()

        await self.assert_waits_for_the_server(work(), entered.is_set)
        self.assertEqual(self.holders(), [])

    async def test_the_release_of_a_handle(self) -> None:
        await self.assert_releases_in_finally(self.client.acquire(self.key, lease=HOUR).release_async)

    async def test_a_release_by_token(self) -> None:
        token = self.client.acquire(self.key, lease=HOUR).detach()
        await self.assert_releases_in_finally(lambda: self.client.release_async(self.key, token))

    async def test_a_release_by_holder_id(self) -> None:
        self.client.acquire_as("job", self.key, lease=HOUR)
        await self.assert_releases_in_finally(lambda: self.client.release_as_async("job", self.key))

    async def test_a_silent_server_does_not_hold_the_cancellation_up_for_long(self) -> None:
        held = Client(self.server.addr, leader_timeout=HOUR).acquire(self.key, lease=HOUR)
        with self.stalled():
            task = asyncio.create_task(held.release_async())
            async with asyncio.timeout(PATIENCE):
                while not task.done():
                    await asyncio.sleep(0.001)
                    task.cancel()
        self.assertTrue(task.cancelled())
        until(lambda: not self.holders())


@lock("pickled by its name")
def importable() -> None:
    pass


class Pickling(ServerCase):
    def test_a_decorated_function_of_a_module(self) -> None:
        self.assertIs(pickle.loads(pickle.dumps(importable)), importable)

    def test_a_decorated_function_that_is_pickled_by_value(self) -> None:
        @self.lock()
        def blocking() -> tuple[str, ...]:
            return current_lock().keys

        @self.lock()
        async def awaited() -> tuple[str, ...]:
            return current_lock().keys

        self.assertEqual(blocking(), (self.key,))  # a function that has run is no harder to pickle
        self.assertEqual(pickle.loads(cloudpickle.dumps(blocking))(), (self.key,))
        self.assertEqual(asyncio.run(pickle.loads(cloudpickle.dumps(awaited))()), (self.key,))

    def test_a_lock_that_has_not_been_entered(self) -> None:
        self.assertGreater(take(pickle.loads(pickle.dumps(self.lock()))), 0)

    def test_a_held_lock_is_refused_and_stays_held(self) -> None:
        for acquire in self.lock, lambda: self.client.acquire(self.key):
            with acquire() as held:
                for dump in pickle.dumps, cloudpickle.dumps, copy.deepcopy:
                    self.assertRaisesRegex(TypeError, f"{self.key}.* cannot be pickled.*token", dump, held)
                held.check()
                self.assertEqual(len(self.holders()), 1)


class FakeFileSystem(ServerCase):
    def test_locks_and_forks_do_not_ask_it_about_sockets(self) -> None:
        program = self.start("""
import os, sys
from unittest import mock
os.fstat = mock.Mock(side_effect=OSError("not a file of the fake file system"))
from ticketlock import lock
with lock(sys.argv[1], wait=30):
    if not os.fork():
        os._exit(os.fstat.call_count)
    print(os.fstat.call_count, os.wait()[1])
""")
        self.assertEqual(self.finish(program), "0 0\n")
