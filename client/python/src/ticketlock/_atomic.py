"""The error for a lock that ends inside one of Django's atomic blocks, and so before the commit.

Holding the lock until the commit instead would deadlock with the row locks of the transaction.
"""

import math
import sys
from collections.abc import Callable
from typing import Any

from ._system import now


class _QueryClock:
    """An execute wrapper of Django. One serves all locks of a connection, or each lock would deepen every query."""

    last_query_at = -math.inf

    def __call__(self, execute: Callable[..., object], *arguments: object) -> object:
        self.last_query_at = now()
        return execute(*arguments)


def watch_transactions() -> None:
    """A lock begins. Find out from now on whether the transactions that are open get used."""
    if "django.db" in sys.modules:
        for connection in _in_atomic_blocks():
            if not _clock_of(connection):
                connection.execute_wrappers.insert(0, _QueryClock())  # Django pops the application's from the end


def refuse_early_end(lock: object, held_since: float = -math.inf) -> None:
    """A lock has ended. Roll back each open transaction that may have been used under it, and raise."""
    if "django.db" not in sys.modules:
        return
    aliases = []
    for connection in _in_atomic_blocks():
        clock = _clock_of(connection)
        if not connection.needs_rollback and (not clock or clock.last_query_at >= held_since):
            connection.set_rollback(True)  # also if the application catches the error
            aliases.append(repr(connection.alias))
    if aliases:
        raise RuntimeError(
            f"{lock} has ended inside an atomic block of Django's database {' and '.join(aliases)}, so the next holder "
            "could read before the commit. The transaction is rolled back. Take the lock outside of "
            "transaction.atomic, and with ATOMIC_REQUESTS mark the view with transaction.non_atomic_requests. "
            "Or release it in transaction.on_commit"
        )


def _in_atomic_blocks() -> list[Any]:
    """This neither imports Django, nor loads its settings, nor makes a connection."""
    try:
        if sys.modules["django.conf"].settings.configured:
            connections = sys.modules["django.db"].connections.all(initialized_only=True)
            return [each for each in connections if not all(block._from_testcase for block in each.atomic_blocks)]
    except Exception:  # Django is half imported, or is a version with other internals. That must not fail a lock.
        pass
    return []


def _clock_of(connection: Any) -> _QueryClock | None:
    return next((each for each in connection.execute_wrappers if isinstance(each, _QueryClock)), None)
