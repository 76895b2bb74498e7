"""A client that does not reach the leader is served through a follower, on a simulated cluster."""

import itertools

from simulated import BALANCER, A, B, C, SimulatedCase, copy

timers = copy._timers
ALL_CONNECTED = 61  # by then each member has a spare
REPAIR_TIME = timers.DIAL_LIMIT + timers.FURTHER_SPARE_DELAY_MAX + 3


class RelayCase(SimulatedCase):
    def setUp(self, *ips):
        super().setUp()
        self.world.offers_relays = True
        if ips:
            self.router = self.new_router([f"{ip}:1" for ip in ips])

    def set_cut(self, ip, is_cut):
        """Drop the packets between the client and a member."""
        self.world.members[ip].silent = self.world.members[ip].unreachable = is_cut

    def relays(self):
        return [link for link in self.world.open_links() if link.relayed_to]

    def hold_within(self, seconds, key="k", **options):
        hold = self.ask(key, wait=0, **options)
        self.wait(seconds)
        self.assertHeld(hold)
        return hold

    def try_free_key(self, seconds=0, **options):
        """Return the link that has carried the acquire."""
        self.hold_within(seconds, "free", **options).stop()
        self.wait(0.01)
        return self.world.sent("X")[-1].link

    def failure(self):
        hold = self.ask(wait=0)
        self.wait(7)
        self.assertIsInstance(hold.error, copy._errors.Unavailable)
        return str(hold.error)


class Asking(RelayCase):
    def test_one_address_of_a_follower_serves_while_the_leader_moves(self):
        self.setUp(B)
        began = self.world.time
        hold = self.hold_within(1.4)
        (asked,) = self.world.sent("Y")
        self.assertGreaterEqual(asked.time, began + timers.RELAY_AFTER)
        self.assertEqual(asked.header, b"\0")
        for leader in C, A, B, C:
            self.world.elect(leader)
            self.wait(60)
            self.assertHeld(hold)
            self.assertEqual(len(self.relays()), leader != B)
        self.assertEqual(self.world.sent("Y")[-1].header, b"\1", "a holder asks for the reserve")

    def test_a_holder_that_is_cut_from_the_leader_is_relayed_until_the_repair(self):
        for age in 1, ALL_CONNECTED:
            with self.subTest(age=age):
                self.setUp()
                hold = self.hold()
                self.wait(age)
                self.set_cut(A, True)
                self.wait(300)
                self.assertEqual([self.try_free_key()], self.relays())
                self.set_cut(A, False)
                self.wait(REPAIR_TIME)
                self.assertEqual((self.try_free_key().ip, self.relays()), (A, []))
                self.assertHeld(hold)

    def test_a_short_lease_does_not_wait_for_a_keep_alive_on_the_spares(self):
        for phase in range(10):
            with self.subTest(phase=phase):
                self.setUp()
                hold = self.hold(lease=6)
                self.wait(ALL_CONNECTED + phase)
                self.set_cut(A, True)
                self.wait(12)
                self.assertHeld(hold)

    def test_a_caller_that_is_cut_from_the_leader_is_served_although_a_follower_is_frozen(self):
        for fault in "unreachable", "down":
            with self.subTest(fault):
                self.setUp()
                setattr(self.world.members[A], fault, True)
                self.world.members[B].silent = True
                self.try_free_key(1.9)

    def test_a_holder_that_knows_only_the_followers_keeps_its_lock_when_the_relaying_one_freezes(self):
        for age in 1, ALL_CONNECTED:
            with self.subTest(age=age):
                self.setUp(B, C)
                hold = self.hold_within(2, lease=15)
                self.wait(age)
                (relay,) = self.relays()
                relay.member.silent = True
                self.wait(60)
                self.assertHeld(hold)

    def test_a_leader_that_is_full_or_slow_gets_no_relayed_clients(self):
        faults = ("rejection", b"too_many_connections\n"), ("rejection", b"shutting_down\n"), ("silent", True)
        for fault, name in itertools.product(faults, (None, "198.51.100.1:1")):
            with self.subTest(fault=fault, name=name):
                self.setUp()
                self.world.leader_name = name
                setattr(self.world.members[A], *fault)
                self.failure()
                self.assertEqual(self.world.sent("Y"), [])

    def test_a_server_that_offers_no_relay_is_not_asked(self):
        self.setUp(B)
        self.world.offers_relays = False
        self.failure()
        self.assertEqual({frame.op for frame in self.world.frames}, {"X", "W"})

    def test_a_reply_that_was_not_asked_for_ends_the_connection(self):
        self.hold()
        self.world.links[0].say(f"Y{C}:1\n".encode())
        self.wait(0.01)
        self.assertFalse(self.world.links[0].is_open)

    def test_a_healthy_client_asks_for_no_relay_in_a_change_of_leader(self):
        self.hold()
        for leader in B, C, A:
            self.wait(ALL_CONNECTED)
            self.world.elect(leader)
            self.try_free_key(0.01)
        self.assertEqual(self.world.sent("Y"), [])

    def test_a_long_election_costs_no_handshake_and_leaves_no_relay(self):
        hold = self.hold()
        self.wait(ALL_CONNECTED)
        began, self.world.relay_refusal = self.world.time, b"the follower does not reach the leader either"
        self.world.kill(A)
        self.wait(4)
        self.world.relay_refusal = b""
        self.world.elect(C)
        self.wait(30)
        self.assertHeld(hold)
        self.assertTrue(self.world.sent("Y"))
        self.assertEqual(({link.ip for link in self.dials_since(began)}, self.relays()), ({A}, []))


class Errors(RelayCase):
    def test_the_error_says_once_why_a_relay_was_refused(self):
        for ips in (A, B, C), (B, C), (B,):
            with self.subTest(ips=ips):
                self.setUp(*ips)
                self.world.relay_refusal = b"it is Monday"
                self.set_cut(A, True)
                error = self.failure()
                self.assertEqual(error.count("a relay was refused: it is Monday"), 1, error)
                self.assertEqual(f"{A}:1: no response" in error, A in ips, error)

    def test_the_reason_outlasts_a_follower_that_closes_after_it(self):
        def refuse_and_close(link, key, refuse=self.world.relay):
            refuse(link, key)
            self.world.after(0.002, lambda: setattr(link, "hung_up", True))

        self.world.relay, self.world.relay_refusal = refuse_and_close, b"it is Monday"
        self.set_cut(A, True)
        self.assertIn("a relay was refused: it is Monday", self.failure())

    def test_a_leader_behind_a_balancer_refuses_the_secret_of_a_request_for_a_relay(self):
        self.setUp(BALANCER)
        self.world.picks, self.world.relay_refusal = [B], b"it is Monday"
        self.world.members[A].refuses_secret = True
        caller = self.ask()
        self.wait(1)
        self.world.picks = [A]
        self.wait(3)
        self.assertIsInstance(caller.error, copy._errors.AuthFailed)


class WhileRelayed(RelayCase):
    def test_a_thread_pays_for_no_redirect_and_gets_its_lane_back(self):
        for key in "abc":
            self.hold(key, blocking=True)
        self.set_cut(A, True)
        self.try_free_key(5.5, blocking=True)
        began = self.world.time
        for _ in range(20):
            self.assertEqual([self.try_free_key(blocking=True)], self.relays())
        self.assertEqual(sum(frame.time >= began for frame in self.world.sent("X")), 20)
        self.wait(60)
        began = self.world.time
        self.try_free_key(blocking=True)
        self.assertNotIn(self.relays()[0].ip, [link.ip for link in self.dials_since(began)])
        self.set_cut(A, False)
        self.wait(REPAIR_TIME)
        current = self.try_free_key(blocking=True)
        lane = self.try_free_key(blocking=True)
        self.assertEqual((current.ip, lane.ip), (A, A))
        self.assertIsNot(lane, current)

    def test_an_announcement_is_compared_with_the_leader_of_the_relay(self):
        for named, probes in (A, 0), (B, 1):
            with self.subTest(named=named):
                self.setUp(B)
                self.hold_within(1.4)
                self.relays()[0].say(f"L{named}:1\n".encode())
                self.wait(0.1)
                self.assertEqual(len(self.world.sent("probe")), probes)

    def test_a_relay_whose_probe_is_refused_is_closed(self):
        def lose_the_lead(link, _):
            link.relayed_to = A
            link.say(f"Y{A}:1\nEno_leader\n".encode())

        self.world.relay = lose_the_lead
        self.world.kill(A)
        self.ask()
        self.wait(3)
        self.assertTrue(self.world.sent("Y"))
        self.assertEqual(self.relays(), [])


class GoingBack(RelayCase):
    def test_a_relay_ends_if_a_spare_that_has_refused_a_probe_leads(self):
        self.hold()
        self.set_cut(A, True)
        self.wait(180)
        (relay,) = self.relays()
        self.world.leader = relay.relayed_to = B if relay.ip == C else C
        self.wait(timers.RELAY_CHECK_MAX + 1)
        self.assertEqual(self.relays(), [])

    def test_the_spares_are_probed_anew_as_soon_as_a_relay_is_current(self):
        def relay_to_a_new_leader(link, key, relay=self.world.relay):
            self.world.leader = B if link.ip == C else C
            relay(link, key)

        self.hold()
        self.wait(ALL_CONNECTED)
        self.world.relay_refusal = b"not yet"
        self.world.kill(A)
        self.wait(4)
        self.world.relay, self.world.relay_refusal = relay_to_a_new_leader, b""
        self.wait(3.1)
        self.assertTrue(any(link.relayed_to for link in self.world.links))
        self.assertEqual((self.try_free_key().ip, self.relays()), (self.world.leader, []))

    def test_a_relay_ends_when_a_balancer_picks_the_leader(self):
        self.setUp(BALANCER)
        self.world.picks = [B]
        hold = self.hold_within(1.4)
        self.wait(10 * timers.RELAY_CHECK_MAX)
        self.assertEqual(len(self.relays()), 1)
        self.assertLessEqual(len(self.world.open_links()), 2)
        self.world.picks = [C, A]
        self.wait(2 * timers.RELAY_CHECK_MAX + 2)
        self.assertEqual(self.relays(), [])
        self.assertHeld(hold)

    def test_a_waiter_keeps_its_relay_when_the_client_finds_the_leader(self):
        self.set_cut(A, True)
        waiter = self.queue_up()
        self.wait(60)
        self.set_cut(A, False)
        self.wait(300)
        self.assertEqual((self.try_free_key().ip, len(self.relays())), (A, 1))
        waiter.stop()
        self.wait(1.1)
        self.assertEqual(self.relays(), [])
