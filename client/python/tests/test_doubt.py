"""What counts as a sign of life, and what the client does without one, on a simulated cluster."""

import itertools
from typing import Any

from simulated import A, Link, SimulatedCase, copy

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
