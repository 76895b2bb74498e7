"""Many third-party clients, as test/live/failover/crowd_test.go describes it."""

import asyncio
import sys

from saro_ticketing import TicketBroker, TicketError

WAIT_S = 240
HOLD_S = 0.005


async def take_turn(broker: TicketBroker, lease: int) -> tuple[int, str]:
    token = 0
    try:
        ticket = await broker.acquire("key", WAIT_S, lease)
        token = ticket.token
        await asyncio.sleep(HOLD_S)
        return token, "released" if await ticket.release() else "not held"
    except TicketError as err:
        return token, err.kind


async def main(clients: str, lease: str, secret: str, _fingerprint: str, *addrs: str) -> None:
    stdin = asyncio.create_task(asyncio.to_thread(sys.stdin.read))

    async def work(number: int) -> None:
        broker = TicketBroker(addrs, token=secret)
        while not stdin.done():
            print(number, *await take_turn(broker, int(lease)), flush=True)

    await asyncio.gather(*(work(number) for number in range(int(clients))))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
