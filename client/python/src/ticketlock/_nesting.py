"""The warning for a call that may be waiting for a lock that its own thread or task holds. Runs on the keeper.

It looks at all of a client's locks now and then, so that an acquire has nothing to enter in an index.
"""

import collections
from collections.abc import Callable, Iterable

from . import _wire as wire
from ._roles import ActiveHold

WARN_AFTER = 10.0

# For a key and a thread: the locks that each of its tasks holds. None stands for code that runs in no task.
Holders = dict[tuple[bytes, int], dict[object, list[ActiveHold]]]


def warn_of_nesting(holds: Iterable[ActiveHold], time: float, warn: Callable[[str], object]) -> float:
    """Write the warnings that are due, and return when the next can be."""
    due_at = time + WARN_AFTER  # for a call or a grant that is yet to come
    if not (waiters := [hold for hold in holds if hold.is_waiting]):
        return due_at
    holders = _index(holds)
    for waiter in waiters:
        claim = waiter.claim
        in_the_way = {key: _in_the_way(waiter, holders.get((key, waiter.thread), {})) for key in claim.keys}
        if sum(not grants for grants in in_the_way.values()) >= claim.keys_to_take:
            continue  # it can do without the keys that its own thread or task holds
        for key, grants in in_the_way.items():
            if all(grant.blamed for grant in grants):
                continue
            warn_at = max(waiter.began_at, *(grant.granted_at for grant in grants)) + WARN_AFTER
            if time < warn_at:
                due_at = min(due_at, warn_at)
                continue
            warn(_describe(waiter, key))
            for grant in grants:
                grant.blamed = True
    return due_at


def _describe(waiter: ActiveHold, key: bytes) -> str:
    """Name each possible cause. A nested call looks the same as a pool's thread that has gone on to another job."""
    found = f"{waiter.claim} is waiting, and for {WARN_AFTER:g} s {key.decode()!r} has been held by a lock that"
    nested = "If the call comes from the locked code, it is waiting for itself: locks are not re-entrant"
    if waiter.task:
        return f"{found} the same thread or task has acquired. {nested}"
    return (
        f"{found} the same thread has acquired. {nested}. If the thread belongs to a pool, the waiters may have taken "
        "all threads, so that the holder cannot go on. In FastAPI, make a dependency that holds a lock an `async def`"
    )


def _index(holds: Iterable[ActiveHold]) -> Holders:
    holders: Holders = collections.defaultdict(lambda: collections.defaultdict(list))
    for hold in holds:
        if hold.remaining():
            for key in hold.claim.keys:
                holders[key, hold.thread][_task_of(hold)].append(hold)
    return holders


def _in_the_way(waiter: ActiveHold, by_task: dict[object, list[ActiveHold]]) -> list[ActiveHold]:
    """Return the grants that may be the waiter's own, if those alone leave no room for it."""
    if waiter.task:
        own = by_task.get(_task_of(waiter), []) + by_task.get(None, [])
    else:  # it blocks its thread, and with that every task there
        own = [grant for grants in by_task.values() for grant in grants]
    limit = min(wire.MAX_LIMIT if each.claim.limit == wire.SHARED else each.claim.limit for each in (waiter, *own))
    return own if len(own) >= limit else []


def _task_of(hold: ActiveHold) -> object:
    if not hold.task:
        return None
    task = hold.task()
    return hold if task is None else task  # one that has been collected is not the waiter's
