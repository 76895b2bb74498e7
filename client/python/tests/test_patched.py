"""Programs whose standard library is patched: by gevent, by eventlet, or to freeze time."""

import textwrap

from support import SHORT_LEASE, ServerCase

PATCHES = {
    "gevent": "import gevent.monkey; gevent.monkey.patch_all(); from gevent import Timeout, sleep, spawn",
    "eventlet": """
import logging, warnings
logging.disable()  # on newer Pythons, it complains of a lock that it cannot patch
with warnings.catch_warnings(record=True):  # it is deprecated
    import eventlet; eventlet.monkey_patch()
logging.disable(logging.NOTSET)
warnings.filterwarnings("ignore", "Using fork")
from eventlet import Timeout, sleep, spawn
""",
}
PRELUDE = """
import logging, os, subprocess, sys, time
from ticketlock import *
key = sys.argv[1]

def await_renewal(held):  # without yielding to anything
    before = held.remaining
    while (after := held.remaining) <= before:
        held.check()
        before = after
"""


class Green(ServerCase):
    def expect(self, code, output, before_patching=""):
        for name, patch in PATCHES.items():
            with self.subTest(name):
                program = self.start("\n".join([before_patching, patch, PRELUDE, textwrap.dedent(code)]))
                self.assertEqual(self.finish(program), output)

    def expect_without_patches(self, code, output):
        for name in PATCHES:
            with self.subTest(name):
                head = f"import warnings\nwith warnings.catch_warnings(record=True): from {name} import sleep, spawn"
                self.assertEqual(self.finish(self.start(head + PRELUDE + textwrap.dedent(code))), output)

    def test_renewal_goes_on_while_a_greenlet_computes(self):
        self.expect(f"with lock(key, lease={SHORT_LEASE}) as held: await_renewal(held)", "")

    def test_a_lost_block_keeps_its_key(self):
        code = f"""
            logging.getLogger("ticketlock").addFilter(lambda record: print("keeps its key" in record.getMessage()))
            try:
                with lock(key, lease={SHORT_LEASE}) as held:
                    held._hold._valid_until = 0  # as an outage does, in which only the client's clock runs
                    while not held.remaining and not held._hold._valid_until: sleep(0.01)
                    print(held.remaining, Client().inspect(key).holders)
            except LockLost:
                print(Client().acquire(key, wait=60).release())
        """
        self.expect(code, "True\n0 1\nNone\n")

    def test_greenlets_wait_in_order_and_without_blocking_each_other(self):
        code = """
            tokens = []
            def work(number):
                with lock(key, wait=60) as held:
                    sleep(0)
                    tokens.append((number, held.token))
            for greenlet in [spawn(work, number) for number in range(200)]:
                (getattr(greenlet, "get", None) or greenlet.wait)()
            print(len(tokens), tokens == sorted(tokens))
        """
        self.expect(code, "200 True\n")
        self.expect(code, "200 True\n", before_patching="import ticketlock\nwith ticketlock.lock('early'): pass")

    def test_a_pool_and_a_holder_id_block_only_their_greenlet(self):
        code = """
            pool = key, key + "2"
            with lock(*pool, take=1):
                job = spawn(lambda: acquire_as("job", *pool, take=2, lease=600))
                sleep(0)
            receipt = (getattr(job, "get", None) or job.wait)()
            print(receipt.names == pool, renew_as("job", key, lease=600).token == receipt.token, release_as("job", key))
        """
        self.expect(code, "True True True\n")

    def test_a_watch_blocks_only_its_greenlet_and_outlasts_a_timeout(self):
        code = """
            states = watch(key)
            print(next(states).free)
            try:
                with Timeout(0.01): next(states)
            except Timeout:
                reader = spawn(next, states)
            with lock(key) as held:
                print((getattr(reader, "get", None) or reader.wait)().token == held.token)
                spawn(states.close)
                print(list(states))
        """
        self.expect(code, "True\nTrue\n[]\n")

    def test_a_greenlet_goes_on_watching_in_a_forked_child(self):
        code = """
            states = watch(key)
            next(states)
            reader = spawn(next, states)
            sleep(0)
            if child := os.fork():
                os.waitpid(child, 0)
            else:
                with lock(key) as held:
                    print((getattr(reader, "get", None) or reader.wait)().token == held.token, flush=True)
                os._exit(0)
        """
        self.expect(code, "True\n")

    def test_a_timeout_at_any_moment_undoes_an_acquire_with_a_holder_id(self):
        code = """
            for step in range(100):
                try:
                    with Timeout(step / 50_000) as timeout:
                        acquire_as(str(step), key, lease=600)
                        timeout.cancel()
                        release_as(str(step), key)
                except Timeout:
                    pass
                with lock(key, wait=30): pass
        """
        self.expect(code, "")

    def test_a_timeout_at_any_moment_frees_the_key(self):
        code = """
            for step in range(100):
                try:
                    with Timeout(step / 50_000), lock(key, lease=600):
                        sleep(step % 2 / 1000)
                except Timeout:
                    pass
                with lock(key, wait=30): pass
        """
        self.expect(code, "")

    def test_callbacks_and_log_handlers_run_in_the_thread_of_the_application(self):
        code = f"""
            import threading
            seen = []
            class Handler(logging.Handler):
                def emit(self, record): seen.append(threading.get_native_id())
            logging.getLogger("ticketlock").addHandler(Handler())
            try:
                with lock(key, lease={SHORT_LEASE}) as held:
                    held.on_lost(lambda: seen.append(threading.get_native_id()))
                    subprocess.run({list(map(str, self.force_command()))}, check=True, capture_output=True)
                    held.sleep(60)
            except LockLost:
                while len(seen) < 2: sleep(0.01)
                print(set(seen) == {{threading.get_native_id()}})
        """
        self.expect(code, "True\n")

    def test_a_handle_moves_between_greenlets_and_only_nesting_is_warned_of(self):
        code = """
            import ticketlock._nesting, ticketlock._router
            ticketlock._nesting.WARN_AFTER, ticketlock._router.TICK = 0, 0.01
            warnings = []
            logging.getLogger("ticketlock").addFilter(lambda record: warnings.append(record.getMessage()))
            def join(greenlet):
                return (getattr(greenlet, "get", None) or greenlet.wait)()
            held = join(spawn(acquire, key))
            print(try_acquire(key, wait=0.2), len(warnings))
            join(spawn(held.release))
            with lock(key):
                while not warnings:
                    try_acquire(key, wait=0.1)
            print("waiting for itself" in warnings[0], Client().inspect(key).holders)
        """
        self.expect(code, "None 0\nTrue 0\n")

    def test_only_the_greenlet_that_is_in_a_block_is_refused(self):
        code = """
            with lock(key):
                other = spawn(lambda: acquire(key).release())
                sleep(0)
                try: acquire(key)
                except RuntimeError as error: print("re-entrant" in str(error))
            (getattr(other, "get", None) or other.wait)()
        """
        self.expect(code, "True\n")

    def test_a_waiter_whose_wake_up_is_lost_gets_its_lock(self):
        """An exception from another thread can end the callback that was to wake it."""
        code = """
            import ticketlock._flag
            ticketlock._flag._schedule = lambda *_: None
            with lock(key): print("working")
        """
        self.expect(code, "working\n")

    def test_a_forked_child_takes_locks_beside_its_parent(self):
        code = """
            with lock(key): pass
            if not (child := os.fork()) and "eventlet" in sys.modules:
                eventlet.hubs.use_hub()  # as gunicorn does; otherwise both share one epoll, and no I/O works
            for _ in range(50):
                with lock(key, wait=30): pass
            if not child:
                os._exit(0)
            print(os.waitpid(child, 0)[1])
        """
        self.expect(code, "0\n")

    def test_the_main_greenlet_does_not_block_the_others_without_patches(self):
        # A loop around sleep(0) takes the GIL back before a waiting thread wakes, and can starve the keeper.
        code = """
            def work():
                with lock(key):
                    entered.append(True)
                    while not wanted: sleep(0.01)
            entered, wanted = [], []
            spawn(work)
            while not entered: sleep(0.01)
            wanted.append(True)
            with lock(key, wait=20): pass
        """
        self.expect_without_patches(code, "")

    def test_callbacks_and_log_handlers_get_a_thread_unless_threads_are_patched(self):
        code = f"""
            import threading
            def work():
                called, logged = threading.Event(), threading.Event()
                logging.getLogger("ticketlock").addFilter(lambda _: logged.set())
                try:
                    with lock(key, lease={SHORT_LEASE}) as held:
                        held.on_lost(called.set)
                        subprocess.run({list(map(str, self.force_command()))}, check=True, capture_output=True)
                        print(called.wait(20), logged.wait(20))  # which lets no other greenlet run
                except LockLost:
                    pass
            greenlet = spawn(work)
            (getattr(greenlet, "get", None) or greenlet.wait)()
        """
        self.expect_without_patches(code, "True True\n")

    def test_real_threads_leave_no_descriptors_open(self):
        code = """
            import threading
            for _ in range(100):
                (thread := threading.Thread(target=lock(key)(lambda: None))).start()
                thread.join()
            print(len(os.listdir("/proc/self/fd")) < 100)
        """
        for name, patch in PATCHES.items():
            with self.subTest(name):
                patch = patch.replace("patch_all()", "patch_all(thread=False)")
                patch = patch.replace("monkey_patch()", "monkey_patch(thread=False)")
                self.assertEqual(self.finish(self.start(patch + PRELUDE + textwrap.dedent(code))), "True\n")


class FrozenTime(ServerCase):
    def test_leases_run_on_real_time(self):
        code = f"""
            import asyncio
            async def main():
                async with lock(key, wait=0): pass
            with frozen as clock:
                with lock(key, lease={SHORT_LEASE}) as held:
                    clock.move_to("2100-01-01")
                    held.sleep(0.01)
                    await_renewal(held)
                    try:
                        with lock(key, wait=0.1): pass
                    except LockTimeout:
                        print("held")
                asyncio.run(main())
        """
        for freeze in (
            "import freezegun; frozen = freezegun.freeze_time('2000-01-01')",
            "import time_machine; frozen = time_machine.travel('2000-01-01', tick=False)",
        ):
            for imports in freeze + PRELUDE, f"{freeze}\nwith frozen: import ticketlock{PRELUDE}":
                with self.subTest(imports[:20]):
                    self.assertEqual(self.finish(self.start(imports + textwrap.dedent(code))), "held\n")
