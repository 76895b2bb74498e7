"""The third-party Python client on a cluster whose nodes are killed or stopped."""

import asyncio

from cluster import NODES, Cluster
from crowded import Crowded


class Failover(Crowded):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.cluster = await asyncio.to_thread(self.enterContext, Cluster())

    async def test_the_leader_is_killed_and_comes_back(self) -> None:
        tasks = await self.crowd(self.cluster.addrs)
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
        tasks = await self.crowd(self.cluster.addrs)
        await self.await_progress()
        for node in range(NODES):
            await asyncio.to_thread(self.cluster.stop, node)
            await self.await_progress()
            self.cluster.start(node)
            await asyncio.to_thread(self.cluster.leader)
            await self.await_progress()
        await self.stop_and_check(tasks)
        self.assertEqual(self.failures, [], "a call failed during a graceful stop")
