"""Addresses that lead to separate servers, on a simulated network."""

from simulated import A, B, C, SimulatedCase, copy

HEAD_START = copy._timers.DIAL_HEAD_START
ALL_CONNECTED = 61


class SeparateServers(SimulatedCase):
    def start(self, addresses: str = f"{A}:1,{B}:1", **stores: bytes | None) -> None:
        """A store of None is a machine that is down, and an empty one is a member."""
        self.setUp()
        self.router = self.new_router(addresses)
        self.restart(**stores)

    def restart(self, **stores: bytes | None) -> None:
        for name, store in stores.items():
            ip = {"a": A, "b": B, "c": C}[name]
            self.world.cut(ip)
            self.world.members[ip].down, self.world.members[ip].store = store is None, store

    def assert_grant(self, within: float = 0, **options: object) -> None:
        hold = self.ask("free", wait=0, **options)
        self.wait(within)
        self.assertHeld(hold)
        hold.stop()
        self.wait(0.01)

    def assert_refusal(self, within: float = 0) -> None:
        self.world.frames.clear()
        hold = self.ask("free")
        claim = copy._claim.make_holder_claim("job", ("free",), None, 60)
        call = self.begin(copy._holder_calls.AcquireAs(self.router, "job", claim))
        self.wait(within)
        for error in hold.error, call._error:
            self.assertIsInstance(error, copy._errors.Unavailable)
            self.assertRegex(str(error), r"^192.0.2.\d:1 is a standalone server, and 192.0.2.\d:1 is another server")
        self.assertEqual(self.world.sent("X") + self.world.sent("S"), [])

    def test_they_are_refused_also_once_one_is_down(self) -> None:
        for addresses, other in (f"{A}:1,{B}:1", b"2"), (f"{B}:1,{A}:1", b"2"), (f"{A}:1,{B}:1", b""):
            with self.subTest(addresses, other=other):
                self.start(addresses, a=b"1", b=other)
                self.assert_refusal()
                self.restart(b=None)
                self.wait(ALL_CONNECTED)
                self.assert_refusal(1)

    def test_the_first_lookup_of_a_name_is_awaited(self) -> None:
        self.start(f"{A}:1,other:1", a=b"1", b=b"2")
        self.world.hosts["other"], self.world.lookup_time = [B], 0.2
        self.assert_refusal(HEAD_START)

    def test_a_lane_is_no_way_around_it(self) -> None:
        self.start(a=b"1", b=None)
        self.hold()
        self.assert_grant(blocking=True)
        self.restart(b=b"2")
        self.wait(6)
        self.assertTrue(self.router.lanes.all)
        self.assertIsInstance(self.ask("free", blocking=True).error, copy._errors.Unavailable)

    def test_a_name_may_move_to_a_new_server(self) -> None:
        self.start("locks:1", a=b"1", b=b"2")
        self.world.hosts["locks"] = [A]
        self.assert_grant()
        self.world.hosts["locks"] = [B]
        self.restart(a=None)
        self.assert_grant(2)
