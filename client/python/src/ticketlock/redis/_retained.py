"""The handle of a lock without a timeout, as the application sees it in `lock.held`."""

from collections.abc import Callable

import ticketlock


class RetainedLock(ticketlock.Lock):
    """A second view of a handle, whose lock is kept through outages. It notes whether the application learns of a loss.

    Code for Redis works on after it has looked at the handle, so the key is kept as that of a block is. But an
    application that has learnt of a loss need not release the lock. So the key is given up once such an application
    drops the lock or asks for it anew, which would otherwise wait for ever.
    """

    _is_told = False  # the application has seen the loss, or has a callback for it

    def __init__(self, held: ticketlock.Lock) -> None:
        super().__init__(held._claim, held._find_router)
        self._entered = held._entered
        self._hold.enter_block()

    def __del__(self) -> None:
        if self._is_told:
            self._hold.let_go()

    @property
    def remaining(self) -> float:
        if not (left := super().remaining):
            self._is_told = True
        return left

    def on_lost(self, callback: Callable[[], object]) -> None:
        self._is_told = True
        super().on_lost(callback)

    def _before_acquire(self) -> None:
        if self._is_told and not self.remaining:
            self._hold.let_go()

    def _before_release(self) -> None:
        self._hold.let_go()
