"""Flag, by which the keeper wakes a thread, a greenlet or a task."""

import contextlib
import functools
import math
import operator
from collections.abc import Callable
lazy import asyncio  # it imports ssl, which gevent has to patch first

from ._green import current_hub
from ._system import ThreadLocal, new_mutex, now
lazy from ._cancelling import Cleanup

# An exception that another thread raises in a waiting one, as Dramatiq's time limit does, arrives only when that wakes.
# Among greenlets it may strike the very callback that was to wake the waiter.
LONGEST_SLEEP = 1.0
# How long a failing or interrupted caller waits for its lock to be released. The attempt goes on without it.
HURRIED_EXIT_TIME = 1.0

Callback = Callable[[], object]
Scheduler = Callable[[Callback], object]  # has an event loop run a callback; any thread may call it
_AT_ONCE: Scheduler = operator.call


class Wakeups(ThreadLocal):
    """What this thread has for event loops.

    Waking a loop takes a system call, after which a thread waits for the GIL: 5 ms for each thread that computes.
    So the keeper collects the callbacks of a whole turn, and wakes each loop once.
    """

    collected: dict[Scheduler, list[Callback]] | None = None  # None on other threads

    def add(self, scheduler: Scheduler, callback: Callback) -> None:
        if (collected := self.collected) is None:
            _schedule(scheduler, callback)
        else:
            collected.setdefault(scheduler, []).append(callback)

    def deliver(self) -> None:
        collected = self.collected or {}
        for scheduler, callbacks in list(collected.items()):
            _schedule(scheduler, callbacks[0] if len(callbacks) == 1 else functools.partial(_run_all, callbacks))
            del collected[scheduler]


wakeups = Wakeups()


class Flag:
    """An event that is set once.

    Unlike threading.Event it has no shared mutex, which a KeyboardInterrupt could
    leave locked. That would block the keeper, and with it all renewals.
    """

    __slots__ = ("_callbacks", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._callbacks: dict[Callback, Scheduler] = {}

    @property
    def has_callbacks(self) -> bool:
        return bool(self._callbacks)

    def set(self) -> None:
        self.is_set = True
        if self._callbacks:
            self._run_callbacks()

    def then(self, callback: Callback) -> None:
        """Call back, on any thread, once the flag is set. The callback must not block."""
        self._callbacks[callback] = _AT_ONCE
        if self.is_set:
            self._run_callbacks()

    def then_on(self, loop: asyncio.AbstractEventLoop, callback: Callback) -> None:
        self._callbacks[callback] = loop.call_soon_threadsafe
        if self.is_set:
            self._run_callbacks()

    def forget_callbacks(self) -> None:
        self._callbacks.clear()

    def wait(self, timeout: float = math.inf) -> None:
        """Block the calling thread, or under gevent and eventlet the calling greenlet."""
        if self.is_set:
            return
        wake, sleep = _alarm()
        end = now() + timeout
        try:
            self.then(wake)
            while not self.is_set and (left := end - now()) > 0:
                sleep(min(left, LONGEST_SLEEP))
        finally:
            self._callbacks.pop(wake, None)

    async def wait_async(self) -> None:
        if not self.is_set:
            loop = asyncio.get_running_loop()
            done = loop.create_future()
            self.then_on(loop, lambda: None if done.done() else done.set_result(None))
            await done

    async def wait_for_cleanup(self, timeout: float = math.inf) -> None:
        """Like wait_async, but a cancellation ends the wait only after HURRIED_EXIT_TIME, however often it comes.

        AnyIO cancels every `await` of a cancelled scope. A program that then exits at once would leave its key held.
        """
        if not self.is_set:
            cleanup = Cleanup(timeout, HURRIED_EXIT_TIME)
            self.then_on(cleanup.get_loop(), cleanup.end)
            await cleanup

    def _run_callbacks(self) -> None:
        for callback in self._callbacks.copy():
            if scheduler := self._callbacks.pop(callback, None):  # or another thread has taken it
                try:
                    if scheduler is _AT_ONCE:
                        callback()
                    else:
                        wakeups.add(scheduler, callback)
                except MemoryError:
                    self._callbacks[callback] = scheduler  # the keeper sets the flag again
                    raise


def _schedule(scheduler: Scheduler, callback: Callback) -> None:
    with contextlib.suppress(RuntimeError):  # the loop is closed
        scheduler(callback)


def _run_all(callbacks: list[Callback]) -> None:
    rest = iter(callbacks)
    try:
        for callback in rest:
            callback()
    except BaseException:  # an exception in one, such as KeyboardInterrupt, must not cost the others
        _run_all(list(rest))
        raise


def _alarm() -> tuple[Callable[[], object], Callable[[float], object]]:
    """Return a function that any thread may call once, and one that sleeps until then, or for some seconds at most."""
    if hub := current_hub():
        event = hub.new_event()
        return lambda: wakeups.add(hub.spawn, event.set), event.wait
    mutex = new_mutex()
    mutex.acquire()
    return mutex.release, lambda seconds: mutex.acquire(True, seconds)
