"""gevent and eventlet, whose callers are greenlets that share a thread and must not block it.

A hub is the event loop that runs a thread's greenlets. This module never imports a library that is not in use already.
"""

import collections
import contextlib
import os
import sys
from collections.abc import Callable
from typing import Any, Protocol

from ._system import socket_pair


class Event(Protocol):
    def set(self) -> None: ...
    def wait(self, timeout: float) -> object: ...


class Hub(Protocol):
    def new_event(self) -> Event:
        """Return an event that only this hub's greenlets may use."""

    def spawn(self, function: Callable[[], object]) -> None:
        """Run function in a new greenlet of this hub. Any thread may call this."""


def current_greenlet() -> object:
    """Only for a caller that has a hub."""
    return sys.modules["greenlet"].getcurrent()


def current_hub() -> Hub | None:
    """Return the hub that has to run while the caller waits, or None if the caller may block its thread.

    A real thread without a hub has no greenlets that could run. It must not be given one, whose descriptors would
    outlive it. The hub's own greenlet, where signal handlers often run, cannot wait for the hub. It blocks too,
    unless threads are patched: then it gets the library's error, as it does from any other lock.
    """
    modules = sys.modules
    if "greenlet" not in modules:
        return None
    if gevent := modules.get("gevent"):
        hub = gevent._hub_local.get_hub_if_exists()
        if hub is not None and gevent.getcurrent() is not hub:
            return GeventHub(gevent)
    if eventlet := modules.get("eventlet"):
        hub = getattr(eventlet.hubs._threadlocal, "hub", None)
        if hub is not None and eventlet.getcurrent() is not hub.greenlet:
            return _eventlet_hub(eventlet)
    return hub_for_callbacks()


def hub_for_callbacks() -> Hub | None:
    """Return the caller's hub if the application's threads are greenlets.

    Otherwise callbacks get a real thread, because a caller that blocks without patches would keep them from running.
    """
    modules = sys.modules
    if "greenlet" not in modules:
        return None
    if (monkey := modules.get("gevent.monkey")) and monkey.is_module_patched("threading"):
        return GeventHub(modules["gevent"])
    if (patcher := modules.get("eventlet.patcher")) and patcher.is_monkey_patched("thread"):
        return _eventlet_hub(modules["eventlet"])
    return None


def _eventlet_hub(eventlet: Any) -> Hub:
    hub = eventlet.hubs.get_hub()
    ours: EventletHub | None = getattr(hub, "_ticketlock", None)
    if not ours or ours.pid != os.getpid():
        ours = hub._ticketlock = EventletHub(eventlet)
    return ours


class GeventHub:
    def __init__(self, gevent: Any) -> None:
        self._gevent = gevent
        self._loop = gevent.get_hub().loop

    def new_event(self) -> Event:
        __import__("gevent.event")
        event: Event = self._gevent.event.Event()
        return event

    def spawn(self, function: Callable[[], object]) -> None:
        with contextlib.suppress(ValueError, AttributeError):  # the loop has been destroyed
            self._loop.run_callback_threadsafe(self._gevent.spawn, function)


class EventletHub:
    """eventlet cannot be called from another thread, so one greenlet listens on a socket for work."""

    def __init__(self, eventlet: Any) -> None:
        self.pid = os.getpid()
        self._eventlet = eventlet
        self._functions: collections.deque[Callable[[], object]] = collections.deque()
        self._listening, self._ringing = socket_pair()
        eventlet.spawn_n(self._listen)

    def new_event(self) -> Event:
        return EventletEvent(self._eventlet.Event())

    def spawn(self, function: Callable[[], object]) -> None:
        self._functions.append(function)
        with contextlib.suppress(BlockingIOError):  # it is ringing already
            self._ringing.send(b"\0")

    def _listen(self) -> None:
        try:
            self._serve()
        except Exception:  # another thread has raised it in this one
            self._eventlet.spawn_n(self._listen)
            raise

    def _serve(self) -> None:
        while True:
            while self._functions:
                self._eventlet.spawn_n(self._functions.popleft())
            self._eventlet.hubs.trampoline(self._listening.fileno(), read=True)
            if os.getpid() != self.pid:  # a forked child must not take what is meant for its parent
                return
            with contextlib.suppress(BlockingIOError):
                self._listening.recv(4096)


class EventletEvent:
    def __init__(self, event: Any) -> None:
        self.set = event.send
        self.wait = event.wait
