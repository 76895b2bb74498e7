"""A change of leader needs no handshake, on a simulated cluster."""

import contextlib
import itertools
from collections.abc import Iterator
from unittest import mock

from simulated import A, B, C, SimulatedCase


class SparesCase(SimulatedCase):
    def hold_with_spares(self):
        hold = self.hold(lease=900)
        self.wait(61)
        self.assertEqual(sorted(link.ip for link in self.world.links), [A, B, C])
        self.spares = {link.ip: link for link in self.world.links[1:]}
        return hold

    def lose_the_leader(self):
        self.world.leader, self.world.relay_refusal = None, b"the follower does not reach the leader either"
        self.world.kill(A)

    def ops_on(self, link):
        return [frame.op for frame in self.world.frames if frame.link is link]


class WhichAreKept(SparesCase):
    def test_each_member_gets_one_and_the_further_one_comes_late(self):
        self.hold_with_spares()
        _, first, further = self.world.links
        self.assertTrue(5 <= further.dialled_at - first.dialled_at <= 60.1)
        self.wait(300)
        self.assertEqual(self.world.open_links(), self.world.links)
        self.assertEqual((self.ops_on(first), self.ops_on(further)), (["probe"], []))

    def test_a_short_lived_client_does_not_pay(self):
        self.ask().stop()
        self.wait(0.05)
        self.assertEqual(len(self.world.links), 1)
        self.wait(4.9)
        self.assertEqual((len(self.world.links), self.world.sent("probe")), (2, []))

    def test_the_only_spare_is_replaced_soon_and_another_slowly(self):
        for lost, least, most in ((B,), 5, 60.1), ((B, C), 1, 5.1):
            self.setUp()
            self.hold_with_spares()
            began = self.world.time
            for ip in lost:
                self.world.cut(ip)
            self.wait(66)
            self.assertTrue(least <= self.dials_since(began)[0].dialled_at - began <= most)
            self.assertEqual(sorted(link.ip for link in self.world.open_links()), [A, B, C])

    def test_the_former_current_connection_is_not_probed_and_prevents_no_spare(self):
        self.hold(lease=1000)
        former, spare = self.world.links
        self.world.is_balanced, self.world.members[A].answer_time = True, 1  # so the former leader answers, but late
        self.world.elect(spare.ip)
        self.wait(0.3)
        self.assertHeld(self.ask("other", lease=1000))
        self.world.is_balanced = False
        self.wait(66)
        self.assertEqual(sorted(link.ip for link in self.world.open_links()), [A, B, C])
        self.assertEqual((former.is_open, self.ops_on(former)), (True, ["X", "probe"]))

    def test_a_balancer_with_several_addresses_gets_one_spare(self):
        self.world.is_balanced = True
        self.hold()
        self.wait(300)
        self.assertEqual((len(self.world.links), len(self.world.sent("probe"))), (2, 1))

    def test_one_address_gets_no_spare_and_no_probe(self):
        self.router = self.new_router(f"{A}:1")
        hold = self.hold()
        self.world.leader = None
        self.wait(12)
        self.world.leader = A
        self.wait(100)
        self.assertHeld(hold)
        self.assertEqual((len(self.world.open_links()), self.world.sent("probe")), (1, []))


class Election(SparesCase):
    def test_a_holder_and_a_caller_keep_the_spares_whoever_wins(self):
        for successor in B, C:
            for old_leader_is_named in False, True:
                with self.subTest(successor=successor, old_leader_is_named=old_leader_is_named):
                    self.setUp()
                    hold = self.hold_with_spares()
                    self.lose_the_leader()
                    self.world.leader = A if old_leader_is_named else None
                    caller = self.ask("other")
                    self.wait(4)
                    for link in self.spares.values():
                        self.assertEqual(set(self.ops_on(link)), {"probe", "Y"} if old_leader_is_named else {"probe"})
                    self.world.elect(successor)
                    self.wait(0.02)
                    self.assertHeld(caller)
                    self.assertGreater(hold.remaining(), 89)
                    self.assertEqual([link for link in self.world.links if link.ip != A], self.world.open_links())
                    self.assertEqual(len(self.world.open_links()), 2)

    def test_the_spares_outlast_the_leader_between_two_calls_until_the_client_is_idle(self):
        def call():
            hold = self.ask()
            self.assertHeld(hold)
            hold.stop()

        changes = {"it dies": self.lose_the_leader, "it hands over": lambda: self.world.elect(B)}
        for event, calls_again in itertools.product(changes, (True, False)):
            with self.subTest(event=event, calls_again=calls_again):
                self.setUp()
                self.hold_with_spares().stop()
                for _ in range(8):
                    call()
                    self.wait(5)
                changes[event]()
                self.wait(14)
                self.assertEqual(self.world.open_links(), list(self.spares.values()))
                if calls_again:
                    self.world.elect(B)
                    call()
                    self.assertIs(self.world.sent("X")[-1].link, self.spares[B])
                else:
                    self.wait(3)
                    self.assertEqual((self.world.open_links(), self.keeper.ticking), ([], set()))

    def test_an_announced_leader_gets_the_requests_without_a_probe(self):
        self.hold_with_spares()
        before = self.ops_on(self.spares[C])
        self.lose_the_leader()
        self.wait(0.1)
        self.world.elect(C)
        self.wait(0.02)
        self.assertEqual(self.ops_on(self.spares[C]), [*before, "P"])

    def test_a_thread_dials_no_lane_to_the_new_leader_at_first(self):
        self.hold_with_spares()
        self.lose_the_leader()
        self.world.elect(C)
        self.wait(0.1)
        for key, lanes, pause in ("a", 0, 5), ("b", 1, 0):
            self.hold(key, blocking=True)
            self.assertEqual(len(self.world.open_links(C)), 1 + lanes)
            self.wait(pause)

    def test_a_probe_finds_a_leader_that_is_not_announced_or_has_an_unknown_name(self):
        for name in None, "unknown.test:1":
            self.setUp()
            self.hold_with_spares()
            self.lose_the_leader()
            self.world.leader, self.world.leader_name = C, name
            caller = self.ask("other")
            self.wait(0.2)
            self.assertHeld(caller)
            self.assertIs(self.world.sent("X")[-1].link, self.spares[C])

    def test_a_caller_learns_that_there_is_no_leader(self):
        self.hold_with_spares()
        self.lose_the_leader()
        caller = self.ask("other", wait=0)
        self.wait(6)
        self.assertIn(f"{B}:1: no leader", str(caller.error))

    def test_a_silent_spare_is_like_a_slow_dial(self):
        self.hold_with_spares()
        self.lose_the_leader()
        self.world.leader, self.spares[B].silent = B, True
        before, began = self.ops_on(self.spares[B]), self.world.time
        caller = self.ask("other")
        self.wait(4)
        self.assertHeld(caller)
        (beside,) = (link for link in self.dials_since(began) if link.ip == B)
        self.assertGreaterEqual(beside.dialled_at, began + 2)
        self.assertEqual((self.ops_on(self.spares[B]), self.spares[B].is_open), ([*before, "probe"], True))

    def test_a_spare_that_has_carried_an_acquire_is_closed_by_a_refusal(self):
        self.hold_with_spares()
        self.lose_the_leader()
        self.ask("other")
        self.wait(0.5)
        self.spares[C].say(f"L{C}:1\n".encode())
        self.wait(0.01)
        self.assertIn("X", self.ops_on(self.spares[C]))
        self.assertEqual((self.spares[B].is_open, self.spares[C].is_open), (True, False))

    def test_spares_that_keep_naming_a_stranger_are_dialled_anew(self):
        self.hold_with_spares()
        self.lose_the_leader()
        self.world.leader, self.world.leader_name = A, "198.51.100.1:1"
        self.ask("other")
        self.wait(1.9)
        self.assertTrue(all(link.is_open for link in self.spares.values()))
        self.wait(1.2)
        self.assertFalse(any(link.is_open for link in self.spares.values()))

    def test_a_balancer_is_dialled_anew_although_each_of_its_addresses_has_a_spare(self):
        for ips in [A], [A, B, C]:
            with self.subTest(ips=ips):
                self.setUp()
                self.world.hosts["balancer.test"], self.world.leader = ips, None
                self.router = self.new_router("balancer.test:1")
                for member in self.world.members.values():
                    member.handshake_time = 1
                impatient = self.ask()
                self.wait(0.7)
                impatient.stop()  # so the dials open when nobody needs them
                self.wait(1)
                self.assertEqual([link.ip for link in self.world.open_links()], ips)
                began = self.world.time
                self.ask()
                self.wait(0.5)
                self.assertTrue(self.dials_since(began))


class LongRoundTrips(SparesCase):
    """The members name the leader by an address that the client does not know, so it has to try each."""

    round_trips = range(200, 1001, 50)  # in milliseconds

    @contextlib.contextmanager
    def slow_network(self, round_trip: int, trips_per_dial: float) -> Iterator[None]:
        self.world.leader_name, self.world.relay_refusal = "unknown.test:1", b"a relay would end the search"
        for member in self.world.members.values():
            member.handshake_time = (trips_per_dial - 1) * round_trip / 1000
        with mock.patch("simulated.TRIP", round_trip / 1000):
            yield

    def test_a_dial_to_a_follower_does_not_outrun_the_probe_of_the_leader_again_and_again(self) -> None:
        for round_trip, successor in itertools.product(self.round_trips, (B, C)):
            with self.subTest(round_trip=round_trip, successor=successor):
                self.setUp()
                self.hold_with_spares()
                with self.slow_network(round_trip, trips_per_dial=1.5):
                    self.world.elect(successor, self.world.leader_name)
                    self.wait(round_trip / 1000 - 0.05)
                    self.world.cut(A)
                    caller = self.ask("other")
                    self.wait(8)
                self.assertHeld(caller)

    def test_a_lane_does_not_keep_the_search_from_the_leader(self) -> None:
        """Each redirect has the lanes probed, and each of those probes is late."""

        def dials(round_trip: int, has_lane: bool) -> int:
            self.setUp()
            self.hold_with_spares()
            self.hold("lane", lease=900, blocking=has_lane)
            for link in self.world.links[:3]:
                link.silent = True
            began = self.world.time
            with self.slow_network(round_trip, trips_per_dial=3.5):
                caller = self.ask("other")
                while not caller.token:
                    self.assertLess(self.world.time, began + 60)
                    self.wait(0.1)
            return len(self.dials_since(began))

        # At a single round trip, a dial more or less depends on whether it falls due just before the answer.
        with_lane, without = ([dials(each, has_lane) for each in self.round_trips] for has_lane in (True, False))
        self.assertLessEqual(max(with_lane), max(without))
