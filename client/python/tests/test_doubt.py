"""What counts as a sign of life, and what the client does without one, on a simulated cluster."""

import collections
import itertools
from typing import Any
from unittest import mock

from simulated import PROBE_TOKEN, A, B, C, Link, SimulatedCase, copy

timers = copy._timers
LONG_LEASE = 10_000  # no renewal gets in the way
SLACK = 0.02  # for the round trips
# How long a request stays on a dead connection after its answer fell due.
GIVEN_UP_AFTER = timers.ANSWER_TIME + timers.ANSWER_TIME_AFTER_STALL


class DoubtCase(SimulatedCase):
    addresses = f"{A}:1"

    def connect(self, with_lanes: bool = False) -> Link:
        """Return the current connection."""
        for key in "abc":
            self.hold(key, lease=LONG_LEASE, blocking=with_lanes)
        return self.world.links[0]

    def lose_requests(self) -> None:
        for link in self.world.links:
            link.deaf = True

    def start_acquire(self, key: str, wait: float | None = None) -> None:
        """Unlike ask, it lets no time pass."""
        copy._hold.Hold(copy._claim.make_claim((key,), wait, note="", lease=LONG_LEASE), self.router).start(False)

    def assertGrantedAfter(self, hold: Any, seconds: float) -> None:
        self.wait(seconds + 1)
        self.assertTrue(hold.token, hold.error)
        self.assertAlmostEqual(hold.granted_at - hold.began_at, seconds, delta=SLACK)


class Resetting(DoubtCase):
    def test_a_connection_with_a_waiter_is_reset_before_its_locks_are_checked(self) -> None:
        """Under --release-on-disconnect the reset frees the lock, and an earlier check would miss that."""
        self.hold()
        self.queue_up()
        first = self.world.links[0]
        first.silent = True
        self.wait(17)
        retry, check = self.world.sent("X")[-1], self.world.sent("P")[-1]
        self.assertIsNot(retry.link, first)
        self.assertLessEqual(first.closed_at, min(retry.time, check.time))


class SilentAcquires(DoubtCase):
    def test_a_call_that_may_wait_notices_a_cut_a_second_after_a_single_try_would(self) -> None:
        waits = None, 60, timers.ASK_AFTER + 0.001, timers.ASK_AFTER
        for wait, phase in itertools.product(waits, (0, 0.25, 0.5, 0.75)):
            with self.subTest(wait=wait, phase=phase):
                self.setUp()
                self.connect()
                self.wait(phase)
                self.lose_requests()
                self.assertGrantedAfter(self.ask("free", wait), timers.ASK_AFTER + GIVEN_UP_AFTER)

    def test_a_thread_on_a_lane_does_not_find_the_current_connection_dead_afterwards(self) -> None:
        self.enterContext(mock.patch.object(copy._router, "TICK", 100))  # so the hand-over has to set the alarm
        current = self.connect(with_lanes=True)
        self.wait(5)
        self.lose_requests()
        hold = self.ask("free", blocking=True)
        self.assertIsNot(self.world.sent("X")[-1].link, current)
        self.assertGrantedAfter(hold, timers.ASK_AFTER + GIVEN_UP_AFTER + timers.ANSWER_TIME_MIN)

    def test_the_probes_of_further_acquires_do_not_put_off_the_verdict(self) -> None:
        self.connect()
        self.lose_requests()
        first = self.ask("free")
        for number in range(10):
            self.wait(0.5)
            self.ask(f"k{number}")
        self.assertGrantedAfter(first, timers.ASK_AFTER + GIVEN_UP_AFTER)

    def test_an_answer_to_an_earlier_request_does_not_show_that_an_acquire_has_arrived(self) -> None:
        self.connect()
        self.world.members[A].answer_time = 0.1
        self.begin(copy._calls.ping_call(self.router))
        self.world.members[A].answer_time = 0
        self.lose_requests()
        self.assertGrantedAfter(self.ask("free"), timers.ASK_AFTER + GIVEN_UP_AFTER)

    def test_a_late_probe_is_still_awaited_when_its_doubt_has_ended(self) -> None:
        """The answer to an earlier request ends the doubt. It does not show that the waiter behind it has arrived."""
        first, leader = self.connect(), self.world.members[A]
        doubted = self.router.current
        leader.answer_time = leader.handshake_time = timers.ASK_AFTER + timers.ANSWER_TIME + 1
        earlier = self.ask("free", wait=0, lease=LONG_LEASE)
        leader.answer_time, first.deaf = 0, True
        self.queue_up()
        self.wait(timers.ASK_AFTER + timers.ANSWER_TIME)
        self.assertTrue(doubted.in_doubt)
        self.wait(1)
        self.assertHeld(earlier)
        self.assertEqual((doubted.in_doubt, first.is_open), (False, True))
        self.wait(GIVEN_UP_AFTER)
        self.assertEqual([link for link, _ in self.world.queues[b"taken"]], [self.world.links[1]])

    def test_waiters_share_one_probe_and_a_busy_connection_needs_none(self) -> None:
        for is_busy, probes in (False, 1), (True, 0):
            with self.subTest(is_busy=is_busy):
                self.setUp()
                self.world.holders[b"taken"] = b"rival's!", b""
                for _ in range(20):
                    self.ask("taken")
                if is_busy:
                    self.ask("free", lease=LONG_LEASE)
                self.wait(300)
                self.assertEqual((len(self.world.sent("probe")), len(self.world.links)), (probes, 1))

    def test_a_burst_has_a_probe_behind_every_256th_acquire_that_may_wait(self) -> None:
        for wait, positions in (None, [256, 513]), (0.5, [256, 513]), (0, []):
            with self.subTest(wait=wait):
                self.setUp()
                self.connect()
                self.world.frames.clear()
                for number in range(600):
                    self.start_acquire(f"k{number}", wait)
                self.wait(SLACK)
                self.assertEqual([i for i, frame in enumerate(self.world.frames) if frame.op == "probe"], positions)

    def test_a_burst_has_a_probe_behind_the_acquire_that_completes_256_keys(self) -> None:
        def claim(size: int, wait: float | None = None, **options: Any) -> Any:
            return copy._claim.make_claim(tuple(f"k{i}" for i in range(size)), wait, note="", **options)

        def start(size: int, **options: Any) -> None:
            copy._hold.Hold(claim(size, **options), self.router).start(False)

        def start_as_holder(size: int) -> None:
            copy._holder_calls.AcquireAs(self.router, "job", claim(size))._start()

        def start_behind_try(size: int) -> None:
            start(size, wait=0)
            start(size)

        def start_behind_renewal(size: int) -> None:
            copy._holder_calls.RenewAs(self.router, "job", claim(size).names, LONG_LEASE)._start()
            start(size)

        for name, begin, positions in [
            ("sets", lambda: start(16), [16, 33]),
            ("sets that do not add up to 256", lambda: start(15), [18, 37]),
            ("pools", lambda: start(64, take=1), [4, 9]),
            ("with a holder ID", lambda: start_as_holder(16), [16, 33]),
            ("among single tries", lambda: start_behind_try(16), [16, 33]),
            ("among renewals by ID", lambda: start_behind_renewal(16), [16, 33]),
        ]:
            with self.subTest(name):
                self.setUp()
                self.connect()
                self.world.frames.clear()
                self.world.links[0].deaf = True
                for _ in range(40):
                    begin()
                self.wait(SLACK)
                self.assertEqual([i for i, frame in enumerate(self.world.frames) if frame.op == "probe"][:2], positions)

    def test_a_stream_of_waiters_causes_a_probe_a_second(self) -> None:
        self.queue_up()
        for _ in range(250):
            self.ask("taken")
        times = [frame.time for frame in self.world.sent("probe")]
        self.assertGreaterEqual(len(times), 9)
        self.assertGreaterEqual(min(b - a for a, b in itertools.pairwise(times)), timers.ASK_AFTER - SLACK)

    def test_a_stream_of_acquires_does_not_wake_the_keeper_for_each(self) -> None:
        self.world.holders[b"taken"] = b"rival's!", b""
        ticks = self.enterContext(mock.patch.object(self.router, "tick", wraps=self.router.tick))
        for number in range(250):  # 20 s
            self.ask("taken")
            self.ask(f"k{number}", lease=LONG_LEASE)
        self.assertLess(ticks.call_count, 60)

    def test_a_lane_serves_the_next_caller_after_its_waiter_and_the_probe(self) -> None:
        self.connect(with_lanes=True)
        self.world.holders[b"taken"] = b"rival's!", b""
        waiter = self.ask("taken", blocking=True, lease=LONG_LEASE)
        self.wait(2)
        self.free_the_taken_key()
        self.assertHeld(waiter)
        self.hold("free", blocking=True)
        lane = self.world.links[1]
        self.assertEqual([frame[1:3] for frame in self.world.frames[-3:]], [(lane, "X"), (lane, "probe"), (lane, "X")])


class SignsOfLife(DoubtCase):
    def serve_in_rounds(self, round_time: float, per_round: int) -> None:
        """Overload the leader, whose connections take turns."""
        serve = self.world.serve
        read: collections.Counter[Link] = collections.Counter()

        def serve_later(link: Link, *request: object) -> None:
            self.world.after((1 + read[link] // per_round) * round_time, lambda: serve(link, *request))
            read[link] += 1

        self.world.serve = serve_later

    def test_the_end_of_a_wait_does_not_hide_a_cut_of_the_requests(self) -> None:
        for is_granted, after in itertools.product((True, False), (1, 2.9, 3.1)):
            with self.subTest(is_granted=is_granted, after=after):
                self.setUp()
                first = self.connect()
                self.world.holders[b"taken"] = b"rival's!", b""
                waiter = self.ask("taken", lease=LONG_LEASE)
                self.wait(2)
                self.lose_requests()
                number = self.world.sent("X")[-1].header[8:16]
                first.say((b"Aa token!" if is_granted else b"T") + number + b"taken\n", after)
                first.say = lambda *_: None
                granted_after = max(after, timers.ANSWER_TIME) + timers.ANSWER_TIME_AFTER_STALL
                self.assertGrantedAfter(self.ask("free", wait=0), granted_after)
                self.assertEqual(bool(waiter.token), is_granted)

    def test_an_overloaded_server_is_not_taken_for_a_dead_one(self) -> None:
        """It answers a connection's requests in order, ten a second. A new connection does not queue behind them."""
        for about, wait, links in ("single tries", 0, 1), ("waits that are over", 0.001, 1), ("long waits", None, 2):
            with self.subTest(behind=about):
                self.setUp()
                first, delays = self.connect(), itertools.count(0.1, 0.1)
                first.say = lambda data, _=0, say=first.say, delays=delays: say(data, next(delays))
                for number in range(50):
                    self.start_acquire(f"k{number}", wait)
                last = self.ask("last", wait=0, lease=LONG_LEASE)
                self.assertGrantedAfter(last, 5.1)
                self.assertEqual((len(self.world.links), first.is_open), (links, True))

    def test_a_burst_of_acquires_is_not_repeated_at_an_overloaded_server(self) -> None:
        """A new connection would be answered sooner, but only until the same acquires were repeated there."""
        slow_round = 2 * timers.ANSWER_TIME_AFTER_STALL
        for are_taken, round_time, per_round in (True, 0.1, 20), (False, slow_round, 200):
            with self.subTest(are_taken=are_taken):
                self.setUp()
                self.serve_in_rounds(round_time, per_round)
                for number in range(2000):
                    if are_taken:
                        self.world.holders[b"k%d" % number] = b"rival's!", b""
                    self.start_acquire(f"k{number}")
                self.wait(60)
                self.assertEqual((len(self.world.links), len(self.world.sent("X"))), (1, 2000))

    def test_a_server_that_answers_in_turn_gets_no_renewal_twice(self) -> None:
        holds = [self.ask(key, stop_before=0) for key in "abcdef"]  # renewed every 10 s
        first, delays = self.world.links[0], itertools.count(1)
        self.wait(9.5)
        first.say = lambda data, _=0, say=first.say: say(data, next(delays))
        self.wait(9)
        self.assertEqual((len(self.world.sent("P")), len(self.world.links)), (len(holds), 1))
        for hold in holds:
            self.assertGreater(hold.remaining(), 20)

    def test_a_short_lease_does_not_prolong_the_grace_of_a_silent_connection(self) -> None:
        """Its renewal is late first, although the single try has waited for longer."""
        self.ask("short", lease=4.2)
        self.lose_requests()
        self.assertGrantedAfter(self.ask("free", wait=0), GIVEN_UP_AFTER)

    def test_an_old_waiter_does_not_shorten_the_grace(self) -> None:
        self.hold(lease=1)
        self.queue_up()
        self.wait(10)
        self.lose_requests()
        self.wait(timers.ANSWER_TIME)
        self.assertTrue(self.world.links[0].is_open)
        self.wait(1)
        self.assertFalse(self.world.links[0].is_open)


class AShortLease(DoubtCase):
    def test_leaves_the_search_a_third_before_the_default_stop(self) -> None:
        for lease in 3, 5, 12, 18:
            with self.subTest(lease=lease):
                self.setUp()
                hold = self.hold(lease=lease)
                self.lose_requests()
                self.world.members[A].answer_time = 0.32 * lease
                for _ in range(100):
                    self.wait(lease / 100)
                    self.assertFalse(hold.must_stop())

    def test_pays_little_for_a_stall_of_under_a_third(self) -> None:
        for lease in 1, 5, 9:
            with self.subTest(lease=lease):
                self.setUp()
                hold, first = self.hold(lease=lease), self.world.links[0]
                self.queue_up()
                self.wait(hold.due_at - self.world.time - 0.001)
                self.world.stalled_until = self.world.time + 0.32 * lease
                for _ in range(200):
                    self.wait(lease / 100)
                    self.assertFalse(hold.must_stop())
                self.assertTrue(first.is_open)
                self.assertEqual(len(self.world.sent("X")), 2)
                self.assertLessEqual(len(self.world.links), 2)


class AfterALateAnswer(DoubtCase):
    def test_a_connection_that_once_worked_costs_no_lock_in_a_second_cut(self) -> None:
        for keeps_alive in False, True:
            with self.subTest(keeps_alive=keeps_alive):
                self.setUp()
                hold = self.hold(lease=5)
                first = self.world.links[0]
                first.say = lambda data, _=0, say=first.say: say(data, 2)
                self.wait(7)
                self.assertEqual(len(self.world.open_links()), 2)
                self.lose_requests()
                self.world.members[A].handshake_time = 0.2
                if keeps_alive:
                    first.say(b"\n")
                self.world.frames.clear()
                self.wait(60)
                self.assertHeld(hold)
                self.assertNotIn(first, [frame.link for frame in self.world.sent("P")])

    def test_a_slow_leader_costs_no_handshake_for_each_late_renewal(self) -> None:
        hold = self.hold()
        self.world.members[A].answer_time = 3.2
        self.wait(300)
        self.assertHeld(hold)
        self.assertLessEqual(len(self.world.links), 2)

    def test_a_spare_that_has_just_been_named_gets_a_probe_first(self) -> None:
        self.router = self.new_router(f"{A}:1,{B}:1,{C}:1")
        self.hold(lease=LONG_LEASE)
        self.wait(61)
        current, *spares = self.world.links
        follower, leader = sorted(spares, key=lambda link: link.ip)
        current.deaf = leader.deaf = True
        self.world.leader = C
        began = self.world.time
        hold = self.ask("free", wait=0)
        for spare in follower, leader:
            spare.say(b"\n")
        self.wait(6)
        self.assertEqual(
            [each.op for each in self.world.frames if each.link is leader and each.time > began], ["probe"]
        )
        self.assertHeld(hold)

    def test_an_announced_leader_gets_the_requests_without_a_probe(self) -> None:
        for announcer in B, C:  # so its spare has been silent, or has not
            with self.subTest(announcer=announcer):
                self.setUp()
                self.router = self.new_router(f"{A}:1,{B}:1,{C}:1")
                self.hold(lease=LONG_LEASE)
                self.wait(61)
                spares = {link.ip: link for link in self.world.links[1:]}
                self.world.links[0].silent = True
                for member in self.world.members.values():
                    member.unreachable = True
                hold = self.ask("free", wait=0)
                self.wait(timers.ANSWER_TIME)
                self.world.frames.clear()
                self.world.leader = C
                spares[announcer].say(f"L{C}:1\n".encode())
                self.wait(SLACK)
                self.assertHeld(hold)
                probes = [frame for frame in self.world.sent("probe") if frame.link is spares[C]]
                self.assertEqual(len(probes), 1)  # the one that outdoes the connection in doubt

    def test_a_holder_wastes_no_head_start_on_silent_spares(self) -> None:
        self.router = self.new_router(f"{A}:1,{B}:1,{C}:1")
        self.hold()
        self.wait(65)
        for link in self.world.links:
            link.silent = True
        began = self.world.time
        self.wait(10)
        late, repeated = (frame for frame in self.world.sent("P") if frame.time > began and frame.link.ip == A)
        self.assertAlmostEqual(repeated.time - late.time, timers.ANSWER_TIME, delta=SLACK)


class MissedElections(DoubtCase):
    addresses = f"{A}:1,{B}:1"

    def wait_since_long(self, on_lane: bool) -> Link:
        """Return the waiter's link, just after a keep-alive."""
        self.connect(with_lanes=on_lane)
        self.world.holders[b"taken"] = b"rival's!", b""
        self.ask("taken", blocking=on_lane)
        link = self.world.sent("X")[-1].link
        self.assertEqual(link is not self.world.links[0], on_lane)
        self.wait(link.dialled_at + 30.01 - self.world.time)
        return link

    def test_a_waiter_leaves_a_leader_whose_machine_has_restarted_and_is_elected_again(self) -> None:
        for on_lane in False, True:
            with self.subTest(on_lane=on_lane):
                self.setUp()
                first = self.wait_since_long(on_lane)
                for link in self.world.open_links(A):
                    link.silent = True
                self.world.elect(A)
                self.wait(GIVEN_UP_AFTER + timers.ANSWER_TIME_MIN + SLACK)
                self.assertIsNot(self.world.sent("X")[-1].link, first)

    def test_a_waiter_leaves_a_vanished_leader_when_a_spare_opens_after_the_election(self) -> None:
        for on_lane in False, True:
            with self.subTest(on_lane=on_lane):
                self.setUp()
                self.wait_since_long(on_lane)
                self.world.members[A].silent, self.world.leader = True, B
                self.world.cut(B)
                self.wait(timers.SPARE_DELAY_MAX + GIVEN_UP_AFTER + timers.ANSWER_TIME_MIN + SLACK)
                self.assertEqual(self.world.sent("X")[-1].link.ip, B)

    def test_an_announcement_ends_a_grace_that_has_begun(self) -> None:
        self.connect()
        self.world.links[0].silent, self.world.leader = True, B
        hold = self.ask("free", wait=0)
        self.wait(timers.ANSWER_TIME)
        self.assertEqual((self.world.links[0].is_open, self.world.sent("probe")[-1].link.ip), (True, B))
        self.world.elect(B)
        self.wait(SLACK)
        self.assertFalse(self.world.links[0].is_open)
        self.assertHeld(hold)

    def test_the_answer_to_an_earlier_probe_gives_a_deposed_leader_no_grace(self) -> None:
        """It may have left the former leader before the election."""
        for answer_after in 0, 0.1:  # so it arrives before the probe for the announcement leaves, or after
            with self.subTest(answer_after=answer_after):
                self.setUp()
                first = self.connect()
                first.deaf = True
                caller = self.ask("free")
                self.wait(timers.ASK_AFTER)
                self.world.leader = B
                first.say(f"L{B}:1\n".encode())
                first.say(b"N" + PROBE_TOKEN + b"free\n", answer_after)
                self.wait(answer_after + timers.ANSWER_TIME_MIN + SLACK)
                self.assertHeld(caller)

    def test_a_waiter_leaves_a_deposed_leader_whose_late_answer_has_ended_a_doubt(self) -> None:
        """That answer may have left the former leader before the election."""
        first = self.wait_since_long(on_lane=False)
        self.world.members[A].answer_time = timers.ANSWER_TIME + 0.5
        doubted = self.router.current
        self.ask("free", wait=0, lease=LONG_LEASE)
        first.deaf = True
        self.wait(timers.ANSWER_TIME + 0.45)
        self.assertTrue(doubted.in_doubt)
        self.world.members[B].answer_time = 0.05
        self.world.elect(B)
        self.wait(SLACK)
        self.assertEqual((doubted.in_doubt, first.is_open), (False, True))
        self.world.members[A].silent = True
        self.wait(timers.ANSWER_TIME_MIN + 0.1 + SLACK)
        self.assertEqual([link.ip for link, _ in self.world.queues[b"taken"]], [B])

    def test_only_waiters_cause_a_probe_and_none_for_their_own_announcement(self) -> None:
        for has_waiter, announcer, probes in (True, B, 1), (True, A, 0), (False, B, 0):
            with self.subTest(has_waiter=has_waiter, announcer=announcer):
                self.setUp()
                self.connect()
                if has_waiter:
                    self.queue_up()
                self.wait(2)
                self.world.frames.clear()
                self.world.open_links(announcer)[0].say(f"L{A}:1\n".encode())
                self.wait(5)
                self.assertEqual(len(self.world.frames), probes)
