"""Warnings and other callbacks, which reach the application's code without making anybody wait for that."""

import collections
import functools
import logging
import math
from collections.abc import Callable

from ._green import Hub
from ._system import new_mutex, now

logger = logging.getLogger("ticketlock")

BACKLOG = 10_000  # if a handler never returns, only the latest warnings are kept
START_TIME = 1.0  # if a runner has not begun after this, the next callback starts another
SUMMARY_INTERVAL = 10.0

RunInThread = Callable[[Callable[[], object], str], object]


class Callbacks:
    """A queue of functions. A thread or greenlet calls them in order, and ends when there are no more."""

    def __init__(self, run_in_thread: RunInThread, thread_name: str, capacity: int) -> None:
        self._run_in_thread = run_in_thread
        self._thread_name = thread_name
        self.hub: Hub | None = None  # where threads are patched, the application expects to run in a greenlet
        self._backlog: collections.deque[Callable[[], object]] = collections.deque(maxlen=capacity)
        self._running = new_mutex()
        self._runner_due = -math.inf  # so that a burst does not start a thread for each

    def add(self, callback: Callable[[], object]) -> None:
        self._backlog.append(callback)
        if self._running.locked() or now() < self._runner_due:
            return
        self._runner_due = now() + START_TIME
        if self.hub:
            self.hub.spawn(self._run)
        else:
            self._run_in_thread(self._run, self._thread_name)

    def _run(self) -> None:
        self._runner_due = -math.inf
        while self._backlog and self._running.acquire(False):
            try:
                while self._backlog:
                    self._backlog.popleft()()
            finally:
                self._running.release()


class Log(Callbacks):
    """A process's warnings."""

    def __init__(self, run_in_thread: RunInThread) -> None:
        super().__init__(run_in_thread, "ticketlock-log", BACKLOG)

    def warn(self, message: str, written: Callable[[], object] | None = None) -> None:
        self.add(functools.partial(_write, message, written))


def _write(message: str, written: Callable[[], object] | None) -> None:
    logger.warning("%s", message)
    if written:
        written()


class Summaries:
    """A client's warnings about single locks. An outage strikes all of them, and their lines would bury its cause.

    So each kind gets one line in an interval. There is no mutex: a race between threads only miscounts.
    """

    def __init__(self, log: Log) -> None:
        self._log = log
        self._quiet_until: dict[str, float] = {}
        self._left_out: dict[str, tuple[int, str]] = {}  # how many, and the latest

    def warn(self, kind: str, message: str, written: Callable[[], object] | None = None) -> None:
        count = self._left_out.pop(kind, (0, ""))[0] + 1
        if now() >= self._quiet_until.get(kind, -math.inf):
            self._write(kind, count, message, written)
            return
        self._left_out[kind] = count, message
        if written:
            written()

    def write_due(self, time: float) -> None:
        for kind in list(self._left_out):
            if time >= self._quiet_until[kind] and (left_out := self._left_out.pop(kind, None)):
                self._write(kind, *left_out, None)

    def _write(self, kind: str, count: int, message: str, written: Callable[[], object] | None) -> None:
        self._quiet_until[kind] = now() + SUMMARY_INTERVAL
        self._log.warn(message + (f" (and {count - 1} more like it)" if count > 1 else ""), written)
