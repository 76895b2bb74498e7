"""A client that does not reach the leader is served through a follower, on a simulated cluster."""

import itertools

from simulated import BALANCER, A, B, C, SimulatedCase, copy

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

    def test_a_leader_that_is_slow_and_distant_gets_no_relayed_clients(self):
        """The second dial to it takes a while to connect, which is no sign of a cut."""
        for round_trip in 0.3, 1:
            with self.subTest(round_trip=round_trip):
                self.setUp(B, A, C)
                for member in self.world.members.values():
                    member.connect_time = member.handshake_time = round_trip
                self.world.members[A].handshake_time += 8
                caller = self.ask()
                self.wait(15)
                self.assertHeld(caller)
                self.assertEqual(self.world.sent("Y"), [])

    def test_a_dial_that_was_slow_to_connect_delays_no_relay(self):
        """The first dial to the leader loses its SYNs, and connects just before a cut."""
        self.setUp(A, B)
        leader, follower = self.world.members[A], self.world.members[B]
        leader.connect_time, follower.down = 3, True
        caller = self.ask()
        self.set_cut(A, True)
        self.wait(leader.connect_time)
        follower.down = False
        self.wait(2 * timers.BACKOFF_MAX)
        self.assertHeld(caller)

    def test_a_leader_whose_handshakes_hang_is_reached_through_a_relay(self):
        """Its port drops large packets, such as a TLS hello. Or a cut has begun just after the first dial connected."""
        for is_cut_later, patience in (False, timers.DIAL_LIMIT), (True, timers.SECOND_DIAL_TIME):
            with self.subTest(is_cut_later=is_cut_later):
                self.setUp()
                self.world.members[A].silent = True
                caller = self.ask()
                self.world.members[A].unreachable = is_cut_later
                self.wait(patience + 2 * timers.BACKOFF_MAX)
                self.assertHeld(caller)

    def test_a_handshake_that_has_hung_is_forgotten_when_a_dial_ends_otherwise(self):
        for is_refused in False, True:
            with self.subTest(is_refused=is_refused):
                self.setUp()
                leader = self.world.members[A]
                leader.silent = True
                caller = self.ask()
                self.wait(timers.DIAL_LIMIT + 2 * timers.BACKOFF_MAX)
                caller.stop()
                self.wait(timers.IDLE_TIME + 2)
                leader.silent, leader.down = False, is_refused
                self.router._directory.last_leader = None
                self.try_free_key(2)
                self.wait(timers.IDLE_TIME + 2)
                leader.silent, leader.down = True, False
                self.world.frames.clear()
                self.failure()
                self.assertEqual(self.world.sent("Y"), [])

    def test_a_holder_gives_a_dial_to_a_leader_that_is_cut_only_a_short_head_start(self):
        self.assertLess(self.delay_of_renewal(self.hold(), lambda: self.set_cut(A, True)), timers.RELAY_AFTER + 0.02)

    def test_a_connection_that_has_carried_requests_is_not_asked(self):
        self.setUp(B, A)
        self.set_cut(A, True)
        self.world.leader = B
        hold = self.hold()
        self.world.members[B].answer_time = 12  # late renewals leave several connections behind
        self.wait(21)
        self.world.members[B].answer_time = 0
        self.wait(15)
        used = {frame.link for frame in self.world.sent("P") if frame.link.is_open}
        self.assertGreaterEqual(len(used), 3)
        self.world.sent("P")[-1].link.silent, self.world.leader = True, A
        self.wait(30)
        self.assertHeld(hold)
        self.assertEqual([frame.link in used for frame in self.world.sent("Y")], [False])

    def test_a_follower_that_opens_after_a_late_answer_is_asked_at_once(self):
        """A redirect would only name the leader that has fallen silent, and cost a short lease a second round."""
        self.set_cut(B, True)
        self.set_cut(C, True)
        hold = self.hold(lease=9)
        self.set_cut(A, True)
        self.wait(2 * timers.ANSWER_TIME + timers.RELAY_AFTER)  # the next renewal is due, and then late
        self.set_cut(C, False)
        self.wait(60)
        self.assertHeld(hold)
        self.assertEqual(next(frame.op for frame in self.world.frames if frame.link.ip == C), "Y")

    def test_a_stall_of_all_members_piles_up_no_requests_for_a_relay(self):
        self.hold(lease=300)
        self.world.stalled_until = self.world.time + 150
        waiter = self.ask("other", lease=300)
        self.wait(145)
        self.assertLessEqual(len(self.world.open_links()), 15)
        self.wait(20)
        self.assertHeld(waiter)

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

    def test_a_second_reply_to_one_request_ends_the_connection(self):
        for refusal in b"", b"it is Monday":
            with self.subTest(refusal=refusal):
                self.setUp()
                self.world.relay_refusal = refusal
                self.set_cut(A, True)
                self.ask()
                self.wait(1.5)
                asked = self.world.sent("Y")[-1].link
                self.assertTrue(asked.is_open)
                asked.say(f"Y{C}:1\n".encode())
                self.wait(0.002)
                self.assertFalse(asked.is_open)

    def test_a_healthy_client_asks_for_no_relay_in_a_change_of_leader(self):
        self.hold()
        for leader in B, C, A:
            self.wait(ALL_CONNECTED)
            self.world.elect(leader)
            self.try_free_key(0.01)
        self.assertEqual(self.world.sent("Y"), [])

    def test_a_balancer_is_dialled_anew_if_the_member_that_was_asked_knows_no_leader(self):
        """That member may be cut off for good, and the request for a relay has made its connection the only spare."""
        self.setUp(BALANCER)
        self.world.picks = [B]
        self.world.relay = lambda link, _: link.say(b"Eno_leader\n")
        caller = self.ask()
        self.wait(1.9)
        self.assertTrue(self.world.sent("Y"))
        self.world.picks = [A]
        self.wait(2)
        self.assertHeld(caller)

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

    def test_a_relay_that_falls_silent_is_replaced_at_once(self):
        for ips in (A, B, C), (A, C, B), (B, A, C), (B, C), (B,):
            with self.subTest(ips=ips):
                self.setUp(*ips)
                self.set_cut(A, True)
                hold = self.hold_within(2)

                def silence_the_relay(ips=ips):
                    (relay,) = self.relays()
                    relay.silent = True
                    self.set_cut(relay.ip, len(ips) > 1)

                self.assertLess(self.delay_of_renewal(hold, silence_the_relay), 0.02)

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
        self.world.leader = successor
        self.world.open_links(successor)[0].say(f"L{successor}:1\n".encode())
        self.wait(timers.ANSWER_TIME_MIN + 0.02)
        self.assertEqual(([frame.link.ip for frame in self.world.sent("X")], self.world.sent("Y")), ([successor], []))

    def test_a_waiter_leaves_a_vanished_relay_when_the_same_leader_is_elected_again(self):
        self.set_cut(A, True)
        self.queue_up()
        self.wait(2 * ALL_CONNECTED)
        (relay,) = self.relays()
        self.set_cut(relay.ip, True)
        self.world.elect(A)
        self.wait(timers.ANSWER_TIME + timers.ANSWER_TIME_AFTER_STALL + 0.02)
        self.assertNotIn(self.world.sent("X")[-1].link.ip, (A, relay.ip))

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
