"""The event that a client's observer gets."""

import dataclasses
from collections.abc import Callable
from typing import Literal

type Outcome = Literal["acquired", "held", "cancelled", "failed", "released", "lost", "expired", "detached"]


@dataclasses.dataclass(frozen=True, slots=True)
class LockEvent:
    """What the observer of a Client gets: once for each acquiring call, and once more when its lock ends.

    A lock with a holder ID has no event for its end.

    Attributes:
        kind: "acquire" or "end".
        keys: The lock's keys. Of a pool, they are those that were granted, if any.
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


type Observer = Callable[[LockEvent], object]
