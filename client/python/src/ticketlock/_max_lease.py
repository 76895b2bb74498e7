"""The server's limit on leases, which it announces in the handshake.

It refuses a longer request as "busy" or "not held". The client does not refuse such a request by itself, because
members may have different limits, and only the leader's counts. It uses the limit to explain the leader's refusal.
Only a default lease that renews itself follows the limit: see Claim.lease_under.
"""

from ._claim import DEFAULT_LEASE
from ._errors import LeaseTooLong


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
