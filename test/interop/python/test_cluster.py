"""The third-party Python client on a cluster whose nodes are killed or stopped."""

import asyncio
import time

from case import Case
from cluster import NODES, Cluster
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


class Failover(Case):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.cluster = await asyncio.to_thread(self.enterContext, Cluster())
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

    async def crowd(self) -> list[asyncio.Task]:
        broker = await self.connect(*self.cluster.addrs)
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

    async def test_the_leader_is_killed_and_comes_back(self) -> None:
        tasks = await self.crowd()
        await self.await_progress()
        for _ in range(2):
            leader = await asyncio.to_thread(self.cluster.leader)
            self.cluster.kill(leader)
            await self.await_progress()
            self.cluster.start(leader)
            await self.await_progress()
        await self.stop_and_check(tasks)
        self.assertEqual(self.failures, [], "a call failed when the leader was killed")

    async def test_every_node_is_stopped_and_started_in_turn(self) -> None:
        tasks = await self.crowd()
        await self.await_progress()
        for node in range(NODES):
            await asyncio.to_thread(self.cluster.stop, node)
            await self.await_progress()
            self.cluster.start(node)
            await asyncio.to_thread(self.cluster.leader)
            await self.await_progress()
        await self.stop_and_check(tasks)
        self.assertEqual(self.failures, [], "a call failed during a graceful stop")
