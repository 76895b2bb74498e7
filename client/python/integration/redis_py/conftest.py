"""Takes the place of redis-py's conftest.py, so that its lock tests run against ticketlock.redis.

test_redis_py.py copies this file beside those tests, which are not changed. They get our class as `Lock`. They also
look at the lock's key with commands of their own, which the clients below turn into requests to ticketd.
"""

import contextlib
import functools
import os
import signal
import subprocess

import pytest
import pytest_asyncio
import redis.asyncio
from helpers import PATIENCE, get

import ticketlock.redis.asyncio
from ticketlock.redis._shared import default_token

NAME = "foo"  # of the lock in all their tests. Other keys are our class's records, and go to Redis.
REDIS_URL = os.environ["REDIS_URL"]

ticketlock.set_default_client(ticketlock.Client(leader_timeout=float(os.environ.get("LEADER_TIMEOUT", 6))))

grants = []  # each lock that the test has got, and whether it renews itself


def holder():
    holders = get(os.environ["TICKET_HTTP"], f"/locks?key={NAME}")
    return int(holders[0]["token"]) if holders else None


def do_get():
    """The token of redis-py that leads to the fencing token of the server's holder."""
    if not ticketlock.inspect(NAME).holders:
        return None
    fencing_token, prefix = holder(), f"ticketlock {NAME} ".encode()
    with redis.Redis.from_url(REDIS_URL) as r:
        chosen = [name.removeprefix(prefix) for name in r.keys(prefix + b"*") if int(r.get(name)) == fencing_token]
    return chosen[0] if chosen else default_token(fencing_token)


def do_pttl():
    """The server's time. As in Redis, -2 means free, and -1 means that the lock will not expire: ours is renewed."""
    if not (found := ticketlock.inspect(NAME).holder):
        return -2
    if holder() in [held.token for held, renewed in grants if renewed]:
        return -1
    return round(found.remaining * 1000)


def do_ttl():
    return round(left / 1000) if (left := do_pttl()) > 0 else left


def do_delete():
    if ticketlock.inspect(NAME).holders:
        subprocess.run(["ticket", "force-release", NAME], check=True, capture_output=True)


def do_set(_value):
    """Give the lock to somebody else."""
    do_delete()
    ticketlock.acquire(NAME, wait=0, renew=True)


REDIRECTED = {"GET": do_get, "PTTL": do_pttl, "TTL": do_ttl, "DEL": do_delete, "SET": do_set}


def redirect(command, _name, *args):
    if command not in REDIRECTED:
        raise NotImplementedError(f"ticketd has nothing like {command}")
    return REDIRECTED[command](*args)


class Redis(redis.Redis):
    def execute_command(self, *args, **options):
        return redirect(*args) if args[1:2] == (NAME,) else super().execute_command(*args, **options)


class AsyncRedis(redis.asyncio.Redis):
    async def execute_command(self, *args, **options):
        return redirect(*args) if args[1:2] == (NAME,) else await super().execute_command(*args, **options)


def _get_client(_class, request, **options):
    """Their blocking tests import this name."""
    return Redis.from_url(REDIS_URL, **options)


@pytest_asyncio.fixture
async def create_redis():
    async with contextlib.AsyncExitStack() as clients:
        yield lambda **options: clients.enter_async_context(AsyncRedis.from_url(REDIS_URL, **options))


@pytest.fixture
def r(request):
    return (AsyncRedis if is_for_asyncio(request) else Redis).from_url(REDIS_URL)


def is_for_asyncio(request):
    return "asyncio" in request.module.__name__


@pytest.fixture(autouse=True)
def our_lock(request):
    """Substitute our class, and afterwards release what the test has left. This itself needs no server."""
    ours = ticketlock.redis.asyncio.Lock if is_for_asyncio(request) else ticketlock.redis.Lock
    with pytest.MonkeyPatch.context() as patch:  # some tests undo the fixture monkeypatch
        patch.setattr(request.module, "Lock", ours)
        patch.setattr(ticketlock, "acquire", functools.partial(watch, ticketlock.acquire))
        patch.setattr(ticketlock, "acquire_async", functools.partial(watch_async, ticketlock.acquire_async))
        yield
    while grants:
        with contextlib.suppress(ticketlock.LockLost):
            grants.pop()[0].release()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Limit each test's time, since without a server, an acquire that has no blocking_timeout waits for ever.

    A fixture's alarm could also go off while pytest describes a failure, which would end the whole run.
    """
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("the test is still waiting"))
    signal.alarm(int(os.environ.get("TIME_LIMIT", PATIENCE)))
    try:
        return (yield)
    finally:
        signal.alarm(0)


def watch(acquire, name, **options):
    held = acquire(name, **options)
    grants.append((held, options["renew"]))
    return held


async def watch_async(acquire, name, **options):
    held = await acquire(name, **options)
    grants.append((held, options["renew"]))
    return held
