"""The way back from a relay to a direct connection. Runs on the keeper. The search decides when to ask for a relay."""

import math
from collections.abc import Callable

from ._addresses import Directory, Endpoint
from ._connection import Connection
from ._system import jitter
from ._timers import RELAY_CHECK_MAX, RELAY_CHECK_MIN


class WayBack:
    """Probes the other connections while the current one is a relay. Spare dials the members that lack one."""

    def __init__(
        self, directory: Directory, dial: Callable[[Endpoint], object], probe: Callable[[Connection], object]
    ) -> None:
        self._directory, self._dial, self._probe = directory, dial, probe
        self._relay: Connection | None = None
        self._probed: set[Connection] = set()  # in this round
        self._next_round = math.inf

    def check(self, current: Connection | None, connections: list[Connection], time: float) -> float:
        """Probe or dial if that is due. Return when to check again."""
        if not (current and current.relayed_to):
            self._relay = None
            return math.inf
        if current is not self._relay or time >= self._next_round:
            if current is self._relay and self._has_all_members(connections):
                self._dial(current.endpoint)  # a balancer may pick the leader this time
            self._relay, self._next_round = current, time + jitter.uniform(RELAY_CHECK_MIN, RELAY_CHECK_MAX)
            self._probed.clear()  # a member may have been elected since it refused
        for each in connections:
            if each.is_available and not (each.relayed_to or each.has_open_search_probe() or each in self._probed):
                self._probed.add(each)
                self._probe(each)
        return self._next_round

    def _has_all_members(self, connections: list[Connection]) -> bool:
        """Report whether each member has a connection, and no dial is under way."""
        reached = [each.endpoint for each in connections if each.is_available]
        lacks_one = any(all(other.differs(each) for other in reached) for each in self._directory.endpoints())
        return not lacks_one and all(each.ready for each in connections)
