"""Spares: an unused connection to each member other than the leader. Runs on the keeper.

One of those members will be the next leader, so a change of leader needs no handshake. Spares also bring the
announcement of the new leader. Without it, waiters would stay with a leader whose machine has vanished until a
keep-alive is missing.
"""

import math
from collections.abc import Callable

from ._addresses import Directory, Endpoint
from ._connection import Connection
from ._system import jitter
from ._timers import (
    FIRST_SPARE_DELAY,
    FURTHER_SPARE_DELAY_MAX,
    FURTHER_SPARE_DELAY_MIN,
    LOOKUP_LIFE,
    SPARE_DELAY_AFTER_REFUSAL,
    SPARE_DELAY_MAX,
    SPARE_DELAY_MIN,
    SPARE_LOOKUP_EVERY,
)


class Spare:
    """Decides which connections to other members are kept, and when another one is dialled."""

    def __init__(
        self, directory: Directory, dial: Callable[[Endpoint], object], probe: Callable[[Connection], object]
    ) -> None:
        self.kept: list[Connection] = []  # the newest to each other member; they are not closed for being idle
        self._directory, self._dial, self._probe = directory, dial, probe
        self._next_dial: float | None = None  # None until a member is found to lack a connection
        self._is_first = True
        self._refused_until = -math.inf
        self._turn = jitter.randrange(2**16)  # spreads clients over the members

    def check(self, current: Connection | None, connections: list[Connection], time: float) -> float:
        """Dial a member that lacks a connection, if that is due. Return when to check again."""
        if not current:
            self._next_dial = None
            return math.inf
        had_some, self.kept = bool(self.kept), _newest_to_other_members(current, connections)
        self._is_first &= not self.kept
        # Members come and go without breaking the connection to the leader, so no search would look for them.
        self._directory.refresh(SPARE_LOOKUP_EVERY)
        taken = [current, *self.kept]
        missing = [each for each in self._directory.endpoints() if all(c.endpoint.differs(each) for c in taken)]
        if not missing or any(each.endpoint in missing and not each.ready for each in connections):
            self._next_dial = None
            return math.inf
        if self._next_dial is None or had_some != bool(self.kept):
            self._next_dial = time + self._delay()
        if time < (due_at := max(self._next_dial, self._refused_until)):
            return due_at
        if not self._rule_out_balancer():
            return math.inf
        self._directory.refresh(LOOKUP_LIFE)  # an IP address may be somebody else's by now
        if time < (looked_up_at := self._directory.awaited_until(None)):
            return looked_up_at
        self._is_first, self._next_dial = False, None
        self._turn += 1
        self._dial(missing[self._turn % len(missing)])
        return math.inf

    def on_refused_secret(self, time: float) -> None:
        self._refused_until = time + SPARE_DELAY_AFTER_REFUSAL

    def _delay(self) -> float:
        if self._is_first:
            return FIRST_SPARE_DELAY
        if self.kept:
            return jitter.uniform(FURTHER_SPARE_DELAY_MIN, FURTHER_SPARE_DELAY_MAX)
        return jitter.uniform(SPARE_DELAY_MIN, SPARE_DELAY_MAX)

    def _rule_out_balancer(self) -> bool:
        """Report whether another spare may be dialled. If that is not known yet, send a probe to find out.

        All addresses of a load balancer lead to the leader, where more spares would only use up max_connections.
        """
        spares = [each for each in self.kept if each.is_spare]
        if not spares or any(each.has_refused_probe for each in spares):
            return True
        if unprobed := [each for each in spares if not each.search_probe]:
            self._probe(unprobed[0])
        return False


def _newest_to_other_members(current: Connection, connections: list[Connection]) -> list[Connection]:
    kept: list[Connection] = []
    for connection in reversed(connections):
        if connection.is_available and all(each.endpoint.differs(connection.endpoint) for each in (current, *kept)):
            kept.append(connection)
    return kept
