"""When each of a client's locks is next renewed. One heap serves them all."""

import heapq
import itertools
import math
from typing import Protocol


class Renewable(Protocol):
    renew_at: float  # infinite if no renewal is to be scheduled
    slack: float  # by how much a renewal may come early, so that it can share a write with others

    def renew(self) -> None: ...


class Renewals:
    """Any thread may change `active` and `unscheduled`. The methods run on the keeper."""

    def __init__(self) -> None:
        self.active: set[Renewable] = set()  # from the start of the acquire to the end of the release
        self.unscheduled: set[Renewable] = set()  # most locks are released before the next tick, and never scheduled
        self._heap: list[tuple[float, int, Renewable]] = []
        self._order = itertools.count()

    def schedule(self, hold: Renewable) -> None:
        heapq.heappush(self._heap, (hold.renew_at, next(self._order), hold))

    def renew_due(self, time: float) -> float:
        """Start the renewals that are due, and return when the next one is."""
        for hold in self.unscheduled.copy():
            self.unscheduled.discard(hold)
            self.schedule(hold)
        if len(self._heap) > 2 * len(self.active):  # or released locks with long leases would pile up
            self._heap = [entry for entry in self._heap if entry[0] == entry[2].renew_at < math.inf]
            heapq.heapify(self._heap)
        while self._heap and self._heap[0][0] - self._heap[0][2].slack <= time:
            renew_at, _, hold = heapq.heappop(self._heap)
            if renew_at == hold.renew_at:
                hold.renew()
        return self._heap[0][0] if self._heap else math.inf

    def renew_all(self) -> None:
        for hold in self.active.copy():
            hold.renew()
