"""The server's limit on leases, which it announces in the handshake.

It refuses a longer request as "busy" or "not held". The client does not refuse such a request by itself, because
members may have different limits, and only the leader's counts. It uses the limit to explain the leader's refusal.
Only a default lease that renews itself follows the limit: see Claim.lease_under.
"""

from collections.abc import Callable

from ._claim import DEFAULT_LEASE, Claim
from ._errors import LeaseTooLong
from ._system import new_mutex


class ShortenedLeaseWarning:
    """Tells a client's program, once, that its default lease is shorter than the manual says. Any thread may use it."""

    def __init__(self) -> None:
        self._given = new_mutex()  # it is never released, so only one thread gets to warn

    def give_if_due(self, claim: Claim, granted: float, warn: Callable[[str], object]) -> None:
        if granted < claim.lease and self._given.acquire(False):
            warn(
                f"the server's --max-lease shortens the default lease from {_seconds(claim.lease)} to "
                f"{_seconds(granted)}, so a lock can be lost if this process is paused, or reaches no server, "
                f"for {_seconds(round(granted * 2 / 3, 2))}"
            )


def too_long(limit: float, lease: float = 0, delay: float = 0, at_least: float = 0) -> LeaseTooLong | None:
    """Return the error for the first of these times that is above the limit, if there is one."""
    lease_name = "the default lease of" if lease == DEFAULT_LEASE else "the lease of"
    for what, asked in (lease_name, lease), ("the delay of", delay), ("keeping the key for at least", at_least):
        if asked > limit:
            message = f"{what} {_seconds(asked)} is longer than the server's limit of {_seconds(limit)} (--max-lease)"
            error = LeaseTooLong(message)
            error.max_lease = limit
            return error
    return None


def _seconds(time: float) -> str:
    return f"{round(time, 3):.10g} s"
