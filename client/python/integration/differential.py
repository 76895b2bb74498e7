"""A random sequence of calls, each made on redis-py's Lock and then on ours, and the judgement of the two.

The results must agree. After each step both servers are asked when the lock will end: ours must not end earlier, and
not later than can be explained. All times are measured intervals, so a busy machine makes the test less sensitive, but
does not fail it. The differences that docs/REDIS-PY.md lists are allowed:

- A lock is never shortened, and an outage adds to its time.
- owned() may be False in the lock's last tenth of a second.
- In an outage, the object that acquired a lock gives it up although no server answers.
- A pause can cost a lock without a timeout, or one whose timeout passes during the acquire.
"""

import concurrent.futures
import dataclasses
import itertools
import math
import random
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import redis
from helpers import PATIENCE, until
from redbeat.schedulers import LUA_EXTEND_TO_SCRIPT

import ticketlock

LEASE = 2.0  # takes the place of the 30 s for which a lock without a timeout is renewed
ROUNDING = 0.005  # both servers count in milliseconds, and Redis on the wall clock
SHORTEST_LEASE = 0.05  # a call may confirm a token with a renewal for this long
LAST_TENTH = 0.1
WORTH_WAITING = 1.0  # for a lock to end by itself
OBJECTS = 3

# Makes a lock from whether it is ours, its name and redis-py's options. Its methods block, also those for asyncio.
NewLock = Callable[..., Any]


class Options(NamedTuple):
    timeout: float | None
    redbeat: bool  # it has RedBeat's script, with which extend() sets the time


class Step(NamedTuple):
    """A method of the lock, or else "sleep", "wait" or "hand_over"."""

    action: str
    who: int | None  # which lock object; None stands for the one that acquired last
    arguments: dict[str, Any]


class End(NamedTuple):
    """A lock's end lies between these times. For a free lock, the first is minus infinity."""

    earliest: float
    latest: float

    @property
    def is_held(self) -> bool:
        return self.earliest > -math.inf


@dataclasses.dataclass
class Pair:
    """Two lock objects that get the same calls."""

    theirs: Any
    ours: Any
    options: Options
    has_acquired: bool = False


class Difference(Exception):
    """Our class has not behaved like redis-py's."""


def draw_options(rng: random.Random) -> Options:
    timeout = rng.choice([None, None, 0.3, 0.8, 20, 20, 1000])
    return Options(timeout, redbeat=timeout is not None and rng.random() < 0.3)


def draw_call(rng: random.Random) -> Step:
    who = rng.choice([None] * OBJECTS + list(range(OBJECTS)))
    action = rng.choice(["acquire"] * 2 + ["extend"] * 3 + ["reacquire", "release", "owned", "locked"])
    arguments: dict[str, Any] = {}
    if action == "acquire":
        arguments = rng.choice([{"blocking": False}, {"blocking": False}, {"blocking_timeout": 0.05}])
        arguments["token"] = rng.choice([None, None, f"chosen {rng.getrandbits(64)}"])
    elif action == "extend":
        arguments = {"additional_time": rng.choice([-0.2, 0.01, 0.2, 1.5, 20, 500]), "replace_ttl": rng.random() < 0.3}
    return Step(action, who, arguments)


def draw_wait(rng: random.Random) -> Step:
    arguments = {"options": draw_options(rng), "seconds": rng.choice([0.02, 0.15, 0.4])}
    return Step("wait", rng.randrange(OBJECTS), arguments)


def draw_steps(rng: random.Random) -> list[Step]:
    """Return some steps for servers that run."""
    steps = [draw_call(rng) for _ in range(rng.randint(4, 10))]
    steps += [Step("hand_over", rng.randrange(OBJECTS), {}) for _ in range(rng.randint(0, 2))]
    steps += [Step("sleep", None, {"seconds": rng.choice([0.05, 0.35])}), draw_wait(rng)]
    rng.shuffle(steps)
    return steps


def outcome(call: Callable[..., object], **arguments: Any) -> object:
    try:
        return call(**arguments)
    except redis.RedisError as error:
        return type(error).__name__


def measure(time_left: Callable[[], float | None]) -> End:
    began = time.monotonic()
    left = time_left()
    return End(-math.inf, time.monotonic()) if left is None else End(began + left, time.monotonic() + left)


class Sequence:
    """Everything random comes from the seed. The caller runs the parts, and stops and starts the servers between them.

    If a lock ends in the middle of a step, the two sides may rightly differ. The sequence then goes on with a new name.
    """

    def __init__(self, seed: int, new_lock: NewLock, r: redis.Redis, has_paused_since: Callable[[float], bool]) -> None:
        self.seed = seed
        self.log: list[str] = []
        self.compared = self.undecided = 0  # how many steps
        self._rng = random.Random(seed)
        self._new_lock, self._redis, self._has_paused_since = new_lock, r, has_paused_since
        self._options = [draw_options(self._rng) for _ in range(OBJECTS)]
        self._names = (f"{seed}/{number}" for number in itertools.count())
        self._take_new_name()

    def run_with_servers(self) -> None:
        for step in draw_steps(self._rng):
            self._run(step)

    def run_without_servers(self) -> None:
        for step in [draw_call(self._rng) for _ in range(self._rng.randint(0, 2))]:
            pair = self._pair(step.who)
            # Without a token, our owned() knows the answer, where redis-py asks Redis all the same.
            if self._given_up or (step.action == "owned" and pair.theirs.local.token is None):
                continue
            is_holder = pair is self._holder and pair.theirs.local.token == self._tokens[0]
            theirs, ours = self._call(step)
            if step.action == "release" and pair.has_acquired and (ours is None or pair.options.timeout is None):
                self._given_up, self._must_end = True, is_holder and theirs == "ConnectionError"
                ours = theirs if ours is None else ours
            self._compare(theirs, ours)

    def recover(self, outage: float) -> None:
        """Check the lock once the servers are back, and again when nothing but a renewal can have kept it."""
        self.log.append(f"the servers are back after {outage:.3f} s")
        if self._must_end:
            until(lambda: self._our_time_left() is None)
        if self._given_up:
            self._take_new_name()
        self._latest_end += time.monotonic() - self._granted_at  # the server's clock goes on from its last write
        self._check_ends()
        if self._rng.random() < 0.5 and outage > LEASE:
            self._run(Step("sleep", None, {"seconds": LEASE}))

    def finish(self) -> None:
        self._release_holder(lambda: None)

    def _take_new_name(self) -> None:
        self._name = next(self._names)
        self._pairs = [self._new_pair(options) for options in self._options]
        self._holder = self._pairs[0]
        self._tokens: tuple[bytes | None, bytes | None] = None, None  # of the last grant: theirs and ours
        self._granted_at = self._latest_end = time.monotonic()
        self._their_end = self._our_end = End(-math.inf, self._granted_at)
        self._head_start = 0.0  # by how much our last grant may have come before theirs
        self._given_up = self._must_end = False

    def _new_pair(self, options: Options) -> Pair:
        locks = [
            self._new_lock(is_ours, self._name, timeout=options.timeout, sleep=0.01, thread_local=False)
            for is_ours in (False, True)
        ]
        for lock in locks if options.redbeat else []:
            lock.lua_extend = lock.redis.register_script(LUA_EXTEND_TO_SCRIPT)
        return Pair(*locks, options)

    def _pair(self, who: int | None) -> Pair:
        return self._holder if who is None else self._pairs[who]

    def _run(self, step: Step) -> None:
        if step.action == "sleep":
            self.log.append(f"sleep {step.arguments}")
            time.sleep(step.arguments["seconds"])
            self._check_ends()
        elif step.action == "hand_over":
            self._hand_over(step.who)
        else:
            self._run_calls(step)

    def _hand_over(self, who: int) -> None:
        """Give the last token to a new object, as to another process that runs the same code."""
        self.log.append(f"object {who} is replaced, and gets the last token")
        pair = self._pairs[who] = self._new_pair(self._holder.options)
        pair.theirs.local.token, pair.ours.local.token = self._tokens

    def _run_calls(self, step: Step) -> None:
        began, before = time.monotonic(), self._their_end
        theirs, ours = self._wait(step.who, **step.arguments) if step.action == "wait" else self._call(step)
        pair, is_acquire = self._pair(step.who), step.action in ("acquire", "wait")
        too_slow = is_acquire and time.monotonic() - began > 0.9 * (pair.options.timeout or LEASE)
        if step.action == "wait":  # whenever the lock has ended, the waiter must get it
            may_differ = too_slow and ours == "LockNotOwnedError"
        else:
            may_differ = (too_slow and theirs is True) or self._may_have_ended(began)
        if theirs != ours and may_differ:
            self._give_up_name()
            return
        self._compare(theirs, ours)
        after = measure(self._their_time_left)
        took = time.monotonic() - began + ROUNDING
        if is_acquire and ours is True:
            self._holder, self._tokens = pair, (pair.theirs.local.token, pair.ours.local.token)
            pair.has_acquired, self._granted_at, self._latest_end = True, began, after.latest + took
            self._head_start = self._head_start if step.action == "wait" else 0
        elif step.action in ("extend", "reacquire") and ours is True:
            self._latest_end += max(after.latest - before.earliest, 0) + took
        elif step.action == "release" and ours is None:
            self._latest_end = time.monotonic()
        else:
            self._latest_end = max(self._latest_end, time.monotonic() + SHORTEST_LEASE)
        self._check_ends()

    def _call(self, step: Step) -> tuple[object, object]:
        """Redis goes first, so that our lock has no reason to end before it."""
        pair = self._pair(step.who)
        theirs = outcome(getattr(pair.theirs, step.action), **step.arguments)
        ours = outcome(getattr(pair.ours, step.action), **step.arguments)
        who = "the last holder" if step.who is None else f"object {step.who}"
        self.log.append(f"{who} with {pair.options}: {step.action} {step.arguments} -> {theirs}, ours {ours}")
        return theirs, ours

    def _wait(self, who: int, options: Options, seconds: float) -> tuple[object, object]:
        """Have a new object wait until the lock ends: by itself if that is soon, or else by a release."""
        pair = self._pairs[who] = self._new_pair(options)
        began = time.monotonic()
        # When our lock can be free at the earliest.
        free_at = math.inf if self._their_end.latest == math.inf else max(self._our_end.earliest, began)

        def acquire_theirs() -> tuple[object, float]:
            return outcome(pair.theirs.acquire, blocking_timeout=PATIENCE), time.monotonic()

        def before_our_release() -> None:
            nonlocal free_at
            their_call.result()
            free_at = min(free_at, time.monotonic())

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            their_call = pool.submit(acquire_theirs)
            our_call = pool.submit(outcome, pair.ours.acquire, blocking_timeout=PATIENCE)
            if max(self._their_end.latest, self._our_end.latest) > time.monotonic() + WORTH_WAITING:
                time.sleep(seconds)
                self._release_holder(before_our_release)
            (theirs, their_grant_at), ours = their_call.result(), our_call.result()
        if self._their_end.latest == math.inf and self._has_paused_since(self._granted_at):
            free_at = began
        self._head_start = max(their_grant_at - free_at, 0)
        self.log.append(f"a new object {who} with {options} waits for {seconds} s or less -> {theirs}, ours {ours}")
        if theirs is not True:
            raise Difference("the lock in Redis has not ended, so the sequence has lost track of its holder")
        return theirs, ours

    def _release_holder(self, between: Callable[[], object]) -> None:
        if self._tokens[0]:
            outcome(self._holder.theirs.do_release, expected_token=self._tokens[0])
            between()
            outcome(self._holder.ours.do_release, expected_token=self._tokens[1])

    def _compare(self, theirs: object, ours: object) -> None:
        self.compared += 1
        if theirs != ours:
            raise Difference(f"redis-py's result is {theirs}, and ours is {ours}")

    def _may_have_ended(self, began: float) -> bool:
        """Report whether the lock may have ended, on one side or both, during the step that began then."""
        if self._their_end.latest == math.inf:
            return self._has_paused_since(self._granted_at)
        first = self._their_end.earliest - self._head_start - LAST_TENTH - ROUNDING
        return first <= time.monotonic() and began <= max(self._their_end.latest, self._our_end.latest) + ROUNDING

    def _give_up_name(self) -> None:
        self.log.append("the two sides may rightly differ now, so the lock gets a new name")
        self.undecided += 1
        self._take_new_name()

    def _check_ends(self) -> None:
        theirs = self._their_end = measure(self._their_time_left)
        ours = self._our_end = measure(self._our_time_left)
        self.log.append(
            f"  left: {theirs.earliest - time.monotonic():.3f} s, ours {ours.earliest - time.monotonic():.3f} s"
        )
        if theirs.latest == math.inf:
            if not ours.is_held and self._has_paused_since(self._granted_at):
                self._give_up_name()
            elif not ours.is_held:
                raise Difference("our lock without a timeout has ended")
        elif (lack := theirs.earliest - self._head_start - ours.latest) > ROUNDING:
            raise Difference(f"our lock ends at least {lack:.3f} s earlier")
        elif (excess := ours.earliest - self._latest_end) > ROUNDING:
            raise Difference(f"our lock ends at least {excess:.3f} s later than can be explained")
        elif ours.is_held and not theirs.is_held:
            self._await_our_end()

    def _await_our_end(self) -> None:
        if (left := self._our_end.latest - time.monotonic()) > WORTH_WAITING:
            self._take_new_name()
        else:
            time.sleep(max(left, 0) + ROUNDING)
            self._check_ends()

    def _their_time_left(self) -> float | None:
        milliseconds = self._redis.pttl(self._name)
        return {-2: None, -1: math.inf}.get(milliseconds, milliseconds / 1000)

    def _our_time_left(self) -> float | None:
        holder = ticketlock.inspect(self._name).holder
        return holder.remaining if holder else None
