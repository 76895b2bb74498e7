"""Connections whose answers are late. One is given up only when another has done better. Runs on the keeper."""

import math
from collections.abc import Iterator
from typing import Protocol

from . import _wire as wire
from ._connection import Connection, Disconnected
from ._lanes import Lane
from ._request import Origin, Request, new_probe
from ._timers import ANSWER_TIME, ANSWER_TIME_AFTER_STALL, ANSWER_TIME_MIN, KEEP_ALIVE_MISSED

KEYS_PER_PROBE = 256  # how many keys of a burst a server must get through in ANSWER_TIME

_OUTDONE = Disconnected("no response in time")


class Routing(Protocol):
    """The Router, as the doubts see it."""

    connections: list[Connection]
    current: Connection | None
    probe_key: bytes

    def submit(self, request: Request) -> None: ...
    def replace(self, request: Request) -> None: ...
    def probe(self, connection: Connection, answer_time: float) -> Request: ...
    def tick_by(self, time: float) -> None: ...
    def on_doubt(self, connection: Connection, time: float) -> None: ...


class Doubts:
    def __init__(self, router: Routing) -> None:
        self.connections: list[Connection] = []  # those in doubt
        self.probe: Request | None = None  # the latest that has gone through the search
        self._router = router

    def waiting(self) -> Iterator[Request]:
        """Return the calls that stay on connections in doubt, for as long as no other connection has done better."""
        return (call for each in self.connections if each.reset_at == math.inf for call in each.calls())

    def suspect(self, connection: Connection) -> None:
        """Have a connection probed that may lead to a dead or former leader. A caller may be using it right now."""
        connection.suspected = True
        self._router.tick_by(-math.inf)

    def depose(self, connection: Connection) -> None:
        """Another leader has been announced. Waiters would be passed there, so this connection gets no grace."""
        connection.deposed = True
        if connection.reset_at < math.inf:
            connection.reset_at = -math.inf
        self.suspect(connection)

    def on_late(self, connection: Connection, request: Request, time: float) -> None:
        # The hasty probe of a suspect accuses no other connection. After an election, it would hit the busy new leader.
        # And on a long round trip it is always late, so it would keep the search from those that have just opened.
        accuses_others = request.origin is not Origin.PROBE or request.answer_time > ANSWER_TIME_MIN
        if accuses_others:
            connection.late_sent_at = min(connection.late_sent_at, request.sent_at)
        if connection.in_doubt:
            return
        # A server that is working through other requests is only busy. The doubt begins when those stop too.
        connection.doubt_at = min(connection.doubt_at, connection.progress_at + request.answer_time)
        if time < connection.doubt_at:
            self._router.tick_by(connection.doubt_at)
            return
        if accuses_others:
            # Lanes and the current connection take the same way. Or callers would find them dead one after the other.
            for other in self._router.connections:
                if other is not connection and (other is self._router.current or isinstance(other, Lane)):
                    self.suspect(other)
        self._begin(connection, time)

    def on_given_up(self, connection: Connection) -> None:
        """A call has given up before its answer was late. Without a probe, each next one would take the same way."""
        if connection is self._router.current and not connection.has_open_probe():
            self._router.probe(connection, ANSWER_TIME)

    def ask_after_acquires(self, connection: Connection, time: float) -> float:
        """Follow a silent acquire with a probe, since it may never have arrived. Return when to check again."""
        if time >= connection.ask_at:
            connection.ask_at = connection.next_ask_at()
        if time >= connection.ask_at:
            connection.ask_at = math.inf
            self._router.probe(connection, ANSWER_TIME)
        return connection.ask_at

    def probe_within_burst(self, connection: Connection, request: Request) -> None:
        """Put a probe behind a waiter that has just been sent, if the unanswered requests name many keys by now.

        An overloaded server may take minutes for a burst of waiters, and answers none of them. A single probe behind
        them all would be late, and again on each connection that they are repeated on. These probes show the progress.
        """
        if request.serial - connection.checked_up_to >= KEYS_PER_PROBE:
            self._router.probe(connection, ANSWER_TIME)

    def check_waiters(self, connection: Connection) -> None:
        """There may have been an election. Waiters have no answer that could be late, so give them one."""
        if not connection.in_doubt and any(call.wait for call in connection.calls()):
            self._router.probe(connection, ANSWER_TIME)

    def on_decided(self, connection: Connection, request: Request, time: float) -> None:
        if connection.progress_at == time:
            connection.doubt_at = connection.late_sent_at = connection.reset_at = math.inf
            # The answer to an earlier request may have left the former leader before the election.
            connection.deposed = connection.deposed and connection.awaits_hasty_probe()
            self.forget(connection)
        elif not connection.deposed:  # an overloaded server may still be granting acquires that came earlier
            connection.reset_at = max(connection.reset_at, time + ANSWER_TIME_AFTER_STALL)
        for other in self.connections:
            reset_at = time if other.deposed else max(time, other.grace_from) + ANSWER_TIME_AFTER_STALL
            if other is not connection and request.sent_at >= other.doubt_at and reset_at < other.reset_at:
                other.reset_at = reset_at
                self._router.tick_by(reset_at)

    def forget(self, connection: Connection) -> None:
        if connection.in_doubt:
            connection.in_doubt = False
            self.connections.remove(connection)

    def check(self, connection: Connection, time: float) -> float:
        """Probe, doubt or reset an open connection if that is due. Return when to check again."""
        suspected, connection.suspected = connection.suspected, False
        if not connection.in_doubt and time >= connection.doubt_at:
            self._begin(connection, time)
        if connection.in_doubt:
            if time < connection.reset_at:
                if suspected and connection.deposed:  # an answer from before the election may yet end the doubt
                    self._router.probe(connection, ANSWER_TIME_MIN)
                return connection.reset_at
            self._leave(connection)
            return math.inf
        missed_at = connection.heard_at + KEEP_ALIVE_MISSED
        if suspected:
            self._router.probe(connection, ANSWER_TIME_MIN)
        elif time >= missed_at and not connection.has_open_probe() and any(connection.calls()):
            self._router.probe(connection, ANSWER_TIME)
        return min(connection.doubt_at, missed_at if time < missed_at else math.inf)

    def compare(self) -> None:
        """While calls wait in doubt, keep a probe going that shows whether another connection does better."""
        needed = bool(self.connections) and any(self.waiting())
        if probe := self.probe:
            if needed and probe.is_open and not (probe.connection and probe.connection.in_doubt):
                return
            self._router.replace(probe)
            self.probe = None
        if needed:
            self.probe = new_probe(wire.probe(self._router.probe_key))
            self._router.submit(self.probe)

    def _leave(self, connection: Connection) -> None:
        """Have the calls repeated elsewhere. Closing the connection could free keys, and watches move without that."""
        calls = list(connection.calls())
        repeats = [call.repeat_watch for call in calls if call.repeat_watch]
        if len(repeats) < len(calls):
            connection.close(_OUTDONE)
            return
        for repeat in repeats:
            repeat()

    def _begin(self, connection: Connection, time: float) -> None:
        connection.in_doubt, connection.doubt_at = True, time
        # A renewal of a short lease is late very soon, which must not cost the waiters their positions.
        connection.grace_from = connection.first_due_at() + ANSWER_TIME
        self.connections.append(connection)
        self._router.on_doubt(connection, time)
        for call in list(connection.calls()):
            if call.on_late:
                call.on_late()
