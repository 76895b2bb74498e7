"""The life of one lock: acquire, renew, release. Threads, greenlets and tasks only start and stop it."""

import math
import os
from collections.abc import Callable

from . import _wire as wire
from ._claim import Claim, default_note
from ._connection import Connection, Request
from ._errors import AuthFailed, Busy, Denied, LockError, LockTimeout, Unavailable
from ._flag import Flag
from ._lanes import Lane
from ._router import ANSWER_TIME, Router
from ._system import now

DRIFT = 0.001  # the most that the client's and the server's clock may each be off
GUARANTEED = (1 - DRIFT) / (1 + DRIFT)  # the part of the server's time that has surely not passed on ours
RETRY_TIME = 6.0  # how long a call looks for a leader, beyond its wait
MIN_DENIED_WAIT = 0.5  # for an older server a denial is a timeout that comes early, which a shorter wait cannot show
MIN_RENEWAL_ANSWER_TIME = 1.0  # an overdue response ends the connection for other locks too
MAX_SLACK = 0.1  # by how much a renewal may come early, to share a write with others

NOT_HELD = (
    "the server no longer knows it: it was released by force or for a disconnect, "
    "the server has forgotten it, or the right to it was revoked"
)
ABANDONED = "its event loop was closed in the middle of the block, so it is no longer renewed"


class Hold:
    """The caller calls start, remaining, check_support and stop. All that they post runs on the keeper.

    A signal handler can raise an exception anywhere in the caller's part. The caller then calls
    stop, and the keeper works out from the fields below what may have been sent.
    """

    token = b""
    place = 0
    error: LockError | None = None  # why the lock was not granted
    loss: str | None = None  # how it was lost
    loss_cause: LockError | None = None
    is_abandoned: Callable[[], bool] | None = None  # whether the block can never end, if there is a way to tell
    rules = 0  # the version of the log's rules that the server is known to offer
    renew_at = math.inf
    slack = 0.0
    _number = b""  # the request number of the acquire that may be in effect
    _tries = 0  # how often that acquire was sent; 0 if there is nothing to withdraw
    _granted_at = _valid_until = _free_at = -math.inf
    _request: Request | None = None  # the keeper's acquire or renewal that is under way
    _renew_again = False  # a connection broke after the renewal that is under way was sent
    _stopped = False  # the caller no longer wants the lock
    _release_sent = False  # the caller has sent the release itself, on a lane
    _ending = False  # the keeper is releasing or withdrawing

    def __init__(self, claim: Claim, router: Router) -> None:
        self.decided = Flag()  # token and place, or error, are known
        self.lost = Flag()
        self.finished = Flag()  # nothing more is sent
        self.reported = self.finished  # if the release fails, a new flag that is set once the warning is written
        self.router = router
        self._claim = claim
        self._key = claim.keys[0]
        self._began_at = now()
        self._wait_ends = self._began_at + claim.wait
        self._needs = wire.RULES_RELEASE_LATER if claim.at_least else wire.RULES_EXTENDED

    # The caller's part.

    def start(self, may_block: bool) -> None:
        """Begin to acquire. If the caller may block its thread, it tries that itself."""
        router = self.router
        router.renewals.active.add(self)
        router.used, router.probe_key = True, self._key
        if not (may_block and (lane := router.lanes.borrow(self, self._needs))):
            router.keeper.post(self._acquire, may_block)
            return
        sent_at = now()
        frame, answer_time = self._next_try(lane)
        if not (response := lane.exchange(frame)):
            router.keeper.post(self._take_over_acquire, lane, sent_at, frame[0], answer_time)
            return
        if response.op == wire.ACQUIRED and self._is_fresh(sent_at):
            self._accept(response, sent_at, now())
        lane.give_back()  # only now, so that a break of the lane finds the lock
        if self.token:
            router.renewals.unscheduled.add(self)
            if self.renew_at < router.next_tick:
                router.keeper.post(router.tick_by, self.renew_at)
            self.decided.set()
        elif response.op in (wire.TIMED_OUT, wire.HELD):
            self._stopped, self._tries, self.error = True, 0, self._refusal(response)
            self._finish()
            self.decided.set()
        else:
            router.keeper.post(self._on_decision, response, sent_at)

    def inherited(self) -> bool:
        """Report whether this is a forked child's copy of its parent's hold."""
        return os.getpid() != self.router.keeper.pid

    def remaining(self) -> float:
        if self._stopped or self.loss or not self.token or self.inherited():
            return 0
        if (left := self._valid_until - now()) > 0:
            return left
        self._expire(self.router.trouble)
        return 0

    def check_support(self, on_result: Callable[[LockError | None], object]) -> None:
        """Find out whether the server can release later."""
        frame, deadline = wire.probe(self._key), now() + RETRY_TIME
        request = Request(
            lambda _: (frame, ANSWER_TIME), lambda *_: on_result(None), on_result, deadline, wire.RULES_RELEASE_LATER
        )
        self.router.keeper.post(self.router.submit, request)

    def keep_for(self, delay: float) -> None:
        """Have the release leave the key held for delay seconds from now, and for the claim's at_least."""
        if not self._stopped:
            at_least = self._granted_at + self._claim.at_least / GUARANTEED if self._claim.at_least else -math.inf
            self._free_at = max(at_least, now() + delay if delay else -math.inf)

    def stop(self, may_block: bool = False) -> None:
        """Leave the queue, or release the lock. It can be called at any time, and again."""
        if self.finished.is_set or self.inherited():
            return
        valid = self.remaining()  # this also records an expiry that the keeper had no chance to see
        self._stopped, self.renew_at = True, math.inf
        router = self.router
        # A release with a delay has to follow the last renewal, so the keeper sends it.
        simple = may_block and valid and not self._request and self._free_at == -math.inf
        if not (simple and (lane := router.lanes.borrow(self, wire.RULES_EXTENDED))):
            router.keeper.post(self._end)
            return
        self._release_sent, sent_at = True, now()
        frame = wire.release(self._key, self.token)
        if response := lane.exchange(frame):
            lane.give_back()
            self._on_released(response, repeated=False)
        else:
            router.keeper.post(self._take_over_release, lane, sent_at, frame[0])

    # Acquiring.

    def _acquire(self, wants_lane: bool = False) -> None:
        if wants_lane:
            self.router.add_lane()
        if not self._stopped:
            self.router.submit(self._new_acquire())

    def _take_over_acquire(self, lane: Lane, sent_at: float, tag: wire.Tag, answer_time: float) -> None:
        request = self._new_acquire()
        request.sent_at = sent_at
        self.router.take_over(lane, request, tag, answer_time)

    def _new_acquire(self) -> Request:
        self._request = Request(
            self._next_try,
            lambda request, response: self._on_decision(response, request.sent_at),
            self._fail,
            self._wait_ends + RETRY_TIME,
            self._needs,
            waiting_since=self._began_at,
        )
        return self._request

    def _next_try(self, connection: Connection) -> tuple[wire.Frame, float]:
        if not 0 < self._tries <= wire.MAX_TRY:
            self._number, self._tries = wire.new_number(connection.salt, self._began_at), 0
        keys, wait, lease, limit, note, _ = self._claim
        wait = max(self._wait_left(), 0.001) if wait else 0
        note = default_note(self.router.keeper.pid) if note is None else note
        frame = wire.acquire(connection.rules, self._number, self._tries, wait, lease, limit, keys, note)
        self._tries += 1
        self.rules = connection.rules
        return frame, wait + ANSWER_TIME

    def _wait_left(self) -> float:
        return max(self._wait_ends - now(), 0)

    def _on_decision(self, response: wire.Response, sent_at: float) -> None:
        self._request = None
        if response.op == wire.BUSY:
            self._fail(Busy(f"{self._claim} was refused: the server has reached its limit on keys or waiters"))
        elif response.op != wire.ACQUIRED:
            self._tries = 0  # nothing is left to withdraw
            self._fail(self._refusal(response))
        elif self._is_fresh(sent_at):
            self._grant(response, sent_at, now())
        else:
            self._confirm(response, now())

    def _is_fresh(self, sent_at: float) -> bool:
        """The lease may have begun as early as the request was sent, so a long wait leaves little of it."""
        return now() - sent_at < self._claim.lease / 10

    def _confirm(self, grant: wire.Response, granted_at: float) -> None:
        """Renew a grant that is not fresh before the block starts. If it has expired, queue again."""

        def on_answer(request: Request, response: wire.Response) -> None:
            self._request = None
            if response.op == wire.RENEWED and now() < request.sent_at + self._claim.lease * GUARANTEED:
                self._grant(grant, request.sent_at, granted_at)
            elif self._wait_left():
                self._request = self._withdraw(None, self._wait_ends + RETRY_TIME, self._acquire)
            else:
                self._fail(LockTimeout(f"{self._claim} was granted too late for a lease of {self._claim.lease:g} s"))

        self._request = Request(self._renewal_of(grant.token), on_answer, self._fail, self._wait_ends + RETRY_TIME)
        self.router.submit(self._request)

    def _accept(self, grant: wire.Response, sent_at: float, granted_at: float) -> None:
        self._granted_at, self.place = granted_at, grant.place if self._claim.limit > 1 else 0
        self.slack = min(self._claim.lease / 30, MAX_SLACK)
        self._extend(sent_at)
        self.token = grant.token

    def _grant(self, grant: wire.Response, sent_at: float, granted_at: float) -> None:
        self._accept(grant, sent_at, granted_at)
        self._schedule()
        self.decided.set()

    def _refusal(self, response: wire.Response) -> LockError:
        claim, reason = self._claim, response.reason
        early = claim.wait >= MIN_DENIED_WAIT and self._wait_left() >= claim.wait / 2
        if reason == wire.REASON_DENIED or (early and not reason):
            return Denied(f"{claim} was refused: the secret has no right to it")
        message = f"{claim} was not granted within {claim.wait:g} s"
        if reason == wire.REASON_RESERVED:
            return LockTimeout(f"{message}: {response.holder.key!r} is reserved for earlier waiters")
        if reason == wire.REASON_WAITING_PERIOD:
            left = response.holder.remaining
            return LockTimeout(f"{message}: the servers have lost their locks, and grant none for another {left:.0f} s")
        if reason not in (wire.REASON_HELD, wire.REASON_DONE):
            return LockTimeout(message)
        error = LockTimeout(f"{message}: {response.holder}")
        error.holder = response.holder
        return error

    def _fail(self, error: LockError) -> None:
        self.error = error
        self._end()
        self.decided.set()

    # Renewing.

    def renew(self) -> None:
        """Renew now, because it is time or because a connection has broken."""
        if self._stopped or not self.token:
            return
        if self.is_abandoned and self.is_abandoned():
            # Only stop renewing. A thread that the block has started may still be at work.
            self.loss, self.is_abandoned = self.loss or ABANDONED, None
        if not self.remaining():
            self._announce_loss()
        elif self._request:  # if it was sent before the break, its answer proves nothing
            self._renew_again = self._request.connection is not None
        else:
            self.renew_at = math.inf
            self._request = Request(
                self._renewal_of(self.token), self._on_renewed, self._on_unrenewed, self._valid_until, persistent=True
            )
            self.router.submit(self._request)

    def _renewal_of(self, token: bytes) -> Callable[[Connection], tuple[wire.Frame, float]]:
        lease = self._claim.lease
        try_ = wire.renew(self._key, token, lease), min(max(lease / 3, MIN_RENEWAL_ANSWER_TIME), ANSWER_TIME)
        return lambda _: try_

    def _on_renewed(self, request: Request, response: wire.Response) -> None:
        if not self.remaining():  # a loss is final, even if the server has renewed the lease after all
            self._announce_loss()
        elif response.op != wire.RENEWED:
            self.loss = NOT_HELD
            self._announce_loss()
        else:
            self._request = None
            self._extend(request.sent_at)
            if self._renew_again:
                self._renew_again, self.renew_at = False, now()
            self._schedule()

    def _on_unrenewed(self, error: LockError) -> None:
        if not self._stopped:
            self._expire(error)
            self._announce_loss()

    def _extend(self, sent_at: float) -> None:
        self._valid_until = sent_at + self._claim.lease * GUARANTEED
        self.renew_at = sent_at + self._claim.lease / 3

    def _schedule(self) -> None:
        self.router.renewals.schedule(self)
        self.router.tick_by(self.renew_at)

    def _expire(self, error: LockError | None) -> None:
        if self.loss:
            return
        if isinstance(error, AuthFailed):
            why = f"the server refused the secret: {error}"
        elif error or self._request:
            error = error or Unavailable("no response")
            why = f"there was no answer from the server: {error}"
        else:
            why = "there was no answer from the server, which this process was too busy or too long paused to ask"
        self.loss_cause, self.loss = error, f"its lease expired before it could be renewed, because {why}"

    def _announce_loss(self) -> None:
        # Not even a lost lock is released before its block ends: the server may still keep others out.
        if self.loss and not self._stopped and not self.lost.is_set:
            self.lost.set()
            self.router.keeper.log.warn(f"{self._claim} is lost: {self.loss}")

    # Releasing.

    def _end(self) -> None:
        """Undo whatever may have been sent: release the lock, or withdraw the acquire."""
        if self._ending:
            return
        self._ending = True
        connection = None  # a withdrawal has to follow its acquire, or it could arrive first
        if request := self._request:
            request.over, connection = True, request.connection
        for lane in self.router.lanes.all:
            if lane.is_taken_by(self):  # the caller was interrupted while it used the lane
                lane.take_over()
                self.router.keeper.soon(self.router.tick_by, -math.inf)
                connection = lane
        if self.token:
            self.router.submit(self._new_release(repeated=self._release_sent), connection)
        elif self._number and (self._tries or request) and not isinstance(self.error, AuthFailed):
            self._withdraw(connection, now() + RETRY_TIME, self._finish)
        else:
            self._finish()

    def _withdraw(self, connection: Connection | None, deadline: float, then: Callable[[], object]) -> Request:
        """Leave the queue, or release a grant that the caller never saw. At worst that ends with its lease."""
        try_ = wire.withdraw(self._key, self._number), ANSWER_TIME
        request = Request(lambda _: try_, lambda *_: then(), lambda _: then(), deadline)
        self._tries = 0
        self.router.submit(request, connection)
        return request

    def _take_over_release(self, lane: Lane, sent_at: float, tag: wire.Tag) -> None:
        self._ending = True
        request = self._new_release(repeated=False)
        request.sent_at = sent_at
        self.router.take_over(lane, request, tag, ANSWER_TIME)

    def _new_release(self, repeated: bool) -> Request:
        later = self._free_at > now()

        def next_try(_: Connection) -> tuple[wire.Frame, float]:
            if later:
                return wire.release_later(self._key, self.token, max(self._free_at - now(), 0)), ANSWER_TIME
            return wire.release(self._key, self.token), ANSWER_TIME

        def on_failure(error: LockError) -> None:
            end = "ends with its lease, which may be sooner than was asked for" if later else "ends with its lease"
            self.reported = Flag()
            self.router.keeper.log.warn(f"{self._claim} could not be released, and {end}: {error}", self.reported.set)
            self._finish()

        return Request(
            next_try,
            lambda request, response: self._on_released(response, request.repeated),
            on_failure,
            now() + RETRY_TIME,
            wire.RULES_RELEASE_LATER if later else wire.RULES_EXTENDED,
            repeated=repeated,
        )

    def _on_released(self, response: wire.Response, repeated: bool) -> None:
        # After the deadline the lease may simply have run out, when the work was already done.
        if response.op == wire.NOT_HELD and not repeated and not self.loss and now() < self._valid_until:
            self.loss = NOT_HELD
        self._finish()

    def _finish(self) -> None:
        router = self.router
        self._request, self.renew_at = None, math.inf
        router.renewals.unscheduled.discard(self)
        router.renewals.active.discard(self)
        if not router.lingers:
            router.keeper.post(router.tick_by, -math.inf)
        self.finished.set()
