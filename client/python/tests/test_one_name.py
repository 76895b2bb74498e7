"""One name stands for all members. The test is the name server too, and the leader is at the address A."""

import asyncio
import math
import queue
import socket
import threading
import unittest
from unittest import mock

from scripted import TOKEN, ScriptedCase
from support import PATIENCE, in_thread, take, until

from ticketlock import Client, _system, lock
from ticketlock._addresses import Endpoint
from ticketlock._connection import SILENT, Disconnected
from ticketlock._search import Search

A, B, GONE = "127.0.0.1", "127.0.0.3", "127.0.0.4"  # free_port reserves its port on 127.0.0.2
DEPOSED_ANSWER_TIME = 2 * PATIENCE  # so that only a move of the clock makes a probe late
LEASE = 100_000  # so that no move of the clock calls for a renewal


class OneName(ScriptedCase):
    def setUp(self):
        super().setUp()
        self.port = self.listener.getsockname()[1]
        self.address = f"locks.test:{self.port}"
        self.second = self.enterContext(socket.create_server((B, self.port)))
        self.second.settimeout(PATIENCE)
        self.hosts = {"locks.test": [A, B], "a.test": [A], "b.test": [B]}
        self.asked = []
        self.stalled = {}  # for a name, the event that its lookups wait for
        self.lookups = queue.SimpleQueue()  # for each, the future of its thread
        self.patch("_addresses.look_up", self.look_up)
        self.patch("_addresses.start_thread", self.start_thread)
        self.patch("_search.STAGGER", 1000)
        self.patch("_lookout.INTERVAL", 0.01)
        self.patch("_lookout.DIAL_TIME", 1000)
        self.patch("_router.IDLE_TIME", 0)
        self.patch("_router.LOOKUP_INTERVAL", 1000)
        self.patch("_router.DEPOSED_ANSWER_TIME", DEPOSED_ANSWER_TIME)

    def take(self, unentered):
        return take(unentered)

    def look_up(self, host, port, flags):
        if flags or not host.endswith(".test"):
            return _system.look_up(host, port, flags)
        self.asked.append(host)
        if host in self.stalled:
            self.stalled[host].wait()
        if host not in self.hosts:
            raise socket.gaierror("unknown name")
        return [(socket.AF_INET6 if ":" in ip else socket.AF_INET, (ip, port)) for ip in self.hosts[host]]

    def start_thread(self, function, args):
        thread = in_thread(function, *args)
        if ".test" in args[0]:  # the clients of earlier tests linger
            self.lookups.put(thread)

    def await_lookup(self):
        self.lookups.get(timeout=PATIENCE).result(PATIENCE)

    def stall(self, host):
        self.stalled[host] = threading.Event()
        self.addCleanup(self.stalled[host].set)

    def await_ticks(self):
        """Wait until the keeper has handled whatever is due."""
        tick, ticks = self.router.tick, []
        with mock.patch.object(self.router, "tick", lambda time: ticks.append(tick(time))):
            until(lambda: len(ticks) >= 3)

    def queue_up(self):
        """Start a waiter, and have the leader answer its first probe."""
        client = Client(self.address)
        self.router = client._router()
        with mock.patch("ticketlock._router.PROOF_TIME", 0):
            self.waiter = in_thread(self.take, lock("k", lease=LEASE, client=client))
            self.accept()
            self.number = self.expect(b"Q").number
            self.answer(b"R", b"N")
        self.await_lookup()

    def accept_lookout(self):
        leader = self.peer, self.input
        self.accept(listener=self.second)
        self.lookout = self.peer
        self.peer, self.input = leader

    def announce(self, address):
        self.lookout.sendall(f"L{address}\n".encode())

    def miss_the_probes_time(self):
        self.time += DEPOSED_ANSWER_TIME + 1
        self.await_ticks()

    def finish(self, caller):
        super().finish(caller)
        until(lambda: self.router.next_tick == math.inf)  # or it would look its name up in the next test

    def finish_at_the_leader(self):
        self.send(b"A" + TOKEN + self.number)
        self.finish(self.waiter)

    def finish_on_a_new_connection(self):
        self.assertRaises(ConnectionResetError, self.input.read, 1)
        self.accept(listener=self.second)
        self.grant()
        self.finish(self.waiter)

    def test_a_member_that_is_added_to_the_name_is_found(self):
        self.hosts["locks.test"] = [A]
        self.queue_up()
        self.hosts["locks.test"] = [A, B]
        self.await_ticks()
        self.assertEqual(self.asked, ["locks.test"])
        self.time += 60
        self.accept_lookout()
        self.finish_at_the_leader()

    def test_a_member_that_replaces_another_is_found(self):
        self.enterContext(socket.socket()).bind((GONE, self.port))  # refuses connections
        self.hosts["locks.test"] = [A, GONE]
        self.queue_up()
        self.hosts["locks.test"] = [A, B]
        self.time += 60
        self.accept_lookout()
        self.assertEqual([each.socket_address[0] for each in self.router._directory.endpoints()], [A, B])
        self.finish_at_the_leader()

    def test_the_name_is_left_alone_while_there_is_a_second_member(self):
        self.queue_up()
        self.accept_lookout()
        self.time += 60
        self.await_ticks()
        self.assertEqual(self.asked, ["locks.test"])
        self.finish_at_the_leader()

    def test_a_lookup_that_hangs_holds_nothing_up(self):
        self.hosts["locks.test"] = [A]
        self.queue_up()
        self.stall("locks.test")
        for _ in range(2):
            self.time += 60
            until(lambda: len(self.asked) > 1)
            self.await_ticks()
        self.assertEqual(len(self.asked), 2)
        self.finish_at_the_leader()

    def test_a_lookup_that_gets_no_thread_holds_nothing_up(self):
        self.hosts["locks.test"] = [A]
        self.queue_up()
        self.patch("_addresses.start_thread", refuse := mock.Mock(side_effect=RuntimeError("can't start new thread")))
        self.time += 60
        self.await_ticks()
        self.assertEqual([call.args[1][0] for call in refuse.call_args_list].count(self.address), 1)
        self.finish_at_the_leader()

    def test_a_slow_leader_that_is_announced_by_its_own_name_costs_no_position(self):
        self.hosts["a.test"] = [A, "::1"]  # one machine
        self.queue_up()
        self.accept_lookout()
        self.announce(f"a.test:{self.port}")
        probe = self.expect(b"R")
        self.await_lookup()
        self.miss_the_probes_time()
        self.send(b"N" + probe)
        self.finish_at_the_leader()

    def check_that_the_leader_is_left_for(self, address):
        self.queue_up()
        self.accept_lookout()
        self.announce(address)
        self.expect(b"R")
        if not self.stalled:
            self.await_lookup()
        self.miss_the_probes_time()
        self.finish_on_a_new_connection()

    def test_a_silent_leader_is_left_for_another_machine(self):
        self.check_that_the_leader_is_left_for(f"b.test:{self.port}")

    def test_a_silent_leader_is_left_for_a_name_of_several_machines(self):
        self.hosts["all.test"] = [A, B]
        self.check_that_the_leader_is_left_for(f"all.test:{self.port}")

    def test_a_silent_leader_is_left_for_the_name_of_all_members(self):
        self.check_that_the_leader_is_left_for(self.address)

    def test_a_silent_leader_is_left_for_another_port(self):
        self.check_that_the_leader_is_left_for(f"a.test:{self.port + 1}")

    def test_a_silent_leader_is_left_for_an_unknown_name(self):
        self.check_that_the_leader_is_left_for(f"unknown.test:{self.port}")

    def test_a_silent_leader_is_left_for_a_malformed_address(self):
        self.check_that_the_leader_is_left_for("a.test")

    def test_a_silent_leader_is_left_while_the_lookup_hangs(self):
        self.stall("b.test")
        self.check_that_the_leader_is_left_for(f"b.test:{self.port}")

    def test_only_the_latest_announcement_spares_a_leader(self):
        self.stall("a.test")
        self.queue_up()
        self.accept_lookout()
        self.announce(f"a.test:{self.port}")
        self.expect(b"R")
        outdated = self.lookups.get(timeout=PATIENCE)
        self.announce(f"b.test:{self.port}")
        self.await_lookup()
        self.stalled["a.test"].set()
        outdated.result(PATIENCE)
        self.miss_the_probes_time()
        self.finish_on_a_new_connection()


class OneNameWithAsyncio(OneName):
    def take(self, unentered):
        async def main():
            async with unentered as held:
                return held.token

        return asyncio.run(main())


class UnlistedLeader(unittest.TestCase):
    def test_a_leader_is_called_unlisted_only_if_no_address_of_the_name_is_it(self) -> None:
        first, second = (Endpoint("locks.test:1", "locks.test", socket.AF_INET, (ip, 1)) for ip in (A, B))
        redirect = Disconnected("it is not the leader", redirect="c.test:1")
        for at_second, unlisted in (None, False), (SILENT, False), (redirect, True):
            with self.subTest(at_second=at_second):
                search = Search(mock.Mock(endpoints=lambda: [first, second], errors={}))
                search.failed(first, redirect, 0)
                if at_second:
                    search.failed(second, at_second, 0)
                self.assertEqual("not among" in search.describe(), unlisted)
