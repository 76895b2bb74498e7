"""A client's connections in one process. It repeats each request until the leader answers. Runs on the keeper."""

import math
from collections.abc import Callable

from . import _wire as wire
from ._addresses import Directory, Endpoint
from ._connection import SILENT, Connection, Disconnected, Request
from ._errors import AuthFailed, LockError, Unavailable, Unsupported
from ._keeper import Keeper, in_uwsgi_master
from ._lanes import Lane, Lanes
from ._lookout import Lookout
from ._renewals import Renewals
from ._search import Search
from ._settings import Settings
from ._system import now

ANSWER_TIME = 3.0  # for a response, beyond the wait that the request asks for
SUSPECT_ANSWER_TIME = 1.0  # for a server that has lost another of our connections
DEPOSED_ANSWER_TIME = 0.2  # for a leader whose successor has been announced
PROOF_TIME = 1.0  # a waiter gets no answer, so after this a probe shows whether its new connection works
TICK = 1.0  # timers stop while the machine is suspended, so no sleep is longer than this
MIN_TICK = 0.005  # a tick looks at every unanswered request, so those with close deadlines share one
IDLE_TIME = 10.0
LOOKUP_INTERVAL = 1.0  # between the lookups of a name during a search
LOOKOUT_LOOKUP_INTERVAL = 60.0  # and while the lookout has no member

_NOT_NEEDED = Disconnected("no longer needed")
_LATE = Disconnected("no response in time")


class Router:
    """A try fails only when its connection ends. So no response to an earlier try is ever read.

    A connection that works is not closed while any lock is held: under --release-on-disconnect that would end locks.
    """

    def __init__(self, settings: Settings, keeper: Keeper) -> None:
        self.settings = settings
        self.keeper = keeper
        self.renewals = Renewals()
        self.lanes = Lanes(self)
        self.used = False  # whether a lock was entered since the last tick; any thread may set it
        self.probe_key = b""  # a key in use, because the secret may have no right to others; any thread may set it
        self.trouble: LockError | None = None  # why requests get no answer at present
        self.next_tick = math.inf
        self._directory = Directory(settings.addresses, keeper, self._on_new_endpoints)
        self._search = Search(self._directory)
        self._lookout = Lookout(self)
        self._connections: list[Connection] = []  # all but the lookout
        self._current: Connection | None = None  # where the keeper sends requests
        self._second_opinion: Connection | None = None  # see _check_rules
        self._announced = ""  # the address in the latest announcement of a leader
        self._unsent: list[Request] = []
        self._idle_since = 0.0

    @property
    def lingers(self) -> bool:
        """Whether the connections, and with them the keeper's thread, stay for the next lock."""
        return not in_uwsgi_master()

    def submit(self, request: Request, preferred: Connection | None = None) -> None:
        connection = preferred if preferred and not preferred.ended else self._current
        if connection and connection.rules >= request.rules:
            connection.send(request)
            self.tick_by(min(request.overdue_at, request.deadline))
        else:
            self._unsent.append(request)
            self.tick_by(-math.inf)

    def take_over(self, lane: Lane, request: Request, tag: wire.Tag, answer_time: float) -> None:
        """Carry on with a request that a caller has sent on a lane."""
        lane.take_over()
        lane.expect(request, tag, answer_time)
        self.tick_by(min(request.overdue_at, request.deadline))
        lane.read()

    def add_lane(self) -> None:
        if self.lingers and (leader := self._current) and leader.proven:
            self._connections += filter(None, [self.lanes.add(leader.endpoint, now())])

    def tick_by(self, time: float) -> None:
        """Have the keeper call tick no later than time. With -math.inf, it does so in its next turn."""
        if time < self.next_tick:
            self.next_tick = min(time, now() + TICK)
            self.keeper.ticking.add(self)

    def tick(self, time: float) -> None:
        # Callers compare their locks' times with next_tick, so it is set before any work is looked for.
        self.next_tick = time + TICK
        self.keeper.ticking.add(self)
        if self._is_idle(time):
            self._disconnect()
            return
        self.tick_by(self.renewals.renew_due(time))
        due = [self._check(each, time) for each in self._connections.copy()]
        due += self._check_unsent(time), self._check_lookout(time)
        self.tick_by(max(min(due), time + MIN_TICK))
        self._find_leader()

    def on_ready(self, connection: Connection) -> None:
        if connection is self._second_opinion:
            self._on_second_opinion(connection)
        elif connection in self._search.dials:
            self._find_leader()

    def on_proven(self, connection: Connection) -> None:
        if connection is self._current:
            self.trouble, self._directory.last_good = None, connection.endpoint
            self._end_search()
            self.tick_by(-math.inf)  # for the lookout

    def on_drained(self, connection: Connection) -> None:
        if isinstance(connection, Lane):
            connection.offer()

    def on_leader(self, connection: Connection, address: str) -> None:
        """Ask first: the announcement may be stale, and leaving a live leader costs waiters their positions."""
        if not (self._current and self._current.endpoint.is_called(address)):
            self._search.hint = address
        self._announced, hurried = address, False
        known = self._directory.endpoints()
        for other in self._connections.copy():
            if not other.endpoint.is_called(address) or other.endpoint.shares_name(address, known):
                probe = self._suspect(other, ANSWER_TIME)
                if probe and other.endpoint != connection.endpoint:
                    self._hurry(other, probe)
                    hurried = True
        if hurried:
            self._directory.look_up(address, lambda endpoints, _: self._spare(address, endpoints))

    def on_end(self, connection: Connection, why: Disconnected, unanswered: list[Request]) -> None:
        if connection is self._lookout.connection:
            self._lookout.ended(why, now())
            return
        self._connections.remove(connection)
        searching = connection is self._current or connection in self._search.dials
        if connection is self._current:
            self._current = None
        elif connection is self._second_opinion:
            self._second_opinion = None
        elif isinstance(connection, Lane):
            self.lanes.remove(connection, None if connection.proven or why is _NOT_NEEDED else now())
        elif searching:
            self._search.dials.remove(connection)
        if why is _NOT_NEEDED:
            return
        for request in unanswered:
            request.connection = None
            request.repeated |= not (why.redirect or why.wrong_secret)
        self._unsent[:0] = unanswered
        if searching:
            self._search_failed(connection, why)
        if connection.proven:
            for other in self._connections.copy():
                self._suspect(other, SUSPECT_ANSWER_TIME)
            self.renewals.renew_all()  # the server may have restarted, or have released them for the disconnect
        self.tick_by(now() + (0 if searching or unanswered or connection.proven else TICK / 4))

    def _find_leader(self) -> None:
        """Send what is unsent, or take the next step towards a connection that can carry it."""
        self._unsent = [request for request in self._unsent if not request.over]
        if not self._unsent:
            return
        if not self._current and (ready := [dial for dial in self._search.dials if dial.ready]):
            self._current = ready[0]
            self._search.dials.remove(ready[0])
        if self._current:
            self._send_unsent(self._current)
            return
        if endpoint := self._search.choose(now()):
            self._search.dials.append(dial := Connection(endpoint, self))
            self._connections.append(dial)
        self.tick_by(self._search.next_dial)
        self._directory.refresh(LOOKUP_INTERVAL)

    def _send_unsent(self, connection: Connection) -> None:
        # Waiters come from several broken connections, and must queue again in the order in which they came.
        unsent, self._unsent = sorted(self._unsent, key=lambda request: request.waiting_since), []
        for request in unsent:
            if connection.rules < request.rules:
                self._unsent.append(request)
            elif request.deadline <= now():
                self._fail(request, self._failure())
            else:
                self.submit(request)
        if self._unsent and not self._second_opinion:
            self._probe(connection, ANSWER_TIME, self._check_rules)

    def _check_rules(self, connection: Connection) -> None:
        """Dial the leader anew: the handshake may predate an upgrade, or the member may have lagged at the time."""
        if not self._second_opinion:
            self._second_opinion = Connection(connection.endpoint, self)
            self._connections.append(self._second_opinion)

    def _on_second_opinion(self, connection: Connection) -> None:
        if self._current and connection.rules > self._current.rules:
            self._current, self._second_opinion = connection, None  # the old one stays open for what it carries
        else:
            connection.close(_NOT_NEEDED)
        for request in self._unsent.copy():
            if connection.rules < request.rules:
                lack = f"{connection.endpoint.address} lacks rules {request.rules}"
                self._fail(request, Unsupported(f"{lack}: upgrade ticketd, then run `ticket upgrade`"))
        self._find_leader()

    def _on_new_endpoints(self) -> None:
        if self._unsent and not self._search.dials and not self._search.failures:
            self._search.next_dial = -math.inf
            self._find_leader()

    def _search_failed(self, connection: Connection, why: Disconnected) -> None:
        self._search.failed(connection.endpoint, why, now())
        # If the file has changed since the dial, the new secret deserves a try.
        if why.wrong_secret and connection.secret == self.settings.secret.read():
            advice = "check TICKET_SECRETS_DIR, TICKET_AUTH_TOKEN_FILE or Client(secret=...)"
            self.trouble = AuthFailed(f"{connection.endpoint.address} {why.reason}: {advice}")
        else:
            if not isinstance(self.trouble, AuthFailed):  # that says more than another member's silence
                self.trouble = Unavailable(self._search.describe())
            if not self._search.is_hopeless():
                return
        for request in self._unsent.copy():
            if not request.persistent:
                self._fail(request, self._failure())

    def _end_search(self) -> None:
        self._search.end()
        for dial in self._search.dials.copy():
            dial.close(_NOT_NEEDED)

    def _suspect(self, connection: Connection, answer_time: float) -> Request | None:
        """Probe a connection that may lead to a dead or former leader, unless a caller uses it. Return the probe."""
        if connection.ready and connection not in self._search.dials and self._take(connection):
            self._probe(connection, answer_time)
            return connection.probe
        return None

    def _hurry(self, connection: Connection, probe: Request) -> None:
        """Give a deposed leader less time. This is the probe's deadline, so that _spare can leave its other limit."""
        probe.deadline = min(probe.deadline, now() + connection.patience(DEPOSED_ANSWER_TIME))
        probe.on_failure = lambda _: connection.close(_LATE)
        self.tick_by(probe.deadline)

    def _spare(self, address: str, endpoints: list[Endpoint]) -> None:
        """Undo _hurry where the announced address leads. A member that restarts announces the leader that we have.

        But a name that stands for several machines does not say which of them leads.
        """
        if address == self._announced:
            for connection in self._connections:
                named = any(each.numeric == connection.endpoint.numeric for each in endpoints)
                if connection.probe and named and not connection.endpoint.shares_name(address, endpoints):
                    connection.probe.deadline = math.inf

    def _probe(
        self, connection: Connection, answer_time: float, then: Callable[[Connection], object] | None = None
    ) -> None:
        """End the connection unless a leader answers on it in time."""
        if (probe := connection.probe) and not probe.over:
            probe.overdue_at = min(probe.overdue_at, now() + answer_time) if connection.proven else probe.overdue_at
        else:
            frame = wire.probe(self.probe_key)
            probe = connection.probe = Request(lambda _: (frame, answer_time), _ignore, _ignore, math.inf)
            connection.send(probe)
        if then:
            probe.on_answer = lambda *_: then(connection)
        self.tick_by(probe.overdue_at)

    def _take(self, connection: Connection) -> bool:
        """Report whether the keeper may use the connection, which it may not while a caller does."""
        return not connection.ended and (not isinstance(connection, Lane) or connection.take(self))

    def _check(self, connection: Connection, time: float) -> float:
        """Handle a connection's deadlines, and return the next."""
        if not self._take(connection):
            return math.inf
        if isinstance(connection, Lane) and connection.ready and not connection.pending:
            connection.read()  # nobody reads the keep-alives of a free lane; this also makes it free again
            if connection.is_silent(time) and self._take(connection):
                connection.close(SILENT)
            return math.inf
        if connection.is_silent(time):
            connection.close(SILENT)
        due = math.inf
        if connection.pending and not connection.proven and (due := connection.dialled_at + PROOF_TIME) <= time:
            self._probe(connection, ANSWER_TIME)
            due = math.inf
        for request in connection.requests():
            if request.overdue_at <= time:
                connection.close(_LATE)
                return math.inf
            if request.deadline <= time:
                self._fail(request, self._failure())
            due = min(due, request.overdue_at, math.inf if request.over else request.deadline)
        return due

    def _check_unsent(self, time: float) -> float:
        for request in self._unsent.copy():
            if request.deadline <= time:
                self._fail(request, self._failure())
        waiting = [request.deadline for request in self._unsent if not request.over]
        if waiting or (self._current and self._current.pending and not self._current.proven):
            if self._search.deserves_warning(time):
                self.keeper.log.warn(f"{self._failure()}; still trying")
        elif not self._current:
            self._end_search()
            self.trouble = None
        return min(waiting, default=math.inf)

    def _check_lookout(self, time: float) -> float:
        if self._lookout.connection and self._lookout.connection.is_silent(time):
            self._lookout.connection.close(SILENT)
        if not self._current or not self._current.proven:
            return math.inf
        if not (self._lookout.connection and self._lookout.connection.ready):
            # Members come and go without breaking the connection to the leader, so no search would look for them.
            self._directory.refresh(LOOKOUT_LOOKUP_INTERVAL)
        return self._lookout.check(self._current.endpoint, self._directory.endpoints(), time)

    def _failure(self) -> LockError:
        """Return a new exception, because each caller needs its own traceback."""
        if isinstance(self.trouble, AuthFailed):
            return AuthFailed(*self.trouble.args)
        return Unavailable(self._search.describe())

    def _fail(self, request: Request, error: LockError) -> None:
        if not request.over:
            request.over = True
            request.on_failure(error)

    def _is_idle(self, time: float) -> bool:
        if self.used or self.renewals.active:
            self.used, self._idle_since = False, time
        if self.renewals.active or (self.lingers and time - self._idle_since < IDLE_TIME):
            return False
        # A caller becomes active before it borrows a lane. So once the keeper has them all, nobody can slip in.
        return all(map(self._take, self._connections)) and not self.renewals.active

    def _disconnect(self) -> None:
        self._search.hint = self._current.endpoint.numeric if self._current else None
        self._search.end()
        self._unsent, self.trouble = [], None
        for connection in filter(None, [*self._connections, self._lookout.connection]):
            connection.close(_NOT_NEEDED)
        self.renewals.renew_due(math.inf)  # forgets the locks that have ended
        self.next_tick = math.inf
        self.keeper.ticking.discard(self)


def _ignore(*_: object) -> None:
    pass
