"""Distributed locks from a ticketd server, for threads, asyncio and gevent.

    with lock("report") as held:  # or: async with
        write_report(held.token)

The manual is docs/PYTHON.md in ticketd's repository.
"""

from ._client import Client, reset_default_client
from ._errors import AuthFailed, Busy, Denied, Holder, LockError, LockLost, LockTimeout, Unavailable, Unsupported
from ._lock import Lock, current_lock, lock

__version__ = "1.3.0"  # deploy/packaging/wheel puts the version of its build here

__all__ = [
    "AuthFailed",
    "Busy",
    "Client",
    "Denied",
    "Holder",
    "Lock",
    "LockError",
    "LockLost",
    "LockTimeout",
    "Unavailable",
    "Unsupported",
    "current_lock",
    "lock",
    "reset_default_client",
]
