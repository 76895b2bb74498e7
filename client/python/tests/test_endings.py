"""Blocks that do not end in the usual way: by garbage collection, by a closed event loop, or with the interpreter."""

import asyncio
import copy
import gc
import textwrap

from support import SHORT_LEASE, ServerCase, until

from ticketlock import LockLost

# Has the keeper's thread collect what make() leaves in a cycle, as any allocation on that thread can.
COLLECT_ON_THE_KEEPER = """
import gc, queue, sys
from ticketlock import *
from ticketlock import _keeper, _lock
key = sys.argv[1]

def collect_on_the_keeper(make):
    gc.disable()
    cycle = [make()]
    cycle.append(cycle)
    del cycle
    done = queue.SimpleQueue()
    _keeper.current_keeper().post(lambda: done.put(gc.collect()))
    done.get()
"""


class Finalizers(ServerCase):
    def output_of(self, code):
        return self.finish(self.start(COLLECT_ON_THE_KEEPER + textwrap.dedent(code)))

    def test_a_block_that_ends_on_the_keeper_does_not_wait_for_it(self):
        code = """
            _lock.HURRIED_EXIT_TIME = 3600
            def rows():
                with lock(key, lease=600, at_least=0.001):  # so that the keeper has to send the release
                    yield
            collect_on_the_keeper(lambda: (paused := rows(), next(paused)))
            with lock(key, wait=30): pass
        """
        self.assertEqual(self.output_of(code), "")

    def test_a_lock_on_the_keeper_is_refused(self):
        code = """
            class Resource:
                def __del__(self):
                    try:
                        with lock(key): pass
                    except RuntimeError as error:
                        print(error)
            collect_on_the_keeper(Resource)
            with lock(key, wait=0): pass
        """
        self.assertIn("finalizer", self.output_of(code))

    def test_a_lock_while_the_interpreter_shuts_down_is_refused(self):
        code = """
            class Resource:
                def __del__(self, unentered=lock(key), write=sys.stdout.write, RuntimeError=RuntimeError):
                    try:
                        with unentered: pass
                    except RuntimeError as error:
                        write(f"{error}")
            resource = Resource()
        """
        self.assertIn("finalizer", self.output_of(code))
        self.assertIn("finalizer", self.output_of(code + "    with lock(key): pass\n"))

    def test_a_call_while_the_interpreter_shuts_down_does_not_wait_for_a_new_keeper(self):
        code = """
            import ticketlock._router
            ticketlock._router.IDLE_TIME, ticketlock._router.TICK = 0, 0.01
            client = ticketlock.Client()
            client.ping()
            client._router().keeper.ended.wait()
            class Resource:
                def __del__(self, client=client, write=sys.stdout.write, RuntimeError=RuntimeError):
                    try:
                        client.release("k", 5)
                    except RuntimeError as error:
                        write(f"{error}")
            resource = Resource()
        """
        self.assertIn("finalizer", self.output_of(code))

    def test_dropping_a_copy_releases_nothing(self):
        with self.lock() as held:
            copy.copy(held)
            held.check()

    def test_dropping_the_lock_releases_it(self):
        self.lock(lease=600).__enter__()
        until(lambda: not self.holders())


class ClosedLoops(ServerCase):
    def abandon(self, coroutine, once):
        """Close a loop without cancelling its task, which asyncio.run would do."""
        loop = asyncio.new_event_loop()
        loop.set_exception_handler(lambda *_: None)
        task = loop.create_task(coroutine)
        until(lambda: loop.run_until_complete(asyncio.sleep(0)) or once())
        loop.close()
        self.addCleanup(gc.collect)
        return task

    async def hold(self, entered):
        async with self.lock(lease=SHORT_LEASE) as held:
            entered.append(held)
            await asyncio.Event().wait()

    def test_a_holder_is_not_renewed_for_ever(self):
        entered = []
        task = self.abandon(self.hold(entered), once=lambda: entered)
        until(lambda: not self.holders())
        self.assertRaisesRegex(LockLost, "event loop was closed", entered[0].check)
        task.get_coro().close()

    def test_nor_is_a_waiter_that_is_granted_later(self):
        with self.lock():
            task = self.abandon(self.hold([]), once=self.waiters)
        until(lambda: not self.holders())
        task.get_coro().close()

    def test_a_lock_outlives_a_loop_that_only_entered_it(self):
        held = asyncio.run(self.lock(lease=SHORT_LEASE).__aenter__())
        held.sleep(SHORT_LEASE / 2)
        asyncio.run(held.__aexit__(None, None, None))
