"""What the fences for psycopg and Django share. docs/FENCING.md has the rules."""

import inspect
import re
from typing import Any

from . import _wire as wire
from ._errors import FencedOff
from ._lock import Lock
from ._names import describe, key_for
from ._receipt import Receipt

# This claims all keys in one round trip, and returns the transaction's ID. It takes them in byte order, so two sets
# cannot deadlock.
FENCE = """SELECT txid_current(), count(ticket_fence(key, %s, %s, %s))
FROM (SELECT decode(unnest(string_to_array(%s, ' ')), 'hex') AS key ORDER BY key) AS keys"""
# This fails if the transaction is aborted. A commit would then roll back without an error.
TRANSACTION_ID = "SELECT txid_current()"

STALE_TOKEN = "TK001"
SERIALIZATION_FAILURE = "40001"

WORK_ENDED_TRANSACTION = "the work has ended the fenced transaction"


class Covering:
    """What a batch job gives to the fence in place of its lock on a parent key.

    The fence then also claims the keys of names, with that lock's token. This locks nothing: whoever locks one of the
    names must share the parent. The database refuses more than 1,024 keys in one transaction.
    Raises ValueError unless parent is exclusive. See docs/FENCING.md#lock-more-than-16-keys.

    Attributes:
        token: The parent's fencing token.
        keys: The keys of the parent and of the names, sorted.
    """

    def __init__(self, parent: Lock | Receipt, *names: str) -> None:
        if _limit_of(parent) != 1:
            raise ValueError("only an exclusive lock can cover other names")
        self.token: int = parent.token
        self.keys: tuple[str, ...] = tuple(sorted({*parent.keys, *map(key_for, names)}))


Fenceable = Lock | Receipt | Covering


def _limit_of(held: Lock | Receipt) -> int:
    if not isinstance(held, Lock | Receipt):
        raise TypeError(f"the fence needs the held lock, not {type(held).__name__}")
    return held._claim.limit if isinstance(held, Lock) else held._limit


def fence_arguments(held: Fenceable) -> tuple[int, int, bool, str]:
    """Return the arguments of FENCE."""
    limit, place = (1, 0) if isinstance(held, Covering) else (_limit_of(held), held.place or 0)
    keys = [key.encode() for key in held.keys]
    if limit > 1 and len(keys) > 1:
        raise ValueError(f"the fence does not cover several names with a limit, as in {describe(keys)}")
    return held.token, place, limit == wire.SHARED, " ".join(key.hex() for key in keys)


def fenced_off(held: Fenceable, refusal: Any) -> FencedOff:
    """The refusal is an error of psycopg or psycopg2. Its message ends with the key, which has octal escapes."""
    named = re.search(r'"(.*)"$', refusal.diag.message_primary)
    key = named[1].encode().decode("unicode_escape").encode("latin-1").decode() if named else held.keys[0]
    return FencedOff(f"the token {held.token} is stale: a newer holder has claimed the key {key!r}")


def require_finished(result: object) -> None:
    """Refuse the result of work whose body would run only after the commit."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError(f"the fence would not cover the {type(result).__name__} that the work has returned")
