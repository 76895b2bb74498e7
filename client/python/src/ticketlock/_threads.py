"""Threads for the application's code: its log handlers, and its callbacks for a lost lock."""

import collections
import contextlib
import math
import threading
from collections.abc import Callable

from ._roles import Ticking
from ._system import now, start_thread

RETRY_INTERVAL = 0.1


class Threads:
    """If the process is at its limit on threads, the keeper tries again until one starts."""

    def __init__(self, post: Callable[..., None], ticking: set[Ticking]) -> None:
        """Take the keeper's method `post` and its set `ticking`."""
        self.next_tick = math.inf
        self._post = post
        self._ticking = ticking
        self._waiting: collections.deque[threading.Thread] = collections.deque()

    def start(self, thread: threading.Thread) -> None:
        """Any thread may call this."""
        try:
            start_thread(_start, (thread,))  # Thread.start waits for the thread, which the keeper must not do
        except RuntimeError, MemoryError:
            self._post(self._start_later, thread)

    def start_daemon(self, function: Callable[[], object], name: str) -> None:
        thread = threading.Thread(target=function, name=name)
        with contextlib.suppress(RuntimeError):  # a subinterpreter forbids daemon threads
            thread.daemon = True
        self.start(thread)

    def tick(self, time: float) -> None:
        self.next_tick = time + RETRY_INTERVAL
        while self._waiting:
            try:
                start_thread(_start, (self._waiting[0],))
            except RuntimeError:
                return
            self._waiting.popleft()
        self.next_tick = math.inf
        self._ticking.discard(self)

    def start_over(self) -> None:
        """Nothing can have been left half done."""

    def _start_later(self, thread: threading.Thread) -> None:
        self.next_tick = min(self.next_tick, now() + RETRY_INTERVAL)
        self._ticking.add(self)
        self._waiting.append(thread)


def _start(thread: threading.Thread) -> None:
    try:
        thread.start()
    except RuntimeError:
        # There was room for just one thread. This bare one is the second choice, because it may stay in
        # threading.enumerate() for good.
        thread.run()
