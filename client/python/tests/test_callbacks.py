"""Whoever notices a stop or a loss first, each callback of on_lost runs once. The cluster is simulated."""

import contextlib
import itertools
from unittest import mock

from simulated import A, B, C, SimulatedCase, copy

LockLost = copy._errors.LockLost


class OnLost(SimulatedCase):
    def listen(self, **options):
        self.keeper.threads.start = mock.Mock()
        held = self.handle(**options)
        held.on_lost(int)
        held.on_lost(int)
        return held

    def runs(self):
        self.wait(60)
        return self.keeper.threads.start.call_count

    def test_the_work_notices_and_ends_before_the_keeper_has_a_turn(self):
        def check_and_release(held):
            with self.assertRaises(LockLost):
                try:
                    held.check()
                finally:
                    held.release()

        def check_in_block(held):
            with self.assertRaises(LockLost), contextlib.ExitStack() as stack:
                stack.push(held)
                held.check()

        def check_and_detach(held):
            self.assertRaises(LockLost, held.check)
            with contextlib.suppress(LockLost):
                held.detach()

        def only_check(held):
            self.assertRaises(LockLost, held.check)

        ends = check_and_release, check_in_block, check_and_detach, only_check
        for end, pause, options in itertools.product(ends, (26, 31), ({}, {"stop_before": 8, "renew": False})):
            with self.subTest(end.__name__, pause=pause, **options):
                self.setUp()
                held = self.listen(**options)
                self.freeze(pause)
                end(held)
                self.assertEqual(self.runs(), 2)

    def test_they_do_not_wait_for_a_release_that_reaches_no_server(self):
        hold = self.listen()._hold
        self.world.kill(A, B, C)
        self.freeze(31)
        hold.stop()
        self.wait(0.1)
        self.assertEqual((hold.finished.is_set, self.keeper.threads.start.call_count), (False, 2))

    def test_only_the_release_notices(self):
        held = self.listen()
        self.world.holders.clear()
        self.assertRaises(LockLost, held.release)
        self.assertEqual(self.runs(), 2)
        held.on_lost(int)
        self.assertEqual(self.runs(), 3)

    def test_the_keeper_notices_the_stop_and_then_the_loss(self):
        held = self.listen()
        self.world.kill(A, B, C)
        self.wait(40)
        self.assertRaises(LockLost, held.release)
        self.assertEqual(self.runs(), 2)

    def test_none_runs_for_a_lock_that_ends_well(self):
        for end, is_down in itertools.product(("release", "detach"), (False, True)):
            with self.subTest(end, is_down=is_down):
                self.setUp()
                held = self.listen()
                if is_down:
                    self.world.kill(A, B, C)
                getattr(held, end)()
                self.assertRaises(LockLost, held.check)
                self.assertEqual(self.runs(), 0)
