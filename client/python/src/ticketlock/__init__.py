"""Distributed locks from a ticketd server, for threads, asyncio and gevent.

    with lock("report") as held:  # or: async with
        write_report(held.token)

The manual is docs/PYTHON.md in ticketd's repository.
"""

from ._client import Client, reset_default_client, set_default_client
from ._errors import (
    AuthFailed,
    Busy,
    Denied,
    FencedOff,
    Holder,
    Inspection,
    LockError,
    LockLost,
    LockTimeout,
    Unavailable,
    Unsupported,
)
from ._functions import (
    acquire,
    acquire_async,
    inspect_async,
    lock,
    ping,
    ping_async,
    release,
    release_async,
    renew,
    renew_async,
    try_acquire,
    try_acquire_async,
)
from ._functions import inspect as inspect
from ._lock import Lock, current_lock
from ._names import key_for
from ._observer import LockEvent

__version__ = "1.3.0"  # deploy/packaging/wheel puts the version of its build here

# inspect is public too. It is left out so that `from ticketlock import *` does not hide the standard module.
__all__ = [
    "AuthFailed",
    "Busy",
    "Client",
    "Denied",
    "FencedOff",
    "Holder",
    "Inspection",
    "Lock",
    "LockError",
    "LockEvent",
    "LockLost",
    "LockTimeout",
    "Unavailable",
    "Unsupported",
    "acquire",
    "acquire_async",
    "current_lock",
    "inspect_async",
    "key_for",
    "lock",
    "ping",
    "ping_async",
    "release",
    "release_async",
    "renew",
    "renew_async",
    "reset_default_client",
    "set_default_client",
    "try_acquire",
    "try_acquire_async",
]
