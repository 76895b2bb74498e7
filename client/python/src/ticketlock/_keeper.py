"""The keeper: one thread of the operating system that renews leases, and does all I/O that takes more than a moment.

It never calls the application's code, and it ends when no client has a connection.
"""

import collections
import contextlib
import math
import operator
import os
import sys
import traceback
from collections.abc import Callable
from typing import Any

from ._flag import Flag, wakeups
from ._log import Log
from ._roles import Ticking
from ._system import (
    READABLE,
    Socket,
    inode_of,
    jitter,
    new_mutex,
    new_poller,
    now,
    sleep,
    socket_pair,
    start_thread,
    thread_id,
)
from ._threads import Threads

PAUSE_AFTER_ERROR = 0.02
# Of the inbox. Behind a longer burst, its first requests would time out unsent, and renewals would wait.
CALLS_PER_TURN = 1000
LONGEST_SLEEP = 3600.0  # no platform refuses this

_NEXT_TICK = operator.attrgetter("next_tick")


class Keeper:
    """Any thread may call post and can_serve_caller. Everything else is for the keeper's own thread."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        jitter.seed()  # or forked workers would all back off alike
        self.ticking: set[Ticking] = set()
        self.threads = Threads(self.post, self.ticking)
        self.log = Log(self.threads.start_daemon)
        self.ended = Flag()  # set when the latest thread has ended
        self._inbox: collections.deque[tuple[Callable[..., object], tuple[Any, ...]]] = collections.deque()
        self._last_calls: collections.deque[Callable[[], object]] = collections.deque()  # of this turn
        self._running = new_mutex()
        self._will_look = False  # the keeper looks at the inbox again before it sleeps, so a post need not ring
        self._failure: Exception | None = None  # what has ended the last turn, at any point
        self._thread_ids: set[int] = set()  # one, except while a thread starts or ends
        self._poller = new_poller()
        self._handlers: dict[int, Callable[[], object]] = {}
        self._inodes: dict[Socket, int] = {}
        self._listening, self._ringing = map(self.own, socket_pair())
        self.watch(self._listening, READABLE, self._stop_ringing)

    def post(self, function: Callable[..., object], *args: Any) -> None:
        """Have the keeper call function, after whatever was posted before.

        If memory runs out during the call, it is made again once all clients have started over.
        """
        self._inbox.append((function, args))
        if self._running.locked():
            if not self._will_look:
                self._ring()
            return
        if sys.is_finalizing():  # a new thread would never run, so waiting for it would hang the exit
            return
        # The new thread locks _running itself. If this one did, a KeyboardInterrupt could leave it locked for nobody.
        started = new_mutex()
        started.acquire()
        start_thread(self._run, (started.release,))
        started.acquire()  # or a burst of calls would start a thread each

    def _ring(self) -> None:
        """A send gives up the GIL. So only the first post of a burst rings, and the keeper gets them all together.

        The danger is a lost wake-up. The keeper clears _will_look before its last look at the inbox, and a post reads
        it after filling the inbox. So either that look finds the post, or it or another post rings afterwards.
        """
        try:
            self._will_look = True
            self._ringing.send(b"\0")
        except BlockingIOError:  # it is ringing already
            pass
        except BaseException:  # from a signal handler; the caller goes on to post the end of its call
            self._will_look = False
            raise

    def can_serve_caller(self) -> bool:
        """Report whether the caller may wait for the keeper. A finalizer may not, in two cases.

        The garbage collector can run it on the keeper's own thread. And at the very end of
        the program, Python runs finalizers after it has stopped all other threads.
        """
        return thread_id() not in self._thread_ids and not sys.is_finalizing()

    def soon(self, function: Callable[..., object], *args: Any) -> None:
        """Like post, for the keeper's own thread."""
        self._inbox.append((function, args))

    def at_end_of_turn(self, function: Callable[[], object]) -> None:
        self._last_calls.append(function)

    def own(self, sock: Socket) -> Socket:
        """Note a socket that a forked child has to close."""
        self._inodes[sock] = inode_of(sock)
        return sock

    def watch(self, sock: Socket, events: int, handler: Callable[[], object]) -> None:
        self._handlers[sock.fileno()] = handler
        self._poller.register(sock.fileno(), events)

    def unwatch(self, sock: Socket) -> None:
        if self._handlers.pop(sock.fileno(), None):
            self._poller.unregister(sock.fileno())

    def close(self, sock: Socket) -> None:
        self.unwatch(sock)
        with contextlib.suppress(OSError):
            sock.close()
        self._inodes.pop(sock, None)

    def disown(self) -> None:
        """Close the sockets. If a forked child kept its copies, the server would not notice the parent's death."""
        for sock, inode in self._inodes.copy().items():
            with contextlib.suppress(OSError):
                # After a fork from C this runs late, when the number may belong to another file.
                if inode_of(sock) == inode:
                    sock.close()
            sock.detach()

    def _run(self, started: Callable[[], object]) -> None:
        try:
            self._thread_ids.add(thread_id())
            running = self._running.acquire(False)
        finally:
            started()
        while running:
            try:
                self._serve()
            except Exception as error:  # memory has run out, here or in the kernel
                self._failure = error
                sleep(PAUSE_AFTER_ERROR)
            else:
                ended = self.ended
                self._running.release()
                ended.set()
                running = bool(self._inbox) and self._running.acquire(False)  # a post may have seen it still locked
        self._thread_ids.remove(thread_id())

    def _serve(self) -> None:
        wakeups.collected = wakeups.collected or {}
        if self.ended.is_set:
            self.ended = Flag()
        if self._failure:
            for each in self.ticking.copy():
                each.start_over()
            self.log.warn(f"the client repeats its requests after {self._failure!r}")
            self._failure = None
            self._work_on_inbox()
            self._end_turn()
        while self._inbox or self.ticking:
            self._turn()

    def _turn(self) -> None:
        # The time is read before the sockets. After a pause of the process, an answer that is waiting is not overdue.
        time = now()
        next_tick = min(map(_NEXT_TICK, self.ticking), default=time + LONGEST_SLEEP)
        self._will_look = False
        events = self._poller.poll(0 if self._inbox else math.ceil(max(next_tick - time, 0) * 1000))
        self._will_look = True
        for fd, _ in events:
            if handler := self._handlers.get(fd):
                self._call(handler, ())
        if self._inbox:
            self._work_on_inbox()
        if next_tick <= time:
            for each in [each for each in self.ticking if each.next_tick <= time]:
                self._call(each.tick, (time,))
        self._end_turn()

    def _end_turn(self) -> None:
        while self._last_calls:
            self._call(self._last_calls[0], ())
            self._last_calls.popleft()
        if wakeups.collected:
            wakeups.deliver()

    def _work_on_inbox(self) -> None:
        for _ in range(min(len(self._inbox), CALLS_PER_TURN)):
            self._call(*self._inbox[0])
            self._inbox.popleft()

    def _call(self, function: Callable[..., object], args: tuple[Any, ...]) -> None:
        try:
            function(*args)
        except MemoryError:
            raise
        except Exception:  # one failure must not end the renewal of every lock
            self.log.warn(f"internal error: {traceback.format_exc()}")

    def _stop_ringing(self) -> None:
        self._listening.recv(4096)


_keepers: dict[int, Keeper] = {}  # by process ID, because a fork from C, as in uWSGI, runs none of Python's hooks
_hooked = False


def current_keeper() -> Keeper:
    """Return this process's keeper, which is created on first use."""
    global _hooked
    if keeper := _keepers.get(os.getpid()):
        return keeper
    _forget_ancestors()
    if not _hooked and sys.platform != "win32":
        os.register_at_fork(after_in_child=_forget_ancestors)
        _hooked = True
    keeper = _keepers.setdefault(os.getpid(), new := Keeper())
    if keeper is not new:  # another thread has made one at the same time
        new.disown()
    return keeper


def _forget_ancestors() -> None:
    for pid in _keepers.copy():
        if pid != os.getpid() and (inherited := _keepers.pop(pid, None)):
            inherited.disown()


def in_uwsgi_master() -> bool:
    """Report whether this is a process that uWSGI will fork, without resetting the GIL in the child.

    If another thread is waiting for the GIL at that moment, the worker hangs. So there the keeper must not linger.
    """
    uwsgi = sys.modules.get("uwsgi")
    return uwsgi is not None and hasattr(uwsgi, "worker_id") and uwsgi.worker_id() == uwsgi.mule_id() == 0
