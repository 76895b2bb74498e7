"""Re-entrant locks: `with reentrant(name)` and `async with reentrant_async(name)`.

Only the task or thread that holds the lock enters again. Any other one waits for the block to end, as another process
would, although it has inherited the context. Otherwise a task that outlives the block would go on without the lock, and
two sibling tasks would both enter.

So a block must not await another task that needs its lock, or that task gets LockTimeout. asyncio.gather starts such
tasks. Await the calls one by one instead.
"""

import asyncio
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, nullcontext
from contextvars import ContextVar

from ticketlock import Lock, lock

_held: ContextVar[dict[tuple[object, str], Lock]] = ContextVar("held")


def _owner() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:  # no event loop runs here
        return threading.current_thread()


@contextmanager
def _entered(name: str, held: Lock) -> Iterator[Lock]:
    held.check()
    before = _held.set({**_held.get({}), (_owner(), name): held})
    try:
        yield held
    finally:
        _held.reset(before)


@contextmanager
def reentrant(name: str, wait: float = 30) -> Iterator[Lock]:
    mine = _held.get({}).get((_owner(), name))
    with nullcontext(mine) if mine else lock(name, wait=wait) as held, _entered(name, held):
        yield held


@asynccontextmanager
async def reentrant_async(name: str, wait: float = 30) -> AsyncIterator[Lock]:
    mine = _held.get({}).get((_owner(), name))
    async with nullcontext(mine) if mine else lock(name, wait=wait) as held:
        with _entered(name, held):
            yield held
