"""The fence for PostgreSQL through psycopg 3, which the application installs.

    with lock("account/alice") as held:
        fenced(conn, held, lambda: conn.execute("UPDATE ..."))

The database needs the function ticket_fence, and docs/FENCING.md has the rules. The fence does not ask whether the
lock is still valid. If it was lost but no successor has claimed its keys, the transaction commits, which is harmless.

The calls also take the Receipt of a holder ID. That of renew_as does not say whether its lock is shared, and is fenced
as a writer's. So fence a read lock with the receipt of acquire_as. A batch job gives them a ticketlock.Covering.
"""

import sys
from collections.abc import Awaitable, Callable
from typing import Any, overload

from psycopg import AsyncConnection, AsyncCursor, Connection, Cursor, Error
from psycopg.pq import TransactionStatus
from psycopg.rows import tuple_row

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

__all__ = ["fence", "fence_async", "fenced", "fenced_async"]


_ROLLED_BACK = "the work has raised psycopg.Rollback"


def fence(conn: Connection[Any], held: Fenceable) -> None:
    """Fence conn's transaction, which must not have read anything yet. No other holder gets past until it ends.

    Raises FencedOff if a newer holder has claimed one of the keys, and RuntimeError in autocommit mode.
    """
    _require_kind(conn, Connection)
    _require_transaction(conn)
    _claim(conn, held)


async def fence_async(conn: AsyncConnection[Any], held: Fenceable) -> None:
    """Like fence, for asyncio."""
    _require_kind(conn, AsyncConnection)
    _require_transaction(conn)
    await _claim_async(conn, held)


@overload
def fenced(conn: Connection[Any], held: Fenceable) -> None: ...
@overload
def fenced[Result](conn: Connection[Any], held: Fenceable, work: Callable[[], Result]) -> Result: ...
def fenced(conn: Connection[Any], held: Fenceable, work: Callable[[], object] = lambda: None) -> object:
    """Run work in a fenced transaction of its own, and return its result only if that was committed.

    After a serialization failure, work runs again. Without work, this only claims the keys.
    Raises FencedOff as fence does, and RuntimeError if a transaction is open already or work ends the fenced one.
    """
    _require_kind(conn, Connection)
    _require_no_transaction(conn)
    handled_by_caller = sys.exception()
    while True:
        try:
            with conn.transaction():
                began = _claim(conn, held)
                result = work()
                require_finished(result)
                if _ask(conn, TRANSACTION_ID) != began:
                    raise RuntimeError(WORK_ENDED_TRANSACTION)
                return result
            raise RuntimeError(_ROLLED_BACK)
        except Error as error:
            if error.sqlstate != SERIALIZATION_FAILURE or _hides_interruption(error, handled_by_caller):
                raise


@overload
async def fenced_async(conn: AsyncConnection[Any], held: Fenceable) -> None: ...
@overload
async def fenced_async[Result](
    conn: AsyncConnection[Any], held: Fenceable, work: Callable[[], Awaitable[Result]]
) -> Result: ...
async def fenced_async(
    conn: AsyncConnection[Any], held: Fenceable, work: Callable[[], Awaitable[object]] | None = None
) -> object:
    """Like fenced, for asyncio.

    A commit that is cancelled has an unknown outcome, and `async with lock()` cancels its block when the lock is lost.
    If the outcome matters, take the lock with acquire_async, and end it with release_async.
    """
    _require_kind(conn, AsyncConnection)
    _require_no_transaction(conn)
    handled_by_caller = sys.exception()
    while True:
        try:
            async with conn.transaction():
                began = await _claim_async(conn, held)
                result = None if work is None else await work()
                require_finished(result)
                if await _ask_async(conn, TRANSACTION_ID) != began:
                    raise RuntimeError(WORK_ENDED_TRANSACTION)
                return result
            raise RuntimeError(_ROLLED_BACK)
        except Error as error:
            if error.sqlstate != SERIALIZATION_FAILURE or _hides_interruption(error, handled_by_caller):
                raise


def _hides_interruption(error: Error, handled_by_caller: BaseException | None) -> bool:
    """psycopg 3.2 raises a statement's own error in place of a cancellation or Ctrl-C that comes at the same time."""
    hidden = error.__context__
    return hidden is not None and hidden is not handled_by_caller and not isinstance(hidden, Exception)


def _require_kind(conn: object, kind: type) -> None:
    if not isinstance(conn, kind):
        raise TypeError(f"this call needs a psycopg.{kind.__name__}, not {type(conn).__name__}")


def _require_transaction(conn: Connection[Any] | AsyncConnection[Any]) -> None:
    # In pipeline mode, a connection with unanswered statements is "active" even outside of a transaction.
    if conn.autocommit and conn.info.transaction_status in (TransactionStatus.IDLE, TransactionStatus.ACTIVE):
        raise RuntimeError("the fence does not work in autocommit mode: begin a transaction, or use fenced")


def _require_no_transaction(conn: Connection[Any] | AsyncConnection[Any]) -> None:
    if not conn.closed and conn.info.transaction_status != TransactionStatus.IDLE:
        raise RuntimeError("the fence must come first, but a transaction is already open")


def _claim(conn: Connection[Any], held: Fenceable) -> object:
    """Return the transaction's ID."""
    try:
        return _ask(conn, FENCE, fence_arguments(held))
    except Error as error:
        if error.sqlstate == STALE_TOKEN:
            raise fenced_off(held, error) from error
        raise


async def _claim_async(conn: AsyncConnection[Any], held: Fenceable) -> object:
    try:
        return await _ask_async(conn, FENCE, fence_arguments(held))
    except Error as error:
        if error.sqlstate == STALE_TOKEN:
            raise fenced_off(held, error) from error
        raise


def _ask(conn: Connection[Any], query: str, arguments: tuple[object, ...] = ()) -> object:
    """Ignore the application's cursor and row factories, and wait for the answer even in pipeline mode.

    psycopg would prepare a statement at its sixth use, which fails behind a pooler that keeps no prepared statements.
    """
    with Cursor(conn, row_factory=tuple_row) as cursor:
        return cursor.execute(query, arguments, prepare=False).fetchall()[0][0]


async def _ask_async(conn: AsyncConnection[Any], query: str, arguments: tuple[object, ...] = ()) -> object:
    async with AsyncCursor(conn, row_factory=tuple_row) as cursor:
        await cursor.execute(query, arguments, prepare=False)
        return (await cursor.fetchall())[0][0]
