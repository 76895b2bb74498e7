"""One name stands for all members of a simulated cluster."""

from simulated import A, B, C, SimulatedCase


class OneName(SimulatedCase):
    addresses = "locks.test:1"

    def setUp(self):
        super().setUp()
        self.world.hosts = {"locks.test": [A, B], "all.test": [A, B], "a.test": [A], "b.test": [B]}

    def test_the_name_is_looked_up_once_a_minute_for_further_members(self):
        self.queue_up()
        self.wait(630)
        self.assertEqual(len(self.world.lookups), 11)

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

    def test_a_vanished_leader_is_left_whatever_its_successor_is_called(self):
        names = "b.test:1", "all.test:1", "locks.test:1", "a.test:2", "unknown.test:1", "a.test", f"{B}:1"
        for name, lookup_time in [*((name, 0) for name in names), ("b.test:1", 1000)]:
            with self.subTest(name, lookup_time=lookup_time):
                self.setUp()
                self.queue_up()
                self.world.members[A].silent, self.world.lookup_time = True, lookup_time
                self.world.members[B].name = name
                self.world.elect(B)
                self.wait(0.3)
                self.assertEqual([frame.link for frame in self.world.sent("X")], self.world.links)

    def test_the_lookup_of_an_older_leader_does_not_hold_up_a_newer_one(self):
        self.world.hosts["older.test"] = [B]
        self.router = self.new_router(f"{A}:1,{B}:1,{C}:1")
        self.hold(lease=1000)
        self.wait(61)
        self.world.lookup_time = 0.04
        self.world.members[B].name = "older.test:1"
        self.world.elect(B)
        self.world.kill(A)
        self.wait(0.005)
        self.world.elect(C)
        self.wait(0.005)
        self.assertEqual([frame.link.ip for frame in self.world.sent("P")][-1:], [C])

    def test_a_leader_is_called_unlisted_only_if_no_address_of_the_name_is_it(self):
        for second_is_silent in True, False:
            self.setUp()
            self.world.members[B].silent = second_is_silent
            self.world.members[C].name = "c.test:1"
            self.world.set_all(leader=C, relays="refused")
            hold = self.ask(wait=0)
            self.wait(7)
            self.assertEqual("not among" in str(hold.error), not second_is_silent, hold.error)
