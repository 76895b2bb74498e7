"""Releases and withdrawals that nobody waits for any more, and that no server has answered. Runs on the keeper."""

import math
from collections.abc import Callable

from ._request import Origin, Request
from ._system import now

MAX_ENTRIES = 100_000


class Backlog:
    def __init__(self) -> None:
        self.requests: set[Request] = set()

    def adopt(self, request: Request, until: float, on_end: Callable[[], object]) -> bool:
        """Open a failed request again, if there is room. It ends when it is answered, or at the given time."""
        if len(self.requests) >= MAX_ENTRIES or until <= now():
            return False

        def leave(*_: object) -> None:
            on_end()
            self.requests.discard(request)

        request.on_answer = request.on_failure = leave
        request.origin, request.rank, request.deadline, request.over = Origin.BACKLOG, math.inf, until, False
        self.requests.add(request)
        return True
