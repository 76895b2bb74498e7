"""Keeps a lock on the server through an outage that is longer than its lease. Only ticketlock.redis does that.

A lease does not run while all servers are down, so they still have the lock when they are back. Its handle has been
lost by the clock, and stays lost. But code that was written for Redis never asks, and goes on working. So the lock is
renewed by its token, until a server answers that it is not held.

Such a lock has the default lease, so these renewals follow the server's limit as those of the handle did.
"""

import functools
import math

from . import _wire as wire
from ._hold import NOT_HELD, Hold
from ._request import Carrier, Origin, Request
from ._system import now


class Retainer:
    """It begins when the hold is lost. Any thread may create it and call stop. The rest runs on the keeper."""

    is_for_held_lock = True
    due_at = math.inf  # of the next renewal
    _request: Request | None = None
    _stopped = False
    _confirmed = False  # a server has renewed the lock since the hold was lost

    def __init__(self, hold: Hold) -> None:
        self._hold, self._router = hold, hold.router
        self._lease = hold.lease  # of the last confirmed renewal
        hold.lost.then(functools.partial(self._router.keeper.post, self._begin))
        hold.finished.then(self.stop)  # a release of the handle itself may never reach a server

    def stop(self) -> None:
        """Leave the lock to its lease."""
        self._stopped = True
        if self._hold.loss and not self._hold.inherited():
            self._router.keeper.post(self._end)

    def resume(self) -> None:
        """Send a renewal, in place of the last one if that has no answer."""
        router, claim, time = self._router, self._hold.claim, now()
        if self._request:
            router.replace(self._request)

        def next_try(connection: Carrier) -> tuple[wire.Frame, float]:
            return wire.renew(claim.keys[0], self._hold.token, claim.lease_under(connection.max_lease)), 0

        # The search is paced as for a lease that has most of its time left, since that is what the servers have.
        self._request = Request(next_try, self._on_answer, origin=Origin.RENEWAL, needed_by=time + self._lease)
        router.submit(self._request)
        self._set_alarm(time + self._lease / 3)

    on_due = resume

    def _set_alarm(self, time: float) -> None:
        self.due_at = time
        self._router.renewals.changed.add(self)
        self._router.tick_by(time)

    def _begin(self) -> None:
        if not self._stopped and self._hold.loss is not NOT_HELD:
            self._lease = self._hold.lease  # the limit may have changed since the grant
            self._router.calls.add(self)
            self.resume()

    def _on_answer(self, request: Request, response: wire.Response) -> None:
        if self._stopped:
            return
        claim, warn = self._hold.claim, self._router.summaries.warn
        if response.op != wire.RENEWED:
            if self._confirmed:  # otherwise the hold's own warning still stands
                warn("unknown", f"{claim} is lost: {NOT_HELD}")
            self._router.forget_grant(claim.keys[0], self._hold.token)
            self._end()
            return
        if (lease := claim.lease_under(request.max_lease)) != self._lease:
            self._lease = lease
            self._set_alarm(request.sent_at + lease / 3)
        if not self._confirmed:
            self._confirmed = True
            warn("retained", f"{claim} is renewed again: the server has kept it, and nobody else has held it")

    def _end(self) -> None:
        self._stopped, self.due_at = True, math.inf
        if self._request:
            self._router.drop(self._request)
        self._router.calls.discard(self)
