"""The teller for the Python client's `async with` block, which is cancelled when its lock is lost."""

import asyncio
import sys

from psycopg import AsyncConnection
from teller import DATABASE, LEASE, READ, WAIT, WRITE, Order, reported
from ticketlock import Lock, LockError, lock
from ticketlock.psycopg import fenced_async


async def transfer(order: Order, held: Lock, lines: asyncio.StreamReader) -> None:
    # A cancellation can leave a connection in any state, so each transfer has its own.
    async with await AsyncConnection.connect(DATABASE) as connection:
        cursor = await fenced_async(connection, held, lambda: connection.execute(READ, (order.payer, order.payee)))
        (balances,) = await cursor.fetchall()
        print("read", held.token)
        await lines.readuntil(b"\n")
        await fenced_async(connection, held, lambda: connection.execute(WRITE, order.applied_to(balances)))


async def main() -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    print("ready")
    async for line in lines:
        if line == b"write\n":  # of a block that was cancelled while it waited for this line
            continue
        order = Order.parse(line.decode())
        with reported(LockError):
            async with lock(order.key, wait=WAIT, lease=LEASE) as held:
                await transfer(order, held, lines)


asyncio.run(main())
