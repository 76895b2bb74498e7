"""`async with lock(...)` against a real server."""

import asyncio
import gc
import os
import threading
import unittest
from unittest import mock

from support import PATIENCE, SHORT_LEASE, ServerCase, until

from ticketlock import LockLost, _hold, _keeper


class Asyncio(ServerCase, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)

    async def hold(self, seconds=0, **options):
        async with self.lock(**options) as held:
            await asyncio.sleep(seconds)
            return held.token

    async def cancel(self, task):
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task

    async def test_tasks_are_served_in_order(self):
        tokens = await asyncio.gather(*(self.hold() for _ in range(200)))
        self.assertEqual(tokens, sorted(set(tokens)))

    async def test_waiters_that_are_granted_together_cost_the_keeper_few_system_calls(self):
        # After each, it would wait for the GIL behind all threads that compute, and renew nothing meanwhile.
        def counted(function):
            def call(*args):
                callers.append(threading.get_ident())
                return function(*args)

            return call

        count, callers, loop = 2000, [], asyncio.get_running_loop()
        self.enterContext(mock.patch.object(loop, "call_soon_threadsafe", counted(loop.call_soon_threadsafe)))
        self.enterContext(mock.patch("os.urandom", counted(os.urandom)))
        async with self.lock():
            readers = [asyncio.create_task(self.hold(PATIENCE, shared=True)) for _ in range(count)]
            await asyncio.sleep(0)
            until(lambda: self.waiters() == count)
        holds = self.client._router().active
        until(lambda: all(hold.decided.is_set for hold in holds.copy()))
        self.assertLess(sum(each in _keeper.current_keeper()._thread_ids for each in callers), count / 10)
        for reader in readers:
            reader.cancel()
        await asyncio.wait(readers)

    async def test_a_keeper_that_is_awake_is_not_rung_for(self):
        keeper, is_busy, go_on = _keeper.current_keeper(), threading.Event(), threading.Event()
        await self.hold()
        keeper.post(lambda: is_busy.set() or go_on.wait())
        is_busy.wait()
        with mock.patch.object(keeper, "_ringing") as bell:
            readers = asyncio.gather(*(self.hold(shared=True) for _ in range(100)))
            await asyncio.sleep(0)
        go_on.set()
        await readers
        self.assertEqual(bell.send.call_count, 0)

    async def test_neither_a_block_nor_a_refused_try_leaves_a_cycle(self):
        gc.collect()
        gc.disable()
        self.addCleanup(gc.enable)
        async with self.lock():
            self.assertIsNone(await self.client.try_acquire_async(self.key))
            self.assertIsNone(self.client.try_acquire(self.key))
        await self.client.ping_async()  # the keeper is done with them
        gc.set_debug(gc.DEBUG_SAVEALL)
        self.addCleanup(gc.garbage.clear)
        gc.collect()
        gc.set_debug(0)
        self.assertEqual([each for each in gc.garbage if isinstance(each, _hold.Hold)], [])

    async def test_cancellation_at_any_step_frees_the_key(self):
        for steps in range(100):
            task = asyncio.create_task(self.hold(PATIENCE, lease=600))
            for _ in range(steps):
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.sleep(0)
            await self.cancel(task)  # again, during its cleanup
            await self.hold(wait=PATIENCE)

    async def test_loss_cancels_the_block(self):
        with self.assertRaises(LockLost):
            async with self.lock(lease=SHORT_LEASE):
                self.force_release()
                await asyncio.sleep(PATIENCE)
                self.fail("the block ran on")
        self.assertEqual(asyncio.current_task().cancelling(), 0)

    async def test_loss_cancels_nothing_after_the_block(self):
        with self.assertRaises(LockLost):
            async with self.lock(lease=SHORT_LEASE) as held:
                self.force_release()
                held.sleep(PATIENCE)
        await self.hold()

    async def test_loss_does_not_swallow_another_cancellation(self):
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(None) as timeout, self.lock(lease=SHORT_LEASE):
                self.force_release()
                try:
                    await asyncio.sleep(PATIENCE)
                finally:
                    timeout.reschedule(0)
                    await asyncio.sleep(PATIENCE)

    async def test_loss_in_a_generator_is_explained(self):
        async def rows():
            async with self.lock(lease=SHORT_LEASE):
                yield

        with self.assertLogs("ticketlock") as logged:
            generator = rows()
            await anext(generator)
            self.force_release()
            with self.assertRaisesRegex(asyncio.CancelledError, "is lost"):
                await asyncio.sleep(PATIENCE)
            until(lambda: "in the asynchronous generator" in str(logged.output))
        await generator.aclose()
