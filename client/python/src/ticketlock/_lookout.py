"""The lookout: an idle connection to a member other than the leader. Runs on the keeper.

A leader whose machine vanishes closes no connections, so waiters would stay there until its keep-alives are missed.
But the other members announce its successor on all their connections.
"""

import math
import os

from ._addresses import Endpoint
from ._connection import Connection, Disconnected, Owner

INTERVAL = 0.3  # between dials
DIAL_TIME = 2.0  # shorter than for the leader, because any other member will do
AUTH_PAUSE = 60.0


class Lookout:
    def __init__(self, owner: Owner) -> None:
        self.connection: Connection | None = None
        self._owner = owner
        self._next_dial = -math.inf
        self._turn = os.urandom(1)[0]  # spreads clients over the members

    def check(self, leader: Endpoint, endpoints: list[Endpoint], time: float) -> float:
        """Dial, or move on, if that is due. Return when to check again."""
        if (current := self.connection) and (
            current.endpoint == leader or (not current.ready and time - current.dialled_at > DIAL_TIME)
        ):
            current.close(Disconnected("no longer needed"))
        others = [e for e in endpoints if e.address != leader.address or leader.is_another_machine(e)]
        if self.connection or not others:
            return math.inf
        if time >= self._next_dial:
            self._turn += 1
            self._next_dial = time + INTERVAL
            self.connection = Connection(others[self._turn % len(others)], self._owner)
        return self._next_dial

    def ended(self, why: Disconnected, time: float) -> None:
        self.connection = None
        if why.wrong_secret:
            self._next_dial = time + AUTH_PAUSE
