"""The request that undoes an acquire whose caller has no use for it any more. Runs on the keeper."""

from collections.abc import Callable

from . import _wire as wire
from ._claim import Claim
from ._errors import LockError
from ._request import Request
from ._router import Router
from ._system import now


def new_withdrawal(router: Router, claim: Claim, number: bytes, on_end: Callable[[bool], object]) -> Request:
    """Leave the queue, or release a grant that the caller never saw.

    on_end learns whether the request goes on in the backlog. If it does, on_end is called again when it ends there.
    """
    frame = wire.withdraw(claim.keys[0], number)
    asked_at = now()

    def on_failure(error: LockError) -> None:
        until = asked_at + claim.lease
        if not router.add_to_backlog(request, until, lambda: on_end(False)) and now() < until:
            message = f"{claim} could not be withdrawn, and the backlog is full, so it may be left to its lease"
            router.summaries.warn("unreleased", f"{message}: {error}")
        on_end(not request.over)

    deadline = asked_at + router.settings.leader_timeout
    request = Request(lambda _: (frame, 0), lambda *_: on_end(False), on_failure, deadline)
    return request
