"""What the fences for psycopg and Django share. docs/FENCING.md has the rules."""

import inspect

from . import _wire as wire
from ._errors import FencedOff
from ._lock import Lock
from ._names import describe
from ._receipt import Receipt

FENCE = "SELECT ticket_fence(%s, %s, %s, %s)"
# This fails if the transaction is aborted. A commit would then roll back without an error.
TRANSACTION_ID = "SELECT txid_current()"

STALE_TOKEN = "TK001"
SERIALIZATION_FAILURE = "40001"

WORK_ENDED_TRANSACTION = "the work has ended the fenced transaction"


def fence_arguments(held: Lock | Receipt) -> list[tuple[bytes, int, int, bool]]:
    """Return the arguments of FENCE for each key. The keys are in byte order, so two sets cannot deadlock."""
    if not isinstance(held, Lock | Receipt):
        raise TypeError(f"the fence needs the held lock, not {type(held).__name__}")
    limit = held._claim.limit if isinstance(held, Lock) else held._limit
    keys = [key.encode() for key in held.keys]
    if limit > 1 and len(keys) > 1:
        raise ValueError(f"the fence does not cover several names with a limit, as in {describe(keys)}")
    return [(key, held.token, held.place or 0, limit == wire.SHARED) for key in keys]


def fenced_off(key: bytes, token: int) -> FencedOff:
    return FencedOff(f"the token {token} is stale: a newer holder has claimed the key {key.decode()!r}")


def require_finished(result: object) -> None:
    """Refuse the result of work whose body would run only after the commit."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError(f"the fence would not cover the {type(result).__name__} that the work has returned")
