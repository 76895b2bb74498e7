"""The spare: an unused connection to a member other than the leader. Runs on the keeper.

A leader whose machine vanishes closes no connections, so waiters would stay there until its keep-alives are missed.
But the other members announce its successor on all their connections, and one of them will be that successor.
"""

import math

from ._addresses import Directory, Endpoint
from ._connection import Connection
from ._system import jitter
from ._timers import FIRST_SPARE_DELAY, SPARE_DELAY_AFTER_REFUSAL, SPARE_DELAY_MAX, SPARE_DELAY_MIN, SPARE_LOOKUP_EVERY


class Spare:
    def __init__(self, directory: Directory) -> None:
        self.connection: Connection | None = None
        self._directory = directory
        self._next_dial: float | None = None  # None until a spare is found missing
        self._is_first = True
        self._refused_until = -math.inf
        self._turn = jitter.randrange(2**16)  # spreads clients over the members

    @property
    def due_at(self) -> float:
        return math.inf if self._next_dial is None else self._next_dial

    def check(self, current: Connection | None, connections: list[Connection], time: float) -> Endpoint | None:
        """Take an open connection for the spare. If there is none, return the endpoint to dial when that is due."""
        if current:
            others = (each for each in connections if each.is_available and current.endpoint.differs(each.endpoint))
            self.connection = next(others, None)
        if self.connection or not current:
            self._next_dial = None
            self._is_first &= not self.connection
            return None
        # Members come and go without breaking the connection to the leader, so no search would look for them.
        self._directory.refresh(SPARE_LOOKUP_EVERY)
        taken = {each.endpoint for each in connections}
        free = [each for each in self._directory.endpoints() if current.endpoint.differs(each) and each not in taken]
        if not free:
            self._next_dial = None
            return None
        if self._next_dial is None:
            self._next_dial = time + (FIRST_SPARE_DELAY if self._is_first else _later_delay())
        self._next_dial = max(self._next_dial, self._refused_until)
        if time < self._next_dial:
            return None
        self._is_first, self._next_dial = False, time + _later_delay()
        self._turn += 1
        return free[self._turn % len(free)]

    def on_refused_secret(self, time: float) -> None:
        self._refused_until = time + SPARE_DELAY_AFTER_REFUSAL


def _later_delay() -> float:
    return jitter.uniform(SPARE_DELAY_MIN, SPARE_DELAY_MAX)
