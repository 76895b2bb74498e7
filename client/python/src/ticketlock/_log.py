"""Warnings, which reach the application's log handlers without making anybody wait for those."""

import collections
import logging
import math
from collections.abc import Callable

from ._green import Hub
from ._system import new_mutex, now

logger = logging.getLogger("ticketlock")

BACKLOG = 10_000  # if a handler never returns, only the latest warnings are kept
START_TIME = 1.0  # if a writer has not begun after this, the next warning starts another


class Log:
    """A process's warnings. A thread or greenlet writes them, and ends when there are no more."""

    def __init__(self, run_in_thread: Callable[[Callable[[], object], str], object]) -> None:
        self._run_in_thread = run_in_thread
        self.hub: Hub | None = None  # where threads are patched, handlers expect to run in a greenlet
        self._backlog: collections.deque[tuple[str, Callable[[], object] | None]] = collections.deque(maxlen=BACKLOG)
        self._writing = new_mutex()
        self._writer_due = -math.inf  # so that a burst of warnings does not start a thread each

    def warn(self, message: str, written: Callable[[], object] | None = None) -> None:
        self._backlog.append((message, written))
        if self._writing.locked() or now() < self._writer_due:
            return
        self._writer_due = now() + START_TIME
        if self.hub:
            self.hub.spawn(self._write)
        else:
            self._run_in_thread(self._write, "ticketlock-log")

    def _write(self) -> None:
        self._writer_due = -math.inf
        while self._backlog and self._writing.acquire(False):
            try:
                while self._backlog:
                    message, written = self._backlog.popleft()
                    logger.warning("%s", message)
                    if written:
                        written()
            finally:
                self._writing.release()
