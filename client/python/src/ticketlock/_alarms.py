"""When each lock is next renewed, or each request next looked at. One heap serves any number of them."""

import heapq
import math
from collections.abc import Iterator
from typing import Protocol


class Timed(Protocol):
    @property
    def due_at(self) -> float:
        """Infinite if nothing is due."""


class Alarms[T: Timed]:
    """Whoever changes an item's due_at adds it to `changed`, and sees to a tick by that time. Any thread may do so.

    The methods run on the keeper. Renewals share their times, so the heap has only those, and a renewal leaves no
    object of its own for the garbage collector to go through.
    """

    def __init__(self) -> None:
        self.changed: set[T] = set()  # most items are done before the next tick, and never enter the heap
        self._heap: list[float] = []
        self._items: dict[float, dict[T, None]] = {}
        self._size = self._tidy_size = 0

    def pop_due(self, time: float) -> Iterator[T]:
        self._schedule()
        while self._heap and self._heap[0] <= time:
            items = self._items.pop(due_at := heapq.heappop(self._heap))
            self._size -= len(items)
            rest = iter(items)
            try:
                for item in rest:
                    if due_at == item.due_at:
                        yield item
            finally:  # the caller's failure with one item must not cost the others their alarm
                self.changed.update(rest)

    def next_due(self) -> float:
        """Return the first time of those that pop_due has seen."""
        return self._heap[0] if self._heap else math.inf

    def on_cancelled(self) -> None:
        """Note that an entry is outdated. Otherwise the heap would be tidied only when it grows."""
        self._tidy_size -= 1

    def _schedule(self) -> None:
        for item in self.changed.copy():
            self.changed.discard(item)
            self._add(item)
        if self._size > 2 * self._tidy_size:  # or outdated entries with distant times would pile up
            kept = [item for due_at, items in self._items.items() for item in items if due_at == item.due_at]
            self._heap, self._items, self._size = [], {}, 0
            for item in kept:
                self._add(item)
            self._tidy_size = self._size

    def _add(self, item: T) -> None:
        if (due_at := item.due_at) == math.inf:
            return
        if (items := self._items.get(due_at)) is None:
            items = self._items[due_at] = {}
            heapq.heappush(self._heap, due_at)
        self._size += item not in items
        items[item] = None
