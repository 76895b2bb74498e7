"""`async with lock(...)` against a real server."""

import asyncio
import os
import threading
import unittest
from unittest import mock

from support import PATIENCE, SHORT_LEASE, ServerCase, until

from ticketlock import LockLost, _keeper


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
