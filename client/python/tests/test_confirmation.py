"""A fixed lease that has waited, on a simulated cluster.

Unless a test says otherwise, a lease of 100 s is granted after a wait of 5 s. Times count from the grant.
"""

from simulated import A, B, C, SimulatedCase

LEASE, WAIT = 100, 5
DRIFT_ALLOWANCE = 0.2
UNCONFIRMED_END = LEASE - WAIT - DRIFT_ALLOWANCE


class Confirmations(SimulatedCase):
    def granted_after(self, seconds=WAIT, **options):
        self.world.holders[b"taken"] = b"rival's!", b""
        hold = self.ask("taken", **{"lease": LEASE, "renew": False, **options})
        self.wait(seconds)
        self.granted_at = self.world.time
        self.free_the_taken_key()
        self.assertHeld(hold)
        return hold

    def wait_until(self, time):
        self.wait(self.granted_at + time - self.world.time)

    def renewals(self):
        """Return when each was sent and for how long, in whole seconds."""
        sent = self.world.sent("P")
        return [(round(each.time - self.granted_at), round(int.from_bytes(each.header[8:]) / 1000)) for each in sent]

    def end_of(self, hold):
        return self.world.time + hold.remaining() - self.granted_at

    def assertWholeLease(self, hold):
        self.assertTrue(LEASE - DRIFT_ALLOWANCE <= self.end_of(hold) < LEASE, self.end_of(hold))

    def assertUnconfirmed(self, hold):
        self.assertAlmostEqual(self.end_of(hold), UNCONFIRMED_END, delta=0.1)

    def test_it_is_handed_over_at_once_and_confirmed_at_its_half(self):
        hold = self.granted_after()
        self.wait_until(49)
        self.assertUnconfirmed(hold)
        self.wait_until(99)
        self.assertWholeLease(hold)
        self.wait_until(100)
        self.assertTrue(hold.lost.is_set and hold.ran_out)
        self.assertEqual((self.renewals(), self.world.warnings), ([(50, 50)], []))

    def test_a_prompt_grant_and_a_slow_single_try_are_not_confirmed(self):
        self.granted_after(0.15)
        self.world.set_all(answer_time=1)
        tried = self.ask(wait=0, renew=False)
        self.wait(2)
        self.assertHeld(tried)
        self.wait_until(100)
        self.assertEqual(self.renewals(), [])

    def test_after_a_long_wait_it_is_renewed_first_and_only_then(self):
        hold = self.granted_after(11)
        self.assertWholeLease(hold)
        self.wait_until(100)
        self.assertEqual(self.renewals(), [(0, 100)])

    def test_an_outage_behind_a_long_wait_is_logged_and_costs_no_turn(self):
        waiter = self.queue_up()
        self.wait(11)
        self.world.sent("X")[0].link.deaf = True
        self.free_the_taken_key()
        self.world.kill(A, B, C)
        self.wait(10)
        self.assertIn("still trying", str(self.world.warnings))
        self.world.members[A].down = False
        self.wait(2)
        self.assertHeld(waiter)
        self.assertEqual((len(self.world.sent("X")), self.world.sent("W")), (1, []))

    def test_a_lock_that_renews_itself_needs_neither(self):
        self.granted_after(9, renew=True)
        self.assertEqual(self.renewals(), [])

    def test_the_deadline_moves_only_with_the_answer_and_counts_from_the_request(self):
        for name, answer_time in ("slow", 2), ("late, so that it has been repeated", 8):
            with self.subTest(name):
                self.setUp()
                hold = self.granted_after()
                self.world.set_all(answer_time=answer_time)
                self.wait_until(51)
                self.assertUnconfirmed(hold)
                self.wait_until(90)
                self.assertWholeLease(hold)

    def test_an_answer_after_the_deadline_revives_nothing(self):
        hold = self.granted_after()
        self.world.set_all(answer_time=46)
        self.wait_until(95)
        self.assertTrue(hold.lost.is_set and hold.ran_out)
        self.wait_until(97)
        self.assertEqual(hold.remaining(), 0)

    def test_a_retry_asks_for_less(self):
        hold = self.granted_after()
        self.world.set_all(answer_time=1000)
        self.wait_until(60)
        self.world.kill(A, B, C)
        self.wait_until(80)
        self.world.set_all(answer_time=0)
        self.world.members[A].down = False
        self.wait_until(90)
        self.assertWholeLease(hold)
        self.assertGreater(len(self.renewals()), 2)
        self.assertEqual({sent + lease for sent, lease in self.renewals()}, {100})

    def test_none_follows_the_end_of_the_handle(self):
        for end in "stop", "detach", "on_dropped":
            for name, time in ("before it is due", 10), ("while it waits for a server", 55):
                with self.subTest(name, end=end):
                    self.setUp()
                    hold = self.granted_after()
                    self.world.kill(A, B, C)
                    self.wait_until(time)
                    getattr(hold, end)()
                    self.wait(1)
                    self.world.members[A].down = False
                    self.wait_until(100)
                    self.assertEqual(self.renewals(), [])

    def test_an_observer_of_a_dropped_handle_causes_none(self):
        hold, ends = self.granted_after(), []
        hold.on_loss = lambda: ends.append(hold.ran_out)
        hold.on_dropped()
        self.wait_until(100)
        self.assertEqual((self.renewals(), ends), ([], [True]))

    def test_an_extension_replaces_it_only_if_it_reaches_further(self):
        for lease, renewals in (200, [(0, 200)]), (1, [(0, 1), (50, 50)]):
            with self.subTest(lease=lease):
                self.setUp()
                self.begin(self.granted_after().renewal(lease))
                self.wait_until(100)
                self.assertEqual(self.renewals(), renewals)

    def test_its_late_answer_does_not_undo_an_extension(self):
        hold = self.granted_after()
        self.world.set_all(answer_time=8)
        self.wait_until(51)
        self.world.set_all(answer_time=0)
        self.wait_until(55)  # the first try is late, so the client has another connection
        self.begin(hold.renewal(200))
        self.wait_until(60)
        self.assertAlmostEqual(self.end_of(hold), 254.6, delta=0.1)

    def test_a_check_after_a_break_does_not_replace_it(self):
        hold = self.granted_after()
        self.world.cut()
        self.wait_until(60)
        self.assertWholeLease(hold)
        self.assertEqual(self.renewals(), [(0, 0), (50, 50)])

    def test_it_finds_that_the_lock_is_gone(self):
        hold = self.granted_after()
        del self.world.holders[b"taken"]
        self.wait_until(51)
        self.assertIn("no longer knows", hold.loss)

    def test_a_new_limit_on_leases_leaves_the_deadline(self):
        hold = self.granted_after()
        self.world.members[A].max_lease_ms = 10_000
        self.world.cut()
        self.wait_until(94)
        self.assertUnconfirmed(hold)
        self.wait_until(95)
        self.assertTrue(hold.lost.is_set and hold.ran_out)
        self.assertEqual(self.renewals(), [(0, 0), (50, 50)])

    def test_the_wait_does_not_bring_the_time_to_stop_forward(self):
        for name, stop_before in ("confirmed at half of the time for the work", 70), ("renewed first", 96):
            with self.subTest(name):
                self.setUp()
                hold = self.granted_after(stop_before=stop_before)
                self.wait_until(LEASE - stop_before - 2 * DRIFT_ALLOWANCE)
                self.assertFalse(hold.lost.is_set)
                self.wait_until(LEASE - stop_before)
                self.assertTrue(hold.lost.is_set)
