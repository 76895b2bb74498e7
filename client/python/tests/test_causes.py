"""What the error says when no leader has served a call, on a simulated cluster."""

from simulated import FULL, A, B, C, SimulatedCase


class Causes(SimulatedCase):
    addresses = f"{A}:1"

    def failure(self, meanwhile=lambda: None):
        hold = self.ask(wait=0)
        meanwhile()
        self.wait(7)
        self.assertEqual(type(hold.error).__name__, "Unavailable")
        return str(hold.error)

    def test_a_name_for_all_members_names_the_full_leader(self):
        self.world.hosts["all"] = [A, B, C]
        self.router = self.new_router("all:1")
        self.world.members[A].rejection = FULL
        self.world.kill(C)
        self.assertIn("--max-conns", self.failure())

    def test_a_redirect_through_a_load_balancer_does_not_replace_the_leaders_failure(self):
        def lead_to_a_follower():
            self.world.members[A].rejection = b""
            self.world.set_all(leader=B, relays="refused")

        self.world.members[A].rejection = FULL
        self.assertRegex(self.failure(lead_to_a_follower), f"--max-conns.*the leader is {B}")

    def test_a_server_that_only_ever_greets_bare_is_named(self):
        self.world.members[A].rejection = b"sha256 nonce\n"
        message = self.failure()
        self.assertRegex(message, f"{A}:1: .* is too old")
        self.assertNotIn("HTTP port", message)
        self.assertEqual(self.world.frames, [])

    def test_the_http_port_is_suggested_for_whatever_accepts_and_does_not_greet(self):
        for line in b"no whole line", b"HTTP/1.1 400 Bad Request\r\n":
            with self.subTest(line):
                self.router = self.new_router(self.addresses)
                self.world.members[A].rejection = line
                self.assertIn("HTTP port", self.failure())

    def test_the_http_port_is_not_suggested_without_a_connection(self):
        self.world.kill(A)
        self.assertNotIn("HTTP port", self.failure())

    def test_the_http_port_is_never_suggested_after_a_greeting(self):
        self.world.members[A].rejection = FULL
        self.assertNotIn("HTTP port", self.failure())
        self.wait(60)  # the client becomes idle, and forgets its search
        self.world.members[A].silent = True
        self.assertNotIn("HTTP port", self.failure())
