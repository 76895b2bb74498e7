"""Resets silent connections late. docs/internals/RECOVERY.md describes the design, under "Relays"."""

import math
from typing import NamedTuple

from ._keeper import Keeper
from ._request import Request
from ._system import Socket, now
from ._timers import RESET_DELAY


class _Reset(NamedTuple):
    due_at: float
    waiters: set[Request]


class DelayedResets:
    """Holds the sockets of connections that have ended. Runs on the keeper.

    If only the leader's answers are lost, a reset still reaches it. That would take the waiters out of their queues
    before their retries arrive through a relay.
    """

    def __init__(self, keeper: Keeper) -> None:
        self._keeper = keeper
        self._pending: dict[Socket, _Reset] = {}

    def add(self, sock: Socket, waiters: set[Request]) -> None:
        self._keeper.unwatch(sock)
        self._pending[sock] = _Reset(now() + RESET_DELAY, waiters)

    def on_over(self, request: Request) -> None:
        """Discard an earlier try, which may not have left this machine. From now on it would take a key for nobody."""
        for sock, reset in self._pending.copy().items():
            if request in reset.waiters:
                self._carry_out(sock)

    def check(self, time: float) -> float:
        """Carry out the resets that are due. Return when to check again."""
        for sock, reset in self._pending.copy().items():
            if time >= reset.due_at:
                self._carry_out(sock)
        return min((reset.due_at for reset in self._pending.values()), default=math.inf)

    def _carry_out(self, sock: Socket) -> None:
        self._keeper.close(sock)
        del self._pending[sock]
