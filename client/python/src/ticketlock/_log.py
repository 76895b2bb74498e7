"""Warnings and other callbacks, which reach the application's code without making anybody wait for that."""

import collections
import functools
import logging
import math
from collections.abc import Callable

from ._errors import LockError, LockTimeout
from ._green import Hub
from ._system import new_mutex, now

logger = logging.getLogger("ticketlock")

BACKLOG = 10_000  # if a handler never returns, only the latest warnings are kept
START_TIME = 1.0  # if a runner has not begun after this, the next callback starts another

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


class WaitingPeriodWarnings:
    """A refusal in a waiting period looks as if somebody else had the lock, and many programs skip their work then.

    Each key gets its own line, so that the log names every job that was skipped. A busy program is limited to a few.
    """

    INTERVAL = 10.0
    LINES_MAX = 20  # in each interval

    def __init__(self) -> None:
        # There is no mutex, which a forked child could inherit locked. A race between threads only adds a line.
        self._interval_ends = -math.inf
        self._logged: set[str] = set()

    def warn_if_due(self, error: LockError) -> None:
        """Write on the caller's thread, because a program that has not got its lock may exit at once."""
        refused = error._refused_in_waiting_period if isinstance(error, LockTimeout) else None
        if refused is None:
            return
        if now() >= self._interval_ends:
            self._interval_ends = now() + self.INTERVAL
            self._logged = set()
        if refused not in self._logged and len(self._logged) < self.LINES_MAX:
            self._logged.add(refused)
            logger.warning("%s", error)


warn_of_waiting_period = WaitingPeriodWarnings().warn_if_due
