"""A private copy of the package, whose clock, sockets, name server and cluster are simulated."""

import collections
import contextlib
import errno
import heapq
import importlib.util
import itertools
import math
import socket
import sys
import types
import unittest
from unittest import mock

import ticketlock
from ticketlock._system import READABLE, WRITABLE, look_up

A, B, C = "192.0.2.1", "192.0.2.2", "192.0.2.3"
BALANCER = "192.0.2.9"
HEADER_SIZES = {"X": 21, "S": 23, "U": 13, "P": 12, "D": 12, "R": 8, "W": 8, "Y": 1}
PROBE_TOKEN = (1).to_bytes(8)
TRIP = 0.001
TURNS_MAX = 100  # at one instant; any more are a busy loop

Frame = collections.namedtuple("Frame", "time link op header")  # the op of a probe is "probe"


class Paused(BaseException):
    """Takes the test's thread out of the keeper's loop."""


class Member:
    def __init__(self):
        self.down = False  # it refuses connections
        self.silent = False  # it sends nothing
        self.unreachable = False  # the client's dials get no TCP connection
        self.refuses_secret = False
        self.rejection = b""  # the line that it sends in place of its usual challenge
        self.connect_time = 0
        self.handshake_time = 0
        self.answer_time = 0
        self.max_lease_ms = None
        self.store = b""  # the ID with which a standalone server greets


class Link:
    """A socket, and the server's end of it."""

    def __init__(self, world):
        self.world, self.fd, self.dialled_at = world, len(world.links), world.time
        self.arrived, self.hung_up, self.closed_at = b"", False, None
        self.silent = False
        self.deaf = False  # what the client sends is lost, while what the server sends arrives
        self.swallows = ""  # the op of the next request that gets lost
        self.greeted = False
        self.relayed_to = None  # the leader to which its member passes it on
        world.links.append(self)

    def connect_ex(self, address):
        self.ip = self.world.balance() if address[0] == BALANCER else address[0]
        self.member = self.world.members[self.ip]
        if self.member.down:
            return errno.ECONNREFUSED
        self.connects = False
        if self.member.unreachable:
            return errno.EINPROGRESS
        if self.member.connect_time:
            self.world.after(self.member.connect_time, self.connect)
        else:
            self.connect()
        return errno.EINPROGRESS

    def connect(self):
        self.connects = True
        letters = b"ijsr" if self.world.offers_relays else b"ijs"
        letters += b"a" + self.member.store if self.member.store else b""
        letters += b"m%d" % self.member.max_lease_ms if self.member.max_lease_ms else b""
        challenge = b"sha256 nonce.%b.d.q\n" % letters
        self.say(self.member.rejection or challenge, self.member.handshake_time)
        self.world.after(10, self.keep_alive)

    def keep_alive(self):
        if self.is_open:
            if self.greeted:
                self.say(b"\n")
            self.world.after(10, self.keep_alive)

    @property
    def is_open(self):
        return self.closed_at is None and not self.hung_up

    @property
    def answer_time(self):
        return sum(self.world.members[ip].answer_time for ip in (self.ip, self.relayed_to) if ip)

    def say(self, data, delay=0):
        def arrive():
            if not (self.silent or self.member.silent):
                self.arrived += data

        self.world.after(TRIP + delay, arrive)

    def send(self, data):
        size = len(data)
        if not self.greeted:
            self.greeted, data = True, data.partition(b"\n")[2]
            if self.member.refuses_secret:
                self.say(b"Eauth_failed\n", 1)
        while data:
            op = chr(data[0])
            header, rest = data[1 : 1 + HEADER_SIZES[op]], data[1 + HEADER_SIZES[op] :]
            text, _, data = rest.partition(b"\n")
            self.world.frames.append(Frame(self.world.time, self, "probe" if header == PROBE_TOKEN else op, header))
            if op == self.swallows:
                self.swallows = ""
            elif not (self.deaf or self.silent or self.member.silent or self.member.refuses_secret or self.hung_up):
                self.world.serve(self, op, header, text.split()[0])
        return size

    def recv(self, size):
        data, self.arrived = self.arrived[:size], self.arrived[size:]
        if not data and not self.hung_up:
            raise BlockingIOError
        return data

    def close(self):
        self.closed_at = self.world.time

    def fileno(self):
        return self.fd

    def getsockopt(self, *_):
        return 0

    setblocking = setsockopt = getsockopt


class Poller:
    def __init__(self, world):
        self.world, self.events = world, {}
        self.register, self.unregister = self.events.__setitem__, self.events.__delitem__

    def poll(self, milliseconds):
        world = self.world
        end = world.time + milliseconds / 1000
        world.turns += 1
        assert world.turns < TURNS_MAX, "the keeper spins"
        while not (ready := [(fd, 0) for fd, events in self.events.items() if self.is_ready(fd, events)]):
            if world.time >= end:
                break
            if world.time >= world.pause_at:
                raise Paused
            world.advance(min(end, world.pause_at))
        return ready

    def is_ready(self, fd, events):
        link = self.world.links[fd] if fd < len(self.world.links) else None
        return link and link.connects and (events & WRITABLE or (events & READABLE and link.arrived) or link.hung_up)


class World:
    """Three members, of which A leads. Leases do not expire, so only the client can lose a lock."""

    def __init__(self):
        self.time, self.pause_at, self.turns = 1000.0, math.inf, 0
        self.members = {ip: Member() for ip in (A, B, C)}
        self.leader, self.leader_name = A, None
        self.is_balanced = False  # every address leads to the leader
        self.picks = []  # the members at which the next dials to BALANCER arrive; the last one stays
        self.offers_relays, self.relay_refusal = True, b""
        self.stalled_until = 0
        self.periods_left = []  # the next acquires with a holder ID are refused with these seconds of a waiting period
        self.hosts, self.lookup_time, self.lookups = {}, 0, []
        self.has_threads = True
        self.links, self.frames, self.warnings = [], [], []
        self.holders, self.queues = {}, collections.defaultdict(list)  # by key
        self._events, self._numbers = [], itertools.count(2)

    def after(self, delay, function):
        heapq.heappush(self._events, (self.time + delay, next(self._numbers), function))

    def advance(self, limit):
        """Move the clock to the next event, but not beyond the limit."""
        self.time, self.turns = min(limit, self._events[0][0]) if self._events else limit, 0
        while self._events and self._events[0][0] <= self.time:
            heapq.heappop(self._events)[2]()

    def serve(self, link, op, header, key):
        if self.time < self.stalled_until:
            self.after(self.stalled_until - self.time, lambda: link.is_open and self.serve(link, op, header, key))
        elif not self.leader:
            link.say(b"Eno_leader\n")
        elif (link.relayed_to or link.ip) != self.leader and not self.is_balanced:
            if op == "Y":
                self.relay(link, key)
            else:
                link.say(b"M%b\n" % self.address_of_leader())
        elif op == "Y":
            self.serve(link, "R", PROBE_TOKEN, key)
        elif op == "S" and self.periods_left:
            left = round(self.periods_left.pop(0) * 1000).to_bytes(4)
            link.say(b"H" + header[8:16] + b"\5" + bytes(12) + left + b"k - after an outage\n")
        elif op == "S":
            link.say(b"G" + next(self._numbers).to_bytes(8) + header[8:16] + header[4:8] + b"\xff\xff\1k\n")
        elif op == "X":
            self.forget(key, header[8:16])
            self.queues[key].append((link, header[8:16]))
            self.hand_on(key)
        else:
            held = self.holders.get(key, (None,))[0] == header[:8]
            if op == "P" and int.from_bytes(header[8:]) > (link.member.max_lease_ms or math.inf):
                held = False
            answer = b"W" if op == "W" else b"N" if not held else b"K" if op == "P" else b"R"
            link.say(answer + header[:8] + key + b"\n", link.answer_time)
            if answer in b"RW":
                self.forget(key, header[:8])
                self.hand_on(key)

    def relay(self, link, key):
        if self.relay_refusal:
            link.say(b"Y%b %b\n" % (self.address_of_leader(), self.relay_refusal))
        else:
            link.relayed_to = self.leader
            link.say(b"Y%b\n" % self.address_of_leader())
            self.serve(link, "R", PROBE_TOKEN, key)

    def balance(self):
        return self.picks.pop(0) if len(self.picks) > 1 else self.picks[0]

    def forget(self, key, token_or_number):
        self.queues[key] = [each for each in self.queues[key] if each[1] != token_or_number]
        if token_or_number in self.holders.get(key, ()):
            del self.holders[key]

    def hand_on(self, key):
        while key not in self.holders and self.queues[key]:
            link, number = self.queues[key].pop(0)
            if link.is_open:
                self.holders[key] = token, _ = next(self._numbers).to_bytes(8), number
                link.say(b"A" + token + number + key + b"\n", link.answer_time)

    def address_of_leader(self):
        return (self.leader_name or f"{self.leader}:1").encode()

    def elect(self, ip, name=None):
        self.leader, self.leader_name = ip, name
        for link in self.open_links():
            if link.relayed_to not in (None, ip):
                link.hung_up = True
            elif link.greeted:
                link.say(b"L%b\n" % self.address_of_leader())

    def cut(self, ip=None):
        for link in self.open_links(ip):
            link.hung_up = True

    def kill(self, *ips):
        for ip in ips:
            self.members[ip].down = True
            self.cut(ip)

    def open_links(self, ip=None):
        return [link for link in self.links if link.is_open and ip in (None, link.ip)]

    def sent(self, op):
        return [frame for frame in self.frames if frame.op == op]

    def look_up(self, host, port, flags=0):
        if flags:
            return look_up(host, port, flags)
        if host not in self.hosts:
            raise socket.gaierror("unknown name")
        return [(socket.AF_INET, (ip, port)) for ip in self.hosts[host]]

    def start_thread(self, function, args):
        """Only lookups have threads here."""
        self.lookups.append(self.time)
        if not self.has_threads:
            raise RuntimeError("can't start new thread")
        self.after(self.lookup_time, lambda: function(*args))


def load_copy(name):
    """Return the package's modules. They take their clock, sockets and threads from the package's attribute `world`."""
    package = sys.modules[name] = types.ModuleType(name)
    package.__path__ = ticketlock.__path__
    system = importlib.import_module(f"{name}._system")
    system.now = lambda: package.world.time
    system.sleep = lambda seconds: package.world.advance(package.world.time + seconds)
    system.Socket = type("Socket", (), {"__new__": lambda *_: Link(package.world)})
    system.new_poller = lambda: Poller(package.world)
    system.socket_pair = lambda: [types.SimpleNamespace(fileno=lambda: sys.maxsize)] * 2
    system.look_up = lambda *args: package.world.look_up(*args)
    system.start_thread = lambda *args: package.world.start_thread(*args)
    importlib.import_module(f"{name}._client")
    package._keeper.Keeper.own = lambda _, sock: sock
    return package


copy = load_copy("simulated_ticketlock")


class SimulatedCase(unittest.TestCase):
    addresses = f"{A}:1,{B}:1,{C}:1"

    def setUp(self):
        self.world = world = copy.world = World()
        self.keeper = keeper = copy._keeper.Keeper()
        copy._system.jitter.seed(1)

        def post(*call):  # as the real one, it ends the keeper's sleep
            keeper.soon(*call)
            world.pause_at, self.woken = min(world.pause_at, world.time), True

        keeper.post = post
        keeper.can_serve_caller = lambda: True  # although the test's thread plays both parts
        keeper.log.warn = lambda message, written=None: world.warnings.append(message)
        self.router = self.new_router(self.addresses)
        self.addCleanup(lambda: self.assertNotRegex(str(world.warnings), "internal error|AssertionError"))

    def new_router(self, addresses, **options):
        client = copy._client.Client(addresses, secret="s", tls=False, **options)
        return copy._router.Router(client._settings, self.keeper)

    def wait(self, seconds):
        """Run the keeper for this long."""
        end = self.world.time + seconds
        while True:
            self.world.pause_at, self.woken = end, False
            with contextlib.suppress(Paused):
                self.keeper._run(int)
            self.keeper._running = copy._system.new_mutex()
            if not self.woken:
                if self.world.time >= end:
                    break
                self.world.advance(end)
        self.world.pause_at = math.inf

    def freeze(self, seconds):
        """Let time pass without the keeper."""
        end = self.world.time + seconds
        while self.world.time < end:
            self.world.advance(end)

    def ask(self, key="k", wait=None, blocking=False, **options):
        hold = copy._hold.Hold(copy._claim.make_claim((key,), wait, note="", **options), self.router)
        hold.start(blocking)
        self.wait(0.04)
        return hold

    def hold(self, key="k", **options):
        """Take a lock, and wait until there is a spare."""
        hold = self.ask(key, **options)
        self.wait(0.2)
        self.assertHeld(hold)
        return hold

    def handle(self, key="k", **options):
        held = copy._lock.Lock(copy._claim.make_claim((key,), None, note="", **options), lambda: self.router)
        self.let_callers_wait()
        self.addCleanup(held._entered.clear)
        return held._acquire_handle()

    def let_callers_wait(self):
        def wait(flag, timeout=math.inf):
            end = self.world.time + timeout
            flag.then(wake := lambda: None)
            while not flag.is_set and self.world.time < end:
                self.wait(min(end - self.world.time, 0.05))
            flag._callbacks.pop(wake, None)

        self.enterContext(mock.patch.object(copy._flag.Flag, "wait", wait))

    def begin(self, call):
        """Start a call of _calls.py without waiting for it."""
        call._start()
        self.wait(0.04)
        return call

    def queue_up(self):
        self.world.holders[b"taken"] = b"rival's!", b""
        waiter = self.ask("taken")
        self.wait(0.2)
        return waiter

    def free_the_taken_key(self):
        self.world.forget(b"taken", b"rival's!")
        self.world.hand_on(b"taken")
        self.wait(0.1)

    def assertHeld(self, hold):
        self.assertTrue(hold.remaining(), hold.loss or hold.error)

    def dials_since(self, time):
        return [link for link in self.world.links if link.dialled_at >= time]
