"""The fence for psycopg's AsyncConnection."""

from contextlib import suppress

from ticketlock import LockLost, acquire_async
from ticketlock.psycopg import fenced_async


async def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


async def transfer(conn, source, target, amount):
    async def read():
        cursor = await conn.execute("SELECT name, balance FROM accounts WHERE name IN (%s, %s)", [source, target])
        return dict(await cursor.fetchall())

    async def write():
        for name, balance in balances.items():
            await conn.execute("UPDATE accounts SET balance = %s WHERE name = %s", [balance, name])

    # `async with lock()` cancels its block when the lock is lost, and a cancelled commit has an unknown outcome.
    held = await acquire_async(f"account/{source}", f"account/{target}", lease=30)
    try:
        await fenced_async(conn, held)  # the claim
        balances = await fenced_async(conn, held, read)
        await slow_work()
        balances[source] -= amount
        balances[target] += amount
        await fenced_async(conn, held, write)
    finally:
        with suppress(LockLost):  # the commit tells whether the work was done
            await held.release_async()
