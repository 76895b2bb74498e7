"""The third-party Python client on a cluster whose members change."""

import asyncio
from collections.abc import Callable

from crowded import Crowded
from growing import GrowingCluster

HELD_LEASE_S = 600


class Members(Crowded):
    async def failures_in(self, step: Callable[..., None], *numbers: int) -> set[str]:
        """Returns the kinds of error that the clients see during a step."""
        self.failures.clear()
        await asyncio.to_thread(step, *numbers)
        await self.await_progress()
        return set(self.failures)

    async def test_from_one_server_to_five_and_back(self) -> None:
        cluster = await asyncio.to_thread(self.enterContext, GrowingCluster(machines=7))
        held = await (await self.connect(*cluster.addrs)).acquire("held", 20, HELD_LEASE_S)
        tasks = await self.crowd(cluster.addrs)
        await self.await_progress()
        seen = {"three": await self.failures_in(cluster.grow)}
        in_a_restart = await self.failures_in(cluster.restart, 3)
        for name, step, numbers in (
            ("lead", cluster.lead, (2,)),
            ("move the leader", cluster.move, (2,)),
            ("five", cluster.grow, ()),
            ("replace", cluster.replace, (3,)),
            ("remove the leader and the first server", cluster.remove, (1, 5)),
        ):
            seen[name] = await self.failures_in(step, *numbers)
        await self.stop_and_check(tasks)
        self.assertEqual({name: kinds for name, kinds in seen.items() if kinds - in_a_restart}, {})
        self.assertTrue(await held.release(), "a lock from the first server was lost")
