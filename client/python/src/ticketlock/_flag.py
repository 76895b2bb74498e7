"""Flag, by which the keeper wakes a thread, a greenlet or a task."""

import contextlib
import math
from collections.abc import Callable

from ._green import current_hub
from ._system import new_mutex, now

LONGEST_SLEEP = 3600.0  # no platform refuses this, and gevent takes a wait without a timer for a deadlock


class Flag:
    """An event that is set once.

    Unlike threading.Event it has no shared mutex, which a KeyboardInterrupt could
    leave locked. That would block the keeper, and with it all renewals.
    """

    __slots__ = ("_callbacks", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._callbacks: dict[Callable[[], object], bool] = {}

    def set(self) -> None:
        self.is_set = True
        if self._callbacks:
            self._run_callbacks()

    def then(self, callback: Callable[[], object]) -> None:
        """Call back, on any thread, once the flag is set. The callback must not block."""
        self._callbacks[callback] = True
        if self.is_set:
            self._run_callbacks()

    def then_on_this_loop(self, callback: Callable[[], object]) -> None:
        import asyncio

        loop = asyncio.get_running_loop()

        def schedule() -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(callback)

        self.then(schedule)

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
            self._callbacks.pop(wake, False)

    async def wait_async(self, timeout: float | None = None) -> None:
        import asyncio

        if not self.is_set:
            done = asyncio.get_running_loop().create_future()
            self.then_on_this_loop(lambda: done.set_result(None))
            await asyncio.wait([done], timeout=timeout)

    def _run_callbacks(self) -> None:
        for callback in self._callbacks.copy():
            if self._callbacks.pop(callback, False):  # or another thread has taken it
                callback()


def _alarm() -> tuple[Callable[[], object], Callable[[float], object]]:
    """Return a function that any thread may call once, and one that sleeps until then, or for some seconds at most."""
    if hub := current_hub():
        event = hub.new_event()
        return lambda: hub.spawn(event.set), event.wait
    mutex = new_mutex()
    mutex.acquire()
    return mutex.release, lambda seconds: mutex.acquire(True, seconds)
