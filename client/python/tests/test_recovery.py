"""The rules of recovery and the times of docs/internals/RECOVERY.md, on a simulated cluster."""

import itertools
import math
from unittest import mock

from simulated import A, B, C, SimulatedCase, copy


class KeptIfItCanBe(SimulatedCase):
    def test_a_late_answer_counts_from_its_own_renewal_and_revives_nothing(self):
        hold = self.hold(stop_before=0)  # renewed every 10 s
        self.world.members[A].answer_time = 5
        self.wait(15.5)
        first, second = self.world.sent("P")[:2]
        self.assertAlmostEqual(hold.remaining(), first.time + 30 - self.world.time, delta=0.1)
        self.wait(3)
        self.assertAlmostEqual(hold.remaining(), second.time + 30 - self.world.time, delta=0.1)
        self.world.set_all(answer_time=24)
        self.wait(60)
        self.assertTrue(hold.lost.is_set)
        self.assertEqual(hold.remaining(), 0)

    def test_a_connection_falls_silent_just_after_another_answer(self):
        hold = self.hold(lease=3)
        self.world.links[0].swallows = "P"
        self.wait(0.8)
        self.ask("other", lease=1000)
        self.world.links[0].silent = True
        self.wait(10)
        self.assertHeld(hold)

    def test_a_grant_is_confirmed_on_another_connection_in_time(self):
        self.world.holders[b"taken"] = b"rival's!", b""
        waiter = self.ask("taken", lease=1)
        self.wait(1)
        self.world.links[0].swallows = "P"
        self.free_the_taken_key()
        self.wait(0.4)
        self.assertHeld(waiter)


class SilenceIsNoticed(SimulatedCase):
    addresses = f"{A}:1"

    def test_the_first_call_after_a_freeze_avoids_silent_connections(self):
        for blocking in False, True:
            self.setUp()
            for key in "abc":  # the later ones open and use a lane
                self.hold(key, lease=1000, blocking=True)
            for link in self.world.links:
                link.silent = True
            self.freeze(30)
            self.assertHeld(self.ask(blocking=blocking))

    def test_a_freeze_ends_no_connection_that_is_alive(self):
        self.hold(lease=1000)
        self.freeze(60)
        self.assertHeld(self.ask("other"))
        self.assertEqual(len(self.world.links), 1)

    def test_the_keeper_leaves_a_lane_alone_once_the_next_caller_has_it(self):
        for key in "abc":
            self.hold(key, lease=1000, blocking=True)
        self.world.members[A].answer_time = 0.15  # so the caller hands the lane over
        hold = copy._hold.Hold(copy._claim.make_claim(("k",), None, note=""), self.router)
        hold.start(True)
        self.freeze(1)
        self.keeper._turn()  # its tick reads the answer
        self.assertHeld(hold)
        lane = self.router.lanes.borrow("the next caller", self.world.time)
        self.wait(0.01)
        self.assertTrue(lane.is_taken_by("the next caller"))

    def test_a_single_try_gets_past_silent_lanes(self):
        for key in "abc":
            self.hold(key, lease=1000, blocking=True)
        for link in self.world.links:
            link.silent = True
        hold = self.ask(wait=0, blocking=True)
        self.assertIsNot(self.world.sent("X")[-1].link, self.world.links[0])
        self.wait(4.5)
        self.assertHeld(hold)


class ReleasedInTheEnd(SimulatedCase):
    addresses = f"{A}:1"

    def end_during_outage(self, *holds, outage):
        self.world.kill(A)
        for hold in holds:
            hold.keep_for(0)
            hold.stop()
        self.wait(6.01)
        self.assertTrue(all(hold.finished.is_set for hold in holds))
        self.wait(outage - 6)
        self.world.members[A].down = False
        self.wait(2.1)

    def test_a_withdrawal_after_the_secret_was_refused(self):
        self.world.members[A].answer_time = 1
        hold = self.ask()
        self.world.members[A].refuses_secret = True
        self.world.cut()
        self.wait(10)
        self.assertIsInstance(hold.error, copy._errors.AuthFailed)
        self.world.members[A].refuses_secret = False
        self.wait(5)
        self.assertEqual(self.world.holders, {})

    def test_a_delayed_release_keeps_its_end(self):
        for outage, rest in (80, 20), (10, 90):
            self.setUp()
            self.end_during_outage(self.hold(at_least=100), outage=outage)
            (frame,) = self.world.frames[1:]
            self.assertEqual(frame.op, "D")
            self.assertAlmostEqual(int.from_bytes(frame.header[8:]) / 1000, rest, delta=2.5)

    def test_the_backlog_is_bounded(self):
        with mock.patch.object(copy._backlog, "MAX_ENTRIES", 2):
            self.end_during_outage(*map(self.hold, "abc"), outage=10)
        self.assertEqual(len(self.world.holders), 1)
        self.wait(copy._log.SUMMARY_INTERVAL)
        self.assertEqual(["later try" in each for each in self.world.warnings if "released" in each], [True, False])


class NoStampede(SimulatedCase):
    def test_a_holder_tries_at_once_and_harder_as_its_lease_runs_out(self):
        hold, began = self.hold(), self.world.time
        hold.let_go()  # so that the search ends at the deadline
        ends = began + hold.remaining()
        self.world.kill(A, B, C)
        self.wait(40)
        rounds = sorted({link.dialled_at for link in self.dials_since(began)})
        self.assertEqual(rounds[0], began)
        for earlier, later in itertools.pairwise(rounds):
            aim = hold.stop_at if earlier < hold.stop_at else ends
            pause = min(max((aim - earlier) / 10, 0.01), 2)
            self.assertTrue(pause * 0.45 <= later - earlier <= pause + 0.002, (earlier, later))
        self.assertLessEqual(rounds[-1], ends)

    def test_a_caller_backs_off_to_a_second(self):
        self.world.kill(A, B, C)
        self.ask()
        self.wait(30)
        rounds = sorted({link.dialled_at for link in self.world.links})
        pauses = [later - earlier for earlier, later in itertools.pairwise(rounds)]
        self.assertLess(pauses[0], 0.022)
        self.assertTrue(all(0.5 <= pause <= 1.002 for pause in pauses[6:]), pauses)
        self.assertGreater(len({round(pause, 2) for pause in pauses[6:]}), 10, "no jitter")


class IdleIsFree(SimulatedCase):
    def test_a_lane_stays_only_for_its_grant(self):
        self.hold("a", blocking=True)
        self.hold("b", blocking=True)
        hold, lane = self.hold(blocking=True), self.world.sent("X")[-1].link
        self.wait(100)
        self.assertEqual(len(self.world.open_links()), 4)
        hold.stop()
        self.wait(22)
        self.assertEqual(len(self.world.open_links()), 3)
        self.assertFalse(lane.is_open)


class NeverSilent(SimulatedCase):
    def test_a_caller_is_told_once_why_it_waits(self):
        for reason, fault in ("connection refused", "down"), ("no response", "silent"), ("no leader", None):
            with self.subTest(reason):
                self.setUp()
                self.world.set_all(leader=None, down=fault == "down", silent=fault == "silent")
                self.ask()
                self.wait(4.9)
                self.assertEqual(self.world.warnings, [])
                self.wait(2)
                self.assertRegex(str(self.world.warnings), f"{A}:1: {reason}")
                self.wait(60)
                self.assertEqual(len(self.world.warnings), 1)

    def test_a_mere_waiter_is_not_warned(self):
        self.queue_up()
        self.wait(60)
        self.world.cut()
        self.wait(60)
        self.assertEqual(self.world.warnings, [])


class SurvivesItsHost(SimulatedCase):
    def test_memory_runs_out_at_any_call_of_the_keeper(self):
        for step in itertools.count(1, 3):
            self.setUp()
            self.countdown = step
            with self.subTest(step=step):
                self.play()
            if self.countdown > 0:
                break
        self.assertGreater(step, 1000)

    def play(self):
        with self.memory_running_out():
            kept = self.ask("kept", lease=1.5)
            self.wait(0.1)
            doomed, waiter = self.ask("doomed", blocking=True, lease=1.5), self.queue_up()
            cancelled = self.ask("taken", blocking=True)
            self.world.holders.pop(b"doomed")
            cancelled.stop()
            self.world.cut(A)
            self.wait(0.6)
            self.free_the_taken_key()
            self.assertTrue(kept.decided.is_set and waiter.decided.is_set and doomed.lost.is_set)
            for hold in kept, waiter:
                self.assertHeld(hold)
            for hold in kept, waiter, doomed:
                hold.stop()
            self.wait(0.1)
        self.assertEqual(self.world.holders, {})
        self.wait(22)
        self.assertEqual((self.world.open_links(), self.router.next_tick), ([], math.inf))

    def test_a_connection_stays_open_for_its_grants_when_memory_runs_out(self):
        hold = self.hold()
        with mock.patch.object(self.world.links[0], "recv", side_effect=MemoryError) as recv:
            self.world.links[0].arrived = b"\n"
            self.world.after(0.1, lambda: setattr(self.world.links[0], "arrived", b""))
            self.wait(1)
        self.wait(60)
        self.assertTrue(recv.called)
        self.assertHeld(hold)
        self.assertTrue(self.world.links[0].is_open)

    def test_a_former_leader_costs_no_ticks(self):
        for vanishes in False, True:
            with self.subTest(vanishes=vanishes):
                self.setUp()
                self.hold(lease=1000)
                self.world.members[A].silent = vanishes
                self.world.elect(B)
                self.wait(1)
                self.hold("warm", lease=1000)
                self.wait(6)
                with mock.patch.object(self.router, "tick", wraps=self.router.tick) as tick:
                    for _ in range(25):
                        self.ask("other", lease=1000).stop()
                self.assertLess(tick.call_count, 10)

    def test_a_tick_does_not_look_at_every_waiter(self):
        self.hold(lease=1)
        self.queue_up()
        for _ in range(200):
            self.ask("taken", wait=1000)
        is_open = mock.PropertyMock(return_value=True)
        with mock.patch.object(copy._request.Request, "is_open", is_open):
            self.wait(0.3)
        self.assertLess(is_open.call_count, 20)
