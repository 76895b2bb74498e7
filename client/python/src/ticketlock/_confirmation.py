"""Makes up for the time that the wait has taken from the deadline of a fixed lease.

The client must count a lease from when it sent the acquire, while the server counts from the grant. A renewal before
the caller gets the lock would keep all other waiters waiting for a further round trip. So only a lock that is still
held at half its lease gets a renewal, the confirmation, which asks for the rest.
"""

import dataclasses
from typing import Self

from ._claim import Claim
from ._timers import FIXED_LEASE_WAIT_MAX
from ._wire import MIN_LEASE


def long_wait(claim: Claim, lease: float) -> float:
    """Return the wait from which a grant with this lease is renewed before its caller gets it.

    With a time to stop, the work may have only a small part of the lease, and a confirmation must fit in before that.
    """
    return min(lease / 10, _work_time(claim, lease) / 4)


def _work_time(claim: Claim, lease: float) -> float:
    return lease - (claim.stop_before or 0)


@dataclasses.dataclass(frozen=True, slots=True)
class Confirmation:
    due_at: float
    lease_end: float  # one lease after the grant arrived

    @classmethod
    def plan(cls, claim: Claim, sent_at: float, granted_at: float) -> Self | None:
        """Return None if the lock needs no confirmation. Its lease counts from sent_at."""
        has_waited = claim.wait > 0 and granted_at - sent_at > FIXED_LEASE_WAIT_MAX
        if claim.renews or not has_waited:
            return None
        return cls(due_at=granted_at + _work_time(claim, claim.lease) / 2, lease_end=granted_at + claim.lease)

    def rest(self, time: float) -> float:
        """Return the lease for a try that is sent at this time. An outage must not lengthen the lease."""
        return max(self.lease_end - time, MIN_LEASE)
