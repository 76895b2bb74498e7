"""One name stands for all members of a simulated cluster."""

from simulated import A, B, C, SimulatedCase


class OneName(SimulatedCase):
    addresses = "locks.test:1"

    def setUp(self):
        super().setUp()
        self.world.hosts = {"locks.test": [A, B], "all.test": [A, B], "a.test": [A], "b.test": [B]}

    def test_a_member_that_is_added_to_the_name_is_found(self):
        self.world.hosts["locks.test"] = [A]
        self.queue_up()
        self.world.hosts["locks.test"] = [A, B]
        self.wait(59)
        self.assertEqual(len(self.world.lookups), 1)
        self.wait(3)
        self.assertTrue(self.world.open_links(B))

    def test_a_member_that_replaces_another_is_found(self):
        self.world.kill(B)
        self.queue_up()
        self.world.hosts["locks.test"] = [A, C]
        self.wait(67)
        self.assertTrue(self.world.open_links(C))

    def test_the_name_is_looked_up_once_a_minute_for_further_members(self):
        self.queue_up()
        self.wait(630)
        self.assertEqual(len(self.world.lookups), 11)

    def test_a_lookup_that_hangs_holds_nothing_up(self):
        hold = self.hold()
        self.world.lookup_time = 1000
        for _ in range(25):
            self.wait(1)
            self.world.cut()
            self.wait(0.06)
            self.assertGreater(hold.remaining(), 29.8)
        self.assertEqual(len(self.world.lookups), 2)

    def test_a_lookup_that_gets_no_thread_is_repeated(self):
        self.world.has_threads = False
        hold = self.ask()
        self.wait(3)
        self.assertLessEqual(len(self.world.lookups), 4)
        self.world.has_threads = True
        self.wait(2)
        self.assertHeld(hold)

    def test_clients_share_a_lookup(self):
        self.world.lookup_time, holds = 5, []
        for key in "abc":
            self.router = self.new_router(self.addresses)
            holds.append(self.ask(key))
        self.wait(5)
        self.assertEqual(len(self.world.lookups), 1)
        for hold in holds:
            self.assertHeld(hold)

    def test_a_slow_leader_that_is_announced_costs_no_position(self):
        for name in "a.test:1", "all.test:1", "unknown.test:1":
            with self.subTest(name):
                self.setUp()
                waiter = self.queue_up()
                self.world.members[A].answer_time = 1
                self.world.elect(A, name)
                self.wait(5)
                self.free_the_taken_key()
                self.wait(2)
                self.assertHeld(waiter)
                self.assertEqual(len(self.world.sent("X")), 1)

    def test_a_vanished_leader_is_left_whatever_its_successor_is_called(self):
        names = "b.test:1", "all.test:1", "locks.test:1", "a.test:2", "unknown.test:1", "a.test", f"{B}:1"
        for name, lookup_time in [*((name, 0) for name in names), ("b.test:1", 1000)]:
            with self.subTest(name, lookup_time=lookup_time):
                self.setUp()
                self.queue_up()
                self.world.members[A].silent, self.world.lookup_time = True, lookup_time
                self.world.elect(B, name)
                self.wait(0.3)
                self.assertEqual([frame.link for frame in self.world.sent("X")], self.world.links)

    def test_a_redirect_to_another_name_of_an_endpoint_is_followed(self):
        self.world.hosts["locks.test"] = [A, C, B]
        self.world.elect(B, "b.test:1")
        self.assertHeld(self.ask())
        self.assertEqual([link.ip for link in self.world.links], [A, B])

    def test_the_lookup_of_an_older_leader_does_not_hold_up_a_newer_one(self):
        self.world.hosts["older.test"] = [B]
        self.router = self.new_router(f"{A}:1,{B}:1,{C}:1")
        self.hold(lease=1000)
        self.wait(61)
        self.world.lookup_time = 0.04
        self.world.elect(B, "older.test:1")
        self.world.kill(A)
        self.wait(0.005)
        self.world.elect(C)
        self.wait(0.005)
        self.assertEqual([frame.link.ip for frame in self.world.sent("P")][-1:], [C])

    def test_a_leader_is_called_unlisted_only_if_no_address_of_the_name_is_it(self):
        for second_is_silent in True, False:
            self.setUp()
            self.world.members[B].silent = second_is_silent
            self.world.relay_refusal = b"it is Monday"
            self.world.elect(C, "c.test:1")
            hold = self.ask(wait=0)
            self.wait(7)
            self.assertEqual("not among" in str(hold.error), not second_is_silent, hold.error)
