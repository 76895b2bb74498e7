"""What a client's observer is told of one lock, and on which thread."""

import dataclasses
import functools
import traceback
from collections.abc import Callable
from typing import TYPE_CHECKING, Literal, TypeAlias

from ._errors import LockTimeout
from ._green import hub_for_callbacks
from ._system import now

if TYPE_CHECKING:
    from ._hold import Hold

Outcome: TypeAlias = Literal["acquired", "held", "cancelled", "failed", "released", "lost", "expired", "detached"]


@dataclasses.dataclass(frozen=True, slots=True)
class LockEvent:
    """What the observer of a Client gets: once for each acquiring call, and once more when its lock ends.

    Attributes:
        kind: "acquire" or "end".
        keys: The lock's keys.
        outcome: For "acquire": "acquired", "held" (by others, for the whole wait), "cancelled" or "failed".
            For "end": "released", "lost", "expired" (a fixed lease ran out) or "detached".
        waited: Seconds that the acquiring call took.
        held: Seconds from the grant to the end. It is 0 for "acquire".
        error: What ended the acquiring call without a lock, or the LockLost of a lock that was lost.
    """

    kind: Literal["acquire", "end"]
    keys: tuple[str, ...]
    outcome: Outcome
    waited: float
    held: float
    error: BaseException | None


Observer: TypeAlias = Callable[[LockEvent], object]


class Observation:
    """It exists only if the client has an observer. Any thread may report the end, and the first report counts."""

    def __init__(self, observer: Observer, hold: "Hold") -> None:
        self._observer = observer
        self._hold = hold
        self._waited: float | None = None
        self._unreported: dict[str, float] = {}  # one call of pop decides which thread reports the end

    def on_acquired(self) -> None:
        hold = self._hold
        hold.router.events.hub = hub_for_callbacks()
        try:
            self._report_acquire("acquired", None)
        finally:  # only now, so that the end cannot overtake it
            self._unreported["waited"], hold.on_loss = self._waited or 0, self.on_end_elsewhere
        if hold.loss:
            self.on_end_elsewhere()

    def on_failure(self, error: BaseException) -> None:
        """The acquiring call raises the error, perhaps after the observer has been told of a grant."""
        if self._waited is not None:
            self.on_end()
        elif isinstance(error, LockTimeout):
            self._report_acquire("held", error)
        else:
            self._report_acquire("failed" if isinstance(error, Exception) else "cancelled", error)

    def on_end(self) -> None:
        if event := self._take_end():
            self._tell(event)

    def on_end_elsewhere(self) -> None:
        """For the keeper and for finalizers, which must not run the application's code."""
        if event := self._take_end():
            self._hold.router.events.add(functools.partial(self._tell, event))

    def _report_acquire(self, outcome: Outcome, error: BaseException | None) -> None:
        self._waited = now() - self._hold.began_at
        self._tell(LockEvent("acquire", self._hold.claim.decoded_keys, outcome, self._waited, 0, error))

    def _take_end(self) -> LockEvent | None:
        hold = self._hold
        if (waited := self._unreported.pop("waited", None)) is None or hold.inherited():
            return None
        outcome: Outcome = "detached" if hold.detached else "released"
        if hold.loss:
            outcome = "expired" if hold.ran_out else "lost"
        error = hold.lost_error() if outcome == "lost" else None
        return LockEvent("end", hold.claim.decoded_keys, outcome, waited, hold.held_for(), error)

    def _tell(self, event: LockEvent) -> None:
        try:
            self._observer(event)
        except Exception:
            self._hold.router.keeper.log.warn(f"the observer failed for {self._hold.claim}: {traceback.format_exc()}")
