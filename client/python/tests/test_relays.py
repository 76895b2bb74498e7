"""A client that does not reach the leader is served through a follower, on a simulated cluster."""

import math

from simulated import A, B, C, SimulatedCase, copy

timers = copy._timers
ALL_CONNECTED = 61  # by then each member has a spare
REPAIR_TIME = timers.DIAL_LIMIT + timers.FURTHER_SPARE_DELAY_MAX + 3


class RelayCase(SimulatedCase):
    def setUp(self, *ips):
        super().setUp()
        if ips:
            self.router = self.new_router([f"{ip}:1" for ip in ips])

    def set_cut(self, ip, is_cut):
        """Drop the packets between the client and a member."""
        self.world.members[ip].silent, self.world.members[ip].connect_time = is_cut, math.inf if is_cut else 0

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

    def delay_of_renewal(self, hold, trouble):
        """Return how long after it was late the first renewal in the trouble is repeated."""
        self.wait(ALL_CONNECTED + 4)
        trouble()
        self.world.frames.clear()
        self.wait(15)
        self.assertHeld(hold)
        late = self.world.sent("P")[0]
        relayed = next(frame for frame in self.world.sent("P") if frame.link.relayed_to and frame is not late)
        return relayed.time - late.time - timers.ANSWER_TIME

    def failure(self):
        hold = self.ask(wait=0)
        self.wait(7)
        self.assertIsInstance(hold.error, copy._errors.Unavailable)
        return str(hold.error)


class Asking(RelayCase):
    def test_a_connection_that_has_carried_requests_is_not_asked(self):
        self.setUp(B, A)
        self.set_cut(A, True)
        self.world.set_all(leader=B)
        hold = self.hold()
        self.world.members[B].answer_time = 12  # late renewals leave several connections behind
        self.wait(21)
        self.world.members[B].answer_time = 0
        self.wait(15)
        used = {frame.link for frame in self.world.sent("P") if frame.link.is_open}
        self.assertGreaterEqual(len(used), 3)
        self.world.sent("P")[-1].link.silent = True
        self.world.set_all(leader=A)
        self.wait(30)
        self.assertHeld(hold)
        self.assertEqual([frame.link in used for frame in self.world.sent("Y")], [False])

    def test_a_reply_that_was_not_asked_for_ends_the_connection(self):
        self.hold()
        self.world.links[0].say(f"Y{C}:1\n".encode())
        self.wait(0.01)
        self.assertFalse(self.world.links[0].is_open)

    def test_a_second_reply_to_one_request_ends_the_connection(self):
        for relays in "granted", "refused":
            with self.subTest(relays):
                self.setUp()
                self.world.set_all(relays=relays)
                self.set_cut(A, True)
                self.ask()
                self.wait(1.5)
                asked = self.world.sent("Y")[-1].link
                self.assertTrue(asked.is_open)
                asked.say(f"Y{C}:1\n".encode())
                self.wait(0.002)
                self.assertFalse(asked.is_open)


class Errors(RelayCase):
    def test_the_error_says_once_why_a_relay_was_refused(self):
        for ips in (A, B, C), (B, C), (B,):
            with self.subTest(ips=ips):
                self.setUp(*ips)
                self.world.set_all(relays="refused")
                self.set_cut(A, True)
                error = self.failure()
                self.assertEqual(error.count("a relay was refused: it is Monday"), 1, error)
                self.assertEqual(f"{A}:1: no response" in error, A in ips, error)

    def test_the_reason_outlasts_a_follower_that_closes_after_it(self):
        def refuse_and_close(link, *request, refuse=self.world.relay):
            refuse(link, *request)
            self.world.after(0.002, link.hang_up)

        self.world.relay = refuse_and_close
        self.world.set_all(relays="refused")
        self.set_cut(A, True)
        self.assertIn("a relay was refused: it is Monday", self.failure())

    def test_a_leader_behind_a_balancer_refuses_the_secret_of_a_request_for_a_relay(self):
        self.setUp(C)
        self.world.members[C].route, self.world.members[B].relays = [B], "refused"
        self.world.members[A].refuses_secret = True
        caller = self.ask()
        self.wait(1)
        self.world.members[C].route = [A]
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

    def test_no_pause_follows_the_first_try_to_replace_a_relay(self):
        self.setUp(B, C)
        hold = self.hold_within(2)

        def leave_only_a_new_dial_to_the_same_follower():
            (relay,) = self.relays()
            relay.silent = True
            self.world.kill(B if relay.ip == C else C)

        self.assertLess(self.delay_of_renewal(hold, leave_only_a_new_dial_to_the_same_follower), 0.02)

    def test_a_silent_relay_to_a_former_leader_is_not_replaced(self):
        self.set_cut(A, True)
        self.queue_up()
        self.wait(2 * ALL_CONNECTED)
        (relay,) = self.relays()
        successor = B if relay.ip == C else C
        self.set_cut(relay.ip, True)
        self.world.frames.clear()
        self.world.set_all(leader=successor)
        self.world.open_links(successor)[0].say(f"L{successor}:1\n".encode())
        self.wait(timers.ANSWER_TIME_MIN + 0.02)
        self.assertEqual(([frame.link.ip for frame in self.world.sent("X")], self.world.sent("Y")), ([successor], []))

    def test_a_relay_whose_probe_is_refused_is_closed(self):
        def lose_the_lead(link, *_):
            link.relayed_to = A
            link.say(f"Y{A}:1\nEno_leader\n".encode())

        self.world.relay = lose_the_lead
        self.world.kill(A)
        self.ask()
        self.wait(3)
        self.assertTrue(self.world.sent("Y"))
        self.assertEqual(self.relays(), [])

    def test_the_spares_are_probed_anew_as_soon_as_a_relay_is_current(self):
        def relay_to_a_new_leader(link, *request, relay=self.world.relay):
            self.world.set_all(leader=B if link.ip == C else C)
            relay(link, *request)

        self.hold()
        self.wait(ALL_CONNECTED)
        self.world.kill(A)
        self.wait(4)
        self.world.relay = relay_to_a_new_leader
        self.wait(3.1)
        self.assertTrue(any(link.relayed_to for link in self.world.links))
        self.assertEqual((self.try_free_key().ip, self.relays()), (self.world.members[A].leader, []))
