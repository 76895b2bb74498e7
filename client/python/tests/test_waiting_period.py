"""A job enters its lock again after a waiting period."""

import pathlib
import unittest

from simulated import A, SimulatedCase, copy

from ticketlock import _claim, _refusals, _wire

VECTORS = pathlib.Path(__file__).parents[3] / "proto/testdata/frames.txt"


class Reason(unittest.TestCase):
    def test_the_error_has_it_if_the_server_has_sent_one(self) -> None:
        lines = [line.split("|") for line in VECTORS.read_text().splitlines() if line.startswith("s ")]
        vectors = {name.strip(): bytes.fromhex(data) for name, data, *_ in lines}
        for name, reason, period in (
            ("s refused, waiting period", "", "a waiting period"),
            ("s refused, after an outage", "after an outage", "a waiting period after an outage"),
        ):
            error = _refusals.refusal(_claim.make_claim(("k",), 0), _wire.parse(vectors[name], 0)[0])
            self.assertEqual((error.remaining, error.reason), (1.5, reason))
            self.assertIn(f"the servers are in {period}, and grant no lock for another 1.5 s, so that", str(error))


class Pause(SimulatedCase):
    addresses = f"{A}:1"

    def enter(self, wait: float | None, *periods_left: float):
        self.world.frames.clear()
        self.world.periods_left = list(periods_left)
        claim = copy._claim.make_holder_claim("job", ("k",), wait, 60)
        return self.begin(copy._holder_calls.AcquireAs(self.router, "job", claim))

    def asked_at(self) -> list[float]:
        frames = self.world.sent("S")
        return [round(frame.time - frames[0].time, 1) for frame in frames]

    def test_it_asks_again_when_the_period_ends(self) -> None:
        for name, wait, periods_left, asked_at, is_granted in (
            ("a short period", 60, [3], [0, 3], True),
            ("a long one", 60, [12, 7, 2], [0, 5, 10, 12], True),
            ("one that is ended early", None, [8 * 3600], [0, 5], True),
            ("one with no time left", 60, [0, 0], [0, 0.1, 0.2], True),
            ("the wait ends meanwhile", 0.12, [0, 0, 0], [0, 0.1, 0.1], False),
            ("one that outlasts the wait", 3, [3], [0], False),
            ("one that grows", 10, [3, 30], [0, 3], False),
            ("a single try", 0, [0], [0], False),
        ):
            with self.subTest(name):
                call = self.enter(wait, *periods_left)
                self.wait(asked_at[-1] + 0.05)
                self.assertEqual(self.asked_at(), asked_at)
                if is_granted:
                    self.assertTrue(call._outcome().response.is_pinned)
                else:
                    self.assertIsInstance(call._error, copy._errors.WaitingPeriod)

    def assert_ends_without_a_withdrawal(self, call, error: BaseException) -> None:
        """Take the steps of AcquireAs.receipt after a failure."""
        self.keeper.post(call._withdraw)
        self.wait(30)
        with self.assertNoLogs("ticketlock"):
            call._report_failure(error)
        self.assertNotIn("outcome unknown", str(error))
        self.assertEqual((self.asked_at(), self.world.sent("W"), self.router.calls), ([0], [], set()))

    def test_a_call_that_is_interrupted_meanwhile_leaves_nothing(self) -> None:
        self.assert_ends_without_a_withdrawal(self.enter(None, 30), KeyboardInterrupt())

    def test_an_outage_after_it_is_no_unknown_outcome(self) -> None:
        call = self.enter(10, 3)
        self.world.kill(A)
        self.wait(17)
        self.assertIs(type(call._error), copy._errors.Unavailable)
        self.assert_ends_without_a_withdrawal(call, call._error)

    def test_it_asks_only_once_if_the_router_starts_over_meanwhile(self) -> None:
        call = self.enter(None, 30)
        self.keeper.post(self.router.start_over)
        self.wait(30)
        self.assertEqual(len(self.asked_at()), 2)
        self.assertTrue(call._outcome().response.is_pinned)
