"""A change of leader needs no handshake, on a simulated cluster."""

import contextlib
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
        self.world.set_all(leader=None)
        self.world.kill(A)

    def ops_on(self, link):
        return [frame.op for frame in self.world.frames if frame.link is link]


class WhichAreKept(SparesCase):
    def test_the_former_current_connection_is_not_probed_and_prevents_no_spare(self):
        self.hold(lease=1000)
        former, spare = self.world.links
        self.world.elect(spare.ip)
        former.member.leader, former.member.answer_time = A, 1  # so the former leader answers, but late
        self.wait(0.3)
        self.assertHeld(self.ask("other", lease=1000))
        former.member.leader = spare.ip
        self.wait(66)
        self.assertEqual(sorted(link.ip for link in self.world.open_links()), [A, B, C])
        self.assertEqual((former.is_open, self.ops_on(former)), (True, ["X", "probe"]))


class Election(SparesCase):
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

    def test_a_spare_that_has_carried_an_acquire_is_closed_by_a_refusal(self):
        self.hold_with_spares()
        self.lose_the_leader()
        self.ask("other")
        self.wait(0.5)
        self.spares[C].say(f"L{C}:1\n".encode())
        self.wait(0.01)
        self.assertIn("X", self.ops_on(self.spares[C]))
        self.assertEqual((self.spares[B].is_open, self.spares[C].is_open), (True, False))

    def test_a_balancer_is_dialled_anew_although_each_of_its_addresses_has_a_spare(self):
        for ips in [A], [A, B, C]:
            with self.subTest(ips=ips):
                self.setUp()
                self.world.hosts["balancer.test"] = ips
                self.world.set_all(leader=None, handshake_time=1)
                self.router = self.new_router("balancer.test:1")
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
    def slow_network(self, round_trip: int) -> Iterator[None]:
        self.world.set_all(name="unknown.test:1", relays="refused", handshake_time=2.5 * round_trip / 1000)
        with mock.patch("simulated.TRIP", round_trip / 1000):
            yield

    def test_a_lane_does_not_keep_the_search_from_the_leader(self) -> None:
        """Each redirect has the lanes probed, and each of those probes is late."""

        def dials(round_trip: int, has_lane: bool) -> int:
            self.setUp()
            self.hold_with_spares()
            self.hold("lane", lease=900, blocking=has_lane)
            for link in self.world.links[:3]:
                link.silent = True
            began = self.world.time
            with self.slow_network(round_trip):
                caller = self.ask("other")
                while not caller.token:
                    self.assertLess(self.world.time, began + 60)
                    self.wait(0.1)
            return len(self.dials_since(began))

        # At a single round trip, a dial more or less depends on whether it falls due just before the answer.
        with_lane, without = ([dials(each, has_lane) for each in self.round_trips] for has_lane in (True, False))
        self.assertLessEqual(max(with_lane), max(without))
