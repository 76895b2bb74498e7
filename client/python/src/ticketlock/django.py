"""The fence for Django's connections to PostgreSQL.

    with lock("account/alice") as held:
        fenced(held, lambda: Account.objects.filter(name="alice").update(balance=110))

The database needs the function ticket_fence, and docs/FENCING.md has the rules. The fence does not ask whether the
lock is still valid. If it was lost but no successor has claimed its keys, the transaction commits, which is harmless.

The calls also take the Receipt of a holder ID. That of renew_as does not say whether its lock is shared, and is fenced
as a writer's. So fence a read lock with the receipt of acquire_as. A batch job gives them a ticketlock.Covering.

A lock that ends inside an atomic block is released before the commit. So that raises RuntimeError and rolls the
transaction back, whether or not you use the fence, if it may have written under the lock. The atomic blocks of a
TestCase do not count. Inside any other, fenced raises Django's "A durable atomic block cannot be nested".
"""

from collections.abc import Callable
from typing import Any, overload

from django.db import DatabaseError, transaction  # type: ignore[import-not-found]

from ._fence import (
    FENCE,
    SERIALIZATION_FAILURE,
    STALE_TOKEN,
    TRANSACTION_ID,
    WORK_ENDED_TRANSACTION,
    Fenceable,
    fence_arguments,
    fenced_off,
    require_finished,
)
from ._log import logger

__all__ = ["fence", "fenced"]


def fence(held: Fenceable, *, using: str | None = None) -> None:
    """Fence the atomic block, which must not have read anything yet. No other holder gets past until it ends.

    Raises FencedOff if a newer holder has claimed one of the keys, and RuntimeError in autocommit mode.
    """
    _claim(transaction.get_connection(using), held)


def _claim(connection: Any, held: Fenceable) -> object:
    """Return the transaction's ID."""
    if connection.vendor != "postgresql":
        raise RuntimeError(f"the fence needs PostgreSQL, but the database {connection.alias!r} is {connection.vendor}")
    if connection.get_autocommit():
        raise RuntimeError("the fence does not work in autocommit mode: use transaction.atomic, or fenced")
    try:
        return _ask(connection, FENCE, *fence_arguments(held))
    except DatabaseError as error:
        if _sqlstate(error) == STALE_TOKEN:
            raise fenced_off(held, error.__cause__) from error
        raise


@overload
def fenced(held: Fenceable, *, using: str | None = None) -> None: ...
@overload
def fenced[Result](held: Fenceable, work: Callable[[], Result], *, using: str | None = None) -> Result: ...
def fenced(held: Fenceable, work: Callable[[], object] = lambda: None, *, using: str | None = None) -> object:
    """Run work in a fenced transaction of its own, and return its result only if that was committed.

    After a serialization failure, work runs again. Without work, this only claims the keys. A QuerySet is lazy, so
    work must evaluate it, as with list(), or it is read without the fence.
    Raises FencedOff as fence does, and RuntimeError inside an atomic block or if work ends the fenced transaction.
    The exception of an on_commit callback is logged and not raised, because the work has been committed by then.
    """
    connection = transaction.get_connection(using)
    if not connection.in_atomic_block and not connection.get_autocommit():
        raise RuntimeError("fenced needs AUTOCOMMIT, without which an atomic block does not commit")
    in_test_case = connection.in_atomic_block  # which never commits, and may count the work's callbacks
    committed = False

    def note_commit() -> None:
        nonlocal committed
        committed = True

    while True:
        try:
            with transaction.atomic(using, durable=True):  # refuses to run inside another transaction
                if not in_test_case:
                    transaction.on_commit(note_commit, using)  # the first callback, so no other can fail before it
                began = _claim(connection, held)
                result = work()
                require_finished(result)
                if _ask(connection, TRANSACTION_ID) != began:  # this also fails after set_rollback
                    raise RuntimeError(WORK_ENDED_TRANSACTION)
                return result
        except Exception as error:
            if committed:  # a caller that got an exception might repeat the work
                logger.exception("the fenced work is committed, but an on_commit callback failed, and no later one ran")
                return result
            if not isinstance(error, DatabaseError) or _sqlstate(error) != SERIALIZATION_FAILURE:
                raise


def _ask(connection: Any, query: str, *arguments: object) -> object:
    with connection.cursor() as cursor:
        cursor.execute(query, arguments)
        return cursor.fetchone()[0]


def _sqlstate(error: BaseException) -> object:
    """Django wraps the error of psycopg or psycopg2, which both have diagnostics."""
    return getattr(getattr(error.__cause__, "diag", None), "sqlstate", None)
