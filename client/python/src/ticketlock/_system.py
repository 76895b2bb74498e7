"""The operating system's own clock, threads and sockets, whatever the application has patched.

gevent and eventlet replace functions in the standard modules with cooperative ones, and freezegun replaces the clocks.
pyfakefs replaces the module os. Renewal must depend on none of them, and they may be installed before or after this
package is imported.
"""

import _socket
import functools
import importlib
import importlib.util
import random
import select
import socket
import sys
import time
import types
import typing
from collections.abc import Callable
from typing import Any, Protocol

if sys.platform != "win32":
    import posix


def _unpatched(name: str) -> types.ModuleType:
    """Load a private copy of a module that is written in C. Patches apply only to the copy in sys.modules."""
    spec = importlib.import_module(name).__spec__
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


if typing.TYPE_CHECKING:
    import _thread

    _time, _select = time, select
else:
    _thread, _time, _select = map(_unpatched, ("_thread", time.__name__, select.__name__))

Socket = _socket.socket  # the libraries patch only its subclass in the module socket
start_thread = _thread.start_new_thread
new_mutex = _thread.allocate_lock
thread_id = _thread.get_ident
ThreadLocal = _thread._local
sleep = _time.sleep

# A clock that keeps counting while the machine is suspended, as leases do.
now: Callable[[], float]
if sys.platform == "linux":
    now = functools.partial(_time.clock_gettime, time.CLOCK_BOOTTIME)
elif sys.platform == "darwin":
    now = functools.partial(_time.clock_gettime, time.CLOCK_MONOTONIC)
else:
    now = _time.monotonic

DRIFT = 0.001  # the most that the client's and the server's clock may each be off
GUARANTEED = (1 - DRIFT) / (1 + DRIFT)  # the part of the server's time that has surely not passed on ours

jitter = random.Random()  # leaves the application's seeded generator alone

READABLE: int = getattr(_select, "POLLIN", 1)
WRITABLE: int = getattr(_select, "POLLOUT", 4)
HUNG_UP: int = getattr(_select, "POLLRDHUP", 0)  # only Linux can report this without also reporting data


class Poller(Protocol):
    def register(self, fd: int, events: int, /) -> None: ...
    def unregister(self, fd: int, /) -> None: ...
    def poll(self, milliseconds: float, /) -> list[tuple[int, int]]: ...


class SelectPoller:
    """What select.poll does, for Windows."""

    def __init__(self) -> None:
        self._events: dict[int, int] = {}

    def register(self, fd: int, events: int) -> None:
        self._events[fd] = events

    def unregister(self, fd: int) -> None:
        del self._events[fd]

    def poll(self, milliseconds: float) -> list[tuple[int, int]]:
        reading = [fd for fd, events in self._events.items() if events & READABLE]
        writing = [fd for fd, events in self._events.items() if events & WRITABLE]
        readable, writable, refused = _select.select(reading, writing, writing, milliseconds / 1000)
        return [(fd, READABLE) for fd in readable] + [(fd, WRITABLE) for fd in writable + refused]


# Not epoll, whose state a forked child would share with its parent.
new_poller: Callable[[], Poller] = getattr(_select, "poll", SelectPoller)


def socket_pair() -> tuple[Socket, Socket]:
    """Return two connected sockets that never block."""
    if sys.platform == "win32":
        first, second = (Socket(fileno=end.detach()) for end in socket.socketpair())
    else:
        first, second = _socket.socketpair()
    first.setblocking(False)
    second.setblocking(False)
    return first, second


def inode_of(sock: Socket) -> int:
    """Return what tells a socket from a later file with its number. Windows has no fork, and so needs nothing."""
    if sys.platform == "win32":
        return 0
    return posix.fstat(sock.fileno()).st_ino


def look_up(host: str, port: int, flags: int = 0) -> list[tuple[int, Any]]:
    """Return the address family and the socket address of each of a host's addresses."""
    # The resolvers of gevent and eventlet would start an event loop in the calling thread.
    cooperative = str(socket.getaddrinfo.__module__).startswith(("gevent", "eventlet"))
    getaddrinfo = _socket.getaddrinfo if cooperative or flags else socket.getaddrinfo
    return [(entry[0], entry[4]) for entry in getaddrinfo(host, port, 0, _socket.SOCK_STREAM, 0, flags)]
