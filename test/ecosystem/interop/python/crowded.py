"""A case in which a crowd of clients takes turns at a few keys."""

import asyncio
import time

from case import Case
from saro_ticketing import TicketBroker, TicketError

LEASE_S = 5
KEYS = 4
WORKERS = 16


class Register:
    """What a lock guards: it takes no token below one that it has seen."""

    def __init__(self) -> None:
        self.inside = 0
        self.highest = 0
        self.turns = 0
        self.wrong: list[str] = []

    async def turn(self, token: int) -> None:
        if self.inside:
            self.wrong.append(f"token {token} while {self.inside} is at work")
        if token <= self.highest:
            self.wrong.append(f"token {token} after {self.highest}")
        self.highest = max(self.highest, token)
        self.inside = token
        await asyncio.sleep(0.002)
        self.inside = 0
        self.turns += 1


class Crowded(Case):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.registers = [Register() for _ in range(KEYS)]
        self.failures: list[str] = []
        self.working = True

    async def work(self, broker: TicketBroker, first: int) -> None:
        key = first
        while self.working:
            key = (key + 1) % KEYS
            try:
                async with await broker.acquire(f"key-{key}", 20, LEASE_S) as ticket:
                    await self.registers[key].turn(ticket.token)
            except TicketError as err:
                self.failures.append(err.kind)

    def turns(self) -> int:
        return sum(register.turns for register in self.registers)

    async def crowd(self, addrs: list[str]) -> list[asyncio.Task]:
        broker = await self.connect(*addrs)
        return [asyncio.create_task(self.work(broker, i)) for i in range(WORKERS)]

    async def await_progress(self) -> float:
        """Waits for some more turns; returns how long the first of them took."""
        began, before = time.monotonic(), self.turns()
        await self.until(lambda: self.turns() > before)
        first = time.monotonic() - began
        await self.until(lambda: self.turns() > before + 50)
        return first

    async def stop_and_check(self, tasks: list[asyncio.Task]) -> None:
        self.working = False
        await asyncio.gather(*tasks)
        for register in self.registers:
            self.assertEqual(register.wrong, [])
