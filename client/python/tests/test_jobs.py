"""Pools and holder IDs with a real server. test_job_protocol.py has what a real one does only by chance."""

import asyncio
import pickle
import time
from unittest import mock

from support import PATIENCE, ServerCase, in_thread, until

import ticketlock
from ticketlock import Client, HolderConflict, LockLost, LockTimeout, Superseded, current_lock, key_for, lock

HOUR = 3600


class JobCase(ServerCase):
    def pool(self, size: int) -> list[str]:
        """Return names that are not their own keys, in the order of those keys."""
        return [f"{self.key} {number:02}" for number in range(size)]

    def is_free(self, name: str) -> bool:
        return self.client.inspect(name).holders == 0

    def observed_client(self, observer: ticketlock._event.Observer) -> Client:
        return Client(self.server.addr, observer=observer)


class Pools(JobCase):
    def test_a_lock_has_only_the_names_that_it_got(self) -> None:
        first, second, third, fourth = names = self.pool(4)
        with lock(first, client=self.client), lock(*reversed(names), take=2, client=self.client) as held:
            self.assertEqual(held.names, (second, third))
            self.assertEqual(held.keys, (key_for(second), key_for(third)))
            self.assertIsNone(held.place)
            self.assertTrue(self.is_free(fourth))
            held.renew(HOUR)
        self.assertEqual(held.names, (second, third))
        self.assertTrue(all(map(self.is_free, names)))

    def test_a_lock_without_a_take_has_names_too(self) -> None:
        first, second = self.pool(2)
        with lock(second, first, second, client=self.client) as held:
            self.assertEqual(held.names, (first, second))

    def test_each_call_of_a_decorated_function_asks_for_the_whole_pool(self) -> None:
        names = self.pool(3)

        @lock(*names, take=1, wait=0, client=self.client)
        def job(depth: int) -> list[str]:
            return [*current_lock().names, *(job(depth - 1) if depth else [])]

        self.assertEqual(job(2), names)
        self.assertRaisesRegex(LockTimeout, "any 1 of them", job, 3)

    def test_the_largest_pool_with_the_longest_keys(self) -> None:
        names = [f"{self.key} {number:02}".ljust(200, "x") for number in range(64)]

        async def take_all() -> list[str]:
            locks = [await self.client.acquire_async(*names, take=16, note="n" * 120) for _ in range(4)]
            self.assertIsNone(await self.client.try_acquire_async(*names, take=1))
            for held in locks:
                await held.release_async()
            return [name for held in locks for name in held.names]

        self.assertEqual(asyncio.run(take_all()), names)

    def test_a_detached_lock_is_released_by_the_names_that_it_got(self) -> None:
        names = self.pool(2)
        with lock(names[0], client=self.client):
            held = self.client.acquire(*names, take=1)
        self.client.release(held.names, held.detach())
        self.assertTrue(self.is_free(names[1]))

    def test_bad_arguments(self) -> None:
        for size, options, message in (
            (2, {"take": 0}, "from 1 to 16"),
            (20, {"take": 17}, "from 1 to 16"),
            (2, {"take": "1"}, "must be an integer"),
            (2, {"take": True}, "must be an integer"),
            (2, {"take": 3}, "which is 2"),
            (2, {"take": 1, "limit": 2}, "cannot be combined"),
            (2, {"take": 2, "shared": True}, "cannot be combined"),
            (65, {"take": 1}, "a pool must have 1 to 64 keys"),
            (17, {}, "a lock must have 1 to 16 keys, not 17; for more, see docs/FENCING.md#lock-more-than-16-keys"),
        ):
            with self.subTest(options):
                names = self.pool(size)
                self.assertRaisesRegex(ValueError, message, lock, *names, **options)
                self.assertRaisesRegex(ValueError, message, self.client.acquire_as, "j", *names, lease=1, **options)
        self.assertRaisesRegex(ValueError, "which is 1", lock, "a", "a", take=2)


class HolderIDs(JobCase):
    def test_another_client_enters_again_renews_and_releases(self) -> None:
        other = Client(self.server.addr)
        first = self.client.acquire_as("pull request 12", self.key, lease=HOUR)
        self.assertEqual((first.names, first.place, first.entered_again), ((self.key,), None, False))
        self.assertEqual(self.client.inspect(self.key).holder.note, "pull request 12")
        self.assertRaises(LockTimeout, other.acquire_as, "another", self.key, lease=HOUR, wait=0)

        second = other.acquire_as("pull request 12", self.key, lease=1, wait=0)
        self.assertTrue(second.entered_again and second.token > first.token)
        self.assertTrue(HOUR - PATIENCE < second.remaining < HOUR, "it has the later of the two deadlines")

        renewed = other.renew_as("pull request 12", self.key, lease=2 * HOUR)
        self.assertEqual((renewed.token, renewed.entered_again), (second.token, False))
        self.assertGreater(renewed.remaining, HOUR)

        self.assertIs(other.release_as("another", self.key), False)
        self.assertIs(other.release_as("pull request 12", self.key), True)
        self.assertTrue(self.is_free(self.key))
        self.assertRaisesRegex(LockLost, "holds none", other.renew_as, "pull request 12", self.key, lease=HOUR)

    def test_a_pool_with_asyncio(self) -> None:
        names = self.pool(20)

        async def main() -> None:
            await self.client.acquire_as_async("repair", names[0], lease=HOUR)
            receipt = await self.client.acquire_as_async("job", *names, take=2, lease=HOUR)
            self.assertEqual(receipt.names, (names[1], names[2]))
            renewed = await self.client.renew_as_async("job", names[2], lease=HOUR)
            self.assertEqual(renewed.names, (key_for(names[1]), names[2]), "a key that was not named is its own name")
            self.assertTrue(await self.client.release_as_async("job", *names))

        asyncio.run(main())
        self.assertEqual([self.is_free(name) for name in names[:3]], [False, True, True])

    def test_a_receipt_is_a_value_that_leaves_nothing_in_the_client(self) -> None:
        client = Client(self.server.addr)
        client.acquire_as("first", self.key, lease=HOUR, limit=2)
        receipt = client.acquire_as("second", self.key, lease=HOUR, limit=2)
        self.assertEqual(receipt.place, 1)
        self.assertEqual(pickle.loads(pickle.dumps(receipt)), receipt)
        router = client._router()
        until(lambda: not router.calls)
        self.assertFalse(router.active or any(connection.grants for connection in router.connections))

    def test_a_later_call_or_a_release_supersedes_a_waiter(self) -> None:
        def wait() -> ticketlock.Receipt:
            return self.client.acquire_as("job", self.key, lease=HOUR)

        with self.lock():
            first = in_thread(wait)
            until(self.waiters)
            second = in_thread(wait)
            self.assertRaises(Superseded, first.result, PATIENCE)
            self.assertFalse(self.client.release_as("job", self.key))
            self.assertRaises(Superseded, second.result, PATIENCE)
        self.assertTrue(self.is_free(self.key))

    def test_a_conflict_changes_nothing(self) -> None:
        names = self.pool(2)
        for name in names:
            self.client.acquire_as("job", name, lease=HOUR)
        self.assertRaises(HolderConflict, self.client.acquire_as, "job", names[0], lease=HOUR, limit=2)
        self.assertRaises(HolderConflict, self.client.renew_as, "job", *names, lease=HOUR)
        self.assertRaises(HolderConflict, self.client.release_as, "job", *names)
        self.assertFalse(any(map(self.is_free, names)))

    def test_a_cancelled_task_has_left_the_queue(self) -> None:
        async def main() -> None:
            task = asyncio.create_task(self.client.acquire_as_async("job", self.key, lease=HOUR))
            await asyncio.to_thread(until, self.waiters)
            task.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await task

        with self.lock(), mock.patch("ticketlock._holder_calls.HURRIED_EXIT_TIME", PATIENCE):
            asyncio.run(main())
            self.assertEqual(self.waiters(), 0)

    def test_an_interrupted_call_is_undone_unless_another_relies_on_its_lock(self) -> None:
        def interrupt(_: object) -> None:
            raise KeyboardInterrupt

        def renew_and_interrupt(event: object) -> None:
            self.client.renew_as("job", self.key, lease=HOUR)
            interrupt(event)

        self.enterContext(mock.patch("ticketlock._holder_calls.HURRIED_EXIT_TIME", PATIENCE))
        for observer, is_free in (interrupt, True), (renew_and_interrupt, False):
            client = self.observed_client(observer)
            self.assertRaises(KeyboardInterrupt, client.acquire_as, "job", self.key, lease=HOUR)
            self.assertEqual(self.is_free(self.key), is_free)

    def test_a_slow_observer_leaves_no_receipt_that_is_over(self) -> None:
        client = self.observed_client(lambda _: time.sleep(0.06))
        self.assertRaises(LockLost, client.acquire_as, "job", self.key, lease=0.05)

    def test_the_observer_gets_the_granted_keys_and_no_end_of_a_receipt(self) -> None:
        events = []
        client = self.observed_client(events.append)
        names = self.pool(2)
        first, second = map(key_for, names)
        client.acquire_as("job", *names, take=1, lease=HOUR)
        client.acquire(*names, take=1).release()
        self.assertRaises(LockTimeout, client.acquire_as, "other", *names, take=2, lease=HOUR, wait=0)
        client.release_as("job", *names)
        self.assertEqual(
            [(event.outcome, event.keys) for event in events],
            [("acquired", (first,)), ("acquired", (second,)), ("released", (second,)), ("held", (first, second))],
        )

    def test_bad_arguments_take_nothing(self) -> None:
        client = self.client
        for call, options in (
            (client.acquire_as, {"lease": 1}),
            (client.renew_as, {"lease": 1}),
            (client.release_as, {}),
        ):
            self.assertRaisesRegex(ValueError, "holder ID is empty", call, "", self.key, **options)
            self.assertRaisesRegex(TypeError, "holder ID must be a str", call, None, self.key, **options)
            self.assertRaisesRegex(ValueError, "holder ID must have at most", call, "j" * 65537, self.key, **options)
            self.assertRaisesRegex(ValueError, "keys, not 0", call, self.key, **options)
        for call in client.acquire_as, client.renew_as:
            self.assertRaisesRegex(TypeError, "lease", call, "job", self.key)
            self.assertRaisesRegex(TypeError, "lease", call, "job", self.key, lease=None)
        for option in "renew", "at_least", "stop_before":
            self.assertRaisesRegex(TypeError, option, client.acquire_as, "job", self.key, lease=HOUR, **{option: 1})
        for call in lock, client.acquire, client.try_acquire:
            self.assertRaisesRegex(TypeError, "holder_id", call, self.key, holder_id="job")
        self.assertTrue(self.is_free(self.key))
