"""What a client's observer is told of one lock, and on which thread."""

import functools
import traceback

from ._claim import Claim
from ._errors import LockTimeout
from ._event import LockEvent, Outcome
from ._green import hub_for_callbacks
from ._hold import Hold
from ._router import Router
from ._system import now


class Observation:
    """It exists only if the client has an observer. Any thread may report the end, and the first report counts."""

    def __init__(self, hold: Hold) -> None:
        self._hold = hold
        self._waited: float | None = None
        self._unreported: dict[str, float] = {}  # one call of pop decides which thread reports the end

    def on_acquired(self) -> None:
        hold = self._hold
        hold.router.events.hub = hub_for_callbacks()
        try:
            self._report_acquire(None)
        finally:  # only now, so that the end cannot overtake it
            self._unreported["waited"], hold.on_loss = self._waited or 0, self.on_end_elsewhere
        if hold.loss:
            self.on_end_elsewhere()

    def on_failure(self, error: BaseException) -> None:
        """The acquiring call raises the error, perhaps after the observer has been told of a grant."""
        if self._waited is not None:
            self.on_end()
        else:
            self._report_acquire(error)

    def on_end(self) -> None:
        if event := self._take_end():
            self._tell(event)

    def on_end_elsewhere(self) -> None:
        """For the keeper and for finalizers, which must not run the application's code."""
        if event := self._take_end():
            self._hold.router.events.add(functools.partial(self._tell, event))

    def _report_acquire(self, error: BaseException | None) -> None:
        self._waited = now() - self._hold.began_at
        self._tell(LockEvent("acquire", self._hold.claim.decoded_keys, outcome_of(error), self._waited, 0, error))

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
        tell_observer(self._hold.router, self._hold.claim, event)


def outcome_of(error: BaseException | None) -> Outcome:
    """Return the outcome of an acquiring call that has raised this error, or none."""
    if error is None:
        return "acquired"
    if isinstance(error, LockTimeout):
        return "held"
    return "failed" if isinstance(error, Exception) else "cancelled"


def tell_observer(router: Router, claim: Claim, event: LockEvent) -> None:
    if (observer := router.settings.observer) is None:
        return
    try:
        observer(event)
    except Exception:
        router.keeper.log.warn(f"the observer failed for {claim}: {traceback.format_exc()}")
