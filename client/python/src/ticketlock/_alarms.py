"""When each lock is next renewed, or each request next looked at. One heap serves any number of them."""

import heapq
import itertools
import math
from collections.abc import Iterator
from typing import Generic, Protocol, TypeVar


class Timed(Protocol):
    @property
    def due_at(self) -> float:
        """Infinite if nothing is due."""


T = TypeVar("T", bound=Timed)


class Alarms(Generic[T]):
    """Whoever changes an item's due_at adds it to `changed`, which any thread may do. The methods run on the keeper."""

    def __init__(self) -> None:
        self.changed: set[T] = set()  # most items are done before the next tick, and never enter the heap
        self._heap: list[tuple[float, int, T]] = []
        self._order = itertools.count()
        self._tidy_size = 0

    def pop_due(self, time: float) -> Iterator[T]:
        self._schedule()
        while self._heap and self._heap[0][0] <= time:
            due_at, _, item = heapq.heappop(self._heap)
            if due_at == item.due_at:
                yield item

    def next_due(self) -> float:
        self._schedule()
        return self._heap[0][0] if self._heap else math.inf

    def on_cancelled(self) -> None:
        """Note that an entry is outdated. Otherwise the heap would be tidied only when it grows."""
        self._tidy_size -= 1

    def _schedule(self) -> None:
        for item in self.changed.copy():
            self.changed.discard(item)
            if (due_at := item.due_at) < math.inf:
                heapq.heappush(self._heap, (due_at, next(self._order), item))
        if len(self._heap) > 2 * self._tidy_size:  # or outdated entries with distant times would pile up
            self._heap = sorted({entry[2]: entry for entry in self._heap if entry[0] == entry[2].due_at}.values())
            self._tidy_size = len(self._heap)
